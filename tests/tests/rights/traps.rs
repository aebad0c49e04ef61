//! Warnings of definitions that are valid, but don't do what they seem to.

use anyhow::Result;
use e2e::repo::manifest;
use serde_json::json;

use super::{Site, assert_has};

#[tokio::test(flavor = "multi_thread")]
async fn validation_warns_until_the_definitions_are_corrected() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    site.write("ops/routes/oncall.yaml", json!({"name": "oncall", "chat": {"channel": "ops"}}))?;
    let window = |name: &str, action: &str, day: &str| {
        let parameters =
            json!({"timezone": "Europe/Berlin", "allow": [{"days": [day], "from": "22:00", "to": "23:00"}]});
        site.write(
            &format!("ops/policies/{name}.yaml"),
            json!({"name": name, "resource_ref": action, "policy_type": "action.window", "parameters": parameters}),
        )
    };
    window("all", "ops.*", "sat")?;
    window("own", "ops.patch", "sun")?;
    let mut flow = json!({"on_failure": ["undo"], "tasks": {
        "ask": {"action": "core.ask"},
        "approve": {"action": "core.approve", "input": {"title": "a", "route": "ops.oncall"}, "next": [{"publish": "old=1", "do": "each"}]},
        "each": {"action": "core.noop", "with": {"items": "<% ctx(x) %>", "concurrency": 2}},
        "undo": {"action": "core.echo", "input": {"message": "<% ctx(old) %>"}},
    }});
    let warnings =
        ["never open together", "only a label", "has published \"old\"", "max_failures: 0", "purge_inquiries"];
    site.workflow("patch", flow.clone())?;
    let report = site.squall("pack validate ops")?;
    warnings.iter().for_each(|text| assert_has(&report, text));

    window("own", "ops.patch", "sat")?;
    flow["vars"] = json!([{"old": 0}]);
    flow["tasks"]["ask"]["input"] = json!({"ttl": 0});
    flow["tasks"]["approve"]["input"]["route"] = "oncall".into();
    flow["tasks"]["each"]["with"]["max_failures"] = 0.into();
    site.workflow("patch", flow)?;
    let report = site.squall("pack validate ops")?;
    assert!(!warnings.iter().any(|text| report.contains(text)), "{report}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn removal_of_a_team_warns_of_its_own_keys() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("db.yaml", json!({"name": "db"}))?;
    site.st2("team set db.yaml")?;
    site.st2("key set --scope user --user team:db cursor 7")?;
    let list = "key list --scope user --user team:db";
    assert_has(site.st2("team delete db")?, list);
    assert_has(site.st2(list)?, "cursor");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_share_warns_of_the_hosts_of_steps() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    let step = json!({"name": "each", "for_each": "{{ on }}", "steps": [{"name": "one", "host": "{{ item }}", "run": "true"}]});
    site.write(
        "ops/actions/roll.yaml",
        json!({"name": "roll", "parameters": {"on": {"type": "array"}}, "steps": [step]}),
    )?;
    site.st2("pack install ./ops")?;
    assert_has(site.st2("action share ops.roll ana")?, "choose any host");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_of_a_run_names_its_inquiry() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.workflow("flow", super::one_task("core.approve", json!({"title": "Go?"})))?;
    site.st2("pack install ./ops")?;
    let id = site.admin.run("ops.flow", json!({})).await?;
    let path = format!("/v1/executions/{id}/wait");
    let find_inquiry = || async { Some(site.admin.get(&path).await.ok()?["inquiry"].as_str()?.to_owned()) };
    let inquiry = e2e::eventually("the workflow asks", test_support::TEST_TIMEOUT, find_inquiry).await;
    for command in ["approve", "reject", "respond"] {
        let refusal = site.st2(&format!("inquiry {command} {id}")).unwrap_err();
        assert_has(refusal, &format!("waits for the inquiry {inquiry}"));
    }
    Ok(())
}
