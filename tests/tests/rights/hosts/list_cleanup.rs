//! `on_failure` and `finally` beside a nested list run for each host.

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::table::{lines, table};
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

impl Fleet {
    /// Starts a fleet with a rule for failed runs, without which Squall stores no such events.
    async fn with_alerts() -> Result<Option<Self>> {
        let Some(fleet) = Self::start(&[]).await? else { return Ok(None) };
        let trigger = json!({"type": "core.st2.execution.failed"});
        let rule = json!({"name": "alert", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}});
        fleet.admin.post("/v1/rules", &rule).await?;
        Ok(Some(fleet))
    }

    /// Returns a step that logs its name and its server's number, such as `drain1`. Files with that name steer it: it waits
    /// while `drain1.hold` exists, and fails if `drain1.fail` does.
    fn steerable(&self, name: &str) -> Value {
        let script = format!(
            "me={name}$(cat ~/name); cd {}; echo $me >>visits; while test -e $me.hold; do sleep 0.1; done; \
             if test -e $me.fail; then echo $me is broken >&2; exit 3; fi",
            self.path("")
        );
        json!({"name": name, "host": "{{ item }}", "run": script})
    }

    /// Writes a rollout with further keys for its loop and for its file.
    fn write_patching(&self, name: &str, mut patch: Value, mut file: Value) -> Result<()> {
        patch["name"] = "patch".into();
        patch["for_each"] = "{{ hosts }}".into();
        patch["steps"] = json!([self.steerable("drain"), self.steerable("upgrade")]);
        patch["finally"] = json!([self.steerable("enable")]);
        file["parameters"] = json!({"hosts": {"type": "array", "format": "host", "default": ["group:web"]}});
        file["steps"] = json!([patch]);
        self.steps(name, file)
    }

    fn steer(&self, files: &str) -> Result<()> {
        files.split(' ').try_for_each(|file| self.write(file, ""))
    }

    fn repair(&self, files: &str) -> Result<()> {
        Ok(files.split(' ').try_for_each(|file| std::fs::remove_file(self.path(file)))?)
    }

    async fn until_visit(&self, step: &str) {
        let has_it = || async { std::fs::read_to_string(self.path("visits")).ok().filter(|log| log.contains(step)) };
        eventually(&format!("{step} has started"), TEST_TIMEOUT, has_it).await;
    }

    /// Waits for the end of a run, checks its status and the steps that have run since the last call, and returns its table.
    async fn ends_after(&self, id: &str, status: &str, visits: &str) -> Result<Value> {
        let ended = self.admin.finished(id, TEST_TIMEOUT).await;
        let log = std::fs::read_to_string(self.path("visits"))?;
        self.write("visits", "")?;
        assert_eq!(json!([ended["status"], log.trim().replace('\n', " ")]), json!([status, visits]), "{ended:#}");
        table(&self.admin, id).await
    }

    async fn start_rerun(&self, id: &str, options: Value) -> Result<String> {
        let rerun = self.admin.post(&format!("/v1/executions/{id}/re_run"), &options).await?;
        Ok(rerun["id"].as_str().context("id")?.to_owned())
    }

    /// Waits for the event of a failed run, and returns its cause.
    async fn alerted_cause(&self, id: &str) -> Value {
        let find = || async {
            let events = self.admin.get("/v1/triggerinstances?trigger=core.st2.execution.failed").await.ok()?;
            let own = events.as_array()?.iter().find(|event| event["payload"]["execution_id"] == id)?;
            Some(own["payload"]["cause"].clone())
        };
        eventually("the failure raises its event", TEST_TIMEOUT, find).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_that_fail_differently_are_cleaned_up_and_start_again() -> Result<()> {
    let Some(fleet) = Fleet::with_alerts().await? else { return Ok(()) };
    let undo = json!([fleet.steerable("undo")]);
    fleet.write_patching("roll", json!({"on_failure": undo}), json!({}))?;
    fleet.write_patching("tolerant", json!({"max_failures": "100%"}), json!({}))?;
    let restore = json!([{"name": "restore", "run": "true"}]);
    fleet.write_patching("both", json!({"on_failure": undo}), json!({"on_failure": restore}))?;
    fleet.squall("pack validate --strict ops")?;
    fleet.st2("pack install ./ops")?;
    let failed_only = json!({"failed_only": true});

    fleet.steer("upgrade2.fail")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    let shown = fleet.ends_after(&id, "failed", "drain1 upgrade1 enable1 drain2 upgrade2 undo2 enable2").await?;
    assert_eq!(lines(&shown), ["web2 failed +x++", "web1 succeeded ++_+", "web3 not_started ..__"]);
    assert_eq!(shown["rows"][0]["rollback"], "succeeded");
    fleet.repair("upgrade2.fail")?;
    let plan = fleet.st2(&format!("execution re-run {id} --tasks patch[1].upgrade --dry-run"))?;
    assert_has(&plan, "patch[1].drain: ");
    assert_has(&plan, "starts again at its first step");
    let id = fleet.start_rerun(&id, failed_only.clone()).await?;
    let shown = fleet.ends_after(&id, "succeeded", "drain2 upgrade2 enable2 drain3 upgrade3 enable3").await?;
    assert_eq!(lines(&shown), ["web1 succeeded ++_+", "web2 succeeded ++_+", "web3 succeeded ++_+"]);

    // The failed upgrade is tolerated, but the failed cleanup stops the loop. Only the first host has to be drained again.
    fleet.steer("upgrade1.fail enable2.fail")?;
    let id = fleet.admin.run("ops.tolerant", json!({})).await?;
    let shown = fleet.ends_after(&id, "failed", "drain1 upgrade1 enable1 drain2 upgrade2 enable2").await?;
    assert_eq!(lines(&shown), ["web1 failed +x+", "web2 failed ++x", "web3 not_started .._"]);
    assert_has(fleet.alerted_cause(&id).await, "enable2 is broken");
    fleet.repair("upgrade1.fail enable2.fail")?;
    let id = fleet.start_rerun(&id, failed_only.clone()).await?;
    fleet.ends_after(&id, "succeeded", "drain1 upgrade1 enable1 enable2 drain3 upgrade3 enable3").await?;

    // The workflow's rollback may have undone the first host. Even if the re-run keeps that host's results, it must
    // drain the second host again.
    fleet.steer("upgrade2.fail enable2.fail")?;
    let id = fleet.admin.run("ops.both", json!({})).await?;
    let shown = fleet.ends_after(&id, "failed", "drain1 upgrade1 enable1 drain2 upgrade2 undo2 enable2").await?;
    assert_eq!(lines(&shown)[..2], ["web2 failed +x+x_", "web1 unknown ++_+_"]);
    assert_eq!(shown["rows"][0]["cause"], "upgrade2 is broken; then enable failed too: enable2 is broken");
    fleet.repair("upgrade2.fail enable2.fail")?;
    assert_has(fleet.refusal(&format!("execution re-run {id} --failed-only")), "on_failure has run (restore)");
    let id = fleet.start_rerun(&id, json!({"failed_only": true, "after_rollback": "keep"})).await?;
    fleet.ends_after(&id, "succeeded", "drain2 upgrade2 enable2 drain3 upgrade3 enable3").await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_of_a_host_outlasts_its_node_a_cancellation_and_a_timeout() -> Result<()> {
    let Some(mut fleet) = Fleet::with_alerts().await? else { return Ok(()) };
    let undo = json!([fleet.steerable("undo")]);
    let last = json!([{"name": "last", "run": format!("echo last >>{}", fleet.path("visits"))}]);
    fleet.write_patching("roll", json!({"on_failure": undo}), json!({"finally": last}))?;
    let stuck = json!([{"name": "stuck", "host": "{{ item }}", "run": "sleep 600"}]);
    let limited = json!({"name": "patch", "for_each": "group:web", "steps": stuck, "on_failure": undo});
    fleet.steps("limited", json!({"timeout": "5s", "steps": [limited], "finally": last}))?;
    fleet.policy("roll", "action.concurrency.host")?;
    fleet.st2("pack install ./ops")?;

    fleet.steer("upgrade1.fail undo1.hold")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.until_visit("undo1").await;
    fleet.kill_and_restart().await?;
    assert_has(fleet.admin.get("/v1/hosts/web1").await?, &id);
    fleet.repair("undo1.hold")?;
    fleet.ends_after(&id, "failed", "drain1 upgrade1 undo1 enable1 last").await?;
    fleet.repair("upgrade1.fail")?;

    fleet.steer("drain2.hold enable2.fail")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.until_visit("drain2").await;
    fleet.st2(&format!("execution cancel {id}"))?;
    fleet.repair("drain2.hold")?;
    fleet.ends_after(&id, "canceled", "drain1 upgrade1 enable1 drain2 enable2 last").await?;
    assert_has(fleet.alerted_cause(&id).await, "enable2 is broken");
    fleet.repair("enable2.fail")?;
    let id = fleet.start_rerun(&id, json!({"failed_only": true})).await?;
    fleet.ends_after(&id, "succeeded", "drain2 upgrade2 enable2 drain3 upgrade3 enable3 last").await?;

    fleet.steer("drain1.hold")?;
    let id = fleet.admin.run("ops.roll", json!({})).await?;
    fleet.until_visit("drain1").await;
    fleet.st2(&format!("execution cancel --force {id}"))?;
    fleet.ends_after(&id, "canceled", "drain1").await?;

    let id = fleet.admin.run("ops.limited", json!({})).await?;
    let shown = fleet.ends_after(&id, "timeout", "undo1 last").await?;
    assert_eq!(lines(&shown)[0], "web1 failed x+_");
    Ok(())
}
