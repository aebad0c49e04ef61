//! `core.copy`: the destination is complete or untouched, and nothing else remains.

use std::fs::Permissions;
use std::io::Write;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use model::{Id, Status};
use serde_json::{Value, json};
use test_services::cancel;
use test_support::sshd::{Machine, PASSWORD, Sshd, USER, output};
use test_support::{eventually, object};

use super::durable::Host;
use super::{bed, here};

/// A wrapper around the receiving `dd`. The first call that finds the file `hold` renames it to `held`, and waits until
/// `held` is removed.
const DD: &str = r#"#!/bin/sh
case $1 in bs=*)
    if mv "$GATES/hold" "$GATES/held" 2>/dev/null; then while [ -e "$GATES/held" ]; do sleep 0.05; done; fi
    [ ! -e "$GATES/crash" ] || { exec 9>&-; kill -9 $PPID; exit; }
    [ ! -e "$GATES/corrupt" ] || { /bin/dd "$@" | tr a b; exit; }
esac
exec /bin/dd "$@"
"#;

struct Copying {
    host: Host,
}

impl Copying {
    async fn new() -> Option<Self> {
        let host = Host::with("mount -t tmpfs -o size=64k,mode=777 none /mnt", "", "ALL").await?;
        host.bed.add_action("core.copy", "remote-copy", "", json!({})).await;
        let it = Self { host };
        for name in ["bin", "out"] {
            std::fs::create_dir(it.at(name)).unwrap();
            std::fs::set_permissions(it.at(name), Permissions::from_mode(0o777)).unwrap();
        }
        it.write("bin/dd", DD, 0o755);
        it.write(".bashrc", "echo Welcome; printf Mail >&2; export GATES=$HOME PATH=$HOME/bin:$PATH", 0o644);
        it.write("source", "banana", 0o644);
        Some(it)
    }

