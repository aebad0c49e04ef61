//! Window and approval policies, and the trigger for failed runs. The model-based test covers their timing.

use anyhow::Result;
use reqwest::Method;
use serde_json::{Value, json};

use super::approvals::{assert_not_approvable, pending};
use super::bed::{Bed, TEST_TIMEOUT, text};
use super::rights::with_ana;

/// Creates a policy with the name `<action>_<kind>`, for an action of the pack `default`.
pub(super) async fn add_policy(bed: &Bed, action: &str, kind: &str, parameters: Value) -> Result<Value> {
    let (name, action, kind) = (format!("{action}_{kind}"), format!("default.{action}"), format!("action.{kind}"));
    let policy = json!({"name": name, "resource_ref": action, "policy_type": kind, "parameters": parameters});
    bed.api.post("/v1/policies", &policy).await
}

pub(super) fn closed(action: &str) -> Value {
    json!({"timezone": "Europe/Berlin", "except": [{"from": "2000-01-01", "to": "2089-12-31"}], "action": action})
}

pub async fn add_ship(bed: &Bed) -> Result<Value> {
    let parameters =
        json!({"to": {"type": "string"}, "key": {"type": "string", "secret": true}, "count": {"default": 2}});
    let action = json!({"pack": "default", "name": "ship", "runner_type": "noop", "parameters": parameters});
    bed.api.post("/v1/actions", &action).await
}

