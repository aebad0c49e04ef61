//! Composes a value from the parser's events.

use std::borrow::Cow;
use std::collections::HashMap;

use budget::json::{OBJECT_BYTES, VALUE_BYTES, footprint};
use budget::{Budget, LimitExceeded};
use saphyr_parser::{Event, Marker, Parser, ScalarStyle, Span, StrInput, Tag};
use serde_json::{Map, Value};

use super::YamlError;
use super::hint::with_hint;
use super::repair::repair;
use super::resolve::resolve_plain_scalar;
use crate::json::key_text;

/// Maximum depth of nested collections.
pub(super) const MAX_DEPTH: usize = 100;

/// Maximum number of bytes that are parsed again because the parser rejected what PyYAML reads.
const MAX_REPARSED_BYTES: usize = 64 << 20;

/// Memory of the tokens that come with one indicator in a flow collection.
const BYTES_PER_INDICATOR: usize = 320;

pub(super) fn error(mark: &Marker, message: impl Into<String>) -> YamlError {
    YamlError { line: mark.line().max(1), column: mark.col() + 1, message: message.into() }
}

/// Like [`load`](super::load), but also returns the error that
/// [`load_rejecting_duplicates`](super::load_rejecting_duplicates) would report.
pub fn load_with_duplicate(text: &str) -> Result<(Value, Option<YamlError>), YamlError> {
    with_repairs(text, compose)
}

/// Calls `parse` with the text, and again with a repaired one for as long as it rejects what PyYAML reads.
pub(super) fn with_repairs<T>(text: &str, parse: impl Fn(&str) -> Result<T, YamlError>) -> Result<T, YamlError> {
    let mut text = Cow::Borrowed(text.strip_prefix('\u{feff}').unwrap_or(text));
    // Each repair concerns a line or a comment, so more repairs than bytes mean that they don't help.
    let max_attempts = text.len();
    let (mut attempts, mut work) = (0, 0);
    loop {
        let failed = match parse(&text) {
            Ok(document) => return Ok(document),
            Err(failed) => failed,
        };
        attempts += 1;
        work += text.len();
        match repair(&text, &failed).filter(|_| attempts < max_attempts && work < MAX_REPARSED_BYTES) {
            Some(repaired) => text = Cow::Owned(repaired),
            None => return Err(with_hint(failed, &text)),
        }
    }
}

fn compose(text: &str) -> Result<(Value, Option<YamlError>), YamlError> {
    let (parser, length) = (Parser::new_from_str(text), text.chars().count());
    let mut composer = Composer { text, length, parser, anchors: HashMap::new(), bytes: 0, duplicate: None };
    let over = |limit: LimitExceeded| error(&Marker::default(), limit.to_string());
    let value = Budget::transient(|| {
        budget::charge(lookahead_bytes(text)).map_err(over)?;
        composer.document()
    })?;
    budget::charge(composer.bytes).map_err(over)?;
    Ok((value, composer.duplicate))
}

/// Returns the memory that the parser may take before it returns an event: it reads all tokens of a flow collection to
/// find out whether that is a key.
fn lookahead_bytes(text: &str) -> usize {
    let flow = text.find(['[', '{']).map_or("", |start| &text[start..]);
    flow.bytes().filter(|byte| b",:?[]{}".contains(byte)).count() * BYTES_PER_INDICATOR
}

struct Composer<'t> {
    text: &'t str,
    /// Number of characters in the text.
    length: usize,
    parser: Parser<'t, StrInput<'t>>,
    /// Copies of the nodes with an anchor.
    anchors: HashMap<usize, Value>,
    /// Memory that the nodes take so far, with the copies for anchors and aliases.
    bytes: usize,
    duplicate: Option<YamlError>,
}

impl<'t> Composer<'t> {
    fn next(&mut self) -> Result<(Event<'t>, Span), YamlError> {
        let next = self.parser.next_event().unwrap_or(Ok((Event::StreamEnd, Span::default())));
        next.map_err(|failed| match failed.info() {
            // The parser reads ahead, and has a higher limit of its own.
            "recursion limit exceeded" => too_deep(failed.marker()),
            message => error(failed.marker(), message),
        })
    }

