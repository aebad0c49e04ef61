//! Decides whether work may start. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::execution::Purpose;
use model::execution::coverage::Consent;
use model::host::selection::HostSelection;
use model::{Block, Id, Policy};

use super::Basis;
use super::protection::{Obstacle, ObstacleKind, Protection, obstacles};
use crate::rendering::fixed_settings::FixedSettings;

/// Sentences without secrets, by a digest of the deciders, the subject and its new value.
pub type Changes = BTreeMap<Id, String>;

/// The present state of all that a basis relies on. By default, nothing is in the way.
#[derive(Debug, Default)]
pub struct Facts {
    pub action: ActionState,
    pub requester_block: Option<Block>,
    /// The reason why a user or team may no longer run the action, or use its pool.
    pub lost_right: Option<String>,
    pub hosts: HostState,
    pub approval_policy: Option<Arc<Policy>>,
    pub protections: Vec<Protection>,
    /// That of the outermost workflow comes first, because its question serves the most tasks.
    pub drift: Vec<Drift>,
    pub is_window_closed: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ActionState {
    #[default]
    Callable,
    Disabled,
    /// Only the workflows of its pack may call it, and the caller isn't one.
    Internal,
    /// A new revision of its pack doesn't have it.
    Dropped,
    /// It was disabled when it was dropped, or is disabled or deleted under its new name.
    Withdrawn,
    PackRemoved,
    Deleted,
}

#[derive(Debug, Default)]
pub enum HostState {
    #[default]
    Unchanged,
    /// Some have another login, or have to be skipped.
    Changed(Arc<HostSelection>),
    Unusable(String),
}

/// The differences between what an approval covers and what would run.
#[derive(Debug, Clone)]
pub struct Drift {
    pub consent: Consent,
    pub code: Changes,
    /// Includes the logins of hosts.
    pub settings: Changes,
    /// The settings of the packs in which some have changed.
    pub new_settings: FixedSettings,
    /// The changes that were approved since.
    pub accepted: BTreeSet<Id>,
}

#[derive(Debug)]
pub enum Verdict {
    Start,
    /// Until its window opens.
    Wait,
    /// It is judged again with these hosts.
    Reselect(Arc<HostSelection>),
    Ask(Question),
    Refuse(String),
}

#[derive(Debug)]
pub enum Question {
    Policy(Arc<Policy>),
    Hosts(Obstacle),
    Changes { consent: Consent, changes: Changes, settings: FixedSettings },
}

impl Verdict {
    pub fn refusal(self) -> Option<String> {
        if let Self::Refuse(reason) = self { Some(reason) } else { None }
    }
}

pub fn decide(basis: &Basis<'_>, facts: Facts) -> Verdict {
    // A cleanup undoes what was permitted, on the machines that were approved.
    let is_cleanup = basis.purpose == Purpose::Cleanup;
    let problem = match facts.action {
        ActionState::Callable => None,
        ActionState::Disabled => Some("was disabled"),
        ActionState::Internal => Some("has become internal"),
        ActionState::Withdrawn => Some("was disabled or deleted"),
        // A deployment must not lose the events that arrive during it.
        ActionState::Dropped if basis.is_task || !basis.has_waited => None,
        ActionState::PackRemoved if is_cleanup => None,
        ActionState::Dropped | ActionState::PackRemoved | ActionState::Deleted => Some("was removed or renamed"),
    };
    let refusal = problem
        .map(|problem| format!("Action \"{}\" {problem}.", basis.action))
        .or_else(|| Some(describe_block(basis.requester?, facts.requester_block?)))
        .or(facts.lost_right.filter(|_| !is_cleanup));
    if let Some(reason) = refusal {
        return Verdict::Refuse(reason);
    }
    match facts.hosts {
        HostState::Unchanged => {}
        HostState::Changed(selection) => return Verdict::Reselect(selection),
        HostState::Unusable(reason) => return Verdict::Refuse(reason),
    }
    let obstacles = obstacles(basis.purpose, &facts.protections);
    let obstacle = |kind| obstacles.iter().find(|obstacle| obstacle.kind == kind);
    if let Some(unused) = obstacle(ObstacleKind::Unused) {
        return Verdict::Refuse(unused.refusal());
    }
    if let Some(policy) = facts.approval_policy.filter(|_| !basis.has_policy_approval) {
        return Verdict::Ask(Question::Policy(policy));
    }
    if let Some(unapproved) = obstacle(ObstacleKind::Unapproved) {
        return Verdict::Ask(Question::Hosts(unapproved.clone()));
    }
    for Drift { consent, code, settings, new_settings, accepted } in facts.drift {
        let (mut changes, settings) = if is_cleanup { Default::default() } else { (settings, new_settings) };
        changes.extend(code);
        changes.retain(|digest, _| !accepted.contains(digest));
        if !changes.is_empty() {
            return Verdict::Ask(Question::Changes { consent, changes, settings });
        }
    }
    if facts.is_window_closed || obstacle(ObstacleKind::Closed).is_some() { Verdict::Wait } else { Verdict::Start }
}

pub(crate) fn describe_block(user: &str, block: Block) -> String {
    match block {
        Block::Disabled => format!("User \"{user}\" was disabled."),
        Block::Removed => format!("User \"{user}\" was removed."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the verdicts for a queued request, a delayed one, a rule's delayed run, a task and a cleanup task.
    fn verdicts(change: impl Fn(&mut Facts)) -> String {
        let queued = Basis::of_request("ana", "shop.patch");
        let delayed = Basis { has_waited: true, ..queued };
        let of_rule = Basis { requester: None, ..delayed };
        let task = Basis { is_task: true, ..of_rule };
        let verdict = |basis| {
            let mut facts = Facts::default();
            change(&mut facts);
            match decide(&basis, facts) {
                Verdict::Start => "start",
                Verdict::Wait => "wait",
                Verdict::Reselect(_) => "reselect",
                Verdict::Ask(_) => "ask",
                Verdict::Refuse(_) => "refuse",
            }
        };
        [queued, delayed, of_rule, task, Basis { purpose: Purpose::Cleanup, ..task }].map(verdict).join(" ")
    }

    fn drift(code: &[&str], settings: &[&str], accepted: &[&str]) -> Drift {
        let changes = |names: &[&str]| {
            Changes::from_iter(names.iter().map(|name| (Id::of_content(name.as_bytes()), (*name).to_owned())))
        };
        let id = Id::of_content(b"");
        Drift {
            consent: Consent { approval: id, holder: id, deciders: id, baseline: id, hosts: None, is_by_policy: false },
            code: changes(code),
            settings: changes(settings),
            new_settings: FixedSettings::default(),
            accepted: changes(accepted).into_keys().collect(),
        }
    }

    #[test]
    fn changed_actions() {
        for (state, expected) in [
            (ActionState::Callable, "start start start start start"),
            (ActionState::Dropped, "start refuse refuse start start"),
            (ActionState::PackRemoved, "refuse refuse refuse refuse start"),
            (ActionState::Disabled, "refuse refuse refuse refuse refuse"),
            (ActionState::Internal, "refuse refuse refuse refuse refuse"),
            (ActionState::Withdrawn, "refuse refuse refuse refuse refuse"),
            (ActionState::Deleted, "refuse refuse refuse refuse refuse"),
        ] {
            assert_eq!(verdicts(|facts| facts.action = state), expected, "{state:?}");
        }
    }

    #[test]
    fn changed_people() {
        assert_eq!(verdicts(|facts| facts.requester_block = Some(Block::Disabled)), "refuse refuse start start start");
        assert_eq!(verdicts(|facts| facts.lost_right = Some(String::new())), "refuse refuse refuse refuse start");
    }

    #[test]
    fn changes_after_an_approval() {
        for (drift, expected) in [
            (drift(&["revision"], &[], &[]), "ask ask ask ask ask"),
            (drift(&[], &["target"], &[]), "ask ask ask ask start"),
            (drift(&["revision"], &["target"], &["revision"]), "ask ask ask ask start"),
            (drift(&["revision"], &["target"], &["revision", "target"]), "start start start start start"),
        ] {
            assert_eq!(verdicts(|facts| facts.drift = vec![drift.clone()]), expected, "{drift:?}");
        }
    }

    #[test]
    fn people_are_asked_before_a_window_opens_but_never_about_refused_work() {
        let all = |facts: &mut Facts| {
            *facts = Facts {
                requester_block: Some(Block::Removed),
                drift: vec![drift(&[], &["target"], &[])],
                is_window_closed: true,
                ..Facts::default()
            }
        };
        assert_eq!(verdicts(all), "refuse refuse ask ask wait");
    }
}
