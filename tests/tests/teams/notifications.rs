//! Routes, from their files to a real mail server. Each pack has the route `mail`, whose recipient has the pack's name.

use anyhow::{Context, Result};
use e2e::smtp::{Mail, PASSWORD, SmtpServer};
use e2e::{Api, eventually};
use serde_json::{Value, json};

use super::{DEADLINE, Teams, expect, pack_manifest, st2};

/// The events that the first test causes, each with the team that it belongs to.
const REPORTS: [(&str, &str); 3] = [("rule.failed", "db"), ("rule.late", "db"), ("approval.reminder", "zebra")];

fn pack(name: &str, smtp: &SmtpServer) -> Value {
    let mut manifest = pack_manifest(name, "1.0.0");
    manifest["edition"] = 2.into();
    let mut mail = smtp.route(&format!("{name}@example.test"));
    mail["password"] = "{{ config_context.password }}".into();
    let script =
        "echo a,b >$SQUALL_OUTPUT_DIR/r.csv; echo step one; echo 'error: \"orders\" is locked' >&2; exit {{ code }}";
    let job = format!("{name}.job");
    let send = json!({
        "route": format!("{name}.mail"), "subject": "Report", "text": "Made with <% ctx(token) %>",
        "files": ["<% task(make).result.files['r.csv'] %>"],
    });
    json!({
        "pack.yaml": manifest,
        "config.schema.yaml": {"password": {"type": "string", "secret": true}, "other": {"type": "string"}},
        "routes/mail.yaml": {"name": "mail", "mail": mail, "packs": ["*"], "events": ["failed", "recovered", "late", "approval", "redundancy"]},
        "actions/job.yaml": {"name": "job", "runner_type": "local-shell-cmd", "parameters": {
            "code": {"type": "integer", "default": 0}, "cmd": {"default": script, "immutable": true},
        }},
        "actions/off.yaml": {"name": "off", "runner_type": "noop", "enabled": false},
        "actions/report.yaml": {"name": "report", "runner_type": "orquesta", "entry_point": "workflows/report.yaml", "parameters": {
            "token": {"type": "string", "secret": true},
        }},
        "actions/workflows/report.yaml": {"version": 1.0, "input": ["token"], "tasks": {
            "make": {"action": job, "next": [{"do": "send"}]},
            "send": {"action": "core.notify", "input": send, "next": [{"do": "ask"}]},
            "ask": {"action": "core.approve", "input": {"title": "Publish", "details": "Uses <% ctx(token) %>", "users": ["zoe"], "remind": ["1s"]}},
        }},
        "rules/broken.yaml": {
            "name": "broken", "enabled": true, "action": {"ref": format!("{name}.off")},
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": format!("{name}/broken")}},
        },
    })
}

async fn install(api: &Api, name: &str, smtp: &SmtpServer) -> Result<String> {
    let output = st2(api, "pack install .", &pack(name, smtp)).await?;
    expect(api, 200, &format!("PUT /configs/{name}"), json!({"password": PASSWORD})).await?;
    Ok(output)
}

async fn run(api: &Api, action: &str, parameters: Value) -> Result<Value> {
    Ok(api.finished(&api.run(action, parameters).await?, DEADLINE).await)
}

async fn refusal(api: &Api, arguments: &str, files: &Value) -> Result<String> {
    Ok(st2(api, arguments, files)
        .await
        .err()
        .with_context(|| format!("st2 {arguments} succeeded: {files}"))?
        .to_string())
}

fn inbox(smtp: &SmtpServer, pack: &str) -> impl Iterator<Item = Mail> {
    smtp.mails().into_iter().filter(move |mail| mail.to == [format!("{pack}@example.test")])
}

async fn received(smtp: &SmtpServer, pack: &str, subject: &str) -> Mail {
    eventually(subject, DEADLINE, || async { inbox(smtp, pack).find(|mail| mail.subject == subject) }).await
}

