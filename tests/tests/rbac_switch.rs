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

#[tokio::test(flavor = "multi_thread")]
async fn share_lends_no_reserved_parameter_and_ends_when_overwritten() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let node = Node::start_in(dir.path(), NodeOptions { env: Vec::new() }).await?;
    node.set_users(&["st2admin", "ana"])?;
    let admin = node.admin().await?;
    let ana = Api::login(&node.base, "ana", node.password()).await?;
    admin.post("/v1/packs", &json!({"ref": "ops"})).await?;
    for name in ["hi", "other"] {
        let parameters = json!({"cmd": {"default": "echo {{ count }}"}, "count": {"type": "integer", "default": 1}});
        let action = json!({"pack": "ops", "name": name, "runner_type": "local-shell-cmd", "parameters": parameters});
        admin.post("/v1/actions", &action).await?;
    }
    st2(&admin, "rbac enable --yes --allow-node-user")?;
    st2(&admin, "action share ops.hi ana")?;

    let rerun = |id: &str| format!("/v1/executions/{id}/re_run");
    let reserved = rerun(&admin.run("ops.hi", json!({"cwd": "/"})).await?);
    for body in [json!({}), json!({"parameters": {"count": 2}})] {
        let refusal = ana.post(&reserved, &body).await.unwrap_err().to_string();
        assert!(refusal.contains("offer that parameter"), "{refusal}");
    }
    for user in [&admin, &ana] {
        ana.post(&rerun(&user.run("ops.hi", json!({})).await?), &json!({})).await?;
    }

    let clone = json!({"dest_pack": "ops", "dest_action": "hi", "overwrite": true});
    admin.post("/v1/actions/ops.other/clone", &clone).await?;
    assert_eq!(admin.get("/v1/rbac/shares/ops.hi").await?["users"], json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn colleagues_use_only_their_own_secrets_and_leave_nothing_unreported() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let node = Node::start_in(dir.path(), NodeOptions { env: Vec::new() }).await?;
    node.set_users(&["st2admin", "ana", "bob"])?;
    let admin = node.admin().await?;
    let ana = Api::login(&node.base, "ana", node.password()).await?;
    let bob = Api::login(&node.base, "bob", node.password()).await?;
    admin.post("/v1/packs", &json!({"ref": "ops"})).await?;
    for name in ["backup", "other"] {
        let parameters = json!({"pin": {"type": "string", "secret": true}});
        let action =
            json!({"pack": "ops", "name": name, "title": "Backup", "runner_type": "noop", "parameters": parameters});
        admin.post("/v1/actions", &action).await?;
    }
    let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "days", "delta": 1}});
    let rule = json!({"name": "daily", "enabled": true, "trigger": trigger, "action": {"ref": "ops.backup"}});
    let files = json!({"files": {"rules/daily.yaml": rule.to_string()}});
    bob.call(Method::PUT, "/v1/packs/ops/files", Some(&files)).await?;
    admin.get("/v1/rules/ops.daily").await?;
    for line in ["rbac enable --yes --allow-node-user", "action share ops.backup ana", "action share ops.backup bob"] {
        st2(&admin, line)?;
    }

    let rerun = |id: &str| format!("/v1/executions/{id}/re_run");
    let foreign = rerun(&admin.run("ops.backup", json!({"pin": "of the admin"})).await?);
    let refusal = ana.post(&foreign, &json!({})).await.unwrap_err().to_string();
    assert!(refusal.contains("Enter your own value"), "{refusal}");
    let own = ana.post(&foreign, &json!({"parameters": {"pin": "her own pin"}})).await?;
    let own = rerun(own["id"].as_str().context("no id")?);
    ana.post(&own, &json!({})).await?;
    admin.post(&own, &json!({})).await?;
    ana.post(&rerun(&admin.run("ops.backup", json!({})).await?), &json!({})).await?;
    eventually("the re-runs succeed", TIMEOUT, || async {
        admin.get("/v1/executions?action=ops.backup&status=succeeded").await.ok()?.get(5).cloned()
    })
    .await;

    for name in ["backup", "other"] {
        let policy = json!({
            "pack": "ops", "name": name, "resource_ref": format!("ops.{name}"),
            "policy_type": "action.approval", "parameters": {"users": ["bob"]},
        });
        admin.post("/v1/policies", &policy).await?;
    }
    let waiting = ana.run("ops.backup", json!({})).await?;
    admin.run("ops.other", json!({})).await?;
    let count = async || Some(admin.get("/v1/inquiries").await.ok()?.as_array()?.len());
    eventually("both ask", TIMEOUT, || async { count().await.filter(|count| *count == 2) }).await;
    for (user, may_answer) in [(&ana, false), (&bob, true)] {
        let rows = user.get("/v1/inquiries?view=row").await?;
        assert_eq!(rows[0]["question"], "Run Backup (ops.backup)?");
        assert!(rows[0]["may_answer"] == may_answer && rows[1].is_null(), "{rows}");
    }
    st2(&bob, "inquiry list")?;

    assert!(st2(&admin, "user disable ana")?.contains(&format!("{waiting} of ana was waiting")));
    let ended = admin.get(&format!("/v1/executions/{waiting}")).await?;
    assert_eq!(ended["result"]["error"], "Not started. User \"ana\" was disabled.");
    eventually("its approval ends", TIMEOUT, || async { count().await.filter(|count| *count == 1) }).await;
    let warnings = st2(&admin, "user disable bob")?;
    for part in ["Nobody can approve runs of ops.backup", "Nobody can respond", "ops.daily, which bob saved"] {
        assert!(warnings.contains(part), "{warnings}");
    }
    assert!(st2(&admin, "user disable stanley").unwrap_err().to_string().contains("runs rules or sensors"));
    Ok(())
}
