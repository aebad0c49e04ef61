//! A full disk: the error names the cause, no entry is lost or invented, and work continues when there is space again.
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use model::Duty;
use raft::{Options, RaftError, RaftGroup};

const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// A small file system, mounted for the test.
struct SmallDisk(tempfile::TempDir);

impl SmallDisk {
    fn mount(size: &str) -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs"])
            .arg(dir.path())
            .status();
        if mounted.is_ok_and(|status| status.success()) {
            return Some(Self(dir));
        }
        reference::skip(reference::Missing::Root);
        None
    }

    fn fill(&self) -> File {
        let mut file = File::create(self.0.path().join("ballast")).unwrap();
        let mut chunk = vec![1u8; 64 << 10];
        while !chunk.is_empty() {
            if file.write_all(&chunk).is_err() {
                chunk.truncate(chunk.len() / 2);
            }
        }
        file
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").args(["-l"]).arg(self.0.path()).status();
    }
}

fn options(dir: &Path) -> Options {
    Options { request_timeout: Duration::from_secs(2), ..Options::new(dir.join("raft"), "full") }
}

/// A number as an agreed value, long enough to fill a disk soon.
fn digits(number: u64) -> Vec<u8> {
    format!("{number:0>500}").into_bytes()
}

/// Counts the agreed value up until that fails. Returns the last acknowledged number, and the error.
async fn count_until_full(group: &RaftGroup) -> (u64, RaftError) {
    let (began, mut number) = (Instant::now(), 1);
    loop {
        match group.replace_agreed("number", digits(number), digits(number + 1)).await {
            Ok(_) => number += 1,
            Err(error) => return (number, error),
        }
        assert!(began.elapsed() < Duration::from_secs(60), "the disk never got full");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_disk_is_reported_and_survived() {
    let Some(disk) = SmallDisk::mount("12m") else { return };
    let dir = disk.0.path();
    let group = RaftGroup::open(options(dir)).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    let session = group.session().borrow().as_ref().unwrap().epoch;
    group.agree("number", digits(1)).await.unwrap();
    let ballast = disk.fill();

    // Free pages in the file may still hold some writes.
    let (acknowledged, error) = count_until_full(&group).await;
    println!("{} commands were accepted on the full disk, then: {error}", acknowledged - 1);
    assert!(matches!(error, RaftError::Storage(_)) && error.is_retryable(), "{error:?}");
    assert!(error.to_string().contains("No space left"), "{error}");
    let mut duty = group.duty(Duty::Timers);
    tokio::time::timeout(TEST_TIMEOUT, duty.wait_for(Option::is_none))
        .await
        .expect("rights must be withdrawn")
        .unwrap();
    let reported = group.health_check().unwrap_err();
    println!("readiness: {reported}");
    assert!(matches!(reported, RaftError::Storage(_)), "{reported}");

    // A process that starts now can't work either, and reports the reason.
    group.shutdown().await;
    match RaftGroup::open(options(dir)).await {
        Ok(group) => {
            let refused = group.wait_ready(Duration::from_secs(2)).await;
            if refused.is_err() {
                let reported = group.health_check().unwrap_err().to_string();
                assert!(reported.contains("No space left"), "{reported}");
            }
            check_recovery(&disk, ballast, &group, acknowledged, session).await;
        }
        Err(error) => {
            assert!(error.to_string().contains("No space left"), "{error}");
            drop(ballast);
            std::fs::remove_file(dir.join("ballast")).unwrap();
            let group = RaftGroup::open(options(dir)).await.unwrap();
            check(&group, acknowledged, session).await;
        }
    }
}

/// Frees the space while the node runs, which must recover by itself.
async fn check_recovery(disk: &SmallDisk, ballast: File, group: &RaftGroup, acknowledged: u64, session: u64) {
    drop(ballast);
    std::fs::remove_file(disk.0.path().join("ballast")).unwrap();
    check(group, acknowledged, session).await;
}

async fn check(group: &RaftGroup, acknowledged: u64, session: u64) {
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    group.health_check().unwrap();
    assert!(group.session().borrow().as_ref().unwrap().epoch > session);
    // The rejected command may or may not have been written, but nothing else.
    let found = group.agreed("number").unwrap();
    assert!(found == digits(acknowledged) || found == digits(acknowledged + 1), "{found:?} after {acknowledged}");
    assert_eq!(group.replace_agreed("number", found, b"after".to_vec()).await.unwrap(), b"after");
    group.shutdown().await;
}

/// Nodes encrypt secrets and make scripts durable only from a certain version on.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn version_and_refused_certificates_are_known_while_the_log_is_closed() {
    let Some(disk) = SmallDisk::mount("12m") else { return };
    let group = RaftGroup::open(options(disk.0.path())).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    group.agree("number", digits(1)).await.unwrap();
    group.refuse_certificates("gone", 100).await.unwrap();
    let version = group.agreed_version();
    let _ballast = disk.fill();
    count_until_full(&group).await;
    let closed = async {
        while group.agreed("number").is_some() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, closed).await.expect("the log must be closed");
    assert_eq!(group.agreed_version(), version);
    assert!(group.refused_certificates().contains("gone", 99));
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_recovers_when_space_returns() {
    let Some(disk) = SmallDisk::mount("12m") else { return };
    let group = RaftGroup::open(options(disk.0.path())).await.unwrap();
    group.wait_ready(TEST_TIMEOUT).await.unwrap();
    let session = group.session().borrow().as_ref().unwrap().epoch;
    group.agree("number", digits(1)).await.unwrap();
    let ballast = disk.fill();
    let (acknowledged, _) = count_until_full(&group).await;
    let mut duty = group.duty(Duty::Timers);
    tokio::time::timeout(TEST_TIMEOUT, duty.wait_for(Option::is_none))
        .await
        .expect("rights must be withdrawn")
        .unwrap();
    check_recovery(&disk, ballast, &group, acknowledged, session).await;
}
