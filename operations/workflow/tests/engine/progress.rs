//! Workflows go on: each result is used once, each task is launched once, and none waits for another workflow.

use std::sync::Arc;
use std::time::{Duration, Instant};

use model::SystemClock;
use parking_lot::Mutex;
use serde_json::json;
use test_support::workflows;
use test_support::workflows::sqlite::Database;
use tokio::sync::watch;
use workflow::engine::{Begin, Engine, Options, message};
use workflow::orquesta::Status;
use workflow_state::WorkflowState;

use crate::engine::world::{World, begin, engine, id, now, play, setup, told};

const DIAMOND: &str = "
input: [list]
tasks:
  a: {action: x.y, next: [{when: <% succeeded() %>, publish: [{p: <% result() %>}], do: 'b, c'}]}
  b: {action: x.y, input: {v: <% ctx(p) %>}, retry: {count: 2}, next: [{do: j}]}
  c:
    with: {items: <% ctx(list) %>, concurrency: 3}
    action: x.y
    input: {v: <% item() %>}
    next: [{publish: [{all: <% result() %>}], do: j}]
  j: {join: all, next: [{when: <% succeeded() %>}]}
output:
  - p: <% ctx(p) %>
  - all: <% ctx(all) %>
";

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_comes_to_its_end_with_each_result_used_once() {
    for (cached, fail_every) in [(8, 0), (0, 0), (8, 3), (0, 3)] {
        let (_database, state, world, engine) = setup(World { fail_every, ..World::default() }, cached).await;
        let list: Vec<u32> = (0..20).collect();
        engine.begin(begin(DIAMOND, json!({"list": list}))).await.unwrap();
        // A repeated call has no effect.
        engine.begin(begin(DIAMOND, json!({"list": list}))).await.unwrap();
        let failed = Mutex::new(0);
        let end = play(&engine, &world, |order| match order.task.as_str() {
            "b" if *failed.lock() < 2 => {
                *failed.lock() += 1;
                (Status::Failed, json!("boom"))
            }
            "c" => (Status::Succeeded, order.input.value()["v"].clone()),
            _ => (Status::Succeeded, json!("ok")),
        })
        .await;
        assert_eq!(end.status, Status::Succeeded, "{end:?}");
        assert_eq!(end.result.map(model::Json::into_value), Some(json!({"output": {"p": "ok", "all": list}})));
        let launched = world.orders.lock().len();
        assert_eq!(launched, 1 + 3 + 20);
        let events = state.events(id(1), 0, 1_000).await.unwrap();
        assert_eq!(events.iter().filter(|event| event.kind == "execution").count(), launched);
        let head = state.head(id(1)).await.unwrap().unwrap();
        assert_eq!(head.status, "succeeded");
        assert!(head.finished.is_some());
        assert!(state.inbox(id(1), 10).await.unwrap().is_empty());
    }
}

/// No read, and one write with all rows.
#[tokio::test(flavor = "multi_thread")]
async fn a_step_takes_one_call() {
    let database = Database::new();
    let state: Arc<dyn WorkflowState> = database.state().await;
    let world = Arc::new(World::default());
    let options = Options { look_every: Duration::from_secs(3600), ..Options::default() };
    let engine = Arc::new(Engine::new(state.clone(), world.clone(), Arc::new(SystemClock), options));
    let (stop, stopped) = watch::channel(false);
    let before = state.stats().calls;
    let running = tokio::spawn({
        let engine = engine.clone();
        async move { engine.run(stopped).await }
    });
    // The loop looks for messages and for launches, and then it waits.
    let deadline = Instant::now() + Duration::from_secs(60);
    while state.stats().calls < before + 2 {
        assert!(Instant::now() < deadline, "the loop doesn't run");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let text = "tasks:\n  a: {action: x.y, next: [{do: b}]}\n  b: {action: x.y, next: [{do: c}]}\n  c: {action: x.y}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    for (task, next) in [("a", "b"), ("b", "c")] {
        let completed = told(&world, task, None, Status::Succeeded);
        let before = state.stats().calls;
        engine.deliver(id(1), &completed).await.unwrap();
        assert_eq!(state.stats().calls - before, 1, "{task}");
        assert!(world.orders.lock().values().any(|order| order.task == next));
    }
    stop.send(true).unwrap();
    running.await.unwrap();
    assert!(state.outbox(id(1), 10).await.unwrap().is_empty(), "the launches are removed at the latest when it stops");
}

