//! Mail through a real server.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use anyhow::Result;
use e2e::NodeOptions;
use e2e::smtp::SmtpServer;
use serde_json::{Value, json};

use super::{Bed, HOSTILE};

const ANA: &str = "ana@example.test";

fn changed(smtp: &SmtpServer, key: &str, value: impl Into<Value>) -> Value {
    let mut route = smtp.route(ANA);
    route[key] = value.into();
    route
}

/// Returns a file that an action wrote.
async fn report(bed: &Bed) -> Result<Value> {
    let cmd = r#"printf 'a,b\n.\r\n\377' >"$SQUALL_OUTPUT_DIR/Übersicht.csv""#;
    Ok(bed.run("core.local", json!({"cmd": cmd})).await?["files"]["Übersicht.csv"].take())
}

#[tokio::test(flavor = "multi_thread")]
async fn mail_outlasts_an_outage_a_killed_node_and_a_wrong_password() -> Result<()> {
    let Some(mut smtp) = SmtpServer::start().await? else { return Ok(()) };
    let mut bed = Bed::start(NodeOptions::default()).await?;
    bed.set_routes("mail", json!({"mail": changed(&smtp, "password", "{{ 'outdated' }}")})).await?;
    smtp.stop().await;
    let file = report(&bed).await?;
    bed.run("core.notify", json!({"route": "ops.mail", "subject": HOSTILE, "text": HOSTILE, "files": [file]})).await?;
    bed.notify("ops.mail", "second", "text").await?;
    assert_eq!(bed.failure("Can't reach the mail server").await["status"], "waiting");
    bed.until_metric("squall_messages_waiting 2").await;
    assert_eq!(bed.api.get("/v1/outbox").await?[1]["subject"], "second");

    bed.kill_and_restart().await?;
    smtp.restart().await?;
    bed.failure("The login failed: 535").await;
    let doctor = Command::new(e2e::binary("squall")).args(["doctor", "--data-dir"]).arg(&bed.node.data_dir).output()?;
    assert!(String::from_utf8_lossy(&doctor.stdout).contains("WARN  messages: ops.mail has"), "{doctor:?}");

    bed.set_routes("mail", json!({"mail": smtp.route(ANA)})).await?;
    bed.until_metric("squall_messages_waiting 0").await;
    let mails = smtp.mails();
    let [first, second] = &mails[..] else { panic!("{mails:?}") };
    assert_eq!(second.subject, "second");
    assert!(first.to == [ANA] && !first.headers.contains_key("bcc") && first.subject.starts_with("Grüße"), "{first:?}");
    assert!(first.text.starts_with(&HOSTILE.replace('\r', "")), "{first:?}");
    assert_eq!(first.attachments["Übersicht.csv"], b"a,b\n.\r\n\xff");
    assert_eq!(bed.api.get("/v1/outbox").await?, json!([]));
    assert!(!bed.node.log().contains(e2e::smtp::PASSWORD));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn mistakes_are_explained_and_a_wrong_address_blocks_nobody() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = Bed::start(NodeOptions::default()).await?;
    let cases = [
        ("tls", changed(&smtp, "url", smtp.tls_url()), "delivered"),
        ("ca_file", changed(&smtp, "ca_cert", smtp.ca_file().to_str()), "delivered"),
        ("names", smtp.route("\"Doe, Jo\" <jo@example.test>\nroot, bo@example.test,"), "delivered"),
        ("plain", changed(&smtp, "url", smtp.plain_url()), "doesn't offer STARTTLS"),
        ("wrong_scheme", changed(&smtp, "url", smtp.url().replace("smtp:", "smtps:")), "Use smtp://"),
        ("untrusted", changed(&smtp, "ca_cert", "{{ '' }}"), "set `ca_cert`"),
        ("other_host", changed(&smtp, "url", smtp.url().replace("localhost", "127.0.0.1")), "not valid for name"),
        ("unknown", smtp.route("unknown@example.test"), "550 5.1.1 No such user"),
    ];
    bed.set_routes("mail", cases.iter().map(|(name, route, _)| (*name, route.clone())).collect()).await?;
    for (name, _, expected) in cases {
        let outcome = bed.test(&format!("ops.{name}")).await?;
        assert!(outcome.contains(expected), "{name}: {outcome}");
    }
    assert_eq!(Vec::from_iter(smtp.mails().iter().map(|mail| mail.to.len())), [1, 1, 3]);
    assert_eq!(bed.api.get("/v1/outbox").await?, json!([]), "samples aren't kept");

    bed.set_routes("mail", json!({"team": smtp.route("unknown@example.test, ana@example.test")})).await?;
    for subject in ["one", "two"] {
        bed.notify("ops.team", subject, "text").await?;
    }
    bed.until_metric("squall_messages_undelivered 2").await;
    let first = bed.failure("The other recipients got the mail").await;
    assert_eq!((&first["status"], &first["subject"]), (&json!("undelivered"), &json!("one")));
    assert!(bed.st2("outbox list")?.contains("ops.team"));
    bed.st2(&format!("outbox dismiss {}", first["id"].as_str().unwrap()))?;
    bed.set_routes("mail", json!({"team": smtp.route("bo@example.test, ana@example.test")})).await?;
    bed.st2("outbox retry ops.team")?;
    bed.until_metric("squall_messages_undelivered 0").await;
    bed.until_metric("squall_messages_waiting 0").await;
    let sent =
        Vec::from_iter(smtp.mails().iter().skip(3).map(|mail| format!("{} {}", mail.subject, mail.to.join(" "))));
    assert_eq!(sent, ["one ana@example.test", "two ana@example.test", "two bo@example.test"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_references_are_read_for_each_attempt_within_the_allowed_paths() -> Result<()> {
    let (Some(smtp), dir) = (SmtpServer::start().await?, tempfile::tempdir()?) else { return Ok(()) };
    let folder = dir.path().display().to_string();
    let env = [("CACHE_TTL", "0s"), ("FILES__DIRECTORY", folder.as_str()), ("ALLOW__OPS", r#"["file:own"]"#)];
    let env = env.map(|(key, value)| (format!("SQUALL_SECRETS__{key}"), value.to_owned())).into();
    let bed = Bed::start(NodeOptions { env }).await?;
    for (name, password) in [("own", "outdated"), ("foreign", e2e::smtp::PASSWORD)] {
        std::fs::write(dir.path().join(name), password)?;
        bed.set_routes("mail", json!({name: changed(&smtp, "password", format!("${{secret:file:{name}}}"))})).await?;
    }
    let refusal = bed.test("ops.foreign").await?;
    assert!(refusal.contains("[secrets.allow]"), "{refusal}");
    bed.notify("ops.own", "Rotated", "text").await?;
    bed.failure("The login failed").await;
    std::fs::write(dir.path().join("own"), e2e::smtp::PASSWORD)?;
    smtp.wait_for("Rotated").await;
    assert!(!(bed.api.text("/v1/routes").await? + &bed.node.log()).contains(e2e::smtp::PASSWORD));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sendmail_takes_lists_and_files() -> Result<()> {
    let (bed, dir) = (Bed::start(NodeOptions::default()).await?, tempfile::tempdir()?);
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755))?;
    for name in ["a.log", "b c.log"] {
        std::fs::write(dir.path().join(name), name)?;
    }
    let mut parameters = json!({
        "sendmail_binary": "cat", "to": "a@example.test,\r\n \"Doe, Jo\" <b@example.test>\n", "subject": "s", "body": "b",
        "files": [report(&bed).await?],
    });
    for count in [1, 3] {
        let result = bed.run("core.sendmail", parameters.clone()).await?;
        let mail = result["stdout"].as_str().unwrap();
        assert!(mail.contains("\nTo: a@example.test, \"Doe, Jo\" <b@example.test>\n"), "{mail}");
        assert!(mail.contains("filename=\"Übersicht.csv\"\n\nYSxiCi4NCv8=\n"), "{mail}");
        assert_eq!(mail.matches("filename=").count(), count, "{result}");
        parameters["attachments"] = format!("{0}/a.log, {0}/b c.log", dir.path().display()).into();
    }
    Ok(())
}

#[test]
fn alerts_of_a_crontab_reach_the_mailbox_through_postfix() -> Result<()> {
    let package = std::path::PathBuf::from(std::env::var("HOME")?).join(".cache/squall/postfix/postfix.deb");
    let isolated = || {
        let mut command = Command::new("unshare");
        command.args(["--mount", "--uts", "--net", "--pid", "--mount-proc", "--kill-child"]);
        command
    };
    if !package.exists() || !isolated().arg("true").output()?.status.success() {
        reference::skip(if package.exists() {
            reference::Missing::Root
        } else {
            reference::Missing::Program("postfix")
        });
        return Ok(());
    }
    let (script, dir) = (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/delivery/postfix.sh"), tempfile::tempdir()?);
    let output =
        isolated().arg(script).arg(package).arg(e2e::binary("squall").with_file_name("")).arg(dir.path()).output()?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
    Ok(())
}
