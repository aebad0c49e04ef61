//! One rollout: the scripts that were due, the rows of its table, and its status.

use std::collections::BTreeSet;

use api::executions::{CellState, RowState};

use super::script::{Problem, Script};
use super::{BATCHES, FleetRecord, HOST_DOWN, HOST_UP, Rollout, SUCCEED, Step, TABLE_AGREES, is_of, line};
use crate::checker::Violation;
use crate::checker::executions::FinalExecution;
use crate::ledger::Entry;

/// The scripts of one host.
struct Change<'a> {
    host: &'a str,
    install: Script<'a>,
    check: Script<'a>,
    roll_back: Script<'a>,
}

impl<'a> Change<'a> {
    fn find(record: &'a FleetRecord, rollout: &'a Rollout, host: &'a str) -> Self {
        let script = |step| Script::find(rollout, host, step, ledger(record, host));
        Self { host, install: script(Step::Install), check: script(Step::Check), roll_back: script(Step::RollBack) }
    }

    const fn script(&self, step: Step) -> &Script<'a> {
        match step {
            Step::Install => &self.install,
            Step::Check => &self.check,
            Step::RollBack => &self.roll_back,
        }
    }

    /// Names the script that has a problem.
    fn label(&self, step: Step, (guarantee, problem): Problem) -> Problem {
        (guarantee, format!("{} on {} {problem}", step.name(), self.host))
    }

    fn has_succeeded(&self) -> bool {
        self.install.state() == CellState::Succeeded && self.check.state() == CellState::Succeeded
    }

    /// Returns the state of the row that its cells add up to.
    fn row_state(&self) -> RowState {
        let has = |state| Step::ALL.into_iter().any(|step| self.script(step).state() == state);
        if has(CellState::Failed) {
            RowState::Failed
        } else if has(CellState::Unknown) {
            RowState::Unknown
        } else if self.roll_back.state() == CellState::Succeeded {
            RowState::RolledBack
        } else if self.has_succeeded() {
            RowState::Succeeded
        } else {
            RowState::NotStarted
        }
    }
}

fn ledger<'a>(record: &'a FleetRecord, host: &str) -> &'a [Entry] {
    record.ledgers.get(host).map_or(&[], Vec::as_slice)
}

pub fn check(record: &FleetRecord, rollout: &Rollout) -> Vec<Violation> {
    let changes = Vec::from_iter(rollout.hosts.iter().map(|host| Change::find(record, rollout, host)));
    let mut problems = Vec::new();
    for change in &changes {
        let judge = |step| Some(change.label(step, change.script(step).judge_starts()?));
        problems.extend(Step::ALL.into_iter().filter_map(judge));
    }
    let execution = rollout.id.as_ref().and_then(|id| record.requested.executions.get(id));
    if let Some(execution) = execution.filter(|execution| execution.is_completed()) {
        problems.extend(judge_completed(rollout, &changes, execution));
    }
    let name = rollout.id.as_ref().unwrap_or(&rollout.key);
    let violation = |(guarantee, problem)| {
        Violation::new(guarantee, format!("rollout {name}: {problem}"), history(record, rollout))
    };
    problems.into_iter().map(violation).collect()
}

fn judge_completed(rollout: &Rollout, changes: &[Change<'_>], execution: &FinalExecution) -> Vec<Problem> {
    let Some(table) = &rollout.table else { return vec![(TABLE_AGREES, "it has no table".to_owned())] };
    let mut problems = Vec::new();
    if BTreeSet::from_iter(table.keys()) != BTreeSet::from_iter(&rollout.hosts) {
        problems.push((TABLE_AGREES, format!("its table has the rows {:?}", table.keys())));
    }
    if rollout.approved.is_none() && rollout.rejected.is_none() {
        problems.push((SUCCEED, "it ended before anyone had decided its approval".to_owned()));
    }
    // Each cell is checked against the ledger, so the cells can say which scripts were due.
    let begun = count_begun(rollout, changes);
    let has_succeeded = changes.iter().all(Change::has_succeeded);
    for (place, change) in changes.iter().enumerate() {
        for step in Step::ALL {
            let is_due = place < begun
                && match step {
                    Step::Install => true,
                    Step::Check => change.install.state() == CellState::Succeeded,
                    Step::RollBack => !has_succeeded,
                };
            problems.extend(change.script(step).judge(is_due).into_iter().map(|problem| change.label(step, problem)));
        }
        if let Some(row) = table.get(change.host).filter(|row| row.state != change.row_state()) {
            let states = format!("`{}` instead of `{}`", row.state.label(), change.row_state().label());
            problems.push((TABLE_AGREES, format!("the row of {} is {states}", change.host)));
        }
    }
    let status = if has_succeeded { "succeeded" } else { "failed" };
    if execution.status != status {
        let guarantee = if has_succeeded { SUCCEED } else { TABLE_AGREES };
        problems.push((guarantee, format!("its status is `{}` instead of `{status}`", execution.status)));
    }
    problems
}

/// Returns the number of hosts that the rollout had to begin with: each batch up to the first that has a failure.
fn count_begun(rollout: &Rollout, changes: &[Change<'_>]) -> usize {
    let mut begun = 0;
    for size in BATCHES {
        if rollout.approved.is_some() && changes.iter().take(begun).all(Change::has_succeeded) {
            begun += size;
        }
    }
    begun
}

/// Returns the rollout's entries, the reboots of its hosts in that time, and its table.
fn history(record: &FleetRecord, rollout: &Rollout) -> Vec<String> {
    let time = rollout.requested..=rollout.completed.unwrap_or(i64::MAX);
    let is_shown = |entry: &&Entry| {
        is_of(rollout, entry) || ([HOST_DOWN, HOST_UP].contains(&entry.event.as_str()) && time.contains(&entry.at))
    };
    let mut entries = Vec::new();
    for host in &rollout.hosts {
        entries.extend(ledger(record, host).iter().filter(is_shown).map(|entry| (host, entry)));
    }
    entries.sort_by_key(|(_, entry)| entry.at);
    let mut lines = vec![format!("{} requested for {}", rollout.requested, rollout.hosts.join(", "))];
    lines.extend(rollout.approved.map(|at| format!("{at} approved")));
    lines.extend(entries.into_iter().map(|(host, entry)| line(host, entry)));
    for (host, row) in rollout.table.iter().flatten() {
        for (step, cell) in &row.cells {
            let id = cell.execution.as_ref().map_or("none", |execution| &execution.id);
            let cause = cell.cause.as_deref().unwrap_or_default();
            lines.push(format!("table: {} on {host}: {}, execution {id} {cause}", step.name(), cell.state.label()));
        }
    }
    lines
}
