//! The attribute `choices` of a parameter, and the lists that its sources have.

use std::collections::HashSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::MASK;

const MAX_CHOICES: usize = 10_000;
/// Maximum size of all values and labels of a list.
const MAX_BYTES: usize = 1 << 20;

/// The place from which the permitted values of a parameter come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChoiceSource<'a> {
    /// Name of a key in the system scope.
    Key(&'a str),
    /// Ref of an action.
    Action(&'a str),
}

impl<'a> ChoiceSource<'a> {
    /// Returns the source that a parameter's definition names.
    pub fn of(schema: &'a Value) -> Option<Self> {
        let choices = schema.get("choices")?;
        choices["key"].as_str().map(Self::Key).or_else(|| choices["action"].as_str().map(Self::Action))
    }
}

impl std::fmt::Display for ChoiceSource<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Key(name) => write!(f, "key \"{name}\""),
            Self::Action(reference) => write!(f, "action \"{reference}\""),
        }
    }
}

/// A permitted value of a parameter.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Choice {
    /// A string, a number or a boolean.
    pub value: Value,
    /// Text to show instead of the value.
    pub label: Option<String>,
}

/// A fault in the data of a source. The message continues the source's name, and quotes none of the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidChoices {
    #[error("yields neither a list nor a mapping with a list named \"choices\"")]
    NoList,
    #[error("yields an invalid entry at index {0}: use a string, number or boolean, or a mapping with \"value\"")]
    Entry(usize),
    #[error("yields more than {MAX_CHOICES} entries, or more than {} MiB", MAX_BYTES >> 20)]
    TooLarge,
    #[error("yields a secret")]
    Secret,
}

/// Choices in the order of their source, each value once.
#[derive(Debug, Default)]
pub struct ChoiceList {
    entries: Vec<Choice>,
    /// Values are compared as text, because a parameter is cast to its type and a source's data isn't.
    texts: HashSet<String>,
}

impl ChoiceList {
    /// Reads a list, a mapping that has one as `choices`, or a text: the JSON of these, or one value on each line.
    pub fn parse(data: &Value) -> Result<Self, InvalidChoices> {
        match data.get("choices").unwrap_or(data) {
            Value::Array(entries) => Self::from_entries(entries),
            // The margin is for the syntax of JSON.
            Value::String(text) if text.len() > 2 * MAX_BYTES => Err(InvalidChoices::TooLarge),
            Value::String(text) if text.trim_start().starts_with(['[', '{']) => {
                Self::parse(&serde_json::from_str(text).map_err(|_| InvalidChoices::NoList)?)
            }
            Value::String(text) => {
                let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
                Self::from_entries(&Vec::from_iter(lines.take(MAX_CHOICES + 1).map(Value::from)))
            }
            // Shell runners parse an output that is a single number.
            single @ Value::Number(_) => Self::from_entries(std::slice::from_ref(single)),
            _ => Err(InvalidChoices::NoList),
        }
    }

    fn from_entries(entries: &[Value]) -> Result<Self, InvalidChoices> {
        let (mut list, mut bytes) = (Self::default(), 0);
        for (index, entry) in entries.iter().enumerate() {
            let (value, label) = (entry.get("value").unwrap_or(entry), scalar_text(&entry["label"]));
            let text = scalar_text(value).ok_or(InvalidChoices::Entry(index))?;
            if text.contains(MASK) {
                return Err(InvalidChoices::Secret);
            }
            bytes += text.len() + label.as_ref().map_or(0, String::len);
            if index >= MAX_CHOICES || bytes > MAX_BYTES {
                return Err(InvalidChoices::TooLarge);
            }
            if list.texts.insert(text) {
                list.entries.push(Choice { value: value.clone(), label });
            }
        }
        Ok(list)
    }

    /// Returns the choices with values of the type that a parameter, or each of its elements, has.
    pub fn typed_for(&self, schema: &Value) -> Vec<Choice> {
        let kind = if schema["type"] == "array" { &schema["items"]["type"] } else { &schema["type"] };
        let cast = |value: &Value| match kind.as_str()? {
            "string" => scalar_text(value).map(Value::from),
            "integer" | "number" => value.as_str()?.parse().ok().map(Value::Number),
            "boolean" => value.as_str()?.parse().ok().map(Value::Bool),
            _ => None,
        };
        let typed = |one: &Choice| Choice {
            value: cast(&one.value).unwrap_or_else(|| one.value.clone()),
            label: one.label.clone(),
        };
        self.entries.iter().map(typed).collect()
    }

    /// Returns `true` if the value, or each element of a list, is one of the choices.
    pub fn permits(&self, value: &Value) -> bool {
        let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        values.iter().all(|value| scalar_text(value).is_some_and(|text| self.texts.contains(&text)))
    }
}

fn scalar_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        // A parameter of type number turns 2 into 2.0.
        Value::Number(number) if number.is_f64() => number.as_f64().map(|number| number.to_string()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}
