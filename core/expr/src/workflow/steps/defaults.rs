//! In steps, `default` applies to whatever is computed from a step that didn't run, or from a parameter without a value.
//!
//! Jinja's `default` replaces only an undefined value. An unset parameter is `none`, and reading a member of a skipped
//! step's output fails before the filter is reached. So [`rewrite`] makes the operand undefined in both cases.

use std::collections::BTreeMap;
use std::ops::Range;

use minijinja::machinery::ast::{BinOpKind, CallArg, Expr, Stmt};
use minijinja::{Environment, Value};

use crate::jinja::guards::find_applications;
use crate::jinja::tokens::{Token, group_end, replace_parts, tokens};
use crate::jinja::tree::{operands, outermost_expressions};
use crate::workflow::functions::is_filter;

/// The fields that a step or an item has only once it has run.
const OUTPUT_FIELDS: [&str; 8] =
    ["stdout", "stderr", "return_code", "files", "result", "results", "succeeded", "failed"];
/// Test that holds for a step or item that didn't run, and so lacks the field that the argument names.
const LACKS: &str = "_lacks";
/// These bound the text that is added to an operand.
const MAX_SOURCES: usize = 16;
const MAX_PATH_BYTES: usize = 512;

pub(super) fn register(env: &mut Environment<'_>) {
    env.add_test(LACKS, |record: &Value, field: &str| {
        let read = |name: &str| record.get_attr(name).unwrap_or_default();
        matches!(read("status").as_str(), Some("skipped" | "not_started")) && read(field).is_undefined()
    });
}

/// Something that a value can't be computed without.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Source<'t> {
    Variable(&'t str),
    /// A field of what may be a step or an item. `record` is the code that reads it.
    Output {
        record: String,
        field: &'static str,
    },
}

/// Returns the sources of an expression, in the order of their evaluation. Conditions, comparisons, literals and the
/// further arguments of filters add no sources, because they can handle a missing value themselves.
pub(super) fn sources<'t>(expr: &Expr<'t>) -> Vec<Source<'t>> {
    let member = |of: &Expr<'t>, name: Option<&str>| {
        let field = OUTPUT_FIELDS.into_iter().find(|field| Some(*field) == name);
        let mut found = sources(of);
        found.extend(field.and_then(|field| Some(Source::Output { record: path(of)?, field })));
        found
    };
    match expr {
        Expr::Var(variable) => vec![Source::Variable(variable.id)],
        Expr::GetAttr(attribute) => member(&attribute.expr, Some(attribute.name)),
        Expr::GetItem(item) => member(&item.expr, constant_text(&item.subscript_expr)),
        Expr::Slice(slice) => sources(&slice.expr),
        Expr::Filter(filter) if !is_default(filter.name) => filter.expr.iter().flat_map(sources).collect(),
        Expr::Call(call) => match (&call.expr, call.args.first()) {
            (Expr::Var(function), Some(CallArg::Pos(value))) if is_filter(function.id) => sources(value),
            (Expr::Var(_), _) => Vec::new(),
            (method, _) => sources(method),
        },
        Expr::BinOp(operation) if is_arithmetic(operation.op) => operands(expr).into_iter().flat_map(sources).collect(),
        _ => Vec::new(),
    }
}

pub(super) fn is_default(filter: &str) -> bool {
    matches!(filter, "default" | "d")
}

const fn is_arithmetic(operator: BinOpKind) -> bool {
    use BinOpKind::{Add, Concat, Div, FloorDiv, Mul, Pow, Rem, Sub};
    matches!(operator, Add | Sub | Mul | Div | FloorDiv | Rem | Pow | Concat)
}

pub(super) fn constant_text<'a>(expr: &'a Expr<'_>) -> Option<&'a str> {
    if let Expr::Const(constant) = expr { constant.value.as_str() } else { None }
}

/// Returns the code of an expression that only reads a variable or one of its members.
pub(super) fn path(expr: &Expr<'_>) -> Option<String> {
    let code = match expr {
        Expr::Var(variable) => variable.id.to_owned(),
        Expr::GetAttr(attribute) => format!("{}.{}", path(&attribute.expr)?, attribute.name),
        Expr::GetItem(item) => {
            let key = match item.subscript_expr.as_const() {
                Some(key) if key.is_integer() => key.to_string(),
                Some(key) => serde_json::Value::from(key.as_str()?).to_string(),
                None => path(&item.subscript_expr)?,
            };
            format!("{}[{key}]", path(&item.expr)?)
        }
        _ => return None,
    };
    Some(code).filter(|code| code.len() <= MAX_PATH_BYTES)
}

