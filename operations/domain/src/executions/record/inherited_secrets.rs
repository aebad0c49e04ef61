//! The secrets that the tasks of a workflow inherit. They are encrypted together with its callback tokens, which no task
//! needs.

use expr::TextCache;
use model::Execution;

use super::secrets::ExecutionSecrets;
use crate::secrets::external_secrets::Placeholder;
use crate::secrets::masking::SecretTexts;
use crate::{Result, Services};

const MAX_CACHED: usize = 128;
/// Maximum total size of the cached ciphertexts, which are larger than what is kept of their content.
const MAX_CACHED_BYTES: usize = 8 << 20;
/// Number of callback tokens below which decrypting them costs little beside a task.
const MIN_CACHED_TOKENS: usize = 8;

#[derive(Clone)]
pub(crate) struct InheritedSecrets {
    pub texts: SecretTexts,
    pub placeholders: Vec<Placeholder>,
}

impl InheritedSecrets {
    pub fn of(services: &Services, workflow: &Execution) -> Result<Self> {
        if let Some(known) = Self::cached(services, workflow) {
            return Ok(known);
        }
        let ExecutionSecrets { texts, placeholders, callback_tokens, .. } = ExecutionSecrets::open(services, workflow)?;
        let inherited = Self { texts, placeholders };
        Ok(match workflow.secrets.as_deref().filter(|_| callback_tokens.len() >= MIN_CACHED_TOKENS) {
            Some(sealed) => services.inherited_secrets.0.get_or_compile(sealed, || inherited),
            None => inherited,
        })
    }

    pub fn cached(services: &Services, workflow: &Execution) -> Option<Self> {
        services.inherited_secrets.0.get(workflow.secrets.as_deref()?)
    }
}

/// Entries are found by their ciphertext, so none can be outdated.
pub(crate) struct InheritedSecretsCache(TextCache<InheritedSecrets>);

impl Default for InheritedSecretsCache {
    fn default() -> Self {
        Self(TextCache::new(MAX_CACHED, MAX_CACHED_BYTES))
    }
}

impl std::fmt::Debug for InheritedSecretsCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("InheritedSecretsCache").finish_non_exhaustive()
    }
}
