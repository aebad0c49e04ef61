//! Mail, `st2` and MCP say where each host stands after a failed rollout.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use anyhow::{Context, Result};
use e2e::smtp::SmtpServer;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

use super::Fleet;
use crate::rights::assert_has;

fn names(numbers: impl IntoIterator<Item = u8>) -> Vec<String> {
    numbers.into_iter().map(|number| format!("app{number:02}")).collect()
}

/// Installs a rollout that leaves its first host alone when it rolls back. Of 20 hosts, `app04` fails its check and `app05` is
/// down. A file holds each host's release.
fn install(fleet: &Fleet, smtp: &SmtpServer) -> Result<()> {
    let sshd = &fleet.servers[0];
    for name in names(1..=20) {
        let port = if name == "app05" { 1 } else { sshd.port };
        let user = &sshd.user;
        fleet
            .st2(&format!("host set {name} --address 127.0.0.1 --port {port} --user {user} --groups app --key web"))?;
    }
    let step = |name: &str, script: &str| {
        let env = json!({"NAME": "{{ item | host_name }}", "DIR": fleet.path("")});
        json!({"name": name, "host": "{{ item }}", "env": env, "run": script})
    };
    let install = step("install", r#"echo v2 >"$DIR/$NAME"; echo installed"#);
    let check = step("check", r#"test "$NAME" != app04 || { echo 'health check returned 500' >&2; exit 22; }"#);
    let mut roll_back = step("roll_back", r#"echo v1 >"$DIR/$NAME""#);
    roll_back["for_each"] = "{{ steps.patch.succeeded[1:] + steps.patch.failed }}".into();
    roll_back["batch"] = "100%".into();
    let patch = json!({"name": "patch", "for_each": "group:app", "batch": [1, "25%"], "steps": [install, check]});
    fleet.steps("roll_out", json!({"steps": [patch], "on_failure": [roll_back]}))?;
    fleet.write(
        "ops/routes/oncall.yaml",
        json!({"name": "oncall", "events": ["failed"], "mail": smtp.route("ops@example.test")}),
    )?;
    fleet.st2("pack install ./ops").map(drop)
}

/// Returns the answer of one of the tools of `st2 mcp`.
pub(super) fn call_tool(fleet: &Fleet, tool: &str, id: &str) -> Result<Value> {
    let mut command = fleet.admin.st2(fleet.dir.path());
    let mut server = command.arg("mcp").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let mut input = server.stdin.take().context("stdin")?;
    let mut lines = BufReader::new(server.stdout.take().context("stdout")?).lines();
    let hello =
        json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}});
    writeln!(input, "{}", json!({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": hello}))?;
    lines.next().context("a greeting")??;
    writeln!(input, "{}", json!({"jsonrpc": "2.0", "method": "notifications/initialized"}))?;
    let params = json!({"name": tool, "arguments": {"id": id}});
    writeln!(input, "{}", json!({"jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": params}))?;
    let line = lines.next().context("an answer")??;
    drop(input);
    server.wait()?;
    let answer: Value = serde_json::from_str(&line)?;
    Ok(serde_json::from_str(answer["result"]["content"][0]["text"].as_str().context(line)?)?)
}

#[tokio::test(flavor = "multi_thread")]
async fn mail_st2_and_mcp_say_which_hosts_have_the_new_release() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    install(&fleet, &smtp)?;
    let id = fleet.admin.run("ops.roll_out", json!({})).await?;
    assert_eq!(fleet.admin.finished(&id, TEST_TIMEOUT).await["status"], "failed");
    let with_release = |release: &str| {
        let has_it = |name: &String| std::fs::read_to_string(fleet.path(name)).is_ok_and(|text| text.trim() == release);
        Vec::from_iter(names(1..=20).into_iter().filter(has_it))
    };
    assert_eq!(with_release("v2"), names([1]));
    assert_eq!(with_release("v1"), names([2, 3, 4, 6]));

    let mail = smtp.wait_for("Failed: ops.roll_out").await;
    println!("Subject: {}\n\n{}", mail.subject, mail.text);
    for expected in [
        "\nFailed hosts (2):\napp04: health check returned 500 [at step patch.check; rolled back by roll_back]\napp05: ",
        " [at step patch.install; never reached, and so unchanged]\n",
        "\nHad no failure, but were rolled back (3): app02, app03, app06 [by roll_back]\n",
        "\nCompleted all steps, and were not rolled back (1): app01\n",
        &format!("\nNot started, and so untouched (14): {}\n", names(7..=20).join(", ")),
    ] {
        assert_has(&mail.text, expected);
    }
    assert_has(mail.text.lines().find(|line| line.ends_with("unchanged]")).context("app05")?, "refused");
    let tally = "Of 20 hosts: 2 failed (of these, 1 rolled back, 1 never reached), 3 rolled back, 1 succeeded, 14 not \
                 started. The rollback ran these steps of on_failure: roll_back.";
    assert_eq!(mail.text.lines().next(), Some(tally));

    let printed = fleet.st2(&format!("execution get {id}"))?;
    assert_has(
        &printed,
        "\napp04  failed, rolled back    ok       FAILED  ok\n    patch.check: health check returned 500\n",
    );
    assert_has(&printed, "\napp05  failed, never reached  FAILED   -       FAILED\n");
    assert_has(&printed, "\napp01  succeeded              ok       ok\n\nTo see 14 more: ");
    assert_has(fleet.st2(&format!("execution get {id} --all-items"))?, "\napp20  not started            -        -\n");
    for option in ["--json", "--yaml", "--attr status", "--key output", "--raw"] {
        assert!(!fleet.st2(&format!("execution get {id} {option}"))?.contains("Of 20 hosts"), "{option}");
    }
    // Scripts get StackStorm's layout of a remote command.
    assert!(!fleet.st2("run core.remote hosts=group:web cmd=true")?.contains("Of 3 hosts"));

    let explained = call_tool(&fleet, "explain_execution", &id)?;
    assert_has(&explained["failure"]["hosts_note"], "may be incomplete");
    let groups = &explained["items"]["groups"];
    let app04 = json!({
        "name": "app04", "step": "patch.check", "cause": "health check returned 500", "rollback": "succeeded",
        "rollback_steps": ["roll_back"],
    });
    assert_eq!(groups[0]["items"][0], app04);
    assert_eq!(groups[2], json!({"state": "succeeded", "count": 1, "items": [{"name": "app01"}]}));
    assert_eq!(groups[3]["count"], 14);
    let output = call_tool(&fleet, "read_output", &id)?["output"].take();
    assert_has(output.as_str().context("output")?, "install: [app06] installed\n");
    assert_has(output.as_str().context("output")?, "check: [app04] health check returned 500\n");
    Ok(())
}
