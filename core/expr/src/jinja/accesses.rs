//! The parts of a variable that a template can reach, as far as that is known before it is rendered.

use minijinja::machinery::ast::{BinOpKind, CallArg, Expr, Stmt, UnaryOpKind};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;
use minijinja::value::ValueKind;
use serde_json::Value;

use super::engine::compile;
use super::tree::{arguments, contents, expressions, operands};
use super::{dialect, mutable};

/// Filters without arguments, and methods, whose result depends on nothing but their operands.
const PURE_FILTERS: [&str; 7] = ["first", "host_name", "int", "last", "lower", "string", "trim"];
const PURE_METHODS: [&str; 2] = ["index", "split"];

/// A way from a value to a part of it. Keys are expressions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Access {
    /// `.name` or `['name']`.
    Name(String),
    /// `[key]` or `.get(key)`.
    Key(String),
    /// `| selectattr('attribute', 'eq', key)`. Nothing follows it.
    Matching { attribute: String, key: String },
    /// `| length`. Nothing follows it.
    Length,
}

/// Returns the path of accesses that follows each use of a variable, or `None` if the template is invalid. The template
/// may read anything below the end of a path. The keys in a path read only variables that `is_known` accepts.
pub fn access_paths(template: &str, variable: &str, is_known: &dyn Fn(&str) -> bool) -> Option<Vec<Vec<Access>>> {
    // This applies the limits on size and depth.
    compile(template, false).ok()?;
    let text = dialect::to_engine(template);
    let parsed = parse(&text, "template", SyntaxConfig::default()).ok()?;
    let mut keeps_variables = !mutable::is_needed(&text);
    let mut statements = vec![&parsed];
    let mut open = Vec::new();
    while let Some(statement) = statements.pop() {
        keeps_variables &=
            matches!(statement, Stmt::Template(_) | Stmt::EmitRaw(_) | Stmt::EmitExpr(_) | Stmt::IfCond(_));
        open.extend(expressions(statement));
        let (inner, body, other) = contents(statement);
        open.extend(inner);
        statements.extend(body.iter().chain(other));
    }
    let reader = Reader { variable, is_known: &|name| keeps_variables && is_known(name) };
    let mut paths = Vec::new();
    while let Some(expr) = open.pop() {
        let mut others = Vec::new();
        match reader.final_path(expr, &mut others) {
            Some(path) => paths.push(path),
            None => {
                others = operands(expr);
                // The name of a method isn't a member.
                if let Expr::Call(call) = expr
                    && let Expr::GetAttr(method) = &call.expr
                {
                    others[0] = &method.expr;
                }
            }
        }
        open.extend(others);
    }
    Some(paths)
}

struct Reader<'a> {
    variable: &'a str,
    is_known: &'a dyn Fn(&str) -> bool,
}

impl Reader<'_> {
    /// Like [`Self::path`], but also accepts the accesses that end a path.
    fn final_path<'a, 't>(&self, expr: &'a Expr<'t>, others: &mut Vec<&'a Expr<'t>>) -> Option<Vec<Access>> {
        let Expr::Filter(filter) = expr else { return self.path(expr, others) };
        let last = match (filter.name, &filter.args[..]) {
            ("length" | "count", []) => Access::Length,
            ("selectattr", [CallArg::Pos(attribute), CallArg::Pos(test), CallArg::Pos(key)])
                if matches!(text_of(test), Some("eq" | "==" | "equalto")) =>
            {
                Access::Matching { attribute: text_of(attribute)?.to_owned(), key: self.written(key)? }
            }
            _ => return self.path(expr, others),
        };
        Some([self.path(filter.expr.as_ref()?, others)?, vec![last]].concat())
    }

    /// Returns the path of an expression that is a part of the variable, and adds its default values to `others`.
    fn path<'a, 't>(&self, expr: &'a Expr<'t>, others: &mut Vec<&'a Expr<'t>>) -> Option<Vec<Access>> {
        let (outer, access) = match expr {
            Expr::Var(found) if found.id == self.variable => return Some(Vec::new()),
            Expr::GetAttr(attribute) => (&attribute.expr, Access::Name(attribute.name.to_owned())),
            Expr::GetItem(item) => (&item.expr, self.subscript(&item.subscript_expr)?),
            Expr::Filter(filter) if matches!((filter.name, &filter.args[..]), ("default", [CallArg::Pos(_)])) => {
                others.extend(arguments(&filter.args));
                return self.path(filter.expr.as_ref()?, others);
            }
            Expr::Call(call) => match (&call.expr, call.args.split_first()) {
                (Expr::GetAttr(method), Some((CallArg::Pos(key), default))) if method.name == "get" => {
                    others.extend(arguments(default));
                    (&method.expr, self.subscript(key)?)
                }
                _ => return None,
            },
            _ => return None,
        };
        Some([self.path(outer, others)?, vec![access]].concat())
    }

    fn subscript(&self, key: &Expr<'_>) -> Option<Access> {
        text_of(key).map(|name| Access::Name(name.to_owned())).or_else(|| self.written(key).map(Access::Key))
    }

    /// Returns the source text of an expression if its value depends only on constants and known variables.
    fn written(&self, expr: &Expr<'_>) -> Option<String> {
        Some(match expr {
            Expr::Var(found) if (self.is_known)(found.id) => found.id.to_owned(),
            Expr::Const(constant) if constant.value.kind() == ValueKind::Number => constant.value.to_string(),
            Expr::Const(_) => Value::from(text_of(expr)?).to_string(),
            Expr::GetAttr(attribute) => format!("{}.{}", self.written(&attribute.expr)?, attribute.name),
            Expr::GetItem(item) => format!("{}[{}]", self.written(&item.expr)?, self.written(&item.subscript_expr)?),
            Expr::UnaryOp(unary) if matches!(unary.op, UnaryOpKind::Neg) => {
                format!("(-{})", self.written(&unary.expr)?)
            }
            Expr::BinOp(binary) => {
                let sign = match binary.op {
                    BinOpKind::Add => "+",
                    BinOpKind::Sub => "-",
                    BinOpKind::Concat => "~",
                    _ => return None,
                };
                format!("({} {sign} {})", self.written(&binary.left)?, self.written(&binary.right)?)
            }
            Expr::Filter(filter) if PURE_FILTERS.contains(&filter.name) && filter.args.is_empty() => {
                format!("({} | {})", self.written(filter.expr.as_ref()?)?, filter.name)
            }
            Expr::Call(call) => match (&call.expr, &call.args[..]) {
                (Expr::GetAttr(method), [CallArg::Pos(argument)]) if PURE_METHODS.contains(&method.name) => {
                    format!("{}({})", self.written(&call.expr)?, self.written(argument)?)
                }
                _ => return None,
            },
            _ => return None,
        })
    }
}

fn text_of<'a>(expr: &'a Expr<'_>) -> Option<&'a str> {
    if let Expr::Const(constant) = expr { constant.value.as_str() } else { None }
}
