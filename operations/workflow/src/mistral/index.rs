//! Lookup tables that are computed from the task instances.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use super::{Stage, TaskInstance};

#[derive(Debug, Clone, Default)]
pub struct Index {
    /// Latest instance of each task in each invocation.
    latest: HashMap<(u32, Arc<str>), u32>,
    /// Instances of each invocation.
    members: HashMap<u32, Vec<u32>>,
    /// Instances that haven't completed, by invocation.
    pub open: BTreeSet<(u32, u32)>,
    pub ready: BTreeSet<u32>,
    /// Completed instances with tasks or commands that are still to follow.
    pub unfollowed: BTreeSet<u32>,
    /// Running instances whose items may have to be started or may all have completed.
    pub with_items: BTreeSet<u32>,
    /// Invocations in which a task has completed since their joins and their end were last checked.
    pub changed: BTreeSet<u32>,
}

impl Index {
    pub fn new(tasks: &[TaskInstance]) -> Self {
        let mut index = Self::default();
        for (seq, task) in (0..).zip(tasks) {
            index.add(seq, task);
            if task.stage == Stage::Running && task.item_count.is_some() {
                index.with_items.insert(seq);
            }
        }
        index
    }

    pub fn add(&mut self, seq: u32, task: &TaskInstance) {
        self.latest.insert((task.route, task.id.clone()), seq);
        self.members.entry(task.route).or_default().push(seq);
        self.update(seq, task);
    }

    pub fn update(&mut self, seq: u32, task: &TaskInstance) {
        let has_successors = task.stage == Stage::Done && task.followed < task.next.len();
        for (set, is_member) in [(&mut self.ready, task.stage == Stage::Ready), (&mut self.unfollowed, has_successors)]
        {
            if is_member {
                set.insert(seq);
            } else {
                set.remove(&seq);
            }
        }
        if task.stage == Stage::Done {
            self.changed.insert(task.route);
            self.open.remove(&(task.route, seq));
        } else {
            self.open.insert((task.route, seq));
        }
        if task.stage == Stage::Waiting {
            self.changed.insert(task.route);
        }
    }

    pub fn latest(&self, invocation: u32, task: &str) -> Option<u32> {
        self.latest.get(&(invocation, Arc::<str>::from(task))).copied()
    }

    pub fn members(&self, invocation: u32) -> &[u32] {
        self.members.get(&invocation).map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the instances of an invocation that haven't completed.
    pub fn open(&self, invocation: u32) -> impl Iterator<Item = u32> + '_ {
        self.open.range((invocation, 0)..=(invocation, u32::MAX)).map(|(_, seq)| *seq)
    }
}
