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
        *entry.last.lock() = Some((outcome.clone(), Instant::now() + ttl));
        outcome
    }

    /// Reads a path without using or changing the cache.
    pub async fn read_source(&self, path: &SecretPath) -> ReadOutcome {
        let limit = self.options.timeout;
        match timeout(limit, self.source.read(path)).await {
            Ok(read) => read.map(Arc::new),
            Err(_) => Err(SourceError::Unavailable(format!("no response within {limit:?}"))),
        }
    }
}
