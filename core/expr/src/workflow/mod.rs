//! Expressions of Orquesta and Mistral workflows: YAQL in `<% %>`, Jinja in `{{ }}` and `{% %}`.
//!
//! The workflow engine calls [`evaluate`] for every value that may contain expressions; [`validate`] and [`variables`]
//! serve the inspection of definitions. Nothing here does I/O: the workflow's data come in a [`Scope`].

mod functions;
pub(crate) mod host_lists;
mod inspection;
mod marked;
mod reads;
pub(crate) mod scope;
pub mod steps;
mod structure;
pub(crate) mod template;
pub(crate) mod text;

use std::borrow::Cow;

use model::origin::{Marks, Origin, Origins};
use model::{Json, JsonMap, Object};
use serde_json::Value;

pub use crate::error::{EvalError, FailedTemplate};
pub use crate::variables::Variables;
pub use inspection::{InvalidExpression, Variable, calls, each_text, function_names, validate, variables};
pub use model::execution::{TemplateFragment, UntrustedData};
use reads::MarkedScope;
pub use scope::{CurrentTask, Dialect, NoTasks, Scope, Tasks};
pub use text::{Language, is_expression};

/// Result of an evaluation, and its origin.
#[derive(Debug, Clone, PartialEq)]
pub struct Traced<T = Json> {
    pub value: T,
    pub origin: Origin,
}

/// Evaluates all expressions inside a value, keys of mappings too. A text that is exactly one expression keeps the type
/// of its value; string results are evaluated again, except in Mistral and if they are computed from [`UntrustedData`].
/// Returns the error of the first expression that fails.
pub fn evaluate(value: &Value, scope: &Scope<'_>) -> Result<Value, EvalError> {
    parse(evaluate_traced(value, scope)?.value)
}

fn parse(value: Json) -> Result<Value, EvalError> {
    value.charged_value().map_err(EvalError::from)
}

/// Returns a result in which marks can be located. Large data isn't parsed for that.
fn examined(value: &Json) -> Option<Cow<'_, Value>> {
    value.as_parsed().map(Cow::Borrowed).or_else(|| (!value.is_large()).then(|| value.value()))
}

/// Like [`evaluate`], but also returns the origin of the result. Large data that is only passed on stays unparsed.
pub fn evaluate_traced(value: &Value, scope: &Scope<'_>) -> Result<Traced, EvalError> {
    Walk { scope, marked: MarkedScope::new(scope, None), fragments: None }.value(value)
}

/// The evaluated input of a task.
#[derive(Debug, Clone, PartialEq)]
pub struct TaskInput {
    pub value: Json,
    pub origins: Origins,
    /// The authors' templates in the untrusted parameters.
    pub fragments: Vec<TemplateFragment>,
}

/// Like [`evaluate`], for the input of a task. `item` has the marks of the scope's item.
pub fn evaluate_input(input: &Value, scope: &Scope<'_>, item: Option<&Marks>) -> Result<TaskInput, EvalError> {
    let fragments = scope.tasks.untrusted().map(|_| Vec::new());
    let mut walk = Walk { scope, marked: MarkedScope::new(scope, item), fragments };
    let (value, origins) = if let Value::Object(fields) = input {
        walk.fields(fields).map(|(fields, origins)| (Json::from(fields), origins))?
    } else {
        let Traced { value, origin } = walk.value(input)?;
        let fields = (origin != Origin::default()).then(|| value.clone().into_fields()).flatten();
        let origins = Origins::of_members(&origin, fields.unwrap_or_default().keys());
        (value, origins)
    };
    let mut fragments = walk.fragments.unwrap_or_default();
    fragments.retain(|fragment| fragment.path.first().is_some_and(|name| origins.untrusted.contains(name)));
    Ok(TaskInput { value, origins, fragments })
}

/// Evaluation of all texts in a value.
struct Walk<'a> {
    scope: &'a Scope<'a>,
    marked: Option<MarkedScope<'a>>,
    /// The authors' templates in the results so far; `None` if they aren't needed.
    fragments: Option<Vec<TemplateFragment>>,
}

