//! Encryption of secrets with the datastore's key, which can be changed while nodes run.
//!
//! A key file is StackStorm's, with two more fields while the key is being changed: `next` is a key that all nodes have
//! to know before one of them uses it, and `former` is the key with which older secrets are still encrypted.

mod symmetric_key;
mod workflow_key;

use std::sync::Arc;

use expr::DecryptError;
use parking_lot::RwLock;
use serde_json::Value;
use sha2::{Digest, Sha256};

use symmetric_key::SymmetricKey;
pub use workflow_key::WorkflowKey;

/// The key file or a ciphertext is invalid. The message never contains the key or the plaintext.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct CryptoError(pub String);

impl From<CryptoError> for DecryptError {
    fn from(error: CryptoError) -> Self {
        Self::InvalidCiphertext { reason: error.0 }
    }
}

fn error(text: &str) -> CryptoError {
    CryptoError(text.to_owned())
}

/// Encrypts with the current key, and decrypts with every key in the key file.
pub struct Crypto {
    keys: RwLock<Arc<Keys>>,
}

struct Keys {
    file: KeyFile,
    current: SymmetricKey,
    /// The next and the former key, if there are any.
    others: Vec<SymmetricKey>,
}

impl std::fmt::Debug for Crypto {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Crypto")
    }
}

impl Crypto {
    pub fn from_key_file(text: &str) -> Result<Self, CryptoError> {
        Ok(Self { keys: RwLock::new(Arc::new(Keys::read(text)?)) })
    }

    /// Generates a 256-bit key; returns the JSON of a key file.
    pub fn generate_key_file() -> String {
        SymmetricKey::generate().to_string()
    }

    /// Uses another key file from now on.
    pub fn replace(&self, text: &str) -> Result<(), CryptoError> {
        *self.keys.write() = Arc::new(Keys::read(text)?);
        Ok(())
    }

    /// Returns a copy that encrypts in the same way, and also decrypts what `other` does.
    pub fn also_decrypting(&self, other: &Self) -> Result<Self, CryptoError> {
        let (mut keys, other) = (Keys::read(self.key_file().text())?, Keys::read(other.key_file().text())?);
        keys.others.extend(other.others.into_iter().chain([other.current]));
        Ok(Self { keys: RwLock::new(Arc::new(keys)) })
    }

    pub fn key_file(&self) -> KeyFile {
        self.keys().file.clone()
    }

    fn keys(&self) -> Arc<Keys> {
        self.keys.read().clone()
    }

    /// Encrypts a text with the current key. Returns upper-case hex digits.
    pub fn encrypt(&self, plaintext: &str) -> Result<String, CryptoError> {
        self.keys().current.encrypt(plaintext)
    }

    /// Verifies the signature, then decrypts.
    pub fn decrypt(&self, ciphertext: &str) -> Result<String, CryptoError> {
        let keys = self.keys();
        keys.current.decrypt(ciphertext).or_else(|error| {
            let found = keys.others.iter().find_map(|key| key.decrypt(ciphertext).ok());
            found.ok_or(error)
        })
    }

    /// Returns `true` if a text was encrypted with the current key.
    pub fn is_current(&self, ciphertext: &str) -> bool {
        self.keys().current.decrypt(ciphertext).is_ok()
    }

    /// Returns the key for the state of workflows that derives from the current key.
    pub fn workflow_key(&self) -> WorkflowKey {
        WorkflowKey::derive(&self.keys().current)
    }

    /// Like [`Self::workflow_key`], for the next and the former key.
    pub fn other_workflow_keys(&self) -> Vec<WorkflowKey> {
        self.keys().others.iter().map(WorkflowKey::derive).collect()
    }
}

impl Keys {
    fn read(text: &str) -> Result<Self, CryptoError> {
        let file: Value = serde_json::from_str(text).map_err(|_| error("the key file is not JSON"))?;
        let others = ["next", "former"].into_iter().filter_map(|name| file.get(name));
        Ok(Self {
            current: SymmetricKey::from_json(&file)?,
            others: others.map(SymmetricKey::from_json).collect::<Result<_, _>>()?,
            file: KeyFile { text: text.to_owned(), json: file },
        })
    }
}

/// Content of a key file, and the steps by which its key is changed.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyFile {
    text: String,
    json: Value,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyStage {
    /// There is one key.
    Settled,
    /// The next key is being made known to all nodes.
    Announced,
    /// The next key has become the current one; secrets are being encrypted again.
    Replacing,
}

impl KeyFile {
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns a hash by which nodes tell which key file they use.
    pub fn fingerprint(&self) -> String {
        hex::encode(Sha256::digest(&self.text))
    }

    pub fn stage(&self) -> KeyStage {
        match (self.json.get("next"), self.json.get("former")) {
            (Some(_), _) => KeyStage::Announced,
            (None, Some(_)) => KeyStage::Replacing,
            (None, None) => KeyStage::Settled,
        }
    }

    /// Returns the key file of the next stage. A settled one gets a new key.
    pub fn next(&self) -> String {
        let mut file = self.json.clone();
        match self.stage() {
            KeyStage::Settled => file["next"] = SymmetricKey::generate(),
            KeyStage::Announced => {
                let mut next = file["next"].take();
                if let Value::Object(former) = &mut file {
                    former.remove("next");
                    former.remove("former");
                }
                next["former"] = file;
                file = next;
            }
            KeyStage::Replacing => {
                if let Value::Object(file) = &mut file {
                    file.remove("former");
                }
            }
        }
        file.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_stay_readable_until_the_former_key_is_dropped() {
        let crypto = Crypto::from_key_file(&Crypto::generate_key_file()).unwrap();
        let old = crypto.encrypt("hunter2").unwrap();
        // A node that hasn't heard of the switch yet.
        let late = Crypto::from_key_file(crypto.key_file().text()).unwrap();
        let advance = |expected: KeyStage| {
            crypto.replace(&crypto.key_file().next()).unwrap();
            assert_eq!(crypto.key_file().stage(), expected);
        };
        advance(KeyStage::Announced);
        late.replace(crypto.key_file().text()).unwrap();
        assert!(crypto.is_current(&old));
        advance(KeyStage::Replacing);
        assert!(!crypto.is_current(&old));
        assert_eq!(crypto.decrypt(&old).unwrap(), "hunter2");
        let new = crypto.encrypt("hunter2").unwrap();
        assert_eq!(late.decrypt(&new).unwrap(), "hunter2");
        advance(KeyStage::Settled);
        assert_eq!(crypto.decrypt(&new).unwrap(), "hunter2");
        assert!(crypto.decrypt(&old).is_err());
    }
}
