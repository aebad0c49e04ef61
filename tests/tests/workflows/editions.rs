//! The same pack in both editions.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Result;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::get;
use e2e::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::workflows::bed::{Bed, TEST_TIMEOUT, path, text};

const FLOW: &str = "actions/workflows/flow.yaml";
const RULE: &str = "
name: hook
enabled: true
trigger: {type: core.st2.webhook, parameters: {url: hook}}
action: {ref: core.local, parameters: {cmd: 'echo /data/{{ st2kv.system.tenat }}'}}";
const DATED: &str = "{name: dated, runner_type: noop, parameters: {day: {type: string, format: date}}}";

fn write(bed: &Bed, edition: u8, files: &[(&str, &str)]) -> Result<std::path::PathBuf> {
    let manifest = format!("{{name: shop, description: Sells., version: 1.0.0, author: Ana, edition: {edition}}}");
    let usual = [
        ("pack.yaml", manifest.as_str()),
        (
            "actions/flow.yaml",
            "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml, parameters: {at: {type: string}}}",
        ),
    ];
    let pack = bed.node.data_dir.join("packs/shop");
    for folder in ["actions/workflows", "rules"] {
        std::fs::create_dir_all(pack.join(folder))?;
    }
    usual.iter().chain(files).try_for_each(|(file, text)| std::fs::write(pack.join(file), text))?;
    Ok(pack)
}

async fn register(bed: &Bed, edition: u8, files: &[(&str, &str)]) -> Result<Value> {
    write(bed, edition, files)?;
    bed.api.post("/v1/packs/register", &json!({"packs": ["shop"], "fail_on_failure": true})).await
}

async fn serve(routes: axum::Router) -> Result<String> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move { axum::serve(listener, routes).await });
    Ok(url)
}

