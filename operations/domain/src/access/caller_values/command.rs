//! Finds a caller's text in a command, and decides whether the shell takes it literally there.
//!
//! This catches the values that an author has forgotten to quote. It can't recognize one that an expression has changed,
//! nor know what a program such as `sh -c` does with its arguments.

use std::ops::Range;

use model::runner::Shell;
use pycompat::shell::quote;

use super::{Misuse, is_option};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Context {
    #[default]
    Bare,
    SingleQuotes,
    DoubleQuotes,
    Comment,
    /// The body of a here-document.
    Document {
        is_literal: bool,
    },
}

/// The shell's view of one byte of a command.
#[derive(Debug, Clone, Copy, Default)]
struct Mark {
    /// The context before the byte.
    context: Context,
    is_escaped: bool,
    /// Set for an operator, and for the start of an expansion.
    is_active: bool,
    starts_option: bool,
}

/// Returns what one of the texts becomes where it occurs in a command.
pub(super) fn misuse(shell: Shell, command: &str, texts: &[String]) -> Option<Misuse> {
    let marks = Scanner::scan(shell, command);
    let places =
        |text: &str| Vec::from_iter(command.match_indices(text).map(|(start, found)| start..start + found.len()));
    texts.iter().find_map(|text| {
        let quoted = places(&quote(text));
        // Signs alone, such as `|`, are likely to be in the author's text too.
        let is_distinct = text.contains(char::is_alphanumeric);
        let mut unquoted = if is_distinct || quoted.is_empty() { places(text) } else { Vec::new() };
        if is_distinct && text.trim() != text {
            unquoted.extend(places(text.trim()));
        }
        unquoted.retain(|place| {
            let around = quoted.get(quoted.partition_point(|outer| outer.end < place.end));
            around.is_none_or(|outer| outer.start > place.start)
        });
        // A pair of quotes in the text would end the author's, and split the value into several arguments.
        let leaves_quotes = |place: &Range<usize>| {
            let context = marks[place.start].context;
            is_distinct && context != Context::Bare && marks[place.clone()].iter().any(|mark| mark.context != context)
        };
        if unquoted.iter().any(leaves_quotes) {
            return Some(Misuse::Code);
        }
        quoted.into_iter().chain(unquoted).find_map(|place| misuse_at(&marks, place))
    })
}

/// Returns `true` if a text has no operator or expansion, and closes its quotes.
pub(super) fn is_inert(shell: Shell, text: &str) -> bool {
    misuse_at(&Scanner::scan(shell, text), 0..text.len()) != Some(Misuse::Code)
}

fn misuse_at(marks: &[Mark], place: Range<usize>) -> Option<Misuse> {
    let (first, next, inside) = (marks[place.start], marks[place.end], &marks[place]);
    if first.context != next.context || next.is_escaped || inside.iter().any(|mark| mark.is_active) {
        return Some(Misuse::Code);
    }
    inside.iter().any(|mark| mark.starts_option).then_some(Misuse::Option)
}

#[derive(Default)]
struct Scanner<'a> {
    context: Context,
    /// The contexts around the open parentheses and backticks, each with the sign that closes it.
    outer: Vec<(Context, char)>,
    is_escaped: bool,
    is_in_word: bool,
    /// Set after `--`, until the end of the simple command.
    have_options_ended: bool,
    /// The last line of the here-document that is open or begins on the next line, with its context.
    document: Option<(&'a str, Context)>,
}

impl<'a> Scanner<'a> {
    /// Returns a mark for each byte, and one for the end.
    fn scan(shell: Shell, command: &'a str) -> Vec<Mark> {
        let (mut scanner, mut marks) = (Self::default(), Vec::with_capacity(command.len() + 1));
        for (at, sign) in command.char_indices().chain([(command.len(), ' ')]) {
            let (before, rest) = command.split_at(at);
            let (context, is_escaped) = (scanner.context, std::mem::take(&mut scanner.is_escaped));
            let starts_option = scanner.starts_option(shell, sign, rest);
            let is_active = !is_escaped && scanner.read(shell, sign, before, rest);
            if context == Context::Bare && !is_escaped && (sign.is_ascii_whitespace() || ";&|(".contains(sign)) {
                scanner.is_in_word = false;
                scanner.have_options_ended &= !is_active;
            } else if scanner.context == context && !scanner.is_escaped && !matches!(sign, '{' | ',' | '}') {
                scanner.is_in_word = true;
            }
            marks.extend(std::iter::repeat_n(Mark { context, is_escaped, is_active, starts_option }, sign.len_utf8()));
        }
        marks
    }

