//! Finds the mistakes in a template that follow from the [types](Type) of its variables.

use minijinja::machinery::ast::{BinOpKind, CompareOpKind, Expr, Stmt, UnaryOpKind};
use minijinja::machinery::parse;
use minijinja::syntax::SyntaxConfig;

use super::defaults::{Source, constant_text, is_default, path, sources};
use super::single_expression;
use super::types::{Type, infer, is_printing, positional};
use crate::jinja::compiled::check_size;
use crate::jinja::dialect;
use crate::jinja::tree::{contents, expressions, operands, statements, targets};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mistake {
    /// Text is ordered against a number, which fails.
    OrdersText,
    /// A list or mapping is ordered against a number, which fails.
    OrdersCollection,
    /// A parameter that may have no value is ordered against a number.
    OrdersUnset,
    /// Text is ordered against a number in quotes, and so letter by letter.
    OrdersDigits,
    /// Text is compared with a number or a boolean, which it never equals.
    NeverEqual,
    /// A parameter that may have no value is part of a text, where it is `None`.
    PrintsUnset,
    /// A boolean parameter is part of a text, where it is `True` or `False`.
    PrintsBoolean,
    /// `is defined` tests a parameter, which is defined even without a value.
    AlwaysDefined,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remark {
    pub mistake: Mistake,
    /// The variable or member that the value comes from, such as `steps.used.stdout`.
    pub subject: Option<String>,
}

#[derive(Debug, Default)]
pub struct Review {
    /// The type of the template's result.
    pub result: Type,
    pub remarks: Vec<Remark>,
}

/// Reviews a template, whose variables have these types. An invalid one gets no remarks.
pub fn review(text: &str, variable: &dyn Fn(&str) -> Type) -> Review {
    if check_size(text).is_err() {
        return Review::default();
    }
    let translated = dialect::to_engine(text);
    let Ok(parsed) = parse(&translated, "template", SyntaxConfig::default()) else { return Review::default() };
    let mut reviewer = Reviewer { variable, locals: Vec::new(), tested: Vec::new(), remarks: Vec::new() };
    let result = match statements(&parsed) {
        [Stmt::EmitExpr(output), ..] if single_expression(text).is_some() => reviewer.visit(&output.expr),
        all => {
            reviewer.run(all);
            Type::Text
        }
    };
    Review { result, remarks: reviewer.remarks }
}

#[derive(Clone, Copy)]
enum Relation {
    Order,
    Equality,
    Membership,
}

impl Relation {
    const fn of_operator(operator: BinOpKind) -> Option<Self> {
        match operator {
            BinOpKind::Lt | BinOpKind::Lte | BinOpKind::Gt | BinOpKind::Gte => Some(Self::Order),
            BinOpKind::Eq | BinOpKind::Ne => Some(Self::Equality),
            BinOpKind::In => Some(Self::Membership),
            _ => None,
        }
    }

    const fn of_link(operator: CompareOpKind) -> Self {
        match operator {
            CompareOpKind::Lt | CompareOpKind::Lte | CompareOpKind::Gt | CompareOpKind::Gte => Self::Order,
            CompareOpKind::Eq | CompareOpKind::Ne => Self::Equality,
            CompareOpKind::In | CompareOpKind::NotIn => Self::Membership,
        }
    }

    fn of_test(name: &str) -> Option<Self> {
        match name {
            "lt" | "lessthan" | "<" | "le" | "<=" | "gt" | "greaterthan" | ">" | "ge" | ">=" => Some(Self::Order),
            "eq" | "equalto" | "==" | "ne" | "!=" => Some(Self::Equality),
            "in" => Some(Self::Membership),
            _ => None,
        }
    }
}

/// One side of a comparison: an expression, or the elements of one.
#[derive(Clone, Copy)]
struct Side<'a, 't> {
    expr: &'a Expr<'t>,
    of: &'a Type,
}

struct Reviewer<'a, 't> {
    variable: &'a dyn Fn(&str) -> Type,
    /// The names that the template has bound so far.
    locals: Vec<(&'t str, Type)>,
    /// The variables that a condition or a default around the current place deals with.
    tested: Vec<&'t str>,
    remarks: Vec<Remark>,
}

impl<'t> Reviewer<'_, 't> {
    fn run(&mut self, all: &[Stmt<'t>]) {
        for statement in all {
            let types = Vec::from_iter(expressions(statement).into_iter().map(|expr| self.visit(expr)));
            let known = self.tested.len();
            match statement {
                Stmt::EmitExpr(output) => self.print(&output.expr),
                Stmt::IfCond(choice) => self.tested.extend(variables(&choice.expr)),
                Stmt::ForLoop(each) => self.bind(&each.target, types.first().map(Type::element).unwrap_or_default()),
                Stmt::Set(set) => self.bind(&set.target, Type::Unknown),
                Stmt::SetBlock(block) => self.bind(&block.target, Type::Unknown),
                Stmt::WithBlock(block) => block.assignments.iter().for_each(|(name, _)| self.bind(name, Type::Unknown)),
                Stmt::Macro(declared) => declared.args.iter().for_each(|name| self.bind(name, Type::Unknown)),
                Stmt::CallBlock(block) => block.macro_decl.args.iter().for_each(|name| self.bind(name, Type::Unknown)),
                _ => {}
            }
            let (inner, body, other) = contents(statement);
            for expr in inner {
                self.visit(expr);
            }
            self.run(body);
            if let Stmt::ForLoop(each) = statement {
                self.bind(&each.target, Type::Unknown);
            }
            self.run(other);
            self.tested.truncate(known);
        }
    }

    fn bind(&mut self, target: &Expr<'t>, of: Type) {
        let of = if matches!(target, Expr::Var(_)) { of } else { Type::Unknown };
        self.locals.extend(targets(target).into_iter().map(|name| (name, of.clone())));
    }

    fn type_of(&self, name: &str) -> Type {
        let local = self.locals.iter().rfind(|(local, _)| *local == name);
        local.map_or_else(|| (self.variable)(name), |(_, of)| of.clone())
    }

    fn may_be_unset(&self, expr: &Expr<'t>) -> bool {
        matches!(expr, Expr::Var(variable)
            if !self.tested.contains(&variable.id) && matches!(self.type_of(variable.id), Type::Optional(_)))
    }

    fn report(&mut self, mistake: Mistake, expr: &Expr<'t>) {
        self.remarks.push(Remark { mistake, subject: subject(expr) });
    }

    fn visit(&mut self, expr: &Expr<'t>) -> Type {
        if let Expr::Var(variable) = expr {
            return self.type_of(variable.id);
        }
        if budget::check_time().is_err() {
            return Type::Unknown;
        }
        let mut types = Vec::new();
        for (at, operand) in operands(expr).into_iter().enumerate() {
            let known = self.tested.len();
            self.tested.extend(tested_for(expr, at));
            types.push(self.visit(operand));
            self.tested.truncate(known);
        }
        self.check(expr, &types);
        infer(expr, &types)
    }

    /// Checks an expression whose operands have these types.
    fn check(&mut self, expr: &Expr<'t>, types: &[Type]) {
        let sides = Vec::from_iter(operands(expr).into_iter().zip(types).map(|(expr, of)| Side { expr, of }));
        match (expr, &sides[..]) {
            (Expr::BinOp(operation), [left, right]) => match Relation::of_operator(operation.op) {
                Some(relation) => self.compare(relation, *left, *right),
                None if matches!(operation.op, BinOpKind::Concat) => {
                    sides.iter().for_each(|side| self.print(side.expr))
                }
                None => {}
            },
            (Expr::Compare(chain), _) => {
                for (link, pair) in chain.ops.iter().zip(sides.windows(2)) {
                    self.compare(Relation::of_link(link.op), pair[0], pair[1]);
                }
            }
            (Expr::Test(test), [value]) if is_definition_test(expr) && self.may_be_unset(&test.expr) => {
                self.report(Mistake::AlwaysDefined, value.expr);
            }
            (Expr::Test(test), [left, right]) => {
                Relation::of_test(test.name).into_iter().for_each(|relation| self.compare(relation, *left, *right));
            }
            (Expr::Filter(filter), [value, ..]) if filter.expr.is_some() => {
                let text = |at| positional(&filter.args, at).and_then(constant_text);
                let element = value.of.element();
                let (of, test) = match (filter.name, sides.len()) {
                    ("select" | "reject", 3) => (element, text(0)),
                    ("selectattr" | "rejectattr", 4) => (element.field(text(0).unwrap_or_default()), text(1)),
                    (name, _) if is_printing(name) && self.may_be_unset(value.expr) => {
                        return self.report(Mistake::PrintsUnset, value.expr);
                    }
                    _ => return,
                };
                if let Some((relation, other)) = test.and_then(Relation::of_test).zip(sides.last()) {
                    // An unset list has no elements that could be `none`.
                    let known = self.tested.len();
                    self.tested.extend(variables(value.expr));
                    self.compare(relation, Side { expr: value.expr, of: &of }, *other);
                    self.tested.truncate(known);
                }
            }
            _ => {}
        }
    }

    fn compare(&mut self, relation: Relation, left: Side<'_, 't>, right: Side<'_, 't>) {
        let element = right.of.element();
        let right = if matches!(relation, Relation::Membership) { Side { of: &element, ..right } } else { right };
        for (side, other) in [(left, right), (right, left)] {
            let mistake = match (relation, side.of.when_set(), other.of.when_set()) {
                (Relation::Order, Type::Text, Type::Number) => Mistake::OrdersText,
                (Relation::Order, Type::List(_) | Type::Record(_), Type::Number) => Mistake::OrdersCollection,
                (Relation::Order, _, Type::Number) if self.may_be_unset(side.expr) => Mistake::OrdersUnset,
                (Relation::Order, Type::Text, Type::Text) if is_quoted_number(other.expr) => Mistake::OrdersDigits,
                (Relation::Equality | Relation::Membership, Type::Text, Type::Number | Type::Boolean)
                    if !has_other_default(side) && !has_other_default(other) =>
                {
                    Mistake::NeverEqual
                }
                _ => continue,
            };
            self.report(mistake, if subject(side.expr).is_some() { side.expr } else { other.expr });
        }
    }

    fn print(&mut self, expr: &Expr<'t>) {
        if self.may_be_unset(expr) {
            self.report(Mistake::PrintsUnset, expr);
        } else if matches!(expr, Expr::Var(variable) if *self.type_of(variable.id).when_set() == Type::Boolean) {
            self.report(Mistake::PrintsBoolean, expr);
        }
    }
}

/// Returns the variables that an expression has dealt with by the time it evaluates this operand.
fn tested_for<'t>(expr: &Expr<'t>, operand: usize) -> Vec<&'t str> {
    match (expr, operand) {
        (Expr::IfExpr(choice), 1..) => variables(&choice.test_expr),
        (Expr::BinOp(operation), _) if matches!(operation.op, BinOpKind::ScAnd | BinOpKind::ScOr) => match operand {
            // `x is defined and x` is right, although its first half is needless.
            0 if is_definition_test(&operation.left) => variables(&operation.right),
            0 => Vec::new(),
            _ => variables(&operation.left),
        },
        (Expr::Filter(filter), 0) if is_default(filter.name) => {
            let name = |source| if let Source::Variable(name) = source { Some(name) } else { None };
            filter.expr.iter().flat_map(sources).filter_map(name).collect()
        }
        _ => Vec::new(),
    }
}

