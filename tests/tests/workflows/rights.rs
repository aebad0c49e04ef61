//! With RBAC, workflows and templates can do only what the users who wrote them may do.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::{Api, binary};
use reqwest::Method;
use serde_json::{Value, json};

use crate::bed::{Bed, TEST_TIMEOUT, text, workflow_action};

/// Ana may do anything with the actions and rules of `default`, run two others, and read one key.
const ROLE: &str = "
name: author
permission_grants:
  - {resource_uid: 'pack:default', permission_types: [action_all, rule_all]}
  - {resource_uid: 'pack:older', permission_types: [action_execute, action_view]}
  - {resource_uid: 'action:core:echo', permission_types: [action_execute]}
  - {resource_uid: 'key_value_pair:st2kv.system:hers', permission_types: [key_value_pair_view]}
";

/// Starts a node with RBAC, and signs Ana in.
async fn with_ana() -> Result<(Bed, Api)> {
    let bed = Bed::with_settings(&[("SQUALL_RBAC__ENABLE", "true")]).await?;
    let data = &bed.node.data_dir;
    let users = std::fs::read_to_string(data.join("htpasswd"))?;
    let hash = users.lines().find_map(|line| line.strip_prefix("st2admin:")).context("no administrator")?;
    for (file, text) in [
        ("htpasswd", format!("st2admin:{hash}\nana:{hash}\n").as_str()),
        ("rbac/roles/author.yaml", ROLE),
        ("rbac/assignments/ana.yaml", "username: ana\nroles: [author]\n"),
        ("rbac/assignments/st2admin.yaml", "username: st2admin\nroles: [admin]\n"),
        ("rbac/assignments/stanley.yaml", "username: stanley\nroles: [admin]\n"),
    ] {
        e2e::repo::write(data, file, text)?;
    }
    let applied = Command::new(binary("squall")).args(["rbac", "apply", "--data-dir"]).arg(data).output()?;
    ensure!(applied.status.success(), "{}", String::from_utf8_lossy(&applied.stderr));
    let ana = Api::login(&bed.node.base, "ana", bed.node.password()).await?;
    Ok((bed, ana))
}

/// Sends a request that creates an execution, and returns the completed execution.
async fn ends(api: &Api, path: &str, body: Value) -> Result<Value> {
    let id = text(&api.post(path, &body).await?["id"]);
    Ok(api.finished(&id, TEST_TIMEOUT).await)
}

async fn run(api: &Api, action: &str) -> Result<Value> {
    ends(api, "/v1/executions", json!({ "action": action })).await
}

async fn put(api: &Api, path: &str, body: &Value) -> Result<Value> {
    let reply = api.call(Method::PUT, path, Some(body)).await?;
    ensure!(reply.status == 200, "{}", reply.text);
    Ok(reply.json)
}

#[track_caller]
fn assert_rejected(execution: &Value) {
    let result = execution["result"].to_string();
    assert!(execution["status"] == "failed" && result.contains("who wrote or changed the workflow"), "{result}");
}

const NOOP: &str = "version: 1.0\ntasks: {a: {action: core.noop}}";

#[tokio::test(flavor = "multi_thread")]
async fn workflows_run_only_what_their_authors_may_run() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    bed.workflow("theirs", "orquesta", json!({}), NOOP).await?;
    assert_eq!(run(&ana, "default.theirs").await?["status"], "succeeded");
    let calls = "version: 1.0\ntasks: {a: {action: default.theirs}, b: {action: core.echo message=\"hi\"}}";
    ana.post("/v1/actions", &workflow_action("calls", "orquesta", &json!({}), calls)).await?;
    assert_eq!(run(&ana, "default.calls").await?["status"], "succeeded");
    for (name, runner, definition) in [
        ("computed", "orquesta", "version: 1.0\ntasks: {a: {action: \"<% 'core.' + 'noop' %>\"}}"),
        ("chain", "action-chain", "chain: [{name: a, ref: core.noop}]"),
        ("old", "mistral-v2", "version: '2.0'\ndefault.old: {tasks: {a: {action: core.noop}}}"),
    ] {
        let (saved, action) = (workflow_action(name, runner, &json!({}), definition), format!("default.{name}"));
        ana.post("/v1/actions", &saved).await?;
        assert_rejected(&run(&ana, &action).await?);
        assert_rejected(&run(&bed.api, &action).await?);
        // An administrator who saves it takes it over.
        put(&bed.api, &format!("/v1/actions/{action}"), &saved).await?;
        assert_eq!(run(&ana, &action).await?["status"], "succeeded", "{name}");
        let draft = ends(&ana, "/v1/workflows/try", json!({"action": action, "definition": definition})).await?;
        assert_rejected(&draft);
        let path = format!("/v1/executions/{}/re_run", text(&draft["id"]));
        assert_rejected(&ends(&bed.api, &path, json!({})).await?);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn authors_stay_known_however_a_workflow_is_saved() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    bed.workflow("theirs", "orquesta", json!({}), NOOP).await?;
    ana.post("/v1/actions/default.theirs/clone", &json!({"dest_pack": "default", "dest_action": "copy"})).await?;
    let mut borrows = json!({"pack": "default", "name": "borrows", "runner_type": "orquesta", "entry_point": "workflows/theirs.yaml"});
    let later = "name: later\nrunner_type: orquesta\nentry_point: workflows/theirs.yaml";
    borrows["data_files"] = json!([{"file_path": "later.yaml", "content": later}]);
    ana.post("/v1/actions", &borrows).await?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["default"], "types": ["actions"]})).await?;
    for action in ["default.copy", "default.borrows", "default.later"] {
        assert_rejected(&run(&ana, action).await?);
    }
    let failed = run(&ana, "default.copy").await?;
    let path = format!("/v1/executions/{}/re_run", text(&failed["id"]));
    assert_rejected(&ends(&ana, &path, json!({"tasks": ["a"]})).await?);
    let mut theirs = ana.get("/v1/actions/default.theirs").await?;
    theirs["description"] = json!("Does nothing.");
    put(&ana, "/v1/actions/default.theirs", &theirs).await?;
    assert_eq!(run(&ana, "default.theirs").await?["status"], "succeeded");
    theirs["data_files"] = json!([{"file_path": "workflows/theirs.yaml", "content": format!("{NOOP}\n")}]);
    put(&ana, "/v1/actions/default.theirs", &theirs).await?;
    assert_rejected(&run(&ana, "default.theirs").await?);
    Ok(())
}
