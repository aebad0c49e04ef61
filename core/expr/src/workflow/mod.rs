//! Expressions of Orquesta and Mistral workflows: YAQL in `<% %>`, Jinja in `{{ }}` and `{% %}`.
//!
//! The workflow engine calls [`evaluate`] for every value that may contain expressions; [`validate`] and [`variables`]
//! serve the inspection of definitions. Nothing here does I/O: the workflow's data come in a [`Scope`].

mod functions;
mod inspection;
pub(crate) mod scope;
pub(crate) mod template;
mod text;
mod untrusted;

use std::collections::BTreeSet;

use model::Object;
use serde_json::Value;

pub use crate::error::EvalError;
pub use inspection::{InvalidExpression, Variable, each_text, function_names, validate, variables};
pub use model::execution::UntrustedData;
pub use scope::{CurrentTask, Dialect, NoTasks, Scope, Tasks, Variables};
pub use text::{Language, is_expression};

/// Result of an evaluation, and its origin.
#[derive(Debug, Clone, PartialEq)]
pub struct Traced<T = Value> {
    pub value: T,
    /// Set if it was computed from [`UntrustedData`].
    pub is_untrusted: bool,
}

/// Evaluates all expressions inside a value, keys of mappings too. A text that is exactly one expression keeps the type
/// of its value; string results are evaluated again, except in Mistral and if they are computed from [`UntrustedData`].
/// Returns the error of the first expression that fails.
pub fn evaluate(value: &Value, scope: &Scope<'_>) -> Result<Value, EvalError> {
    evaluate_traced(value, scope).map(|traced| traced.value)
}

/// Like [`evaluate`], but also tells whether the result is untrusted.
pub fn evaluate_traced(value: &Value, scope: &Scope<'_>) -> Result<Traced, EvalError> {
    Ok(match value {
        Value::String(text) => text::evaluate(text, scope)?.0,
        Value::Array(items) => {
            let (mut values, mut is_untrusted) = (Vec::with_capacity(items.len()), false);
            for item in items {
                let item = evaluate_traced(item, scope)?;
                is_untrusted |= item.is_untrusted;
                values.push(item.value);
            }
            Traced { value: Value::Array(values), is_untrusted }
        }
        Value::Object(fields) => {
            let (fields, untrusted) = evaluate_fields(fields, scope)?;
            Traced { value: Value::Object(fields), is_untrusted: !untrusted.is_empty() }
        }
        other => Traced { value: other.clone(), is_untrusted: false },
    })
}

/// Like [`evaluate`], for the input of a task. Also returns the names of the untrusted parameters.
pub fn evaluate_input(input: &Value, scope: &Scope<'_>) -> Result<(Value, BTreeSet<String>), EvalError> {
    if let Value::Object(fields) = input {
        return evaluate_fields(fields, scope).map(|(fields, untrusted)| (Value::Object(fields), untrusted));
    }
    let Traced { value, is_untrusted } = evaluate_traced(input, scope)?;
    let untrusted = value.as_object().filter(|_| is_untrusted).into_iter().flat_map(Object::keys).cloned().collect();
    Ok((value, untrusted))
}

fn evaluate_fields(fields: &Object, scope: &Scope<'_>) -> Result<(Object, BTreeSet<String>), EvalError> {
    let (mut values, mut untrusted) = (Object::new(), BTreeSet::new());
    for (name, field) in fields {
        let (name, is_name_untrusted) = match text::language(name) {
            Some(_) if !scope.is_mistral() => {
                let (name, _) = text::evaluate(name, scope)?;
                (pycompat::to_str(&name.value), name.is_untrusted)
            }
            _ => (name.clone(), false),
        };
        let field = evaluate_traced(field, scope)?;
        if is_name_untrusted || field.is_untrusted {
            untrusted.insert(name.clone());
        }
        values.insert(name, field.value);
    }
    Ok((values, untrusted))
}

/// Evaluates the items of a task's `with`. Returns `None` if the value isn't a list for Orquesta, such as a set or a
/// mapping's view. Returns the error of the first expression that fails.
pub fn evaluate_list(value: &Value, scope: &Scope<'_>) -> Result<Option<Traced<Vec<Value>>>, EvalError> {
    let (Traced { value, is_untrusted }, is_list) = match value {
        Value::String(text) => text::evaluate(text, scope)?,
        other => (evaluate_traced(other, scope)?, true),
    };
    Ok(match value {
        Value::Array(value) if is_list => Some(Traced { value, is_untrusted }),
        _ => None,
    })
}
