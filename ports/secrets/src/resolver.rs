//! Resolution of references on behalf of packs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::cache::CachedSource;
use crate::{AllowList, SecretReference, SecretSource, SourceError, SourceKind};

const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResolverOptions {
    pub cache_ttl: Duration,
    /// Timeout of one read, including a login.
    pub timeout: Duration,
    /// Longest time that an execution waits for an unavailable source.
    pub max_wait: Duration,
}

impl Default for ResolverOptions {
    fn default() -> Self {
        Self { cache_ttl: Duration::from_secs(30), timeout: Duration::from_secs(5), max_wait: Duration::from_secs(600) }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("Can't read the secret {reference}: {cause}.")]
pub struct ResolveError {
    pub reference: SecretReference,
    pub cause: SourceError,
}

/// The sources of a node. The default has none, and rejects every reference.
#[derive(Debug, Default)]
pub struct SecretResolver {
    options: ResolverOptions,
    allowed: AllowList,
    sources: BTreeMap<SourceKind, CachedSource>,
}

impl SecretResolver {
    pub fn new(options: ResolverOptions, allowed: AllowList) -> Self {
        Self { options, allowed, sources: BTreeMap::new() }
    }

    #[must_use]
    pub fn with_source(mut self, kind: SourceKind, source: Arc<dyn SecretSource>) -> Self {
        self.sources.insert(kind, CachedSource::new(source, self.options));
        self
    }

    pub const fn options(&self) -> ResolverOptions {
        self.options
    }

    pub fn has_sources(&self) -> bool {
        !self.sources.is_empty()
    }

    /// Returns the value of a reference that a pack contains.
    pub async fn resolve(&self, pack: &str, reference: &SecretReference) -> Result<String, ResolveError> {
        let read =
            async { self.source(pack, reference)?.read(&reference.path).await?.select(reference.key.as_deref()) };
        read.await.map_err(|cause| ResolveError { reference: reference.clone(), cause })
    }

    /// Checks that a reference can be resolved now, without the cache.
    pub async fn check(&self, pack: &str, reference: &SecretReference) -> Result<(), SourceError> {
        self.source(pack, reference)?.read_source(&reference.path).await?.select(reference.key.as_deref()).map(drop)
    }

    /// Keeps the credentials of the sources valid. Never returns.
    pub async fn keep_alive(&self) {
        loop {
            for cached in self.sources.values() {
                cached.source.keep_alive().await;
            }
            tokio::time::sleep(KEEP_ALIVE_INTERVAL).await;
        }
    }

    fn source(&self, pack: &str, reference: &SecretReference) -> Result<&CachedSource, SourceError> {
        let Some(source) = self.sources.get(&reference.source) else {
            let section = reference.source.section();
            return Err(SourceError::Invalid(format!("the node's configuration has no [{section}]")));
        };
        if !self.allowed.allows(pack, reference) {
            return Err(SourceError::Forbidden(format!("[secrets.allow] doesn't list this path for pack \"{pack}\"")));
        }
        Ok(source)
    }
}
