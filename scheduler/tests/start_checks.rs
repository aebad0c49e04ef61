//! Claims of executions whose policies or workflows have changed since they were queued.

use domain::executions::{NextStep, Task, claim, next_step, request, update};
use model::{Id, Object, Policy, Status};
use serde_json::json;
use store::StoreExt;

use crate::common::{Bench, holder};

#[tokio::test]
async fn queued_execution_needs_the_permit_of_a_new_policy() {
    let bench = Bench::new().await;
    let (services, queued) = (&bench.services, bench.request("p.noop", json!({})).await);
    let policy = json!({
        "id": queued.id, "uid": "policy:p:one", "ref": "p.one", "pack": "p", "name": "one", "resource_ref": "p.noop",
        "policy_type": "action.concurrency", "parameters": {"threshold": 1},
    });
    bench.store.insert(&serde_json::from_value::<Policy>(policy).unwrap()).await.unwrap();
    services.catalog.forget::<Policy>();
    let (holder, info) = holder(1);
    claim(services, &queued, holder, info).await.unwrap_err();
    let step = next_step(services, &bench.read(queued.id).await).await.unwrap();
    assert!(matches!(step, NextStep::AcquirePermits(_)), "{step:?}");
}

#[tokio::test]
async fn task_of_a_failed_workflow_is_canceled() {
    let bench = Bench::new().await;
    let (services, parent) = (&bench.services, bench.request("p.noop", json!({})).await);
    let task = Task::new(&parent, Id::fresh(services.now()), "p.noop", Object::new());
    let task = request(services, Task { workflow_execution: Some(parent.workflow_id()), ..task }).await.unwrap();
    update(services, parent.id, |parent, now| Ok(parent.transition_to(Status::Failed, now).is_ok())).await.unwrap();
    let (holder, info) = holder(1);
    claim(services, &task, holder, info).await.unwrap_err();
    assert_eq!(bench.read(task.id).await.status, Status::Canceled);
}
