//! Tests with many concurrent callers.

use super::*;
use crate::batch::WriteOutcome;
use crate::error::StoreError;
use crate::query::Condition;
use futures::future::join_all;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// Increments the number in a document, retrying after conflicts.
async fn increment(store: &dyn Store, place: Id) {
    loop {
        let read = store.get(DOCS, place).await.unwrap().unwrap();
        let next = read.body.parse::<u64>().unwrap() + 1;
        match store.commit(batch([update(place, read.rev, &next.to_string(), vec![])])).await {
            Ok(_) => return,
            Err(StoreError::Stale { .. }) => {}
            Err(error) => panic!("{error}"),
        }
    }
}

pub async fn compare_and_set_counts_exactly(factory: &impl Factory) {
    let store = factory.open("counter").await;
    store.commit(batch([insert(id(1), "0", vec![])])).await.unwrap();
    let mut tasks = JoinSet::new();
    for _ in 0..50 {
        let store = Arc::clone(&store);
        tasks.spawn(async move { increment(&*store, id(1)).await });
    }
    tasks.join_all().await;
    let read = store.get(DOCS, id(1)).await.unwrap().unwrap();
    assert_eq!((read.rev, read.body.as_str()), (51, "50"));
}

/// Others read the same document all the time, so a read that took the answer of an earlier one would be outdated.
pub async fn reads_see_earlier_commits(factory: &impl Factory) {
    let store = factory.open("fresh").await;
    store.commit(batch([insert(id(1), "0", vec![])])).await.unwrap();
    let mut readers = JoinSet::new();
    for _ in 0..4 {
        let store = Arc::clone(&store);
        readers.spawn(async move {
            while store.get(DOCS, id(1)).await.unwrap().unwrap().rev <= 50 {
                tokio::task::yield_now().await;
            }
        });
    }
    for rev in 1..=50 {
        store.commit(batch([update(id(1), rev, "0", vec![])])).await.unwrap();
        assert_eq!(store.get(DOCS, id(1)).await.unwrap().unwrap().rev, rev + 1);
    }
    readers.join_all().await;
}

pub async fn one_of_many_inserts(factory: &impl Factory) {
    let store = factory.open("one").await;
    let tries = (0..50).map(|n| store.commit(batch([insert_or_ignore(id(1), &n.to_string(), vec![])])));
    let done = join_all(tries).await;
    assert_eq!(done.iter().filter(|outcome| **outcome == Ok(vec![WriteOutcome::Inserted])).count(), 1);
    assert_eq!(done.iter().filter(|outcome| **outcome == Ok(vec![WriteOutcome::AlreadyExists])).count(), 49);
    let tries = (0..50).map(|n| store.commit(batch([insert(id(n + 10), "x", vec![("name", text("same"))])])));
    let done = join_all(tries).await;
    assert_eq!(done.iter().filter(|outcome| outcome.is_ok()).count(), 1);
    let winner = found(&*store, &Query::eq("name", "same")).await[0];
    let told = |outcome: &&Result<_, StoreError>| matches!(outcome, Err(StoreError::Duplicate { existing, .. }) if *existing == Some(winner));
    assert_eq!(done.iter().filter(told).count(), 49);
}

/// A document that is deleted and inserted again in one batch exists at all times, so a write of it always finds it.
pub async fn replaced_documents_are_found(factory: &impl Factory) {
    let store = factory.open("replaced").await;
    let new = || insert(id(1), "new", vec![]);
    for _ in 0..50 {
        store.commit(batch([insert_or_ignore(id(1), "old", vec![])])).await.unwrap();
        let replaced = store.commit(batch([delete(id(1), Some(1)), new()]));
        let deleted = store.commit(batch([delete(id(1), Some(1))]));
        let (_, deleted) = futures::join!(replaced, deleted);
        assert_eq!(deleted, Ok(vec![WriteOutcome::Deleted]));
    }
}

/// Each of two batches changes the document that the other would leave as it is, so the later one finds a change.
pub async fn writes_without_effect_have_an_order(factory: &impl Factory) {
    let store = factory.open("without-effect").await;
    // Returns a write without effect on a document that exists or doesn't, and a write that changes this.
    let writes = |place: Id, exists: bool| {
        let (present, absent) = (insert_or_ignore(place, "new", vec![]), delete(place, None));
        if exists { (present, absent) } else { (absent, present) }
    };
    for round in 0..60 {
        let documents = [(id(2 * round), round % 3 > 0), (id(2 * round + 1), round % 3 > 1)];
        let existing = documents.iter().filter(|(_, exists)| *exists);
        store.commit(batch(existing.map(|(place, _)| insert(*place, "old", vec![])))).await.unwrap();
        let [(keep_one, change_one), (keep_other, change_other)] = documents.map(|(id, exists)| writes(id, exists));
        let batches = [batch([keep_one, change_other]), batch([keep_other, change_one])];
        let outcomes = join_all(batches.map(|batch| store.commit(batch))).await;
        let found_no_change = |outcome: &&Result<Vec<_>, _>| {
            matches!(outcome.as_ref().unwrap()[0], WriteOutcome::AlreadyExists | WriteOutcome::NotFound)
        };
        assert_eq!(outcomes.iter().filter(found_no_change).count(), 1, "{documents:?}: {outcomes:?}");
    }
}

