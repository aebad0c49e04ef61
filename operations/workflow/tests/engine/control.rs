//! Workflows that are paused, canceled or run again, or that wait for answers.

use serde_json::json;
use workflow::engine::{ControlOperation, ControlRequest, message, view};
use workflow::orquesta::Status;

use crate::engine::world::{World, begin, id, now, play, setup, told};

/// In earlier releases, recovery repeats the control request that matches an execution's status, even if the workflow has
/// reported that status itself. A workflow that pauses for an inquiry must ignore it.
#[tokio::test(flavor = "multi_thread")]
async fn a_question_holds_up_nothing_beside_it() {
    let (_database, _, world, engine) = setup(World::default(), 8).await;
    let text = "tasks:\n  ask: {action: core.ask}\n  many: {with: '<% [1, 2] %>', action: x.y}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    engine.deliver(id(1), &told(&world, "ask", None, Status::Pending)).await.unwrap();
    assert_eq!(world.reports.lock().last().unwrap().status, Status::Pausing);
    engine.deliver(id(1), &message::control(id(70), ControlOperation::Pause, now())).await.unwrap();
    assert!(world.control_requests.lock().is_empty());
    for item in [0, 1] {
        engine.deliver(id(1), &told(&world, "many", Some(item), Status::Succeeded)).await.unwrap();
    }
    engine.deliver(id(1), &told(&world, "ask", None, Status::Succeeded)).await.unwrap();
    assert_eq!(world.end().unwrap().status, Status::Succeeded);
}

#[tokio::test(flavor = "multi_thread")]
async fn workflows_beside_a_canceled_one_are_canceled() {
    // A paused execution doesn't count as active.
    for paused in [false, true] {
        let (_database, _, world, engine) = setup(World::default(), 8).await;
        engine.begin(begin("tasks:\n  a: {action: x.y}\n  b: {action: x.y}\n", json!({}))).await.unwrap();
        if paused {
            engine.deliver(id(1), &told(&world, "b", None, Status::Paused)).await.unwrap();
        }
        engine.deliver(id(1), &told(&world, "a", None, Status::Canceled)).await.unwrap();
        let other = world.orders.lock().values().find(|order| order.task == "b").unwrap().id;
        let control_requests = world.control_requests.lock().clone();
        assert!(
            matches!(&control_requests[..], [ControlRequest { operation: ControlOperation::Cancel, executions, .. }] if *executions == [other])
        );
        engine.deliver(id(1), &told(&world, "b", None, Status::Canceled)).await.unwrap();
        assert_eq!(world.end().unwrap().status, Status::Canceled);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cancel_waits_for_what_runs_and_a_rerun_continues() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    let text = "tasks:\n  a: {action: x.y, next: [{when: <% succeeded() %>, do: b}]}\n  \
                b: {action: x.y, input: {by: <% ctx(st2) %>}}\n";
    engine.begin(begin(text, json!({}))).await.unwrap();
    let first = world.orders.lock().values().next().cloned().unwrap();
    engine.deliver(id(1), &message::control(id(70), ControlOperation::Cancel, now())).await.unwrap();
    assert_eq!(world.control_requests.lock().len(), 1);
    assert!(world.end().is_none(), "an execution is under way");
    engine.deliver(id(1), &message::status(first.id, 1, Status::Failed, Some(&json!("x")), now())).await.unwrap();
    assert_eq!(world.end().unwrap().status, Status::Canceled);
    world.reports.lock().clear();
    let again = message::TaskRerun { task: "a".to_owned(), route: 0, reset_items: false, ..Default::default() };
    let link = json!({"ref": first.id, "tasks": ["below"]});
    let below = message::NestedRerun { task: "a".to_owned(), route: 0, item: None, instance: None, link: link.clone() };
    let context = json!({"st2": {"action_execution_id": id(3)}}).as_object().cloned().unwrap();
    let rerun = message::Rerun { tasks: Some(vec![again]), below: vec![below], context };
    engine.deliver(id(1), &message::rerun(id(3), rerun, now())).await.unwrap();
    let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
    assert_eq!((end.status, end.execution), (Status::Succeeded, id(3)));
    let orders = world.orders.lock().clone();
    let links: Vec<_> = orders.values().filter_map(|order| order.again.clone()).collect();
    assert_eq!(links, [link], "the task says where the workflow below goes on");
    let seen = orders.values().find(|order| order.task == "b").unwrap();
    assert_eq!(
        seen.input,
        json!({"by": {"action_execution_id": id(3)}}),
        "expressions see the execution that shows the workflow now"
    );
    assert_eq!(state.head_of_execution(id(3)).await.unwrap().unwrap().id, id(1));
    let former = json!(view::former_view(&*state, id(1), id(2)).await.unwrap().unwrap());
    assert_eq!((&former["status"], &former["continued_by"]), (&json!("canceled"), &json!(id(3))));
    let tasks = former["tasks"].as_array().unwrap();
    assert!(!tasks.is_empty() && tasks.iter().all(|task| task["task"] == "a"), "{former:#}");
    assert!(view::former_view(&*state, id(1), id(3)).await.unwrap().is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn items_that_wait_for_answers_go_on_with_them() {
    for (last, outcome) in [(Status::Succeeded, Status::Succeeded), (Status::Canceled, Status::Canceled)] {
        let (_database, _, world, engine) = setup(World::default(), 8).await;
        let text = "tasks:\n  ask: {with: '<% [1, 2] %>', action: core.ask}\n";
        engine.begin(begin(text, json!({}))).await.unwrap();
        for item in [0, 1] {
            engine.deliver(id(1), &told(&world, "ask", Some(item), Status::Pending)).await.unwrap();
        }
        assert_eq!(world.reports.lock().last().unwrap().status, Status::Paused);
        engine.deliver(id(1), &told(&world, "ask", Some(0), Status::Succeeded)).await.unwrap();
        assert!(world.end().is_none(), "one is still waited for");
        engine.deliver(id(1), &told(&world, "ask", Some(1), last)).await.unwrap();
        assert_eq!(world.end().unwrap().status, outcome);
    }
}
