//! Errors of the store.

use model::Id;
use model::resource::stored_json::Excess;

pub type Result<T, E = StoreError> = std::result::Result<T, E>;

/// An error of the store; see [`StoreError::is_retryable`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The document has changed since it was read, or was deleted. Read it again and decide again.
    #[error("document {id} of {collection} is not at revision {expected}")]
    Stale { collection: &'static str, id: Id, expected: u64 },
    /// Another document has the same id or unique key.
    #[error("duplicate {fields} in {collection}")]
    Duplicate {
        collection: &'static str,
        /// The unique fields, joined by a comma; `id` for the id.
        fields: String,
        existing: Option<Id>,
    },
    /// The batch has an older epoch than the store has seen.
    #[error("fence {name} is at epoch {current}, the write has {given}")]
    StaleFence { name: String, given: u64, current: u64 },
    /// The batch, document or blob exceeds a limit.
    #[error("{what} of {size} {unit} is over the limit of {limit}: {}", way_out(what))]
    TooLarge { what: &'static str, size: usize, limit: usize, unit: &'static str },
    /// The device is full or a quota is used up. Reads still work.
    #[error("the store is full: {0}")]
    Full(String),
    /// The store can't be reached or doesn't respond in time. The outcome of a write is unknown.
    #[error("the store is unavailable: {0}")]
    Unavailable(String),
    /// A stored document isn't valid for its type.
    #[error("document {id} of {collection} can't be read: {reason}")]
    Corrupt { collection: &'static str, id: Id, reason: String },
    /// The caller used a field or index that the collection doesn't declare.
    #[error("{0}")]
    Misuse(String),
}

impl StoreError {
    /// Returns `true` if the same call may succeed later.
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::Full(_))
    }

    /// Returns `true` if another writer came first, so that the document has to be read again.
    pub const fn is_stale(&self) -> bool {
        matches!(self, Self::Stale { .. })
    }
}

impl From<Excess> for StoreError {
    fn from(Excess { size, limit, unit }: Excess) -> Self {
        Self::TooLarge { what: "JSON", size, limit, unit }
    }
}

/// Returns advice for users, since these limits can't be raised.
fn way_out(what: &str) -> &'static str {
    match what {
        "batch" => "ask for fewer changes at once",
        "JSON" => "pass such a value as text",
        "blob" => "write the data to a file and return its path",
        _ => "pass large values by file or URL, not as parameters, payloads or keys",
    }
}
