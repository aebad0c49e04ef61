//! Jump hosts and `ProxyCommand`.

use model::Status;
use serde_json::json;
use test_support::sshd::Sshd;

use crate::common::Bed;
use crate::remote::bed;

/// Starts a pool that reads `ssh_config` in the sshd's directory.
async fn configured(sshd: &Sshd) -> Bed {
    bed(sshd, |options| options.ssh.config_file = Some(sshd.at("ssh_config"))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn fleet_shares_one_login_to_its_jump_host() {
    // The hosts are one sshd, which drops some of these logins at first.
    let (Some(gate), Some(sshd)) = (Sshd::jump_host(), Sshd::jump_host()) else { return };
    std::fs::write(sshd.at("ssh_config"), gate.host_block("gate") + &sshd.host_block("web*") + " ProxyJump gate")
        .unwrap();
    let hosts: Vec<String> = (1..=16).map(|number| format!("web{number}")).collect();
    let (bed, given) = (configured(&sshd).await, json!({"hosts": hosts.join(","), "cmd": "true"}));
    let (status, result) = bed.run("core.remote", given.clone()).await;
    assert_eq!((status, gate.logins(), sshd.logins()), (Status::Succeeded, 1, 16), "{result}");

    // A refused login isn't repeated for each host.
    std::fs::copy(sshd.key(), gate.key()).unwrap();
    assert_eq!(bed.run("core.remote", given).await.0, Status::Failed);
    assert_eq!(gate.log().matches("Failed publickey").count(), 1, "{}", gate.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_name_the_hop() {
    let (Some(gate), Some(sshd)) = (Sshd::start(), Sshd::start()) else { return };
    let bed = configured(&sshd).await;
    let hosts = gate.host_block("outer inner") + &sshd.host_block("web") + " ProxyJump outer,inner";
    let (user, port) = (&gate.user, gate.port);
    for (fault, reason) in [
        ("Host outer\n Port 1", format!("Jump host outer ({user}@127.0.0.1, port 1): Connection refused")),
        ("Host inner\n User nobody", format!("Jump host inner (nobody@127.0.0.1, port {port}): Authentication failed")),
        ("Host web\n Port 1", format!("Jump host inner ({user}@127.0.0.1, port {port}) can't reach 127.0.0.1, port 1")),
        ("Host web\n User nobody", "Authentication failed".to_owned()),
    ] {
        std::fs::write(sshd.at("ssh_config"), format!("{fault}\n{hosts}")).unwrap();
        let (_, result) = bed.run("core.remote", json!({"hosts": "web", "cmd": "true"})).await;
        assert!(result["error"].as_str().unwrap().contains(&format!("host web. {reason}")), "{result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn proxy_command_carries_the_session_and_ends_with_it() {
    let (Some(gate), Some(sshd)) = (Sshd::start(), Sshd::start()) else { return };
    let (file, pid) = (sshd.at("ssh_config"), sshd.at("pid"));
    let config = format!(
        "{} StrictHostKeyChecking no\n UserKnownHostsFile /dev/null\n\
         {} ProxyCommand sh -c 'sleep 60 >&- & echo $! > {}; ssh -F {} -W %h:%p gate'\n\
         Host db\n ProxyCommand echo no ticket for %n >&2",
        gate.host_block("gate"),
        sshd.host_block("web"),
        pid.display(),
        file.display()
    );
    std::fs::write(file, config).unwrap();
    let (_, result) = configured(&sshd).await.run("core.remote", json!({"hosts": "web,db", "cmd": "echo in"})).await;
    assert_eq!((&result["web"]["stdout"], gate.logins()), (&json!("in"), 1), "{result}");
    assert!(result["db"]["error"].as_str().unwrap().contains("The command wrote: no ticket for db"), "{result}");
    super::gone(&super::pid_in(&pid).await).await;
}
