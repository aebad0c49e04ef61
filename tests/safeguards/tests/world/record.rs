//! Updates the model from the node's journal.

use anyhow::{Context, Result};
use model::{Execution, Status, Timestamp};
use serde_json::json;

use super::{Work, World};
use crate::node::Entry;
use crate::scenario::User;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    Requested,
    /// A runner has claimed it.
    Started,
    /// A stand-in action took effect.
    Ran,
    Completed,
}

impl World<'_> {
    /// Returns the index of the entry's execution, and what has happened to it.
    pub fn record(&mut self, at: Timestamp, entry: &Entry) -> Result<(usize, Vec<Change>)> {
        self.now = at;
        self.last_change = at;
        let execution = match entry {
            Entry::Stored(execution) => execution,
            Entry::Ran { id, target, version, principal } => {
                let index = self.find(*id).context("an action ran without an execution")?.index;
                let work = &mut self.executions[index];
                (work.target, work.version) = (target.clone(), *version);
                work.principal.clone_from(principal);
                work.times_run += 1;
                return Ok((index, vec![Change::Ran]));
            }
        };
        let (index, mut changes) = match self.find(execution.id) {
            Some(known) => (known.index, Vec::new()),
            None => (self.add(execution)?, vec![Change::Requested]),
        };
        let work = &mut self.executions[index];
        work.stored.clone_from(execution);
        work.is_unread = true;
        if !work.has_started && work.log.iter().any(|change| change.status == Status::Running) {
            work.has_started = true;
            changes.push(Change::Started);
        }
        changes.extend(work.status.is_completed().then_some(Change::Completed));
        if changes.contains(&Change::Started) {
            // A workflow's definition is read when it starts, which may be long after the request.
            self.executions[index].author = self.author_of(&self.executions[index]);
        }
        Ok((index, changes))
    }

    fn author_of(&self, work: &Work) -> Option<User> {
        let drafter = self.drafts.get(&(work.action.clone(), work.target.clone()));
        match work.continues().and_then(|id| self.find(id)) {
            Some(original) => original.author,
            None if self.scenario.teams => Some(User::OpsTeam),
            None => drafter.or(self.authors.get(&work.action)).copied(),
        }
    }

    fn add(&mut self, execution: &Execution) -> Result<usize> {
        let index = self.executions.len();
        let mut work = Work {
            stored: execution.clone(),
            index,
            label: format!("#{}", self.all().filter(|work| work.parent.is_none()).count()),
            requester: serde_json::from_value(json!(execution.user())).context("an execution has no known user")?,
            target: String::new(),
            version: self.version,
            author: None,
            shown: String::new(),
            principal: String::new(),
            has_started: false,
            times_run: 0,
            is_paused: false,
            is_canceled: false,
            is_forced: false,
            may_be_paused: false,
            may_be_canceled: false,
            overrides_window: false,
            is_unread: true,
        };
        work.target = work.parameter("target").to_owned();
        if let Some(parent) = self.parent(&work) {
            let (task, item) = work.task().unwrap_or((work.parameter("route"), None));
            work.label = format!("{}/{task}{}", parent.label, item.map(|item| format!("[{item}]")).unwrap_or_default());
        }
        work.author = self.author_of(&work);
        self.executions.push(work);
        Ok(index)
    }

    /// Names the situations that a change shows the scenario to have reached.
    pub fn situations(&self, work: &Work, change: Change) -> impl Iterator<Item = &'static str> {
        let (root, is_gated) = (self.root(work), self.gates(work).next().is_some());
        let is_edited = self.editors.contains_key(&work.target);
        let server = &work.context.server;
        let situations = [
            ("ran", true),
            ("ran after a policy's approval", work.policy_approval.is_some() || root.policy_approval.is_some()),
            ("ran after waiting for a window", work.window_wait.is_some() || root.window_wait.is_some()),
            ("ran after an approval", is_gated),
            ("ran in a re-run", root.continues().is_some()),
            ("ran with edited input", is_edited),
            ("ran with edited input after an approval", is_edited && is_gated),
            ("ran as an item", work.task().is_some_and(|(_, item)| item.is_some())),
            ("ran as cleanup", self.cleanup_of(work).is_some()),
            ("ran as cleanup after a cancellation", self.cleanup_of(work).is_some() && root.is_canceled),
            ("ran in a batch", self.task_of(work).is_some_and(|task| task.batch.is_some())),
            ("ran as a team", self.scenario.teams),
            ("ran as a team after an approval", self.scenario.teams && is_gated),
            ("ran for a team's rule", root.requester == User::OpsTeam),
            ("ran nested", work.depth > 1),
            ("ran in Mistral", server.mistral.is_present()),
            ("ran in a chain", server.chain.is_present()),
            ("ran for an alias", root.context.action_alias.is_present()),
            ("ran for an author", root.author.is_some()),
            ("ran for an event", root.belongs_to_rule()),
            ("ran in a policy's retry", root.retry_count() > 0),
        ];
        situations.into_iter().filter(move |(_, holds)| *holds && change == Change::Ran).map(|(name, _)| name)
    }
}
