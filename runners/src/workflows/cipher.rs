//! Gives the state of workflows its [keys](workflow_keys).

use std::sync::Arc;

use async_trait::async_trait;
use domain::secrets::crypto::WorkflowKey;
use domain::secrets::workflow_keys;
use domain::{Feature, Services};
use parking_lot::Mutex;
use workflow_state::encrypted::Cipher;
use workflow_state::{Result, StateError};

#[derive(Debug)]
pub struct StateCipher {
    services: Arc<Services>,
    former_keys: Mutex<Arc<[WorkflowKey]>>,
}

impl StateCipher {
    pub fn new(services: Arc<Services>) -> Self {
        Self { services, former_keys: Mutex::default() }
    }
}

#[async_trait]
impl Cipher for StateCipher {
    fn is_usable(&self) -> bool {
        self.services.crypto.is_some() && self.services.supports(Feature::ENCRYPTED_WORKFLOWS)
    }

    fn encrypt(&self, plaintext: &[u8]) -> Result<String> {
        let missing = || StateError::Misuse("a workflow's state is encrypted, and this node has no key".to_owned());
        let key = self.services.crypto.as_ref().ok_or_else(missing)?.workflow_key();
        key.encrypt(plaintext).map_err(|error| StateError::Misuse(error.to_string()))
    }

    fn decrypt(&self, ciphertext: &[u8]) -> Option<Vec<u8>> {
        let crypto = self.services.crypto.as_ref()?;
        crypto.workflow_key().decrypt(ciphertext).or_else(|| {
            let former = self.former_keys.lock().clone();
            crypto.other_workflow_keys().iter().chain(&*former).find_map(|key| key.decrypt(ciphertext))
        })
    }

    async fn load_former_keys(&self) -> Result<()> {
        let keys = workflow_keys::former(&self.services).await;
        let keys = keys.map_err(|error| StateError::Unavailable(format!("its keys can't be read: {error}")))?;
        *self.former_keys.lock() = keys.into();
        Ok(())
    }
}
