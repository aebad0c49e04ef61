//! Parsed expressions.

use std::sync::Arc;

/// Node of a parsed expression.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Expr {
    Null,
    Bool(bool),
    Int(i128),
    Float(f64),
    Text(Arc<str>),
    /// A bare word.
    Word(Arc<str>),
    Variable(Arc<str>),
    List(Vec<Arg>),
    Map(Vec<Arg>),
    Call(Arc<str>, Vec<Arg>),
    /// `a[…]`.
    Index(Arc<Expr>, Vec<Arg>),
    /// `a.b` and `a?.b`.
    Dot {
        left: Arc<Expr>,
        right: Arc<Expr>,
        safe: bool,
    },
    Unary(&'static str, Arc<Expr>),
    Binary(&'static str, Arc<Expr>, Arc<Expr>),
}

/// Argument of a call, or item of a list or mapping.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Arg {
    /// Left out, so the parameter has its default.
    Empty,
    Plain(Arc<Expr>),
    /// `word => value`.
    Named(Arc<str>, Arc<Expr>),
    /// `key => value` with any other key.
    Mapping(Arc<Expr>, Arc<Expr>),
}
