//! Converts the syntax tree of Jinja. The engine evaluates only text, so each expression is also written out again.

use std::collections::VecDeque;

use minijinja::machinery::ast::{BinOpKind, CallArg, CompareOpKind, Expr, ForLoop, Stmt, UnaryOpKind};
use minijinja::value::ValueKind;
use serde_json::Value;

use super::term::{Code, Kind, MAX_DEPTH, Macro, Statement, Template, Term};
use crate::jinja::compiled::check_size;
use crate::jinja::tokens::{self, tokens};
use crate::jinja::{dialect, engine, mutable, tree};

/// Filters that return some items of their value.
const SELECTIONS: [&str; 5] = ["select", "reject", "selectattr", "rejectattr", "sort"];
/// Attributes of a mapping that are methods, and can read all of it.
const METHODS: [&str; 6] = ["get", "items", "keys", "values", "copy", "pop"];

/// Returns the statements of a text, and adds their code to the template. Returns `None` if the text is invalid.
pub(super) fn parse(text: &str, template: &mut Template) -> Option<Vec<Statement>> {
    check_size(text).ok()?;
    let translated = dialect::to_engine(text);
    let parsed = minijinja::machinery::parse(&translated, "template", engine::syntax()).ok()?;
    template.changes |= mutable::is_needed(&translated);
    let mut converter = Converter { code: &mut template.code, tags: output_tags(text), depth: 0 };
    Some(converter.statements(tree::statements(&parsed)))
}

/// Returns each `{{ … }}` of a text.
fn output_tags(text: &str) -> VecDeque<&str> {
    let mut start = None;
    let tag = |token: tokens::Token<'_>| match token.kind {
        tokens::Kind::Start => {
            start = token.text.starts_with("{{").then_some(token.start);
            None
        }
        tokens::Kind::End => text.get(start.take()?..token.end()),
        _ => None,
    };
    tokens(text, false).filter_map(tag).collect()
}

struct Converter<'a> {
    code: &'a mut String,
    /// The tags that are still to be converted.
    tags: VecDeque<&'a str>,
    depth: usize,
}