pub async fn slots_are_given_once(factory: &impl Factory) {
    let store = factory.open("slots").await;
    let mut tasks = JoinSet::new();
    for n in 0..60 {
        let store = Arc::clone(&store);
        tasks.spawn(async move {
            for slot in 0..10 {
                let keys = vec![("group", text("permits")), ("slot", Key::Int(slot))];
                match store.commit(batch([insert(id(n), "holder", keys)])).await {
                    Ok(_) => return Some(slot),
                    Err(StoreError::Duplicate { .. }) => {}
                    Err(error) => panic!("{error}"),
                }
            }
            None
        });
    }
    let mut slots: Vec<i64> = tasks.join_all().await.into_iter().flatten().collect();
    slots.sort_unstable();
    assert_eq!(slots, (0..10).collect::<Vec<_>>());
}

pub async fn transfers_are_never_half_seen(factory: &impl Factory) {
    let store = factory.open("transfers").await;
    store.commit(batch((0..4).map(|n| insert(id(n), "100", vec![])))).await.unwrap();
    let mut tasks = JoinSet::new();
    for n in 0..20_u64 {
        let store = Arc::clone(&store);
        tasks.spawn(async move {
            let mut done = 0;
            while done < 5 {
                let (from, to) = (id(n % 4), id((n + 1 + done) % 4));
                let both = store.find(DOCS, &Query::filter(Condition::IdIn(vec![from, to]))).await.unwrap();
                if from == to {
                    done += 1;
                    continue;
                }
                let change = |document: &Document| if document.id == from { -1 } else { 1 };
                let writes = both.iter().map(|document| {
                    let next = document.body.parse::<i64>().unwrap() + change(document);
                    update(document.id, document.rev, &next.to_string(), vec![])
                });
                match store.commit(batch(writes)).await {
                    Ok(_) => done += 1,
                    Err(error) => assert!(error.is_stale(), "{error}"),
                }
            }
        });
    }
    for _ in 0..200 {
        let documents = all(&*store).await;
        let sum: i64 = documents.iter().map(|document| document.body.parse::<i64>().unwrap()).sum();
        assert_eq!(sum, 400, "{documents:?}, then {:?}", all(&*store).await);
    }
    tasks.join_all().await;
    let sum: i64 = all(&*store).await.iter().map(|document| document.body.parse::<i64>().unwrap()).sum();
    assert_eq!(sum, 400);
}

/// A commit whose future is dropped takes effect as a whole or not at all, and the store continues to work.
pub async fn abandoned_commits_are_whole(factory: &impl Factory) {
    let store = factory.open("abandoned").await;
    let mut tasks = JoinSet::new();
    for n in 0..100 {
        let store = Arc::clone(&store);
        tasks.spawn(async move {
            let both = batch([insert(id(2 * n), "a", vec![]), insert(id(2 * n + 1), "b", vec![])]);
            let patience = Duration::from_micros(n * 17);
            timeout(patience, store.commit(both)).await.is_ok()
        });
    }
    let finished = tasks.join_all().await.into_iter().filter(|finished| *finished).count();
    // From this commit on, no abandoned commit can still take effect.
    store.commit(batch([insert(fresh(), "last", vec![])])).await.unwrap();
    let there = all(&*store).await.into_iter().filter(|document| document.body != "last").collect::<Vec<_>>();
    assert!(there.len() >= 2 * finished);
    assert!(there.len().is_multiple_of(2));
    for pair in there.chunks(2) {
        assert_eq!((pair[0].body.as_str(), pair[1].body.as_str()), ("a", "b"));
    }
}

