//! Updates the model from the node's journal.

use anyhow::{Context, Result};
use model::{Execution, Status, Timestamp};
use serde_json::json;

use super::{Work, World};
use crate::node::Entry;
use crate::scenario::{Cleanup, LIST, Pack, RENAMED_WORK, Switch, User, WORK};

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
        self.advance(at);
        self.last_change = at;
        let execution = match entry {
            Entry::Stored(execution) => execution,
            Entry::Ran { id, input } => {
                let index = self.find(*id).context("an action ran without an execution")?.index;
                let work = &mut self.executions[index];
                (work.target, work.version) = (input.target.clone(), input.version);
                work.input = Some(input.clone());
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
            work.start_setup = Some(self.setups.len() - 1);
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
            None if work.action == LIST => self.parent(work)?.author,
            None if self.scenario.teams => work.pack().filter(|pack| self.has_team(*pack)).map(Pack::team),
            None => {
                // Inside a workflow, it may have the files of any revision since the first request.
                let author = self.setup().authors.get(&work.action);
                let is_certain = !self.scenario.installed
                    || self.setups_of(work).all(|setup| setup.authors.get(&work.action) == author);
                drafter.or(author.filter(|_| is_certain)).copied()
            }
        }
    }

    fn add(&mut self, execution: &Execution) -> Result<usize> {
        let index = self.executions.len();
        let mut work = Work {
            stored: execution.clone(),
            action: execution.action.replace(RENAMED_WORK, WORK),
            setup: self.setups.len() - 1,
            start_setup: None,
            index,
            label: format!("#{}", self.all().filter(|work| work.parent.is_none()).count()),
            requester: serde_json::from_value(json!(execution.user())).context("an execution has no known user")?,
            target: String::new(),
            version: self.setup().version,
            author: None,
            shown: String::new(),
            input: None,
            callbacks: Vec::new(),
            cleanup_time: None,
            is_lost: false,
            may_be_purged: false,
            has_started: false,
            times_run: 0,
            is_paused: false,
            is_canceled: false,
            forced_by: Vec::new(),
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
        if let Some(workflow) = self.cleanup_of(&work).and(self.parent(&work)).map(|workflow| workflow.index) {
            self.executions[workflow].cleanup_time.get_or_insert_default();
        }
        self.executions.push(work);
        Ok(index)
    }

    /// Names the situations that a change shows the scenario to have reached.
    pub fn situations(&self, work: &Work, change: Change) -> impl Iterator<Item = &'static str> {
        let (root, is_gated) = (self.root(work), self.gates(work).next().is_some());
        let is_edited = self.editors.contains_key(&work.target);
        let is_same_item = |other: &Work| {
            other.id != work.id
                && other.task() == work.task()
                && self.first_run(self.root(other)) == self.first_run(root)
        };
        let is_late_item = work.task().is_some_and(|(_, item)| item.is_some()) && !self.all().any(is_same_item);
        let is_in_list = self.parent(work).is_some_and(|list| list.action == LIST);
        let server = &work.context.server;
        let situations = [
            ("ran", true),
            ("ran after a policy's approval", work.policy_approval.is_some() || root.policy_approval.is_some()),
            ("ran after waiting for a window", work.window_wait.is_some() || root.window_wait.is_some()),
            ("ran after an approval", is_gated),
            ("ran in a re-run", root.continues().is_some()),
            ("ran with edited input", is_edited),
            ("ran with edited input after an approval", is_edited && is_gated),
            ("ran for the first time as an item of an edited re-run", is_late_item && !root.task_input.is_empty()),
            (
                "ran in a restart after a rollback",
                root.context.server.rerun.get().is_some_and(|link| {
                    link.after_rollback.get().is_some_and(|choice| choice == "restart")
                        && self.find(self.first_run(root)).is_some_and(|first| {
                            self.children(first).any(|task| self.cleanup_of(task) == Some(Cleanup::OnFailure))
                        })
                }),
            ),
            ("ran as an item", work.task().is_some_and(|(_, item)| item.is_some())),
            ("ran as cleanup", self.cleanup_of(work).is_some()),
            ("ran as cleanup after a cancellation", self.cleanup_of(work).is_some() && root.is_canceled),
            ("ran as an item's cleanup", is_in_list && self.cleanup_of(work).is_some()),
            (
                "ran as an item started again after its cleanup",
                is_in_list
                    && work.task_name() == Some("drain")
                    && self.parent(work).is_some_and(|list| list.continues().is_some()),
            ),
            ("ran in a batch", self.task_of(work).is_some_and(|task| task.batch.is_some())),
            ("ran as a team", self.scenario.teams),
            ("ran as a team after an approval", self.scenario.teams && is_gated),
            ("ran for a team's rule", root.requester == User::OpsTeam),
            ("ran with a file", work.input.as_ref().is_some_and(|input| input.report.is_some())),
            ("ran with choices", self.scenario.choices.is_some() && work.action == WORK),
            ("ran on registered hosts", work.selection.is_some()),
            (
                "ran without a host in maintenance",
                work.selection.as_ref().is_some_and(|hosts| !hosts.skipped.is_empty()),
            ),
            ("ran in a pool", !work.pool.is_default()),
            ("ran in edition 2", work.pack().is_some_and(|pack| self.setup().has(&Switch::SecondEdition(pack)))),
            ("ran as an internal action", work.action == WORK && self.setup().has(&Switch::Internal)),
            ("ran after a callback", self.parent(work).is_some_and(|workflow| !workflow.callbacks.is_empty())),
            ("ran after a change during its wait", work.setup + 1 < self.setups.len()),
            ("ran under its former name", work.stored.action != self.setup().name_of(&work.action)),
            ("ran after a second approval", self.children(root).any(|child| self.asks_again(child))),
            ("ran for another team's workflow", self.scenario.teams && work.pack() != root.pack()),
            (
                "ran as a later task of a cleanup",
                self.task_of(work).is_some_and(|task| task.cleanup.is_some() && !task.after.is_empty()),
            ),
            ("ran after the deletion of its team", work.pack().is_some_and(|pack| self.has_lost_team(work, pack))),
            ("ran nested", work.depth > 1),
            ("ran in Mistral", server.mistral.is_present()),
            ("ran in a chain", server.chain.is_present()),
            ("ran for an alias", root.context.action_alias.is_present()),
            ("ran for an author", root.author.is_some()),
            ("ran for a scheduled job", root.belongs_to_job()),
            ("ran for an event", root.belongs_to_rule()),
            ("ran in a policy's retry", root.retry_count() > 0),
        ];
        situations.into_iter().filter(move |(_, holds)| *holds && change == Change::Ran).map(|(name, _)| name)
    }
}