impl Converter<'_> {
    fn statements(&mut self, all: &[Stmt<'_>]) -> Vec<Statement> {
        if self.depth > MAX_DEPTH {
            return vec![Statement::Other { terms: vec![Term::anything()], body: Vec::new() }];
        }
        self.depth += 1;
        let converted = all.iter().map(|statement| self.statement(statement)).collect();
        self.depth -= 1;
        converted
    }

    fn statement(&mut self, statement: &Stmt<'_>) -> Statement {
        match statement {
            Stmt::EmitRaw(text) => Statement::Text(text.raw.to_owned()),
            Stmt::EmitExpr(output) => {
                let tag = self.tags.pop_front().unwrap_or_default().to_owned();
                Statement::Print { tag, term: self.term(&output.expr) }
            }
            Stmt::IfCond(choice) => Statement::If {
                condition: self.term(&choice.expr),
                then: self.statements(&choice.true_body),
                otherwise: self.statements(&choice.false_body),
            },
            Stmt::ForLoop(each) if !each.recursive && each.else_body.is_empty() => self.for_loop(each),
            Stmt::Set(set) if matches!(set.target, Expr::Var(_)) => {
                Statement::Set { name: tree::targets(&set.target).concat(), value: self.term(&set.expr) }
            }
            Stmt::SetBlock(block) if matches!(block.target, Expr::Var(_)) && block.filter.is_none() => {
                Statement::Capture { name: tree::targets(&block.target).concat(), body: self.statements(&block.body) }
            }
            Stmt::WithBlock(block) if block.assignments.iter().all(|(target, _)| matches!(target, Expr::Var(_))) => {
                let set = |(target, value): &(_, _)| Statement::Set {
                    name: tree::targets(target).concat(),
                    value: self.term(value),
                };
                let mut body = Vec::from_iter(block.assignments.iter().map(set));
                body.extend(self.statements(&block.body));
                Statement::Scope(body)
            }
            Stmt::Macro(declared) => Statement::Macro(Macro {
                name: declared.name.to_owned(),
                parameters: declared.args.iter().flat_map(tree::targets).map(str::to_owned).collect(),
                defaults: declared.defaults.iter().map(|default| self.term(default)).collect(),
                body: self.statements(&declared.body),
            }),
            other => {
                let (inner, first, second) = tree::contents(other);
                let terms = tree::expressions(other).into_iter().chain(inner).map(|expr| self.term(expr)).collect();
                let mut body = self.statements(first);
                body.extend(self.statements(second));
                Statement::Other { terms, body }
            }
        }
    }

    fn for_loop(&mut self, each: &ForLoop<'_>) -> Statement {
        let names = tree::targets(&each.target).into_iter().map(str::to_owned).collect();
        let items = self.term(&each.iter);
        let mut body = self.statements(&each.body);
        if let Some(filter) = &each.filter_expr {
            body = vec![Statement::If { condition: self.term(filter), then: body, otherwise: Vec::new() }];
        }
        Statement::For { names, items, body }
    }

    fn write(&mut self, text: &str) {
        self.code.push_str(text);
    }

    /// Writes a text, and then converts an expression.
    fn after(&mut self, text: &str, expr: &Expr<'_>) -> Term {
        self.write(text);
        self.term(expr)
    }

    fn term(&mut self, expr: &Expr<'_>) -> Term {
        if self.depth > MAX_DEPTH {
            // This keeps the expressions around it from being evaluated.
            self.write("?");
            return Term::anything();
        }
        let start = self.code.len();
        if let Expr::Const(constant) = expr {
            let text = constant.value.as_str();
            match (text, constant.value.kind()) {
                (Some(text), _) => self.write(&Value::from(text).to_string()),
                (None, ValueKind::None) => self.write("none"),
                (None, _) => self.write(&constant.value.to_string()),
            }
            return text.map_or(Term::new(Code::Jinja(start..self.code.len()), Kind::Constant), Term::constant);
        }
        let is_postfix = matches!(expr, Expr::Var(_) | Expr::GetAttr(_) | Expr::GetItem(_) | Expr::Call(_));
        self.write(if is_postfix { "" } else { "(" });
        self.depth += 1;
        let kind = self.kind(expr, start);
        self.depth -= 1;
        self.write(if is_postfix { "" } else { ")" });
        Term::new(Code::Jinja(start..self.code.len()), kind)
    }

    /// `start` is where the code of the expression begins.
    fn kind(&mut self, expr: &Expr<'_>, start: usize) -> Kind {
        match expr {
            Expr::Const(_) => Kind::Constant,
            Expr::Var(variable) => {
                self.write(variable.id);
                Kind::read(variable.id)
            }
            Expr::GetAttr(attribute) => {
                let of = self.term(&attribute.expr);
                self.write(&format!(".{}", attribute.name));
                match METHODS.contains(&attribute.name) {
                    true => Kind::function(attribute.name, vec![of]),
                    false => Kind::member(of, Term::constant(attribute.name)),
                }
            }
            Expr::GetItem(item) => {
                let of = self.term(&item.expr);
                let key = self.after("[", &item.subscript_expr);
                self.write("]");
                Kind::member(of, key)
            }
            Expr::Slice(slice) => {
                let mut terms = vec![self.term(&slice.expr)];
                for (sign, bound) in [("[", &slice.start), (":", &slice.stop), (":", &slice.step)] {
                    self.write(sign);
                    terms.extend(bound.as_ref().map(|bound| self.term(bound)));
                }
                self.write("]");
                Kind::selection(terms)
            }
            Expr::Call(call) => self.call(&call.expr, &call.args, start),
            Expr::Filter(filter) => {
                let mut terms = Vec::from_iter(filter.expr.as_ref().map(|value| self.term(value)));
                self.write(&format!("|{}", filter.name));
                terms.extend(self.arguments(&filter.args));
                if SELECTIONS.contains(&filter.name) {
                    Kind::selection(terms)
                } else {
                    Kind::function(filter.name, terms)
                }
            }
            Expr::List(list) => Kind::List(self.items("[", &list.items, "]")),
            Expr::Tuple(tuple) => Kind::List(self.items("", &tuple.items, "")),
            Expr::Map(map) => {
                self.write("{");
                let entry = |(key, value)| {
                    let entry = (self.term(key), self.after(": ", value));
                    self.write(", ");
                    entry
                };
                let entries = map.keys.iter().zip(&map.values).map(entry).collect();
                self.write("}");
                Kind::Map(entries)
            }
            Expr::UnaryOp(_) | Expr::BinOp(_) | Expr::Compare(_) | Expr::Test(_) | Expr::IfExpr(_) => {
                self.operation(expr)
            }
        }
    }

    fn operation(&mut self, expr: &Expr<'_>) -> Kind {
        match expr {
            Expr::UnaryOp(unary) => match unary.op {
                UnaryOpKind::Not => Kind::test(vec![self.after("not ", &unary.expr)]),
                UnaryOpKind::Neg => Kind::function("-", vec![self.after("-", &unary.expr)]),
            },
            Expr::BinOp(binary) => {
                let (sign, is_test) = binary_sign(&binary.op);
                let left = self.term(&binary.left);
                let right = self.after(&format!(" {sign} "), &binary.right);
                if is_test { Kind::test(vec![left, right]) } else { Kind::operator(sign, left, right) }
            }
            Expr::Compare(chain) => {
                let mut terms = vec![self.term(&chain.expr)];
                terms.extend(chain.ops.iter().map(|link| self.after(comparison_sign(&link.op), &link.expr)));
                Kind::test(terms)
            }
            Expr::Test(test) => {
                let mut terms = vec![self.term(&test.expr)];
                self.write(&format!(" is {}", test.name));
                terms.extend(self.arguments(&test.args));
                Kind::test(terms)
            }
            Expr::IfExpr(choice) => {
                let then = self.term(&choice.true_expr);
                let condition = self.after(" if ", &choice.test_expr);
                let otherwise = choice.false_expr.as_ref().map(|value| self.after(" else ", value));
                Kind::Choice(vec![(condition, then), (Term::constant(true), otherwise.unwrap_or(Term::constant("")))])
            }
            _ => Kind::read(super::Read::ANYTHING),
        }
    }

    fn call(&mut self, callee: &Expr<'_>, given: &[CallArg<'_>], start: usize) -> Kind {
        match callee {
            Expr::Var(function) => {
                self.write(function.id);
                Kind::call(function.id, self.arguments(given))
            }
            Expr::GetAttr(method) => {
                let mut terms = vec![self.term(&method.expr)];
                self.write(&format!(".{}", method.name));
                terms.extend(self.arguments(given));
                Kind::method(method.name, terms, Code::Jinja(start..self.code.len()))
            }
            computed => {
                let mut terms = vec![self.term(computed)];
                terms.extend(self.arguments(given));
                Kind::function("", terms)
            }
        }
    }

    fn arguments(&mut self, given: &[CallArg<'_>]) -> Vec<Term> {
        self.write("(");
        let argument = |(at, argument): (usize, &CallArg<'_>)| {
            self.write(if at > 0 { ", " } else { "" });
            match argument {
                CallArg::Pos(value) => self.term(value),
                CallArg::Kwarg(name, value) => self.after(&format!("{name}="), value).labeled(name),
                CallArg::PosSplat(value) => self.after("*", value).labeled(""),
                CallArg::KwargSplat(value) => self.after("**", value).labeled(""),
            }
        };
        let terms = given.iter().enumerate().map(argument).collect();
        self.write(")");
        terms
    }

    fn items(&mut self, open: &str, items: &[Expr<'_>], close: &str) -> Vec<Term> {
        self.write(open);
        let item = |item| {
            let term = self.term(item);
            self.write(", ");
            term
        };
        let terms = items.iter().map(item).collect();
        self.write(close);
        terms
    }
}

/// Returns the sign of an operator, and `true` if it compares.
const fn binary_sign(operator: &BinOpKind) -> (&'static str, bool) {
    match operator {
        BinOpKind::Eq => ("==", true),
        BinOpKind::Ne => ("!=", true),
        BinOpKind::Lt => ("<", true),
        BinOpKind::Lte => ("<=", true),
        BinOpKind::Gt => (">", true),
        BinOpKind::Gte => (">=", true),
        BinOpKind::In => ("in", true),
        BinOpKind::ScAnd => ("and", false),
        BinOpKind::ScOr => ("or", false),
        BinOpKind::Add => ("+", false),
        BinOpKind::Sub => ("-", false),
        BinOpKind::Mul => ("*", false),
        BinOpKind::Div => ("/", false),
        BinOpKind::FloorDiv => ("//", false),
        BinOpKind::Rem => ("%", false),
        BinOpKind::Pow => ("**", false),
        BinOpKind::Concat => ("~", false),
    }
}

const fn comparison_sign(operator: &CompareOpKind) -> &'static str {
    match operator {
        CompareOpKind::Eq => " == ",
        CompareOpKind::Ne => " != ",
        CompareOpKind::Lt => " < ",
        CompareOpKind::Lte => " <= ",
        CompareOpKind::Gt => " > ",
        CompareOpKind::Gte => " >= ",
        CompareOpKind::In => " in ",
        CompareOpKind::NotIn => " not in ",
    }
}
