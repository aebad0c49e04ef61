//! Compares `core.http` with Python's `requests` on the same servers and proxies. `cases.py` has the table.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use model::Status;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const PACKAGES: &[&str] = &["requests==2.34.2", "urllib3==2.7.0", "PySocks==1.7.1"];
const CASES_VARIABLE: &str = "SQUALL_TEST_HTTP_CASES";

#[derive(Debug, Serialize, Deserialize)]
struct Case {
    name: String,
    environment: BTreeMap<String, String>,
    parameters: Value,
    expected: Outcome,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Outcome {
    /// The response that `requests` got, which names the route of the request.
    Body(String),
    /// A part of the runner's error.
    Error(String),
}

#[test]
fn runner_connects_where_requests_does() {
    let Some(programs) = pypi::programs("requests-venv", PACKAGES).unwrap() else { return };
    let files = tempfile::tempdir().unwrap();
    let mut python = Command::new(programs.join("python"));
    python.args(["-B", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/http/comparison/cases.py")]);
    // The servers run until their standard input is closed.
    let mut servers = python.current_dir(&files).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    BufReader::new(servers.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let mut cases: Vec<Case> = serde_json::from_str(&line).expect("cases.py failed");
    cases.sort_by(|a, b| a.environment.cmp(&b.environment));
    let failures: String = cases.chunk_by(|a, b| a.environment == b.environment).filter_map(run_in_process).collect();
    assert!(servers.wait().unwrap().success() && !cases.is_empty());
    assert!(failures.is_empty(), "{failures}");
}

/// Runs cases in a process that has their environment. Returns its output if it fails.
fn run_in_process(cases: &[Case]) -> Option<String> {
    let done = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "http::comparison::cases_of_one_environment", "--ignored"])
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| name == "PATH" || name == "TMPDIR"))
        .envs(&cases[0].environment)
        .env(CASES_VARIABLE, serde_json::to_string(cases).unwrap())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    (!done.status.success() || !text.contains("1 passed")).then_some(text)
}

#[tokio::test]
#[ignore = "runs as a part of another test"]
async fn cases_of_one_environment() {
    let Ok(cases) = std::env::var(CASES_VARIABLE) else { return };
    let bed = super::options::bed().await;
    let mut failures = Vec::new();
    for case in serde_json::from_str::<Vec<Case>>(&cases).unwrap() {
        let (status, result) = bed.run("core.http", case.parameters.clone()).await;
        let error = result["error"].as_str().unwrap_or_default();
        let is_expected = match &case.expected {
            Outcome::Body(body) => status == Status::Succeeded && result["body"] == *body,
            Outcome::Error(part) => status == Status::Failed && error.contains(part) && !error.contains("secret"),
        };
        if !is_expected {
            failures.push(format!("{case:?}\n  got {result}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
