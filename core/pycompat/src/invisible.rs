//! Characters that look like a space, or like nothing at all. They get into files that were pasted from web pages,
//! chats and word processors, and cause errors that can't be seen in an editor.

use serde_json::Value;

use crate::str_repr;

const SUSPECTS: [(char, &str); 12] = [
    ('\u{a0}', "a no-break space"),
    ('\u{ad}', "a soft hyphen"),
    ('\u{2002}', "an en space"),
    ('\u{2003}', "an em space"),
    ('\u{2007}', "a figure space"),
    ('\u{2009}', "a thin space"),
    ('\u{200b}', "a zero-width space"),
    ('\u{200e}', "a left-to-right mark"),
    ('\u{202f}', "a narrow no-break space"),
    ('\u{2060}', "a word joiner"),
    ('\u{3000}', "an ideographic space"),
    ('\u{feff}', "a byte order mark"),
];

/// Names the first such character of a text: `a no-break space (U+00A0)`.
pub fn first(text: &str) -> Option<String> {
    text.chars().find_map(describe)
}

/// Names the character if it is one of these.
pub fn describe(character: char) -> Option<String> {
    let (_, name) = SUSPECTS.iter().find(|(suspect, _)| *suspect == character)?;
    Some(format!("{name} (U+{:04X})", u32::from(character)))
}

/// Describes the first key of a YAML mapping that has such a character. If it follows the key's colon, the key and its
/// value were read as one string.
pub fn in_keys(mapping: &serde_json::Map<String, Value>) -> Option<String> {
    mapping.iter().find_map(|(key, value)| first(key).map(|name| found_in(key, &name)).or_else(|| in_value(value)))
}

/// Like [`in_keys`], for any value.
pub fn in_value(value: &Value) -> Option<String> {
    match value {
        Value::Object(mapping) => in_keys(mapping),
        Value::Array(items) => items.iter().find_map(in_value),
        Value::String(text) => {
            let (key, rest) = text.split_once(':').filter(|(key, _)| !key.contains(' '))?;
            Some(found_in(key, &describe(rest.chars().next()?)?))
        }
        _ => None,
    }
}

fn found_in(key: &str, name: &str) -> String {
    format!("the key {} has {name}; replace it with a plain space", str_repr(key))
}
