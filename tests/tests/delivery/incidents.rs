//! The start and end of incidents, and the changes that they outlast.

use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::smtp::SmtpServer;
use e2e::{Node, NodeOptions, binary, eventually};
use serde_json::{Value, json};

use super::{Bed, TIMEOUT};

fn route(smtp: &SmtpServer, name: &str) -> Value {
    json!({"name": name, "mail": smtp.route("ops@example.test"), "events": ["failed", "recovered", "late", "approval"]})
}

/// Returns an action that exits with a code.
fn job(code: u8) -> Value {
    let parameters = json!({"cmd": {"default": format!("exit {code}")}});
    json!({"name": "job", "runner_type": "local-shell-cmd", "parameters": parameters})
}

pub(super) async fn set_files(bed: &Bed, files: Value) -> Result<()> {
    for (path, content) in files.as_object().context("files")? {
        write(&bed.node.data_dir, &format!("packs/ops/{path}"), &content.to_string())?;
    }
    bed.register().await
}

/// Returns the subjects of all messages that a route has queued so far.
async fn subjects(bed: &Bed, smtp: &SmtpServer, route: &str) -> Result<Vec<String>> {
    let marker = format!("Marker {}.", smtp.mails().len());
    bed.notify(route, &marker, "text").await?;
    smtp.wait_for(&marker).await;
    Ok(smtp.mails().into_iter().map(|mail| mail.subject).filter(|subject| !subject.starts_with("Marker")).collect())
}

