//! Reads the outcome of a tick from its trigger instance, enforcements and executions.

use std::time::Duration;

use budget::Budget;
use domain::executions::run::rule_keys;
use domain::executions::show::failure::Failure;
use domain::rules::flow_control::brakes::Brake;
use domain::{DomainError, Services};
use futures::future::BoxFuture;
use model::rule::schedule::{TickOutcome, TickRecord};
use model::trigger::timer::Schedule;
use model::trigger::timer::tick_id;
use model::{
    EnforcementStatus, Execution, Id, InstanceStatus, Rule, RuleEnforcement, Status, Timestamp, Trigger,
    TriggerInstance,
};
use store::{Condition, Query, StoreExt};

use super::read;
use crate::Result;
use crate::rules::enforce::enforcement_id;
use crate::rules::reports::one_line;

/// Age from which a tick without a trigger instance counts as missed.
const FIRING_GRACE_PERIOD: Duration = Duration::from_secs(5);
const MAX_CAUSE_CHARS: usize = 200;
const NO_MATCH: &str = "the rule's criteria didn't match";

/// A timer's rule, at the time of a check.
pub(super) struct Job<'a> {
    pub services: &'a Services,
    pub rule: Rule,
    pub timer: Trigger,
    pub schedule: Schedule,
    pub now: Timestamp,
}

/// Returns `true` if nothing shows that the rule was in effect at the tick.
pub(super) fn has_no_trace(tick: &TickRecord) -> bool {
    tick.outcome == TickOutcome::Missed || tick.cause.as_deref() == Some(NO_MATCH)
}

fn with_cause(at: Timestamp, outcome: TickOutcome, cause: Option<&str>) -> TickRecord {
    let cause = cause.map(|cause| format!("{:.MAX_CAUSE_CHARS$}", one_line(cause)));
    TickRecord { cause, ..TickRecord::new(at, outcome) }
}

