//! An edit in a re-run takes effect or is refused, and the preview says what runs where and what stays undone.

use anyhow::{Context, Result};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

impl Fleet {
    /// Returns the id of a run of an action that has failed while the file `down2` existed.
    async fn run_without_web2(&self, action: &str) -> Result<String> {
        self.write("down2", "")?;
        let started = self.admin.post("/v1/executions", &json!({"action": action})).await?;
        let id = started["id"].as_str().context("id")?;
        assert_eq!(self.admin.finished(id, TEST_TIMEOUT).await["status"], "failed");
        std::fs::remove_file(self.path("down2"))?;
        self.reached();
        Ok(id.to_owned())
    }

    /// Returns a step that fails on web2 while the file `down2` exists, and otherwise runs `script` on its item.
    fn on_item(&self, script: &str) -> Value {
        let run = format!("test ! -e {}$(cat ~/name) && {script}", self.path("down"));
        json!({"name": "inst", "host": "{{ item }}", "env": {"R": "v2", "low": "a"}, "run": run})
    }

    fn on_group(&self, script: &str) -> Value {
        let mut step = self.on_item(script);
        step["for_each"] = json!("group:web");
        step
    }
}

fn edit(task: &str, values: &Value) -> Value {
    json!({"tasks": [task], "input": {task: values}})
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_of_a_step_takes_effect_or_is_refused() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let script = format!("echo $R $low ${{NEW-}} $PWD >>{}", fleet.path("seen"));
    let mut flat = fleet.on_group(&script);
    flat["timeout"] = json!("5m");
    fleet.steps("flat", json!({"steps": [flat]}))?;
    let list = json!({"name": "each", "for_each": "group:web", "steps": [fleet.on_item(&script)]});
    fleet.steps("nested", json!({"steps": [list]}))?;
    fleet.steps("local", json!({"steps": [{"name": "inst", "run": "false"}]}))?;
    fleet.st2("pack install ./ops")?;
    let flat = fleet.run_without_web2("ops.flat").await?;
    let nested = fleet.run_without_web2("ops.nested").await?;
    let local = fleet.run_without_web2("ops.local").await?;
    for (id, task, values, expected) in [
        (&flat, "inst", json!({"env": {"R": "v9"}}), r#"its key in the input is "R""#),
        (&flat, "inst", json!({"env": {"low": "b"}}), r#"its key in the input is "env_low""#),
        (&flat, "inst[1]", json!({"host": "host:web1"}), r#"The key for its host is "hosts""#),
        (&flat, "inst", json!({"cmd": "true"}), "correct it in the pack"),
        (&flat, "inst", json!({"files": {"F": "x"}}), "The keys of this script are: R, env_low, "),
        (&flat, "inst", json!({"low": "b"}), "The keys of this script are: R, env_low, "),
        (&flat, "inst", json!({"R": 9}), "must be of type string"),
        (&flat, "inst", json!({"sudo": 1}), "must be of type boolean"),
        (&flat, "inst", json!({"timeout": "1m"}), "must be of type integer"),
        (&flat, "inst", json!({"timeout": 301}), "limits the step to 300 seconds"),
        (&nested, "each.inst", json!({"env": {"R": "v9"}}), r#"its key in the input is "R""#),
        (&nested, "each", json!({"env": {"R": "v9"}}), "as in LIST.STEP"),
        (&local, "inst", json!({"hosts": "host:web1"}), "has no host"),
    ] {
        for route in ["re_run", "re_run/preview"] {
            let path = format!("/v1/executions/{id}/{route}");
            let reply = fleet.admin.call(Method::POST, &path, Some(&edit(task, &values))).await?;
            assert_eq!(reply.status, 400, "{values}: {}", reply.text);
            assert_has(reply.json["faultstring"].as_str().context("faultstring")?, expected);
        }
    }
    let values = json!({"R": "v9", "env_low": "b", "env": {"NEW": "n"}, "cwd": "/", "sudo": false, "timeout": 99});
    // The list of web3 hasn't begun, so no edit reaches it.
    for (id, task, expected) in
        [(flat, "inst", "v9 b n /\nv9 b n /\n"), (nested, "each[1].inst", "v9 b n /\nv2 a /tmp\n")]
    {
        fleet.write("seen", "")?;
        let again = fleet.admin.post(&format!("/v1/executions/{id}/re_run"), &edit(task, &values)).await?;
        let ended = fleet.admin.finished(again["id"].as_str().context("id")?, TEST_TIMEOUT).await;
        assert_eq!(ended["status"], "succeeded", "{ended:#}");
        assert_eq!(std::fs::read_to_string(fleet.path("seen"))?, expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_names_items_that_have_not_started() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    fleet.steps("flat", json!({"steps": [fleet.on_group("true")]}))?;
    let list = json!({"name": "each", "for_each": "group:web", "steps": [fleet.on_item("true")]});
    fleet.steps("nested", json!({"steps": [list]}))?;
    let over = |list: Value| json!([{"name": "t", "for_each": list, "env": {"I": "{{ item }}"}, "run": "false"}]);
    fleet.steps("texts", json!({"steps": over(json!(["eu", "us"]))}))?;
    let secret = json!({"token": {"type": "string", "secret": true, "default": "first-second"}});
    fleet.steps("secret", json!({"parameters": secret, "steps": over(json!("{{ token.split('-') }}"))}))?;
    fleet.st2("pack install ./ops")?;
    for (action, expected) in [
        ("ops.flat", "inst[2]: run on web3\n"),
        ("ops.nested", "each[2]: steps on web3\n"),
        ("ops.texts", "t[1]: run for us\n"),
        ("ops.secret", "t[1]: run\n"),
    ] {
        let id = fleet.run_without_web2(action).await?;
        assert_has(fleet.st2(&format!("execution re-run {id} --failed-only --dry-run"))?, expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rerun_warns_of_hosts_that_stay_undone() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let mut tolerant = fleet.on_group(&fleet.mark());
    fleet.steps("strict", json!({"steps": [tolerant]}))?;
    tolerant["max_failures"] = json!(1);
    let last = json!({"name": "last", "run": format!("test ! -e {}", fleet.path("down2"))});
    fleet.steps("flat", json!({"steps": [tolerant, last]}))?;
    fleet.steps("nested", json!({"steps": [{"name": "list", "steps": [tolerant]}, last]}))?;
    fleet.st2("pack install ./ops")?;
    for (action, task) in [("ops.flat", "inst"), ("ops.nested", "list.inst")] {
        let id = fleet.run_without_web2(action).await?;
        for options in ["--failed-only --dry-run", "--failed-only"] {
            let printed = fleet.st2(&format!("execution re-run {id} {options}"))?;
            assert_has(printed, &format!("WARNING: Task \"{task}\" stays undone for web2: "));
        }
        assert_eq!(fleet.reached(), "");
        let id = fleet.run_without_web2(action).await?;
        let options = format!("--tasks {task} --no-reset {task}");
        let printed = fleet.st2(&format!("execution re-run {id} {options} --dry-run"))?;
        assert!(!printed.contains("WARNING"), "{printed}");
        fleet.st2(&format!("execution re-run {id} {options}"))?;
        assert_eq!(fleet.reached(), "2");
    }

    let id = fleet.run_without_web2("ops.strict").await?;
    let moved = r#"The edit takes task "inst[1]" away from web2, where its work stays undone."#;
    for (host, expected) in [("host:web1", json!([moved])), ("host:web2", json!([]))] {
        let body = edit("inst", &json!({"hosts": host}));
        let preview = fleet.admin.post(&format!("/v1/executions/{id}/re_run/preview"), &body).await?;
        assert_eq!(preview["warnings"], expected);
    }
    Ok(())
}
