//! Mistral workflows.

use model::Object;
use parking_lot::Mutex;
use serde_json::json;
use workflow::engine::view;
use workflow::mistral;
use workflow::orquesta::Status;

use crate::engine::world::{World, id, play, setup};

const MISTRAL: &str = "
version: '2.0'
acme.flow:
  input: [list]
  tasks:
    each:
      with-items: x in <% $.list %>
      concurrency: 3
      action: x.y v=<% $.x %>
      wait-after: 1
      publish: {all: <% task(each).result.v %>}
      on-success: [meet]
    other: {action: x.y, retry: {count: 2, delay: 1}, on-success: [meet]}
    meet: {join: all, action: x.y}
  output: {all: <% $.all %>}
";

fn begin_mistral(text: &str, inputs: Object) -> mistral::Begin {
    mistral::Begin {
        is_untrusted: false,
        marks: Default::default(),
        id: id(1),
        execution: id(2),
        document: pycompat::yaml::load(text).unwrap(),
        workflow: "acme.flow".to_owned(),
        target: None,
        inputs,
        context: Object::new(),
        has_secrets: false,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn mistral_workflow_continues_from_its_stored_state() {
    for (cached, fail_every) in [(8, 0), (0, 3)] {
        let (_database, state, world, engine) = setup(World { fail_every, ..World::default() }, cached).await;
        let list: Vec<u32> = (0..10).collect();
        let begin = begin_mistral(MISTRAL, Object::from_iter([("list".to_owned(), json!(list))]));
        engine.begin_mistral(begin.clone()).await.unwrap();
        // A repeated call has no effect.
        engine.begin_mistral(begin).await.unwrap();
        let failed = Mutex::new(0);
        let end = play(&engine, &world, |order| match order.task.as_str() {
            "other" if *failed.lock() < 2 => {
                *failed.lock() += 1;
                (Status::Failed, json!("boom"))
            }
            _ => (Status::Succeeded, order.input.to_value()),
        })
        .await;
        assert_eq!(end.status, Status::Succeeded, "{end:?}");
        assert_eq!(end.result.unwrap().into_value()["all"], json!(list));
        assert_eq!(world.orders.lock().len(), 10 + 3 + 1);
        let head = state.head(id(1)).await.unwrap().unwrap();
        assert!(head.finished.is_some());
        let picture = json!(view::workflow_view(&*state, &head).await.unwrap());
        assert_eq!(picture["graph"]["starts"], json!(["each", "other"]));
        assert_eq!(picture["tasks"].as_array().unwrap().len(), 3);
    }
}

const UUIDS: &str = "
version: '2.0'
acme.flow:
  tasks:
    a: {action: x.y, publish: {one: <% uuid() %>}, on-success: [b]}
    b: {action: x.y, publish: {two: <% uuid() %>}, on-success: [c]}
    c: {action: x.y, input: {one: <% $.one %>, two: <% $.two %>}}
";

#[tokio::test(flavor = "multi_thread")]
async fn uuids_of_different_steps_differ() {
    // Without a cache, each step begins with the stored state.
    let (_database, _state, world, engine) = setup(World::default(), 0).await;
    engine.begin_mistral(begin_mistral(UUIDS, Object::new())).await.unwrap();
    let end = play(&engine, &world, |_| (Status::Succeeded, json!(1))).await;
    assert_eq!(end.status, Status::Succeeded, "{end:?}");
    let last = world.orders.lock().values().find(|order| order.task == "c").cloned().unwrap();
    let [one, two] = ["one", "two"].map(|name| last.input.value()[name].as_str().unwrap().to_owned());
    assert!(one.len() == 36 && one != two, "{one} {two}");
}

const GLOBALS: &str = "
version: '2.0'
acme.flow:
  vars: {list: [0]}
  tasks:
    fill: {action: x.y, on-success: {publish: {global: {list: [1, 2, 3]}}, next: [each, clear]}}
    each: {with-items: x in <% $.list %>, concurrency: 1, action: x.y v=<% $.x %>}
    clear: {action: x.y, on-success: {publish: {global: {list: []}}}}
  output: {list: <% $.list %>, items: <% task(each).result.v %>}
";

#[tokio::test(flavor = "multi_thread")]
async fn global_variables_are_stored_and_leave_running_items_alone() {
    let (_database, _state, world, engine) = setup(World::default(), 0).await;
    engine.begin_mistral(begin_mistral(GLOBALS, Object::new())).await.unwrap();
    let end = play(&engine, &world, |order| (Status::Succeeded, order.input.to_value())).await;
    let result = end.result.unwrap().into_value();
    assert_eq!((&result["list"], &result["items"]), (&json!([]), &json!([1, 2, 3])), "{result}");
}
