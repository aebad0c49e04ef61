//! Combines the messages of an outage, so that people get a few instead of hundreds. No I/O.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use model::outbox::{MAX_SUMMARY_DELAY, Notification, NotificationKind};
use model::{OutboxMessage, Timestamp};

use crate::formats::one_line;

/// The incident of all summaries.
pub const SUMMARY: &str = "summary";
pub const MAX_COMBINED: usize = 400;
/// Number of jobs whose messages go out at once. One more makes it an outage.
const SENT_AT_ONCE: usize = 3;
/// For each summary of a conversation: the silence after which it is sent, and the longest wait of a message in it.
const DELAYS: [(Duration, Duration); 3] = [
    (Duration::from_secs(10), Duration::from_secs(60)),
    (Duration::from_secs(30), MAX_SUMMARY_DELAY),
    (Duration::from_secs(60), MAX_SUMMARY_DELAY),
];
const MAX_CAUSE_BYTES: usize = 200;
const MAX_EXCERPT_LINES: usize = 7;

/// The recent messages about jobs, by channel.
#[derive(Debug, Default)]
pub struct Conversations(HashMap<String, Conversation>);

#[derive(Debug, Clone, Default)]
struct Conversation {
    first_jobs: BTreeSet<String>,
    summaries: usize,
    last_sent_at: Timestamp,
}

impl Conversation {
    /// Returns the message's job if the message goes out by itself.
    fn admits<'a>(&self, message: &'a OutboxMessage) -> Option<&'a str> {
        let job = job_of(&message.route.as_ref()?.notification);
        (self.summaries == 0 && (self.first_jobs.len() < SENT_AT_ONCE || self.first_jobs.contains(job))).then_some(job)
    }
}

impl Conversations {
    pub fn on_sent(&mut self, message: &OutboxMessage, now: Timestamp) {
        let mut conversation = Conversation { last_sent_at: now, ..self.current(message).cloned().unwrap_or_default() };
        match conversation.admits(message) {
            Some(job) => conversation.first_jobs.extend([job.to_owned()]),
            None => conversation.summaries += 1,
        }
        self.0.retain(|_, other| now.saturating_duration_since(other.last_sent_at) < MAX_SUMMARY_DELAY * 3);
        self.0.insert(message.channel.clone(), conversation);
    }

    /// A message that follows a long silence begins a new conversation.
    fn current(&self, next: &OutboxMessage) -> Option<&Conversation> {
        self.0
            .get(&next.channel)
            .filter(|known| next.created_at.saturating_duration_since(known.last_sent_at) < MAX_SUMMARY_DELAY)
    }

    /// Returns the time at which the waiting messages go out together; `None` if the first goes out by itself.
    pub fn due(&self, first: &OutboxMessage, last: &OutboxMessage) -> Option<Timestamp> {
        let outage = self.current(first).filter(|conversation| conversation.admits(first).is_none())?;
        let (silence, longest) = DELAYS[outage.summaries.min(DELAYS.len() - 1)];
        Some(last.created_at.saturating_add(silence).min(first.created_at.saturating_add(longest)))
    }
}

fn job_of(message: &Notification) -> &str {
    message.subject.split_once(": ").map_or(&message.subject, |(_, job)| job)
}

/// Returns the first lines of a message, which have the cause and the failed hosts.
fn excerpt(message: &Notification) -> String {
    let lines = [&*message.subject]
        .into_iter()
        .chain(message.text.lines().filter(|line| !line.is_empty()).take(MAX_EXCERPT_LINES));
    Vec::from_iter(lines.map(|line| one_line(line, MAX_CAUSE_BYTES)).chain(message.link.clone())).join("\n")
}

/// Names all jobs first, because chats cut long texts.
pub fn combine(messages: &[&Notification], link: String) -> Notification {
    let mut latest = BTreeMap::new();
    for message in messages {
        latest.insert(job_of(message), message.kind);
    }
    let (mut counts, mut paragraphs, mut worst) = (Vec::new(), Vec::new(), None);
    for (kind, label) in [
        (NotificationKind::Failed, "Failed"),
        (NotificationKind::Late, "Late"),
        (NotificationKind::Recovered, "Recovered"),
    ] {
        let jobs = Vec::from_iter(
            latest.iter().filter(|(_, state)| **state == kind).map(|(job, _)| one_line(job, MAX_CAUSE_BYTES)),
        );
        if !jobs.is_empty() {
            worst.get_or_insert(kind);
            counts.push(match &jobs[..] {
                [job] => format!("{label}: {job}"),
                _ => format!("{label}: {} jobs", jobs.len()),
            });
            paragraphs.push(format!("{label}: {}", jobs.join(", ")));
        }
    }
    // A recovery has items only if some of them haven't succeeded.
    let is_problem = |message: &Notification| message.kind != NotificationKind::Recovered || message.items.is_some();
    let problems = messages.iter().filter(|message| is_problem(message));
    paragraphs.extend(BTreeSet::from_iter(problems.map(|message| excerpt(message))));
    Notification {
        link: Some(link),
        incident: Some(SUMMARY.to_owned()),
        ..Notification::new(worst.unwrap_or(NotificationKind::Failed), counts.join("; "), paragraphs.join("\n\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_keeps_the_text_of_a_recovery_with_items_that_have_not_succeeded() {
        let whole = Notification::new(NotificationKind::Recovered, "Recovered: ops.a", "ops.a has succeeded.");
        let mut partial =
            Notification::new(NotificationKind::Recovered, "Recovered: ops.b", "Of 3 hosts: 3 rolled back.");
        partial.items = Some(Box::new(serde_json::json!({"total": 3})));
        let summary = combine(&[&whole, &partial], String::new());
        assert_eq!(summary.text, "Recovered: ops.a, ops.b\n\nRecovered: ops.b\nOf 3 hosts: 3 rolled back.");
    }
}