/// Rewrites the operands of `default`, `is defined` and `is undefined`. `names` are those that the template takes from its
/// context. Returns `None` if nothing changes.
pub(super) fn rewrite(text: &str, parsed: &Stmt<'_>, names: &[String]) -> Option<String> {
    let tokens: Vec<Token<'_>> = tokens(text, false).collect();
    let starts = find_applications(&tokens).into_iter().map(|operand| (operand.end, operand.start)).collect();
    let mut rewriter = Rewriter { tokens: &tokens, starts, names, insertions: Vec::new() };
    for expr in outermost_expressions(parsed) {
        rewriter.visit(expr, Unset::Stays);
    }
    replace_parts(text, rewriter.insertions.into_iter().map(|(at, new)| (at..at, new)).collect())
}

/// The treatment of a value that is computed from a parameter without a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unset {
    Stays,
    IsUndefined,
}

struct Rewriter<'a, 't> {
    tokens: &'a [Token<'t>],
    /// The first token of each operand, by the position of the `|` or `is` that follows it.
    starts: BTreeMap<usize, usize>,
    names: &'a [String],
    /// Outer operands come first.
    insertions: Vec<(usize, String)>,
}

impl Rewriter<'_, '_> {
    /// If the expression is a `default`, `unset` applies to its fallback value, because another `default` may follow.
    fn visit(&mut self, expr: &Expr<'_>, unset: Unset) {
        let mut operands = operands(expr).into_iter();
        match expr {
            Expr::Filter(filter) if is_default(filter.name) => {
                let name = self.token_at(filter.span().start_offset);
                if let Some(CallArg::Pos(fallback) | CallArg::Kwarg("default_value", fallback)) = filter.args.first() {
                    self.cover(self.first_argument(name), fallback, unset);
                }
                if let Some(operand) = &filter.expr {
                    self.cover(self.operand_before(name), operand, Unset::IsUndefined);
                    self.visit(operand, Unset::IsUndefined);
                    operands.next();
                }
            }
            Expr::Test(test) if matches!(test.name, "defined" | "undefined") => {
                let name = self.token_at(test.span().start_offset);
                self.cover(self.operand_before(name), &test.expr, Unset::Stays);
            }
            _ => {}
        }
        operands.for_each(|operand| self.visit(operand, Unset::Stays));
    }

    fn token_at(&self, offset: u32) -> usize {
        self.tokens.partition_point(|token| token.start < offset as usize)
    }

    /// Returns the operand of the filter or test whose name is at this position.
    fn operand_before(&self, name: usize) -> Option<Range<usize>> {
        self.starts.range(..name).next_back().map(|(end, start)| *start..*end)
    }

    fn first_argument(&self, name: usize) -> Option<Range<usize>> {
        let is_named = self.tokens.get(name + 3)?.text == "=";
        let start = name + if is_named { 4 } else { 2 };
        let mut end = start;
        while let Some(token) = self.tokens.get(end).filter(|token| token.text != "," && !token.closes_bracket()) {
            end = if token.opens_bracket() { group_end(self.tokens, end) } else { end + 1 };
        }
        Some(start..end)
    }

    /// Makes the expression in these tokens undefined if one of its sources is missing.
    fn cover(&mut self, place: Option<Range<usize>>, expr: &Expr<'_>, unset: Unset) {
        let is_parameter =
            |name: &str| !matches!(name, "steps" | "item") && self.names.iter().any(|known| known == name);
        let branch = |source: Source<'_>| match source {
            Source::Output { record, field } => {
                Some(format!("{record}.{field} if {record} is {LACKS}('{field}') else "))
            }
            Source::Variable(name) if unset == Unset::IsUndefined && is_parameter(name) => {
                Some(format!("{name}.value if {name} is none else "))
            }
            Source::Variable(_) => None,
        };
        let branches: String = sources(expr).into_iter().filter_map(branch).take(MAX_SOURCES).collect();
        if let Some(place) = place.filter(|_| !branches.is_empty()) {
            self.insertions.push((self.tokens[place.start].start, format!(" ({branches}")));
            self.insertions.push((self.tokens[place.end - 1].end(), ") ".to_owned()));
        }
    }
}