/// Waits until a list has at least this many entries that `counts` accepts, and returns these.
pub(super) async fn listed(bed: &Bed, path: &str, count: usize, counts: fn(&Value) -> bool) -> Vec<Value> {
    e2e::eventually(path, TEST_TIMEOUT, || async {
        let list = bed.api.get(path).await.ok()?;
        let entries: Vec<Value> = list.as_array()?.iter().filter(|entry| counts(entry)).cloned().collect();
        (entries.len() >= count).then_some(entries)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn window_holds_until_it_is_overridden_or_removed() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    add_ship(&bed).await?;
    bed.workflow("urgent", "orquesta", json!({}), "version: 1.0\ntasks: {t: {action: default.ship}}").await?;
    add_policy(&bed, "ship", "window", closed("delay")).await?;
    add_policy(&bed, "urgent", "window", closed("cancel")).await?;
    let canceled = bed.ends("default.urgent", json!({})).await?;
    assert_eq!(canceled["result"]["policy"], "default.urgent_window");
    for (action, reason, status) in [("default.ship", "mine", 403), ("default.urgent", " ", 400)] {
        let body = json!({"action": action, "override_window": reason});
        assert_eq!(ana.call(Method::POST, "/v1/executions", Some(&body)).await?.status, status);
    }
    let forged = json!({"action": "default.urgent", "context": {"policies": {"window_override": {"user": "ana"}}}});
    assert_eq!(ana.post("/v1/executions", &forged).await?["status"], "canceled");

    // Ana's permission covers the workflow, but not its task.
    let body = json!({"action": "default.urgent", "override_window": "outage"});
    let urgent = text(&ana.post("/v1/executions", &body).await?["id"]);
    let task = text(&listed(&bed, &format!("/v1/executions/{urgent}/children"), 1, |_| true).await[0]["id"]);
    ana.post(&format!("/v1/executions/{urgent}/override_window"), &json!({"reason": "outage"})).await?;
    let wait = ana.get(&format!("/v1/executions/{task}/wait")).await?;
    assert!(wait["window"] == "default.ship_window" && text(&wait["until"]).starts_with("2089-12-31T23:00"), "{wait}");
    assert!(bed.set(&task, "scheduled").await.is_err());
    bed.api.post(&format!("/v1/executions/{task}/override_window"), &json!({"reason": "agreed"})).await?;
    bed.becomes(&urgent, "succeeded").await;
    let is_override = |entry: &Value| entry["outcome"] == "succeeded" && entry["override_reason"].is_string();
    let audited = listed(&bed, "/v1/audit", 2, is_override).await;
    assert!(audited.iter().any(|entry| entry["user"] == "ana" && entry["override_reason"] == "outage"), "{audited:?}");

    let rerun = format!("/v1/executions/{urgent}/re_run");
    assert_eq!(bed.api.post(&rerun, &json!({"tasks": ["t"]})).await?["status"], "canceled");
    let again = bed.api.post(&rerun, &json!({"override_window": "again"})).await?;
    bed.becomes(&text(&again["id"]), "succeeded").await;

    let waiting = ana.run("default.ship", json!({})).await?;
    assert_eq!(bed.get(&waiting).await["status"], "delayed");
    bed.api.call(Method::DELETE, "/v1/policies/default.ship_window", None).await?;
    bed.becomes(&waiting, "succeeded").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_policy_shows_what_it_covers() -> Result<()> {
    let (bed, ana) = with_ana().await?;
    add_ship(&bed).await?;
    add_policy(&bed, "ship", "approval", json!({"allow_requester": false, "users": []})).await?;
    let id = ana.run("default.ship", json!({"to": "a\nb", "key": "hunter2222"})).await?;
    let [approval] = pending(&bed).await;
    let asked = bed.api.get(&format!("/v1/inquiries/{approval}")).await?;
    assert_eq!(asked["approval"]["title"], "Run default.ship?");
    for line in [r#"to: "a\nb""#, r#"key: "********""#, "count: 2"] {
        assert!(text(&asked["approval"]["details"]).contains(line), "{asked}");
    }
    assert_not_approvable(&ana, &approval, 403, "someone else has to decide").await?;
    assert!(bed.set(&id, "scheduled").await.is_err());
    bed.api.post(&format!("/v1/inquiries/{approval}/reject"), &json!({"comment": "No"})).await?;
    assert_eq!(bed.becomes(&id, "failed").await["result"]["error"], "Not approved. Rejected by st2admin: No");

    let id = ana.run("default.ship", json!({"to": "x".repeat(20_000)})).await?;
    let [approval] = pending(&bed).await;
    assert!(text(&bed.get(&approval).await["result"]["details"]).contains("The parameters are cut off"));
    bed.set(&id, "canceled").await?;
    bed.becomes(&approval, "canceled").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_run_is_reported_once() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let definition = "version: 1.0\ntasks: {t: {action: core.local, input: {cmd: 'echo full >&2; false'}}}";
    bed.workflow("broken", "orquesta", json!({}), definition).await?;
    add_policy(&bed, "broken", "retry", json!({"retry_on": "failure", "max_retry_count": 1})).await?;
    // The alert fails too.
    let action = json!({"ref": "core.local", "parameters": {"cmd": "false"}});
    let rule =
        json!({"name": "alert", "enabled": true, "trigger": {"type": "core.st2.execution.failed"}, "action": action});
    bed.api.post("/v1/rules", &rule).await?;
    let alerts = "/v1/executions?rule=alert&status=failed";
    let first = bed.api.run("default.broken", json!({})).await?;
    let event = listed(&bed, alerts, 1, |_| true).await[0]["trigger_instance"]["payload"].clone();
    assert_eq!([&event["pack"], &event["task"], &event["cause"]].map(text), ["default", "t", "full"]);
    assert!(event["execution_id"] != first && text(&event["web_url"]).contains(&text(&event["execution_id"])));

    // A failing source of choices is reported to the request alone.
    bed.workflow("hosts", "orquesta", json!({}), definition).await?;
    let host = json!({"host": {"type": "string", "choices": {"action": "default.hosts"}}});
    bed.workflow("form", "orquesta", host, definition).await?;
    let refused = bed.api.get_raw("/v1/actions/default.form/choices/host").await?;
    assert!(refused.text.contains("ended with status failed"), "{refused:?}");

    bed.ends("core.local", json!({"cmd": "exit 3"})).await?;
    listed(&bed, alerts, 1, |alert| alert["trigger_instance"]["payload"]["cause"] == "Exit code 3").await;
    assert_eq!(listed(&bed, "/v1/triggerinstances?trigger=core.st2.execution.failed", 2, |_| true).await.len(), 2);
    Ok(())
}

/// Adds `default.roll`, which runs the action `act` for three items, and `default.host`, a workflow around `default.ship`.
async fn add_rollout(bed: &Bed) -> Result<()> {
    const ROLLOUT: &str = "
version: 1.0
input: [act, limit]
timeout: <% ctx(limit) %>
tasks:
  patch: {action: <% ctx(act) %>, with: {items: <% range(3) %>, batch: 1, max_failures: 100%}}
  report: {action: core.noop}
finally: [report]
output: [{untouched: <% outcome().tasks.patch.not_started %>}]
";
    add_ship(bed).await?;
    bed.workflow("host", "orquesta", json!({}), "version: 1.0\ntasks: {t: {action: default.ship}}").await?;
    let parameters = json!({"act": {"default": "default.ship"}, "limit": {"default": "1h"}});
    bed.workflow("roll", "orquesta", parameters, ROLLOUT).await
}

#[tokio::test(flavor = "multi_thread")]
async fn rejection_stops_a_rollout() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    add_rollout(&bed).await?;
    add_policy(&bed, "ship", "approval", json!({})).await?;
    for (act, asker, untouched) in [
        ("default.ship", ["default.roll", "patch"], json!([0, 1, 2])),
        ("default.host", ["default.host", "t"], json!([1, 2])),
    ] {
        let id = bed.api.run("default.roll", json!({"act": act})).await?;
        let [approval] = pending(&bed).await;
        let rows = bed.api.get("/v1/inquiries?view=row").await?;
        assert_eq!(["action", "task"].map(|name| text(&rows[0]["workflow"][name])), asker);
        bed.api.post(&format!("/v1/inquiries/{approval}/reject"), &json!({})).await?;
        assert_eq!(bed.becomes(&id, "failed").await["result"]["output"]["untouched"], untouched);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn closed_window_leaves_a_rollout_untouched_until_it_is_overridden() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    add_rollout(&bed).await?;
    add_policy(&bed, "ship", "window", closed("delay")).await?;
    let timed_out = bed.ends("default.roll", json!({"limit": "1s"})).await?;
    assert_eq!(timed_out["result"]["output"]["untouched"], json!([0, 1, 2]));

    let id = bed.api.run("default.roll", json!({"act": "default.host"})).await?;
    let host = text(&listed(&bed, "/v1/executions?status=delayed", 1, |_| true).await[0]["parent"]);
    let wait = bed.api.get(&format!("/v1/executions/{host}/wait")).await?;
    assert!(text(&wait["message"]).contains("default.ship_window"), "{wait}");
    bed.api.post(&format!("/v1/executions/{id}/override_window"), &json!({"reason": "outage"})).await?;
    bed.becomes(&id, "succeeded").await;

    add_policy(&bed, "host", "window", closed("cancel")).await?;
    let result = bed.ends("default.roll", json!({"act": "default.host"})).await?["result"].take();
    assert!(text(&result["errors"][0]["message"]).contains("Canceled by policy default.host_window"), "{result}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn alert_keeps_the_cause_if_a_retry_is_rejected() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let definition = "version: 1.0\ntasks: {t: {action: core.wait, input: {signal: done, timeout: 1s}}}";
    bed.workflow("slow", "orquesta", json!({}), definition).await?;
    add_policy(&bed, "slow", "retry", json!({"retry_on": "failure", "max_retry_count": 1})).await?;
    add_policy(&bed, "slow", "approval", json!({"allow_requester": true})).await?;
    let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
    bed.api.post("/v1/rules", &json!({"name": "alert", "enabled": true, "trigger": trigger, "action": action})).await?;
    bed.api.run("default.slow", json!({})).await?;
    for decision in ["approve", "reject"] {
        let [approval] = pending(&bed).await;
        bed.api.post(&format!("/v1/inquiries/{approval}/{decision}"), &json!({})).await?;
    }
    let alerts = listed(&bed, "/v1/executions?rule=alert", 1, |_| true).await;
    let cause = "Task t: The wait timed out. (retry: Not approved. Rejected by st2admin)";
    assert_eq!(alerts[0]["trigger_instance"]["payload"]["cause"], cause);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cancellation_hides_no_failure_from_alerts() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let (trigger, action) = (json!({"type": "core.st2.execution.failed"}), json!({"ref": "core.noop"}));
    bed.api.post("/v1/rules", &json!({"name": "alert", "enabled": true, "trigger": trigger, "action": action})).await?;
    let definition = "
version: 1.0
input: [code]
tasks:
  t: {action: core.local, input: {cmd: exit <% ctx(code) %>}}
  tidy: {action: core.wait, input: {signal: tidied}}
finally: [tidy]
";
    bed.workflow("tidy", "orquesta", json!({"code": {"type": "integer"}}), definition).await?;
    for code in [0, 3] {
        let id = bed.api.run("default.tidy", json!({"code": code})).await?;
        listed(&bed, "/v1/executions?action=core.wait&status=delayed", 1, |_| true).await;
        bed.set(&id, "canceled").await?;
        bed.ends("core.signal", json!({"name": "tidied"})).await?;
        bed.becomes(&id, "canceled").await;
    }
    let alerts = "/v1/executions?rule=alert";
    listed(&bed, alerts, 1, |alert| alert["trigger_instance"]["payload"]["cause"] == "Exit code 3").await;

    let parameters = json!({"cmd": {"default": "exit 4"}});
    bed.api
        .post("/v1/actions", &json!({"name": "flaky", "runner_type": "local-shell-cmd", "parameters": parameters}))
        .await?;
    add_policy(&bed, "flaky", "retry", json!({"retry_on": "failure", "delay": "2 min"})).await?;
    bed.api.run("default.flaky", json!({})).await?;
    let retry = listed(&bed, "/v1/executions?action=default.flaky&status=delayed", 1, |_| true).await;
    bed.set(&text(&retry[0]["id"]), "canceled").await?;
    let cause =
        |alert: &Value| text(&alert["trigger_instance"]["payload"]["cause"]).starts_with("Exit code 4 (retry: ");
    listed(&bed, alerts, 1, cause).await;
    assert_eq!(listed(&bed, "/v1/triggerinstances?trigger=core.st2.execution.failed", 2, |_| true).await.len(), 2);
    Ok(())
}
