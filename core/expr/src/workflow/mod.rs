//! Expressions of Orquesta and Mistral workflows: YAQL in `<% %>`, Jinja in `{{ }}` and `{% %}`.
//!
//! The workflow engine calls [`evaluate`] for every value that may contain expressions; [`validate`] and [`variables`]
//! serve the inspection of definitions. Nothing here does I/O: the workflow's data come in a [`Scope`].

mod functions;
mod inspection;
mod marked;
pub(crate) mod scope;
pub mod steps;
mod structure;
pub(crate) mod template;
mod text;
mod untrusted;

use std::collections::BTreeSet;

use model::{Json, JsonMap, Object};
use serde_json::Value;

pub use crate::error::EvalError;
pub use crate::variables::Variables;
pub use inspection::{InvalidExpression, Variable, calls, each_text, function_names, validate, variables};
pub use model::execution::{TemplateFragment, UntrustedData};
pub use scope::{CurrentTask, Dialect, NoTasks, Scope, Tasks};
pub use text::{Language, is_expression};

/// Result of an evaluation, and its origin.
#[derive(Debug, Clone, PartialEq)]
pub struct Traced<T = Json> {
    pub value: T,
    /// Set if it was computed from [`UntrustedData`].
    pub is_untrusted: bool,
}

/// Evaluates all expressions inside a value, keys of mappings too. A text that is exactly one expression keeps the type
/// of its value; string results are evaluated again, except in Mistral and if they are computed from [`UntrustedData`].
/// Returns the error of the first expression that fails.
pub fn evaluate(value: &Value, scope: &Scope<'_>) -> Result<Value, EvalError> {
    parse(evaluate_traced(value, scope)?.value)
}

fn parse(value: Json) -> Result<Value, EvalError> {
    value.charged_value().map_err(EvalError::from)
}

/// Like [`evaluate`], but also tells whether the result is untrusted. Large data that is only passed on stays unparsed.
pub fn evaluate_traced(value: &Value, scope: &Scope<'_>) -> Result<Traced, EvalError> {
    Walk { scope, fragments: None }.value(value)
}

/// The evaluated input of a task.
#[derive(Debug, Clone, PartialEq)]
pub struct TaskInput {
    pub value: Json,
    /// Names of the untrusted parameters.
    pub untrusted: BTreeSet<String>,
    /// The authors' templates in these parameters.
    pub fragments: Vec<TemplateFragment>,
}

/// Like [`evaluate`], for the input of a task.
pub fn evaluate_input(input: &Value, scope: &Scope<'_>) -> Result<TaskInput, EvalError> {
    let mut walk = Walk { scope, fragments: scope.tasks.untrusted().map(|_| Vec::new()) };
    let (value, untrusted) = if let Value::Object(fields) = input {
        walk.fields(fields).map(|(fields, untrusted)| (Json::from(fields), untrusted))?
    } else {
        let Traced { value, is_untrusted } = walk.value(input)?;
        let fields = is_untrusted.then(|| value.clone().into_fields()).flatten();
        let names = fields.into_iter().flat_map(JsonMap::into_keys).collect();
        (value, names)
    };
    let mut fragments = walk.fragments.unwrap_or_default();
    fragments.retain(|fragment| fragment.path.first().is_some_and(|name| untrusted.contains(name)));
    Ok(TaskInput { value, untrusted, fragments })
}

/// Evaluation of all texts in a value.
struct Walk<'a> {
    scope: &'a Scope<'a>,
    /// The authors' templates in the results so far; `None` if they aren't needed.
    fragments: Option<Vec<TemplateFragment>>,
}

impl Walk<'_> {
    fn value(&mut self, value: &Value) -> Result<Traced, EvalError> {
        Ok(match value {
            Value::String(text) if self.scope.is_steps() => steps::evaluate(text, self.scope)?,
            Value::String(text) => {
                let Traced { value: marked, is_untrusted } = text::evaluate(text, self.scope)?;
                if let Some(fragments) = &mut self.fragments {
                    fragments.extend(marked.fragments());
                }
                Traced { value: marked.value, is_untrusted }
            }
            Value::Array(items) => {
                let (mut values, mut is_untrusted) = (Vec::<Json>::with_capacity(items.len()), false);
                for (index, item) in items.iter().enumerate() {
                    let item = self.member(&index, item)?;
                    is_untrusted |= item.is_untrusted;
                    values.push(item.value);
                }
                Traced { value: Json::from(values), is_untrusted }
            }
            Value::Object(fields) => {
                let (fields, untrusted) = self.fields(fields)?;
                Traced { value: Json::from(fields), is_untrusted: !untrusted.is_empty() }
            }
            other => Traced { value: Json::from(other), is_untrusted: false },
        })
    }

    fn member(&mut self, key: &dyn ToString, value: &Value) -> Result<Traced, EvalError> {
        let known = self.fragments.as_ref().map_or(0, Vec::len);
        let traced = self.value(value)?;
        if let Some(fragments) = &mut self.fragments {
            fragments[known..].iter_mut().for_each(|fragment| fragment.path.insert(0, key.to_string()));
        }
        Ok(traced)
    }

    /// Also returns the names of the untrusted fields.
    fn fields(&mut self, fields: &Object) -> Result<(JsonMap, BTreeSet<String>), EvalError> {
        let (mut values, mut untrusted) = (JsonMap::new(), BTreeSet::new());
        for (name, field) in fields {
            let (name, is_name_untrusted) = match text::language(name) {
                Some(_) if self.scope.tasks.dialect() == Dialect::Orquesta => {
                    let Traced { value: name, is_untrusted } = text::evaluate(name, self.scope)?;
                    (pycompat::to_str(&parse(name.value)?), is_untrusted)
                }
                _ => (name.clone(), false),
            };
            let field = self.member(&name, field)?;
            if is_name_untrusted || field.is_untrusted {
                untrusted.insert(name.clone());
            }
            values.insert(name, field.value);
        }
        Ok((values, untrusted))
    }
}

/// Evaluates the items of a task's `with`. Returns `None` if the value isn't a list for Orquesta, such as a set or a
/// mapping's view. Returns the error of the first expression that fails.
pub fn evaluate_list(value: &Value, scope: &Scope<'_>) -> Result<Option<Traced<Vec<Value>>>, EvalError> {
    let (Traced { value, is_untrusted }, is_list) = match value {
        Value::String(text) if !scope.is_steps() => {
            let Traced { value: marked, is_untrusted } = text::evaluate(text, scope)?;
            (Traced { value: marked.value, is_untrusted }, marked.is_list)
        }
        other => (evaluate_traced(other, scope)?, true),
    };
    Ok(match parse(value)? {
        Value::Array(value) if is_list => Some(Traced { value, is_untrusted }),
        Value::String(hosts) if scope.is_steps() && model::host::selector::has_selector(&hosts) => {
            Some(Traced { value: vec![hosts.into()], is_untrusted })
        }
        _ => None,
    })
}
