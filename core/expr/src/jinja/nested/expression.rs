//! Expressions that were written for StackStorm, where nothing is escaped: `text | json_escape`, `lines | join('\n')` or
//! `hosts | join('", "')`. They are taken apart, so that their constants and their data are printed separately.

use std::collections::{HashMap, HashSet};

use super::escapes::{CONSTANT, DECODED, decode, is_separator};
use super::separators::{ELEMENTS, MARK, MARKED, SEPARATED, UNSEPARATED};
use crate::jinja::tokens::{Kind, Token, group_end};

/// Filters and methods whose first argument is only searched for.
const SEARCHING: [&str; 9] =
    ["replace", "split", "rsplit", "strip", "lstrip", "rstrip", "trim", "regex_replace", "regex_substring"];
/// Filters that write JSON. Without its outer quotes, that is escaped text.
const SERIALIZING: [&str; 4] = ["tojson", "to_json_string", "json_dump", "to_complex"];
const KEYWORDS: [&str; 7] = ["if", "else", "and", "or", "not", "in", "is"];

type Tokens<'t> = [Token<'t>];

/// The place of an expression.
#[derive(Clone, Copy)]
pub(super) struct InString<'a> {
    /// The whole template.
    pub text: &'a str,
    pub quote: char,
    pub is_in_list: bool,
    /// Set if the expression is between quotes that are part of the string, as in `Hosts "{{ … }}" failed`. A separator
    /// between such quotes is plain text too.
    pub is_quoted: bool,
    pub escaped_names: &'a HashSet<&'a str>,
    pub separated_names: &'a HashMap<&'a str, Binding>,
}

/// The origin of a variable or macro whose value has [separators](super::separators).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Binding {
    /// An assignment, beside which the variable `_marked_NAME` gets the marked value.
    Followed,
    Lost,
}

