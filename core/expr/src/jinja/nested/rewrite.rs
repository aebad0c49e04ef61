//! Finds the tags whose output isn't simply escaped: those outside of strings, those whose output a block captures, and
//! those that make escapes or separators themselves.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::escapes::{RAW, open_quote, quotes};
use super::expression::{Binding, InString};
use super::separators::MARKED;
use crate::jinja::tokens::{Kind, Token, is_assignment, replace_parts, tokens};

/// An open block that has branches, or captures its output.
struct Block {
    /// The tokens inside its first tag.
    tag: Range<usize>,
    /// Quote of the string in which it begins.
    quote: Option<char>,
    /// Set if it captures its output inside a string. That output is escaped where it is printed.
    is_captured: bool,
}

struct Rewriter<'a> {
    text: &'a str,
    tokens: &'a [Token<'a>],
    /// Quote of the string that is open.
    quote: Option<char>,
    /// Set between two quotes that are part of the open string.
    is_quoted: bool,
    blocks: Vec<Block>,
    /// Variables and macros whose values have escapes.
    escaped_names: HashSet<&'a str>,
    separated_names: HashMap<&'a str, Binding>,
    /// The lists and mappings that are open.
    brackets: Vec<char>,
    changes: Vec<(Range<usize>, String)>,
}

/// Rewrites a valid template for the escaping environment. Returns `None` if it has no tag inside a string.
pub(super) fn rewrite(text: &str) -> Option<String> {
    let tokens: &[Token<'_>] = &Vec::from_iter(tokens(text, false));
    let mut rewriter = Rewriter {
        text,
        tokens,
        quote: None,
        is_quoted: false,
        blocks: Vec::new(),
        escaped_names: HashSet::new(),
        separated_names: HashMap::new(),
        brackets: Vec::new(),
        changes: Vec::new(),
    };
    let (mut start, mut has_tag_in_string) = (0, false);
    for (at, token) in tokens.iter().enumerate() {
        match token.kind {
            Kind::Text => rewriter.on_text(at),
            Kind::Start => {
                start = at;
                has_tag_in_string |= rewriter.quote.is_some();
            }
            Kind::End if tokens[start].text.starts_with("{{") => rewriter.on_output(&tokens[start + 1..at]),
            Kind::End => rewriter.on_statement(start + 1..at),
            _ => {}
        }
    }
    has_tag_in_string.then(|| replace_parts(text, rewriter.changes).unwrap_or_else(|| text.to_owned()))
}

impl<'a> Rewriter<'a> {
    /// Returns the place of these tokens.
    fn in_string(&self, tokens: &[Token<'_>]) -> InString<'_> {
        let place = InString {
            text: self.text,
            quote: self.quote.unwrap_or('"'),
            is_in_list: self.brackets.last() != Some(&'{'),
            is_quoted: self.is_quoted,
            escaped_names: &self.escaped_names,
            separated_names: &self.separated_names,
        };
        InString { is_quoted: self.is_quoted || place.quotes_separators(tokens), ..place }
    }

    fn on_text(&mut self, at: usize) {
        let text = self.tokens[at].text;
        self.quote = open_quote(self.quote, &mut self.brackets, text);
        let Some(quote) = self.quote else {
            self.is_quoted = false;
            return;
        };
        let is_open = quotes(text, quote).fold(self.is_quoted, |is_open, is_escaped| is_escaped && !is_open);
        if quotes(text, quote).next().is_some() {
            // A quote that nothing closes, as in `5" disks`, encloses nothing.
            let later = self.tokens[at + 1..].iter().filter(|token| token.kind == Kind::Text);
            self.is_quoted = is_open && later.flat_map(|token| quotes(token.text, quote)).next() == Some(true);
        }
    }

    fn is_raw(&self) -> bool {
        self.quote.is_none() || self.blocks.iter().any(|block| block.is_captured)
    }

    fn on_output(&mut self, expression: &[Token<'_>]) {
        let (Some(first), Some(last)) = (expression.first(), expression.last()) else { return };
        let place = first.start..last.end();
        if self.is_raw() {
            self.changes.push((place.clone(), format!("({})|{RAW}", &self.text[place])));
        } else if self.in_string(expression).has_escapes(expression) {
            // The empty tags keep the signs that control whitespace.
            self.changes.push((place, format!("'' }}}}{}{{{{ ''", self.in_string(expression).print(expression))));
        }
    }

    fn on_statement(&mut self, tag: Range<usize>) {
        let (tokens, quote) = (&self.tokens[tag.clone()], self.quote);
        match tokens.first().map_or("", |keyword| keyword.text) {
            "set" | "with" if is_assignment(tokens) => self.bind(tokens, tokens),
            "for" => {
                self.bind(tokens, tokens);
                self.blocks.push(Block { tag, quote, is_captured: false });
            }
            "if" => self.blocks.push(Block { tag, quote, is_captured: false }),
            "set" | "macro" | "filter" | "call" => self.blocks.push(Block { tag, quote, is_captured: quote.is_some() }),
            "else" | "elif" => self.quote = self.blocks.last().map_or(quote, |block| block.quote),
            "endif" | "endfor" | "endcall" => drop(self.blocks.pop()),
            "endset" | "endmacro" => {
                let Some(block) = self.blocks.pop() else { return };
                self.quote = block.quote;
                self.bind(&self.tokens[block.tag.clone()], &self.tokens[block.tag.start..tag.start]);
            }
            "endfilter" => {
                let Some(block) = self.blocks.pop() else { return };
                let end = self.tokens[block.tag.end - 1].end();
                let body = &self.tokens[block.tag.start..tag.start];
                let place = self.in_string(body);
                if self.is_raw() {
                    self.changes.push((end..end, format!("|{RAW}")));
                } else if place.has_escapes(body) {
                    let filter = place.filter(&[], place.separators(body).map(|_| Binding::Lost));
                    self.changes.push((end..end, format!("|{filter}")));
                }
            }
            _ => {}
        }
    }

    /// Notes the names that a statement defines, if their value has escapes.
    fn bind(&mut self, tag: &[Token<'a>], value: &[Token<'_>]) {
        let targets = tag.iter().skip(1).take_while(|token| !matches!(token.text, "=" | "in" | "(" | "|"));
        let targets = targets.filter(|token| token.kind == Kind::Word).map(|token| token.text);
        if self.in_string(value).has_other_escapes(value) {
            self.escaped_names.extend(targets.clone());
        }
        let former = targets.clone().find_map(|name| self.separated_names.get(name).copied());
        match (self.in_string(value).separators(value).or(former), tag) {
            (None, _) => {}
            (Some(Binding::Followed), [keyword, name, sign, value @ ..])
                if (keyword.text, sign.text) == ("set", "=") =>
            {
                // First, because the value may read the variable's former value.
                let marked = format!("set {MARKED}_{} = {} %}}{{% ", name.text, self.in_string(value).marked(value));
                self.changes.push((keyword.start..keyword.start, marked));
                self.separated_names.insert(name.text, Binding::Followed);
            }
            _ => self.separated_names.extend(targets.map(|name| (name, Binding::Lost))),
        }
    }
}
