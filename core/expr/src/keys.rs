//! Datastore keys that templates and expressions read.

use std::collections::{HashMap, HashSet};
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};

use indexmap::IndexSet;
use model::{Object, Scope, Timestamp};
use parking_lot::Mutex;

/// A datastore key that a template asks for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct KeyRequest {
    pub scope: Scope,
    /// Without the user's prefix.
    pub name: String,
}

/// Answer of a [`KeySource`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyLookup {
    /// The stored value: ciphertext for secrets unless asked to decrypt.
    Value { value: String, secret: bool },
    /// There is no such key.
    Absent,
    /// The user for whom the template is rendered may not read the key; the text says so.
    Refused(String),
    /// Not fetched yet. Rendering then fails.
    Unknown,
}

/// The configuration of a workflow's pack.
#[derive(Debug, Clone, Copy)]
pub enum ConfigLookup<'a> {
    Values(&'a Object),
    /// The reason why it isn't available.
    Refused(&'a str),
    /// Not fetched yet. The evaluation then fails.
    Unknown,
}

/// Reason why a [`KeySource`] doesn't decrypt a secret.
#[derive(Debug, thiserror::Error)]
pub enum DecryptError {
    #[error("no crypto key is configured")]
    NoKey,
    /// The ciphertext is malformed, or belongs to another key. The reason is the cipher's.
    #[error("{reason}")]
    InvalidCiphertext { reason: String },
    #[error("secrets are decrypted on the server only")]
    NotOnServer,
    #[error("only administrators may decrypt a value that the template hasn't read from a secret key")]
    NotViewed,
    #[error("the datastore may have changed since the workflow ran")]
    PastWorkflow,
}

/// Source of datastore values that were fetched before rendering.
pub trait KeySource: Debug + Send + Sync {
    fn get(&self, request: &KeyRequest) -> KeyLookup;
    /// Decrypts a secret for the `decrypt_kv` filter.
    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError>;
    /// Returns the value of `callback_url(signal)`, which is fetched like a key.
    fn callback_url(&self, _signal: &str) -> KeyLookup {
        KeyLookup::Refused("callback_url() only has a value while a workflow runs.".to_owned())
    }
    /// Returns the hosts that a list with selectors stands for, separated by commas. They are fetched like a key.
    fn select_hosts(&self, _list: &str, _is_cleanup: bool) -> KeyLookup {
        KeyLookup::Refused("Hosts can only be selected while a workflow runs.".to_owned())
    }

    /// Returns the value of `config()`, which is fetched like a key.
    fn pack_config(&self) -> ConfigLookup<'_> {
        ConfigLookup::Refused("config() only has a value while a workflow runs.")
    }
    /// Returns `true` if a template fails at a missing key for which it gives no default.
    fn requires_keys(&self) -> bool {
        false
    }
    /// Returns the time of a simulated datastore, which expressions then read instead of the system's clock.
    fn simulated_time(&self) -> Option<Timestamp> {
        None
    }
}

/// Datastore values that were fetched so far. Rendering fails at a key that isn't among them, so the outcome counts only
/// if no key was missing. Otherwise the caller fetches the missing keys and renders again.
#[derive(Debug, Default)]
pub struct FetchedKeys {
    values: HashMap<KeyRequest, KeyLookup>,
    missing: Mutex<IndexSet<KeyRequest>>,
}

impl FetchedKeys {
    pub fn extend(&mut self, values: impl IntoIterator<Item = (KeyRequest, KeyLookup)>) {
        self.values.extend(values);
    }

    /// Returns the keys that were missing since the last call.
    pub fn take_missing(&self) -> Vec<KeyRequest> {
        self.missing.lock().drain(..).collect()
    }
}

impl KeySource for FetchedKeys {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        self.values.get(request).cloned().unwrap_or_else(|| {
            self.missing.lock().insert(request.clone());
            KeyLookup::Unknown
        })
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NotOnServer)
    }
}

/// Decrypts only the secrets that it has returned as values of keys, which the reader may therefore view. A ciphertext
/// from elsewhere, such as the event of a key, may be anybody's.
#[derive(Debug)]
pub struct ViewedSecrets<'a> {
    keys: &'a dyn KeySource,
    viewed: Mutex<HashSet<String>>,
    has_rejected: AtomicBool,
}

impl<'a> ViewedSecrets<'a> {
    pub fn new(keys: &'a dyn KeySource) -> Self {
        Self { keys, viewed: Mutex::default(), has_rejected: AtomicBool::new(false) }
    }

    /// Returns `true` if it was asked to decrypt another ciphertext.
    pub fn has_rejected(&self) -> bool {
        self.has_rejected.load(Ordering::Relaxed)
    }
}

impl KeySource for ViewedSecrets<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        let found = self.keys.get(request);
        if let KeyLookup::Value { value, secret: true } = &found {
            self.viewed.lock().insert(value.clone());
        }
        found
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        if self.viewed.lock().contains(ciphertext) {
            return self.keys.decrypt(ciphertext);
        }
        self.has_rejected.store(true, Ordering::Relaxed);
        Err(DecryptError::NotViewed)
    }
}

/// Another source, for the templates of one pack.
#[derive(Debug, Clone, Copy)]
pub struct PackKeys<'a> {
    pub keys: &'a dyn KeySource,
    /// See [`KeySource::requires_keys`].
    pub are_required: bool,
}

impl KeySource for PackKeys<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        self.keys.get(request)
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        self.keys.decrypt(ciphertext)
    }

    fn requires_keys(&self) -> bool {
        self.are_required
    }
}

#[derive(Debug, Clone, Copy, Default)]
pub struct EmptyKeySource;

impl KeySource for EmptyKeySource {
    fn get(&self, _: &KeyRequest) -> KeyLookup {
        KeyLookup::Absent
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}
