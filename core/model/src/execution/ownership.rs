//! The actions, packs and teams to whose runs an execution belongs.

use super::Execution;

impl Execution {
    /// Returns the pack of the workflow that has this execution as a task.
    pub fn calling_pack(&self) -> Option<&str> {
        self.parent.and(self.context.parent.get())?.pack.as_deref()
    }

    /// Returns the action whose permissions apply to the execution: for a task, that of the outermost workflow. Returns
    /// `None` for a task that doesn't record it, because it was imported or started by an early release.
    pub fn governing_action(&self) -> Option<&str> {
        if self.parent.is_some() { self.root_action.as_deref() } else { Some(&self.action) }
    }

    /// Returns the [governing action](Self::governing_action), then the actions of nested runs. A permission on any of them
    /// applies to the execution.
    pub fn governing_actions(&self) -> impl DoubleEndedIterator<Item = &str> {
        // Earlier releases record no nested runs.
        let is_unrecorded = self.action_is_workflow && self.parent.is_some() && self.nested_runs.is_empty();
        let nested = self.nested_runs.iter().chain(is_unrecorded.then_some(&self.action));
        self.governing_action().into_iter().chain(nested.map(String::as_str))
    }

    /// Returns the team that the parent workflow acts as.
    pub fn calling_team(&self) -> Option<&str> {
        self.context.parent.get()?.server.acting_team.as_deref()
    }

    /// Returns `true` for the run of a team's action inside a workflow that isn't that team's.
    pub fn is_called_from_outside(&self) -> bool {
        self.parent.is_some()
            && self.governing_actions().next_back() == Some(self.action.as_str())
            && self.context.server.acting_team.as_deref().is_some_and(|team| Some(team) != self.calling_team())
    }

    /// Like [`is_called_from_outside`](Self::is_called_from_outside), but not inside the workflows of administrators.
    pub fn is_called_by_other_team(&self) -> bool {
        self.is_called_from_outside() && self.calling_team().is_some()
    }
}
