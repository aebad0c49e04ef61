//! Inquiries, with what people need to know before they respond.

use std::time::Duration;

use model::{Execution, Id, ResultValue, Status};
use serde_json::{Value, json};
use store::StoreExt;

use super::support::Server;

/// Makes an execution wait for a response, as a task of `workflow`.
async fn ask(server: &Server, workflow: Id, result: Value) -> Execution {
    let made = server.post("/v1/executions", json!({"action": "core.ask"})).await.json();
    let id: Id = made["id"].as_str().unwrap().parse().unwrap();
    let mut asks = server.services.store.read::<Execution>(id).await.unwrap().unwrap().doc;
    asks.status = Status::Pending;
    asks.parent = Some(workflow);
    asks.context.server.orquesta = model::execution::context::Field::from_value(json!({"task_name": "approve"}));
    asks.result = Some(ResultValue::Inline(result));
    server.services.store.remove::<Execution>(id).await.unwrap();
    server.services.store.insert_fixture(&asks).await.unwrap();
    asks
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_inquiries_say_who_asks_and_until_when() {
    let server = Server::start().await;
    server.action("acme", "release", "noop", json!({})).await;
    server.action("core", "ask", "inquirer", json!({})).await;
    let workflow = server.post("/v1/executions", json!({"action": "acme.release"})).await.json();
    let id = workflow["id"].as_str().unwrap().parse().unwrap();
    let for_ana = json!({"schema": {}, "roles": [], "users": ["ana"], "route": "", "ttl": 9});
    let asked = ask(&server, id, for_ana).await;

    let row = server.get("/v1/inquiries?view=row").await.json()[0].clone();
    assert_eq!(row["workflow"], json!({"id": workflow["id"], "action": "acme.release", "task": "approve"}));
    assert_eq!((&row["asked_by"], &row["may_answer"]), (&json!("st2admin"), &json!(false)));
    assert_eq!(row["ancestors"], json!([workflow["id"]]));
    assert_eq!(row["asked_at"], asked.start_timestamp.to_string());
    let end = asked.start_timestamp.saturating_add(Duration::from_secs(10 * 60));
    assert_eq!(row["expires_at"], end.to_string());
    assert!(server.get("/v1/inquiries").await.json()[0].get("workflow").is_none(), "only rows have more");

    let for_all = json!({"schema": {}, "roles": [], "users": [], "route": "", "ttl": 0});
    let other = ask(&server, id, for_all).await;
    let row = server.get(&format!("/v1/inquiries?view=row&id={}", other.id)).await.json()[0].clone();
    assert_eq!((&row["expires_at"], &row["may_answer"]), (&Value::Null, &json!(true)));
}
