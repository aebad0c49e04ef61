//! Errors of commands. The exit codes, and the texts for rejected requests, are those of StackStorm's client.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The server rejected the request. `status` is the HTTP status code, and `fault` the server's message in
    /// `text`.
    #[error("{text}")]
    Http { status: u16, text: String, fault: String },
    /// The server can't be reached, or the connection broke.
    #[error("{0}")]
    Unreachable(String),
    /// Anything else that ends a command with exit code 1.
    #[error("{0}")]
    Failed(String),
    /// Failed change, which ends with exit code 2. Its text isn't followed by a blank line.
    #[error("{0}")]
    Operation(String),
    /// The text has been printed already; the program ends with this exit code.
    #[error("exit code {0}")]
    Exit(u8),
}

impl From<api_client::ClientError> for Error {
    fn from(error: api_client::ClientError) -> Error {
        Error::Failed(error.to_string())
    }
}

pub type Result<T> = std::result::Result<T, Error>;

/// Returns `None` if a request failed because the resource doesn't exist.
pub fn if_found<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::Http { status: 404, .. }) => Ok(None),
        result => result.map(Some),
    }
}

impl Error {
    pub fn failed(text: impl Into<String>) -> Error {
        Error::Failed(text.into())
    }

    /// Converts the error of a command that changes something, which ends with exit code 2 instead of 1.
    pub fn into_operation(self) -> Error {
        match self {
            Error::Exit(code) => Error::Exit(code),
            other => Error::Operation(other.to_string()),
        }
    }

    /// Returns the server's message, without the text around it.
    pub fn fault(&self) -> String {
        match self {
            Error::Http { fault, .. } => fault.clone(),
            other => other.to_string(),
        }
    }

    /// Returns `true` if the same request may succeed later, because the server or a proxy in front of it is
    /// unavailable or busy.
    pub fn is_transient(&self) -> bool {
        matches!(self, Error::Unreachable(_) | Error::Http { status: 429 | 502..=504, .. })
    }
}
