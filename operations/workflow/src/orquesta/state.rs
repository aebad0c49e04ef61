//! Serialisable state of a workflow.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use expr::workflow::UntrustedData;
use model::{Json, JsonMap, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::orquesta::{CleanupSection, Contexts, ListId, Status, StatusCounts};

/// Version of the state's format. It must be incremented when older states can't be read any more.
pub const VERSION: u32 = 1;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct State {
    pub version: u32,
    pub status: Status,
    pub contexts: Contexts,
    /// Back references of the splits that lead to each route. Route 0 has none.
    pub routes: Vec<Vec<Arc<str>>>,
    /// Task instances, indexed by `seq`.
    pub tasks: Vec<TaskState>,
    /// Tasks that may run next, by number in the order of staging.
    pub staged: BTreeMap<u64, StagedTask>,
    pub next_staged: u64,
    pub errors: Vec<ErrorEntry>,
    pub output: Option<JsonMap>,
    pub reruns: Vec<Vec<u32>>,
    #[serde(default, skip_serializing_if = "UntrustedData::is_empty")]
    pub untrusted: UntrustedData,
    /// Deadline of the main tasks, or of the current section of the cleanup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Cleanup::is_unused")]
    pub cleanup: Cleanup,
}

impl State {
    /// Returns the staged tasks of the current section. Those of earlier ones are only kept for a re-run.
    pub fn current_staged(&self) -> impl Iterator<Item = (&u64, &StagedTask)> {
        self.staged.range(self.cleanup.sections.last().map_or(0, |run| run.first_staged)..)
    }
}

/// Progress of `on_failure` and `finally`. Until they are done, the workflow's status is that of the current section.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Cleanup {
    /// The sections that have begun, in order.
    pub sections: Vec<SectionRun>,
    /// Set once the workflow's execution is being canceled.
    pub is_canceled: bool,
    /// Set once a policy has canceled a main task.
    ///
    /// For a nested list, also set if a policy has canceled another part of the enclosing workflow. This counts as a
    /// failure, because no person chose to cancel.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_canceled_by_policy: bool,
    /// Set for a nested list once the timeout of its parent step or of the workflow has canceled its main steps.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_canceled_by_timeout: bool,
    /// Hosts that haven't confirmed the end of a task's command.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub may_still_run_on: BTreeSet<String>,
    /// Time of the next step that shows whether the engine can work. An outage delays it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<Timestamp>,
    /// Set by a forced cancellation.
    pub is_skipped: bool,
    /// Set if a section hasn't succeeded, once all are done.
    pub has_failed: bool,
    pub is_done: bool,
}

impl Cleanup {
    pub fn is_unused(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SectionRun {
    pub section: CleanupSection,
    /// Status with which the main tasks, or the section before this one, have ended.
    pub previous_status: Status,
    /// `seq` of the section's first task instance.
    pub first_task: u32,
    /// Number of its first staged task.
    pub first_staged: u64,
}

/// Task instance: one run of a task with its retries.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskState {
    pub id: Arc<str>,
    pub route: u32,
    pub status: Status,
    pub ctx_in: ListId,
    /// Last transition that published variables, and the index of the context that it added.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ctx_out: Option<(Arc<str>, u32)>,
    /// Preceding instances, by back reference.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prev: BTreeMap<Arc<str>, u32>,
    /// Tells for each transition that was evaluated whether it fired.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub next: BTreeMap<Arc<str>, bool>,
    pub term: bool,
    /// Set if a re-run repeats this instance, or one before it. It then counts neither for joins nor for the workflow's
    /// status.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_superseded: bool,
    /// Set if a re-run has started this step anew. No later re-run continues the executions of this instance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_discarded: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry: Option<RetryState>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Timestamp>,
    /// Set once its deadline or the workflow's has passed. It starts nothing more, and fails when its executions have ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_timed_out: bool,
    /// Set for a step whose condition is false, or whose list is empty. It succeeds without an execution.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_skipped: bool,
    /// The staged task's [`item_values`](StagedTask::item_values), once the task has completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_values: Option<Arc<[Value]>>,
    /// Items of the current attempt that ended before their action began. Only workflows with a cleanup keep them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unstarted_items: BTreeSet<u32>,
    /// Items whose action may have begun in an earlier attempt. Only workflows with a cleanup keep them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub attempted_items: BTreeSet<u32>,
    /// Statuses of the items, once the task has completed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub items: Option<Vec<Status>>,
    /// Result of the last completion; for a with-items task the list of results.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<Json>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetryState {
    pub when: Option<String>,
    pub count: i64,
    /// Delay in seconds.
    pub delay: Option<i64>,
    /// Number of retries so far.
    pub tally: i64,
}

/// Task that may run next, or a join that isn't ready yet.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct StagedTask {
    pub id: Arc<str>,
    pub route: u32,
    pub ctx_in: ListId,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prev: BTreeMap<Arc<str>, u32>,
    pub ready: bool,
    /// Set for a with-items task that has failed and is kept for a re-run.
    pub completed: bool,
    /// Set if the task runs although the workflow has failed, because the command `fail` was triggered together with
    /// it.
    pub run_on_fail: bool,
    /// Set for a step whose condition is false, or whose list is empty. It succeeds without an execution.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_skipped: bool,
    /// Set for a retry: its delay in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_delay: Option<i64>,
    /// Number of items that may fail. Set for tasks with `batch` or `max_failures`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_failures: Option<usize>,
    /// The list of items, if a cleanup or a retry of the failed items may need it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_values: Option<Arc<[Value]>>,
    /// Items that a re-run has named, until they start. They run first, however many others have failed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub named_items: BTreeSet<u32>,
    /// Not part of the serialised form: each item is stored alone.
    #[serde(skip)]
    pub items: Option<Items>,
}

