//! A node that nobody watches: restarts, restores, hanging jobs and a full disk.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::smtp::SmtpServer;
use e2e::{Node, NodeOptions, binary, eventually};
use model::{Clock, SystemClock};
use serde_json::{Value, json};

use super::incidents::set_files;
use super::{Bed, TIMEOUT};
use crate::resource_limits::SmallDisk;

fn options(settings: &[(&str, &str)]) -> NodeOptions {
    NodeOptions { env: settings.iter().map(|(key, value)| (format!("SQUALL_{key}"), value.to_string())).collect() }
}

pub(super) fn squall(bed: &Bed, line: &str) -> Result<String> {
    let output =
        Command::new(binary("squall")).args(line.split(' ')).arg("--data-dir").arg(&bed.node.data_dir).output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.success(), "squall {line}: {text}");
    Ok(text)
}

/// Adds a route that doesn't name the event `node`.
async fn mail_failures(bed: &Bed, smtp: &SmtpServer) -> Result<()> {
    set_files(
        bed,
        json!({"routes/mail.yaml": {"name": "mail", "mail": smtp.route("ops@example.test"), "events": ["failed"]}}),
    )
    .await
}

async fn until_running(bed: &Bed, count: usize) {
    eventually("the actions run", TIMEOUT, || async {
        (bed.api.get("/v1/executions?status=running&limit=100").await.ok()?.as_array()?.len() == count).then_some(())
    })
    .await;
}

/// Starts an action that ends when the returned directory is dropped.
async fn long_job(bed: &Bed) -> Result<(String, tempfile::TempDir)> {
    let gate = tempfile::tempdir()?;
    let cmd = format!("while test -e {}; do sleep 0.1; done; echo finished", gate.path().display());
    let id = bed.api.run("core.local", json!({"cmd": cmd, "timeout": 600})).await?;
    until_running(bed, 1).await;
    Ok((id, gate))
}

/// Waits until the node has started again, on another port.
async fn follow_restart(bed: &mut Bed) {
    bed.node.base = eventually("the node restarts", TIMEOUT, || async {
        squall(bed, "restart --status").ok().filter(|status| status.starts_with("No restart"))?;
        let addresses: Value =
            serde_json::from_slice(&std::fs::read(bed.node.data_dir.join("addresses.json")).ok()?).ok()?;
        Some(format!("http://{}", addresses["combined"].as_str()?))
    })
    .await;
    bed.api = bed.api.at(&bed.node.base);
}