impl Job<'_> {
    pub(super) fn observe_scheduled(&self, at: Timestamp) -> BoxFuture<'_, Result<TickRecord>> {
        self.observe(at, tick_id(self.timer.id, at), None)
    }

    /// Returns the present state of a tick. `execution` is an attempt of it, if one is known.
    pub(super) fn observe(
        &self,
        at: Timestamp,
        instance: Id,
        execution: Option<Id>,
    ) -> BoxFuture<'_, Result<TickRecord>> {
        Box::pin(async move {
            let before = Budget::mark();
            let tick = match execution {
                Some(execution) => self.of_execution(at, instance, execution).await?,
                None => self.of_instance(at, instance).await?,
            };
            before.refund();
            let is_open = matches!(tick.outcome, TickOutcome::Waiting | TickOutcome::Running | TickOutcome::Missed);
            Ok(TickRecord { open_instance: is_open.then_some(instance), ..tick })
        })
    }

    async fn of_instance(&self, at: Timestamp, id: Id) -> Result<TickRecord> {
        let Some(instance) = read::<TriggerInstance>(self.services, id).await? else {
            let is_recent = self.now < at.saturating_add(FIRING_GRACE_PERIOD);
            return Ok(TickRecord::new(at, if is_recent { TickOutcome::Waiting } else { TickOutcome::Missed }));
        };
        let Some(enforcement) = self.last_enforcement(&instance).await? else {
            return Ok(match instance.status {
                InstanceStatus::Pending | InstanceStatus::Processing => TickRecord::new(at, TickOutcome::Waiting),
                InstanceStatus::Processed => with_cause(at, TickOutcome::Skipped, Some(NO_MATCH)),
                InstanceStatus::ProcessingFailed => {
                    with_cause(at, TickOutcome::NotStarted, instance.failure_reason.as_deref())
                }
            });
        };
        if let Some(execution) = enforcement.execution_id {
            return self.of_execution(at, id, execution).await;
        }
        let reason = enforcement.failure_reason.or(enforcement.reason);
        let outcome = match enforcement.status {
            EnforcementStatus::Failed => TickOutcome::NotStarted,
            EnforcementStatus::Deferred => TickOutcome::Waiting,
            _ if reason.as_ref().is_some_and(|reason| reason.starts_with(Brake::MUTED)) => TickOutcome::Muted,
            _ => TickOutcome::Skipped,
        };
        Ok(with_cause(at, outcome, reason.as_deref()))
    }

    async fn last_enforcement(&self, instance: &TriggerInstance) -> Result<Option<RuleEnforcement>> {
        let is_final = |record: &RuleEnforcement| record.status != EnforcementStatus::Deferred;
        // Many rules may share the timer, which makes this cheaper than the query. With flow control, the first record
        // of a commit may be about an earlier tick.
        let first = read::<RuleEnforcement>(self.services, enforcement_id(&self.rule, instance, 0)).await?;
        if first.as_ref().is_some_and(|first| first.trigger_instance_id == instance.id && is_final(first)) {
            return Ok(first);
        }
        let query = Query::eq("trigger_instance", instance.id).and(Condition::Eq("rule_id", self.rule.id.into()));
        let all = self.services.store.find_all::<RuleEnforcement>(&query).await?;
        Ok(all.into_iter().map(|record| record.doc).max_by_key(|record| (is_final(record), record.enforced_at)))
    }

    async fn of_execution(&self, at: Timestamp, instance: Id, id: Id) -> Result<TickRecord> {
        let Some(execution) = self.last_attempt(instance, id).await? else {
            return Ok(with_cause(at, TickOutcome::Missed, Some("its execution was deleted")));
        };
        let started_at =
            execution.log.iter().find(|change| change.status == Status::Running).map(|change| change.timestamp);
        if rule_keys::continues(self.services, &execution).await? {
            let is_waiting =
                execution.status.is_unclaimed() || matches!(execution.status, Status::Pending | Status::Paused);
            let outcome = if is_waiting { TickOutcome::Waiting } else { TickOutcome::Running };
            return Ok(TickRecord { execution: Some(execution.id), ..TickRecord::new(at, outcome) });
        }
        let tick = match execution.status {
            Status::Succeeded => TickRecord::new(at, TickOutcome::Succeeded),
            _ => match Box::pin(Failure::read(self.services, &execution)).await {
                Ok(failure) if failure.is_cancellation => TickRecord::new(at, TickOutcome::Canceled),
                Err(DomainError::Store(error)) if error.is_retryable() => return Err(error.into()),
                failure => with_cause(at, TickOutcome::Failed, failure.ok().map(|failure| failure.cause).as_deref()),
            },
        };
        let duration = execution.end_timestamp.zip(started_at).map(|(end, start)| end.saturating_duration_since(start));
        let duration_ms = duration.and_then(|duration| duration.as_millis().try_into().ok());
        Ok(TickRecord { execution: Some(execution.id), duration_ms, ended_at: execution.end_timestamp, ..tick })
    }

    /// Returns the execution, or the last retry of it by a policy.
    async fn last_attempt(&self, instance: Id, id: Id) -> Result<Option<Box<Execution>>> {
        let known = read::<Execution>(self.services, id).await?.map(Box::new);
        let failed = known.as_ref().filter(|known| known.status.is_failed());
        let Some(cause) = failed.and_then(|failed| failed.cause.clone()) else { return Ok(known) };
        let query = Query::eq("trigger_instance", instance).and(Condition::Eq("rule", cause.rule_name.as_str().into()));
        let attempts = self.services.store.find_all::<Execution>(&query).await?.into_iter().filter(|attempt| {
            attempt.parent.is_none() && attempt.cause.as_ref().is_some_and(|own| own.rule_ref == cause.rule_ref)
        });
        Ok(attempts.max_by_key(|attempt| attempt.start_timestamp).map(|attempt| Box::new(attempt.doc)))
    }
}
