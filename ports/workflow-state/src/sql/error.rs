//! Errors of statements: what they mean for callers, and whether to try again.

use sqlx::Error;
use store::StoreError;

use crate::{OpenError, StateError};

/// Error of a statement, or of a step that consists of several ones.
#[derive(Debug)]
pub struct SqlError {
    pub error: StateError,
    pub cause: Cause,
}

/// Reason of an error, which decides whether to try again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// Another transaction was in the way. Nothing was written, and a retry may succeed at once.
    Conflict,
    /// The connection is lost, or the server rejects connections for now. Another connection may work.
    ConnectionLost,
    Other,
}

impl From<StateError> for SqlError {
    fn from(error: StateError) -> Self {
        Self { error, cause: Cause::Other }
    }
}

impl From<SqlError> for StateError {
    fn from(error: SqlError) -> Self {
        error.error
    }
}

impl From<SqlError> for OpenError {
    fn from(error: SqlError) -> Self {
        Self::State(error.error)
    }
}

impl From<rusqlite::Error> for OpenError {
    fn from(error: rusqlite::Error) -> Self {
        SqlError::from(error).into()
    }
}

impl SqlError {
    /// Converts an error of PostgreSQL. Its texts contain names of tables and conditions, never credentials.
    pub fn of_postgres(error: Error) -> Self {
        let code = error.as_database_error().and_then(|error| error.code());
        let cause = match (code.as_deref(), &error) {
            // Serialization failure, deadlock, lock timeout.
            (Some("40001" | "40P01" | "55P03"), _) => Cause::Conflict,
            // Too many connections; idle in transaction for too long; a standby that was the primary.
            (Some("53300" | "25P03" | "25006"), _) => Cause::ConnectionLost,
            // The tables are missing, and a new connection creates them.
            (Some("42P01"), _) => Cause::ConnectionLost,
            // 08: connection exceptions. 57P: server shut down, connection killed, or server starting up.
            (Some(code), _) if code.starts_with("08") || code.starts_with("57P") => Cause::ConnectionLost,
            (None, Error::Io(_) | Error::Protocol(_) | Error::WorkerCrashed | Error::Tls(_)) => Cause::ConnectionLost,
            _ => Cause::Other,
        };
        let error = match code.as_deref() {
            Some(code @ ("53100" | "53400")) => StateError::Full(format!("PostgreSQL: {error} ({code})")),
            // An operator can fix these. 57014: statement timeout. 28 and 42501: access denied. 3D000: no such
            // database.
            Some(code)
                if cause != Cause::Other
                    || ["57", "53", "58", "28", "3D", "XX", "42501"].iter().any(|class| code.starts_with(class)) =>
            {
                StateError::Unavailable(format!("PostgreSQL: {error} ({code})"))
            }
            Some(code) => StateError::Misuse(format!("refused by PostgreSQL: {error} ({code})")),
            None => StateError::Unavailable(format!("PostgreSQL: {error}")),
        };
        Self { error, cause }
    }
}

impl From<rusqlite::Error> for SqlError {
    fn from(error: rusqlite::Error) -> Self {
        StoreError::from(error).into()
    }
}

/// Converts an error of the code for SQLite that the store shares.
impl From<StoreError> for SqlError {
    fn from(error: StoreError) -> Self {
        Self::from(match error {
            StoreError::Full(text) => StateError::Full(text),
            StoreError::Misuse(text) => StateError::Misuse(text),
            StoreError::Unavailable(text) => StateError::Unavailable(format!("SQLite: {text}")),
            other => StateError::Unavailable(other.to_string()),
        })
    }
}

pub fn closed() -> StateError {
    StateError::Unavailable("the workflow state is closed".to_owned())
}
