//! JSON that a document carries along without parsing it.

use std::sync::Arc;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use crate::resource::json::Json;
use crate::resource::stored_json::{self, Excess, MAX_READABLE_DEPTH};

/// Levels of a document around its unparsed part.
const OUTER_DEPTH: usize = 2;

/// A part of a document that few readers need. Parsed, it would take up to 60 times the memory.
#[derive(Debug, Clone, Serialize)]
#[serde(transparent)]
pub struct UnparsedJson(Arc<RawValue>);

impl UnparsedJson {
    pub(super) fn from_text(text: &str) -> serde_json::Result<Self> {
        RawValue::from_string(text.to_owned()).map(|text| Self(text.into()))
    }

    /// Returns the text of a value; `None` if a document with it couldn't be read again.
    pub(super) fn if_readable(value: &Value) -> Option<Self> {
        let text = to_raw_value(value).ok()?;
        stored_json::check(text.get(), MAX_READABLE_DEPTH - OUTER_DEPTH).ok().map(|()| Self(text.into()))
    }

    pub fn as_str(&self) -> &str {
        self.0.get()
    }

    /// Like [`Self::to_value`], but a large value stays unparsed.
    pub fn to_json(&self) -> Json {
        Json::from_stored(self.as_str().as_bytes()).unwrap_or_else(|_| self.as_str().into())
    }

    pub fn parse<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        stored_json::parse(self.0.get().as_bytes())
    }

    /// Returns the value, or the text if no value can represent it.
    pub fn to_value(&self) -> Value {
        self.parse().unwrap_or_else(|_| self.0.get().into())
    }

    /// Parses the members that begin within about `bytes`, at any depth. No string or number is cut.
    pub fn beginning(&self, bytes: usize) -> Value {
        let text = self.as_str().as_bytes();
        let (mut rest, mut closers, mut is_in_string) = (text.iter().enumerate(), Vec::new(), false);
        while let Some((position, byte)) = rest.next() {
            match byte {
                b'"' => is_in_string = !is_in_string,
                b'\\' => drop(rest.next()),
                _ if is_in_string => {}
                b'[' => closers.push(b']'),
                b'{' => closers.push(b'}'),
                b']' | b'}' => drop(closers.pop()),
                b',' if position >= bytes => {
                    closers.reverse();
                    return stored_json::parse(&[&text[..position], &closers].concat()).unwrap_or_default();
                }
                _ => {}
            }
        }
        self.to_value()
    }

    /// Returns the memory that the parsed value takes.
    pub fn parsed_footprint(&self) -> usize {
        budget::json::measure(self.0.get().as_bytes()).bytes
    }
}

impl From<Value> for UnparsedJson {
    fn from(value: Value) -> Self {
        // Every `Value` can be serialized.
        Self(to_raw_value(&value).unwrap_or_default().into())
    }
}

impl From<Json> for UnparsedJson {
    fn from(json: Json) -> Self {
        Self(to_raw_value(&json).unwrap_or_default().into())
    }
}

impl PartialEq for UnparsedJson {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl<'de> Deserialize<'de> for UnparsedJson {
    /// Fails at the same depth as the parser, so that a document that is too deep gets repaired.
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Box::<RawValue>::deserialize(deserializer)?;
        match stored_json::check(text.get(), MAX_READABLE_DEPTH - OUTER_DEPTH) {
            Ok(()) => Ok(Self(text.into())),
            Err(Excess { size, limit, unit }) => Err(D::Error::custom(format!("{size} {unit}; the limit is {limit}"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn value() -> impl Strategy<Value = Value> {
        let text = r#"[\[\]{},:"\\aé]{0,6}"#;
        let leaf = prop_oneof![any::<i32>().prop_map(Value::from), text.prop_map(Value::from)];
        leaf.prop_recursive(5, 40, 4, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((text, inner), 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    fn begins_with(whole: &Value, part: &Value) -> bool {
        match (whole, part) {
            (Value::Array(whole), Value::Array(part)) => whole.iter().zip(part).all(|(a, b)| begins_with(a, b)),
            (Value::Object(whole), Value::Object(part)) => part.iter().all(|(name, b)| begins_with(&whole[name], b)),
            _ => whole == part,
        }
    }

    proptest! {
        #[test]
        fn beginning_has_whole_values(value in value(), bytes in 0_usize..60) {
            let beginning = UnparsedJson::from(value.clone()).beginning(bytes);
            prop_assert!(begins_with(&value, &beginning), "{beginning}");
            prop_assert!(beginning.to_string().bytes().take(bytes).eq(value.to_string().bytes().take(bytes)));
        }
    }

    #[test]
    fn reads_writes_and_repairs_like_a_parsed_value() {
        for depth in [0, 1, 124, 125, 126, 127, 300] {
            let document = format!(r#"[[{}"a\n[é"{}]]"#, "[".repeat(depth), "]".repeat(depth));
            let [[parsed]]: [[Value; 1]; 1] = stored_json::parse(document.as_bytes()).unwrap();
            let [[unparsed]]: [[UnparsedJson; 1]; 1] = stored_json::parse(document.as_bytes()).unwrap();
            assert_eq!(unparsed.to_value(), parsed, "{depth}");
            assert_eq!(serde_json::to_string(&unparsed).unwrap(), parsed.to_string(), "{depth}");
            assert_eq!(unparsed, UnparsedJson::from(parsed), "{depth}");
        }
    }
}
