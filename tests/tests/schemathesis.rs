//! Schemathesis (from PyPI) sends a node requests that fit its OpenAPI description, and others that don't. No response
//! may be a 5xx, and every response must fit the description.
//!
//! `SQUALL_TEST_FUZZ_SECONDS` sets the duration; `SQUALL_TEST_SEED` repeats a run.

use std::process::Stdio;

use anyhow::{Result, ensure};
use e2e::Node;
use serde_json::json;

const TOOL: &str = "schemathesis==4.32.5";
/// Checks that suit an API as lenient as StackStorm's, which ignores unknown parameters.
const CHECKS: &str = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance";
/// Excluded paths: event streams don't end, and packs are installed from other hosts.
const LEFT_OUT: &str = "^/stream/|^/api/v1/executions/\\{id\\}/output$|^/api/v1/packs/(install|index)";

#[tokio::test(flavor = "multi_thread")]
async fn answers_are_as_described() -> Result<()> {
    let installed = tokio::task::spawn_blocking(|| e2e::programs("schemathesis-venv", &[TOOL])).await??;
    let Some(tool) = installed.map(|programs| programs.join("schemathesis")) else { return Ok(()) };
    let node = Node::start().await?;
    let api = node.admin().await?;
    api.run("core.noop", json!({})).await?;
    api.run("core.local", json!({"cmd": "echo"})).await?;
    let dir = tempfile::tempdir()?;
    let variable = |name: &str, default: &str| std::env::var(name).unwrap_or_else(|_| default.to_owned());
    let seed = variable("SQUALL_TEST_SEED", &rand::random::<u32>().to_string());
    let output = tokio::process::Command::new(tool)
        .arg("run")
        .arg(format!("{}/api/v1/openapi.json", api.base))
        .args(["--header", &format!("X-Auth-Token: {}", api.token)])
        .args(["--checks", CHECKS, "--phases", "examples,coverage,fuzzing", "--max-examples", "10", "--no-shrink"])
        // Workers are threads, in which the parser of Python 3.11 sometimes raises a `SystemError`.
        .args(["--exclude-path-regex", LEFT_OUT, "--seed", &seed, "--workers", "1", "--warnings", "off"])
        .args(["--max-time", &variable("SQUALL_TEST_FUZZ_SECONDS", "60"), "--request-timeout", "60", "--no-color"])
        .args(["--suppress-health-check", "all"])
        .current_dir(dir.path())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await?;
    let text = String::from_utf8_lossy(&output.stdout);
    let lines: Vec<&str> = text.lines().collect();
    println!("seed {seed}\n{}", lines[lines.len().saturating_sub(30)..].join("\n"));
    let fine = output.status.success() || only_the_tool_failed(&text);
    ensure!(fine, "seed {seed}:\n{text}\n{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// Returns `true` if only the tool itself failed. With some seeds it can't build a case and raises an exception,
/// although all responses were correct.
fn only_the_tool_failed(text: &str) -> bool {
    let asked = text.lines().find_map(|line| line.trim().strip_suffix(" passed")?.split_once(" generated, "));
    let answered = asked.is_some_and(|(asked, passed)| asked == passed && asked.parse().unwrap_or(0) > 1000);
    let errors = text.split_once("\n    Errors:").or_else(|| text.split_once("\nErrors:"));
    let errors = errors.map_or("", |(_, rest)| rest.split_once("\n\n").map_or(rest, |(errors, _)| errors));
    let tools = !errors.is_empty() && errors.lines().skip(1).all(|line| line.contains("Runtime Error: "));
    answered && tools && !text.contains("= FAILURES =")
}

#[test]
fn failures_of_the_tool_are_told_from_those_of_the_node() {
    let summary = |errors: &str, cases: &str| format!("x\nErrors:\n  - {errors}: 1\n\nTest cases:\n  {cases}\n");
    assert!(only_the_tool_failed(&summary("Runtime Error", "7535 generated, 7535 passed")));
    assert!(!only_the_tool_failed(&summary("Runtime Error", "7535 generated, 7534 passed")));
    assert!(!only_the_tool_failed(&summary("Network Error", "7535 generated, 7535 passed")));
    let failed = format!("= FAILURES =\n{}", summary("Runtime Error", "7535 generated, 7535 passed"));
    assert!(!only_the_tool_failed(&failed));
}
