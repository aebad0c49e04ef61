//! Positions of the keys and values in a document, for messages that point at them.

use std::cmp::Reverse;

use budget::Budget;
use saphyr_parser::{Event, Marker, Parser, ScalarStyle};
use serde_json::Value;

use super::compose::{error, with_repairs};
use super::{YamlError, resolve};
use crate::json::key_text;

/// A place in a text. Lines and columns count from 1, and columns count characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub line: usize,
    pub column: usize,
}

impl Position {
    pub const START: Self = Self { line: 1, column: 1 };
}

/// A key or value without quotes that reads back as another text, as `22:30` does as `1350`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    /// The keys and indexes that lead to it.
    pub path: Vec<String>,
    pub line: usize,
    pub written: String,
    pub value: Value,
}

/// The lines and the structure of a document.
#[derive(Debug)]
pub struct Outline<'t> {
    lines: Vec<&'t str>,
    root: Option<Node>,
}

#[derive(Debug)]
struct Node {
    /// Key in the parent mapping, or index in the parent list.
    name: String,
    key: Position,
    value: Position,
    last_line: usize,
    children: Vec<Node>,
    /// The key and the value as they are written, each only if it reads back as another text.
    converted: Vec<String>,
}

impl Node {
    fn add_conversions(&self, path: &mut Vec<String>, found: &mut Vec<Conversion>) {
        for child in &self.children {
            path.push(child.name.clone());
            found.extend(child.converted.iter().map(|written| Conversion {
                path: path.clone(),
                line: child.key.line,
                written: written.clone(),
                value: resolve::resolve_plain_scalar(written),
            }));
            child.add_conversions(path, found);
            path.pop();
        }
    }
}

/// A collection whose end hasn't been read yet.
struct OpenCollection {
    node: Node,
    is_mapping: bool,
    /// Key whose value comes next.
    key: Option<Node>,
}

impl<'t> Outline<'t> {
    /// Reads a document. One that [`load`](super::load) rejects has no structure.
    pub fn new(text: &'t str) -> Self {
        let lines = lines(text.strip_prefix('\u{feff}').unwrap_or(text));
        // Loading enforces the limits on memory.
        let is_valid = Budget::transient(|| super::load(text).is_ok());
        let root = is_valid.then(|| with_repairs(text, |repaired| read(repaired, &lines)).ok()?).flatten();
        Self { lines, root }
    }

    /// Returns the conversions in the order of the document.
    pub fn conversions(&self) -> Vec<Conversion> {
        let mut found = Vec::new();
        self.root.iter().for_each(|root| root.add_conversions(&mut Vec::new(), &mut found));
        found
    }

    /// Returns the line with this number.
    pub fn line(&self, number: usize) -> Option<&'t str> {
        self.lines.get(number.checked_sub(1)?).copied()
    }

    /// Returns the position of a path such as `tasks.a.next[0].do` or `tags.0`, or of as much of it as exists. With a
    /// `word`, returns that of the key or text there which contains it.
    pub fn locate(&self, path: &str, word: Option<&str>) -> Position {
        let Some(mut node) = self.root.as_ref() else { return Position::START };
        let mut rest = path;
        // Keys may contain dots, so the longest one counts.
        while let Some((child, after)) = node
            .children
            .iter()
            .filter_map(|child| Some((child, strip_step(rest, &child.name)?)))
            .max_by_key(|(_, after)| Reverse(after.len()))
        {
            (node, rest) = (child, after);
        }
        let of_word = word.and_then(|word| match node.children.iter().rfind(|child| child.name == word) {
            Some(child) => Some(child.key),
            None => self.search(node, word),
        });
        let is_on_key_line = node.children.is_empty() && node.value.line == node.key.line;
        of_word.unwrap_or(if is_on_key_line { node.value } else { node.key })
    }

    fn search(&self, node: &Node, word: &str) -> Option<Position> {
        let is_letter = |c: char| c.is_alphanumeric() || c == '_';
        (node.value.line..=node.last_line).find_map(|number| {
            let line = self.line(number).filter(|line| !line.trim_start().starts_with('#'))?;
            let skipped = if number == node.value.line { node.value.column - 1 } else { 0 };
            let (start, _) = line.char_indices().nth(skipped)?;
            let is_whole = |at: &usize| {
                let continues_before = word.starts_with(is_letter) && line[..*at].ends_with(is_letter);
                let continues_after = word.ends_with(is_letter) && line[at + word.len()..].starts_with(is_letter);
                !continues_before && !continues_after
            };
            let at = line[start..].match_indices(word).map(|(at, _)| start + at).find(is_whole)?;
            Some(Position { line: number, column: line[..at].chars().count() + 1 })
        })
    }
}

