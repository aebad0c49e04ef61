//! The garbage collector duty.
//!
//! Deletes by id in batches, under the duty's fence and with pauses: completed executions with their output, results
//! and workflows, old output, processed trigger instances, rule enforcements, tokens, entries of the audit log, messages
//! to the chat, records of changes of many executions, expired datastore keys, and snapshots that no execution refers
//! to. It never deletes an execution that isn't completed, or anything younger than its time to live. It also protects
//! secrets that an earlier release stored in clear.

mod clock;
mod collections;
mod executions;
mod files;
mod inquiries;
mod purge;
mod secrets;
mod snapshots;

use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::cluster::duty::{fence, run_while_leased};
use model::{Duty, Lease, Timestamp};
use store::{Fence, StoreError};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::Role;
use crate::queue::pause;
use crate::settings::GarbageSettings;
use collections::{
    AUDIT_ENTRIES, BULK_OPERATIONS, EXECUTIONS, FAILED_MESSAGE_RETENTION, FAILED_MESSAGES, MESSAGE_RETENTION, MESSAGES,
    MUTE_RETENTION, OUTPUTS, RECOVERY_ATTEMPTS, RECOVERY_RETENTION, RULE_ENFORCEMENTS, RULE_MUTES, RUNNER_LEASES,
    TOKENS, TRIGGER_INSTANCES,
};
use executions::StuckWorkflows;

/// Minimum interval between collections, whatever the settings say.
const MIN_COLLECTION_INTERVAL: Duration = Duration::from_millis(10);

/// State shared by all collections under one lease.
#[derive(Debug)]
struct Collector {
    services: Arc<Services>,
    settings: GarbageSettings,
    fence: Fence,
    stop: CancellationToken,
}

type Result<T, E = CollectError> = std::result::Result<T, E>;

/// Reason why a collection ends early.
#[derive(Debug, thiserror::Error)]
enum CollectError {
    #[error("the collector is stopping")]
    Stopped,
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Collects whenever this node holds [`Duty::GarbageCollector`], until `cancel`. Every node may run this role.
pub fn run_garbage_collector(
    services: Arc<Services>,
    settings: GarbageSettings,
    leases: watch::Receiver<Option<Lease>>,
    cancel: CancellationToken,
) -> Role {
    Box::pin(async move {
        run_while_leased(Duty::GarbageCollector, leases, &cancel, |lease, stop| {
            let fence = fence(Duty::GarbageCollector, lease);
            let collector = Collector { services: services.clone(), settings: settings.clone(), fence, stop };
            async move { collector.run().await }
        })
        .await;
    })
}

impl Collector {
    /// Runs the loops side by side, so that a slow one delays no other. The first ones delete or end documents that carry
    /// their own expiry time, and carry out an administrator's requests to delete history.
    async fn run(&self) {
        tokio::join!(
            Box::pin(self.repeat("keys", || self.expired_keys())),
            Box::pin(self.repeat("named_requests", || self.named_requests())),
            Box::pin(self.repeat("inquiries", || self.inquiries())),
            Box::pin(self.repeat("files", || self.unlinked_files())),
            Box::pin(self.serve_purges()),
            Box::pin(self.collect()),
            Box::pin(self.protect_secrets()),
            Box::pin(snapshots::collect(self))
        );
    }

    /// Repeats a short collection until the collector is to stop.
    async fn repeat<F: Future<Output = Result<u64>>>(&self, what: &'static str, collect: impl Fn() -> F) {
        let interval = self.settings.key_expiry_interval.max(MIN_COLLECTION_INTERVAL);
        while !self.report(what, collect().await) && pause(interval, &self.stop).await {}
    }

    /// Deletes documents that are older than the time to live of their kind.
    async fn collect(&self) {
        let mut stuck = StuckWorkflows::default();
        // The time before the first collection is unknown. One collection interval is a small guess, and lets nodes
        // that never run for a whole interval collect, too.
        let (mut since, mut before) = (Instant::now(), self.settings.interval.0);
        loop {
            let stop = match self.time(before + since.elapsed()).await {
                Ok(now) => {
                    (since, before) = (Instant::now(), Duration::ZERO);
                    self.collect_by(now, &mut stuck).await
                }
                Err(cut) => self.report("clock", Err(cut)),
            };
            if stop || !pause(self.settings.interval.0.max(MIN_COLLECTION_INTERVAL), &self.stop).await {
                return;
            }
        }
    }

    /// Runs all collections, one after the other. Returns `true` if the collector is to stop.
    async fn collect_by(&self, now: Timestamp, stuck: &mut StuckWorkflows) -> bool {
        let settings = &self.settings;
        for (what, ttl, kind) in [
            ("executions", settings.action_executions_ttl, EXECUTIONS),
            ("execution_outputs", settings.action_executions_output_ttl, OUTPUTS),
            ("trigger_instances", settings.trigger_instances_ttl, TRIGGER_INSTANCES),
            ("rule_enforcements", settings.rule_enforcements_ttl, RULE_ENFORCEMENTS),
            ("tokens", settings.tokens_ttl, TOKENS),
            ("audit", settings.audit_ttl, AUDIT_ENTRIES),
            ("chat_messages", Some(MESSAGE_RETENTION), MESSAGES),
            ("failed_messages", Some(FAILED_MESSAGE_RETENTION), FAILED_MESSAGES),
            ("bulk_operations", settings.audit_ttl, BULK_OPERATIONS),
            ("recovery_attempts", Some(RECOVERY_RETENTION), RECOVERY_ATTEMPTS),
            ("rule_mutes", Some(MUTE_RETENTION), RULE_MUTES),
            ("runner_leases", Some(RECOVERY_RETENTION), RUNNER_LEASES),
        ] {
            let Some(ttl) = ttl else { continue };
            let deleted = self.delete_older(kind, now.saturating_sub(ttl.0), stuck).await;
            if self.report(what, deleted) || !pause(settings.sleep_delay, &self.stop).await {
                return true;
            }
        }
        false
    }

    /// Logs what a collection did. Returns `true` if the collector is to stop.
    fn report(&self, what: &'static str, outcome: Result<u64>) -> bool {
        match outcome {
            Ok(0) => false,
            Ok(deleted) => {
                tracing::info!(what, deleted, "collected");
                false
            }
            Err(CollectError::Stopped) => true,
            Err(CollectError::Store(StoreError::StaleFence { current, .. })) => {
                tracing::warn!(current, "another node is collecting garbage");
                self.stop.cancel();
                true
            }
            Err(error @ CollectError::Store(_)) => {
                tracing::warn!(what, %error, "the collection was interrupted; it continues next time");
                false
            }
        }
    }
}