    fn document(&mut self) -> Result<Value, YamlError> {
        let (mut value, mut documents) = (Value::Null, 0);
        loop {
            match self.next()? {
                (Event::StreamEnd, _) => return Ok(value),
                (Event::DocumentStart(_), _) if documents == 0 => documents = 1,
                (Event::DocumentStart(_), span) => {
                    return Err(error(&span.start, "expected a single document in the stream but found another"));
                }
                (Event::StreamStart | Event::DocumentEnd | Event::Nothing, _) => {}
                (event, span) => value = self.node(event, &span, 0)?,
            }
        }
    }

    fn next_node(&mut self, depth: usize) -> Result<Value, YamlError> {
        let (event, span) = self.next()?;
        self.node(event, &span, depth)
    }

    /// Composes the node that starts with an event. `depth` is the number of collections around it.
    fn node(&mut self, event: Event<'t>, span: &Span, depth: usize) -> Result<Value, YamlError> {
        let mark = &span.start;
        self.charge(VALUE_BYTES, mark)?;
        let (value, anchor) = match event {
            Event::Scalar(text, style, anchor, tag) => {
                self.charge(text.len(), mark)?;
                let text = if is_block(style) { self.without_added_break(text, span) } else { text };
                (scalar(&text, style == ScalarStyle::Plain, tag.as_deref(), mark)?, anchor)
            }
            Event::SequenceStart(anchor, tag) => {
                check_tag(tag.as_deref(), &["seq"], mark)?;
                check_depth(depth + 1, mark)?;
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd, _) => break (Value::Array(items), anchor),
                        (event, span) => items.push(self.node(event, &span, depth + 1)?),
                    }
                }
            }
            Event::MappingStart(anchor, tag) => {
                check_tag(tag.as_deref(), &["map", "set"], mark)?;
                check_depth(depth + 1, mark)?;
                self.charge(OBJECT_BYTES, mark)?;
                (self.mapping(depth + 1)?, anchor)
            }
            Event::Alias(anchor) => {
                let known = self.anchors.get(&anchor).map(|known| (footprint(known), nesting(known)));
                let (bytes, nesting) =
                    known.ok_or_else(|| error(mark, "found an alias to an anchor that isn't complete"))?;
                self.charge(bytes, mark)?;
                check_depth(depth + nesting, mark)?;
                return Ok(self.anchors[&anchor].clone());
            }
            _ => return Err(error(mark, "expected a node")),
        };
        if anchor != 0 {
            // The copy counts too, because nested anchors would multiply the text.
            self.charge(footprint(&value), mark)?;
            self.anchors.insert(anchor, value.clone());
        }
        Ok(value)
    }

    fn mapping(&mut self, depth: usize) -> Result<Value, YamlError> {
        let (mut own, mut merged) = (Map::new(), Vec::new());
        loop {
            let (event, span) = self.next()?;
            match event {
                Event::MappingEnd => return merge(own, merged, &span.start),
                Event::Scalar(text, ScalarStyle::Plain, _, None) if text == "<<" => merged.push(self.next_node(depth)?),
                key => {
                    let name = key_text(self.node(key, &span, depth)?);
                    let name = name.ok_or_else(|| error(&span.start, "found a collection as a mapping's key"))?;
                    if own.contains_key(&name) && self.duplicate.is_none() {
                        self.duplicate = Some(error(&span.start, format!("found duplicate key \"{name}\"")));
                    }
                    let value = self.next_node(depth)?;
                    own.insert(name, value);
                }
            }
        }
    }

    /// Charges memory to the document and to the budget, before it is allocated.
    fn charge(&mut self, bytes: usize, mark: &Marker) -> Result<(), YamlError> {
        self.bytes += bytes;
        let fits = self.bytes <= budget::limits().document_memory();
        let charged = if fits { budget::charge(bytes) } else { Err(LimitExceeded::Document) };
        let hint = if self.anchors.is_empty() { "" } else { ", aliases included" };
        charged.map_err(|limit| error(mark, format!("{limit}{hint}")))
    }

    /// Returns a block scalar as it is in the text. The parser adds a line break if the text ends within the scalar's
    /// last line; only then does the scalar end as far to the right as it starts, if it has no anchor.
    fn without_added_break(&self, mut scalar: Cow<'t, str>, span: &Span) -> Cow<'t, str> {
        let ends_in_line = !self.text.ends_with([' ', '\r', '\n']) || span.end.col() >= span.start.col().max(1);
        if span.end.index() >= self.length && ends_in_line && scalar.ends_with('\n') {
            scalar.to_mut().pop();
        }
        scalar
    }
}

