//! Nodes join and leave: nodes with few roles, an empty disk, removal, a lost majority, and planned stops under load.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, eventually, seed};
use jepsen::checker::Record;
use jepsen::history::Sample;
use jepsen::test_cluster::{Balancer, PASSWORD, TestCluster, TestClusterOptions};
use jepsen::workload::{RunContext, RunningWorkloads, WorkloadKind};
use reqwest::Method;
use serde_json::{Value, json};

use crate::stream_reader::StreamReader;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

async fn member(lab: &TestCluster, api: &Api, name: &str) -> Option<Value> {
    let status = lab.status(api).await?;
    status["members"].as_array()?.iter().find(|member| member["name"] == name).cloned()
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_join_with_roles_return_empty_and_are_removed() -> Result<()> {
    let Some(mut lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let api = lab.admin(0).await;

    // Adds an API node that isn't a voter.
    let front = lab.add_node(&["api"]).await?;
    lab.wait_ready(front, TEST_TIMEOUT).await;
    let at_front = lab.admin(front).await;
    let id = at_front.run("core.local", json!({"cmd": "hostname"})).await?;
    let execution = at_front.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(execution["status"], "succeeded", "{execution}");
    let joined = eventually("the API node is a member without a vote", TEST_TIMEOUT, || member(&lab, &api, "n4")).await;
    assert_eq!(joined["voter"], false, "{joined}");
    let worker = lab.add_node(&["runner"]).await?;
    eventually("the runner has a session", TEST_TIMEOUT, || async {
        let status = lab.status(&api).await?;
        status["sessions"].as_array()?.iter().any(|session| session["node"] == "n5").then_some(())
    })
    .await;
    eventually("the first node knows how all others are", TEST_TIMEOUT, || async {
        let nodes = api.get("/v1/cluster/nodes").await.ok()?;
        nodes.as_array()?.iter().all(|node| node["state"]["version"].is_string()).then_some(())
    })
    .await;
    runs_somewhere_on(&lab, &api, "n5").await?;
    lab.stop(worker, TEST_TIMEOUT).await?;
    ephemeral_runner_leaves(&mut lab, &api, worker).await?;

    // A voter returns with an empty disk and catches up.
    lab.kill(1);
    let old = member(&lab, &api, "n2").await.context("n2 isn't a member")?;
    std::fs::remove_dir_all(lab.nodes[1].dir.join("data"))?;
    lab.launch(1)?;
    lab.wait_ready(1, Duration::from_secs(60)).await;
    let new = eventually("n2 votes again", TEST_TIMEOUT, || async {
        member(&lab, &api, "n2").await.filter(|new| new["voter"] == true && new["id"] != old["id"])
    })
    .await;
    println!("n2 was {}, is {}", old["id"], new["id"]);

    // A node is removed for good.
    lab.stop(front, TEST_TIMEOUT).await?;
    let reply = api.call(Method::DELETE, "/v1/cluster/members/n4", None).await?;
    assert!(reply.status < 300, "{} {}", reply.status, reply.text);
    eventually("n4 is no member any more", TEST_TIMEOUT, || async {
        let status = lab.status(&api).await?;
        let gone = status["members"].as_array()?.iter().all(|member| member["name"] != "n4");
        gone.then_some(())
    })
    .await;
    lost_majority_is_replaced(&mut lab, &api).await
}

/// Makes a stopped runner ephemeral. It leaves the group after a stop, and after a crash.
async fn ephemeral_runner_leaves(lab: &mut TestCluster, api: &Api, index: usize) -> Result<()> {
    let name = lab.nodes[index].name.clone();
    for (timeout, crashes) in [("1h", false), ("5s", true)] {
        lab.nodes[index].env =
            vec![("SQUALL_CLUSTER__EPHEMERAL", "true"), ("SQUALL_CLUSTER__EPHEMERAL_TIMEOUT", timeout)];
        lab.restart(index).await?;
        eventually("the runner is a member", TEST_TIMEOUT, || member(lab, api, &name)).await;
        match crashes {
            true => lab.kill(index),
            false => lab.stop(index, TEST_TIMEOUT).await?,
        }
        eventually("the runner has left", TEST_TIMEOUT, || async {
            let status = lab.status(api).await?;
            status["members"].as_array()?.iter().all(|member| member["name"] != name.as_str()).then_some(())
        })
        .await;
    }
    Ok(())
}

/// Checks that some of many executions run on this node. None ends before all have begun, because a node keeps the
/// first ones to itself and shares only those beyond its own capacity.
async fn runs_somewhere_on(lab: &TestCluster, api: &Api, node: &str) -> Result<()> {
    let mut seen = BTreeMap::<String, usize>::new();
    for round in 0..3 {
        let gate = lab.dir.join(format!("gate{round}"));
        let wait = format!("while [ ! -e {} ]; do sleep 0.5; done", gate.display());
        let mut ids = Vec::new();
        for _ in 0..40 {
            ids.push(api.run("core.local", json!({"cmd": wait})).await?);
        }
        for id in &ids {
            eventually("it has begun", Duration::from_secs(60), || async {
                let execution = api.get(&format!("/v1/executions/{id}")).await.ok()?;
                (!matches!(execution["status"].as_str()?, "requested" | "scheduled")).then_some(())
            })
            .await;
        }
        std::fs::write(&gate, "")?;
        for id in ids {
            let execution = api.finished(&id, Duration::from_secs(60)).await;
            let ran_on = execution["liveaction"]["runner_info"]["hostname"].as_str().unwrap_or_default();
            *seen.entry(ran_on.to_owned()).or_default() += 1;
        }
        if seen.contains_key(node) {
            println!("executions by node: {seen:?}");
            return Ok(());
        }
    }
    anyhow::bail!("nothing ran on {node}: {seen:?}")
}

/// Planned restarts one after the other behind a load balancer, as in an upgrade: no call fails, and no execution is
/// abandoned. With `SQUALL_TEST_FORMER_BIN_DIR` it is an upgrade: the nodes start with the `squall` of that directory.
#[tokio::test(flavor = "multi_thread")]
async fn a_rolling_restart_under_load_loses_nothing() -> Result<()> {
    let options = TestClusterOptions {
        config: vec![("node", "stop_delay = \"2s\"".to_owned())],
        bin_dir: std::env::var_os("SQUALL_TEST_FORMER_BIN_DIR").map(PathBuf::from),
        ..TestClusterOptions::default()
    };
    let Some(mut lab) = TestCluster::start(options.with_long_sessions()).await? else { return Ok(()) };
    lab.options.bin_dir = None;
    let Some(balancer) = Balancer::start(&lab).await? else { return Ok(()) };
    let api = Api::login(&balancer.base, "st2admin", PASSWORD).await?;
    let context = RunContext::new(api, Vec::new(), &lab.dir, seed());
    let work = RunningWorkloads::start(context, &[WorkloadKind::Executions, WorkloadKind::Timers]).await?;
    for index in 0..3 {
        stop_under_a_stream(&mut lab, index).await?;
        lab.restart(index).await?;
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    let results = work.stop().await;
    assert!(results.problems.is_empty(), "{:#?}", results.problems);
    for record in results.records {
        let violations = record.check();
        assert!(violations.is_empty(), "{violations:#?}");
        let failed: Vec<Sample> = record.samples().into_iter().filter(|call| call.error.is_some()).collect();
        assert!(failed.is_empty(), "{failed:#?}");
        if let Record::Executions(record) = record {
            let executions = &record.requested.executions;
            println!("{} executions", executions.len());
            assert!(executions.values().all(|execution| execution.status == "succeeded"), "{record:#?}");
        }
    }
    Ok(())
}

/// Stops a node whose stream shows the executions of all nodes. The stream resumes on the next node, which had no client.
async fn stop_under_a_stream(lab: &mut TestCluster, index: usize) -> Result<()> {
    let api = lab.admin(index).await;
    let nodes: Vec<Api> = lab.bases().iter().map(|base| api.at(base)).collect();
    let run_everywhere = || futures::future::try_join_all(nodes.iter().map(|api| api.run("core.noop", json!({}))));
    let mut stream = StreamReader::open(&api, None).await?;
    for id in run_everywhere().await? {
        stream.until_succeeded(&id).await?;
    }
    let (seen, missed) = (stream.close(), run_everywhere().await?);
    lab.stop(index, Duration::from_secs(60)).await?;
    let mut stream = StreamReader::open(&nodes[(index + 1) % nodes.len()], seen.as_deref()).await?;
    for id in missed {
        stream.until_succeeded(&id).await?;
    }
    // A node that has just started can't rule out a loss, and neither can one whose connection to the broker has stalled.
    let logs: String = lab.nodes.iter().map(|node| node.log()).collect();
    if index == 1 && !logs.contains("can't reach the message broker") {
        assert!(!stream.text.contains("st2.stream__lost"), "{}", stream.text);
        assert!(!logs.contains("ERROR lapin") || std::env::var_os("SQUALL_TEST_FORMER_BIN_DIR").is_some(), "{logs}");
    }
    Ok(())
}

/// Loses two of the three nodes that vote for ever, and follows the procedure in docs/operations/recovery.md.
async fn lost_majority_is_replaced(lab: &mut TestCluster, api: &Api) -> Result<()> {
    let key = json!({"name": "plan", "value": "b", "secret": true});
    let reply = api.call(Method::PUT, "/v1/keys/plan", Some(&key)).await?;
    assert!(reply.status < 300, "{} {}", reply.status, reply.text);
    for index in [1, 2] {
        lab.kill(index);
        std::fs::remove_dir_all(lab.nodes[index].dir.join("data"))?;
    }
    lab.stop(0, Duration::from_secs(60)).await?;
    std::fs::remove_dir_all(lab.nodes[0].dir.join("data/raft"))?;
    lab.nodes[0].env = vec![("SQUALL_CLUSTER__BOOTSTRAP_EXPECT", "1")];
    lab.restart(0).await?;
    // The certificate of the removed n4 stays revoked, unlike that of n5.
    let ask_first_node = |index: usize| {
        let mut status = lab.operator_command(index, &["cluster", "status"]);
        status.env("SQUALL_CLUSTER__ADVERTISE", format!("{}:7300", lab.network.address(0))).output()
    };
    let (removed, stopped) = (ask_first_node(3)?, ask_first_node(4)?);
    assert!(
        stopped.status.success() && String::from_utf8_lossy(&removed.stderr).contains("removed"),
        "{removed:?} {stopped:?}"
    );
    for index in [1, 2] {
        lab.restart(index).await?;
    }
    eventually("three nodes vote", TEST_TIMEOUT, || async {
        let status = lab.status(api).await?;
        let voters = status["members"].as_array()?.iter().filter(|member| member["voter"] == true).count();
        (voters == 3).then_some(())
    })
    .await;
    lab.nodes[0].env.clear();
    lab.stop(0, TEST_TIMEOUT).await?;
    lab.restart(0).await?;
    for index in 0..3 {
        let api = lab.admin(index).await;
        assert_eq!(api.get("/v1/keys/plan?decrypt=true").await?["value"], "b");
        let id = api.run("core.local", json!({"cmd": "hostname"})).await?;
        assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    }
    Ok(())
}
