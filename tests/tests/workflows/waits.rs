//! Waits, signals, callbacks and `Prefer: wait`.

use std::process::Command;

use anyhow::{Result, ensure};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};

use super::bed::{Bed, TEST_TIMEOUT, text};

const CALLBACK: &str = "
version: 1.0
vars: [{data: null}]
tasks:
  submit:
    action: core.echo
    input: {message: <% callback_url(done) %>}
    next: [{do: gate}]
  gate:
    action: core.wait signal=\"open\"
    next: [{do: wait}]
  wait:
    action: core.wait signal=\"done\"
    next: [{when: <% succeeded() %>, publish: [{data: <% result().data %>}]}]
output:
  - data: <% ctx(data) %>
  - url: '{{ callback_url(\"done\") }}'
";

async fn waiting_task(bed: &Bed, workflow: &str, name: &str) -> String {
    eventually(&format!("{name} waits"), TEST_TIMEOUT, || async {
        let is_it = |task: &&Value| task["status"] == "delayed" && task["context"]["orquesta"]["task_name"] == name;
        bed.children(workflow).await.ok()?.iter().find(is_it).map(|task| text(&task["id"]))
    })
    .await
}

/// Returns the path of the callback URL that a run of [`CALLBACK`] has handed out.
async fn callback_path(bed: &Bed, workflow: &str) -> Result<String> {
    waiting_task(bed, workflow, "gate").await;
    let tasks = bed.children(workflow).await?;
    let submit = bed.api.get(&format!("/v1/executions/{}?show_secrets=true", text(&tasks[0]["id"]))).await?;
    let path = text(&submit["parameters"]["message"]).replace(&format!("{}/api", bed.node.base), "");
    ensure!(path.starts_with("/v1/callbacks/") && !json!(tasks).to_string().contains(&path), "{path} in {tasks:?}");
    Ok(path)
}

