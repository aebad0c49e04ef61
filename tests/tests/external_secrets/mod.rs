//! Secrets from a real Vault and from files. The pack prints each secret as it is, and in capitals, which aren't masked.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::repo::write;
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use servers::Vault;

const TIMEOUT: Duration = Duration::from_secs(120);
const PATH: &str = "secret/shop/db";
const FIRST: &str = r#"first-walnut '{{ 1 }}" $(id) %\"#;
const SECOND: &str = "second-walnut";
const FILE_REFERENCE: &str = "${secret:file:shop/user}";

async fn start(files: &Path, more: &[(&str, &str)]) -> Result<Node> {
    let common = [
        ("SECRETS__CACHE_TTL", "0s"),
        ("SECRETS__TIMEOUT", "1m"),
        ("SECRETS__FILES__DIRECTORY", files.to_str().context("a path")?),
        ("SECRETS__ALLOW__SHOP", r#"["vault:secret/shop/*", "vault:secret/forbidden", "file:shop/user"]"#),
    ];
    let env = common.iter().chain(more).map(|(key, value)| (format!("SQUALL_{key}"), (*value).to_owned())).collect();
    Node::start_with(NodeOptions { env }).await
}

async fn install_pack(node: &Node, api: &Api) -> Result<()> {
    for (path, text) in include_str!("pack.txt").split("=== ").filter_map(|file| file.split_once('\n')) {
        write(&node.data_dir, path, text)?;
    }
    api.post("/v1/packs/register", &json!({"packs": ["shop"]})).await.map(drop)
}

async fn run(api: &Api, action: &str, parameters: Value) -> Result<Value> {
    Ok(api.finished(&api.run(action, parameters).await?, TIMEOUT).await)
}

/// Creates an action with a default, runs it, and returns the execution.
async fn run_default(api: &Api, pack: &str, name: &str, default: &str) -> Result<Value> {
    let parameters = json!({"value": {"type": "string", "default": default}});
    api.post("/v1/actions", &json!({"pack": pack, "name": name, "runner_type": "noop", "parameters": parameters}))
        .await?;
    run(api, &format!("{pack}.{name}"), json!({})).await
}

#[track_caller]
fn assert_failed(execution: &Value, reason: &str) {
    let error = execution["result"]["error"].as_str().unwrap_or_default();
    assert!(execution["status"] == "failed" && error.contains(reason), "{execution}");
}

fn squall(node: &Node, arguments: &[&str]) -> Result<String> {
    let output = Command::new(binary("squall")).args(arguments).arg("--data-dir").arg(&node.data_dir).output()?;
    Ok(String::from_utf8(output.stdout)?)
}

async fn deliver(api: &Api, token: &str) -> Result<u16> {
    let (sender, headers) = (Api::anonymous(&api.base), [("X-Gitlab-Token", token)]);
    Ok(sender.call_with_headers(Method::POST, "/v1/webhooks/push", &headers, Some(&json!({}))).await?.status)
}

async fn until_contains(api: &Api, path: &str, text: &str) {
    eventually(text, TIMEOUT, || async { api.get_raw(path).await.ok()?.text.contains(text).then_some(()) }).await;
}

fn shown(password: &str) -> String {
    format!("********\n{}", password.to_uppercase())
}

#[tokio::test(flavor = "multi_thread")]
async fn vault_secrets_reach_packs_and_are_never_stored() -> Result<()> {
    let Some(vault) = Vault::private()? else { return Ok(()) };
    vault.put(PATH, &json!({"password": FIRST, "port": "5432"}))?;
    let token = vault.issue_token("1h")?;
    let files = tempfile::tempdir()?;
    write(files.path(), "shop/user", "walnut-user\n")?;
    let (url, [ca, token_file]) =
        (vault.url(), [vault.ca_file(), vault.token_file()].map(|file| file.display().to_string()));
    let settings = [
        ("SECRETS__VAULT__URL", &*url),
        ("SECRETS__VAULT__CA_FILE", &*ca),
        ("SECRETS__VAULT__TOKEN_FILE", &*token_file),
    ];
    let mut node = start(files.path(), &settings).await?;
    let api = node.admin().await?;
    install_pack(&node, &api).await?;
    let report = squall(&node, &["doctor"])?;
    assert!(report.contains("ok    secret references"), "{report}");

    check_actions(&api).await?;
    check_rotation(&api, &vault).await?;
    let api = check_sealing(&mut node, &vault).await?;
    check_mistakes(&api, &node, &vault).await?;

    assert!(!api.get("/v1/executions?show_secrets=true").await?.to_string().contains("walnut"));
    let grep = |text: &str| Command::new("grep").args(["-rlF", text]).arg(&node.data_dir).output();
    // A result is stored as it is, but the variables to which a workflow with secrets publishes it are encrypted.
    let with_result = String::from_utf8(grep("WALNUT")?.stdout)?;
    assert!(with_result.contains("squall.db") && !with_result.contains("workflow.db"), "{with_result}");
    for secret in ["walnut", &token] {
        assert_eq!(String::from_utf8(grep(secret)?.stdout)?, "");
    }
    Ok(())
}

async fn check_actions(api: &Api) -> Result<()> {
    let text = format!("a {FILE_REFERENCE}");
    let python = run(api, "shop.python", json!({"text": text})).await?;
    let expected = json!(["********", FIRST.to_uppercase(), "WALNUT-USER", 5433, FILE_REFERENCE, text]);
    assert_eq!(python["result"]["result"], expected, "{python}");
    for (action, place) in [
        ("shop.shell", "/result/stdout"),
        ("shop.chain", "/result/published/stdout"),
        ("shop.configured", "/result/output/stdout"),
    ] {
        let execution = run(api, action, json!({})).await?;
        assert_eq!(execution.pointer(place), Some(&json!(shown(FIRST))), "{execution}");
    }
    for text in [FILE_REFERENCE, "{{ direct }}", "{{ length }}", "{{ config_context.password }}"] {
        assert!(api.run("shop.python", json!({"text": text})).await.is_err(), "{text}");
    }
    assert!(api.run("shop.python", json!({"direct": "mine"})).await.is_err());
    assert_eq!(run(api, "shop.shell", json!({"password": "mine"})).await?["result"]["stdout"], "mine\nMINE");
    let flow = run(api, "shop.flow", json!({"text": "<% ctx(password) %>"})).await?;
    assert!(flow["result"]["output"]["stdout"].to_string().contains("<% ctx(password) %>"), "{flow}");
    let compared = run(api, "shop.compare", json!({})).await?;
    let is_explained = compared["result"].to_string().contains("can't be applied to an external secret");
    assert!(compared["status"] == "failed" && is_explained, "{compared}");
    let other = run_default(api, "shop", "other", "${secret:start:length} ${secret:aws:a/b#c} ${secret:x").await?;
    assert_eq!(other["status"], "succeeded", "{other}");
    let inside = run_default(api, "shop", "inside", "{{ '${secret:file:shop/user}' | upper }}").await;
    assert!(inside.is_err_and(|error| format!("{error:#}").contains("inside a template expression")));
    Ok(())
}

async fn check_rotation(api: &Api, vault: &Vault) -> Result<()> {
    let flow = run(api, "shop.flow", json!({})).await?;
    assert_eq!(flow["result"]["output"], json!({"stdout": shown(FIRST), "password": "********"}), "{flow}");
    let output = "/v1/sensortypes/shop.Watch/output";
    until_contains(api, output, "******** FIRST-WALNUT").await;
    assert_eq!((deliver(api, FIRST).await?, deliver(api, SECOND).await?), (202, 401));

    vault.put(PATH, &json!({"password": SECOND, "port": 5432}))?;
    until_contains(api, output, "******** SECOND-WALNUT").await;
    assert_eq!((deliver(api, FIRST).await?, deliver(api, SECOND).await?), (401, 202));
    let task = flow["children"][0].as_str().context("a task")?;
    let again = api.post(&format!("/v1/executions/{task}/re_run"), &json!({})).await?;
    assert_eq!(api.finished(again["id"].as_str().context("an id")?, TIMEOUT).await["result"]["stdout"], shown(SECOND));

    // A placeholder is worthless outside of its workflow.
    let clear = api.get(&format!("/v1/executions/{task}?show_secrets=true")).await?;
    let copy = run(api, "core.local", clear["parameters"].clone()).await?;
    assert!(copy["result"]["stdout"].to_string().contains("SQUALL-SECRET-"), "{copy}");
    Ok(())
}

async fn check_sealing(node: &mut Node, vault: &Vault) -> Result<Api> {
    let api = node.admin().await?;
    vault.set_sealed(true)?;
    let (waiting, canceled) = (api.run("shop.shell", json!({})).await?, api.run("shop.python", json!({})).await?);
    for id in [&waiting, &canceled] {
        until_contains(&api, &format!("/v1/executions/{id}/wait"), "Vault is sealed").await;
    }
    let client = reqwest::Client::builder().no_proxy().build()?;
    eventually("the outage in the metrics", TIMEOUT, || async {
        let text = client.get(format!("{}/metrics", node.base)).send().await.ok()?.text().await.ok()?;
        let samples = ["squall_secret_source_up{source=\"vault\"} 0", "squall_executions_waiting 2"];
        samples.iter().all(|sample| text.contains(sample)).then_some(())
    })
    .await;
    let behind = api.run("shop.shell", json!({})).await?;
    api.call(Method::DELETE, &format!("/v1/executions/{canceled}"), None).await?;
    assert_eq!(api.finished(&canceled, TIMEOUT).await["status"], "canceled");
    assert_eq!((deliver(&api, FIRST).await?, deliver(&api, SECOND).await?), (401, 202));

    node.kill();
    node.restart().await?;
    let api = api.at(&node.base);
    until_contains(&api, "/v1/sensortypes/shop.Watch/state", "Vault is sealed").await;
    assert_eq!(deliver(&api, SECOND).await?, 503);
    assert_eq!(api.get(&format!("/v1/executions/{waiting}")).await?["status"], "delayed");
    vault.set_sealed(false)?;
    for id in [waiting, behind] {
        assert_eq!(api.finished(&id, TIMEOUT).await["result"]["stdout"], shown(SECOND));
    }
    Ok(api)
}

async fn check_mistakes(api: &Api, node: &Node, vault: &Vault) -> Result<()> {
    let mistakes = [
        ("shop", "vault:secret/shop/typo#password", "it doesn't exist"),
        ("shop", "vault:secret/shop/db#typo", "it has no key"),
        ("shop", "vault:secret/forbidden#password", "the node's Vault policy"),
        ("default", "vault:secret/shop/db#password", "[secrets.allow]"),
    ];
    for (index, (pack, reference, reason)) in mistakes.iter().enumerate() {
        let execution = run_default(api, pack, &format!("wrong{index}"), &format!("${{secret:{reference}}}")).await?;
        assert_failed(&execution, &format!("{reference}: {reason}"));
    }
    let report = squall(node, &["doctor"])?;
    assert!(
        mistakes.iter().all(|(_, reference, reason)| report.contains(reference) && report.contains(reason)),
        "{report}"
    );
    for password in ["${secret:vault:secret/shop/db}", "${secret:file:../a}", "{{ 1 }}${secret:file:a}"] {
        let reply = api.call(Method::PUT, "/v1/configs/shop", Some(&json!({"password": password}))).await?;
        assert!(reply.status == 400 && reply.text.contains("secret reference"), "{}", reply.text);
    }
    vault.put(PATH, &json!({"password": SECOND, "port": "walnut"}))?;
    let cmd = json!({"default": "echo {{ config_context.database.port | default(22) }}"});
    let action = json!({"pack": "shop", "name": "port", "runner_type": "local-shell-cmd", "parameters": {"cmd": cmd}});
    api.post("/v1/actions", &action).await?;
    let fallback = run(api, "shop.port", json!({})).await?;
    assert_failed(&fallback, r#""database.port" in the configuration of pack "shop" refers to a secret"#);
    vault.delete(PATH)?;
    assert_failed(&run(api, "shop.shell", json!({})).await?, "its latest version is deleted");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn waits_end_and_limited_authors_read_no_secrets() -> Result<()> {
    let root = tempfile::tempdir()?;
    let files = root.path().join("not-mounted-yet");
    let settings = [("SECRETS__MAX_WAIT", "1s"), ("RBAC__ENABLE", "true"), ("API__MASK_SECRETS", "false")];
    let node = start(&files, &settings).await?;
    let api = node.admin().await?;
    let role = "{name: author, permission_grants: [{resource_uid: 'pack:shop', permission_types: [action_all]}, \
                {resource_uid: 'pack:core', permission_types: [action_all]}]}";
    write(&node.data_dir, "rbac/roles/author.yaml", role)?;
    let assign = |role: &str| {
        write(&node.data_dir, "rbac/assignments/a.yaml", &format!("{{username: st2admin, roles: [{role}]}}"))?;
        squall(&node, &["rbac", "apply"])
    };
    assign("admin")?;
    install_pack(&node, &api).await?;
    assert_failed(&run_default(&api, "shop", "trusted", FILE_REFERENCE).await?, "Gave up after 1s");

    write(&files, "shop/user", "walnut-user")?;
    let flow = run(&api, "shop.encode", json!({})).await?;
    let task = format!("/v1/executions/{}", flow["children"][0].as_str().context("a task")?);
    assert_failed(&api.get(&task).await?, "\"cmd\" contains an external secret that an expression has transformed");
    let (rerun, changes) = (format!("{task}/re_run"), json!({"parameters": {"cmd": "echo user $U"}}));
    let again = api.post(&rerun, &changes).await?;
    let again = again["id"].as_str().context("an id")?;
    api.finished(again, TIMEOUT).await;
    assert_eq!(api.get_raw(&format!("/v1/executions/{again}/output")).await?.text.trim(), "user ********");

    assign("author")?;
    api.post(&rerun, &json!({})).await?;
    assert_eq!(api.call(Method::POST, &rerun, Some(&changes)).await?.status, 403);
    let rerun = format!("/v1/executions/{}/re_run", flow["id"].as_str().context("an id")?);
    let again = api.post(&rerun, &json!({"tasks": ["encode"], "input": {"encode": changes["parameters"]}})).await?;
    let again = api.finished(again["id"].as_str().context("an id")?, TIMEOUT).await;
    assert!(again["result"].to_string().contains("Only an administrator"), "{again}");
    assert_eq!(api.get_raw("/v1/secrets/references").await?.status, 403);
    assert_eq!(run(&api, "shop.trusted", json!({})).await?["status"], "succeeded");
    assert_failed(&run_default(&api, "shop", "own", FILE_REFERENCE).await?, "isn't an administrator");
    Ok(())
}
