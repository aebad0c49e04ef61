//! Alerts name the item, the request and the line of the template that have failed.

use anyhow::Result;
use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use e2e::NodeOptions;
use e2e::repo::{manifest, write};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use super::incidents::set_files;
use super::{Bed, TIMEOUT};

/// A node whose alerts go to a server. That server answers 404 for paths that end with `/eu`.
struct Watched {
    bed: Bed,
    address: String,
    alerts: mpsc::Receiver<Value>,
}

impl Watched {
    async fn start() -> Result<Self> {
        let (sender, alerts) = mpsc::channel(10);
        let receive = move |Json(alert): Json<Value>| async move { sender.send(alert).await.unwrap() };
        let answer = async |uri: Uri| if uri.path().ends_with("/eu") { StatusCode::NOT_FOUND } else { StatusCode::OK };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?.to_string();
        let router = Router::new().route("/alerts", axum::routing::post(receive)).fallback(answer);
        tokio::spawn(axum::serve(listener, router).into_future());
        let bed = Bed::start(NodeOptions::default()).await?;
        write(&bed.node.data_dir, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", "edition: 2\n"))?;
        let webhook = json!({"url": format!("http://{address}/alerts"), "format": "json"});
        set_files(
            &bed,
            json!({"routes/all.yaml": {"name": "all", "webhook": webhook, "packs": ["core"], "events": ["failed"]}}),
        )
        .await?;
        Ok(Self { bed, address, alerts })
    }

    /// Runs an action that fails, and returns its alert.
    async fn alert(&mut self, action: &str, parameters: Value) -> Result<Value> {
        self.bed.api.run(action, parameters).await?;
        Ok(tokio::time::timeout(TIMEOUT, self.alerts.recv()).await?.unwrap_or_default())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_request_is_named_with_its_item_and_without_credentials() -> Result<()> {
    let mut node = Watched::start().await?;
    let address = node.address.clone();
    let url = format!("http://ana:hunter2@{address}/{{{{ token }}}}/drain/{{{{ item }}}}?key=hunter3");
    let drain = json!({"name": "drain", "action": "core.http", "input": {"url": url, "method": "POST"}});
    let each = json!({"name": "each", "for_each": ["us", "eu", "asia"], "steps": [drain]});
    let parameters = json!({"token": {"type": "string", "secret": true, "required": true}});
    let once = json!({"name": "ping", "action": "core.http", "input": {"url": format!("http://{address}/eu")}});
    let files = json!({
        "actions/drain.yaml": {"name": "drain", "parameters": parameters, "steps": [each]},
        "actions/once.yaml": {"name": "once", "steps": [once]},
    });
    set_files(&node.bed, files).await?;

    let alert = node.alert("ops.drain", json!({"token": "hunter4hunter4"})).await?;
    let text = alert["text"].as_str().unwrap_or_default();
    let cause = format!("HTTP status 404 (POST http://{address}/********/drain/eu)");
    assert!(text.contains(&format!("\nFailed items (1):\neu: {cause}")), "{text}");
    assert!(text.contains("\nCompleted all steps (1): us\n\nNot started, and so untouched (1): asia"), "{text}");
    assert_eq!(alert["items"]["groups"][0]["items"][0]["cause"], cause);
    assert!(!alert.to_string().contains("hunter"), "{alert}");

    let alert = node.alert("ops.once", json!({})).await?;
    assert_eq!(alert["text"], format!("HTTP status 404\n\nStep ping: HTTP status 404 (http://{address}/eu)"));
    let alert = node.alert("core.http", json!({"url": format!("http://{address}/eu?key=hunter3")})).await?;
    assert_eq!(alert["facts"]["Request"], format!("http://{address}/eu"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn error_in_a_template_of_several_lines_has_its_file_and_line() -> Result<()> {
    let mut node = Watched::start().await?;
    let template = "|\n        {% for r in [{}] %}\n        {{ r.item.name }}\n        {% endfor %}\n";
    let steps = format!(
        "name: listed\nsteps:\n- name: each\n  for_each: [a]\n  steps:\n  - name: say\n    run: date\n    env:\n      \
         ITEM: '{{{{ item }}}}'\n      TEXT: {template}"
    );
    write(&node.bed.node.data_dir, "packs/ops/actions/listed.yaml", &steps)?;
    let tasks = format!("version: 1.0\ntasks:\n  say:\n    action: core.echo\n    input:\n      message: {template}");
    write(&node.bed.node.data_dir, "packs/ops/actions/workflows/flow.yaml", &tasks)?;
    let action = json!({"name": "flow", "runner_type": "orquesta", "entry_point": "workflows/flow.yaml"});
    set_files(&node.bed, json!({"actions/flow.yaml": action})).await?;
    for (action, start) in [
        ("ops.listed", r#"actions/listed.yaml:12: TemplateError: Can't evaluate "{{ r.item.name }}": "#),
        (
            "ops.flow",
            "actions/workflows/flow.yaml:8: JinjaEvaluationException: Unable to evaluate expression '{% for r ",
        ),
    ] {
        let alert = node.alert(action, json!({})).await?;
        let cause = alert["text"].as_str().and_then(|text| text.lines().next()).unwrap_or_default();
        assert!(cause.starts_with(start) && cause.contains("has no attribute 'item'"), "{alert}");
    }
    Ok(())
}
