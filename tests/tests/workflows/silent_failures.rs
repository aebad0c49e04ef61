//! Late ticks, rules that can't start, reminders of approvals, causes, and durations with units.

use std::time::Duration;

use anyhow::Result;
use e2e::eventually;
use serde_json::{Value, json};

use super::bed::{Bed, TEST_TIMEOUT, text};
use super::start_policies::{add_policy, add_ship, closed, listed};

/// Creates a rule that runs `core.noop` each second, unless `fields` say otherwise.
async fn add_rule(bed: &Bed, name: &str, mut fields: Value) -> Result<Value> {
    let parameters = json!({"unit": "seconds", "delta": 1});
    let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": parameters});
    let action = json!({"ref": "core.noop"});
    for (field, default) in [("name", json!(name)), ("enabled", json!(true)), ("trigger", trigger), ("action", action)]
    {
        if fields[field].is_null() {
            fields[field] = default;
        }
    }
    bed.api.post("/v1/rules", &fields).await
}

/// Returns the payloads of a built-in trigger that have these fields.
async fn events(bed: &Bed, trigger: &str, fields: &Value) -> Vec<Value> {
    let all = listed(bed, &format!("/v1/triggerinstances?trigger=core.st2.{trigger}&limit=-1"), 0, |_| true).await;
    let has_fields = |payload: &Value| fields.as_object().unwrap().iter().all(|(name, value)| payload[name] == *value);
    all.iter().map(|event| event["payload"].clone()).filter(has_fields).collect()
}

