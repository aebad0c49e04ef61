//! `linux.reboot`, on hosts whose boot id and `reboot` are [fakes](FakeBoot).

use std::sync::atomic::Ordering;

use model::{Id, Status};
use serde_json::{Value, json};
use test_services::cancel;
use test_support::fake_boot::FakeBoot;
use test_support::sshd::PASSWORD;
use test_support::{eventually, object};

use super::durable::Host;
use super::here;

struct Rebooting {
    host: Host,
    boot: FakeBoot,
}

impl Rebooting {
    async fn new(rights: &str) -> Option<Self> {
        let boot = FakeBoot::default();
        let host = Host::with(&boot.mounts(), "AllowUsers root@127.0.0.0/8", rights).await?;
        host.bed.add_action("linux.reboot", "remote-reboot", "", json!({})).await;
        let down = host.sshd.at("down").display().to_string();
        let login_script = format!("echo Welcome; echo Mail >&2; [ ! -e {down} ] || {{ kill -9 $PPID; exit; }}");
        std::fs::write(host.sshd.at(".bashrc"), login_script).unwrap();
        Some(Self { host, boot })
    }

    async fn start(&self, more: Value) -> Id {
        let mut given = object(json!({"hosts": here(&self.host.sshd)}));
        given.extend(object(more));
        self.host.bed.request("linux.reboot", given.into()).await.id
    }

    /// Returns the status and the host's error.
    async fn failure(&self, id: Id) -> (Status, String) {
        let (status, result) = self.host.end(id).await;
        (status, result["error"].as_str().unwrap_or_default().to_owned())
    }

    /// While the host is down, it drops each connection.
    fn set_down(&self, is_down: bool) {
        let file = self.host.sshd.at("down");
        if is_down { std::fs::write(file, "") } else { std::fs::remove_file(file) }.unwrap();
    }

    async fn until_said(&self, id: Id, text: &str) {
        eventually(text, || async { self.host.bed.output(id).await.contains(text).then_some(()) }).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reboot_succeeds_only_with_a_new_boot_id() {
    // The login may do nothing else as root, and needs a terminal and a password.
    let Some(it) = Rebooting::new("/usr/local/bin/reboot\nDefaults requiretty").await else { return };
    let id = it.start(json!({"sudo_password": PASSWORD})).await;
    it.until_said(id, "go down").await;
    it.set_down(true);
    it.until_said(id, "is down").await;
    it.boot.boot("second");
    it.set_down(false);
    let (status, result) = it.host.end(id).await;
    let expected = json!({
        "failed": false, "succeeded": true, "return_code": 0, "stdout": "The host has rebooted, and accepts logins.", "stderr": "",
        "boot_id": "second", "previous_boot_id": "first",
    });
    assert_eq!((status, result), (Status::Succeeded, expected));
    assert_eq!(
        it.host.bed.output(id).await,
        "Requesting the reboot. The host has 10m to return.\nWaiting for the host to go down.\n\
         The host is down. Waiting for it to accept a login.\nThe host has rebooted, and accepts logins.\n"
    );

    // Root isn't in sudoers.
    let id = it.start(json!({"username": "root"})).await;
    it.boot.until_requested(2).await;
    it.boot.boot("third");
    assert_eq!(it.host.end(id).await.0, Status::Succeeded);
    assert_eq!(it.boot.requests(), ["0 first", "0 second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_failure_of_a_reboot_has_its_own_error() {
    let Some(it) = Rebooting::new("ALL\nDefaults passwd_tries=3").await else { return };
    let without_password = it.start(json!({})).await;
    let wrong_password = it.start(json!({"sudo_password": "wrong"})).await;
    for (id, reason) in
        [(without_password, "sudo: a password is required"), (wrong_password, "sudo has rejected the password")]
    {
        assert_eq!(it.failure(id).await, (Status::Failed, format!("Host 127.0.0.1 refused the reboot. {reason}.")));
    }
    assert!(it.boot.requests().is_empty());

    let (status, error) = it.failure(it.start(json!({"sudo_password": PASSWORD, "timeout": 1})).await).await;
    assert!(status == Status::Timeout && error.starts_with("Host 127.0.0.1 never went down."), "{error}");

    let id = it.start(json!({"sudo_password": PASSWORD})).await;
    it.boot.until_requested(2).await;
    cancel(&it.host.bed.services, id, "ana").await.unwrap();
    let (status, result) = it.host.end(id).await;
    assert_eq!((status, &result["may_still_run"]), (Status::Canceled, &json!(true)), "{result}");

    // The host only claims to be the node's machine.
    it.boot.boot(std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap().trim());
    let (status, error) = it.failure(it.start(json!({"sudo_password": PASSWORD})).await).await;
    assert!(status == Status::Failed && error.ends_with("set allow_own_machine."), "{error}");
    assert_eq!(it.boot.requests().len(), 2);

    // It goes down between the first login and the next.
    it.host.stall.is_armed.store(true, Ordering::SeqCst);
    let id = it.start(json!({"sudo_password": PASSWORD, "timeout": 1, "allow_own_machine": true})).await;
    it.host.stall.began.cancelled().await;
    it.set_down(true);
    it.host.stall.end.cancel();
    let (status, error) = it.failure(id).await;
    assert!(status == Status::Timeout && error.starts_with("Host 127.0.0.1 didn't come back within 1s"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn late_request_of_a_frozen_node_reboots_nothing() {
    let Some(it) = Rebooting::new("NOPASSWD: ALL").await else { return };
    it.host.stall.is_armed.store(true, Ordering::SeqCst);
    let id = it.start(json!({})).await;
    it.host.stall.began.cancelled().await;
    let _other = it.host.adopt(id).await;
    it.boot.until_requested(1).await;
    it.boot.boot("second");
    assert_eq!(it.host.end(id).await.0, Status::Succeeded);
    // The frozen node still has its connection, which a real reboot would have ended.
    it.host.stall.end.cancel();
    let has_asked = || async { (it.host.bed.output(id).await.matches("has rebooted").count() == 2).then_some(()) };
    eventually("the first node has its answer", has_asked).await;
    assert_eq!(it.boot.requests(), ["0 first"]);
}
