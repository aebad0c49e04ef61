//! Templates whose output is parsed as a list or mapping.
//!
//! As in StackStorm, such a value is rendered as one text, so a block may span several of its strings. But whatever a tag
//! prints inside a string is escaped, and so stays in that string. Only the template's own text makes structure.
//!
//! Escaping is the default of the environment. `rewrite` marks the exceptions.

mod escapes;
mod expression;
mod rewrite;
mod separators;
#[cfg(test)]
mod tests;

use std::sync::{Arc, LazyLock};

use minijinja::Environment;
use pycompat::TextCache;
use serde_json::Value;

use super::engine::{self, BASE, Compiled};
use super::syntax_errors::Source;
use super::{Context, is_template};
use crate::error::{RenderError, parse_json};

static ESCAPING: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut env = BASE.clone();
    escapes::register(&mut env);
    separators::register(&mut env);
    env
});

/// Compiles JSON or a Python literal with tags in it, or returns it from the cache.
pub(crate) fn compile(text: &str) -> Result<Arc<Compiled>, RenderError> {
    static CACHE: LazyLock<TextCache<Result<Arc<Compiled>, RenderError>>> = LazyLock::new(TextCache::default);
    CACHE.get_or_compile(text, || {
        // This reports errors in the author's own words, and bounds the depth that the rewriting meets.
        let written = engine::compile(text, false)?;
        let Some(rewritten) = rewrite::rewrite(text) else { return Ok(written) };
        Ok(Arc::new(Compiled::new(&ESCAPING, Source::Template(&rewritten))?))
    })
}

/// Renders a template that [`compile`] has made from JSON.
pub(crate) fn render(compiled: &Compiled, context: &Context<'_>) -> Result<Value, RenderError> {
    let text = context.with(|variables| compiled.text(variables))?;
    parse_json(&text, |error| RenderError::Template(error.to_string()))
}

/// Renders the strings and keys of a list or mapping. They stay strings.
pub fn render_nested(template: &Value, context: &Context<'_>) -> Result<Value, RenderError> {
    let text = template.to_string();
    if is_template(&text) { render(&*compile(&text)?, context) } else { Ok(template.clone()) }
}
