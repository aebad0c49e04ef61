//! Resolution of references on behalf of packs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::cache::CachedSource;
use crate::{AllowList, SecretReference, SecretSource, SourceError, SourceKind};

const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
/// Number of times that a prefetched secret is read within `max_stale`.
const PREFETCHES: u32 = 12;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ResolverOptions {
    pub cache_ttl: Duration,
    /// Timeout of one read, including a login.
    pub timeout: Duration,
    /// Longest time that an execution waits for an unavailable source.
    pub max_wait: Duration,
    /// Longest time after `cache_ttl` for which a value verifies webhooks while its source is unavailable.
    pub max_stale: Duration,
}

impl Default for ResolverOptions {
    fn default() -> Self {
        Self {
            cache_ttl: Duration::from_secs(30),
            timeout: Duration::from_secs(5),
            max_wait: Duration::from_secs(600),
            max_stale: Duration::from_secs(3600),
        }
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

    /// Like [`resolve`](Self::resolve), but returns the last value for up to `max_stale` while the source is unavailable.
    pub async fn resolve_or_stale(&self, pack: &str, reference: &SecretReference) -> Result<String, ResolveError> {
        let read = async {
            let source = self.source(pack, reference)?;
            let document = match source.read(&reference.path).await {
                Err(error) if error.is_transient() => {
                    source.last_good(&reference.path, self.options.max_stale).ok_or(error)
                }
                read => read,
            };
            document?.select(reference.key.as_deref())
        };
        read.await.map_err(|cause| ResolveError { reference: reference.clone(), cause })
    }

    /// Reads a secret unless that was done recently, so that an outage finds a value with most of `max_stale` left.
    pub async fn prefetch(&self, pack: &str, reference: &SecretReference) {
        if let Ok(source) = self.source(pack, reference)
            && !self.options.max_stale.is_zero()
            && source.last_good(&reference.path, self.options.max_stale / PREFETCHES).is_none()
        {
            // The cache logs errors.
            drop(source.read(&reference.path).await);
        }
    }

    /// Checks that a reference can be resolved now, without the cache.
    pub async fn check(&self, pack: &str, reference: &SecretReference) -> Result<(), SourceError> {
        self.source(pack, reference)?.read_source(&reference.path).await?.select(reference.key.as_deref()).map(drop)
    }

    /// Logs in to the sources, keeps their credentials valid, and reports whether each is available. Never returns.
    pub async fn keep_alive(&self, report: impl Fn(SourceKind, bool)) {
        let (mut probe_at, mut errors) = (Instant::now(), BTreeMap::new());
        loop {
            if probe_at <= Instant::now() {
                for (&source, cached) in &self.sources {
                    let error = cached.probe().await.err();
                    report(source, error.is_none());
                    match (errors.insert(source, error.clone()).flatten(), error) {
                        (previous, Some(error)) if previous.as_ref() != Some(&error) => {
                            tracing::warn!(%source, %error, "a source of secrets is unavailable");
                        }
                        (Some(_), None) => tracing::info!(%source, "the source of secrets is available again"),
                        _ => {}
                    }
                }
                probe_at = Instant::now() + PROBE_INTERVAL;
            }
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
