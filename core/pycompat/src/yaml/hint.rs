//! Explains syntax errors that missing quotes or invisible characters cause.

use super::YamlError;
use crate::invisible;

const IN_PLAIN_SCALAR: &str = "mapping values are not allowed in this context";

/// Adds the likely cause to an error: an invisible character in place of a space, or a value that needs quotes.
pub fn with_hint(mut failed: YamlError, text: &str) -> YamlError {
    // The parser may notice only on a later line that a line wasn't a key.
    if let Some(cause) = false_space(text.split('\n').take(failed.line + 1)) {
        failed.message = format!("{} ({cause})", failed.message);
        return failed;
    }
    let line = text.split('\n').nth(failed.line - 1).unwrap_or_default();
    let before: String = line.chars().take(failed.column).collect();
    if starts_value_with_template(&before) {
        failed.message.push_str(" (a value that starts with {{ or {% must be in quotes)");
    } else if failed.message == IN_PLAIN_SCALAR && before.contains(": ") {
        failed.message.push_str(" (a value that contains \": \" must be in quotes)");
    }
    failed
}

fn starts_value_with_template(line: &str) -> bool {
    let Some(start) = [line.find("{{"), line.find("{%")].into_iter().flatten().min() else { return false };
    let lead = line[..start].trim_end();
    !lead.contains(['"', '\'']) && (lead.is_empty() || lead.ends_with([':', '-', '[', ',']))
}

/// Describes the last line that has an invisible character where YAML requires a space: in the indentation, or after
/// the dash of an item or the colon of a key.
fn false_space<'a>(lines: impl Iterator<Item = &'a str>) -> Option<String> {
    let found = lines.zip(1..).filter_map(|(line, number)| {
        let content = line.trim_start_matches([' ', '-']);
        let after_key = content.split_once(':').filter(|_| !content.starts_with('#')).map(|(_, value)| value);
        let character =
            [content].into_iter().chain(after_key).find_map(|text| invisible::describe(text.chars().next()?));
        Some((number, character?))
    });
    found.last().map(|(number, character)| format!("line {number} has {character}; replace it with a plain space"))
}
