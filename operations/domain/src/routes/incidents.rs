//! Stores each change of an incident in one commit with the message that reports it.

use futures::future::BoxFuture;
use model::outbox::Notification;
use model::route::RouteEvent;
use model::route::incident::{Incident, Problem};
use model::{Execution, Id, OutboxMessage, Rule, Status, Timestamp, TriggerInstance};
use store::{Batch, Condition, Order, Query, StoreExt};

use super::audience::{Job, jobs_of_run};
use super::messages::{self, ProblemReport};
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

/// Number of executions that are searched for a success that has overtaken a problem.
const MAX_SEARCHED_RUNS: u64 = 10;

pub(crate) async fn on_problem(services: &Services, jobs: &[Job], report: &ProblemReport) -> Result<()> {
    let event = match report.problem {
        Problem::Failed => RouteEvent::Failed,
        Problem::Late => RouteEvent::Late,
    };
    for job in jobs {
        let decide = |incident: &mut Incident| {
            let alert = incident.on_problem(report.problem, report.at, job.route.remind_every.0, services.now())?;
            Some(messages::problem(job, incident, report, alert))
        };
        if job.route.reports(event) && change(services, job, decide).await? {
            catch_up(services, job, report.started_at).await?;
        }
    }
    Ok(())
}

/// Ends the incidents of an execution's job if it has succeeded.
pub(crate) fn on_completed<'a>(services: &'a Services, run: &'a Execution) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        if run.status != Status::Succeeded {
            return Ok(());
        }
        for job in jobs_of_run(services, run).await? {
            on_success(services, &job, run).await?;
            if job.rule.is_some() {
                // The action may also have failed when somebody ran it by hand.
                on_success(services, &Job { rule: None, ..job }, run).await?;
            }
        }
        Ok(())
    })
}

async fn on_success(services: &Services, job: &Job, run: &Execution) -> Result<()> {
    let Some(at) = run.end_timestamp else { return Ok(()) };
    let is_open =
        services.store.read::<Incident>(job.incident_id()).await?.is_some_and(|found| found.problem.is_some());
    if !is_open || deadline(services, job, run).await?.is_some_and(|deadline| at > deadline) {
        return Ok(());
    }
    let decide = |incident: &mut Incident| {
        (incident.on_success(at) && job.route.reports(RouteEvent::Recovered))
            .then(|| messages::recovery(job, incident, at, services.settings.execution_url(run.id)))
    };
    change(services, job, decide).await.map(drop)
}

/// Returns the time after which the route reports a run as late. A success after it is no recovery.
async fn deadline(services: &Services, job: &Job, run: &Execution) -> Result<Option<Timestamp>> {
    let Some(cause) = run.cause.as_ref().filter(|_| job.rule.is_some() && job.route.reports(RouteEvent::Late)) else {
        return Ok(None);
    };
    let rule = services.store.find_first::<Rule>(&Query::eq("ref", cause.rule_ref.as_str())).await?;
    let Some(expect) = rule.and_then(|rule| rule.doc.expect) else { return Ok(None) };
    let tick = services.store.read::<TriggerInstance>(cause.trigger_instance_id).await?;
    // A request to run now has no deadline.
    Ok(tick.filter(|tick| tick.only_rule.is_none()).map(|tick| expect.deadline(tick.occurrence_time)))
}

/// Applies a success that found no incident, because the event of the problem was still on its way.
async fn catch_up(services: &Services, job: &Job, since: Timestamp) -> Result<()> {
    let query = match job.rule.as_deref().and_then(|rule| rule.split_once('.')) {
        Some((_, name)) => Query::eq("rule", name),
        None => Query::eq("action", job.action.as_str()),
    };
    let query = query
        .and(Condition::Eq("status", Status::Succeeded.into()))
        .and(Condition::Ge("start_timestamp", since.into()))
        .order(Order::Desc("start_timestamp"))
        .limit(MAX_SEARCHED_RUNS);
    for run in services.store.find_all::<Execution>(&query).await? {
        if jobs_of_run(services, &run).await?.iter().any(|other| other.incident_id() == job.incident_id()) {
            return on_success(services, job, &run).await;
        }
    }
    Ok(())
}

/// Changes a job's incident. Returns `true` if that has added a message.
async fn change(
    services: &Services,
    job: &Job,
    decide: impl Fn(&mut Incident) -> Option<Notification> + Send,
) -> Result<bool> {
    let (id, mut retries) = (job.incident_id(), ConflictRetries::default());
    loop {
        let stored = services.store.read::<Incident>(id).await?;
        let before = stored.as_ref().map_or_else(|| Incident::new(id), |stored| stored.doc.clone());
        let (mut incident, now) = (before.clone(), services.now());
        let message = decide(&mut incident)
            .map(|notification| OutboxMessage::for_route(Id::fresh(now), &job.route, notification, now));
        if incident == before {
            return Ok(false);
        }
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &incident);
        if let Some(message) = &message {
            batch.insert_or_ignore(message);
        }
        if retries.commit(&*services.store, batch, is_overtaken).await? {
            let Some(message) = message else { return Ok(false) };
            services.publish_change::<OutboxMessage>(message.id);
            return Ok(true);
        }
    }
}
