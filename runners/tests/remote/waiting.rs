//! `linux.wait_for_ssh`.

use std::path::Path;

use model::Status;
use serde_json::{Value, json};
use test_support::sshd::{Sshd, keygen};

use crate::remote::{bed, here};

#[tokio::test(flavor = "multi_thread")]
async fn wait_ends_when_login_succeeds() {
    let Some(sshd) = Sshd::start() else { return };
    let bed = bed(&sshd, |_| {}).await;
    let text = json!({"type": "string"});
    let number = json!({"type": "integer"});
    let parameters = json!({
        "hostname": text, "username": text, "keyfile": text, "retries": number, "sleep_delay": number,
        "ssh_timeout": number,
    });
    bed.add_action("linux.wait_for_ssh", "python-script", "", parameters).await;
    let other = sshd.at("other");
    keygen(&other, "ed25519", "");
    let given = |key: &Path, retries: u32| {
        json!({
            "hostname": here(&sshd), "username": sshd.user, "keyfile": key, "retries": retries, "sleep_delay": 0,
            "ssh_timeout": 20,
        })
    };
    // The port is open, but the login fails.
    let (status, result) = bed.run("linux.wait_for_ssh", given(&other, 2)).await;
    assert_eq!((status, &result["stderr"]), (Status::Failed, &json!("Exceeded max retries (2)")), "{result}");
    assert!(result["stdout"].as_str().unwrap().contains("Attempt 2 of 2: Authentication failed."), "{result}");
    let mut hurried = given(&other, 100_000);
    hurried["timeout"] = json!(1);
    assert_eq!(bed.run("linux.wait_for_ssh", hurried).await.0, Status::Timeout);
    let waits = bed.request("linux.wait_for_ssh", given(&other, 100_000)).await;
    bed.wait(waits.id, "begins", |execution| execution.status == Status::Running).await;
    sshd.authorize(&other.with_extension("pub"));
    let done = bed.completed(waits.id).await;
    let result = bed.result(&done).await;
    assert_eq!((done.status, &result["result"]), (Status::Succeeded, &Value::Bool(true)), "{result}");
}
