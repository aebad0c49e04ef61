//! Manifests, Ansible inventories and playbooks.

use anyhow::Result;
use serde_json::json;

use super::Fleet;
use crate::rights::assert_has;

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_prunes_its_hosts_but_no_key() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let team = json!({"name": "db", "hosts": ["group:db"]});
    let mut manifest =
        json!({"teams": [team], "ssh_keys": ["db"], "hosts": {"db1": {"groups": ["db"], "key": "db"}, "db2": null}});
    assert_has(fleet.apply(manifest.clone(), "")?, "team db gains host_use through group:db");
    let key = fleet.st2("ssh-key get db")?;
    fleet.st2("host maintenance db1 --reason disk")?;
    assert_has(fleet.apply(manifest.clone(), "")?, "No changes.");
    (manifest["ssh_keys"], manifest["hosts"]) = (json!([]), json!({"db1": {"port": 2222}}));
    assert_has(fleet.apply(manifest, " --prune")?, "0 added, 1 changed, 1 removed");
    assert_eq!(fleet.st2("ssh-key get db")?, key);
    assert_eq!(fleet.admin.get("/v1/hosts/db1").await?["maintenance"]["reason"], "disk");
    assert_has(fleet.st2("host list --group web")?, "web3");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn ansible_supplies_hosts_and_runs_on_them() -> Result<()> {
    let Some(path) = e2e::ansible::Ansible::Debian12.path()? else { return Ok(()) };
    let Some(fleet) = Fleet::start(&[("PATH", &path)]).await? else { return Ok(()) };
    let (port, user, inventory) = (fleet.servers[0].port, &fleet.servers[0].user, fleet.path("hosts.ini"));
    let app = format!(
        "[app]\napp1 ansible_host=127.0.0.1 ansible_port={port} ansible_user={user}\n[prod:children]\napp\n[prod:vars]\ncolor=red\n"
    );
    fleet.write(
        "hosts.ini",
        format!(
            "{app}[app]\nold ansible_password=hunter2\nweb1 ansible_host=elsewhere\nwin ansible_connection=winrm\n"
        ),
    )?;
    let sync = format!("host sync prod --inventory {inventory} --yes --prune");
    let plan = fleet.st2(&format!("{sync} --key web"))?;
    assert!(
        plan.contains("2 added, 0 changed") && plan.contains("web1 was added by hand") && !plan.contains("hunter2"),
        "{plan}"
    );
    fleet.write("hosts.ini", "[app]\n")?;
    assert_has(fleet.refusal(&sync), "Nothing was changed");
    fleet.write("hosts.ini", app)?;
    assert_has(fleet.st2(&sync)?, "0 added, 0 changed, 1 removed");
    fleet.remote(&fleet.admin, "group:prod").await?;
    assert_eq!(fleet.reached(), "1");

    let command = format!("test {{{{ color }}}} = red && {}", fleet.mark());
    fleet.write("site.yaml", json!([{"hosts": "prod", "gather_facts": false, "tasks": [{"raw": command}]}]))?;
    fleet.st2("host set web2 --groups prod")?;
    fleet.st2("host maintenance app1 --reason disk")?;
    let mut parameters = json!({"playbook": fleet.path("site.yaml"), "inventory": inventory, "hosts": "group:prod"});
    assert_has(
        &fleet.outcome(&fleet.admin, "core.playbook", parameters.clone()).await?["error"],
        "can't use this host's stored key",
    );
    fleet.servers.iter().for_each(|sshd| sshd.authorize(&fleet.sshd.at("key.pub")));
    parameters["private_key"] = std::fs::read_to_string(fleet.sshd.key())?.into();
    let result = fleet.outcome(&fleet.admin, "core.playbook", parameters.clone()).await?;
    assert_eq!(fleet.reached(), "2", "{result}");
    fleet.st2(&format!("host trust web2 SHA256:{}", "A".repeat(43)))?;
    assert_has(fleet.remote(&fleet.admin, "host:web2").await?, "has changed");
    assert_has(fleet.outcome(&fleet.admin, "core.playbook", parameters.clone()).await?, "isn't trusted");
    for hosts in ["", "app1x", "host:web2,all"] {
        parameters["hosts"] = hosts.into();
        assert_has(fleet.outcome(&fleet.admin, "core.playbook", parameters.clone()).await?, "takes selectors");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exported_test_has_the_groups_of_its_run() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let each = |name: &str, hosts: &str| json!({"name": name, "for_each": hosts, "host": "{{ item }}", "env": {"NAME": "{{ item | host_name }}"}, "run": "true"});
    let parameters = json!({"hosts": {"type": "array", "format": "host", "default": ["group:web"]}});
    fleet.steps("roll", json!({"parameters": parameters, "steps": [each("given", "{{ hosts }}"), each("fixed", "group:web,-host:web1")]}))?;
    fleet.st2("pack install ./ops")?;
    fleet.st2("host maintenance web2 --reason disk")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.admin.finished(&id, test_support::TEST_TIMEOUT).await;
    let test = fleet.admin.get(&format!("/v1/executions/{id}/test")).await?;
    assert_eq!(test["warnings"], json!([]), "{test}");
    assert_has(&test["content"], "NAME: web3");
    fleet.write(
        "ops/tests/workflows/roll.yaml",
        json!({"workflow": "actions/roll.yaml", "expected_workflow_status": "failed"}),
    )?;
    assert_has(fleet.squall("pack test ops").unwrap_err(), "List its hosts in the test");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sync_renames_hosts_and_prunes_only_those_that_are_gone() -> Result<()> {
    let Some(path) = e2e::ansible::Ansible::Debian12.path()? else { return Ok(()) };
    let Some(fleet) = Fleet::start(&[("PATH", &path)]).await? else { return Ok(()) };
    let odd = "'2001:db8::1': {}, '42': {ansible_host: 192.0.2.42}";
    let write = |hosts: &str| {
        let groups = format!("{{Büro West: {{hosts: {{{odd}}}}}, '2024': {{hosts: {{{hosts}}}}}}}");
        fleet.write("hosts.yaml", format!("all: {{children: {groups}}}"))
    };
    write("app1: {}, app2: {ansible_user: ana}, app3: {ansible_port: 2222}, gone: {}")?;
    let sync = format!("host sync prod --inventory {} --yes --prune", fleet.path("hosts.yaml"));
    let plan = fleet.st2(&sync)?;
    for line in ["+ host 2001_db8__1", "host \"42\" is host_42", "group \"Büro West\" is Buro_West", "6 added"] {
        assert_has(&plan, line);
    }
    let office = fleet.admin.get("/v1/hosts?group=Buro_West").await?;
    assert_eq!([&office[0]["address"], &office[1]["address"]], ["2001:db8::1", "192.0.2.42"]);

    fleet.st2("host maintenance app2 --reason disk")?;
    let mut before = fleet.admin.get("/v1/hosts").await?;
    write("app1: {}, app2: {ansible_user: '{{ of_a_play }}'}, app3: {ansible_connection: winrm}")?;
    let plan = fleet.st2(&format!("{sync} --pattern app*"))?;
    assert_has(&plan, "0 added, 0 changed, 1 removed");
    assert_has(&plan, "keep their settings and groups: 2001_db8__1, app2, app3, host_42.");
    before.as_array_mut().unwrap().retain(|host| host["name"] != "gone");
    assert_eq!(fleet.admin.get("/v1/hosts").await?, before);
    assert_eq!(fleet.admin.get("/v1/hosts/app2").await?["groups"], json!(["group_2024"]));

    write("app1: {}, host_42: {ansible_host: 192.0.2.99}")?;
    assert_has(fleet.st2(&sync).unwrap_err(), "The hosts \"42\" and \"host_42\" have the same name in Squall");
    fleet.write("hosts.yaml", "all: {children: {'2024': {hosts: {app1: }}, group_2024: {hosts: {app2: }}}}")?;
    assert_has(fleet.st2(&sync).unwrap_err(), "The groups \"2024\" and \"group_2024\" have the same name in Squall");
    assert_eq!(fleet.admin.get("/v1/hosts").await?, before);
    Ok(())
}
