//! Each event that a webhook accepted runs the action of its rule once, even if the rule is new.

use std::collections::BTreeMap;

use model::Status;
use serde::{Deserialize, Serialize};

use super::Violation;
use super::executions::starts_once;
use crate::history::Operation;
use crate::ledger::Entry;

/// An execution that a rule requested for an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriggeredExecution {
    /// Key of the event.
    pub event: String,
    pub id: String,
    pub status: String,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RulesRecord {
    /// Events by their key, with the response's status: 202 if the event was accepted, 404 if there is no such webhook, 409
    /// while the node that got it first may still be working on it. Events with the same key are repetitions. The rule of
    /// each was created before.
    pub events: Vec<Operation<String, u16>>,
    /// State after the run.
    pub executions: Vec<TriggeredExecution>,
    /// Starts, as the actions recorded them.
    pub entries: Vec<Entry>,
}

pub fn check(record: &RulesRecord) -> Vec<Violation> {
    let mut executions: BTreeMap<&str, Vec<&TriggeredExecution>> = BTreeMap::new();
    for execution in &record.executions {
        executions.entry(&execution.event).or_default().push(execution);
    }
    let mut violations = starts_once(&record.entries);
    let mut responses: BTreeMap<&str, Vec<&Operation<String, u16>>> = BTreeMap::new();
    for event in &record.events {
        responses.entry(&event.call).or_default().push(event);
    }
    for (event, responses) in responses {
        let caused = executions.remove(event).unwrap_or_default();
        let is = |status: u16| responses.iter().any(|response| response.outcome.ok() == Some(&status));
        let lines = || {
            let sent = responses.iter().map(|sent| format!("{} to {}: {:?}", sent.started, sent.ended, sent.outcome));
            let caused = caused.iter().map(|execution| format!("after the run: {} {}", execution.id, execution.status));
            sent.chain(caused).collect::<Vec<String>>()
        };
        if is(404) {
            let summary = format!("the webhook of {event} was unknown, although its rule existed");
            violations.push(Violation::new("new-rules-apply", summary, lines()));
        }
        if caused.len() > 1 || is(202) && caused.is_empty() {
            let summary = format!("event {event} has {} executions", caused.len());
            violations.push(Violation::new("events-run-once", summary, lines()));
        }
        let is_completed =
            |execution: &&TriggeredExecution| Status::parse(&execution.status).is_some_and(Status::is_completed);
        if !caused.iter().all(is_completed) {
            let summary = format!("the execution of event {event} is still open");
            violations.push(Violation::new("executions-complete", summary, lines()));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Outcome;

    fn event(key: &str, outcome: Outcome<u16>) -> Operation<String, u16> {
        Operation { client: 0, call: key.to_owned(), started: 1, ended: 2, outcome }
    }

    fn execution(event: &str, id: &str, status: &str) -> TriggeredExecution {
        TriggeredExecution { event: event.to_owned(), id: id.to_owned(), status: status.to_owned() }
    }

    fn guarantees(events: &[Operation<String, u16>], executions: &[TriggeredExecution]) -> Vec<String> {
        let record = RulesRecord { events: events.to_vec(), executions: executions.to_vec(), entries: Vec::new() };
        check(&record).into_iter().map(|violation| violation.guarantee).collect()
    }

    #[test]
    fn event_without_a_response_may_have_run_or_not() {
        let unknown = event("a", Outcome::Unknown("no response".to_owned()));
        assert!(guarantees(std::slice::from_ref(&unknown), &[]).is_empty());
        assert!(guarantees(&[unknown], &[execution("a", "1", "succeeded")]).is_empty());
    }

    #[test]
    fn lost_and_repeated_events_and_unknown_webhooks_are_found() {
        let accepted = [event("a", Outcome::Unknown("503".to_owned())), event("a", Outcome::Ok(202))];
        let once = execution("a", "1", "abandoned");
        assert!(guarantees(&accepted, std::slice::from_ref(&once)).is_empty());
        assert_eq!(guarantees(&accepted, &[]), ["events-run-once"]);
        assert_eq!(guarantees(&accepted, &[once, execution("a", "2", "succeeded")]), ["events-run-once"]);
        assert_eq!(guarantees(&accepted, &[execution("a", "1", "running")]), ["executions-complete"]);
        assert_eq!(guarantees(&[event("b", Outcome::Ok(404))], &[]), ["new-rules-apply"]);
    }
}
