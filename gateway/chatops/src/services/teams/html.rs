//! The HTML in which Teams delivers a message.

use crate::typing::link_text;

/// Elements that begin and end a line.
const BLOCKS: &[&str] =
    &["blockquote", "codeblock", "div", "h1", "h2", "h3", "hr", "li", "ol", "p", "pre", "table", "tr", "ul"];
/// The other elements. Anything else in angle brackets is text, because plain messages aren't escaped.
const INLINE: &[&str] = &[
    "a",
    "at",
    "attachment",
    "b",
    "br",
    "code",
    "customemoji",
    "em",
    "emoji",
    "font",
    "i",
    "img",
    "s",
    "span",
    "strike",
    "strong",
    "tbody",
    "td",
    "th",
    "thead",
    "u",
];
/// Longest name of a character reference, such as `#x10ffff`.
const MAX_REFERENCE_BYTES: usize = 8;

/// A run of text, or a mention with the name that it shows.
#[derive(Debug, PartialEq, Eq)]
pub enum Piece {
    Text(String),
    Mention(String),
}

struct Tag<'a> {
    name: &'a str,
    attributes: &'a str,
    is_end: bool,
}

impl<'a> Tag<'a> {
    /// Returns the tag at the beginning of a text, and the text after it.
    fn parse(text: &'a str) -> Option<(Self, &'a str)> {
        let inner = text.strip_prefix('<')?;
        let (inner, after) = inner.split_at(inner.find(['<', '>'])?);
        let (inner, is_end) = inner.strip_prefix('/').map_or((inner, false), |inner| (inner, true));
        let (name, attributes) = inner.split_at(inner.find([' ', '\n', '/']).unwrap_or(inner.len()));
        let is_known = BLOCKS.contains(&name) || INLINE.contains(&name);
        Some((Self { name, attributes, is_end }, after.strip_prefix('>').filter(|_| is_known)?))
    }

    fn attribute(&self, name: &str) -> Option<String> {
        let (_, value) = self.attributes.split_once(&format!(" {name}=\""))?;
        value.split_once('"').map(|(value, _)| unescape(value))
    }
}

/// Returns the text that was typed, divided at its mentions.
pub fn parse(html: &str) -> Vec<Piece> {
    let mut pieces = Vec::new();
    let mut text = String::new();
    // The target of the open link, and the offset of its label in `text`.
    let mut link: Option<(String, usize)> = None;
    let mut rest = html;
    while let Some(at) = rest.find('<') {
        text.push_str(&unescape(&rest[..at]));
        let Some((tag, after)) = Tag::parse(&rest[at..]) else {
            text.push('<');
            rest = &rest[at + 1..];
            continue;
        };
        rest = after;
        match (tag.name, tag.is_end) {
            ("at", is_end) => {
                link = None;
                let taken = std::mem::take(&mut text);
                pieces.push(if is_end { Piece::Mention(taken) } else { Piece::Text(taken) });
            }
            ("a", false) => link = tag.attribute("href").map(|target| (target, text.len())),
            ("a", true) => {
                if let Some((target, start)) = link.take() {
                    let label = text.split_off(start);
                    text.push_str(link_text(&target, &label));
                }
            }
            ("emoji", false) => text.extend(tag.attribute("alt")),
            ("td" | "th", true) => text.push(' '),
            (name, _) if name == "br" || BLOCKS.contains(&name) => {
                if name == "br" || !text.ends_with('\n') {
                    text.push('\n');
                }
                // A line break in the source only repeats the element.
                rest = rest.strip_prefix("\r\n").or_else(|| rest.strip_prefix('\n')).unwrap_or(rest);
            }
            _ => {}
        }
    }
    pieces.push(Piece::Text(text + &unescape(rest)));
    pieces
}

/// Replaces character references.
fn unescape(escaped: &str) -> String {
    let mut pieces = escaped.split('&');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let reference = piece.split_once(';').and_then(|(name, after)| Some((character(name)?, after)));
        let (c, after) = reference.unwrap_or(('&', piece));
        text.push(c);
        text.push_str(after);
    }
    text
}

fn character(reference: &str) -> Option<char> {
    match reference {
        "amp" => Some('&'),
        "apos" => Some('\''),
        "gt" => Some('>'),
        "lt" => Some('<'),
        "nbsp" => Some(' '),
        "quot" => Some('"'),
        _ if reference.len() > MAX_REFERENCE_BYTES => None,
        _ => {
            let number = reference.strip_prefix('#')?;
            let (digits, radix) = number.strip_prefix(['x', 'X']).map_or((number, 10), |hex| (hex, 16));
            char::from_u32(u32::from_str_radix(digits, radix).ok()?)
        }
    }
}
