//! Only administrators change the protection of hosts, and they learn of its gaps.

use anyhow::{Context, Result};
use e2e::Api;
use e2e::repo::manifest;
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use crate::rights::{Site, assert_has};

const REFUSAL: &str = "Only an administrator can create, change or remove the policy";
const PRODUCTION: &str = r#"name: production
resource_ref: "group:prod"
policy_type: action.approval
parameters: {users: [ana, zoe], allow_requester: false, exempt: [ops.health]}
"#;

fn window(pack: &str, name: &str, target: &str) -> Value {
    json!({
        "pack": pack, "name": name, "resource_ref": target, "policy_type": "action.window",
        "parameters": {"timezone": "UTC"},
    })
}

fn with_hosts(hosts: Value) -> Value {
    let global = ["pack_install", "pack_uninstall", "pack_register", "policy_create", "policy_list"];
    let mut grants = vec![json!({"permission_types": global})];
    grants.extend(
        ["pack:ops", "pack:packs", "pack:default"]
            .map(|uid| json!({"resource_uid": uid, "permission_types": ["pack_all", "pack_view", "action_all"]})),
    );
    grants.extend(
        ["policy:ops:nights", "policy:ops:own", "policy:default:production"]
            .map(|uid| json!({"resource_uid": uid, "permission_types": ["policy_all"]})),
    );
    json!({
        "packs": [{"source": "./ops"}],
        "roles": [{"name": "deployer", "permission_grants": grants}],
        "assignments": {"ana": ["deployer"]},
        "teams": [{"name": "web", "packs": ["web"], "maintainers": ["wes"]}],
        "hosts": hosts,
    })
}

impl Site {
    fn apply_hosts(&self, hosts: Value, option: &str) -> Result<String> {
        self.write("squall.yaml", with_hosts(hosts))?;
        self.st2(&format!("apply --prune {option}"))
    }

    /// Returns the response to a request, or the result of the execution that it starts.
    async fn attempt(&self, user: &Api, method: Method, path: &str, body: Value) -> Result<String> {
        let reply = user.call(method, &format!("/v1/{path}"), Some(&body).filter(|body| !body.is_null())).await?;
        let started = reply.json.get("execution_id").or(reply.json.get("id").filter(|_| path == "executions"));
        match started.and_then(Value::as_str) {
            Some(id) => Ok(self.admin.finished(id, TEST_TIMEOUT).await["result"].to_string()),
            None => Ok(reply.text),
        }
    }

