//! Results that are deep, large or look like references, and documents that can't be read.

use domain::executions::{Outcome, finish};
use domain::secret_upkeep::protection::{Position, protect_page};
use domain::triggers::{NewTriggerInstance, dispatch};
use model::{Execution, Id, Resource, ResultValue, Status};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Store, StoreExt};

use super::stream::run;
use super::support::Server;

async fn server() -> Server {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({"a": {"type": "string"}})).await;
    server
}

fn nested(depth: usize) -> Value {
    (0..depth).fold(json!("core"), |inner, _| Value::Array(vec![inner]))
}

async fn completed_with(server: &Server, result: Value) -> Id {
    let outcome = Outcome { status: Status::Succeeded, result: result.into(), context: Default::default() };
    finish(&server.services, &run(server).await, outcome).await.unwrap().id
}

async fn result_of(server: &Server, id: Id) -> Value {
    server.get(&format!("/v1/executions/{id}")).await.json()["result"].take()
}

/// Replaces the body of an execution behind the store's back.
fn overwrite(server: &Server, id: Id, body: &[u8]) {
    let connection = rusqlite::Connection::open(server.store.temporary_path().unwrap()).unwrap();
    let update = "UPDATE executions SET body = CAST(? AS TEXT), rev = rev + 1 WHERE id = ?";
    assert_eq!(connection.execute(update, (body, id.as_bytes())).unwrap(), 1);
}

async fn listed(server: &Server, path: &str) -> usize {
    let list = server.get(path).await;
    assert_eq!(list.status, 200, "{path}: {}", list.text);
    list.json().as_array().unwrap().len()
}

#[tokio::test(flavor = "multi_thread")]
async fn results_read_back_and_deep_parts_become_text() {
    let server = server().await;
    let lookalike = json!({"$blob": Id::of_content(b"x"), "preview": "p"});
    for result in [json!({"$inline": lookalike}), lookalike, nested(100)] {
        assert_eq!(result_of(&server, completed_with(&server, result.clone()).await).await, result);
    }
    for padding in [0, 100_000] {
        let id = completed_with(&server, json!({"deep": nested(130), "padding": "x".repeat(padding)})).await;
        let innermost = result_of(&server, id).await.pointer(&format!("/deep{}", "/0".repeat(63))).cloned();
        assert_eq!(innermost.unwrap(), nested(67).to_string());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deep_event_is_rejected() {
    let server = server().await;
    let trigger_type = json!({"pack": "acme", "name": "event"});
    assert_eq!(server.post("/v1/triggertypes", trigger_type).await.status, 201);
    let send = |payload: serde_json::Value| {
        let event =
            NewTriggerInstance { trigger: "acme.event".to_owned(), payload: payload.into(), ..Default::default() };
        dispatch(&server.services, event)
    };
    send(json!({"body": nested(64)})).await.unwrap();
    assert!(send(json!({"body": nested(65)})).await.unwrap_err().to_string().contains("65 levels"));
}

#[tokio::test(flavor = "multi_thread")]
async fn large_result_of_a_request_is_a_blob_until_it_is_replaced() {
    let server = server().await;
    let id = run(&server).await.id;
    let put = async |status: &str, result: &Value| {
        let body = json!({"status": status, "result": result});
        assert_eq!(server.call(Method::PUT, &format!("/v1/executions/{id}"), Some(body)).await.status, 200);
        server.store.read::<Execution>(id).await.unwrap().unwrap().result.as_ref().and_then(ResultValue::blob)
    };
    let large = json!({"text": "x".repeat(100_000)});
    let blob = put("running", &large).await.unwrap();
    assert_eq!(result_of(&server, id).await, large);
    assert_eq!(put("succeeded", &json!({"small": 1})).await, None);
    assert_eq!(server.store.get_blob(blob).await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn execution_that_an_earlier_release_nested_too_deeply_heals() {
    let server = server().await;
    let id = completed_with(&server, json!("here")).await;
    let body = server.store.get(Execution::COLLECTION, id).await.unwrap().unwrap().body;
    overwrite(&server, id, body.replace("\"here\"", &nested(127).to_string()).as_bytes());
    assert_eq!(listed(&server, "/v1/executions").await, 1);
    assert_eq!(listed(&server, "/v1/traces").await, 1);
    assert!(result_of(&server, id).await.to_string().contains("core"));
    server.store.update(server.store.read::<Execution>(id).await.unwrap().unwrap()).await.unwrap();
    let body = server.store.get(Execution::COLLECTION, id).await.unwrap().unwrap().body;
    serde_json::from_str::<Execution>(&body).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_execution_breaks_nothing_and_can_be_deleted() {
    let server = server().await;
    let (sound, damaged) = (completed_with(&server, json!(1)).await, completed_with(&server, json!(2)).await);
    overwrite(&server, damaged, b"{\xff");
    for query in ["executions", "executions?view=row", "executions?view=row&contains=", "executions?limit=-1", "traces"]
    {
        assert_eq!(listed(&server, &format!("/v1/{query}")).await, 1, "{query}");
    }
    let mut next = Some(Position::default());
    while let Some(position) = next {
        next = protect_page(&server.services, position, None).await.unwrap().next;
    }
    let purge = async |id: Id| server.post("/v1/purge", json!({"collection": "executions", "id": id})).await.status;
    assert_eq!([purge(sound).await, purge(damaged).await, purge(damaged).await], [400, 200, 404]);

    let large = completed_with(&server, json!("x".repeat(100_000))).await;
    let execution = server.store.read::<Execution>(large).await.unwrap().unwrap();
    server.store.delete_blob(execution.result.as_ref().and_then(ResultValue::blob).unwrap()).await.unwrap();
    assert_eq!(listed(&server, "/v1/executions?include_attributes=result").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn progress_of_purge_counts_what_is_left() {
    let server = server().await;
    let (first, _) = (completed_with(&server, json!(1)).await, completed_with(&server, json!(2)).await);
    let pending = async || server.get("/v1/purge").await.json()["pending"].take();
    assert_eq!(pending().await, json!([]));
    let request = json!({"kind": "executions", "before": "2100-01-01T00:00:00.000000Z"});
    assert_eq!(server.post("/v1/purge", request).await.json()["found"], 2);
    assert_eq!(pending().await[0]["remaining"], 2);
    server.store.remove::<Execution>(first).await.unwrap();
    assert_eq!(pending().await[0]["remaining"], 1);
}