#[tokio::test]
async fn redundancy_is_reported_only_by_routes_without_a_team() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let Teams { admin, ana, .. } = &Teams::start().await?;
    for (api, name) in [(ana, "db"), (admin, "ops")] {
        install(api, name, &smtp).await?;
    }
    let payload =
        json!({"state": "ok", "summary": "", "components": [], "since": "2026-01-01T00:00:00Z", "web_url": ""});
    admin.post("/v1/webhooks/st2", &json!({"trigger": "core.st2.cluster.redundancy", "payload": payload})).await?;
    received(&smtp, "ops", "Recovered: cluster redundancy").await;
    run(admin, "core.notify", json!({"route": "db.mail", "subject": "Later", "text": "text"})).await?;
    received(&smtp, "db", "Later").await;
    assert_eq!(inbox(&smtp, "db").count(), 1);
    Ok(())
}

#[tokio::test]
async fn routes_report_each_change_once_and_only_to_its_team() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let Teams { node, admin, ana, zoe } = &Teams::start().await?;
    for (api, name) in [(ana, "db"), (zoe, "zebra"), (admin, "ops")] {
        install(api, name, &smtp).await?;
    }
    for (api, pack) in [(ana, "db"), (zoe, "zebra")] {
        for (event, _) in REPORTS {
            let rule = json!({
                "pack": pack, "name": event.replace('.', "_"), "enabled": true,
                "trigger": {"type": format!("core.st2.{event}")}, "action": {"ref": "core.noop"},
            });
            api.post("/v1/rules", &rule).await?;
        }
    }
    // A fault in a setting that the route doesn't read must not silence it.
    expect(admin, 200, "PUT /configs/ops", json!({"password": PASSWORD, "other": "{{ st2kv.system.missing }}"}))
        .await?;

    let first = run(ana, "db.job", json!({"code": 1})).await?;
    let text = received(&smtp, "db", "Failed: db.job").await.text;
    assert!(text.contains("\"orders\" is locked") && text.contains(first["web_url"].as_str().unwrap()), "{text}");
    assert!(text.contains("Exit code") && text.contains("step one"), "{text}");
    for code in [1, 1, 0, 0] {
        run(ana, "db.job", json!({"code": code})).await?;
    }
    received(&smtp, "db", "Recovered: db.job").await;
    ana.post("/v1/webhooks/db/broken", &json!({})).await?;
    let text = received(&smtp, "db", "Failed: db.broken").await.text;
    assert!(text.contains("db.off") && text.contains("disabled"), "{text}");

    zoe.run("zebra.report", json!({"token": "t0ken-of-zebra"})).await?;
    let report = received(&smtp, "zebra", "Report").await;
    assert!(report.text.contains("Made with ********"), "{report:?}");
    assert_eq!(report.attachments["r.csv"], b"a,b\n");
    let text = received(&smtp, "zebra", "Reminder: Publish").await.text;
    assert!(
        ["Uses ********", "Approvers", "Expires", "st2 inquiry approve"].iter().all(|part| text.contains(part)),
        "{text}"
    );
    received(&smtp, "ops", "Reminder: Publish").await;

    for route in ["zebra.mail", "ops.mail"] {
        let refused = run(ana, "core.notify", json!({"route": route, "subject": "Intrusion"})).await?;
        assert!(refused["result"].to_string().contains("may not send"), "{refused}");
    }
    received(&smtp, "ops", "Failed: core.notify").await;
    run(ana, "core.notify", json!({"route": "db.mail", "subject": "Hello"})).await?;
    received(&smtp, "ops", "Recovered: core.notify").await;

    // A route keeps the order of its messages, so nothing is on its way after the last one.
    let of_db = "Failed: db.job, Recovered: db.job, Failed: db.broken";
    let of_zebra = "Approval needed: Publish, Reminder: Publish";
    for (api, name, wanted) in [
        (ana, "db", format!("{of_db}, Hello, End")),
        (zoe, "zebra", format!("Report, {of_zebra}, End")),
        (admin, "ops", format!("{of_db}, {of_zebra}, Failed: core.notify, Recovered: core.notify, End")),
    ] {
        run(api, "core.notify", json!({"route": format!("{name}.mail"), "subject": "End"})).await?;
        received(&smtp, name, "End").await;
        assert_eq!(Vec::from_iter(inbox(&smtp, name).map(|mail| mail.subject)).join(", "), wanted);
    }

    let mut files = pack("db", &smtp);
    files["routes/mail.yaml"]["remind_every"] = "1ms".into();
    files["routes/mail.yaml"]["actions"] = json!(["db.off", "core.w*"]);
    files["rules/slow.yaml"] = json!({
        "name": "slow", "enabled": true, "expect": {"success_within": "1s"}, "while_running": "skip",
        "trigger": {"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 2}},
        "action": {"ref": "core.wait", "parameters": {"duration": "1h"}},
    });
    st2(ana, "pack install .", &files).await?;
    run(ana, "db.job", json!({"code": 1})).await?;
    ana.post("/v1/webhooks/db/broken", &json!({})).await?;
    received(&smtp, "db", "Still failing: db.broken").await;
    received(&smtp, "db", "Late: db.slow").await;
    assert_eq!(inbox(&smtp, "db").filter(|mail| mail.subject == "Failed: db.job").count(), 1);
    check_reports(admin, [(ana, "db"), (zoe, "zebra")]).await?;
    run(zoe, "core.notify", json!({"route": "zebra.mail", "subject": "Last"})).await?;
    received(&smtp, "zebra", "Last").await;
    assert!(inbox(&smtp, "zebra").all(|mail| !mail.subject.contains("db.")));

    for list in ["routes", "executions", "triggerinstances", "outbox"] {
        assert!(!admin.text(&format!("/v1/{list}")).await?.contains(PASSWORD), "{list}");
    }
    assert!(!node.log().contains(PASSWORD));
    Ok(())
}

