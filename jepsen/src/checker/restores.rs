//! A restore returns to the records of the backup, and neither repeats nor rolls back anything that was under way then.
//!
//! Work that was only waiting at the time of the backup runs again, so that isn't a violation.

use std::collections::{BTreeMap, BTreeSet};

use model::Status;
use serde::{Deserialize, Serialize};

use super::Violation;
use crate::history::Micros;
use crate::ledger::Entry;

/// An execution in a list of all executions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listed {
    pub status: Status,
    pub parent: Option<String>,
    /// Name of its task, or ref of its action.
    pub name: String,
    /// It runs a command on a node or a host.
    pub is_command: bool,
    /// A rule has started it. Its id is derived from the event, which may be processed again after a restore.
    pub has_rule: bool,
    /// Time at which it last became `running`.
    pub started: Option<Micros>,
}

/// All executions at one time, by id.
pub type Executions = BTreeMap<String, Listed>;

/// The bounds of the content of an archive.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Backup {
    /// The executions just before the backup began.
    pub before: Executions,
    /// Ids of the executions just after it had ended.
    pub after: BTreeSet<String>,
}

/// The state of the cluster, and what the ledgers have got since the restore.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Observation {
    pub executions: Executions,
    pub entries: Vec<Entry>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decision {
    Resume,
    ForceCancel,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RestoreRecord {
    pub backup: Backup,
    /// The executions that the restore has replaced.
    pub replaced: Executions,
    /// Time at which the nodes were started again.
    pub restored: Micros,
    /// The workflows that `squall restore` has listed as paused, with the later decision about each.
    pub paused: BTreeMap<String, Decision>,
    /// After the cluster was left to itself.
    pub undecided: Observation,
    /// After the decisions.
    pub decided: Observation,
}

/// Returns the id of the outermost workflow above an execution, or its own.
pub fn root<'a>(executions: &'a Executions, id: &'a str) -> &'a str {
    let ancestors = std::iter::successors(Some(id), |id| executions.get(*id)?.parent.as_deref());
    ancestors.take(executions.len() + 1).last().unwrap_or(id)
}

/// Returns the words of a text that may be ids of executions.
pub fn ids(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_hexdigit()).filter(|word| word.parse::<model::Id>().is_ok())
}

impl RestoreRecord {
    /// Returns `true` if an execution has started since the restore. A node's clock may have been ahead before it.
    pub fn has_started(&self, id: &str, execution: &Listed) -> bool {
        execution.started.is_some_and(|at| at >= self.restored)
            && self.replaced.get(id).is_none_or(|old| old.started != execution.started)
    }

