//! Only the workflows of its own pack run an internal action.

use anyhow::Result;
use reqwest::Method;
use serde_json::json;

use super::bed::{Bed, text};
use super::start_policies::listed;

const REFUSAL: &str = "is internal";

#[tokio::test(flavor = "multi_thread")]
async fn internal_action_starts_only_as_a_task_of_its_pack() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let definition = "version: 1.0\ntasks: {t: {action: older.inner}}";
    bed.older_pack(&[
        ("actions/inner.yaml", "{name: inner, runner_type: noop, internal: true}"),
        (
            "actions/form.yaml",
            "{name: form, runner_type: noop, parameters: {p: {type: string, choices: {action: older.inner}}}}",
        ),
        ("actions/own.yaml", "{name: own, runner_type: orquesta, entry_point: workflows/own.yaml}"),
        ("actions/workflows/own.yaml", definition),
    ])
    .await?;
    let own = bed.ends("older.own", json!({})).await?;
    assert_eq!(own["status"], "succeeded", "{own}");
    bed.workflow("other", "orquesta", json!({}), definition).await?;
    let other = bed.ends("default.other", json!({})).await?;
    assert!(other["result"].to_string().contains(REFUSAL), "{other}");

    let alias = json!({"pack": "older", "name": "inner", "action_ref": "older.inner", "formats": ["go"]});
    bed.api.post("/v1/actionalias", &alias).await?;
    let command = json!({"name": "inner", "format": "go", "command": "go", "user": "ana", "source_channel": "ops"});
    for (path, body) in [
        ("/v1/executions", json!({"action": "older.inner", "context": {"parent": {"pack": "older"}}})),
        ("/v1/executions", json!({"action": "older.form", "parameters": {"p": "a"}})),
        (format!("/v1/executions/{}/re_run", text(&own["children"][0])).as_str(), json!({})),
        ("/v1/aliasexecution", command),
    ] {
        let reply = bed.api.call(Method::POST, path, Some(&body)).await?;
        assert_eq!(reply.status, 400, "{reply:?}");
        assert!(reply.text.contains(REFUSAL), "{reply:?}");
    }
    let trigger = json!({"type": "core.st2.webhook", "parameters": {"url": "go"}});
    let rule =
        json!({"pack": "older", "name": "go", "enabled": true, "trigger": trigger, "action": {"ref": "older.inner"}});
    bed.api.post("/v1/rules", &rule).await?;
    bed.api.post("/v1/webhooks/go", &json!({"a": 1})).await?;
    listed(&bed, "/v1/ruleenforcements", 1, |entry| text(&entry["failure_reason"]).contains(REFUSAL)).await;
    assert_eq!(bed.api.get("/v1/executions?action=older.inner").await?.as_array().map(Vec::len), Some(1));
    Ok(())
}