impl Walk<'_> {
    fn value(&mut self, value: &Value) -> Result<Traced, EvalError> {
        let mut origin = Origin::default();
        let value = match value {
            Value::String(text) if self.scope.is_steps() => {
                return steps::evaluate(text, host_lists::Need::Any, self.scope, self.marked.as_ref());
            }
            Value::String(text) => {
                let Traced { value: marked, origin } = text::evaluate(text, self.scope, self.marked.as_ref())?;
                if let Some(fragments) = &mut self.fragments {
                    fragments.extend(marked.fragments());
                }
                return Ok(Traced { value: marked.value, origin });
            }
            Value::Array(items) => {
                let mut values = Vec::<Json>::with_capacity(items.len());
                for (index, item) in items.iter().enumerate() {
                    let item = self.member(&index, item)?;
                    origin.add_member(&index.to_string(), item.origin);
                    values.push(item.value);
                }
                Json::from(values)
            }
            Value::Object(fields) => {
                let mut values = JsonMap::new();
                for (name, field) in fields {
                    let (key, field) = self.entry(name, field)?;
                    origin.is_untrusted |= key.origin.is_untrusted;
                    origin.marks.extend(key.origin.marks.as_key(&key.value));
                    origin.add_member(&key.value, field.origin);
                    values.insert(key.value, field.value);
                }
                Json::from(values)
            }
            other => Json::from(other),
        };
        if !origin.marks.is_empty() {
            origin.marks = origin.marks.bounded(examined(&value).as_deref());
        }
        Ok(Traced { value, origin })
    }

    fn member(&mut self, key: &dyn ToString, value: &Value) -> Result<Traced, EvalError> {
        let known = self.fragments.as_ref().map_or(0, Vec::len);
        let traced = self.value(value)?;
        if let Some(fragments) = &mut self.fragments {
            fragments[known..].iter_mut().for_each(|fragment| fragment.path.insert(0, key.to_string()));
        }
        Ok(traced)
    }

    /// Evaluates the key and the value of a field.
    fn entry(&mut self, name: &str, field: &Value) -> Result<(Traced<String>, Traced), EvalError> {
        let key = match text::language(name) {
            Some(_) if self.scope.tasks.dialect() == Dialect::Orquesta => {
                let Traced { value: name, origin } = text::evaluate(name, self.scope, self.marked.as_ref())?;
                Traced { value: pycompat::to_str(&parse(name.value)?), origin }
            }
            _ => Traced { value: name.to_owned(), origin: Origin::default() },
        };
        let field = self.member(&key.value, field)?;
        Ok((key, field))
    }

    /// Evaluates the parameters of a task.
    fn fields(&mut self, fields: &Object) -> Result<(JsonMap, Origins), EvalError> {
        let mut values = JsonMap::new();
        let mut origins = Origins::default();
        for (name, field) in fields {
            let (key, mut field) = self.entry(name, field)?;
            field.origin.is_untrusted |= key.origin.is_untrusted;
            origins.insert(&key.value, field.origin);
            values.insert(key.value, field.value);
        }
        Ok((values, origins))
    }
}

/// Evaluates the items of a task's `with`. Returns `None` if the value isn't a list for Orquesta, such as a set or a
/// mapping's view. Returns the error of the first expression that fails.
pub fn evaluate_list(value: &Value, scope: &Scope<'_>) -> Result<Option<Traced<Vec<Value>>>, EvalError> {
    let (Traced { value, mut origin }, is_list) = match value {
        Value::String(text) if !scope.is_steps() => {
            let Traced { value: marked, origin } = text::evaluate(text, scope, MarkedScope::new(scope, None).as_ref())?;
            (Traced { value: marked.value, origin }, marked.is_list)
        }
        Value::String(text) => {
            (steps::evaluate(text, host_lists::Need::List, scope, MarkedScope::new(scope, None).as_ref())?, true)
        }
        other => (evaluate_traced(other, scope)?, true),
    };
    Ok(match parse(value)? {
        Value::Array(value) if is_list => Some(Traced { value, origin }),
        Value::String(hosts) if scope.is_steps() && model::host::selector::has_selector(&hosts) => {
            origin.marks = origin.marks.under("0");
            Some(Traced { value: vec![hosts.into()], origin })
        }
        Value::Null if scope.is_steps() => {
            let message = "for_each has no value. To skip the step in that case, add \"or []\".".to_owned();
            return Err(EvalError::new("TypeError", message));
        }
        _ => None,
    })
}
