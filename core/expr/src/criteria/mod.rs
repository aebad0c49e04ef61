//! Rule criteria: compiled once per rule, evaluated for each trigger instance.
//!
//! [`CompiledCriteria::compile`] validates as the API does when a rule is created; [`CompiledCriteria::from_stored`]
//! accepts whatever is stored. [`CompiledCriteria::matches`] is pure: payload, datastore and time go in as a
//! [`MatchInput`], a [`MatchOutcome`] comes out. A criterion that raises an error doesn't match and leaves a
//! [`CriterionError`], for which the caller stores a failed rule enforcement. [`CompiledCriteria::explain`] tells people
//! what each criterion decides.

mod error;
mod index;
mod input;
mod operators;
mod pattern;
mod search;
mod selector;
mod text_pattern;

use std::borrow::Cow;

use budget::Budget;
use model::Object;
use serde_json::Value;

use crate::jsonpath::{JsonPath, PathError};
pub use error::{MatchError, OperatorError};
pub use index::{IndexedEvent, RuleIndex};
pub use input::MatchInput;
use operators::Operator;
pub use operators::{names as operator_names, pattern_seconds};
use pattern::Pattern;
use search::Search;
pub use selector::{Effect, Element, Selection, Selector, SelectorError, stored_key};
use text_pattern::TextPattern;
pub use text_pattern::wildcard_regex;

/// Error for criteria that can't be stored; the text is the API's answer.
#[derive(Debug, thiserror::Error)]
pub enum CriteriaError {
    #[error("Operator not specified for field: {key}")]
    MissingOperator { key: String },
    #[error(
        "For field: {key}, operator {operator} not in list of allowed operators: {}",
        pycompat::to_repr(&Value::from_iter(operators::names()))
    )]
    UnknownOperator { key: String, operator: String },
    #[error("For field: {key}, no pattern specified for operator {operator}")]
    MissingPattern { key: String, operator: String },
}

