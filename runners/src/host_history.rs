//! Adds the hosts that an attempt learns of to its execution.

use domain::executions::record::hosts;

use crate::runner::Attempt;
use crate::worker::until_store_answers;

impl Attempt<'_> {
    /// Records hosts on which the attempt acts. Each call with a new one writes the execution, so callers pass batches.
    pub async fn record_hosts(&self, names: Vec<String>) {
        if names.is_empty() {
            return;
        }
        let secrets = self.secrets.lock().clone();
        let record = || Box::pin(hosts::record(self.services, self.execution, &names, &secrets));
        if let Some(Err(error)) = until_store_answers(&self.stop, record).await {
            tracing::warn!(%error, "the execution's hosts can't be recorded");
        }
    }
}
