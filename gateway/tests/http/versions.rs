//! Versions of resources: two clients that change the same resource don't overwrite each other unless they want to.

use reqwest::Method;
use serde_json::{Value, json};

use super::support::{Answer, Server, answer};

async fn call(server: &Server, method: Method, path: &str, header: (&str, &str), body: Option<Value>) -> Answer {
    let request = server.client.request(method, format!("{}{path}", server.api));
    let request = request.header("X-Auth-Token", &server.token).header(header.0, header.1);
    let request = body.iter().fold(request, |request, body| request.json(body));
    answer(request.send().await.unwrap()).await
}

fn rule(name: &str) -> Value {
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": name}});
    json!({"pack": "acme", "name": name, "trigger": trigger, "action": {"ref": "acme.noop"}, "criteria": {}})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_an_old_version_is_refused() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let alias = |text: &str| json!({"pack": "acme", "name": "a", "action_ref": "acme.noop", "formats": [text]});
    let made = server.post("/v1/actionalias", alias("a")).await.json();
    let trigger = json!({"pack": "acme", "name": "t"});
    assert_eq!(server.post("/v1/triggertypes", trigger.clone()).await.status, 201);
    let policy = json!({
        "pack": "acme", "name": "p", "policy_type": "action.concurrency", "resource_ref": "acme.noop",
        "parameters": {"threshold": 1},
    });
    assert_eq!(server.post("/v1/policies", policy.clone()).await.status, 201);
    let key = json!({"name": "k", "value": "1"});
    assert_eq!(server.call(Method::PUT, "/v1/keys/k", Some(key.clone())).await.status, 200);
    let api_key = server.post("/v1/apikeys", json!({})).await.json();
    let execution = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json();
    let id = |of: &Value| of["id"].as_str().unwrap().to_owned();
    for (path, change) in [
        (format!("/v1/actionalias/{}", id(&made)), Some(alias("b"))),
        ("/v1/triggertypes/acme.t".to_owned(), Some(trigger)),
        ("/v1/policies/acme.p".to_owned(), Some(policy)),
        ("/v1/runnertypes/noop".to_owned(), Some(json!({"enabled": false}))),
        ("/v1/keys/k".to_owned(), Some(json!({"name": "k", "value": "2"}))),
        (format!("/v1/apikeys/{}", id(&api_key)), Some(json!({"metadata": {"a": 1}}))),
        (format!("/v1/executions/{}", id(&execution)), None),
    ] {
        let shown = server.get(&path).await;
        let tag = shown.header("etag").unwrap_or_else(|| panic!("{path} has no version")).to_owned();
        let same = call(&server, Method::GET, &path, ("If-None-Match", &tag), None).await;
        assert_eq!((same.status, same.text.as_str()), (304, ""), "{path}");
        assert_eq!(same.header("content-length"), None, "{path}");
        let method = if change.is_some() { Method::PUT } else { Method::DELETE };
        let refused = call(&server, method.clone(), &path, ("If-Match", "\"999\""), change.clone()).await;
        assert_eq!(refused.status, 412, "{path}: {}", refused.text);
        let changed = call(&server, method, &path, ("If-Match", &tag), change).await;
        assert_eq!(changed.status, 200, "{path}: {}", changed.text);
        let again = call(&server, Method::DELETE, &path, ("If-Match", &tag), None).await;
        let may_stay = path.contains("triggertypes") || path.contains("runnertypes");
        assert!(again.status == 412 || may_stay, "{path}: {} {}", again.status, again.text);
    }
    let path = "/v1/keys/fresh";
    let body = |text: &str| Some(json!({"name": "fresh", "value": text}));
    let make = call(&server, Method::PUT, path, ("If-None-Match", "*"), body("1")).await;
    assert_eq!(make.status, 200, "{}", make.text);
    let first = make.header("etag").unwrap().to_owned();
    assert_eq!(call(&server, Method::PUT, path, ("If-None-Match", "*"), body("2")).await.status, 412);
    let changed = call(&server, Method::PUT, path, ("If-Match", &first), body("3")).await;
    assert!(changed.status == 200 && changed.header("etag") != Some(&first), "{}", changed.text);
    assert_eq!(server.get(path).await.json()["value"], "3");
    // A key that was deleted and created anew is another one, though it was changed as often.
    for (method, body) in [(Method::DELETE, None), (Method::PUT, body("4"))] {
        assert!(server.call(method, path, body).await.status < 300);
    }
    assert_eq!(call(&server, Method::PUT, path, ("If-Match", &first), body("5")).await.status, 412);
    assert_eq!(server.get(path).await.json()["value"], "4");
    for path in ["/v1/rbac/definitions", "/v1/inquiries/last"] {
        let refused = call(&server, Method::PUT, path, ("If-Match", "\"1\""), Some(json!({}))).await;
        assert_eq!(refused.status, 412, "what has no version can't have the one that is named: {path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn system_policies_are_refused_after_their_version() {
    let server = Server::start().await;
    let body = json!({
        "id": "6553f1000000000000000000", "uid": "policy:core:p", "ref": "core.p", "pack": "core", "name": "p",
        "policy_type": "action.concurrency", "resource_ref": "core.noop", "parameters": {"threshold": 1},
    });
    let policy: model::Policy = serde_json::from_value(body.clone()).unwrap();
    server.insert(&policy).await;
    let path = "/v1/policies/core.p";
    let current = server.get(path).await.header("etag").unwrap().to_owned();
    for (method, body) in [(Method::PUT, Some(body)), (Method::DELETE, None)] {
        for (version, status) in [("\"999\"", 412), (current.as_str(), 400)] {
            let refused = call(&server, method.clone(), path, ("If-Match", version), body.clone()).await;
            assert_eq!(refused.status, status, "{method} {version}: {}", refused.text);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn of_two_changes_of_one_version_one_wins() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let webhook: model::TriggerType = serde_json::from_value(json!({
        "id": "6553f1000000000000000000", "uid": "trigger_type:core:st2.webhook", "ref": "core.st2.webhook",
        "pack": "core", "name": "st2.webhook",
    }))
    .unwrap();
    server.insert(&webhook).await;
    let made = server.post("/v1/rules", rule("r")).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let path = format!("/v1/rules/{}", made.json()["id"].as_str().unwrap());
    for round in 0..5 {
        let tag = server.get(&path).await.header("etag").unwrap().to_owned();
        let change = |who: &str| {
            let mut body = rule("r");
            body["description"] = json!(format!("{who} {round}"));
            call(&server, Method::PUT, &path, ("If-Match", &tag), Some(body))
        };
        let (one, two, three) = tokio::join!(change("a"), change("b"), change("c"));
        let mut codes = [one.status, two.status, three.status];
        codes.sort_unstable();
        assert_eq!(codes, [200, 412, 412]);
        let winner = [&one, &two, &three].into_iter().find(|answer| answer.status == 200).unwrap();
        assert_eq!(winner.header("etag"), server.get(&path).await.header("etag"), "the change says the new version");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn configurations_have_versions() {
    let server = Server::start().await;
    let schema: model::ConfigSchema = serde_json::from_value(json!({
        "id": "6553f1000000000000000000", "pack": "acme", "attributes": {"a": {"type": "integer"}},
    }))
    .unwrap();
    server.insert(&schema).await;
    let path = "/v1/configs/acme";
    let put = |header: (&'static str, String), value: i64| {
        let server = &server;
        async move { call(server, Method::PUT, path, (header.0, &header.1), Some(json!({"a": value}))).await }
    };
    assert_eq!(put(("If-Match", "*".to_owned()), 0).await.status, 412, "there is none yet");
    let made = put(("If-None-Match", "*".to_owned()), 1).await;
    assert_eq!(made.status, 200, "{}", made.text);
    let tag = server.get(path).await.header("etag").unwrap().to_owned();
    assert_eq!(made.header("etag"), Some(tag.as_str()));
    assert_eq!(put(("If-None-Match", "*".to_owned()), 2).await.status, 412);
    let (one, two) = tokio::join!(put(("If-Match", tag.clone()), 3), put(("If-Match", tag.clone()), 4));
    let mut codes = [one.status, two.status];
    codes.sort_unstable();
    assert_eq!(codes, [200, 412], "{} {}", one.text, two.text);
    let stored = server.get(path).await.json()["values"]["a"].clone();
    let file = std::fs::read_to_string(server.dir.path().join("configs/acme.yaml")).unwrap();
    assert_eq!(file, format!("a: {stored}\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_version_nobody_is_refused() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let policy = |threshold: i32| {
        json!({
            "pack": "acme", "name": "p", "policy_type": "action.concurrency", "resource_ref": "acme.noop",
            "parameters": {"threshold": threshold},
        })
    };
    assert_eq!(server.post("/v1/policies", policy(1)).await.status, 201);
    let changes = (1..=20).map(|threshold| server.call(Method::PUT, "/v1/policies/acme.p", Some(policy(threshold))));
    for changed in futures::future::join_all(changes).await {
        assert_eq!(changed.status, 200, "{}", changed.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rule_is_replaced_by_its_ref() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    for trigger_type in content::builtin::trigger_types(server.now()) {
        server.insert(&trigger_type).await;
    }
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": "hook"}});
    let mut rule =
        json!({"pack": "acme", "name": "r", "enabled": true, "trigger": trigger, "action": {"ref": "acme.noop"}});
    let created = server.post("/v1/rules", rule.clone()).await;
    assert_eq!(created.status, 201, "{}", created.text);
    rule["enabled"] = json!(false);
    let changed = server.call(Method::PUT, "/v1/rules/acme.r", Some(rule)).await;
    assert_eq!((changed.status, &changed.json()["id"]), (200, &created.json()["id"]));
    assert_eq!(server.get("/v1/rules/acme.r").await.json()["enabled"], false);
}
