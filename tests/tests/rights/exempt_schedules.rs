//! Schedules that an approval policy exempts, and what an export says about them.

use anyhow::{Context, Result};
use serde_json::json;
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has};

#[tokio::test(flavor = "multi_thread")]
async fn only_the_ticks_of_a_named_schedule_skip_approval() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.action("job", "noop", "", json!({}))?;
    let parameters = json!({"exempt_schedules": ["ops.often", "ops.rare"]});
    site.write(
        "ops/policies/ask.yaml",
        json!({"name": "ask", "resource_ref": "ops.job", "policy_type": "action.approval", "parameters": parameters}),
    )?;
    site.st2("pack install ./ops")?;
    let api = &site.admin;
    for (name, unit) in [("often", "seconds"), ("other", "seconds"), ("rare", "weeks")] {
        let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": unit, "delta": 1}});
        api.post("/v1/rules", &json!({"pack": "ops", "name": name, "enabled": true, "while_running": "skip", "trigger": trigger, "action": {"ref": "ops.job"}})).await?;
    }
    api.post("/v1/schedules/ops.rare/run", &json!({})).await?;
    let list = |path: &'static str, count| {
        e2e::eventually(path, TEST_TIMEOUT, move || async move {
            api.get(path).await.ok()?.as_array().filter(|all| all.len() >= count).cloned()
        })
    };
    list("/v1/executions?rule=often&status=succeeded", 2).await;
    let waiting = list("/v1/inquiries", 2).await;
    let by_hand = waiting.iter().find(|inquiry| inquiry.to_string().contains("ops.rare")).context("Run now asks")?;
    assert_eq!((waiting.len(), &by_hand["requested_by"]), (2, &json!("st2admin")));
    assert_has(&api.get("/v1/packs/ops/export").await?["omitted"], "The rule ops.often isn't exported");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn events_that_only_name_the_timer_need_approval() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.action("job", "noop", "", json!({}))?;
    let parameters = json!({"exempt_schedules": ["ops.rare", "ops.cron"]});
    site.write(
        "ops/policies/ask.yaml",
        json!({"name": "ask", "resource_ref": "ops.job", "policy_type": "action.approval", "parameters": parameters}),
    )?;
    site.st2("pack install ./ops")?;
    let api = &site.admin;
    let rule = |name: &str, kind: &str, parameters| json!({"pack": "ops", "name": name, "enabled": true, "trigger": {"type": kind, "parameters": parameters}, "action": {"ref": "ops.job"}});
    let rare =
        api.post("/v1/rules", &rule("rare", "core.st2.IntervalTimer", json!({"unit": "weeks", "delta": 1}))).await?;
    let first = |path: &'static str, at: usize| {
        e2e::eventually(path, TEST_TIMEOUT, move || async move { api.get(path).await.ok()?.get(at).cloned() })
    };
    let re_emit = |id: &serde_json::Value| format!("/v1/triggerinstances/{}/re_emit", id.as_str().unwrap());
    let event = json!({"trigger": rare["trigger"]["ref"], "payload": {"executed_at": "2030-01-01 00:00:00+00:00"}});
    api.post("/v1/webhooks/st2", &event).await?;
    api.post("/v1/triggerinstances", &event).await?;
    let by_hand = api.post("/v1/schedules/ops.rare/run", &json!({})).await?;
    api.post(&re_emit(&by_hand["trigger_instance"]), &json!({})).await?;
    first("/v1/executions?rule=rare", 3).await;
    assert_eq!(api.get("/v1/executions?rule=rare&status=delayed").await?.as_array().map(Vec::len), Some(4));

    // A real tick is exempt only once.
    api.post("/v1/rules", &rule("cron", "core.st2.CronTimer", json!({"second": "*"}))).await?;
    let real = first("/v1/executions?rule=cron&status=succeeded", 0).await;
    first("/v1/inquiries", 3).await;
    api.post(&re_emit(&real["trigger_instance"]["id"]), &json!({})).await?;
    first("/v1/inquiries", 4).await;
    Ok(())
}
