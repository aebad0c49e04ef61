//! Rights on hosts.

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed, one_task};

#[tokio::test(flavor = "multi_thread")]
async fn whoever_chooses_a_host_needs_the_right() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let (cmd, text) = (fixed(fleet.mark()), json!({"type": "string"}));
    fleet.action("fixed", "remote-shell-cmd", "", json!({"cmd": cmd, "hosts": fixed("group:web")}))?;
    fleet.action("indirect", "remote-shell-cmd", "", json!({"cmd": cmd, "hosts": fixed("{{ x }}"), "x": text}))?;
    fleet.workflow("unmarked", one_task("core.remote", json!({"hosts": "<% ctx(x) %>", "cmd": fleet.mark()})))?;
    let steps = json!([{"name": "each", "for_each": "{{ x }}", "steps": [{"name": "mark", "host": "{{ item }}", "run": fleet.mark()}]}]);
    fleet.steps("marked", json!({"parameters": {"x": {"type": "string", "format": "host"}}, "steps": steps}))?;
    fleet.steps("nested", json!({"parameters": {"x": text}, "steps": steps}))?;
    fleet.st2("pack install ./ops")?;
    for (action, expected) in [
        ("core.remote", json!(["hosts"])),
        ("core.playbook", json!(["hosts"])),
        ("linux.wait_for_ssh", json!(["hostname"])),
        ("linux.traceroute", json!(["hosts"])),
        ("ops.marked", json!(["x"])),
        ("ops.nested", json!([])),
    ] {
        let view = fleet.admin.get(&format!("/v1/actions/views/parameters/{action}")).await?;
        assert_eq!(view["host_parameters"], expected, "{action}");
    }
    let role = json!({"name": "one", "permission_grants": [{"resource_uid": "host_group:own", "permission_types": ["host_use"]}]});
    fleet.apply(json!({"roles": [role], "assignments": {"ana": ["one"]}}), "")?;
    assert_has(fleet.st2("host set web1 --groups web,own")?, "role one gains host_use through group:own");

    fleet.share("ops.fixed").await?;
    fleet.outcome(&fleet.ana, "ops.fixed", json!({})).await?;
    assert_eq!(fleet.reached(), "123");
    for action in ["ops.indirect", "ops.unmarked", "ops.marked", "ops.nested"] {
        fleet.share(action).await?;
        assert_has(fleet.outcome(&fleet.ana, action, json!({"x": "host:web2"})).await?, "host_use");
        let outcome = fleet.outcome(&fleet.ana, action, json!({"x": "group:own"})).await?;
        assert_eq!(fleet.reached(), "1", "{action}: {outcome}");
    }
    let choices = fleet.ana.get("/v1/host_choices").await?;
    assert_eq!(
        Vec::from_iter(choices.as_array().unwrap().iter().map(|choice| &choice["selector"])),
        ["group:own", "host:web1"]
    );
    assert_eq!(fleet.ana.get("/v1/hosts").await?.as_array().unwrap().len(), 1);
    for (method, path) in [
        (Method::PUT, "web1"),
        (Method::POST, "web1/trust"),
        (Method::PUT, "web1/maintenance"),
        (Method::POST, "web2/test"),
    ] {
        assert_eq!(fleet.ana.call(method, &format!("/v1/hosts/{path}"), Some(&json!({}))).await?.status, 403, "{path}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_has_hosts_for_its_actions_but_not_for_its_members() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let team =
        json!({"name": "ops", "packs": ["ops"], "hosts": ["host:web1"], "uses": ["core.remote"], "operators": ["ana"]});
    fleet.apply(json!({"teams": [team]}), "")?;
    fleet.action("mark", "remote-shell-cmd", "", json!({"cmd": fixed(fleet.mark()), "hosts": {"required": true}}))?;
    fleet.st2("pack install ./ops")?;
    for (hosts, expected) in [
        ("host:web1", "succeeded"),
        ("group:web", "can't use host"),
        ("host:web1,box", "ssh.teams"),
        ("web1", "Did you mean host:web1?"),
    ] {
        assert_has(fleet.outcome(&fleet.ana, "ops.mark", json!({"hosts": hosts})).await?, expected);
    }
    assert_has(fleet.remote(&fleet.ana, "host:web1").await?, "host_use");
    assert_eq!(fleet.reached(), "1");
    assert_eq!(fleet.ana.get("/v1/host_choices?action=ops.mark").await?[0]["selector"], "host:web1");
    for line in ["host test web1", "host maintenance web1 --reason disk"] {
        fleet.output(fleet.ana.st2(fleet.dir.path()), line)?;
    }
    assert_has(fleet.st2("host get web1")?, "actions of team ops (ana)");

    let as_ana = |line| fleet.output(fleet.ana.st2(fleet.dir.path()), line);
    as_ana("host maintenance web1 --end")?;
    fleet.st2("host maintenance web1 --reason audit")?;
    for line in ["host maintenance web1 --end", "host maintenance web1 --reason mine --for 1s"] {
        assert_has(as_ana(line).unwrap_err(), "Only an administrator can end or change it.");
    }
    let host = fleet.ana.get("/v1/hosts/web1").await?;
    assert_eq!((&host["maintenance"]["reason"], &host["can_maintain"]), (&json!("audit"), &json!(false)));
    fleet.st2("host maintenance web1 --end")?;
    as_ana("host maintenance web1 --reason disk")?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn token_of_the_nodes_host_may_use_every_host_but_a_user_of_its_name_may_not() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let step = json!({"name": "mark", "for_each": "{{ hosts }}", "host": "{{ item }}", "run": fleet.mark()});
    fleet.steps("roll", json!({"parameters": {"hosts": {"type": "array", "format": "host"}}, "steps": [step]}))?;
    fleet.st2("pack install ./ops")?;
    let variables = fleet.squall("env --data-dir data")?;
    let token = variables.lines().find_map(|line| line.split_once("ST2_AUTH_TOKEN=")).context("a token")?.1;
    let mut local = fleet.admin.clone();
    local.token = token.trim_matches(['\'', '"', ';']).to_owned();

    fleet.remote(&local, "group:web").await?;
    assert_eq!(fleet.reached(), "123");
    let mut id = local.run("ops.roll", json!({"hosts": ["host:web1", "host:web3"]})).await?;
    for _ in ["run", "re-run"] {
        let ended = local.finished(&id, TEST_TIMEOUT).await;
        assert_eq!((ended["status"].as_str(), &*fleet.reached()), (Some("succeeded"), "13"), "{ended}");
        if ended["context"]["re-run"].is_null() {
            let again = local.post(&format!("/v1/executions/{id}/re_run"), &json!({})).await?;
            id = again["id"].as_str().context("an id")?.to_owned();
        }
    }

    fleet.node.set_users(&["st2admin", "operator"])?;
    fleet.admin.post("/v1/rbac/shares/ops.roll", &json!({"user": "operator"})).await?;
    let person = e2e::Api::login(&fleet.node.base, "operator", fleet.node.password()).await?;
    assert_has(fleet.outcome(&person, "ops.roll", json!({"hosts": ["host:web1"]})).await?, "host_use");
    assert_eq!(fleet.reached(), "");
    Ok(())
}
