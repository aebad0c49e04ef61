//! Expressions see the ids of executions.

use serde_json::json;
use workflow::engine::ChildExecutionRequest;
use workflow::orquesta::Status;

use crate::engine::world::{World, begin, id, play, setup};

const IDS: &str = r#"
tasks:
  a:
    action: x.y
    next:
      - publish:
          - yaql: <% task().task_execution_id %>
          - jinja: "{{ task().task_execution_id }}"
          - workflow: <% task().workflow_execution_id %>
        do: items
  items:
    with: <% [1, 2] %>
    action: x.y
    input:
      yaql: <% task(a).task_execution_id %>
      jinja: "{{ task('a').task_execution_id }}"
      workflow: "{{ task('a').workflow_execution_id }}"
    next:
      - publish: [{items: <% task().task_execution_id %>}]
output:
  - yaql: <% ctx(yaql) %>
  - jinja: <% ctx(jinja) %>
  - workflow: <% ctx(workflow) %>
  - items: <% ctx(items) %>
"#;

#[tokio::test(flavor = "multi_thread")]
async fn expressions_see_the_ids_that_executions_carry() {
    for cached in [8, 0] {
        let (_database, _, world, engine) = setup(World::default(), cached).await;
        engine.begin(begin(IDS, json!({}))).await.unwrap();
        let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
        let orders: Vec<ChildExecutionRequest> = world.orders.lock().values().cloned().collect();
        let of = |task: &str| orders.iter().filter(|order| order.task == task).collect::<Vec<_>>();
        let (a, items) = (of("a")[0].task_execution, of("items"));
        assert_eq!(items.len(), 2);
        for item in &items {
            assert_eq!(item.input, json!({"yaql": a, "jinja": a, "workflow": id(1)}));
        }
        let output = json!({"yaql": a, "jinja": a, "workflow": id(1), "items": items[0].task_execution});
        assert_eq!(end.result.map(model::Json::into_value), Some(json!({ "output": output })));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_has_no_execution_before_it_runs() {
    let (_database, _, world, engine) = setup(World::default(), 8).await;
    let text = "tasks:\n  a: {action: x.y, input: {own: <% task().task_execution_id %>}}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
    assert_eq!(end.status, Status::Failed);
    assert!(end.result.unwrap().to_string().contains("Unable to find task execution for \\\"a\\\""));
}
