//! Stores each change of an incident in one commit with the message that reports it.

use std::time::Duration;

use api::executions::ItemDigest;
use futures::future::BoxFuture;
use model::outbox::Notification;
use model::route::RouteEvent;
use model::route::incident::{Incident, Problem};
use model::{Execution, Id, OutboxMessage, Rule, Status, Timestamp, TriggerInstance};
use store::{Batch, Condition, Order, Query, StoreExt};

use super::audience::{Job, jobs_of_run};
use super::messages::{self, ProblemReport, SuccessReport};
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services, outbox};

/// Number of executions that are searched for a success that has overtaken a problem.
const MAX_SEARCHED_RUNS: u64 = 1_000;
/// Number of a rule's keys that can have open incidents on a route. Further ones share one incident.
const MAX_OPEN_KEYS: u64 = 1_000;
const MAX_RECOVERIES_AT_ONCE: u64 = 500;

/// Reads the state of a run's items, which a higher layer computes. `None` means that it couldn't be read.
pub(crate) type ReadItems = for<'a> fn(&'a Services, &'a Execution) -> BoxFuture<'a, Option<ItemDigest>>;

pub(crate) async fn on_problem(
    services: &Services,
    jobs: &[Job],
    report: &ProblemReport,
    read_items: ReadItems,
) -> Result<()> {
    let event = match report.problem {
        Problem::Failed => RouteEvent::Failed,
        Problem::Late => RouteEvent::Late,
    };
    for job in jobs {
        if !job.route.reports(event) {
            continue;
        }
        let is_excess =
            job.key.is_some() && !is_open(services, job).await? && open_keys(services, job).await? >= MAX_OPEN_KEYS;
        let job = &if is_excess { job.without_key() } else { job.clone() };
        // With this id, a repeated event adds no second message.
        let urgent = report
            .urgent_run
            .map(|run| Id::derive("urgent", report.at, &[&run.to_string(), &job.route.id.to_string()]));
        let remind_every = if urgent.is_some() { Duration::ZERO } else { job.route.remind_every.0 };
        let decide = |incident: &mut Incident| {
            let alert = incident.on_problem(report.problem, report.at, remind_every, services.now())?;
            Some(messages::problem(job, incident, report, alert))
        };
        change(services, job, urgent, decide).await?;
        if let Some(id) = urgent {
            let message = messages::overtaken_problem(job, report);
            outbox::add(services, &OutboxMessage::for_route(id, &job.route, message, services.now())).await?;
        }
        catch_up(services, job, report, read_items).await?;
    }
    Ok(())
}

/// Ends the incidents of an execution's job if it has succeeded.
pub(crate) fn on_completed<'a>(
    services: &'a Services,
    run: &'a Execution,
    read_items: ReadItems,
) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        super::approvals::on_end(services, run).await?;
        if run.status != Status::Succeeded {
            return Ok(());
        }
        for job in jobs_of_run(services, run).await? {
            on_success(services, &job, run, read_items).await?;
            let whole = job.without_key();
            if job.key.is_some() && is_open(services, &whole).await? && open_keys(services, &job).await? == 0 {
                on_success(services, &whole, run, read_items).await?;
            }
            if job.rule.is_some() && job.key.is_none() {
                // The action may also have failed when somebody ran it by hand. A key's success may be on another host.
                on_success(services, &Job { rule: None, ..job }, run, read_items).await?;
            }
        }
        Ok(())
    })
}

async fn is_open(services: &Services, job: &Job) -> Result<bool> {
    Ok(services.store.read::<Incident>(job.incident_id()).await?.is_some_and(|found| found.problem.is_some()))
}

async fn open_keys(services: &Services, job: &Job) -> Result<u64> {
    Ok(services
        .store
        .count_all::<Incident>(&Query::eq("open_key_of", job.without_key().incident_id().to_string().as_str()))
        .await?)
}