/// Waits until the only scheduled job meets a condition.
async fn schedule(bed: &Bed, what: &str, condition: impl Fn(&Value) -> bool) -> Value {
    eventually(what, TIMEOUT, || async {
        bed.api.get("/v1/schedules").await.ok()?.get(0).filter(|job| condition(job)).cloned()
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_and_incidents_outlast_new_names_and_a_restore() -> Result<()> {
    let Some(mut smtp) = SmtpServer::start().await? else { return Ok(()) };
    let (mut bed, dir) = (Bed::start(NodeOptions::default()).await?, tempfile::tempdir()?);
    smtp.stop().await;
    set_files(&bed, json!({"routes/first.yaml": route(&smtp, "first"), "actions/job.yaml": job(1)})).await?;
    bed.api.run("ops.job", json!({})).await?;
    bed.failure("Can't reach the mail server").await;

    // The first change keeps the destination, and the second one the file.
    let mut renamed = route(&smtp, "second");
    std::fs::remove_file(bed.node.data_dir.join("packs/ops/routes/first.yaml"))?;
    set_files(&bed, json!({"routes/second.yaml": renamed})).await?;
    renamed["name"] = "third".into();
    renamed["mail"]["to"] = "new@example.test".into();
    set_files(&bed, json!({"routes/second.yaml": renamed})).await?;

    bed.node.kill();
    let (archive, restored) = (dir.path().join("backup"), dir.path().join("restored"));
    for (command, data_dir) in [("backup --with-key", &bed.node.data_dir), ("restore", &restored)] {
        let mut squall = Command::new(binary("squall"));
        let output = squall.args(command.split(' ')).arg(&archive).arg("--data-dir").arg(data_dir).output()?;
        ensure!(output.status.success(), "{output:?}");
    }
    let node = Node::start_in(&restored, NodeOptions::default()).await?;
    let bed = Bed { api: node.admin().await?, node };
    let routes = bed.api.get("/v1/routes").await?;
    assert_eq!(json!([routes[0]["ref"], routes[0]["waiting"], routes[1]]), json!(["ops.third", 1, null]));
    assert_eq!(bed.api.get("/v1/outbox").await?[0]["route"], "ops.third");

    smtp.restart().await?;
    bed.run("ops.job", json!({"cmd": "true"})).await?;
    assert_eq!(smtp.wait_for("Recovered").await.to, ["new@example.test"]);
    assert_eq!(subjects(&bed, &smtp, "ops.third").await?, ["Failed: ops.job", "Recovered: ops.job"]);

    // An unrelated route doesn't get the messages of a removed one, which wait for its return.
    smtp.stop().await;
    bed.notify("ops.third", "Private", "text").await?;
    std::fs::remove_file(restored.join("packs/ops/routes/second.yaml"))?;
    set_files(&bed, json!({"routes/other.yaml": route(&smtp, "other")})).await?;
    assert_eq!(bed.failure("removed or disabled").await["status"], "undelivered");
    smtp.restart().await?;
    set_files(&bed, json!({"routes/second.yaml": renamed})).await?;
    bed.st2("outbox retry ops.third")?;
    assert_eq!(smtp.wait_for("Private").await.to, ["new@example.test"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn job_that_is_always_slow_has_one_incident() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let mut rule = json!({
        "name": "slow", "enabled": true, "expect": {"success_within": "1s"},
        "trigger": {"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 2}},
        "action": {"ref": "core.wait", "parameters": {"duration": "2s"}},
    });
    let mut mail = route(&smtp, "mail");
    mail["remind_every"] = "5s".into();
    set_files(&bed, json!({"routes/mail.yaml": mail, "rules/slow.yaml": rule})).await?;
    smtp.wait_for("Late").await;
    let before = schedule(&bed, "a success", |job| job["last_success"].is_string()).await;
    schedule(&bed, "another success", |job| job["last_success"] != before["last_success"]).await;
    smtp.wait_for("Still late").await;
    smtp.wait_for("Succeeded late").await;
    let mut sent = subjects(&bed, &smtp, "ops.mail").await?;
    sent.retain(|subject| subject != "Still late: ops.slow" && subject != "Succeeded late: ops.slow");
    assert_eq!(sent, ["Late: ops.slow"]);

    rule["expect"]["success_within"] = "1h".into();
    set_files(&bed, json!({"rules/slow.yaml": rule})).await?;
    smtp.wait_for("Recovered: ops.slow").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_unchanged_rerun_recovers_a_job() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let rule = json!({
        "name": "nightly", "enabled": true, "action": {"ref": "ops.job"},
        "trigger": {"type": "core.st2.CronTimer", "parameters": {"year": 2098, "hour": 3}},
    });
    let rerun = async |id: &Value, parameters: Value, status: &str| -> Result<Value> {
        let path = format!("/v1/executions/{}/re_run", id.as_str().context("an id")?);
        let id = bed.api.post(&path, &json!({"parameters": parameters})).await?["id"].take();
        assert_eq!(bed.api.finished(id.as_str().context("an id")?, TIMEOUT).await["status"], status);
        Ok(id)
    };
    // The list of schedules doesn't depend on a route.
    for (has_route, state, count) in [(false, "ok", 2), (true, "unstable", 4)] {
        let mut mail = route(&smtp, "mail");
        mail["enabled"] = has_route.into();
        set_files(&bed, json!({"routes/mail.yaml": mail, "rules/nightly.yaml": rule, "actions/job.yaml": job(1)}))
            .await?;
        bed.st2("schedule run ops.nightly")?;
        let failed = schedule(&bed, "the failure", |job| job["state"] == "failing").await["execution"].take();
        if has_route {
            smtp.wait_for("Failed").await;
        }
        rerun(&failed, json!({"cmd": "true"}), "succeeded").await?;
        let again = rerun(&failed, json!({}), "failed").await?;
        set_files(&bed, json!({"actions/job.yaml": job(0)})).await?;
        let fixed = rerun(&again, json!({}), "succeeded").await?;
        let listed = schedule(&bed, state, |job| job["state"] == state).await;
        assert_eq!(listed["runs"].as_array().map(Vec::len), Some(count), "{listed}");
        assert!(listed["runs"].to_string().contains(&fixed.to_string()), "{listed}");
    }
    smtp.wait_for("Recovered").await;
    assert_eq!(subjects(&bed, &smtp, "ops.mail").await?, ["Failed: ops.nightly", "Recovered: ops.nightly"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_has_its_details_and_its_rejection_is_no_incident() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let ask = json!({"action": "core.approve", "input": {"title": "Deploy", "details": "replicas: 2 -> 5"}});
    let files = json!({
        "routes/mail.yaml": route(&smtp, "mail"),
        "actions/job.yaml": job(0),
        "actions/flow.yaml": {"name": "flow", "runner_type": "orquesta", "entry_point": "workflows/flow.yaml"},
        "actions/workflows/flow.yaml": {"version": 1.0, "tasks": {"ask": ask}},
        "policies/ask.yaml": {"name": "ask", "resource_ref": "ops.job", "policy_type": "action.approval", "parameters": {"allow_requester": true}},
    });
    set_files(&bed, files).await?;
    let decide = async |decision: &str| -> Result<Value> {
        let find = || async { Some(bed.api.get("/v1/inquiries").await.ok()?[0]["id"].as_str()?.to_owned()) };
        let id = eventually("an approval", TIMEOUT, find).await;
        bed.api.post(&format!("/v1/inquiries/{id}/{decision}"), &json!({"comment": "As discussed"})).await
    };
    bed.api.run("ops.flow", json!({})).await?;
    let request = smtp.wait_for("Approval needed: Deploy").await;
    assert!(request.text.contains("replicas: 2 -> 5"), "{request:?}");
    decide("reject").await?;
    let rejection = smtp.wait_for("Rejected: ops.flow").await;
    assert!(rejection.text.contains("Rejected by st2admin: As discussed"), "{rejection:?}");

    for (decision, subject) in [("reject", "Rejected: ops.job"), ("approve", "Failed: ops.job")] {
        bed.api.run("ops.job", json!({"cmd": "echo 'Rejected by st2admin' >&2; exit 1"})).await?;
        decide(decision).await?;
        smtp.wait_for(subject).await;
    }
    let mut sent = subjects(&bed, &smtp, "ops.mail").await?;
    sent.retain(|subject| !subject.starts_with("Approval needed"));
    assert_eq!(sent, ["Rejected: ops.flow", "Rejected: ops.job", "Failed: ops.job"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn message_about_an_inquiry_says_how_to_respond() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let files = json!({
        "routes/mail.yaml": route(&smtp, "mail"),
        "actions/flow.yaml": {"name": "flow", "runner_type": "orquesta", "entry_point": "workflows/flow.yaml"},
        "actions/workflows/flow.yaml": {"version": 1.0, "tasks": {"ask": {"action": "core.ask"}}},
    });
    set_files(&bed, files).await?;
    bed.api.run("ops.flow", json!({})).await?;
    let find = || async { Some(bed.api.get("/v1/inquiries").await.ok()?[0]["id"].as_str()?.to_owned()) };
    let id = eventually("an inquiry", TIMEOUT, find).await;
    let mail = smtp.wait_for("Response needed: ops.flow").await;
    assert!(mail.text.contains(&format!("/inquiries/{id}")), "{mail:?}");
    assert!(mail.text.contains(&format!("st2 inquiry respond {id}")), "{mail:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_in_a_nested_workflow_has_the_exit_code_and_output() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let patch = json!({"action": "core.local", "input": {"cmd": "echo unpacked; echo 'error: no space' >&2; exit 28"}});
    let hosts = json!({"action": "ops.host", "with": {"items": "<% list(web1, web2) %>", "batch": 1}});
    let files = json!({
        "routes/mail.yaml": route(&smtp, "mail"),
        "actions/fleet.yaml": {"name": "fleet", "runner_type": "orquesta", "entry_point": "workflows/fleet.yaml"},
        "actions/workflows/fleet.yaml": {"version": 1.0, "tasks": {"hosts": hosts}},
        "actions/host.yaml": {"name": "host", "runner_type": "orquesta", "entry_point": "workflows/host.yaml"},
        "actions/workflows/host.yaml": {"version": 1.0, "tasks": {"patch": patch}},
    });
    set_files(&bed, files).await?;
    bed.api.run("ops.fleet", json!({})).await?;
    let mail = smtp.wait_for("Failed: ops.fleet").await;
    assert!(mail.text.contains("Exit code: 28") && mail.text.contains("unpacked"), "{mail:?}");
    assert!(mail.text.contains("Task: hosts.patch"), "{mail:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_cleanup_is_reported_although_no_reminder_is_due() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let undo = json!({"action": "core.local", "input": {"cmd": "exit <% ctx(code) %>"}});
    let tasks = json!({"change": {"action": "ops.job"}, "undo": undo});
    let definition = json!({"version": 1.0, "input": ["code"], "tasks": tasks, "on_failure": ["undo"]});
    let parameters = json!({"code": {"type": "integer"}});
    let roll = json!({"name": "roll", "runner_type": "orquesta", "entry_point": "workflows/roll.yaml", "parameters": parameters});
    let files = json!({
        "routes/mail.yaml": route(&smtp, "mail"),
        "actions/job.yaml": job(1),
        "actions/roll.yaml": roll,
        "actions/workflows/roll.yaml": definition,
    });
    set_files(&bed, files).await?;
    bed.api.run("ops.roll", json!({"code": 0})).await?;
    smtp.wait_for("Failed: ops.roll").await;
    for code in [0, 7] {
        bed.api.finished(&bed.api.run("ops.roll", json!({"code": code})).await?, TIMEOUT).await;
    }
    let mail = smtp.wait_for("Still failing").await;
    assert!(mail.text.contains("on_failure: Exit code 7"), "{}", mail.text);
    assert_eq!(subjects(&bed, &smtp, "ops.mail").await?, ["Failed: ops.roll", "Still failing: ops.roll"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_states_the_items_that_have_not_succeeded() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    write(&bed.node.data_dir, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", "edition: 2\n"))?;
    let action = |name: &str| {
        let parameters =
            json!({"bad": {"type": "string", "default": ""}, "tolerated": {"type": "integer", "default": 0}});
        let check = json!({
            "name": "check", "for_each": ["east", "west"], "batch": "100%", "max_failures": "{{ tolerated }}",
            "env": {"ZONE": "{{ item }}", "BAD": "{{ bad }}"},
            "run": r#"test "$ZONE" != "$BAD" || { echo 'no capacity' >&2; exit 1; }"#,
        });
        json!({"name": name, "parameters": parameters, "steps": [check]})
    };
    let files = json!({
        "routes/all.yaml": route(&smtp, "all"), "actions/partly.yaml": action("partly"), "actions/whole.yaml": action("whole"),
    });
    set_files(&bed, files).await?;
    let recover = async |action: &str, parameters: Value| -> Result<String> {
        bed.api.run(action, json!({"bad": "west"})).await?;
        smtp.wait_for(&format!("Failed: {action}")).await;
        bed.run(action, parameters).await?;
        Ok(smtp.wait_for(&format!("Recovered: {action}")).await.text)
    };

    let text = recover("ops.partly", json!({"bad": "west", "tolerated": 1})).await?;
    for expected in [
        "ops.partly has succeeded. Not all of its items have succeeded.\n",
        "\nOf 2 items: 1 failed, 1 succeeded.\n",
        "\nwest: no capacity",
    ] {
        assert!(text.contains(expected), "{text}");
    }
    let text = recover("ops.whole", json!({})).await?;
    assert!(text.contains("ops.whole has succeeded.\n") && !text.contains("items"), "{text}");
    Ok(())
}
