//! The commands for operators on a node's host, against a node that runs here.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Node(Child);

impl Node {
    /// Starts a node and waits until it is ready. Its log goes to a file beside the data directory.
    pub fn start(data_dir: &Path) -> Self {
        Self::start_with(data_dir, &[])
    }

    /// Like [`Self::start`], but with further environment variables.
    fn start_with(data_dir: &Path, variables: &[(&str, &str)]) -> Self {
        let mut command = Command::new(env!("CARGO_BIN_EXE_squall"));
        // Otherwise each node would build a virtualenv in the background, with packages from an index.
        command.env("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]").envs(variables.iter().copied());
        command.args(["dev", "--listen", "127.0.0.1:0", "--log-level", "warn", "--data-dir"]).arg(data_dir);
        let log = std::fs::File::create(log_file(data_dir)).unwrap();
        let node = Self(command.stdout(Stdio::null()).stderr(log).spawn().unwrap());
        let began = Instant::now();
        while !squall(data_dir, &["env"]).status.success() {
            assert!(began.elapsed() < TEST_TIMEOUT, "the node isn't ready");
            std::thread::sleep(Duration::from_millis(100));
        }
        node
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

pub fn log_file(data_dir: &Path) -> PathBuf {
    data_dir.with_extension("log")
}

pub fn squall(data_dir: &Path, arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_squall")).args(arguments).arg("--data-dir").arg(data_dir).output().unwrap()
}

/// Runs a command that must succeed, and returns its output.
pub fn succeed(data_dir: &Path, arguments: &[&str]) -> String {
    let output = squall(data_dir, arguments);
    let (out, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{arguments:?}: {out}{errors}");
    out.into_owned()
}

#[test]
fn operators_need_no_login_on_the_host() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    assert!(!squall(&data, &["self-check"]).status.success(), "no node runs yet");

    let _node = Node::start(&data);
    let checks = succeed(&data, &["self-check"]);
    assert_eq!(checks.matches("ok ").count(), 3, "{checks}");
    assert!(succeed(&data, &["cluster", "status"]).contains("timers"));
    let found = succeed(&data, &["purge", "executions", "--older-than", "0s", "--dry-run"]);
    assert!(found.starts_with("2 executions"), "{found}");
    let purged = succeed(&data, &["purge", "executions", "--older-than", "0s"]);
    assert!(purged.trim_end().ends_with("deleted 2 executions"), "{purged}");
    let left = succeed(&data, &["purge", "executions", "--older-than", "0s"]);
    assert!(left.starts_with("0 executions"), "{left}");
}

#[test]
fn doctor_names_mistakes_and_what_to_do() {
    let dir = tempfile::tempdir().unwrap();
    let (data, config) = (dir.path().join("data"), dir.path().join("squall.toml"));
    std::fs::write(&config, format!("[node]\ndata_dir = {data:?}\n[runners]\npython = \"/no/python\"\n")).unwrap();
    let doctor = || {
        let output =
            Command::new(env!("CARGO_BIN_EXE_squall")).args(["doctor", "--config"]).arg(&config).output().unwrap();
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let (is_well, text) = doctor();
    assert!(!is_well && text.contains("FAIL  node: no node on") && !data.exists(), "{text}");
    let _node = Node::start(&data);
    let (is_well, text) = doctor();
    assert!(is_well && text.contains("ok    nodes"), "{text}");
    assert!(!text.contains("redundancy"), "a single node has none to lose: {text}");
    assert!(text.contains("WARN  python") && text.contains("set action_executions_ttl"), "{text}");
}

#[test]
fn limit_that_is_not_enforced_is_reported_and_actions_run() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    // No kernel accepts a limit above 2^22 processes.
    let _node = Node::start_with(&data, &[("SQUALL_RUNNERS__ACTION_PROCESSES", "1000000000")]);
    succeed(&data, &["self-check"]);
    // The doctor reads the line from the readiness that the node publishes.
    let began = Instant::now();
    loop {
        let text = String::from_utf8_lossy(&squall(&data, &["doctor"]).stdout).into_owned();
        let is_warning =
            |line: &str| line.starts_with("WARN  limits") && line.contains("action_processes is not enforced");
        if text.lines().any(is_warning) && !text.contains("FAIL") {
            break;
        }
        assert!(began.elapsed() < TEST_TIMEOUT, "{text}");
        std::thread::sleep(Duration::from_millis(100));
    }
}