/// Checks that only the team of each of the [`REPORTS`] sees it, and that only that team's rule fires.
async fn check_reports(admin: &Api, members: [(&Api, &str); 2]) -> Result<()> {
    for (event, owner) in REPORTS {
        let firings = |team: &str| format!("/v1/ruleenforcements?rule_ref={team}.{}", event.replace('.', "_"));
        let fired =
            eventually(event, DEADLINE, || async { admin.get(&firings(owner)).await.ok()?.get(0).cloned() }).await;
        let instance = format!("/v1/triggerinstances/{}", fired["trigger_instance_id"].as_str().context("an id")?);
        for (api, team) in members {
            let listed = api.get(&format!("/v1/triggerinstances?trigger=core.st2.{event}")).await?;
            let has_fired = admin.get(&firings(team)).await? != json!([]);
            let seen = [listed != json!([]), api.get(&instance).await.is_ok(), has_fired];
            assert_eq!(seen, [team == owner; 3], "{event} for {team}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn route_files_are_checked_tested_and_removed() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let Teams { node, admin, ana, zoe } = &Teams::start().await?;
    let (none, mut files) = (&json!({}), pack("db", &smtp));
    let hook = json!({"url": format!("{}/hooks/t0ken", node.base)});
    let mail_with = |field: &str, value: &str| {
        let mut mail = smtp.route("db@example.test");
        mail[field] = value.into();
        json!({"name": "extra", "mail": mail})
    };
    for (route, reason) in [
        (mail_with("password", PASSWORD), "the secret itself"),
        (mail_with("ca_cert", &smtp.ca_file().to_string_lossy()), "node's files"),
        (json!({"name": "extra", "chat": {"channel": "db"}}), "chatops.post_message"),
        (json!({"name": "extra", "webhook": hook, "packs": ["zebra"]}), "receive the events"),
        (json!({"name": "extra"}), "exactly one of"),
    ] {
        files["routes/extra.yaml"] = route;
        let error = refusal(ana, "pack install .", &files).await?;
        assert!(error.contains(reason) && !error.contains(PASSWORD), "{error}");
    }

    expect(zoe, 200, "PUT /keys/zebra.smtp", json!({"name": "zebra.smtp", "value": PASSWORD, "secret": true})).await?;
    files["routes/extra.yaml"] = mail_with("password", "{{ st2kv.system['zebra.smtp'] | decrypt_kv }}");
    files["routes/extra.yaml"]["events"] = json!(["failed", "recovered"]);
    st2(ana, "pack install .", &files).await?;
    for (route, reason) in [("db.extra", "zebra.smtp"), ("db.mail", "st2 pack config db")] {
        let error = refusal(ana, &format!("route test {route}"), none).await?;
        assert!(error.contains(reason), "{error}");
    }
    let output = install(ana, "db", &smtp).await?;
    assert!(output.contains("Removing the route db.extra"), "{output}");
    let error = refusal(zoe, "route test db.mail", none).await?;
    assert!(error.contains("Testing this route requires"), "{error}");
    assert!(st2(ana, "route test db.mail", none).await?.contains("Delivered"));
    received(&smtp, "db", "Test of the route db.mail").await;
    let list = st2(ana, "route list", none).await?;
    assert!(list.contains("db@example.test") && !list.contains("db.extra"), "{list}");

    let mut old = json!({
        "squall.yaml": {"packs": [{"source": "./old"}]},
        "old/pack.yaml": pack_manifest("old", "1.0.0"),
        "old/routes/static.yaml": [{"to": "10.0.0.0/8"}],
        "old/routes/template.yaml": "{% for route in routes %}",
        "old/routes/similar.yaml": {"name": "similar", "webhook": {"path": "/a"}, "events": ["failed"]},
        "old/routes/real.yaml": {"name": "real", "webhook": hook, "packs": ["bd"], "actions": ["old.gone", "db.job"]},
        "old/rules/tell.yaml": {
            "name": "tell", "trigger": {"type": "core.st2.webhook", "parameters": {"url": "old"}},
            "action": {"ref": "core.notify", "parameters": {"route": "old.rael", "subject": "Hello"}},
        },
    });
    let applied = st2(admin, "apply -f squall.yaml --yes", &old).await?;
    for warning in ["isn't a valid route", "\"bd\" isn't installed", "old.gone", "add \"db\" to packs", "old.rael"] {
        assert!(applied.contains(warning), "{warning}: {applied}");
    }
    assert_eq!(admin.get("/v1/routes?pack=old").await?.as_array().map(Vec::len), Some(1));
    old["old/routes/real.yaml"]["events"] = json!(["faild"]);
    assert!(refusal(admin, "apply -f squall.yaml --yes", &old).await?.contains("faild"));
    let shown = st2(admin, "route get old.real -j", none).await?;
    assert!(shown.contains("/********") && !shown.contains("t0ken"), "{shown}");
    st2(admin, "pack remove old", none).await?;
    expect(admin, 404, "GET /routes/old.real", Value::Null).await.map(drop)
}

#[tokio::test]
async fn list_of_routes_tells_which_report_an_action() -> Result<()> {
    let Teams { node: _node, admin, ana, .. } = &Teams::start().await?;
    let pack = |name: &str, packs: Value| {
        json!({
            "pack.yaml": pack_manifest(name, "1.0.0"),
            "actions/job.yaml": {"name": "job", "runner_type": "noop"},
            "routes/hook.yaml": {"name": "hook", "webhook": {"url": "https://example.test/a"}, "events": ["failed"], "packs": packs},
            "rules/nightly.yaml": {
                "name": "nightly", "enabled": true, "action": {"ref": "core.noop"},
                "trigger": {"type": "core.st2.webhook", "parameters": {"url": format!("{name}/nightly")}},
            },
        })
    };
    st2(ana, "pack install .", &pack("db", json!(["*"]))).await?;
    st2(admin, "pack install .", &pack("ops", json!([]))).await?;
    let widened = json!({"packs": ["db"], "actions": ["ops.*", "core.noop", "db.job"]});
    for (route, action, expected) in [
        ("db", "db.job", json!({"reports_failures": true})),
        // Its patterns match, but a team's route sees only the work of that team.
        ("db", "ops.job", json!({"reports_failures": false})),
        ("ops", "ops.job", json!({"reports_failures": true})),
        ("ops", "db.job", json!({"reports_failures": false, "widened": widened})),
    ] {
        let routes = admin.get(&format!("/v1/routes?pack={route}&coverage_of={action}")).await?;
        assert_eq!(routes[0]["coverage"], expected, "{route} {action}");
    }
    assert!(admin.get("/v1/routes").await?[0].get("coverage").is_none());
    expect(ana, 403, "GET /routes?coverage_of=zebra.job", Value::Null).await.map(drop)
}
