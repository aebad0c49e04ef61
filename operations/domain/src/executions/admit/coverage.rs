//! Decides which of a workflow's approvals don't cover a re-run from tasks. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::TaskPath;
use model::{Id, Timestamp};

use super::history::{Deciders, Definition, History, PastApproval, Place, is_within};

/// A re-run, as far as approvals are concerned.
#[derive(Debug)]
pub(super) struct Proposal {
    pub tasks: Vec<String>,
    /// Tasks of which all items run again.
    pub reset: Vec<String>,
    pub is_edited: bool,
    pub is_failed_only: bool,
    /// Definitions of the history that the re-run would no longer use.
    pub replaced: BTreeSet<Definition>,
}

/// One question to the people who decided one or more approvals.
#[derive(Debug)]
pub(super) struct Question {
    /// The approval that is repeated.
    pub approval: Id,
    /// The latest decisions that it stands for.
    pub decisions: Vec<Id>,
    /// Sentences that say why, besides the edits.
    pub reasons: BTreeSet<String>,
}

/// Returns the questions that must be approved before the re-run starts: one for each set of deciders.
pub(super) fn questions(history: &History, proposal: &Proposal) -> Vec<Question> {
    let mut by_place: BTreeMap<&Place, Vec<&PastApproval>> = BTreeMap::new();
    for approval in &history.approvals {
        by_place.entry(&approval.place).or_default().push(approval);
    }
    let successes = repeated_successes(history, proposal);
    let mut questions: BTreeMap<&Deciders, Question> = BTreeMap::new();
    for attempts in by_place.values() {
        let asked = attempts.iter().rev().find_map(|attempt| Some((attempt.id, attempt.deciders.as_ref()?)));
        let (Some((approval, deciders)), Some(latest)) = (asked, attempts.last()) else { continue };
        let mut reasons = Vec::new();
        if latest.is_approved {
            let since = approved_since(history, latest);
            let was_approved = |used: &&Definition| history.definitions.get(*used).is_some_and(|at| *at >= since);
            reasons.extend(proposal.replaced.iter().filter(was_approved).map(describe));
            // An approval within the named task is given again anyway.
            let used_up = successes
                .iter()
                .filter(|(named, at)| *at >= latest.started_at && !is_within(&latest.place.task, named));
            reasons.extend(
                used_up.map(|(named, _)| format!("From task \"{named}\", it repeats work that has already succeeded.")),
            );
        } else if attempts.iter().any(|attempt| attempt.is_approved) {
            reasons.push(format!("Task \"{}\" was not approved when it last asked.", latest.place.task));
        }
        if (proposal.is_edited || !reasons.is_empty()) && !proposal.begins_by_asking(latest) {
            let new = || Question { approval, decisions: Vec::new(), reasons: BTreeSet::new() };
            let question = questions.entry(deciders).or_insert_with(new);
            question.decisions.push(latest.id);
            question.reasons.extend(reasons);
        }
    }
    questions.into_values().collect()
}

/// Returns the named tasks that would repeat a success, their own or one within them, with the start of the latest.
fn repeated_successes<'a>(history: &History, proposal: &'a Proposal) -> Vec<(&'a String, Timestamp)> {
    // After a failure that the workflow has handled, the tasks that followed it would run again.
    let is_done = history.runs.iter().max_by_key(|run| (run.started_at, run.id)).is_some_and(|run| run.has_succeeded);
    let approvals = BTreeSet::from_iter(history.approvals.iter().map(|approval| approval.id));
    let latest_success = |named: &'a String| {
        let plain = &TaskPath::without_items(named);
        // A task without an action leaves no execution, so any work may follow it.
        if !history.tasks.contains_key(plain) {
            let done =
                history.tasks.values().flatten().filter(|past| past.has_succeeded && !approvals.contains(&past.id));
            return Some((named, done.map(|past| past.started_at).max()?));
        }
        let repeated = BTreeSet::from_iter(
            history
                .repeated(named, &proposal.reset)
                .into_iter()
                .filter(|past| !(proposal.is_failed_only && past.has_succeeded))
                .map(|past| &past.items[..]),
        );
        let within = history
            .tasks
            .keys()
            .filter(|task| is_within(task, plain))
            .flat_map(|task| history.latest(task).into_values());
        let again = within.filter(|past| (0..=past.items.len()).any(|depth| repeated.contains(&past.items[..depth])));
        let has_items = repeated.iter().any(|items| !items.is_empty());
        Some((
            named,
            again
                .filter(|past| {
                    past.has_succeeded
                        || (past.has_healthy_hosts && !proposal.is_failed_only)
                        || (is_done && !has_items)
                })
                .map(|past| past.started_at)
                .max()?,
        ))
    };
    proposal.tasks.iter().filter_map(latest_success).collect()
}

impl Proposal {
    /// Returns `true` if the re-run repeats the approval with the same deciders, and starts nothing beside it.
    pub fn begins_by_asking(&self, latest: &PastApproval) -> bool {
        let Place { task, items } = &latest.place;
        self.tasks.iter().all(|named| {
            // The edited input of a child workflow could name other deciders.
            let is_above = is_within(task, named);
            let runs_again = items.is_empty() || !latest.is_approved || self.reset.contains(named);
            (named == task || (is_above && !self.is_edited)) && runs_again
        })
    }
}

/// Returns the start of the latest run for whose definitions an approval was given.
fn approved_since(history: &History, approval: &PastApproval) -> Timestamp {
    let runs = history.runs.iter().filter(|run| run.is_reapproved || run.started_at <= approval.started_at);
    runs.map(|run| run.started_at).max().unwrap_or_default()
}

fn describe(replaced: &Definition) -> String {
    match replaced {
        Definition::Pack { name, .. } => format!("Pack \"{name}\" has changed since the approval."),
        Definition::Action { reference, .. } => format!("Action \"{reference}\" has changed since the approval."),
    }
}

#[cfg(test)]
mod tests {
    use super::super::history::PastTask;
    use super::*;

    #[test]
    fn only_successes_that_would_run_again_count() {
        let mut history = History::default();
        for (task, items, has_succeeded) in [
            ("each", &[0][..], true),
            ("each.renew", &[0], true),
            ("each.reload", &[0], true),
            ("each", &[1], false),
            ("each.renew", &[1], true),
            ("each.reload", &[1], false),
            ("ping", &[0], true),
            ("ping", &[1], false),
            ("fleet", &[], false),
            ("pay", &[], false),
            ("pay", &[], true),
            ("mail", &[], true),
            ("mail", &[], false),
        ] {
            let started_at = Timestamp::default();
            let past = PastTask {
                id: Id::fresh(started_at),
                items: items.to_vec(),
                started_at,
                has_succeeded,
                has_healthy_hosts: task == "fleet",
                failed_hosts: BTreeSet::new(),
            };
            history.tasks.entry(task.to_owned()).or_default().push(past);
        }
        for (task, resets, expected) in [
            ("each.reload", true, false),
            ("each.renew", false, true),
            ("each", false, true),
            ("ping", false, false),
            ("ping", true, true),
            ("fleet", false, true),
            ("pay", false, true),
            ("mail", true, false),
        ] {
            let tasks = vec![task.to_owned()];
            let reset = if resets { tasks.clone() } else { Vec::new() };
            let proposal =
                Proposal { tasks, reset, is_failed_only: false, is_edited: false, replaced: BTreeSet::new() };
            assert_eq!(!repeated_successes(&history, &proposal).is_empty(), expected, "{proposal:?}");
        }
    }
}
