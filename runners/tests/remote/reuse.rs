//! Kept connections.

use std::time::Duration;

use model::{Id, Status};
use runners::remote::ssh::{Reuse, SshClient};
use serde_json::json;
use test_support::sshd::{Sshd, keygen};

use super::logins::{options, route};
use super::{bed, here};

#[tokio::test(flavor = "multi_thread")]
async fn logins_never_cross_workflows_teams_or_credentials() {
    let (Some(gate), Some(sshd)) = (Sshd::start(), Sshd::start()) else { return };
    keygen(&sshd.at("other"), "ed25519", "");
    sshd.authorize(&sshd.at("other.pub"));
    gate.authorize(&sshd.at("authorized"));
    let client = SshClient::new(options(&sshd));
    let [first, second] = ["1", "2"].map(|digit| Reuse::InWorkflow(digit.repeat(24).parse::<Id>().unwrap()));
    for (reuse, team, key, logins) in [
        (first, None, "key", (1, 1)),
        (first, None, "key", (1, 1)),
        (second, None, "key", (1, 2)),
        (first, Some("db"), "key", (2, 3)),
        (first, Some("web"), "key", (3, 4)),
        (first, None, "other", (4, 5)),
        (Reuse::Never, None, "key", (4, 6)),
        (first, None, "key", (4, 6)),
    ] {
        let given = json!({"hosts": here(&sshd), "bastion_host": here(&gate), "private_key": sshd.at(key)});
        let connection = client.connect(&route(&client, given, team).await, reuse).await.unwrap();
        connection.open_session().await.unwrap().close().await.unwrap();
        client.keep(connection);
        assert_eq!((gate.logins(), sshd.logins()), logins, "{reuse:?} {team:?} {key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_connections_are_replaced_and_no_command_is_repeated() {
    let (Some(gate), Some(sshd)) = (Sshd::start(), Sshd::with("127.0.0.1", "MaxSessions 1", None)) else { return };
    gate.authorize(&sshd.at("key.pub"));
    let bed = bed(&sshd, |_| {}).await;
    let run = async |cmd: &str, wanted: Status| {
        let given = json!({
            "hosts": here(&sshd), "bastion_host": here(&gate), "cwd": sshd.directory.path(), "reuse_connection": true,
            "cmd": cmd,
        });
        let (status, result) = bed.run("core.remote", given).await;
        assert_eq!(status, wanted, "{cmd}: {result}");
    };
    run("printf a >> ran", Status::Succeeded).await;
    run("printf b >> ran", Status::Succeeded).await;
    assert_eq!(sshd.logins(), 1);
    sshd.signal_connections("KILL");
    run("printf c >> ran", Status::Succeeded).await;
    gate.signal_connections("KILL");
    run("printf d >> ran", Status::Succeeded).await;
    // After a power cut, a host doesn't close its connections.
    sshd.signal_connections("STOP");
    run("printf e >> ran", Status::Succeeded).await;
    sshd.signal_connections("CONT");
    assert_eq!(sshd.logins(), 4);
    let interrupt = async {
        super::pid_in(&sshd.at("pid")).await;
        sshd.signal_connections("KILL");
    };
    tokio::join!(run("printf f >> ran; echo $$ > pid; sleep 20", Status::Failed), interrupt);
    assert_eq!(std::fs::read_to_string(sshd.at("ran")).unwrap(), "abcdef");
}

#[tokio::test]
async fn idle_connections_and_old_logins_expire() {
    let Some(sshd) = Sshd::start() else { return };
    let client = SshClient::new(options(&sshd));
    let route = route(&client, json!({"hosts": here(&sshd)}), None).await;
    let skip = async |seconds| {
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(seconds)).await;
        // The timers that are due fire before this one.
        tokio::time::sleep(Duration::from_millis(5)).await;
        tokio::time::resume();
    };
    for (logins, busy, idle) in [(1, 0, 40), (1, 0, 40), (1, 0, 61), (2, 3_601, 0), (3, 0, 0)] {
        let connection = client.connect(&route, Reuse::OutsideWorkflows).await.unwrap();
        connection.open_session().await.unwrap().close().await.unwrap();
        assert_eq!(sshd.logins(), logins);
        skip(busy).await;
        client.keep(connection);
        skip(idle).await;
    }
}
