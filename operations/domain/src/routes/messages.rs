//! The wording of messages about jobs. All of it is plain text, which the senders escape.

use api::executions::{ItemDigest, RowState};
use model::execution::failure::FailureSummary;
use model::outbox::{Fact, Notification, NotificationKind};
use model::route::incident::{Alert, Incident, Problem};
use model::{Id, Timestamp};

use super::audience::Job;
use super::items;

const FLAPPING_NOTE: &str =
    "This job keeps failing and recovering. It counts as recovered once it has had no problem for an hour.";

const UNREAD_ITEMS_NOTE: &str = "Squall couldn't read the state of this run's hosts or items. See the run's page.";

/// A run that has failed, couldn't start or is late.
pub(crate) struct ProblemReport {
    pub problem: Problem,
    /// Time at which the run began, or should have.
    pub started_at: Timestamp,
    pub at: Timestamp,
    /// Secrets are masked.
    pub cause: String,
    pub facts: Vec<Fact>,
    /// The same as `cause` says about a run's items.
    pub items: Option<ItemDigest>,
    pub link: String,
    /// Set for a run that may have left hosts half changed. It gets a message, whatever was reported before.
    pub urgent_run: Option<Id>,
}

impl ProblemReport {
    fn message(&self, kind: NotificationKind, subject: String) -> Notification {
        let items = self.items.as_ref().map(|items| Box::new(serde_json::json!(items)));
        Notification { items, ..Notification::new(kind, subject, self.cause.as_str()) }
    }
}

/// A run that has succeeded after a problem.
pub(crate) struct SuccessReport {
    pub at: Timestamp,
    /// `None` if the run's table couldn't be read.
    pub items: Option<ItemDigest>,
    pub link: String,
}

impl SuccessReport {
    /// Adds the state of the items to `text`, unless all of them are known to have succeeded.
    fn message(&self, kind: NotificationKind, subject: String, text: String) -> Notification {
        let Some(digest) = &self.items else {
            return Notification::new(kind, subject, format!("{text}\n\n{UNREAD_ITEMS_NOTE}"));
        };
        let has_others = digest.groups.iter().any(|group| group.state != RowState::Succeeded);
        if !has_others && digest.omissions.is_empty() {
            return Notification::new(kind, subject, text);
        }
        let text = if has_others { format!("{text} Not all of its {} have succeeded.", digest.noun()) } else { text };
        let details = items::paragraphs(&text, digest);
        let message = Notification::new(kind, subject, [vec![text], details].concat().join("\n\n"));
        Notification { items: Some(Box::new(serde_json::json!(digest))), ..message }
    }
}

pub(crate) fn problem(job: &Job, incident: &Incident, report: &ProblemReport, alert: Alert) -> Notification {
    let (kind, headline) = match (report.problem, alert) {
        (Problem::Failed, Alert::First) => (NotificationKind::Failed, "Failed"),
        (Problem::Failed, Alert::Reminder) => (NotificationKind::Failed, "Still failing"),
        (Problem::Late, Alert::First) => (NotificationKind::Late, "Late"),
        (Problem::Late, Alert::Reminder) => (NotificationKind::Late, "Still late"),
    };
    let mut message = report.message(kind, format!("{headline}: {}", job.name()));
    message.facts.clone_from(&report.facts);
    message.facts.extend(facts([
        ("First problem", (alert == Alert::Reminder).then(|| time(incident.since))),
        ("Note", incident.is_flapping().then(|| FLAPPING_NOTE.to_owned())),
    ]));
    about(job, incident, report.link.clone(), message)
}

/// Returns the message about a failure that later outcomes have overtaken. It belongs to no incident.
pub(crate) fn overtaken_problem(job: &Job, report: &ProblemReport) -> Notification {
    let mut message = report.message(NotificationKind::Failed, format!("Failed: {}", job.name()));
    message.facts = [job_facts(job), report.facts.clone()].concat();
    message.link = Some(report.link.clone());
    message
}

pub(crate) fn recovery(job: &Job, incident: &Incident, report: &SuccessReport) -> Notification {
    let text = format!("{} has succeeded.", job.name());
    let mut message = report.message(NotificationKind::Recovered, format!("Recovered: {}", job.name()), text);
    message.facts = facts([("Time", Some(time(report.at))), ("First problem", Some(time(incident.since)))]);
    about(job, incident, report.link.clone(), message)
}

pub(crate) fn late_success(job: &Job, incident: &Incident, report: &SuccessReport) -> Notification {
    let text = format!(
        "{} has succeeded, but took longer than expected. It has recovered once a run ends in time.",
        job.name()
    );
    let message = report.message(NotificationKind::Late, format!("Succeeded late: {}", job.name()), text);
    about(job, incident, report.link.clone(), message)
}

/// Adds the parts that all messages of an incident have.
fn about(job: &Job, incident: &Incident, link: String, mut message: Notification) -> Notification {
    message.facts = [job_facts(job), message.facts].concat();
    message.incident = Some(incident.key());
    message.link = Some(link);
    message
}

pub(crate) fn job_facts(job: &Job) -> Vec<Fact> {
    facts([("Action", Some(job.action.clone())), ("Rule", job.rule.clone()), ("Key", job.key.clone())])
}

/// Returns the facts that have a value.
pub(crate) fn facts(all: impl IntoIterator<Item = (&'static str, Option<String>)>) -> Vec<Fact> {
    let fact =
        |(name, value): (&'static str, Option<String>)| Some(Fact::new(name, value.filter(|value| !value.is_empty())?));
    all.into_iter().filter_map(fact).collect()
}

pub(crate) fn time(at: Timestamp) -> String {
    at.to_datetime().format("%Y-%m-%d %H:%M:%S UTC").to_string()
}

/// Returns the cause of a failure, followed by the items and the streams that say more. `digest` is `None` if the run's table
/// couldn't be read.
pub(crate) fn failure_text(cause: &str, summary: &FailureSummary, digest: Option<&ItemDigest>) -> String {
    let mut paragraphs = match digest {
        Some(digest) => items::with_run_cause(cause, digest),
        None => vec![cause.to_owned(), UNREAD_ITEMS_NOTE.to_owned()],
    };
    let streams = [("stderr", &summary.stderr), ("stdout", &summary.stdout)]
        .into_iter()
        .filter(|(_, lines)| !cause.contains(*lines));
    paragraphs.extend(streams.map(|(name, lines)| format!("Last lines of {name}:\n{lines}")));
    paragraphs.join("\n\n")
}
