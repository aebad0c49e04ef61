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
mod stored;
#[cfg(test)]
mod tests;
mod value;

use std::rc::Rc;
use std::sync::{Arc, LazyLock};

use budget::Budget;
use model::Json;
use model::resource::stored_json::{MAX_INPUT_DEPTH, is_deeper};
use pycompat::TextCache;

use crate::error::RawEvalError;
use crate::variables::{pack_item, pass_on};
use crate::workflow::scope::Scope;
use evaluator::Evaluator;
pub(crate) use expression::{Arg, Expr};
use iterator::{Cursor, materialize};
pub(crate) use registry::function_names;
use stored::Stored;
use value::{YaqlResult, YaqlValue};

pub(crate) struct Evaluated {
    pub(crate) value: Json,
    /// Python's `str()` of it.
    pub(crate) text: String,
    /// Set if an array is a list and not a set.
    pub(crate) is_list: bool,
}

static CACHE: LazyLock<TextCache<Result<Arc<Expr>, RawEvalError>>> = LazyLock::new(TextCache::default);

pub(crate) fn compile(text: &str) -> Result<Arc<Expr>, RawEvalError> {
    CACHE.get_or_compile(text, || parser::parse(text).map(Arc::new))
}

pub(crate) fn evaluate(text: &str, scope: &Scope<'_>, as_text: bool) -> Result<Evaluated, RawEvalError> {
    evaluate_parsed(&*compile(text)?, scope, as_text)
}

pub(crate) fn evaluate_parsed(expr: &Expr, scope: &Scope<'_>, as_text: bool) -> Result<Evaluated, RawEvalError> {
    budget::check_time()?;
    let evaluator = Evaluator::new(scope);
    let environment = Rc::default();
    // Data that is only passed on needn't be converted there and back, which would take a further copy.
    let whole = |value: Json| Evaluated { is_list: value.is_array(), value, text: String::new() };
    match evaluator.stored(expr, &environment).filter(|_| !as_text) {
        Some(Ok(Stored::Parsed(data))) if !is_deeper(data, MAX_INPUT_DEPTH) => {
            budget::charge(budget::json::footprint(data))?;
            return Ok(whole(data.into()));
        }
        Some(Ok(Stored::Shared(data))) if !data.is_deeper(MAX_INPUT_DEPTH) => return Ok(whole(pass_on(data)?)),
        _ => {}
    }
    let computed = Budget::transient(|| {
        let value = evaluator.evaluate(expr, &environment)?;
        let is_list = matches!(&value, YaqlValue::Iterator(_))
            || matches!(&value, YaqlValue::Sequence(sequence) if sequence.kind.is_indexed());
        if is_list && !as_text && evaluator.has_read_large_data.get() {
            return pack_list(value, &evaluator).map(Computed::Packed);
        }
        materialize(value, &evaluator).map(Computed::Value)
    });
    let value = match computed? {
        Computed::Packed(list) => return Ok(whole(pass_on(list)?)),
        Computed::Value(value) => value,
    };
    let is_list = matches!(&value, YaqlValue::Sequence(sequence) if !sequence.kind.is_set());
    let json = value.to_json()?;
    let text = if as_text { python_str::to_exported_str(&value) } else { String::new() };
    Ok(Evaluated { value: json.into(), text, is_list })
}

enum Computed {
    Value(YaqlValue),
    Packed(Json),
}

/// Converts a list that is made from large data item by item, so that it is never parsed as a whole.
fn pack_list(list: YaqlValue, evaluator: &Evaluator<'_>) -> YaqlResult<Json> {
    let (mut cursor, mut items) = (Cursor::new(list)?, Vec::<Json>::new());
    while let Some(item) = cursor.next(evaluator)? {
        let item = materialize(item, evaluator)?;
        items.push(pack_item(|| item.to_json())?);
    }
    Ok(items.into())
}

/// Parses an expression without evaluating it.
pub(crate) fn check(text: &str) -> Result<(), RawEvalError> {
    compile(text).map(|_| ())
}
