//! Credentials for remote hosts: a password, or keys and certificates from files and the node's SSH agent.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use model::Object;
use russh::keys::ssh_key::public::KeyData;
use russh::keys::{Certificate, PrivateKey, PublicKey, decode_secret_key};

use super::encrypted_pem;
use crate::blocking_read;
use crate::remote::options::expand_home;
use crate::shell::execute::text;

/// Maximum size of a key file. The largest keys take a fifth of this.
const MAX_KEY_BYTES: u64 = 64 * 1024;
const KEY_READ_TIMEOUT: Duration = Duration::from_secs(10);
const CERTIFICATE_SUFFIX: &str = "-cert.pub";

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

#[derive(Clone, PartialEq)]
pub enum Credential {
    Password(String),
    Keys(Arc<Keys>),
}

#[derive(Default, PartialEq)]
pub struct Keys {
    pub private: Vec<Arc<PrivateKey>>,
    /// Certificates of the private keys or of the agent's keys.
    pub certificates: Vec<Certificate>,
    pub agent: Option<Agent>,
}

#[derive(Clone, PartialEq)]
pub struct Agent {
    pub socket: PathBuf,
    /// Public keys of the configured identities.
    pub named: Vec<KeyData>,
    /// The agent's other keys aren't offered.
    pub is_limited: bool,
}

/// The node's files and agent that apply to a host.
#[derive(PartialEq, Eq, Hash)]
pub struct KeySources {
    pub identities: Vec<PathBuf>,
    pub certificates: Vec<PathBuf>,
    pub agent: Option<PathBuf>,
    pub identities_only: bool,
}

/// Reads keys once for all hosts of an execution.
#[derive(Default)]
pub struct KeyFiles {
    loaded: tokio::sync::Mutex<HashMap<KeySources, Result<Credential, Arc<CredentialError>>>>,
}

impl std::fmt::Debug for Credential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Password(_) => "Password",
            Self::Keys(_) => "Keys",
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
        let (key, certificates) = match text(parameters, "private_key") {
            Some(text) if model::secrets::is_private_key(text) => {
                let certificates = text.lines().filter_map(|line| line.trim().parse().ok()).collect();
                (decode(text.to_owned(), passphrase.map(str::to_owned)).await?, certificates)
            }
            Some(file) => {
                let file = expand_home(file);
                (load(&file, passphrase).await?, Vec::from_iter(read_public(&file, CERTIFICATE_SUFFIX).await))
            }
            None if passphrase.is_some() => return Err(CredentialError::PassphraseWithoutKey),
            None => return Ok(None),
        };
        Ok(Some(Self::Keys(Arc::new(Keys { private: vec![key], certificates, agent: None }))))
    }

    /// Returns a credential that tries the keys of `first` before these.
    pub fn preceded_by(&self, first: Option<Self>) -> Self {
        let (Some(Self::Keys(first)), Self::Keys(then)) = (first, self) else { return self.clone() };
        Self::Keys(Arc::new(Keys {
            private: union(&first.private, &then.private),
            certificates: union(&first.certificates, &then.certificates),
            agent: first.agent.clone().or_else(|| then.agent.clone()),
        }))
    }
}

fn union<T: Clone + PartialEq>(first: &[T], then: &[T]) -> Vec<T> {
    first.iter().chain(then.iter().filter(|item| !first.contains(item))).cloned().collect()
}

impl KeyFiles {
    pub async fn credential(&self, sources: KeySources) -> Result<Credential, Arc<CredentialError>> {
        let mut loaded = self.loaded.lock().await;
        if let Some(known) = loaded.get(&sources) {
            return known.clone();
        }
        let credential = sources.load().await.map(|keys| Credential::Keys(Arc::new(keys))).map_err(Arc::new);
        loaded.insert(sources, credential.clone());
        credential
    }
}

impl KeySources {
    /// Skips files that can't be used, as OpenSSH does. If that leaves nothing to log in with, the first error counts.
    async fn load(&self) -> Result<Keys, CredentialError> {
        let (mut keys, mut named, mut first_error) = (Keys::default(), Vec::new(), None);
        for file in &self.certificates {
            keys.certificates.extend(read_public::<Certificate>(file, "").await);
        }
        for file in &self.identities {
            keys.certificates.extend(read_public::<Certificate>(file, CERTIFICATE_SUFFIX).await);
            match load(file, None).await {
                Ok(key) => {
                    named.push(key.public_key().key_data().clone());
                    keys.private.push(key);
                }
                // The agent may hold a key that is encrypted here, or of which there is only the public part.
                Err(error) => {
                    first_error.get_or_insert(error);
                    for suffix in ["", ".pub"] {
                        named.extend(read_public::<PublicKey>(file, suffix).await.map(KeyData::from));
                    }
                }
            }
        }
        let socket = self.agent.clone().filter(|_| !self.identities_only || !named.is_empty());
        keys.agent = socket.map(|socket| Agent { socket, named, is_limited: self.identities_only });
        if keys.private.is_empty() && keys.agent.is_none() {
            return Err(first_error.unwrap_or(CredentialError::Missing));
        }
        Ok(keys)
    }
}

/// Reads a public key or a certificate, if the file with this suffix has one.
async fn read_public<T: std::str::FromStr>(file: &Path, suffix: &str) -> Option<T> {
    let mut path = file.as_os_str().to_owned();
    path.push(suffix);
    read(path.into()).await.ok()?.trim().parse().ok()
}

async fn read(file: PathBuf) -> std::io::Result<String> {
    let bytes = blocking_read::run_with_timeout(KEY_READ_TIMEOUT, move || blocking_read::read(&file, MAX_KEY_BYTES));
    Ok(String::from_utf8_lossy(&bytes.await?).into_owned())
}

async fn load(file: &Path, passphrase: Option<&str>) -> Result<Arc<PrivateKey>, CredentialError> {
    let unreadable = |error| CredentialError::UnreadableKey { file: file.to_owned(), error };
    let text = read(file.to_owned()).await.map_err(unreadable)?;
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
