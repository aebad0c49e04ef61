//! `squall import` brings a recorded StackStorm installation, and afterwards the API answers as StackStorm did.

mod access;
mod command;
mod content;
mod old;
mod report;
mod settings;

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::recorded::compare;
use e2e::{Api, Node, NodeOptions, binary, shared};
use model::{Clock, SystemClock, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Packs whose resources are Squall's own after a start. They only keep their ids.
const SYSTEM_PACKS: [&str; 5] = ["chatops", "core", "debug", "linux", "packs"];

/// Lists that are compared, with their paths. The recorded keys of the members begin with their ids.
const LISTS: [(&str, &str); 15] = [
    ("actionalias", "actionalias"),
    ("actions", "actions"),
    ("apikeys", "apikeys"),
    ("config_schemas", "config_schemas"),
    ("inquiries", "inquiries"),
    ("keys?scope=all&decrypt=true", "keys?scope=all&decrypt=true"),
    ("packs", "packs"),
    ("policies", "policies"),
    ("ruleenforcements", "ruleenforcements"),
    ("rules", "rules"),
    ("sensortypes", "sensortypes"),
    ("timers", "timers"),
    ("triggerinstances", "triggerinstances"),
    ("triggers", "triggers"),
    ("triggertypes", "triggertypes"),
];

/// Differences that are meant, by the end of their path.
const MEANT: [(&str, &str); 4] = [
    (".path", "the pack has moved"),
    (".context.trace_context is too much", "what belongs to a trace names it"),
    ("timers.next_time is too much", "StackStorm doesn't say when a timer fires next"),
    ("triggerinstances.status", "the last ones were recorded before they were processed"),
];

fn import(installation: &Path, data_dir: &Path, options: &[&str]) -> Result<String> {
    import_with(installation, data_dir, options, &[])
}

/// Like [`import`], with a configuration in environment variables.
fn import_with(installation: &Path, data_dir: &Path, options: &[&str], env: &[(&str, &str)]) -> Result<String> {
    let output = Command::new(binary("squall"))
        .envs(env.iter().copied())
        .args(["import", "--mongodb"])
        .arg(installation.join("mongodb"))
        .arg("--config")
        .arg(installation.join("st2.conf"))
        .arg("--data-dir")
        .arg(data_dir)
        .args(options)
        .output()?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "squall import: {error}");
    Ok(String::from_utf8(output.stdout)?)
}

/// Returns the members of a list by id.
async fn list(api: &Api, path: &str) -> Result<BTreeMap<String, Value>> {
    let separator = if path.contains('?') { '&' } else { '?' };
    let members = api.get(&format!("/v1/{path}{separator}limit=-1")).await?;
    let members = members.as_array().cloned().with_context(|| format!("{path}: no list"))?;
    Ok(members.into_iter().map(|member| (member["id"].as_str().unwrap_or_default().to_owned(), member)).collect())
}

