//! Checks in front of the work for which MiniJinja consumes fuel only afterwards, or not at all.
//!
//! A list can contain a long text or another list many times at no cost. The operators `~` and `in` and some of
//! MiniJinja's filters print such a value before they know its size, and constant lists are repeated and compared while
//! a template is compiled. [`rewrite`] sends these operands through [`check_printable`], which also keeps them from
//! being constants.

use std::ops::Range;

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, State, Value, filters};

use super::arguments::Args;
use super::limits::check_time;
use super::tokens::{Kind, Token, replace_parts, tokens};
use crate::error::RawEvalError;

/// Maximum size in MiB of a list or mapping that is printed.
const MAX_PRINTED_MIB: usize = 16;
/// Bytes that a printed value takes at least, with its separator.
const MIN_VALUE_BYTES: usize = 3;
const MAX_DEPTH: usize = 256;

const CHECKED: &str = "_checked";
/// An operand is checked inside a list, because a filter consumes fuel for each byte of a text that passes through it.
const BEFORE: &str = "([";
const AFTER: &str = "]|_checked)[0]";

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_filter(CHECKED, |list: Value| check_printable(&list.get_item_by_index(0)?).map(|_| list));
    let printing = [
        ("capitalize", Value::from_function(filters::capitalize)),
        ("lower", Value::from_function(filters::lower)),
        ("safe", Value::from_function(filters::safe)),
        ("striptags", Value::from_function(minijinja_contrib::filters::striptags)),
        ("title", Value::from_function(filters::title)),
        ("upper", Value::from_function(filters::upper)),
    ];
    for (name, filter) in printing {
        env.add_filter(name, move |state: &mut State<'_, '_>, args: Args| {
            let args = args.into_values();
            args.first().map(check_printable).transpose()?;
            filter.call(state, &args)
        });
    }
}

/// Returns the approximate size of a value's text. Fails if it is a list or mapping whose text would be too long.
pub(crate) fn check_printable(value: &Value) -> Result<usize, Error> {
    if value.as_object().is_none() {
        return Ok(value.as_str().map_or(MIN_VALUE_BYTES, str::len));
    }
    check_time()?;
    let most = MAX_PRINTED_MIB << 20;
    Ok(most - subtract_text(value, 0, most).ok_or_else(too_long)?)
}

/// Creates the error for a list or mapping that can't be printed.
pub(super) fn too_long() -> RawEvalError {
    RawEvalError::limit(format_args!("the text of a list or mapping is longer than {MAX_PRINTED_MIB} MiB"))
}

/// Returns the bytes that are left of `room` after the text of a value.
fn subtract_text(value: &Value, depth: usize, room: usize) -> Option<usize> {
    let mut room =
        room.checked_sub(MIN_VALUE_BYTES + value.as_str().map_or(0, str::len)).filter(|_| depth < MAX_DEPTH)?;
    if matches!(value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::Map) {
        for item in value.try_iter().into_iter().flatten() {
            room = subtract_text(&item, depth + 1, room)?;
            if value.kind() == ValueKind::Map {
                room = subtract_text(&value.get_item(&item).unwrap_or_default(), depth + 1, room)?;
            }
        }
    }
    Some(room)
}

/// Adds checks to the operands of `~`, to the left one of `in`, and to lists and tuples that `*` repeats. Returns `None`
/// if there are none.
pub(super) fn rewrite(text: &str) -> Option<String> {
    if !text.contains(['~', '*']) && !text.contains("in") {
        return None;
    }
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let mut finder =
        OperandFinder { tokens: &tokens, levels: Vec::new(), position: Position::Operand, found: Vec::new() };
    (0..tokens.len()).for_each(|at| finder.read(at));
    let wrap = |operand: Range<usize>| {
        let (start, end) = (tokens[operand.start].start, tokens[operand.end - 1].end());
        [(start..start, BEFORE.to_owned()), (end..end, AFTER.to_owned())]
    };
    replace_parts(text, finder.found.into_iter().flat_map(wrap).collect())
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

/// The inside of a tag or of brackets.
#[derive(Debug)]
struct Level {
    /// Position of the opening bracket, if it begins a literal or a group and not a call or subscript.
    literal: Option<usize>,
    /// Set if it is a list or tuple, or contains one.
    has_sequence: bool,
    /// Start of the current term: the tokens since the last operator that binds no tighter than `~`.
    term: usize,
    follows_tilde: bool,
    /// Set between `for` and its `in`, which isn't an operator.
    is_loop_target: bool,
}

/// Reads the tokens of a template in order, and collects those of the operands to check.
struct OperandFinder<'a, 't> {
    tokens: &'a [Token<'t>],
    levels: Vec<Level>,
    position: Position,
    found: Vec<Range<usize>>,
}