/// The criteria of one rule.
#[derive(Debug)]
pub struct CompiledCriteria(Vec<Criterion>);

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MatchOutcome {
    pub matched: bool,
    /// Errors raised while matching. Each makes a failed rule enforcement; a plain mismatch has none.
    pub failures: Vec<CriterionError>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct CriterionVerdict {
    /// The field, as the rule names it.
    pub key: String,
    pub matched: bool,
    /// The payload's value; null if it has none.
    pub value: Value,
    pub failures: Vec<CriterionError>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CriterionError {
    Pattern { key: String, pattern: String, error: String },
    Key { key: String, error: PathError },
    Operator { key: String, error: OperatorError, is_value_null: bool },
}

impl CriterionError {
    /// Returns the error message without the trigger instance.
    pub fn text(&self, rule: &str) -> String {
        match self {
            Self::Pattern { key, pattern, error } => {
                format!("Failed to render pattern value \"{pattern}\" for key \"{key}\": {error}")
            }
            Self::Key { key, error } => format!("Failed transforming criteria key {key}: {error}"),
            Self::Operator { key, error, is_value_null } => {
                let problem = if *is_value_null && error.is_about_null() {
                    format!(
                        "\"{key}\" is null or missing in the event. If that is normal, test it with \"exists\" first"
                    )
                } else {
                    format!("{error} (criterion \"{key}\")")
                };
                format!("There might be a problem with the criteria in rule {rule}: {problem}")
            }
        }
    }

    /// Returns the reason that the rule enforcement states.
    pub fn reason(&self, rule: &str, trigger_instance: &str) -> String {
        let what = self.text(rule);
        format!("Failed to match rule \"{rule}\" against trigger instance \"{trigger_instance}\": {what}")
    }
}

/// One field, operator and pattern.
#[derive(Debug)]
struct Criterion {
    key: String,
    path: Result<JsonPath, PathError>,
    /// `None` if the criterion has no operator; it then never matches.
    operator: Option<Result<Operator, MatchError>>,
    pattern: Pattern,
    /// Compiled pattern for operators that match regular expressions or wildcards, unless it is a template.
    text_pattern: Option<TextPattern>,
    /// Present for the operator `search` only.
    search: Option<Search>,
}

impl CompiledCriteria {
    /// Validates and compiles criteria. As in StackStorm, the syntax of keys and the children of `search` are not
    /// checked.
    pub fn compile(criteria: &Object) -> Result<Self, CriteriaError> {
        for (key, criterion) in criteria {
            let given = |name: &str| criterion.get(name).filter(|value| !value.is_null());
            let Some(operator) = given("type") else {
                return Err(CriteriaError::MissingOperator { key: key.clone() });
            };
            if operator.as_str().and_then(operators::find).is_none() {
                return Err(CriteriaError::UnknownOperator { key: key.clone(), operator: pycompat::to_str(operator) });
            }
            if given("pattern").is_none() {
                return Err(CriteriaError::MissingPattern { key: key.clone(), operator: pycompat::to_str(operator) });
            }
        }
        Ok(Self::from_stored(criteria))
    }

    /// Compiles stored criteria without validation; [`Self::matches`] reports their errors.
    pub fn from_stored(criteria: &Object) -> Self {
        Self(Criterion::all(criteria, 0))
    }

    /// Returns whether a trigger instance meets all criteria, stopping at the first that it doesn't meet. Without
    /// criteria any payload matches; with criteria, an empty one never does.
    pub fn matches(&self, input: &MatchInput<'_>) -> Result<MatchOutcome, MatchError> {
        let mut verdict = MatchOutcome { matched: true, failures: Vec::new() };
        if self.0.is_empty() {
            return Ok(verdict);
        }
        if !input.has_payload() {
            return Ok(MatchOutcome::default());
        }
        for criterion in &self.0 {
            if !criterion.evaluate(input, &mut verdict.failures)? {
                verdict.matched = false;
                break;
            }
        }
        Ok(verdict)
    }

    /// Returns the decision of each criterion, also of those that [`Self::matches`] doesn't reach. The values are those
    /// of `shown`, a copy of the payload in which secrets can be masked.
    pub fn explain(&self, input: &MatchInput<'_>, shown: &Value) -> Result<Vec<CriterionVerdict>, MatchError> {
        let has_payload = input.has_payload();
        let item = (input.name == "item").then(|| ("item", input.value.to_value()));
        let shown = Value::from_iter([("trigger", shown.clone())].into_iter().chain(item));
        let verdict = |criterion: &Criterion| -> Result<CriterionVerdict, MatchError> {
            let mut failures = Vec::new();
            let matched = has_payload && criterion.evaluate(input, &mut failures)?;
            let value = criterion.path.as_ref().ok().and_then(|path| path.first(&shown));
            let value = value.map(Cow::into_owned).unwrap_or_default();
            Ok(CriterionVerdict { key: criterion.key.clone(), matched, value, failures })
        };
        self.0.iter().map(verdict).collect()
    }
}

impl Criterion {
    fn all(criteria: &Object, depth: usize) -> Vec<Self> {
        criteria.iter().map(|(key, criterion)| Self::new(key, criterion, depth)).collect()
    }

    fn new(key: &str, criterion: &Value, depth: usize) -> Self {
        let operator = criterion.get("type").filter(|given| !given.is_null());
        let operator = operator.map(|name| {
            let name = pycompat::to_str(name).to_lowercase();
            operators::find(&name).ok_or(MatchError(name))
        });
        let pattern = criterion.get("pattern").unwrap_or(&Value::Null);
        let (pattern, search) = match operator {
            // The children of a search render their patterns themselves.
            Some(Ok(Operator::Search)) => {
                (Pattern::Plain(Value::Null), Some(Search::new(pattern, criterion.get("condition"), depth)))
            }
            _ => (Pattern::new(pattern), None),
        };
        let text_pattern = match (&operator, &pattern) {
            (Some(Ok(Operator::MatchText(operator))), Pattern::Plain(pattern)) => {
                Some(TextPattern::new(*operator, pattern))
            }
            _ => None,
        };
        // A suffix from `#` on only distinguishes criteria for the same field.
        let path = JsonPath::parse(key.split('#').next().unwrap_or_default());
        Self { key: key.to_owned(), path, operator, pattern, text_pattern, search }
    }

    fn evaluate(&self, input: &MatchInput<'_>, failures: &mut Vec<CriterionError>) -> Result<bool, MatchError> {
        match self.pattern {
            Pattern::Plain(_) => self.compare(input, failures),
            // The rendered pattern isn't kept.
            Pattern::Template { .. } => Budget::transient(|| self.compare(input, failures)),
        }
    }

    fn compare(&self, input: &MatchInput<'_>, failures: &mut Vec<CriterionError>) -> Result<bool, MatchError> {
        let Some(operator) = &self.operator else { return Ok(false) };
        let pattern = match self.pattern.render(input) {
            Ok(pattern) => pattern,
            Err(error) => {
                failures.push(CriterionError::Pattern {
                    key: self.key.clone(),
                    pattern: self.pattern.source(),
                    error: error.to_string(),
                });
                return Ok(false);
            }
        };
        let path = match &self.path {
            Ok(path) => path,
            Err(error) => {
                failures.push(CriterionError::Key { key: self.key.clone(), error: error.clone() });
                return Ok(false);
            }
        };
        let found = input.find(path);
        let value = found.as_deref().unwrap_or(&Value::Null);
        let operator = operator.as_ref().map_err(MatchError::clone)?;
        let result = match (operator, &self.text_pattern, &self.search) {
            (_, Some(pattern), _) => pattern.matches(value),
            (_, _, Some(search)) => search.evaluate(value, input, failures),
            (Operator::MatchText(operator), ..) => TextPattern::new(*operator, &pattern).matches(value),
            (Operator::Equals, ..) => Ok(!pattern.is_null() && operators::equal(value, &pattern)),
            (Operator::CompareNullable(compare), ..) => Ok(compare(value, &pattern)),
            (Operator::Compare(compare), ..) if !pattern.is_null() => compare(value, &pattern, input.now),
            (Operator::Compare(_) | Operator::Search, ..) => Ok(false),
        };
        result.or_else(|error| {
            failures.push(CriterionError::Operator { key: self.key.clone(), error, is_value_null: value.is_null() });
            Ok(false)
        })
    }
}

#[cfg(test)]
mod tests;