async fn event(bed: &Bed, trigger: &str, fields: Value) -> Value {
    eventually(&format!("{trigger} with {fields}"), TEST_TIMEOUT, || async {
        events(bed, trigger, &fields).await.pop()
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn tick_without_timely_success_is_late_unless_muted() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    add_ship(&bed).await?;
    add_policy(&bed, "ship", "window", closed("delay")).await?;
    let expect = json!({"success_within": "2s"});
    let hook = json!({"type": "core.st2.webhook", "parameters": {"url": "a"}});
    for invalid in
        [json!({"expect": expect, "trigger": hook}), json!({"expect": {"success_within": 30}}), json!({"expect": {}})]
    {
        assert!(add_rule(&bed, "invalid", invalid).await.unwrap_err().to_string().contains("Invalid expect"));
    }
    add_rule(&bed, "disabled", json!({"enabled": false, "expect": expect})).await?;
    // Only a pack with a rule can be muted.
    add_rule(&bed, "first", json!({"pack": "linux", "enabled": false, "expect": expect})).await?;
    bed.api.post("/v1/rulemutes", &json!({"pack": "linux", "duration": "1h", "reason": "Repair"})).await?;
    add_rule(&bed, "muted", json!({"pack": "linux", "expect": expect})).await?;
    let slow = json!({"ref": "core.local", "parameters": {"cmd": "sleep 60"}});
    let cases = [
        ("running", json!({"action": slow})),
        ("skipped", json!({"action": slow, "while_running": "skip"})),
        ("waiting", json!({"action": {"ref": "default.ship"}})),
        ("failed", json!({"action": {"ref": "core.local", "parameters": {"cmd": "false"}}})),
        ("not_started", json!({"action": {"ref": "default.gone"}})),
    ];
    for (name, mut fields) in cases.clone() {
        fields["expect"] = expect.clone();
        assert_eq!(add_rule(&bed, name, fields).await?["expect"], expect);
    }
    for (name, _) in cases {
        let late = event(&bed, "rule.late", json!({"rule": format!("default.{name}"), "outcome": name})).await;
        assert!(text(&late["cause"]).starts_with("No success within 2s: the job"), "{late}");
        let same = json!({"rule": late["rule"], "scheduled_at": late["scheduled_at"]});
        assert_eq!(events(&bed, "rule.late", &same).await.len(), 1);
        if name == "running" {
            assert_eq!(bed.get(&text(&late["execution_id"])).await["status"], "running");
        }
    }
    for rule in ["linux.muted", "default.disabled"] {
        assert!(events(&bed, "rule.late", &json!({"rule": rule})).await.is_empty(), "{rule}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_is_reported_and_loses_no_reminder() -> Result<()> {
    let mut bed = Bed::with_settings(&[("SQUALL_TIMERS__CATCH_UP_WINDOW", "1s")]).await?;
    add_rule(&bed, "job", json!({"expect": {"success_within": "1ms"}})).await?;
    add_ship(&bed).await?;
    let invalid = add_policy(&bed, "ship", "approval", json!({"remind": ["soon"]})).await;
    assert!(invalid.unwrap_err().to_string().contains("such as [15m, 1h]"));
    add_policy(&bed, "ship", "approval", json!({"users": ["zoe"], "ttl": "1h", "remind": ["5s", "1s", "2h"]})).await?;
    let definition = "version: 1.0\ntasks: {ask: {action: core.approve, input: {title: Go, ttl: 0, remind: [1s, 5s]}}}";
    bed.workflow("asks", "orquesta", json!({}), definition).await?;
    event(&bed, "rule.late", json!({"rule": "default.job"})).await;
    bed.api.run("default.ship", json!({})).await?;
    let workflow = bed.api.run("default.asks", json!({})).await?;
    bed.becomes(&workflow, "paused").await;
    let first = event(&bed, "approval.reminder", json!({"action_ref": "default.ship", "reminder": 1})).await;
    assert!(first["users"] == json!(["zoe"]) && first["expires_at"].is_string(), "{first}");

    bed.node.kill();
    // The length of the outage.
    tokio::time::sleep(Duration::from_secs(7)).await;
    bed.node.restart().await?;
    bed.api.base.clone_from(&bed.node.base);
    let missed = event(&bed, "rule.late", json!({"outcome": "missed"})).await;
    assert!(missed["count"].as_u64() > Some(1), "{missed}");
    for action in ["default.ship", "default.asks"] {
        let second = event(&bed, "approval.reminder", json!({"action_ref": action, "reminder": 2})).await;
        assert_eq!(events(&bed, "approval.reminder", &json!({"id": second["id"]})).await.len(), 2);
        assert_eq!(events(&bed, "generic.inquiry", &json!({"id": second["id"]})).await.len(), 1);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_that_cannot_start_raises_one_event() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let hook = json!({"type": "core.st2.webhook", "parameters": {"url": "a"}});
    let on = |trigger: &str| json!({"type": format!("core.st2.{trigger}")});
    let (gone, absent) = (json!({"ref": "default.gone"}), "{{ trigger.body.a.b }}");
    let criteria = json!({"trigger.body.x": {"type": "equals", "pattern": "{{ a.b }}"}});
    for (name, fields) in [
        ("plain", json!({"trigger": hook, "action": gone})),
        ("each", json!({"trigger": hook, "action": gone, "for_each": "trigger.body.hosts"})),
        ("key", json!({"trigger": hook, "key": absent, "while_running": "skip"})),
        ("template", json!({"trigger": hook, "action": {"ref": "core.echo", "parameters": {"message": absent}}})),
        ("unmatched", json!({"trigger": hook, "criteria": criteria})),
        ("unmatched_flow", json!({"trigger": hook, "criteria": criteria, "while_running": "skip"})),
        ("released", json!({"trigger": on("execution.failed")})),
        (
            "alert",
            json!({"trigger": on("rule.failed"), "action": {"ref": "core.echo", "parameters": {"message": "a"}}}),
        ),
        ("broken_alert", json!({"trigger": on("rule.failed"), "action": gone})),
        (
            "loop",
            json!({"trigger": on("generic.actiontrigger"), "action": gone, "criteria": {
                "trigger.action_ref": {"type": "equals", "pattern": "core.echo"},
                "trigger.status": {"type": "equals", "pattern": "succeeded"},
            }}),
        ),
    ] {
        add_rule(&bed, name, fields).await?;
    }
    bed.api.post("/v1/webhooks/a", &json!({"hosts": [1, 2, 3]})).await?;
    listed(&bed, "/v1/ruleenforcements?rule_ref=default.loop", 4, |_| true).await;
    let mut rules =
        Vec::from_iter(events(&bed, "rule.failed", &json!({})).await.iter().map(|event| text(&event["rule"])));
    rules.sort();
    assert_eq!(rules, ["default.each", "default.key", "default.plain", "default.template"]);
    let plain = event(&bed, "rule.failed", json!({"rule": "default.plain", "execution_id": null})).await;
    assert_eq!(plain["cause"], "Action \"default.gone\" doesn't exist");
    let template = event(&bed, "rule.failed", json!({"rule": "default.template"})).await;
    event(&bed, "execution.failed", json!({"execution_id": template["execution_id"]})).await;
    assert_eq!(events(&bed, "execution.failed", &json!({})).await.len(), 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn timeouts_take_units_and_causes_state_the_error() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for (name, timeout, stored) in [
        ("literal", json!({"default": "1s"}), json!(1)),
        ("template", json!({"default": "{{ 1 }}s"}), json!("{{ 1 }}s")),
    ] {
        let action = json!({"pack": "default", "name": name, "runner_type": "local-shell-cmd", "parameters": {"timeout": timeout}});
        assert_eq!(bed.api.post("/v1/actions", &action).await?["parameters"]["timeout"]["default"], stored);
        assert_eq!(bed.ends(&format!("default.{name}"), json!({"cmd": "sleep 30"})).await?["status"], "timeout");
    }
    add_rule(&bed, "alert", json!({"trigger": {"type": "core.st2.execution.failed"}})).await?;
    let cmd = "echo 'CRITICAL: disk is full'; echo 'checked 3, failed=0'; exit 2";
    let failed = bed.ends("core.local", json!({"cmd": cmd, "timeout": "{{ 1 + 1 }}h"})).await?;
    assert_eq!(failed["parameters"]["timeout"], 7200);
    let alert = event(&bed, "execution.failed", json!({"execution_id": failed["id"]})).await;
    assert_eq!(alert["cause"], "CRITICAL: disk is full");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_that_succeeds_in_time_is_not_late() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    bed.api.post("/v1/actions", &json!({"pack": "default", "name": "flaky", "runner_type": "local-shell-cmd"})).await?;
    add_policy(&bed, "flaky", "retry", json!({"retry_on": "failure"})).await?;
    // Each tick fails once.
    let parameters = json!({"cmd": "! mkdir '{{ trigger.executed_at }}'", "cwd": bed.dir.path()});
    let expect = json!({"success_within": "8s"});
    add_rule(&bed, "flaky", json!({"expect": expect, "action": {"ref": "default.flaky", "parameters": parameters}}))
        .await?;
    let job = listed(&bed, "/v1/schedules", 1, |job| job["runs"][2]["outcome"] == "succeeded").await.remove(0);
    assert!(job["last_success"].is_string() && job["runs"][2]["duration_ms"].is_u64(), "{job}");
    // Its first deadline follows that of the third tick above.
    add_rule(&bed, "broken", json!({"expect": expect, "action": {"ref": "default.gone"}})).await?;
    event(&bed, "rule.late", json!({"rule": "default.broken"})).await;
    let tick = json!({"rule": "default.flaky", "scheduled_at": job["runs"][2]["at"]});
    assert!(events(&bed, "rule.late", &tick).await.is_empty());
    Ok(())
}
