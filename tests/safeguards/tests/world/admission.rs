//! The model's account of what would be admitted, and under which policies, as the setup changes.

use model::Status;

use super::{Work, World};
use crate::scenario::{Choices, Effect, LIST, PING, Pack, Policy, Setup, Switch, User, WIPE, WORK, WORKFLOWS};

impl World<'_> {
    pub fn setup(&self) -> &Setup {
        &self.setups[self.setups.len() - 1]
    }

    pub fn change(&mut self, change: impl FnOnce(&mut Setup)) {
        let mut setup = self.setup().clone();
        change(&mut setup);
        self.setups.push(setup);
    }

    pub fn setup_at_request(&self, work: &Work) -> &Setup {
        &self.setups[work.setup]
    }

    pub fn setup_at_start(&self, work: &Work) -> &Setup {
        &self.setups[work.start_setup.unwrap_or(work.setup)]
    }

    pub fn setups(&self) -> std::slice::Iter<'_, Setup> {
        self.setups.iter()
    }

    /// Returns the setups since the first request of the outermost workflow.
    pub fn setups_of(&self, work: &Work) -> std::slice::Iter<'_, Setup> {
        let first = self.find(self.first_run(self.root(work))).unwrap_or(work);
        self.setups[first.setup..].iter()
    }

    /// Returns the switches because of which a request would be refused. `caller` is the requester, or the author of the
    /// `workflow` that calls the action.
    pub fn refusals<'s>(
        &'s self,
        setup: &'s Setup,
        action: &'s str,
        host: &'s str,
        caller: Option<User>,
        workflow: Option<&'s Work>,
    ) -> impl Iterator<Item = &'s Switch> {
        setup.switches.iter().filter(move |switch| match switch {
            Switch::Removed(pack) => Pack::of(action) == Some(*pack),
            Switch::Deleted
            | Switch::KeyDeleted
            | Switch::KeysWithdrawn
            | Switch::PoolWithdrawn
            | Switch::HostsWithdrawn => action == WORK,
            Switch::Internal => action == WORK && workflow.is_none(),
            Switch::Disabled(disabled) => action == disabled || (action == LIST && disabled == WORKFLOWS[0]),
            Switch::RunnerDisabled => [WORK, WIPE].contains(&action),
            Switch::HostRetired => action == WORK && host == "web0",
            Switch::OfferWithdrawn => {
                Pack::of(action) == Some(Pack::Db) && caller.and_then(User::pack) == Some(Pack::Ops)
            }
            Switch::Unshared | Switch::ColleagueDisabled => caller == Some(User::Colleague),
            Switch::Dismissed(user) => caller == Some(*user),
            Switch::TeamDeleted(pack) => {
                [Pack::of(action), caller.and_then(User::pack), workflow.and_then(Work::pack)].contains(&Some(*pack))
            }
            Switch::UsesWithdrawn => {
                (action == PING && caller == Some(User::OpsTeam))
                    || (action == WORK && self.scenario.choices == Some(Choices::Action))
            }
            Switch::Demoted
            | Switch::HostMaintained
            | Switch::HostJoined
            | Switch::HostMoved
            | Switch::SecondEdition(_)
            | Switch::Renamed
            | Switch::PolicyDisabled(_)
            | Switch::TeamRenamed => false,
        })
    }

    pub fn refusals_of<'s>(&'s self, setup: &'s Setup, work: &'s Work) -> impl Iterator<Item = &'s Switch> {
        self.refusals(setup, &work.action, work.host(), self.caller_of(work), self.parent(work))
    }

    pub fn caller_of(&self, work: &Work) -> Option<User> {
        self.parent(work).map_or(Some(work.requester), |workflow| workflow.author)
    }

    /// Returns `true` if a run's registered hosts come from the input of the colleague, who has no right to them.
    /// Returns `false` if a team or the parameter's choices let the colleague use them.
    pub fn lacks_right_to_hosts(&self, work: &Work) -> bool {
        let first = self.find(self.first_run(self.root(work))).unwrap_or(work);
        let scenario = self.scenario;
        scenario.hosts && !scenario.teams && scenario.choices.is_none() && first.requester == User::Colleague
    }

    /// Returns `true` if a change may have ended the execution before its start.
    pub fn may_be_refused(&self, work: &Work) -> bool {
        self.setups_of(work).any(|setup| {
            self.refusals_of(setup, work).next().is_some() || setup.name_of(&work.action) != work.stored.action
        })
    }

    /// Returns `true` if an approval in front of the execution, or of a workflow above it, wasn't given.
    pub fn lacks_approval(&self, work: &Work) -> bool {
        let mut asked = self.upwards(work).flat_map(|above| self.children(above));
        asked.any(|approval| approval.is_added_approval() && approval.status != Status::Succeeded)
    }

    /// Returns the effects of the policies that guard an execution. Under a former name, it keeps those that it had.
    pub fn effects_on<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = Effect> {
        self.policies_on(work).map(|policy| policy.effect)
    }

    pub(super) fn policies_on<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = &'s Policy> {
        let named = self.setups().rposition(|setup| setup.name_of(&work.action) == work.stored.action).unwrap_or(0);
        let is_enabled =
            move |index| self.setups[named..].iter().all(|setup| !setup.has(&Switch::PolicyDisabled(index)));
        let policies = self.scenario.policies.iter().enumerate();
        policies
            .filter(move |(index, policy)| policy.covers(&work.action) && is_enabled(*index))
            .map(|(_, policy)| policy)
    }

    /// Like [`Self::effects_on`], but includes disabled policies.
    pub fn possible_effects_on<'s>(&'s self, work: &'s Work) -> impl Iterator<Item = Effect> {
        self.scenario.policies.iter().filter(|policy| policy.covers(&work.action)).map(|policy| policy.effect)
    }

    pub fn may_be_canceled_by_policy(&self, work: &Work) -> bool {
        !work.has_started
            && self
                .possible_effects_on(work)
                .any(|effect| matches!(effect, Effect::CancelAbove(_) | Effect::CancelInMinute(_)))
    }
}
