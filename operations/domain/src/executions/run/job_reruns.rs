//! Adds the successful re-run of a scheduled job to the job's outcomes, which clears its failure.

use model::rule::schedule::{TickOutcome, TickRecord};
use model::{Execution, Rule, ScheduleRecord, Status};
use store::{Batch, Query, StoreError, StoreExt};

use crate::routes::audience::rule_of_rerun;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

/// May be repeated.
pub(super) async fn on_completed(services: &Services, run: &Execution) -> Result<()> {
    let Some(rule) = rule_of_rerun(run).filter(|_| run.status == Status::Succeeded) else { return Ok(()) };
    let Some(rule) = services.store.find_first::<Rule>(&Query::eq("ref", rule)).await?.map(|rule| rule.id) else {
        return Ok(());
    };
    let mut retries = ConflictRetries::default();
    loop {
        let mut record = match services.store.read::<ScheduleRecord>(rule).await {
            Ok(Some(record)) => record,
            // Only the rules of timers have records, and the rules engine replaces one that can't be read.
            Ok(None) | Err(StoreError::Corrupt { .. }) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        record.doc.put(success(run), services.now());
        let mut batch = Batch::new();
        batch.update(&record);
        if retries.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

fn success(run: &Execution) -> TickRecord {
    // The last tasks of a workflow say nothing about the job's usual duration.
    let start = run.log.iter().find(|change| change.status == Status::Running).filter(|_| run.continued().is_none());
    let duration = run.end_timestamp.zip(start).map(|(end, start)| end.saturating_duration_since(start.timestamp));
    TickRecord {
        execution: Some(run.id),
        duration_ms: duration.and_then(|duration| duration.as_millis().try_into().ok()),
        ended_at: run.end_timestamp,
        ..TickRecord::new(run.start_timestamp, TickOutcome::Succeeded)
    }
}