async fn call_back(bed: &Bed, path: &str, data: Value, status: u16) -> Result<()> {
    let reply = Api::anonymous(&bed.node.base).call(Method::POST, path, Some(&data)).await?;
    ensure!(reply.status == status, "{reply:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn callback_reaches_only_its_run_across_a_crash_and_a_restore() -> Result<()> {
    let mut bed = Bed::with_settings(&[]).await?;
    bed.workflow("job", "orquesta", json!({}), CALLBACK).await?;
    let (early, late) = (bed.api.run("default.job", json!({})).await?, bed.api.run("default.job", json!({})).await?);
    let (early_path, late_path) = (callback_path(&bed, &early).await?, callback_path(&bed, &late).await?);
    let data = json!({"text": "<% 6 * 7 %> {{ 6 * 7 }}"});
    call_back(&bed, &early_path, data.clone(), 204).await?;
    call_back(&bed, &early_path.replace(&early, &late), json!({}), 404).await?;
    assert_eq!(bed.api.get("/v1/inquiries").await?, json!([]));

    bed.node.kill();
    let (archive, restored) = (bed.dir.path().join("backup"), bed.dir.path().join("restored"));
    for (command, data_dir) in [("backup --with-key", &bed.node.data_dir), ("restore", &restored)] {
        let mut squall = Command::new(binary("squall"));
        let output = squall.args(command.split(' ')).arg(&archive).arg("--data-dir").arg(data_dir).output()?;
        ensure!(output.status.success(), "{output:?}");
    }
    bed.node = Node::start_in(&restored, NodeOptions::default()).await?;
    bed.api = bed.node.admin().await?;

    bed.ends("core.signal", json!({"name": "open", "execution": late})).await?;
    waiting_task(&bed, &late, "wait").await;
    assert_eq!(bed.ends("core.signal", json!({"name": "open"})).await?["result"]["delivered"], true);
    let output = &bed.becomes(&early, "succeeded").await["result"]["output"];
    assert_eq!(output["data"], data);
    assert!(text(&output["url"]).ends_with("/********"), "{output}");
    call_back(&bed, &early_path, json!({}), 404).await?;
    call_back(&bed, &late_path, json!([1]), 204).await?;
    assert_eq!(bed.becomes(&late, "succeeded").await["result"]["output"]["data"], json!([1]));

    let again = bed.api.post(&format!("/v1/executions/{late}/re_run"), &json!({"tasks": ["submit"]})).await?;
    let again = text(&again["id"]);
    let new_path = callback_path(&bed, &again).await?;
    call_back(&bed, &late_path, json!({}), 404).await?;
    call_back(&bed, &new_path, json!({}), 204).await?;
    bed.set(&again, "canceled").await?;
    bed.becomes(&again, "canceled").await;
    call_back(&bed, &new_path, json!({}), 404).await
}

#[tokio::test(flavor = "multi_thread")]
async fn wait_ends_by_time_kept_signal_or_timeout() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let request = async |parameters: &Value, prefer: &str| {
        let body = json!({"action": "core.wait", "parameters": parameters});
        bed.api.call_with_headers(Method::POST, "/v1/executions", &[("Prefer", prefer)], Some(&body)).await
    };
    bed.ends("core.signal", json!({"name": "kept", "data": "{\"a\": 1}"})).await?;
    bed.ends("core.signal", json!({"name": "expired", "keep": 0})).await?;
    for (parameters, status, data) in [
        (json!({"duration": "50ms"}), "succeeded", json!(null)),
        (json!({"until": "2020-01-01T00:00:00Z", "timeout": 0}), "succeeded", json!(null)),
        (json!({"duration": "1h", "timeout": 0.05}), "timeout", json!(null)),
        (json!({"signal": "kept", "timeout": 0}), "succeeded", json!({"a": 1})),
        (json!({"signal": "kept", "timeout": 0}), "timeout", json!(null)),
        (json!({"signal": "expired", "timeout": 0}), "timeout", json!(null)),
    ] {
        let ended: Value = serde_json::from_str(&request(&parameters, "respond-async, wait=60").await?.text)?;
        assert_eq!((&ended["status"], &ended["result"]["data"]), (&json!(status), &data), "{parameters}: {ended}");
    }
    for prefer in ["wait=0", "wait=1.5", "wait=-1", "wait=soon"] {
        let unfinished = request(&json!({"duration": "1h"}), prefer).await?;
        assert!(unfinished.status == 201 && !unfinished.text.contains("end_timestamp"), "{prefer}: {unfinished:?}");
    }
    for (parameters, prefer, reason) in [
        (json!({"duration": 1, "signal": "x"}), "wait=1", "exactly one"),
        (json!({"duration": -1}), "wait=1", "duration"),
        (json!({"until": "tomorrow"}), "wait=1", "until"),
    ] {
        let reply = request(&parameters, prefer).await?;
        assert!(reply.status == 400 && reply.text.contains(reason), "{reply:?}");
    }
    Ok(())
}

