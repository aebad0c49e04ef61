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
    use super::*;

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
