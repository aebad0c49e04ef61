//! Approved work runs as it was approved. Otherwise it asks again, and shows what changed.

use anyhow::{Result, ensure};
use e2e::eventually;
use e2e::repo::{manifest, write};
use reqwest::Method;
use serde_json::{Value, json};

use super::approvals::pending;
use super::bed::{Bed, TEST_TIMEOUT, text};
use super::reapprovals::{decide, rerun};
use super::start_policies::{closed, listed};

const CHANGE: &str = r#"Setting "target" of pack "shop" changed from "staging" to "production"."#;
const PATCH: &str = "
name: patch
runner_type: local-shell-script
entry_point: patch.sh
parameters: {to: {type: string, position: 0, immutable: true, default: '{{ config_context.target }}'}}
";
const DEPLOY: &str = "
version: 1.0
tasks:
  ok:
    action: core.approve
    input: {title: Patch <% config(target) %>?, users: [st2admin]}
    next: [{when: <% succeeded() %>, do: go}]
  go:
    with: <% [1, 2, 3] %>
    action: core.echo message=\"<% config(target) %> <% st2kv('system.step', default => 'none') %>\"
  tidy: {action: shop.patch}
finally: [tidy]
";
const LOGIN: &str = "
name: login
runner_type: python-script
entry_point: login.py
parameters:
  step: {type: string}
  to: {type: string, default: '{{ config_context.target }}'}
  password: {type: string, default: '{{ config_context.password }}'}
";
const LOGIN_SCRIPT: &str = "
from st2common.runners.base_action import Action

class Login(Action):
    def run(self, step, to, password):
        print(step, to, self.config['target'], password[0] + self.config['password'][0], end='')
";
const ROLLOUT: &str = "
version: 1.0
tasks:
  ok: {action: core.approve, input: {title: 'Go?'}, next: [{when: <% succeeded() %>, do: a}]}
  a: {action: shop.login, input: {step: a <% config(target) %>}, next: [{when: <% succeeded() %>, do: b}]}
  b: {action: shop.login, input: {step: b <% config(target) %>}}
  undo: {action: shop.login, input: {step: undo <% config(target) %>}}
on_failure: [undo]
";
const ASK: &str = "version: 1.0\ntasks: {ok: {action: core.ask, next: [do: go]}, go: {action: shop.patch}}";

/// Installs the pack `shop`, whose script prints `word`.
fn install(bed: &Bed, word: &str, edition: u8) -> Result<()> {
    let pack = bed.dir.path().join("shop");
    write(&pack, "pack.yaml", &manifest("shop", "1.0.0", &format!("edition: {edition}\n")))?;
    write(&pack, "config.schema.yaml", "target: {type: string}\npassword: {type: string, secret: true}\n")?;
    write(&pack, "actions/patch.yaml", PATCH)?;
    write(&pack, "actions/patch.sh", &format!("#!/bin/sh\necho {word} $1\n"))?;
    write(&pack, "actions/login.yaml", LOGIN)?;
    write(&pack, "actions/login.py", LOGIN_SCRIPT)?;
    for (name, definition) in [("deploy", DEPLOY), ("rollout", ROLLOUT), ("ask", ASK)] {
        let action = format!("{{name: {name}, runner_type: orquesta, entry_point: workflows/{name}.yaml}}");
        write(&pack, &format!("actions/{name}.yaml"), &action)?;
        write(&pack, &format!("actions/workflows/{name}.yaml"), definition)?;
    }
    let done = bed.api.st2(bed.dir.path()).current_dir(bed.dir.path()).args(["pack", "install", "./shop"]).output()?;
    ensure!(done.status.success(), "{done:?}");
    Ok(())
}

async fn put(bed: &Bed, path: &str, body: Value) -> Result<()> {
    let reply = bed.api.call(Method::PUT, path, Some(&body)).await?;
    ensure!(reply.status == 200, "{reply:?}");
    Ok(())
}

async fn configure(bed: &Bed, target: &str, password: &str) -> Result<()> {
    put(bed, "/v1/configs/shop", json!({"target": target, "password": password})).await
}

async fn shop() -> Result<Bed> {
    let bed = Bed::with_settings(&[]).await?;
    install(&bed, "old", 1)?;
    configure(&bed, "staging", "first-secret").await?;
    Ok(bed)
}

