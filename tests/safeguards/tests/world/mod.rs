//! The model: what users have asked for, and what the node has done. It doesn't predict what runs next; the checks use it
//! to decide whether what did run was allowed.

mod admission;
mod record;
mod work;

use std::collections::BTreeMap;
use std::iter::successors;

use model::{Id, Status, Timestamp};

use crate::node::START;
use crate::scenario::{Approval, Cleanup, Effect, Job, Pack, Policy, Scenario, Setup, Switch, Task, User, WORK};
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
    /// All that there have been, the current one last.
    setups: Vec<Setup>,
    /// Until then, the node may still use the former choices.
    pub choices_known_from: Timestamp,
    /// The previews of re-runs from tasks.
    pub previews: BTreeMap<Id, serde_json::Value>,
    pub alerts: Vec<FiringAlert>,
    /// By host; `None` stands for all.
    pub mutes: BTreeMap<Option<String>, Mute>,
    /// Number of ticks that the scheduled job has got while it wasn't muted.
    pub job_ticks: usize,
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
            setups: vec![Setup::new(scenario)],
            choices_known_from: START,
            previews: BTreeMap::new(),
            alerts: Vec::new(),
            mutes: BTreeMap::new(),
            job_ticks: 0,
            targets: 0,
        }
    }

    /// Returns a value by which everything that a request, an event or an edit leads to can be traced back to it.
    pub fn new_target(&mut self) -> String {
        self.targets += 1;
        format!("target{:03}", self.targets)
    }

    pub fn advance(&mut self, now: Timestamp) {
        let elapsed = now.saturating_duration_since(std::mem::replace(&mut self.now, now));
        for work in self.executions.iter_mut().filter(|work| !(work.is_paused && work.status == Status::Paused)) {
            work.cleanup_time = work.cleanup_time.map(|time| time + elapsed);
        }
    }

    pub fn may_run(&self, user: User, action: &str) -> bool {
        user.may_run(self.scenario, self.setup(), action)
    }

    /// Like [`Self::may_run`], but ignores that rights were withdrawn.
    pub fn could_run(&self, user: User, action: &str) -> bool {
        user.may_run(self.scenario, &Setup::default(), action)
    }

    pub fn may_write(&self, user: User) -> bool {
        user.may_write(self.setup())
    }

    pub fn may_mute(&self, user: User) -> bool {
        self.may_write(user) || (self.scenario.teams && self.may_run(user, WORK))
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

    pub fn children<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = &'s Work> {
        self.all().filter(|child| child.parent == Some(work.id))
    }

    /// Returns the execution and all below it.
    pub fn downwards<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = &'s Work> {
        self.all().filter(|other| self.is_within(other, work))
    }

    /// Returns the outermost execution of an action of `db` that contains this one.
    pub fn run_of_db<'s>(&'s self, work: &'s Work) -> Option<&'s Work> {
        self.upwards(work).filter(|above| above.pack() == Some(Pack::Db)).last()
    }

    /// Returns `true` if the user is only a caller of the team to whose run the execution belongs.
    pub fn is_guest(&self, user: User, work: &Work) -> bool {
        self.has_team(Pack::Db) && self.is_caller(user, work)
    }

    /// Like [`Self::is_guest`], but also while that team is deleted.
    pub fn is_caller(&self, user: User, work: &Work) -> bool {
        self.scenario.teams && user.pack() == Some(Pack::Ops) && self.run_of_db(work).is_some()
    }

    pub fn has_team(&self, pack: Pack) -> bool {
        self.scenario.teams && !self.setup().has(&Switch::TeamDeleted(pack))
    }

    /// Returns `true` if a pack's team was missing at some time since the first request of the outermost workflow.
    pub fn has_lost_team(&self, work: &Work, pack: Pack) -> bool {
        self.setups_of(work).any(|setup| setup.has(&Switch::TeamDeleted(pack)))
    }

    /// Returns `true` if a forced cancellation reaches the execution. That of a caller stops at another team's run.
    pub fn is_forced(&self, work: &Work) -> bool {
        self.upwards(work).flat_map(|above| &above.forced_by).any(|user| !self.is_caller(*user, work))
    }

    /// Like [`Self::is_forced`], but forcing a nested workflow may also force those around it, within the user's rights.
    pub fn may_be_forced(&self, work: &Work) -> bool {
        let mut users = self.downwards(self.root(work)).flat_map(|other| &other.forced_by);
        let is_open = self.has_lost_team(work, Pack::Db);
        users.any(|user| {
            (is_open || !self.is_caller(*user, work)) && (*user != User::Outsider || self.run_of_db(work).is_some())
        })
    }

    pub fn is_in_cleanup(&self, work: &Work) -> bool {
        self.upwards(work).any(|above| self.cleanup_of(above).is_some())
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
        let (workflow, task) = route.rsplit_once('/')?;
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

    /// Returns `true` for an approval that is neither a task nor the first one of a policy.
    pub fn asks_again(&self, approval: &Work) -> bool {
        let mut of_policy = self.all().filter(|other| other.parent == approval.parent && other.is_policy_approval());
        approval.is_added_approval() && of_policy.next().is_none_or(|first| first.id != approval.id)
    }

    pub fn alert_of(&self, work: &Work) -> Option<&FiringAlert> {
        self.alerts.iter().find(|alert| work.belongs_to_rule() && alert.target == work.target)
    }

    pub fn is_window_closed(&self, work: &Work) -> bool {
        let minute = self.now.saturating_duration_since(START).as_secs() / 60;
        let closing = [Effect::DelayInMinute(minute), Effect::CancelInMinute(minute)];
        self.policies_on(work).any(|policy| closing.contains(&policy.effect) && !self.outlasts_freeze(work, policy))
    }

    /// Returns `true` if a window has a pattern, and the execution is part of the cleanup of a workflow that it matches.
    fn outlasts_freeze(&self, work: &Work, window: &Policy) -> bool {
        let cleanup_tasks = self.upwards(work).filter(|above| self.cleanup_of(above).is_some());
        let outermost = cleanup_tasks.last().and_then(|task| self.parent(task));
        window.action.ends_with('*') && outermost.is_some_and(|workflow| window.covers(&workflow.action))
    }

    pub fn is_muted(&self, host: &str) -> bool {
        self.mutes.iter().any(|(key, mute)| key.as_deref().is_none_or(|key| key == host) && self.now < mute.until)
    }

    /// Replaces the ids of executions in a text.
    pub fn with_labels(&self, text: String) -> String {
        self.all().fold(text, |text, work| text.replace(&work.id.to_string(), &work.label))
    }
}
