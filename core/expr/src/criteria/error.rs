//! Errors of operators.

use budget::LimitExceeded;
use pycompat::FloatError;
use pycompat::regex::RegexError;

pub(super) type OperatorResult = Result<bool, OperatorError>;

/// Error for an unknown operator, which occurs only if criteria were stored without validation. No rule is then enforced
/// for the trigger instance.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Unknown operator: {0}")]
pub struct MatchError(pub String);

/// Reason why an operator can't compare a value with its pattern. Messages and the names of types are Python's.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OperatorError {
    #[error("'{found}' object has no attribute '{method}'")]
    NoMethod { found: &'static str, method: &'static str },
    #[error("{method} first arg must be str or a tuple of str, not {found}")]
    AffixNotAString { method: &'static str, found: &'static str },
    #[error("'{sign}' not supported between instances of '{left}' and '{right}'")]
    Unordered { sign: char, left: &'static str, right: &'static str },
    #[error("'in <string>' requires string as left operand, not {0}")]
    SubstringNotAString(&'static str),
    #[error("unhashable type: '{0}'")]
    Unhashable(&'static str),
    #[error("argument of type '{0}' is not iterable")]
    NotAContainer(&'static str),
    #[error("None")]
    MissingDate,
    #[error("Parser must be a string or character stream, not {0}")]
    DateNotAString(&'static str),
    #[error("Unknown string format: {0}")]
    InvalidDate(String),
    #[error(transparent)]
    InvalidSeconds(#[from] FloatError),
    #[error("expected str, bytes or os.PathLike object, not {0}")]
    WildcardOperandNotAString(&'static str),
    #[error("first argument must be string or compiled pattern")]
    RegexNotAString,
    #[error("expected string or bytes-like object, got '{0}'")]
    ValueNotAString(&'static str),
    #[error(transparent)]
    Regex(#[from] RegexError),
    #[error("The search condition {0} is not recognized, must be one of: all, any, all2any, any2any")]
    UnknownSearchCondition(String),
    #[error("searches are nested deeper than {limit} levels")]
    SearchTooDeep { limit: usize },
    #[error("'{0}' object is not iterable")]
    NotSearchable(&'static str),
    #[error(transparent)]
    UnknownOperatorInSearch(#[from] MatchError),
    #[error(transparent)]
    Limit(#[from] LimitExceeded),
}

impl OperatorError {
    /// Returns `true` if the operator has rejected an operand for being null.
    pub(crate) fn is_about_null(&self) -> bool {
        match self {
            Self::MissingDate => true,
            Self::NoMethod { found, .. }
            | Self::Unordered { left: found, .. }
            | Self::SubstringNotAString(found)
            | Self::NotAContainer(found)
            | Self::DateNotAString(found)
            | Self::WildcardOperandNotAString(found)
            | Self::ValueNotAString(found)
            | Self::NotSearchable(found) => *found == pycompat::type_name(&serde_json::Value::Null),
            _ => false,
        }
    }
}
