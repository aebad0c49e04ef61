//! In-memory cache of recently processed workflows, each in the state after its last commit.

use std::time::Duration;

use hashlink::LinkedHashMap;
use model::{Id, Timestamp};
use parking_lot::Mutex;
use workflow_state::WorkflowRow;

use super::WorkflowInstance;

/// Revision and time of a commit. The time is needed because a database failover can lose a commit, whose revision then
/// belongs to a commit of another node.
pub type Commit = (u64, Timestamp);

/// Size in bytes with which a workflow counts at least.
const MIN_SIZE: usize = 16 << 10;
/// Dormant workflows up to this size aren't cached. They load quickly, and many thousands may begin to wait in a minute.
const MAX_DORMANT_SIZE: usize = 256 << 10;
/// Time without a step after which a workflow is removed. It waits for something slow, or has moved to another node.
const MAX_IDLE_TIME: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct CachedWorkflow {
    instance: Box<dyn WorkflowInstance>,
    /// Estimated memory in bytes.
    size: usize,
    commit: Commit,
}

#[derive(Debug, Default)]
struct Entries {
    /// The last one that was processed is at the end.
    workflows: LinkedHashMap<Id, CachedWorkflow>,
    size: usize,
}

impl Entries {
    fn remove(&mut self, workflow: Id) -> Option<CachedWorkflow> {
        self.workflows.remove(&workflow).inspect(|removed| self.size -= removed.size)
    }
}

#[derive(Debug)]
pub struct Cache {
    /// Maximum total size in bytes. A larger workflow is cached alone, or each of its items would load it again.
    capacity: usize,
    entries: Mutex<Entries>,
}

impl Cache {
    pub fn new(capacity: usize) -> Self {
        Self { capacity, entries: Mutex::default() }
    }

    /// Removes and returns a workflow and its size, if it is in the state that its head describes.
    pub fn take(&self, head: &WorkflowRow) -> Option<(Box<dyn WorkflowInstance>, usize)> {
        let CachedWorkflow { instance, size, commit } = self.entries.lock().remove(head.id)?;
        (commit == (head.rev, head.updated)).then_some((instance, size))
    }

    /// Removes a workflow, because its state is unknown.
    pub fn invalidate(&self, workflow: Id) {
        let _freed_without_the_lock = self.entries.lock().remove(workflow);
    }

    /// Caches a workflow in the state after a commit. Finished workflows are not cached.
    pub fn insert(&self, instance: Box<dyn WorkflowInstance>, size: usize, commit: Commit) {
        let (workflow, size) = (instance.identity().id, size.max(MIN_SIZE));
        if instance.is_finished() || (size <= MAX_DORMANT_SIZE && instance.is_dormant()) || self.capacity == 0 {
            return self.invalidate(workflow);
        }
        let mut entries = self.entries.lock();
        let _replaced = entries.remove(workflow);
        entries.workflows.insert(workflow, CachedWorkflow { instance, size, commit });
        entries.size += size;
        drop(entries);
        self.evict(commit.1);
    }

    /// Removes the workflows that are idle, and the oldest ones beyond the capacity.
    pub fn evict(&self, now: Timestamp) {
        while self.remove_oldest(now).is_some() {}
    }

    fn remove_oldest(&self, now: Timestamp) -> Option<CachedWorkflow> {
        let mut entries = self.entries.lock();
        let (&workflow, oldest) = entries.workflows.front()?;
        let is_idle = now.saturating_duration_since(oldest.commit.1) >= MAX_IDLE_TIME;
        let is_full = entries.size > self.capacity && entries.workflows.len() > 1;
        if is_idle || is_full { entries.remove(workflow) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use model::Object;

    use super::*;
    use crate::chain::{Begin, Chain, Definition};

    fn instance(id: Id) -> Box<dyn WorkflowInstance> {
        let begin = Begin {
            untrusted: [].into(),
            marks: Default::default(),
            has_limited_authors: false,
            requires_keys: false,
            id,
            execution: id,
            definition: Definition::default(),
            parameters: Object::new(),
            context: Object::new(),
            parent: Object::new(),
            config: Object::new(),
            display_published: true,
            skip_notify: Vec::new(),
            notify: None,
            has_secrets: false,
        };
        Box::new(Chain::new(begin, Timestamp::default()))
    }

    fn head(id: Id, (rev, updated): Commit) -> WorkflowRow {
        WorkflowRow {
            id,
            engine: String::new(),
            execution: id,
            status: String::new(),
            rev,
            events: 0,
            created: Timestamp::default(),
            updated,
            finished: None,
            body: String::new(),
        }
    }

    #[test]
    fn cache_ignores_state_of_lost_commit() {
        let cache = Cache::new(32 * MIN_SIZE);
        let id = Id::of_content(b"workflow");
        let (lost, stored) = ((2, Timestamp::from_micros(1)), (2, Timestamp::from_micros(2)));
        // The outcome of the first commit is still unknown when another node's commit with the same revision is
        // claimed.
        cache.insert(instance(id), 1, lost);
        assert!(cache.take(&head(id, stored)).is_none());
        cache.insert(instance(id), 1, stored);
        assert!(cache.take(&head(id, stored)).is_some());
        cache.insert(instance(id), 1, stored);
        cache.invalidate(id);
        assert!(cache.take(&head(id, stored)).is_none(), "the commit failed");
    }

    #[test]
    fn cache_is_bounded_in_bytes_and_time() {
        let commit = (1, Timestamp::default());
        for (size, room) in [(1, 32), (15 * MIN_SIZE, 2), (99 * MIN_SIZE, 1)] {
            let cache = Cache::new(32 * MIN_SIZE);
            let ids: Vec<Id> = (0..40_u8).map(|n| Id::of_content(&[n])).collect();
            ids.iter().for_each(|id| cache.insert(instance(*id), size, commit));
            let cached = ids.iter().map(|id| cache.take(&head(*id, commit)).is_some()).collect::<Vec<_>>();
            assert!(cached[..40 - room].iter().all(|cached| !cached), "{size}: {cached:?}");
            assert!(cached[40 - room..].iter().all(|cached| *cached), "{size}: {cached:?}");
        }
        let none = Cache::new(0);
        none.insert(instance(Id::of_content(b"workflow")), 1, commit);
        assert!(none.entries.lock().workflows.is_empty());
        let idle = Cache::new(MIN_SIZE);
        idle.insert(instance(Id::of_content(b"workflow")), 1, commit);
        idle.evict(commit.1.saturating_add(MAX_IDLE_TIME));
        assert_eq!(idle.entries.lock().size, 0);
    }
}
