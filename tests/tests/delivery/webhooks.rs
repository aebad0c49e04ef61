//! Webhooks in each format.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::IntoResponse;
use axum::{Json, Router};
use e2e::NodeOptions;
use e2e::repo::write;
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::{Bed, HOSTILE, TIMEOUT};

const PAUSE: Duration = Duration::from_secs(8);

struct Request {
    at: Instant,
    headers: HeaderMap,
    body: Value,
}

/// Accepts requests to `/ok`, and all but the first to `/busy`.
struct Receiver {
    base: String,
    requests: UnboundedReceiver<Request>,
}

impl Receiver {
    async fn start() -> Result<Self> {
        let ((sender, requests), is_busy) = (unbounded_channel(), Arc::new(AtomicBool::new(true)));
        let handle = move |uri: Uri, headers: HeaderMap, Json(body): Json<Value>| async move {
            if !["/ok", "/busy"].contains(&uri.path()) {
                return (StatusCode::NOT_FOUND, "no_service").into_response();
            }
            let _ = sender.send(Request { at: Instant::now(), headers, body });
            if uri.path() == "/busy" && is_busy.swap(false, Ordering::SeqCst) {
                return (StatusCode::SERVICE_UNAVAILABLE, [("retry-after", PAUSE.as_secs().to_string())])
                    .into_response();
            }
            StatusCode::ACCEPTED.into_response()
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let base = format!("http://{}", listener.local_addr()?);
        tokio::spawn(axum::serve(listener, Router::new().fallback(handle)).into_future());
        Ok(Self { base, requests })
    }

    async fn next(&mut self) -> Result<Request> {
        tokio::time::timeout(TIMEOUT, self.requests.recv()).await?.context("the receiver has ended")
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn corrected_url_rescues_a_message_and_retry_after_outlasts_the_node() -> Result<()> {
    let (mut bed, mut receiver) = (Bed::start(NodeOptions::default()).await?, Receiver::start().await?);
    bed.set_routes("webhook", json!({"hook": {"url": format!("{}/hidden-token", receiver.base)}})).await?;
    bed.notify("ops.hook", "Disk full", "a \"b\"\n<c>").await?;
    let failure = bed.failure("404 Not Found").await.to_string();
    assert!(failure.contains("no_service") && !(failure + &bed.node.log()).contains("hidden-token"));

    let hook = json!({"url": format!("{}/busy", receiver.base), "headers": {"X-Team": "ops"}});
    bed.set_routes("webhook", json!({"hook": hook})).await?;
    bed.failure("asked for a pause").await;
    bed.kill_and_restart().await?;
    let (refused, Request { at, headers, body }) = (receiver.next().await?, receiver.next().await?);
    assert!(at - refused.at >= PAUSE);
    assert_eq!(refused.body, body);
    assert_eq!(json!([body["route"], body["event"], body["text"]]), json!(["ops.hook", "message", "a \"b\"\n<c>"]));
    assert!(body["id"] == headers["idempotency-key"].to_str()? && headers["x-team"] == "ops");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn formats_keep_text_literal_and_within_their_limits() -> Result<()> {
    let (bed, mut receiver) = (Bed::start(NodeOptions::default()).await?, Receiver::start().await?);
    let (url, dir) = (format!("{}/ok", receiver.base), tempfile::tempdir()?);
    let ca_cert = dir.path().join("ca.pem");
    let private = e2e::file_server::serve_tls(dir.path().to_owned(), &ca_cert)?;
    let pager = json!({"url": url, "format": "pagerduty", "routing_key": "{{ 'R0UT1NG' }}"});
    let pager = json!({"name": "pager", "webhook": pager, "events": ["failed", "recovered"]});
    write(&bed.node.data_dir, "packs/ops/routes/pager.yaml", &pager.to_string())?;
    write(&bed.node.data_dir, "packs/ops/actions/job.yaml", "{name: job, runner_type: local-shell-cmd}")?;
    let routes = json!({
        "slack": {"url": url, "format": "slack"}, "teams": {"url": url, "format": "teams"},
        "trusted": {"url": private, "ca_cert": ca_cert}, "untrusted": {"url": private},
    });
    bed.set_routes("webhook", routes).await?;
    let (trusted, untrusted) = (bed.test("ops.trusted").await?, bed.test("ops.untrusted").await?);
    assert!(trusted.contains("answered 404") && untrusted.contains("set `ca_cert`"), "{trusted} {untrusted}");

    let text = HOSTILE.repeat(500);
    bed.notify("ops.slack", "<!here>", &text).await?;
    let slack = receiver.next().await?.body;
    assert!(!slack.to_string().contains("<!") && slack["mrkdwn"] == false, "{slack}");
    let section = &slack["blocks"][1]["text"];
    let shown = section["text"].as_str().context("a text")?;
    assert!(section["type"] == "plain_text" && shown.len() <= 3_000 && shown.contains("&lt;!channel&gt;"), "{slack}");

    bed.notify("ops.teams", "**Disk**", &text).await?;
    let teams = receiver.next().await?.body;
    let blocks = teams["attachments"][0]["content"]["body"].as_array().context("a card")?;
    assert!(blocks.iter().all(|block| block["inlines"][0]["type"] == "TextRun") && teams.to_string().len() < 28_000);
    assert_eq!(blocks[0]["inlines"][0]["text"], "**Disk**");

    bed.api.run("ops.job", json!({"cmd": "false"})).await?;
    let trigger = receiver.next().await?.body;
    assert_eq!(json!([trigger["event_action"], trigger["payload"]["severity"]]), json!(["trigger", "error"]));
    bed.run("ops.job", json!({"cmd": "true"})).await?;
    let resolve = json!({"routing_key": "R0UT1NG", "event_action": "resolve", "dedup_key": trigger["dedup_key"]});
    assert_eq!(receiver.next().await?.body, resolve);
    bed.test("ops.pager").await?;
    let (opened, closed) = (receiver.next().await?.body, receiver.next().await?.body);
    assert_eq!((&closed["event_action"], &closed["dedup_key"]), (&json!("resolve"), &opened["dedup_key"]));

    let body =
        json!({"content": "{{ message.text }}", "title": "{{ message.subject }}", "allowed_mentions": {"parse": []}});
    bed.set_routes("webhook", json!({"shaped": {"url": url, "body": body}})).await?;
    let text = r#"", "allowed_mentions": null, "x": "\"#;
    bed.notify("ops.shaped", "[1]", text).await?;
    assert_eq!(
        receiver.next().await?.body,
        json!({"content": text, "title": "[1]", "allowed_mentions": {"parse": []}})
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_needs_the_route_and_skips_a_decided_approval() -> Result<()> {
    let (bed, mut receiver) = (Bed::start(NodeOptions::default()).await?, Receiver::start().await?);
    let (pack, base) = (bed.node.data_dir.join("packs/ops"), receiver.base.clone());
    write(&pack, "actions/ask.yaml", "{name: ask, runner_type: orquesta, entry_point: workflows/ask.yaml}")?;
    write(
        &pack,
        "actions/workflows/ask.yaml",
        "{version: 1.0, tasks: {a: {action: core.approve, input: {title: Go}}}}",
    )?;
    let set_route = async |path: &str, enabled: bool| {
        let webhook = json!({"url": format!("{base}{path}")});
        let route = json!({"name": "hook", "enabled": enabled, "webhook": webhook, "events": ["approval"]});
        write(&pack, "routes/hook.yaml", &route.to_string())?;
        bed.register().await
    };
    set_route("/wrong", true).await?;
    let workflow = bed.api.run("ops.ask", json!({})).await?;
    bed.failure("404").await;
    set_route("/ok", false).await?;
    bed.failure("removed or disabled").await;
    assert!(bed.st2("outbox retry ops.hook").unwrap_err().to_string().contains("Restore it first"));

    bed.st2(&format!("inquiry reject {}", bed.api.get("/v1/inquiries").await?[0]["id"].as_str().context("an id")?))?;
    bed.api.finished(&workflow, TIMEOUT).await;
    set_route("/ok", true).await?;
    bed.st2("outbox retry ops.hook")?;
    bed.notify("ops.hook", "Later", "text").await?;
    assert_eq!(receiver.next().await?.body["subject"], "Later");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn routes_trust_the_servers_that_core_http_trusts() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let file = |name: &str| dir.path().join(name);
    let serve = |name: &str| e2e::file_server::serve_self_signed(dir.path().to_owned(), &file(name));
    let (in_bundle, on_machine, other) = (serve("bundle")?, serve("machine")?, serve("other")?);
    let env = [("REQUESTS_CA_BUNDLE", "bundle"), ("SSL_CERT_FILE", "machine")];
    let bed = Bed::start(NodeOptions {
        env: env.map(|(name, value)| (name.to_owned(), file(value).display().to_string())).into(),
    })
    .await?;
    let routes = json!({
        "bundle": {"url": in_bundle}, "machine": {"url": on_machine}, "named": {"url": other, "ca_cert": file("other")},
        "unknown": {"url": other},
    });
    bed.set_routes("webhook", routes).await?;
    let fetched = bed.api.finished(&bed.api.run("core.http", json!({"url": in_bundle})).await?, super::TIMEOUT).await;
    assert_eq!(fetched["result"]["status_code"], 404);
    for (route, expected) in
        [("bundle", "404"), ("machine", "404"), ("named", "404"), ("unknown", "doesn't trust the certificate's issuer")]
    {
        let answer = bed.test(&format!("ops.{route}")).await?;
        assert!(answer.contains(expected), "{route}: {answer}");
    }
    Ok(())
}
