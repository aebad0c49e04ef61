//! Alerts agree with the state of the jobs, name the cause, and stay few.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use axum::http::StatusCode;
use axum::{Json, Router};
use e2e::smtp::SmtpServer;
use e2e::{NodeOptions, eventually};
use model::{Clock, SystemClock};
use rand::prelude::*;
use serde_json::{Value, json};

use super::incidents::set_files;
use super::{Bed, TIMEOUT};

/// Starts a node with a route, and a rule that runs each command of an event under its key.
async fn start(kind: &str, destination: Value) -> Result<Bed> {
    let bed = Bed::start(NodeOptions::default()).await?;
    let rule = json!({
        "name": "fix", "enabled": true, "trigger": {"type": "core.st2.webhook", "parameters": {"url": "fix"}},
        "for_each": "trigger.body.runs", "key": "{{ item.key }}",
        "action": {"ref": "core.local", "parameters": {"cmd": "{{ item.cmd }}", "env": {"KEY": "{{ item.key }}"}}},
    });
    let route = json!({"name": "all", kind: destination, "packs": ["core"], "events": ["failed", "recovered", "late", "approval"]});
    set_files(&bed, json!({"rules/fix.yaml": rule, "routes/all.yaml": route})).await?;
    Ok(bed)
}

async fn fire(bed: &Bed, runs: impl IntoIterator<Item = (impl ToString, &str)>) -> Result<()> {
    let runs = Value::from_iter(runs.into_iter().map(|(key, cmd)| json!({"key": key.to_string(), "cmd": cmd})));
    bed.api.post("/v1/webhooks/fix", &json!({"runs": runs})).await.map(drop)
}

