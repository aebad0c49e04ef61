//! Credentials for remote hosts: a password, a key, or the node's SSH agent.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use model::Object;
use russh::keys::{PrivateKey, decode_secret_key};

use super::encrypted_pem;
use super::options::{SshOptions, expand_home};
use crate::blocking_read;
use crate::shell::execute::text;

/// Maximum size of a key file. The largest keys take a fifth of this.
const MAX_KEY_BYTES: u64 = 64 * 1024;
const KEY_READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Reason why there is no credential to log in with.
#[derive(Debug, thiserror::Error)]
pub enum CredentialError {
    #[error("There is neither a password nor a private key to log in with")]
    Missing,
    #[error("passphrase should accompany private key material")]
    PassphraseWithoutKey,
    #[error("Private key file {}: {error}", file.display())]
    UnreadableKey { file: PathBuf, error: std::io::Error },
    #[error("Private key file {} is passphrase protected. Supply a passphrase.", file.display())]
    MissingPassphrase { file: PathBuf },
    #[error("Invalid passphrase or invalid/unsupported key type")]
    InvalidPassphraseOrKey,
    #[error("Invalid or unsupported key type")]
    InvalidKey,
    #[error(transparent)]
    Aborted(#[from] tokio::task::JoinError),
}

#[derive(Clone)]
pub enum Credential {
    Password(String),
    Key(Arc<PrivateKey>),
    /// Keys of the agent at this socket.
    Agent(PathBuf),
}

impl std::fmt::Debug for Credential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Password(_) => "Password",
            Self::Key(_) => "Key",
            Self::Agent(_) => "Agent",
        })
    }
}

impl Credential {
    /// Returns the credential in the action's parameters, if they contain one.
    pub async fn from_parameters(parameters: &Object) -> Result<Option<Self>, CredentialError> {
        if let Some(password) = text(parameters, "password") {
            return Ok(Some(Self::Password(password.to_owned())));
        }
        let passphrase = text(parameters, "passphrase");
        let key = match text(parameters, "private_key") {
            Some(key) if is_key_text(key) => decode(key.to_owned(), passphrase.map(str::to_owned)).await?,
            Some(file) => load(&expand_home(file), passphrase).await?,
            None if passphrase.is_some() => return Err(CredentialError::PassphraseWithoutKey),
            None => return Ok(None),
        };
        Ok(Some(Self::Key(key)))
    }

    /// Returns the credential where the parameters contain none: the key file `identity` of the host's ssh
    /// configuration, or else that of the node's settings, or else the agent.
    pub async fn from_settings(identity: Option<&Path>, options: &SshOptions) -> Result<Self, CredentialError> {
        if let Some(file) = identity.or(options.key_file.as_deref()) {
            return Ok(Self::Key(load(file, None).await?));
        }
        let agent = options.agent.clone().map(Self::Agent);
        agent.ok_or(CredentialError::Missing)
    }
}

/// Returns `true` if the parameter `private_key` is a key, and not the path of one.
pub fn is_key_text(value: &str) -> bool {
    value.to_ascii_lowercase().contains("private key-----")
}

async fn load(file: &Path, passphrase: Option<&str>) -> Result<Arc<PrivateKey>, CredentialError> {
    let path = file.to_owned();
    let read =
        blocking_read::run_with_timeout(KEY_READ_TIMEOUT, move || blocking_read::read(&path, MAX_KEY_BYTES)).await;
    let bytes = read.map_err(|error| CredentialError::UnreadableKey { file: file.to_owned(), error })?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    let is_protected = passphrase.is_none() && is_protected(&text);
    match decode(text, passphrase.map(str::to_owned)).await {
        Err(_) if is_protected => Err(CredentialError::MissingPassphrase { file: file.to_owned() }),
        decoded => decoded,
    }
}

fn is_protected(text: &str) -> bool {
    matches!(decode_secret_key(text, None), Err(russh::keys::Error::KeyIsEncrypted)) || text.contains("ENCRYPTED")
}

/// Decodes a private key on a blocking thread, because deriving the encryption key from a passphrase is slow.
async fn decode(text: String, passphrase: Option<String>) -> Result<Arc<PrivateKey>, CredentialError> {
    let decoded = tokio::task::spawn_blocking(move || {
        let invalid =
            if passphrase.is_some() { CredentialError::InvalidPassphraseOrKey } else { CredentialError::InvalidKey };
        let plain = passphrase.as_deref().and_then(|passphrase| encrypted_pem::decrypt(&text, passphrase));
        let key = match plain {
            Some(plain) => decode_secret_key(&plain, None),
            None => decode_secret_key(&text, passphrase.as_deref()),
        };
        key.map(Arc::new).map_err(|_| invalid)
    });
    decoded.await?
}
