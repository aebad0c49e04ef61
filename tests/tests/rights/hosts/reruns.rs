//! A re-run that succeeds has done the work on every host.

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

impl Fleet {
    /// Returns a step that logs its name and its item. It fails while a file has the same name, such as `check-b`.
    fn logging(&self, name: &str) -> Value {
        let script = format!("echo {name}-$ITEM >>{}; test ! -e {}-$ITEM", self.path("steps"), self.path(name));
        json!({"name": name, "env": {"ITEM": "{{ item }}"}, "run": script})
    }

    fn looping(&self, name: &str, list: Value) -> Value {
        let mut step = self.logging(name);
        step["for_each"] = list;
        step
    }

    /// Returns a step without items that logs its name.
    fn once(&self, name: &str) -> Value {
        json!({"name": name, "run": format!("echo {name} >>{}", self.path("steps"))})
    }

    /// Returns what steps have logged since the last call.
    fn logged(&self) -> Result<String> {
        let text = std::fs::read_to_string(self.path("steps")).unwrap_or_default();
        self.write("steps", "")?;
        Ok(text.trim().replace('\n', " "))
    }

    /// Lets one step of one item fail during a request, and returns the id of the failed execution.
    async fn fail_at(&self, step: &str, path: &str, body: Value) -> Result<String> {
        self.write(step, "")?;
        let id = self.ends(path, body, "failed").await?;
        std::fs::remove_file(self.path(step))?;
        self.logged().map(|_| id)
    }

    async fn ends(&self, path: &str, body: Value, status: &str) -> Result<String> {
        let started = self.admin.post(path, &body).await?;
        let id = started["id"].as_str().context("id")?;
        let ended = self.admin.finished(id, TEST_TIMEOUT).await;
        assert_eq!(ended["status"], status, "{ended:#}");
        Ok(id.to_owned())
    }

    async fn rerun_refusal(&self, id: &str, body: Value) -> Result<String> {
        let reply = self.admin.call(Method::POST, &again(id), Some(&body)).await?;
        assert_eq!(reply.status, 400, "{}", reply.text);
        Ok(reply.json["faultstring"].as_str().context("faultstring")?.to_owned())
    }
}

const RUN: &str = "/v1/executions";

fn again(id: &str) -> String {
    format!("/v1/executions/{id}/re_run")
}

fn after_rollback(choice: &str) -> Value {
    json!({"failed_only": true, "after_rollback": choice})
}

/// Writes `ops.roll`, which migrates, then installs and checks each item, and rolls the items back after a failure.
fn write_rollout(fleet: &Fleet) -> Result<()> {
    let nested = [fleet.logging("install"), fleet.logging("check")];
    let patch = json!({"name": "patch", "for_each": ["a", "b", "c"], "steps": nested});
    let undo = fleet.looping("undo", json!("{{ steps.patch.succeeded + steps.patch.failed }}"));
    fleet.steps("roll", json!({"steps": [fleet.once("migrate"), patch], "on_failure": [undo]}))
}

const WHOLE_ROLLOUT: &str = "install-a check-a install-b check-b install-c check-c";