/// Splits a text at the line breaks of YAML, which include a carriage return by itself.
fn lines(text: &str) -> Vec<&str> {
    text.lines().flat_map(|line| line.split('\r')).collect()
}

/// Returns the rest of a path that begins with this key or index.
fn strip_step<'p>(path: &'p str, name: &str) -> Option<&'p str> {
    let rest = path.strip_prefix(name).or_else(|| path.strip_prefix('[')?.strip_prefix(name)?.strip_prefix(']'))?;
    if rest.is_empty() || rest.starts_with('[') { Some(rest) } else { rest.strip_prefix('.') }
}

/// Reads the structure of a text, which may be a repaired form of the `original` lines.
fn read(text: &str, original: &[&str]) -> Result<Option<Node>, YamlError> {
    let indent = |line: &str| line.len() - line.trim_start_matches(' ').len();
    let shifts: Vec<usize> =
        lines(text).iter().zip(original).map(|(new, old)| indent(new).saturating_sub(indent(old))).collect();
    let position = |mark: &Marker| {
        let line = mark.line().max(1);
        Position { line, column: mark.col().saturating_sub(shifts.get(line - 1).copied().unwrap_or(0)) + 1 }
    };
    let mut parser = Parser::new_from_str(text);
    let mut open: Vec<OpenCollection> = Vec::new();
    while let Some(next) = parser.next_event() {
        let (event, span) = next.map_err(|failed| error(failed.marker(), failed.info()))?;
        let (start, last_line) = (position(&span.start), span.end.line());
        let mut node = Node {
            name: String::new(),
            key: start,
            value: start,
            last_line,
            children: Vec::new(),
            converted: Vec::new(),
        };
        match &event {
            Event::Scalar(text, ScalarStyle::Plain, _, tag) => {
                node.name = key_text(resolve::resolve_plain_scalar(text)).unwrap_or_default();
                if tag.is_none() && node.name != **text {
                    node.converted.push(text.to_string());
                }
            }
            Event::Scalar(text, ..) => node.name = text.to_string(),
            Event::Alias(_) => {}
            Event::MappingStart(..) | Event::SequenceStart(..) => {
                open.push(OpenCollection { node, is_mapping: matches!(event, Event::MappingStart(..)), key: None });
                continue;
            }
            Event::MappingEnd | Event::SequenceEnd => {
                let Some(ended) = open.pop() else { break };
                node = ended.node;
                if let (Some(first), Some(last)) = (node.children.first(), node.children.last()) {
                    node.value = node.value.min(first.key);
                    (node.key, node.last_line) = (node.value, last.last_line);
                }
            }
            Event::StreamEnd => break,
            _ => continue,
        }
        let Some(parent) = open.last_mut() else { return Ok(Some(node)) };
        let siblings = &mut parent.node.children;
        match parent.key.take() {
            Some(key) => {
                node.converted.extend(key.converted);
                siblings.push(Node { name: key.name, key: key.value, ..node });
            }
            None if parent.is_mapping => parent.key = Some(node),
            None => siblings.push(Node { name: siblings.len().to_string(), ..node }),
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outline_locates_paths_and_words_with_any_line_break() {
        let text = "# top\na:\n  b.c: [ü, {d: x}]\n  next:\n    - do: cleanup, clean\n  json: {\n\"k\": 1\n}\n";
        for line_break in ["\n", "\r\n", "\r"] {
            let text = text.replace('\n', line_break);
            let outline = Outline::new(&text);
            for (path, word, line, column) in [
                ("", None, 2, 1),
                ("a.b.c.1.d", None, 3, 16),
                ("a", Some("next"), 4, 3),
                ("a.next[0].do", Some("clean"), 5, 20),
                ("a.next[0].missing", None, 5, 7),
                ("a.json.k", None, 7, 6),
            ] {
                assert_eq!(outline.locate(path, word), Position { line, column }, "{path} in {text:?}");
            }
        }
        assert_eq!(Outline::new("a: [").locate("a", None), Position::START);
    }
}
