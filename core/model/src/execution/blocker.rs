//! The reason why an execution can't start yet.

use super::wait::Wait;
use super::{Execution, SecretWait, WindowWait};
use crate::{Status, Timestamp};

/// An obstacle between an execution and a runner. Of several, the first in this order counts.
#[derive(Debug, Clone, Copy)]
pub enum Blocker<'a> {
    /// Its parameters have yet to be found among the choices that an action lists.
    Choices,
    Approval,
    /// A user has paused a workflow above it.
    Pause,
    /// It is a `core.wait`, which completes without a runner.
    Wait(&'a Wait),
    /// A source of its secrets is unavailable. It keeps its permits meanwhile.
    Secret(&'a SecretWait),
    Window(&'a WindowWait),
    StartTime(Timestamp),
    Permits,
}

impl Execution {
    /// Returns the obstacle that the execution records; `None` if it only needs a runner, or has started.
    pub fn blocker(&self, now: Timestamp) -> Option<Blocker<'_>> {
        if !self.status.is_unclaimed() {
            None
        } else if self.awaits_choices {
            Some(Blocker::Choices)
        } else if !self.awaited_approvals.is_empty() {
            Some(Blocker::Approval)
        } else if self.is_held {
            Some(Blocker::Pause)
        } else if let Some(wait) = &self.wait {
            Some(Blocker::Wait(wait))
        } else if let Some(wait) = self.secret_wait.as_ref().filter(|wait| wait.retry_at > now) {
            Some(Blocker::Secret(wait))
        } else if !self.permits.is_empty() {
            // Permits are acquired last.
            None
        } else if let Some(wait) = self.awaited_window(now) {
            Some(Blocker::Window(wait))
        } else if self.earliest_start() > now {
            Some(Blocker::StartTime(self.earliest_start()))
        } else {
            (!self.waits_for.is_empty()).then_some(Blocker::Permits)
        }
    }

    /// Returns `true` if the execution has waited for more than a runner.
    pub fn was_delayed(&self) -> bool {
        self.log.iter().any(|entry| entry.status == Status::Delayed)
    }

    /// Turns the permits that the execution holds into ones that it waits for.
    pub fn give_up_permits(&mut self) {
        self.waits_for.extend(self.permits.drain(..).map(|permit| permit.key));
    }
}
