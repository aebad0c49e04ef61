//! Locked rollouts on real hosts: each script runs once, and Squall reports what the hosts have recorded.
//!
//! No fault of a node, a server or the network excuses anything. Only the reboot of a script's own host does, and
//! `script` says when. `rollout` judges a rollout as a whole, and `overlaps` the locks.

mod overlaps;
mod record;
mod rollout;
mod script;

use std::collections::BTreeSet;

pub use self::record::{
    BATCHES, Cell, FAILED, FleetRecord, HOST_DOWN, HOST_UP, Output, Rollout, Row, STARTED, SUCCEEDED, ScriptExecution,
    Step,
};
use super::Violation;
use crate::ledger::Entry;

const RUN_ONCE: &str = "scripts-run-once";
const WHOLE_OUTPUT: &str = "output-is-whole";
const NO_OVERLAP: &str = "hosts-change-one-at-a-time";
const SUCCEED: &str = "healthy-rollouts-succeed";
const TABLE_AGREES: &str = "tables-agree-with-hosts";
const APPROVALS_HOLD: &str = "approvals-hold";

pub fn check(record: &FleetRecord) -> Vec<Violation> {
    let mut violations = record.requested.check();
    violations.extend(unaccepted_rollouts(record));
    violations.extend(unrequested_scripts(record));
    violations.extend(overlaps::check(record));
    violations.extend(record.rollouts.iter().flat_map(|rollout| rollout::check(record, rollout)));
    violations
}

/// Returns `true` if a rollout has completed whose scripts have run.
pub fn has_results(record: &FleetRecord) -> bool {
    let has_run = |row: &Row| row.cells.values().any(|cell| cell.execution.is_some());
    record.rollouts.iter().filter_map(|rollout| rollout.table.as_ref()).any(|table| table.values().any(has_run))
}

/// A client repeats its request until long after the last fault, so a node must have accepted each rollout.
fn unaccepted_rollouts(record: &FleetRecord) -> impl Iterator<Item = Violation> {
    record.rollouts.iter().filter(|rollout| rollout.id.is_none()).map(|rollout| {
        let last = record.requested.requests.iter().rfind(|request| request.call == rollout.key);
        let history = Vec::from_iter(last.map(|request| format!("{} {:?}", request.ended, request.outcome)));
        Violation::new(SUCCEED, format!("no node accepted the rollout {}", rollout.key), history)
    })
}

/// Looks for scripts on a host that their rollout doesn't have.
fn unrequested_scripts(record: &FleetRecord) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (host, ledger) in &record.ledgers {
        let rollouts = record.rollouts.iter().filter(|rollout| rollout.hosts.contains(host));
        let known = BTreeSet::from_iter(rollouts.flat_map(|rollout| Step::ALL.map(|step| rollout.subject(step))));
        for start in ledger.iter().filter(|entry| entry.event == STARTED && !known.contains(&entry.subject)) {
            let summary = format!("{} ran on {host}, for which nobody had requested it", start.subject);
            violations.push(Violation::new(RUN_ONCE, summary, vec![line(host, start)]));
        }
    }
    violations
}

/// Returns an entry as a line of a violation's history.
fn line(host: &str, entry: &Entry) -> String {
    format!("{} {host}: {} {}", entry.at, entry.event, entry.subject)
}

/// Returns `true` if a script of this rollout has written the entry.
fn is_of(rollout: &Rollout, entry: &Entry) -> bool {
    entry.subject.split_once('/').is_some_and(|(key, _)| key == rollout.key)
}
