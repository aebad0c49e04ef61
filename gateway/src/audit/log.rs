//! Writes the audit log: each entry as a log line of the target `audit`, and into the store.
//!
//! Requests put their entries into a bounded queue. One task takes them from there in batches, in which equal requests
//! share an entry: a client that posts thousands of executions a second costs a few writes. While the queue is full,
//! responses wait, because a change without its entry is worse than a delay.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::access::audit::write_line;
use http::StatusCode;
use model::{AuditEntry, AuditedRequest, Backoff, Id};
use store::Batch;
use tokio::sync::Mutex;
use tokio::sync::mpsc::error::SendTimeoutError;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::call::AuditedCall;

/// Number of requests whose entries wait for the writer.
const QUEUE_CAPACITY: usize = 8_192;
const MAX_BATCH_REQUESTS: usize = 2_048;
/// Time during which a batch collects requests.
const BATCH_DELAY: Duration = Duration::from_millis(200);
/// Longest time that a response waits while the queue is full. After that, its entry is only in the node's log.
const ENQUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// First and longest delay between attempts to store a batch.
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct AuditLog {
    services: Arc<Services>,
    queue: Sender<AuditEntry>,
    queued: Mutex<Receiver<AuditEntry>>,
}

impl AuditLog {
    pub fn new(services: Arc<Services>) -> Self {
        let (queue, queued) = channel(QUEUE_CAPACITY);
        Self { services, queue, queued: Mutex::new(queued) }
    }

    /// Records an answered request, if it needs an entry.
    pub async fn record(&self, call: &AuditedCall, status: StatusCode) {
        let Some(request) = call.describe(status) else { return };
        let now = self.services.now();
        let request_id = call.caller.request_id.as_ref().and_then(|id| id.to_str().ok()).map(str::to_owned);
        let entry = AuditEntry { id: Id::fresh(now), timestamp: now, count: 1, request_id, request };
        if let Err(SendTimeoutError::Timeout(entry) | SendTimeoutError::Closed(entry)) =
            self.queue.send_timeout(entry, ENQUEUE_TIMEOUT).await
        {
            write_line(&entry);
            count_unstored(1);
        }
    }

    /// Writes entries until `stop`, then those that are left. Of several callers one writes at a time, and the next one
    /// takes over from it.
    pub async fn run(&self, stop: &CancellationToken) {
        let Some(mut queued) = stop.run_until_cancelled(self.queued.lock()).await else { return };
        let mut received = Vec::new();
        loop {
            let count = tokio::select! {
                biased;
                count = queued.recv_many(&mut received, MAX_BATCH_REQUESTS) => count,
                () = stop.cancelled() => 0,
            };
            if count == 0 {
                return;
            }
            stop.run_until_cancelled(sleep(BATCH_DELAY)).await;
            while received.len() < MAX_BATCH_REQUESTS
                && let Ok(entry) = queued.try_recv()
            {
                received.push(entry);
            }
            let entries = merge(received.drain(..));
            entries.iter().for_each(write_line);
            self.store(&entries, stop).await;
        }
    }

    /// Stores a batch. While the store is unavailable, tries again until `stop`.
    async fn store(&self, entries: &[AuditEntry], stop: &CancellationToken) {
        let mut batch = Batch::new();
        for entry in entries {
            // An attempt whose outcome is unknown may have stored it.
            batch.insert_or_ignore(entry);
        }
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        while let Err(error) = self.services.store.commit(batch.clone()).await {
            if !error.is_retryable() || stop.is_cancelled() {
                tracing::error!(%error, count = entries.len(), "audit entries are only in the node's log");
                return count_unstored(entries.len());
            }
            tracing::warn!(%error, "the audit log can't be stored; retrying");
            stop.run_until_cancelled(sleep(backoff.next_delay())).await;
        }
    }
}

/// Joins entries of equal requests, in the order in which they came first.
fn merge(entries: impl Iterator<Item = AuditEntry>) -> Vec<AuditEntry> {
    let mut places: HashMap<AuditedRequest, usize> = HashMap::new();
    let mut merged: Vec<AuditEntry> = Vec::new();
    for entry in entries {
        match places.get(&entry.request) {
            Some(place) => merged[*place].count += entry.count,
            None => {
                places.insert(entry.request.clone(), merged.len());
                merged.push(entry);
            }
        }
    }
    merged
}

fn count_unstored(count: usize) {
    metrics::counter!("squall_audit_unstored_total").increment(count as u64);
}

#[cfg(test)]
mod tests {
    use model::{AuditEvent, AuditOutcome, Timestamp};

    use super::*;

    fn entry(user: &str) -> AuditEntry {
        let request = AuditedRequest {
            event: AuditEvent::Change,
            outcome: AuditOutcome::Succeeded,
            user: Some(user.to_owned()),
            address: None,
            method: "POST".to_owned(),
            route: "/executions".to_owned(),
            resource_type: "action".to_owned(),
            resource: Some("core.local".to_owned()),
            version: None,
            override_reason: None,
            via: None,
            status: 201,
        };
        let timestamp = Timestamp::from_micros(1_700_000_000_000_000);
        AuditEntry { id: Id::fresh(timestamp), timestamp, count: 1, request_id: None, request }
    }

    #[test]
    fn equal_requests_share_an_entry() {
        let merged = merge(["ana", "bob", "ana", "ana"].into_iter().map(entry));
        let counts: Vec<_> = merged.iter().map(|entry| (entry.request.user.as_deref(), entry.count)).collect();
        assert_eq!(counts, [(Some("ana"), 3), (Some("bob"), 1)]);
    }
}
