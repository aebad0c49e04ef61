//! Commands with `durable: true` start once, and only their host can leave their result unknown.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use bus::Queue;
use domain::Settings;
use domain::executions::run::adoption;
use model::{Id, Session, Status};
use runners::{Registry, RunnerOptions, Worker};
use serde_json::{Value, json};
use store::{Batch, Store, StoreError, Write, WriteOutcome};
use test_services::cancel;
use test_services::intercept::{Intercept, Intercepted};
use test_support::sshd::{Machine, PASSWORD, Sshd, USER, output};
use test_support::{eventually, is_alive, object};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::{here, log_in_to, pid_in};
use crate::common::Bed;

/// Ends once it finds the file `go`, or the test is over.
const JOB: &str =
    "echo >>runs; echo before; echo $$ >pid; while [ -e job ] && [ ! -e go ]; do sleep 0.1; done; echo after";

pub struct Host {
    pub sshd: Sshd,
    pub bed: Bed,
    pub stall: Arc<Stall>,
}

/// Delays the response to the write that records a script or a note. This simulates a node that freezes just before it
/// tells the host to go ahead.
#[derive(Debug, Default)]
pub struct Stall {
    pub is_armed: AtomicBool,
    pub began: CancellationToken,
    pub end: CancellationToken,
}

#[derive(Debug)]
struct Stalling(Arc<dyn Store>, Arc<Stall>);

#[async_trait]
impl Intercept for Stalling {
    fn inner(&self) -> &dyn Store {
        self.0.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        let has_entry = |body: &str| body.contains("\"started\"") || body.contains("\"noted\"");
        let is_record = |write: &Write| matches!(write, Write::Update { body, .. } if has_entry(body));
        let records = batch.writes.iter().any(is_record);
        let applied = self.0.commit(batch).await;
        if records && self.1.is_armed.swap(false, Ordering::SeqCst) {
            self.1.began.cancel();
            self.1.end.cancelled().await;
        }
        applied
    }
}

impl Host {
    async fn new() -> Option<Self> {
        Self::with("", "", "NOPASSWD: ALL").await
    }

    pub async fn with(mounts: &str, config: &str, rights: &str) -> Option<Self> {
        let sudoers = format!("{USER} ALL=(ALL) {rights}");
        let sshd = Sshd::on(Machine { mounts, ..Machine::default() }, "127.0.0.1", config, Some(&sudoers))?;
        std::fs::set_permissions(&sshd.directory, Permissions::from_mode(0o777)).unwrap();
        std::fs::write(sshd.at("job"), JOB).unwrap();
        let stall = Arc::<Stall>::default();
        let wrap = |inner| Arc::new(Intercepted(Stalling(inner, stall.clone()))) as Arc<dyn Store>;
        let bed = Bed::over(Settings::default(), |options| adjust(&sshd, options), Registry::default(), wrap).await;
        bed.add_action("core.remote", "remote-shell-cmd", "", json!({})).await;
        Some(Self { sshd, bed, stall })
    }

    fn parameters(&self, more: Value) -> Value {
        let hosts = here(&self.sshd);
        let cwd = self.sshd.directory.path();
        let mut given = object(json!({"hosts": hosts, "cwd": cwd, "cmd": "sh job", "durable": true}));
        given.extend(object(more));
        given.into()
    }

    async fn run(&self, more: Value) -> Value {
        self.bed.run("core.remote", self.parameters(more)).await.1["127.0.0.1"].take()
    }

    /// Returns the execution, and the pid of its job.
    async fn start(&self, more: Value) -> (Id, String) {
        let id = self.bed.request("core.remote", self.parameters(more)).await.id;
        let pid = pid_in(&self.sshd.at("pid")).await;
        std::fs::remove_file(self.sshd.at("pid")).unwrap();
        (id, pid)
    }

    fn go(&self) {
        std::fs::write(self.sshd.at("go"), "").unwrap();
    }

    pub async fn end(&self, id: Id) -> (Status, Value) {
        let done = self.bed.completed(id).await;
        (done.status, self.bed.result(&done.doc).await["127.0.0.1"].take())
    }

    fn runs(&self) -> usize {
        std::fs::read(self.sshd.at("runs")).unwrap_or_default().len()
    }