fn is_meant(difference: &str) -> bool {
    MEANT.iter().any(|(end, _)| {
        let path = difference.split(": ").next().unwrap_or_default();
        path.ends_with(end)
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn imported_installation_answers_as_before_and_goes_on() -> Result<()> {
    let Some(shared) = shared() else { return Ok(()) };
    let installation = shared.join("data/stackstorm-install");
    let recorded: Value = serde_json::from_str(&std::fs::read_to_string(installation.join("api.json"))?)?;
    let directory = tempfile::tempdir()?;
    let planned = import(&installation, directory.path(), &["--dry-run"])?;
    let done = import(&installation, directory.path(), &[])?;
    println!("{done}");
    assert_eq!(planned, done, "a dry run stores nothing");

    // With an administrator of the old installation; the rules' timers would add executions.
    let env = [("SQUALL_ADMIN_PASSWORD", ""), ("SQUALL_TIMERS__ENABLE", "false")];
    let options = NodeOptions { env: env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec() };
    let mut node = Node::start_in(directory.path(), options).await?;
    let api = Api::login(&node.base, "st2admin", "Ch@ngeMe").await?;

    let mut differences = Vec::new();
    for (name, path) in LISTS {
        let ours = list(&api, path).await?;
        for (key, theirs) in recorded[name].as_object().into_iter().flatten() {
            let id = key.split('/').next().unwrap_or_default();
            let Some(ours) = ours.get(id) else {
                differences.push(format!("{name}: {id} is missing"));
                continue;
            };
            let pack = theirs.get("pack").or_else(|| theirs.get("ref")).and_then(Value::as_str).unwrap_or_default();
            let is_own = match name {
                "triggers" | "timers" => false,
                "packs" => SYSTEM_PACKS.contains(&pack) || pack == "default",
                _ => SYSTEM_PACKS.contains(&pack),
            };
            if !is_own {
                compare(name, theirs, ours, &mut differences);
            }
        }
    }
    for (key, theirs) in recorded["executions"].as_object().into_iter().flatten() {
        // One was abandoned after this was recorded, and one may have run here since.
        if theirs["status"] == "running" || theirs["status"] == "delayed" {
            continue;
        }
        let path = format!("/v1/executions/{key}?show_secrets=true").replace("/?", "?");
        match api.get(&path).await {
            Ok(ours) => compare("executions", theirs, &ours, &mut differences),
            Err(error) => differences.push(error.to_string()),
        }
    }
    differences.retain(|difference| !is_meant(difference));
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));

    let key = std::fs::read_to_string(installation.join("apikey.txt"))?;
    let client = reqwest::Client::builder().no_proxy().build()?;
    let request = client.get(format!("{}/api/v1/rules", node.base)).header("St2-Api-Key", key.trim());
    assert_eq!(request.send().await?.status(), 200, "the old API key is valid");

    go_on(&api, &recorded).await?;
    let own = json!({"name": "own", "value": "1"});
    assert_eq!(api.call(Method::PUT, "/v1/keys/own", Some(&own)).await?.status, 200);

    // What went on here stays as it is.
    node.stop(TEST_TIMEOUT).await?;
    let again = import(&installation, directory.path(), &[])?;
    let counts = |kind: &str| {
        let line = again.lines().find(|line| line.starts_with(kind)).unwrap_or_default();
        line.split_whitespace().rev().take(3).map(str::to_owned).collect::<Vec<_>>()
    };
    for kind in ["executions", "workflows", "trigger instances", "keys", "rules", "actions"] {
        assert_eq!(counts(kind)[1..], ["0", "0"], "{again}");
    }
    assert!(again.lines().any(|line| line.starts_with("only here: 1 keys") && line.ends_with("(own)")), "{again}");
    Ok(())
}

/// Makes a copy of an installation in which all successful executions are still being canceled.
fn copy_busy(installation: &Path, copy: &Path) -> Result<()> {
    for entry in std::fs::read_dir(installation)? {
        let entry = entry?;
        if entry.file_name() != "mongodb" {
            symlink(entry.path(), copy.join(entry.file_name()))?;
        }
    }
    let database = copy.join("mongodb/st2");
    std::fs::create_dir_all(&database)?;
    for entry in std::fs::read_dir(installation.join("mongodb/st2"))? {
        let entry = entry?;
        let mut content = std::fs::read(entry.path())?;
        if entry.file_name() == "action_execution_d_b.bson" {
            // Both words have the same length.
            let (ended, busy) = (b"succeeded", b"canceling");
            for place in 0..content.len().saturating_sub(ended.len()) {
                if content[place..].starts_with(ended) {
                    content[place..place + busy.len()].copy_from_slice(busy);
                }
            }
        }
        std::fs::write(database.join(entry.file_name()), content)?;
    }
    Ok(())
}

#[test]
fn dry_run_tells_what_a_busy_installation_keeps() -> Result<()> {
    let Some(shared) = shared() else { return Ok(()) };
    let (copy, data_dir) = (tempfile::tempdir()?, tempfile::tempdir()?);
    copy_busy(&shared.join("data/stackstorm-install"), copy.path())?;
    let planned = import(copy.path(), data_dir.path(), &["--dry-run"])?;
    let is_left_out = |kind: &str| planned.lines().any(|line| line.starts_with("left out: ") && line.contains(kind));
    assert!(is_left_out(" executions: still under way") && is_left_out(" workflows: "), "{planned}");
    assert_eq!(planned, import(copy.path(), data_dir.path(), &[])?);
    Ok(())
}

#[test]
fn import_says_which_history_will_be_deleted() -> Result<()> {
    let Some(shared) = shared() else { return Ok(()) };
    let (installation, data_dir) = (shared.join("data/stackstorm-install"), tempfile::tempdir()?);
    let recorded: Value = serde_json::from_str(&std::fs::read_to_string(installation.join("api.json"))?)?;
    let started = |execution: &Value| Timestamp::parse_lenient(execution["start_timestamp"].as_str()?);
    let first = recorded["executions"].as_object().into_iter().flatten().filter_map(|(_, one)| started(one)).min();
    // Nothing can be deleted on its first day.
    let is_old =
        SystemClock.now().saturating_duration_since(first.context("executions")?) > Duration::from_secs(86_400);
    for setting in ["action_executions_ttl", "trigger_instances_ttl"] {
        let variable = format!("SQUALL_GARBAGE_COLLECTOR__{}", setting.to_uppercase());
        let report = import_with(&installation, data_dir.path(), &["--dry-run"], &[(variable.as_str(), "1d")])?;
        let warnings: Vec<&str> = report.lines().filter(|line| line.starts_with("will be deleted: ")).collect();
        assert_eq!(warnings.len(), usize::from(is_old), "{report}");
        assert!(warnings.iter().all(|warning| warning.contains(&format!("{setting} = 1d"))), "{report}");
    }
    Ok(())
}

/// Resumes the paused workflow, and answers the inquiry for which the other one waits.
async fn go_on(api: &Api, recorded: &Value) -> Result<()> {
    let find = |action: &str, status: &str| {
        let executions = recorded["executions"].as_object()?;
        executions.values().find(|one| one["action"]["ref"] == action && one["status"] == status)?["id"].as_str()
    };
    let slow = find("keep.slowflow", "paused").context("a paused workflow")?;
    let resumed = json!({"status": "resuming"});
    let reply = api.call(Method::PUT, &format!("/v1/executions/{slow}"), Some(&resumed)).await?;
    assert_eq!(reply.status, 200, "{}", reply.text);
    let ended = api.finished(slow, TEST_TIMEOUT).await;
    // `message=<% ctx(one) %>-two` passes what the expression gives: Orquesta drops the text behind it.
    assert_eq!((&ended["status"], &ended["result"]["output"]), (&json!("succeeded"), &json!({"two": "one"})));

    let asking = find("keep.flow", "paused").context("a workflow that waits")?;
    let inquiry = find("core.ask", "pending").context("an inquiry")?;
    let response = json!({"id": inquiry, "response": {"approved": true}});
    let reply = api.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?;
    assert_eq!(reply.status, 200, "{}", reply.text);
    let ended = api.finished(asking, TEST_TIMEOUT).await;
    assert_eq!((&ended["status"], &ended["result"]["output"]), (&json!("succeeded"), &json!({"done": [0, 1]})));
    let graph = api.get(&format!("/v1/executions/{asking}/workflow")).await?;
    assert_eq!(graph["tasks"].as_array().map(Vec::len), Some(3), "{graph}");
    Ok(())
}
