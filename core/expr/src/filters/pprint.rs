//! The filter `pprint`, like Python's `pprint.pformat`: mappings are sorted, and lines broken at 80 characters.

use budget::Budget;
use minijinja::value::ValueKind;
use minijinja::{Error, Value};
use pycompat::{str_repr, strings, write_str_repr};

use super::methods::check_length;
use crate::jinja::values::{Group, from_jinja, repr, text};

/// Maximum length of a line in characters, if it can be broken.
const WIDTH: usize = 80;

pub(super) fn pprint(value: &Value) -> Result<String, Error> {
    // Rejects undefined values, and those that are too large or nested too deeply.
    Budget::transient(|| from_jinja(value))?;
    let mut out = String::new();
    Part::new(value)?.write(&mut out, 0, 0)?;
    Ok(out)
}

/// A value, with the length in characters of its text on one line.
struct Part {
    length: usize,
    content: Content,
}

enum Content {
    /// The text of a value that is never broken.
    Whole(String),
    /// A string, without its quotes.
    Text(String),
    /// The items of a list or tuple, or the fields of a mapping: the text before each value, and the value.
    Items { open: char, close: &'static str, items: Vec<(String, Part)> },
}

impl Part {
    fn new(value: &Value) -> Result<Self, Error> {
        let content = match value.kind() {
            ValueKind::String => Content::Text(text(value)),
            // Datastore nodes stand for their text.
            ValueKind::Plain => Content::Text(value.to_string()),
            ValueKind::Seq | ValueKind::Iterable if value.downcast_object_ref::<Group>().is_none() => {
                let items = value.try_iter()?.map(|item| Ok((String::new(), Self::new(&item)?)));
                let items = items.collect::<Result<Vec<_>, Error>>()?;
                let (open, close) = match (value.is_tuple(), items.len()) {
                    (true, 1) => ('(', ",)"),
                    (true, _) => ('(', ")"),
                    (false, _) => ('[', "]"),
                };
                Content::Items { open, close, items }
            }
            ValueKind::Map => {
                let mut keys: Vec<Value> = value.try_iter()?.collect();
                keys.sort();
                let field = |key: &Value| Ok((format!("{}: ", repr(key)), Self::new(&value.get_item(key)?)?));
                let items = keys.iter().map(field).collect::<Result<Vec<_>, Error>>()?;
                Content::Items { open: '{', close: "}", items }
            }
            _ => Content::Whole(repr(value)),
        };
        let length = match &content {
            Content::Whole(text) => count(text),
            Content::Text(text) => count(&str_repr(text)),
            Content::Items { close, items, .. } => {
                let values: usize = items.iter().map(|(before, item)| count(before) + item.length).sum();
                1 + values + 2 * items.len().saturating_sub(1) + close.len()
            }
        };
        Ok(Self { length, content })
    }

    /// Writes the value at the column `indent`, so that `following` more characters fit on its last line.
    fn write(&self, out: &mut String, indent: usize, following: usize) -> Result<(), Error> {
        let fits = self.length + indent + following <= WIDTH;
        match &self.content {
            Content::Whole(text) => out.push_str(text),
            Content::Text(text) if fits => write_str_repr(out, text),
            Content::Text(text) => write_broken(out, text, indent, following)?,
            Content::Items { open, close, items } => {
                out.push(*open);
                for (index, (before, item)) in items.iter().enumerate() {
                    match index {
                        0 => {}
                        _ if fits => out.push_str(", "),
                        _ => {
                            out.push(',');
                            break_line(out, indent + 1)?;
                        }
                    }
                    out.push_str(before);
                    let following = if index + 1 == items.len() { following + close.len() } else { 1 };
                    item.write(out, indent + 1 + count(before), following)?;
                }
                out.push_str(close);
            }
        }
        check_length(out.len())
    }
}

fn count(text: &str) -> usize {
    text.chars().count()
}

fn break_line(out: &mut String, indent: usize) -> Result<(), Error> {
    check_length(out.len().saturating_add(indent))?;
    out.push('\n');
    out.extend(std::iter::repeat_n(' ', indent));
    Ok(())
}

/// Writes a string that is too long for its line as several strings, which Python's syntax joins. They are in brackets
/// unless they are in a list or mapping.
fn write_broken(out: &mut String, text: &str, indent: usize, following: usize) -> Result<(), Error> {
    let bracket = usize::from(indent == 0);
    let (indent, following) = (indent + bracket, following + bracket);
    let pieces = pieces(text, indent, following);
    if pieces.len() < 2 {
        write_str_repr(out, text);
        return Ok(());
    }
    out.push_str(&"("[..bracket]);
    for (index, piece) in pieces.into_iter().enumerate() {
        if index > 0 {
            break_line(out, indent)?;
        }
        write_str_repr(out, piece);
    }
    out.push_str(&")"[..bracket]);
    Ok(())
}

/// Splits a text at its line breaks, and lines that are too long behind white space.
fn pieces(text: &str, indent: usize, following: usize) -> Vec<&str> {
    let fits = |piece: &str, is_last: bool| {
        let following = if is_last { following } else { 0 };
        count(&str_repr(piece)) + indent + following <= WIDTH
    };
    let lines = strings::lines(text, true);
    let mut pieces = Vec::new();
    for (index, &line) in lines.iter().enumerate() {
        let is_last_line = index + 1 == lines.len();
        if fits(line, is_last_line) {
            pieces.push(line);
            continue;
        }
        let (mut start, mut end) = (0, 0);
        for next in word_ends(line) {
            if !fits(&line[start..next], is_last_line && next == line.len()) {
                if start < end {
                    pieces.push(&line[start..end]);
                }
                start = end;
            }
            end = next;
        }
        pieces.push(&line[start..]);
    }
    pieces
}

/// Returns the positions after each word and the white space that follows it.
fn word_ends(line: &str) -> impl Iterator<Item = usize> {
    let mut is_after_space = false;
    let starts = line.char_indices().filter_map(move |(at, c)| {
        let is_space = strings::is_space(c);
        let is_start = std::mem::replace(&mut is_after_space, is_space) && !is_space;
        is_start.then_some(at)
    });
    starts.chain([line.len()])
}
