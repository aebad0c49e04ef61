//! Real processes: output, limits, signals, descendants.

use std::path::Path;
use std::time::{Duration, Instant};

use runners::live_output::LiveOutput;
use runners::process::spawn::own_environment;
use runners::process::{Child, Command, Exit, Limits, Pipes, Process, ProcessOutcome, supervise};
use runners::stop::{StopReason, StopReceiver};
use test_support::{is_alive, until};
use tokio::sync::watch;

use crate::common::PROCESS_TIMEOUT;

const LIMITS: Limits =
    Limits { timeout: Some(Duration::from_secs(20)), grace: Duration::from_millis(300), output: 1 << 20 };

fn start(script: &str) -> (Child, Pipes) {
    let (pipes, stdout, stderr) = Pipes::open(None).unwrap();
    let child = Command {
        program: "/bin/sh".to_owned(),
        args: vec!["sh".to_owned(), "-c".to_owned(), script.to_owned()],
        environment: own_environment(),
        descriptors: vec![(stdout, 1), (stderr, 2)],
        ..Command::default()
    }
    .spawn()
    .unwrap();
    (child, pipes)
}

/// Says that the process doesn't wait for the node.
fn never_waits() -> watch::Receiver<bool> {
    watch::channel(false).1
}

async fn run(script: &str, limits: Limits) -> ProcessOutcome {
    let (mut child, pipes) = start(script);
    let (_stopper, mut stop) = StopReceiver::new();
    supervise(&mut child, pipes, limits, &mut stop, &LiveOutput::none(), never_waits()).await.unwrap()
}

fn read_pid(path: &Path) -> Option<i32> {
    std::fs::read_to_string(path).ok()?.trim().parse().ok()
}

#[tokio::test]
async fn output_and_exit_codes() {
    let done = run("echo out; echo err >&2; exit 3", LIMITS).await;
    assert_eq!(done.exit, Exit::Code(3));
    assert_eq!((done.stdout.into_text().as_str(), done.stderr.into_text().as_str()), ("out\n", "err\n"));
    assert_eq!(run("kill -TERM $$", LIMITS).await.exit, Exit::Signal(15));
    assert!(!run("kill -KILL $$", LIMITS).await.timed_out);
    // Standard input is empty, and the process inherits no other descriptors.
    let script = "cat; ls /proc/self/fd | wc -l; ps -o pid= -o sid= -p $$ | awk '{print ($1 == $2)}'";
    let inherited = std::process::Command::new("sh").args(["-c", "ls /proc/self/fd | wc -l"]).output().unwrap();
    let inherited = String::from_utf8(inherited.stdout).unwrap();
    assert_eq!(run(script, LIMITS).await.stdout.into_text(), format!("{inherited}1\n"));
}

#[tokio::test]
async fn a_program_that_can_not_start_is_an_error() {
    let command = |program: &str, directory: &str| Command {
        program: program.to_owned(),
        directory: Some(directory.to_owned()),
        ..Command::default()
    };
    for command in [command("/no-such-program", "/"), command("/bin/sh", "/no-such-directory")] {
        assert_eq!(command.spawn().unwrap_err().kind(), std::io::ErrorKind::NotFound);
    }
}

#[tokio::test]
async fn a_time_out_ends_the_whole_session() {
    let directory = tempfile::tempdir().unwrap();
    let pids = ["child", "own-group", "stubborn"].map(|name| directory.path().join(name));
    // Starts a child in the same process group, one in its own group, and one that ignores SIGTERM.
    let script = format!(
        "echo started; sleep 100 & echo $! > {0}; \
         bash -c 'set -m; sleep 100 & echo $! > {1}; wait' & \
         sh -c 'trap \"\" TERM; echo $$ > {2}; while :; do sleep 0.05; done' & \
         wait",
        pids[0].display(),
        pids[1].display(),
        pids[2].display()
    );
    let (mut child, pipes) = start(&script);
    until("all have begun", PROCESS_TIMEOUT, async || pids.iter().all(|path| read_pid(path).is_some())).await;
    let limits = Limits { timeout: Some(Duration::from_millis(200)), ..LIMITS };
    let (_stopper, mut stop) = StopReceiver::new();
    let begun = Instant::now();
    let done = supervise(&mut child, pipes, limits, &mut stop, &LiveOutput::none(), never_waits()).await.unwrap();
    assert!(done.timed_out);
    assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
    assert_eq!(done.stdout.into_text(), "started\n");
    for path in &pids {
        let pid = read_pid(path).unwrap();
        until("all descendants end", PROCESS_TIMEOUT, async || !is_alive(pid)).await;
    }
}

#[tokio::test]
async fn the_grace_period_lasts_until_the_last_process_has_ended() {
    let directory = tempfile::tempdir().unwrap();
    let ready = directory.path().join("ready");
    // The shell ends at once. Its child leaves the cleanup to a process that starts after the signal.
    let child = format!("trap \"(sleep 0.3; echo released) & exit\" TERM; sleep 100 & : >{}; wait", ready.display());
    let (mut child, pipes) = start(&format!("sh -c '{child}'; echo unreached"));
    until("the child is ready", PROCESS_TIMEOUT, async || ready.exists()).await;
    let (stopper, mut stop) = StopReceiver::new();
    stopper.stop(StopReason::Cancel);
    let limits = Limits { grace: Duration::from_secs(100), ..LIMITS };
    let live = LiveOutput::none();
    let done = supervise(&mut child, pipes, limits, &mut stop, &live, never_waits());
    let done = tokio::time::timeout(PROCESS_TIMEOUT, done).await.unwrap().unwrap();
    assert_eq!(done.exit, Exit::Signal(15));
    assert_eq!(done.stdout.into_text(), "released\n");
}

