//! The operator `search`, which applies criteria to the elements of a list.

use std::borrow::Cow;

use serde_json::Value;

use super::error::{OperatorError, OperatorResult};
use super::input::MatchInput;
use super::{Criterion, CriterionError};

/// Maximum nesting depth of searches.
const MAX_DEPTH: usize = 16;
/// Maximum number of failures that are kept for one rule. Each becomes a rule enforcement, and any element can cause one.
const MAX_FAILURES: usize = 100;

#[derive(Debug, Clone, Copy)]
struct Condition {
    /// Set if all elements must match, and not just one.
    all_elements: bool,
    /// Set if an element must meet all criteria, and not just one.
    all_criteria: bool,
}

#[derive(Debug)]
pub(super) struct Search {
    condition: Result<Condition, OperatorError>,
    children: Result<Vec<Criterion>, OperatorError>,
}

impl Search {
    pub(super) fn new(pattern: &Value, condition: Option<&Value>, depth: usize) -> Self {
        let condition = match condition.and_then(Value::as_str) {
            Some("all") => Ok(Condition { all_elements: true, all_criteria: true }),
            Some("any") => Ok(Condition { all_elements: false, all_criteria: true }),
            Some("all2any") => Ok(Condition { all_elements: true, all_criteria: false }),
            Some("any2any") => Ok(Condition { all_elements: false, all_criteria: false }),
            _ => Err(OperatorError::UnknownSearchCondition(
                condition.map_or_else(|| "None".to_owned(), pycompat::to_repr),
            )),
        };
        let children = match pattern {
            Value::Object(children) if depth < MAX_DEPTH => Ok(Criterion::all(children, depth + 1)),
            Value::Object(_) => Err(OperatorError::SearchTooDeep { limit: MAX_DEPTH }),
            other => Err(OperatorError::NoMethod { found: pycompat::type_name(other), method: "items" }),
        };
        Self { condition, children }
    }

    /// Applies the children to each element of `value`.
    pub(super) fn evaluate(
        &self,
        value: &Value,
        input: &MatchInput<'_>,
        failures: &mut Vec<CriterionError>,
    ) -> OperatorResult {
        let (condition, children) = match (&self.condition, &self.children) {
            (Ok(condition), Ok(children)) => (condition, children),
            (Err(error), _) | (_, Err(error)) => return Err(error.clone()),
        };
        let elements: &mut dyn Iterator<Item = Cow<'_, Value>> = match value {
            Value::Array(items) => &mut items.iter().map(Cow::Borrowed),
            Value::Object(_) => &mut std::iter::once(Cow::Borrowed(value)),
            Value::String(text) => &mut text.chars().map(|c| Cow::Owned(c.to_string().into())),
            other => return Err(OperatorError::NotSearchable(pycompat::type_name(other))),
        };
        let (mut all, mut any) = (true, false);
        for element in elements {
            budget::check_time()?;
            let inner = MatchInput::with_variable("item", element.into_owned(), input.keys, input.now);
            let (mut every, mut some) = (true, false);
            // No early exit: each child may record a failure for each element.
            for child in children {
                let matched = child.evaluate(&inner, failures)?;
                every &= matched;
                some |= matched;
            }
            failures.truncate(MAX_FAILURES);
            let matched = if condition.all_criteria { every } else { some };
            all &= matched;
            any |= matched;
        }
        Ok(if condition.all_elements { all } else { any })
    }
}
