//! A [`Json`] as text.

use std::fmt;

use serde::{Serialize, Serializer};

use super::Json;

impl Serialize for Json {
    /// Copies the parts that are text, which only `serde_json` can do.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Parsed(value) => value.serialize(serializer),
            Self::Text(text) => text.serialize(serializer),
            Self::List(items) => serializer.collect_seq(items.iter()),
            Self::Object(fields) => serializer.collect_map(fields.iter()),
        }
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_text())
    }
}

impl Json {
    /// Like `to_string`, without a further copy.
    pub fn to_text(&self) -> String {
        // Every value can be serialized.
        serde_json::to_string(self).unwrap_or_default()
    }

    pub fn to_pretty_text(&self) -> String {
        serde_json::to_string_pretty(&PartByPart(self)).unwrap_or_default()
    }
}

/// Parses each part while it is written, so that it gets the serializer's layout.
struct PartByPart<'a>(&'a Json);

impl Serialize for PartByPart<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Json::List(items) => serializer.collect_seq(items.iter().map(PartByPart)),
            Json::Object(fields) => {
                serializer.collect_map(fields.iter().map(|(name, field)| (name, PartByPart(field))))
            }
            part => part.value().serialize(serializer),
        }
    }
}
