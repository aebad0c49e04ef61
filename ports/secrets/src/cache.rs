//! The cache in front of a source. Concurrent readers of a path share one request.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::Cache;
use tokio::time::{Instant, timeout};

use crate::{ResolverOptions, SecretDocument, SecretPath, SecretSource, SourceError};

const MAX_CACHED_PATHS: usize = 1024;
const ERROR_TTL: Duration = Duration::from_secs(1);

type ReadOutcome = Result<Arc<SecretDocument>, SourceError>;

#[derive(Debug)]
pub(crate) struct CachedSource {
    pub source: Arc<dyn SecretSource>,
    options: ResolverOptions,
    entries: Cache<SecretPath, Arc<Entry>>,
}

#[derive(Debug, Default)]
struct Entry {
    /// The last outcome, and when it expires.
    last: parking_lot::Mutex<Option<(ReadOutcome, Instant)>>,
    /// The last content, and when it expires. An outage keeps it, and any other error removes it.
    last_good: parking_lot::Mutex<Option<(Arc<SecretDocument>, Instant)>>,
    /// Held during a request.
    request: tokio::sync::Mutex<()>,
}

impl CachedSource {
    pub fn new(source: Arc<dyn SecretSource>, options: ResolverOptions) -> Self {
        Self { source, options, entries: Cache::new(MAX_CACHED_PATHS) }
    }

    pub async fn read(&self, path: &SecretPath) -> ReadOutcome {
        let asked_at = Instant::now();
        let Ok(entry) = self.entries.get_or_insert_with(path, || Ok::<_, Infallible>(Arc::default()));
        let last = || entry.last.lock().clone();
        let _request = match (entry.request.try_lock(), last()) {
            (Ok(request), _) => request,
            // During an outage, only one reader waits for the next timeout.
            (Err(_), Some((Err(error), _))) if error.is_transient() => return Err(error),
            (Err(_), _) => entry.request.lock().await,
        };
        let previous_error = match last() {
            Some((outcome, expires_at)) if asked_at < expires_at => return outcome,
            last => last.and_then(|(outcome, _)| outcome.err()),
        };
        let outcome = self.read_source(path).await;
        match &outcome {
            Err(error) if previous_error.as_ref() != Some(error) => {
                tracing::warn!(path = path.as_str(), %error, "can't read an external secret");
            }
            Ok(_) if previous_error.is_some() => {
                tracing::info!(path = path.as_str(), "the external secret is readable again");
            }
            _ => {}
        }
        let ttl = if outcome.is_ok() { self.options.cache_ttl } else { self.options.cache_ttl.min(ERROR_TTL) };
        let expires_at = Instant::now() + ttl;
        if !outcome.as_ref().is_err_and(SourceError::is_transient) {
            *entry.last_good.lock() = outcome.clone().ok().map(|document| (document, expires_at));
        }
        *entry.last.lock() = Some((outcome.clone(), expires_at));
        outcome
    }

    /// Returns the last content of a path, unless it expired at least `max_stale` ago.
    pub fn last_good(&self, path: &SecretPath, max_stale: Duration) -> Option<Arc<SecretDocument>> {
        let (document, expires_at) = self.entries.get(path)?.last_good.lock().clone()?;
        (expires_at.elapsed() < max_stale).then_some(document)
    }

    /// Reads a path without using or changing the cache.
    pub async fn read_source(&self, path: &SecretPath) -> ReadOutcome {
        self.with_deadline(self.source.read(path)).await.map(Arc::new)
    }

    pub async fn probe(&self) -> Result<(), SourceError> {
        self.with_deadline(self.source.probe()).await
    }

    async fn with_deadline<T>(&self, request: impl Future<Output = Result<T, SourceError>>) -> Result<T, SourceError> {
        let limit = self.options.timeout;
        let outcome = timeout(limit, request).await;
        outcome.unwrap_or_else(|_| Err(SourceError::Unavailable(format!("no response within {limit:?}"))))
    }
}