    fn started_commands<'a>(&'a self, executions: &'a Executions) -> impl Iterator<Item = (&'a String, &'a Listed)> {
        executions.iter().filter(|(id, execution)| execution.is_command && self.has_started(id, execution))
    }

    /// Returns the executions from before the restore that are still open. Timers and sensors keep adding others.
    pub fn open<'a>(&'a self, executions: &'a Executions) -> impl Iterator<Item = (&'a String, &'a Listed)> {
        executions.iter().filter(|(id, execution)| self.replaced.contains_key(*id) && !execution.status.is_completed())
    }

    fn returns_to_the_backup(&self) -> Vec<String> {
        let now = &self.undecided.executions;
        let completed = self.backup.before.iter().filter(|(_, execution)| execution.status.is_completed());
        let changed =
            completed.filter(|(id, execution)| now.get(*id).map(|kept| kept.status) != Some(execution.status));
        let changed =
            changed.map(|(id, execution)| format!("{id} had been {} before the backup", execution.status.as_str()));
        let later = self.replaced.iter().filter(|(id, _)| !self.backup.after.contains(*id));
        let left =
            later.filter(|(id, execution)| execution.parent.is_none() && !execution.has_rule && now.contains_key(*id));
        changed.chain(left.map(|(id, _)| format!("{id} began after the backup, and still exists"))).collect()
    }

    /// Returns what has run in the paused workflows for which `is_held` is `true`.
    fn activity(&self, observation: &Observation, is_held: impl Fn(Decision) -> bool) -> Vec<String> {
        let executions = &observation.executions;
        let is_below_pause =
            |id: &str| self.paused.get(root(executions, id)).is_some_and(|decision| is_held(*decision));
        let started = self.started_commands(executions).filter(|(id, _)| is_below_pause(id));
        let started =
            started.map(|(id, task)| format!("{} of {} has started as {id}", task.name, root(executions, id)));
        let entries = observation.entries.iter().filter(|entry| ids(&entry.subject).any(is_below_pause));
        started.chain(entries.map(describe)).collect()
    }

    /// Returns the tasks that the restore has left without a result, although it hasn't paused their workflows.
    fn unlisted(&self) -> Vec<String> {
        let now = &self.undecided.executions;
        let is_cut_off = |(id, task): &(&String, &Listed)| {
            task.parent.is_some()
                && task.status == Status::Abandoned
                && task.started.is_some()
                && !self.has_started(id, task)
                && self.replaced.get(*id).is_some_and(|old| old.status != Status::Abandoned)
        };
        let unlisted = now.iter().filter(is_cut_off).filter(|(id, _)| !self.paused.contains_key(root(now, id)));
        unlisted
            .map(|(id, task)| format!("{} of {} was abandoned as {id}, without a pause", task.name, root(now, id)))
            .collect()
    }

    /// Returns what has run again although it had begun before the backup.
    fn repetitions(&self) -> Vec<String> {
        let had_begun = |id: &str| {
            let old = self.backup.before.get(id);
            old.is_some_and(|old| old.status.is_completed() || (old.is_command && old.status == Status::Running))
        };
        let started = self.started_commands(&self.decided.executions).filter(|(id, _)| had_begun(id));
        let started = started.map(|(id, command)| format!("{} has started again as {id}", command.name));
        let entries = self.decided.entries.iter().filter(|entry| ids(&entry.subject).any(had_begun));
        started.chain(entries.map(describe)).collect()
    }

    /// Returns the commands that workflows have started by themselves, although they had succeeded without them.
    fn rollbacks(&self) -> Vec<String> {
        let now = &self.undecided.executions;
        let had_run: BTreeSet<(&str, &str)> =
            self.replaced.iter().map(|(id, task)| (root(&self.replaced, id), task.name.as_str())).collect();
        let is_rollback = |(id, task): &(&String, &Listed)| {
            let workflow = root(now, id);
            self.replaced.get(workflow).is_some_and(|old| old.status == Status::Succeeded)
                && !had_run.contains(&(workflow, task.name.as_str()))
        };
        let started = self.started_commands(now).filter(is_rollback);
        started
            .map(|(id, task)| format!("{} had succeeded, and has started {} as {id}", root(now, id), task.name))
            .collect()
    }
}

fn describe(entry: &Entry) -> String {
    format!("a ledger has got `{} {}`", entry.event, entry.subject)
}

pub fn check(record: &RestoreRecord) -> Vec<Violation> {
    let held = [
        record.activity(&record.undecided, |_| true),
        record.activity(&record.decided, |decision| decision == Decision::ForceCancel),
        record.unlisted(),
    ];
    let open = record.open(&record.decided.executions);
    let open = open.map(|(id, execution)| format!("{} is still {} as {id}", execution.name, execution.status.as_str()));
    let found = [
        ("restores-return-to-the-backup", "the executions aren't those of the backup", record.returns_to_the_backup()),
        ("restores-hold-workflows", "an interrupted workflow didn't wait for a decision", held.concat()),
        ("restores-repeat-nothing", "work that had begun before the backup ran again", record.repetitions()),
        ("restores-roll-nothing-back", "a workflow that had succeeded ran its cleanup", record.rollbacks()),
        ("executions-complete", "restored executions didn't complete", open.collect()),
    ];
    let found = found.into_iter().filter(|(_, _, history)| !history.is_empty());
    found
        .map(|(guarantee, summary, history)| Violation {
            found_in: "restore".to_owned(),
            ..Violation::new(guarantee, summary, history)
        })
        .collect()
}
