//! Nested lists that have `on_failure` or `finally`.
//!
//! Each item of such a list is a workflow, whose conductor runs that [cleanup](super::cleanup). The conductor around the list
//! sees only how an item has ended. It never tolerates or retries an item whose cleanup has failed.

use model::Json;

use super::base::Conductor;
use super::index::TaskRoute;
use crate::orquesta::{CleanupSection, ErrorEntry, Items, Status, TaskState};

impl Conductor {
    fn is_nested_list(&self) -> bool {
        self.program.definition.steps.as_ref().is_some_and(|origin| origin.is_nested)
    }

    /// Returns `true` if a task is a nested list that has a cleanup.
    pub fn is_list_with_cleanup(&self, task: &str) -> bool {
        self.step(task).is_some_and(|step| step.has_cleanup)
    }

    /// Records that a timeout has caused the cancellation. A nested list treats that as a failure, because the timeout
    /// of its parent step is also the list's own timeout.
    pub fn record_timeout_cancellation(&mut self) {
        self.state.cleanup.is_canceled_by_timeout |=
            self.is_nested_list() && self.is_cleanup_pending() && self.section().is_none();
    }

    /// Returns `true` if the error occurred in a nested list's cleanup, and that cleanup has succeeded despite it.
    pub fn is_allowed_cleanup_error(&self, error: &ErrorEntry) -> bool {
        self.is_nested_list() && error.cleanup.is_some() && !self.state.cleanup.has_failed
    }

    /// Returns the first step of a nested list if a re-run must begin there, instead of at the given `steps`. Once the
    /// list's cleanup has run, its later main steps can't rely on the earlier ones.
    pub fn restart_point<'a>(&self, mut steps: impl Iterator<Item = &'a str>) -> Option<&str> {
        let main = self.step_names(None);
        let has_cleaned = CleanupSection::ALL.into_iter().any(|section| !self.reached_steps(Some(section)).is_empty());
        main.first().copied().filter(|_| self.is_nested_list() && has_cleaned && steps.any(|step| main.contains(&step)))
    }

    /// Lets no further item start after one whose cleanup has failed.
    pub(super) fn stop_after_failed_cleanup(&mut self, place: TaskRoute, status: Status, result: Option<&Json>) {
        let task = self.program.graph.get(place.0).name.clone();
        if self.is_list_with_cleanup(&task) && lacks_cleanup(status, result) {
            self.end_tolerance(&task, place.1);
        }
    }

    /// Returns `true` if the cleanup of one of a task's items has failed, possibly before a re-run of the others.
    pub(super) fn has_item_with_failed_cleanup(&self, task: &str, items: &Items) -> bool {
        let has_failed = |(item, status): (usize, &Status)| lacks_cleanup(*status, items.result(item));
        self.is_list_with_cleanup(task) && items.statuses().iter().enumerate().any(has_failed)
    }

    /// Returns `true` for a completed nested list whose cleanup has failed, for any of its items.
    pub(super) fn has_failed_cleanup(&self, instance: &TaskState) -> bool {
        if !self.is_list_with_cleanup(&instance.id) {
            return false;
        }
        let Some(statuses) = &instance.items else { return lacks_cleanup(instance.status, instance.result.as_ref()) };
        let results = instance.result.clone().and_then(Json::into_items).unwrap_or_default();
        statuses.iter().enumerate().any(|(item, status)| lacks_cleanup(*status, results.get(item)))
    }

    /// Returns `true` if a nested list's cleanup had failed before the workflow was canceled.
    pub(super) fn is_canceled_after_failed_cleanup(&self) -> bool {
        let reports_it = |error: &ErrorEntry| {
            error.task_id.as_ref().is_some_and(|task| self.is_list_with_cleanup(task))
                && error.result.as_ref().is_some_and(has_cleanup_error)
        };
        self.state.status == Status::Canceled && self.state.errors.iter().any(reports_it)
    }
}

/// Returns `true` if a nested list has ended without completing its cleanup. Nobody knows how far an abandoned one got.
fn lacks_cleanup(status: Status, result: Option<&Json>) -> bool {
    status == Status::Abandoned || (status.is_abended() && result.is_some_and(has_cleanup_error))
}

fn has_cleanup_error(result: &Json) -> bool {
    let errors = result.get("errors").and_then(Json::into_items).unwrap_or_default();
    errors.iter().any(|error| error.get("cleanup").is_some() && error.get("recovered").is_none())
}
