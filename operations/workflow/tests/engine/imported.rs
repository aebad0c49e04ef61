//! Workflows that were taken over from StackStorm.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use workflow::engine::{ActiveExecution, ImportedTask, ImportedWorkflow, message};
use workflow::orquesta::Status;

use crate::engine::world::{World, id, now, play, setup};

/// A workflow in StackStorm's form, which waits for the response to an inquiry beside a with-items task.
fn imported() -> ImportedWorkflow {
    let definition = json!({
        "version": 1.0,
        "input": ["list"],
        "tasks": {
            "many": {
                "with": "<% ctx(list) %>",
                "action": "x.y",
                "next": [{"when": "<% succeeded() %>", "publish": "found=<% result() %>", "do": "ask"}],
            },
            "ask": {"action": "core.ask", "next": [{"when": "<% succeeded() %>", "do": "last"}]},
            "last": {"action": "x.y", "input": {"found": "<% ctx(found) %>"}},
        },
        "output": [{"found": "<% ctx(found) %>"}],
    });
    let state = json!({
        "contexts": [{"st2": {}, "list": [1, 2]}, {"found": ["a", "b"]}],
        "routes": [[]],
        "sequence": [
            {
                "id": "many", "route": 0, "ctxs": {"in": [0], "out": {"ask__t0": 1}}, "prev": {},
                "next": {"ask__t0": true}, "status": "succeeded",
                "retry": {"when": null, "count": 2, "delay": null, "tally": 1},
            },
            {"id": "ask", "route": 0, "ctxs": {"in": [0, 1]}, "prev": {"many__t0": 0}, "next": {}, "status": "pending"},
        ],
        "staged": [],
        "status": "paused",
        "tasks": {"many__r0": 0, "ask__r0": 1},
    });
    let started = now();
    let task = |number: u64, task: &str, result: Value| ImportedTask {
        id: id(number),
        task: task.to_owned(),
        route: 0,
        started: Some(started),
        ended: (!result.is_null()).then_some(started),
        has_items: !result.is_null(),
        result,
    };
    let items = json!({"items": [{"status": "succeeded", "result": "a"}, {"status": "succeeded", "result": "b"}]});
    let waits =
        ActiveExecution { task: "ask".to_owned(), route: 0, item: None, waits: Some(Status::Pending), is_late: false };
    ImportedWorkflow {
        id: id(1),
        execution: id(2),
        created: started,
        finished: None,
        spec: json!({"spec": definition}),
        state,
        errors: Vec::new(),
        output: None,
        tasks: vec![
            task(9, "many", json!({"items": [null, null]})),
            task(10, "many", items),
            task(11, "ask", Value::Null),
        ],
        running: BTreeMap::from([(id(12), waits)]),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_workflow_continues_when_its_inquiry_is_answered() {
    let (_database, state, world, engine) = setup(World::default(), 8).await;
    assert!(state.create(imported().convert().unwrap(), Duration::from_secs(1)).await.unwrap());
    let tasks = state.tasks(id(1), &workflow_state::TaskQuery { limit: 10, ..Default::default() }).await.unwrap();
    assert_eq!(tasks.iter().map(|task| task.id).collect::<Vec<_>>(), [id(10), id(11)]);
    let answer = message::status(id(12), 1, Status::Succeeded, Some(&json!({"response": {}})), now());
    engine.deliver(id(1), &answer).await.unwrap();
    let last = world.orders.lock().values().next().cloned().unwrap();
    assert_eq!((last.task.as_str(), &last.input.to_value()), ("last", &json!({"found": ["a", "b"]})));
    let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
    assert_eq!(
        (end.status, end.result.map(model::Json::into_value)),
        (Status::Succeeded, Some(json!({"output": {"found": ["a", "b"]}})))
    );
}

#[test]
fn imported_state_that_contradicts_itself_is_an_error() {
    for (place, value) in [("/sequence/1/prev/many__t0", 7), ("/sequence/0/ctxs/in/0", 2), ("/sequence/0/route", 1)] {
        let mut workflow = imported();
        *workflow.state.pointer_mut(place).unwrap() = json!(value);
        assert!(workflow.convert().is_err(), "{place}");
    }
    let mut workflow = imported();
    workflow.state["sequence"][0]["id"] = json!("other");
    assert!(workflow.convert().unwrap_err().to_string().contains("\"other\""));
}