    fn at(&self, name: &str) -> PathBuf {
        self.host.sshd.at(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>, mode: u32) {
        std::fs::write(self.at(name), content).unwrap();
        std::fs::set_permissions(self.at(name), Permissions::from_mode(mode)).unwrap();
    }

    async fn start(&self, more: Value) -> Id {
        let host = here(&self.host.sshd);
        let mut given = object(
            json!({"source_host": host, "source": self.at("source"), "hosts": host, "destination": self.at("out/copy")}),
        );
        given.extend(object(more));
        self.host.bed.request("core.copy", given.into()).await.id
    }

    /// Starts a copy, and returns once a host has its temporary file and takes no data.
    async fn start_held(&self, more: Value) -> Id {
        self.write("hold", "", 0o666);
        let id = self.start(more).await;
        eventually("the host holds the copy", || async { self.at("held").exists().then_some(()) }).await;
        id
    }

    fn release(&self) {
        std::fs::remove_file(self.at("held")).unwrap();
    }

    /// Asserts that a copy fails for this reason, and leaves only the old destination.
    async fn assert_fails(&self, id: Id, reason: &str) {
        let (status, result) = self.host.end(id).await;
        assert!(status == Status::Failed && result["error"].as_str().unwrap().contains(reason), "{reason}: {result}");
        self.until_untouched().await;
    }

    async fn until_untouched(&self) {
        eventually("no temporary file is left", || async { (names(&self.at("out")) == ["copy"]).then_some(()) }).await;
        assert_eq!(std::fs::read(self.at("out/copy")).unwrap(), b"old");
    }
}

fn names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).unwrap().flatten();
    let mut names = Vec::from_iter(entries.map(|entry| entry.file_name().into_string().unwrap()));
    names.sort();
    names
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_has_the_content_and_the_mode_of_its_source() {
    let Some(it) = Copying::new().await else { return };
    let name = "-n 'a' \"b\" $(c) \\n *!ü\n";
    // More than the window of a channel.
    let content = Vec::from_iter((0..3_000_000_u32).map(|at| (at % 251) as u8));
    it.write(name, &content, 0o4754);
    let id = it.start_held(json!({"source": it.at(name), "destination": format!("{}/", it.at("out").display())})).await;
    let [temporary] = &names(&it.at("out"))[..] else { panic!("not one entry") };
    let temporary = it.at("out").join(temporary);
    assert_eq!(
        [&temporary, &temporary.join("data")].map(|path| path.metadata().unwrap().mode() & 0o777),
        [0o700, 0o600]
    );
    it.release();
    let (status, result) = it.host.end(id).await;
    assert_eq!(
        (status, &result["size"], &result["mode"]),
        (Status::Succeeded, &json!(3_000_000), &json!("0754")),
        "{result}"
    );
    let copy = it.at("out").join(name);
    assert!(std::fs::read(&copy).unwrap() == content);
    assert_eq!((copy.metadata().unwrap().mode() & 0o7777, names(&it.at("out"))), (0o754, vec![name.to_owned()]));
    assert!(output("sha256sum", &[&copy.to_string_lossy()]).contains(result["sha256"].as_str().unwrap()));
    assert!(it.host.bed.output(id).await.contains("(2.9 MiB).\n"));

    for content in ["", "key"] {
        it.write("source", content, 0o400);
        let (status, result) = it.host.end(it.start(json!({"sudo": true, "sudo_password": PASSWORD})).await).await;
        assert_eq!(status, Status::Succeeded, "{result}");
        let metadata = it.at("out/copy").metadata().unwrap();
        assert_eq!((metadata.uid(), metadata.mode() & 0o777), (0, 0o400));
        assert_eq!(std::fs::read_to_string(it.at("out/copy")).unwrap(), content);
    }
    let id = it.start(json!({"source_sudo": true, "sudo_password": PASSWORD})).await;
    assert_eq!(it.host.end(id).await.0, Status::Succeeded);
    assert_ne!(it.at("out/copy").metadata().unwrap().uid(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_copy_leaves_the_destination_untouched() {
    let Some(it) = Copying::new().await else { return };
    it.write("out/copy", "old", 0o644);
    it.write("private", "key", 0o600);
    // More than all buffers between the hosts hold.
    it.write("large", vec![b'a'; 24 << 20], 0o644);
    let cases = [
        (json!({"source": it.at("absent")}), "It doesn't exist"),
        (json!({"source": it.at("private")}), "Permission denied"),
        (json!({"source": it.at("bin")}), "It isn't a regular file"),
        (json!({"source": "/proc/version"}), "doesn't match"),
        (json!({"source_host": "127.0.0.1:1"}), "on the source host 127.0.0.1. The login has failed"),
        (json!({"destination": it.at("out")}), "It is a directory"),
        (json!({"destination": it.at("absent/copy")}), "Its directory doesn't exist"),
        (json!({"destination": "/dev/null"}), "It exists, and isn't a regular file"),
        (json!({"source": it.at("large"), "destination": "/mnt/full"}), "No space left on device"),
        (json!({"sudo": true}), "sudo: a password is required"),
    ];
    for (given, reason) in cases {
        it.assert_fails(it.start(given).await, reason).await;
    }

    it.write("corrupt", "", 0o644);
    it.assert_fails(it.start(json!({})).await, "doesn't match").await;
    std::fs::remove_file(it.at("corrupt")).unwrap();

    let large = json!({"source": it.at("large")});
    let id = it.start_held(large.clone()).await;
    cancel(&it.host.bed.services, id, "ana").await.unwrap();
    it.release();
    assert_eq!(it.host.end(id).await.0, Status::Canceled);
    it.until_untouched().await;

    let changes: [fn(std::fs::File); 2] =
        [|mut file| file.write_all(b"more").unwrap(), |file| file.set_len(9).unwrap()];
    for change in changes {
        let id = it.start_held(large.clone()).await;
        change(std::fs::File::options().append(true).open(it.at("large")).unwrap());
        it.release();
        it.assert_fails(id, "It changed while it was being read").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_or_dead_host_holds_up_no_other_copy() {
    let Some(it) = Copying::new().await else { return };
    let hosts = format!("{0} as a,127.0.0.1:1 as dead,{0} as b", here(&it.host.sshd));
    let id = it.start_held(json!({"hosts": hosts})).await;
    eventually("one host has its copy", || async { it.at("out/copy").exists().then_some(()) }).await;
    it.release();
    let done = it.host.bed.completed(id).await;
    let result = it.host.bed.result(&done).await;
    assert_eq!(done.status, Status::Failed);
    assert_eq!(["a", "dead", "b"].map(|host| result[host]["succeeded"] == true), [true, false, true], "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn later_copy_removes_only_the_directories_of_dead_copies() {
    let Some(it) = Copying::new().await else { return };
    let out = it.at("out");
    let live = it.start_held(json!({"destination": it.at("out/slow")})).await;
    let mut kept = names(&out);
    it.write("crash", "", 0o644);
    let crash = || async {
        let before = names(&out);
        assert_eq!(it.host.end(it.start(json!({})).await).await.0, Status::Failed);
        names(&out).into_iter().find(|name| !before.contains(name)).expect("a killed copy leaves its directory")
    };

    // This one is from another machine that shares the directory.
    let foreign = crash().await;
    let lock = names(&out.join(&foreign)).into_iter().find(|name| name.starts_with("lock.")).unwrap();
    std::fs::rename(out.join(&foreign).join(&lock), out.join(&foreign).join("lock.1 1")).unwrap();
    // This one is only a link to a directory elsewhere.
    let linked = crash().await;
    std::fs::rename(out.join(&linked), it.at("elsewhere")).unwrap();
    std::os::unix::fs::symlink(it.at("elsewhere"), out.join(&linked)).unwrap();
    crash().await;
    std::fs::remove_file(it.at("crash")).unwrap();

    assert_eq!(it.host.end(it.start(json!({})).await).await.0, Status::Succeeded);
    kept.extend([foreign, linked, "copy".to_owned()]);
    kept.sort();
    assert_eq!(names(&out), kept);
    assert_eq!(names(&it.at("elsewhere")), ["data", &lock]);
    it.release();
    assert_eq!(it.host.end(live).await.0, Status::Succeeded);
    assert_eq!(std::fs::read(it.at("out/slow")).unwrap(), b"banana");
}

#[tokio::test(flavor = "multi_thread")]
async fn late_commit_of_a_frozen_node_changes_nothing() {
    let Some(it) = Copying::new().await else { return };
    it.host.stall.is_armed.store(true, Ordering::SeqCst);
    let id = it.start(json!({})).await;
    it.host.stall.began.cancelled().await;
    let _other = it.host.adopt(id).await;
    assert_eq!(it.host.end(id).await.0, Status::Succeeded);
    assert_eq!(std::fs::read(it.at("out/copy")).unwrap(), b"banana");
    // The first node's file is gone.
    assert_eq!(names(&it.at("out")), ["copy"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_works_with_other_servers_and_login_shells() {
    let machines = [
        Machine { is_dropbear: true, ..Machine::default() },
        Machine { login_shell: "/bin/tcsh", ..Machine::default() },
        Machine { login_shell: "/usr/bin/fish", ..Machine::default() },
    ];
    for machine in machines {
        let sudoers = format!("{USER} ALL=(ALL) NOPASSWD: ALL");
        let Some(sshd) = Sshd::on(machine, "127.0.0.1", "", Some(&sudoers)) else { continue };
        let bed = bed(&sshd, |_| {}).await;
        bed.add_action("core.copy", "remote-copy", "", json!({})).await;
        let copy = sshd.at("it's \\ a copy!");
        let given = json!({
            "source_host": here(&sshd), "source": sshd.key(), "hosts": here(&sshd), "destination": copy, "sudo": true,
        });
        let (status, result) = bed.run("core.copy", given).await;
        assert_eq!(status, Status::Succeeded, "{machine:?}: {result}");
        assert_eq!(std::fs::read(copy).unwrap(), std::fs::read(sshd.key()).unwrap());
    }
}
