//! Escapes in the strings of JSON and Python, and the filters that rewritten templates use.

use std::fmt;

use minijinja::value::{Object, ObjectRepr};
use minijinja::{Environment, Error, Output, State, Value};

use crate::filters::to_complex;
use crate::jinja::values;

/// Prints a value without escaping it.
pub(super) const RAW: &str = "_raw";
/// Decodes the escapes that the template has made itself, so that the text isn't escaped twice.
pub(super) const DECODED: &str = "_decoded";
/// Prints a constant of the template, which may separate two strings. Its argument is their quote.
pub(super) const CONSTANT: &str = "_constant";

#[derive(Debug)]
struct Raw(Value);

impl Object for Raw {
    fn repr(self: &std::sync::Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
}

pub(super) fn raw(text: &str) -> Value {
    Value::from_object(Raw(text.into()))
}

pub(super) fn register(env: &mut Environment<'_>) {
    env.set_formatter(|out: &mut Output<'_>, _: &mut State<'_, '_>, value: &Value| {
        let written = match (value.downcast_object_ref::<Raw>(), value.as_str()) {
            (Some(Raw(value)), _) => out.write_str(&values::text(value)),
            (None, Some(text)) => write_escaped(out, text),
            (None, None) => write_escaped(out, &values::text(value)),
        };
        written.map_err(Error::from)
    });
    // An undefined value passes, and fails where it is printed.
    env.add_filter(RAW, |value: Value| if value.is_undefined() { value } else { Value::from_object(Raw(value)) });
    env.add_filter(DECODED, |value: Value| value.as_str().map(decode).map_or(value, Value::from));
    env.add_filter(CONSTANT, |text: &str, quote: char| match is_separator(text, quote) {
        true => raw(text),
        false => decode(text).into(),
    });
    env.add_filter("json_escape", json_escape);
}

/// Like the usual filter, but keeps a quote at the end of a text.
fn json_escape(value: &Value) -> Result<String, Error> {
    let json = to_complex(value)?;
    Ok(json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(&json).to_owned())
}

/// Writes a text so that JSON and Python read it back between quotes of either kind.
pub(super) fn write_escaped(out: &mut impl fmt::Write, text: &str) -> fmt::Result {
    let mut copied = 0;
    for (at, byte) in text.bytes().enumerate().filter(|(_, byte)| matches!(byte, b'"' | b'\'' | b'\\' | ..b' ')) {
        out.write_str(&text[copied..at])?;
        copied = at + 1;
        match byte {
            // A stray backslash before the tag would undo the short form at the start.
            b'"' | b'\\' if at > 0 => write!(out, "\\{}", char::from(byte))?,
            b'\n' => out.write_str("\\n")?,
            _ => write!(out, "\\u{byte:04x}")?,
        }
    }
    out.write_str(&text[copied..])
}

/// Decodes the escapes of JSON, and `\'`. Any other backslash stays.
pub(super) fn decode(mut text: &str) -> String {
    /// Lengths of `\n`, of `\u00e4` and of a surrogate pair.
    const LENGTHS: [usize; 3] = [2, 6, 12];
    let mut decoded = String::with_capacity(text.len());
    while let Some(at) = text.find('\\') {
        decoded.push_str(&text[..at]);
        text = &text[at..];
        let read = |length: usize| match text.get(..length)? {
            "\\'" => Some(('\'', length)),
            escape => Some((serde_json::from_str::<char>(&format!("\"{escape}\"")).ok()?, length)),
        };
        let (letter, length) = LENGTHS.into_iter().find_map(read).unwrap_or(('\\', 1));
        decoded.push(letter);
        text = &text[length..];
    }
    decoded + text
}

/// Returns the quote of the string that is open after a text, given the one that is open before it. Also updates the open
/// brackets.
pub(super) fn open_quote(mut quote: Option<char>, brackets: &mut Vec<char>, text: &str) -> Option<char> {
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (Some(_), '\\') => drop(letters.next()),
            (Some(open), _) if open == letter => quote = None,
            (None, '"' | '\'') => quote = Some(letter),
            (None, '[' | '{') => brackets.push(letter),
            (None, ']' | '}') => drop(brackets.pop()),
            _ => {}
        }
    }
    quote
}

/// Returns each `quote` in a text as `true` if it is escaped, and so is part of a string.
pub(super) fn quotes(text: &str, quote: char) -> impl Iterator<Item = bool> {
    let mut letters = text.chars();
    std::iter::from_fn(move || {
        loop {
            match letters.next()? {
                '\\' if letters.next()? == quote => return Some(true),
                letter if letter == quote => return Some(false),
                _ => {}
            }
        }
    })
}

/// Returns `true` for a text such as `", "`, which ends a string and begins another one.
pub(super) fn is_separator(text: &str, quote: char) -> bool {
    text.split_once(quote).is_some_and(|(_, after)| after.trim_start().starts_with([',', ':', ']', '}']))
        && open_quote(Some(quote), &mut Vec::new(), text) == Some(quote)
        && !text.ends_with('\\')
}
