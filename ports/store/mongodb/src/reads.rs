//! Reads by id. Those that wait share one request, because a request costs the server more than its documents do.
//!
//! A read never joins a request that was sent before the read began, so it sees every commit that had returned by then.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use model::{Collection, Id};
use mongodb::bson::{Document as Fields, doc};
use mongodb::options::ReadConcern;
use parking_lot::Mutex;
use store::{Document, Result, StoreError};
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::documents::{document, object_id, stored_id};
use crate::sharding::Topology;
use crate::store::{Inner, retry_read};

/// Number of reads in one request. The server sends up to 101 documents in its first answer.
const MAX_GROUP_READS: usize = 100;
/// Longest time for which a request holds up the next one.
const PATIENCE: Duration = Duration::from_millis(10);

#[derive(Debug)]
struct QueuedRead {
    id: Id,
    reply: oneshot::Sender<Result<Option<Document>>>,
}

/// Entry point of all reads by id. Its tasks end when their callers have an answer, or have stopped waiting.
#[derive(Debug)]
pub(crate) struct Reader {
    inner: Arc<Inner>,
    /// Reads that wait, by collection. There is an entry for as long as a task serves the collection.
    queues: Mutex<HashMap<&'static str, Vec<QueuedRead>>>,
}

impl Reader {
    pub(crate) fn new(inner: Arc<Inner>) -> Arc<Self> {
        Arc::new(Self { inner, queues: Mutex::default() })
    }

    pub(crate) async fn get(self: &Arc<Self>, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        if self.inner.topology == Topology::Sharded {
            // A majority read doesn't wait for a transaction that another shard has committed already. A linearizable
            // one does, but only for a single document.
            let found = self.read_one(collection, id, ReadConcern::linearizable()).await?;
            return found.as_ref().map(document).transpose();
        }
        let (reply, answer) = oneshot::channel();
        match self.queues.lock().entry(collection.name) {
            Entry::Occupied(served) => served.into_mut().push(QueuedRead { id, reply }),
            Entry::Vacant(idle) => {
                idle.insert(vec![QueuedRead { id, reply }]);
                tokio::spawn(self.clone().serve(collection));
            }
        }
        answer.await.unwrap_or_else(|_| Err(StoreError::Unavailable("a read was interrupted".to_owned())))
    }

    async fn serve(self: Arc<Self>, collection: &'static Collection) {
        while let Some(group) = self.next_group(collection) {
            // If the task fails, its callers learn that from their channels.
            let _ = timeout(PATIENCE, tokio::spawn(self.clone().answer(collection, group))).await;
        }
    }

    /// Takes the oldest reads from the queue. After `None`, the caller no longer serves the collection.
    fn next_group(&self, collection: &Collection) -> Option<Vec<QueuedRead>> {
        let mut queues = self.queues.lock();
        let waiting = queues.get_mut(collection.name)?;
        if waiting.is_empty() {
            queues.remove(collection.name);
            return None;
        }
        Some(waiting.drain(..waiting.len().min(MAX_GROUP_READS)).collect())
    }

    async fn answer(self: Arc<Self>, collection: &'static Collection, mut group: Vec<QueuedRead>) {
        let ids: Vec<Id> = group.iter().map(|read| read.id).collect();
        let all_have_left = async {
            for read in &mut group {
                read.reply.closed().await;
            }
        };
        let found = tokio::select! {
            biased;
            () = all_have_left => return,
            found = self.read_all(collection, &ids) => found,
        };
        for QueuedRead { id, reply } in group {
            let own = found.as_ref().map_err(Clone::clone).and_then(|found| found.get(&id).map(document).transpose());
            let _ = reply.send(own);
        }
    }

    async fn read_all(&self, collection: &Collection, ids: &[Id]) -> Result<HashMap<Id, Fields>> {
        let found = if let [id] = ids {
            Vec::from_iter(self.read_one(collection, *id, ReadConcern::majority()).await?)
        } else {
            let stored = self.inner.collection(collection)?;
            let filter = doc! {"_id": {"$in": ids.iter().copied().map(object_id).collect::<Vec<_>>()}};
            let find = || stored.find(filter.clone()).read_concern(ReadConcern::majority());
            retry_read!(self.inner, find().await?.try_collect().await?)?
        };
        Ok(found.into_iter().filter_map(|fields| Some((stored_id(&fields)?, fields))).collect())
    }

    async fn read_one(&self, collection: &Collection, id: Id, concern: ReadConcern) -> Result<Option<Fields>> {
        let stored = self.inner.collection(collection)?;
        retry_read!(self.inner, stored.find_one(doc! {"_id": object_id(id)}).read_concern(concern.clone()).await?)
    }
}