#[tokio::test(flavor = "multi_thread")]
async fn restart_names_the_job_in_its_way_and_ends_none() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let limits = [("NODE__STOP_TIMEOUT", "1ms"), ("NODE__RESTART_WAIT", "200ms"), ("NODE__RESTART_HOLD", "200ms")];
    let mut bed = Bed::start(options(&limits)).await?;
    mail_failures(&bed, &smtp).await?;
    let (job, gate) = long_job(&bed).await?;
    let error = squall(&bed, "restart").unwrap_err().to_string();
    assert!(error.contains("still pending") && error.contains(&format!("{job}  core.local")), "{error}");
    assert!(smtp.wait_for("Restart blocked").await.text.contains(&job));
    bed.run("core.noop", json!({})).await?;
    drop(gate);
    follow_restart(&mut bed).await;
    assert_eq!(bed.api.finished(&job, TIMEOUT).await["result"]["stdout"], "finished");
    smtp.wait_for("Recovered: restart").await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn warnings_of_the_node_skip_routes_for_some_packs_or_actions() -> Result<()> {
    let Some(smtp) = SmtpServer::start().await? else { return Ok(()) };
    let limits = [("NODE__RESTART_WAIT", "200ms"), ("NODE__RESTART_HOLD", "200ms")];
    let bed = Bed::start(options(&limits)).await?;
    bed.api.post("/v1/packs", &json!({"ref": "shop"})).await?;
    let routes = [
        ("all", json!(["*"]), json!([])),
        ("pack", json!([]), json!([])),
        ("action", json!(["*"]), json!(["core.local"])),
    ];
    for (name, packs, actions) in &routes {
        let mail = smtp.route(&format!("{name}@example.test"));
        let route = json!({"name": name, "mail": mail, "events": ["failed"], "packs": packs, "actions": actions});
        set_files(&bed, json!({format!("routes/{name}.yaml"): route})).await?;
    }
    let (_, _gate) = long_job(&bed).await?;
    squall(&bed, "restart --no-wait")?;
    smtp.wait_for("Restart blocked").await;
    squall(&bed, "restart --cancel")?;
    // The messages of a route arrive in order.
    for (name, ..) in routes {
        bed.notify(&format!("ops.{name}"), &format!("Last for {name}"), "text").await?;
        smtp.wait_for(&format!("Last for {name}")).await;
    }
    assert_eq!(smtp.mails().iter().filter(|mail| mail.subject.contains("Restart blocked")).count(), 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn held_actions_run_after_the_restart() -> Result<()> {
    let mut bed = Bed::start(options(&[("NODE__RESTART_WAIT", "0ms")])).await?;
    let (job, gate) = long_job(&bed).await?;
    assert!(squall(&bed, "restart --no-wait")?.contains("starts no new actions"));
    squall(&bed, "restart --cancel")?;
    bed.run("core.noop", json!({})).await?;
    squall(&bed, "restart --no-wait")?;
    let held = bed.api.run("core.noop", json!({})).await?;
    drop(gate);
    follow_restart(&mut bed).await;
    let (job, held) = (bed.api.finished(&job, TIMEOUT).await, bed.api.finished(&held, TIMEOUT).await);
    assert!(held["status"] == "succeeded" && held["end_timestamp"].as_str() > job["end_timestamp"].as_str(), "{held}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn hanging_rule_leaves_slots_to_others() -> Result<()> {
    let bed = Bed::start(NodeOptions::default()).await?;
    let rule = json!({
        "name": "hang", "enabled": true, "trigger": {"type": "core.st2.webhook", "parameters": {"url": "hang"}},
        "action": {"ref": "core.local", "parameters": {"cmd": "exec sleep 600", "timeout": 600}},
    });
    set_files(&bed, json!({"rules/hang.yaml": rule})).await?;
    for _ in 0..70 {
        bed.api.post("/v1/webhooks/hang", &json!({})).await?;
    }
    until_running(&bed, 60).await;
    bed.run("core.local", json!({"cmd": "date"})).await?;
    until_running(&bed, 60).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_skips_past_ticks_and_holds_unfinished_work() -> Result<()> {
    let (mut bed, dir) = (Bed::start(options(&[("NODE__NAME", "n1")])).await?, tempfile::tempdir()?);
    let trigger = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 1}});
    set_files(&bed, json!({"rules/tick.yaml": {"name": "tick", "enabled": true, "trigger": trigger, "action": {"ref": "core.noop"}}})).await?;
    let archive = dir.path().join("backup.tar.gz").display().to_string();
    let all = "/v1/triggerinstances?trigger_type=core.st2.IntervalTimer";
    let archived = eventually("a tick", TIMEOUT, || async {
        Some(bed.api.get(all).await.ok()?[0]["occurrence_time"].as_str()?.to_owned())
    })
    .await;
    squall(&bed, &format!("backup {archive}"))?;
    let since = format!("/v1/triggerinstances?trigger_type=core.st2.IntervalTimer&timestamp_gt={}", SystemClock.now());
    eventually("the job runs after the backup", TIMEOUT, || async { bed.api.get(&since).await.ok()?.get(1).map(drop) })
        .await;
    bed.node.stop(TIMEOUT).await?;
    let restored_at = SystemClock.now().to_string();
    let report = squall(&bed, &format!("restore --hold {archive}"))?;
    assert!(report.contains("ops.tick: ") && report.contains("squall cluster uncordon n1"), "{report}");
    assert!(!report.contains(archived.trim_end_matches("000Z")), "{archived} has run: {report}");
    bed.kill_and_restart().await?;
    let waiting = bed.api.run("core.local", json!({"cmd": "date"})).await?;
    let ticks = eventually("timers resume", TIMEOUT, || async {
        bed.api.get(&since).await.ok().filter(|ticks| ticks.get(2).is_some())
    })
    .await;
    assert!(
        ticks.as_array().context("ticks")?.iter().all(|tick| tick["occurrence_time"].as_str() > Some(&restored_at)),
        "{ticks}"
    );
    assert_eq!(bed.api.get(&format!("/v1/executions/{waiting}")).await?["status"], "requested");
    squall(&bed, "cluster uncordon n1")?;
    assert_eq!(bed.api.finished(&waiting, TIMEOUT).await["status"], "succeeded");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_can_log_in_restart_and_purge_on_a_full_disk() -> Result<()> {
    let (Some(disk), Some(smtp)) = (SmallDisk::mount(400), SmtpServer::start().await?) else {
        reference::skip(reference::Missing::Root);
        return Ok(());
    };
    let data = disk.0.path().join("data");
    write(&data, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", ""))?;
    let node = Node::start_in(&data, NodeOptions::default()).await?;
    let mut bed = Bed { api: node.admin().await?, node };
    mail_failures(&bed, &smtp).await?;
    let noise = json!({"with": "<% range(40).toList() %>", "action": "core.local", "input": {"cmd": "head -c 400000 /dev/urandom | base64 -w0"}});
    let action = json!({"name": "noise", "runner_type": "orquesta", "entry_point": "workflows/noise.yaml"});
    set_files(&bed, json!({"actions/noise.yaml": action, "actions/workflows/noise.yaml": {"version": 1.0, "tasks": {"noise": noise}}})).await?;
    bed.run("ops.noise", json!({})).await?;
    let (job, gate) = long_job(&bed).await?;
    let free = nix::sys::statvfs::statvfs(&data).map(|disk| disk.blocks_free() * disk.fragment_size())?;
    let _ = std::fs::write(disk.0.path().join("filler"), vec![1; usize::try_from(free)?]);

    smtp.wait_for("Disk full").await;
    bed.until_metric("squall_node_warning{topic=\"disk\"} 1").await;
    assert!(bed.api.run("core.noop", json!({})).await.unwrap_err().to_string().contains("507"));
    drop(gate);
    assert_eq!(bed.api.finished(&job, TIMEOUT).await["result"]["stdout"], "finished");
    bed.kill_and_restart().await?;
    bed.node.admin().await?;
    squall(&bed, &format!("purge executions --before {}", SystemClock.now().saturating_add(Duration::from_secs(1))))?;
    for file in ["squall.db", "workflow.db"] {
        eventually(file, TIMEOUT, || async { (data.join(file).metadata().ok()?.len() < 8 << 20).then_some(()) }).await;
    }
    eventually("work is accepted again", TIMEOUT, || async { bed.run("core.noop", json!({})).await.ok() }).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn heartbeat_stops_without_a_runner_and_a_certificate_warns() -> Result<()> {
    let (beats, dir) = (Arc::new(AtomicUsize::new(0)), tempfile::tempdir()?);
    let (listener, counted) = (tokio::net::TcpListener::bind("127.0.0.1:0").await?, beats.clone());
    let url = format!("http://{}/ping", listener.local_addr()?);
    let count = move || async move { counted.fetch_add(1, Ordering::Relaxed).to_string() };
    tokio::spawn(axum::serve(listener, axum::Router::new().route("/ping", axum::routing::get(count))).into_future());
    let request = "req -x509 -newkey ed25519 -nodes -subj /CN=lb -days 10 -keyout lb.key -out lb.pem";
    ensure!(Command::new("openssl").args(request.split(' ')).current_dir(&dir).output()?.status.success());
    let watched = dir.path().display().to_string();
    let settings = [
        ("NODE__NAME", "n1"),
        ("NODE__HEARTBEAT_URL", &url),
        ("NODE__HEARTBEAT_INTERVAL", "1s"),
        ("NODE__WATCHED_CERTIFICATES", &watched),
    ];
    let bed = Bed::start(options(&settings)).await?;
    eventually("a heartbeat", TIMEOUT, || async { (beats.load(Ordering::Relaxed) > 0).then_some(()) }).await;
    squall(&bed, "cluster cordon n1")?;
    eventually("none is sent", TIMEOUT, || async {
        bed.node.log().contains("no heartbeat is sent: no node runs").then_some(())
    })
    .await;
    assert!(bed.api.health("ready").await?.text.contains("The certificate lb.pem expires in"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_notes_when_no_route_gets_the_warnings_of_nodes() -> Result<()> {
    let bed = Bed::start(NodeOptions::default()).await?;
    let has_note = || -> Result<bool> {
        let doctor = Command::new(binary("squall")).args(["doctor", "--data-dir"]).arg(&bed.node.data_dir).output()?;
        let report = String::from_utf8(doctor.stdout)?;
        ensure!(!report.contains("routes: not checked"), "{report}");
        Ok(report.contains("note  routes: no route gets the warnings of nodes"))
    };
    assert!(!has_note()?);
    for (settings, is_noted) in [
        ("events: [failed], actions: [ops.backup]", true),
        ("events: [failed], packs: ['*']", false),
        ("events: [failed, node], actions: [ops.backup]", false),
        ("events: [node], enabled: false", true),
    ] {
        let route = format!("{{name: oncall, chat: {{channel: ops}}, {settings}}}");
        write(&bed.node.data_dir, "packs/ops/routes/oncall.yaml", &route)?;
        bed.register().await?;
        assert_eq!(has_note()?, is_noted, "{settings}");
    }
    Ok(())
}
