//! Limits that keep stored JSON readable, and the repair of texts that exceed them.
//!
//! The parser of every release reads at most [`MAX_READABLE_DEPTH`] levels of lists and objects, but the serialiser
//! writes any number. A value also gains levels wherever it is copied to: a result becomes part of a trigger instance,
//! that of an execution, and that of a message. So each limit leaves room below the next one.

use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::json::{InputLimits, Json};

/// Maximum depth of a value from outside, such as a sensor's payload or a command's output.
pub const MAX_INPUT_DEPTH: usize = 64;
/// Maximum depth of a result, which may contain input and the results of other executions.
pub const MAX_RESULT_DEPTH: usize = 100;
/// Maximum depth of a new document. Messages and responses add a few levels.
pub const MAX_DOCUMENT_DEPTH: usize = 120;
/// Maximum depth that `serde_json` parses.
pub const MAX_READABLE_DEPTH: usize = 127;

/// Number of levels that remain of a value that is too deep. Well below the limits, because text that is flattened
/// again doubles its backslashes.
const KEPT_DEPTH: usize = MAX_INPUT_DEPTH;

/// Beginning of an object that `serde_json` replaces by its member, parsed as JSON.
const RESERVED_OBJECT: &str = r#"{"$serde_json::private::RawValue":"#;
static RESERVED_FINDER: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(RESERVED_OBJECT));

/// A limit that a JSON text exceeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Excess {
    pub size: usize,
    pub limit: usize,
    pub unit: &'static str,
}

/// Checks that a serialised value has at most `max_depth` levels, and is parsed as the value that it was.
pub fn check(text: &str, max_depth: usize) -> Result<(), Excess> {
    if RESERVED_FINDER.find(text.as_bytes()).is_some() {
        let unit = "members named $serde_json::private::RawValue";
        return Err(Excess { size: text.matches(RESERVED_OBJECT).count(), limit: 0, unit });
    }
    // Counting is many times faster than scanning, and enough for most texts.
    if count_openings(text) <= max_depth {
        return Ok(());
    }
    match text_depth(text) {
        size if size > max_depth => Err(Excess { size, limit: max_depth, unit: "levels of nesting" }),
        _ => Ok(()),
    }
}

/// Reads the output of a command or server; `None` if it isn't JSON, is deeper than [`MAX_INPUT_DEPTH`], or has a part
/// that would take more memory than a unit of work may.
pub fn parse_input(text: &str) -> Option<Json> {
    Json::from_input(text.as_bytes(), InputLimits::of_result(MAX_INPUT_DEPTH)).ok()
}

/// Parses a stored text. If it is too deep for that, its deepest lists and objects become their JSON text.
pub fn parse<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    serde_json::from_slice(bytes).or_else(|error| match std::str::from_utf8(bytes).ok().and_then(repair) {
        Some(repaired) => serde_json::from_str(&repaired),
        None => Err(error),
    })
}

/// Returns a text that is too deep to be parsed with its deepest lists and objects as strings; `None` for other texts.
pub fn repair(text: &str) -> Option<String> {
    flatten_text(text, MAX_READABLE_DEPTH)
}

/// Returns a text of more than `max_depth` levels with its deepest lists and objects as strings; `None` for other texts.
pub fn flatten_text(text: &str, max_depth: usize) -> Option<String> {
    if text_depth(text) <= max_depth {
        return None;
    }
    let (mut repaired, mut copied) = (String::with_capacity(text.len()), 0);
    for bracket in brackets(text).filter(|bracket| bracket.depth == KEPT_DEPTH + 1) {
        if bracket.is_opening {
            repaired.push_str(&text[copied..bracket.position]);
            copied = bracket.position;
        } else {
            repaired.push_str(&Value::from(&text[copied..=bracket.position]).to_string());
            copied = bracket.position + 1;
        }
    }
    repaired.push_str(&text[copied..]);
    Some(repaired)
}

