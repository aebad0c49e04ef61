//! Sets of the characters that can mean something to a shell or a program.

use std::ops::BitOr;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Each of these has a bit, by its position. Stored sets rely on the order.
const LISTED: &str = " \t\n\r!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~";
/// The bit of every other character that is neither a letter nor a digit.
const OTHER: u64 = 1 << LISTED.len();
/// The characters with which JSON, YAML, regular expressions and HTML spell other characters.
const ESCAPES: &str = "\\!&";

/// A set of characters other than letters and digits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Signs(u64);

impl Signs {
    pub const ALL: Self = Self((OTHER << 1) - 1);

    pub fn of_text(text: &str) -> Self {
        Self(text.chars().fold(0, |set, sign| set | bit(sign)))
    }

    /// Returns the signs in all strings and keys of a value.
    pub fn of_value(value: &Value) -> Self {
        match value {
            Value::String(text) => Self::of_text(text),
            Value::Array(items) => items.iter().map(Self::of_value).fold(Self::default(), Self::bitor),
            Value::Object(fields) => {
                let members = fields.iter().map(|(name, field)| Self::of_text(name) | Self::of_value(field));
                members.fold(Self::default(), Self::bitor)
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => Self::default(),
        }
    }

    pub fn contains(self, sign: char) -> bool {
        self.0 & bit(sign) != 0
    }

    pub fn contains_any(self, signs: &str) -> bool {
        self.0 & Self::of_text(signs).0 != 0
    }

    /// Returns those that are also in a text.
    pub fn among(self, signs: &str) -> Self {
        Self(self.0 & Self::of_text(signs).0)
    }

    pub fn without(self, sign: char) -> Self {
        Self(self.0 & !bit(sign))
    }

    /// Returns the signs that a filter can produce from a text that has these signs. An escape can decode to any sign.
    pub fn decoded(self) -> Self {
        if self.contains_any(ESCAPES) { Self::ALL } else { self }
    }
}

impl BitOr for Signs {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

fn bit(sign: char) -> u64 {
    if sign.is_alphanumeric() { 0 } else { LISTED.find(sign).map_or(OTHER, |at| 1 << at) }
}
