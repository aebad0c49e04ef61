//! Errors of the installation of packs.

use std::any::Any;
use std::io::ErrorKind;

use domain::DomainError;
use store::StoreError;
use tokio::task::JoinHandle;

pub type Result<T, E = InstallError> = std::result::Result<T, E>;

/// Error of an installation. The texts are for the person who installs; they contain no passwords from URLs.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The pack or the request is invalid.
    #[error("{0}")]
    Refused(String),
    /// The request was canceled.
    #[error("interrupted; nothing was changed")]
    Stopped,
    #[error(transparent)]
    Domain(#[from] DomainError),
    #[error("{what}: {error}")]
    Disk { what: String, error: std::io::Error },
}

impl InstallError {
    pub fn refused(text: impl Into<String>) -> Self {
        Self::Refused(text.into())
    }

    /// Returns a function for `map_err` that adds what could not be done.
    pub fn disk(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> Self {
        let what = what.into();
        move |error| Self::Disk { what, error }
    }

    /// Turns a full disk into a [retryable](StoreError::is_retryable) error, for work that another node can do.
    pub(crate) fn retryable_if_full(self) -> Self {
        match &self {
            Self::Disk { error, .. } if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
                StoreError::Full(format!("on this node's disk, {self}")).into()
            }
            _ => self,
        }
    }
}

impl From<StoreError> for InstallError {
    fn from(error: StoreError) -> Self {
        Self::Domain(error.into())
    }
}

impl From<InstallError> for DomainError {
    fn from(error: InstallError) -> Self {
        match error {
            InstallError::Domain(error) => error,
            other => Self::Invalid(other.to_string()),
        }
    }
}

/// Isn't generic, because Tokio's task machinery is compiled again for each type of function and result.
fn spawn_erased(work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send>) -> JoinHandle<Box<dyn Any + Send>> {
    tokio::task::spawn_blocking(work)
}

/// Runs a function on a blocking thread; a panic there is returned as an internal error.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    let task = spawn_erased(Box::new(move || Box::new(work())));
    let reason = match task.await.map(|done| done.downcast::<Result<T>>()) {
        Ok(Ok(done)) => return *done,
        Ok(Err(_)) => "its result has another type".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(DomainError::Internal(format!("file operation failed: {reason}")).into())
}