impl OperandFinder<'_, '_> {
    fn read(&mut self, at: usize) {
        let token = self.tokens[at];
        let level = |literal, has_sequence| Level {
            literal,
            has_sequence,
            term: at + 1,
            follows_tilde: false,
            is_loop_target: false,
        };
        self.position = match (token.kind, token.text, self.position) {
            (Kind::Text, ..) => return,
            (Kind::Start, text, _) => {
                self.levels = vec![level(None, false)];
                if text.starts_with("{%") { Position::Keyword } else { Position::Operand }
            }
            (Kind::Sign, text, position) if token.opens_bracket() => {
                let literal = (position == Position::Operand).then_some(at);
                self.levels.push(level(literal, literal.is_some() && text == "["));
                Position::Operand
            }
            (Kind::Sign, ..) if token.closes_bracket() => self.close_bracket(at),
            (Kind::Word, "not", Position::Test) => Position::Test,
            (Kind::Word, _, Position::Name | Position::Test) => Position::Operator,
            (Kind::Word, "is", _) => Position::Test,
            (Kind::Sign, "." | "|", _) => Position::Name,
            (Kind::End, ..)
            | (Kind::Word, _, Position::Keyword)
            | (Kind::Word, "not" | "in" | "and" | "or" | "if" | "else", _)
            | (Kind::Word, "recursive", Position::Operator)
            | (Kind::Sign, "+" | "-", Position::Operator)
            | (Kind::Sign, "*" | "**", Position::Operand)
            | (Kind::Sign, "~" | "," | ":" | "=" | "==" | "!=" | "<" | "<=" | ">" | ">=", _) => self.end_term(at),
            (Kind::Sign, ..) => Position::Operand,
            (Kind::Word | Kind::String | Kind::Number, ..) => Position::Operator,
        };
    }

    /// Ends the current term before the token at `at`.
    fn end_term(&mut self, at: usize) -> Position {
        let sign = self.tokens[at].text;
        if let Some(level) = self.levels.last_mut() {
            let term = level.term..at;
            let is_constant =
                self.tokens[term.clone()].iter().all(|token| matches!(token.kind, Kind::String | Kind::Number));
            // After an operand, `not` begins `not in`.
            let is_printed = sign == "~" || matches!(sign, "in" | "not") && !level.is_loop_target;
            level.is_loop_target =
                if self.position == Position::Keyword { sign == "for" } else { level.is_loop_target && sign != "in" };
            if (level.follows_tilde || is_printed) && !is_constant {
                self.found.push(term);
            }
            (level.term, level.follows_tilde) = (at + 1, sign == "~");
            level.has_sequence |= sign == ",";
        }
        Position::Operand
    }

    fn close_bracket(&mut self, at: usize) -> Position {
        self.end_term(at);
        if let Some(Level { literal: Some(start), has_sequence: true, .. }) = self.levels.pop() {
            let is_star = |at: usize| self.tokens.get(at).is_some_and(|token| token.text == "*");
            if is_star(start - 1) || is_star(at + 1) {
                self.found.push(start..at + 1);
            }
            if let Some(outer) = self.levels.last_mut() {
                outer.has_sequence = true;
            }
        }
        Position::Operator
    }
}

#[cfg(test)]
mod tests {
    use super::{AFTER, BEFORE, rewrite};

    #[test]
    fn operands_are_found() {
        for marked in [
            "{{ «a» ~ 'b' ~ 1 ~ «c.d[0]|e(«f» ~ «g»)» }} ~ {{ h }}",
            "{{ a + «b * -c» ~ «-d» - e if not «f» ~ «g» not in h else i }}",
            "{% set a = «b.if» ~ «c|in» %}{% if «a is not in b» ~ «c is eq 1» and d %}",
            "{% for a in «b» ~ «recursive» recursive %}",
            "{% for a, b in c if «a» in b and not «b.c» not in d %}",
            "{{ f(*«a» ~ «b», c={«d» ~ 'e': g[«h» ~ 'i':]}) }}",
            "{{ «[1]» * 2 == 2 * «(1,)» == «(([1]))» * 2 }}",
            "{{ (a + b) * c[1, 2] * f(1, 2) * 3 }}",
        ] {
            let plain = marked.replace(['«', '»'], "");
            let rewritten = rewrite(&plain).unwrap_or(plain);
            assert_eq!(rewritten, marked.replace('«', BEFORE).replace('»', AFTER));
        }
    }
}
