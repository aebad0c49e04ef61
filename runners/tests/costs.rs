//! The numbers of commits and reads that executions and workflows need.

use std::sync::Arc;

use async_trait::async_trait;
use bus::{Bus, Consumer, Job, Queue};
use domain::executions::run::post_run::follow_up;
use model::{Collection, Id, Status};
use parking_lot::Mutex;
use serde_json::{Value, json};
use store::{Batch, Document, Query, Result, Store, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};
use workflow_state::WorkflowState;

use crate::common::Bed;

#[derive(Debug, Default, PartialEq, Eq)]
struct Calls {
    commits: u64,
    reads: u64,
    /// Reads and commits of the workflow state.
    of_state: u64,
}

#[derive(Debug)]
struct Counting {
    inner: Arc<dyn Store>,
    calls: Arc<Mutex<Calls>>,
}

#[async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        self.calls.lock().commits += 1;
        self.inner.commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        self.calls.lock().reads += 1;
        self.inner.get(collection, id).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        self.calls.lock().reads += 1;
        self.inner.find(collection, query).await
    }
}

/// A node without periodic work. The test follows up on tasks one at a time, so that no write loses a race.
struct Node {
    bed: Bed,
    state: Arc<dyn WorkflowState>,
    calls: Arc<Mutex<Calls>>,
    completed_tasks: Consumer,
}

impl Node {
    async fn start(starts_directly: bool) -> Self {
        let calls = Arc::<Mutex<Calls>>::default();
        let wrap = |inner| Arc::new(Intercepted(Counting { inner, calls: calls.clone() })) as Arc<dyn Store>;
        let (bed, state) = Bed::with_workflows(starts_directly, wrap).await;
        let completed_tasks = bed.bus.consume(Queue::PostRun, 1).await.unwrap();
        Self { bed, state, calls, completed_tasks }
    }

    /// Returns the calls of an execution once the caches are filled.
    async fn count(&mut self, action: &str, parameters: &Value, tasks: u64) -> Calls {
        self.run(action, parameters, tasks).await;
        *self.calls.lock() = Calls::default();
        let before = self.state.stats().calls;
        self.run(action, parameters, tasks).await;
        Calls { of_state: self.state.stats().calls - before, ..*self.calls.lock() }
    }

    async fn run(&mut self, action: &str, parameters: &Value, tasks: u64) {
        let mut events = self.bed.events();
        let id = self.bed.request(action, parameters.clone()).await.id;
        if tasks > 0 {
            events.until(id, |workflow| workflow.attempt == 1 && workflow.claim.is_none()).await;
        }
        for _ in 0..tasks {
            let delivery = self.completed_tasks.next().await.unwrap();
            let Job::Execution { hint: Some(task), .. } = &delivery.job else { panic!("a job without its task") };
            follow_up(&self.bed.services, task.clone()).await.unwrap();
            delivery.ack();
        }
        events.until(id, |execution| execution.status == Status::Succeeded).await;
    }
}

#[tokio::test]
async fn executions_and_tasks_need_a_fixed_number_of_calls() {
    for (starts_directly, request) in [(true, 0), (false, 1)] {
        let mut node = Node::start(starts_directly).await;
        for (name, parameters, attempt) in [("noop", json!({}), 1), ("local", json!({"cmd": "exit 0"}), 2)] {
            let action = format!("core.{name}");
            let alone = Calls { commits: request + attempt, reads: 0, of_state: 0 };
            assert_eq!(node.count(&action, &parameters, 0).await, alone, "{action}");
            for tasks in [1, 3] {
                let workflow = node.bed.add_sequence(&format!("{name}{tasks}"), &action, &parameters, tasks).await;
                let expected = Calls {
                    // The workflow is claimed, detached and completed, and each task is marked as followed up.
                    commits: request + 3 + tasks * (alone.commits + 1),
                    // The workflow's execution is read for its two reports, and to admit and to claim each task.
                    reads: 2 + 2 * tasks,
                    // The start and each task's step. Without the engine's loop, each empties the outbox separately.
                    of_state: 2 * (1 + tasks),
                };
                assert_eq!(node.count(&workflow, &json!({}), tasks).await, expected, "{workflow}, {starts_directly}");
            }
        }
    }
}

#[tokio::test]
async fn untrusted_result_takes_no_step_of_its_own() {
    let mut node = Node::start(true).await;
    let workflow = node.bed.add_sequence("three", "core.noop", &json!({}), 3).await;
    let trusted = node.count(&workflow, &json!({}), 3).await;
    let store = &node.bed.services.store;
    let mut pack = store.find_first::<model::Pack>(&Query::eq("ref", "test")).await.unwrap().unwrap();
    pack.doc.rest.insert("untrusted_results".to_owned(), true.into());
    let mut batch = Batch::new();
    batch.update(&pack);
    store.commit(batch).await.unwrap();
    assert_eq!(node.count(&workflow, &json!({}), 3).await, trusted);
}

#[tokio::test]
async fn last_output_shares_the_commit_of_the_result() {
    let mut node = Node::start(true).await;
    let silent = node.count("core.local", &json!({"cmd": "exit 0"}), 0).await;
    // The output of a process that is slow to end is stored while it runs.
    for _ in 0..20 {
        if node.count("core.local", &json!({"cmd": "echo done"}), 0).await == silent {
            let chunks = node.bed.services.store.find_all::<model::OutputChunk>(&Query::all()).await.unwrap();
            assert!(chunks.len() % 2 == 0 && !chunks.is_empty() && chunks.iter().all(|chunk| chunk.data == "done\n"));
            return;
        }
    }
    panic!("each output took a commit of its own");
}
