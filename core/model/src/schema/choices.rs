//! The attribute `choices` of a parameter, and the lists that its sources have.

use std::collections::{HashMap, HashSet};

use schemars::JsonSchema;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use unicode_normalization::UnicodeNormalization;

use super::MASK;

const MAX_CHOICES: usize = 10_000;
/// Maximum size of all values and labels of a list.
const MAX_BYTES: usize = 1 << 20;
const BYTE_ORDER_MARK: char = '\u{feff}';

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
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidChoices {
    #[error("yields neither a list nor a mapping with a list named \"choices\"")]
    NoList,
    #[error("yields text that starts like JSON but is invalid: {0}")]
    Syntax(String),
    #[error("yields other text before the JSON on line {0}: use only JSON, or only one value on each line")]
    TextBeforeJson(usize),
    #[error("yields binary data or UTF-16: use UTF-8")]
    Encoding,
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
    /// Each with its value as the source spells it.
    entries: Vec<(Choice, String)>,
    /// The strings that are permitted.
    texts: HashSet<String>,
    /// The numbers and booleans that are permitted, as text. A parameter is cast to its type, and a source's data isn't.
    casts: HashSet<String>,
}

impl ChoiceList {
    /// Reads a list, a mapping that has one as `choices`, or a text: the JSON of these, or one value on each line.
    pub fn parse(data: &Value) -> Result<Self, InvalidChoices> {
        match data.get("choices").unwrap_or(data) {
            Value::Array(entries) => Self::from_entries(entries, &[]),
            // The margin is for the syntax of JSON.
            Value::String(text) if text.len() > 2 * MAX_BYTES => Err(InvalidChoices::TooLarge),
            Value::String(text) if text.contains('\0') => Err(InvalidChoices::Encoding),
            Value::String(text) if trim(text).starts_with(['[', '{']) => {
                Self::from_json(text.trim_start_matches(BYTE_ORDER_MARK))
            }
            Value::String(text) => Self::from_lines(text),
            // Shell runners parse an output that is a single number or boolean.
            single @ (Value::Number(_) | Value::Bool(_)) => Self::from_entries(std::slice::from_ref(single), &[]),
            _ => Err(InvalidChoices::NoList),
        }
    }

    fn from_json(text: &str) -> Result<Self, InvalidChoices> {
        let invalid = |error: serde_json::Error| InvalidChoices::Syntax(error.to_string());
        let data: Value = serde_json::from_str(text).map_err(invalid)?;
        let Value::Array(entries) = data.get("choices").unwrap_or(&data) else { return Self::parse(&data) };
        let written: Vec<&RawValue> = serde_json::from_str(member_or_whole(text, "choices")).map_err(invalid)?;
        Self::from_entries(entries, &written)
    }

    fn from_lines(text: &str) -> Result<Self, InvalidChoices> {
        let lines = text.lines().flat_map(|line| line.split('\r')).map(trim);
        if let Some(index) = lines.clone().position(starts_json) {
            return Err(InvalidChoices::TextBeforeJson(index + 1));
        }
        let values = lines.filter(|line| !line.is_empty()).take(MAX_CHOICES + 1).map(Value::from);
        Self::from_entries(&Vec::from_iter(values), &[])
    }

    /// `written` has the JSON of each entry, if that is known.
    fn from_entries(entries: &[Value], written: &[&RawValue]) -> Result<Self, InvalidChoices> {
        let (mut list, mut bytes) = (Self::default(), 0);
        for (index, entry) in entries.iter().enumerate() {
            let (value, label) = (entry.get("value").unwrap_or(entry), scalar_text(&entry["label"]));
            let text = match written.get(index) {
                // As a string, 3.10 isn't 3.1.
                Some(json) if value.is_f64() => member_or_whole(json.get(), "value").to_owned(),
                _ => scalar_text(value).ok_or(InvalidChoices::Entry(index))?,
            };
            if text.contains(MASK) {
                return Err(InvalidChoices::Secret);
            }
            bytes += text.len() + label.as_ref().map_or(0, String::len);
            if index >= MAX_CHOICES || bytes > MAX_BYTES {
                return Err(InvalidChoices::TooLarge);
            }
            if list.texts.insert(text.clone()) {
                list.casts.extend(to_number(&text).or_else(|| to_boolean(&text)).as_ref().and_then(scalar_text));
                list.entries.push((Choice { value: value.clone(), label }, text));
            }
        }
        Ok(list)
    }