impl StagedTask {
    pub const fn is_schedulable(&self) -> bool {
        self.ready && !self.completed
    }
}

/// Memory of an item's parsed result from which it is kept as text. A task may have thousands.
const MAX_PARSED_ITEM_BYTES: usize = 8 << 10;

/// Items of a staged with-items task.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Items {
    statuses: Vec<Status>,
    results: Vec<Option<Json>>,
    tally: StatusCounts,
    /// No item before this index is unset.
    cursor: usize,
}

impl Items {
    pub fn new(count: usize) -> Self {
        let statuses = vec![Status::Unset; count];
        let mut tally = StatusCounts::default();
        statuses.iter().for_each(|status| tally.add(*status));
        Self { statuses, results: vec![None; count], tally, cursor: 0 }
    }

    pub fn len(&self) -> usize {
        self.statuses.len()
    }

    pub fn is_empty(&self) -> bool {
        self.statuses.is_empty()
    }

    pub fn statuses(&self) -> &[Status] {
        &self.statuses
    }

    pub fn result(&self, item: usize) -> Option<&Json> {
        self.results.get(item)?.as_ref()
    }

    pub const fn tally(&self) -> &StatusCounts {
        &self.tally
    }

    /// Records the status of an item. Returns `false` if the item doesn't exist.
    pub fn set(&mut self, item: usize, status: Status) -> bool {
        let Some(known) = self.statuses.get_mut(item) else { return false };
        self.tally.move_one(*known, status);
        *known = status;
        if status == Status::Unset {
            self.cursor = self.cursor.min(item);
        }
        true
    }

    pub fn set_result(&mut self, item: usize, result: Json) {
        if let Some(known) = self.results.get_mut(item) {
            *known = Some(result.packed(MAX_PARSED_ITEM_BYTES));
        }
    }

    /// Returns the results of all items, with null for those that haven't run.
    pub fn accumulated(&self) -> Json {
        self.results.iter().map(|result| result.clone().unwrap_or_default()).collect()
    }

    /// Returns the first items that haven't run, at most `limit`.
    pub fn pending_items(&mut self, limit: usize) -> Vec<usize> {
        while self.statuses.get(self.cursor).is_some_and(|status| *status != Status::Unset) {
            self.cursor += 1;
        }
        let after = self.statuses.iter().enumerate().skip(self.cursor);
        after.filter(|(_, status)| **status == Status::Unset).map(|(item, _)| item).take(limit).collect()
    }
}

/// Entry of the error log. Absent keys are not serialised.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ErrorEntry {
    #[serde(rename = "type")]
    pub kind: String,
    pub message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task_id: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub route: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub task_transition_id: Option<Arc<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub result: Option<Json>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
    /// Set for errors of the cleanup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<CleanupSection>,
    /// For an expression's error: the path of the workflow in its pack. A draft has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<usize>,
}

impl ErrorEntry {
    pub fn new(message: impl Into<String>) -> Self {
        Self { kind: "error".to_owned(), message: message.into(), ..Self::default() }
    }

    /// Returns the result of a workflow that failed with this error alone.
    pub fn as_result(&self) -> Json {
        json!({"output": null, "errors": [self]}).into()
    }

    /// Converts it without parsing its result.
    pub fn to_json(&self) -> Json {
        let mut entry =
            Json::from(json!(Self { result: self.result.as_ref().map(|_| Json::default()), ..self.clone() }));
        if let Some(result) = &self.result {
            entry.insert("result", result);
        }
        entry
    }

    /// Returns a hash, to find equal entries.
    pub(super) fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        serde_json::to_string(self).unwrap_or_default().hash(&mut hasher);
        hasher.finish()
    }

    pub fn of_task(mut self, task: &Arc<str>, route: Option<u32>) -> Self {
        self.task_id = Some(task.clone());
        self.route = route;
        self
    }
}
