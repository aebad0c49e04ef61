//! The store, which implements the port with the other modules.

use std::collections::HashMap;
use std::fmt;
use std::time::Duration;

use async_trait::async_trait;
use futures::TryStreamExt;
use model::cluster::members::MemberSet;
use model::{Backoff, Collection, Id, Key};
use mongodb::bson::{Document as Fields, doc};
use mongodb::{Client, Database};
use store::{Batch, Document, Fence, Format, Histogram, Query, Result, StepCount, Store, StoreError, WriteOutcome};
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::commit::{Committer, FENCES, LastCheck, idle_transactions};
use crate::documents::{document, revision_of, stored_id};
use crate::error::{OpenError, OperationError, classify, unavailable};
use crate::options::{MongoOptions, invalid_uri, majority};
use crate::reads::Reader;
use crate::round_trip::RoundTrip;
use crate::sharding::{self, Topology};
use crate::{blobs, queries, schema};

/// Timeout for creating collections and indexes. An index of a large collection takes minutes, and a build that is
/// interrupted starts over. A lost connection ends the wait earlier.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(3 * 3600);
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_millis(900);
/// First and longest delay before an operation is retried.
const INITIAL_BACKOFF: Duration = Duration::from_millis(5);
const MAX_BACKOFF: Duration = Duration::from_millis(250);

/// State that the modules of an open store share.
#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) client: Client,
    pub(crate) database: Database,
    pub(crate) prefix: String,
    pub(crate) deadline: Duration,
    pub(crate) last_check: LastCheck,
    pub(crate) round_trip: RoundTrip,
    pub(crate) topology: Topology,
    history: Vec<&'static Collection>,
    known: HashMap<&'static str, &'static Collection>,
}

/// Store on a MongoDB replica set or sharded cluster; see the [crate].
pub struct MongoStore {
    pub(crate) inner: std::sync::Arc<Inner>,
    committer: Committer,
    reader: std::sync::Arc<Reader>,
    /// Deletes chunks of interrupted uploads.
    cleanup: AbortOnDropHandle<()>,
}

impl fmt::Debug for MongoStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Inner { database, prefix, .. } = &*self.inner;
        f.debug_struct("MongoStore").field("database", &database.name()).field("prefix", prefix).finish_non_exhaustive()
    }
}

/// Deadline and backoff of an operation that is retried after transient errors.
pub(crate) struct RetryLoop {
    pub(crate) end: Instant,
    backoff: Backoff,
    /// An earlier attempt may have taken effect.
    pub(crate) outcome_unknown: bool,
}

impl RetryLoop {
    pub(crate) fn new(within: Duration) -> Self {
        Self {
            end: Instant::now() + within,
            backoff: Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF),
            outcome_unknown: false,
        }
    }

    /// Sleeps before the next attempt; returns the error `why` if the deadline leaves no time for one.
    pub(crate) async fn wait_before_retry(&mut self, why: String) -> Result<()> {
        let delay = self.backoff.next_delay();
        if Instant::now() + delay >= self.end {
            return Err(StoreError::Unavailable(why));
        }
        metrics::counter!("squall_store_retries_total").increment(1);
        tokio::time::sleep(delay).await;
        Ok(())
    }

    pub(crate) fn timeout_error(&self) -> StoreError {
        StoreError::Unavailable("no answer in time".to_owned())
    }
}

/// Runs an operation that only reads, or may be repeated, until it succeeds or the deadline has passed.
///
/// This is a macro because the borrows of an async closure would keep the future from being `Send`.
macro_rules! retry_read {
    ($inner:expr, $read:expr) => {{
        let mut attempts = $crate::store::RetryLoop::new($inner.deadline);
        loop {
            let began = tokio::time::Instant::now();
            let read = async { Ok::<_, mongodb::error::Error>($read) };
            let error = match tokio::time::timeout_at(attempts.end, read).await {
                Err(_) => break Err(attempts.timeout_error()),
                Ok(Ok(found)) => {
                    $inner.round_trip.record(began.elapsed());
                    break Ok(found);
                }
                Ok(Err(error)) => error,
            };
            match $crate::error::classify(&error) {
                $crate::error::OperationError::Transient(text)
                | $crate::error::OperationError::OutcomeUnknown(text) => {
                    if let Err(error) = attempts.wait_before_retry(text).await {
                        break Err(error);
                    }
                }
                _ => break Err($crate::error::unavailable(&error)),
            }
        }
    }};
}
pub(crate) use retry_read;