    /// Returns about the bytes that the list takes in memory.
    pub fn footprint(&self) -> usize {
        // A value is in its choice, beside it, and in one or both of the sets.
        let bytes = |(one, text): &(Choice, String)| {
            size_of::<Choice>() + 4 * (size_of::<String>() + text.len()) + one.label.as_ref().map_or(0, String::len)
        };
        self.entries.iter().map(bytes).sum()
    }

    /// Returns the choices with values of the type that a parameter, or each of its elements, has.
    pub fn typed_for(&self, schema: &Value) -> Vec<Choice> {
        let kind = if schema["type"] == "array" { &schema["items"]["type"] } else { &schema["type"] };
        let cast = |value: &Value, text: &str| match kind.as_str()? {
            "string" => Some(Value::from(text)),
            "integer" | "number" => to_number(value.as_str()?),
            "boolean" => to_boolean(text),
            _ => None,
        };
        let typed = |(one, text): &(Choice, String)| Choice {
            value: cast(&one.value, text).unwrap_or_else(|| one.value.clone()),
            label: one.label.clone(),
        };
        self.entries.iter().map(typed).collect()
    }

    /// Returns `true` if the value, or each element of a list, is one of the choices.
    pub fn permits(&self, value: &Value) -> bool {
        self.first_refused(value).is_none()
    }

    /// Returns the value, or the first element of a list, that isn't one of the choices.
    pub fn first_refused<'v>(&self, value: &'v Value) -> Option<&'v Value> {
        let values = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        values.iter().find(|value| {
            let permitted = if value.is_string() { &self.texts } else { &self.casts };
            scalar_text(value).is_none_or(|text| !permitted.contains(&text))
        })
    }

    /// Returns a choice whose value or label differs from a text only in case, accents, spaces or punctuation.
    pub fn find_similar(&self, given: &str) -> Option<&str> {
        let letters =
            |text: &str| String::from_iter(text.nfd().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase));
        let given = letters(given);
        let is_similar = |text: &str| letters(text) == given;
        let found =
            self.entries.iter().find(|(one, text)| is_similar(text) || one.label.as_deref().is_some_and(is_similar));
        found.map(|(_, text)| text.as_str())
    }
}

/// Files that were joined have a byte order mark at the start of each.
fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || c == BYTE_ORDER_MARK)
}

/// Returns `true` for the first line of a JSON list or mapping, but not for values such as `[::1]:80`.
fn starts_json(line: &str) -> bool {
    let Some(rest) = line.strip_prefix(['[', '{']).map(str::trim_start) else { return false };
    let starts_entry = rest.starts_with('"') || (line.starts_with('[') && rest.starts_with('{'));
    rest.is_empty() || starts_entry || serde_json::from_str::<IgnoredAny>(line).is_ok()
}

/// Returns the JSON of a mapping's member, or all of the JSON if there is no such member.
fn member_or_whole<'a>(json: &'a str, name: &str) -> &'a str {
    let mut members: HashMap<String, &RawValue> = serde_json::from_str(json).unwrap_or_default();
    members.remove(name).map_or(json, RawValue::get)
}

fn to_number(text: &str) -> Option<Value> {
    let integer = text.parse::<i64>().map(Value::from).or_else(|_| text.parse::<u64>().map(Value::from));
    integer.ok().or_else(|| serde_json::Number::from_f64(text.parse().ok()?).map(Value::Number))
}

fn to_boolean(text: &str) -> Option<Value> {
    text.to_ascii_lowercase().parse().ok().map(Value::Bool)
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
