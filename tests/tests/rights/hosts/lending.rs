//! The hosts that an action's author lends to its callers, and no others.

use std::process::Command;

use anyhow::{Context, Result};
use e2e::repo::manifest;
use e2e::{Api, binary};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed};

fn on_each(fleet: &Fleet, name: &str, list: &str) -> Value {
    json!({"name": name, "for_each": list, "host": "{{ item }}", "run": fleet.mark()})
}

#[tokio::test(flavor = "multi_thread")]
async fn share_reaches_any_part_of_its_default_hosts_and_nothing_else() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let default = "group:web,-host:web3";
    let hosts = json!({"type": "string", "format": "host", "default": default});
    let text = json!({"type": "string"});
    let each = on_each(&fleet, "each", "{{ hosts }}");
    fleet.steps("roll", json!({"parameters": {"hosts": hosts}, "steps": [each]}))?;
    fleet.action("one", "remote-shell-cmd", "", json!({"cmd": fixed(fleet.mark()), "hosts": {"default": default}}))?;
    fleet
        .steps("two", json!({"parameters": {"hosts": hosts, "x": text}, "steps": [on_each(&fleet, "x", "{{ x }}")]}))?;
    let call = json!({"name": "call", "action": "ops.one", "input": {"hosts": "{{ x }}"}});
    fleet.steps("outer", json!({"parameters": {"x": text}, "steps": [call]}))?;
    fleet.st2("pack install ./ops")?;
    for action in ["ops.roll", "ops.one", "ops.two", "ops.outer"] {
        fleet.share(action).await?;
    }
    for action in ["ops.roll", "ops.one"] {
        for (list, reached) in [
            ("group:web,-host:web3,-host:web1", "2"),
            ("host:web1", "1"),
            ("group:web", ""),
            ("group:web,-host:web1", ""),
            ("host:web1,host:web3", ""),
            ("host:web1,host:web3,-host:web3", ""),
            ("host:web1,box", ""),
        ] {
            let outcome = fleet.outcome(&fleet.ana, action, json!({"hosts": list})).await?;
            assert_eq!(fleet.reached(), reached, "{action} on {list}: {outcome}");
            assert_eq!(outcome.to_string().contains("host_use"), reached.is_empty(), "{action} on {list}: {outcome}");
        }
    }
    // Neither another parameter nor a workflow around the action gets the default's hosts.
    assert_has(
        fleet.outcome(&fleet.ana, "ops.two", json!({"hosts": "host:web1", "x": "host:web1"})).await?,
        "host_use",
    );
    assert_has(fleet.outcome(&fleet.ana, "ops.outer", json!({"x": "host:web1"})).await?, "host_use");
    assert_eq!(fleet.reached(), "");

    for (action, offered) in [("ops.roll", json!(["host:web1", "host:web2"])), ("ops.outer", json!([]))] {
        let choices = fleet.ana.get(&format!("/v1/host_choices?action={action}")).await?;
        let selectors = choices.as_array().context("choices")?.iter().map(|choice| choice["selector"].clone());
        assert_eq!(Value::from_iter(selectors), offered);
    }

    let id = fleet.ana.run("ops.roll", json!({"hosts": "host:web2"})).await?;
    fleet.admin.finished(&id, TEST_TIMEOUT).await;
    let rerun = format!("/v1/executions/{id}/re_run");
    let again = fleet.ana.post(&rerun, &json!({})).await?;
    fleet.admin.finished(again["id"].as_str().context("id")?, TEST_TIMEOUT).await;
    assert_eq!(fleet.reached(), "22");
    fleet.st2("host set web2 --groups other")?;
    assert_eq!(fleet.ana.call(Method::POST, &rerun, Some(&json!({}))).await?.status, 403);

    // A parameter of the type `string` also takes plain addresses.
    let idle = json!({"name": "idle", "for_each": "{{ hosts }}", "env": {"HOST": "{{ item }}"}, "run": "echo $HOST"});
    let output = json!({"last": "{{ steps.idle.results[1].stdout }}"});
    fleet.steps("plain", json!({"parameters": {"hosts": hosts}, "steps": [idle], "output": output}))?;
    fleet.st2("pack install ./ops")?;
    assert_eq!(fleet.outcome(&fleet.admin, "ops.plain", json!({"hosts": "a,b"})).await?["output"]["last"], "b");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn teams_workflow_reaches_the_fixed_hosts_of_a_used_action_and_no_others() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let team = |uses: &[&str]| json!({"teams": [{"name": "web", "packs": ["web"], "hosts": ["host:web1"], "uses": uses, "operators": ["ana"]}]});
    fleet.apply(team(&["ops.*"]), "")?;
    let cmd = fixed(fleet.mark());
    let text = json!({"x": {"type": "string"}});
    fleet.action("fixed", "remote-shell-cmd", "", json!({"cmd": cmd, "hosts": fixed("host:web2")}))?;
    fleet.action("open", "remote-shell-cmd", "", json!({"cmd": cmd, "hosts": {"default": "host:web1,host:web2"}}))?;
    let indirect = json!({"cmd": cmd, "hosts": fixed("{{ x }}"), "x": text["x"]});
    fleet.action("indirect", "remote-shell-cmd", "", indirect)?;
    fleet.steps("coded", json!({"steps": [on_each(&fleet, "each", "host:web2")]}))?;
    let hosts = json!({"hosts": {"type": "string", "format": "host", "default": "host:web1,host:web2"}});
    fleet.steps("roll", json!({"parameters": hosts, "steps": [on_each(&fleet, "each", "{{ hosts }}")]}))?;
    fleet.steps("given", json!({"parameters": text, "steps": [on_each(&fleet, "each", "{{ x | lower }}")]}))?;
    let inner = json!({"name": "inner", "action": "ops.given", "input": {"x": "{{ x }}"}});
    fleet.steps("nested", json!({"parameters": text, "steps": [inner]}))?;
    let schema = json!({"type": "object", "properties": {"host": {"type": "string"}}});
    let ask = json!({"name": "ask", "action": "core.ask", "input": {"schema": schema}});
    let answered = on_each(&fleet, "each", "{{ steps.ask.result.response.host }}");
    fleet.steps("asks", json!({"steps": [ask, answered]}))?;

    let cases = [
        ("ops.fixed", json!({}), "2"),
        ("ops.open", json!({"hosts": "host:web2"}), "2"),
        ("ops.open", json!({"hosts": "host:web3"}), ""),
        ("ops.indirect", json!({"x": "host:web2"}), ""),
        ("ops.coded", json!({}), "2"),
        ("ops.roll", json!({}), "12"),
        ("ops.roll", json!({"hosts": "host:web2"}), "2"),
        ("ops.roll", json!({"hosts": "host:web2,host:web3"}), ""),
        ("ops.given", json!({"x": "HOST:WEB1"}), "1"),
        ("ops.given", json!({"x": "HOST:WEB2"}), ""),
        ("ops.nested", json!({"x": "HOST:WEB2"}), ""),
        ("web.own", json!({}), ""),
        ("linux.wait_for_ssh", json!({"hostname": "host:web2"}), ""),
    ];
    fleet.write("web/pack.yaml", manifest("web", "1.0.0", "edition: 2\n"))?;
    let write = |name: &str, action: &str, input: &Value| {
        let file = json!({"name": name, "steps": [{"name": "call", "action": action, "input": input}]});
        fleet.write(&format!("web/actions/{name}.yaml"), format!("{file:#}"))
    };
    for (number, (action, input, _)) in cases.iter().enumerate() {
        write(&format!("case{number}"), action, input)?;
    }
    write("asks", "ops.asks", &json!({}))?;
    write("waits", "linux.wait_for_ssh", &json!({"hostname": "host:web1"}))?;
    let parameters = json!({"cmd": cmd, "hosts": fixed("host:web2")});
    fleet.write(
        "web/actions/own.yaml",
        json!({"name": "own", "runner_type": "remote-shell-cmd", "parameters": parameters}),
    )?;
    fleet.st2("pack install ./ops")?;
    fleet.st2("pack install ./web")?;

    for (number, (action, input, reached)) in cases.iter().enumerate() {
        let outcome = fleet.outcome(&fleet.ana, &format!("web.case{number}"), json!({})).await?;
        assert_eq!(fleet.reached(), *reached, "{action} with {input}: {outcome}");
        assert_eq!(outcome.to_string().contains("can't use host"), reached.is_empty(), "{action}: {outcome}");
    }
    let id = fleet.ana.run("web.asks", json!({})).await?;
    let (inquiry, _) = fleet.question().await?;
    let response = json!({"id": inquiry, "response": {"host": "host:web2"}});
    assert_eq!(fleet.ana.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?.status, 200);
    assert_has(&fleet.admin.finished(&id, TEST_TIMEOUT).await["result"], "host_use");
    assert_eq!(fleet.reached(), "");

    // Only the team's workflows get `linux.wait_for_ssh` without `uses`.
    assert_eq!(
        fleet.admin.finished(&fleet.ana.run("web.waits", json!({})).await?, TEST_TIMEOUT).await["status"],
        "succeeded"
    );
    assert_has(fleet.outcome(&fleet.ana, "linux.wait_for_ssh", json!({"hostname": "box"})).await?, "action_execute");
    fleet.apply(team(&[]), "")?;
    assert_has(fleet.outcome(&fleet.ana, "web.case0", json!({})).await?, "action_execute");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn login_test_knows_teams_and_the_operators_token() -> Result<()> {
    let Some(fleet) = Fleet::start(&[("SQUALL_SSH__TEAMS", "[listed]")]).await? else { return Ok(()) };
    let team = |name: &str, host: &str| json!({"name": name, "hosts": ["host:web1", host], "operators": ["ana"]});
    fleet.st2("host set keyless --address box")?;
    fleet.st2("host set spare --address box")?;
    fleet.apply(json!({"teams": [team("web", "host:keyless"), team("listed", "host:spare")]}), "")?;
    let as_ana = |line| fleet.output(fleet.ana.st2(fleet.dir.path()), line);
    let warned = as_ana("host test keyless")?;
    assert_has(&warned, "WARN  node key: The host has no stored key");
    assert_has(&warned, "The runs of team web can't use that key");
    for line in ["host test spare", "host test web1"] {
        let printed = as_ana(line)?;
        assert!(printed.contains("The login works.") && !printed.contains("no stored key"), "{printed}");
    }

    let variables = Command::new(binary("squall")).args(["env", "--data-dir"]).arg(&fleet.node.data_dir).output()?;
    let variables = String::from_utf8(variables.stdout)?;
    let token = variables.lines().find_map(|line| line.strip_prefix("export ST2_AUTH_TOKEN=")).context("a token")?;
    let mut operator = Api::login(&fleet.node.base, "ana", fleet.node.password()).await?;
    token.clone_into(&mut operator.token);
    assert_has(fleet.output(operator.st2(fleet.dir.path()), "host test web2")?, "The login works.");

    // A user who merely has that name gains nothing.
    fleet.node.set_users(&["st2admin", "ana", "operator"])?;
    let grant = json!({"resource_uid": "action:core:test_host", "permission_types": ["action_execute"]});
    let role = json!({"name": "tester", "permission_grants": [grant]});
    fleet.apply(json!({"roles": [role], "assignments": {"operator": ["tester"]}}), "")?;
    let namesake = Api::login(&fleet.node.base, "operator", fleet.node.password()).await?;
    assert_has(fleet.outcome(&namesake, "core.test_host", json!({"name": "web2"})).await?, "host_use");
    assert_eq!(namesake.call(Method::POST, "/v1/hosts/web2/test", Some(&json!({}))).await?.status, 403);
    Ok(())
}
