//! Rejects the operations of a template that would inspect a [`placeholder`].
//!
//! MiniJinja has no hook for operators, subscripts and its own filters. So a template that has read a placeholder is
//! evaluated once more, with the checks that [`rewrite`] puts in front of these. Other templates run no checks.

use std::cell::Cell;
use std::ops::Range;

use minijinja::value::ValueKind;
use minijinja::{Environment, Error, Value};

use super::guards::check_printable;
use super::operands::{self, Comparison};
use super::tokens::{Kind, Token, replace_parts, tokens};
use crate::placeholder::{self, reject_if};

/// The method that checks a value before a subscript, where a filter can't stand.
const SUBSCRIPTED: &str = "_subscripted";
/// Tests and literals with the same outcome for every text that isn't empty.
const TYPE_TESTS: &str =
    "defined undefined none string number integer float boolean true false mapping sequence iterable";
const BLANK_LITERALS: [&str; 10] = ["''", "\"\"", "[]", "{}", "none", "None", "true", "True", "false", "False"];

thread_local! {
    static HAS_READ: Cell<bool> = const { Cell::new(false) };
}

/// The part of an operand that an operation looks at.
#[derive(Debug, Clone, Copy)]
enum Reach {
    /// Only a text: a list with a secret still has a length.
    Text,
    /// A text, or the texts in a list.
    Items,
    Whole,
}

impl Reach {
    const fn filter(self) -> &'static str {
        match self {
            Self::Text => "_inspected_text",
            Self::Items => "_inspected_items",
            Self::Whole => "_inspected",
        }
    }

    fn finds_placeholder(self, value: &Value) -> bool {
        let items = || value.try_iter().into_iter().flatten();
        match (self, value.kind()) {
            (Self::Items, ValueKind::Seq | ValueKind::Iterable) => {
                items().any(|item| Self::Text.finds_placeholder(&item))
            }
            (Self::Whole, ValueKind::Seq | ValueKind::Iterable) => items().any(|item| self.finds_placeholder(&item)),
            (Self::Whole, ValueKind::Map) => {
                items().any(|key| self.finds_placeholder(&value.get_item(&key).unwrap_or_default()))
            }
            _ => value.as_str().is_some_and(placeholder::occurs_in),
        }
    }
}

pub(super) fn register(env: &mut Environment<'_>) {
    for reach in [Reach::Text, Reach::Items, Reach::Whole] {
        env.add_filter(reach.filter(), move |value: Value, operation: &str| -> Result<Value, Error> {
            if !matches!(reach, Reach::Text) {
                // This bounds the search.
                check_printable(&value)?;
            }
            reject_if(reach.finds_placeholder(&value), operation)?;
            Ok(value)
        });
    }
}

/// Notes data that the template on this thread gets.
pub(super) fn on_read(value: &serde_json::Value) {
    if model::has_text(value, &placeholder::occurs_in) {
        HAS_READ.set(true);
    }
}

/// Runs an evaluation. Also returns `true` if it has read a placeholder.
pub(super) fn watch<T>(evaluate: impl FnOnce() -> T) -> (T, bool) {
    HAS_READ.set(false);
    (evaluate(), HAS_READ.get())
}

/// Checks the call of a method. Returns its result if the method is one that [`rewrite`] has added.
pub(crate) fn check_method(value: &Value, method: &str, args: &[Value]) -> Result<Option<Value>, Error> {
    let is_secret = |value: &Value| HAS_READ.get() && Reach::Text.finds_placeholder(value);
    if method == SUBSCRIPTED {
        reject_if(is_secret(value), "[]")?;
        return Ok(Some(value.clone()));
    }
    let inspects_argument = !matches!(method, "format" | "append") && args.first().is_some_and(is_secret);
    reject_if(is_secret(value) || inspects_argument, method)?;
    Ok(None)
}

/// Adds the checks to a template. Returns `None` if it needs none.
pub(super) fn rewrite(text: &str) -> Option<String> {
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let check = |reach: Reach, operation: &str| format!("|{}('{operation}') ", reach.filter());
    let is_blank = |operand: &Range<usize>| {
        let written: String = tokens[operand.clone()].iter().take(3).map(|token| token.text).collect();
        BLANK_LITERALS.contains(&written.as_str())
    };
    let (comparisons, subscripts) = operands::find_inspections(&tokens);
    let mut insertions = Vec::new();
    for Comparison { left, right } in comparisons.iter().filter(|one| !is_blank(&one.left) && !is_blank(&one.right)) {
        let operator = tokens[right.start - 1].text;
        for (operand, reach) in
            [(left, Reach::Whole), (right, if operator == "in" { Reach::Items } else { Reach::Whole })]
        {
            insertions.push((tokens[operand.start].start, " (".to_owned()));
            insertions.push((tokens[operand.end - 1].end(), format!("){}", check(reach, operator))));
        }
    }
    // A text has no members, and paths in the datastore must stay as they are written.
    for at in subscripts.into_iter().filter(|at| tokens.get(at + 1).is_some_and(|key| key.kind != Kind::String)) {
        let mut path = tokens[..at].iter().rev().take_while(|token| token.kind == Kind::Word || token.text == ".");
        if !path.any(|token| token.text == "st2kv") {
            insertions.push((tokens[at].start, format!(".{SUBSCRIPTED}()")));
        }
    }
    for (at, token) in tokens.iter().enumerate() {
        insertions.extend(inspection(&tokens[at..]).map(|(reach, name)| (token.start, check(reach, name))));
    }
    replace_parts(text, insertions.into_iter().map(|(at, new)| (at..at, new)).collect())
}

/// Returns the filter or test that the tokens begin with, if it inspects its operand.
fn inspection<'t>(tokens: &[Token<'t>]) -> Option<(Reach, &'t str)> {
    let is_type_test = |name: &str| TYPE_TESTS.split(' ').any(|test| test == name);
    let (sign, rest) = tokens.split_first()?;
    let name = rest.iter().find(|token| token.text != "not").filter(|token| token.kind == Kind::Word)?.text;
    let reach = match (sign.kind, sign.text, name) {
        (Kind::Word, "is", _) if !is_type_test(name) => Reach::Text,
        (Kind::Sign, "|", "sort" | "unique" | "min" | "max") => Reach::Items,
        (Kind::Sign, "|", "map" | "select" | "reject") if rest.get(1).is_some_and(|token| token.text == "(") => {
            let applied = rest.get(2).filter(|token| token.kind == Kind::String)?;
            let applied = applied.text.trim_matches(['\'', '"']);
            if placeholder::is_passed_by(applied) || is_type_test(applied) { Reach::Text } else { Reach::Items }
        }
        (Kind::Sign, "|", _) if !placeholder::is_passed_by(name) => Reach::Text,
        _ => return None,
    };
    Some((reach, name))
}
