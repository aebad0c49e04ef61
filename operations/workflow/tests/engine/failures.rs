//! Workflows that fail: their definitions can't be evaluated, their steps are too large, or nobody can read their state.

use std::time::Duration;

use model::Id;
use serde_json::json;
use test_support::workflows;
use workflow::engine::{ControlOperation, StatusReport, message};
use workflow::orquesta::Status;
use workflow_state::Message;

use crate::engine::world::{World, begin, id, now, play, setup, told};

#[tokio::test(flavor = "multi_thread")]
async fn failed_launch_fails_the_workflow() {
    let (_database, _, world, engine) = setup(World::default(), 8).await;
    let text = "tasks:\n  a: {action: no.such, retry: {count: 3}, next: [{when: <% failed() %>, do: b}]}\n  \
                b: {action: x.y}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
    assert_eq!(end.status, Status::Failed);
    assert!(
        end.result.unwrap().into_value()["errors"][0]["message"]
            .as_str()
            .unwrap()
            .starts_with("Action \"no.such\" cannot")
    );
    assert!(world.orders.lock().is_empty(), "nothing follows");
}

#[tokio::test(flavor = "multi_thread")]
async fn inputs_and_variables_that_cannot_be_rendered_are_all_that_is_told() {
    for section in ["input", "vars"] {
        let (_database, _, world, engine) = setup(World::default(), 8).await;
        let text = format!(
            "{section}:\n  - bad: <% 1 / 0 %>\ntasks:\n  a: {{action: x.y}}\noutput:\n  - bad: <% ctx(bad) %>\n"
        );
        engine.begin(begin(&text, json!({}))).await.unwrap();
        let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
        assert_eq!(end.status, Status::Failed);
        let result = end.result.unwrap().into_value();
        assert_eq!(result["output"], json!(null));
        let errors = result["errors"].as_array().unwrap();
        assert_eq!(errors.len(), 1, "{errors:?}");
        assert!(errors[0]["message"].as_str().unwrap().contains("<% 1 / 0 %>"), "{errors:?}");
    }
}

/// Each launched item takes four rows, and a commit may write 50,000.
const MANY: &str = "
input: [list]
tasks:
  a: {action: x.y}
  b: {action: x.y, next: [{do: many}]}
  many: {with: <% ctx(list) %>, action: x.y}
";

