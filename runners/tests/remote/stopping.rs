//! A command that is stopped has ended when its execution completes, or else the result says so.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use model::{Id, Status};
use runners::RunnerOptions;
use serde_json::{Value, json};
use test_support::sshd::{PASSWORD, Sshd, USER, drop_connection};
use test_support::{eventually, is_alive, object, quick_or_full};

use super::{bed, cancel, here, pid_in};
use crate::common::Bed;

/// Ignores SIGTERM, and ends by itself once it finds the file `go`, or the test is over.
const JOB: &str = "trap '' TERM; echo $$ >pid; while [ -e job ] && [ ! -e go ]; do sleep 0.1; done; touch finished";

struct Host {
    sshd: Sshd,
    bed: Bed,
}

impl Host {
    async fn new(config: &str, rights: &str, defaults: &str) -> Option<Self> {
        Self::with(config, rights, defaults, |_| {}).await
    }

    async fn with(config: &str, rights: &str, defaults: &str, adjust: fn(&mut RunnerOptions)) -> Option<Self> {
        let sshd = Sshd::with("127.0.0.1", config, Some(&format!("Defaults {defaults}\n{USER} ALL=(ALL) {rights}")))?;
        std::fs::set_permissions(sshd.directory.path(), Permissions::from_mode(0o777)).unwrap();
        std::fs::write(sshd.at("job"), JOB).unwrap();
        std::fs::write(sshd.at("wrapper"), "sudo sh job; true").unwrap();
        Some(Self { bed: bed(&sshd, adjust).await, sshd })
    }

    fn parameters(&self, more: &Value) -> Value {
        let (hosts, cwd) = (here(&self.sshd), self.sshd.directory.path());
        let mut given = object(json!({"hosts": hosts, "cwd": cwd, "cmd": "sh job && echo done"}));
        given.extend(object(more.clone()));
        given.into()
    }

    /// Returns the execution, and the pid of its job.
    async fn start(&self, more: &Value) -> (Id, String) {
        let id = self.bed.request("core.remote", self.parameters(more)).await.id;
        let pid = pid_in(&self.sshd.at("pid")).await;
        std::fs::remove_file(self.sshd.at("pid")).unwrap();
        (id, pid)
    }

    /// Also drops the connection, and waits until the node has sent a command on a new one.
    async fn start_and_disconnect(&self, more: &Value) -> (Id, String) {
        let (id, pid) = self.start(more).await;
        let commands = self.sshd.commands();
        drop_connection(&pid);
        eventually("the node is back", || async { (self.sshd.commands() > commands).then_some(()) }).await;
        (id, pid)
    }

    async fn result(&self, id: Id) -> Value {
        self.bed.result(&self.bed.completed(id).await.doc).await
    }

