//! Assignment of duties to sessions. Free duties are assigned at once; when a node joins, duties are handed over to it.
//!
//! *Eligible* sessions (neither suspended nor draining) get duties. A draining one gets only those that would otherwise
//! have no holder.
//!
//! The timers duty is kept away from the leader: when a leader dies, its successor doesn't know when it accepted the last
//! renewals, so the leader's own duties are without a holder for longer than those of other nodes.

use std::collections::BTreeSet;

use model::Duty;
use serde::{Deserialize, Serialize};

use super::command::{CommandError, Response};
use super::{NodeId, SessionState, State, name_of};

/// Holder of a duty or sensor: a session rather than a node, so the lease ends with the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    pub node: NodeId,
    pub session: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DutyState {
    /// Grows by one with every new holder.
    pub epoch: u64,
    pub holder: Option<Holder>,
    /// Node that should get the duty next; the holder must stop and release it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wanted_by: Option<NodeId>,
}

/// Version of the commands since which draining sessions get the duties that no other session takes.
const LAST_RESORT_SINCE: u16 = 6;

/// Version of the commands since which all members know a duty.
pub const fn known_since(duty: Duty) -> u16 {
    match duty {
        Duty::Timers | Duty::GarbageCollector | Duty::BackupScheduler => 1,
        Duty::Chatops => 5,
    }
}

impl State {
    /// Assigns every free duty to the eligible session with the fewest duties that accepts it.
    pub(super) fn assign_duties(&mut self) {
        for duty in Duty::ALL {
            if self.duties.get(&duty).is_some_and(|state| state.holder.is_some()) {
                continue;
            }
            if let Some(node) = self.least_loaded(duty).or_else(|| self.last_resort(duty)) {
                self.give_duty(duty, node);
            }
        }
    }

    /// Requests handovers of duties: from draining nodes, from the leader if it holds the timers duty, and from nodes
    /// with at least two duties more than another node that accepts them.
    pub(super) fn rebalance_duties(&mut self) {
        for duty in Duty::ALL {
            let Some(state) = self.duties.get(&duty) else { continue };
            let (Some(holder), None) = (state.holder, state.wanted_by) else { continue };
            let Some(next) = self.least_loaded(duty).filter(|&next| next != holder.node) else { continue };
            let drains = !self.sessions.get(&holder.node).is_some_and(SessionState::is_eligible);
            let too_busy = self.load(holder.node) >= self.load(next) + 2 && !self.is_unsuitable(duty, next);
            let held_by_leader = self.is_unsuitable(duty, holder.node) && !self.is_unsuitable(duty, next);
            if (drains || too_busy || held_by_leader)
                && let Some(state) = self.duties.get_mut(&duty)
            {
                state.wanted_by = Some(next);
                log_change!(
                    self,
                    duty = duty.as_str(),
                    node = format!("{next:x}"),
                    node_name = name_of(&self.sessions, next),
                    "duty handover requested"
                );
            }
        }
    }

    pub(super) fn accept_duties(
        &mut self,
        node: NodeId,
        epoch: u64,
        duties: &BTreeSet<Duty>,
    ) -> Result<Response, CommandError> {
        self.live_mut(node, epoch)?.duties.extend(duties);
        self.assign_duties();
        self.rebalance_duties();
        Ok(Response::Done)
    }

    /// Returns the duty's state if the node holds the duty under this epoch.
    fn held_duty(&mut self, duty: Duty, node: NodeId, epoch: u64) -> Result<&mut DutyState, CommandError> {
        let is_held =
            |state: &&mut DutyState| state.epoch == epoch && state.holder.is_some_and(|holder| holder.node == node);
        self.duties.get_mut(&duty).filter(is_held).ok_or(CommandError::DutyNotHeld)
    }

    pub(super) fn release_duty(&mut self, duty: Duty, node: NodeId, epoch: u64) -> Result<Response, CommandError> {
        // Without an eligible successor, the holder keeps the duty.
        if let Some(next) = self.held_duty(duty, node, epoch)?.wanted_by.take()
            && self.sessions.get(&next).is_some_and(SessionState::is_eligible)
        {
            self.give_duty(duty, next);
        }
        Ok(Response::Done)
    }

    pub(super) fn hand_over_duty(&mut self, duty: Duty, node: NodeId, epoch: u64) -> Result<Response, CommandError> {
        let state = self.held_duty(duty, node, epoch)?;
        state.holder = None;
        if let Some(next) = state.wanted_by.take()
            && self.sessions.get(&next).is_some_and(SessionState::is_eligible)
        {
            self.give_duty(duty, next);
        }
        // Without an eligible successor, any node may get the duty with a new epoch, even the old holder.
        self.assign_duties();
        self.rebalance_duties();
        Ok(Response::Done)
    }

    pub(super) fn drop_duties(&mut self, holder: Holder) {
        for state in self.duties.values_mut() {
            if state.holder == Some(holder) {
                state.holder = None;
                state.wanted_by = None;
            }
            if state.wanted_by == Some(holder.node) {
                state.wanted_by = None;
            }
        }
    }

    fn give_duty(&mut self, duty: Duty, node: NodeId) {
        let Some(session) = self.sessions.get(&node).map(|session| session.epoch) else { return };
        let state = self.duties.entry(duty).or_default();
        let epoch = state.epoch.max(self.founded) + 1;
        *state = DutyState { epoch, holder: Some(Holder { node, session }), wanted_by: None };
        log_change!(
            self,
            duty = duty.as_str(),
            node = format!("{node:x}"),
            node_name = name_of(&self.sessions, node),
            epoch,
            "duty assigned"
        );
    }

    /// Number of duties that the node holds or will get, without those that it should hand over.
    fn load(&self, node: NodeId) -> usize {
        let belongs = |state: &&super::DutyState| match (state.wanted_by, state.holder) {
            (Some(next), _) => next == node,
            (None, Some(holder)) => holder.node == node,
            (None, None) => false,
        };
        self.duties.values().filter(belongs).count()
    }

    fn least_loaded(&self, duty: Duty) -> Option<NodeId> {
        let willing =
            self.sessions.iter().filter(|(_, session)| session.is_eligible() && session.duties.contains(&duty));
        willing.map(|(&node, _)| node).min_by_key(|&node| (self.is_unsuitable(duty, node), self.load(node), node))
    }

    fn last_resort(&self, duty: Duty) -> Option<NodeId> {
        let willing = self.sessions.iter().filter(|(_, session)| !session.suspended && session.duties.contains(&duty));
        let node = willing.map(|(&node, _)| node).min_by_key(|&node| (self.load(node), node));
        node.filter(|_| self.agreed_version() >= LAST_RESORT_SINCE)
    }

    fn is_unsuitable(&self, duty: Duty, node: NodeId) -> bool {
        duty == Duty::Timers && self.leader == Some(node)
    }
}
