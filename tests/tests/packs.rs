//! Actions of the system packs, run by a real node.

use std::time::Duration;

use anyhow::Result;
use e2e::Node;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn system_actions_run() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?.with_examples().await?;
    for (action, parameters, path, expected) in [
        ("examples.isprime", json!({"value": 97}), "/result/result", json!(true)),
        ("examples.object_return", json!({}), "/result/result/a", json!("b")),
        ("examples.json_string_to_object", json!({"json_str": "{\"x\": [1]}"}), "/result/result/x/0", json!(1)),
        (
            "examples.local_script_runner_print_to_stdout_and_stderr",
            json!({"count": 2, "sleep_delay": 0.0}),
            "/result/stdout",
            json!("stdout line 2"),
        ),
        (
            "examples.python_runner_print_to_stdout_and_stderr",
            json!({"count": 2, "sleep_delay": 0}),
            "/result/stdout",
            json!("stdout line 2\n"),
        ),
        ("examples.mistral-basic", json!({"cmd": "echo hi"}), "/result/stdout", json!("hi")),
        ("examples.mistral-branching", json!({"direction": "right"}), "/result/way", json!("to the right")),
        ("examples.mistral-error-handling", json!({}), "/result/advice", json!("Look at the log.")),
        ("examples.mistral-join", json!({}), "/result/both", json!("left and right")),
        ("examples.mistral-repeat", json!({}), "/result/lines", json!(["line 0", "line 1", "line 2"])),
        ("examples.mistral-reverse", json!({}), "/result/steps", json!("built, released")),
        ("examples.mistral-workbook", json!({"names": ["Ana", "Ben"]}), "/result/greetings/1", json!("Hello Ben")),
        ("core.pause", json!({"max_pause": 0}), "/result/result", json!(0)),
        ("packs.load", json!({"packs": ["examples"], "register": "actions"}), "/result/result/runners", json!(21)),
        ("packs.get", json!({"pack": "core"}), "/result/result/pack/ref", json!("core")),
        ("packs.get_config", json!({}), "/result/result/no_proxy", json!("localhost, 127.0.0.1")),
        (
            "core.inject_trigger",
            json!({"trigger_name": "examples.sample_trigger",
            "payload": {"value": "v", "executed_at": "2026-01-01"}}),
            "/result/result/trigger",
            json!("examples.sample_trigger"),
        ),
        ("chatops.post_message", json!({"message": "hi", "channel": "c"}), "/result/output/message", json!("hi")),
    ] {
        let id = api.run(action, parameters).await?;
        let execution = api.finished(&id, Duration::from_secs(60)).await;
        assert_eq!(execution["status"], "succeeded", "{action}: {}", execution["result"]);
        assert_eq!(execution.pointer(path), Some(&expected), "{action}: {}", execution["result"]);
    }
    let instances = api.get("/v1/triggerinstances?trigger=examples.sample_trigger").await?;
    assert_eq!(instances.as_array().map(Vec::len), Some(1));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn demo_is_registered_only_by_name() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    api.post("/v1/packs/register", &json!({})).await?;
    assert_eq!(api.get_raw("/v1/packs/demo").await?.status, 404);
    api.post("/v1/packs/register", &json!({"packs": ["demo"]})).await?;
    api.post("/v1/packs/register", &json!({})).await?;
    assert_eq!(api.get("/v1/rules/demo.disk_full").await?["enabled"], true);
    Ok(())
}