    async fn assert_stops(&self, more: Value) {
        let (id, pid) = self.start(&more).await;
        cancel(&self.bed.services, id, "ana").await.unwrap();
        let result = self.result(id).await;
        assert!(!is_alive(pid) && result.get("may_still_run_on").is_none(), "{more}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn root_processes_end_through_sudo_with_a_password() {
    for (config, defaults) in [("", "!use_pty"), ("MaxSessions 1", "requiretty, use_pty")] {
        let Some(host) = Host::new(config, "ALL", defaults).await else { return };
        host.assert_stops(json!({"sudo": true, "sudo_password": PASSWORD})).await;
        let failing = json!({"sudo": true, "sudo_password": PASSWORD, "cmd": "id -un >>runs; cat - runs; false"});
        let (_, result) = host.bed.run("core.remote", host.parameters(&failing)).await;
        assert_eq!(result["127.0.0.1"]["stdout"], "root", "{result}");
        assert!(!result.to_string().contains("password for"), "{result}");
        let wrong = host.parameters(&json!({"sudo": true, "sudo_password": "wrong"}));
        assert_eq!(host.bed.run("core.remote", wrong).await.0, Status::Failed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn root_processes_end_however_they_began_but_earlier_daemons_stay() {
    let Some(host) = Host::new("", "NOPASSWD: ALL", "use_pty").await else { return };
    let (id, daemon) = host.start(&json!({"cmd": "sudo setsid -f sh job >/dev/null 2>&1"})).await;
    assert_eq!(host.bed.completed(id).await.status, Status::Succeeded);
    host.assert_stops(json!({"sudo": true})).await;
    for cmd in ["sudo sh -c 'sh job && echo ok'", "exec sudo sh job", "sh wrapper", "env -i setsid -w sh job"] {
        host.assert_stops(json!({ "cmd": cmd })).await;
    }
    assert!(is_alive(daemon));
}

#[tokio::test(flavor = "multi_thread")]
async fn process_beyond_the_rights_of_sudo_is_reported() {
    let Some(host) = Host::new("", "NOPASSWD: /bin/sh job", "!use_pty").await else { return };
    let (timed_out, _) = host.start(&json!({"cmd": "sudo /bin/sh job", "timeout": 5})).await;
    let (canceled, pid) = host.start(&json!({"cmd": "sudo /bin/sh job"})).await;
    cancel(&host.bed.services, canceled, "ana").await.unwrap();
    assert_eq!(host.result(canceled).await["may_still_run_on"], json!(["127.0.0.1"]));
    assert!(is_alive(pid));
    let result = &host.result(timed_out).await["127.0.0.1"];
    assert!(result["may_still_run"] == true && result["timeout"] == true, "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dropped_connection_kills_nothing_and_the_execution_waits() {
    let all = [(true, "use_pty"), (false, "use_pty"), (true, "!use_pty")];
    for (sudo, defaults) in all.into_iter().take(quick_or_full(2, 3)) {
        let Some(host) = Host::new("", "NOPASSWD: ALL", defaults).await else { return };
        let (id, _) = host.start_and_disconnect(&json!({ "sudo": sudo })).await;
        std::fs::write(host.sshd.at("go"), "").unwrap();
        let result = &host.result(id).await["127.0.0.1"];
        assert!(result["error"].as_str().unwrap().ends_with("has ended, with an unknown result."), "{result}");
        assert!(host.sshd.at("finished").exists(), "sudo: {sudo}, {defaults}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn disconnected_command_is_still_stopped_or_reported() {
    let Some(host) = Host::new("", "NOPASSWD: ALL", "use_pty").await else { return };
    let (canceled, pid) = host.start_and_disconnect(&json!({"sudo": true})).await;
    cancel(&host.bed.services, canceled, "ana").await.unwrap();
    assert!(host.result(canceled).await.get("may_still_run_on").is_none() && !is_alive(pid));

    let (timed_out, pid) = host.start_and_disconnect(&json!({"timeout": 5})).await;
    assert_eq!(host.bed.completed(timed_out).await.status, Status::Timeout);
    assert!(!is_alive(pid));

    let (locked_out, pid) = host.start(&json!({})).await;
    std::fs::write(host.sshd.at("authorized"), "").unwrap();
    drop_connection(&pid);
    cancel(&host.bed.services, locked_out, "ana").await.unwrap();
    assert_eq!(host.result(locked_out).await["may_still_run_on"], json!(["127.0.0.1"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_directory_runs_nothing_and_commands_stop_in_any_login_shell() {
    for shell in ["sh", "fish", "zsh"].into_iter().take(quick_or_full(1, 3)) {
        let config = format!("ForceCommand exec {shell} -c \"$SSH_ORIGINAL_COMMAND\"");
        let Some(host) = Host::new(&config, "NOPASSWD: ALL", "use_pty").await else { return };
        for sudo in [false, true] {
            let given = json!({"sudo": sudo, "cwd": host.sshd.at("missing"), "cmd": "true; echo reached"});
            let (status, result) = host.bed.run("core.remote", host.parameters(&given)).await;
            assert!(status == Status::Failed && !result.to_string().contains("\"reached"), "{shell}: {result}");
            host.assert_stops(json!({ "sudo": sudo })).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn background_jobs_outlive_sudo_and_hangups_can_be_trapped() {
    for defaults in ["!use_pty", "use_pty"] {
        let Some(host) = Host::new("", "NOPASSWD: ALL", defaults).await else { return };
        std::fs::write(host.sshd.at("reload"), "trap 'echo reloaded' HUP; kill -HUP $$").unwrap();
        for (before, reloads) in [("sh reload", defaults == "!use_pty"), ("sh reload; : HUP", true)] {
            let cmd = format!("{before}; sh job >/dev/null 2>&1 & exit 3");
            let (_, result) = host.bed.run("core.remote", host.parameters(&json!({"sudo": true, "cmd": cmd}))).await;
            let (stdout, result) = (if reloads { "reloaded" } else { "" }, &result["127.0.0.1"]);
            assert!(result["return_code"] == 3 && result["stdout"] == stdout, "{defaults}, {cmd}: {result}");
            std::fs::write(host.sshd.at("go"), "").unwrap();
            let what = format!("the job finishes with {defaults} after {before}");
            eventually(&what, || async { std::fs::remove_file(host.sshd.at("finished")).ok() }).await;
            std::fs::remove_file(host.sshd.at("go")).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_under_sudo_outlasts_the_shells_above_it() {
    let wrapper = "ForceCommand sh -c \"$SSH_ORIGINAL_COMMAND\"; exit";
    for (config, is_disconnected) in [("", false), ("", true), (wrapper, false)] {
        let patient = |options: &mut RunnerOptions| options.kill_grace = Duration::from_secs(60);
        let Some(host) = Host::with(config, "NOPASSWD: ALL", "!use_pty", patient).await else { return };
        let job = "trap 'sleep 0.5 && touch cleaned; exit' TERM; exec 2>/dev/null; echo $$ >pid; \
                   while [ -e job ]; do sleep 0.1; done";
        std::fs::write(host.sshd.at("job"), job).unwrap();
        let given = json!({"sudo": true});
        let (id, _) = if is_disconnected { host.start_and_disconnect(&given).await } else { host.start(&given).await };
        cancel(&host.bed.services, id, "ana").await.unwrap();
        let result = host.result(id).await;
        assert!(host.sshd.at("cleaned").exists(), "{config}, disconnected: {is_disconnected}: {result}");
        assert!(result.get("may_still_run_on").is_none() && !result.to_string().contains("Terminated"), "{result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_run_and_stop_behind_wrappers_and_in_zsh_with_extended_patterns() {
    for (shell, redirection, stdout, stderr) in [
        ("sh", "2>/dev/null", "out", ""),
        ("sh", ">/dev/null", "", "err"),
        ("sh", "2>&1", "out\nerr", ""),
        ("zsh -o extendedglob", "", "out", "err"),
    ] {
        let config = format!("ForceCommand {shell} -c \"$SSH_ORIGINAL_COMMAND\" {redirection}");
        let Some(host) = Host::new(&config, "NOPASSWD: ALL", "use_pty").await else { return };
        let (_, result) = host.bed.run("core.remote", host.parameters(&json!({"cmd": "echo out; echo err >&2"}))).await;
        let result = &result["127.0.0.1"];
        assert!(result["stdout"] == stdout && result["stderr"] == stderr, "{config}: {result}");
        host.assert_stops(json!({})).await;
    }
}
