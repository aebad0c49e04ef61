//! A cache of values that remain valid until their collection changes.

use std::convert::Infallible;
use std::future::Future;
use std::sync::{Arc, LazyLock};

use budget::json::footprint;
use model::ResourceSnapshot;
use quick_cache::sync::Cache as Entries;
use quick_cache::{UnitWeighter, Weighter};
use store::StoreError;

/// Maximum number of entries.
const MAX_ENTRIES: usize = 20_000;
/// The memory of all snapshots is `limits.node_memory` divided by this.
const SNAPSHOT_MEMORY_DIVISOR: usize = 8;
/// Memory of an entry besides its snapshot's body.
const ENTRY_BYTES: usize = 256;
/// With a higher estimate, the cache would be divided into parts that are too small for the largest snapshots.
const ESTIMATED_SNAPSHOTS: usize = 32;

type Loaded<V> = Result<Option<V>, StoreError>;

/// Values by name. One caller reads a value while others wait for it.
#[derive(Debug)]
pub(super) struct Cache<V, W = UnitWeighter>(LazyLock<Entries<String, Loaded<V>, W>>);

/// This cache is bounded by memory, because the snapshot of an approval may list all hosts.
pub(super) type Snapshots = Cache<Arc<ResourceSnapshot>, ByMemory>;

#[derive(Debug, Clone)]
pub(super) struct ByMemory;

impl Weighter<String, Loaded<Arc<ResourceSnapshot>>> for ByMemory {
    fn weight(&self, _: &String, loaded: &Loaded<Arc<ResourceSnapshot>>) -> u64 {
        let body = if let Ok(Some(snapshot)) = loaded { footprint(&snapshot.body) } else { 0 };
        (ENTRY_BYTES + body) as u64
    }
}

fn snapshot_memory() -> usize {
    budget::limits().node_memory / SNAPSHOT_MEMORY_DIVISOR
}

impl Default for Snapshots {
    fn default() -> Self {
        Self(LazyLock::new(|| Entries::with_weighter(ESTIMATED_SNAPSHOTS, snapshot_memory() as u64, ByMemory)))
    }
}

impl<V: Clone> Default for Cache<V> {
    fn default() -> Self {
        Self(LazyLock::new(|| Entries::new(MAX_ENTRIES)))
    }
}

impl<V: Clone, W: Weighter<String, Loaded<V>> + Clone> Cache<V, W> {
    /// Removes all entries if something has changed. A value that is being read then isn't kept, because it may be older
    /// than the change, and callers that wait for it read it again.
    pub(super) fn clear_if(&self, is_changed: bool) {
        if is_changed {
            self.0.clear();
        }
    }

    pub(super) fn has(&self, key: &str) -> bool {
        matches!(self.0.get(key), Some(Ok(Some(_))))
    }

    pub(super) fn insert(&self, key: &str, value: V) {
        self.0.insert(key.to_owned(), Ok(Some(value)));
    }

    /// Returns the cached value, or what `load` returns. The callers that wait for a value also get an error or `None`,
    /// but neither is kept.
    pub(super) async fn get(&self, key: &str, load: impl Future<Output = Loaded<V>>) -> Loaded<V> {
        let load = async { Ok::<_, Infallible>(load.await) };
        let Ok(loaded) = self.0.get_or_insert_async(key, load).await;
        if !matches!(loaded, Ok(Some(_))) {
            self.0.remove_if(key, |kept| !matches!(kept, Ok(Some(_))));
        }
        loaded
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn one_reads_while_others_wait() {
        let cache = Cache::<u32>::default();
        let (sender, receiver) = oneshot::channel();
        let first = cache.get("a", async { Ok(Some(receiver.await.unwrap())) });
        let second = cache.get("a", async { unreachable!("it is being read") });
        let (first, second, ()) = tokio::join!(first, second, async { sender.send(7).unwrap() });
        assert_eq!((first, second), (Ok(Some(7)), Ok(Some(7))));
        assert!(cache.has("a") && !cache.has("b"));
    }

    #[tokio::test]
    async fn snapshots_are_bounded_by_their_memory() {
        let cache = Snapshots::default();
        let of_size =
            |bytes| Arc::new(ResourceSnapshot { id: model::Id::of_content(b""), body: "x".repeat(bytes).into() });
        let fifth = of_size(snapshot_memory() / 5);
        let names = Vec::from_iter((0..20).map(|number| number.to_string()));
        names.iter().for_each(|name| cache.insert(name, fifth.clone()));
        let kept = names.iter().filter(|name| cache.has(name)).count();
        assert!((1..5).contains(&kept), "{kept} are kept");

        let oversized = of_size(snapshot_memory());
        let read = cache.get("oversized", async { Ok(Some(oversized.clone())) }).await;
        assert!(read.unwrap().is_some_and(|read| Arc::ptr_eq(&read, &oversized)));
        assert!(!cache.has("oversized"));
    }

    #[tokio::test]
    async fn a_value_that_a_change_overtook_is_not_kept() {
        let cache = Cache::<u32>::default();
        let overtaken = cache.get("a", async {
            cache.clear_if(true);
            Ok(Some(1))
        });
        assert_eq!(overtaken.await, Ok(Some(1)));
        assert_eq!(cache.get("a", async { Ok(Some(2)) }).await, Ok(Some(2)));
        assert_eq!(cache.get("a", async { Ok(Some(3)) }).await, Ok(Some(2)));
    }

    /// While the store is unavailable, each read takes until its timeout.
    #[tokio::test]
    async fn those_who_wait_for_a_failed_read_do_not_repeat_it_one_after_the_other() {
        let cache = Cache::<u32>::default();
        for failure in [Ok(None), Err(StoreError::Unavailable("gone".into()))] {
            let reads = AtomicU32::new(0);
            let read = || {
                cache.get("a", async {
                    reads.fetch_add(1, Ordering::Relaxed);
                    tokio::task::yield_now().await;
                    failure.clone()
                })
            };
            let (one, two, three) = tokio::join!(read(), read(), read());
            assert_eq!([&one, &two, &three], [&failure; 3]);
            assert_eq!(reads.load(Ordering::Relaxed), 1);
            assert!(!cache.has("a"));
            assert_eq!(cache.get("a", async { Ok(Some(1)) }).await, Ok(Some(1)), "the failure was kept");
            cache.clear_if(true);
        }
    }
}