pub async fn refusals_do_not_touch_others(factory: &impl Factory) {
    let store = factory.open("neighbours").await;
    store.commit(batch([insert(id(0), "0", vec![("name", text("taken"))])])).await.unwrap();
    // All are sent at once, so that they share transactions if the adapter groups commits.
    let commits = (1..200_u64).map(|n| {
        let good = insert(id(n), "good", vec![("rank", Key::Int(n as i64))]);
        let writes = match n % 6 {
            0 => vec![good, update(id(0), 9, "x", vec![])],
            1 => vec![insert(id(n), "bad", vec![("name", text("taken"))])],
            2 => vec![update(id(0), 5, "bad", vec![])],
            3 => vec![good, insert(id(0), "bad", vec![])],
            4 => vec![good],
            _ => vec![good, insert(id(n + 1_000), "good", vec![])],
        };
        let is_fenced = n / 6 % 5 == 0;
        store.commit(if is_fenced { fenced("duty", 1, writes) } else { batch(writes) })
    });
    for (n, outcome) in (1..).zip(join_all(commits).await) {
        assert_eq!(outcome.is_ok(), n % 6 >= 4, "{n}: {outcome:?}");
        let there = store.get(DOCS, id(n)).await.unwrap();
        assert_eq!(there.is_some(), n % 6 >= 4, "{n}");
        assert_eq!(store.get(DOCS, id(n + 1_000)).await.unwrap().is_some(), n % 6 == 5, "{n}");
    }
    assert_eq!(store.get(DOCS, id(0)).await.unwrap().unwrap().rev, 1);
}

pub async fn grouped_writes_have_their_own_outcomes(factory: &impl Factory) {
    let store = factory.open("outcomes").await;
    store.commit(batch((0..100).map(|n| insert(id(n), "old", vec![])))).await.unwrap();
    let case = |n: u64| match n % 5 {
        0 => (update(id(n), 1, "new", vec![]), WriteOutcome::Updated { rev: 2 }, Some("new")),
        1 => (insert_or_ignore(id(n), "new", vec![]), WriteOutcome::AlreadyExists, Some("old")),
        2 => (insert_or_ignore(id(n + 100), "new", vec![]), WriteOutcome::Inserted, Some("new")),
        3 => (insert(id(n + 100), "new", vec![]), WriteOutcome::Inserted, Some("new")),
        _ => (delete(id(n), Some(1)), WriteOutcome::Deleted, None),
    };
    // All are sent at once, so that they share transactions if the adapter groups commits.
    let outcomes = join_all((0..100).map(|n| store.commit(batch([case(n).0])))).await;
    for ((write, expected, body), outcome) in (0..).map(case).zip(outcomes) {
        assert_eq!(outcome, Ok(vec![expected]), "{write:?}");
        let stored = store.get(DOCS, write.id()).await.unwrap();
        assert_eq!(stored.as_ref().map(|document| document.body.as_str()), body, "{write:?}");
    }
}

pub async fn grouped_batches_keep_their_order(factory: &impl Factory) {
    let store = factory.open("grouped-keys").await;
    let named = |n: u64, name: u64| insert(id(n), "x", vec![("name", text(&name.to_string()))]);
    store.commit(batch((0..10).map(|n| named(n, n)))).await.unwrap();
    // All are sent at once, so that they share transactions if the adapter groups commits.
    let too_early = (0..10).map(|n| store.commit(batch([named(n + 10, n), delete(id(n), None)])));
    for outcome in join_all(too_early).await {
        assert!(matches!(outcome, Err(StoreError::Duplicate { .. })), "{outcome:?}");
    }
    let freed = (0..10).map(|n| store.commit(batch([delete(id(n), None), named(n + 10, n)])));
    for outcome in join_all(freed).await {
        assert_eq!(outcome, Ok(vec![WriteOutcome::Deleted, WriteOutcome::Inserted]));
    }
    let unrelated = (10..20).map(|n| store.commit(batch([update(id(n), 1, "y", vec![]), named(n + 10, n)])));
    for outcome in join_all(unrelated).await {
        assert_eq!(outcome, Ok(vec![WriteOutcome::Updated { rev: 2 }, WriteOutcome::Inserted]));
    }
}

pub async fn many_readers(factory: &impl Factory) {
    let store = factory.open("readers").await;
    super::queries::fill(&*store).await;
    let query = Query::eq("tag", "ab");
    let reads = (0..300).map(|n| {
        let (store, query) = (&store, &query);
        async move {
            assert!(store.get(DOCS, id(n % 200)).await.unwrap().is_some());
            assert!(!store.find(DOCS, query).await.unwrap().is_empty());
        }
    });
    join_all(reads).await;
    // A write can be read as soon as it is acknowledged.
    for n in 0..50 {
        store.commit(batch([insert(id(5_000 + n), "new", vec![])])).await.unwrap();
        assert!(store.get(DOCS, id(5_000 + n)).await.unwrap().is_some());
    }
}

pub async fn check_answers(factory: &impl Factory) {
    let store = factory.open("check").await;
    let deadline = Instant::now() + Duration::from_secs(30);
    for _ in 0..3 {
        // The check may time out after a second, and a busy disk may take longer.
        while let Err(error) = store.health_check().await {
            assert!(error.is_retryable() && Instant::now() < deadline, "{error}");
            sleep(Duration::from_millis(20)).await;
        }
    }
}
