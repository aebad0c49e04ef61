//! The types that the values in a template are known to have before it runs.

use std::collections::BTreeMap;
use std::rc::Rc;

use minijinja::machinery::ast::{BinOpKind, CallArg, Expr, Filter, UnaryOpKind};
use minijinja::value::ValueKind;

use super::defaults::{constant_text, is_default};

/// Filters that turn any value into text, even `none`.
const PRINTING_FILTERS: [&str; 7] = ["capitalize", "lower", "replace", "string", "title", "trim", "upper"];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Type {
    #[default]
    Unknown,
    Text,
    Number,
    Boolean,
    List(Rc<Self>),
    /// A mapping with at least these fields.
    Record(Rc<BTreeMap<String, Self>>),
    /// A parameter that may be `none`, or a value that may be replaced by a default of another type.
    Optional(Rc<Self>),
}

impl Type {
    pub fn list(element: Self) -> Self {
        Self::List(Rc::new(element))
    }

    pub fn record<'n>(fields: impl IntoIterator<Item = (&'n str, Self)>) -> Self {
        Self::Record(Rc::new(fields.into_iter().map(|(name, field)| (name.to_owned(), field)).collect()))
    }

    /// Returns the type of a list with these elements.
    pub fn list_of(elements: impl IntoIterator<Item = Self>) -> Self {
        let common = elements.into_iter().reduce(|first, other| if first == other { first } else { Self::Unknown });
        Self::list(common.unwrap_or_default())
    }

    /// Returns the type that the value has if it is set.
    pub fn when_set(&self) -> &Self {
        if let Self::Optional(set) = self { set.when_set() } else { self }
    }

    #[must_use]
    pub fn element(&self) -> Self {
        if let Self::List(element) = self.when_set() { (**element).clone() } else { Self::Unknown }
    }

    #[must_use]
    pub(super) fn field(&self, name: &str) -> Self {
        let Self::Record(fields) = self.when_set() else { return Self::Unknown };
        fields.get(name).cloned().unwrap_or_default()
    }
}

pub(super) fn is_printing(filter: &str) -> bool {
    PRINTING_FILTERS.contains(&filter)
}

pub(super) fn positional<'a, 't>(arguments: &'a [CallArg<'t>], at: usize) -> Option<&'a Expr<'t>> {
    if let CallArg::Pos(value) = arguments.get(at)? { Some(value) } else { None }
}

/// Returns the type of an expression, given those of its operands in the order of [`operands`](crate::jinja::tree::operands).
/// The type of a variable is up to the caller.
pub(super) fn infer(expr: &Expr<'_>, operands: &[Type]) -> Type {
    let first = operands.first().map_or(&Type::Unknown, Type::when_set);
    match expr {
        Expr::Const(constant) => match constant.value.kind() {
            ValueKind::String => Type::Text,
            ValueKind::Number => Type::Number,
            ValueKind::Bool => Type::Boolean,
            _ => Type::Unknown,
        },
        Expr::GetAttr(attribute) => first.field(attribute.name),
        Expr::GetItem(item) => match constant_text(&item.subscript_expr) {
            Some(name) => first.field(name),
            None => first.element(),
        },
        Expr::Slice(_) => first.clone(),
        Expr::List(_) | Expr::Tuple(_) => Type::list_of(operands.iter().cloned()),
        Expr::UnaryOp(operation) if matches!(operation.op, UnaryOpKind::Neg) => Type::Number,
        Expr::BinOp(operation) => match operation.op {
            BinOpKind::Concat => Type::Text,
            BinOpKind::Sub | BinOpKind::Div | BinOpKind::FloorDiv | BinOpKind::Pow => Type::Number,
            BinOpKind::Add | BinOpKind::Mul | BinOpKind::Rem if operands.iter().all(|one| one.when_set() == first) => {
                first.clone()
            }
            _ => Type::Unknown,
        },
        Expr::Filter(filter) if filter.expr.is_some() => of_filter(filter, first, operands.get(1)),
        Expr::Call(call) => match &call.expr {
            Expr::GetAttr(method) => match method.name {
                "strip" | "lstrip" | "rstrip" | "lower" | "upper" | "replace" => Type::Text,
                "split" | "rsplit" | "splitlines" => Type::list(Type::Text),
                _ => Type::Unknown,
            },
            Expr::Var(function) if function.id == "range" => Type::list(Type::Number),
            _ => Type::Unknown,
        },
        _ => Type::Unknown,
    }
}

fn of_filter(filter: &Filter<'_>, value: &Type, argument: Option<&Type>) -> Type {
    match filter.name {
        name if is_default(name) && argument == Some(value) => value.clone(),
        name if is_default(name) => Type::Optional(Rc::new(value.clone())),
        // The argument replaces a value that isn't a number.
        "int" | "float" if argument.is_some_and(|default| *default != Type::Number) => Type::Unknown,
        "first" | "last" | "min" | "max" | "random" => value.element(),
        "list" | "sort" | "unique" | "select" | "reject" | "selectattr" | "rejectattr" => Type::list(value.element()),
        "map" => Type::list(match &filter.args[..] {
            [CallArg::Kwarg("attribute", name)] => {
                constant_text(name).map(|name| value.element().field(name)).unwrap_or_default()
            }
            [CallArg::Pos(name)] => constant_text(name).map(result_of).unwrap_or_default(),
            _ => Type::Unknown,
        }),
        name => result_of(name),
    }
}

/// Returns the type of a filter's result, if that doesn't depend on its operand.
fn result_of(filter: &str) -> Type {
    match filter {
        "int" | "float" | "length" | "count" | "abs" | "round" | "wordcount" => Type::Number,
        "join" | "regex_replace" | "regex_substring" | "basename" | "dirname" | "to_json_string" => Type::Text,
        _ if is_printing(filter) => Type::Text,
        _ => Type::Unknown,
    }
}