/// Waits until this many runs of an action have ended, and returns them, the latest first.
async fn ended(bed: &Bed, action: &str, count: usize) -> Vec<Value> {
    eventually(action, TIMEOUT, || async {
        let runs = bed.api.get(&format!("/v1/executions?action={action}&limit=100")).await.ok()?.as_array()?.clone();
        (runs.iter().filter(|run| run["end_timestamp"].is_string()).count() == count).then_some(runs)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn open_alerts_are_exactly_the_failing_keys() -> Result<()> {
    let mut random = StdRng::seed_from_u64(test_support::seed());
    let pager = Arc::new(Mutex::new((BTreeMap::<String, String>::new(), 0)));
    let shared = pager.clone();
    let receive = move |Json(event): Json<Value>| async move {
        let (open, refusals) = &mut *shared.lock().unwrap();
        if *refusals > 0 {
            *refusals -= 1;
            return StatusCode::INTERNAL_SERVER_ERROR;
        }
        match event["payload"]["summary"].as_str() {
            Some(summary) => open.insert(event["dedup_key"].to_string(), summary.to_owned()),
            None => open.remove(&event["dedup_key"].to_string()),
        };
        StatusCode::ACCEPTED
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(axum::serve(listener, Router::new().fallback(receive)).into_future());
    let mut bed = start("webhook", json!({"url": url, "format": "pagerduty", "routing_key": "{{ 'key' }}"})).await?;
    let approval = bed.api.run("core.approve", json!({"title": "Go", "allow_requester": true})).await?;
    let (keys, late_round) = (["web1", "web2", "db1", "a \"b\" ü"], random.random_range(0..8));
    // With more rounds, a key could count as flapping, and would recover only an hour later.
    for round in 0..8 {
        if random.random_bool(0.3) {
            pager.lock().unwrap().1 = random.random_range(1..=4);
        }
        fire(&bed, keys.map(|key| (key, if random.random() { "true" } else { "false" }))).await?;
        if round == late_round {
            let tick = SystemClock.now().saturating_add(Duration::from_secs(3));
            let timer = json!({"type": "core.st2.DateTimer", "parameters": {"date": tick.to_datetime().format("%F %T").to_string(), "timezone": "UTC"}});
            let rule = json!({"name": "once", "enabled": true, "trigger": timer, "expect": {"success_within": "10s"}, "action": {"ref": "core.noop"}});
            set_files(&bed, json!({"rules/once.yaml": rule})).await?;
            bed.node.kill();
            eventually("the deadline", TIMEOUT, || async {
                (SystemClock.now().saturating_duration_since(tick).as_secs() > 11).then_some(())
            })
            .await;
        }
        if round == late_round || random.random_bool(0.2) {
            bed.kill_and_restart().await?;
        }
        ended(&bed, "core.local", (round + 1) * keys.len()).await;
    }
    bed.api.call(reqwest::Method::DELETE, &format!("/v1/executions/{approval}"), None).await?;
    let last = ended(&bed, "core.local", 8 * keys.len()).await.into_iter().take(keys.len());
    let failing = BTreeSet::from_iter(
        last.filter(|run| run["status"] != "succeeded")
            .map(|run| format!("Failed: ops.fix ({})", run["parameters"]["env"]["KEY"].as_str().unwrap())),
    );
    let mut deadline = test_support::Deadline::after(TIMEOUT);
    loop {
        bed.until_metric("squall_messages_waiting 0").await;
        let mut open = Vec::from_iter(pager.lock().unwrap().0.values().cloned());
        // A kill can abandon the approval before it asks.
        open.retain(|alert| alert != "Failed: core.approve");
        open.sort();
        if open.iter().eq(&failing) {
            return Ok(());
        }
        deadline.pause(format!("{open:?} to be {failing:?}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_of_many_jobs_is_at_most_ten_mails() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = start("mail", smtp.route("ops@example.test")).await?;
    let jobs = e2e::quick_or_full(110, 300);
    for (cmd, headline) in [("false", "Failed"), ("true", "Recovered")] {
        fire(&bed, (0..jobs).map(|key| (key, cmd))).await?;
        eventually(headline, TIMEOUT * 2, || async {
            let mails = smtp.mails().into_iter().filter(|mail| mail.subject.starts_with(headline));
            let text = String::from_iter(mails.map(|mail| mail.subject + &mail.text));
            (0..jobs).all(|key| text.contains(&format!("ops.fix ({key})"))).then_some(())
        })
        .await;
    }
    assert!(smtp.mails().len() <= 10, "{}", smtp.mails().len());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn full_mailbox_delays_only_its_owner() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = start("mail", smtp.route("full@example.test, ana@example.test")).await?;
    for (cmd, subject) in [("false", "Failed"), ("true", "Recovered")] {
        fire(&bed, [("a", cmd)]).await?;
        smtp.wait_for(subject).await;
    }
    for number in 0..20 {
        bed.notify("ops.all", &format!("Note {number}"), "").await?;
    }
    smtp.wait_for("Note 19").await;
    std::fs::write(smtp.ca_file().with_file_name("emptied"), "")?;
    bed.until_metric("squall_messages_waiting 0").await;
    let late = Vec::from_iter(
        smtp.mails().into_iter().filter(|mail| mail.to == ["full@example.test"]).map(|mail| mail.subject),
    );
    assert_eq!(late.len(), 22);
    assert_eq!(
        Vec::from_iter(late.iter().filter(|subject| subject.contains("ops.fix"))),
        ["Failed: ops.fix (a)", "Recovered: ops.fix (a)"]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn cause_outlasts_size_colors_and_json() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let bed = start("mail", smtp.route("ops@example.test")).await?;
    let long = r"yes 0123456789012345678 | head -c 20000000; printf '10%%\r\033[31merror: disk full\033[0m\n'; exit 3";
    fire(&bed, [("long", long), ("json", r#"echo '{"error":"quota exceeded"}'; exit 1"#)]).await?;
    let mail = smtp.wait_for("(long)").await;
    assert!(mail.text.starts_with("error: disk full\n"), "{mail:?}");
    assert!(mail.text.contains("Exit code: 3"), "{mail:?}");
    let id = mail.text.trim().rsplit('/').nth(1).unwrap();
    assert!(bed.api.text(&format!("/v1/executions/{id}/output")).await?.contains("disk full"));
    assert!(smtp.wait_for("(json)").await.text.contains("quota exceeded"));
    bed.api
        .run(
            "core.remote",
            json!({"cmd": "true", "password": "unused", "hosts": "127.0.0.1:1,127.0.0.2:1,127.0.0.3:1"}),
        )
        .await?;
    let mail = smtp.wait_for("core.remote").await;
    assert!(mail.text.contains("Failed hosts (3):\n127.0.0.1:1: "), "{mail:?}");
    bed.run("core.local", json!({"cmd": "head -c 20000000 /dev/zero"})).await.map(drop)
}