    fn as_ana(&self, line: &str) -> Result<String> {
        self.output(self.ana.st2(self.dir.path()), line)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn host_protection_is_changed_only_by_administrators() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let hosts = json!({"web1": {"groups": ["prod"]}, "web2": {"groups": ["prod"]}, "web3": {"groups": ["prod"]}});
    site.action("health", "noop", "", json!({}))?;
    site.apply_hosts(hosts.clone(), "--yes")?;
    let revisions = site.admin.get("/v1/packs/ops/revisions").await?;
    let unprotected = revisions[0]["id"].as_str().context("a revision")?;
    let nights = window("ops", "nights", "group:prod");
    site.write("ops/policies/nights.yaml", &nights)?;
    site.apply_hosts(hosts.clone(), "--yes")?;

    site.write("production.yaml", PRODUCTION)?;
    let saved = site.st2("policy create production.yaml")?;
    assert_has(
        &saved,
        "edit ops.health can get around the policy default.production: the role deployer (ana), and admin",
    );
    assert_has(site.st2("host get web1")?, "policy default.production, through group:prod");
    assert_has(site.doctor(), "policy default.production (group:prod)");
    assert_has(site.st2("run core.remote hosts=web1 cmd=true --dry-run")?, "wait for approval by ana or zoe");
    assert_eq!(site.admin.get("/v1/executions?action=core.remote").await?, json!([]));

    other_users_are_refused(&site, &nights, unprotected).await?;
    tokens_and_teams_are_refused(&site).await?;
    gaps_are_named(&site)?;

    // An installation keeps a policy that an administrator has added to the pack's files.
    let added = json!({"files": {"policies/web1.yaml": window("ops", "web1", "host:web1").to_string()}});
    site.attempt(&site.admin, Method::PUT, "packs/ops/files", added).await?;
    site.write("ops/pack.yaml", manifest("ops", "2.0.0", ""))?;
    site.as_ana("pack install ./ops")?;
    site.admin.get("/v1/policies/ops.web1").await?;
    site.st2("pack remove ops")?;
    assert_eq!(site.admin.get("/v1/policies?pack=ops").await?, json!([]));
    Ok(())
}

/// Ana has every permission on packs and policies that a role can grant.
async fn other_users_are_refused(site: &Site, nights: &Value, unprotected: &str) -> Result<()> {
    let own = window("ops", "own", "ops.health");
    site.ana.post("/v1/policies", &own).await?;
    let before = site.admin.get("/v1/policies").await?;
    let mut disabled = nights.clone();
    disabled["enabled"] = false.into();
    let file = |path: &str, policy: Value| json!({"files": {path: policy.to_string()}});
    let run = |action: &str| json!({"action": action, "parameters": {"packs": ["ops"]}});
    for (method, path, body) in [
        (Method::POST, "policies", window("ops", "new", "host:web1")),
        (Method::PUT, "policies/ops.own", window("ops", "own", "group:prod")),
        (Method::PUT, "policies/ops.nights", window("ops", "nights", "ops.health")),
        (Method::PUT, "policies/ops.nights", disabled.clone()),
        (Method::DELETE, "policies/default.production", Value::Null),
        (Method::PUT, "packs/ops/files", json!({"files": {"policies/nights.yaml": null}})),
        (Method::PUT, "packs/ops/files", file("./policies/nights.yaml", disabled.clone())),
        (Method::PUT, "packs/ops/files", file("policies/new.yaml", window("ops", "new", "host:web1"))),
        (Method::PUT, "packs/default/files", file("policies/a.yaml", window("default", "production", "default.a"))),
        (Method::PUT, "packs/ops/files", json!({"revision": unprotected})),
        (Method::POST, "packs/uninstall", json!({"packs": ["ops"]})),
        (Method::POST, "executions", run("packs.unload")),
        (Method::POST, "executions", run("packs.delete")),
    ] {
        let outcome = site.attempt(&site.ana, method.clone(), path, body.clone()).await?;
        assert!(outcome.contains(REFUSAL), "{method} {path} {body}: {outcome}");
    }
    assert_has(site.as_ana(&format!("pack rollback ops {unprotected}")).unwrap_err(), REFUSAL);
    site.write("ops/policies/nights.yaml", &disabled)?;
    assert_has(site.as_ana("pack install ./ops --force").unwrap_err(), REFUSAL);
    let download =
        json!({"action": "packs.download", "parameters": {"packs": [format!("file://{}", site.path("ops"))]}});
    assert_has(site.attempt(&site.ana, Method::POST, "executions", download).await?, REFUSAL);
    site.write("ops/policies/nights.yaml", nights)?;
    for (method, body) in [(Method::PUT, json!({"groups": []})), (Method::DELETE, Value::Null)] {
        assert_eq!(site.ana.call(method, "/v1/hosts/web1", Some(&body)).await?.status, 403);
    }
    assert_eq!(site.ana.call(Method::PUT, "/v1/hosts/other", Some(&json!({"address": "web1"}))).await?.status, 403);
    assert_eq!(site.admin.get("/v1/policies").await?, before);

    // She can't revert an administrator's change to what the file says, but can still edit other files.
    site.as_ana("pack register ops")?;
    site.attempt(&site.admin, Method::PUT, "policies/ops.nights", window("ops", "nights", "group:web")).await?;
    assert_has(site.as_ana("pack register ops").unwrap_err(), REFUSAL);
    let readme = json!({"files": {"README.md": "Operations"}});
    assert_eq!(site.ana.call(Method::PUT, "/v1/packs/ops/files", Some(&readme)).await?.status, 200);
    site.st2("pack register ops").map(drop)
}

async fn tokens_and_teams_are_refused(site: &Site) -> Result<()> {
    let call =
        r#"curl -s -H "X-Auth-Token: $ST2_ACTION_AUTH_TOKEN" -H 'Content-Type: application/json' $ST2_ACTION_API_URL"#;
    let delete = json!({"cmd": format!("{call}/policies/default.production -X DELETE")});
    assert_has(site.outcome(&site.admin, "core.local", delete).await?, REFUSAL);
    let uninstall = json!({"cmd": format!(r#"{call}/packs/uninstall -d '{{"packs": ["ops"]}}'"#)});
    let started = site.outcome(&site.admin, "core.local", uninstall).await?;
    let id = started["stdout"]["execution_id"].as_str().with_context(|| started.to_string())?;
    assert_has(&site.admin.finished(id, TEST_TIMEOUT).await["result"], REFUSAL);

    site.write("web/pack.yaml", manifest("web", "1.0.0", ""))?;
    site.write("web/policies/own.yaml", window("web", "own", "group:prod"))?;
    assert_has(site.st2("pack install ./web").unwrap_err(), "in a pack that has no team");
    Ok(())
}

fn gaps_are_named(site: &Site) -> Result<()> {
    let moved = json!({"web1": {"groups": ["test"]}, "web2": {"address": "192.0.2.2", "groups": ["prod"]}});
    let plan = site.apply_hosts(moved, "--dry-run")?;
    assert_has(&plan, "These hosts lose the protection of the policy default.production: web1.");
    assert_has(&plan, "former addresses of these hosts lose the protection of the policy ops.nights: web2.");
    assert_has(&plan, "- host web3\n      loses the protection of policy default.production");
    assert_has(site.st2("host set other --address web1")?, "but the policy doesn't apply to them: other.");
    assert_has(site.st2("host delete web3")?, "lose the protection of the policy default.production: web3.");

    site.write(
        "production.yaml",
        PRODUCTION.replace("group:prod", "group:prdo").replace("health", "helth, core.remote"),
    )?;
    let saved = site.st2("policy update default.production production.yaml")?;
    assert_has(&saved, r#"no host is in the group "prdo". Did you mean "group:prod"?"#);
    assert_has(&saved, r#"exempts "ops.helth", but there is no such action. Did you mean "ops.health"?"#);
    assert_has(&saved, r#"Whoever can set "cmd" of core.remote can get around"#);
    let timer = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "weeks", "delta": 1}});
    site.write(
        "rule.yaml",
        json!({"pack": "web", "name": "weekly", "trigger": timer, "action": {"ref": "web.check"}}),
    )?;
    site.write("web/actions/check.yaml", json!({"name": "check", "runner_type": "noop"}))?;
    std::fs::remove_file(site.path("web/policies/own.yaml"))?;
    site.st2("pack install ./web")?;
    site.st2("rule create rule.yaml")?;
    site.write("production.yaml", PRODUCTION.replace("exempt: [ops.health]", "exempt_schedules: [web.weekly, x.y]"))?;
    let saved = site.st2("policy update default.production production.yaml")?;
    let around = "can get around the policy default.production";
    let team = "the maintainers of team web (wes)";
    assert_has(&saved, &format!("edit the schedule web.weekly {around}, by letting it run another action: {team}"));
    assert_has(&saved, &format!("edit web.check {around}: {team}"));
    assert_has(&saved, &format!("edit the schedule x.y {around}"));
    let retry = json!({"name": "retry", "resource_ref": "group:prod", "policy_type": "action.retry", "parameters": {"retry_on": "failure"}});
    site.write("retry.yaml", retry)?;
    assert_has(site.st2("policy create retry.yaml")?, "This policy protects nothing.");
    Ok(())
}
