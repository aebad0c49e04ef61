//! Input that would take far too much memory: the node rejects it, names the limit, stays small and keeps answering.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, Node, NodeOptions, eventually, oversized};
use futures::future::try_join_all;
use reqwest::Method;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(120);
const AT_ONCE: usize = 16;
const MAX_PEAK_BYTES: u64 = 1_000_000_000;

fn assert_peak_is_bounded(node: &Node) -> Result<()> {
    let peak = node.peak_memory()?;
    assert!(peak < MAX_PEAK_BYTES, "the node took {peak} bytes");
    Ok(())
}

async fn assert_works(api: &Api) -> Result<()> {
    let id = api.run("core.noop", json!({})).await?;
    assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    Ok(())
}

/// Writes the pack `big` with a workflow of this name.
fn write_workflow(node: &Node, name: &str, action: &str, definition: &str) -> Result<()> {
    let pack = node.data_dir.join("packs/big");
    std::fs::create_dir_all(pack.join("actions/workflows"))?;
    let manifest = "ref: big\nname: big\ndescription: d\nversion: 1.0.0\nauthor: a\nemail: a@example.com\n";
    std::fs::write(pack.join("pack.yaml"), manifest)?;
    let action = format!("name: {name}\nrunner_type: orquesta\nentry_point: workflows/{name}.yaml\n{action}");
    std::fs::write(pack.join(format!("actions/{name}.yaml")), action)?;
    Ok(std::fs::write(pack.join(format!("actions/workflows/{name}.yaml")), definition)?)
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_are_rejected_with_their_limit() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    for input in oversized::inputs() {
        let replies = try_join_all((0..AT_ONCE).map(|_| api.raw(Method::POST, input.path, &input.body)));
        for reply in tokio::try_join!(replies, assert_works(&api))?.0 {
            assert!(reply.text.contains("limit"), "{}: {} {:.500}", input.name, reply.status, reply.text);
        }
    }
    write_workflow(&node, "aliases", &oversized::aliases(), "")?;
    let reply = api.call(Method::POST, "/v1/packs/register", Some(&json!({"packs": ["big"]}))).await?;
    assert_eq!(reply.status, 400);
    assert!(reply.text.contains("limits.work_memory"), "{:.500}", reply.text);
    assert_peak_is_bounded(&node)
}

#[tokio::test(flavor = "multi_thread")]
async fn workflows_fail_with_their_limit() -> Result<()> {
    let env = vec![("SQUALL_LIMITS__WORK_MEMORY".to_owned(), (16 << 20).to_string())];
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let definition = |publish: &str| {
        format!("version: 1.0\ntasks:\n  a:\n    action: core.noop\n    next:\n    - publish:\n      - x: {publish}\n")
    };
    write_workflow(&node, "one", "", &definition(&json!(oversized::TEMPLATE).to_string()))?;
    // Each of these expressions is within the limits of its own.
    write_workflow(&node, "many", "", &definition(&json!(vec!["<% 'x' * 1000000 %>"; 1_000]).to_string()))?;
    api.post("/v1/packs/register", &json!({"packs": ["big"]})).await?;
    for action in ["big.one", "big.many"] {
        for id in try_join_all((0..AT_ONCE).map(|_| api.run(action, json!({})))).await? {
            let execution = api.finished(&id, TEST_TIMEOUT).await;
            assert_eq!(execution["status"], "failed");
            assert!(execution["result"].to_string().contains("limits.work_memory"), "{action}: {execution:.2000}");
        }
    }
    assert_works(&api).await?;
    assert_peak_is_bounded(&node)
}

