//! Conflicts that the server reports while its members freeze or lag.

use std::sync::Arc;
use std::time::Duration;

use mongodb::bson::doc;
use servers::{ReplicaSet, shared};
use store::batch::Write;
use store::contract::{COLLECTIONS, DOCS, batch, id, insert, update};
use store::{Store, StoreError};
use store_mongodb::MongoOptions;

use super::open;
use crate::common::open_when_available;

/// A primary that freezes for longer than its heartbeat timeout may still apply an earlier write. That write must not
/// be reported as a conflict with itself.
#[tokio::test]
async fn write_applied_after_a_freeze_is_no_conflict() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let set = tokio::task::spawn_blocking(|| ReplicaSet::private(1)).await.unwrap().unwrap();
    let mut options = MongoOptions::new(set.uri());
    options.collections = COLLECTIONS.to_vec();
    options.deadline = Duration::from_secs(30);
    let store = Arc::new(open_when_available(options).await);
    store.commit(batch([insert(id(1), "1", vec![])])).await.unwrap();
    set.members[0].process.pause().unwrap();
    let changed = Write::Update { collection: DOCS, id: id(1), rev: 1, body: "2".to_owned(), keys: vec![] };
    let writing = tokio::spawn({
        let store = store.clone();
        async move { store.commit(batch([changed])).await }
    });
    tokio::time::sleep(Duration::from_secs(8)).await;
    set.members[0].process.resume().unwrap();
    let outcome = writing.await.unwrap();
    assert!(matches!(outcome, Ok(_) | Err(StoreError::Unavailable(_))), "{outcome:?}");
}

/// The primary rejects a write by its latest state. A caller that then reads must find the cause.
#[tokio::test(flavor = "multi_thread")]
async fn conflict_is_reported_only_once_readers_see_its_cause() {
    if shared::address(shared::MONGODB).is_none() {
        return;
    }
    let set = tokio::task::spawn_blocking(|| ReplicaSet::private(3)).await.unwrap().unwrap();
    set.use_default_elections().unwrap();
    let primary = set.wait_for_primary().unwrap();
    let store = open(&set).await;
    store.commit(batch([insert(id(1), "old", vec![])])).await.unwrap();
    let on_secondaries = |command: mongodb::bson::Document| {
        for (_, secondary) in set.members.iter().enumerate().filter(|(at, _)| *at != primary) {
            secondary.command(command.clone()).unwrap();
        }
    };
    let name = || vec![("name", model::Key::Text("taken".to_owned()))];

    on_secondaries(doc! {"fsync": 1, "lock": true});
    let cause = store.commit(batch([update(id(1), 1, "new", vec![]), insert(id(2), "", name())])).await;
    assert!(matches!(cause, Err(StoreError::Unavailable(_))), "{cause:?}");
    let conflicts = [update(id(1), 1, "", vec![]), insert(id(2), "", vec![]), insert(id(3), "", name())];
    let in_transactions =
        conflicts.iter().zip(10..).map(|(write, n)| batch([insert(id(n), "", vec![]), write.clone()]));
    let batches = Vec::from_iter(in_transactions.chain(conflicts.iter().map(|write| batch([write.clone()]))));
    let commit_all = || futures::future::join_all(batches.iter().map(|batch| store.commit(batch.clone())));
    let outcomes = commit_all().await;
    assert!(outcomes.iter().all(|outcome| matches!(outcome, Err(StoreError::Unavailable(_)))), "{outcomes:#?}");

    on_secondaries(doc! {"fsyncUnlock": 1});
    let has_arrived = || async { store.get(DOCS, id(2)).await.ok().flatten() };
    test_support::eventually_within("a majority has the cause", Duration::from_secs(60), has_arrived).await;
    let stale = StoreError::Stale { collection: DOCS.name, id: id(1), expected: 1 };
    let duplicate = |fields: &str| StoreError::Duplicate {
        collection: DOCS.name,
        fields: fields.to_owned(),
        existing: Some(id(2)),
    };
    let expected = [Err(stale), Err(duplicate("id")), Err(duplicate("name"))];
    assert_eq!(commit_all().await, [expected.clone(), expected].concat());
}
