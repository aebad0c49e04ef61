//! Ordinary records up to the stated size limits, with the default settings.

use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, Node, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

const TEST_TIMEOUT: Duration = Duration::from_secs(300);
const RECORD_BYTES: usize = 155;
const FIRST_ID: usize = 100_000;

/// Returns the number of records that leave a little room below a limit.
const fn count_for(mebibytes: usize) -> usize {
    ((mebibytes << 20) - 20_000) / RECORD_BYTES
}

/// Returns a list like that of `records.py`.
fn records(count: usize) -> String {
    let rest =
        r#""ip":"10.20.30.40","up":true,"tags":["web","prod","eu"],"site":{"dc":"fra1","rack":10},"os":"debian-12""#;
    let record = |n: usize| format!(r#"{{"id":{},"name":"host-{n:06}",{rest},"cpus":4,"gb":8}}"#, FIRST_ID + n);
    let list = format!("[{}]", (0..count).map(record).collect::<Vec<_>>().join(","));
    assert_eq!(list.len(), count * RECORD_BYTES + 1);
    list
}

async fn start() -> Result<(Node, Api)> {
    let node = Node::start().await?;
    let api = node.admin().await?;
    let pack = node.data_dir.join("packs/inventory");
    std::fs::create_dir_all(pack.join("actions/code"))?;
    std::fs::write(
        pack.join("pack.yaml"),
        "name: inventory\ndescription: d\nversion: 1.0.0\nauthor: a\nemail: a@example.com\n",
    )?;
    for (name, runner, code) in [
        ("records", "python-script", include_str!("records.py")),
        ("context", "orquesta", include_str!("context.yaml")),
        ("relay", "orquesta", include_str!("relay.yaml")),
        ("mistral", "mistral-v2", include_str!("mistral.yaml")),
        ("chain", "action-chain", include_str!("chain.yaml")),
    ] {
        let (mut file, mut parameters) = (format!("code/{name}.yaml"), json!({"count": {"type": "integer"}}));
        if name == "records" {
            file = "records.py".to_owned();
            parameters["hosts"] = json!({"type": "array"});
            parameters["password"] = json!({"type": "string", "secret": true});
        }
        let action = json!({"name": name, "runner_type": runner, "entry_point": file, "parameters": parameters});
        std::fs::write(pack.join(format!("actions/{name}.yaml")), action.to_string())?;
        std::fs::write(pack.join("actions").join(file), code)?;
    }
    api.post("/v1/packs/register", &json!({"packs": ["inventory"], "types": ["actions"]})).await?;
    Ok((node, api))
}

/// Waits for an execution to succeed, and returns its result as text.
async fn result_of(api: &Api, id: &str) -> Result<String> {
    let path = format!("/v1/executions/{id}?include_attributes=status,end_timestamp");
    let ended = eventually("the execution ends", TEST_TIMEOUT, || async {
        api.get(&path).await.ok().filter(|execution| execution["end_timestamp"].is_string())
    })
    .await;
    let result = api.text(&format!("/v1/executions/{id}/result")).await?;
    assert_eq!(ended["status"], "succeeded", "{result:.1000}");
    Ok(result)
}

async fn run(api: &Api, action: &str, parameters: Value) -> Result<String> {
    result_of(api, &api.run(action, parameters).await?).await
}

#[tokio::test(flavor = "multi_thread")]
async fn python_returns_64_mib() -> Result<()> {
    let (node, api) = start().await?;
    let (count, before) = (count_for(64), node.peak_memory()?);
    let result = run(&api, "inventory.records", json!({ "count": count })).await?;
    assert_eq!(result.matches("host-").count(), count);
    let growth = node.peak_memory()? - before;
    assert!(growth < 12 * (64 << 20), "the node took {growth} bytes more");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn context_of_10_mb_takes_at_most_12_times_its_size() -> Result<()> {
    let (node, api) = start().await?;
    // The pages of the program don't count.
    run(&api, "inventory.context", json!({"count": 1})).await?;
    let (count, before) = (10_000_000 / RECORD_BYTES, node.peak_memory()?);
    let result = run(&api, "inventory.context", json!({ "count": count })).await?;
    assert_eq!(result, json!({"output": {"counts": [count, 100, FIRST_ID + count - 1]}}).to_string());
    let growth = node.peak_memory()? - before;
    assert!(growth <= 120_000_000, "the node took {growth} bytes more");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_pass_on_15_mib() -> Result<()> {
    let (_node, api) = start().await?;
    for (action, count) in [("relay", count_for(15)), ("mistral", 1_000), ("chain", 1_000)] {
        let result = run(&api, &format!("inventory.{action}"), json!({ "count": count })).await?;
        assert!(result.replace('"', "").contains(&format!("last:{}", FIRST_ID + count - 1)), "{result:.1000}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn http_response_of_16_mib_is_a_list() -> Result<()> {
    let (_node, api) = start().await?;
    let (listener, body) = (tokio::net::TcpListener::bind("127.0.0.1:0").await?, records(count_for(16)));
    let serve = async {
        let (mut stream, mut request) = (BufReader::new(listener.accept().await?.0), String::new());
        while !request.ends_with("\r\n\r\n") && stream.read_line(&mut request).await? > 0 {}
        let head = format!("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
        anyhow::Ok(stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await?)
    };
    let url = format!("http://{}/", listener.local_addr()?);
    let (result, ()) = tokio::try_join!(run(&api, "core.http", json!({ "url": url })), serve)?;
    assert!(result.starts_with(&format!(r#"{{"status_code":200,"body":{body},"parsed":true"#)), "{result:.1000}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_reads_a_webhook_of_8_mib() -> Result<()> {
    let (_node, api) = start().await?;
    let rule = json!({
        "name": "hosts", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "hosts"}},
        "criteria": {"trigger.body.old[2].name": {"type": "equals", "pattern": "host-000002"}},
        "action": {"ref": "inventory.records", "parameters": {"hosts": "{{ trigger.body.new }}"}},
    });
    api.post("/v1/rules", &rule).await?;
    // The event and the parameter together exceed the size of an execution.
    let count = count_for(8) - 3;
    let body = format!(r#"{{"old":{},"new":{}}}"#, records(3), records(count));
    let reply = api.raw(Method::POST, "/v1/webhooks/hosts", &Value::from(body)).await?;
    assert_eq!(reply.status, 202, "{:.500}", reply.text);
    let enforced = || async { api.get("/v1/ruleenforcements").await.ok()?.get(0).cloned() };
    let enforcement = eventually("the rule fires", TEST_TIMEOUT, enforced).await;
    let id = enforcement["execution_id"].as_str().with_context(|| enforcement.to_string())?;
    let result: Value = serde_json::from_str(&result_of(&api, id).await?)?;
    assert_eq!(result["result"]["id"], FIRST_ID + count - 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn request_has_parameters_of_8_mib() -> Result<()> {
    let (_node, api) = start().await?;
    let (count, hosts) = (count_for(8), serde_json::from_str::<Value>(&records(count_for(8)))?);
    let result = run(&api, "inventory.records", json!({ "hosts": hosts })).await?;
    assert!(result.contains(&format!("\"id\":{}", FIRST_ID + count - 1)), "{result:.1000}");
    // Other members are checked and copied, so they keep their limit.
    let refused = api
        .post("/v1/executions", &json!({"action": "core.noop", "parameters": {}, "context": {"hosts": hosts}}))
        .await;
    assert!(refused.is_err_and(|error| error.to_string().contains("once parsed")));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn errors_quote_neither_secrets_nor_all_records() -> Result<()> {
    let (_node, api) = start().await?;
    let hosts: Value = serde_json::from_str(&records(1_000))?;
    for (parameters, reason) in [
        (json!({"hosts": {"all": hosts}}), "is not of type"),
        (json!({"password": ["hunter2-hunter2"]}), "must either be a string"),
    ] {
        let request = json!({"action": "inventory.records", "parameters": parameters});
        let error = api.post("/v1/executions", &request).await.unwrap_err().to_string();
        assert!(error.contains(reason) && error.len() < 5_000 && !error.contains("hunter2"), "{error:.6000}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_reads_cloud_events_of_8_mib() -> Result<()> {
    let (_node, api) = start().await?;
    let rule = json!({
        "name": "hosts", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "hosts"}},
        "criteria": {
            "trigger.body.hosts[2].name": {"type": "equals", "pattern": "host-000002"},
            "trigger.cloudevent.type": {"type": "equals", "pattern": "t"},
        },
        "action": {"ref": "core.noop"},
    });
    api.post("/v1/rules", &rule).await?;
    let data = format!(r#"{{"hosts":{}}}"#, records(count_for(8)));
    let event = |id| format!(r#"{{"specversion":"1.0","type":"t","source":"s","id":"{id}","data":{data}}}"#);
    let modes = [("cloudevents+json", event(1)), ("cloudevents-batch+json", format!("[{}]", event(2))), ("json", data)];
    let client = reqwest::Client::builder().no_proxy().build()?;
    for (subtype, body) in modes {
        let mut request = client.post(format!("{}/api/v1/webhooks/hosts", api.base)).header("X-Auth-Token", &api.token);
        for (name, value) in [("ce-specversion", "1.0"), ("ce-type", "t"), ("ce-source", "s"), ("ce-id", "3")] {
            request = request.header(name, value);
        }
        let reply = request.header("Content-Type", format!("application/{subtype}")).body(body).send().await?;
        assert_eq!(reply.status(), 202, "{subtype}");
    }
    let third = || async { api.get("/v1/executions?include_attributes=id").await.ok()?.get(2).cloned() };
    eventually("the rule fires for each mode", TEST_TIMEOUT, third).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_in_unparsed_results_are_masked() -> Result<()> {
    let (_node, api) = start().await?;
    let id = api.run("inventory.records", json!({"count": 1_000, "password": "hünter\"2"})).await?;
    result_of(&api, &id).await?;
    for view in ["", "?include_attributes=result", "/attribute/result", "/result", "/result?pretty_format=1"] {
        let shown = api.text(&format!("/v1/executions/{id}{view}")).await?;
        assert!(shown.contains("uses ********") && !shown.contains("nter\\\""), "{view}");
    }
    Ok(())
}
