//! A mistake gets the same answer from validation, from a YAML test, and from a node, however it arrives there.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use e2e::repo::{manifest, write};
use e2e::{Api, Node, binary, eventually};
use reqwest::Method;
use serde_json::json;

use super::{run, validate};

const DEADLINE: Duration = Duration::from_secs(60);

const RULE: &str = r#"
name: alert
pack: shop
enabled: true
trigger: {type: core.st2.webhook, parameters: {url: alert}, throttle: {once_within: 15m}}
criteria: {trigger.body.kind: {type: regex, pattern: disk}}
action: {ref: core.echo, parameters: {message: "host {{ trigger.body.host | trim }}", timeout: 1m30s}}
"#;

#[track_caller]
fn st2(api: &Api, directory: &Path, arguments: &str, succeeds: bool, parts: &[&str]) -> String {
    let mut command = api.st2(directory);
    let (has_succeeded, text) = run(command.current_dir(directory).args(arguments.split(' ')));
    assert!(has_succeeded == succeeds && parts.iter().all(|part| text.contains(part)), "{arguments}: {text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn mistake_is_reported_however_it_arrives() -> Result<()> {
    let (node, dir) = (Node::start().await?, tempfile::tempdir()?);
    let (api, root) = (node.admin().await?, dir.path());
    write(root, "shop/pack.yaml", &manifest("shop", "1.0.0", ""))?;
    write(root, "shop/rules/alert.yaml", RULE)?;
    write(root, "copy.yaml", &RULE.replace("alert", "copy"))?;
    write(root, "empty.yaml", "# later\n")?;
    write(root, "squall.yaml", "packs: [source: ./shop]\nkeys: {at: 22:30, mode: 0755, size: 5, quoted: '22:30'}")?;
    let ignored = "The field \"throttle\" is ignored";
    assert!(validate(root, &["shop"]).1.contains(ignored));
    let parts = [ignored, &api.base, "squall.yaml:2: keys.at: YAML reads 22:30 as 1350", "0755 as 493"];
    assert_eq!(st2(&api, root, "apply --strict --yes", true, &parts).matches("YAML reads").count(), 2);
    for command in [
        "pack install ./shop",
        "pack register shop --dry-run",
        "rule create copy.yaml",
        "rule update shop.copy copy.yaml",
    ] {
        st2(&api, root, command, true, &[ignored]);
    }
    let registered =
        api.call(Method::POST, "/v1/packs/register?changes=true", Some(&json!({"packs": ["shop"]}))).await?;
    assert!(
        serde_json::from_slice::<Vec<String>>(registered.headers["x-squall-warnings"].as_bytes())?[0].contains(ignored)
    );
    let edit = json!({"files": {"rules/alert.yaml": format!("{RULE}description: edited")}});
    let edited = api.call(Method::PUT, "/v1/packs/shop/files", Some(&edit)).await?;
    assert!(edited.json["warnings"][0].as_str().is_some_and(|line| line.contains(ignored)), "{}", edited.text);
    let stored = api.get("/v1/rules/shop.copy").await?;
    let unchanged = api.call(Method::PUT, "/v1/rules/shop.copy", Some(&stored)).await?;
    assert_eq!((unchanged.status, unchanged.headers.get("x-squall-warnings")), (200, None));
    st2(&api, root, "rule create empty.yaml", false, &["empty.yaml: the file is empty"]);
    write(root, "typo/pack.yaml", &manifest("typo", "1.0.0", ""))?;
    write(root, "typo/rules/a.yaml", &RULE.replace("criteria", "critera").replace("shop", "typo"))?;
    for command in ["pack install ./typo", "rule create typo/rules/a.yaml"] {
        st2(&api, root, command, false, &["Did you mean \"criteria\"?"]);
    }

    write(
        root,
        "shop/actions/flow.yaml",
        "{name: flow, pack: shop, runner_type: orquesta, entry_point: workflows/flow.yaml}",
    )?;
    write(root, "shop/actions/workflows/flow.yaml", "{version: 1.0, tasks: {one: {acton: core.noop}}}")?;
    let error = ["error: Unknown field \"acton\""];
    st2(&api, root, "apply --strict --yes", false, &error);
    assert_eq!(api.call(Method::GET, "/v1/actions/shop.flow", None).await?.status, 404);
    st2(&api, root, "apply --yes", true, &error);
    st2(&api, root, "apply --strict --dry-run", false, &error);
    st2(&api, root, "action update shop.flow shop/actions/flow.yaml", true, &error);

    for (count, (body, field, expected)) in (1..).zip([
        (json!({"kind": "disk", "host": null}), "reason", Some("became the text \"None\" in \"message\"")),
        (json!({"kind": "disk", "host": "None"}), "reason", None),
        (json!({"host": "db"}), "failure_reason", Some("\"trigger.body.kind\" is null or missing")),
    ]) {
        api.post("/v1/webhooks/alert", &body).await?;
        let enforcement = eventually("the enforcement", DEADLINE, || async {
            let all = api.get("/v1/ruleenforcements?rule_ref=shop.alert").await.ok()?;
            (all.as_array()?.len() == count).then(|| all[0].clone())
        })
        .await;
        match expected {
            Some(part) => assert!(enforcement[field].as_str().is_some_and(|text| text.contains(part)), "{enforcement}"),
            None => assert!(enforcement[field].is_null() && enforcement["status"] == "succeeded", "{enforcement}"),
        }
    }
    st2(&api, root, "run core.approve title=Go ttl=90s --delay PT1H --async", true, &[]);
    let requested = api.get("/v1/executions?action=core.approve").await?[0].take();
    assert_eq!((&requested["parameters"]["ttl"], &requested["delay"]), (&json!(1.5), &json!(3_600_000)));

    let (url, headers) = (format!("{}/api/v1/keys/sent", api.base), json!({"X-Auth-Token": api.token}));
    let call = json!({"url": url, "method": "PUT", "headers": headers, "body": {"value": "a \"b\"", "name": "sent"}});
    let called = api.finished(&api.run("core.http", call).await?, DEADLINE).await;
    assert_eq!(called["result"]["body"]["value"], "a \"b\"", "{called}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn yaml_test_fails_with_the_error_of_the_node() -> Result<()> {
    let (node, dir) = (Node::start().await?, tempfile::tempdir()?);
    let (api, root) = (node.admin().await?, dir.path());
    write(root, "shop/pack.yaml", &manifest("shop", "1.0.0", ""))?;
    write(root, "shop/actions/retired.yaml", "{name: retired, runner_type: local-shell-cmd, enabled: false}")?;
    let split =
        "{name: split, runner_type: noop, parameters: {host: {type: string}, zone: {default: '{{ host.zone.name }}'}}}";
    write(root, "shop/actions/split.yaml", split)?;
    let cases = [
        ("core.echo", json!({"message": "{{ ctx().token | upper }}"}), "applied to an external secret"),
        ("core.approve", json!({"title": " "}), "is empty."),
        ("core.approve", json!({"title": "{{ 'x' * 301 }}"}), "limit of 300 characters"),
        ("core.approve", json!({"title": "Go", "users": "<% list() %>"}), "Nobody can decide"),
        ("core.approve", json!({"title": "Go", "users": "<% null %>"}), "Nobody can decide"),
        (
            "core.approve",
            json!({"title": "Go", "users": ["<% ctx(st2).user %>"], "allow_requester": false}),
            "only the requester",
        ),
        ("shop.retired", json!({"cmd": "true"}), "is disabled"),
        ("shop.split", json!({"host": "db"}), "Failed to render parameter"),
        ("core.echo", json!({"message": "a", "cmd": "b"}), "immutable"),
    ];
    for (index, (action, input, _)) in cases.iter().enumerate() {
        let (name, file) = (format!("case{index}"), format!("workflows/case{index}.yaml"));
        let parameters = json!({"token": {"type": "string", "default": "${secret:file:shop/token}"}});
        let metadata = json!({"name": name, "runner_type": "orquesta", "entry_point": file, "parameters": parameters});
        let workflow =
            json!({"version": 1.0, "input": ["token"], "tasks": {"one": {"action": action, "input": input}}});
        let test = json!({"workflow": format!("actions/{file}"), "mock_action_executions": [{"task_id": "one"}]});
        write(root, &format!("shop/actions/{name}.yaml"), &metadata.to_string())?;
        write(root, &format!("shop/actions/{file}"), &workflow.to_string())?;
        write(root, &format!("shop/tests/{file}"), &test.to_string())?;
    }
    st2(&api, root, "pack install ./shop", true, &[]);
    for (index, (.., error)) in cases.iter().enumerate() {
        let mut command = Command::new(binary("squall"));
        command.args(["pack", "test", "shop", "-f", &format!("workflows/case{index}.yaml")]);
        let (has_passed, text) = run(command.current_dir(root).env("XDG_CACHE_HOME", root));
        assert!(!has_passed && text.contains(error), "{error}: {text}");
        let execution = api.finished(&api.run(&format!("shop.case{index}"), json!({})).await?, DEADLINE).await;
        assert!(execution["status"] == "failed" && execution["result"].to_string().contains(error), "{execution}");
    }
    Ok(())
}

#[test]
fn yaml_test_masks_a_secret_that_is_passed_on_and_rejects_an_encoded_one() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let root = dir.path();
    write(root, "pack.yaml", &manifest("shop", "1.0.0", ""))?;
    write(root, "config.schema.yaml", "token: {type: string, default: '${secret:file:shop/token}'}")?;
    let parameters = "parameters: {token: {default: '{{ config_context.token }}'}}";
    write(
        root,
        "actions/a.yaml",
        &format!("name: a\nrunner_type: orquesta\nentry_point: workflows/a.yaml\n{parameters}"),
    )?;
    let expected = "expected_task_inputs: {one: {message: 'is ********'}}\nexpected_output: {token: '********'}";
    write(root, "tests/workflows/a.yaml", &format!("workflow: actions/workflows/a.yaml\n{expected}"))?;
    for (message, part) in
        [("is {{ ctx().token }}", "1 passed"), ("{{ ctx().token | json_escape }}", "has transformed")]
    {
        let tasks = json!({"one": {"action": "core.echo", "input": {"message": message}}});
        let workflow =
            json!({"version": 1.0, "input": ["token"], "tasks": tasks, "output": [{"token": "<% ctx(token) %>"}]});
        write(root, "actions/workflows/a.yaml", &workflow.to_string())?;
        let (_, text) =
            run(Command::new(binary("squall")).args(["pack", "test"]).arg(root).env("XDG_CACHE_HOME", root));
        assert!(text.contains(part), "{text}");
    }
    Ok(())
}
