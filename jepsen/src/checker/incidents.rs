//! Checker of the workload `alerts`: the incidents that are open at a route's receiver are exactly the failing jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use model::Status;
use serde::{Deserialize, Serialize};

use super::Violation;
use crate::history::{Micros, Operation};

/// A run of a job. A job's runs are numbered from 0, and each is requested after the previous one has completed.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunName {
    pub job: String,
    pub number: usize,
}

impl fmt::Display for RunName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.job, self.number)
    }
}

/// An execution after the run. The times are those of the nodes' clocks.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JobRun {
    pub name: RunName,
    pub id: String,
    pub status: Status,
    pub started: Micros,
    pub ended: Option<Micros>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MessageKind {
    Failed,
    Recovered,
}

/// An attempt to deliver a message, as the receiver saw it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Delivery {
    pub at: Micros,
    /// The same in all attempts.
    pub id: String,
    pub kind: MessageKind,
    pub incident: Option<String>,
    pub job: String,
    /// The message has taken effect, even if the sender got an error.
    pub is_accepted: bool,
}

/// The numbers of a route's messages that haven't arrived.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outbox {
    pub waiting: u64,
    pub undelivered: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct IncidentsRecord {
    /// Events that start runs, with the response's status: 202 if the event was accepted, 409 while the node that got it
    /// first may still be working on it. Those with the same name are repetitions.
    pub events: Vec<Operation<RunName, u16>>,
    pub runs: Vec<JobRun>,
    pub outbox: Outbox,
    /// In the order of their arrival.
    pub deliveries: Vec<Delivery>,
}

/// The part of a record that is about one job.
#[derive(Default)]
struct Job<'a> {
    /// In the order of their numbers.
    runs: Vec<&'a JobRun>,
    deliveries: Vec<&'a Delivery>,
}

impl IncidentsRecord {
    fn jobs(&self) -> BTreeMap<&str, Job<'_>> {
        let mut jobs = BTreeMap::<&str, Job<'_>>::new();
        self.runs.iter().for_each(|run| jobs.entry(&run.name.job).or_default().runs.push(run));
        self.deliveries.iter().for_each(|delivery| jobs.entry(&delivery.job).or_default().deliveries.push(delivery));
        jobs.values_mut().for_each(|job| job.runs.sort_by_key(|run| run.name.number));
        jobs
    }

    /// Returns `true` if one job is failing in the end, and another one has recovered.
    pub fn is_mixed(&self) -> bool {
        let jobs = self.jobs();
        let judged = || jobs.values().filter(|job| job.is_ordered() && job.has_failed());
        judged().any(Job::is_failing) && judged().any(|job| !job.is_failing())
    }
}

const fn is_failure(run: &JobRun) -> bool {
    matches!(run.status, Status::Failed | Status::Timeout | Status::Abandoned)
}

impl Job<'_> {
    fn has_failed(&self) -> bool {
        self.runs.iter().any(|run| is_failure(run))
    }

    fn is_failing(&self) -> bool {
        self.runs.last().is_some_and(|run| is_failure(run))
    }

    /// Returns `false` if a wrong clock has dated a run before the end of the previous one. Routes go by these times.
    fn is_ordered(&self) -> bool {
        self.runs.is_sorted_by(|earlier, later| earlier.ended.is_some_and(|ended| ended < later.started))
    }

    /// Returns the messages that have taken effect. The receiver ignores further copies, which have the same id.
    fn messages(&self) -> Vec<&Delivery> {
        let mut seen = BTreeSet::new();
        self.deliveries.iter().copied().filter(|delivery| delivery.is_accepted && seen.insert(&delivery.id)).collect()
    }

    fn violations(&self, name: &str) -> Vec<Violation> {
        let mut found = Vec::new();
        let mut opened = BTreeSet::new();
        let mut open = BTreeSet::new();
        for message in self.messages() {
            // Nothing can close an alert without an incident.
            let incident = message.incident.as_ref().unwrap_or(&message.id);
            // No job runs for long enough to get a reminder.
            let is_due = match message.kind {
                MessageKind::Failed => open.insert(incident) && opened.insert(incident),
                MessageKind::Recovered => open.remove(incident),
            };
            if !is_due {
                let summary = format!("message {} about job {name} is a second one, or out of order", message.id);
                found.push(("alerts-arrive-in-order", summary));
            }
        }
        let failures = self.runs.iter().filter(|run| is_failure(run)).count();
        if opened.len() > failures || (opened.is_empty() && failures > 0) {
            let summary = format!("job {name} has failed {failures} times, and got {} alerts", opened.len());
            found.push(("failures-are-reported", summary));
        }
        if self.is_ordered() && open.len() != usize::from(self.is_failing()) {
            let state = if self.is_failing() { "is failing" } else { "isn't failing" };
            found.push((
                "open-alerts-are-failing-jobs",
                format!("job {name} {state}, and has {} open alerts", open.len()),
            ));
        }
        found.into_iter().map(|(guarantee, summary)| Violation::new(guarantee, summary, self.history())).collect()
    }

    fn history(&self) -> Vec<String> {
        let runs = self.runs.iter().map(|run| {
            let at = run.ended.unwrap_or(run.started);
            format!("{at} run {} is {}: execution {}", run.name, run.status.as_str(), run.id)
        });
        let deliveries = self.deliveries.iter().map(|Delivery { at, id, kind, incident, is_accepted, .. }| {
            let reaction = if *is_accepted { "accepts" } else { "refuses" };
            format!(
                "{at} the receiver {reaction} message {id}: {kind:?}, incident {}",
                incident.as_deref().unwrap_or("none")
            )
        });
        let mut events: Vec<String> = runs.chain(deliveries).collect();
        events.sort();
        events
    }
}

pub fn check(record: &IncidentsRecord) -> Vec<Violation> {
    let mut violations = runs_complete(record);
    violations.extend(record.jobs().iter().flat_map(|(name, job)| job.violations(name)));
    if record.outbox != Outbox::default() {
        let Outbox { waiting, undelivered } = record.outbox;
        let summary = format!("{waiting} messages are still waiting, and {undelivered} were given up");
        violations.push(Violation::new("messages-are-delivered", summary, Vec::new()));
    }
    violations
}

/// Checks that each accepted event has one run, that no event has more, and that all runs have completed.
fn runs_complete(record: &IncidentsRecord) -> Vec<Violation> {
    let accepted = record.events.iter().filter(|event| event.outcome.ok() == Some(&202));
    let mut counts: BTreeMap<&RunName, usize> = accepted.map(|event| (&event.call, 0)).collect();
    record.runs.iter().for_each(|run| *counts.entry(&run.name).or_default() += 1);
    let miscounted = counts.into_iter().filter(|(_, count)| *count != 1).map(|(name, count)| {
        Violation::new("events-run-once", format!("event {name} has {count} executions"), Vec::new())
    });
    let open = record.runs.iter().filter(|run| !run.status.is_completed()).map(|run| {
        let summary = format!("execution {} is still {}", run.id, run.status.as_str());
        Violation::new("executions-complete", summary, Vec::new())
    });
    miscounted.chain(open).collect()
}
