//! Translation of MiniJinja's errors to Python's exceptions, with the messages of Jinja2 that users know.

use std::error::Error as _;

use minijinja::{Environment, Error, ErrorKind, Value as Jinja};

use super::limits::too_many_steps;
use super::values;
use crate::error::{RawEvalError, SYNTAX_ERROR};

/// MiniJinja's messages about sizes, and the limits behind them.
const SIZE_LIMITS: [(&str, &str); 4] = [
    ("recursion limit exceeded", "loops and calls of macros are nested more than 100 levels deep"),
    ("range has too many elements", "the range has more than 100000 items"),
    ("repeated string is too large", "the repeated text is longer than 100 MB"),
    ("repeated sequence is too large", "the repeated list has more than 100 million items"),
];

/// Returns the exception for a failed evaluation. `root` holds its variables.
pub(crate) fn explain(error: &Error, env: &Environment<'static>, root: &Jinja) -> RawEvalError {
    let mut sources = std::iter::successors(error.source(), |&source| source.source());
    if let Some(raised) = sources.find_map(|source| source.downcast_ref::<RawEvalError>()) {
        return raised.clone();
    }
    let text = message(error, env, root);
    if let Some(text) = zero_division(&text) {
        return RawEvalError::new("ZeroDivisionError", text);
    }
    if let Some((_, limit)) = SIZE_LIMITS.iter().find(|(message, _)| text == *message) {
        return RawEvalError::limit(limit);
    }
    let class = match error.kind() {
        ErrorKind::OutOfFuel => return too_many_steps(),
        ErrorKind::UndefinedError | ErrorKind::UnknownFunction | ErrorKind::UnknownMethod => "UndefinedError",
        ErrorKind::UnknownFilter | ErrorKind::UnknownTest => "TemplateAssertionError",
        ErrorKind::TemplateNotFound => {
            return RawEvalError::new("TypeError", "no loader for this environment specified");
        }
        ErrorKind::SyntaxError => SYNTAX_ERROR,
        ErrorKind::BadSerialization => "ValueError",
        _ if text.contains("is undefined") || text.starts_with('\'') && text.contains("has no attribute") => {
            "UndefinedError"
        }
        _ => "TypeError",
    };
    RawEvalError::new(class, text)
}

fn message(error: &Error, env: &Environment<'static>, root: &Jinja) -> String {
    let detail = error.detail().unwrap_or_default();
    if let Some(expression) = undefined_expression(detail) {
        return undefined(expression, env, root);
    }
    if let Some(unknown) = detail.strip_suffix(" is unknown") {
        return match unknown.split_once(' ') {
            Some((kind, name)) => format!("No {kind} named '{name}'."),
            None => format!("'{unknown}' is undefined"),
        };
    }
    match error.source() {
        Some(source) if detail.is_empty() => format!("{}: {source}", error.kind()),
        None if detail.is_empty() => error.kind().to_string(),
        _ => detail.to_owned(),
    }
}

/// Returns the expression in MiniJinja's message "`a.b` is undefined", which may be in parentheses after other text.
fn undefined_expression(detail: &str) -> Option<&str> {
    let end = detail.rfind("` is undefined")?;
    let start = detail[..end].rfind('`')?;
    Some(&detail[start + 1..end])
}

fn undefined(expression: &str, env: &Environment<'_>, root: &Jinja) -> String {
    let Some((base, element, is_attribute)) = split_last(expression) else {
        return format!("'{expression}' is undefined");
    };
    // MiniJinja doesn't describe a base that comes before a computed key.
    if base == "(...)" && element == "..." {
        return "the mapping or list has no element with this key".to_owned();
    }
    let owner = env.compile_expression_owned(base.to_owned()).and_then(|owner| owner.eval(root.clone()));
    let owner = match owner {
        Ok(owner) if !owner.is_undefined() => values::type_name(&owner),
        // Names that the template binds have no value here.
        _ if is_attribute => "dict object",
        _ => "list object",
    };
    if is_attribute {
        format!("'{owner}' has no attribute {element}")
    } else {
        format!("{owner} has no element {element}")
    }
}

/// Returns the base of an expression, its last element as Python prints it, and whether that is an attribute or a text.
fn split_last(expression: &str) -> Option<(&str, String, bool)> {
    if let Some(rest) = expression.strip_suffix(']') {
        let open = rest.rfind('[')?;
        let key = &rest[open + 1..];
        let quoted = key.starts_with('\'') || key.starts_with('"');
        return Some((&rest[..open], key.to_owned(), quoted));
    }
    let dot = expression.rfind('.')?;
    Some((&expression[..dot], pycompat::str_repr(&expression[dot + 1..]), true))
}

/// Returns Python's message for a division by zero, which MiniJinja reports as `unable to calculate 1 / 0`.
fn zero_division(message: &str) -> Option<&'static str> {
    let (calculation, divisor) = message.strip_prefix("unable to calculate ")?.rsplit_once(' ')?;
    let (dividend, operator) = calculation.rsplit_once(' ')?;
    if divisor.parse() != Ok(0.0) {
        return None;
    }
    let is_float = divisor.contains('.') || dividend.contains('.');
    Some(match (operator, is_float) {
        ("/", false) => "division by zero",
        ("/", true) => "float division by zero",
        ("//", false) => "integer division or modulo by zero",
        ("//", true) => "float floor division by zero",
        ("%", false) => "integer modulo by zero",
        ("%", true) => "float modulo",
        _ => return None,
    })
}
