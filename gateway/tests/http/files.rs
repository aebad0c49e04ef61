//! Pack files: nothing outside a pack is shown.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use content::revisions::activation;
use domain::{Parts, Rbac, Services, Settings};
use gateway::GatewayOptions;
use model::{Action, Collection, Id, Key, Pack, Resource};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Batch, Document, Query, Store, StoreError, Write, WriteOutcome};

use super::support::{Server, answer};

async fn with_pack() -> Server {
    with_pack_and(|_| {}).await
}

async fn with_pack_and(adjust: impl FnOnce(&mut GatewayOptions)) -> Server {
    let server = Server::start_options(adjust).await;
    let packs = server.dir.path().join("packs");
    let pack = packs.join("acme");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("pack.yaml"), "name: acme\n").unwrap();
    std::fs::write(pack.join("actions/a.py"), "print()\n").unwrap();
    std::fs::write(pack.join("big.txt"), vec![b'x'; 500_001]).unwrap();
    std::fs::write(pack.join("binary"), b"\xff\x00").unwrap();
    std::fs::write(server.dir.path().join("secret"), "secret").unwrap();
    std::os::unix::fs::symlink(server.dir.path().join("secret"), pack.join("link")).unwrap();
    let doc: Pack = serde_json::from_value(json!({
        "id": "6553f1000000000000000000", "uid": "pack:acme", "ref": "acme", "name": "acme", "description": "",
        "version": "1.0.0", "author": "a", "path": pack,
        "files": ["pack.yaml", "actions/a.py", "big.txt", "binary", "link", "gone", "../../secret"],
    }))
    .unwrap();
    server.insert(&doc).await;
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_shown_with_their_age() {
    let server = with_pack().await;
    let file = server.get("/v1/packs/views/file/acme/actions/a.py").await;
    assert_eq!((file.status, file.text.as_str()), (200, "print()\n"));
    assert_eq!(file.header("content-type"), Some("text/x-python"));
    assert_eq!(file.header("x-content-type-options"), Some("nosniff"));
    assert!(file.header("content-security-policy").unwrap().ends_with("sandbox"));
    assert_eq!(file.header("vary"), Some("Origin"));
    let etag = file.header("etag").unwrap().to_owned();
    let request = server
        .client
        .get(format!("{}/v1/packs/views/file/acme/actions/a.py", server.api))
        .header("X-Auth-Token", &server.token)
        .header("If-None-Match", &etag);
    assert_eq!(request.send().await.unwrap().status(), 304);
    let all = server.get("/v1/packs/views/files/acme").await.json();
    let names: Vec<&str> = all.as_array().unwrap().iter().map(|file| file["file_path"].as_str().unwrap()).collect();
    assert_eq!(names, ["pack.yaml", "actions/a.py"]);
    let big = server.get("/v1/packs/views/file/acme/big.txt").await;
    assert!(big.fault().ends_with("exceeds maximum allowed file size (500000 bytes)"));
    assert_eq!(server.get("/v1/packs/views/file/nope/x").await.fault(), "Pack with ref_or_id \"nope\" does not exist");
}