    fn starts_option(&mut self, shell: Shell, sign: char, rest: &str) -> bool {
        if sign != '-' || self.is_in_word || self.have_options_ended {
            return false;
        }
        let is_argument = match self.context {
            Context::Bare => true,
            Context::SingleQuotes | Context::DoubleQuotes => shell != Shell::PowerShell,
            Context::Comment | Context::Document { .. } => false,
        };
        let word = rest.split(|c: char| c.is_whitespace() || ";&|)".contains(c)).next().unwrap_or_default();
        let word = word.replace(['\'', '"'], "");
        self.have_options_ended = is_argument && word == "--";
        is_argument && is_option(&word)
    }

    /// Follows the quotes, and returns `true` if the sign is active. `rest` begins with it.
    fn read(&mut self, shell: Shell, sign: char, before: &str, rest: &'a str) -> bool {
        use Context::{Bare, Comment, Document, DoubleQuotes, SingleQuotes};
        // Each shell's signs are read as their equivalents in POSIX.
        let sign = match (shell, sign) {
            (Shell::PowerShell, '\u{2018}'..='\u{201b}') => '\'',
            (Shell::PowerShell, '\u{201c}'..='\u{201e}') => '"',
            (Shell::PowerShell, '`') => '\\',
            (Shell::PowerShell, '{' | '}' | '\r') => ';',
            (Shell::Cmd, '^') if self.context == Bare => '\\',
            (Shell::Cmd, '%' | '\n' | '\r') => return true,
            (Shell::PowerShell, '\\') | (Shell::Cmd, '\\' | '\'' | '`' | '$' | '#' | ';') => return false,
            _ => sign,
        };
        let (context, mut is_active) = (self.context, false);
        match (context, sign) {
            (Document { .. }, _) if before.ends_with('\n') && self.ends_document(rest) => {
                (self.context, self.document, is_active) = (Bare, None, true);
            }
            (Bare | Comment, '\n') => (self.context, is_active) = (self.document.map_or(Bare, |(_, body)| body), true),
            (SingleQuotes, '\'') | (DoubleQuotes, '"') => self.context = Bare,
            (SingleQuotes | Comment | Document { is_literal: true }, _) => {}
            (_, '\\') => self.is_escaped = true,
            (Bare, '\'') => self.context = SingleQuotes,
            (Bare, '"') => self.context = DoubleQuotes,
            (Bare, '#') if !self.is_in_word => (self.context, is_active) = (Comment, true),
            (Bare, ')' | '`') if self.outer.last().is_some_and(|(_, end)| *end == sign) => {
                (self.context, is_active) = (self.outer.pop().map_or(Bare, |(outer, _)| outer), true);
            }
            (_, '(' | '`') if sign == '`' || context == Bare || before.ends_with('$') => {
                self.outer.push((context, if sign == '(' { ')' } else { sign }));
                (self.context, is_active) = (Bare, true);
            }
            (Bare, '<') if !before.ends_with('<') => {
                (self.document, is_active) = (document(rest).or(self.document), true)
            }
            (_, '$') => is_active = !rest[1..].starts_with([' ', '"']),
            (Bare, ';' | '&' | '|' | '<' | '>' | ')') => is_active = true,
            _ => {}
        }
        is_active
    }

    fn ends_document(&self, rest: &str) -> bool {
        self.document.is_some_and(|(last, _)| rest.lines().next().unwrap_or_default().trim_start_matches('\t') == last)
    }
}

/// Reads `<<WORD`, and returns the word with the context of the body.
fn document(text: &str) -> Option<(&str, Context)> {
    let written = text.strip_prefix("<<")?.trim_start_matches(['-', ' ']);
    let written = written.split(|c: char| c.is_whitespace() || ";&|<>)".contains(c)).next()?;
    let word = written.trim_matches(['\'', '"', '\\']);
    word.starts_with(|c: char| !c.is_ascii_digit()).then_some((word, Context::Document { is_literal: word != written }))
}
