//! Reasons why a connection can't be opened.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::host_keys::HostKeyError;

#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    #[error("{0}")]
    HostKey(#[from] HostKeyError),
    #[error("Authentication failed. User {user} can't log in with {offered}")]
    Refused { user: String, offered: String },
    #[error("Authentication failed. The certificate \"{0}\" has expired or isn't valid yet")]
    OutdatedCertificate(String),
    #[error("Authentication failed. The host closed the connection, perhaps after too many keys: set IdentitiesOnly")]
    Expelled,
    #[error("The host's banner isn't UTF-8. Convert it, or let the host offer the cipher aes256-gcm@openssh.com")]
    Banner,
    #[error(
        "The connection was closed before the host had identified itself. After several failed logins, OpenSSH 9.8 and \
         later ban the node's address like this, for up to ten minutes (PerSourcePenalties)"
    )]
    Dropped,
    #[error("The connection was lost during the login")]
    CutOff,
    #[error("No connection within {} seconds", .0.as_secs())]
    TimedOut(Duration),
    #[error("{0}")]
    Ssh(#[from] russh::Error),
    #[error("{0}. For a host that supports only old algorithms, set `ssh.legacy_algorithms`")]
    Algorithms(russh::Error),
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("the agent: {0}")]
    Agent(String),
    #[error("Through its ProxyCommand: {cause}{}{stderr}", if stderr.is_empty() { "" } else { ". The command wrote: " })]
    ProxyCommand { cause: Box<Self>, stderr: String },
    #[error("Jump host {hop}: {cause}")]
    JumpHost { hop: String, cause: Arc<Self> },
    #[error("Jump host {hop} can't reach {host}, port {port}: {reason}")]
    Forwarding { hop: String, host: String, port: u16, reason: String },
}

impl ConnectError {
    /// Returns `true` if the key of the host, or of a jump host, was rejected. Further attempts can't succeed then.
    pub fn is_host_key(&self) -> bool {
        matches!(self.root(), Self::HostKey(_))
    }

    /// Returns `true` if the host has seen a login fail.
    pub fn is_refusal(&self) -> bool {
        matches!(self.root(), Self::HostKey(_) | Self::Refused { .. } | Self::OutdatedCertificate(_) | Self::Expelled)
    }

    /// Returns `true` if no answer has arrived. The fault may then lie in this node's own network.
    pub fn is_silence(&self) -> bool {
        use io::ErrorKind::{HostUnreachable, NetworkDown, NetworkUnreachable, TimedOut};
        match self.root() {
            Self::Io(error) | Self::Ssh(russh::Error::IO(error)) => {
                matches!(error.kind(), HostUnreachable | NetworkDown | NetworkUnreachable | TimedOut)
            }
            other => matches!(other, Self::TimedOut(_) | Self::Ssh(russh::Error::KeepaliveTimeout)),
        }
    }

    /// Returns `true` if the host was reached, and the connection broke off during the login.
    pub fn is_cut_off(&self) -> bool {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
        match self.root() {
            Self::Io(error) | Self::Ssh(russh::Error::IO(error)) => {
                matches!(error.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
            }
            Self::Ssh(error) => {
                matches!(
                    error,
                    russh::Error::Disconnect | russh::Error::HUP | russh::Error::SendError | russh::Error::RecvError
                )
            }
            other => matches!(other, Self::Dropped | Self::CutOff | Self::Expelled),
        }
    }

    pub(super) fn root(&self) -> &Self {
        match self {
            Self::JumpHost { cause, .. } => cause.root(),
            Self::ProxyCommand { cause, .. } => cause.root(),
            other => other,
        }
    }
}

impl From<russh::SendError> for ConnectError {
    fn from(_: russh::SendError) -> Self {
        Self::Ssh(russh::Error::SendError)
    }
}
