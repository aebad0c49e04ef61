//! Secrets of executions and tokens in the store, and the change of their key.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::common::Bench;
use async_trait::async_trait;
use domain::datastore::{self, KeyValueInput};
use domain::executions::record::secrets;
use domain::executions::show::view::{self, ViewOptions};
use domain::executions::{Outcome, Requester, Rerun, RerunOptions, Task, claim, finish, request};
use domain::secret_upkeep::key_rotation::{KeyDistribution, Rotation, advance};
use domain::secret_upkeep::protection::{Position, protect_page};
use domain::secrets::crypto::{KeyFile, KeyStage};
use domain::secrets::masking::SecretTexts;
use domain::{ClusterNodes, DomainError, Feature, Parts, Services};
use model::{Claim, Execution, Id, Object, RunnerInfo, Scope, Status, Token, Versioned};
use parking_lot::Mutex;
use serde_json::{Value, json};
use store::StoreExt;

const MASK: &str = model::schema::MASK;

/// The nodes of a cluster, which may be in the middle of an upgrade.
#[derive(Debug)]
pub struct Nodes(pub AtomicBool);

impl ClusterNodes for Nodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        let newer = [Feature::PROTECTED_SECRETS, Feature::WAITS, Feature::ABANDONED_RETRIES, Feature::HOST_POLICIES];
        !newer.contains(&feature) || self.0.load(Ordering::SeqCst)
    }
}

/// The key files of one node, and the names of others that lag.
#[derive(Debug, Default)]
struct Keys(Mutex<Vec<String>>);

#[async_trait]
impl KeyDistribution for Keys {
    async fn replace(&self, services: &Services, known: &KeyFile, next: String) -> Result<(), DomainError> {
        let crypto = services.crypto.as_ref().unwrap();
        assert!(crypto.key_file() == *known);
        crypto.replace(&next).map_err(|error| DomainError::Invalid(error.to_string()))
    }

    async fn late_nodes(&self, _: &Services, _: &KeyFile) -> Result<Vec<String>, DomainError> {
        Ok(self.0.lock().clone())
    }
}

async fn finished(bench: &Bench, execution: &Versioned<Execution>, result: Value) -> Arc<Versioned<Execution>> {
    let by = Claim { node: "n1".to_owned(), session: 1 };
    let running =
        claim(&bench.services, execution, by, RunnerInfo { hostname: "n1".to_owned(), pid: 1 }).await.unwrap();
    let outcome = Outcome { status: Status::Succeeded, result: result.into(), context: Object::new() };
    finish(&bench.services, &running, outcome).await.unwrap()
}

async fn shown(bench: &Bench, execution: &Execution, show_secrets: bool) -> Value {
    let options = ViewOptions { show_secrets, ..ViewOptions::default() };
    json!(view::execution(&bench.services, execution, options).await.unwrap())
}

async fn run_again(bench: &Bench, original: &Versioned<Execution>) -> Id {
    let rerun = Rerun {
        original,
        requester: Requester::User("bea".to_owned()),
        context: model::ExecutionContext::of_user("bea"),
        options: RerunOptions::default(),
    };
    request(&bench.services, rerun).await.unwrap().id
}

async fn protect_all(services: &Services) -> u64 {
    let (mut next, mut changed) = (Some(Position::default()), 0);
    while let Some(position) = next {
        let page = protect_page(services, position, None).await.unwrap();
        (next, changed) = (page.next, changed + page.changed);
    }
    changed
}

#[tokio::test]
async fn secret_parameter_is_encrypted_and_masked_by_value() {
    let bench = Bench::new().await;
    let asking = Bench::asking("p.greet", json!({"name": "I am hunter2", "password": "hunter2"}));
    let asked = request(&bench.services, asking).await.unwrap();
    assert!(!serde_json::to_string(&bench.reread(asked.id).await.doc).unwrap().contains("hunter2"));
    let done = finished(&bench, &asked, json!({"stdout": "welcome hunter2", "code": 0})).await;
    let seen = shown(&bench, &done, false).await;
    assert_eq!(seen["parameters"], json!({"name": "I am ********", "password": MASK}));
    assert_eq!(seen["result"], json!({"stdout": "welcome ********", "code": 0}));
    let result = view::shown_result(&bench.services, &done, false).await.unwrap().into_value();
    assert_eq!(result, seen["result"]);
    let live = json!(view::liveaction(&bench.services, &done).await.unwrap());
    assert!(!live.to_string().contains("hunter2"), "{live}");
    let seen = shown(&bench, &done, true).await;
    assert_eq!(seen["parameters"]["password"], "hunter2");
    assert_eq!(seen["result"]["stdout"], "welcome hunter2");

    let again = bench.reread(run_again(&bench, &done).await).await;
    assert_eq!(shown(&bench, &again, true).await["parameters"]["password"], "hunter2");

    // Without the key, nothing is shown rather than everything.
    let services = &bench.services;
    services.crypto.as_ref().unwrap().replace(&domain::secrets::crypto::Crypto::generate_key_file()).unwrap();
    let seen = shown(&bench, &done, false).await;
    assert_eq!(seen["result"], MASK);
    assert!(!seen.to_string().contains("hunter2"));
}

