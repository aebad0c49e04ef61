//! Work that waits while packs, rights and settings change: it starts only if it would still be admitted.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, eventually};
use reqwest::Method;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A node with the pack `db`, whose team has the maintainer Ana and the operator Bob.
struct Installation {
    node: Node,
    admin: Api,
    source: tempfile::TempDir,
}

fn window(name: &str, action: &str, closed: [&str; 2]) -> Value {
    let parameters = json!({"timezone": "UTC", "except": [{"from": closed[0], "to": closed[1]}]});
    json!({"name": name, "resource_ref": action, "policy_type": "action.window", "parameters": parameters})
}

fn freeze(name: &str, action: &str) -> Value {
    window(name, action, ["2000-01-01", "2100-01-01"])
}

fn team(operators: &[&str]) -> Value {
    json!({"name": "db", "packs": ["db"], "keys": ["db.*"], "maintainers": ["ana"], "operators": operators})
}

impl Installation {
    async fn start() -> Result<Self> {
        let node = Node::start_with(NodeOptions { env: vec![("SQUALL_RBAC__ENABLE".into(), "true".into())] }).await?;
        node.set_users(&["st2admin", "ana", "bob"])?;
        write(&node.data_dir, "rbac/assignments/admin.yaml", "{username: st2admin, roles: [admin]}")?;
        node.apply_rbac()?;
        let new = Self { admin: node.admin().await?, node, source: tempfile::tempdir()? };
        new.put("/v1/teams/db", team(&["bob"])).await?;
        new.write("pack.yaml", manifest("db", "1.0.0", ""))?;
        new.write("config.schema.yaml", "{site: {type: string}, pw: {type: string, secret: true}}")?;
        Ok(new)
    }

    fn write(&self, path: &str, content: impl ToString) -> Result<()> {
        write(self.source.path(), path, &content.to_string())
    }

    /// Writes a script with a closed window, and a workflow that runs it after a signal and in its cleanup.
    fn write_guarded(&self, name: &str) -> Result<()> {
        let parameters = json!({"site": {"type": "string", "position": 0, "default": "{{ config_context.site }}"}});
        let script =
            json!({"name": name, "runner_type": "local-shell-script", "entry_point": "s.sh", "parameters": parameters});
        let action = format!("db.{name}");
        let wait = json!({"action": "core.wait", "input": {"signal": "go", "timeout": "1h"}, "next": [{"do": "work"}]});
        let tasks = json!({"wait": wait, "work": {"action": action}, "undo": {"action": action}});
        self.write("actions/s.yaml", script)?;
        self.write("actions/s.sh", format!("#!/bin/sh\necho {name} $1\n"))?;
        self.write("policies/p.yaml", freeze(name, &action))?;
        self.write("actions/flow.yaml", "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml}")?;
        self.write("actions/workflows/flow.yaml", json!({"version": 1.0, "tasks": tasks, "on_failure": ["undo"]}))
    }

    fn st2(&self, arguments: &str) -> Result<String> {
        let done = self.admin.st2(&self.node.data_dir).current_dir(&self.source).args(arguments.split(' ')).output()?;
        let text = String::from_utf8([done.stdout, done.stderr].concat())?;
        ensure!(done.status.success(), "{arguments}: {text}");
        Ok(text)
    }

    async fn put(&self, path: &str, body: Value) -> Result<()> {
        let reply = self.admin.call(Method::PUT, path, Some(&body)).await?;
        ensure!(reply.status == 200, "{}", reply.text);
        Ok(())
    }

    async fn login(&self, user: &str) -> Result<Api> {
        Api::login(&self.node.base, user, self.node.password()).await
    }

    async fn delayed(&self, action: &str) -> String {
        let path = format!("/v1/executions?action={action}&status=delayed");
        eventually(&path, TEST_TIMEOUT, || async {
            Some(self.admin.get(&path).await.ok()?[0]["id"].as_str()?.to_owned())
        })
        .await
    }

