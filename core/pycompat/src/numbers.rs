//! Numbers in texts, and the order of numbers.

use std::cmp::Ordering;

use serde_json::{Number, Value};

use crate::{str_repr, type_name};

/// Parses like `int(text, base)`: with a sign, a prefix of the base, and single underscores between digits.
pub fn parse_int(text: &str, base: u32) -> Option<i128> {
    const PREFIXES: [(&str, u32); 3] = [("0x", 16), ("0o", 8), ("0b", 2)];
    let text = text.trim();
    let (is_negative, digits) = match text.strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let digits = digits.to_ascii_lowercase();
    let prefixed = PREFIXES.into_iter().find_map(|(prefix, own_base)| {
        let rest = digits.strip_prefix(prefix).filter(|_| base == 0 || base == own_base)?;
        Some((rest, own_base))
    });
    let (digits, base) = prefixed.unwrap_or((&digits, if base == 0 { 10 } else { base }));
    let is_well_formed = digits.starts_with(|c: char| c.is_ascii_alphanumeric())
        && !digits.ends_with('_')
        && !digits.contains("__")
        && (2..=36).contains(&base);
    if !is_well_formed {
        return None;
    }
    let magnitude = i128::from_str_radix(&digits.replace('_', ""), base).ok()?;
    Some(if is_negative { -magnitude } else { magnitude })
}

/// Parses like Python's `float(text)`.
pub fn parse_float(text: &str) -> Option<f64> {
    let text = text.trim();
    let bytes = text.as_bytes();
    let is_between_digits =
        |at: usize| at > 0 && bytes[at - 1].is_ascii_digit() && bytes.get(at + 1).is_some_and(u8::is_ascii_digit);
    if !text.match_indices('_').all(|(at, _)| is_between_digits(at)) {
        return None;
    }
    text.replace('_', "").parse().ok()
}

/// Reason why a value can't be converted to a float, with Python's message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FloatError {
    #[error("could not convert string to float: {}", str_repr(.0))]
    NotANumber(String),
    #[error("float() argument must be a string or a real number, not '{0}'")]
    WrongType(&'static str),
}

/// Converts like Python's `float(value)`.
pub fn to_float(value: &Value) -> Result<f64, FloatError> {
    match value {
        Value::Bool(flag) => Ok(f64::from(u8::from(*flag))),
        Value::Number(number) => Ok(number.as_f64().unwrap_or(f64::NAN)),
        Value::String(text) => parse_float(text).ok_or_else(|| FloatError::NotANumber(text.clone())),
        other => Err(FloatError::WrongType(type_name(other))),
    }
}

/// Converts an integer to JSON. One that is too large becomes the nearest float.
pub fn integer_to_json(number: i128) -> Value {
    let exact = i64::try_from(number).map(Value::from).or_else(|_| u64::try_from(number).map(Value::from));
    exact.unwrap_or_else(|_| Value::from(number as f64))
}

/// Compares two numbers by value; integers exactly.
pub fn compare_numbers(a: &Number, b: &Number) -> Option<Ordering> {
    match (a.as_i64(), b.as_i64()) {
        (Some(a), Some(b)) => Some(a.cmp(&b)),
        _ => a.as_f64()?.partial_cmp(&b.as_f64()?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_read_as_in_python() {
        for (text, base, expected) in [
            (" -1_000 ", 10, Some(-1000)),
            ("+7", 10, Some(7)),
            ("0x1F", 16, Some(31)),
            ("1f", 16, Some(31)),
            ("0o17", 0, Some(15)),
            ("0b11", 0, Some(3)),
            ("z", 36, Some(35)),
            ("0x1F", 10, None),
            ("1__0", 10, None),
            ("_1", 10, None),
            ("1_", 10, None),
            ("--1", 10, None),
            ("-+1", 10, None),
            ("", 10, None),
            ("5.0", 10, None),
            ("1", 1, None),
            ("1", 37, None),
        ] {
            assert_eq!(parse_int(text, base), expected, "{text} {base}");
        }
        assert_eq!((parse_float(" 1_0.5e1 "), parse_float("1__0"), parse_float("x")), (Some(105.0), None, None));
    }
}
