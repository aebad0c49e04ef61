//! Reading of what people write into typed values. Errors name the field and the expected form, in the terms of YAML.

use std::fmt;

use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_path_to_error::{Path, Segment};

type PathError = serde_path_to_error::Error<serde_json::Error>;

/// The form that `serde_json` expects for an enum. It lists the choices only if it finds a string.
const ENUM: &str = "string or map";

/// A value that doesn't fit its type.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct InputError {
    /// Such as `packs[0].version`; empty for the whole value.
    pub path: String,
    pub message: String,
}

impl fmt::Display for InputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.path.is_empty() { f.write_str(&self.message) } else { write!(f, "{}: {}", self.path, self.message) }
    }
}

pub fn read<T: DeserializeOwned>(value: &Value) -> Result<T, InputError> {
    serde_path_to_error::deserialize(value).map_err(|error: PathError| {
        let quoted = error.inner().to_string().ends_with(ENUM).then(|| with_text_at(value.clone(), error.path()));
        let with_choices = quoted.flatten().and_then(|quoted| serde_path_to_error::deserialize::<_, T>(&quoted).err());
        describe(&with_choices.unwrap_or(error))
    })
}

/// Rewords an error, for callers that can't afford the copy that [`read`] makes.
pub fn describe(error: &PathError) -> InputError {
    let path = Some(error.path().to_string()).filter(|path| path != ".").unwrap_or_default();
    let message = error.inner().to_string();
    let mismatch = ["invalid type: ", "invalid value: "].into_iter().find_map(|start| message.strip_prefix(start));
    let message = match mismatch.and_then(|rest| rest.rsplit_once(", expected ")) {
        Some((found, expected)) => format!("expected {}, not {}", expected_form(expected), found_value(found)),
        None if message.starts_with("data did not match any variant") => "the value has the wrong type".to_owned(),
        None => message.replacen("unknown variant", "unknown value", 1),
    };
    InputError { path, message }
}

fn with_text_at(mut whole: Value, path: &Path) -> Option<Value> {
    let part = path.iter().try_fold(&mut whole, |value, segment| match segment {
        Segment::Seq { index } => value.get_mut(*index),
        Segment::Map { key } | Segment::Enum { variant: key } => value.get_mut(key),
        Segment::Unknown => None,
    })?;
    *part = part.to_string().into();
    Some(whole)
}

fn expected_form(expected: &str) -> &str {
    match expected {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number of at least 0",
        "i8" | "i16" | "i32" | "i64" | "isize" => "a whole number",
        "f32" | "f64" => "a number",
        "a boolean" => "true or false",
        "a sequence" => "a list",
        "a map" => "a mapping",
        ENUM => "a string",
        other if other.starts_with("struct ") => "a mapping",
        other if other.starts_with("a nonzero u") => "a whole number of at least 1",
        other => other,
    }
}

fn found_value(found: &str) -> String {
    match found.split_once(' ').unwrap_or((found, "")) {
        ("string", text) => format!("the string {text}"),
        ("boolean", value) => value.replace('`', ""),
        ("integer" | "floating", value) => {
            format!("the number {}", value.trim_start_matches("point ").trim_matches('`'))
        }
        ("sequence", _) => "a list".to_owned(),
        ("map", _) => "a mapping".to_owned(),
        ("null" | "unit", _) => "an empty value".to_owned(),
        _ => found.to_owned(),
    }
}
