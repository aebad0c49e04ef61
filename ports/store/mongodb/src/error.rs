//! Classification of the driver's errors.

use mongodb::error::{
    Error, ErrorKind, RETRYABLE_WRITE_ERROR, TRANSIENT_TRANSACTION_ERROR, UNKNOWN_TRANSACTION_COMMIT_RESULT,
    WriteFailure,
};
use store::StoreError;

/// Reason why a store can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The options, the server or the database can't be used; a retry doesn't help.
    #[error("{0}")]
    Unusable(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl OpenError {
    /// Returns `true` if the same call may succeed later.
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Store(error) if error.is_retryable())
    }
}

pub(crate) const DUPLICATE_KEY: i32 = 11_000;
pub(crate) const WRITE_CONFLICT: i32 = 112;
/// Server codes for a change of primary, a shutdown, exceeded time limits, snapshots that are gone, sessions that
/// another node has ended, indexes that it has dropped, and documents that have moved to another shard.
const TRANSIENT_CODES: &[i32] = &[
    6, 7, 43, 50, 64, 89, 91, 112, 133, 134, 136, 150, 175, 187, 189, 202, 211, 239, 244, 246, 249, 250, 251, 262, 272,
    290, 317, 358, 9001, 10107, 11600, 11601, 11602, 13388, 13435, 13436,
];
/// Server codes for a full disk (OutOfDiskSpace) and an exceeded quota.
const DISK_FULL_CODES: &[i32] = &[14031, 12501];

#[derive(Debug)]
pub(crate) enum OperationError {
    /// The operation had no effect; a retry may succeed.
    Transient(String),
    /// The operation may have taken effect; a retry may succeed.
    OutcomeUnknown(String),
    /// The unique index of this name rejected the write.
    Duplicate(String),
    /// A retry won't help.
    Final(StoreError),
}

/// Returns code and text of an error that the server reported.
fn reported(error: &Error) -> Option<(i32, &str)> {
    match &*error.kind {
        ErrorKind::Command(command) => Some((command.code, command.message.as_str())),
        ErrorKind::Write(WriteFailure::WriteError(write)) => Some((write.code, write.message.as_str())),
        ErrorKind::Write(WriteFailure::WriteConcernError(write)) => Some((write.code, write.message.as_str())),
        _ => None,
    }
}

pub(crate) fn code(error: &Error) -> Option<i32> {
    reported(error).map(|(code, _)| code)
}

/// Extracts the index's name from `E11000 duplicate key error collection: x index: NAME dup key: {…}`.
pub(crate) fn index_in(message: &str) -> Option<&str> {
    let (_, rest) = message.split_once(" index: ")?;
    rest.split_once(" dup key").map(|(name, _)| name.trim())
}

pub(crate) fn classify(error: &Error) -> OperationError {
    let text = error.to_string();
    if let Some((DUPLICATE_KEY, message)) = reported(error) {
        return OperationError::Duplicate(index_in(message).unwrap_or_default().to_owned());
    }
    if code(error).is_some_and(|code| DISK_FULL_CODES.contains(&code)) {
        return OperationError::Final(StoreError::Full(text));
    }
    if error.contains_label(UNKNOWN_TRANSACTION_COMMIT_RESULT) {
        return OperationError::OutcomeUnknown(text);
    }
    if error.contains_label(TRANSIENT_TRANSACTION_ERROR) || code(error) == Some(WRITE_CONFLICT) {
        return OperationError::Transient(text);
    }
    match &*error.kind {
        // The request was never sent.
        ErrorKind::ServerSelection { .. } => OperationError::Transient(text),
        // When a server's heartbeat fails, the driver also returns this error for requests that were already sent.
        ErrorKind::ConnectionPoolCleared { .. } => OperationError::OutcomeUnknown(text),
        ErrorKind::Io(_) | ErrorKind::Write(WriteFailure::WriteConcernError(_)) => OperationError::OutcomeUnknown(text),
        _ if error.contains_label(RETRYABLE_WRITE_ERROR) => OperationError::OutcomeUnknown(text),
        _ if code(error).is_some_and(|code| TRANSIENT_CODES.contains(&code)) => OperationError::OutcomeUnknown(text),
        _ => OperationError::Final(StoreError::Unavailable(text)),
    }
}

/// Returns `true` if the driver can't talk to a server because of its version. The driver reports this like a missing
/// server, with only the text to tell them apart.
pub(crate) fn is_unsupported_version(error: &Error) -> bool {
    matches!(&*error.kind, ErrorKind::ServerSelection { message, .. } if message.contains("reports wire version"))
}

/// Converts the error of an operation that is not retried.
pub(crate) fn unavailable(error: &Error) -> StoreError {
    match classify(error) {
        OperationError::Final(error) => error,
        OperationError::Transient(text) | OperationError::OutcomeUnknown(text) | OperationError::Duplicate(text) => {
            StoreError::Unavailable(text)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_name_is_extracted_from_message() {
        let message = "E11000 duplicate key error collection: squall.x.docs index: u_name dup key: { k_name: \"a index: b dup key\" }";
        assert_eq!(index_in(message), Some("u_name"));
        assert_eq!(index_in("something else"), None);
    }
}