fn says_why(end: &StatusReport) -> bool {
    end.result.as_ref().unwrap().to_string().contains("over the limit of 50000")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_that_is_too_large_fails_the_workflow() {
    let list: Vec<u32> = (0..13_000).collect();
    for (with, item) in [("", None), ("with: <% list(7) %>, ", Some(0))] {
        let (_database, state, world, engine) = setup(World::default(), 8).await;
        let text = MANY.replace("b: {", &format!("b: {{{with}"));
        engine.begin(begin(&text, json!({"list": list}))).await.unwrap();
        engine.deliver(id(1), &told(&world, "b", item, Status::Succeeded)).await.unwrap();
        assert!(world.end().is_none(), "an execution is under way");
        engine.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
        let end = world.end().unwrap();
        assert!(end.status == Status::Failed && says_why(&end), "{end:?}");
        assert!(state.head(id(1)).await.unwrap().unwrap().finished.is_some());
        // The re-run repeats the task whose effects were too large, and fails in the same way.
        world.reports.lock().clear();
        engine.deliver(id(1), &message::rerun(id(3), message::Rerun::default(), now())).await.unwrap();
        let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
        assert!(end.status == Status::Failed && end.execution == id(3) && says_why(&end), "{end:?}");
        assert_eq!(world.orders.lock().len(), 3, "a, and b twice");
        assert!(state.inbox(id(1), 10).await.unwrap().is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rerun_that_is_too_large_fails_by_itself() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    let list: Vec<u32> = (0..13_000).collect();
    engine.begin(begin(MANY, json!({"list": list}))).await.unwrap();
    // The workflow fails before the items are launched.
    engine.deliver(id(1), &told(&world, "a", None, Status::Failed)).await.unwrap();
    engine.deliver(id(1), &told(&world, "b", None, Status::Succeeded)).await.unwrap();
    let end = world.end().unwrap();
    assert!(end.status == Status::Failed && !says_why(&end), "{end:?}");
    world.reports.lock().clear();
    engine.deliver(id(1), &message::rerun(id(3), message::Rerun::default(), now())).await.unwrap();
    let end = world.end().unwrap();
    assert!(end.status == Status::Failed && end.execution == id(3) && says_why(&end), "{end:?}");
    assert_eq!(state.head(id(1)).await.unwrap().unwrap().execution, id(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_are_too_much_together_are_used_one_by_one() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    let text = MANY.replace("a: {action: x.y}", "a: {action: x.y, next: [{do: more}]}")
        + "  more: {with: <% ctx(list) %>, action: x.y}\n";
    let list: Vec<u32> = (0..7_000).collect();
    engine.begin(begin(&text, json!({"list": list}))).await.unwrap();
    let both = ["a", "b"].map(|task| told(&world, task, None, Status::Succeeded));
    workflows::deliver_all(&*state, id(1), &both).await;
    while engine.process_one().await.unwrap() {}
    assert_eq!(world.orders.lock().len(), 2 + 2 * list.len());
    assert!(world.end().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_that_can_never_succeed_fails_the_workflow() {
    let key = "st2kv('system.k' + str($))";
    for (count, fails) in [(40, false), (60, true)] {
        let (_database, _, world, engine) = setup(World::default(), 8).await;
        let text = format!(
            "tasks:\n  a: {{action: x.y, next: [{{publish: [{{keys: <% range({count}).select({key}) %>}}]}}]}}\n"
        );
        engine.begin(begin(&text, json!({}))).await.unwrap();
        engine.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
        let end = world.end().unwrap();
        let result = end.result.unwrap().to_string();
        assert_eq!((end.status == Status::Failed, result.contains("more than 5000 keys")), (fails, fails), "{result}");
    }
}

/// A node with a newer version may be able to read the state, so the workflow fails only after a grace period.
#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_whose_state_nobody_can_read_fails_after_a_while() {
    let (database, state, world, engine) = setup(World::default(), 0).await;
    engine.begin(begin("tasks:\n  a: {action: x.y}\n", json!({}))).await.unwrap();
    database.connect().execute_batch("UPDATE tasks SET body = '{}'").unwrap();
    let completed = told(&world, "a", None, Status::Succeeded);
    engine.deliver(id(1), &completed).await.unwrap();
    assert!(engine.process_one().await.is_err() && world.end().is_none());
    let cancel = message::control(id(7), ControlOperation::Cancel, now());
    let long_ago = Message { source: id(8), at: now().saturating_sub(Duration::from_secs(3600)), ..completed };
    state.deliver(id(1), &long_ago).await.unwrap();
    assert!(engine.process_one().await.unwrap());
    let end = world.end().unwrap();
    assert!(end.execution == id(2) && end.status == Status::Failed, "{end:?}");
    assert!(end.result.unwrap().to_string().contains("can't be read"));
    // Executions of later re-runs fail too.
    world.reports.lock().clear();
    engine.deliver(id(1), &message::rerun(id(3), message::Rerun::default(), now())).await.unwrap();
    engine.deliver(id(1), &cancel).await.unwrap();
    let ends: Vec<Id> = world.reports.lock().iter().map(|report| report.execution).collect();
    assert_eq!(ends, [id(3)]);
    assert!(state.inbox(id(1), 10).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn step_that_crashes_nodes_fails_the_workflow() {
    let (_database, state, world, engine) = setup(World { gives_up: true.into(), ..World::default() }, 8).await;
    engine.begin(begin("tasks:\n  a: {action: x.y, next: [{do: b}]}\n  b: {action: x.y}\n", json!({}))).await.unwrap();
    state.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
    assert!(engine.process_one().await.unwrap());
    let end = world.end().unwrap();
    assert_eq!(end.status, Status::Failed);
    assert!(end.result.unwrap().to_string().contains("it crashes nodes"));
    assert_eq!(world.orders.lock().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_that_exceed_a_budget_only_together_are_applied_one_by_one() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    // The conditions of each task are charged two thirds of a budget.
    let large = ["<% 'x' * 20000000 %>"; 9];
    let task = json!({"action": "x.y", "next": large.iter().map(|when| json!({"when": when})).collect::<Vec<_>>()});
    engine.begin(begin(&json!({"tasks": {"a": task, "b": task}}).to_string(), json!({}))).await.unwrap();
    for task in ["a", "b"] {
        state.deliver(id(1), &told(&world, task, None, Status::Succeeded)).await.unwrap();
    }
    while engine.process_one().await.unwrap() {}
    assert_eq!(world.end().unwrap().status, Status::Succeeded);
}
