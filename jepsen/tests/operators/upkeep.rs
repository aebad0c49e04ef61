//! Draining a node, a runner without Python, an alarm of the broker, and work that crashes nodes.

use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::{Api, eventually};
use futures::future::try_join_all;
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::{Value, json};

use crate::operators::support::{
    Gates, TEST_TIMEOUT, add_timer, assert_ends_as, timer_fires, until_reason, until_reported,
};

/// Runs an action through a node, and returns the name of the node that has run it.
async fn runner_of(api: &Api, action: &str, parameters: Value) -> Result<Value> {
    let execution = assert_ends_as(api, &api.run(action, parameters).await?, "succeeded").await;
    Ok(execution["liveaction"]["runner_info"]["hostname"].clone())
}

async fn shell_runner(api: &Api) -> Result<Value> {
    runner_of(api, "core.local", json!({"cmd": "true"})).await
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_take_only_the_work_that_they_may_and_can() -> Result<()> {
    let Some(mut lab) = TestCluster::start(TestClusterOptions::default().with_long_sessions()).await? else {
        return Ok(());
    };
    let (api, gates) = (lab.admin(0).await, Gates::new(&lab)?);
    let long = gates.run(&api, "long").await?;
    let early = lab.operate(1, &["cluster", "drain", "n1", "--timeout", "1s"]);
    assert!(early.is_err_and(|error| error.to_string().contains("isn't drained yet")));
    let drain = lab.operator_command(1, &["cluster", "drain", "n1"]).stdout(Stdio::piped()).spawn()?;
    until_reported(&api, "cordon").await;
    eventually("its duties have moved", TEST_TIMEOUT, || async {
        lab.status(&api).await?["duties"].as_array()?.iter().all(|duty| duty["holder"] != "n1").then_some(())
    })
    .await;
    assert_ne!(shell_runner(&api).await?, "n1");
    gates.open("long")?;
    let drained = drain.wait_with_output()?;
    assert!(drained.status.success() && drained.stdout.ends_with(b"n1 is drained\n"), "{drained:?}");
    assert_eq!(api.get(&format!("/v1/executions/{long}")).await?["status"], "succeeded");

    // It returns without Python, with a user and an SSH key of its own, and is still cordoned.
    lab.stop(0, TEST_TIMEOUT).await?;
    let says_down = |line: &str| line.trim_start().starts_with("n1 ") && line.ends_with(" down");
    eventually("the status says that it is down", TEST_TIMEOUT, || async {
        let status = lab.operate(1, &["cluster", "status"]).ok()?;
        (status.lines().any(says_down) && status.matches(" up\n").count() == 2).then_some(())
    })
    .await;
    let users = lab.nodes[0].dir.join("data/htpasswd");
    std::fs::write(&users, std::fs::read_to_string(&users)? + "ana:{SHA}unused\n")?;
    std::fs::write(lab.nodes[0].dir.join("ssh-key"), "another key")?;
    lab.options.config.push(("ssh", format!("key_file = {:?}", lab.nodes[0].dir.join("ssh-key"))));
    lab.nodes[0].env = vec![("SQUALL_RUNNERS__PYTHON", "/no/python")];
    lab.restart(0).await?;
    assert_ne!(shell_runner(&api).await?, "n1");
    let report = eventually("nothing fails", TEST_TIMEOUT, || async { lab.operate(0, &["doctor"]).ok() }).await;
    assert!(report.contains("n1 is cordoned") && report.contains("WARN  python: n1"), "{report}");
    for text in ["WARN  logins: users differ", "WARN  ssh key: it differs"] {
        assert!(report.contains(&format!("{text} between (n1) and (n2, n3)")), "{report}");
    }
    assert!(report.contains("note  commits: PostgreSQL has no standby"), "{report}");
    for name in ["n2", "n3"] {
        lab.operate(0, &["cluster", "drain", name])?;
    }
    let waiting = api.run("core.noop", json!({})).await?;
    until_reason(&api, &waiting, "no_runner").await;
    for name in ["n1", "n2", "n3"] {
        lab.operate(0, &["cluster", "uncordon", name])?;
    }
    assert_ends_as(&api, &waiting, "succeeded").await;
    eventually("it runs commands again", TEST_TIMEOUT, || async {
        shell_runner(&api).await.ok().filter(|node| node == "n1")
    })
    .await;
    for runner in try_join_all((0..10).map(|_| runner_of(&api, "core.uuid", json!({})))).await? {
        assert_ne!(runner, "n1");
    }
    changes_reach_other_nodes_during_an_alarm(&lab, &gates).await
}

async fn changes_reach_other_nodes_during_an_alarm(lab: &TestCluster, gates: &Gates) -> Result<()> {
    let first = lab.admin(0).await;
    add_timer(&first, "tick").await?;
    timer_fires(&first).await;
    let holder = eventually("a node has the timers", TEST_TIMEOUT, || lab.holder(&first, "timers")).await;
    let (there, here) = (lab.admin(holder).await, lab.admin((holder + 1) % 3).await);
    let running = gates.run(&there, "canceled").await?;
    lab.rabbit.brokers[0].ctl(&["set_vm_memory_high_watermark", "0.00001"])?;
    until_reported(&here, "alarm").await;
    for path in ["/v1/rules/default.tick".to_owned(), format!("/v1/executions/{running}")] {
        let reply = here.call(Method::DELETE, &path, None).await?;
        ensure!(reply.status < 300, "{}", reply.text);
    }
    assert_ends_as(&here, &running, "canceled").await;
    // Sooner than the holder reads its timers again anyway.
    eventually("the timer stops", Duration::from_secs(45), || async {
        let newest = here.get("/v1/triggerinstances?limit=1").await.ok()?;
        let at: model::Timestamp = serde_json::from_value(newest[0]["occurrence_time"].clone()).ok()?;
        (model::Clock::now(&model::SystemClock).saturating_duration_since(at) > Duration::from_secs(5)).then_some(())
    })
    .await;
    Ok(())
}

/// The test stands in for the crash and for systemd: it kills each node that begins the work, and starts it again.
#[tokio::test(flavor = "multi_thread")]
async fn work_that_crashes_nodes_is_given_up() -> Result<()> {
    let options =
        TestClusterOptions { config: vec![("limits", "work_time = \"1d\"".to_owned())], ..Default::default() };
    let Some(mut lab) = TestCluster::start(options).await? else { return Ok(()) };
    let api = lab.admin(0).await;
    let slow = json!({"item": {"type": "equals", "pattern": "{% for i in range(100000) %}{% endfor %}"}});
    let rule = json!({
        "name": "slow", "enabled": true, "action": {"ref": "core.noop"},
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "slow"}},
        "criteria": {"trigger.body.text": {"type": "search", "condition": "any", "pattern": slow}},
    });
    api.post("/v1/rules", &rule).await?;
    api.post("/v1/webhooks/slow", &json!({"text": "x".repeat(100_000)})).await?;
    // The node answers although the rule keeps it busy for hours.
    let instances = api.get("/v1/triggerinstances?include_attributes=id").await?;
    let id = instances[0]["id"].as_str().context("no event")?;
    let store = store_mongodb::MongoStore::open(store_mongodb::MongoOptions::new(lab.mongo.uri())).await?;
    let (mut crashed, mut seen, end) = (Some(0), Vec::new(), Instant::now() + TEST_TIMEOUT * 3);
    let instance = loop {
        if let Some(index) = crashed.take() {
            lab.kill(index);
            lab.launch(index)?;
        }
        for attempt in store::StoreExt::find_all::<model::RecoveryAttempt>(&store, &store::Query::all()).await? {
            if !seen.contains(&attempt.process) {
                seen.push(attempt.process);
                crashed = lab.nodes.iter().position(|node| node.name == attempt.node);
            }
        }
        let instance = api.get(&format!("/v1/triggerinstances/{id}")).await.unwrap_or_default();
        if instance["status"] == "processing_failed" {
            break instance;
        }
        ensure!(Instant::now() < end, "it isn't given up after {} attempts", seen.len());
        tokio::time::sleep(Duration::from_millis(100)).await;
    };
    assert!(instance["failure_reason"].as_str().is_some_and(|reason| reason.contains("a node stopped during each")));
    assert_eq!(seen.len(), 3);
    for index in 0..3 {
        lab.wait_ready(index, TEST_TIMEOUT).await;
    }
    shell_runner(&api).await.map(drop)
}
