//! Converts the syntax tree of YAQL.

use std::sync::Arc;

use serde_json::Value;

use super::term::{Code, Kind, MAX_DEPTH, Term};
use crate::yaql::{self, Arg, Expr};

/// Methods that return some items of their receiver.
const SELECTIONS: [&str; 8] =
    ["where", "orderBy", "orderByDescending", "skip", "skipWhile", "take", "takeWhile", "limit"];
const COMPARISONS: [&str; 10] = ["=", "!=", "<", ">", "<=", ">=", "=~", "!~", "in", "not"];

pub(super) fn parse(expression: &str) -> Option<Term> {
    Some(term(&yaql::compile(expression).ok()?, 0))
}

fn term(expr: &Arc<Expr>, depth: usize) -> Term {
    if depth > MAX_DEPTH {
        return Term::anything();
    }
    let code = || Code::Yaql(expr.clone());
    let below = |inner: &Arc<Expr>| term(inner, depth + 1);
    let kind = match &**expr {
        Expr::Text(text) | Expr::Word(text) => return Term::constant(&**text),
        Expr::Null | Expr::Bool(_) | Expr::Int(_) | Expr::Float(_) => Kind::Constant,
        Expr::Variable(name) if matches!(&**name, "" | "1") => Kind::read("$"),
        // The call of `let` that has bound it is an operand of the expression around it.
        Expr::Variable(_) => Kind::Constant,
        Expr::List(items) => Kind::List(arguments(items, depth)),
        Expr::Map(entries) => {
            pairs(entries, depth).map_or_else(|| Kind::function("", arguments(entries, depth)), Kind::Map)
        }
        Expr::Call(name, given) => call(name, given, depth),
        Expr::Index(of, keys) => {
            Kind::method("get", std::iter::once(below(of)).chain(arguments(keys, depth)).collect(), code())
        }
        Expr::Dot { left, right, .. } => match &**right {
            Expr::Word(name) => Kind::member(below(left), Term::constant(&**name)),
            Expr::Call(name, given) => {
                let all = std::iter::once(below(left)).chain(arguments(given, depth)).collect();
                if SELECTIONS.contains(&&**name) { Kind::selection(all) } else { Kind::method(name, all, code()) }
            }
            _ => Kind::function("", vec![below(left), below(right)]),
        },
        Expr::Unary(operator, operand) if COMPARISONS.contains(operator) => Kind::test(vec![below(operand)]),
        Expr::Unary(operator, operand) => Kind::function(operator, vec![below(operand)]),
        Expr::Binary(operator, left, right) if COMPARISONS.contains(operator) => {
            Kind::test(vec![below(left), below(right)])
        }
        // The right side can't be evaluated without the variables that the left side binds.
        Expr::Binary("->", left, right) => {
            let bound = Kind::function("", vec![below(left), below(right), Term::constant(Value::Null)]);
            Kind::function("", vec![Term::new(Code::None, bound)])
        }
        Expr::Binary(operator, left, right) => Kind::operator(operator, below(left), below(right)),
    };
    Term::new(code(), kind)
}

fn call(name: &str, given: &[Arg], depth: usize) -> Kind {
    let entries = if matches!(name, "switch" | "dict") { pairs(given, depth) } else { None };
    match (name, entries) {
        ("switch", Some(options)) => Kind::Choice(options),
        (_, Some(entries)) => Kind::Map(entries),
        _ => Kind::call(name, arguments(given, depth)),
    }
}

fn arguments(given: &[Arg], depth: usize) -> Vec<Term> {
    let below = |inner| term(inner, depth + 1);
    let terms = |argument| match argument {
        &Arg::Empty => vec![Term::constant(Value::Null)],
        Arg::Plain(value) => vec![below(value)],
        Arg::Named(name, value) => vec![below(value).labeled(name)],
        Arg::Mapping(key, value) => vec![below(key).labeled(""), below(value).labeled("")],
    };
    given.iter().flat_map(terms).collect()
}

/// Returns the keys and values of arguments that all have the form `key => value`.
fn pairs(given: &[Arg], depth: usize) -> Option<Vec<(Term, Term)>> {
    if !given.iter().all(|argument| matches!(argument, Arg::Named(..) | Arg::Mapping(..))) {
        return None;
    }
    let below = |inner| term(inner, depth + 1);
    let pair = |argument| match argument {
        &Arg::Empty | Arg::Plain(_) => None,
        Arg::Named(name, value) => Some((Term::constant(&**name), below(value))),
        Arg::Mapping(key, value) => Some((below(key), below(value))),
    };
    given.iter().map(pair).collect()
}
