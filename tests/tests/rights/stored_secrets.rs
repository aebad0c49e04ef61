//! Secrets stay encrypted wherever they are stored, and reach receivers in plaintext.

use std::process::Command;

use anyhow::{Context, Result};
use e2e::eventually;
use e2e::repo::manifest;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::{Site, assert_has};

/// Returns the files of the node that contain one of the secrets.
fn files_with_secrets(site: &Site) -> Result<String> {
    Ok(String::from_utf8(Command::new("grep").args(["-rlE", "hunter[0-9]", &site.path("data")]).output()?.stdout)?)
}

/// Returns a key whose Base64 has only this letter.
fn key_file(letter: &str) -> Value {
    json!({"aesKeyString": letter.repeat(43), "hmacKey": {"hmacKeyString": letter.repeat(43)}})
}

async fn open_approvals(site: &Site, count: usize) -> Vec<Value> {
    let list = || async { site.admin.get("/v1/inquiries").await.ok()?.as_array().cloned() };
    eventually("the approvals are open", TEST_TIMEOUT, || async { list().await.filter(|all| all.len() == count) }).await
}

#[tokio::test(flavor = "multi_thread")]
async fn pack_config_encrypts_secrets() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/config.schema.yaml", "token: {type: string, secret: true}")?;
    site.write("values.yaml", "token: hunter1")?;
    site.st2("pack install ./ops")?;
    site.st2("pack config ops --file values.yaml")?;
    assert_eq!(files_with_secrets(&site)?, "");
    assert_eq!(site.admin.get("/v1/configs/ops?show_secrets=true").await?["values"]["token"], "hunter1");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn workflows_keep_secrets_encrypted_through_rotations_and_a_restore() -> Result<()> {
    let Some(mut site) = Site::start(&[]).await? else { return Ok(()) };
    site.write("ops/pack.yaml", manifest("ops", "1.0.0", "edition: 2\n"))?;
    site.write("ops/config.schema.yaml", "token: {type: string, secret: true}")?;
    let cmd = format!("echo $S >>{}", site.path("seen"));
    let (ask, show) = (
        json!({"name": "ask", "approve": {"title": "Go?"}}),
        json!({"name": "show", "run": cmd, "env": {"S": "{{ given }}"}}),
    );
    let inner = json!({"name": "inner", "parameters": {"given": {"type": "string"}}, "steps": [ask, show]});
    site.write("ops/actions/inner.yaml", inner)?;
    let steps = json!([{"name": "call", "action": "ops.inner", "input": {"given": "{{ config('token') }}"}}]);
    site.write("ops/actions/setting.yaml", json!({"name": "setting", "steps": steps}))?;
    // It gets its secret only after its start.
    let read = json!([{"publish": [{"got": "<% st2kv('system.token', decrypt => true) %>"}], "do": "call"}]);
    let call = json!({"action": "ops.inner", "input": {"given": "<% ctx(got) %>"}});
    site.workflow("key", json!({"tasks": {"first": {"action": "core.noop", "next": read}, "call": call}}))?;
    let node = json!({"name": "call", "ref": "ops.inner", "parameters": {"given": "{{ given }}"}});
    site.write("ops/actions/chains/chain.yaml", json!({"chain": [node]}))?;
    site.action("chain", "action-chain", "chains/chain.yaml", json!({"given": {"type": "string", "secret": true}}))?;
    site.st2("pack install ./ops")?;
    site.admin.call(reqwest::Method::PUT, "/v1/configs/ops?encrypt=true", Some(&json!({"token": "hunter1"}))).await?;
    site.st2("key set --encrypt token hunter2")?;

    let mut runs = Vec::new();
    for (action, parameters) in
        [("ops.setting", json!({})), ("ops.key", json!({"x": 1})), ("ops.chain", json!({"given": "hunter3"}))]
    {
        runs.push(site.admin.run(action, parameters).await?);
        open_approvals(&site, runs.len()).await;
        assert_eq!(files_with_secrets(&site)?, "", "{action}");
        if runs.len() < 3 {
            site.squall("secrets rotate --data-dir data")?;
        }
    }

    // The installation to which it is restored has a key of its own.
    site.squall("backup --data-dir data backup.tar.zst")?;
    site.node.stop(TEST_TIMEOUT).await?;
    std::fs::rename(site.path("data/datastore-key.json"), site.path("former-key.json"))?;
    site.write("own-key.json", key_file("A"))?;
    let (data, key) = (site.path("data"), site.path("own-key.json"));
    site.write("squall.toml", format!("node.data_dir = {data:?}\nkeyvalue.encryption_key_path = {key:?}"))?;
    site.squall("restore --config squall.toml --key former-key.json backup.tar.zst")?;
    std::fs::copy(key, site.path("data/datastore-key.json"))?;
    site.node.restart().await?;
    site.admin = site.node.admin().await?;

    for approval in open_approvals(&site, runs.len()).await {
        site.st2(&format!("inquiry approve {}", approval["id"].as_str().context("id")?))?;
    }
    for run in runs {
        let finished = site.admin.finished(&run, TEST_TIMEOUT).await;
        assert_eq!(finished["status"], "succeeded", "{finished}");
    }
    let seen = std::fs::read_to_string(site.path("seen"))?;
    let mut seen = Vec::from_iter(seen.lines());
    seen.sort_unstable();
    assert_eq!(seen, ["hunter1", "hunter2", "hunter3"]);
    assert_eq!(files_with_secrets(&site)?, "");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn postgresql_has_secrets_encrypted_and_a_lost_key_stops_only_their_workflows() -> Result<()> {
    let (postgres, key) = (servers::Postgres::private()?, tempfile::NamedTempFile::new()?);
    std::fs::write(&key, key_file("A").to_string())?;
    let (url, path) = (postgres.url(), key.path().display().to_string());
    let settings = [("SQUALL_WORKFLOW__URL", &*url), ("SQUALL_KEYVALUE__ENCRYPTION_KEY_PATH", &*path)];
    let Some(mut site) = Site::start(&settings).await? else { return Ok(()) };
    // The long variable is stored as a document.
    let next = json!([{"publish": [{"long": "<% ctx(x) * 5000 %>"}], "do": "ask"}]);
    let each = json!({"with": "<% list('a', 'b') %>", "action": "core.echo", "input": {"message": "<% item() %>"}, "next": next});
    let tasks = json!({"each": each, "ask": {"action": "core.approve", "input": {"title": "Go?"}}});
    site.workflow("open", json!({"tasks": tasks, "output": [{"length": "<% len(ctx(long)) %>"}]}))?;
    site.action("secret", "orquesta", "workflows/open.yaml", json!({"x": {"type": "string", "secret": true}}))?;
    site.st2("pack install ./ops")?;
    let mut runs = Vec::new();
    for (action, x) in [("ops.secret", "hunter1"), ("ops.secret", "hunter2"), ("ops.open", "visible")] {
        let id = site.admin.run(action, json!({"x": x})).await?;
        let is_new = |approval: &&Value| runs.iter().all(|(_, known)| approval["id"] != *known);
        let approval = open_approvals(&site, runs.len() + 1).await.iter().find(is_new).context("asks")?["id"].clone();
        runs.push((id, approval));
    }
    let tables = ["workflows", "tasks", "items", "cells", "events", "inbox", "outbox"];
    let bodies = postgres.query(&tables.map(|table| format!("SELECT body FROM {table}")).join(" UNION ALL "))?;
    assert!(bodies.contains("visible") && !bodies.contains("hunter"), "{bodies}");

    for ((run, approval), letter) in [(&runs[0], "A"), (&runs[2], "Q")] {
        site.node.stop(TEST_TIMEOUT).await?;
        std::fs::write(&key, key_file(letter).to_string())?;
        site.node.restart().await?;
        site.admin = site.node.admin().await?;
        site.st2(&format!("inquiry approve {}", approval.as_str().context("id")?))?;
        let finished = site.admin.finished(run, TEST_TIMEOUT).await;
        assert_eq!(finished["result"]["output"]["length"], 35_000, "{finished}");
    }
    let lost = &runs[1].0;
    site.st2(&format!("execution cancel {lost}"))?;
    assert_eq!(site.admin.finished(lost, TEST_TIMEOUT).await["status"], "canceled");
    let reason =
        || async { site.node.log().contains("encrypted with a key that this installation doesn't have").then_some(()) };
    eventually("the log has the reason", TEST_TIMEOUT, reason).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn route_that_would_send_ciphertext_gets_a_warning() -> Result<()> {
    let Some(site) = Site::start(&[]).await? else { return Ok(()) };
    let headers = json!({"Authorization": "{{ st2kv.system.plain }}"});
    let webhook = json!({"url": "{{ st2kv.system.ops.hook }}", "headers": headers});
    site.write("ops/routes/pager.yaml", json!({"name": "pager", "webhook": webhook}))?;
    site.st2("key set --encrypt ops.hook http://127.0.0.1:9/")?;
    site.st2("key set plain text")?;
    let output = site.st2("pack install ./ops")?;
    assert_has(&output, "warning: The key \"ops.hook\" is encrypted, so the route sends its ciphertext.");
    assert!(!output.contains("\"plain\""), "{output}");
    Ok(())
}
