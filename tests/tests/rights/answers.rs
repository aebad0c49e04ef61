//! The answers to "who may run this?" and "what stops?" agree with what then happens.

use anyhow::Result;
use reqwest::Method;
use serde_json::json;
use test_support::eventually;

use super::{Site, assert_has, fixed, one_task};

fn give_role(site: &Site, permissions: &[&str]) -> Result<()> {
    let grants = json!([{"resource_uid": "pack:default", "permission_types": permissions}, {"resource_uid": "webhook:go", "permission_types": ["webhook_all"]}]);
    site.write("rbac/roles/own.yaml", json!({"name": "own", "permission_grants": grants}))?;
    site.write("rbac/assignments/ana.yaml", json!({"username": "ana", "roles": ["own"]}))?;
    site.squall("rbac apply --data-dir data --dir rbac").map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn teams_and_disabled_users_count() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("team.json", json!({"name": "ops", "packs": ["ops"], "operators": ["ana"], "uses": ["core.remote"]}))?;
    site.st2("team set team.json")?;
    let shares = site.admin.get("/v1/rbac/shares/core.remote").await?;
    assert_eq!((&shares["may_run"], &shares["other_teams"]), (&json!(["ana"]), &json!(["ops"])));
    site.st2("user disable ana")?;
    assert_eq!(site.admin.get("/v1/rbac/shares/core.remote").await?["may_run"], json!([]));
    let checks = json!({"checks": [{"permission": "action_execute", "uid": "action:core:remote"}]});
    assert_eq!(site.admin.post("/v1/users/ana/may", &checks).await?[0]["allowed"], false);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_keeps_the_limits_of_a_share_and_a_workflow_is_named() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.action("job", "local-shell-cmd", "", json!({"cmd": fixed("true")}))?;
    site.st2("pack install ./ops")?;
    give_role(&site, &["rule_create", "action_create"])?;
    site.share("ops.job").await?;
    let rule = json!({"name": "go", "pack": "default", "enabled": true, "trigger": {"type": "core.st2.webhook", "parameters": {"url": "go"}},
            "action": {"ref": "ops.job", "parameters": {"env": {"A": "b"}}}});
    site.ana.post("/v1/rules", &rule).await?;
    let mut definition = one_task("ops.job", json!({}));
    definition["version"] = json!(1.0);
    site.ana
        .post(
            "/v1/actions",
            &crate::workflows::bed::workflow_action("flow", "orquesta", &json!({}), &definition.to_string()),
        )
        .await?;
    site.admin.call(Method::DELETE, "/v1/rbac/shares/ops.job/ana", None).await?;
    site.admin.post("/v1/webhooks/go", &json!({})).await?;
    let enforcement =
        eventually("the enforcement", || async { site.admin.get("/v1/ruleenforcements").await.ok()?.get(0).cloned() })
            .await;
    assert_eq!(enforcement["status"], "failed", "{enforcement}");
    assert_has(site.st2("user disable ana")?, "The workflow default.flow has the rights of ana");
    Ok(())
}
