//! The domain's error type, which the gateway maps to HTTP statuses.

use model::schema::SchemaError;
use model::{Id, InvalidId};
use store::StoreError;

pub type Result<T, E = DomainError> = std::result::Result<T, E>;

/// Reason why a request to the domain failed. The messages are those of StackStorm's API.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum DomainError {
    /// 400: the input is invalid.
    #[error("{0}")]
    Invalid(String),
    /// 400: a field of the input is invalid, missing or unknown.
    #[error("{text}")]
    InvalidField { field: String, text: String },
    /// 403.
    #[error("{0}")]
    Forbidden(String),
    /// 404.
    #[error("{0}")]
    NotFound(String),
    /// 409, with the id of the existing resource.
    #[error("{text}")]
    Conflict { text: String, existing: Option<Id> },
    /// A concurrent change came first, and the step no longer applies. Nothing was written.
    #[error("{0}")]
    Superseded(String),
    /// 500: a defect of the program, such as a panic in a blocking task.
    #[error("{0}")]
    Internal(String),
    /// 503 or 500: the store failed.
    #[error(transparent)]
    Store(StoreError),
}

impl DomainError {
    /// Rejects the input with the message of the error that a check has found in it.
    pub fn invalid(error: impl std::error::Error) -> Self {
        Self::Invalid(error.to_string())
    }

    pub(crate) fn unknown_id(id: Id) -> Self {
        Self::NotFound(format!("Unable to identify resource with id \"{id}\"."))
    }
}

impl From<StoreError> for DomainError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Duplicate { collection, fields, existing } => Self::Conflict {
                text: format!("Tried to save duplicate unique keys ({collection}: {fields})"),
                existing,
            },
            other => Self::Store(other),
        }
    }
}

impl From<SchemaError> for DomainError {
    fn from(error: SchemaError) -> Self {
        let text = error.to_string();
        match error.field {
            Some(field) => Self::InvalidField { field, text },
            None => Self::Invalid(text),
        }
    }
}

impl From<InvalidId> for DomainError {
    fn from(error: InvalidId) -> Self {
        Self::Invalid(error.to_string())
    }
}
