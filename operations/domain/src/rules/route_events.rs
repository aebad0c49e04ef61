//! The events that reach routes. Each step can be repeated.

use futures::future::BoxFuture;
use model::route::RouteEvent;
use model::route::incident::Problem;
use model::rule::schedule::TickOutcome;
use model::trigger::reports::{LateTick, RuleFailure};
use model::{Execution, Id, Status, TriggerInstance};
use serde::Deserialize;
use store::{Condition, Order, Query, StoreExt};

use crate::executions::report::item_digest;
use crate::executions::show::failure::Failure;
use crate::executions::show::summary;
use crate::executions::wait::approval;
use crate::routes::audience::{Job, Subject, jobs_of_run};
use crate::routes::messages::{ProblemReport, facts, failure_text, time};
use crate::routes::{approvals, incidents, redundancy};
use crate::triggers::ownership::INQUIRY_TRIGGER;
use crate::triggers::{
    FAILURE_TRIGGER, LATE_TRIGGER, REDUNDANCY_TRIGGER, REMINDER_TRIGGER, RULE_FAILURE_TRIGGER, payload,
};
use crate::{Result, Services};

/// Number of a trace's failed approvals that are compared with the cause of a failure.
const MAX_SEARCHED_APPROVALS: u64 = 20;

/// The fields of the failure trigger's payload that the execution lacks.
#[derive(Deserialize)]
struct RunFailure {
    execution_id: Id,
    cause: String,
    task: Option<String>,
}

/// Adds the messages that an event causes to the outbox.
pub async fn on_event(services: &Services, instance: &TriggerInstance) -> Result<()> {
    let report: BoxFuture<'_, Result<()>> = match instance.trigger.as_str() {
        FAILURE_TRIGGER => Box::pin(on_failed_run(services, instance)),
        RULE_FAILURE_TRIGGER => Box::pin(on_failed_rule(services, instance)),
        LATE_TRIGGER => Box::pin(on_late_tick(services, instance)),
        INQUIRY_TRIGGER | REMINDER_TRIGGER => Box::pin(approvals::on_request(services, instance)),
        REDUNDANCY_TRIGGER => Box::pin(redundancy::on_change(services, instance)),
        _ => return Ok(()),
    };
    if services.catalog.routes().await?.is_empty() { Ok(()) } else { report.await }
}

async fn on_failed_run(services: &Services, instance: &TriggerInstance) -> Result<()> {
    let Some(RunFailure { execution_id, cause, task }) = payload(instance) else { return Ok(()) };
    let Some(run) = services.store.read::<Execution>(execution_id).await? else { return Ok(()) };
    let Some(at) = run.end_timestamp else { return Ok(()) };
    let jobs = jobs_of_run(services, &run).await?;
    if jobs.is_empty() {
        return Ok(());
    }
    let tail = summary::read(services, &run).await?;
    // A cancellation hides a failed cleanup of a nested workflow among its other failures.
    let has_hidden_failure = run.hidden_failure.as_ref().is_some_and(|hidden| hidden.policy.is_none());
    let is_urgent = tail.has_failed_cleanup || has_hidden_failure || !run.unconfirmed_hosts().is_empty();
    if !is_urgent && let Some(approval) = rejected_approval(services, &run, &cause).await? {
        return approvals::on_rejection(services, &jobs, &run, approval, &cause).await;
    }
    let items = item_digest::read(services, &run).await;
    let cause = failure_text(&cause, &tail, items.as_ref());
    let report = ProblemReport {
        problem: Problem::Failed,
        started_at: run.start_timestamp,
        at,
        cause,
        facts: facts([
            ("Task", if tail.tasks.len() > 1 { Some(tail.tasks.join(".")) } else { task }),
            ("Status", Some(run.status.as_str().to_owned())),
            ("Exit code", tail.exit_code.map(|code| code.to_string())),
            ("Request", tail.request),
            ("Started by", run.user().filter(|_| run.cause.is_none()).map(str::to_owned)),
            ("Time", Some(time(at))),
        ]),
        items: items.filter(|items| !items.is_empty()),
        link: services.settings.execution_url(run.id),
        urgent_run: is_urgent.then_some(run.id),
    };
    incidents::on_problem(services, &jobs, &report, item_digest::read).await
}

/// Returns the approval whose rejection is the whole cause of a run's failure. The words alone could be a command's output.
async fn rejected_approval(services: &Services, run: &Execution, cause: &str) -> Result<Option<Id>> {
    let Some(rejection) = cause.find(approval::REJECTED).and_then(|start| cause.get(start..)) else { return Ok(None) };
    if run.runner_type == approval::RUNNER {
        return Ok(Some(run.id));
    }
    let query = Query::eq("trace", run.trace_id())
        .and(Condition::Eq("runner", approval::RUNNER.into()))
        .and(Condition::Eq("status", Status::Failed.into()))
        .order(Order::Desc("start_timestamp"))
        .limit(MAX_SEARCHED_APPROVALS);
    for found in services.store.find_all::<Execution>(&query).await? {
        // A cause may be cut short. One that goes on, such as with a failed cleanup, doesn't match.
        if Failure::read(services, &found).await?.cause.starts_with(rejection) {
            return Ok(Some(found.id));
        }
    }
    Ok(None)
}

async fn on_failed_rule(services: &Services, instance: &TriggerInstance) -> Result<()> {
    // An execution that was stored reports its own failure.
    let Some(failure) = payload::<RuleFailure>(instance).filter(|failure| failure.execution_id.is_none()) else {
        return Ok(());
    };
    let (mut jobs, at) = (jobs_of_rule(services, &failure.rule, &failure.action_ref).await?, instance.occurrence_time);
    jobs.iter_mut().for_each(|job| job.set_key(failure.key.as_deref()));
    let report = ProblemReport {
        problem: Problem::Failed,
        started_at: at,
        at,
        cause: failure.cause,
        facts: facts([("Status", Some("couldn't start".to_owned())), ("Time", Some(time(at)))]),
        items: None,
        link: failure.web_url,
        urgent_run: None,
    };
    incidents::on_problem(services, &jobs, &report, item_digest::read).await
}

async fn on_late_tick(services: &Services, instance: &TriggerInstance) -> Result<()> {
    let Some(tick) = payload::<LateTick>(instance) else { return Ok(()) };
    let mut jobs = jobs_of_rule(services, &tick.rule, &tick.action_ref).await?;
    if matches!(tick.outcome, TickOutcome::Failed | TickOutcome::NotStarted) {
        jobs.retain(|job| !job.route.reports(RouteEvent::Failed));
    }
    let report = ProblemReport {
        problem: Problem::Late,
        started_at: tick.scheduled_at,
        at: tick.deadline.min(services.now()),
        cause: tick.cause,
        facts: facts([("Scheduled", Some(time(tick.scheduled_at))), ("Deadline", Some(time(tick.deadline)))]),
        items: None,
        link: tick.web_url,
        urgent_run: None,
    };
    incidents::on_problem(services, &jobs, &report, item_digest::read).await
}

async fn jobs_of_rule(services: &Services, rule: &str, action: &str) -> Result<Vec<Job>> {
    let (routes, teams) = (services.catalog.routes().await?, services.rbac.teams().await?);
    Ok(Subject::from_rule(&teams, rule, action).jobs(&routes, &teams))
}
