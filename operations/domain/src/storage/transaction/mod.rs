//! Transactions: several changes of resources that take effect in one commit.
//!
//! The changes are made by the usual functions, with [`Transaction::services`]. Its store keeps their writes in memory,
//! and shows them to later reads. The commit fails with a conflict if someone else has changed a document that the
//! transaction writes; documents that it only reads aren't checked.

mod buffered_store;
mod pending;

use std::sync::Arc;

use model::{Action, DroppedAction, FormerSecrets, PackDeployment, Resource, ResourceOrigin};
use store::limits::{MAX_BATCH_BYTES, MAX_BATCH_WRITES};
use store::{Batch, Write};

use self::buffered_store::BufferedStore;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Parts, Rbac, Result, Services};

#[derive(Debug)]
pub struct Transaction<'a> {
    outer: &'a Services,
    inner: Arc<Services>,
    store: Arc<BufferedStore>,
}

impl<'a> Transaction<'a> {
    pub fn begin(outer: &'a Services) -> Self {
        let store = Arc::new(BufferedStore::new(outer.store.clone()));
        let inner = Services::new(Parts {
            clock: outer.clock.clone(),
            nodes: outer.nodes.clone(),
            ..Parts::single_node(store.clone(), outer.settings.clone(), Rbac::Off)
        });
        Self { outer, inner, store }
    }

    /// Returns the services for the changes. They are only for writing resources: they check no permissions, have no
    /// keys, and nobody receives their events and jobs.
    pub fn services(&self) -> &Services {
        &self.inner
    }

    /// Commits and publishes the changes if their `outcome` is a success. Returns `false` after a conflict, on which the
    /// caller starts over with a new transaction.
    pub async fn finish(&self, outcome: Result<()>, retries: &mut ConflictRetries) -> Result<bool> {
        if let Err(error) = outcome {
            // A concurrent writer of the same resources can make valid changes fail.
            let is_conflict = self.store.has_lost_unique_key().await.unwrap_or(false);
            return if is_conflict { retries.on_conflict(error).map(|()| false) } else { Err(error) };
        }
        for batch in into_batches(self.store.take_writes()) {
            let changed: Vec<_> = batch.writes.iter().map(|write| (write.collection(), write.id())).collect();
            let committed = retries.commit(&*self.outer.store, batch, is_overtaken).await;
            if committed == Ok(false) {
                return Ok(false);
            }
            // After an error, the batch may have taken effect all the same.
            self.outer.publish_changes(&changed);
            committed?;
        }
        Ok(true)
    }
}

/// Returns one batch, unless the writes exceed its limits. Then actions are written first and deleted last, so that the
/// resources that react to events can still change together. Deployments come last of all: they record that the rest is done.
fn into_batches(writes: Vec<Write>) -> Vec<Batch> {
    if writes.len() <= MAX_BATCH_WRITES && writes.iter().map(size).sum::<usize>() <= MAX_BATCH_BYTES {
        return split(writes);
    }
    let passive = [
        Action::COLLECTION.name,
        DroppedAction::COLLECTION.name,
        FormerSecrets::COLLECTION.name,
        ResourceOrigin::COLLECTION.name,
    ];
    let (deployments, writes): (Vec<_>, Vec<_>) =
        writes.into_iter().partition(|write| write.collection().name == PackDeployment::COLLECTION.name);
    let (passive, reactive): (Vec<_>, Vec<_>) =
        writes.into_iter().partition(|write| passive.contains(&write.collection().name));
    let (last, first): (Vec<_>, Vec<_>) = passive.into_iter().partition(|write| matches!(write, Write::Delete { .. }));
    [first, reactive, last, deployments].into_iter().flat_map(split).collect()
}

fn split(writes: Vec<Write>) -> Vec<Batch> {
    let (mut batches, mut bytes) = (Vec::<Batch>::new(), 0);
    for write in writes {
        bytes += size(&write);
        match batches.last_mut() {
            Some(last) if last.writes.len() < MAX_BATCH_WRITES && bytes <= MAX_BATCH_BYTES => last.writes.push(write),
            _ => {
                bytes = size(&write);
                batches.push(Batch { writes: vec![write], ..Batch::new() });
            }
        }
    }
    batches
}

fn size(write: &Write) -> usize {
    match write {
        Write::Insert { body, .. } | Write::Update { body, .. } => body.len(),
        Write::Delete { .. } => 0,
    }
}

#[cfg(test)]
mod tests {
    use model::{Config, Id, Object, Rule};
    use store::{Query, SqliteStore, StoreError, StoreExt};

    use super::*;
    use crate::Settings;

    fn config(id: u8, pack: &str) -> Config {
        Config { id: Id::of_content(&[id]), pack: pack.to_owned(), values: Object::new() }
    }

    async fn packs(services: &Services) -> Vec<model::Key> {
        services.store.distinct(Config::COLLECTION, "pack", &Query::all(), 10).await.unwrap()
    }

    #[tokio::test]
    async fn changes_take_effect_together_or_not_at_all() {
        for has_rival in [false, true] {
            let store = Arc::new(SqliteStore::temporary().await.unwrap());
            let outer = Services::new(Parts::single_node(store, Settings::default(), Rbac::Off));
            outer.store.insert(&config(1, "a")).await.unwrap();
            let transaction = Transaction::begin(&outer);
            let inner = transaction.services();

            let mut rejected = Batch::new();
            rejected.insert(&config(2, "x")).insert(&config(3, "a"));
            assert!(matches!(inner.store.commit(rejected).await, Err(StoreError::Duplicate { .. })));
            assert!(inner.store.remove::<Config>(config(1, "a").id).await.unwrap());
            inner.store.insert(&config(3, "a")).await.unwrap();
            let mut renamed = inner.store.find_first::<Config>(&Query::eq("pack", "a")).await.unwrap().unwrap();
            renamed.doc.pack = "b".to_owned();
            inner.store.update(renamed.clone()).await.unwrap();
            assert!(inner.store.update(renamed).await.unwrap_err().is_stale());
            assert_eq!((packs(inner).await, packs(&outer).await), (vec!["b".into()], vec!["a".into()]));

            if has_rival {
                outer.store.insert(&config(4, "b")).await.unwrap();
            }
            assert_eq!(transaction.finish(Ok(()), &mut ConflictRetries::default()).await, Ok(!has_rival));
            assert_eq!(packs(&outer).await.contains(&"a".into()), has_rival);
        }
    }

    #[test]
    fn rules_stay_together_among_too_many_writes() {
        let (mut all, id) = (Batch::new(), Id::of_content(b""));
        all.delete::<Rule>(id, None);
        for _ in 0..=MAX_BATCH_WRITES {
            all.delete::<Action>(id, None);
        }
        all.delete::<Rule>(id, None);
        let sizes = Vec::from_iter(into_batches(all.writes).iter().map(|batch| batch.writes.len()));
        assert_eq!(sizes, [2, MAX_BATCH_WRITES, 1]);
    }
}
