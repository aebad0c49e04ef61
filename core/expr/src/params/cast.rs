//! Casts rendered values to the type that their schema names.

use pycompat::literal::{self, LiteralError};
use pycompat::{FloatError, parse_int, to_float};
use serde_json::{Number, Value};

use crate::filters::MAGIC_NONE;

/// Reason why a value doesn't fit a type, worded as in StackStorm. The message may quote the value.
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum CastError {
    #[error("Value \"{}\" must either be a string or None. Got \"{}\".", pycompat::to_str(.0), pycompat::type_name(.0))]
    NotAString(Value),
    #[error("invalid literal for int() with base 10: {}", pycompat::to_repr(.0))]
    InvalidInteger(Value),
    #[error("expected a number, but the value is null")]
    NullForNumber,
    #[error("int too large to convert")]
    IntegerTooLarge,
    #[error("int() argument must be a string, a bytes-like object or a real number, not '{0}'")]
    WrongTypeForInteger(&'static str),
    #[error(transparent)]
    Float(#[from] FloatError),
    #[error(transparent)]
    Literal(#[from] LiteralError),
}

/// Returns `true` for a parameter of type `string` whose `anyOf` adds mappings and lists. Clients treat it as text.
pub fn takes_structures(schema: &Value) -> bool {
    let allows = |kind: &str| schema["anyOf"].as_array().is_some_and(|all| all.iter().any(|one| one["type"] == kind));
    schema["type"] == "string" && allows("object") && allows("array")
}

/// Casts `value` to the schema type `kind`. Null values and unknown types are left unchanged.
pub fn cast(value: Value, kind: Option<&str>) -> Result<Value, CastError> {
    if value.is_null() {
        return Ok(value);
    }
    let value = match kind {
        Some("array" | "object" | "boolean" | "integer" | "number" | "string") if value == MAGIC_NONE => Value::Null,
        _ => value,
    };
    match (kind, value) {
        (Some("array" | "object"), Value::String(text)) => Ok(literal::parse_any(&text)?),
        (Some("file"), Value::String(text)) if text.starts_with('{') => Ok(literal::parse_any(&text)?),
        (Some("boolean"), Value::String(text)) => Ok(literal::parse(&capitalized(&text))?),
        (Some("integer" | "number"), Value::Null) => Err(CastError::NullForNumber),
        (Some("integer"), value) => integer(&value),
        // JSON has no infinity and no NaN; such a value stays as it was.
        (Some("number"), value) => Ok(Number::from_f64(to_float(&value)?).map_or(value, Value::Number)),
        (Some("string"), value) if !value.is_null() && !value.is_string() => Err(CastError::NotAString(value)),
        (_, value) => Ok(value),
    }
}

fn capitalized(text: &str) -> String {
    let mut chars = text.chars();
    chars
        .next()
        .map_or_else(String::new, |first| first.to_uppercase().chain(chars.as_str().to_lowercase().chars()).collect())
}

fn integer(value: &Value) -> Result<Value, CastError> {
    match value {
        Value::Bool(flag) => Ok(i64::from(*flag).into()),
        Value::Number(number) if number.is_f64() => {
            let float = number.as_f64().unwrap_or_default();
            if float.abs() < 9.2e18 { Ok((float.trunc() as i64).into()) } else { Ok(value.clone()) }
        }
        Value::Number(_) => Ok(value.clone()),
        Value::String(text) => match parse_int(text, 10) {
            Some(integer) => match i64::try_from(integer) {
                Ok(integer) => Ok(integer.into()),
                Err(_) => u64::try_from(integer).map(Value::from).map_err(|_| CastError::IntegerTooLarge),
            },
            None => Err(CastError::InvalidInteger(value.clone())),
        },
        other => Err(CastError::WrongTypeForInteger(pycompat::type_name(other))),
    }
}
