//! Claims of executions whose policies or workflows have changed since they were queued.

use domain::executions::{NextStep, Task, claim, next_step, request, update};
use model::resource::to_object;
use model::{Action, Config, ConfigSchema, Id, Object, Policy, ResourceSnapshot, Status};
use serde_json::json;
use store::{Query, StoreExt};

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

#[tokio::test]
async fn task_is_admitted_with_the_settings_that_its_workflow_has_read() {
    let bench = Bench::new().await;
    let (services, parent) = (&bench.services, bench.request("p.noop", json!({})).await);
    let (id, pack) = (parent.id, "p".to_owned());
    let secret = json!({"type": "object", "properties": {"key": {"type": "string", "secret": true}}});
    let schema = json!({"id": id, "pack": pack, "attributes": {"sites": {"type": "array", "items": secret}}});
    bench.store.insert(&serde_json::from_value::<ConfigSchema>(schema).unwrap()).await.unwrap();
    let values = to_object(
        &json!({"added": 1, "sites": [{"name": "west", "key": "west-key"}, {"name": "east", "key": "east-key"}]}),
    );
    bench.store.insert(&Config { id, pack, values }).await.unwrap();
    let mut action = bench.store.find_first::<Action>(&Query::eq("ref", "p.noop")).await.unwrap().unwrap();
    let default = "{% for site in config_context.sites %}{{ site.name }} {{ site.key[0] }}{% endfor %} {{ config_context | length }}";
    action.doc.parameters = to_object(&json!({"to": {"type": "string", "default": default}}));
    bench.store.update(action).await.unwrap();
    services.catalog.forget::<Action>();
    services.catalog.forget::<Config>();
    services.catalog.forget::<ConfigSchema>();
    let read = ResourceSnapshot::new(json!({"sites": [{"name": "east"}]}));
    bench.store.insert(&read).await.unwrap();
    let task =
        Task { settings: Some(read.id), ..Task::new(&parent, Id::fresh(services.now()), "p.noop", Object::new()) };
    assert_eq!(request(services, task).await.unwrap().parameters.value()["to"], "east e 1");
}