/// Some nodes only deliver messages, and don't run the engine's loop.
#[tokio::test(flavor = "multi_thread")]
async fn no_launch_is_left_behind_without_the_loop() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    let text = "tasks:\n  a: {action: x.y, next: [{do: b}]}\n  b: {action: x.y}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    engine.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
    assert!(world.orders.lock().values().any(|order| order.task == "b"));
    assert!(state.outbox(id(1), 10).await.unwrap().is_empty(), "another node would carry it out again");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_engines_share_a_workflow() {
    let database = Database::new();
    let state: Arc<dyn WorkflowState> = database.state().await;
    let world = Arc::new(World { fail_every: 7, ..World::default() });
    let (one, two) = (engine(&state, &world, 8), engine(&state, &world, 8));
    let (stop, stopped) = watch::channel(false);
    let loops: Vec<_> = [&one, &two]
        .into_iter()
        .map(|engine| {
            let (engine, stopped) = (engine.clone(), stopped.clone());
            tokio::spawn(async move { engine.run(stopped).await })
        })
        .collect();
    let list: Vec<u32> = (0..40).collect();
    one.begin(begin(DIAMOND, json!({"list": list}))).await.unwrap();
    let end =
        play(&two, &world, |order| (Status::Succeeded, order.input.value().get("v").cloned().unwrap_or_default()))
            .await;
    assert_eq!(end.status, Status::Succeeded);
    assert_eq!(end.result.unwrap().into_value()["output"]["all"], json!(list));
    stop.send(true).unwrap();
    for task in loops {
        task.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_that_cannot_go_on_holds_up_no_other() {
    let (_database, state, world, engine) =
        setup(World { fail_every: 2, without_results: true, ..World::default() }, 8).await;
    let text = "tasks:\n  a: {action: x.y}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    let order = world.orders.lock().values().next().cloned().unwrap();
    engine.deliver(id(1), &message::status(order.id, 1, Status::Succeeded, None, now())).await.unwrap();
    // The first launch of this workflow fails.
    engine.begin(Begin { id: id(5), execution: id(6), ..begin(text, json!({})) }).await.unwrap();
    assert_eq!(state.outbox(id(5), 10).await.unwrap().len(), 1);
    let deadline = Instant::now() + Duration::from_secs(60);
    while !state.outbox(id(5), 10).await.unwrap().is_empty() {
        assert!(Instant::now() < deadline, "the launch isn't tried again");
        assert!(engine.process_one().await.is_err(), "the first workflow waits for a result");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// A workflow with many items may have messages for minutes.
#[tokio::test(flavor = "multi_thread")]
async fn a_workflow_with_messages_delays_no_launches() {
    let (_database, state, world, engine) = setup(World { fail_every: 3, ..World::default() }, 8).await;
    engine.begin(begin("tasks:\n  a: {action: x.y}\n  b: {action: x.y}\n", json!({}))).await.unwrap();
    assert_eq!(state.outbox(id(1), 10).await.unwrap().len(), 1, "one of two launches and a report has failed");
    // The engine that committed has had its time.
    tokio::time::sleep(Duration::from_millis(300)).await;
    state.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
    assert!(engine.process_one().await.unwrap());
    assert!(state.outbox(id(1), 10).await.unwrap().is_empty());
}

/// During an upgrade, a newer version may have created workflows that this one can't process.
#[tokio::test(flavor = "multi_thread")]
async fn workflows_of_unknown_engines_delay_no_others_and_cause_no_load() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    engine.begin(begin("tasks:\n  a: {action: x.y}\n", json!({}))).await.unwrap();
    state.deliver(id(1), &told(&world, "a", None, Status::Succeeded)).await.unwrap();
    for n in [0, 5, 6] {
        workflows::begin(&*state, id(n)).await;
        state.deliver(id(n), &workflows::message(n)).await.unwrap();
    }
    assert!(engine.process_one().await.unwrap());
    assert_eq!(world.end().unwrap().status, Status::Succeeded);
    let before = state.stats().calls;
    let (stop, stopped) = watch::channel(false);
    let running = tokio::spawn(async move { engine.run(stopped).await });
    tokio::time::sleep(Duration::from_millis(500)).await;
    stop.send(true).unwrap();
    running.await.unwrap();
    let calls = state.stats().calls - before;
    assert!(calls < 300, "{calls} calls in half a second");
    assert!(!state.inbox(id(5), 10).await.unwrap().is_empty());
}
