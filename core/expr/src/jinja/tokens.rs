//! Tokens of a template, as the engine reads them, and changes of its text.

use std::ops::Range;

use minijinja::machinery::{Token as Lexeme, tokenize};
use minijinja::syntax::SyntaxConfig;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Text between tags, or in a raw section.
    Text,
    /// `{{` or `{%`, with its sign for whitespace.
    Start,
    /// `}}` or `%}`.
    End,
    Word,
    String,
    Number,
    /// An operator, a comma, a bracket and so on.
    Sign,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Token<'t> {
    pub kind: Kind,
    /// As written, with the quotes of strings.
    pub text: &'t str,
    /// Position in the template.
    pub start: usize,
}

impl Token<'_> {
    pub(crate) fn end(&self) -> usize {
        self.start + self.text.len()
    }

    pub(crate) fn opens_bracket(&self) -> bool {
        matches!(self.text, "(" | "[" | "{") && self.kind == Kind::Sign
    }

    pub(crate) fn closes_bracket(&self) -> bool {
        matches!(self.text, ")" | "]" | "}") && self.kind == Kind::Sign
    }
}

/// Returns the tokens up to the first error; comments and the tags of raw sections have none. If `is_expression` is
/// set, the text is the inside of a tag.
pub(crate) fn tokens(text: &str, is_expression: bool) -> impl Iterator<Item = Token<'_>> {
    tokenize(text, is_expression, SyntaxConfig::default()).map_while(Result::ok).map(move |(token, span)| {
        let kind = match token {
            Lexeme::TemplateData(_) => Kind::Text,
            Lexeme::VariableStart | Lexeme::BlockStart => Kind::Start,
            Lexeme::VariableEnd | Lexeme::BlockEnd => Kind::End,
            Lexeme::Ident(_) => Kind::Word,
            Lexeme::Str(_) | Lexeme::String(_) => Kind::String,
            Lexeme::Int(_) | Lexeme::Int128(_) | Lexeme::Float(_) => Kind::Number,
            _ => Kind::Sign,
        };
        let (start, end) = (span.start_offset as usize, span.end_offset as usize);
        Token { kind, text: &text[start..end], start }
    })
}

/// Returns the tokens inside each `{% … %}`. The last tag may be unclosed.
pub(crate) fn statements<'a, 't>(tokens: &'a [Token<'t>]) -> impl Iterator<Item = &'a [Token<'t>]> {
    let starts = tokens.iter().enumerate();
    let starts = starts.filter(|(_, token)| token.kind == Kind::Start && token.text.starts_with("{%"));
    starts.map(move |(start, _)| {
        let inside = &tokens[start + 1..];
        &inside[..inside.iter().position(|token| token.kind == Kind::End).unwrap_or(inside.len())]
    })
}

/// Returns `true` if a `set` tag assigns a value, and `false` if it begins a block.
pub(crate) fn is_assignment(tag: &[Token<'_>]) -> bool {
    tag.iter().take_while(|token| token.text != "|").any(|token| token.text == "=")
}

/// Returns the position after the bracket that closes the one at `start`.
pub(crate) fn group_end(tokens: &[Token<'_>], start: usize) -> usize {
    let mut depth = 0_usize;
    let closes_group = |token: &Token<'_>| {
        depth += usize::from(token.opens_bracket());
        depth = depth.saturating_sub(usize::from(token.closes_bracket()));
        depth == 0
    };
    tokens[start..].iter().position(closes_group).map_or(tokens.len(), |length| start + length + 1)
}

/// Replaces parts of a text, which don't overlap. Returns `None` if there are none.
pub(crate) fn replace_parts(text: &str, mut parts: Vec<(Range<usize>, String)>) -> Option<String> {
    if parts.is_empty() {
        return None;
    }
    parts.sort_by_key(|(place, _)| (place.start, place.end));
    let mut out = String::with_capacity(text.len());
    let mut copied = 0;
    for (place, new) in parts {
        out.push_str(&text[copied..place.start]);
        out.push_str(&new);
        copied = place.end;
    }
    out.push_str(&text[copied..]);
    Some(out)
}
