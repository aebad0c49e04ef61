//! The places that show a failed test of a login.

use anyhow::Result;
use e2e::eventually;
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::Fleet;
use super::lists::names;
use crate::rights::assert_has;

#[tokio::test(flavor = "multi_thread")]
async fn failed_test_is_shown_until_the_login_works_or_changes() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let keys = std::fs::read(fleet.servers[0].at("authorized"))?;
    std::fs::write(fleet.servers[0].at("authorized"), "")?;
    assert_has(fleet.refusal("host test web1"), "FAIL  login: ");
    let execution = fleet.admin.get("/v1/executions?action=core.test_host").await?[0].take();
    assert_eq!(execution["status"], "failed");
    assert_eq!(execution["result"]["result"]["succeeded"], false);
    let failure = fleet.admin.get(&format!("/v1/executions/{}/failure", execution["id"].as_str().unwrap())).await?;
    assert_has(&failure["cause"], "The test of web1 failed (login): ");

    let list = fleet.st2("host list --width 200")?;
    let row = list.lines().find(|line| line.contains("web1")).unwrap();
    assert_has(row, "login test failed");
    assert_has(row, "FAILED (login)");
    assert_has(fleet.st2("host get web1")?, "test_failure");
    assert_eq!(names(&fleet.admin, "/v1/hosts?q=failed&limit=9").await?, ["web1"]);

    let grant = json!({"resource_uid": "host_group:web", "permission_types": ["host_view"]});
    let role = json!({"name": "viewer", "permission_grants": [grant]});
    fleet.apply(json!({"roles": [role], "assignments": {"ana": ["viewer"]}}), "")?;
    let hosts = fleet.ana.get("/v1/hosts").await?;
    assert_eq!(hosts[0]["last_test"]["failed_step"], "login");
    assert!(hosts[0]["last_test"]["cause"].is_null() && hosts[1]["last_test"].is_null(), "{hosts}");

    std::fs::write(fleet.servers[0].at("authorized"), keys)?;
    fleet.st2("host test web1")?;
    fleet.st2("host set web1 --groups other")?;
    let passed = fleet.admin.get("/v1/hosts/web1").await?["last_test"].take();
    assert!(passed["at"].is_string() && passed["failed_step"].is_null(), "{passed}");
    fleet.st2("host set web1 --port 1")?;
    assert!(fleet.admin.get("/v1/hosts/web1").await?["last_test"].is_null());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_failed_test_of_a_rule_raises_an_alert() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.st2("host set web1 --port 1")?;
    let rule = |name: &str, trigger: &str, action| json!({"name": name, "enabled": true, "trigger": {"type": trigger}, "action": action});
    let test = json!({"ref": "core.test_host", "parameters": {"name": "web1"}});
    let alert = json!({"ref": "core.echo", "parameters": {"message": "{{ trigger.execution_id }}"}});
    fleet.write("ops/rules/check.yaml", rule("check", "core.st2.key_value_pair.create", test))?;
    fleet.write("ops/rules/alert.yaml", rule("alert", "core.st2.execution.failed", alert))?;
    for (name, input) in
        [("reads", json!({"name": "web1"})), ("insists", json!({"name": "web1", "must_succeed": true}))]
    {
        let steps = json!([{"name": "test", "action": "core.test_host", "input": input}]);
        fleet.steps(name, json!({"steps": steps, "output": {"works": "{{ steps.test.result.result.succeeded }}"}}))?;
    }
    fleet.st2("pack install ./ops")?;

    fleet.refusal("host test web1");
    let read = fleet.admin.finished(&fleet.admin.run("ops.reads", json!({})).await?, TEST_TIMEOUT).await;
    assert_eq!(read["result"]["output"], json!({"works": false}));
    fleet.st2("key set go 1")?;
    let alerts = || async {
        Some(fleet.admin.get("/v1/executions?action=core.echo").await.ok()?).filter(|all| all[0].is_object())
    };
    let alerts = eventually("an alert runs", TEST_TIMEOUT, alerts).await;
    let of_rule = fleet.admin.get("/v1/executions?action=core.test_host").await?[0].take();
    assert_eq!(of_rule["rule"]["ref"], "ops.check");
    assert_eq!(alerts[0]["parameters"]["message"], of_rule["id"]);
    assert!(alerts[1].is_null(), "{alerts}");

    let insisted = fleet.admin.finished(&fleet.admin.run("ops.insists", json!({})).await?, TEST_TIMEOUT).await;
    assert_eq!(insisted["status"], "failed");
    Ok(())
}