#[tokio::test]
async fn secret_in_a_large_parameter_adds_little_to_its_size() {
    let bench = Bench::new().await;
    let schemas = json!({"hosts": {"type": "array"}, "log": {"type": "string"}, "password": {"secret": true}});
    bench.add_action("deploy", schemas).await;
    let mut hosts: Vec<Value> = (0..2_000).map(|n| json!({"name": format!("host-{n}"), "site": "east"})).collect();
    hosts[7]["login"] = "root:hunter2".into();
    hosts[1_500]["token"] = "learned-later".into();
    let given = json!({"hosts": hosts, "log": format!("{0} hunter2 {0}", "x".repeat(30_000)), "password": "hunter2"});
    let asked = request(&bench.services, Bench::asking("p.deploy", given.clone())).await.unwrap();
    let mut later = SecretTexts::default();
    later.add("learned-later");
    secrets::store_texts(&bench.services, asked.id, &later).await.unwrap();

    let execution = bench.reread(asked.id).await;
    let stored = serde_json::to_string(&execution.doc).unwrap();
    assert!(!stored.contains("hunter2") && !stored.contains("learned-later"));
    assert!(stored.len() < given.to_string().len() + 4_000, "{}", stored.len());
    assert_eq!(shown(&bench, &execution, true).await["parameters"], given);
    assert_eq!(shown(&bench, &execution, false).await["parameters"]["hosts"][7]["login"], "root:********");

    let done = finished(&bench, &execution, json!({})).await;
    let again = bench.reread(run_again(&bench, &done).await).await;
    let stored = serde_json::to_string(&again.doc).unwrap();
    assert!(!stored.contains("hunter2") && !stored.contains("learned-later"));
    assert_eq!(shown(&bench, &again, true).await["parameters"], given);
}

#[tokio::test]
async fn what_a_template_decrypts_is_masked_in_parents_too() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let secret = KeyValueInput { value: "s3cr3t-value".to_owned(), secret: true, ..KeyValueInput::default() };
    datastore::set(services, Scope::System, "", "token", secret).await.unwrap();
    let parent = bench.requested().await;
    let asking = Bench::asking("p.greet", json!({"name": "{{ st2kv.system.token | decrypt_kv }}"}));
    let asking = Task::new(&parent, model::Id::fresh(services.now()), "p.greet", asking.parameters);
    let child = request(services, asking).await.unwrap();
    assert!(!serde_json::to_string(&child.doc).unwrap().contains("s3cr3t"));
    assert_eq!(shown(&bench, &child, false).await["parameters"]["name"], MASK);
    assert_eq!(shown(&bench, &child, true).await["parameters"]["name"], "s3cr3t-value");
    finished(&bench, &child, json!({"got": "s3cr3t-value"})).await;
    let parent = bench.reread(parent.id).await;
    let done = finished(&bench, &parent, json!({"output": {"got": "s3cr3t-value"}})).await;
    assert_eq!(shown(&bench, &done, false).await["result"], json!({"output": {"got": MASK}}));
}

#[tokio::test]
async fn what_a_template_decrypts_is_masked_in_errors() {
    let bench = Bench::new().await;
    let secret = KeyValueInput { value: "s3cr3t-value".to_owned(), secret: true, ..KeyValueInput::default() };
    datastore::set(&bench.services, Scope::System, "", "token", secret).await.unwrap();
    let parameters = json!({"name": "x", "count": "{{ st2kv.system.token | decrypt_kv }}"});
    let error = request(&bench.services, Bench::asking("p.greet", parameters)).await.unwrap_err().to_string();
    assert!(error.contains(MASK) && !error.contains("s3cr3t"), "{error}");
}