#[tokio::test]
async fn a_script_that_ignores_sigterm_is_killed() {
    let (mut child, pipes) = start("trap '' TERM; echo ready; while :; do sleep 0.05; done");
    let (stopper, mut stop) = StopReceiver::new();
    let pid = child.pid();
    let begun = Instant::now();
    stopper.stop(StopReason::Cancel);
    let done = supervise(&mut child, pipes, LIMITS, &mut stop, &LiveOutput::none(), never_waits()).await.unwrap();
    assert_eq!((done.stopped, done.timed_out), (Some(StopReason::Cancel), false));
    assert!(begun.elapsed() < Duration::from_secs(5));
    assert!(!is_alive(pid));
}

#[tokio::test]
async fn a_lost_session_kills_without_asking() {
    let limits = Limits { grace: Duration::from_secs(100), ..LIMITS };
    let (mut child, pipes) = start("trap '' TERM; while :; do sleep 0.05; done");
    let (stopper, mut stop) = StopReceiver::new();
    stopper.stop(StopReason::Cancel);
    stopper.stop(StopReason::SessionLost);
    let begun = Instant::now();
    let done = supervise(&mut child, pipes, limits, &mut stop, &LiveOutput::none(), never_waits()).await.unwrap();
    assert_eq!((done.stopped, done.exit), (Some(StopReason::SessionLost), Exit::Signal(9)));
    assert!(begun.elapsed() < Duration::from_secs(5));
}

#[tokio::test]
async fn a_daemon_that_keeps_the_pipe_does_not_keep_the_run() {
    let begun = Instant::now();
    let done = run("sleep 5 & echo $!", LIMITS).await;
    assert!(begun.elapsed() < Duration::from_secs(3));
    assert_eq!(done.exit, Exit::Code(0));
    let pid: i32 = done.stdout.into_text().trim().parse().unwrap();
    assert!(is_alive(pid), "what an action leaves behind on purpose stays");
    assert!(runners::process::signal_session(pid, nix::sys::signal::Signal::SIGKILL).await);
    let _ = nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), nix::sys::signal::Signal::SIGKILL);
}

#[tokio::test]
async fn a_dropped_run_leaves_nothing_behind() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("pid");
    let (mut child, pipes) = start(&format!("sleep 100 & echo $! > {}; wait", path.display()));
    let leader = child.pid();
    let (_stopper, mut stop) = StopReceiver::new();
    let live = LiveOutput::none();
    {
        let watch = supervise(&mut child, pipes, LIMITS, &mut stop, &live, never_waits());
        let written = until("the pid is written", PROCESS_TIMEOUT, async || read_pid(&path).is_some());
        tokio::select! {
            _ = watch => panic!("it does not end by itself"),
            () = written => {}
        }
    }
    drop(child);
    let pid = read_pid(&path).unwrap();
    until("both end", PROCESS_TIMEOUT, async || !is_alive(pid) && !is_alive(leader)).await;
}

#[tokio::test]
async fn dropped_process_is_reaped() {
    let mut dropped = Vec::new();
    for _ in 0..20 {
        let (child, _pipes) = start("sleep 100");
        dropped.push(child.pid());
    }
    let is_there = |pid: &i32| Path::new(&format!("/proc/{pid}")).exists();
    until("all end", PROCESS_TIMEOUT, async || !dropped.iter().any(|pid| is_alive(*pid))).await;
    run("true", LIMITS).await;
    assert_eq!(dropped.iter().filter(|pid| is_there(pid)).count(), 0, "they stay as zombies");
}

/// Leaves out the pages of the program itself, of which a first call can map many megabytes.
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

#[tokio::test]
async fn a_hundred_megabytes_do_not_grow_memory() {
    let before = resident_kib();
    let done = run("head -c 104857600 /dev/zero | tr '\\0' 'x'; echo end >&2", LIMITS).await;
    let grown = resident_kib().saturating_sub(before);
    assert_eq!(done.exit, Exit::Code(0), "the pipe is drained to the end");
    assert!(done.stdout.is_truncated());
    let text = done.stdout.into_text();
    assert!(
        text.ends_with("\n[truncated: the limit runners.max_output_size is 1048576 bytes, 104857600 were written]\n")
    );
    assert_eq!(text.find('\n'), Some(1 << 20));
    assert_eq!(done.stderr.into_text(), "end\n");
    assert!(grown < 16 * 1024, "grew by {grown} KiB");
}

#[tokio::test]
async fn output_that_is_not_utf8_is_replaced() {
    let done = run("printf 'a\\377b'; printf '\\303' >&2", LIMITS).await;
    assert_eq!(done.stdout.into_text(), "a\u{fffd}b");
    assert_eq!(done.stderr.into_text(), "\u{fffd}");
}