/// Hands out a URL for each name, and then prints a file that the test has written meanwhile.
const MANY_CALLBACKS: &str = "
version: 1.0
input: [names, file]
tasks:
  submit:
    action: core.echo
    input: {message: \"<% ctx(names).select(callback_url($)).join(' ') %>\"}
    next: [{do: gate}]
  gate:
    action: core.wait signal=\"n7\"
    next: [{do: print}]
  print:
    action: core.local
    input: {cmd: cat <% ctx(file) %>}
    next: [{publish: [{printed: <% result().stdout %>}]}]
output: [{printed: \"<% ctx().get(printed) %>\"}]
";

#[tokio::test(flavor = "multi_thread")]
async fn callback_urls_up_to_the_limit_are_masked_in_tasks_that_never_got_them() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    let parameters = json!({"names": {"type": "array"}, "file": {"type": "string"}});
    bed.workflow("jobs", "orquesta", parameters, MANY_CALLBACKS).await?;
    let file = bed.file("reply", "")?;
    let input = |count: usize| json!({"names": Vec::from_iter((0..count).map(|n| format!("n{n}"))), "file": file});
    let id = bed.api.run("default.jobs", input(500)).await?;
    let paths = callback_path(&bed, &id).await?;
    let paths = Vec::from_iter(paths.split(' '));
    assert_eq!(std::collections::BTreeSet::from_iter(&paths).len(), 500);
    std::fs::write(&file, paths[499])?;
    call_back(&bed, paths[7], json!({}), 204).await?;
    let masked = format!("/v1/callbacks/{id}/********");
    assert_eq!(bed.becomes(&id, "succeeded").await["result"]["output"]["printed"], masked);
    assert!(bed.children(&id).await?.iter().any(|task| task["result"]["stdout"] == masked));
    for count in [501, 6_000] {
        let result = bed.ends("default.jobs", input(count)).await?["result"].to_string();
        assert!(result.contains("at most 500 callback URLs"), "{result}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rerun_warns_of_callbacks() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    bed.workflow("job", "orquesta", json!({}), CALLBACK).await?;
    let id = bed.api.run("default.job", json!({})).await?;
    waiting_task(&bed, &id, "gate").await;
    let view = bed.api.get(&format!("/v1/executions/{id}/workflow")).await?;
    assert!(text(&view["rerun_warning"]).contains("callback_url()"), "{view}");
    assert_eq!(view["rerun_warning_tasks"], json!(["gate", "wait"]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn callback_delivers_its_body_and_query_or_is_refused() -> Result<()> {
    const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");
    const GZIP: (&str, &str) = ("Content-Encoding", "gzip");
    let gzip = |text: &str| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        std::io::Write::write_all(&mut encoder, text.as_bytes())?;
        encoder.finish()
    };
    let bed = Bed::with_settings(&[]).await?;
    // Each signal is followed by another wait.
    let repeating = CALLBACK.replace("publish: [{data: <% result().data %>}]", "do: wait");
    bed.workflow("job", "orquesta", json!({}), &repeating).await?;
    let id = bed.api.run("default.job", json!({})).await?;
    let url = format!("{}/api{}?state=a%26b&n=1&n=&token=t", bed.node.base, callback_path(&bed, &id).await?);
    bed.ends("core.signal", json!({"name": "open"})).await?;
    let client = reqwest::Client::builder().tls_certs_only([]).no_proxy().timeout(TEST_TIMEOUT).build()?;
    for method in [Method::GET, Method::HEAD, Method::PUT, Method::PATCH] {
        let reply = client.request(method, &url).header("Accept", "text/html").send().await?;
        assert!(reply.status() == 405 && reply.headers()["allow"] == "POST", "{reply:?}");
    }
    for ((name, value), body, expected) in [
        (("Content-Type", "application/json"), Vec::from("{"), Err(400)),
        (FORM, vec![0, 255], Err(415)),
        (GZIP, gzip(&" ".repeat(70_000))?, Err(413)),
        (FORM, Vec::new(), Ok(json!(null))),
        (FORM, "42".into(), Ok(json!(42))),
        (FORM, "a=1&a=2".into(), Ok(json!({"a": ["1", "2"]}))),
        (FORM, "broken".into(), Ok(json!("broken"))),
        (FORM, "{state: broken}".into(), Ok(json!("{state: broken}"))),
        (("Content-Type", "text/plain"), "a=1".into(), Ok(json!("a=1"))),
        (("Content-Type", "application/xml"), "<a b='c'/>".into(), Ok(json!("<a b='c'/>"))),
        (("Origin", "sender.example"), "\"done\"".into(), Ok(json!("done"))),
        (("Content-Type", "text/plain"), "a\n".repeat(30_000).into(), Ok(json!("a\n".repeat(30_000)))),
        (GZIP, gzip("[1]")?, Ok(json!([1]))),
    ] {
        let wait = waiting_task(&bed, &id, "wait").await;
        let status = client.post(&url).header(name, value).body(body).send().await?.status().as_u16();
        if status != 204 {
            assert_eq!(Err(status), expected);
            continue;
        }
        let mut result = bed.becomes(&wait, "succeeded").await["result"].take();
        assert_eq!(Ok(result["data"].take()), expected);
        assert_eq!(result["query"], json!({"state": "a&b", "n": ["1", ""], "token": "********"}));
    }
    Ok(())
}