    /// Starts the pool of another node, and gives it the attempt as recovery does.
    pub async fn adopt(&self, id: Id) -> (AbortOnDropHandle<()>, watch::Sender<Option<Session>>) {
        let mut options = RunnerOptions::default();
        adjust(&self.sshd, &mut options);
        let (session, on_session) = watch::channel(Some(Session { node: "n2".to_owned(), epoch: 2 }));
        let services = &self.bed.services;
        domain::executions::update(services, id, |execution, now| Ok(adoption::offer(execution, now))).await.unwrap();
        let pool =
            Worker::new(services.clone(), options, self.bed.tokens.clone(), on_session.into(), Registry::default());
        let pool = tokio::spawn(async { pool.run(CancellationToken::new()).await.unwrap() });
        // The first pool drops a job for an execution that it still has.
        eventually("the other node adopts it", || async {
            let execution = Arc::new(self.bed.read(id).await);
            services.enqueue_execution(Queue::Run, execution.clone()).await;
            (!execution.awaits_adoption()).then_some(())
        })
        .await;
        (AbortOnDropHandle::new(pool), session)
    }
}

fn adjust(sshd: &Sshd, options: &mut RunnerOptions) {
    log_in_to(sshd, options);
    options.output_limit = 1 << 20;
}

/// Returns the execution's directories on a host that shares them with this machine.
fn directories(id: Id) -> Vec<PathBuf> {
    let entries = ["/var/tmp", "/tmp", "/dev/shm"].into_iter().flat_map(|parent| std::fs::read_dir(parent).unwrap());
    entries
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.to_string_lossy().contains(&id.to_string()))
        .collect()
}

fn supervisor(id: Id) -> String {
    let text = std::fs::read_to_string(directories(id)[0].join("supervisor")).unwrap();
    text.split(' ').next().unwrap().to_owned()
}

