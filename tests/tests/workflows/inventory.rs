//! `core.inventory`, with real versions of Ansible.

use std::os::unix::fs::PermissionsExt;

use anyhow::Result;
use e2e::ansible::Ansible;
use serde_json::json;
use test_support::sshd::Sshd;

use super::bed::{Bed, text};

const INVENTORY: &str = "[web]
web2 ansible_host=127.0.0.2 ansible_port=2222 ansible_password=hunter2222 unused={{undefined_here}}
web[3:4]
old ansible_ssh_host=::1 ansible_ssh_port=2223 ansible_ssh_user=ana
named ansible_host={{inventory_hostname}}.example.test
box ansible_connection=community.docker.docker
[broken]
undefined ansible_host={{missing}}
two ansible_host=a-1,b-1
[users]
play ansible_user={{deploy_user}}
router ansible_user=admin+cet512w
[canary]
";

async fn resolves_hosts(ansible: Ansible) -> Result<()> {
    let (Some(path), Some(sshd)) = (ansible.path()?, Sshd::start()) else { return Ok(()) };
    let bed = Bed::with_settings(&[("SQUALL_SSH__HOST_KEYS", "off")]).await?;
    let (port, user) = (sshd.port, &sshd.user);
    let file = bed
        .file("hosts.ini", &format!("{INVENTORY}c1 ansible_host=127.0.0.1 ansible_port={port} ansible_user={user}"))?;
    let input = |pattern: &str| json!({"inventory": file, "pattern": pattern, "env": {"PATH": path}});
    let found = bed.ends("core.inventory", input("canary,web,!web3")).await?;
    let canary = format!("{user}@127.0.0.1:{port} as c1");
    let expected = json!({
        "hosts": ["c1", "web2", "web4", "old", "named", "box"],
        "addresses": [format!("127.0.0.1:{port}"), "127.0.0.2:2222", "web4", "[::1]:2223", "named.example.test", null],
        "targets": [canary, "127.0.0.2:2222 as web2", "web4", "ana@[::1]:2223 as old", "named.example.test as named", null],
    });
    assert_eq!(found["result"]["result"], expected, "{found}");

    let found = bed.ends("core.inventory", input("users")).await?;
    let names = ["play", "router"];
    assert_eq!(
        found["result"]["result"],
        json!({"hosts": names, "addresses": names, "targets": [null, "admin+cet512w@router"]}),
        "{found}"
    );

    let remote = |hosts| json!({"hosts": hosts, "private_key": sshd.key(), "cmd": "id -un"});
    let ran = bed.ends("core.remote", remote(json!([canary]))).await?;
    assert_eq!(ran["result"]["c1"]["stdout"], *user, "{ran}");
    for host in ["c1", "127.0.0.1"] {
        assert_eq!(bed.api.get(&format!("/v1/executions?host={host}")).await?[0]["id"], ran["id"]);
    }

    for (pattern, reason) in [
        ("web:!canery", "no such host or group: canery"),
        ("undefined", "'missing' is undefined"),
        ("two", "invalid address"),
    ] {
        let failed = bed.ends("core.inventory", input(pattern)).await?;
        assert!(failed["status"] == "failed" && text(&failed["result"]["stderr"]).contains(reason), "{failed}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn inventory_resolves_hosts() -> Result<()> {
    for ansible in Ansible::tested() {
        resolves_hosts(ansible).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn inventory_fails_if_its_variables_are_unreadable() -> Result<()> {
    let Some(path) = Ansible::Debian12.path()? else { return Ok(()) };
    let bed = Bed::new().await?;
    let file = bed.file("hosts.ini", "[web]\nweb1\n[db]\ndb1\n")?;
    let at = |name: &str| file.with_file_name(name);
    for group in ["web", "db"] {
        std::fs::create_dir_all(at(&format!("group_vars/{group}")))?;
        std::fs::write(at(&format!("group_vars/{group}/login.yml")), "ansible_user: ana")?;
    }
    // Root reads any folder, unless it gives up that capability.
    let limit = "[ $(id -u) != 0 ] || limit='setpriv --bounding-set=-dac_override,-dac_read_search'";
    let wrapper =
        bed.file("ansible-playbook", &format!("#!/bin/sh\nPATH={path}\n{limit}\n$limit ansible-playbook \"$@\""))?;
    let set_mode = |name: &str, mode| std::fs::set_permissions(at(name), PermissionsExt::from_mode(mode));
    set_mode("ansible-playbook", 0o755)?;
    let path = format!("{}:{path}", wrapper.with_file_name("").display());
    let list = || bed.ends("core.inventory", json!({"inventory": file, "pattern": "web", "env": {"PATH": path}}));

    for (folder, mode) in [("group_vars", 0), ("group_vars/web", 0o444)] {
        set_mode(folder, mode)?;
        let failed = list().await?;
        set_mode(folder, 0o755)?;
        assert!(text(&failed["result"]["stderr"]).contains(&format!("{folder} can't be read: Permission")), "{failed}");
        assert_eq!(failed["status"], "failed");
    }
    set_mode("group_vars/db", 0)?;
    let found = list().await?;
    set_mode("group_vars/db", 0o755)?;
    assert_eq!(found["result"]["result"]["targets"], json!(["ana@web1"]), "{found}");
    Ok(())
}