fn is_definition_test(expr: &Expr<'_>) -> bool {
    match expr {
        Expr::UnaryOp(operation) => matches!(operation.op, UnaryOpKind::Not) && is_definition_test(&operation.expr),
        Expr::Test(test) => matches!(test.name, "defined" | "undefined"),
        _ => false,
    }
}

fn variables<'t>(expr: &Expr<'t>) -> Vec<&'t str> {
    match expr {
        Expr::Var(variable) => vec![variable.id],
        other => operands(other).into_iter().flat_map(variables).collect(),
    }
}

/// A comparison such as `count | default('') == ''` asks whether the default applies.
fn has_other_default(side: Side<'_, '_>) -> bool {
    matches!(side.of, Type::Optional(_)) && !matches!(side.expr, Expr::Var(_))
}

fn is_quoted_number(expr: &Expr<'_>) -> bool {
    constant_text(expr).is_some_and(|text| !text.is_empty() && text.chars().all(|c| c.is_ascii_digit() || c == '.'))
}

fn subject(expr: &Expr<'_>) -> Option<String> {
    path(expr).or_else(|| match expr {
        Expr::Call(call) => {
            if let Expr::GetAttr(method) = &call.expr {
                subject(&method.expr)
            } else {
                None
            }
        }
        Expr::Filter(_) | Expr::Slice(_) | Expr::GetItem(_) => subject(operands(expr).first()?),
        _ => None,
    })
}
