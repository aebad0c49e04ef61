//! `core.playbook`: runs `ansible-playbook`, and follows it through a callback plug-in.

mod ansible;
mod events;
mod jobs;
mod parameters;
mod report;
mod selected_hosts;
mod ssh_defaults;
mod workspace;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use domain::executions::show::host_results::HostResults;
use serde::Deserialize;
use serde_json::json;

use self::ansible::Ansible;
use self::events::{Event, Events};
use self::jobs::{Job, Jobs};
use self::parameters::Parameters;
use self::report::Report;
use crate::process::Exit;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::outcome::out_of_memory;
use crate::stop::StopReason;

pub struct Playbook;

#[async_trait]
impl Runner for Playbook {
    fn needs_python(&self) -> bool {
        true
    }

    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let run = &*run;
        let parameters = Parameters::read(run)?;
        let earlier = HostResults::before(run.services, run.execution).await?.succeeded;
        let arguments = parameters.arguments(earlier.keys())?;
        let ansible = Ansible::prepare(run, &parameters).await?;
        let group = run.host.group(run.execution.id.to_string()).await?;
        let (mut report, mut jobs) = (Report::new(run, &parameters), Jobs::default());
        let (process, events) = ansible.start(&ansible.playbook, arguments, group.as_ref())?;
        let (began, timeout) = (Instant::now(), Duration::from_secs(parameters.timeout));
        let (finished, followed) = tokio::join!(
            process.wait(run, timeout, run.stop.clone(), &run.live),
            follow(run, events, &mut report, &mut jobs),
        );
        let finished = finished?;
        let is_interrupted = finished.timed_out || finished.stopped.is_some() || !report.has_recap();
        let memory_error = match group {
            Some(group) => group.end(is_interrupted).await,
            None => None,
        };
        let unconfirmed = match finished.stopped {
            // Another attempt at stopping them follows from the record.
            Some(StopReason::SessionLost) => jobs::hosts(&jobs.unfinished()),
            _ if is_interrupted => jobs::stop(run, &ansible, jobs.unfinished()).await,
            // The playbook has expected to lose any connections, as at a reboot.
            _ if finished.exit == Exit::Code(0) => BTreeSet::new(),
            _ => jobs::outlast(run, &ansible, jobs.into_disconnected(), timeout.saturating_sub(began.elapsed())).await,
        };
        report.explain_stored_keys(&ansible.selected);
        let mut outcome = report.into_outcome(finished, followed.err(), unconfirmed);
        if !earlier.is_empty()
            && let Some(hosts) = outcome.result.get("hosts").and_then(model::Json::into_fields)
        {
            outcome.result.insert("hosts", model::JsonMap::from_iter(earlier.into_iter().chain(hosts)));
        }
        out_of_memory(&mut outcome, memory_error);
        Ok(outcome)
    }

    async fn confirm_end(&self, run: &mut Attempt<'_>, hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        let Some(work) = &run.execution.remote_work else { return Ok(()) };
        let mut jobs = BTreeSet::<Job>::deserialize(&work.details)?;
        jobs.retain(|job| hosts.contains(&job.host));
        let ansible = Ansible::prepare(run, &Parameters::read(run)?).await?;
        let ended = &jobs::hosts(&jobs) - &jobs::find_unconfirmed(run, &ansible, &jobs).await;
        hosts.retain(|host| !ended.contains(host));
        Ok(())
    }

    async fn stop_lost_attempt(&self, run: &mut Attempt<'_>, hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        let Some(work) = &run.execution.remote_work else { return Ok(()) };
        let jobs = BTreeSet::<Job>::deserialize(&work.details)?;
        let ansible = Ansible::prepare(run, &Parameters::read(run)?).await?;
        *hosts = jobs::stop(run, &ansible, jobs).await;
        Ok(())
    }
}

/// Reads the events of a playbook. A task starts only after the store has its job, so none starts after an error.
async fn follow(
    run: &Attempt<'_>,
    mut events: Events,
    report: &mut Report<'_>,
    jobs: &mut Jobs,
) -> Result<(), AttemptError> {
    let (mut known_hosts, mut recorded) = (BTreeSet::new(), BTreeSet::new());
    while let Some(event) = events.next().await? {
        if let Event::Started { job: Some(job), address, .. } = &event {
            report.check_address(&job.host, address.as_deref())?;
        }
        jobs.on_event(run, &event)?;
        if let Event::Started { host, job, .. } = &event {
            let names = [host].into_iter().chain(job.as_ref().map(|job| &job.host));
            let new = Vec::from_iter(names.filter(|name| known_hosts.insert(String::clone(name))).cloned());
            if !new.is_empty() {
                run.record_hosts(new).await;
            }
            let unfinished = jobs.unfinished();
            if unfinished != recorded {
                run.record_remote_work(jobs::hosts(&unfinished), json!(unfinished)).await?;
                recorded = unfinished;
            }
            events.allow_start().await;
        }
        report.on_event(event)?;
        let mut stop = run.stop.clone();
        tokio::select! {
            () = run.live.room() => {}
            _ = stop.next() => {}
        }
    }
    Ok(())
}
