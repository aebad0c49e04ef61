//! Approvals, maintenance and locks.

use anyhow::Result;
use e2e::eventually;
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::{assert_has, fixed};

#[tokio::test(flavor = "multi_thread")]
async fn an_approval_covers_the_resolved_list() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.action(
        "mark",
        "remote-shell-cmd",
        "",
        json!({"cmd": fixed(fleet.mark()), "hosts": fixed("{{ st2kv.system.targets }}")}),
    )?;
    fleet.policy("mark", "action.approval")?;
    for line in ["pack install ./ops", "key set targets group:web", "host set web3 --groups spare"] {
        fleet.st2(line)?;
    }
    let id = fleet.admin.run("ops.mark", json!({})).await?;
    for line in [
        "host set web3 --groups web",
        "key set targets host:web3",
        "host set web1 --address localhost",
        "host maintenance web2 --reason disk",
    ] {
        fleet.st2(line)?;
    }
    assert_has(fleet.approve().await?, "Hosts (2): web1, web2");
    assert_has(fleet.approve().await?, "@localhost:");
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["skipped_hosts"], json!(["web2"]));
    assert_eq!(fleet.reached(), "1");

    for (before, change, expected) in [
        ("box", "key set targets host:web3", "wasn't among the hosts"),
        ("host:web3", "host delete web3", "Not started. Host"),
    ] {
        fleet.st2(&format!("key set targets {before}"))?;
        let id = fleet.admin.run("ops.mark", json!({})).await?;
        fleet.st2(change)?;
        fleet.approve().await?;
        assert_has(&fleet.admin.finished(&id, TEST_TIMEOUT).await["result"], expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn steps_keep_their_hosts_and_clean_up_where_they_ran() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let each = |name: &str| json!({"name": name, "for_each": "group:web", "host": "{{ item }}", "run": fleet.mark()});
    let ask = |name: &str| json!({"name": name, "approve": {"title": name}});
    fleet.steps("roll", json!({"steps": [ask("first"), each("change"), ask("second")], "finally": [each("undo")]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.st2("host set web3 --groups spare")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.question().await?;
    fleet.st2("host set web3 --groups web")?;
    fleet.st2("host maintenance web2 --reason disk")?;
    fleet.approve().await?;
    fleet.question().await?;
    for line in ["host maintenance web2 --end", "host maintenance web1 --reason disk", "host set web1 --port 1"] {
        fleet.st2(line)?;
    }
    fleet.approve().await?;
    let done = fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_eq!((&done["status"], &done["skipped_hosts"]), (&json!("succeeded"), &json!(["web2"])), "{done}");
    assert_eq!(fleet.reached(), "11");
    assert_has(fleet.st2(&format!("execution get {id}"))?, "are skipped: web2");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_in_maintenance_is_skipped_or_refused() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.st2("host maintenance web2 --reason disk --for 2h")?;
    assert_has(fleet.st2("run core.remote hosts=group:web cmd=true")?, "are skipped: web2");
    for hosts in [
        "host:web2",
        "group:web,host:web2",
        "ana@WEB2",
        &format!("127.0.0.1:{}", fleet.servers[1].port),
        "group:web,-host:web1,-host:web3",
    ] {
        assert_has(fleet.remote(&fleet.admin, hosts).await?, "(st2admin: disk)");
    }
    assert_eq!(fleet.servers[1].logins(), 0);
    fleet.st2("run core.remote hosts=box cmd=true")?;
    fleet.st2("run core.remote hosts=host:web2 cmd=true --override-window repair")?;
    fleet.st2("host maintenance web2 --reason disk --for 1s")?;
    eventually("the maintenance ends", TEST_TIMEOUT, || async {
        fleet.st2("run core.remote hosts=host:web2 cmd=true").ok()
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_of_a_host_take_turns() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.action("mark", "remote-shell-cmd", "", json!({"cmd": fixed(fleet.mark())}))?;
    let mark = |name: &str, hosts: &str| json!({"name": name, "action": "ops.mark", "input": {"hosts": hosts}});
    let steps =
        json!([{"name": "ask", "approve": {"title": "Go?"}}, mark("own", "{{ hosts }}"), mark("other", "host:web3")]);
    fleet.steps("roll", json!({"parameters": {"hosts": {"type": "array", "format": "host"}}, "steps": steps}))?;
    fleet.action("local", "local-shell-cmd", "", json!({"cmd": fixed("true")}))?;
    for action in ["mark", "roll", "local"] {
        fleet.policy(action, "action.concurrency.host")?;
    }
    assert_has(fleet.squall("pack validate ops")?, "locks nothing, because no parameter of \"ops.local\"");
    fleet.st2("pack install ./ops")?;
    let holder = fleet.admin.run("ops.roll", json!({"hosts": ["group:web", "-host:web3"]})).await?;
    fleet.question().await?;
    let mut waiters = Vec::new();
    for hosts in ["host:web3,host:web2".to_owned(), format!("127.0.0.1:{}", fleet.servers[1].port)] {
        let id = fleet.admin.run("ops.mark", json!({"hosts": hosts})).await?;
        let reason = || async {
            Some(fleet.admin.get(&format!("/v1/executions/{id}/wait")).await.ok()?["message"].as_str()?.to_owned())
        };
        assert_has(
            eventually("it waits", TEST_TIMEOUT, reason).await,
            &format!("host web2, which execution {holder} (ops.roll)"),
        );
        waiters.push(id);
    }
    fleet.remote(&fleet.admin, "host:web1").await?;
    fleet.outcome(&fleet.admin, "ops.mark", json!({"hosts": "host:web3"})).await?;
    assert_eq!(fleet.reached(), "13");
    fleet.approve().await?;
    assert_has(fleet.admin.finished(&holder, TEST_TIMEOUT).await, "This task would lock host web3");
    for id in waiters {
        fleet.admin.finished(&id, TEST_TIMEOUT).await;
    }
    assert_eq!(fleet.reached(), "1223");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rerun_of_failed_hosts_warns_of_the_rollback() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let change = json!({"name": "change", "for_each": "group:web", "host": "{{ item }}", "run": "false"});
    fleet.steps("roll", json!({"steps": [change], "on_failure": [{"name": "undo", "run": "true"}]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_has(fleet.st2(&format!("execution re-run {id} --failed-only --dry-run"))?, "has already run (undo)");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rollback_of_a_rerun_uses_the_corrected_address() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let hosts = ["host:web1", "host:web2"];
    let change = json!({"name": "change", "for_each": hosts, "host": "{{ item }}", "run": "true"});
    let steps = json!([change, {"name": "check", "run": "false"}]);
    let undo = json!({"name": "undo", "for_each": hosts, "host": "{{ item }}", "run": fleet.mark()});
    fleet.steps("roll", json!({"steps": steps, "on_failure": [undo]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.st2("host set web2 --port 1")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    let first = fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(fleet.reached(), "1", "{first}");
    fleet.st2(&format!("host set web2 --port {}", fleet.servers[1].port))?;
    // The re-run doesn't act on this host, so its rollback returns to the first address.
    fleet.st2("host set web1 --port 1")?;
    let body = json!({"failed_only": true, "after_rollback": "keep"});
    let again = fleet.admin.post(&format!("/v1/executions/{id}/re_run"), &body).await?;
    let second = fleet.admin.finished(again["id"].as_str().unwrap(), TEST_TIMEOUT).await;
    assert_eq!(fleet.reached(), "12", "{second}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_shows_its_approvers_the_hosts() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let parameters = json!({"hosts": {"type": "string", "format": "host", "default": "group:web,-host:web3,box"}});
    fleet.steps("roll", json!({"parameters": parameters, "steps": [{"name": "ask", "approve": {"title": "Go?"}}]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.admin.run("ops.roll", json!({})).await?;
    let (id, _) = fleet.question().await?;
    assert_has(fleet.st2(&format!("inquiry get {id}"))?, "Hosts (3): the address \"box\", web1, web2");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_shows_its_approvers_plain_addresses_that_are_not_secret() -> Result<()> {
    let Some(site) = crate::rights::Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/pack.yaml", e2e::repo::manifest("ops", "1.0.0", "edition: 2\n"))?;
    let parameters = json!({
        "hosts": {"type": "array", "format": "host"},
        "gate": {"type": "string", "format": "host", "default": "{{ 'gate' ~ 1 }}"},
        "vault": {"type": "string", "format": "host", "secret": true},
    });
    let steps = json!([{"name": "ask", "approve": {"title": "Go?"}}]);
    site.write("ops/actions/roll.yaml", json!({"name": "roll", "parameters": parameters, "steps": steps}))?;
    site.st2("pack install ./ops")?;
    site.admin.run("ops.roll", json!({"hosts": ["db1", "192.0.2.7"], "vault": "hidden"})).await?;
    let first = || async { Some(site.admin.get("/v1/inquiries").await.ok()?.get(0)?["id"].as_str()?.to_owned()) };
    let id = eventually("an approval is open", TEST_TIMEOUT, first).await;
    let expected = r#"Hosts (3): the address "192.0.2.7", the address "db1", the address "gate1""#;
    assert_has(site.st2(&format!("inquiry get {id}"))?, expected);
    Ok(())
}
