//! Lookup tables that are computed from the state, so that a step doesn't have to search all of it, and the changes
//! since the state was last stored, so that a step writes only what it has changed.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use model::Timestamp;

use super::super::machines::task::OtherItems;
use super::base::{ConductError, Result};
use super::outer_values::OuterValues;
use super::schedule::ActionRequest;
use crate::orquesta::spec::quantities::Batches;
use crate::orquesta::{Context, ErrorEntry, Graph, Items, NodeId, State, Status, StatusCounts, TaskState};

pub(super) type TaskRoute = (NodeId, u32);

/// With-items task, rendered once for all calls that schedule its items.
#[derive(Debug, Clone)]
pub(super) struct RenderedItems {
    pub ctx: Arc<Context>,
    pub delay: Option<i64>,
    pub actions: Vec<ActionRequest>,
    /// Set for a nested list, whose items get these when they start.
    pub outer_values: Option<OuterValues>,
    pub concurrency: Option<i64>,
    pub batches: Option<Batches>,
    pub max_failures: Option<usize>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Index {
    /// Latest instance of each task in each route.
    latest: BTreeMap<TaskRoute, u32>,
    /// `seq` of the first instance of the current section. Earlier ones don't count for the workflow's status.
    first_task: u32,
    /// Statuses of the latest instances.
    tally: StatusCounts,
    /// Latest instances that are active.
    active: BTreeSet<u32>,
    staged: HashMap<TaskRoute, u64>,
    /// Number of sources that have fired, for each join in each route.
    fired: HashMap<TaskRoute, u64>,
    /// Fingerprints of logged errors.
    pub logged: HashSet<u64>,
    /// Rendered with-items tasks, by number of the staged task.
    pub rendered: HashMap<u64, Arc<RenderedItems>>,
    /// Deadlines that requested tasks get when they start.
    pub task_deadlines: HashMap<TaskRoute, Timestamp>,
    /// Deadlines for which the caller has no timer yet.
    pub new_deadlines: BTreeSet<Timestamp>,
    /// Parts of the state that aren't stored yet.
    pub unstored: Delta,
}

impl Index {
    /// Computes the tables of a state of which nothing is stored yet.
    pub fn new(graph: &Graph, state: &State) -> Result<Self> {
        let mut index = Self::default();
        let node_of = |id: &Arc<str>| graph.node_of(id).ok_or_else(|| ConductError::ForeignState(id.to_string()));
        for (seq, task) in (0..).zip(&state.tasks) {
            index.begin(graph, (node_of(&task.id)?, task.route), seq, &state.tasks);
        }
        let seqs: Vec<(TaskRoute, u32)> = index.latest.iter().map(|(place, seq)| (*place, *seq)).collect();
        for ((node, route), seq) in seqs {
            for (join, edges) in &graph.get(node).joins {
                if fires(graph, &state.tasks[seq as usize], node, edges) {
                    *index.fired.entry((*join, route)).or_default() += 1;
                }
            }
        }
        for (number, staged) in &state.staged {
            index.stage((node_of(&staged.id)?, staged.route), *number);
            let items = staged.items.iter().flat_map(Items::statuses);
            index.unstored.items.extend((0..).zip(items).map(|(item, _)| (*number, item)));
        }
        index.logged = state.errors.iter().map(ErrorEntry::fingerprint).collect();
        index.enter_section(state);
        Ok(index)
    }

    /// Counts the statuses of the current section's instances, and no others.
    pub fn enter_section(&mut self, state: &State) {
        self.first_task = state.cleanup.sections.last().map_or(0, |run| run.first_task);
        self.tally = StatusCounts::default();
        self.active.clear();
        for seq in self.instances().collect::<Vec<_>>() {
            self.count(seq, &state.tasks[seq as usize]);
        }
    }

    fn count(&mut self, seq: u32, task: &TaskState) {
        if !task.is_superseded {
            self.tally.add(task.status);
        }
        if task.status.is_active() {
            self.active.insert(seq);
        }
    }

    /// Makes a new instance the latest one of its task and route.
    pub fn begin(&mut self, graph: &Graph, place: TaskRoute, seq: u32, tasks: &[TaskState]) {
        if let Some(before) = self.latest.insert(place, seq) {
            self.discount(graph, place, before, &tasks[before as usize]);
        }
        self.count(seq, &tasks[seq as usize]);
        self.unstored.tasks.insert(seq);
    }

