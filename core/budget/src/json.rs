//! Memory that JSON values take, estimated from a value or, before it is parsed, from its text.

use serde_json::Value;

use crate::account::charge;
use crate::limits::LimitExceeded;

/// Bytes of one value, without what it contains.
pub const VALUE_BYTES: usize = 80;
/// Further bytes of an object, whose table has room for several fields from the start.
pub const OBJECT_BYTES: usize = 256;
/// Further bytes of a field, without the text of its name.
pub const FIELD_BYTES: usize = 48;

/// Number of parsed copies that work on a document holds at a time: the document, what the work makes of it, and the form
/// in which that is passed on.
pub const WORKING_COPIES: usize = 3;

/// Returns the number of bytes that a value takes in memory.
pub fn footprint(value: &Value) -> usize {
    match value {
        Value::String(text) => VALUE_BYTES + text.len(),
        Value::Array(items) => VALUE_BYTES + items.iter().map(footprint).sum::<usize>(),
        Value::Object(fields) => object_footprint(fields),
        _ => VALUE_BYTES,
    }
}

pub fn object_footprint(fields: &serde_json::Map<String, Value>) -> usize {
    let fields = fields.iter().map(|(name, field)| FIELD_BYTES + name.len() + footprint(field));
    VALUE_BYTES + OBJECT_BYTES + fields.sum::<usize>()
}

/// Size and nesting of the value in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Shape {
    /// At least the [`footprint`] of the value.
    pub bytes: usize,
    /// Number of arrays and objects around the innermost value.
    pub depth: usize,
}

/// Measures a JSON text without allocating. If the text is invalid, the result covers what a parser reads before it
/// fails.
pub fn measure(text: &[u8]) -> Shape {
    measure_up_to(text, usize::MAX)
}

/// Like [`measure`], but stops once the value takes more than `max_bytes`.
pub fn measure_up_to(text: &[u8], max_bytes: usize) -> Shape {
    let mut shape = Shape { bytes: VALUE_BYTES + text.len(), depth: 0 };
    let (mut depth, mut rest) = (0_usize, text);
    while let [byte, after @ ..] = rest {
        rest = after;
        match byte {
            b'"' => rest = after_string(rest),
            b'{' if is_reserved_name(rest) => return Shape { bytes: usize::MAX / 2, ..shape },
            b'[' | b'{' => {
                depth += 1;
                shape.depth = shape.depth.max(depth);
                shape.bytes += VALUE_BYTES + if *byte == b'{' { OBJECT_BYTES } else { 0 };
            }
            b']' | b'}' => depth = depth.saturating_sub(1),
            b',' if shape.bytes > max_bytes => break,
            b',' => shape.bytes += VALUE_BYTES,
            b':' => shape.bytes += FIELD_BYTES,
            _ => {}
        }
    }
    shape
}

/// Returns `true` if an object's first name makes `serde_json` parse the string after it as JSON, to any size and depth.
fn is_reserved_name(inside: &[u8]) -> bool {
    const RESERVED: &str = "$serde_json::private::RawValue";
    let inside = inside.trim_ascii_start();
    // Any character of the name may be written as an escape.
    if !inside.starts_with(b"\"$") && !inside.starts_with(b"\"\\u0024") {
        return false;
    }
    let name = &inside[..inside.len() - after_string(&inside[1..]).len()];
    serde_json::from_slice::<String>(name).is_ok_and(|name| name == RESERVED)
}

/// Returns what follows the quote that ends a string.
fn after_string(mut rest: &[u8]) -> &[u8] {
    while let Some(at) = memchr::memchr2(b'"', b'\\', rest) {
        if rest[at] == b'"' {
            return &rest[at + 1..];
        }
        rest = rest.get(at + 2..).unwrap_or_default();
    }
    &[]
}

#[derive(Debug, thiserror::Error)]
pub enum ParseError {
    #[error(transparent)]
    Syntax(#[from] serde_json::Error),
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
}

/// Charges the memory of the value in a text, then parses it.
pub fn parse(text: &str) -> Result<Value, ParseError> {
    charge(measure(text.as_bytes()).bytes)?;
    Ok(serde_json::from_str(text)?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn value() -> impl Strategy<Value = Value> {
        let text = r#"[\[\]{},:"\\aé]{0,6}"#;
        let leaf = prop_oneof![Just(Value::Null), any::<i32>().prop_map(Value::from), text.prop_map(Value::from)];
        leaf.prop_recursive(5, 40, 4, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((text, inner), 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    fn depth(value: &Value) -> usize {
        match value {
            Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
            Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
            _ => 0,
        }
    }

    proptest! {
        #[test]
        fn measure_of_a_text_covers_its_value(value in value()) {
            let shape = measure(value.to_string().as_bytes());
            prop_assert_eq!(measure_up_to(value.to_string().as_bytes(), 999).bytes.min(1_000), shape.bytes.min(1_000));
            prop_assert_eq!(shape.depth, depth(&value));
            prop_assert!((footprint(&value)..=3 * footprint(&value)).contains(&shape.bytes));
        }
    }

    #[test]
    fn text_that_hides_a_document_in_a_string_is_too_large() {
        for name in ["$serde_json::private::RawValue", r"\u0024serde_json::private::R\u0061wValue"] {
            assert!(matches!(parse(&format!(r#"[{{ "{name}": "[1]"}}]"#)), Err(ParseError::Limit(_))), "{name}");
        }
        assert!(parse(r##"{"$ref": "#"}"##).is_ok());
    }

    #[test]
    fn estimates_cover_the_types() {
        assert!(size_of::<Value>() <= VALUE_BYTES);
        assert!(size_of::<(usize, String, usize)>() <= FIELD_BYTES);
    }
}
