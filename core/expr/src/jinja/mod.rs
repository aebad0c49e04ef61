//! Jinja templates with the semantics of Jinja2 and StackStorm's filters.
//!
//! [`render_text`] and [`render`] are the functions that most callers need. Compiled templates are cached by text; work
//! and output of each rendering are limited. An undefined name is an error with Jinja2's message, except in
//! [`render_lenient`].

mod accesses;
pub(crate) mod arguments;
pub(crate) mod compiled;
mod complexity;
pub(crate) mod datastore;
pub(crate) mod dialect;
pub(crate) mod engine;
pub(crate) mod errors;
pub(crate) mod guards;
mod inspection;
pub(crate) mod limits;
pub(crate) mod lookups;
pub(crate) mod mutable;
mod names;
pub(crate) mod nested;
mod operands;
mod paths;
pub(crate) mod placeholders;
mod reads;
pub(crate) mod syntax_errors;
pub(crate) mod tokens;
pub(crate) mod tree;
pub(crate) mod unparsed;
pub(crate) mod values;

use serde_json::Value;

use crate::error::{RawEvalError, RenderError};
use crate::keys::{KeySource, PackKeys};
use engine::{Compiled, LENIENT, Variables};
use syntax_errors::Source;

pub use accesses::{Access, access_paths};
pub use engine::is_template;
pub use inspection::{TemplateNames, template_names};
pub use nested::render_nested;
pub use reads::{may_read, may_read_member, member_paths};

/// Variables and datastore that templates can read.
#[derive(Debug, Clone)]
pub struct Context<'a> {
    /// Top-level names.
    pub vars: &'a dyn crate::Variables,
    /// Source of `st2kv.system…` and `st2kv.user…`.
    pub keys: &'a dyn KeySource,
}

impl Context<'_> {
    /// Calls `render` with a context in which missing keys are errors, or else empty.
    pub fn requiring_keys<T>(&self, are_required: bool, render: impl FnOnce(&Context<'_>) -> T) -> T {
        render(&Context { vars: self.vars, keys: &PackKeys { keys: self.keys, are_required } })
    }

    /// Calls `then` with the variables as values of MiniJinja.
    pub(crate) fn with<T>(&self, then: impl FnOnce(&Variables<'_>) -> T) -> T {
        let lookup = |name: &str| self.vars.get(name).map(unparsed::data_to_jinja);
        then(&Variables { lookup: &lookup, keys: self.keys, user_keys: true })
    }
}

/// Renders every string inside `template`; a string that is exactly one `{{ expression }}` keeps the expression's
/// type. Keys of objects aren't rendered.
pub fn render(template: &Value, context: &Context<'_>) -> Result<Value, RenderError> {
    context.with(|variables| render_value(template, variables))
}

pub(crate) fn render_value(template: &Value, variables: &Variables<'_>) -> Result<Value, RenderError> {
    match template {
        Value::String(text) if is_template(text) => {
            let mut value = engine::compile(text, true)?.value(variables)?;
            if value.is_undefined() {
                // The error of the whole template names what is undefined.
                value = engine::compile(text, false)?.value(variables)?;
            }
            let converted = values::from_jinja(&value);
            unparsed::parsed_bytes().map_err(RawEvalError::from)?;
            converted.map_err(|error| RenderError::Template(error.to_string()))
        }
        Value::Array(items) => {
            let rendered = items.iter().map(|item| render_value(item, variables));
            Ok(Value::Array(rendered.collect::<Result<_, _>>()?))
        }
        Value::Object(fields) => {
            let rendered =
                fields.iter().map(|(name, field)| render_value(field, variables).map(|field| (name.clone(), field)));
            Ok(Value::Object(rendered.collect::<Result<_, _>>()?))
        }
        other => Ok(other.clone()),
    }
}

pub fn render_text(template: &str, context: &Context<'_>) -> Result<String, RenderError> {
    if !is_template(template) {
        return Ok(template.to_owned());
    }
    context.with(|variables| engine::compile(template, false)?.text(variables))
}

/// Like [`render_text`], but undefined variables are empty: for texts that people read, such as chat messages. Not
/// cached.
pub fn render_lenient(template: &str, context: &Context<'_>) -> Result<String, RenderError> {
    if !is_template(template) {
        return Ok(template.to_owned());
    }
    context.with(|variables| Compiled::new(&LENIENT, Source::Template(template))?.text(variables))
}

#[cfg(test)]
mod tests;