    async fn assert_refused(&self, id: &str, reason: &str) {
        let ended = self.admin.finished(id, TEST_TIMEOUT).await;
        let error = ended["result"]["error"].as_str().and_then(|error| error.strip_prefix("Not started."));
        assert!(error.is_some_and(|error| error.contains(reason)), "{reason}: {ended}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn renamed_and_removed_actions_keep_their_windows() -> Result<()> {
    let site = Installation::start().await?;
    let admin = &site.admin;
    site.write_guarded("old")?;
    site.st2("pack install .")?;
    site.put("/v1/configs/db", json!({"site": "east"})).await?;
    site.write_guarded("new")?;
    for (name, change, task, outcome) in
        [("old", "pack install .", "work", "succeeded"), ("new", "pack remove db", "undo", "failed")]
    {
        let action = format!("db.{name}");
        let (direct, flow) = (admin.run(&action, json!({})).await?, admin.run("db.flow", json!({})).await?);
        site.delayed("core.wait").await;
        let printed = site.st2(change)?;
        assert!(printed.contains(&direct), "{printed}");
        site.assert_refused(&direct, "was removed or renamed").await;

        admin.run("core.signal", json!({"name": "go"})).await?;
        let guarded = site.delayed(&action).await;
        site.st2(&format!("execution override-window {guarded} --reason now"))?;
        let ran = admin.finished(&guarded, TEST_TIMEOUT).await;
        assert_eq!(ran["context"]["orquesta"]["task_name"], task);
        assert_eq!(ran["result"]["stdout"], format!("{name} east"), "{ran}");
        assert_eq!(admin.finished(&flow, TEST_TIMEOUT).await["status"], outcome);
    }
    // Any change of a configuration starts the check that completes the removal.
    site.put("/v1/configs/packs", json!({})).await?;
    let is_gone = || async { admin.get_raw("/v1/configs/db").await.ok().filter(|reply| reply.status == 404) };
    eventually("the configuration is deleted", TEST_TIMEOUT, is_gone).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn start_is_refused_for_what_admission_would_refuse_now() -> Result<()> {
    let site = Installation::start().await?;
    let admin = &site.admin;
    for name in ["plain", "disabled", "deleted"] {
        let parameters = json!({"host": {"type": "string", "choices": {"key": "db.hosts"}}});
        site.write(
            &format!("actions/{name}.yaml"),
            json!({"name": name, "runner_type": "noop", "parameters": parameters}),
        )?;
    }
    site.st2("pack install .")?;
    let mut offering = team(&["bob"]);
    offering["offers"] = json!({"db.plain": ["web"]});
    site.put("/v1/teams/web", json!({"name": "web", "packs": ["web"]})).await?;
    site.put("/v1/teams/db", offering).await?;
    site.write("web/pack.yaml", manifest("web", "1.0.0", ""))?;
    site.write("web/actions/call.yaml", "{name: call, runner_type: orquesta, entry_point: workflows/call.yaml}")?;
    site.write("web/actions/workflows/call.yaml", "{version: 1.0, tasks: {call: {action: db.plain}}}")?;
    site.st2("pack install ./web")?;
    site.st2("key set db.hosts a\nb")?;
    admin.post("/v1/policies", &freeze("freeze", "db.*")).await?;
    admin.run("web.call", json!({})).await?;
    let refused = [
        (site.delayed("db.plain").await, "team:web"),
        (admin.run("db.deleted", json!({})).await?, "was removed"),
        (admin.run("db.disabled", json!({})).await?, "was disabled"),
        (admin.run("db.plain", json!({"host": "b"})).await?, "host"),
        (site.login("bob").await?.run("db.plain", json!({})).await?, "bob"),
    ];
    let unaffected = site.login("ana").await?.run("db.plain", json!({"host": "a"})).await?;
    assert!(site.st2("action delete db.deleted")?.contains(&refused[1].0));
    site.st2("action disable db.disabled")?;
    site.st2("key set db.hosts a")?;
    site.write("squall.yaml", json!({"name": "site", "teams": [team(&[])]}))?;
    let plan = site.st2("apply --dry-run")?;
    for (right, id) in [("offers db.plain to web", &refused[0].0), ("lets bob run", &refused[4].0)] {
        assert!(plan.lines().any(|line| line.contains(right) && line.contains(id)), "{plan}");
    }
    site.put("/v1/teams/db", team(&[])).await?;
    site.st2("policy delete default.freeze")?;
    for (id, reason) in refused {
        site.assert_refused(&id, reason).await;
    }
    assert_eq!(admin.finished(&unaffected, TEST_TIMEOUT).await["status"], "succeeded");

    admin.post("/v1/policies", &freeze("freeze", "db.*")).await?;
    let orphan = admin.run("db.plain", json!({})).await?;
    assert!(site.st2("team delete db")?.contains(&orphan));
    site.st2("policy delete default.freeze")?;
    site.assert_refused(&orphan, "Team \"db\" was removed").await;

    // The pack joins a team again while work waits.
    let command = json!({"cmd": {"default": "true"}});
    let shell = json!({"pack": "db", "name": "shell", "runner_type": "local-shell-cmd", "parameters": command});
    admin.post("/v1/actions", &shell).await?;
    site.put("/v1/teams/web", json!({"name": "web", "packs": ["web"], "uses": ["db.*"], "operators": ["bob"]})).await?;
    admin.post("/v1/policies", &freeze("freeze", "db.*")).await?;
    let bob = site.login("bob").await?;
    let (plain, changed) = (bob.run("db.plain", json!({})).await?, bob.run("db.shell", json!({"cmd": "false"})).await?);
    let moved = json!({"name": "web", "packs": ["web", "db"], "operators": ["bob"]});
    site.put("/v1/teams/web", moved).await?;
    site.st2("policy delete default.freeze")?;
    site.assert_refused(&changed, "cmd").await;
    let joined = admin.finished(&plain, TEST_TIMEOUT).await;
    assert_eq!(joined["status"], "succeeded", "{joined}");
    assert_eq!(joined["context"]["acting_team"], "web");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn all_windows_apply_and_a_secret_that_is_rotated_meanwhile_stays_masked() -> Result<()> {
    let site = Installation::start().await?;
    let (admin, ana) = (&site.admin, site.login("ana").await?);
    admin.post("/v1/policies", &freeze("company", "*")).await?;
    let command = "echo {{ config_context.pw }} | tee $SQUALL_OUTPUT_DIR/{{ config_context.pw }}.txt";
    let parameters = json!({"cmd": {"default": command, "immutable": true}});
    site.write(
        "actions/show.yaml",
        json!({"name": "show", "runner_type": "local-shell-cmd", "parameters": parameters}),
    )?;
    site.write("policies/a.yaml", window("a", "db.show", ["2100-01-02", "2100-01-05"]))?;
    site.write("policies/b.yaml", window("b", "db.show", ["2100-01-06", "2100-01-09"]))?;
    site.st2("pack install .")?;
    for (pattern, status) in [("*", 403), ("db*", 403), ("core.*", 403), ("db.other*", 201)] {
        let mut policy = freeze("mine", pattern);
        policy["pack"] = json!("db");
        assert_eq!(ana.call(Method::POST, "/v1/policies", Some(&policy)).await?.status, status, "{pattern}");
    }
    site.put("/v1/configs/db", json!({"pw": "first-password"})).await?;
    let id = admin.run("db.show", json!({})).await?;
    let wait = admin.get(&format!("/v1/executions/{id}/wait")).await?;
    assert!(wait["until"].as_str().context("no time")?.starts_with("2100-01-10"), "{wait}");

    site.put("/v1/configs/db", json!({"pw": "second-password"})).await?;
    site.st2("policy delete default.company")?;
    assert_eq!(admin.finished(&id, TEST_TIMEOUT).await["result"]["stdout"], "********");
    for part in ["output", "files"] {
        let text = admin.get_raw(&format!("/v1/executions/{id}/{part}")).await?.text;
        assert!(text.contains("********"), "{text}");
        assert!(!text.contains("second-password"), "{text}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn freeze_lets_rollbacks_and_alerts_through() -> Result<()> {
    let site = Installation::start().await?;
    let admin = &site.admin;
    site.write_guarded("step")?;
    std::fs::remove_file(site.source.path().join("policies/p.yaml"))?;
    site.write("actions/unused.yaml", "{name: unused, runner_type: noop}")?;
    site.write("actions/alert.yaml", "{name: alert, runner_type: orquesta, entry_point: workflows/alert.yaml}")?;
    site.write("actions/workflows/alert.yaml", "{version: 1.0, tasks: {send: {action: core.noop}}}")?;
    site.write(
        "rules/r.yaml",
        "{name: r, enabled: true, trigger: {type: core.st2.execution.failed}, action: {ref: db.alert}}",
    )?;
    site.st2("pack install .")?;
    site.put("/v1/configs/db", json!({"site": "east"})).await?;
    let flow = admin.run("db.flow", json!({})).await?;
    site.delayed("core.wait").await;
    assert!(site.st2("action delete db.unused")?.contains(&flow));
    let mut policy = freeze("company", "*");
    policy["parameters"]["action"] = json!("cancel");
    admin.post("/v1/policies", &policy).await?;
    admin.run("core.signal", json!({"name": "go"})).await?;
    assert_eq!(admin.finished(&flow, TEST_TIMEOUT).await["status"], "canceled");
    let steps = admin.get("/v1/executions?action=db.step").await?;
    assert_eq!([&steps[1]["status"], &steps[0]["status"]], ["canceled", "succeeded"], "{steps}");
    let sent = || async { admin.get("/v1/executions?action=db.alert&status=succeeded").await.ok()?.get(0).cloned() };
    eventually("the alert is sent", TEST_TIMEOUT, sent).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn task_says_that_it_waits_for_its_choices() -> Result<()> {
    let site = Installation::start().await?;
    site.write(
        "actions/list.yaml",
        "{name: list, runner_type: local-shell-cmd, parameters: {cmd: {default: sleep 60}}}",
    )?;
    site.write(
        "actions/use.yaml",
        "{name: use, runner_type: noop, parameters: {host: {type: string, choices: {action: db.list}}}}",
    )?;
    site.write("actions/flow.yaml", "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml}")?;
    site.write("actions/workflows/flow.yaml", "{version: 1.0, tasks: {t: {action: db.use, input: {host: a}}}}")?;
    site.st2("pack install .")?;
    site.admin.run("db.flow", json!({})).await?;
    let reason = || async {
        let tasks = site.admin.get("/v1/executions?action=db.use").await.ok()?;
        site.admin.get(&format!("/v1/executions/{}/wait", tasks[0]["id"].as_str()?)).await.ok()
    };
    assert_eq!(eventually("the task is requested", TEST_TIMEOUT, reason).await["reason"], "choices");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn disabling_a_renamed_action_stops_the_work_of_its_former_names() -> Result<()> {
    let site = Installation::start().await?;
    let admin = &site.admin;
    site.write_guarded("old")?;
    site.st2("pack install .")?;
    site.put("/v1/configs/db", json!({"site": "east"})).await?;
    let flow = admin.run("db.flow", json!({})).await?;
    site.delayed("core.wait").await;
    admin.run("core.signal", json!({"name": "go"})).await?;
    let task = site.delayed("db.old").await;
    site.write_guarded("new")?;
    site.st2("pack install .")?;
    site.write_guarded("newer")?;
    std::fs::rename(site.source.path().join("actions/s.yaml"), site.source.path().join("actions/newer.yaml"))?;
    site.st2("pack install .")?;
    site.st2("action disable db.newer")?;
    site.st2(&format!("execution override-window {task} --reason now"))?;
    site.assert_refused(&task, "was disabled").await;
    let ended = admin.finished(&flow, TEST_TIMEOUT).await;
    assert!(ended["result"].to_string().contains("is disabled"), "{ended}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn second_policy_of_a_type_is_refused_with_the_reason() -> Result<()> {
    let site = Installation::start().await?;
    let limit = |name: &str| json!({"name": name, "resource_ref": "db.a", "policy_type": "action.concurrency", "parameters": {"threshold": 1}});
    site.write("actions/a.yaml", "{name: a, runner_type: noop}")?;
    site.st2("pack install .")?;
    let first = site.admin.post("/v1/policies", &limit("first")).await?;
    let reason = format!("already has a policy of this type ({})", first["id"].as_str().context("no id")?);
    let reply = site.admin.call(Method::POST, "/v1/policies", Some(&limit("second"))).await?;
    assert!(reply.status == 409 && reply.text.contains(&reason), "{reply:?}");
    site.write("policies/p.yaml", limit("second"))?;
    let error = site.st2("pack install .").err().context("it was installed")?.to_string();
    assert!(error.contains(&reason), "{error}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cleanup_that_loses_an_offer_is_named_and_raises_an_alert() -> Result<()> {
    let site = Installation::start().await?;
    let admin = &site.admin;
    site.write("actions/unlock.yaml", "{name: unlock, runner_type: noop}")?;
    site.st2("pack install .")?;
    let mut offering = team(&[]);
    offering["offers"] = json!({"db.unlock": ["web"]});
    site.put("/v1/teams/web", json!({"name": "web", "packs": ["web"]})).await?;
    site.put("/v1/teams/db", offering).await?;
    let wait = json!({"action": "core.wait", "input": {"signal": "go", "timeout": "1h"}});
    let tasks = json!({"wait": wait, "unlock": {"action": "db.unlock"}});
    site.write("web/pack.yaml", manifest("web", "1.0.0", ""))?;
    site.write("web/actions/call.yaml", "{name: call, runner_type: orquesta, entry_point: workflows/call.yaml}")?;
    site.write("web/actions/workflows/call.yaml", json!({"version": 1.0, "tasks": tasks, "finally": ["unlock"]}))?;
    site.st2("pack install ./web")?;
    let action = json!({"ref": "core.echo", "parameters": {"message": "{{ trigger.cause }}"}});
    let rule =
        json!({"name": "alert", "enabled": true, "trigger": {"type": "core.st2.execution.failed"}, "action": action});
    admin.post("/v1/rules", &rule).await?;
    let flow = admin.run("web.call", json!({})).await?;
    site.delayed("core.wait").await;
    site.write("squall.yaml", json!({"name": "site", "teams": [team(&[])]}))?;
    for command in ["apply --dry-run", "team delete db"] {
        let printed = site.st2(command)?;
        assert!(printed.lines().any(|line| line.contains("offer of db.unlock") && line.contains(&flow)), "{printed}");
    }
    site.st2(&format!("execution cancel {flow}"))?;
    let sent = || async { admin.get("/v1/executions?action=core.echo").await.ok()?.get(0).cloned() };
    let alert = eventually("the alert is sent", TEST_TIMEOUT, sent).await;
    assert!(alert["parameters"]["message"].to_string().contains("db.unlock"), "{alert}");
    Ok(())
}
