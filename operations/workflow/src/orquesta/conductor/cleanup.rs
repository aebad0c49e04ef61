//! `on_failure` and `finally`. When the main tasks have completed, each section runs like a workflow of its own, in the
//! same state. What earlier sections have left staged or unfinished is ignored, and kept for a re-run.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::base::{Conductor, Env};
use crate::orquesta::state::{Cleanup, SectionRun};
use crate::orquesta::{CleanupSection, ErrorEntry, ListId, Status};

impl Conductor {
    /// Returns the section of the cleanup that runs.
    pub fn section(&self) -> Option<CleanupSection> {
        self.state.cleanup.sections.last().filter(|_| !self.state.cleanup.is_done).map(|run| run.section)
    }

    /// Returns `true` if the workflow has a cleanup that isn't done, so that a completed status isn't final.
    pub fn is_cleanup_pending(&self) -> bool {
        !self.program.definition.cleanup.is_empty() && !self.state.cleanup.is_done
    }

    /// Returns `true` if the result of the completed workflow includes its errors.
    pub fn has_failure(&self) -> bool {
        self.state.status.is_abended() || self.state.cleanup.has_failed || self.is_canceled_after_failed_cleanup()
    }

    /// Records that the workflow's execution is being canceled. If that is forced, no further section begins.
    pub const fn record_cancellation(&mut self, is_forced: bool) {
        self.state.cleanup.is_canceled = true;
        self.state.cleanup.is_skipped |= is_forced;
    }

    /// Records that a policy has canceled an execution of a task, or one below it.
    pub fn record_policy_cancellation(&mut self, task: &str, route: u32, policy: &str, reason: &str) {
        let entry = ErrorEntry::new(reason).of_task(&task.into(), Some(route));
        self.log(ErrorEntry { data: Some(json!({ "policy": policy })), ..entry });
        self.record_halt_by_policy();
    }

    /// Records that a policy is the reason for a cancellation, so that `on_failure` runs.
    pub fn record_halt_by_policy(&mut self) {
        self.state.cleanup.is_canceled_by_policy |= self.is_cleanup_pending() && self.section().is_none();
    }

    fn needs_on_failure(&self) -> bool {
        let status = self.main_outcome();
        status.is_abended() || (status == Status::Canceled && self.state.cleanup.is_canceled_by_policy)
    }

    /// Fails a workflow whose main tasks have succeeded if its output can't be rendered, so that the cleanup sees that.
    pub fn check_output(&mut self, env: Env<'_>) {
        if self.state.status == Status::Succeeded && self.is_cleanup_pending() && self.section().is_none() {
            self.render_output(env);
            self.state.output = None;
        }
    }

    /// Returns the status of the main tasks.
    pub fn main_status(&self) -> Status {
        self.state.cleanup.sections.first().map_or(self.state.status, |run| run.previous_status)
    }

    /// Returns the status of the main tasks as the cleanup sees it.
    pub(super) fn main_outcome(&self) -> Status {
        match self.main_status() {
            Status::Canceled if self.state.cleanup.is_canceled_by_timeout => Status::Timeout,
            status => status,
        }
    }

    /// Begins the next section and returns `true`, or gives the workflow its final status after the last one. Does nothing
    /// until the current tasks have completed. No execution may be active.
    pub fn advance_cleanup(&mut self) -> bool {
        if !self.state.status.is_completed() || !self.is_cleanup_pending() {
            return false;
        }
        if let Some(section) = self.section().filter(|_| self.state.status == Status::Canceled) {
            self.log(ErrorEntry::new(format!("The tasks of {} were canceled.", section.key())));
        }
        (self.state.deadline, self.state.cleanup.checkpoint) = (None, None);
        let program = self.program.clone();
        let is_due = |section: &CleanupSection| {
            Some(*section) > self.section()
                && !self.state.cleanup.is_skipped
                && !program.graph.cleanup_starts(*section).is_empty()
                && (*section == CleanupSection::Finally || self.needs_on_failure())
        };
        let Some(section) = CleanupSection::ALL.into_iter().find(is_due) else {
            self.finish_cleanup();
            return false;
        };
        let variables = self.published_variables();
        self.state.cleanup.sections.push(SectionRun {
            section,
            previous_status: std::mem::replace(&mut self.state.status, Status::Running),
            first_task: u32::try_from(self.state.tasks.len()).unwrap_or(u32::MAX),
            first_staged: self.state.next_staged,
        });
        self.index.enter_section(&self.state);
        for start in program.graph.cleanup_starts(section) {
            self.stage((*start, 0), variables, BTreeMap::new(), true);
        }
        true
    }

    /// Restores the status of the main tasks. A failed cleanup only replaces a success.
    fn finish_cleanup(&mut self) {
        let main = self.main_status();
        let ends = self.state.cleanup.sections.iter().map(|run| run.previous_status).chain([self.state.status]);
        let has_failed = ends.skip(1).any(|status| status != Status::Succeeded);
        self.state.status = if has_failed && main == Status::Succeeded { Status::Failed } else { main };
        self.state.cleanup.has_failed = has_failed;
        self.state.cleanup.is_done = true;
    }

    /// Returns the variables that any branch has published. The latest value of each counts.
    pub(super) fn published_variables(&mut self) -> ListId {
        let begun = self.state.tasks.iter().filter(|task| !task.is_superseded).map(|task| task.ctx_in);
        self.state.contexts.union(begun.chain(self.state.staged.values().map(|staged| staged.ctx_in)))
    }

    pub(super) fn section_of(&self, task: &str) -> Option<CleanupSection> {
        self.program.graph.get(self.program.graph.node_of(task)?).section
    }

    /// Returns the cleanup tasks that a re-run from the `named` tasks must run from their beginning. These are the
    /// tasks of all sections after the earliest named one, even if they are named too.
    pub fn tasks_starting_anew<'a>(&self, named: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
        let reopened = named.map(|task| self.section_of(task)).min().flatten();
        let tasks = self.program.definition.tasks.keys();
        tasks.filter(|task| self.section_of(task) > reopened).map(ToString::to_string).collect()
    }

    /// Returns to the main tasks or to a section for a re-run. Later sections will run anew.
    pub(super) fn reopen(&mut self, section: Option<CleanupSection>) {
        let mut sections = std::mem::take(&mut self.state.cleanup.sections);
        let later = sections.iter().find(|run| Some(run.section) > section).copied();
        sections.retain(|run| Some(run.section) <= section);
        self.state.cleanup = Cleanup { sections, ..Cleanup::default() };
        let Some(later) = later else { return };
        for (number, staged) in self.state.staged.split_off(&later.first_staged) {
            if let Some(node) = self.program.graph.node_of(&staged.id) {
                self.index.unstage((node, staged.route), number);
            }
        }
        let instances: BTreeSet<u32> = (0..).take(self.state.tasks.len()).skip(later.first_task as usize).collect();
        self.supersede(&instances);
        for seq in instances {
            self.set_term(seq, false);
        }
        self.index.enter_section(&self.state);
        self.retain_errors(|error| error.cleanup <= section);
    }
}
