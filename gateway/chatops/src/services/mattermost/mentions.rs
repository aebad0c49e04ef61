//! Mentions in messages to Mattermost, which has no way to escape them.

use serde_json::Value;

/// Replacement for `@`. It is one character too, so a part of a long message still fits.
const FULLWIDTH_AT: char = '＠';
const FENCE: &str = "```";

/// Position of a line relative to code blocks, in which Mattermost finds no mentions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Outside,
    Inside,
    /// After a fence of an unusual form, which may have opened or closed a block.
    Unknown,
}

/// Returns a text that mentions nobody. Code blocks, email addresses and links stay as they are.
pub fn disable(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    let mut position = Position::Outside;
    for line in text.split_inclusive('\n') {
        if line.contains(FENCE) || line.contains("~~~") {
            let language = line.trim_end_matches([' ', '\r', '\n']).strip_prefix(FENCE);
            position = match (position, language) {
                (Position::Outside, Some(language)) if language.chars().all(char::is_alphanumeric) => Position::Inside,
                (Position::Inside, Some("")) => Position::Outside,
                _ => Position::Unknown,
            };
        }
        if position == Position::Inside {
            result.push_str(line);
        } else {
            line.split_inclusive(char::is_whitespace).for_each(|word| push_word(word, &mut result));
        }
    }
    result
}

/// Disables the mentions in all texts of a post's property, such as its attachments.
pub fn disable_in(value: &mut Value) {
    match value {
        Value::String(text) => *text = disable(text),
        Value::Array(items) => items.iter_mut().for_each(disable_in),
        Value::Object(fields) => fields.values_mut().for_each(disable_in),
        _ => {}
    }
}

fn push_word(word: &str, result: &mut String) {
    let lowercase = word.to_ascii_lowercase();
    let is_link = lowercase.starts_with("http://") || lowercase.starts_with("https://");
    if is_link && !["@all", "@channel", "@here", "&#", "&commat;"].iter().any(|part| lowercase.contains(part)) {
        result.push_str(word);
        return;
    }
    let mut rest = word;
    while let Some(c) = rest.chars().next() {
        let after_at = strip_at(rest).filter(|after| !after.trim().is_empty());
        match after_at.filter(|_| !result.ends_with(|c: char| c.is_ascii_alphanumeric())) {
            Some(after) => {
                result.push(FULLWIDTH_AT);
                rest = after;
            }
            None => {
                result.push(c);
                rest = &rest[c.len_utf8()..];
            }
        }
    }
}

/// Returns the text after a leading `@`, which Markdown can also write as a character reference.
fn strip_at(text: &str) -> Option<&str> {
    text.strip_prefix('@').or_else(|| text.strip_prefix("&commat;")).or_else(|| {
        let number = text.strip_prefix("&#")?;
        match number.strip_prefix(['x', 'X']) {
            Some(hex) => hex.trim_start_matches('0').strip_prefix("40;"),
            None => number.trim_start_matches('0').strip_prefix("64;"),
        }
    })
}
