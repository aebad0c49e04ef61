//! Errors of the workflow state.

use model::Id;

pub type Result<T, E = StateError> = std::result::Result<T, E>;

/// Error of a call to the workflow state; see [`StateError::is_retryable`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StateError {
    /// The workflow was changed or deleted since it was claimed. Nothing was written; claim it again.
    #[error("workflow {workflow} is not at revision {expected}")]
    Stale { workflow: Id, expected: u64 },
    /// A value exceeds a limit of [`limits`](crate::limits).
    #[error("{what} of {size} {unit} is over the limit of {limit}: {}", way_out(what))]
    TooLarge { what: &'static str, size: usize, limit: usize, unit: &'static str },
    /// The database has no space left; reads still work.
    #[error("the workflow state is full: {0}")]
    Full(String),
    /// The database can't be reached or doesn't respond in time. Whether a write took effect is unknown.
    #[error("the workflow state is unavailable: {0}")]
    Unavailable(String),
    /// Stored data can't be decoded.
    #[error("the state of workflow {workflow} can't be read: {reason}")]
    Corrupt { workflow: Id, reason: String },
    /// The call is invalid, for example because it uses a message that isn't in the inbox.
    #[error("{0}")]
    Misuse(String),
}

impl StateError {
    /// Returns `true` if the same call may succeed later.
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::Full(_))
    }
}

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The tables were created by a newer version of Squall.
    #[error(
        "the workflow state has format {found}, and this version of Squall supports formats up to {known}: use a \
         newer one"
    )]
    Newer { found: i64, known: i64 },
    /// The SQLite file can't be locked.
    #[error(transparent)]
    Lock(#[from] store::LockError),
    /// The server can't hold workflow state, for example because it is too old.
    #[error("workflow state: {0}")]
    Server(String),
    /// An option is invalid. The text never contains a password.
    #[error("workflow state: {option}: {reason}")]
    Config { option: &'static str, reason: String },
    #[error(transparent)]
    State(#[from] StateError),
}

/// Advice for the workflow's author; these limits can't be raised.
fn way_out(what: &str) -> &'static str {
    match what {
        "a commit" => "start fewer items at once, for example in batches, and publish less",
        "a document" => "publish only what later tasks need, and pass large values by file or URL",
        _ => "use a shorter one",
    }
}