impl Inner {
    /// Returns a stored collection; an undeclared one is an error of the caller.
    pub(crate) fn collection(&self, collection: &Collection) -> Result<mongodb::Collection<Fields>> {
        if !self.known.contains_key(collection.name) {
            return Err(StoreError::Misuse(format!("collection {} is not kept here", collection.name)));
        }
        Ok(self.database.collection(&self.full(collection.name)))
    }

    pub(crate) fn is_history(&self, collection: &Collection) -> bool {
        self.history.iter().any(|history| history.name == collection.name)
    }

    pub(crate) fn is_sharded(&self, collection: &Collection) -> bool {
        self.topology == Topology::Sharded && self.is_history(collection)
    }

    pub(crate) fn full(&self, name: &str) -> String {
        format!("{}.{name}", self.prefix)
    }

    pub(crate) fn internal_collection(&self, name: &str) -> mongodb::Collection<Fields> {
        self.database.collection(&self.full(name))
    }
}

impl MongoStore {
    /// Connects, and creates missing collections and indexes.
    ///
    /// # Errors
    /// For [retryable](OpenError::is_retryable) errors, such as unavailable servers, the call can be repeated.
    pub async fn open(options: MongoOptions) -> Result<Self, OpenError> {
        let client = Client::with_options(options.client().await?).map_err(|error| invalid_uri(error.to_string()))?;
        let database = client.database(&options.database);
        let late = |_| StoreError::Unavailable("no answer in time".to_owned());
        let checked = schema::check(&database, &options.prefix);
        let topology = timeout(options.deadline * 3, checked).await.map_err(late)??;
        let MongoOptions { prefix, deadline, collections, history, .. } = options;
        let known = collections.iter().map(|collection| (collection.name, *collection)).collect();
        let inner = Inner {
            client,
            database,
            prefix,
            deadline,
            last_check: LastCheck::default(),
            round_trip: RoundTrip::default(),
            topology,
            history,
            known,
        };
        if topology == Topology::Sharded {
            // Without this right, the transaction of a lost node would block others for a minute.
            let listed = timeout(deadline, idle_transactions(&inner, Duration::MAX)).await.map_err(late)?;
            listed.map_err(|error| sharding::needs_role("clusterMonitor", &error))?;
        }
        timeout(PREPARE_TIMEOUT, schema::prepare(&inner, &collections)).await.map_err(late)??;
        let inner = std::sync::Arc::new(inner);
        let cleanup_inner = inner.clone();
        let cleanup = tokio::spawn(async move {
            if let Err(error) = blobs::delete_orphaned_chunks(&cleanup_inner).await {
                tracing::warn!(%error, "chunks of interrupted uploads remain until a later start");
            }
        });
        let (committer, reader) = (Committer::new(inner.clone()), Reader::new(inner.clone()));
        Ok(Self { committer, reader, inner, cleanup: AbortOnDropHandle::new(cleanup) })
    }

    /// Closes the connections; later calls fail as `Unavailable`.
    pub async fn close(&self) {
        self.cleanup.abort();
        self.committer.close().await;
        self.inner.client.clone().shutdown().immediate(true).await;
    }
}

#[async_trait]
impl Store for MongoStore {
    async fn members(&self) -> Option<MemberSet> {
        Some(crate::members::observe(&self.inner).await)
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        self.committer.commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        self.reader.get(collection, id).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        let found = queries::rows(&self.inner, collection, query, None).await?;
        found.iter().map(document).collect()
    }

