//! Turning RBAC on with `st2` while a real node works, and sharing an action.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::{Api, Node, NodeOptions, eventually};
use reqwest::Method;
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns both outputs of a command, as an error if it fails.
fn st2(api: &Api, line: &str) -> Result<String> {
    let home = tempfile::tempdir()?;
    let output = api.st2(home.path()).args(line.split(' ')).output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.success(), "{text}");
    Ok(text)
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_keeps_work_running_and_outlasts_definitions_and_restarts() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let data = dir.path().join("data");
    std::fs::create_dir(&data)?;
    let mut node = Node::start_in(&data, NodeOptions { env: Vec::new() }).await?;
    node.set_users(&["st2admin", "ana"])?;
    let admin = node.admin().await?;
    let ana = Api::login(&node.base, "ana", node.password()).await?;
    let parameters = json!({"cmd": {"default": "echo hello"}});
    let action = json!({"pack": "default", "name": "hi", "runner_type": "local-shell-cmd", "parameters": parameters});
    admin.post("/v1/actions", &action).await?;
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": "hi"}});
    let rule = json!({"pack": "default", "name": "hook", "enabled": true, "trigger": trigger, "action": {"ref": "default.hi"}});
    ana.post("/v1/rules", &rule).await?;
    let running = admin.run("core.local", json!({"cmd": "sleep 600", "timeout": 600})).await?;
    let path = format!("/v1/executions/{running}");
    eventually("the job runs", TIMEOUT, || async {
        admin.get(&path).await.ok().filter(|job| job["status"] == "running")
    })
    .await;

    assert!(st2(&admin, "action share default.hi ana")?.contains("RBAC is off, so ana can do everything"));
    let preview = st2(&admin, "rbac enable --dry-run")?;
    assert!(preview.contains("ana: only shared:default.hi") && preview.contains("default.hook"), "{preview}");
    assert!(st2(&admin, "rbac enable").unwrap_err().to_string().contains("Pass --yes"));
    assert!(st2(&admin, "rbac status")?.contains("RBAC is off"));
    st2(&admin, "rbac enable --yes --allow-node-user")?;
    assert_eq!(admin.get(&path).await?["status"], "running");
    admin.call(Method::DELETE, &path, None).await?;
    admin.post("/v1/webhooks/hi", &json!({})).await?;
    eventually("the rule's action succeeds", TIMEOUT, || async {
        admin.get("/v1/executions?action=default.hi&status=succeeded").await.ok()?.get(0).cloned()
    })
    .await;

    std::fs::create_dir_all(data.join("rbac"))?;
    node.apply_rbac()?;
    let manifest = dir.path().join("squall.yaml");
    std::fs::write(&manifest, "assignments: {ana: [], st2admin: []}")?;
    let applied = st2(&admin, &format!("apply --yes -f {}", manifest.display()))?;
    assert!(applied.contains("st2admin keeps the directly assigned role admin"), "{applied}");
    node.stop(TIMEOUT).await?;
    node.restart().await?;
    let (admin, ana) = (admin.at(&node.base), ana.at(&node.base));
    assert!(st2(&ana, "run default.hi")?.contains("hello"));
    for parameter in ["cmd=id", "env=BASH_ENV=x", "sudo=true"] {
        let refusal = st2(&ana, &format!("run default.hi {parameter}")).unwrap_err().to_string();
        assert!(refusal.contains("doesn't offer that parameter"), "{refusal}");
    }
    st2(&admin, "rbac assign ana observer")?;
    st2(&ana, "rule list")?;
    st2(&admin, "rbac unassign ana observer")?;
    st2(&admin, "action unshare default.hi ana")?;
    assert_eq!(ana.get("/v1/user").await?["rbac"], json!({"enabled": true, "roles": [], "is_admin": false}));
    node.stop(TIMEOUT).await?;

    let without = |key: &str| NodeOptions { env: vec![(key.to_owned(), "false".to_owned())] };
    let refusal = Node::start_in(&data, without("SQUALL_AUTH__ENABLE")).await.err().context("it has started")?;
    assert!(format!("{refusal:#}").contains("has turned RBAC on"), "{refusal:#}");
    let node = Node::start_in(&data, without("SQUALL_RBAC__ENABLE")).await?;
    assert!(st2(&ana.at(&node.base), "rbac status")?.contains("the node sets rbac.enable = false"));
    Ok(())
}
