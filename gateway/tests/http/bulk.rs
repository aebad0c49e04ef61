//! Changes of many executions by one request.

use std::time::Duration;

use model::{BulkChange, BulkOperation, Execution, Id, Status, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};
use test_support::quick_or_full;

use super::rbac::{call, server};
use super::support::{Answer, Server};

async fn post(server: &Server, user: &str, path: &str, body: Value) -> Answer {
    call(server, user, Method::POST, path, Some(body)).await
}

/// Requests executions, and returns their ids.
async fn start(server: &Server, action: &str, count: usize) -> Vec<String> {
    let mut ids = Vec::new();
    for _ in 0..count {
        let made = server.post("/v1/executions", json!({"action": action})).await;
        assert_eq!(made.status, 201, "{}", made.text);
        ids.push(made.json()["id"].as_str().unwrap().to_owned());
    }
    ids
}

/// Waits until the operation has ended, and returns it.
async fn ended(server: &Server, id: &str) -> Value {
    for _ in 0..8_000 {
        let operation = server.get(&format!("/v1/executions/bulk/{id}")).await.json();
        if !operation["ended_at"].is_null() {
            return operation;
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    panic!("the operation {id} doesn't end");
}

async fn status(server: &Server, id: &str) -> Value {
    server.get(&format!("/v1/executions/{id}")).await.json()["status"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn all_that_match_are_canceled_and_run_again() {
    let server = Server::start().await;
    for name in ["build", "deploy"] {
        server.action("acme", name, "noop", json!({})).await;
    }
    let mut builds = start(&server, "acme.build", 120).await;
    let deploy = start(&server, "acme.deploy", 1).await.remove(0);
    let mut body = json!({"change": "cancel", "match": {"action": "acme.build", "parent": "null"}});
    let count = server.post("/v1/executions/bulk/count", body.clone()).await.json();
    assert_eq!(count, json!({"count": 120, "not_permitted": 0, "max": 10_000}));

    // Somebody has agreed to change one less.
    body["at_most"] = json!(119);
    let refused = server.post("/v1/executions/bulk", body.clone()).await;
    assert_eq!((refused.status, status(&server, &builds[7]).await), (409, json!("requested")), "{}", refused.text);
    body["at_most"] = json!(120);
    let begun = server.post("/v1/executions/bulk", body.clone()).await;
    assert_eq!((begun.status, &begun.json()["total"]), (202, &json!(120)), "{}", begun.text);
    let done = ended(&server, begun.json()["id"].as_str().unwrap()).await;
    assert_eq!((&done["changed"], &done["failed"], &done["user"]), (&json!(120), &json!(0), &json!("st2admin")));
    assert_eq!(
        (status(&server, &builds[7]).await, status(&server, &deploy).await),
        (json!("canceled"), json!("requested"))
    );

    body["change"] = json!("rerun");
    let begun = server.post("/v1/executions/bulk", body).await.json();
    assert_eq!(ended(&server, begun["id"].as_str().unwrap()).await["changed"], 120);
    let again = server.get("/v1/executions?action=acme.build&status=requested&limit=200").await.json();
    let mut originals: Vec<&str> =
        again.as_array().unwrap().iter().map(|one| one["context"]["re-run"]["ref"].as_str().unwrap()).collect();
    originals.sort_unstable();
    builds.sort_unstable();
    assert_eq!(originals, builds);
}

#[tokio::test(flavor = "multi_thread")]
async fn many_batches_are_canceled_by_one_request() {
    let count = quick_or_full(1_100, 5_000);
    let server = Server::start().await;
    server.action("acme", "build", "noop", json!({})).await;
    let first = start(&server, "acme.build", 1).await.remove(0);
    let mut execution = server.store.read::<Execution>(first.parse().unwrap()).await.unwrap().unwrap().doc;
    for _ in 1..count {
        execution.id = Id::fresh(server.now());
        execution.liveaction_id = Execution::liveaction_of(execution.id);
        server.insert(&execution).await;
    }
    let body = json!({"change": "cancel", "match": {"action": "acme.build"}, "at_most": count});
    let begun = server.post("/v1/executions/bulk", body).await.json();
    let done = ended(&server, begun["id"].as_str().unwrap()).await;
    assert_eq!((&done["total"], &done["changed"], &done["failed"]), (&json!(count), &json!(count), &json!(0)));
    for id in [first, execution.id.to_string()] {
        assert_eq!(status(&server, &id).await, "canceled");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_that_say_nothing_are_rejected() {
    let server = Server::start().await;
    for (body, fault) in [
        (json!({"change": "cancel", "match": {"staus": "failed"}}), "The condition \"staus\" is unknown."),
        (json!({"change": "cancel", "match": {"action": ""}}), "The condition \"action\" is not a string."),
        (json!({"change": "cancel", "match": {"contains": "x"}}), "The condition \"contains\" is unknown."),
        (json!({"change": "cancel"}), "Specify either \"match\" or \"ids\"."),
        (json!({"change": "cancel", "match": {}, "ids": []}), "Specify either \"match\" or \"ids\"."),
        (json!({"change": "fail", "match": {}}), "\"change\" must be cancel, pause, resume or rerun."),
        (json!({"match": {}}), "'change' is a required property"),
    ] {
        for path in ["/v1/executions/bulk", "/v1/executions/bulk/count"] {
            let refused = server.post(path, body.clone()).await;
            assert_eq!((refused.status, refused.fault()), (400, fault.to_owned()), "{body}");
        }
    }
    let many = json!({"change": "cancel", "ids": vec![Id::fresh(server.now()); 10_001]});
    assert_eq!(server.post("/v1/executions/bulk", many).await.status, 400);
    let nothing = server.post("/v1/executions/bulk", json!({"change": "cancel", "match": {}})).await.json();
    assert!(nothing["total"] == 0 && nothing["ended_at"].is_string(), "{nothing}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_permitted_executions_are_changed() {
    let server = server(false).await;
    let (own, other) = (start(&server, "acme.noop", 2).await, start(&server, "other.noop", 1).await.remove(0));
    let ids: Vec<&String> = own.iter().chain([&other]).collect();
    let body = json!({"change": "cancel", "ids": ids});
    let count = post(&server, "ana", "/v1/executions/bulk/count", body.clone()).await.json();
    assert_eq!((&count["count"], &count["not_permitted"]), (&json!(2), &json!(1)));
    assert_eq!(post(&server, "eve", "/v1/executions/bulk", body.clone()).await.status, 403);
    let begun = post(&server, "ana", "/v1/executions/bulk", body).await.json();
    let path = format!("/v1/executions/bulk/{}", begun["id"].as_str().unwrap());
    assert_eq!(ended(&server, begun["id"].as_str().unwrap()).await["changed"], 2);
    assert_eq!(
        (status(&server, &own[0]).await, status(&server, &other).await),
        (json!("canceled"), json!("requested"))
    );
    for (user, expected) in [("ana", 200), ("bob", 404), ("st2admin", 200)] {
        assert_eq!(call(&server, user, Method::GET, &path, None).await.status, expected, "{user}");
        assert_eq!(call(&server, user, Method::DELETE, &path, None).await.status, expected, "{user}");
    }
}

/// Stores an operation as a node has left it that was lost.
async fn left_behind(server: &Server, change: BulkChange, remaining: Vec<Id>) -> String {
    let now = server.now();
    let operation = BulkOperation {
        id: Id::fresh(now),
        change,
        user: "st2admin".to_owned(),
        context: model::ExecutionContext::of_user("st2admin"),
        created_at: now,
        ended_at: None,
        total: remaining.len() as u64,
        remaining,
        changed: 0,
        failed: 0,
        failures: Vec::new(),
        check_at: Some(Timestamp::default()),
    };
    server.insert(&operation).await;
    operation.id.to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn operation_of_a_lost_node_goes_on() {
    let server = Server::start_with(|limits| limits.bulk_check_interval = Duration::from_millis(100)).await;
    server.action("acme", "noop", "noop", json!({})).await;
    let mut ids: Vec<Id> = start(&server, "acme.noop", 2).await.iter().map(|id| id.parse().unwrap()).collect();
    // This one completes before its turn comes.
    let mut over = server.store.read::<Execution>(ids[1]).await.unwrap().unwrap();
    over.doc.status = Status::Succeeded;
    server.store.update(over).await.unwrap();
    let canceled = ended(&server, &left_behind(&server, BulkChange::Cancel, ids.clone()).await).await;
    assert_eq!((&canceled["changed"], &canceled["failed"]), (&json!(1), &json!(1)));
    let failure = json!({"execution": ids[1], "reason": "Action cannot be canceled. State = succeeded."});
    assert_eq!(canceled["failures"], json!([failure]));

    ids.push(Id::fresh(server.now()));
    let before = server.store.count_all::<Execution>(&Query::all()).await.unwrap();
    let operation = left_behind(&server, BulkChange::Rerun, ids).await;
    let done = ended(&server, &operation).await;
    assert_eq!((&done["changed"], &done["failed"]), (&json!(2), &json!(1)), "{done}");
    // The node was lost before it recorded anything: the same executions are requested, and none is created.
    let mut again = server.store.read::<BulkOperation>(operation.parse().unwrap()).await.unwrap().unwrap();
    let runs = server.get("/v1/executions?limit=10").await.json();
    let originals = runs.as_array().unwrap().iter().filter_map(|one| one["context"]["re-run"]["ref"].as_str());
    again.doc.remaining = originals.map(|id| id.parse().unwrap()).collect();
    (again.doc.ended_at, again.doc.check_at) = (None, Some(Timestamp::default()));
    assert_eq!(again.remaining.len(), 2);
    server.store.update(again).await.unwrap();
    assert_eq!(ended(&server, &operation).await["changed"], 4);
    assert_eq!(server.store.count_all::<Execution>(&Query::all()).await.unwrap(), before + 2);
}
