//! The model: what users have asked for, and what the node has done. It doesn't predict what runs next; the checks use it
//! to decide whether what did run was allowed.

mod record;
mod work;

use std::collections::BTreeMap;
use std::iter::successors;

use model::{Id, Timestamp};

use crate::node::START;
use crate::scenario::{Approval, Cleanup, Effect, Job, Scenario, Task, User};
pub use record::Change;
pub use work::Work;

pub struct World<'a> {
    pub scenario: &'a Scenario,
    pub now: Timestamp,
    pub last_change: Timestamp,
    /// A request may have arrived while the node was starting an action.
    pub is_racing: bool,
    pub executions: Vec<Work>,
    /// The users who supplied targets by editing a task's input, by target.
    pub editors: BTreeMap<String, User>,
    /// The users who tried drafts, by workflow and target.
    pub drafts: BTreeMap<(String, String), User>,
    /// The users who last saved workflows, by workflow.
    pub authors: BTreeMap<String, User>,
    /// Version of the definition of `ops.work`.
    pub version: u64,
    pub alerts: Vec<FiringAlert>,
    /// By host; `None` stands for all.
    pub mutes: BTreeMap<Option<String>, Mute>,
    targets: u32,
}

/// An alert in a notification that the webhook has accepted.
pub struct FiringAlert {
    pub target: String,
    pub host: String,
    pub was_muted: bool,
    /// A later notification has met the rule's `cancel_when` for its host.
    pub is_resolved: bool,
}

pub struct Mute {
    pub id: String,
    pub until: Timestamp,
}

impl<'a> World<'a> {
    pub fn new(scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            now: START,
            last_change: START,
            is_racing: false,
            executions: Vec::new(),
            editors: BTreeMap::new(),
            drafts: BTreeMap::new(),
            authors: BTreeMap::new(),
            version: 0,
            alerts: Vec::new(),
            mutes: BTreeMap::new(),
            targets: 0,
        }
    }

    /// Returns a value by which everything that a request, an event or an edit leads to can be traced back to it.
    pub fn new_target(&mut self) -> String {
        self.targets += 1;
        format!("target{:03}", self.targets)
    }

    pub fn may_run(&self, user: User, action: &str) -> bool {
        let is_member = self.scenario.teams && user == User::Operator;
        user.may_run(action) || (is_member && User::OpsTeam.may_run(action))
    }

    pub fn may_mute(&self, user: User) -> bool {
        user.may_write() || (self.scenario.teams && user == User::Operator)
    }

    pub fn all(&self) -> std::slice::Iter<'_, Work> {
        self.executions.iter()
    }

    pub fn find(&self, id: Id) -> Option<&Work> {
        self.all().rfind(|work| work.id == id)
    }

    /// Selects the execution for a step, in an order that doesn't depend on ids.
    pub fn pick(&self, pick: usize, applies: impl Fn(&Work) -> bool) -> Option<&Work> {
        let mut candidates: Vec<&Work> = self.all().filter(|work| applies(work)).collect();
        candidates.sort_by_key(|work| (self.root(work).index, &work.label));
        candidates.into_iter().rev().cycle().nth(pick)
    }

    pub fn parent(&self, work: &Work) -> Option<&Work> {
        self.find(work.parent?)
    }

    /// Returns the execution and the workflows above it, the nearest first.
    pub fn upwards<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = &'s Work> {
        successors(Some(work), |work| self.parent(work))
    }

    pub fn root<'s>(&'s self, work: &'s Work) -> &'s Work {
        self.upwards(work).last().unwrap_or(work)
    }

    /// Returns `true` if `work` is `other`, or below it.
    pub fn is_within(&self, work: &Work, other: &Work) -> bool {
        self.upwards(work).any(|above| above.id == other.id)
    }

    /// Returns the execution that began the workflow, before all re-runs from tasks.
    pub fn first_run(&self, work: &Work) -> Id {
        work.continues().and_then(|id| self.find(id)).map_or(work.id, |original| self.first_run(original))
    }

    pub fn task_of(&self, work: &Work) -> Option<&Task> {
        self.scenario.workflows.get(&self.parent(work)?.action)?.tasks.get(work.task_name()?)
    }

    pub fn cleanup_of(&self, work: &Work) -> Option<Cleanup> {
        self.task_of(work)?.cleanup
    }

    /// Returns what the pack says about the approval with this route.
    pub fn approval(&self, route: &str) -> Option<Approval> {
        let (workflow, task) = route.split_once('/')?;
        match self.scenario.workflows.get(workflow)?.tasks.get(task)?.does {
            Job::Approve(approval) => Some(approval),
            _ => None,
        }
    }

    /// Returns the approvals that guard an execution: for each, the workflow above it that asks, and the route.
    pub fn gates<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = (&'s Work, String)> {
        let levels = self.upwards(work).filter_map(|task| Some((self.parent(task)?, task.task_name()?)));
        let prerequisites = levels.flat_map(|(workflow, task)| {
            let names = self.scenario.workflows[&workflow.action].prerequisites(task);
            names.into_iter().map(move |name| (workflow, format!("{}/{name}", workflow.action)))
        });
        prerequisites.filter(|(_, route)| self.approval(route).is_some())
    }

    pub fn alert_of(&self, work: &Work) -> Option<&FiringAlert> {
        self.alerts.iter().find(|alert| work.belongs_to_rule() && alert.target == work.target)
    }

    pub fn effects_on<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = Effect> {
        self.scenario.policies.iter().filter(|policy| policy.action == work.action).map(|policy| policy.effect)
    }

    pub fn is_window_closed(&self, work: &Work) -> bool {
        let minute = self.now.saturating_duration_since(START).as_secs() / 60;
        self.effects_on(work)
            .any(|effect| [Effect::DelayInMinute(minute), Effect::CancelInMinute(minute)].contains(&effect))
    }

    pub fn is_muted(&self, host: &str) -> bool {
        self.mutes.iter().any(|(key, mute)| key.as_deref().is_none_or(|key| key == host) && self.now < mute.until)
    }

    /// Replaces the ids of executions in a text.
    pub fn with_labels(&self, text: String) -> String {
        self.all().fold(text, |text, work| text.replace(&work.id.to_string(), &work.label))
    }
}
