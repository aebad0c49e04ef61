//! Finds the operands of a template that have to be checked before MiniJinja works on them.

use std::ops::Range;

use super::dialect::ends_with_test;
use super::tokens::{Kind, Token};

/// The coming use of an operand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Check {
    /// All of it is visited: it is printed, repeated, compared or used as a key.
    Printable,
    /// It is the right operand of `in`.
    Searched,
}

/// Returns the tokens of each operand to check, inner ones first.
pub(super) fn find(tokens: &[Token<'_>]) -> Vec<(Range<usize>, Check)> {
    let mut found = read_all(tokens).found;
    found.dedup();
    found
}

/// The tokens of the operands of a comparison or of `in`.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub left: Range<usize>,
    pub right: Range<usize>,
}

/// Returns all comparisons, and the positions of the brackets that open subscripts.
pub(crate) fn find_inspections(tokens: &[Token<'_>]) -> (Vec<Comparison>, Vec<usize>) {
    let finder = read_all(tokens);
    (finder.comparisons, finder.subscripts)
}

/// Returns the tokens of the value that each filter or test is applied to.
pub(crate) fn find_applications(tokens: &[Token<'_>]) -> Vec<Range<usize>> {
    read_all(tokens).applications
}

fn read_all<'a, 't>(tokens: &'a [Token<'t>]) -> OperandFinder<'a, 't> {
    let mut finder = OperandFinder {
        tokens,
        has_statements: tokens.iter().any(|token| token.kind == Kind::Start && token.text.starts_with("{%")),
        levels: Vec::new(),
        position: Position::Operand,
        found: Vec::new(),
        comparisons: Vec::new(),
        subscripts: Vec::new(),
        applications: Vec::new(),
    };
    (0..tokens.len()).for_each(|at| finder.read(at));
    finder
}

/// The kind of token that the grammar expects next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Position {
    /// The keyword of a statement.
    Keyword,
    Operand,
    /// An operator, or something else that follows a complete operand.
    Operator,
    /// The name of an attribute or filter.
    Name,
    /// The name of a test, or `not`.
    Test,
}

/// The operands of a level that are used as keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keys {
    None,
    /// In a subscript, and in the arguments of `loop.changed`.
    All,
    /// In a mapping, before the next `:`.
    UntilColon,
    /// In a mapping, after the next `,`.
    AfterComma,
}

/// An operator whose right operand is being read.
#[derive(Debug)]
enum Pending {
    /// A comparison with this left operand.
    Comparison(Range<usize>),
    /// `in`, with a left operand that isn't a constant.
    Search,
}

/// The inside of a tag or of brackets.
#[derive(Debug)]
struct Level {
    /// Position of the opening bracket, if it begins a literal or a group and not a call or subscript.
    literal: Option<usize>,
    /// Set if it is a list or tuple, or contains one.
    has_sequence: bool,
    /// Start of the current name, literal or group, which members, calls, filters and tests may follow.
    value: usize,
    /// Start of the current term: the tokens since the last operator that binds no tighter than `~`.
    term: usize,
    follows_tilde: bool,
    /// Start of the current operand of a comparison: terms with `+`, `-` or `~` between them.
    operand: usize,
    pending: Option<Pending>,
    /// The left operand of the current comparison, whatever its size.
    compared: Option<Range<usize>>,
    keys: Keys,
    /// Set between `for` and its `in`, which isn't an operator.
    is_loop_target: bool,
}

/// Reads the tokens of a template in order.
struct OperandFinder<'a, 't> {
    tokens: &'a [Token<'t>],
    /// Set if the template can bind values of its own to names.
    has_statements: bool,
    levels: Vec<Level>,
    position: Position,
    found: Vec<(Range<usize>, Check)>,
    comparisons: Vec<Comparison>,
    subscripts: Vec<usize>,
    applications: Vec<Range<usize>>,
}

impl OperandFinder<'_, '_> {
    fn read(&mut self, at: usize) {
        let token = self.tokens[at];
        let level = |literal, has_sequence, keys| Level {
            literal,
            has_sequence,
            value: at + 1,
            term: at + 1,
            follows_tilde: false,
            operand: at + 1,
            pending: None,
            compared: None,
            keys,
            is_loop_target: false,
        };
        match (self.levels.last_mut(), self.position, token.text) {
            (Some(level), Position::Operand, _) => level.value = at,
            (Some(level), Position::Operator, "|" | "is") => self.applications.push(level.value..at),
            _ => {}
        }
        self.position = match (token.kind, token.text, self.position) {
            (Kind::Text, ..) => return,
            (Kind::Start, text, _) => {
                self.levels = vec![level(None, false, Keys::None)];
                if text.starts_with("{%") { Position::Keyword } else { Position::Operand }
            }
            (Kind::Sign, text, position) if token.opens_bracket() => {
                let literal = (position == Position::Operand).then_some(at);
                if text == "[" && literal.is_none() && !ends_with_test(&self.tokens[..at]) {
                    self.subscripts.push(at);
                }
                let keys = match (text, literal) {
                    ("{", _) => Keys::UntilColon,
                    ("[", None) => Keys::All,
                    (_, None) if self.tokens[at - 1].text == "changed" => Keys::All,
                    _ => Keys::None,
                };
                self.levels.push(level(literal, literal.is_some() && text == "[", keys));
                Position::Operand
            }
            (Kind::Sign, ..) if token.closes_bracket() => self.close_bracket(at),
            (Kind::Word, "not", Position::Test) => Position::Test,
            (Kind::Word, _, Position::Name | Position::Test) => Position::Operator,
            (Kind::Word, "is", _) => Position::Test,
            (Kind::Sign, "." | "|", _) => Position::Name,
            (Kind::Sign, "+" | "-", Position::Operator) | (Kind::Sign, "~", _) => self.end_term(at),
            (Kind::End, ..)
            | (Kind::Word, _, Position::Keyword)
            | (Kind::Word, "not" | "in" | "and" | "or" | "if" | "else", _)
            | (Kind::Word, "recursive", Position::Operator)
            | (Kind::Sign, "*" | "**", Position::Operand)
            | (Kind::Sign, "," | ":" | "=" | "==" | "!=" | "<" | "<=" | ">" | ">=", _) => self.end_operand(at),
            (Kind::Sign, ..) => Position::Operand,
            (Kind::Word | Kind::String | Kind::Number, ..) => Position::Operator,
        };
    }

