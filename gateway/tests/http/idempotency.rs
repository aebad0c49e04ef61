//! Requests with an idempotency key: a repeated one isn't done twice.

use std::collections::BTreeSet;
use std::time::Duration;

use model::execution::idempotency::IdempotencyRecord;
use model::{ApiKey, Execution, Timestamp, TriggerInstance};
use serde_json::{Value, json};
use store::StoreExt;

use super::support::{Answer, Server, answer};

async fn post(server: &Server, token: &str, key: &str, path: &str, body: Value) -> Answer {
    let request = server.client.post(format!("{}{path}", server.api)).header("X-Auth-Token", token);
    answer(request.header("Idempotency-Key", key).json(&body).send().await.unwrap()).await
}

async fn executions(server: &Server) -> u64 {
    server.store.count_all::<Execution>(&store::Query::all()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_same_key_gets_the_same_answer() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let (token, body) = (server.token.clone(), json!({"action": "acme.noop"}));
    let first = post(&server, &token, "k1", "/v1/executions", body.clone()).await;
    assert_eq!((first.status, first.header("idempotent-replayed")), (201, None), "{}", first.text);
    let again = post(&server, &token, "k1", "/v1/executions", body.clone()).await;
    assert_eq!((again.status, again.header("idempotent-replayed")), (201, Some("true")));
    assert_eq!(again.text, first.text);
    assert_eq!(again.header("content-type"), Some("application/json"));
    assert_eq!(executions(&server).await, 1);

    let other = post(&server, &token, "k1", "/v1/executions", json!({"action": "acme.noop", "user": "x"})).await;
    assert_eq!(other.status, 422);
    server.user("bob").await;
    server.add_token("b0b", "bob", Duration::from_secs(60)).await;
    let bob = post(&server, "b0b", "k1", "/v1/executions", body.clone()).await;
    assert!(bob.status == 201 && bob.json()["id"] != first.json()["id"]);
    let bad = post(&server, &token, "k2", "/v1/executions", json!({"action": "no.such"})).await;
    let again = post(&server, &token, "k2", "/v1/executions", json!({"action": "no.such"})).await;
    assert_eq!((bad.status, again.status, &again.text), (400, 400, &bad.text));
    // Errors are not stored, whoever caused them.
    server.action("no", "such", "noop", json!({})).await;
    let made = post(&server, &token, "k2", "/v1/executions", json!({"action": "no.such"})).await;
    assert_eq!(made.status, 201, "{}", made.text);
    // After a new login it is still the same request.
    server.add_token("an0ther", "st2admin", Duration::from_secs(60)).await;
    for token in [&token, "an0ther"] {
        let request = server.client.post(format!("{}/v1/executions?x-auth-token={token}&a=b", server.api));
        let request = request.header("Idempotency-Key", "k4").json(&json!({"action": "acme.noop"}));
        let answered = answer(request.send().await.unwrap()).await;
        let is_again = answered.header("idempotent-replayed").is_some();
        assert_eq!((answered.status, is_again), (201, token == "an0ther"), "{}", answered.text);
    }
    let long = "k".repeat(256);
    assert_eq!(post(&server, &token, &long, "/v1/executions", body).await.status, 400);

    let made = post(&server, &token, "k3", "/v1/apikeys", json!({})).await;
    assert_eq!(made.status, 201);
    let again = post(&server, &token, "k3", "/v1/apikeys", json!({})).await;
    assert!(again.status == 409 && again.fault().contains("secret"), "{}", again.text);
    assert_eq!(server.get("/v1/apikeys").await.header("x-total-count"), Some("1"));
}

/// Adds the webhook `h`.
async fn add_webhook(server: &Server) {
    let hook: model::TriggerType = serde_json::from_value(json!({
        "id": "6553f1000000000000000000", "uid": "trigger_type:core:st2.webhook", "ref": "core.st2.webhook",
        "pack": "core", "name": "st2.webhook",
    }))
    .unwrap();
    server.insert(&hook).await;
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": "h"}});
    let rule = json!({"pack": "acme", "name": "r", "trigger": trigger, "action": {"ref": "acme.noop"}, "criteria": {}});
    assert_eq!(server.post("/v1/rules", rule).await.status, 201);
}

/// Leaves the key's record as after a request that was done, but whose response couldn't be stored.
async fn lose_answer(server: &Server, key: &str) {
    let id = IdempotencyRecord::derive_id("st2admin", key);
    let mut request = server.store.read::<IdempotencyRecord>(id).await.unwrap().unwrap();
    assert!(request.answer.is_some());
    (request.doc.answer, request.doc.leased_until) = (None, Timestamp::default());
    server.store.update(request).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn request_with_unknown_outcome_is_not_repeated() {
    let server = Server::start().await;
    for (pack, name) in [("acme", "noop"), ("packs", "install"), ("packs", "uninstall")] {
        let parameters = json!({"packs": {"type": "array"}, "issue": {"type": "string"}});
        server.action(pack, name, "noop", parameters).await;
    }
    add_webhook(&server).await;
    let event = json!({"pack": "acme", "name": "event", "payload_schema": {}, "parameters_schema": {}});
    assert_eq!(server.post("/v1/triggertypes", event).await.status, 201);
    let issues = r"(?:\b|^)(?P<issue>AB-\d+)(?:\b|$)";
    let formats = json!([{"display": "AB-1", "representation": [issues], "match_multiple": true}]);
    let alias = json!({"pack": "acme", "name": "issues", "action_ref": "acme.noop", "formats": formats});
    assert_eq!(server.post("/v1/actionalias", alias).await.status, 201);
    let run = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json();
    assert_eq!(server.post("/v1/webhooks/h", json!({})).await.status, 202);
    let all = store::Query::all();
    let instance = server.store.find_first::<TriggerInstance>(&all).await.unwrap().unwrap();

    let chat = |command: &str| json!({"command": command, "user": "ana", "source_channel": "#ops"});
    let mut named = chat("AB-1");
    (named["name"], named["format"]) = (json!("issues"), json!(issues));
    let packs = json!({"packs": ["x"]});
    let rerun = format!("/v1/executions/{}/re_run", run["id"].as_str().unwrap());
    let re_emit = format!("/v1/triggerinstances/{}/re_emit", instance.id);
    for (path, body, made) in [
        ("/v1/executions", json!({"action": "acme.noop"}), 1),
        (&rerun, json!({}), 1),
        ("/v1/packs/install", packs.clone(), 1),
        ("/v1/packs/uninstall", packs, 1),
        ("/v1/aliasexecution", named, 1),
        ("/v1/aliasexecution/match_and_execute", chat("AB-1 and AB-2"), 2),
        ("/v1/webhooks/h", json!({"a": 1}), 1),
        ("/v1/webhooks/st2", json!({"trigger": "acme.event", "payload": {"a": 1}}), 1),
        ("/v1/triggerinstances", json!({"trigger": "acme.event", "payload": {"a": 1}}), 1),
        (&re_emit, json!({}), 1),
        ("/v1/apikeys", json!({}), 1),
    ] {
        let count = async || {
            let instances = server.store.count_all::<TriggerInstance>(&all).await.unwrap();
            executions(&server).await + instances + server.store.count_all::<ApiKey>(&all).await.unwrap()
        };
        let before = count().await;
        for _ in 0..2 {
            let done = post(&server, &server.token, path, path, body.clone()).await;
            assert!((200..300).contains(&done.status), "{path}: {} {}", done.status, done.text);
            assert_eq!((count().await - before, done.header("idempotent-replayed")), (made, None), "{path}");
            lose_answer(&server, path).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn at_the_same_time_one_is_done() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    for round in 0..5 {
        let key = format!("round {round}");
        let ask = || post(&server, &server.token, &key, "/v1/executions", json!({"action": "acme.noop"}));
        let all = futures::future::join_all((0..8).map(|_| ask())).await;
        let done: Vec<&Answer> = all.iter().filter(|answer| answer.status == 201).collect();
        assert!(
            all.iter().all(|answer| matches!(answer.status, 201 | 409)),
            "{:?}",
            all.iter().map(|a| a.status).collect::<Vec<_>>()
        );
        let ids: BTreeSet<String> = done.iter().map(|answer| answer.json()["id"].to_string()).collect();
        assert_eq!(ids.len(), 1);
        assert_eq!(executions(&server).await, round + 1);
    }
    add_webhook(&server).await;
    for _ in 0..3 {
        assert_eq!(post(&server, &server.token, "hook", "/v1/webhooks/h", json!({"a": 1})).await.status, 202);
    }
    let instances = server.store.count_all::<TriggerInstance>(&store::Query::all()).await.unwrap();
    assert_eq!(instances, 1);
}
