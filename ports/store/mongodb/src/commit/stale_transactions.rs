//! Aborting transactions of nodes that have stopped.
//!
//! A node that dies or stops between two statements leaves its transaction open, and the server keeps the documents
//! locked for `transactionLifetimeLimitSeconds`, a minute. A commit that is blocked aborts such transactions. If the
//! owner was only slow, it finds its transaction aborted and starts over, with its revisions and fences checked again,
//! so nothing is lost.
//!
//! A transaction that goes on must be left alone, however long it takes in all. Otherwise the commits of an overloaded
//! cluster, or of a distant node, abort each other again and again.

use std::time::Duration;

use futures::TryStreamExt;
use mongodb::bson::{Bson, Document as Fields, doc};
use mongodb::error::Result;
use mongodb::options::ReadConcern;
use tokio::time::{Instant, sleep, timeout};

use crate::options::APP_NAME;
use crate::sharding::Topology;
use crate::store::Inner;

/// Time that a commit is blocked before the first check, and interval between checks.
const BLOCKER_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time without a statement after which a transaction is stale. A running one pauses for milliseconds, and a lost
/// node's duties pass to another one only later.
const STALE_TRANSACTION_AGE: Duration = Duration::from_millis(500);
const BLOCKER_CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// Start of the last check; the lock allows one check at a time for all commits.
pub(crate) type LastCheck = tokio::sync::Mutex<Option<Instant>>;

/// Runs `commit`, and aborts stale transactions while it takes long.
pub(super) async fn with_stale_transactions_aborted<T>(inner: &Inner, commit: impl Future<Output = T>) -> T {
    let clear_blockers = async {
        loop {
            sleep(BLOCKER_CHECK_INTERVAL).await;
            check_for_blockers(inner).await;
        }
    };
    tokio::select! {
        done = commit => done,
        () = clear_blockers => unreachable!("it never ends"),
    }
}

/// Aborts transactions that make no statement for [`STALE_TRANSACTION_AGE`], unless there was a check a short time ago.
async fn check_for_blockers(inner: &Inner) {
    let Ok(mut last) = inner.last_check.try_lock() else { return };
    if last.is_some_and(|last| last.elapsed() < BLOCKER_CHECK_INTERVAL) {
        return;
    }
    *last = Some(Instant::now());
    abort(inner, async {
        let mut idle = idle_transactions(inner, Duration::ZERO).await?;
        if !idle.is_empty() {
            sleep(STALE_TRANSACTION_AGE).await;
            let later = idle_transactions(inner, STALE_TRANSACTION_AGE).await?;
            idle.retain(|transaction| later.contains(transaction));
        }
        Ok(idle)
    })
    .await;
}

/// Aborts a transaction that the former holder of a fence has left open, without the time to see whether it goes on. The
/// server doesn't tell which one has the fence, so this also hits others that have paused for long in all.
pub(super) async fn abort_former_holder(inner: &Inner) {
    abort(inner, idle_transactions(inner, STALE_TRANSACTION_AGE)).await;
}

/// Returns the transactions that are between two statements, and have been for more than `paused` in all. An entry is
/// the same until the transaction's next statement. On a replica set, only those of the same user are seen, which needs
/// no privileges.
pub(crate) async fn idle_transactions(inner: &Inner, paused: Duration) -> Result<Vec<Fields>> {
    let paused = i64::try_from(paused.as_micros()).unwrap_or(i64::MAX);
    let pipeline = [
        doc! {"$currentOp": {"idleSessions": true, "allUsers": inner.topology == Topology::Sharded}},
        doc! {"$match": {"appName": APP_NAME, "transaction.timeInactiveMicros": {"$exists": true}}},
        // A transaction waits on one shard while it works on another, and shards finish a prepared one by themselves.
        doc! {"$group": {
            "_id": {"session": "$lsid.id", "number": "$transaction.parameters.txnNumber"},
            "is_idle": {"$min": {"$eq": ["$type", "idleSession"]}},
            "prepared": {"$max": "$transaction.timePreparedMicros"},
            "paused": {"$min": "$transaction.timeInactiveMicros"},
            "active": {"$sum": "$transaction.timeActiveMicros"},
        }},
        doc! {"$match": {"is_idle": true, "prepared": Bson::Null, "paused": {"$gt": paused}}},
        doc! {"$project": {"lsid": {"id": "$_id.session"}, "active": 1}},
    ];
    inner.client.database("admin").aggregate(pipeline).read_concern(ReadConcern::local()).await?.try_collect().await
}

/// Aborts the transactions that `find` returns.
async fn abort(inner: &Inner, find: impl Future<Output = Result<Vec<Fields>>>) {
    let aborting = async {
        let found = find.await?;
        let sessions: Vec<Bson> = found.iter().filter_map(|found| found.get("lsid").cloned()).collect();
        if !sessions.is_empty() {
            inner.client.database("admin").run_command(doc! {"killSessions": &sessions}).await?;
            tracing::warn!(aborted = sessions.len(), "aborted idle transactions that blocked a commit");
        }
        Result::Ok(())
    };
    if let Ok(Err(error)) = timeout(BLOCKER_CHECK_TIMEOUT, aborting).await {
        tracing::debug!(%error, "can't look for abandoned transactions");
    }
}
