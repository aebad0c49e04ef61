//! Decides which of a workflow's approvals don't cover a re-run from tasks. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use model::{Id, Timestamp};

use super::history::{Deciders, Definition, History, PastApproval, Place};

/// A re-run, as far as approvals are concerned.
#[derive(Debug)]
pub(super) struct Proposal {
    pub tasks: Vec<String>,
    /// Tasks of which all items run again.
    pub reset: Vec<String>,
    pub is_edited: bool,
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
    let mut questions: BTreeMap<&Deciders, Question> = BTreeMap::new();
    for attempts in by_place.values() {
        let asked = attempts.iter().rev().find_map(|attempt| Some((attempt.id, attempt.deciders.as_ref()?)));
        let (Some((approval, deciders)), Some(latest)) = (asked, attempts.last()) else { continue };
        let mut reasons = Vec::new();
        if latest.is_approved {
            let since = approved_since(history, latest);
            let was_approved = |used: &&Definition| history.definitions.get(*used).is_some_and(|at| *at >= since);
            reasons.extend(proposal.replaced.iter().filter(was_approved).map(describe));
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

impl Proposal {
    /// Returns `true` if the re-run repeats the approval with the same deciders, and starts nothing beside it.
    pub fn begins_by_asking(&self, latest: &PastApproval) -> bool {
        let Place { task, items } = &latest.place;
        self.tasks.iter().all(|named| {
            // The edited input of a child workflow could name other deciders.
            let is_above = task.strip_prefix(named.as_str()).is_some_and(|rest| rest.starts_with('.'));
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
