//! Executions that are stored together with their claim keep the guarantees of all others.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use domain::executions::{self, Call, Change, Control, Task, request};
use model::{Execution, Id, Object, Resource, Status};
use parking_lot::Mutex;
use serde_json::json;
use store::{Batch, Result, Store, StoreError, Write, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};
use tokio::sync::oneshot;

use crate::common::{Bed, object};

/// The fault of the next direct start of `core.local`.
#[derive(Debug)]
enum Fault {
    LostWrite,
    LostAnswer,
    /// The write tells its id, and waits.
    Stall(oneshot::Sender<Id>, oneshot::Receiver<()>),
}

#[derive(Debug)]
struct Faulty {
    inner: Arc<dyn Store>,
    next: Arc<Mutex<Option<Fault>>>,
}

#[async_trait]
impl Intercept for Faulty {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        let is_direct = matches!(&batch.writes[..], [Write::Insert { body, .. }]
            if serde_json::from_str::<Execution>(body).is_ok_and(|new| new.attempt == 1 && new.action == "core.local"));
        let fault = self.next.lock().take_if(|_| is_direct);
        let lost = Err(StoreError::Unavailable("no answer in time".to_owned()));
        match fault {
            None => {}
            Some(Fault::LostWrite) => return lost,
            Some(Fault::LostAnswer) => return self.inner.commit(batch).await.and(lost),
            Some(Fault::Stall(stalled, released)) => {
                stalled.send(batch.writes[0].id()).unwrap();
                released.await.unwrap();
            }
        }
        self.inner.commit(batch).await
    }
}

async fn start(fault: Option<Fault>) -> Bed {
    let next = Arc::<Mutex<Option<Fault>>>::default();
    let wrap = |inner| Arc::new(Intercepted(Faulty { inner, next: next.clone() })) as Arc<dyn Store>;
    let (bed, _) = Bed::with_workflows(true, wrap).await;
    // The first execution of an action is stored with its snapshots, and so isn't offered.
    bed.run("core.noop", json!({})).await;
    bed.run("core.local", json!({"cmd": "exit 0"})).await;
    *next.lock() = fault;
    bed
}

/// Returns a call that leaves a mark each time it runs.
fn marking(bed: &Bed, id: Id) -> Call {
    let cmd = format!("printf x >> {}/marks", bed.directory.path().display());
    Call { id: Some(id), ..Call::new("ana", "core.local", object(json!({ "cmd": cmd }))) }
}

async fn final_marks(mut bed: Bed) -> String {
    bed.stop_pool().await;
    std::fs::read_to_string(bed.directory.path().join("marks")).unwrap_or_default()
}

#[tokio::test]
async fn clients_see_the_usual_statuses() {
    let bed = start(None).await;
    for (action, parameters, writes) in [("core.noop", json!({}), 1), ("core.local", json!({"cmd": "exit 0"}), 2)] {
        let mut events = bed.events();
        let requested = bed.request(action, parameters).await;
        assert_eq!(requested.status, Status::Requested);
        let published = events.until(requested.id, |execution| execution.status.is_completed()).await;
        assert_eq!(published, [Status::Requested, Status::Running, Status::Succeeded]);
        let done = bed.read(requested.id).await;
        let logged = Vec::from_iter(done.log.iter().map(|entry| entry.status));
        assert_eq!(logged, [Status::Requested, Status::Scheduled, Status::Running, Status::Succeeded]);
        assert_eq!(done.rev, writes);
    }
}

#[tokio::test]
async fn repeated_requests_run_once() {
    let bed = start(None).await;
    let id = Id::fresh(bed.services.now());
    let call = || request(&bed.services, marking(&bed, id));
    tokio::try_join!(call(), call(), call()).unwrap();
    bed.completed(id).await;
    assert_eq!(call().await.unwrap().status, Status::Succeeded);
    assert_eq!(final_marks(bed).await, "x");
}

#[tokio::test]
async fn a_write_whose_answer_is_lost_runs_once() {
    let bed = start(Some(Fault::LostAnswer)).await;
    let id = Id::fresh(bed.services.now());
    request(&bed.services, marking(&bed, id)).await.unwrap_err();
    assert_eq!(bed.completed(id).await.status, Status::Succeeded);
    assert_eq!(final_marks(bed).await, "x");
}

#[tokio::test]
async fn a_lost_write_never_runs() {
    let bed = start(Some(Fault::LostWrite)).await;
    let id = Id::fresh(bed.services.now());
    request(&bed.services, marking(&bed, id)).await.unwrap_err();
    bed.services.direct_starts.settle().await.unwrap();
    assert!(bed.services.store.get(Execution::COLLECTION, id).await.unwrap().is_none());
    assert_eq!(final_marks(bed).await, "");
}

#[tokio::test]
async fn a_stopped_runner_leaves_executions_requested() {
    let mut bed = start(None).await;
    bed.stop_pool().await;
    let id = bed.request("core.noop", json!({})).await.id;
    assert_eq!(bed.read(id).await.status, Status::Requested);
}

#[tokio::test]
async fn a_task_below_a_pause_is_held() {
    let bed = start(None).await;
    let action = bed.add_sequence("flow", "core.noop", &json!({}), 1).await;
    let id = bed.request(&action, json!({})).await.id;
    let workflow = bed.wait(id, "has begun", |workflow| workflow.attempt == 1 && workflow.claim.is_none()).await;
    executions::control(&bed.services, Control::by_system("ana", id, Change::Pause)).await.unwrap();
    let task = Task::new(&workflow, Id::fresh(bed.services.now()), "core.noop", Object::new());
    let task = request(&bed.services, Task { workflow_execution: Some(workflow.workflow_id()), ..task }).await.unwrap();
    assert_eq!(bed.wait(task.id, "is held", |task| task.is_held).await.attempt, 0);
}

#[tokio::test]
async fn a_forced_cancellation_reaches_a_task_that_is_being_stored() {
    let ((stalled, task), (release, released)) = (oneshot::channel(), oneshot::channel());
    let bed = start(Some(Fault::Stall(stalled, released))).await;
    let action = bed.add_sequence("flow", "core.local", &json!({"cmd": "sleep 600", "timeout": 600}), 1).await;
    let workflow = bed.request(&action, json!({})).await.id;
    let (task, is_forwarded) = (task.await.unwrap(), AtomicBool::new(false));
    let cancel = async {
        executions::control(&bed.services, Control::by_system("ana", workflow, Change::ForceCancel)).await.unwrap();
        is_forwarded.store(true, Ordering::SeqCst);
    };
    let release = async {
        // No offers are made while the cancellation waits for the stalled one.
        while bed.completed(bed.request("core.noop", json!({})).await.id).await.rev == 1 {
            assert!(!is_forwarded.load(Ordering::SeqCst), "the cancellation has passed over the task");
        }
        release.send(()).unwrap();
    };
    tokio::join!(cancel, release);
    assert_eq!(bed.completed(task).await.status, Status::Canceled);
}
