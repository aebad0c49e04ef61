//! Says whose timeout has stopped an execution. The execution itself records only that one has.

use std::time::Duration;

use model::ConfigDuration;

use super::super::work::{Work, timed_out};
use super::Grid;
use super::steps::Step;
use crate::executions::show::fault::{STOPPED_TEXT, TIMEOUT_NOTE};

/// Part of a workflow's error for a step whose own timeout has passed.
const OWN_TIMEOUT: &str = "didn't complete within its timeout";
/// A step's time begins to count shortly before its first execution is requested.
const HEAD_START: Duration = Duration::from_secs(1);

impl<'a> Grid<'a> {
    /// Must be called for a nested list before its steps.
    pub(super) fn explain_timeouts(&mut self, step: &Step<'a>) {
        let error = step.error.as_ref().and_then(|error| error.cell.cause.as_ref());
        let is_own = error.is_some_and(|cause| cause.contains(OWN_TIMEOUT));
        let instance = |work: &Work| work.task.as_ref().map(|place| (place.parent, place.instance));
        for &work in &step.attempts {
            let Some(stop) = work.stop else { continue };
            let Some(end) = work.ended else { continue };
            let Some(place) = &work.task else { continue };
            // The limit is for all items and retries together.
            let first = step.attempts.iter().copied().find(|other| instance(other) == instance(work)).unwrap_or(work);
            let elapsed = end.saturating_duration_since(first.requested);
            let is_own = is_own && step.workflow.is_some_and(|run| run.id == place.parent);
            let cause = match stop.limit.filter(|limit| *limit <= elapsed + HEAD_START) {
                Some(limit) => Some(timed_out(limit)),
                None if is_own => {
                    let seconds = ConfigDuration(Duration::from_secs((elapsed + HEAD_START / 2).as_secs()));
                    Some(format!("Step {} timed out, and was stopped after {seconds}", place.name))
                }
                None => self.timeouts.get(&place.parent).cloned(),
            };
            self.timeouts.extend(cause.map(|cause| (work.id, cause)));
        }
    }

    /// Returns a cause with the timeout in place of the bare notice that the execution was stopped.
    pub(super) fn with_timeout(&self, work: &Work, cause: String) -> String {
        match self.timeouts.get(&work.id) {
            Some(timeout) => cause.replace(TIMEOUT_NOTE.trim_end_matches('.'), timeout).replace(STOPPED_TEXT, timeout),
            None => cause,
        }
    }
}