    /// Returns `true` if the token at `at` is the operator `in`, or the `not` that may come before it.
    fn is_search(&self, at: usize) -> bool {
        matches!(self.tokens[at].text, "in" | "not") && self.levels.last().is_some_and(|level| !level.is_loop_target)
    }

    fn is_constant(&self, tokens: &Range<usize>) -> bool {
        self.tokens[tokens.clone()].iter().all(|token| matches!(token.kind, Kind::String | Kind::Number))
    }

    /// Returns `true` if the tokens may yield a value that is far larger than the memory it takes. Literals without
    /// names and repetitions don't, nor do parts of the variables that a template is given.
    fn may_expand(&self, tokens: &Range<usize>) -> bool {
        let tokens = &self.tokens[tokens.clone()];
        let is_name = |token: &Token<'_>| {
            token.kind == Kind::Word && !matches!(token.text, "true" | "True" | "false" | "False" | "none" | "None")
        };
        let computes = tokens.iter().any(|token| token.kind == Kind::Sign && matches!(token.text, "*" | "|"));
        computes || self.has_statements && tokens.iter().any(is_name)
    }

    /// Ends the current term before the token at `at`.
    fn end_term(&mut self, at: usize) -> Position {
        let (sign, is_search) = (self.tokens[at].text, self.is_search(at));
        let Some(level) = self.levels.last_mut() else { return Position::Operand };
        let (term, is_printed) = (level.term..at, level.follows_tilde || sign == "~" || is_search);
        (level.term, level.follows_tilde) = (at + 1, sign == "~");
        if is_printed && !self.is_constant(&term) {
            self.found.push((term, Check::Printable));
        }
        Position::Operand
    }

    /// Ends the current operand, and its last term, before the token at `at`.
    fn end_operand(&mut self, at: usize) -> Position {
        self.end_term(at);
        let (sign, is_search) = (self.tokens[at].text, self.is_search(at));
        let Some(mut level) = self.levels.pop() else { return Position::Operand };
        let operand = std::mem::replace(&mut level.operand, at + 1)..at;
        let may_expand = self.may_expand(&operand);
        if may_expand && (is_search || matches!(level.keys, Keys::All | Keys::UntilColon)) {
            self.found.push((operand.clone(), Check::Printable));
        }
        // The operator `not in` has no operand between its words.
        if !operand.is_empty() {
            let is_comparison = matches!(sign, "==" | "!=" | "<" | "<=" | ">" | ">=");
            self.comparisons.extend(level.compared.take().map(|left| Comparison { left, right: operand.clone() }));
            level.compared = (is_comparison || is_search).then(|| operand.clone());
            match level.pending.take().filter(|_| may_expand) {
                Some(Pending::Comparison(left)) => self.found.push((left, Check::Printable)),
                Some(Pending::Search) => self.found.push((operand.clone(), Check::Searched)),
                None => {}
            }
            level.pending = match is_comparison && may_expand {
                true => Some(Pending::Comparison(operand)),
                false => (is_search && !self.is_constant(&operand)).then_some(Pending::Search),
            };
        }
        level.keys = match (level.keys, sign) {
            (Keys::UntilColon, ":") => Keys::AfterComma,
            (Keys::AfterComma, ",") => Keys::UntilColon,
            (keys, _) => keys,
        };
        level.is_loop_target =
            if self.position == Position::Keyword { sign == "for" } else { level.is_loop_target && sign != "in" };
        level.has_sequence |= sign == ",";
        self.levels.push(level);
        Position::Operand
    }

    fn close_bracket(&mut self, at: usize) -> Position {
        self.end_operand(at);
        if let Some(Level { literal: Some(start), has_sequence: true, .. }) = self.levels.pop() {
            let is_star = |at: usize| self.tokens.get(at).is_some_and(|token| token.text == "*");
            if is_star(start - 1) || is_star(at + 1) {
                self.found.push((start..at + 1, Check::Printable));
            }
            if let Some(outer) = self.levels.last_mut() {
                outer.has_sequence = true;
            }
        }
        Position::Operator
    }
}