#[tokio::test(flavor = "multi_thread")]
async fn tricks_are_refused() {
    let server = with_pack().await;
    for (path, status) in [
        ("..%2F..%2Fsecret", 400),
        ("%2e%2e%2f%2e%2e%2fsecret", 400),
        ("actions/..%2F..%2F..%2Fsecret", 400),
        ("%2Fetc%2Fpasswd", 400),
        ("link", 400),
        ("a%00b", 400),
        ("actions", 404),
        ("nope.txt", 404),
        ("..%252F..%252Fsecret", 404),
    ] {
        let refused = server.get(&format!("/v1/packs/views/file/acme/{path}")).await;
        assert_eq!(refused.status, status, "{path}: {}", refused.text);
        assert!(!refused.text.contains("root:"));
    }
    for pack in ["..", "%2E%2E", "..%2F..", "."] {
        assert_eq!(server.get(&format!("/v1/packs/views/files/{pack}")).await.status, 404, "{pack}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_write_their_files_only_below_their_pack() {
    let server = with_pack().await;
    server.action("other", "x", "noop", json!({})).await;
    let body = |path: &str| {
        json!({
            "name": "made", "pack": "acme", "runner_type": "noop", "entry_point": "made.sh",
            "data_files": [{"file_path": path, "content": "echo\n"}],
        })
    };
    for path in ["../../evil", "/etc/evil", "actions/../../../evil", "a\u{0}b", "actions/../link", ""] {
        let refused = server.post("/v1/actions", body(path)).await;
        assert_eq!(refused.status, 400, "{path}: {}", refused.text);
    }
    assert!(!server.dir.path().join("evil").exists());
    assert_eq!(std::fs::read_to_string(server.dir.path().join("secret")).unwrap(), "secret");
    let made = server.post("/v1/actions", body("made.sh")).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let script = server.dir.path().join("packs/acme/actions/made.sh");
    assert_eq!(std::fs::read_to_string(&script).unwrap(), "echo\n");
    assert_eq!(server.get("/v1/actions/views/entry_point/acme.made").await.text, "echo\n");

    let clone = json!({"dest_pack": "acme", "dest_action": "copy"});
    assert_eq!(server.post("/v1/actions/acme.made/clone", clone).await.status, 201);
    for name in ["../evil", ".hidden", "a/b", ""] {
        let clone = json!({"dest_pack": "acme", "dest_action": name});
        assert_eq!(server.post("/v1/actions/acme.made/clone", clone).await.status, 400, "{name}");
    }
    let delete =
        server.call(reqwest::Method::DELETE, "/v1/actions/acme.made", Some(json!({"remove_files": true}))).await;
    assert_eq!(delete.status, 204);
    assert!(!script.exists() && server.dir.path().join("packs/acme/actions/copy.sh").exists());
}

/// Returns an action of pack `default` with a script.
fn script(name: &str, text: &str) -> Value {
    json!({
        "name": name, "runner_type": "noop", "entry_point": format!("{name}.sh"),
        "data_files": [{"file_path": format!("{name}.sh"), "content": text}],
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn file_written_into_bundled_pack_survives_upgrade() {
    let server = Server::start().await;
    server.action("other", "x", "noop", json!({})).await;
    let shipped = server.dir.path().join("shipped/default");
    std::fs::create_dir_all(shipped.join("actions")).unwrap();
    std::fs::write(shipped.join("pack.yaml"), "name: default\n").unwrap();
    for (name, text) in [("one", "1"), ("two", "2")] {
        let made = server.post("/v1/actions", script(name, text)).await;
        assert_eq!(made.status, 201, "{}", made.text);
    }
    let change = server.call(Method::PUT, "/v1/actions/default.two", Some(script("two", "3"))).await;
    assert_eq!(change.status, 200, "{}", change.text);
    assert_eq!(std::fs::read_dir(shipped.join("actions")).unwrap().count(), 0, "the shipped pack is as it was");
    // An upgrade replaces the shipped packs.
    std::fs::remove_dir_all(&shipped).unwrap();
    let own = server.dir.path().join("packs/default");
    let read = |file: &str| std::fs::read_to_string(own.join(file)).unwrap();
    assert_eq!((read("actions/one.sh"), read("actions/two.sh")), ("1".to_owned(), "3".to_owned()));
    assert_eq!(read("pack.yaml"), "name: default\n");
    assert_eq!(server.get("/v1/actions/views/entry_point/default.two").await.text, "3");

    let other = tempfile::tempdir().unwrap();
    let settings = Settings {
        base_path: other.path().to_owned(),
        pack_dirs: vec![other.path().join("packs")],
        ..Settings::default()
    };
    let ours = &server.services;
    let (store, bus, coordinator) = (ours.store.clone(), ours.bus.clone(), ours.coordinator.clone());
    let node = Services::new(Parts { bus, coordinator, ..Parts::single_node(store, settings, Rbac::Off) });
    assert!(activation::desired_deployment(&node, "default").await.unwrap().is_some());
    let there = activation::directory(&node, "default").await.unwrap().unwrap();
    assert_eq!(std::fs::read_to_string(there.join("actions/one.sh")).unwrap(), "1");

    let gone = server.call(Method::DELETE, "/v1/actions/default.one", Some(json!({"remove_files": true}))).await;
    assert_eq!(gone.status, 204, "{}", gone.text);
    assert!(!own.join("actions/one.sh").exists() && own.join("actions/two.sh").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_over_an_action_has_its_files() {
    let server = with_pack().await;
    server.action("other", "x", "noop", json!({})).await;
    let mut body = script("made", "new");
    body["pack"] = json!("acme");
    assert_eq!(server.post("/v1/actions", body).await.status, 201);
    let mut body = script("copy", "old");
    body["pack"] = json!("acme");
    assert_eq!(server.post("/v1/actions", body).await.status, 201);
    let clone = json!({"dest_pack": "acme", "dest_action": "copy", "overwrite": true});
    for _ in 0..2 {
        let done = server.post("/v1/actions/acme.made/clone", clone.clone()).await;
        assert_eq!(done.status, 201, "{}", done.text);
        let actions = server.dir.path().join("packs/acme/actions");
        assert_eq!(std::fs::read_to_string(actions.join("copy.sh")).unwrap(), "new");
        assert!(actions.join("copy.yaml").exists());
        let left = std::fs::read_dir(actions).unwrap().map(|entry| entry.unwrap().file_name());
        assert!(left.into_iter().all(|name| !name.to_string_lossy().contains(".new-")));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn conflicting_change_writes_no_files() {
    let server = with_pack().await;
    server.action("other", "x", "noop", json!({})).await;
    let body = |text: &str| {
        let mut body = script("made", text);
        (body["pack"], body["description"]) = (json!("acme"), json!(text));
        body
    };
    assert_eq!(server.post("/v1/actions", body("0")).await.status, 201);
    for round in 0..5 {
        let tag = server.get("/v1/actions/acme.made").await.header("etag").unwrap().to_owned();
        let put = |who: &str| {
            let request = server.client.put(format!("{}/v1/actions/acme.made", server.api)).header("If-Match", &tag);
            let request = request.header("X-Auth-Token", &server.token).json(&body(&format!("{who}{round}")));
            async { answer(request.send().await.unwrap()).await }
        };
        let (one, two) = tokio::join!(put("a"), put("b"));
        let mut codes = [one.status, two.status];
        codes.sort_unstable();
        assert_eq!(codes, [200, 412], "{} {}", one.text, two.text);
        let stored = server.get("/v1/actions/acme.made").await.json();
        let file = std::fs::read_to_string(server.dir.path().join("packs/acme/actions/made.sh")).unwrap();
        assert_eq!(stored["description"], file);
    }
}

/// Store that commits changes of actions, but then reports that it is unavailable.
#[derive(Debug)]
struct Silent {
    inner: Arc<dyn Store>,
    is_silent: Arc<AtomicBool>,
}

fn changes_action(write: &Write) -> bool {
    match write {
        Write::Insert { collection, .. } | Write::Update { collection, .. } | Write::Delete { collection, .. } => {
            collection.name == Action::COLLECTION.name
        }
    }
}

#[async_trait]
impl Store for Silent {
    async fn fences(&self) -> Result<Vec<store::Fence>, StoreError> {
        self.inner.fences().await
    }

    async fn lower_fence(&self, seen: &store::Fence, epoch: u64) -> Result<(), StoreError> {
        self.inner.lower_fence(seen, epoch).await
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        let hides = self.is_silent.load(Ordering::SeqCst) && batch.writes.iter().any(changes_action);
        let applied = self.inner.commit(batch).await?;
        if hides { Err(StoreError::Unavailable("no answer in time".to_owned())) } else { Ok(applied) }
    }
    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>, StoreError> {
        self.inner.get(collection, id).await
    }
    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        self.inner.find(collection, query).await
    }
    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64, StoreError> {
        self.inner.count(collection, query).await
    }
    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>, StoreError> {
        self.inner.distinct(collection, field, query, limit).await
    }
    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &store::Histogram,
    ) -> Result<Vec<store::StepCount>, StoreError> {
        self.inner.histogram(collection, query, histogram).await
    }
    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<(), StoreError> {
        self.inner.put_blob(id, bytes).await
    }
    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>, StoreError> {
        self.inner.get_blob(id).await
    }
    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>, StoreError> {
        self.inner.blob_ids(after, limit).await
    }
    async fn delete_blob(&self, id: Id) -> Result<(), StoreError> {
        self.inner.delete_blob(id).await
    }
    async fn health_check(&self) -> Result<(), StoreError> {
        self.inner.health_check().await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn files_go_with_a_change_that_was_made_without_an_answer() {
    let is_silent = Arc::new(AtomicBool::new(false));
    let silent = is_silent.clone();
    let server = with_pack_and(|options| {
        let ours = options.services.clone();
        let store = Arc::new(Silent { inner: ours.store.clone(), is_silent: silent });
        let (bus, coordinator, clock) = (ours.bus.clone(), ours.coordinator.clone(), ours.clock.clone());
        options.services = Services::new(Parts {
            bus,
            coordinator,
            clock,
            ..Parts::single_node(store, ours.settings.clone(), Rbac::Off)
        });
    })
    .await;
    server.action("other", "x", "noop", json!({})).await;
    let mut body = script("made", "new");
    body["pack"] = json!("acme");
    let actions = server.dir.path().join("packs/acme/actions");
    let files = || {
        let files = std::fs::read_dir(&actions).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
        files.filter(|name| name != "a.py").collect::<Vec<_>>()
    };
    let remove = json!({"remove_files": true});
    for (method, path, body, again, left) in [
        (Method::POST, "/v1/actions", body, 409, &["made.sh"][..]),
        (Method::DELETE, "/v1/actions/acme.made", remove, 404, &[]),
    ] {
        for (silent, status) in [(true, 503), (false, again)] {
            is_silent.store(silent, Ordering::SeqCst);
            let answer = server.call(method.clone(), path, Some(body.clone())).await;
            assert_eq!(answer.status, status, "{}", answer.text);
            assert_eq!(files(), left);
        }
    }
}