impl InString<'_> {
    /// Returns `true` if the author may have put escapes or quotes into the value of these tokens.
    pub fn has_escapes(&self, tokens: &Tokens<'_>) -> bool {
        self.separators(tokens).is_some() || self.has_other_escapes(tokens)
    }

    /// Returns `Some` if the value of these tokens may have separators.
    pub fn separators(&self, tokens: &Tokens<'_>) -> Option<Binding> {
        let all = (0..tokens.len()).filter_map(|at| self.separator(tokens, at));
        all.max_by_key(|binding| *binding == Binding::Lost).filter(|_| !self.is_quoted)
    }

    /// Returns `true` if these tokens themselves put their separators between quotes, as `'"%s"' % names | join('", "')` does.
    pub fn quotes_separators(&self, tokens: &Tokens<'_>) -> bool {
        let listed = InString { is_in_list: true, ..*self };
        let Some(first) = (0..tokens.len()).find(|at| listed.separator(tokens, *at).is_some()) else { return false };
        let mut is_open = false;
        for (at, token) in tokens[..first].iter().enumerate() {
            let text = match token.kind {
                Kind::String => decode(&token.text[1..token.text.len() - 1]),
                Kind::Text => decode(token.text),
                _ => continue,
            };
            // A quote that the author has escaped stays in its string without help.
            let quotes = text.replace(&format!("\\{}", self.quote), "").matches(self.quote).count();
            let after = [1, 2].map(|next| tokens.get(at + next).map_or("", |token| token.text));
            match (token.kind, after) {
                (Kind::String, ["%", _] | ["|" | ".", "format"]) if quotes > 0 => return true,
                (Kind::Text, _) | (_, ["~" | "+", _]) => is_open ^= quotes % 2 == 1,
                _ => {}
            }
        }
        is_open
    }

    fn separator(&self, tokens: &Tokens<'_>, at: usize) -> Option<Binding> {
        let Token { kind, text, .. } = tokens[at];
        match (kind, &tokens[..at]) {
            (Kind::String, [.., name, open]) if open.text == "(" && SEARCHING.contains(&name.text) => None,
            (Kind::String, _) => {
                // In a mapping, a comma alone makes no member, so the quotes around it are text.
                let separates = |text: &str| is_separator(&decode(&text[1..text.len() - 1]), self.quote);
                let makes_member = |token: &Token<'_>| {
                    token.kind == Kind::String && token.text.contains([':', '}']) && separates(token.text)
                };
                (separates(text) && (self.is_in_list || self.is_quoted || tokens.iter().any(makes_member)))
                    .then_some(Binding::Followed)
            }
            (Kind::Word, [.., sign]) if matches!(sign.text, "." | "|") => None,
            (Kind::Word, _) if tokens.get(at + 1).is_none_or(|next| next.text != "=") => {
                self.separated_names.get(text).copied()
            }
            _ => None,
        }
    }

    /// Returns an expression with marked separators.
    pub fn marked(&self, tokens: &Tokens<'_>) -> String {
        let mut source = self.source(tokens).to_owned();
        for (at, token) in tokens.iter().enumerate().rev() {
            if self.separator(tokens, at) == Some(Binding::Followed) {
                let marked = match token.kind {
                    Kind::String => {
                        let text = decode(&token.text[1..token.text.len() - 1]).replace(self.quote, &MARK.to_string());
                        serde_json::Value::from(text).to_string()
                    }
                    // The assignment may be in a branch that didn't run.
                    _ => format!("({MARKED}_{0} if {MARKED}_{0} is defined else {0})", token.text),
                };
                source.replace_range(token.start - tokens[0].start..token.end() - tokens[0].start, &marked);
            }
        }
        source
    }

    /// Returns the filter that prints a whole expression with escapes.
    pub fn filter(&self, tokens: &Tokens<'_>, separators: Option<Binding>) -> String {
        let is_cut_list = || {
            tokens.iter().any(|token| SERIALIZING.contains(&token.text))
                && self.source(tokens).replace(' ', "").ends_with("[2:-2]")
        };
        match separators {
            Some(Binding::Followed) => format!(
                "{SEPARATED}(({}), '\\{}', {})",
                self.marked(tokens),
                self.quote,
                self.has_other_escapes(tokens)
            ),
            Some(Binding::Lost) => format!("{UNSEPARATED}('\\{}')", self.quote),
            None if self.is_in_list && self.quote == '"' && is_cut_list() => ELEMENTS.to_owned(),
            None => DECODED.to_owned(),
        }
    }

    pub fn has_other_escapes(&self, tokens: &Tokens<'_>) -> bool {
        let last_cut = tokens.iter().rposition(|token| matches!(token.text, "[" | "strip" | "trim" | "replace"));
        tokens.iter().enumerate().any(|(at, token)| match (token.kind, &tokens[..at]) {
            (Kind::Text, _) => token.text.contains('\\'),
            (Kind::String, [.., name, open]) if open.text == "(" && SEARCHING.contains(&name.text) => false,
            (Kind::String, _) if self.separator(tokens, at).is_some() => false,
            (Kind::String, _) => {
                let inside = &token.text[1..token.text.len() - 1];
                inside.contains(self.quote) || inside.contains(r"\\") || inside == "json_escape"
            }
            (Kind::Word, [.., dot]) if dot.text == "." => false,
            (Kind::Word, _) if SERIALIZING.contains(&token.text) => last_cut > Some(at),
            (Kind::Word, _) => token.text == "json_escape" || self.escaped_names.contains(token.text),
            _ => false,
        })
    }

    /// Returns the tags that print an expression.
    pub fn print(&self, tokens: &Tokens<'_>) -> String {
        let source = self.source(tokens);
        if !self.has_escapes(tokens) {
            return format!("{{{{ {source} }}}}");
        }
        if is_constant(tokens) {
            return format!("{{{{ {source}|{CONSTANT}('\\{}') }}}}", self.quote);
        }
        self.print_parts(tokens)
            .unwrap_or_else(|| format!("{{{{ ({source})|{} }}}}", self.filter(tokens, self.separators(tokens))))
    }

    fn print_parts(&self, tokens: &Tokens<'_>) -> Option<String> {
        if tokens.first()?.text == "(" && group_end(tokens, 0) == tokens.len() {
            return Some(self.print(&tokens[1..tokens.len() - 1]));
        }
        let operators = operators(tokens);
        let find = |text: &str| operators.iter().copied().find(|at| tokens[*at].text == text);
        if let Some(at) = find("if") {
            let end = find("else").unwrap_or(tokens.len());
            let (then, condition) = (self.print(&tokens[..at]), self.source(tokens.get(at + 1..end)?));
            let otherwise = tokens.get(end + 1..).map(|rest| self.print(rest)).unwrap_or_default();
            return Some(format!("{{% if ({condition}) %}}{then}{{% else %}}{otherwise}{{% endif %}}"));
        }
        if operators.is_empty() {
            return self.print_call(tokens);
        }
        let starts = std::iter::once(0).chain(operators.iter().map(|at| at + 1));
        let ends = operators.iter().copied().chain([tokens.len()]);
        let operands = Vec::from_iter(starts.zip(ends).map(|(start, end)| &tokens[start..end]));
        let has_text = operands.iter().copied().any(is_constant);
        let concatenates = |at: &usize| tokens[*at].text == "~" || (tokens[*at].text == "+" && has_text);
        operators.iter().all(concatenates).then(|| operands.iter().map(|operand| self.print(operand)).collect())
    }

    /// Prints the calls of `join` and `replace`, which put a constant between pieces of data.
    fn print_call(&self, tokens: &Tokens<'_>) -> Option<String> {
        let open = outermost(tokens).last().filter(|at| tokens[*at].text == "(")?;
        let [value @ .., sign, name] = &tokens[..open] else { return None };
        let arguments = &tokens[open + 1..tokens.len() - 1];
        let (data, pieces, separator) = match (sign.text, name.text, arguments) {
            ("|", "join", _) => (value, self.source(value).to_owned(), arguments),
            (".", "join", _) => (arguments, self.source(arguments).to_owned(), value),
            (_, "replace", [old, _, new @ ..]) if old.kind == Kind::String && old.text.len() > 2 => {
                (value, format!("({}|string).split({})", self.source(value), old.text), new)
            }
            _ => return None,
        };
        (is_constant(separator) && self.has_escapes(separator) && self.separators(data).is_none()).then(|| {
            let piece = if self.has_escapes(data) { format!("_piece|{DECODED}") } else { "_piece".to_owned() };
            let between = format!("{{% if not loop.first %}}{}{{% endif %}}", self.print(separator));
            format!("{{% for _piece in ({pieces}) %}}{between}{{{{ {piece} }}}}{{% endfor %}}")
        })
    }

    fn source(&self, tokens: &Tokens<'_>) -> &str {
        tokens.first().zip(tokens.last()).map_or("''", |(first, last)| &self.text[first.start..last.end()])
    }
}

fn is_constant(tokens: &Tokens<'_>) -> bool {
    matches!(tokens, [Token { kind: Kind::String, .. }])
}

/// Returns the positions of the tokens outside of brackets. An opening bracket stands for its group.
fn outermost(tokens: &Tokens<'_>) -> impl Iterator<Item = usize> {
    let next = |at: &usize| Some(if tokens.get(*at)?.opens_bracket() { group_end(tokens, *at) } else { at + 1 });
    std::iter::successors(Some(0), next).take_while(|at| *at < tokens.len())
}

/// Returns the positions of the outermost operators that bind less tightly than filters.
fn operators(tokens: &Tokens<'_>) -> Vec<usize> {
    let is_operator = |at: &usize| match tokens[*at] {
        token @ Token { kind: Kind::Sign, text, .. } => !token.opens_bracket() && !matches!(text, "." | "|"),
        Token { kind: Kind::Word, text, .. } => KEYWORDS.contains(&text) && (*at == 0 || tokens[at - 1].text != "."),
        _ => false,
    };
    outermost(tokens).filter(is_operator).collect()
}