    /// Stops counting the status and the transitions of an instance that was the latest one.
    pub fn discount(&mut self, graph: &Graph, place: TaskRoute, seq: u32, task: &TaskState) {
        if task.is_superseded {
            return;
        }
        if seq >= self.first_task {
            self.tally.remove(task.status);
        }
        self.active.remove(&seq);
        for (join, edges) in &graph.get(place.0).joins {
            if fires(graph, task, place.0, edges)
                && let Some(count) = self.fired.get_mut(&(*join, place.1))
            {
                *count = count.saturating_sub(1);
            }
        }
    }

    pub fn on_status_change(&mut self, seq: u32, from: Status, to: Status) {
        self.tally.move_one(from, to);
        if to.is_active() {
            self.active.insert(seq);
        } else {
            self.active.remove(&seq);
        }
        self.unstored.tasks.insert(seq);
    }

    pub fn latest(&self, place: TaskRoute) -> Option<u32> {
        self.latest.get(&place).copied()
    }

    /// Returns the latest instances of a task in the routes below `route`, which are in descending order.
    pub fn latest_before(&self, node: NodeId, route: u32) -> impl Iterator<Item = (u32, u32)> + '_ {
        self.latest.range((node, 0)..(node, route)).rev().map(|((_, route), seq)| (*route, *seq))
    }

    /// Returns the latest instances of the current section's tasks, in all routes.
    pub fn instances(&self) -> impl Iterator<Item = u32> + '_ {
        self.latest.values().copied().filter(|seq| *seq >= self.first_task)
    }

    /// Returns the latest instances that are active.
    pub fn active(&self) -> Vec<u32> {
        self.active.iter().copied().collect()
    }

    pub fn has_active(&self) -> bool {
        !self.active.is_empty()
    }

    pub fn has_held(&self) -> bool {
        self.tally.any(Status::is_held)
    }

    pub fn has_cancelled(&self) -> bool {
        self.tally.any(|status| matches!(status, Status::Canceling | Status::Canceled))
    }

    pub fn staged(&self, place: TaskRoute) -> Option<u64> {
        self.staged.get(&place).copied()
    }

    pub fn stage(&mut self, place: TaskRoute, number: u64) {
        self.staged.insert(place, number);
        self.unstored.staged.insert(number);
    }

    pub fn unstage(&mut self, place: TaskRoute, number: u64) {
        self.staged.remove(&place);
        self.rendered.remove(&number);
        self.unstored.staged.insert(number);
    }

    pub fn fire(&mut self, join: TaskRoute) {
        *self.fired.entry(join).or_default() += 1;
    }

    pub fn fired(&self, join: TaskRoute) -> u64 {
        self.fired.get(&join).copied().unwrap_or_default()
    }
}

/// Returns `true` if any of an instance's transitions to a join has fired.
pub(super) fn fires(graph: &Graph, task: &TaskState, node: NodeId, edges: &std::ops::Range<usize>) -> bool {
    !task.is_superseded
        && graph.get(node).edges[edges.clone()].iter().any(|edge| task.next.get(&edge.id) == Some(&true))
}

/// Returns the state of all items except `item`.
pub(super) fn others(items: &Items, item: Option<usize>) -> OtherItems {
    let mut tally = items.tally().clone();
    if let Some(status) = item.and_then(|item| items.statuses().get(item)) {
        tally.remove(*status);
    }
    if tally.any(Status::is_active) {
        OtherItems::Active
    } else if item.is_some() && tally.any(Status::is_held) {
        OtherItems::Paused
    } else if item.is_some() && tally.count(Status::Canceled) > 0 {
        OtherItems::Canceled
    } else if item.is_some() && tally.any(Status::is_abended) {
        OtherItems::Failed
    } else if tally.any(|status| !status.is_completed()) {
        OtherItems::Incomplete
    } else {
        OtherItems::Completed
    }
}

/// Parts of a state that aren't stored yet. Status, output and re-runs are not included: they are small and may
/// change with any step.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Delta {
    /// `seq` of task instances that are new or changed.
    pub tasks: BTreeSet<u32>,
    /// Numbers of staged tasks that are new, changed or removed.
    pub staged: BTreeSet<u64>,
    /// Items of staged tasks whose status or result has changed.
    pub items: BTreeSet<(u64, u32)>,
    /// Set if the initial context has changed.
    pub initial: bool,
    /// Index of the first new context.
    pub contexts: usize,
    /// Index of the first new list of contexts.
    pub links: usize,
    /// Index of the first new route.
    pub routes: usize,
    /// Index of the first error that is new, or that has moved because others were removed.
    pub errors: usize,
}

impl Delta {
    /// Returns the delta of a state that is stored completely.
    pub(super) fn none(state: &State) -> Self {
        Self {
            contexts: state.contexts.values().len(),
            links: state.contexts.links().len(),
            routes: state.routes.len(),
            errors: state.errors.len(),
            ..Self::default()
        }
    }
}
