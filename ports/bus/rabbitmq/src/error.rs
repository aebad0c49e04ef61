//! Errors of connections and calls. For the users of the bus, each means that it is unavailable.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bus::BusError;
use rustls::pki_types::pem;
use tokio::task::JoinError;

/// Reason why a connection can't be opened, or has ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectionError {
    #[error("{}: {error}", path.display())]
    UnreadableFile { path: PathBuf, error: io::Error },
    #[error("{}: {error}", path.display())]
    InvalidCertificate { path: PathBuf, error: pem::Error },
    #[error("{}: contains no certificate", .0.display())]
    NoCertificate(PathBuf),
    #[error("{}: contains no private key", .0.display())]
    NoPrivateKey(PathBuf),
    #[error(transparent)]
    TlsSetup(io::Error),
    #[error(transparent)]
    Amqp(#[from] lapin::Error),
    #[error("no answer")]
    TimedOut,
    #[error("the broker is too old: the queues need RabbitMQ 3.10 or later")]
    BrokerTooOld,
    #[error("can't declare the queues: {0}")]
    DeclarationFailed(lapin::Error),
    #[error("can't declare the queues: no answer")]
    DeclarationTimedOut,
    #[error("the connection ended")]
    Ended,
}

/// Reason why there is no connection at the moment.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum Disconnected {
    #[error("not connected yet")]
    Starting,
    #[error("{broker}: {error}")]
    Retrying { broker: String, error: Arc<ConnectionError> },
    #[error("closed")]
    Closed,
}

/// Reason why a call to the broker failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error(transparent)]
    Disconnected(#[from] Disconnected),
    #[error(transparent)]
    Amqp(#[from] lapin::Error),
    #[error("no answer")]
    TimedOut,
    #[error("the broker is blocking messages (memory or disk alarm)")]
    PublishingBlocked,
    #[error("there is no queue for the message")]
    Unroutable,
    #[error("timed out waiting for a confirm")]
    Unconfirmed,
    #[error("the broker rejects jobs")]
    JobRejected,
    #[error("not subscribed to other nodes' events yet")]
    NotSubscribed,
    #[error("the broker refused the message")]
    ProbeRejected,
    #[error("the message broker doesn't confirm messages")]
    ProbeUnconfirmed,
    #[error("the broker is blocking messages")]
    ReplayBlocked,
    #[error(transparent)]
    ReplayConnection(#[from] ConnectionError),
    #[error(transparent)]
    ReplayAborted(#[from] JoinError),
}

impl From<CallError> for BusError {
    fn from(error: CallError) -> Self {
        Self::Unavailable(error.to_string())
    }
}
