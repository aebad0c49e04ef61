//! Titles, formats and choices through the API, with real runners.

use anyhow::Result;
use reqwest::Method;
use serde_json::json;

use super::bed::TEST_TIMEOUT;
use super::rights::with_ana;

#[tokio::test(flavor = "multi_thread")]
async fn choices_are_listed_without_secrets_and_limit_tasks() -> Result<()> {
    let (bed, _) = with_ana().await?;
    let api = bed.node.admin().await?;
    let secret = json!({"name": "token", "value": "correct-horse", "secret": true});
    assert_eq!(api.call(Method::PUT, "/v1/keys/token", Some(&secret)).await?.status, 200);
    let token = "{{ st2kv.system.token | decrypt_kv }}";
    let customers = json!([{"value": "c1", "label": format!("Acme {token}")}, 7]).to_string();
    for (name, output) in [("customers", customers.as_str()), ("leak", token)] {
        let parameters = json!({"cmd": {"default": format!("echo '{output}'"), "format": "textarea"}});
        api.post("/v1/actions", &json!({"name": name, "runner_type": "local-shell-cmd", "parameters": parameters}))
            .await?;
    }
    let parameters = json!({
        "customer": {"type": "string", "title": "Customer", "choices": {"action": "default.customers"}},
        "day": {"type": "string", "format": "date"},
        "stored": {"choices": {"key": "token"}},
        "printed": {"choices": {"action": "default.leak"}},
    });
    let bill = json!({"name": "bill", "title": "Send a bill", "runner_type": "noop", "parameters": parameters});
    api.post("/v1/actions", &bill).await?;
    let shown = api.get("/v1/actions/views/overview/default.bill").await?;
    assert_eq!((&shown["title"], &shown["parameters"]), (&bill["title"], &parameters));

    let definition = "version: 1.0\ntasks:\n  good: {action: default.bill customer=\"c1\", next: [{do: bad}]}\n  \
                      bad: {action: default.bill customer=\"c2\"}";
    bed.workflow("bills", "orquesta", json!({}), definition).await?;
    api.finished(&api.run("default.bills", json!({})).await?, TEST_TIMEOUT).await;
    let tasks = api.get("/v1/executions?action=default.bill").await?;
    assert_eq!([&tasks[0]["status"], &tasks[1]["status"]], ["failed", "succeeded"], "{tasks}");

    let listed = api.get("/v1/actions/default.bill/choices/customer").await?;
    assert_eq!(listed["choices"], json!([{"value": "c1", "label": "Acme ********"}, {"value": "7"}]));
    for (name, status, reason) in
        [("day", 404, "no parameter"), ("stored", 400, "a secret"), ("printed", 400, "a secret")]
    {
        let answer = api.call(Method::GET, &format!("/v1/actions/default.bill/choices/{name}"), None).await?;
        assert!(answer.status == status && answer.text.contains(reason), "{name}: {}", answer.text);
    }
    let wrong = json!({"action": "default.bill", "parameters": {"customer": "c2"}});
    assert_eq!(api.call(Method::POST, "/v1/executions", Some(&wrong)).await?.status, 400);
    Ok(())
}