async fn on_success(services: &Services, job: &Job, run: &Execution, read_items: ReadItems) -> Result<()> {
    let Some(at) = run.end_timestamp else { return Ok(()) };
    if !is_open(services, job).await? {
        return Ok(());
    }
    let is_slow = deadline(services, job, run).await?.is_some_and(|deadline| at > deadline);
    let is_reported = job.route.reports(RouteEvent::Recovered);
    let items = if is_reported { read_items(services, run).await } else { None };
    let report = SuccessReport { at, items, link: services.settings.execution_url(run.id) };
    let decide = |incident: &mut Incident| {
        if is_slow {
            let is_news = is_reported
                && incident.problem.is_some()
                && !std::mem::replace(&mut incident.is_late_success_reported, true);
            return is_news.then(|| messages::late_success(job, incident, &report));
        }
        let recovery = is_reported.then(|| messages::recovery(job, incident, &report));
        if incident.on_success(at) {
            return recovery;
        }
        incident.recovery = incident
            .recovers_at()
            .zip(recovery)
            .map(|(at, recovery)| Box::new(OutboxMessage::for_route(Id::fresh(at), &job.route, recovery, at)));
        None
    };
    change(services, job, None, decide).await
}

/// Reports the recovery of flapping jobs that have calmed down, and may never run again.
pub async fn end_calm_incidents(services: &Services) -> Result<()> {
    let due = Query::filter(Condition::Le("recovers_at", services.now().into())).order(Order::Asc("recovers_at"));
    for mut incident in services.store.find_all::<Incident>(&due.limit(MAX_RECOVERIES_AT_ONCE)).await? {
        let mut batch = Batch::new();
        if let Some(message) = incident.doc.on_calm(services.now()) {
            batch.insert_or_ignore(&OutboxMessage { created_at: services.now(), ..*message });
        }
        batch.update(&incident);
        services.store.commit(batch).await?;
    }
    Ok(())
}

/// Returns the time after which a run's success is too slow to be a recovery. It counts from the run's request, because
/// the job isn't at fault if the timers were down.
async fn deadline(services: &Services, job: &Job, run: &Execution) -> Result<Option<Timestamp>> {
    let Some(cause) = run.cause.as_ref().filter(|_| job.rule.is_some() && job.route.reports(RouteEvent::Late)) else {
        return Ok(None);
    };
    let rule = services.store.find_first::<Rule>(&Query::eq("ref", cause.rule_ref.as_str())).await?;
    let Some(expect) = rule.and_then(|rule| rule.doc.expect) else { return Ok(None) };
    let tick = services.store.read::<TriggerInstance>(cause.trigger_instance_id).await?;
    // A request to run now has no deadline.
    Ok(tick.filter(|tick| tick.only_rule.is_none()).map(|_| expect.deadline(run.start_timestamp)))
}

/// Applies a success that found no incident, because the event of the problem was still on its way.
async fn catch_up(services: &Services, job: &Job, report: &ProblemReport, read_items: ReadItems) -> Result<()> {
    let query = match job.rule.as_deref().and_then(|rule| rule.split_once('.')) {
        Some((_, name)) => Query::eq("rule", name),
        None => Query::eq("action", job.action.as_str()),
    };
    let query = query
        .and(Condition::Eq("status", Status::Succeeded.into()))
        .and(Condition::Ge("start_timestamp", report.started_at.into()))
        .and(Condition::Ge("end_timestamp", report.at.into()))
        .order(Order::Desc("start_timestamp"))
        .limit(MAX_SEARCHED_RUNS);
    for run in services.store.find_all::<Execution>(&query).await? {
        if jobs_of_run(services, &run).await?.iter().any(|other| other.incident_id() == job.incident_id()) {
            return on_success(services, job, &run, read_items).await;
        }
    }
    Ok(())
}

/// Changes a job's incident. Its message gets a new id, unless `message_id` is set.
async fn change(
    services: &Services,
    job: &Job,
    message_id: Option<Id>,
    decide: impl Fn(&mut Incident) -> Option<Notification> + Send,
) -> Result<()> {
    let (id, mut retries) = (job.incident_id(), ConflictRetries::default());
    loop {
        let stored = services.store.read::<Incident>(id).await?;
        let before = stored.as_ref().map_or_else(|| Incident::new(id), |stored| stored.doc.clone());
        let (mut incident, now) = (before.clone(), before.message_time(services.now()));
        let message = decide(&mut incident).map(|notification| {
            OutboxMessage::for_route(message_id.unwrap_or_else(|| Id::fresh(now)), &job.route, notification, now)
        });
        if incident == before {
            return Ok(());
        }
        incident.rule = job.key.as_ref().map(|_| job.without_key().incident_id());
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &incident);
        if let Some(message) = &message {
            batch.insert_or_ignore(message);
        }
        if retries.commit(&*services.store, batch, is_overtaken).await? {
            if let Some(message) = message {
                services.publish_change::<OutboxMessage>(message.id);
            }
            return Ok(());
        }
    }
}
