//! Views of many large executions and events read them one by one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use domain::executions::basis::purpose;
use domain::executions::record::{secrets, update};
use domain::{Parts, Services};
use model::{Collection, Execution, Id, RuleEnforcement, Status, TriggerInstance};
use serde_json::{Value, json};
use store::{Document, Query, Store, StoreExt};
use test_services::intercept::{Intercept, Intercepted};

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

/// Counts the large documents that are read.
#[derive(Debug)]
struct Counting(Arc<dyn Store>, Arc<AtomicUsize>);

impl Counting {
    fn note(&self, found: &[Document]) {
        self.1.fetch_add(found.iter().filter(|document| document.body.len() > 100_000).count(), Ordering::SeqCst);
    }
}

#[async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        &*self.0
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> store::Result<Option<Document>> {
        self.0.get(collection, id).await.inspect(|found| self.note(found.as_slice()))
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> store::Result<Vec<Document>> {
        self.0.find(collection, query).await.inspect(|found| self.note(found))
    }
}

async fn request(server: &Server, parameters: &Value) -> Id {
    let made = server.post("/v1/executions", json!({"action": "acme.take", "parameters": parameters})).await;
    assert!(made.status == 201 && !made.text.contains("hunter22"));
    made.json()["id"].as_str().unwrap().parse().unwrap()
}

fn records() -> Vec<Value> {
    (0..4_000).map(|number| json!({"host": format!("web{number}.example.org"), "rack": number})).collect()
}

#[tokio::test]
async fn large_execution_is_read_again_only_after_a_change() {
    let reads = Arc::new(AtomicUsize::new(0));
    let counting = |parts: Parts| {
        Services::new(Parts { store: Arc::new(Intercepted(Counting(parts.store.clone(), reads.clone()))), ..parts })
    };
    let server = Server::start_services(counting).await;
    server.action("acme", "take", "noop", json!({"rows": {"type": "array"}})).await;
    let id = request(&server, &json!({"rows": records()})).await;
    let status_path = format!("/v1/executions/{id}/attribute/status");
    let expect = async |status: &str| {
        let new = request(&server, &json!({})).await;
        assert_eq!(server.get(&status_path).await.json(), status);
        for query in ["view=row", "include_attributes=id,status"] {
            let list = server.get(&format!("/v1/executions?limit=50&{query}")).await.json();
            let oldest = list.as_array().unwrap().last().unwrap();
            assert_eq!(json!([list[0]["id"], oldest["id"], oldest["status"]]), json!([new, id, status]));
        }
        let task = Execution { parent: Some(id), ..server.store.read::<Execution>(new).await.unwrap().unwrap().doc };
        assert!(!purpose::is_in_cleanup(&server.services, &task).await.unwrap());
        reads.swap(0, Ordering::SeqCst)
    };
    assert!(expect("requested").await > 0);
    assert_eq!(expect("requested").await, 0);

    // Like changes by another node, these reach only the store.
    let mut stored = server.store.read::<Execution>(id).await.unwrap().unwrap();
    stored.doc.status = Status::Delayed;
    let mut stored = server.store.update(stored).await.unwrap();
    assert!(expect("delayed").await > 0);
    assert_eq!(expect("delayed").await, 0);

    // The node knows the outcome of its own change.
    let resume = |execution: &mut Execution, _| {
        execution.status = Status::Requested;
        Ok(true)
    };
    update::change_stored(&server.services, id, Some(stored.clone()), None, resume).await.unwrap();
    assert_eq!(server.get(&status_path).await.json(), "requested");
    assert_eq!(reads.load(Ordering::SeqCst), 0);

    server.store.remove::<Execution>(id).await.unwrap();
    (stored.rev, stored.doc.status, stored.doc.start_timestamp) = (1, Status::Scheduled, server.now());
    server.insert(&stored.doc).await;
    let stored = server.store.update(stored).await.unwrap();
    server.store.update(stored).await.unwrap();
    assert_eq!(server.get(&status_path).await.json(), "scheduled");
    server.store.remove::<Execution>(id).await.unwrap();
    assert_eq!(server.get(&status_path).await.status, 404);
}

#[tokio::test]
async fn secrets_beside_and_among_records_are_encrypted_and_restored() {
    let server = Server::start().await;
    server.action("acme", "take", "noop", json!({"rows": {"type": "array"}, "token": {"secret": true}})).await;
    for last in [json!(0), json!("a\nb"), json!({"url": "?key=hunter22"}), json!({"hunter22": 1})] {
        let rows = [records(), vec![last]].concat();
        let given = json!({"rows": rows, "token": "hunter22"});
        let stored = server.store.read::<Execution>(request(&server, &given).await).await.unwrap().unwrap();
        assert!(stored.parameters.to_text() == given.to_string().replace("hunter22", "********"));
        assert!(json!(secrets::parameters(&server.services, &stored).unwrap()) == given);
    }
}
