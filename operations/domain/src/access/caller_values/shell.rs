//! Reads a command as a shell does: its quotes, operators, expansions and options.

use model::runner::Shell;

use super::is_option;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Context {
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
pub(super) struct Reading {
    /// The context before the byte.
    pub context: Context,
    pub is_escaped: bool,
    /// Set for an operator, and for the start of an expansion.
    pub is_active: bool,
    pub starts_option: bool,
    pub ends_word: bool,
}

/// Returns `true` if a text has no operator or expansion, and closes its quotes.
pub(super) fn is_inert(shell: Shell, text: &str) -> bool {
    let readings = scan(shell, text);
    let is_closed = readings.last().is_some_and(|end| end.context == Context::Bare && !end.is_escaped);
    is_closed && !readings[..text.len()].iter().any(|reading| reading.is_active)
}

/// Returns, for each of these positions in a POSIX command, whether single or double quotes are open there.
pub fn is_in_quotes(command: &str, positions: impl Iterator<Item = usize>) -> Vec<bool> {
    let readings = scan(Shell::Posix, command);
    let is_quoted = |reading: &Reading| matches!(reading.context, Context::SingleQuotes | Context::DoubleQuotes);
    positions.map(|at| readings.get(at).is_some_and(is_quoted)).collect()
}

/// Returns a reading for each byte, and one for the end.
pub(super) fn scan(shell: Shell, command: &str) -> Vec<Reading> {
    let mut scanner = Scanner::default();
    let mut readings = Vec::with_capacity(command.len() + 1);
    for (at, sign) in command.char_indices().chain([(command.len(), ' ')]) {
        let (before, rest) = command.split_at(at);
        let context = scanner.context;
        let is_escaped = std::mem::take(&mut scanner.is_escaped);
        let starts_option = scanner.starts_option(shell, sign, rest);
        let is_unprotected = shell == Shell::Posix && scanner.is_unprotected(sign, rest);
        let mut is_active = !is_escaped && (scanner.read(shell, sign, before, rest) || is_unprotected);
        let ends_word =
            context == Context::Bare && !is_escaped && (sign.is_ascii_whitespace() || ";&|(".contains(sign));
        if ends_word {
            scanner.have_options_ended &= !is_active;
            is_active |= scanner.end_word(is_active, command, at) && shell == Shell::Posix;
        } else {
            scanner.continue_word(sign, context, at);
        }
        let reading = Reading { context, is_escaped, is_active, starts_option, ends_word };
        readings.extend(std::iter::repeat_n(reading, sign.len_utf8()));
    }
    readings
}

/// Words after which a command begins.
const KEYWORDS: [&str; 12] = ["!", "{", "do", "elif", "else", "env", "if", "sudo", "then", "time", "until", "while"];

/// An open parenthesis or backtick.
struct Open {
    /// The context around it.
    context: Context,
    /// The sign that closes it.
    end: char,
    is_arithmetic: bool,
}

#[derive(Default)]
struct Scanner<'a> {
    context: Context,
    outer: Vec<Open>,
    is_escaped: bool,
    /// Set in `$'…'`.
    has_escapes: bool,
    /// Set once the word has a sign that the program gets.
    is_in_word: bool,
    word_start: Option<usize>,
    is_in_leading_braces: bool,
    /// Set once the simple command has its name.
    has_command: bool,
    /// Set between `[[` and `]]`, where a comparison of numbers evaluates subscripts.
    is_in_condition: bool,
    /// Set once the word has a `[`.
    has_subscript: bool,
    /// Set after `--`, until the end of the simple command.
    have_options_ended: bool,
    /// The last line of the here-document that is open or begins on the next line, with its context.
    document: Option<(&'a str, Context)>,
}

impl<'a> Scanner<'a> {
    fn continue_word(&mut self, sign: char, before: Context, at: usize) {
        self.word_start.get_or_insert(at);
        self.has_subscript |= sign == '[';
        match sign {
            // A shell expands `{a,-b}` to two words.
            '{' if before == Context::Bare => self.is_in_leading_braces |= !self.is_in_word,
            ',' if before == Context::Bare && self.is_in_leading_braces => self.is_in_word = false,
            '}' if before == Context::Bare => {}
            _ => self.is_in_word |= self.context == before && !self.is_escaped,
        }
    }

    /// Returns `true` if the word sets a variable for a command, so that the next word is run.
    fn end_word(&mut self, is_operator: bool, command: &str, at: usize) -> bool {
        let word = self.word_start.take().map(|start| &command[start..at]);
        let is_name =
            |name: &str| !name.is_empty() && name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
        let is_assignment = word.and_then(|word| word.split_once('=')).is_some_and(|(name, _)| is_name(name));
        let precedes_command = is_assignment && !self.has_command;
        let is_keyword = |word: &str| KEYWORDS.contains(&word);
        self.has_command =
            !is_operator && (self.has_command || word.is_some_and(|word| !is_assignment && !is_keyword(word)));
        self.is_in_word = false;
        self.is_in_leading_braces = false;
        self.has_subscript = false;
        self.is_in_condition = word == Some("[[") || (self.is_in_condition && word != Some("]]"));
        precedes_command && !command[at..].trim_start_matches([' ', '\t']).starts_with([';', '\n'])
    }

    /// Returns `true` for a sign that is active despite the single quotes around it. That happens in backticks, in
    /// arithmetic and in `$'…'`.
    fn is_unprotected(&self, sign: char, rest: &str) -> bool {
        let is_subscript = self.is_in_condition && self.has_subscript;
        self.context == Context::SingleQuotes
            && match sign {
                '`' | '$' if is_subscript && (sign == '`' || rest.starts_with("$(")) => true,
                '`' => self.outer.iter().any(|open| open.end == '`' || open.is_arithmetic),
                '\\' => self.has_escapes || self.outer.iter().any(|open| open.end == '`'),
                '$' => self.outer.last().is_some_and(|open| open.is_arithmetic) && starts_expansion(rest),
                _ => false,
            }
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
            (SingleQuotes, '\\') if self.has_escapes => self.is_escaped = true,
            (SingleQuotes | Comment | Document { is_literal: true }, _) => {}
            (_, '\\') => self.is_escaped = true,
            (Bare, '\'') => {
                self.context = SingleQuotes;
                self.has_escapes = shell == Shell::Posix && before.ends_with('$') && !before.ends_with("\\$");
            }
            (Bare, '"') => self.context = DoubleQuotes,
            (Bare, '#') if self.word_start.is_none() => (self.context, is_active) = (Comment, true),
            (Bare, ')' | '`') if self.outer.last().is_some_and(|open| open.end == sign) => {
                (self.context, is_active) = (self.outer.pop().map_or(Bare, |open| open.context), true);
            }
            (_, '(' | '`') if sign == '`' || context == Bare || before.ends_with('$') => {
                let is_arithmetic = sign == '(' && before.ends_with('(');
                self.outer.push(Open { context, end: if sign == '(' { ')' } else { sign }, is_arithmetic });
                (self.context, is_active) = (Bare, true);
            }
            (Bare, '<') if !before.ends_with('<') => {
                (self.document, is_active) = (document(rest).or(self.document), true)
            }
            (_, '$') => is_active = starts_expansion(rest),
            (Bare, ';' | '&' | '|' | '<' | '>' | ')') => is_active = true,
            _ => {}
        }
        is_active
    }

    fn ends_document(&self, rest: &str) -> bool {
        self.document.is_some_and(|(last, _)| rest.lines().next().unwrap_or_default().trim_start_matches('\t') == last)
    }
}

/// Returns `true` unless the `$` with which a text begins is certainly a plain sign.
fn starts_expansion(text: &str) -> bool {
    text.len() > 1 && !text[1..].starts_with([' ', '"', ',', '.', '/', ':', '%', '\n'])
}

/// Reads `<<WORD`, and returns the word with the context of the body.
fn document(text: &str) -> Option<(&str, Context)> {
    let written = text.strip_prefix("<<")?.trim_start_matches(['-', ' ']);
    let written = written.split(|c: char| c.is_whitespace() || ";&|<>)".contains(c)).next()?;
    let word = written.trim_matches(['\'', '"', '\\']);
    word.starts_with(|c: char| !c.is_ascii_digit()).then_some((word, Context::Document { is_literal: word != written }))
}
