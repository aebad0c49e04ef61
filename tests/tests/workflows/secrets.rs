//! Secrets that a schema marks stay masked wherever they are passed on.

use anyhow::{Result, ensure};
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, text, workflow_action};

const MASK: &str = "********";

/// Passes a value of its first task on to the next task, and to its output.
fn passes_on(action: &str, input: &Value, value: &str) -> String {
    let mut first = json!({"action": action, "next": [{"publish": [{"value": value}], "do": "b"}]});
    if !input.is_null() {
        first["input"] = input.clone();
    }
    let second = json!({"action": "core.echo", "input": {"message": "<% ctx(value) %>"}});
    json!({"version": 1.0, "tasks": {"a": first, "b": second}, "output": [{"value": "<% ctx(value) %>"}]}).to_string()
}

/// Checks that a workflow has succeeded, and that neither it nor its tasks show a secret.
async fn assert_masked(bed: &Bed, id: &str, secret: &str) -> Result<()> {
    let ended = bed.api.finished(id, TEST_TIMEOUT).await;
    assert_eq!(ended["result"], json!({"output": {"value": MASK}}));
    let tasks = json!(bed.children(id).await?).to_string();
    assert!(!tasks.contains(secret), "{tasks}");
    let shown = bed.api.get(&format!("/v1/executions/{id}?show_secrets=true")).await?;
    assert_eq!(shown["result"]["output"]["value"], secret);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_of_results_are_masked_in_workflows_and_triggers() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let secret = json!({"type": "string", "secret": true});
    let schema = json!({"type": "object", "properties": {"token": secret, "pin": secret}});
    let issues = "version: 1.0\ntasks: {a: {action: core.noop}}\noutput: [{token: issued-token}, {pin: '1234'}]";
    let mut flow = workflow_action("issues", "orquesta", &json!({}), issues);
    flow["output_schema"] = schema.clone();
    let script = "from st2common.runners.base_action import Action
class Issue(Action):
    def run(self):
        return {'token': 'issued-token', 'pin': '1234'}
";
    let script = json!({
        "pack": "default", "name": "script", "runner_type": "python-script", "entry_point": "script.py",
        "output_schema": schema, "data_files": [{"file_path": "script.py", "content": script}],
    });
    let rule = json!({
        "name": "r", "pack": "default", "enabled": true, "trigger": {"type": "core.st2.generic.actiontrigger"},
        "criteria": {"trigger.status": {"type": "equals", "pattern": "none"}}, "action": {"ref": "core.noop"},
    });
    bed.api.post("/v1/rules", &rule).await?;
    for (action, key) in [(flow, "output"), (script, "result")] {
        let action = text(&bed.api.post("/v1/actions", &action).await?["ref"]);
        let definition = passes_on(&action, &Value::Null, &format!("<% result().{key}.token %>"));
        bed.workflow(key, "orquesta", json!({}), &definition).await?;
        assert_masked(&bed, &bed.api.run(&format!("default.{key}"), json!({})).await?, "issued-token").await?;
        let result = eventually("its completion is dispatched", TEST_TIMEOUT, || async {
            let all = bed.api.get("/v1/triggerinstances?trigger=core.st2.generic.actiontrigger").await.ok()?;
            let own = all.as_array()?.iter().find(|one| one["payload"]["action_ref"] == action)?;
            Some(own["payload"]["result"][key].clone())
        });
        assert_eq!(result.await, json!({"token": MASK, "pin": MASK}));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_responses_are_masked_in_later_tasks() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let input = json!({"schema": {"type": "object", "properties": {"code": {"type": "string", "secret": true}}}});
    bed.workflow("asks", "orquesta", json!({}), &passes_on("core.ask", &input, "<% result().response.code %>")).await?;
    for code in ["second-factor", "x7Qz"] {
        let id = bed.api.run("default.asks", json!({})).await?;
        let inquiry = eventually("it asks", TEST_TIMEOUT, || async {
            bed.api.get("/v1/inquiries").await.ok()?[0]["id"].as_str().map(str::to_owned)
        })
        .await;
        let response = json!({"id": inquiry, "response": {"code": code}});
        ensure!(bed.api.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?.status == 200);
        assert_masked(&bed, &id, code).await?;
    }
    Ok(())
}
