//! `st2 mcp` as a server: concurrent and canceled calls, lenient arguments, and malformed messages.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::binary;

use super::Site;
use super::assistant::PACKAGES;

fn run(python: &Path, script: &str, home: &Path, arguments: &[&str]) -> Result<()> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rights").join(script);
    let output = Command::new(python).arg(script).arg(binary("st2")).args(arguments).env("HOME", home).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn official_client_gets_concurrent_answers_and_the_latest_first() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let Some(programs) = e2e::programs("mcp-venv", &PACKAGES)? else { return Ok(()) };
    let created = site.st2("apikey create --user st2admin --only-key")?;
    let key = created.lines().next().context("key")?;
    run(&programs.join("python"), "assistant_calls.py", site.dir.path(), &[&format!("{}/api", site.node.base), key])
}

#[test]
fn every_request_is_answered_and_canceled_calls_stop() -> Result<()> {
    run(Path::new("python3"), "assistant_messages.py", tempfile::tempdir()?.path(), &[])
}
