//! The results of loops in later steps, and approvals of runs that use no hosts.

use anyhow::{Context, Result};
use e2e::repo::manifest;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

/// Returns a loop that runs a script on the host of each of `probe`'s results, directly or in a nested list.
fn on_probed(fleet: &Fleet, is_nested: bool) -> Value {
    let mut step = json!({"name": "mark", "host": "{{ steps.probe.results[item].item }}", "run": fleet.mark()});
    if is_nested {
        step = json!({"name": "each", "steps": [step]});
    }
    step["for_each"] = "{{ range(steps.probe.results | length) | list }}".into();
    step
}

#[tokio::test(flavor = "multi_thread")]
async fn host_in_the_results_needs_the_right_of_whoever_chose_it() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let grants = json!([{"resource_uid": "host:web1", "permission_types": ["host_use"]}]);
    fleet
        .apply(json!({"roles": [{"name": "one", "permission_grants": grants}], "assignments": {"ana": ["one"]}}), "")?;
    let probe = |list: Value| json!({"name": "probe", "for_each": list, "action": "core.noop"});
    for (name, is_nested) in [("flat", false), ("nested", true)] {
        let steps = [probe(json!(["{{ x }}"])), on_probed(&fleet, is_nested)];
        fleet.steps(name, json!({"parameters": {"x": {"type": "string"}}, "steps": steps}))?;
    }
    fleet.steps("group", json!({"steps": [probe(json!("group:web")), on_probed(&fleet, true)]}))?;
    fleet.st2("pack install ./ops")?;
    for action in ["ops.flat", "ops.nested"] {
        fleet.share(action).await?;
        assert_has(fleet.outcome(&fleet.ana, action, json!({"x": "host:web2"})).await?, "host_use");
        let outcome = fleet.outcome(&fleet.ana, action, json!({"x": "host:web1"})).await?;
        assert_eq!(fleet.reached(), "1", "{action}: {outcome}");
    }
    fleet.share("ops.group").await?;
    let outcome = fleet.outcome(&fleet.ana, "ops.group", json!({})).await?;
    assert_eq!(fleet.reached(), "123", "{outcome}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_in_the_item_of_a_result_stays_masked() -> Result<()> {
    const SECRETS: [&str; 2] = ["hunter2-of-a-parameter", "hunter2-of-the-datastore"];
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let items = json!([{"word": "{{ word }}"}, {"word": "{{ st2kv('system.word', decrypt=true) }}"}]);
    let script = format!("echo \"$V\" | tee -a {}", fleet.path("seen"));
    let show = json!({"name": "show", "env": {"V": "{{ steps.probe.results[item].item.word }}"}, "run": script});
    let steps = [
        json!({"name": "probe", "for_each": items, "action": "core.noop"}),
        json!({"name": "each", "for_each": [0, 1], "steps": [show]}),
    ];
    let parameters = json!({"word": {"type": "string", "secret": true}});
    let output = json!({"results": "{{ steps.probe.results }}"});
    fleet.steps("words", json!({"parameters": parameters, "steps": steps, "output": output}))?;
    fleet.st2("pack install ./ops")?;
    fleet.st2(&format!("key set word {} --encrypt", SECRETS[1]))?;
    let id = fleet.admin.run("ops.words", json!({"word": SECRETS[0]})).await?;
    let run = fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(run["result"]["output"]["results"][1]["item"], json!({"word": "********"}), "{run}");
    assert_eq!(std::fs::read_to_string(fleet.path("seen"))?, SECRETS.join("\n") + "\n");
    let all = fleet.admin.get("/v1/executions").await?;
    for execution in all.as_array().context("no list")? {
        let id = execution["id"].as_str().context("no id")?;
        for part in ["", "/output", "/children"] {
            let shown = fleet.admin.text(&format!("/v1/executions/{id}{part}")).await?;
            assert!(!shown.contains("hunter2"), "{shown}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn run_that_had_no_hosts_asks_before_it_uses_one() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let install_child = |step: Value| {
        fleet.write("lib/pack.yaml", manifest("lib", "1.0.0", "edition: 2\n"))?;
        fleet.write("lib/actions/child.yaml", format!("{:#}", json!({"name": "child", "steps": [step]})))?;
        fleet.st2("pack install ./lib")
    };
    install_child(json!({"name": "idle", "run": "true"}))?;
    let steps = json!([{"name": "ask", "approve": {"title": "Go?"}}, {"name": "work", "action": "lib.child"}]);
    fleet.steps("outer", json!({"steps": steps}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.admin.run("ops.outer", json!({})).await?;
    fleet.question().await?;
    let input = json!({"hosts": "group:web", "cmd": fleet.mark()});
    install_child(json!({"name": "mark", "action": "core.remote", "input": input}))?;
    fleet.approve().await?;
    assert_has(fleet.approve().await?, "The revision of pack");
    assert_has(fleet.question().await?.1, "The workflow now uses host");
    assert_eq!(fleet.reached(), "");
    fleet.approve().await?;
    fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(fleet.reached(), "123");
    Ok(())
}