#[tokio::test]
async fn login_that_is_cut_off_while_the_host_checks_the_key_is_repeated() {
    let directory = tempfile::tempdir().unwrap();
    let cut = directory.path().join("cut");
    let config = format!("AuthorizedKeysCommand /bin/sh {}\nAuthorizedKeysCommandUser root", cut.display());
    let Some(host) = Host::with("", &config, "NOPASSWD: ALL").await else { return };
    // The first login finds no file with keys, so sshd runs the command.
    std::fs::rename(host.sshd.at("authorized"), host.sshd.at("withheld")).unwrap();
    let script = format!("cd {} && mv withheld authorized && kill -s KILL $PPID", host.sshd.directory.path().display());
    std::fs::write(cut, script).unwrap();
    host.go();
    let result = host.run(json!({})).await;
    assert_eq!(result["stdout"], "before\nafter", "{result}");
    assert_eq!(host.runs(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn late_go_of_a_frozen_node_starts_nothing() {
    let Some(host) = Host::new().await else { return };
    host.stall.is_armed.store(true, Ordering::SeqCst);
    let id = host.bed.request("core.remote", host.parameters(json!({}))).await.id;
    host.stall.began.cancelled().await;
    let frozen = supervisor(id);
    let _other = host.adopt(id).await;
    pid_in(&host.sshd.at("pid")).await;
    host.stall.end.cancel();
    eventually("the first launcher gives up", || async { (!is_alive(&frozen)).then_some(()) }).await;
    host.go();
    let (status, result) = host.end(id).await;
    assert_eq!((status, host.runs(), &result["stdout"]), (Status::Succeeded, 1, &json!("before\nafter")), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn attempt_whose_node_is_lost_right_after_the_claim_runs_once() {
    let Some(mut host) = Host::new().await else { return };
    host.bed.stop_pool().await;
    host.bed.add_action("linux.wait_for_ssh", "python-script", "", json!({"hostname": {"type": "string"}})).await;
    host.go();
    for (action, parameters) in
        [("core.remote", host.parameters(json!({}))), ("linux.wait_for_ssh", json!({"hostname": here(&host.sshd)}))]
    {
        let requested = host.bed.request(action, parameters).await;
        let claim = model::Claim { node: "lost".to_owned(), session: 1 };
        let info = model::RunnerInfo { hostname: "lost".to_owned(), pid: 1 };
        domain::executions::claim(&host.bed.services, &requested, claim, info).await.unwrap();
        let _other = host.adopt(requested.id).await;
        let done = host.bed.completed(requested.id).await;
        assert_eq!((done.status, done.attempt, host.runs()), (Status::Succeeded, 1, 1), "{:?}", done.result);
        assert_eq!(done.remote_work, None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_that_follow_several_hosts_store_each_line_once() {
    let Some(host) = Host::new().await else { return };
    let hosts = ["a", "b"].map(|name| format!("{} as {name}", here(&host.sshd))).join(",");
    let cmd = "for n in $(seq 15); do echo $n; echo e$n >&2; sleep 0.1; done & sh job >/dev/null; wait";
    let (id, _) = host.start(json!({"hosts": hosts, "cmd": cmd})).await;
    let _other = host.adopt(id).await;
    host.go();
    assert_eq!((host.end(id).await.0, host.runs()), (Status::Succeeded, 2));
    let log = host.bed.output(id).await;
    for start in ["[a] ", "[b] ", "[a] e", "[b] e"] {
        let numbers = log.lines().filter_map(|line| line.strip_prefix(start)?.parse::<u32>().ok());
        assert_eq!(Vec::from_iter(numbers), Vec::from_iter(1..=15), "{log}");
    }
    eventually("the directories are removed", || async { directories(id).is_empty().then_some(()) }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn host_enforces_the_time_limit_without_a_node() {
    for more in [json!({"timeout": 3}), json!({"timeout": 3, "sudo": true, "sudo_password": PASSWORD})] {
        let Some(mut host) = Host::with("", "", "ALL").await else { return };
        let (id, pid) = host.start(more.clone()).await;
        host.bed.stop_pool().await;
        eventually("the host ends the job", || async { (!is_alive(&pid)).then_some(()) }).await;
        let _other = host.adopt(id).await;
        let (status, result) = host.end(id).await;
        assert!(status == Status::Timeout && result["may_still_run"].is_null(), "{more}: {result}");
        assert_eq!((&result["stdout"], &result["stderr"]), (&json!("before"), &json!("")), "{more}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cancellation_between_two_nodes_stops_the_script() {
    let Some(mut host) = Host::new().await else { return };
    let (id, pid) = host.start(json!({"sudo": true, "env": {"KEY": "s3cr3t-value"}})).await;
    for directory in directories(id) {
        let found = std::process::Command::new("grep").args(["-r", "-D", "skip", "s3cr3t"]).arg(directory).output();
        assert_eq!(found.unwrap().stdout, b"", "a variable rests on the host");
    }
    host.bed.stop_pool().await;
    assert!(host.bed.read(id).await.awaits_adoption() && is_alive(&pid));
    cancel(&host.bed.services, id, "ana").await.unwrap();
    let _other = host.adopt(id).await;
    let (status, result) = host.end(id).await;
    assert!(status == Status::Canceled && result["may_still_run"].is_null() && !is_alive(pid), "{result}");
    assert_eq!(result["stdout"], "before");
}

#[tokio::test(flavor = "multi_thread")]
async fn abandoned_result_says_what_the_host_has_done() {
    let boot = tempfile::NamedTempFile::new().unwrap();
    std::fs::set_permissions(&boot, Permissions::from_mode(0o644)).unwrap();
    let mounts = format!("mount --bind {} /proc/sys/kernel/random/boot_id", boot.path().display());
    let Some(host) = Host::with(&mounts, "", "ALL").await else { return };
    for (runs, event) in (1..).zip(["rebooted", "has lost the script's directory", "has killed the shell"]) {
        let (id, pid) = host.start(json!({})).await;
        let supervisor = supervisor(id);
        match runs {
            1 => std::fs::write(&boot, "another\n").unwrap(),
            2 => directories(id).iter().for_each(|directory| std::fs::remove_dir_all(directory).unwrap()),
            _ => {}
        }
        output("kill", &["-KILL", &supervisor]);
        if runs == 1 {
            output("kill", &["-KILL", &pid]);
        }
        let commands = host.sshd.commands();
        host.sshd.drop_connections();
        if runs > 1 {
            eventually("the node watches the job", || async { (host.sshd.commands() > commands + 1).then_some(()) })
                .await;
            assert_eq!(host.bed.read(id).await.status, Status::Running, "{event}");
            output("kill", &["-KILL", &pid]);
        }
        let (status, result) = host.end(id).await;
        assert!(status == Status::Abandoned && result["error"].as_str().unwrap().contains(event), "{event}: {result}");
        assert!(result["may_still_run"].is_null() && host.runs() == runs, "{event}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn host_without_a_process_table_signals_its_script_but_confirms_nothing() {
    let Some(host) = Host::with("mount -t tmpfs none /proc", "", "ALL").await else { return };
    let (id, pid) = host.start(json!({"cmd": "exec sh job", "timeout": 3})).await;
    let (status, result) = host.end(id).await;
    assert!(status == Status::Timeout && result["may_still_run"] == true && !is_alive(pid), "{result}");
    directories(id).iter().for_each(|directory| std::fs::remove_dir_all(directory).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn host_that_stays_unreachable_may_still_run_the_script() {
    let Some(host) = Host::new().await else { return };
    let (id, _) = host.start(json!({"timeout": 10})).await;
    std::fs::write(host.sshd.at("authorized"), "").unwrap();
    host.sshd.drop_connections();
    let (status, result) = host.end(id).await;
    assert!(status == Status::Abandoned && result["may_still_run"] == true, "{result}");
    assert!(result["error"].as_str().unwrap().contains("stayed unreachable"), "{result}");
    directories(id).iter().for_each(|directory| std::fs::remove_dir_all(directory).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn command_cannot_tell_that_it_is_durable() {
    let Some(host) = Host::with("", "MaxSessions 1", "NOPASSWD: ALL").await else { return };
    for cmd in [
        "grep '^Sig[IB]' /proc/self/status; umask; ulimit -f; ls /proc/self/fd; cat",
        "env | grep -v '^SSH_\\|^ST2_ACTION_[AE]\\|^_=' | sort",
        "echo one >/dev/stdout; echo two >/dev/stdout; echo three >/dev/stderr; printf 'a\\000\\036b'",
        "trap 'echo trapped; exit 7' TERM; kill 0; sleep 60",
        "(sleep 60 & echo $! >>daemons); echo started",
        "seq 100000 | head -n 1; echo ${PIPESTATUS[0]}; seq 9 >$SQUALL_OUTPUT_DIR/n; exit 200",
    ] {
        let mut plain = host.run(json!({"cmd": cmd, "durable": false})).await;
        let mut durable = host.run(json!({ "cmd": cmd })).await;
        for result in [&mut plain, &mut durable] {
            result["files"]["n"]["$file"].take();
        }
        assert_eq!(durable, plain, "{cmd}");
    }
    for daemon in std::fs::read_to_string(host.sshd.at("daemons")).unwrap().lines() {
        output("kill", &[daemon]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn daemon_that_keeps_printing_neither_uses_up_the_time_limit_nor_is_ended() {
    let Some(host) = Host::new().await else { return };
    let cmd = "while [ -e job ]; do echo tick; sleep 0.1; done & echo $! >pid";
    let (id, daemon) = host.start(json!({"cmd": cmd, "timeout": 8})).await;
    let (status, result) = host.end(id).await;
    let ticks = result["stdout"].as_str().unwrap().lines().count();
    assert!(status == Status::Succeeded && ticks < 80 && is_alive(daemon), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn end_of_the_output_survives_the_limit_and_a_full_disk() {
    let Some(host) = Host::with("mount -t tmpfs -o size=12m none /var/tmp", "", "ALL").await else { return };
    let result = host.run(json!({"cmd": "seq 3000000; du -ms /var/tmp 2>/dev/null | cut -f 1 >&2"})).await;
    let stdout = result["stdout"].as_str().unwrap();
    assert!(
        stdout.starts_with("1\n2\n") && stdout.contains("\n2999999\n3000000\n"),
        "{}",
        &stdout[stdout.len() - 300..]
    );
    assert!(stdout.ends_with("or more were written]") && result["succeeded"] == true, "{}", result["stderr"]);

    let fill = "cat /dev/zero >/var/tmp/full; echo $?";
    let result = host.run(json!({"cmd": format!("{fill}; seq 5000; rm /var/tmp/full; exit 3")})).await;
    let lines = Vec::from_iter(std::iter::once(1).chain(1..=5000).map(|line| line.to_string())).join("\n");
    assert!(result["return_code"] == 3 && result["stdout"] == lines, "{result}");
    assert!(result["stderr"].as_str().unwrap().contains("No space left"), "{result}");

    let result = host.run(json!({"cmd": format!("{fill}; seq 100000; rm /var/tmp/full")})).await;
    let stdout = result["stdout"].as_str().unwrap();
    assert!(stdout.contains("[lines are left out here") && stdout.ends_with("\n100000"), "{}", &stdout[..300]);
}

#[tokio::test(flavor = "multi_thread")]
async fn host_that_cannot_keep_the_state_runs_the_command_once_and_says_so() {
    for (mounts, config, rights, sudo, reason) in [
        ("", "", "NOPASSWD: ALL\nDefaults requiretty", true, "requiretty"),
        ("mount --bind /bin/false $(command -v mkfifo)", "", "ALL", false, "has room"),
        ("", "ForceCommand cd; sh job", "ALL", false, "forced command"),
    ] {
        let Some(host) = Host::with(mounts, config, rights).await else { return };
        host.go();
        let id = host.bed.request("core.remote", host.parameters(json!({ "sudo": sudo }))).await.id;
        let (_, result) = host.end(id).await;
        eventually("nothing is left", || async { directories(id).is_empty().then_some(()) }).await;
        assert!(result["not_durable"].as_str().is_some_and(|text| text.contains(reason)), "{reason}: {result}");
        assert_eq!((host.runs(), &result["stdout"]), (1, &json!("before\nafter")), "{reason}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn old_directories_are_removed_and_an_actions_own_parameter_stays_its_own() {
    let Some(host) = Host::with("mount -t tmpfs none /var/tmp", "", "ALL").await else { return };
    let old = "cd /var/tmp; mkdir .st2-{old,new}.run; for it in .st2-{old,new}.run; do : >$it/removal; done";
    host.run(json!({"cmd": format!("{old}; touch -d '9 days ago' .st2-old.run")})).await;
    eventually("only the old directory is removed", || async {
        (host.run(json!({"cmd": "ls -A /var/tmp", "durable": false})).await["stdout"] == ".st2-new.run").then_some(())
    })
    .await;

    let pack = host.bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("actions/queue.sh"), "#!/bin/sh\necho \"$@\"").unwrap();
    host.bed.add_pack("test", &pack).await;
    host.bed.add_action("test.queue", "remote-shell-script", "queue.sh", json!({"durable": {"type": "boolean"}})).await;
    let (_, result) = host.bed.run("test.queue", json!({"hosts": here(&host.sshd), "durable": true})).await;
    assert_eq!(result["127.0.0.1"]["stdout"], "--durable", "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_script_is_followed_where_it_has_started_and_starts_nowhere_else() {
    let Some(mut host) = Host::new().await else { return };
    let pack = host.bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    std::fs::write(pack.join("actions/job.sh"), "#!/bin/sh\nsh job >$SQUALL_OUTPUT_DIR/report").unwrap();
    host.bed.add_pack("test", &pack).await;
    let parameters = json!({"durable": {"default": true}, "parallel": {"default": false}});
    host.bed.add_action("test.job", "remote-shell-script", "job.sh", parameters).await;
    let hosts = ["a", "b"].map(|name| format!("{} as {name}", here(&host.sshd))).join(",");
    let id = host.bed.request("test.job", json!({"hosts": hosts, "cwd": host.sshd.at("")})).await.id;
    pid_in(&host.sshd.at("pid")).await;
    host.bed.stop_pool().await;
    std::fs::remove_file(pack.join("actions/job.sh")).unwrap();
    let _other = host.adopt(id).await;
    host.go();
    let result = host.bed.result(&host.bed.completed(id).await.doc).await;
    assert!(result["a"]["succeeded"] == true && result["a"]["files"]["report"]["size"] == 13, "{result}");
    assert!(result["b"]["error"].as_str().unwrap().starts_with("Not started.") && host.runs() == 1, "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_attempt_follows_its_script_and_starts_no_other() {
    let Some(mut host) = Host::new().await else { return };
    let parameters = json!({"durable": {"default": true}, "parallel": {"default": false}});
    host.bed.add_action("core.in_turn", "remote-shell-cmd", "", parameters).await;
    let hosts = ["a", "b"].map(|name| format!("{} as {name}", here(&host.sshd))).join(",");
    let id = host.bed.request("core.in_turn", host.parameters(json!({ "hosts": hosts }))).await.id;
    pid_in(&host.sshd.at("pid")).await;
    host.bed.stop_pool().await;
    let restore = |execution: &mut model::Execution, _| {
        execution.remote_work.as_mut().unwrap().is_restored = true;
        Ok(true)
    };
    domain::executions::update(&host.bed.services, id, restore).await.unwrap();
    let _other = host.adopt(id).await;
    host.go();
    let done = host.bed.completed(id).await;
    let result = host.bed.result(&done.doc).await;
    assert_eq!((done.status, host.runs(), &result["a"]["stdout"]), (Status::Abandoned, 1, &json!("before\nafter")));
    assert!(result["b"]["may_still_run"] == true && result["b"].to_string().contains("from a backup"), "{result}");
}
