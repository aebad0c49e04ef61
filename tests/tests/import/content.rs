//! An import starts nothing and enables nothing that the old installation wouldn't.

use anyhow::Result;
use mongodb::bson::{Bson, doc};

use super::TEST_TIMEOUT;
use super::old::{Old, says};

/// Executions of the recorded installation.
const DELAYED: &str = "6b2c54640b15482a1b059c72";
const ASKING_WORKFLOW: &str = "6b2c54620b15482a1b059c6f";
const INQUIRY: &str = "6b2c5465c3505e9695041a06";
const PAUSED_WORKFLOW: &str = "6b2c54660b15482a1b059c75";
const TASK_OF_PAUSED: &str = "6b2c5467c3505e9695041a1a";

/// Returns the status codes of requests for executions.
async fn codes(old: &Old, ids: &[&str]) -> Result<Vec<u16>> {
    let mut node = old.start(&[]).await?;
    let (api, mut codes) = (node.admin().await?, Vec::new());
    for id in ids {
        codes.push(api.get_raw(&format!("/v1/executions/{id}")).await?.status);
    }
    node.stop(TEST_TIMEOUT).await?;
    Ok(codes)
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_execution_goes_on_only_if_it_is_queued() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    assert!(!old.import(&[])?.contains(DELAYED));
    old.edit("action_execution_scheduling_queue_item", Vec::clear)?;
    for _ in ["removes the earlier copy", "brings no new one"] {
        let report = old.import(&[])?;
        assert!(says(&report, &["left out: 1 executions", "scheduler's queue", DELAYED]), "{report}");
    }
    assert_eq!(codes(&old, &[DELAYED, PAUSED_WORKFLOW]).await?, [404, 200]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn workflow_is_left_out_with_a_task_that_cannot_go_on() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    old.edit_each("action_execution", |row| {
        if row.get_object_id("_id").unwrap().to_hex() == TASK_OF_PAUSED {
            row.insert("status", "paused");
            row.get_document_mut("runner").unwrap().insert("name", "action-chain");
        }
    })?;
    let (planned, report) = (old.import(&["--dry-run"])?, old.import(&[])?);
    assert!(says(&report, &["differs: ", "actions", "runners.isolate_actions"]), "{report}");
    assert!(says(&report, &["left out: 1 executions", "of their workflow", PAUSED_WORKFLOW]), "{report}");
    assert_eq!(planned, report);
    assert_eq!(codes(&old, &[PAUSED_WORKFLOW, TASK_OF_PAUSED, ASKING_WORKFLOW, INQUIRY]).await?, [404, 404, 200, 200]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn workflow_without_state_is_left_out_with_its_tasks() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    old.edit("workflow_execution", |rows| {
        rows.retain(|row| row.get_str("action_execution").unwrap() != ASKING_WORKFLOW)
    })?;
    let report = old.import(&[])?;
    assert!(says(&report, &["left out: 1 executions", "state of their workflow", ASKING_WORKFLOW]), "{report}");
    assert_eq!(codes(&old, &[ASKING_WORKFLOW, INQUIRY, PAUSED_WORKFLOW]).await?, [404, 404, 200]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn disabled_system_content_stays_disabled() -> Result<()> {
    let disabled = [
        ("action", "actions", "core.local_sudo"),
        ("action", "actions", "linux.rm"),
        ("action_alias", "actionalias", "packs.pack_install"),
        ("rule", "rules", "chatops.notify"),
        ("sensor_type", "sensortypes", "linux.FileWatchSensor"),
        ("runner_type", "runnertypes", "remote-shell-cmd"),
    ];
    for has_run in [false, true] {
        let Some(old) = Old::copy()? else { return Ok(()) };
        old.write("overrides/linux.yaml", "actions: {exceptions: {mv: {enabled: false}}}")?;
        for (collection, _, name) in disabled {
            old.edit_each(collection, |row| {
                if row.get_str("ref").or_else(|_| row.get_str("name")).unwrap() == name {
                    row.insert("enabled", false);
                }
            })?;
        }
        if has_run {
            old.start(&[]).await?.stop(TEST_TIMEOUT).await?;
        }
        let report = old.import(&[])?;
        let node = old.start(&[]).await?;
        let api = node.admin().await?;
        for (_, path, name) in disabled {
            assert!(says(&report, &["disabled: ", name]), "{report}");
            assert_eq!(api.get(&format!("/v1/{path}/{name}")).await?["enabled"], false, "{name}, {has_run}");
        }
        assert_eq!(api.get("/v1/actions/linux.mv").await?["enabled"], false, "the old override stays");
        assert_eq!(api.get("/v1/actions/core.local").await?["enabled"], true);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_older_versions_are_read() -> Result<()> {
    let Some(old) = Old::copy()? else { return Ok(()) };
    let expected = old.import(&["--dry-run"])?;
    for (collection, field) in
        [("rule_enforcement", "status"), ("policy", "uid"), ("rule", "type"), ("action", "uid"), ("pack", "uid")]
    {
        old.edit_each(collection, |row| drop(row.remove(field)))?;
    }
    old.edit_each("action_execution", |row| {
        let log = row.get_array_mut("log").unwrap();
        let time = log[0].as_document().unwrap().get("timestamp").unwrap().clone();
        log.insert(1, Bson::Document(doc! {"status": "policy-delayed", "timestamp": time}));
    })?;
    assert_eq!(old.import(&[])?, expected);
    let node = old.start(&[]).await?;
    let api = node.admin().await?;
    assert_eq!(api.get("/v1/policies/keep.one").await?["uid"], "policy:keep:one");
    assert_eq!(api.get("/v1/rules/default.hook").await?["type"]["ref"], "standard");
    assert_eq!(api.get("/v1/ruleenforcements").await?[0]["status"], "succeeded");
    assert_eq!(api.get(&format!("/v1/executions/{INQUIRY}")).await?["log"][1]["status"], "delayed");
    Ok(())
}
