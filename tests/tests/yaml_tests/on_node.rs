//! Executions become tests, which pass without the node and on it.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::repo::write;
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::json;

use super::{expect, source};

const TIMEOUT: Duration = Duration::from_secs(120);

fn grant(node: &Node, role: &str) -> Result<()> {
    write(&node.data_dir, "rbac/assignments/st2admin.yaml", &format!("username: st2admin\nroles: [{role}]\n"))?;
    node.apply_rbac()
}

/// Runs `shop.deploy`, and decides its approval.
async fn deploy(api: &Api, decision: &str) -> Result<String> {
    let parameters = json!({"hosts": ["web1", "web2"], "login": {"password": "hidden-1", "hidden-2": 1}});
    let id = api.run("shop.deploy", parameters).await?;
    let inquiry = eventually("an approval", TIMEOUT, || async {
        Some(api.get("/v1/inquiries").await.ok()?[0]["id"].as_str()?.to_owned())
    })
    .await;
    let early = api.call(Method::GET, &format!("/v1/executions/{id}/test"), None).await?;
    assert!(early.status == 400 && early.text.contains("Wait until"), "{}", early.text);
    api.post(&format!("/v1/inquiries/{inquiry}/{decision}"), &json!({})).await?;
    Ok(id)
}

#[tokio::test(flavor = "multi_thread")]
async fn exported_executions_pass_and_test_drafts() -> Result<()> {
    let node = Node::start_with(NodeOptions { env: vec![("SQUALL_RBAC__ENABLE".into(), "true".into())] }).await?;
    grant(&node, "admin")?;
    let (api, pack) = (node.admin().await?, node.data_dir.join("packs/shop"));
    e2e::recorded::copy(&source("pack"), &pack)?;
    api.post("/v1/packs/register", &json!({"packs": ["shop"], "types": ["actions", "configs"]})).await?;
    for (name, value, secret) in [("release", "v7", false), ("token", "hidden-3", true)] {
        let body = json!({"name": name, "value": value, "secret": secret});
        assert_eq!(api.call(Method::PUT, &format!("/v1/keys/{name}"), Some(&body)).await?.status, 200);
    }
    let approved = deploy(&api, "approve").await?;
    let race = api.run("shop.race", json!({"flag": node.data_dir.join("flag")})).await?;
    eventually("the second branch", TIMEOUT, || async {
        api.get(&format!("/v1/executions/{race}/children")).await.ok()?.get(2).map(drop)
    })
    .await;
    write(&node.data_dir, "flag", "")?;
    let rejected = deploy(&api, "reject").await?;
    for (id, part) in [(&approved, "release: v7"), (&rejected, "status: failed"), (&race, "order: ")] {
        api.finished(id, TIMEOUT).await;
        let (mut st2, file) = (Command::new(binary("st2")), pack.join(format!("tests/workflows/{id}.yaml")));
        st2.args(["--skip-config", "--url", &api.base, "execution", "export-test", id, "-o"]).arg(&file);
        let output = st2.env("ST2_AUTH_TOKEN", &api.token).output()?;
        assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
        assert!(!st2.output()?.status.success(), "the file was overwritten");
        let text = std::fs::read_to_string(file)?;
        assert!(text.contains(part) && !text.contains("hidden-") && !text.contains("<any>"), "{text}");
    }
    expect(&pack, "test .", 0, &["3 passed"]);

    let saved = json!({"action": "shop.deploy"});
    let report = api.post("/v1/workflows/test", &saved).await?;
    let statuses: Vec<_> = report["tests"].as_array().unwrap().iter().map(|test| &test["status"]).collect();
    assert_eq!(statuses, ["passed", "passed"], "{report}");
    assert_eq!(report["coverage"]["missed_tasks"], json!(["page"]));
    let definition = std::fs::read_to_string(pack.join("actions/workflows/deploy.yaml"))?;
    let draft = json!({"action": "shop.deploy", "definition": definition.replace("title: Deploy", "title: Ship")});
    let report = api.post("/v1/workflows/test", &draft).await?;
    assert!(report["tests"][0]["failures"][0]["diff"].as_str().unwrap().contains("+ title: Ship"), "{report}");
    let report = api.post("/v1/workflows/test", &json!({"action": "shop.deploy", "definition": "tasks: ["})).await?;
    assert!(report["tests"][0]["status"] == "error" && report["coverage"].is_null(), "{report}");
    assert_eq!(api.call(Method::POST, "/v1/workflows/test", Some(&json!({"action": "core.noop"}))).await?.status, 400);

    let grants = "[{resource_uid: 'pack:shop', permission_types: [action_view, action_execute]}]";
    write(&node.data_dir, "rbac/roles/user.yaml", &format!("name: user\npermission_grants: {grants}\n"))?;
    grant(&node, "user")?;
    for (body, permission) in [(saved, "pack_view"), (draft, "action_modify")] {
        let reply = api.call(Method::POST, "/v1/workflows/test", Some(&body)).await?;
        assert!(reply.status == 403 && reply.text.contains(permission), "{}", reply.text);
    }
    let limited = api.get(&format!("/v1/executions/{approved}/test")).await?.to_string();
    assert!(limited.contains("may not view these keys") && !limited.contains("release: v7"), "{limited}");
    Ok(())
}
