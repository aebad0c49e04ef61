//! Carries out administrators' requests to delete history.

use std::time::Duration;

use model::Timestamp;
use model::cluster::garbage_clock::PurgeRequest;
use store::StoreError;

use super::collections::{EXECUTIONS, Kind, RULE_ENFORCEMENTS, TOKENS, TRIGGER_INSTANCES};
use super::executions::StuckWorkflows;
use super::{CollectError, Collector, Result};
use crate::queue::pause;

/// Interval between checks for a request, whose author waits for it.
const REQUEST_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Delay after a purge that has failed.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// The time in a request before which one kind is deleted.
type Part = fn(&mut PurgeRequest) -> &mut Option<Timestamp>;

const PARTS: [(Kind, Part); 4] = [
    (EXECUTIONS, |request| &mut request.executions),
    (TRIGGER_INSTANCES, |request| &mut request.trigger_instances),
    (RULE_ENFORCEMENTS, |request| &mut request.rule_enforcements),
    (TOKENS, |request| &mut request.tokens),
];

impl Collector {
    pub(super) async fn serve_purges(&self) {
        loop {
            let purged = self.purge().await;
            let delay = if purged.is_ok() { REQUEST_CHECK_INTERVAL } else { RETRY_DELAY };
            if self.report("purge", purged) || !pause(delay, &self.stop).await {
                return;
            }
        }
    }

    /// Carries out the request in the store, and removes each of its parts once that is done.
    async fn purge(&self) -> Result<u64> {
        let mut request = self.clock().await?.map(|clock| clock.purge).unwrap_or_default();
        let mut deleted = 0;
        for (kind, part) in PARTS {
            let Some(before) = *part(&mut request) else { continue };
            deleted += self.delete_older(kind, before, &mut StuckWorkflows::default()).await?;
            let Some(mut clock) = self.clock().await? else { break };
            request = clock.purge;
            // A request that has replaced this one meanwhile stays.
            if part(&mut clock.doc.purge).take() == Some(before) {
                match self.update_clock(&clock).await {
                    // The next check finds nothing to delete, and tries again.
                    Err(CollectError::Store(StoreError::Stale { .. })) => {}
                    updated => updated?,
                }
            }
        }
        Ok(deleted)
    }
}