async fn add_policy(bed: &Bed, action: &str, kind: &str, parameters: Value) -> Result<()> {
    let policy = json!({"name": kind, "resource_ref": action, "policy_type": format!("action.{kind}"), "parameters": parameters});
    bed.api.post("/v1/policies", &policy).await.map(drop)
}

async fn open_window(bed: &Bed) -> Result<()> {
    bed.api.call(Method::DELETE, "/v1/policies/default.window", None).await.map(drop)
}

async fn edit_patch(bed: &Bed) -> Result<()> {
    let mut action = bed.api.get("/v1/actions/shop.patch").await?;
    action["parameters"]["to"]["default"] = json!("elsewhere");
    put(bed, "/v1/actions/shop.patch", action).await
}

async fn alert_on_failures(bed: &Bed) -> Result<()> {
    let action = json!({"ref": "core.echo", "parameters": {"message": "{{ trigger.cause }}"}});
    let rule =
        json!({"name": "alert", "enabled": true, "trigger": {"type": "core.st2.execution.failed"}, "action": action});
    bed.api.post("/v1/rules", &rule).await.map(drop)
}

async fn alerted_cause(bed: &Bed) -> String {
    text(&listed(bed, "/v1/executions?action=core.echo", 1, |_| true).await[0]["parameters"]["message"])
}

/// Starts an action, and waits until it asks.
async fn asking(bed: &Bed, action: &str) -> Result<String> {
    let id = bed.api.run(action, json!({})).await?;
    pending::<1>(bed).await;
    Ok(id)
}

/// Decides the pending approval, whose details must contain a text.
async fn decide_on(bed: &Bed, expected: &str, decision: &str) -> Result<Value> {
    let asked = decide(bed, decision).await?;
    ensure!(text(&asked["approval"]["details"]).contains(expected), "{asked}");
    ensure!(!asked.to_string().contains("-secret"), "{asked}");
    Ok(asked)
}