    async fn ids(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Id>> {
        let found = queries::rows(&self.inner, collection, query, Some(&["_id"])).await?;
        Ok(found.iter().filter_map(stored_id).collect())
    }

    async fn revisions(&self, collection: &'static Collection, query: &Query) -> Result<Vec<(Id, u64)>> {
        let found = queries::rows(&self.inner, collection, query, Some(&["_id", "rev"])).await?;
        found.iter().map(revision_of).collect()
    }

    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64> {
        queries::count(&self.inner, collection, query, None).await
    }

    async fn count_up_to(&self, collection: &'static Collection, query: &Query, most: u64) -> Result<u64> {
        queries::count(&self.inner, collection, query, Some(most)).await
    }

    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>> {
        queries::distinct(&self.inner, collection, field, query, limit).await
    }

    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &Histogram,
    ) -> Result<Vec<StepCount>> {
        queries::histogram(&self.inner, collection, query, histogram).await
    }

    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<()> {
        blobs::put(&self.inner, id, bytes).await
    }

    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>> {
        blobs::get(&self.inner, id).await
    }

    async fn delete_blob(&self, id: Id) -> Result<()> {
        blobs::delete(&self.inner, id).await
    }

    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>> {
        blobs::ids(&self.inner, after, limit).await
    }

    async fn fences(&self) -> Result<Vec<Fence>> {
        let fences = self.inner.internal_collection(FENCES);
        let found: Vec<Fields> = retry_read!(self.inner, fences.find(doc! {}).await?.try_collect().await?)?;
        let read = |fields: &Fields| {
            let (name, epoch) = (fields.get_str("_id").ok()?, fields.get_i64("epoch").ok()?);
            Some(Fence { name: name.to_owned(), epoch: epoch.try_into().ok()? })
        };
        Ok(found.iter().filter_map(read).collect())
    }

    async fn lower_fence(&self, seen: &Fence, epoch: u64) -> Result<()> {
        let [from, to] = [seen.epoch, epoch].map(|epoch| i64::try_from(epoch).unwrap_or(i64::MAX));
        let fences = self.inner.internal_collection(FENCES);
        let lower = fences
            .update_one(doc! {"_id": &seen.name, "epoch": from}, doc! {"$set": {"epoch": to}})
            .write_concern(majority(self.inner.deadline));
        match timeout(self.inner.deadline, async { lower.await }).await {
            Ok(lowered) => lowered.map(drop).map_err(|error| unavailable(&error)),
            Err(_) => Err(StoreError::Unavailable("no answer in time".to_owned())),
        }
    }

    async fn set_format(&self, format: Format) -> Result<()> {
        let meta = self.inner.internal_collection("squall_meta");
        let set = meta
            .update_one(doc! {"_id": "format"}, doc! {"$set": {"format": format as i64}})
            .write_concern(majority(self.inner.deadline));
        match timeout(self.inner.deadline, async { set.await }).await {
            Ok(set) => set.map(drop).map_err(|error| unavailable(&error)),
            Err(_) => Err(StoreError::Unavailable("no answer in time".to_owned())),
        }
    }

    /// Makes a write that a majority must confirm, on each shard.
    async fn health_check(&self) -> Result<()> {
        let health = self.inner.internal_collection("squall_health");
        let touch = health
            .update_one(doc! {"_id": "health"}, doc! {"$inc": {"n": 1_i64}})
            .upsert(true)
            .write_concern(majority(HEALTH_CHECK_TIMEOUT));
        let shards = async {
            match self.inner.history.first().filter(|history| self.inner.is_sharded(history)) {
                Some(history) => sharding::check_shards(&self.inner.internal_collection(history.name)).await,
                None => Ok(()),
            }
        };
        match timeout(HEALTH_CHECK_TIMEOUT, futures::future::try_join(touch.into_future(), shards)).await {
            Ok(Err(error)) if !matches!(classify(&error), OperationError::Duplicate(_)) => Err(unavailable(&error)),
            // If another node created the document at the same time, writes work too.
            Ok(_) => Ok(()),
            Err(_) => Err(StoreError::Unavailable(format!(
                "no write is confirmed by a majority within {HEALTH_CHECK_TIMEOUT:?}"
            ))),
        }
    }
}
