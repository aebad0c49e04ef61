//! Changes of packs' files, and their revisions.

use std::sync::Arc;

use domain::{ClusterNodes, Feature, Parts, Services};
use model::{Id, Rule};
use reqwest::Method;
use serde_json::{Value, json};

use super::support::{Answer, Server, answer};

const MANIFEST: &str = "name: acme\nref: acme\ndescription: d\nversion: 1.0.0\nauthor: a\n";

/// Starts a server with the pack `acme`: one that comes with the program, or one in a directory of the node.
async fn with_pack(is_shipped: bool) -> Server {
    add_pack(Server::start().await, is_shipped).await
}

async fn add_pack(server: Server, is_shipped: bool) -> Server {
    let pack = server.dir.path().join(if is_shipped { "shipped/acme" } else { "packs/acme" });
    std::fs::create_dir_all(pack.join("aliases")).unwrap();
    std::fs::write(pack.join("pack.yaml"), MANIFEST).unwrap();
    std::fs::write(pack.join("README.md"), "one\n").unwrap();
    let registered = server.post("/v1/packs/register", json!({"packs": ["acme"]})).await;
    assert_eq!(registered.status, 200, "{}", registered.text);
    server
}

async fn put(server: &Server, body: Value, version: Option<&str>) -> Answer {
    let request = server.client.put(format!("{}/v1/packs/acme/files", server.api));
    let request = request.header("X-Auth-Token", &server.token).json(&body);
    let request = version.into_iter().fold(request, |request, version| request.header("If-Match", version));
    answer(request.send().await.unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_changed_together_and_registered() {
    for is_shipped in [true, false] {
        let server = with_pack(is_shipped).await;
        let tree = server.get("/v1/packs/acme/tree").await;
        assert_eq!(tree.json()["files"][0], json!({"path": "README.md", "size": 4}));
        let version = tree.header("etag").unwrap().to_owned();
        let alias = "name: hi\ndescription: d\naction_ref: core.noop\nformats: [hi]\n";
        let files = json!({"aliases/hi.yaml": alias, "README.md": null, "docs/new.txt": "new"});
        let changed = put(&server, json!({"files": files}), Some(&version)).await;
        assert_eq!(changed.status, 200, "{}", changed.text);
        assert_eq!((&changed.json()["registered"]["aliases"], &changed.json()["skipped"]), (&json!(1), &json!([])));
        assert_eq!(server.get("/v1/actionalias/acme.hi").await.status, 200);
        let tree = server.get("/v1/packs/acme/tree").await;
        let paths: Vec<Value> = tree.json()["files"].as_array().unwrap().iter().map(|f| f["path"].clone()).collect();
        assert_eq!(paths, ["aliases/hi.yaml", "docs/new.txt", "pack.yaml"]);
        assert_eq!(tree.header("etag"), changed.header("etag"));
        // Somebody else has seen the files as they were.
        let late = put(&server, json!({"files": {"docs/new.txt": "newer"}}), Some(&version)).await;
        assert_eq!(late.status, 412, "{}", late.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn resources_of_unchanged_files_stay_as_they_are() {
    for is_shipped in [true, false] {
        let server = with_pack(is_shipped).await;
        let alias = |name: &str, text: &str| {
            format!("name: {name}\ndescription: {text}\naction_ref: core.noop\nformats: [{name}]\n")
        };
        let files = json!({"aliases/one.yaml": alias("one", "old"), "aliases/two.yaml": alias("two", "old")});
        assert_eq!(put(&server, json!({"files": files}), None).await.status, 200);
        let one = server.get("/v1/actionalias/acme.one").await.json();
        let path = format!("/v1/actionalias/{}", one["id"].as_str().unwrap());
        let by_hand = json!({
            "pack": "acme", "name": "one", "description": "by hand", "action_ref": "core.noop", "formats": ["one"],
        });
        let changed = server.call(Method::PUT, &path, Some(by_hand)).await;
        assert_eq!(changed.status, 200, "{}", changed.text);
        let files = json!({"aliases/two.yaml": alias("two", "new")});
        let changed = put(&server, json!({"files": files}), None).await;
        assert_eq!(changed.json()["registered"]["aliases"], 1, "{}", changed.text);
        for (name, text) in [("one", "by hand"), ("two", "new")] {
            let alias = server.get(&format!("/v1/actionalias/acme.{name}")).await.json();
            assert_eq!(alias["description"], text, "{name}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn change_that_makes_a_file_invalid_is_refused() {
    for is_shipped in [true, false] {
        let server = with_pack(is_shipped).await;
        for (files, part) in [
            (json!({"aliases/bad.yaml": "name: [", "docs/new.txt": "new"}), "aliases/bad.yaml"),
            (json!({"pack.yaml": null}), "pack.yaml"),
            (json!({"README.md": 5}), "neither a string nor null"),
            (json!({"../evil": "x"}), "Invalid file path"),
        ] {
            let refused = put(&server, json!({"files": files}), None).await;
            assert_eq!(refused.status, 400, "{}", refused.text);
            assert!(refused.fault().contains(part), "{}", refused.text);
        }
        let tree = server.get("/v1/packs/acme/tree").await.json();
        assert_eq!(tree["files"].as_array().unwrap().len(), 2, "nothing was written: {tree}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn former_revision_can_be_compared_and_restored() {
    let server = with_pack(true).await;
    assert_eq!(server.get("/v1/packs/acme/revisions").await.json(), json!([]));
    for text in ["two\n", "three\n"] {
        assert_eq!(put(&server, json!({"files": {"README.md": text}}), None).await.status, 200);
    }
    let revisions = server.get("/v1/packs/acme/revisions").await.json();
    assert_eq!(revisions.as_array().unwrap().len(), 2);
    assert_eq!([&revisions[0]["changed"], &revisions[1]["changed"]], [&json!(true), &json!(false)]);
    let former = revisions[1]["id"].as_str().unwrap();
    let diff = server.get(&format!("/v1/packs/acme/revisions/{former}/diff")).await.json();
    assert_eq!(diff, json!([{"path": "README.md", "text": true, "before": "two\n", "after": "three\n"}]));
    let back = put(&server, json!({"revision": former}), None).await;
    assert_eq!(back.status, 200, "{}", back.text);
    assert_eq!(server.get("/v1/packs/views/file/acme/README.md").await.text, "two\n");
    assert_eq!(server.get("/v1/packs/acme/revisions").await.json()[0]["id"], former);
    let unknown = put(&server, json!({"revision": "6553f1000000000000000000"}), None).await;
    assert_eq!(unknown.status, 400, "{}", unknown.text);
    assert_eq!(server.get("/v1/packs/acme/revisions/6553f1000000000000000000/diff").await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn execution_tells_what_it_ran() {
    let server = with_pack(true).await;
    server.action("other", "x", "noop", json!({})).await;
    let action = |text: &str| {
        json!({
            "name": "run", "pack": "acme", "runner_type": "noop", "entry_point": "run.sh",
            "data_files": [{"file_path": "run.sh", "content": text}],
        })
    };
    assert_eq!(server.post("/v1/actions", action("echo 1\n")).await.status, 201);
    let execution = server.post("/v1/executions", json!({"action": "acme.run"})).await.json();
    let path = format!("/v1/executions/{}/definition", execution["id"].as_str().unwrap());
    let definition = server.get(&path).await.json();
    assert_eq!((&definition["path"], &definition["text"]), (&json!("actions/run.sh"), &json!("echo 1\n")));
    assert_eq!(definition["is_current"], true);
    let changed = server.call(Method::PUT, "/v1/actions/acme.run", Some(action("echo 2\n"))).await;
    assert_eq!(changed.status, 200, "{}", changed.text);
    let definition = server.get(&path).await.json();
    assert_eq!((&definition["text"], &definition["is_current"]), (&json!("echo 1\n"), &json!(false)));

    let execution = server.post("/v1/executions", json!({"action": "other.x"})).await.json();
    let path = format!("/v1/executions/{}/definition", execution["id"].as_str().unwrap());
    assert_eq!(server.get(&path).await.fault(), "Action \"other.x\" has no file.");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_uses_a_pack_is_named() {
    let server = with_pack(true).await;
    server.action("acme", "deploy", "noop", json!({})).await;
    server.action("other", "x", "orquesta", json!({})).await;
    let none = json!({"packs": [], "rules": [], "workflows": []});
    assert_eq!(server.get("/v1/packs/acme/dependents").await.json(), none);
    assert_eq!(server.get("/v1/packs/views/states").await.json(), json!({}));
    let pack = server.dir.path().join("shipped/other");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("pack.yaml"), MANIFEST.replace("acme", "other") + "dependencies: [acme=1.0.0]\n").unwrap();
    assert_eq!(server.post("/v1/packs/register", json!({"packs": ["other"]})).await.status, 200);
    let workflow = json!({
        "name": "flow", "pack": "other", "runner_type": "orquesta", "entry_point": "flow.yaml",
        "data_files": [{"file_path": "flow.yaml", "content": "tasks:\n  one:\n    action: acme.deploy\n"}],
    });
    let made = server.post("/v1/actions", workflow).await;
    assert_eq!(made.status, 201, "{}", made.text);
    let rule: Rule = serde_json::from_value(json!({
        "id": Id::of_content(b"rule"), "uid": "rule:other:fire", "ref": "other.fire", "pack": "other", "name": "fire",
        "type": {"ref": "standard"}, "trigger": "core.x", "action": {"ref": "acme.deploy"}, "enabled": true,
    }))
    .unwrap();
    server.insert(&rule).await;
    let expected = json!({"packs": ["other"], "rules": ["other.fire"], "workflows": ["other.flow"]});
    assert_eq!(server.get("/v1/packs/acme/dependents").await.json(), expected);
}

/// The nodes of a cluster that is being upgraded from a release without Mistral workflows.
#[derive(Debug)]
struct MixedNodes;

impl ClusterNodes for MixedNodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature != Feature::MISTRAL
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn mistral_workflow_is_rejected_during_an_upgrade() {
    let server = Server::start_services(|parts| Services::new(Parts { nodes: Some(Arc::new(MixedNodes)), ..parts }));
    let server = add_pack(server.await, true).await;
    server.action("other", "x", "mistral-v2", json!({})).await;
    let workflow = json!({"name": "flow", "pack": "acme", "runner_type": "mistral-v2", "entry_point": "flow.yaml"});
    let refused = server.post("/v1/actions", workflow).await;
    assert_eq!(refused.status, 400, "{}", refused.text);
    assert!(refused.fault().contains("once all nodes are upgraded"), "{}", refused.text);
}