#[tokio::test(flavor = "multi_thread")]
async fn after_a_rollback_a_rerun_must_choose() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    write_rollout(&fleet)?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.fail_at("check-b", RUN, json!({"action": "ops.roll"})).await?;
    for options in ["--failed-only", "--failed-only --dry-run", "--tasks patch.check", "--tasks patch[1]"] {
        let refusal = fleet.refusal(&format!("execution re-run {id} {options}"));
        for expected in ["on_failure has run (undo)", r#""restart" to start again at step "patch""#, r#""keep""#] {
            assert_has(&refusal, expected);
        }
    }
    let dry_run =
        |choice: &str| fleet.st2(&format!("execution re-run {id} --failed-only --dry-run --after-rollback {choice}"));
    assert_has(dry_run("restart")?, "patch[0]: ");
    assert_has(dry_run("keep")?, "patch[1].check: ");
    assert_has(dry_run("keep")?, "keeps successes that on_failure (undo) may have undone");
    fleet.st2(&format!("execution re-run {id} --failed-only --after-rollback restart"))?;
    assert_eq!(fleet.logged()?, WHOLE_ROLLOUT);

    // The restart fails before it gets to `b`, which must not continue where it had failed at first.
    let id = fleet.fail_at("check-b", RUN, json!({"action": "ops.roll"})).await?;
    let id = fleet.fail_at("check-a", &again(&id), after_rollback("restart")).await?;
    fleet.ends(&again(&id), after_rollback("keep"), "succeeded").await?;
    assert_eq!(fleet.logged()?, "check-a install-b check-b install-c check-c");

    let id = fleet.fail_at("check-b", RUN, json!({"action": "ops.roll"})).await?;
    let input = json!({"patch.check": {"ITEM": "edited"}});
    fleet
        .ends(&again(&id), json!({"tasks": ["patch.check"], "input": input, "after_rollback": "restart"}), "succeeded")
        .await?;
    assert_eq!(fleet.logged()?, WHOLE_ROLLOUT.replace("check-b", "check-edited"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_begins_at_the_first_step_that_may_be_undone() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let probe = json!({"name": "probe", "action": "core.noop"});
    let loops = ["install", "check"].map(|name| fleet.looping(name, json!(["a", "b"])));
    let steps = json!([probe, fleet.once("migrate"), loops[0], loops[1]]);
    let cases = [
        ("items", fleet.looping("undo", json!("{{ steps.check.succeeded + steps.check.failed }}")), "install"),
        ("failures", fleet.looping("undo", json!("{{ steps.check.failed }}")), "migrate"),
        ("script", fleet.once("undo"), "migrate"),
    ];
    for (name, undo, _) in &cases {
        fleet.steps(name, json!({"steps": steps, "on_failure": [undo]}))?;
    }
    write_rollout(&fleet)?;
    fleet.steps("outer", json!({"steps": [fleet.once("before"), {"name": "call", "action": "ops.roll"}]}))?;
    fleet.st2("pack install ./ops")?;
    for (name, _, first) in cases {
        let id = fleet.fail_at("check-b", RUN, json!({"action": format!("ops.{name}")})).await?;
        assert_has(fleet.rerun_refusal(&id, json!({"failed_only": true})).await?, &format!("at step \"{first}\""));
        fleet.ends(&again(&id), after_rollback("restart"), "succeeded").await?;
        let migration = if first == "migrate" { "migrate " } else { "" };
        assert_eq!(fleet.logged()?, format!("{migration}install-a install-b check-a check-b"));
    }
    for (choice, expected) in [("restart", WHOLE_ROLLOUT), ("keep", "check-b install-c check-c")] {
        let id = fleet.fail_at("check-b", RUN, json!({"action": "ops.outer"})).await?;
        assert_has(fleet.rerun_refusal(&id, json!({"failed_only": true})).await?, r#"at step "call.patch""#);
        fleet.ends(&again(&id), after_rollback(choice), "succeeded").await?;
        assert_eq!(fleet.logged()?, expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_an_allowed_failure_nor_a_message_is_a_rollback() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let probe = json!({"name": "probe", "run": "false", "allow_failure": true});
    let tell = json!({"name": "tell", "action": "core.echo", "input": {"message": "It failed."}});
    let steps = json!([probe, fleet.once("migrate"), fleet.looping("check", json!(["a", "b"]))]);
    fleet.steps("roll", json!({"steps": steps, "on_failure": [tell]}))?;
    fleet.st2("pack install ./ops")?;
    let id = fleet.fail_at("check-b", RUN, json!({"action": "ops.roll"})).await?;
    let printed = fleet.st2(&format!("execution re-run {id} --failed-only"))?;
    assert!(!printed.contains("WARNING"), "{printed}");
    assert_eq!(fleet.logged()?, "check-b");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_continues_at_a_step_that_failed_before_it_started() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let probe =
        json!({"name": "probe", "run": format!("echo probe >>{}; false", fleet.path("steps")), "allow_failure": true});
    let change = json!({"name": "change", "for_each": "host:web1", "host": "{{ item }}", "run": fleet.mark()});
    let steps = json!([fleet.once("migrate"), probe, change, fleet.once("last")]);
    fleet.steps("flat", json!({"steps": steps}))?;
    fleet.steps("nested", json!({"steps": [{"name": "list", "steps": steps}]}))?;
    fleet.steps("first", json!({"steps": [change, fleet.once("last")]}))?;
    fleet.st2("pack install ./ops")?;
    let failed_only = json!({"failed_only": true});
    let named = json!({"tasks": ["change"], "reset": ["change"]});
    for (name, body) in [("flat", &failed_only), ("flat", &named), ("nested", &failed_only), ("first", &failed_only)] {
        fleet.st2("host maintenance web1 --reason disk")?;
        let id = fleet.ends(RUN, json!({"action": format!("ops.{name}")}), "failed").await?;
        fleet.logged()?;
        let id = fleet.ends(&again(&id), body.clone(), "failed").await?;
        fleet.st2("host maintenance web1 --end")?;
        fleet.ends(&again(&id), body.clone(), "succeeded").await?;
        assert_eq!(fleet.logged()?, "last", "{name} {body}");
        assert_eq!(fleet.reached(), "1");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edited_host_goes_only_to_the_failed_item() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let cmd = format!("test ! -e {}$(cat ~/name) && {}", fleet.path("down"), fleet.mark());
    let with = json!({"items": "<% ['host:web1', 'host:web2', 'host:web3'] %>", "batch": 1});
    let task = json!({"with": with, "action": "core.remote", "input": {"hosts": "<% item() %>", "cmd": cmd}});
    fleet.workflow("tasks", json!({"tasks": {"t": task}}))?;
    let mut step = json!({"name": "t", "for_each": "group:web", "host": "{{ item }}", "run": cmd});
    fleet.steps("roll", json!({"steps": [step]}))?;
    step["batch"] = json!("100%");
    fleet.steps("together", json!({"steps": [step]}))?;
    fleet.st2("pack install ./ops")?;
    let second = &fleet.servers[1];
    fleet
        .st2(&format!("host set alias --address 127.0.0.1 --port {} --user {} --key web", second.port, second.user))?;
    let edit = json!({"tasks": ["t"], "input": {"t": {"hosts": "host:alias", "timeout": 77}}});
    for action in ["ops.tasks", "ops.roll"] {
        let id = fleet.fail_at("down2", RUN, json!({"action": action})).await?;
        assert_eq!(fleet.reached(), "1");
        // The next re-run inherits the edit.
        let id = fleet.fail_at("down2", &again(&id), edit.clone()).await?;
        let id = fleet.ends(&again(&id), json!({"tasks": ["t"]}), "succeeded").await?;
        assert_eq!(fleet.reached(), "23");
        let items = fleet.admin.get(&format!("/v1/executions/{id}/children")).await?;
        let given = items.as_array().context("items")?.iter().map(|item| &item["parameters"]);
        let mut given = Vec::from_iter(given.map(|given| format!("{} {}", given["hosts"], given["timeout"])));
        given.sort();
        assert_eq!(given, [r#""host:alias" 77"#, r#""host:web3" 77"#]);
    }
    fleet.write("down3", "")?;
    let id = fleet.fail_at("down2", RUN, json!({"action": "ops.together"})).await?;
    assert_has(fleet.rerun_refusal(&id, edit).await?, r#"Name the item, as in "t[1]""#);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn maintenance_hides_no_failed_host() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let cmd = format!("test ! -e {}$(cat ~/name) && {}", fleet.path("down"), fleet.mark());
    let parameters = json!({"hosts": "group:web", "cmd": cmd});
    fleet.steps("roll", json!({"steps": [{"name": "t", "action": "core.remote", "input": parameters}]}))?;
    fleet.st2("pack install ./ops")?;
    let command = fleet.fail_at("down2", RUN, json!({"action": "core.remote", "parameters": parameters})).await?;
    let mut workflow = fleet.fail_at("down2", RUN, json!({"action": "ops.roll"})).await?;
    fleet.reached();
    fleet.st2("host maintenance web2 --reason disk")?;
    for options in ["--failed-only", "--failed-only --dry-run"] {
        assert_has(fleet.refusal(&format!("execution re-run {command} {options}")), "Host \"web2\" is in maintenance");
    }
    for body in [json!({"failed_only": true}), json!({"tasks": ["t"]})] {
        workflow = fleet.ends(&again(&workflow), body, "failed").await?;
    }
    assert_eq!(fleet.reached(), "");

    // Neither does leaving the group. A host that has succeeded may be in maintenance.
    for line in ["host maintenance web2 --end", "host maintenance web1 --reason disk", "host set web2 --groups spare"] {
        fleet.st2(line)?;
    }
    for id in [command, workflow] {
        fleet.ends(&again(&id), json!({"failed_only": true}), "succeeded").await?;
        assert_eq!(fleet.reached(), "2");
    }
    Ok(())
}

/// Returns a file with a loop, a nested list and a last step. The step `install` or `check` can fail for an item.
fn changing_file(fleet: &Fleet) -> Value {
    let patch = json!({"name": "patch", "for_each": ["a", "b"], "steps": [fleet.logging("check")]});
    json!({
        "parameters": {"app": {"type": "string", "default": "shop"}},
        "steps": [fleet.looping("install", json!(["a", "b"])), patch, fleet.once("last")],
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rerun_never_mixes_two_versions_of_a_file() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let file = changing_file(&fleet);
    let [install, patch, last] = [0, 1, 2].map(|at| &file["steps"][at]);
    let verify = fleet.once("verify");
    let cases = [
        ("/steps/0", "for_each", json!(["c"]), r#"step "install" differs"#),
        ("/steps/0", "batch", json!(2), r#"step "install" differs"#),
        ("/steps/2", "if", json!("{{ app == 'prod' }}"), r#"step "last" differs"#),
        ("/steps/2", "host", json!("host:web1"), r#"step "last" differs"#),
        ("/steps/1/steps/0", "env", json!({"ITEM": "c"}), r#"step "check" differs"#),
        ("/steps/1", "steps", json!([patch["steps"][0], verify]), r#"step "verify" was added"#),
        ("", "steps", json!([install, patch, last, verify]), r#"step "verify" was added"#),
        ("", "steps", json!([install, patch]), r#"step "last" was removed"#),
        ("", "steps", json!([install, last, patch]), r#"differs after step "install""#),
        ("", "finally", json!([verify]), r#"step "verify" was added"#),
        ("", "timeout", json!("1h"), r#""timeout" differs"#),
        ("/parameters/app", "default", json!("prod"), r#"parameter "app""#),
    ];
    let name = |number: usize| format!("case{number}");
    for number in 0..cases.len() {
        fleet.steps(&name(number), file.clone())?;
    }
    fleet.st2("pack install ./ops")?;
    let mut failed = Vec::new();
    for (number, (place, key, value, _)) in cases.iter().enumerate() {
        failed.push(fleet.fail_at("install-a", RUN, json!({"action": format!("ops.{}", name(number))})).await?);
        let mut changed = file.clone();
        changed.pointer_mut(place).context("place")?[key] = value.clone();
        fleet.steps(&name(number), changed)?;
    }
    fleet.st2("pack install ./ops")?;
    for (id, (.., expected)) in failed.iter().zip(&cases) {
        let refusal = fleet.rerun_refusal(id, json!({"failed_only": true})).await?;
        assert_has(&refusal, expected);
        assert_has(&refusal, "Re-run the whole workflow.");
    }
    for options in ["--failed-only --dry-run", "--tasks install"] {
        assert_has(fleet.refusal(&format!("execution re-run {} {options}", failed[0])), r#"step "install" differs"#);
    }
    assert_eq!(fleet.logged()?, "");
    fleet.ends(&again(&failed[0]), json!({}), "succeeded").await?;
    assert_eq!(fleet.logged()?, "install-c check-a check-b last");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_continued_child_may_change_only_in_scripts_and_descriptions() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let mut file = changing_file(&fleet);
    fleet.steps("roll", file.clone())?;
    let list = json!({"name": "list", "for_each": ["x"], "steps": [{"name": "call", "action": "ops.roll"}]});
    fleet.steps("outer", json!({"steps": [list]}))?;
    fleet.workflow("tasks", json!({"tasks": {"call": {"action": "ops.roll"}}}))?;
    fleet.st2("pack install ./ops")?;
    let mut failed = Vec::new();
    for action in ["ops.roll", "ops.outer", "ops.tasks"] {
        failed.push(fleet.fail_at("check-a", RUN, json!({"action": action})).await?);
    }

    let mut changed = file.clone();
    changed["steps"][2]["if"] = false.into();
    fleet.steps("roll", changed)?;
    fleet.st2("pack install ./ops")?;
    for id in &failed {
        let refusal = fleet.rerun_refusal(id, json!({"failed_only": true})).await?;
        assert_has(refusal, r#"of "ops.roll" has changed since the run began: step "last""#);
    }

    file["name"] = "roll".into();
    file["description"] = "Rolls out.".into();
    file["parameters"]["app"]["description"] = "Its name.".into();
    file["steps"][1]["steps"][0]["run"] = format!("echo fixed-$ITEM >>{}", fleet.path("steps")).into();
    fleet.write("ops/actions/roll.yaml", format!("# This moves every line.\n{file:#}"))?;
    fleet.workflow("tasks", json!({"tasks": {"call": {"action": "ops.roll"}, "added": {"action": "core.noop"}}}))?;
    fleet.st2("pack install ./ops")?;
    for id in &failed {
        fleet.ends(&again(id), json!({"failed_only": true}), "succeeded").await?;
        assert_eq!(fleet.logged()?, "fixed-a fixed-b last");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn maintenance_hides_no_rolled_back_host() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let on_hosts =
        |name: &str, list: &str, run: &str| json!({"name": name, "for_each": list, "host": "{{ item }}", "run": run});
    let cmd = format!("test ! -e {}$(cat ~/name) && {}", fleet.path("down"), fleet.mark());
    let undo = on_hosts("undo", "{{ steps.patch.succeeded + steps.patch.failed }}", "true");
    let parameters = json!({"hosts": {"type": "array", "format": "host", "default": ["group:web"]}});
    fleet.steps("constant", json!({"steps": [on_hosts("patch", "group:web", &cmd)], "on_failure": [undo]}))?;
    let patch = on_hosts("patch", "{{ hosts }}", &cmd);
    fleet.steps("given", json!({"parameters": parameters, "steps": [patch], "on_failure": [undo]}))?;
    fleet.st2("pack install ./ops")?;
    for action in ["ops.constant", "ops.given"] {
        let id = fleet.fail_at("down3", RUN, json!({"action": action})).await?;
        fleet.reached();
        fleet.st2("host maintenance web2 --reason disk")?;
        for option in ["", " --dry-run"] {
            let line = format!("execution re-run {id} --failed-only --after-rollback restart{option}");
            assert_has(fleet.refusal(&line), "Host \"web2\" is in maintenance");
        }
        fleet.st2("host maintenance web2 --end")?;
        fleet.ends(&again(&id), after_rollback("restart"), "succeeded").await?;
        assert_eq!(fleet.reached(), "123");
    }
    Ok(())
}
