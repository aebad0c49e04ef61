//! The retry policy with `retry_on: abandoned`, after a node was killed.

use anyhow::Result;
use e2e::eventually;
use serde_json::{Value, json};
use test_support::sshd::Sshd;

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path};

async fn executions(bed: &Bed, action: &str) -> Vec<Value> {
    bed.api.get(&format!("/v1/executions?action={action}")).await.unwrap().as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn only_work_that_has_ended_with_its_node_is_retried() -> Result<()> {
    let (Some(reachable), Some(lost)) = (Sshd::start(), Sshd::start()) else { return Ok(()) };
    let mut bed = Bed::with_settings(&[("SQUALL_SSH__HOST_KEYS", "off")]).await?;
    let hold = path(&bed.file("hold", "")?);
    let starts = path(&bed.file("starts", "")?);
    let command = |name: &str| format!("echo {name} >>{starts}; while [ -e {hold} ]; do sleep 0.1; done");
    let remote = |name: &str, sshd: &Sshd| {
        let hosts = format!("{}@127.0.0.1:{}", sshd.user, sshd.port);
        json!({"hosts": hosts, "private_key": sshd.key(), "cmd": command(name)})
    };
    let undo = json!({"action": "core.local", "input": {"cmd": command("cleanup")}});
    let flow = json!({"version": 1.0, "tasks": {"work": {"action": "core.noop"}, "undo": undo}, "finally": ["undo"]});
    bed.workflow("flow", "orquesta", json!({}), &format!("{flow:#}")).await?;
    for action in ["core.local", "core.remote", "default.flow"] {
        let policy = json!({
            "name": action.replace('.', "_"), "pack": "default", "resource_ref": action, "policy_type": "action.retry",
            "parameters": {"retry_on": "abandoned", "max_retry_count": 2},
        });
        bed.api.post("/v1/policies", &policy).await?;
    }
    let trigger = json!({"type": "core.st2.execution.failed"});
    let rule = json!({"name": "alert", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}});
    bed.api.post("/v1/rules", &rule).await?;

    bed.api.run("core.local", json!({"cmd": command("local")})).await?;
    bed.api.run("core.remote", remote("stopped", &reachable)).await?;
    let unconfirmed = bed.api.run("core.remote", remote("unconfirmed", &lost)).await?;
    let flow = bed.api.run("default.flow", json!({})).await?;
    let started = || {
        let mut names = Vec::from_iter(std::fs::read_to_string(&starts).unwrap().lines().map(str::to_owned));
        names.sort();
        names
    };
    eventually("all have started", TEST_TIMEOUT, || async { (started().len() == 4).then_some(()) }).await;
    bed.node.kill();
    drop(lost);
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);

    // A failure is reported in the same write that would have requested its retry.
    let reported = eventually("two failures are reported", TEST_TIMEOUT, || async {
        let alerts = bed.api.get("/v1/executions?rule=alert").await.ok()?;
        let ids = alerts.as_array()?.iter().map(|alert| &alert["trigger_instance"]["payload"]["execution_id"]);
        Some(Vec::from_iter(ids.cloned())).filter(|ids| ids.len() >= 2)
    })
    .await;
    assert!(reported.contains(&json!(unconfirmed)) && reported.contains(&json!(flow)), "{reported:?}");
    eventually("the retries have started", TEST_TIMEOUT, || async { (started().len() >= 6).then_some(()) }).await;
    std::fs::remove_file(&hold)?;
    assert_eq!(started(), ["cleanup", "local", "local", "stopped", "stopped", "unconfirmed"]);
    for (action, count) in [("core.local", 3), ("core.remote", 3), ("default.flow", 1)] {
        assert_eq!(executions(&bed, action).await.len(), count, "{action}");
    }
    Ok(())
}