/// Returns the distinct lines that a workflow's tasks have printed when it has ended with a status.
async fn printed(bed: &Bed, id: &str, status: &str) -> Result<Vec<String>> {
    let ended = bed.api.finished(id, TEST_TIMEOUT).await;
    ensure!(ended["status"] == status, "{ended}");
    let mut lines = Vec::from_iter(bed.children(id).await?.iter().map(|task| text(&task["result"]["stdout"])));
    lines.retain(|line| !line.is_empty());
    lines.dedup();
    Ok(lines)
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_setting_asks_once_for_all_tasks_and_again_in_a_rerun() -> Result<()> {
    let bed = shop().await?;
    let id = asking(&bed, "shop.deploy").await?;
    configure(&bed, "production", "second-secret").await?;
    decide(&bed, "approve").await?;
    let asked = decide_on(&bed, CHANGE, "approve").await?;
    assert_eq!(asked["approval"]["title"], "Changed since approval: Patch staging?");
    assert_eq!(asked["users"], json!(["st2admin"]));
    assert_eq!(printed(&bed, &id, "succeeded").await?, ["production none", "old production"]);

    let from = |task: &str| json!({"tasks": [task]});
    let again = rerun(&bed.api, &id, &from("tidy")).await?;
    assert!(!decide_on(&bed, "has already succeeded", "approve").await?.to_string().contains("changed from"));
    assert_eq!(printed(&bed, &again, "succeeded").await?, ["old production"]);
    configure(&bed, "third", "second-secret").await?;
    let again = rerun(&bed.api, &id, &from("go")).await?;
    decide_on(&bed, r#"to "third""#, "reject").await?;
    assert_eq!(printed(&bed, &again, "failed").await?, [""; 0]);
    let again = rerun(&bed.api, &again, &from("ok")).await?;
    assert_eq!(decide(&bed, "approve").await?["approval"]["title"], "Patch third?");
    assert_eq!(printed(&bed, &again, "succeeded").await?, ["third none", "old third"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_keys_and_updates_of_the_own_pack_do_not_ask() -> Result<()> {
    let bed = shop().await?;
    let id = asking(&bed, "shop.deploy").await?;
    configure(&bed, "staging", "second-secret").await?;
    put(&bed, "/v1/keys/step", json!({"name": "step", "value": "two"})).await?;
    install(&bed, "new", 1)?;
    decide(&bed, "approve").await?;
    assert_eq!(printed(&bed, &id, "succeeded").await?, ["staging two", "old staging"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn undone_change_still_asks_for_tasks_that_have_read_it() -> Result<()> {
    let bed = shop().await?;
    add_policy(&bed, "core.echo", "window", closed("delay")).await?;
    let id = asking(&bed, "shop.deploy").await?;
    configure(&bed, "production", "first-secret").await?;
    decide(&bed, "approve").await?;
    listed(&bed, "/v1/executions?action=core.echo", 3, |_| true).await;
    configure(&bed, "staging", "first-secret").await?;
    open_window(&bed).await?;
    decide_on(&bed, CHANGE, "reject").await?;
    assert_eq!(printed(&bed, &id, "failed").await?, ["old staging"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_of_a_canceled_workflow_keeps_the_approved_settings() -> Result<()> {
    let bed = shop().await?;
    let id = asking(&bed, "shop.deploy").await?;
    configure(&bed, "production", "first-secret").await?;
    decide(&bed, "approve").await?;
    let [obsolete] = pending(&bed).await;
    bed.set(&id, "canceled").await?;
    bed.becomes(&obsolete, "canceled").await;
    assert_eq!(printed(&bed, &id, "canceled").await?, ["old staging"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn policy_keeps_the_revision_and_covers_immutable_defaults() -> Result<()> {
    let bed = shop().await?;
    add_policy(&bed, "shop.patch", "approval", json!({})).await?;
    add_policy(&bed, "shop.patch", "window", closed("delay")).await?;
    add_policy(&bed, "shop.patch", "concurrency", json!({"threshold": 1})).await?;
    let id = asking(&bed, "shop.patch").await?;
    decide_on(&bed, r#"to: "staging""#, "approve").await?;
    install(&bed, "new", 1)?;
    configure(&bed, "production", "second-secret").await?;
    open_window(&bed).await?;
    assert_eq!(bed.api.finished(&id, TEST_TIMEOUT).await["result"]["stdout"], "old staging");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_policy_applies_to_waiting_work() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    add_policy(&bed, "core.noop", "window", closed("delay")).await?;
    let id = bed.api.run("core.noop", json!({})).await?;
    add_policy(&bed, "core.noop", "approval", json!({})).await?;
    open_window(&bed).await?;
    decide_on(&bed, "Action: core.noop", "reject").await?;
    assert_eq!(bed.becomes(&id, "failed").await["result"]["error"], "Not approved. Rejected by st2admin");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_approval_covers_the_code_of_other_packs() -> Result<()> {
    let bed = shop().await?;
    let gate = "version: 1.0\ntasks: {ok: {action: core.approve title=\"Go?\"}}";
    bed.workflow("gate", "orquesta", json!({}), gate).await?;
    bed.workflow("outer", "orquesta", json!({}), &ASK.replace("core.ask", "default.gate")).await?;
    let id = asking(&bed, "default.outer").await?;
    install(&bed, "new", 1)?;
    decide(&bed, "approve").await?;
    decide_on(&bed, r#"The revision of pack "shop" changed"#, "approve").await?;
    assert_eq!(printed(&bed, &id, "succeeded").await?, ["new staging"]);

    let id = asking(&bed, "default.outer").await?;
    edit_patch(&bed).await?;
    decide(&bed, "approve").await?;
    decide_on(&bed, r#"Action "shop.patch" has changed"#, "reject").await?;
    assert_eq!(printed(&bed, &id, "failed").await?, [""; 0]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn inquiry_counts_as_an_approval_in_edition_2() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    for edition in [1, 2] {
        install(&bed, "old", edition)?;
        configure(&bed, "staging", "first-secret").await?;
        let id = bed.api.run("shop.ask", json!({})).await?;
        let [asked] = pending(&bed).await;
        configure(&bed, "production", "first-secret").await?;
        put(&bed, &format!("/v1/inquiries/{asked}"), json!({"id": asked, "response": {"continue": true}})).await?;
        if edition == 2 {
            decide_on(&bed, CHANGE, "approve").await?;
        }
        assert_eq!(printed(&bed, &id, "succeeded").await?, ["old production"]);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn purge_keeps_the_approvals_of_a_workflow_that_it_keeps() -> Result<()> {
    let bed = shop().await?;
    let older = text(&bed.ends("core.noop", json!({})).await?["id"]);
    let id = asking(&bed, "shop.deploy").await?;
    decide(&bed, "approve").await?;
    let end = &bed.becomes(&id, "succeeded").await["end_timestamp"];
    bed.api.post("/v1/purge", &json!({"kind": "executions", "before": end})).await?;
    eventually("the purge ends", TEST_TIMEOUT, || async {
        (bed.api.get("/v1/purge").await.ok()?["pending"] == json!([])).then_some(())
    })
    .await;
    assert_eq!(bed.api.get_raw(&format!("/v1/executions/{older}")).await?.status, 404);
    rerun(&bed.api, &id, &json!({"tasks": ["go"], "input": {"go": {"message": "production"}}})).await?;
    decide_on(&bed, r#"is now "production""#, "reject").await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_tasks_name_the_approver_of_a_change() -> Result<()> {
    let bed = shop().await?;
    bed.node.set_users(&["st2admin", "ana"])?;
    let ana = e2e::Api::login(&bed.node.base, "ana", bed.node.password()).await?;
    let twice = "version: 1.0\ntasks: {a: {action: shop.patch, next: [do: b]}, b: {action: shop.patch}}";
    bed.workflow("twice", "orquesta", json!({}), twice).await?;
    bed.workflow("outer", "orquesta", json!({}), "version: 1.0\ntasks: {t: {action: default.twice}}").await?;
    add_policy(&bed, "default.outer", "approval", json!({"allow_requester": true})).await?;
    let id = asking(&bed, "default.outer").await?;
    configure(&bed, "production", "first-secret").await?;
    decide(&bed, "approve").await?;
    let [renewal] = pending(&bed).await;
    ana.post(&format!("/v1/inquiries/{renewal}/approve"), &json!({})).await?;
    bed.becomes(&id, "succeeded").await;
    for task in listed(&bed, "/v1/executions?action=shop.patch", 2, |_| true).await {
        assert_eq!(task["approved_by"], json!(["st2admin", "ana"]));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn tasks_and_their_rollback_use_the_values_that_were_approved() -> Result<()> {
    let bed = shop().await?;
    add_policy(&bed, "shop.login", "window", closed("delay")).await?;
    let id = asking(&bed, "shop.rollout").await?;
    decide(&bed, "approve").await?;
    listed(&bed, "/v1/executions?action=shop.login", 1, |_| true).await;
    configure(&bed, "production", "second-secret").await?;
    open_window(&bed).await?;
    decide_on(&bed, CHANGE, "reject").await?;
    let on = |target: &str| ["a", "undo"].map(|step| format!("{step} {target} {target} {target} ss"));
    assert_eq!(printed(&bed, &id, "failed").await?, on("staging"));

    // The change is undone while its question is open.
    let id = asking(&bed, "shop.rollout").await?;
    configure(&bed, "third", "second-secret").await?;
    decide(&bed, "approve").await?;
    pending::<1>(&bed).await;
    configure(&bed, "production", "second-secret").await?;
    decide_on(&bed, r#"from "production" to "third""#, "approve").await?;
    decide_on(&bed, r#"from "third" to "production""#, "reject").await?;
    assert_eq!(printed(&bed, &id, "failed").await?, on("third"));

    let id = asking(&bed, "shop.rollout").await?;
    let removed = bed.api.st2(bed.dir.path()).args(["pack", "remove", "shop"]).output()?;
    assert!(format!("{removed:?}").contains("no longer report failures"), "{removed:?}");
    decide(&bed, "approve").await?;
    assert_eq!(printed(&bed, &id, "failed").await?, on("production")[1..]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_cleanup_asks_for_each_section_and_the_alert_names_both() -> Result<()> {
    let bed = shop().await?;
    let definition = "
version: 1.0
tasks: {ok: {action: core.approve, input: {title: Go}, next: [do: go]}, go: {action: shop.patch}, undo: {action: shop.patch},
  unlock: {action: shop.patch}}
on_failure: [undo]
finally: [unlock]
";
    bed.workflow("outer", "orquesta", json!({}), definition).await?;
    alert_on_failures(&bed).await?;
    let id = asking(&bed, "default.outer").await?;
    edit_patch(&bed).await?;
    decide(&bed, "approve").await?;
    for title in ["Go", "(on_failure) Go", "(finally) Go"] {
        assert_eq!(decide(&bed, "reject").await?["approval"]["title"], format!("Changed since approval: {title}"));
    }
    let cause = alerted_cause(&bed).await;
    assert!(cause.contains("(on_failure: ") && cause.contains("(finally: "), "{cause}");
    let mistyped =
        bed.api.call(Method::POST, &format!("/v1/executions/{id}/re_run"), Some(&json!({"tasks": ["og"]}))).await?;
    assert!(mistyped.text.contains("Tasks that have run: go, ok, undo, unlock."), "{mistyped:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_keeps_the_first_settings_and_the_alert_names_the_other_tasks() -> Result<()> {
    let definition = "
version: 1.0
tasks:
  ok: {action: core.approve, input: {title: Go}, next: [do: a]}
  a: {action: shop.patch, next: [do: b]}
  b: {action: shop.patch, next: [do: check]}
  check: {action: core.approve, input: {title: Healthy}}
  undo: {action: shop.patch}
finally: [undo]
";
    for status in ["failed", "canceled"] {
        let bed = shop().await?;
        bed.workflow("outer", "orquesta", json!({}), definition).await?;
        alert_on_failures(&bed).await?;
        add_policy(&bed, "shop.patch", "window", closed("delay")).await?;
        let id = asking(&bed, "default.outer").await?;
        decide(&bed, "approve").await?;
        listed(&bed, "/v1/executions?action=shop.patch", 1, |_| true).await;
        configure(&bed, "production", "first-secret").await?;
        open_window(&bed).await?;
        decide_on(&bed, CHANGE, "approve").await?;
        pending::<1>(&bed).await;
        if status == "failed" {
            decide(&bed, "reject").await?;
        } else {
            bed.set(&id, status).await?;
        }
        assert_eq!(printed(&bed, &id, status).await?, ["old staging", "old production", "old staging"]);
        let cause = alerted_cause(&bed).await;
        assert!(cause.contains("changed midway") && cause.contains("with the new ones: b."), "{cause}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_runs_the_approved_revision_of_a_pack_that_is_updated_or_removed() -> Result<()> {
    let bed = shop().await?;
    let definition = "
version: 1.0
tasks: {ok: {action: core.approve, input: {title: Go}, next: [do: go]}, go: {action: shop.patch}, undo: {action: shop.patch}}
finally: [undo]
";
    bed.workflow("outer", "orquesta", json!({}), definition).await?;
    for (word, decision, status, line) in
        [("new", "reject", "failed", "old staging"), ("newer", "approve", "succeeded", "newer staging")]
    {
        let id = asking(&bed, "default.outer").await?;
        install(&bed, word, 1)?;
        decide(&bed, "approve").await?;
        decide_on(&bed, "The revision of pack", decision).await?;
        assert_eq!(printed(&bed, &id, status).await?, [line]);
    }
    let id = asking(&bed, "default.outer").await?;
    let removed = bed.api.st2(bed.dir.path()).args(["pack", "remove", "shop"]).output()?;
    assert!(format!("{removed:?}").contains(&id), "{removed:?}");
    decide(&bed, "approve").await?;
    assert_eq!(printed(&bed, &id, "failed").await?, ["newer staging"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn wait_for_an_approval_does_not_use_up_the_cleanup_timeout() -> Result<()> {
    let bed = Bed::with_settings(&[]).await?;
    bed.workflow("nested", "orquesta", json!({}), "version: 1.0\ntasks: {t: {action: core.echo message=\"undone\"}}")
        .await?;
    for (name, undo) in [("guarded", "default.nested"), ("stuck", "core.wait, input: {signal: never, timeout: 1h}")] {
        let tasks = format!("{{go: {{action: core.noop}}, undo: {{action: {undo}}}}}");
        let definition = format!("version: 1.0\ntasks: {tasks}\nfinally: [undo]\ncleanup_timeout: 5s");
        bed.workflow(name, "orquesta", json!({}), &definition).await?;
    }
    add_policy(&bed, "core.echo", "approval", json!({"allow_requester": true})).await?;
    let id = asking(&bed, "default.guarded").await?;
    // The same timeout ends a cleanup that has begun later.
    let stuck = bed.ends("default.stuck", json!({})).await?;
    assert!(stuck["result"].to_string().contains("within cleanup_timeout"), "{stuck}");
    decide(&bed, "approve").await?;
    printed(&bed, &id, "succeeded").await.map(drop)
}
