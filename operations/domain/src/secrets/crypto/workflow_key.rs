//! The key for the state of workflows. It is derived from the datastore's key, but doesn't reveal that key. It can
//! therefore stay in use after the datastore's key is replaced.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD as BASE64;
use model::Id;

use super::CryptoError;
use super::symmetric_key::SymmetricKey;

pub struct WorkflowKey([u8; 64]);

impl std::fmt::Debug for WorkflowKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("WorkflowKey")
    }
}

impl WorkflowKey {
    pub(super) fn derive(datastore_key: &SymmetricKey) -> Self {
        Self(datastore_key.derive_bytes("workflow state"))
    }

    pub(crate) fn from_text(text: &str) -> Option<Self> {
        BASE64.decode(text).ok()?.try_into().ok().map(Self)
    }

    pub(crate) fn to_text(&self) -> String {
        BASE64.encode(self.0)
    }

    pub(crate) fn id(&self) -> Id {
        Id::of_content(&self.0)
    }

    /// Returns the ciphertext in Base64.
    pub fn encrypt(&self, plaintext: &[u8]) -> Result<String, CryptoError> {
        Ok(BASE64.encode(SymmetricKey::from_bytes(&self.0).encrypt_bytes(plaintext, rand::random())?))
    }

    /// Returns `None` unless this key has encrypted the text.
    pub fn decrypt(&self, ciphertext: &[u8]) -> Option<Vec<u8>> {
        SymmetricKey::from_bytes(&self.0).decrypt_bytes(&BASE64.decode(ciphertext).ok()?).ok()
    }
}