fn is_block(style: ScalarStyle) -> bool {
    matches!(style, ScalarStyle::Literal | ScalarStyle::Folded)
}

/// Returns how deep the collections of a value are nested.
fn nesting(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(nesting).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(nesting).max().unwrap_or(0),
        _ => 0,
    }
}

/// Adds the fields of merged mappings (`<<`) before a mapping's own, which take precedence. So do those of a later `<<`
/// over an earlier one, and within a list of mappings those of the earlier ones.
fn merge(own: Map<String, Value>, merged: Vec<Value>, mark: &Marker) -> Result<Value, YamlError> {
    if merged.is_empty() {
        return Ok(Value::Object(own));
    }
    let mut whole = Map::new();
    for sources in merged {
        let sources = if let Value::Array(sources) = sources { sources } else { vec![sources] };
        for source in sources.into_iter().rev() {
            let Value::Object(fields) = source else {
                return Err(error(mark, "expected a mapping or list of mappings for merging"));
            };
            whole.extend(fields);
        }
    }
    whole.extend(own);
    Ok(Value::Object(whole))
}

fn check_depth(depth: usize, mark: &Marker) -> Result<(), YamlError> {
    if depth > MAX_DEPTH { Err(too_deep(mark)) } else { Ok(()) }
}

fn too_deep(mark: &Marker) -> YamlError {
    error(mark, format!("nested deeper than {MAX_DEPTH} levels"))
}

/// Returns the local part of a core tag (`!!str`); any other tag is an error.
fn core_tag<'a>(tag: &'a Tag, mark: &Marker) -> Result<&'a str, YamlError> {
    const CORE: &str = "tag:yaml.org,2002:";
    match (tag.handle.as_str(), tag.suffix.as_str()) {
        ("!!" | CORE, local) => Ok(local),
        ("!", "") | ("", "!") => Ok("str"),
        ("", verbatim) if let Some(local) = verbatim.strip_prefix(CORE) => Ok(local),
        (handle, suffix) => {
            Err(error(mark, format!("could not determine a constructor for the tag '{handle}{suffix}'")))
        }
    }
}

fn check_tag(tag: Option<&Tag>, allowed: &[&str], mark: &Marker) -> Result<(), YamlError> {
    let Some(tag) = tag else { return Ok(()) };
    let name = core_tag(tag, mark)?;
    if allowed.contains(&name) {
        return Ok(());
    }
    Err(error(mark, format!("could not determine a constructor for the tag 'tag:yaml.org,2002:{name}'")))
}

fn scalar(text: &str, is_plain: bool, tag: Option<&Tag>, mark: &Marker) -> Result<Value, YamlError> {
    let Some(tag) = tag else {
        return Ok(if is_plain { resolve_plain_scalar(text) } else { text.into() });
    };
    match (core_tag(tag, mark)?, resolve_plain_scalar(text.trim())) {
        ("str" | "binary" | "timestamp", _) => Ok(text.into()),
        ("null", _) => Ok(Value::Null),
        ("bool", value @ Value::Bool(_)) => Ok(value),
        ("int", Value::Number(number)) if !text.contains('.') => Ok(number.into()),
        ("float", Value::Number(number)) => Ok(number.as_f64().into()),
        (name @ ("bool" | "int" | "float"), _) => {
            Err(error(mark, format!("'{text}' is not of the tagged type {name}")))
        }
        (name, _) => {
            Err(error(mark, format!("could not determine a constructor for the tag 'tag:yaml.org,2002:{name}'")))
        }
    }
}