#[tokio::test]
async fn secrets_are_protected_once_all_nodes_can_read_them() {
    let nodes = Arc::new(Nodes(AtomicBool::new(false)));
    let bench = Bench::with_parts(|parts| Parts { nodes: Some(nodes.clone()), ..parts }).await;
    let services = &bench.services;
    let asking = || Bench::asking("p.greet", json!({"name": "a", "password": "hunter2"}));
    let old = request(services, asking()).await.unwrap();
    assert_eq!((old.parameters.value()["password"].as_str(), old.secrets.as_ref()), (Some("hunter2"), None));
    assert_eq!(shown(&bench, &old, false).await["parameters"]["password"], MASK);
    let token = Token {
        id: Id::fresh(services.now()),
        user: "ana".to_owned(),
        token: "0123abcd".to_owned(),
        expiry: services.now(),
        metadata: Object::new(),
        service: false,
    };
    services.store.insert(&token).await.unwrap();
    assert_eq!(protect_all(services).await, 0);

    nodes.0.store(true, Ordering::SeqCst);
    assert_eq!(protect_all(services).await, 2);
    assert_eq!(protect_all(services).await, 0);
    let stored = bench.reread(old.id).await;
    assert_eq!(stored.parameters.value()["password"], MASK);
    assert_eq!(shown(&bench, &stored, true).await["parameters"]["password"], "hunter2");
    let stored = services.store.read::<Token>(token.id).await.unwrap().unwrap();
    assert_eq!(stored.doc, token.hashed());
}

#[tokio::test]
async fn large_executions_are_protected_one_at_a_time() {
    let bench = Bench::new().await;
    for _ in 0..3 {
        let given = json!({"name": "a".repeat(store::query::PARSED_PAGE_BYTES), "password": "hunter2"});
        request(&bench.services, Bench::asking("p.greet", given)).await.unwrap();
    }
    let (mut next, mut sizes) = (Some(Position::default()), Vec::new());
    while let Some(position) = next {
        let page = protect_page(&bench.services, position, None).await.unwrap();
        sizes.extend((page.read > 0).then_some(page.read));
        next = page.next;
    }
    assert_eq!(sizes, [1, 1, 1]);
}

#[tokio::test]
async fn key_is_changed_and_the_change_goes_on_after_an_interruption() {
    let refused = advance(&Bench::new().await.services, Rotation::default()).await.unwrap_err();
    assert!(refused.to_string().contains("keyvalue.encryption_key_path"), "{refused}");
    let keys = Arc::new(Keys::default());
    let bench = Bench::with_parts(|parts| Parts { key_distribution: Some(keys.clone()), ..parts }).await;
    let services = &bench.services;
    let secret = KeyValueInput { value: "hunter2".to_owned(), secret: true, ..KeyValueInput::default() };
    datastore::set(services, Scope::System, "", "word", secret).await.unwrap();
    // Of a parameter of this size, only the secret is encrypted.
    let given = json!({"name": format!("{} hunter2", "a".repeat(30_000)), "password": "hunter2"});
    let execution = request(services, Bench::asking("p.greet", given.clone())).await.unwrap();
    let crypto = services.crypto.as_ref().unwrap();
    let former = crypto.key_file();

    let begun = advance(services, Rotation::default()).await.unwrap();
    assert_eq!((begun.done, crypto.key_file().stage()), (false, KeyStage::Announced));
    // No node may use a key that another one doesn't know.
    keys.0.lock().push("n2".to_owned());
    let waiting = advance(services, begun).await.unwrap();
    assert_eq!((waiting.waits_for, crypto.key_file().stage()), (vec!["n2".to_owned()], KeyStage::Announced));
    keys.0.lock().clear();

    // Another process takes over.
    let mut rotation = Rotation::default();
    while !rotation.done {
        rotation = advance(services, rotation).await.unwrap();
        let pair = datastore::get(services, Scope::System, "", "word").await.unwrap().unwrap();
        assert_eq!(datastore::decrypt_value(services, &pair).unwrap(), "hunter2");
    }
    // The key, the execution, and the former key of workflows.
    assert_eq!(rotation.changed, 3);
    assert!(crypto.key_file().stage() == KeyStage::Settled && crypto.key_file() != former);
    let stored = bench.reread(execution.id).await;
    assert_eq!(shown(&bench, &stored, true).await["parameters"], given);
}
