//! A cache whose values expire after a time, and can all be invalidated before.

use std::hash::Hash;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use quick_cache::sync::Cache;

/// Values that are used for at most a TTL, with the time at which each was looked up.
#[derive(Debug)]
pub struct TtlCache<K, V> {
    ttl: Duration,
    generation: AtomicU64,
    known: Cache<(u64, K), (Instant, V)>,
}

impl<K: Eq + Hash, V: Clone> TtlCache<K, V> {
    pub fn new(max_entries: usize, ttl: Duration) -> Self {
        Self { ttl, generation: AtomicU64::new(0), known: Cache::new(max_entries) }
    }

    /// Returns the cached value, or the one that `load` reads. Errors aren't cached.
    pub async fn get_or_load<E>(&self, key: K, load: impl Future<Output = Result<V, E>>) -> Result<V, E> {
        // Read before the value, so that a value which a change overtook isn't found afterwards.
        let key = (self.generation.load(Ordering::SeqCst), key);
        let now = Instant::now();
        if let Some((since, value)) = self.known.get(&key)
            && now.duration_since(since) < self.ttl
        {
            return Ok(value);
        }
        let value = load.await?;
        self.known.insert(key, (now, value.clone()));
        Ok(value)
    }

    /// Drops all values. Called after a change of what they were read from.
    pub fn invalidate(&self) {
        self.generation.fetch_add(1, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn get(cache: &TtlCache<&str, u32>, loaded: Result<u32, ()>) -> Result<u32, ()> {
        cache.get_or_load("a", async { loaded }).await
    }

    #[tokio::test]
    async fn value_is_kept_until_it_is_invalidated_or_expires() {
        let cache = TtlCache::new(8, Duration::from_secs(60));
        assert_eq!(get(&cache, Err(())).await, Err(()));
        assert_eq!((get(&cache, Ok(1)).await, get(&cache, Ok(2)).await), (Ok(1), Ok(1)));
        cache.invalidate();
        assert_eq!((get(&cache, Ok(3)).await, get(&cache, Err(())).await), (Ok(3), Ok(3)));
        let expired = TtlCache::new(8, Duration::ZERO);
        assert_eq!((get(&expired, Ok(1)).await, get(&expired, Ok(2)).await), (Ok(1), Ok(2)));
    }

    #[tokio::test]
    async fn value_that_a_change_overtook_is_not_cached() {
        let cache = TtlCache::new(8, Duration::from_secs(60));
        let overtaken = cache.get_or_load("a", async {
            cache.invalidate();
            Ok::<_, ()>(1)
        });
        assert_eq!(overtaken.await, Ok(1));
        assert_eq!(get(&cache, Ok(2)).await, Ok(2));
    }
}