#[tokio::test(flavor = "multi_thread")]
async fn results_stay_text_and_failures_stop_the_workflow() -> Result<()> {
    let flow = r#"
version: 1.0
tasks:
  diff:
    action: core.local
    input: {cmd: "echo '<''% 6 * 7 %''>'"}
    next: [{publish: [{diff: <% result().stdout %>}], do: check}]
  check: {action: core.local cmd="exit 1", next: [{do: apply}]}
  apply: {action: core.noop}
output: [{diff: <% ctx(diff) %>}]"#;
    let bed = Bed::with_settings(&[]).await?;
    for (edition, status, diff, tasks) in [(1, "succeeded", json!(42), 3), (2, "failed", json!("<% 6 * 7 %>"), 2)] {
        register(&bed, edition, &[(FLOW, flow)]).await?;
        let ended = bed.ends("shop.flow", json!({})).await?;
        assert_eq!((&ended["status"], &ended["result"]["output"]["diff"]), (&json!(status), &diff));
        assert_eq!(bed.children(&text(&ended["id"])).await?.len(), tasks);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn running_workflow_keeps_its_edition() -> Result<()> {
    let flow = "{version: 1.0, tasks: {ask: {action: core.ask, next: [{do: inner}]}, inner: {action: shop.inner, next: [{do: noop}]}}}";
    let files = [
        (FLOW, flow),
        ("actions/inner.yaml", "{name: inner, runner_type: orquesta, entry_point: workflows/inner.yaml}"),
        (
            "actions/workflows/inner.yaml",
            "{version: 1.0, tasks: {a: {action: core.local, input: {cmd: exit 1}, next: [{do: noop}]}}}",
        ),
    ];
    let bed = Bed::with_settings(&[]).await?;
    for (before, after, status) in [(1, 2, "succeeded"), (2, 1, "failed")] {
        register(&bed, before, &files).await?;
        let id = bed.api.run("shop.flow", json!({})).await?;
        bed.becomes(&id, "paused").await;
        register(&bed, after, &files).await?;
        let inquiry = text(&bed.children(&id).await?[0]["id"]);
        let response = json!({"id": inquiry, "response": {"continue": true}});
        assert_eq!(bed.api.call(Method::PUT, &format!("/v1/inquiries/{inquiry}"), Some(&response)).await?.status, 200);
        assert_eq!(bed.api.finished(&id, TEST_TIMEOUT).await["status"], status);
        let tasks = bed.children(&id).await?;
        assert_eq!(
            tasks.iter().find(|task| task["action"]["name"] == "inner").map(|task| &task["status"]),
            Some(&json!(status))
        );
    }
    Ok(())
}

const RETRIED_ITEMS: &str = "
version: 1.0
input: [at]
tasks:
  patch:
    with: {items: '<% [a, b, c] %>', concurrency: 1}
    action: core.local
    input: {cmd: 'echo <% item() %> | tee -a <% ctx(at) %>; test $(wc -l < <% ctx(at) %>) != 2'}
    retry: {count: 1, delay: 1}
    next: [{publish: [{all: <% result().stdout %>}]}]
output: [{all: <% ctx(all) %>}]";

#[tokio::test(flavor = "multi_thread")]
async fn retry_skips_the_items_that_succeeded() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for (edition, expected) in [(1, "ababc"), (2, "abbc")] {
        register(&bed, edition, &[(FLOW, RETRIED_ITEMS)]).await?;
        let log = bed.file(expected, "")?;
        std::fs::set_permissions(&log, std::os::unix::fs::PermissionsExt::from_mode(0o666))?;
        let ended = bed.ends("shop.flow", json!({"at": path(&log)})).await?;
        assert_eq!(ended["result"], json!({"output": {"all": ["a", "b", "c"]}}));
        assert_eq!(std::fs::read_to_string(log)?.replace('\n', ""), expected);
        assert_eq!(bed.children(&text(&ended["id"])).await?.iter().filter(|item| item["delay"] == 1000).count(), 1);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_keys_and_settings_and_invalid_dates_are_refused() -> Result<()> {
    let action = |name, default| {
        json!({"name": name, "runner_type": "noop", "parameters": {"p": {"type": "string", "default": default}}})
            .to_string()
    };
    let (keyed, set) = (action("keyed", "{{ st2kv.system.tenat }}"), action("set", "{{ config_context.tenant }}"));
    let files = [
        ("rules/hook.yaml", RULE),
        ("actions/dated.yaml", DATED),
        ("actions/keyed.yaml", &keyed),
        ("actions/set.yaml", &set),
        ("actions/chain.yaml", "{name: chain, runner_type: action-chain, entry_point: workflows/chain.yaml}"),
        (
            "actions/workflows/chain.yaml",
            "chain: [{name: a, ref: core.local, parameters: {cmd: 'echo {{ st2kv.system.tenat }}'}}]",
        ),
        ("config.schema.yaml", "tenant: {type: string}"),
    ];
    let bed = Bed::with_settings(&[]).await?;
    for edition in [1, 2] {
        register(&bed, edition, &files).await?;
        for (action, parameters, tenant, reason) in [
            ("shop.keyed", json!({}), json!("a"), "doesn't exist in st2kv.system"),
            ("shop.chain", json!({}), json!("a"), "doesn't exist in st2kv.system"),
            ("shop.set", json!({}), json!("{{ st2kv.system.tenat }}"), "doesn't exist in st2kv.system"),
            ("shop.set", json!({}), json!(null), "The setting 'tenant' is missing"),
            ("shop.dated", json!({"day": "31/02/x"}), json!("a"), "must be a date such as"),
        ] {
            assert_eq!(
                bed.api.call(Method::PUT, "/v1/configs/shop", Some(&json!({"tenant": tenant}))).await?.status,
                200
            );
            let outcome = bed.ends(action, parameters).await;
            let outcome = outcome
                .map_or_else(|error| format!("{error:#}"), |ended| format!("{} {}", ended["status"], ended["result"]));
            assert!(outcome.contains(if edition == 1 { "succeeded" } else { reason }), "{action}: {outcome}");
        }
        bed.api.post("/v1/webhooks/hook", &json!({})).await?;
        let enforcements = eventually("the rule fires", TEST_TIMEOUT, || async {
            bed.api
                .get("/v1/ruleenforcements?rule_ref=shop.hook")
                .await
                .ok()
                .filter(|all| all.get(usize::from(edition) - 1).is_some())
        })
        .await;
        assert_eq!(enforcements.to_string().contains("doesn't exist in st2kv.system"), edition == 2, "{enforcements}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn disabled_rule_stays_disabled() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for (edition, is_enabled) in [(1, true), (2, false)] {
        register(&bed, edition, &[("rules/hook.yaml", RULE)]).await?;
        let mut rule = bed.api.get("/v1/rules/shop.hook").await?;
        rule["enabled"] = false.into();
        assert_eq!(bed.api.call(Method::PUT, "/v1/rules/shop.hook", Some(&rule)).await?.status, 200);
        let plan = bed.api.st2(bed.dir.path()).args(["pack", "register", "shop", "--dry-run"]).output()?;
        let plan = String::from_utf8(plan.stdout)?;
        assert_eq!(plan.contains("kept disabled"), !is_enabled, "{plan}");
        register(&bed, edition, &[]).await?;
        assert_eq!(bed.api.get("/v1/rules/shop.hook").await?["enabled"], is_enabled);
    }
    let refused = format!("{:#}", register(&bed, 3, &[]).await.unwrap_err());
    assert!(refused.contains("but not edition 3"), "{refused}");
    Ok(())
}

const OAUTH: &str = "
version: 1.0
input: [at]
tasks:
  login:
    action: core.http
    input: {url: <% ctx(at) %>/token, headers: {Authorization: Basic YW5hOnNlY3JldA}}
    next: [{when: <% succeeded() %>, publish: [{token: <% result().body.access_token %>}], do: call}]
  call:
    action: core.http
    input: {url: <% ctx(at) %>/data, headers: {Authorization: Bearer <% ctx(token) %>}}
output: [{token: <% ctx(token) %>}]";

#[tokio::test(flavor = "multi_thread")]
async fn http_credentials_are_masked_and_still_usable() -> Result<()> {
    let data = async |headers: HeaderMap| match headers["authorization"] == "Bearer issued-t0ken" {
        true => StatusCode::OK,
        false => StatusCode::UNAUTHORIZED,
    };
    let token = async || axum::Json(json!({"access_token": "issued-t0ken"}));
    let url = serve(axum::Router::new().route("/token", get(token)).route("/data", get(data))).await?;
    let bed = Bed::with_settings(&[]).await?;
    for edition in [1, 2] {
        register(&bed, edition, &[(FLOW, OAUTH)]).await?;
        let ended = bed.ends("shop.flow", json!({"at": url})).await?;
        assert_eq!(ended["status"], "succeeded", "{ended}");
        let shown = json!([ended, bed.children(&text(&ended["id"])).await?]).to_string();
        for secret in ["issued-t0ken", "YW5hOnNlY3JldA"] {
            assert_eq!(shown.contains(secret), edition == 1, "{secret} in {shown}");
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn delay_of_a_retry_follows_each_result() -> Result<()> {
    let calls = Arc::new(AtomicUsize::new(0));
    let answer = async move || match calls.fetch_add(1, Ordering::Relaxed) {
        0 => (StatusCode::TOO_MANY_REQUESTS, [("Retry-After", "1")]),
        1 => (StatusCode::TOO_MANY_REQUESTS, [("Retry-After", "Sun, 06 Nov 1994 08:49:37 GMT")]),
        _ => (StatusCode::OK, [("Retry-After", "never read")]),
    };
    let url = serve(axum::Router::new().route("/", get(answer))).await?;
    let flow = "
version: 1.0
input: [at]
tasks:
  call:
    action: core.http url=<% ctx(at) %>
    retry:
      count: 5
      delay: <% result().headers.get('Retry-After', result().headers.get('retry-after', 30)) %>
    next: [{when: <% succeeded() %>, do: missing}]
  missing: {action: core.http, input: {url: <% ctx(at) %>/missing}}";
    let bed = Bed::with_settings(&[]).await?;
    register(&bed, 1, &[(FLOW, flow)]).await?;
    let ended = bed.ends("shop.flow", json!({"at": url})).await?;
    let errors = ended["result"]["errors"].as_array().into_iter().flatten();
    let errors = Value::from_iter(errors.map(|error| json!([error["task_id"], error["recovered"]])));
    assert_eq!(errors, json!([["call", true], ["call", true], ["missing", null]]), "{ended}");
    let attempts = bed.children(&text(&ended["id"])).await?;
    assert_eq!(
        Value::from_iter(attempts.iter().map(|attempt| attempt["delay"].clone())),
        json!([null, 1000, null, null])
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn validation_lists_what_the_edition_would_change() -> Result<()> {
    let files = [
        (FLOW, RETRIED_ITEMS),
        ("rules/hook.yaml", RULE),
        ("actions/dated.yaml", DATED),
        ("actions/call.yaml", "{name: call, runner_type: http-request}"),
    ];
    let all = [
        "actions/call.yaml:1",
        "actions/dated.yaml:1",
        "actions/workflows/flow.yaml:6",
        "actions/workflows/flow.yaml:10",
        "pack.yaml:1",
        "pack.yaml:1",
        "rules/hook.yaml:5",
    ];
    let bed = Bed::with_settings(&[]).await?;
    for (edition, expected) in [(1, &all[..]), (2, &[])] {
        let mut validate = tokio::process::Command::new(e2e::binary("squall"));
        validate.args(["pack", "validate", "--edition", "2", "--format", "json"]).arg(write(&bed, edition, &files)?);
        let report: Value = serde_json::from_slice(&validate.output().await?.stdout)?;
        let changes = report["findings"].as_array().into_iter().flatten().filter(|one| one["code"] == "edition-change");
        assert_eq!(Vec::from_iter(changes.map(|one| format!("{}:{}", text(&one["file"]), one["line"]))), expected);
    }
    Ok(())
}