/// Returns `true` if the value has more than `max_depth` levels of lists and objects.
pub fn is_deeper(value: &Value, max_depth: usize) -> bool {
    match value {
        Value::Array(items) => max_depth == 0 || items.iter().any(|item| is_deeper(item, max_depth - 1)),
        Value::Object(members) => max_depth == 0 || members.values().any(|member| is_deeper(member, max_depth - 1)),
        _ => false,
    }
}

/// Replaces the deepest lists and objects by their JSON text if the value is deeper than [`MAX_RESULT_DEPTH`].
pub fn flatten_result(value: &mut Value) {
    if is_deeper(value, MAX_RESULT_DEPTH) {
        flatten_below(value, KEPT_DEPTH);
    }
}

fn flatten_below(value: &mut Value, depth: usize) {
    match value {
        Value::Array(_) | Value::Object(_) if depth == 0 => *value = value.to_string().into(),
        Value::Array(items) => items.iter_mut().for_each(|item| flatten_below(item, depth - 1)),
        Value::Object(members) => members.values_mut().for_each(|member| flatten_below(member, depth - 1)),
        _ => {}
    }
}

/// Returns the number of `[` and `{`, including those in strings.
fn count_openings(text: &str) -> usize {
    // Sums of single bytes are vectorised.
    let count = |chunk: &[u8]| chunk.iter().map(|byte| u8::from(matches!(byte, b'[' | b'{'))).sum::<u8>();
    text.as_bytes().chunks(128).map(|chunk| usize::from(count(chunk))).sum()
}

fn text_depth(text: &str) -> usize {
    brackets(text).map(|bracket| bracket.depth).max().unwrap_or(0)
}

/// The beginning or end of a list or an object.
struct Bracket {
    position: usize,
    /// Level of the list or object, from 1.
    depth: usize,
    is_opening: bool,
}

/// Returns the brackets outside of strings.
fn brackets(text: &str) -> impl Iterator<Item = Bracket> {
    let (mut bytes, mut depth, mut is_in_string) = (text.bytes().enumerate(), 0_usize, false);
    std::iter::from_fn(move || {
        loop {
            match bytes.next()? {
                (_, b'"') => is_in_string = !is_in_string,
                (_, b'\\') => drop(bytes.next()),
                _ if is_in_string => {}
                (position, b'[' | b'{') => {
                    depth += 1;
                    return Some(Bracket { position, depth, is_opening: true });
                }
                (position, b']' | b'}') => {
                    let bracket = Bracket { position, depth, is_opening: false };
                    depth = depth.saturating_sub(1);
                    return Some(bracket);
                }
                _ => {}
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn nested(depth: usize) -> Value {
        (0..depth)
            .fold(json!("\\\"[{é"), |inner, level| if level % 2 == 0 { json!([inner]) } else { json!({"]": inner}) })
    }

    #[test]
    fn check_accepts_exactly_what_the_parser_reads() {
        for depth in [0, 1, 126, 127, 128, 200] {
            let text = nested(depth).to_string();
            assert_eq!(
                check(&text, MAX_READABLE_DEPTH).is_ok(),
                serde_json::from_str::<Value>(&text).is_ok(),
                "{depth}"
            );
            assert!(!is_deeper(&nested(depth), depth) && is_deeper(&nested(depth + 1), depth));
        }
        assert_eq!(check(&json!([RESERVED_OBJECT, "[".repeat(500)]).to_string(), 1), Ok(()));
    }

    #[test]
    fn repair_equals_flattening() {
        let mut value = json!({"a": nested(200), "b": nested(70), "c": 1});
        let parsed: Value = parse(value.to_string().as_bytes()).unwrap();
        flatten_result(&mut value);
        assert_eq!(parsed, value);
        assert!(!is_deeper(&value, KEPT_DEPTH));
        assert!(parse::<Value>("[".repeat(1_000_000).as_bytes()).is_err());
    }

    #[test]
    fn result_that_is_wrapped_again_and_again_stays_small() {
        let mut result = json!("\"");
        for _ in 0..64 {
            result = json!({"tasks": [{"result": result}]});
            flatten_result(&mut result);
        }
        assert!(result.to_string().len() < 10_000);
    }
}
