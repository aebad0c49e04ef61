//! Views of many large executions and events read them one by one.

use std::time::Duration;

use model::{Execution, Id, RuleEnforcement, TriggerInstance};
use serde_json::json;
use store::StoreExt;

use super::support::Server;

/// Together, they take 120 MB once parsed, and more than one page as text.
const CHILDREN: usize = 24;

/// Returns the most memory that this process has had. Nextest gives each test a process of its own.
fn peak_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() * 1024
}

#[tokio::test]
async fn traces_waits_and_children_are_complete() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let made = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json();
    let root: Id = made["id"].as_str().unwrap().parse().unwrap();
    let mut child = server.store.read::<Execution>(root).await.unwrap().unwrap().doc;
    let parameters = json!({"rows": vec![json!({"a": 0}); 10_000], "text": "x".repeat(300_000)});
    child.parameters = model::resource::to_object(&parameters).into();
    child.parent = Some(root);
    child.context.join_trace(root);
    let mut ids = Vec::new();
    for _ in 0..CHILDREN {
        (child.id, child.liveaction_id) = (Id::fresh(server.now()), Id::fresh(server.now()));
        child.start_timestamp = child.start_timestamp.saturating_sub(Duration::from_secs(1));
        server.insert(&child).await;
        ids.insert(0, child.id.to_string());
    }

    let before = peak_bytes();
    let trace = server.get(&format!("/v1/traces/{root}")).await.json();
    assert_eq!(trace["action_executions"].as_array().map(Vec::len), Some(CHILDREN + 1), "{trace}");
    let waits = server.get(&format!("/v1/executions/views/waits?id={}", ids.join(","))).await.json();
    assert_eq!(waits.as_object().map(serde_json::Map::len), Some(CHILDREN), "{waits}");
    let growth = peak_bytes().saturating_sub(before);
    assert!(growth < 80 << 20, "the process grew by {growth} bytes");

    let children = server.get(&format!("/v1/executions/{root}/children")).await;
    assert_eq!(children.header("transfer-encoding"), Some("chunked"));
    let children = children.json();
    let shown: Vec<&str> = children.as_array().unwrap().iter().filter_map(|child| child["id"].as_str()).collect();
    assert_eq!(shown, ids);
    assert!(children[CHILDREN - 1]["parameters"] == parameters);
}

#[tokio::test]
async fn enforcements_with_large_events_are_complete() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let execution = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json()["id"].take();
    let (now, mut expected) = (server.now(), Vec::new());
    let payloads = [(json!("small"), 3), (json!("x".repeat(300_000)), 2), (json!(vec![json!({"a": 0}); 10_000]), 30)];
    for (payload, rules) in payloads {
        let instance = json!({
            "id": Id::fresh(now), "trigger": "acme.seen", "payload": {"x": payload}, "occurrence_time": now,
            "status": "processed",
        });
        let instance: TriggerInstance = serde_json::from_value(instance).unwrap();
        server.insert(&instance).await;
        for _ in 0..rules {
            let enforcement = json!({
                "id": Id::fresh(now), "trigger_instance_id": instance.id, "execution_id": execution,
                "rule": {"id": Id::fresh(now), "uid": "rule:acme:r", "ref": "acme.r"}, "status": "succeeded",
                "enforced_at": now.saturating_sub(Duration::from_secs(expected.len() as u64)),
            });
            expected.push(json!([enforcement["id"], instance.id, execution]));
            server.insert(&serde_json::from_value::<RuleEnforcement>(enforcement).unwrap()).await;
        }
    }

    let before = peak_bytes();
    let views = server.get("/v1/ruleenforcements/views").await;
    let growth = peak_bytes().saturating_sub(before);
    assert!(growth < 70 << 20, "the process grew by {growth} bytes");
    let views = views.json();
    let views = views.as_array().unwrap().iter();
    let shown = views.map(|view| json!([view["id"], view["trigger_instance"]["id"], view["execution"]["id"]]));
    assert_eq!(shown.collect::<Vec<_>>(), expected);
}

#[tokio::test]
async fn large_parameters_are_masked_and_listed_without_being_parsed() {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({"token": {"type": "string", "secret": true}})).await;
    let made = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json();
    let made: Id = made["id"].as_str().unwrap().parse().unwrap();
    let mut large = server.store.read::<Execution>(made).await.unwrap().unwrap().doc;
    // 2 MB of text, and about 100 MB once parsed. The secret is in clear, as early releases stored it.
    let record = r#"{"url":"?key=hunter22","a":[{"a":0},{"a":0},{"a":0},{"a":0},{"a":0},{"a":0},{"a":0},{"a":0}]}"#;
    let parameters = format!(r#"{{"rows":[{}],"token":"hunter22"}}"#, vec![record; 20_000].join(","));
    large.parameters = serde_json::from_str(&parameters).unwrap();
    let id = Id::fresh(server.now());
    (large.id, large.liveaction_id) = (id, Id::fresh(server.now()));
    server.insert(&large).await;
    let masked = parameters.replace("hunter22", "********");

    let before = peak_bytes();
    for (path, copies) in [
        (format!("/{id}"), 2),
        (String::new(), 2),
        ("?exclude_attributes=result".to_owned(), 2),
        ("?include_attributes=parameters".to_owned(), 1),
        ("?include_attributes=context".to_owned(), 0),
    ] {
        let answer = server.get(&format!("/v1/executions{path}")).await;
        assert!(answer.status == 200 && !answer.text.contains("hunter22"), "{path}");
        assert_eq!(answer.text.matches(&masked).count(), copies, "{path}");
    }
    let rows = server.get("/v1/executions?view=row&contains=key").await.json();
    assert_eq!(rows[0]["about"], format!("rows={}…  token=********", &masked[8..88]));
    assert_eq!(server.get("/v1/executions?view=row&contains=hunter22").await.json(), json!([]));
    let growth = peak_bytes().saturating_sub(before);
    assert!(growth < 80 << 20, "the process grew by {growth} bytes");
}
