//! `linux.reboot` and `core.copy` follow the rights and locks of hosts, and outlive their node.

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::table::{lines, table};
use reqwest::Method;
use serde_json::json;
use test_support::TEST_TIMEOUT;
use test_support::fake_boot::FakeBoot;
use test_support::sshd::{Machine, Sshd, USER};

use super::Fleet;
use crate::rights::{assert_has, fixed};

impl Fleet {
    async fn until_output(&self, id: &str, expected: &str) {
        let has_it = || async {
            self.admin.text(&format!("/v1/executions/{id}/output")).await.ok().filter(|log| log.contains(expected))
        };
        eventually(expected, TEST_TIMEOUT, has_it).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reboot_survives_its_node_and_keeps_its_lock_after_a_cancellation() -> Result<()> {
    let boot = FakeBoot::default();
    let machine = Machine { mounts: &boot.mounts(), ..Machine::default() };
    let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
    let Some(sshd) = Sshd::on(machine, "127.0.0.1", "", Some(&sudoers)) else { return Ok(()) };
    let Some(mut fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    sshd.authorize(&fleet.servers[0].at("authorized"));
    fleet.st2(&format!("host set app --address 127.0.0.1 --port {} --user {USER} --key web", sshd.port))?;
    let step = json!({"name": "reboot", "for_each": "{{ hosts }}", "action": "linux.reboot", "input": {"hosts": "{{ item }}"}});
    let parameters = json!({"hosts": {"type": "array", "format": "host", "default": ["host:app"]}});
    fleet.steps("patch", json!({"parameters": parameters, "steps": [step]}))?;
    fleet.policy("patch", "action.concurrency.host")?;
    fleet.st2("pack install ./ops")?;

    let id = fleet.admin.run("ops.patch", json!({})).await?;
    boot.until_requested(1).await;
    fleet.kill_and_restart().await?;
    let logins = sshd.logins();
    eventually("the node asks again", TEST_TIMEOUT, || async { (sshd.logins() > logins + 1).then_some(()) }).await;
    fleet.site.node.kill();
    boot.boot("second");
    fleet.kill_and_restart().await?;
    let done = fleet.admin.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(done["status"], "succeeded", "{done:#}");
    assert_eq!(lines(&table(&fleet.admin, &id).await?), ["app succeeded +"]);
    assert_eq!(boot.requests(), ["0 first"]);

    let canceled = fleet.admin.run("ops.patch", json!({})).await?;
    boot.until_requested(2).await;
    fleet.st2(&format!("execution cancel {canceled} --force"))?;
    assert_eq!(fleet.admin.finished(&canceled, TEST_TIMEOUT).await["status"], "canceled");
    let is_locked = || fleet.st2("host get app").unwrap().contains("may still be running there");
    eventually("the lock outlasts the run", TEST_TIMEOUT, || async { is_locked().then_some(()) }).await;
    boot.boot("third");
    eventually("the lock ends with the reboot", TEST_TIMEOUT, || async { (!is_locked()).then_some(()) }).await;

    fleet.admin.call(Method::DELETE, "/v1/actions/linux.reboot", None).await?;
    fleet.admin.post("/v1/actions", &json!({"pack": "linux", "name": "reboot", "runner_type": "noop"})).await?;
    fleet.st2("pack register linux")?;
    assert_eq!(fleet.admin.get("/v1/actions/linux.reboot").await?["runner_type"], "noop");
    fleet.admin.call(Method::DELETE, "/v1/actions/linux.reboot", None).await?;
    fleet.st2("pack register linux")?;
    assert_eq!(fleet.admin.get("/v1/actions/linux.reboot").await?["runner_type"], "remote-reboot");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_follows_the_rights_to_all_its_hosts_and_survives_its_node() -> Result<()> {
    let Some(mut fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    // Each server starts its sessions in a directory of its own.
    for sshd in &fleet.servers {
        std::fs::write(
            sshd.at(".bashrc"),
            "cd; [ ! -e hold ] || { mv hold held; while [ -e held ]; do sleep 0.05; done; }",
        )?;
    }
    std::fs::write(fleet.servers[0].at("dump"), "rows")?;
    let has_copy =
        |fleet: &Fleet, at: usize| std::fs::read(fleet.servers[at].at("in/dump")).is_ok_and(|text| text == b"rows");
    let chosen = json!({"source_host": {}, "hosts": {}, "source": fixed("dump"), "destination": fixed("in/")});
    fleet.action("fetch", "remote-copy", "", chosen)?;
    let input = json!({"source_host": "{{ from }}", "source": "dump", "hosts": "host:web2", "destination": "in/"});
    let step = json!({"name": "copy", "action": "core.copy", "input": input});
    fleet.steps("backup", json!({"parameters": {"from": {"type": "string"}}, "steps": [step]}))?;
    fleet.st2("pack install ./ops")?;
    let view = fleet.admin.get("/v1/actions/views/parameters/core.copy").await?;
    assert_eq!(view["host_parameters"], json!(["hosts", "source_host"]));

    // web3 lacks the directory.
    std::fs::create_dir(fleet.servers[1].at("in"))?;
    let given = json!({"source_host": "host:web1", "source": "dump", "hosts": ["group:web", "-host:web1"], "destination": "in/"});
    let id = fleet.admin.run("core.copy", given).await?;
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["status"], "failed");
    assert_eq!(lines(&table(&fleet.admin, &id).await?), ["web3 failed x", "web2 succeeded +"]);
    assert!(has_copy(&fleet, 1));
    std::fs::remove_file(fleet.servers[1].at("in/dump"))?;
    std::fs::create_dir(fleet.servers[2].at("in"))?;
    std::fs::write(fleet.servers[2].at("hold"), "")?;
    let rerun = fleet.admin.post(&format!("/v1/executions/{id}/re_run"), &json!({"failed_only": true})).await?;
    let rerun = rerun["id"].as_str().context("id")?;
    eventually("web3 holds the copy", TEST_TIMEOUT, || async { fleet.servers[2].at("held").metadata().ok() }).await;
    fleet.kill_and_restart().await?;
    let done = fleet.admin.finished(rerun, TEST_TIMEOUT).await;
    assert_eq!((&done["status"], &done["result"]["web2"]["ran_in"]), (&json!("succeeded"), &json!(id)), "{done:#}");
    fleet.until_output(rerun, "Copied 4 bytes to ./in/dump.").await;
    std::fs::remove_file(fleet.servers[2].at("held"))?;
    assert!(has_copy(&fleet, 2) && !has_copy(&fleet, 1));

    fleet.site.ana = fleet.ana.at(&fleet.node.base);
    let grants =
        ["web2", "web3"].map(|name| json!({"resource_uid": format!("host:{name}"), "permission_types": ["host_use"]}));
    fleet
        .apply(json!({"roles": [{"name": "two", "permission_grants": grants}], "assignments": {"ana": ["two"]}}), "")?;
    fleet.share("ops.fetch").await?;
    fleet.share("ops.backup").await?;
    for (action, given) in [
        ("ops.fetch", json!({"source_host": "host:web1", "hosts": "host:web2"})),
        ("ops.fetch", json!({"source_host": "host:web2", "hosts": "host:web1"})),
        ("ops.backup", json!({"from": "host:web1"})),
    ] {
        assert_has(fleet.outcome(&fleet.ana, action, given).await?, "host_use");
    }
    assert!(!has_copy(&fleet, 1));
    std::fs::write(fleet.servers[2].at("dump"), "rows")?;
    let outcome = fleet.outcome(&fleet.ana, "ops.backup", json!({"from": "host:web3"})).await?;
    assert!(has_copy(&fleet, 1), "{outcome}");

    let from = |host: &str| json!({"source_host": host, "hosts": "host:web2"});
    assert_has(fleet.outcome(&fleet.admin, "ops.fetch", from("group:web")).await?, "exactly one host");
    fleet.st2("host maintenance web1 --reason disk")?;
    assert_has(fleet.outcome(&fleet.admin, "ops.fetch", from("host:web1")).await?, "maintenance");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn timeout_of_a_step_ends_a_reboot_or_a_copy_like_their_own() -> Result<()> {
    let boot = FakeBoot::default();
    let machine = Machine { mounts: &boot.mounts(), ..Machine::default() };
    let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
    let Some(sshd) = Sshd::on(machine, "127.0.0.1", "", Some(&sudoers)) else { return Ok(()) };
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    sshd.authorize(&fleet.servers[0].at("authorized"));
    fleet.st2(&format!("host set app --address 127.0.0.1 --port {} --user {USER} --key web", sshd.port))?;
    // After its first reboot, the host drops each connection. The copy's source never answers.
    let requests = boot.requests_file().display().to_string();
    std::fs::write(sshd.at(".bashrc"), format!("[ ! -e {requests} ] || {{ kill -9 $PPID; exit; }}"))?;
    std::fs::write(fleet.servers[0].at(".bashrc"), "cat >/dev/null")?;
    let copy = json!({"source_host": "host:web1", "source": "dump", "hosts": "host:web2", "destination": "dump"});
    let cases = [
        (
            "reboot",
            "linux.reboot",
            json!({"hosts": "host:app"}),
            "app",
            "didn't come back before the timeout of its step",
        ),
        ("copy", "core.copy", copy, "web2", "didn't finish before the timeout of its step"),
    ];
    for (name, action, input, ..) in &cases {
        // Otherwise the action gets the step's timeout, and either may pass first.
        let mut input = input.clone();
        input["timeout"] = 3600.into();
        fleet.steps(name, json!({"steps": [{"name": name, "action": action, "input": input, "timeout": "30s"}]}))?;
        fleet.policy(name, "action.concurrency.host")?;
    }
    fleet.st2("pack install ./ops")?;

    let mut runs = Vec::new();
    for (name, ..) in &cases {
        runs.push(fleet.admin.run(&format!("ops.{name}"), json!({})).await?);
    }
    for (id, (.., host, error)) in runs.iter().zip(cases) {
        assert_eq!(fleet.admin.finished(id, 4 * TEST_TIMEOUT).await["status"], "failed");
        let children = fleet.admin.get(&format!("/v1/executions/{id}/children")).await?;
        let step = fleet.admin.finished(children[0]["id"].as_str().context("a step")?, TEST_TIMEOUT).await;
        assert_eq!(step["status"], "timeout", "{step:#}");
        assert_has(&step["result"][host]["error"], error);
        assert!(step["result"][host]["may_still_run"].is_null(), "{step:#}");
        assert_has(fleet.admin.get(&format!("/v1/executions/{id}/table")).await?, error);
        assert_has(fleet.admin.get(&format!("/v1/executions/{id}/failure")).await?, error);
        assert!(!fleet.st2(&format!("host get {host}"))?.contains("may still be running there"));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sharing_warns_of_the_paths_of_a_copy() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.action("fetch", "remote-copy", "", json!({"source": {}, "destination": fixed("in/")}))?;
    let input =
        json!({"source_host": "host:web1", "source": "dump", "hosts": "host:web2", "destination": "/srv/{{ to }}"});
    let list = json!({"name": "list", "steps": [{"name": "copy", "action": "core.copy", "input": input}]});
    fleet.steps("put", json!({"parameters": {"to": {"type": "string"}}, "steps": [list]}))?;
    fleet.st2("pack install ./ops")?;

    let warnings = fleet.share("ops.fetch").await?;
    assert_has(&warnings, "source lets the users of this action read any file on the source host, as root if");
    assert!(!warnings.contains("write any file"), "{warnings}");
    let warnings = fleet.share("ops.put").await?;
    assert_has(&warnings, "to lets the users of this action write any file on the hosts, as root if");
    assert!(!warnings.contains("read any file"), "{warnings}");
    Ok(())
}
