//! Selectors, stored keys and host keys.

use anyhow::Result;
use serde_json::json;
use test_support::sshd::{Sshd, output};

use super::Fleet;
use crate::rights::assert_has;

fn fingerprint(sshd: &Sshd) -> String {
    output("ssh-keygen", &["-lf", &sshd.at("host.pub").to_string_lossy()]).split(' ').nth(1).unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_key_reaches_only_the_selected_hosts() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let result = fleet.remote(&fleet.admin, "group:web, -host:web3,host:web1").await?;
    assert_eq!(Vec::from_iter(result.as_object().unwrap().keys()), ["web1", "web2"]);
    assert_eq!(fleet.reached(), "12");
    assert_eq!(fleet.admin.get("/v1/executions?host=web2").await?[0]["hosts"], json!(["web1", "web2"]));

    let plain = format!("{}@127.0.0.1:{} as web1", fleet.servers[0].user, fleet.servers[0].port);
    for (hosts, expected) in [
        (&*plain, "Did you mean host:web1?"),
        ("host:web9", "isn't registered"),
        ("group:web,-host:wbe3", "isn't registered"),
        ("group:web,Host:web1", "isn't a selector"),
        ("host:web1 host:web2", "isn't a selector"),
        ("group: web", "isn't a selector"),
        ("group:wbe", "No host is in group"),
        ("group:web,-group:web", "leave no host"),
        ("group:web,!web3", "write -host:NAME"),
    ] {
        assert_has(fleet.remote(&fleet.admin, hosts).await?, expected);
    }
    for (name, value) in [
        ("username", json!("root")),
        ("port", json!(2)),
        ("bastion_host", json!("box")),
        ("password", json!("hunter2")),
    ] {
        let parameters = json!({"hosts": "host:web1", "cmd": fleet.mark(), name: value});
        assert_has(fleet.outcome(&fleet.admin, "core.remote", parameters).await?, "has the stored key");
    }
    assert_eq!(fleet.reached(), "");
    assert_eq!(
        fleet.outcome(&fleet.admin, "linux.wait_for_ssh", json!({"hostname": "host:web3"})).await?["result"],
        true
    );
    assert_has(fleet.refusal("ssh-key delete web"), "is in use");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_outlast_a_rotation_and_a_restore() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.squall("secrets rotate --data-dir data")?;
    fleet.remote(&fleet.admin, "host:web1").await?;
    fleet.squall("backup --with-key --data-dir data archive")?;
    fleet.squall("restore --data-dir restored archive")?;
    let node = e2e::Node::start_in(&fleet.dir.path().join("restored"), e2e::NodeOptions::default()).await?;
    let admin = node.admin().await?;
    assert_eq!(admin.get("/v1/hosts/web1").await?["host_keys"][0]["fingerprint"], fingerprint(&fleet.servers[0]));
    assert_eq!(admin.post("/v1/hosts/web1/test", &json!({})).await?["succeeded"], true);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_key_counts_only_once_it_is_trusted() -> Result<()> {
    let Some(fleet) = Fleet::start(&[("SQUALL_SSH__HOST_KEYS", "strict")]).await? else { return Ok(()) };
    let [first, second] = [0, 1].map(|at| fingerprint(&fleet.servers[at]));
    assert_has(fleet.remote(&fleet.admin, "host:web1").await?, &format!("st2 host trust web1 {first}"));
    assert_has(fleet.refusal(&format!("host trust web1 {}", &first[..30])), "43 more characters");
    fleet.st2(&format!("host trust web1 {first}"))?;
    fleet.remote(&fleet.admin, "host:web1").await?;
    fleet.st2(&format!("host set web1 --port {}", fleet.servers[1].port))?;
    assert_has(
        fleet.remote(&fleet.admin, "host:web1").await?,
        &format!("it is now {second}, but Squall trusts {first}"),
    );
    assert_has(fleet.refusal("host test web1"), "FAIL  host key");
    fleet.st2(&format!("host trust web1 {second}"))?;

    let [two, three] = [1, 2].map(|at| std::fs::read_to_string(fleet.servers[at].at("host.pub")).unwrap());
    std::fs::write(
        fleet.sshd.at("known_hosts"),
        format!("@revoked * {two}[127.0.0.1]:{} {three}", fleet.servers[2].port),
    )?;
    assert_has(fleet.remote(&fleet.admin, "host:web1,host:web3").await?, "is revoked");
    assert_eq!(fleet.reached(), "13");
    assert_has(fleet.st2("host get web3")?, &fingerprint(&fleet.servers[2]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_test_names_the_step_that_fails() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    // This jump host would accept the stored key.
    let config = format!("Host behind\n HostName 127.0.0.1\n ProxyJump 127.0.0.1:{}\n", fleet.servers[1].port);
    std::fs::write(fleet.sshd.at("ssh_config"), config + &fleet.sshd.host_block("box"))?;
    for (change, step) in [
        ("--user nobody", "login"),
        ("--port 1", "connection"),
        ("--address behind", "jump host"),
        ("--address no..name", "name"),
    ] {
        fleet.st2(&format!("host set web1 {change}"))?;
        assert_has(fleet.refusal("host test web1"), &format!("FAIL  {step}: "));
    }
    fleet.st2("host set web3 --address behind")?;
    assert_has(fleet.refusal("host test web3"), "FAIL  jump host: ");
    assert_eq!(fleet.servers[1].logins(), 0);
    assert_has(fleet.st2("host test web2")?, "ok    node key");
    fleet.sshd.authorize(&fleet.servers[0].at("authorized"));
    fleet.st2("host set box --key web")?;
    assert_has(fleet.st2("host test box")?, "WARN  node key");

    let Some(without_sudo) = Sshd::with("127.0.0.1", "", Some("")) else { return Ok(()) };
    without_sudo.authorize(&fleet.servers[0].at("authorized"));
    fleet.st2(&format!(
        "host set db --address 127.0.0.1 --port {} --user {} --key web",
        without_sudo.port, without_sudo.user
    ))?;
    assert_has(fleet.st2("host test db")?, "WARN  sudo: sudo asks for a password");
    Ok(())
}
