//! YAQL as Orquesta configures it.
//!
//! [`evaluate`] returns the value of one expression. Expressions are parsed once and cached; each evaluation is limited
//! in time, steps, memory and nesting. `functions` contains the tables of functions, `call` selects one by its
//! signature, and `iterator` computes collections on demand.

#![expect(clippy::mutable_key_type, reason = "patterns hash by their source, and iterators all alike")]

mod argument;
mod call;
mod dict;
mod environment;
mod evaluator;
mod expression;
mod functions;
mod iterator;
mod json;
mod lexer;
mod operators;
mod ordering;
mod parser;
mod placeholders;
mod python_str;
mod registry;
mod signature;
#[cfg(test)]
mod tests;
mod value;

use std::rc::Rc;
use std::sync::{Arc, LazyLock};

use budget::Budget;
use pycompat::TextCache;
use serde_json::Value;

use crate::error::RawEvalError;
use crate::workflow::scope::Scope;
use expression::Expr;
pub(crate) use registry::function_names;

pub(crate) struct Evaluated {
    pub(crate) value: Value,
    /// Python's `str()` of it.
    pub(crate) text: String,
    /// Set if an array is a list and not a set.
    pub(crate) is_list: bool,
}

static CACHE: LazyLock<TextCache<Result<Arc<Expr>, RawEvalError>>> = LazyLock::new(TextCache::default);

fn compile(text: &str) -> Result<Arc<Expr>, RawEvalError> {
    CACHE.get_or_compile(text, || parser::parse(text).map(Arc::new))
}

pub(crate) fn evaluate(text: &str, scope: &Scope<'_>, as_text: bool) -> Result<Evaluated, RawEvalError> {
    let expr = compile(text)?;
    budget::check_time()?;
    let evaluator = evaluator::Evaluator::new(scope);
    let environment = Rc::default();
    // Data that is only passed on needn't be converted there and back, which would take a further copy.
    if !as_text
        && let Some(Ok(data)) = evaluator.stored(&expr, &environment)
        && !model::resource::stored_json::is_deeper(data, model::resource::stored_json::MAX_INPUT_DEPTH)
    {
        budget::charge(budget::json::footprint(data))?;
        return Ok(Evaluated { value: data.clone(), text: String::new(), is_list: data.is_array() });
    }
    let value = Budget::transient(|| iterator::materialize(evaluator.evaluate(&expr, &environment)?, &evaluator))?;
    let is_list = matches!(&value, value::YaqlValue::Sequence(sequence) if !sequence.kind.is_set());
    let json = value.to_json()?;
    let text = if as_text { python_str::to_exported_str(&value) } else { String::new() };
    Ok(Evaluated { value: json, text, is_list })
}

/// Parses an expression without evaluating it.
pub(crate) fn check(text: &str) -> Result<(), RawEvalError> {
    compile(text).map(|_| ())
}
