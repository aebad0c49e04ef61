//! Derives the documents of permits from the executions that hold them.
//!
//! One commit writes both, but a cluster's backup copies them at different times. A permit that no execution lists would
//! never be released, and an execution whose permit is missing would share its hosts with the next one.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use domain::executions::record::unfinished;
use model::{Execution, GrantedPermit, Id, Permit, Resource, Status, Timestamp, Versioned};
use store::{Query, Store, StoreError, StoreExt};

use crate::documents;

/// Replaces all permits by those that executions list. An execution that can't be read keeps those of the archive.
pub async fn rebuild(store: &dyn Store, now: Timestamp) -> Result<()> {
    let archived = store.find_all::<Permit>(&Query::all()).await?;
    let slots = Slots { archived: archived.into_iter().map(|permit| (permit.id, permit.doc)).collect(), now };
    documents::clear(store, Permit::COLLECTION).await?;

    slots.keep_those_of_unreadable_holders(store).await?;
    // Executions that have started can't go back to waiting, so they choose first.
    slots.assign_to_all(store, unfinished::statuses().filter(|status| !status.is_unclaimed())).await?;
    for id in slots.archived_holders() {
        match store.read::<Execution>(id).await {
            Ok(Some(holder)) if holder.status.is_completed() => slots.assign(store, holder).await?,
            Ok(_) | Err(StoreError::Corrupt { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    slots.assign_to_all(store, unfinished::statuses().filter(|status| status.is_unclaimed())).await
}

struct Slots {
    /// The permits of the archive, by id.
    archived: BTreeMap<Id, Permit>,
    now: Timestamp,
}

impl Slots {
    fn archived_holders(&self) -> BTreeSet<Id> {
        self.archived.values().map(|permit| permit.execution).collect()
    }

    /// A damaged execution may still be working on its hosts.
    async fn keep_those_of_unreadable_holders(&self, store: &dyn Store) -> Result<()> {
        for permit in self.archived.values() {
            match store.read::<Execution>(permit.execution).await {
                Ok(_) => {}
                Err(StoreError::Corrupt { .. }) => store.insert(permit).await?,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    async fn assign_to_all(&self, store: &dyn Store, statuses: impl Iterator<Item = Status>) -> Result<()> {
        let query = unfinished::with_status(statuses);
        let mut after = None;
        while let Some(page) = store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                self.assign(store, execution).await?;
            }
        }
        Ok(())
    }

    /// Stores the permits of an execution. Executions are copied page by page, so an earlier one may have the same slot.
    /// Then an execution that hasn't started waits again, and any other moves to a free slot.
    async fn assign(&self, store: &dyn Store, mut execution: Versioned<Execution>) -> Result<()> {
        let mut is_moved = false;
        for permit in &mut execution.doc.permits {
            while store.read::<Permit>(Permit::derive_id(&permit.key, permit.slot)).await?.is_some() {
                permit.slot += 1;
                is_moved = true;
            }
        }
        if is_moved && execution.status.is_unclaimed() {
            execution.doc.give_up_permits();
        }
        for held in &execution.permits {
            store.insert_or_ignore(&self.document(held, execution.id)).await?;
        }
        if is_moved {
            store.update(execution).await?;
        }
        Ok(())
    }

    fn document(&self, held: &GrantedPermit, execution: Id) -> Permit {
        let archived = self.archived.get(&Permit::derive_id(&held.key, held.slot));
        let since = archived.filter(|permit| permit.execution == execution).map_or(self.now, |permit| permit.since);
        Permit::new(held, execution, since)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use store::{Batch, SqliteStore, Write};

    use super::*;
    use crate::interrupted::tests::put;

    fn held(key: &str) -> GrantedPermit {
        GrantedPermit { key: key.to_owned(), slot: 0, token: 1 }
    }

    async fn holder(store: &dyn Store, name: &str, status: Status, keys: &[&str]) -> Id {
        put(store, name, status, json!({"permits": Vec::from_iter(keys.iter().map(|key| held(key)))})).await
    }

    async fn archive(store: &dyn Store, key: &str, execution: Id) {
        store.insert_or_ignore(&Permit::new(&held(key), execution, Timestamp::from_micros(1))).await.unwrap();
    }

    /// Returns key, slot, execution and time of each permit after the rebuild.
    async fn rebuilt(store: &dyn Store) -> Vec<(String, u32, Id, i64)> {
        rebuild(store, Timestamp::from_micros(2)).await.unwrap();
        let permits = store.find_all::<Permit>(&Query::all()).await.unwrap().into_iter().map(|permit| permit.doc);
        let mut rows = Vec::from_iter(permits.map(|one| (one.key, one.slot, one.execution, one.since.as_micros())));
        rows.sort();
        rows
    }

    #[tokio::test]
    async fn permits_that_were_copied_later_return_to_the_executions_that_list_them() {
        let store = SqliteStore::temporary().await.unwrap();
        let running = holder(&store, "running", Status::Running, &["host:a", "host:b"]).await;
        let waiting = holder(&store, "waiting", Status::Delayed, &[]).await;
        let keeping = holder(&store, "keeping", Status::Failed, &["host:d"]).await;
        archive(&store, "host:a", waiting).await;
        archive(&store, "host:c", waiting).await;
        archive(&store, "host:d", keeping).await;
        archive(&store, "host:e", Id::of_content(b"not in the archive")).await;

        let expected = [("host:a", running, 2), ("host:b", running, 2), ("host:d", keeping, 1)];
        assert_eq!(rebuilt(&store).await, expected.map(|(key, id, since)| (key.to_owned(), 0, id, since)));
    }

    #[tokio::test]
    async fn holder_that_can_not_be_read_keeps_its_permits() {
        let store = SqliteStore::temporary().await.unwrap();
        let damaged = Id::of_content(b"damaged");
        let queued = holder(&store, "queued", Status::Requested, &["host:a"]).await;
        archive(&store, "host:a", damaged).await;
        let keys =
            Execution { liveaction_id: damaged, ..store.read::<Execution>(queued).await.unwrap().unwrap().doc }.keys();
        let body = json!({"status": 7}).to_string();
        let writes =
            vec![Write::Insert { collection: Execution::COLLECTION, id: damaged, body, keys, or_ignore: false }];
        store.commit(Batch { writes, ..Batch::new() }).await.unwrap();

        assert_eq!(rebuilt(&store).await, [("host:a".to_owned(), 0, damaged, 1)]);
        assert_eq!(store.read::<Execution>(queued).await.unwrap().unwrap().waits_for, ["host:a"]);
    }

    #[tokio::test]
    async fn executions_that_list_the_same_slot_each_get_one_or_wait_again() {
        let store = SqliteStore::temporary().await.unwrap();
        holder(&store, "first", Status::Running, &["host:b"]).await;
        holder(&store, "second", Status::Paused, &["host:b"]).await;
        let queued = holder(&store, "queued", Status::Requested, &["host:a", "host:b"]).await;

        let permits = rebuilt(&store).await;
        assert_eq!(Vec::from_iter(permits.iter().map(|row| (row.0.as_str(), row.1))), [("host:b", 0), ("host:b", 1)]);
        for (_, slot, id, _) in permits {
            assert_eq!(store.read::<Execution>(id).await.unwrap().unwrap().permits[0].slot, slot);
        }
        let queued = store.read::<Execution>(queued).await.unwrap().unwrap().doc;
        assert_eq!((queued.permits, queued.waits_for), (Vec::new(), vec!["host:a".to_owned(), "host:b".to_owned()]));
    }
}
