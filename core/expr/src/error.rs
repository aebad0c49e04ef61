//! The errors of this crate, and how Python's exceptions pass through MiniJinja.

use std::fmt::Display;

use budget::LimitExceeded;
use budget::json::ParseError;
use minijinja::{Error, ErrorKind};
use model::resource::stored_json::MAX_READABLE_DEPTH;

/// Advice in messages about limits.
pub(crate) const WAY_OUT: &str = "do less in one expression, or compute the value in an action";

/// Classes of the exceptions for a text that can't be compiled, and for an evaluation beyond a limit.
pub(crate) const SYNTAX_ERROR: &str = "TemplateSyntaxError";
const LIMIT_ERROR: &str = "LimitExceededError";

#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum RenderError {
    /// The text isn't a valid template. Parameters keep such a text unchanged.
    #[error("{0}")]
    Syntax(String),
    /// Undefined variable, failing filter or function.
    #[error("{0}")]
    Template(String),
    /// Evaluation was cut off; the text names the limit.
    #[error("{0}")]
    Limit(String),
}

impl From<RawEvalError> for RenderError {
    fn from(error: RawEvalError) -> Self {
        match error {
            RawEvalError::Raised { class: SYNTAX_ERROR, text, .. } => Self::Syntax(text),
            RawEvalError::Raised { class: LIMIT_ERROR, text, .. } => Self::Limit(text),
            other => Self::Template(other.into_text()),
        }
    }
}

#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum ParamError {
    /// A missing or cyclic variable, or a failing template. The execution is stored as failed, with this text.
    #[error("{0}")]
    Invalid(String),
    /// A value that doesn't fit its type. A request with one is rejected, and no execution stored.
    #[error("{text}")]
    Cast { parameter: String, text: String },
}

/// Error of an expression in a workflow, as the error log shows it.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{class}: {message}")]
pub struct EvalError {
    pub class: &'static str,
    pub message: String,
    /// Set if a template has failed, as opposed to a check of its value.
    pub template: Option<Box<FailedTemplate>>,
}

/// A text with expressions, and the place in it at which its evaluation has failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailedTemplate {
    pub text: String,
    pub lines_before: usize,
}

impl EvalError {
    pub fn new(class: &'static str, message: impl Into<String>) -> Self {
        Self { class, message: message.into(), template: None }
    }

    pub(crate) fn at(self, text: &str, lines_before: usize) -> Self {
        Self { template: Some(Box::new(FailedTemplate { text: text.to_owned(), lines_before })), ..self }
    }

    /// Places the error of a part in the whole text. A part that the text has only computed counts as its start.
    pub(crate) fn within(self, text: &str) -> Self {
        let lines_before =
            |part: &FailedTemplate| Some(text[..text.find(&part.text)?].matches('\n').count() + part.lines_before);
        let lines_before = self.template.as_deref().and_then(lines_before).unwrap_or_default();
        self.at(text, lines_before)
    }
}

/// Error inside an expression, before the message names the expression.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub(crate) enum RawEvalError {
    /// Class and text of the exception that Orquesta raises, and for Jinja its line in the template, from 1.
    #[error("{class}: {text}")]
    Raised { class: &'static str, text: String, line: Option<usize> },
    /// A key that a mapping doesn't have.
    #[error("{0}")]
    Key(String),
    /// Jinja: the value of the whole expression is undefined.
    #[error("{0} is undefined")]
    Unresolved(String),
    /// A datastore key isn't fetched yet. It ends the evaluation, whose outcome doesn't count.
    #[error("a datastore key isn't fetched yet")]
    Unfetched,
}

impl RawEvalError {
    pub(crate) fn new(class: &'static str, text: impl Into<String>) -> Self {
        Self::Raised { class, text: text.into(), line: None }
    }

    pub(crate) fn at_line(self, line: Option<usize>) -> Self {
        match self {
            Self::Raised { class, text, .. } => Self::Raised { class, text, line },
            other => other,
        }
    }

    /// Returns the number of the template's lines before the error, if it is known.
    pub(crate) fn lines_before(&self) -> Option<usize> {
        match self {
            Self::Raised { line, .. } => line.map(|line| line.saturating_sub(1)),
            _ => None,
        }
    }

    /// Creates the error for an evaluation beyond a limit, which `what` names.
    pub(crate) fn limit(what: impl Display) -> Self {
        Self::new(LIMIT_ERROR, format!("{what}: {WAY_OUT}"))
    }

    pub(crate) fn is_limit(&self) -> bool {
        matches!(self, Self::Raised { class: LIMIT_ERROR, .. })
    }

    /// Returns the text without the class.
    pub(crate) fn into_text(self) -> String {
        match self {
            Self::Raised { text, .. } => text,
            other => other.to_string(),
        }
    }
}

impl From<LimitExceeded> for EvalError {
    fn from(limit: LimitExceeded) -> Self {
        Self::new(LIMIT_ERROR, RawEvalError::from(limit).into_text())
    }
}

impl From<LimitExceeded> for RawEvalError {
    fn from(limit: LimitExceeded) -> Self {
        Self::limit(limit)
    }
}

/// Parses JSON within the budget. `syntax` creates the error for an invalid text.
pub(crate) fn parse_json<E: From<RawEvalError>>(
    text: &str,
    syntax: impl FnOnce(serde_json::Error) -> E,
) -> Result<serde_json::Value, E> {
    budget::json::parse(text).map_err(|error| match error {
        ParseError::Syntax(error) if error.to_string().starts_with("recursion limit") => {
            RawEvalError::limit(format_args!("the JSON is nested more than {MAX_READABLE_DEPTH} levels deep")).into()
        }
        ParseError::Syntax(error) => syntax(error),
        ParseError::Limit(limit) => RawEvalError::from(limit).into(),
    })
}

impl From<RawEvalError> for Error {
    fn from(error: RawEvalError) -> Self {
        failed(error.clone().into_text()).with_source(error)
    }
}

/// Creates MiniJinja's error for a Python exception.
pub(crate) fn raised(class: &'static str, text: impl Into<String>) -> Error {
    RawEvalError::new(class, text).into()
}

/// Creates MiniJinja's error for a call that fails.
pub(crate) fn failed(text: impl Display) -> Error {
    Error::new(ErrorKind::InvalidOperation, text.to_string())
}
