//! The hosts of a list of steps: in its templates, before its approvals, and in its record.

use anyhow::Result;
use e2e::repo::manifest;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{Site, assert_has};

fn hosts_parameter() -> Value {
    json!({"hosts": {"type": "string", "format": "host", "default": "group:{{ 'web' }}"}})
}

#[tokio::test(flavor = "multi_thread")]
async fn text_of_hosts_is_a_list_and_history_has_the_reached_ones() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let show = json!({"name": "show", "for_each": "{{ hosts }}", "env": {"H": "{{ item }}"}, "run": "echo $H"});
    let count = json!({"name": "count", "env": {"N": "{{ hosts | length }}"}, "run": "test $N = 3"});
    let output = json!({"items": "{{ steps.show.results | map(attribute='stdout') | join(' ') }}"});
    let steps = json!([show, {"name": "nested", "steps": [count]}]);
    fleet.steps("local", json!({"parameters": hosts_parameter(), "steps": steps, "output": output}))?;
    let check = json!({"name": "check", "host": "{{ item }}", "run": "test $(cat ~/name) = 1"});
    let steps = json!([{"name": "each", "for_each": "{{ hosts }}", "steps": [check]}]);
    fleet.steps("roll", json!({"parameters": hosts_parameter(), "steps": steps}))?;
    fleet.st2("pack install ./ops")?;

    for (hosts, items) in [("group:web", "host:web1 host:web2 host:web3"), ("ana@a:22, b\nc", "ana@a:22 b c")] {
        let id = fleet.admin.run("ops.local", json!({"hosts": hosts})).await?;
        let ended = fleet.admin.finished(&id, TEST_TIMEOUT).await;
        assert_eq!(ended["status"], "succeeded", "{ended}");
        assert_eq!(ended["result"]["output"]["items"], items);
        assert_eq!(ended["hosts"], Value::Null);
    }
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["hosts"], json!(["web1", "web2"]));
    assert_eq!(fleet.admin.get("/v1/executions?host=web3").await?, json!([]));

    let refusal = fleet.outcome(&fleet.admin, "ops.roll", json!({"hosts": "group:a b".repeat(10_000)})).await?;
    assert!(refusal.as_str().is_some_and(|text| text.contains("isn't a selector") && text.len() < 300), "{refusal}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_group_is_refused_before_an_approval_on_a_node_without_hosts() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    let files = [("given", hosts_parameter(), "{{ hosts }}"), ("constant", json!({}), "group:web")];
    for (name, parameters, list) in files {
        let each = json!({"name": "each", "for_each": list, "host": "{{ item }}", "run": "date"});
        let steps = json!([{"name": "ask", "approve": {"title": "Go on?"}}, each]);
        site.write(
            &format!("ops/actions/{name}.yaml"),
            json!({"name": name, "parameters": parameters, "steps": steps}),
        )?;
    }
    site.st2("pack install ./ops")?;
    for (action, given) in
        [("ops.given", json!({"hosts": "group:web"})), ("ops.given", json!({})), ("ops.constant", json!({}))]
    {
        assert_has(site.outcome(&site.admin, action, given).await?, "No host is in group");
    }
    assert_eq!(site.admin.get("/v1/executions?action=core.approve").await?, json!([]));
    Ok(())
}
