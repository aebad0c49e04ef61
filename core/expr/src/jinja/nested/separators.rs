//! Follows a template's own separators, such as `", "`, through any filters.
//!
//! The expression is evaluated twice: as written, and with a mark in place of each quote of those constants. A quote is the
//! template's only if the second value has the mark there. Data is the same both times, so it can't imitate that.

use minijinja::{Environment, Error, ErrorKind, Value};

use super::escapes::{decode, raw, write_escaped};

/// Prefix of the variables that have marked values.
pub(super) const MARKED: &str = "_marked";
/// Prints a value. Its arguments are the marked value, the quote, and whether the template has escaped the data.
pub(super) const SEPARATED: &str = "_separated";
/// Fails if a value that couldn't be followed has a separator.
pub(super) const UNSEPARATED: &str = "_unseparated";
/// Prints the JSON of a list of strings that lacks its outer brackets and quotes.
pub(super) const ELEMENTS: &str = "_elements";

pub(super) const MARK: char = '\u{e000}';

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_filter(SEPARATED, separated);
    env.add_filter(UNSEPARATED, unseparated);
    env.add_filter(ELEMENTS, |text: &str| match serde_json::from_str::<Vec<String>>(&format!("[\"{text}\"]")) {
        Ok(_) => raw(text),
        Err(_) => decode(text).into(),
    });
}

fn separated(value: Value, marked: &Value, quote: char, is_escaped: bool) -> Result<Value, Error> {
    let (Some(text), Some(marked)) = (value.as_str(), marked.as_str()) else { return Ok(value) };
    let is_own = |(plain, other)| plain == quote && other == MARK;
    let pairs = || text.chars().zip(marked.chars());
    if text.chars().count() != marked.chars().count() || !pairs().all(|pair| pair.0 == pair.1 || is_own(pair)) {
        return unseparated(value, quote);
    }
    let mut pieces = vec![String::new()];
    for pair in pairs() {
        match pieces.last_mut().filter(|_| !is_own(pair)) {
            Some(piece) => piece.push(pair.0),
            None => pieces.push(String::new()),
        }
    }
    let mut printed = String::new();
    for pair in pieces.chunks(2) {
        write_escaped(&mut printed, &if is_escaped { decode(&pair[0]) } else { pair[0].clone() })?;
        match pair.get(1) {
            None => return Ok(raw(&printed)),
            Some(between) if is_punctuation(between) => printed.push_str(&format!("{quote}{between}{quote}")),
            Some(_) => break,
        }
    }
    Err(ambiguous())
}

fn unseparated(value: Value, quote: char) -> Result<Value, Error> {
    let Some(text) = value.as_str() else { return Ok(value) };
    if text.split(quote).skip(1).any(is_punctuation) { Err(ambiguous()) } else { Ok(decode(text).into()) }
}

fn is_punctuation(text: &str) -> bool {
    text.contains([',', ':']) && text.chars().all(|c| c.is_ascii_whitespace() || ",:[]{}".contains(c))
}

fn ambiguous() -> Error {
    let reason = "The template builds a list or mapping from quotes that can't be told from those in its data. Make the whole \
                  value one expression instead, such as \"{{ names.split(',') }}\"";
    Error::new(ErrorKind::InvalidOperation, reason)
}