#[tokio::test(flavor = "multi_thread")]
async fn large_events_share_the_memory_of_the_node() -> Result<()> {
    let env = [("SQUALL_LIMITS__WORK_MEMORY", 16 << 20), ("SQUALL_LIMITS__NODE_MEMORY", 16 << 20)];
    let env = env.map(|(name, bytes): (&str, usize)| (name.to_owned(), bytes.to_string())).to_vec();
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let rule = json!({
        "name": "large", "enabled": true, "action": {"ref": "core.noop"},
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "large"}},
    });
    api.post("/v1/rules", &rule).await?;
    // Nearly the largest body that these limits allow, so that the node has room for two at a time.
    let body = json!(vec![json!({"a": 0}); 8_000]);
    let send = || async {
        eventually("the event is accepted", TEST_TIMEOUT, || async {
            let reply = api.call(Method::POST, "/v1/webhooks/large", Some(&body)).await.ok()?;
            if reply.status != 202 {
                assert_eq!(reply.status, 503, "{}", reply.text);
                assert!(reply.text.contains("limits.node_memory"), "{}", reply.text);
                assert!(reply.headers.contains_key("retry-after"));
            }
            (reply.status == 202).then_some(())
        })
        .await;
    };
    futures::future::join_all((0..AT_ONCE).map(|_| send())).await;
    eventually("each event has run its action", TEST_TIMEOUT, || async {
        let succeeded = api.get("/v1/executions?status=succeeded&include_attributes=id").await.ok()?;
        succeeded.as_array().map(Vec::<Value>::len).filter(|count| *count == AT_ONCE)
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn event_during_which_the_node_keeps_dying_fails_with_that_reason() -> Result<()> {
    let env = [("SQUALL_LIMITS__WORK_TIME", "1d"), ("SQUALL_LOG__LEVEL", "warn,domain::cluster::crash_guard=debug")];
    let env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let mut node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    // Matching takes hours, so each kill strikes during it.
    let slow = json!({"item": {"type": "equals", "pattern": "{% for i in range(100000) %}{% endfor %}"}});
    // This many rules are matched on a thread of their own, so the node keeps answering.
    for number in 0..130 {
        let rule = json!({
            "name": format!("slow{number}"), "enabled": true, "action": {"ref": "core.noop"},
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": "slow"}},
            "criteria": {"trigger.body.text": {"type": "search", "condition": "any", "pattern": slow}},
        });
        api.post("/v1/rules", &rule).await?;
    }
    api.post("/v1/webhooks/slow", &json!({"text": "x".repeat(100_000)})).await?;
    let instances = api.get("/v1/triggerinstances?include_attributes=id").await?;
    let id = instances[0]["id"].as_str().context("no event")?;
    for attempts in 1..=3 {
        node.kill();
        node.restart().await?;
        let has_begun = || async { (node.log().matches("recorded an attempt").count() >= attempts).then_some(()) };
        eventually("the event is tried again", TEST_TIMEOUT, has_begun).await;
    }
    node.kill();
    node.restart().await?;
    let api = node.admin().await?;
    let instance = eventually("the event fails", TEST_TIMEOUT, || async {
        let instance = api.get(&format!("/v1/triggerinstances/{id}")).await.ok()?;
        (instance["status"] == "processing_failed").then_some(instance)
    })
    .await;
    assert!(instance["failure_reason"].as_str().is_some_and(|reason| reason.contains("a node stopped during each")));
    assert_works(&api).await
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_parse_large_executions_one_by_one() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    let action = json!({"name": "take", "runner_type": "noop", "parameters": {"rows": {"type": "array"}}});
    api.post("/v1/actions", &action).await?;
    // Each takes 9 MB once parsed, and three times that while it is shown: 1.7 GB if four lists show all at once.
    let parameters = json!({"rows": vec![json!({"a": 0}); 20_000]});
    for _ in 0..AT_ONCE {
        api.run("default.take", parameters.clone()).await?;
    }
    let paths = (20..24).map(|limit| format!("/v1/executions?include_attributes=id,parameters.x&limit={limit}"));
    let paths: Vec<String> = paths.collect();
    for list in try_join_all(paths.iter().map(|path| api.get(path))).await? {
        assert_eq!(list.as_array().map(Vec::len), Some(AT_ONCE));
    }
    assert_peak_is_bounded(&node)
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_read_long_executions_a_few_at_a_time() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    api.post(
        "/v1/actions",
        &json!({"name": "take", "runner_type": "noop", "parameters": {"text": {"type": "string"}}}),
    )
    .await?;
    let parameters = json!({"text": "x".repeat(4_000_000)});
    let mut ids = Vec::new();
    for _ in 0..40 {
        ids.insert(0, json!({"id": api.run("default.take", parameters.clone()).await?}));
    }
    // Eight lists of 160 MB each.
    let api = api.with_timeout(2 * TEST_TIMEOUT);
    let paths: Vec<String> =
        (50..58).map(|limit| format!("/v1/executions?include_attributes=id&limit={limit}")).collect();
    for list in try_join_all(paths.iter().map(|path| api.get(path))).await? {
        assert_eq!(list, json!(ids));
    }
    assert_peak_is_bounded(&node)
}

#[tokio::test(flavor = "multi_thread")]
async fn command_line_that_is_too_long_names_the_limit() -> Result<()> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    // Beyond the limit with any page size.
    let body = json!({"action": "core.local", "parameters": {"cmd": "x".repeat(2 << 20)}});
    let requested = api.post("/v1/executions", &body).await?;
    let result = api.finished(requested["id"].as_str().context("no id")?, TEST_TIMEOUT).await["result"].to_string();
    assert!(result.contains("128 KiB"), "{result:.500}");
    Ok(())
}

/// Requests an execution, again and again while the node has no memory for the request.
async fn request_until_accepted(api: &Api, body: &Value) {
    eventually("the execution is accepted", TEST_TIMEOUT, || async {
        let reply = api.raw(Method::POST, "/v1/executions", body).await.ok()?;
        assert!(reply.status == 201 || reply.text.contains("limits.node_memory"), "{:.500}", reply.text);
        (reply.status == 201).then_some(())
    })
    .await;
}

/// Waits until `count` executions match a query.
async fn until_count(api: &Api, query: &str, count: usize) {
    // A page behind the last one has the total, and reads no execution.
    let path = format!("/v1/executions?{query}&offset=1000");
    eventually(&format!("{count} executions have {query}"), TEST_TIMEOUT, || async {
        let reply = api.call(Method::GET, &path, None).await.ok()?;
        (reply.headers.get("x-total-count")? == &count.to_string()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn large_executions_take_turns_and_let_small_ones_pass() -> Result<()> {
    // A sixteenth of the default memory, and fewer slots than executions that wait.
    let env = [("LIMITS__WORK_MEMORY", 16 << 20), ("LIMITS__NODE_MEMORY", 32 << 20), ("RUNNERS__MAX_CONCURRENT", 8)];
    let env = env.map(|(name, value): (&str, usize)| (format!("SQUALL_{name}"), value.to_string())).to_vec();
    let node = Node::start_with(NodeOptions { env }).await?;
    let api = node.admin().await?;
    let action = json!({"name": "take", "runner_type": "local-shell-cmd", "parameters": {"rows": {"type": "array"}}});
    api.post("/v1/actions", &action).await?;
    let gate = tempfile::NamedTempFile::new()?;
    let cmd = format!("while [ -e {} ]; do sleep 0.1; done", gate.path().display());
    // Nearly the largest body that these limits allow.
    let parameters = json!({"cmd": cmd, "timeout": 600, "rows": vec![json!({"a": 0}); 7_000]});
    let body = Value::from(json!({"action": "default.take", "parameters": parameters}).to_string());
    futures::future::join_all((0..AT_ONCE).map(|_| request_until_accepted(&api, &body))).await;
    let all_wait = || async { (node.log().matches("waiting for memory").count() >= AT_ONCE - 2).then_some(()) };
    eventually("all but two wait", TEST_TIMEOUT, all_wait).await;
    assert_works(&api).await?;
    until_count(&api, "action=default.take&status=running", 2).await;
    gate.close()?;
    until_count(&api, "action=default.take&status=succeeded", AT_ONCE).await;
    Ok(())
}
