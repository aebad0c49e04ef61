//! Each decision of a rule's flow control is made exactly once.
//!
//! No check depends on the order in which events are decided, on the time between them, or on a node's clock.

use std::collections::{BTreeMap, BTreeSet};

use model::Status;
use serde::{Deserialize, Serialize};

use super::Violation;
use super::executions::starts_once;
use crate::history::Operation;
use crate::ledger::Entry;

/// Number of events at which [`Control::Threshold`] fires.
pub const THRESHOLD: usize = 2;

const DECIDED_ONCE: &str = "decisions-are-made-once";

/// The flow control of one of the workload's rules. Each rule gets every event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Control {
    /// The window outlasts the run.
    OnceWithin,
    /// The quiet time may end between any two events.
    OnceAfter,
    /// The window outlasts the run.
    Threshold,
    /// A key may go missing between any two events.
    MissingFor,
    Skip,
    Queue,
    Replace,
}

impl Control {
    pub const ALL: [Self; 7] =
        [Self::OnceWithin, Self::OnceAfter, Self::Threshold, Self::MissingFor, Self::Skip, Self::Queue, Self::Replace];
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Alert {
    pub key: u32,
    /// Position among the alerts of the key.
    pub number: u32,
}

/// An execution that one of the rules has requested.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Firing {
    pub control: Control,
    pub key: u32,
    /// The alerts that the action has received.
    pub alerts: Vec<Alert>,
    pub id: String,
    pub status: Status,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StormsRecord {
    /// Alerts with the response's status, which is 202 if they were accepted. Equal alerts are repetitions of a request.
    pub sent: Vec<Operation<Alert, u16>>,
    /// The alert of each trigger instance after the run.
    pub stored: Vec<Alert>,
    /// The alert of each enforcement with the status `suppressed`.
    pub suppressed: Vec<(Control, Alert)>,
    pub firings: Vec<Firing>,
    /// Starts and ends, as the actions of the rules with `while_running` recorded them.
    pub entries: Vec<Entry>,
}

/// The alerts of one key, and the decisions of one rule about them.
#[derive(Default)]
struct KeyHistory<'a> {
    stored: BTreeSet<Alert>,
    suppressed: Vec<Alert>,
    firings: Vec<&'a Firing>,
}

/// Times of the ledger's entries, by event and execution.
type Times<'a> = BTreeMap<(&'a str, &'a str), i64>;

pub fn check(record: &StormsRecord) -> Vec<Violation> {
    let mut violations = starts_once(&record.entries);
    violations.extend(check_storage(record));
    let times: Times = record.entries.iter().map(|entry| ((&*entry.event, &*entry.subject), entry.at)).collect();
    for ((control, key), history) in split_by_key(record) {
        let is_open = history.firings.iter().any(|firing| !firing.status.is_completed());
        let problems = [
            (DECIDED_ONCE, history.find_wrong_decision(control).map(str::to_owned)),
            ("keys-run-one-at-a-time", history.find_overlap(&times)),
            ("executions-complete", is_open.then(|| "an execution is still open".to_owned())),
        ];
        violations.extend(problems.into_iter().filter_map(|(guarantee, problem)| {
            Some(Violation::new(guarantee, format!("{control:?}, key {key}: {}", problem?), history.lines()))
        }));
    }
    violations
}

/// Checks that each accepted alert is stored, and none twice.
fn check_storage(record: &StormsRecord) -> impl Iterator<Item = Violation> {
    let accepted = record.sent.iter().filter(|sent| sent.outcome.ok() == Some(&202));
    let mut counts: BTreeMap<Alert, usize> = accepted.map(|sent| (sent.call, 0)).collect();
    for alert in &record.stored {
        *counts.entry(*alert).or_default() += 1;
    }
    counts.into_iter().filter(|(_, count)| *count != 1).map(|(alert, count)| {
        let requests = record.sent.iter().filter(|sent| sent.call == alert);
        let lines = requests.map(|sent| format!("{} to {}: {:?}", sent.started, sent.ended, sent.outcome));
        Violation::new("events-run-once", format!("{alert:?} is stored {count} times"), lines.collect())
    })
}

fn split_by_key(record: &StormsRecord) -> BTreeMap<(Control, u32), KeyHistory<'_>> {
    let mut histories: BTreeMap<_, KeyHistory> = BTreeMap::new();
    for alert in &record.stored {
        for control in Control::ALL {
            histories.entry((control, alert.key)).or_default().stored.insert(*alert);
        }
    }
    for (control, alert) in &record.suppressed {
        histories.entry((*control, alert.key)).or_default().suppressed.push(*alert);
    }
    for firing in &record.firings {
        histories.entry((firing.control, firing.key)).or_default().firings.push(firing);
    }
    histories
}

impl KeyHistory<'_> {
    fn find_wrong_decision(&self, control: Control) -> Option<&'static str> {
        let mut decided: Vec<Alert> = self.firings.iter().flat_map(|firing| firing.alerts.iter().copied()).collect();
        if matches!(control, Control::OnceWithin | Control::Skip | Control::Replace) {
            decided.extend(&self.suppressed);
        }
        let distinct: BTreeSet<Alert> = decided.iter().copied().collect();
        if distinct.len() < decided.len() {
            return Some("an alert was decided twice");
        }
        if !distinct.is_subset(&self.stored) || self.firings.iter().any(|firing| firing.alerts.is_empty()) {
            return Some("a decision is about no alert of this key");
        }
        let undecided = self.stored.len() - distinct.len();
        match control {
            Control::Threshold if self.firings.iter().any(|firing| firing.alerts.len() != THRESHOLD) => {
                Some("the rule fired at another count than its threshold")
            }
            Control::Threshold => (undecided >= THRESHOLD).then_some("the rule didn't fire at its threshold"),
            _ if self.firings.is_empty() => Some("the rule never fired"),
            Control::OnceWithin if self.firings.len() > 1 => Some("the rule fired twice in one window"),
            // Only the last alert before each silence reaches the action.
            Control::MissingFor => None,
            Control::Replace if self.firings.iter().all(|firing| firing.status == Status::Canceled) => {
                Some("the last execution was canceled too")
            }
            _ => (undecided > 0).then_some("an alert was lost"),
        }
    }

    /// Looks for two actions that ran at the same time. Only successful ones count: the process of an abandoned execution
    /// may outlive it.
    fn find_overlap(&self, times: &Times) -> Option<String> {
        let succeeded = self.firings.iter().filter(|firing| firing.status == Status::Succeeded);
        let ids = succeeded.map(|firing| firing.id.as_str());
        let mut runs: Vec<(i64, i64, &str)> =
            ids.filter_map(|id| Some((*times.get(&("start", id))?, *times.get(&("end", id))?, id))).collect();
        runs.sort_unstable();
        runs.iter().zip(runs.iter().skip(1)).find_map(|((_, end, earlier), (start, _, later))| {
            (start < end).then(|| format!("{later} started at {start}, while {earlier} ran until {end}"))
        })
    }

    fn lines(&self) -> Vec<String> {
        let firings = self.firings.iter().map(|firing| format!("{} {}: {:?}", firing.id, firing.status, firing.alerts));
        let alerts = [format!("stored: {:?}", self.stored), format!("suppressed: {:?}", self.suppressed)];
        alerts.into_iter().chain(firings).collect()
    }
}
