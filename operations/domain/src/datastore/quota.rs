//! Limit on the bytes that a user keeps in the datastore.
//!
//! Counting reads all of the user's pairs, so a node adds what it writes to its last count. It counts again before it
//! rejects a write, and after it has added a share of the limit. On a cluster, a user can exceed the limit by that share
//! for each node.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use model::{KeyValue, Resource, Scope};
use quick_cache::sync::Cache;
use store::{Condition, Order, Query, StoreExt};
use tokio::sync::Mutex;

use crate::{DomainError, Result, Services};

/// Bytes that a pair takes besides its texts, which also limit the number of pairs.
const PAIR_OVERHEAD_BYTES: u64 = 256;
/// A node counts again after it has added the limit divided by this.
const SHARES: u64 = 16;
const MAX_CACHED_USERS: usize = 10_000;
/// Number of pairs that are read at a time.
const PAGE_SIZE: usize = 100;

/// Use of the datastore by user, as far as this node knows it.
#[derive(Debug)]
pub(crate) struct DatastoreUsage(Cache<String, Arc<UserUsage>>);

impl Default for DatastoreUsage {
    fn default() -> Self {
        Self(Cache::new(MAX_CACHED_USERS))
    }
}

#[derive(Debug, Default)]
struct UserUsage {
    count: Mutex<Count>,
    /// Bytes of writes that were admitted and may not be stored yet.
    pending: AtomicU64,
}

#[derive(Debug, Default)]
struct Count {
    /// Start of the last count.
    begun: Option<Instant>,
    stored: u64,
    /// Bytes that were admitted and that the last count may not include.
    added: u64,
}

/// Bytes that are set aside for a write until this is dropped.
#[derive(Debug)]
pub(crate) struct Reservation {
    usage: Arc<UserUsage>,
    bytes: u64,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.usage.pending.fetch_sub(self.bytes, Ordering::SeqCst);
    }
}

fn size_of(pair: &KeyValue) -> u64 {
    let texts = pair.name.len() + pair.value.len() + pair.description.as_ref().map_or(0, String::len);
    PAIR_OVERHEAD_BYTES + texts as u64
}

/// Sets aside what `pair` takes more than `old`, or fails if the user has no room for that. Pairs of the system scope and
/// those that don't grow need nothing.
pub(crate) async fn reserve(
    services: &Services,
    user: &str,
    old: Option<&KeyValue>,
    pair: &KeyValue,
) -> Result<Option<Reservation>> {
    let bytes = size_of(pair).saturating_sub(old.map_or(0, size_of));
    if pair.scope != Scope::User || bytes == 0 {
        return Ok(None);
    }
    let (limit, asked) = (services.settings.max_user_datastore_size, Instant::now());
    let usage = services.catalog.datastore_usage.0.get_or_insert_with(user, || Ok::<_, DomainError>(Arc::default()))?;
    let mut count = usage.count.lock().await;
    let is_doubtful = count.added + bytes > (limit / SHARES).min(limit.saturating_sub(count.stored));
    // Writes that have waited for a count share it.
    if count.begun.is_none_or(|begun| is_doubtful && begun <= asked) {
        let (begun, added) = (Some(Instant::now()), usage.pending.load(Ordering::SeqCst));
        *count = Count { begun, stored: stored_bytes(services, user, limit).await?, added };
    }
    if count.stored + count.added + bytes > limit {
        return Err(DomainError::Invalid(format!(
            "The keys of user \"{user}\" would exceed keyvalue.max_user_size = {limit} bytes: delete some first."
        )));
    }
    count.added += bytes;
    usage.pending.fetch_add(bytes, Ordering::SeqCst);
    Ok(Some(Reservation { usage: usage.clone(), bytes }))
}

/// Returns the size of a user's pairs that haven't expired. Stops counting above `limit`.
async fn stored_bytes(services: &Services, user: &str, limit: u64) -> Result<u64> {
    let live = Query::eq("scope", Scope::User.as_str())
        .and(Condition::Prefix("name", KeyValue::stored_name(Scope::User, user, "")))
        .and(Condition::NotLt("expire_timestamp", (services.now().as_micros() + 1).into()))
        .order(Order::Asc("name"))
        .limit(limit / PAIR_OVERHEAD_BYTES + 1);
    let mut bytes = 0;
    for ids in services.store.ids(KeyValue::COLLECTION, &live).await?.chunks(PAGE_SIZE) {
        let pairs = services.store.find_all::<KeyValue>(&Query::filter(Condition::IdIn(ids.to_vec()))).await?;
        bytes += pairs.iter().map(|pair| size_of(pair)).sum::<u64>();
        if bytes > limit {
            break;
        }
    }
    Ok(bytes)
}
