//! A rolling upgrade under load, from the release in `SQUALL_TEST_FORMER_BIN_DIR`. Work that waits is begun at a node of
//! one release, and continued at a node of the other.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use e2e::{Api, eventually, seed};
use jepsen::checker::Record;
use jepsen::test_cluster::{Balancer, PASSWORD, TestCluster, TestClusterOptions};
use jepsen::workload::{Pace, Results, RunContext, RunningWorkloads, WorkloadKind};
use reqwest::Method;
use serde_json::{Value, json};

use super::support::{Gates, TEST_TIMEOUT, add_workflow, assert_ends_as, until_reason};

/// The first data format whose nodes know steps and the approval policy.
const STEPS_FORMAT: u64 = 10;

const WORKLOADS: [WorkloadKind; 9] = [
    WorkloadKind::Executions,
    WorkloadKind::Rules,
    WorkloadKind::Storms,
    WorkloadKind::Timers,
    WorkloadKind::Policies,
    WorkloadKind::Workflows,
    WorkloadKind::Registers,
    WorkloadKind::Sensors,
    WorkloadKind::Packs,
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a build of the last release: make test-released"]
async fn waiting_work_survives_a_rolling_upgrade() -> Result<()> {
    let shared = servers::private_dir("shared")?;
    let mut lab = start_former_release(&shared).await?;
    let balancer = Balancer::start(&lab).await?.context("the load balancer is missing")?;
    let zoned = lab.prepare_node(&["runner"])?;
    lab.nodes[zoned].env = vec![("SQUALL_RUNNERS__POOLS", "[dmz]")];
    lab.restart(zoned).await?;
    let api = Api::login(&balancer.base, "st2admin", PASSWORD).await?;
    // The nodes that are upgraded first and last.
    let (first, last) = (api.at(&lab.nodes[0].base), api.at(&lab.nodes[2].base));
    let gates = Gates::new(&lab)?;
    let mut forward = ApprovalQueue::create(&first, &lab.dir, "forward").await?;
    let mut backward = ApprovalQueue::create(&first, &lab.dir, "backward").await?;
    let untouched = ApprovalQueue::create(&first, &lab.dir, "untouched").await?;
    let paused_throughout = PausedWorkflow::start(&first, &gates, "throughout").await?;
    let former_format = data_format(&first).await.context("the cluster has no status")?;
    let nodes = lab.bases()[..zoned].iter().map(|base| api.at(base)).collect();
    let context = RunContext { pace: Pace::Adaptive, ..RunContext::new(api, nodes, &shared, seed()) };
    let work = RunningWorkloads::start(context, &WORKLOADS).await?;

    let former = lab.options.bin_dir.take();
    for node in 0..zoned {
        println!("upgrading {}", lab.nodes[node].name);
        lab.stop(node, TEST_TIMEOUT).await?;
        lab.restart(node).await?;
        for (queue, begins, continues) in [(&mut forward, &last, &first), (&mut backward, &first, &last)] {
            queue.send(begins).await?;
            queue.approve(continues).await?;
            let paused = PausedWorkflow::start(begins, &gates, &format!("{}_{node}", queue.name)).await?;
            paused.resume(continues, &gates).await?;
        }
    }
    assert_eq!(data_format(&first).await, Some(former_format), "the pool's node still runs the former release");
    let files = json!({"files": {"actions/a.yaml": "{name: a, steps: [{name: b, run: date}]}"}});
    first.post("/v1/packs", &json!({"ref": "late", "edition": 2})).await?;
    let add_steps = || first.call(Method::PUT, "/v1/packs/late/files", Some(&files));
    let reply = add_steps().await?;
    let knows_steps = former_format >= STEPS_FORMAT;
    assert!(if knows_steps { reply.status == 200 } else { reply.text.contains("until all nodes") }, "{reply:?}");

    lab.stop(zoned, TEST_TIMEOUT).await?;
    let waiting = first.post("/v1/executions", &json!({"action": "core.noop", "pool": "dmz"})).await?;
    let waiting = waiting["id"].as_str().context("no id")?;
    until_reason(&first, waiting, "no_runner").await;
    lab.restart(zoned).await?;
    let done = assert_ends_as(&first, waiting, "succeeded").await;
    assert_eq!(done["liveaction"]["runner_info"]["hostname"], lab.nodes[zoned].name);
    let newest_format = u64::from(raft::state::COMMAND_VERSION);
    let is_newest = || async { data_format(&first).await.filter(|format| *format == newest_format) };
    eventually("the nodes agree on the newest data format", TEST_TIMEOUT, is_newest).await;

    paused_throughout.resume(&first, &gates).await?;
    for queue in [forward, backward, untouched] {
        queue.drain(&first, &lab.nodes[zoned].name).await?;
    }
    assert_nothing_failed(&work.stop().await);
    assert_eq!(add_steps().await?.status, 200);
    let policy = json!({"pack": "late", "name": "ask", "resource_ref": "late.a", "policy_type": "action.approval", "parameters": {}});
    first.post("/v1/policies", &policy).await?;
    if !knows_steps {
        lab.stop(zoned, TEST_TIMEOUT).await?;
        lab.options.bin_dir = former;
        lab.launch(zoned)?;
        let is_refused = || async { lab.nodes[zoned].log().contains("format 2").then_some(()) };
        eventually("the former release refuses data with a safeguard", TEST_TIMEOUT, is_refused).await;
    }
    Ok(fs::remove_dir_all(shared)?)
}

async fn start_former_release(shared: &Path) -> Result<TestCluster> {
    let former = std::env::var_os("SQUALL_TEST_FORMER_BIN_DIR").context("SQUALL_TEST_FORMER_BIN_DIR isn't set")?;
    let packs = shared.join("packs");
    fs::create_dir_all(&packs)?;
    let config = vec![
        // Longer than the load balancer needs to notice that a node is about to stop.
        ("node", "stop_delay = \"2s\"".to_owned()),
        ("content", format!("packs_dirs = [\"{}\"]", packs.display())),
        ("timers", "catch_up_window = \"10m\"".to_owned()),
    ];
    let options = TestClusterOptions { config, bin_dir: Some(former.into()), ..TestClusterOptions::default() };
    TestCluster::start(options.with_long_sessions()).await?.context("a cluster requires root")
}

async fn data_format(api: &Api) -> Option<u64> {
    api.get("/v1/cluster/status").await.ok()?["version"].as_u64()
}

fn assert_nothing_failed(results: &Results) {
    assert!(results.problems.is_empty(), "{:#?}", results.problems);
    let violations: Vec<_> = results.records.iter().flat_map(Record::check).collect();
    assert!(violations.is_empty(), "{violations:#?}");
    for record in &results.records {
        if let Record::Executions(record) = record {
            let executions = &record.requested.executions;
            println!("{} executions", executions.len());
            let failed: Vec<_> = executions.values().filter(|execution| execution.status != "succeeded").collect();
            assert!(failed.is_empty(), "{failed:#?}");
        }
    }
}

/// Waits until a list has an element that satisfies the condition, and returns the element's id.
async fn find(api: &Api, path: &str, holds: impl Fn(&Value) -> bool) -> String {
    eventually(path, TEST_TIMEOUT, || async {
        let list = api.get(path).await.ok()?;
        list.as_array()?.iter().find(|element| holds(element))?["id"].as_str().map(str::to_owned)
    })
    .await
}

/// A rule that queues numbered events. Its workflow asks for approval, and then notes the number from the pool `dmz`.
struct ApprovalQueue {
    name: &'static str,
    ledger: PathBuf,
    sent: usize,
    approved: usize,
}

impl ApprovalQueue {
    /// Creates the rule, with an open approval and an event behind it.
    async fn create(api: &Api, dir: &Path, name: &'static str) -> Result<Self> {
        let ledger = dir.join(name);
        fs::write(&ledger, "")?;
        fs::set_permissions(&ledger, fs::Permissions::from_mode(0o666))?;
        let (title, command) = (format!("{name} <% ctx(n) %>"), format!("echo <% ctx(n) %> >> {}", ledger.display()));
        let next = json!([{"when": "<% succeeded() %>", "do": "note"}]);
        let definition = json!({"version": 1.0, "input": ["n"], "tasks": {
            "ask": {"action": "core.approve", "input": {"title": title}, "next": next},
            "note": {"action": "core.local", "pool": "dmz", "input": {"cmd": command}},
        }});
        let path = format!("workflows/{name}.yaml");
        let action = json!({
            "name": name, "runner_type": "orquesta", "entry_point": path, "parameters": {"n": {"type": "integer"}},
            "data_files": [{"file_path": path, "content": definition.to_string()}],
        });
        api.post("/v1/actions", &action).await?;
        let rule = json!({
            "name": name, "pack": "default", "enabled": true, "while_running": "queue",
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": name}},
            "action": {"ref": format!("default.{name}"), "parameters": {"n": "{{ trigger.body.n }}"}},
        });
        api.post("/v1/rules", &rule).await?;
        let mut queue = Self { name, ledger, sent: 0, approved: 0 };
        queue.send(api).await?;
        queue.open_approval(api).await;
        queue.send(api).await?;
        Ok(queue)
    }

    /// Sends the next event, and waits until the rule has queued it. Only the first one starts at once.
    async fn send(&mut self, api: &Api) -> Result<()> {
        api.post(&format!("/v1/webhooks/{}", self.name), &json!({"n": self.sent})).await?;
        let path = format!("/v1/ruleenforcements?rule_ref=default.{}", self.name);
        eventually("the event is queued", TEST_TIMEOUT, || async {
            let list = api.get(&path).await.ok()?;
            let queued = list.as_array()?.iter().filter(|enforcement| enforcement["status"] == "deferred").count();
            (queued == self.sent).then_some(())
        })
        .await;
        self.sent += 1;
        Ok(())
    }

    async fn open_approval(&self, api: &Api) -> String {
        let title = format!("{} {}", self.name, self.approved);
        find(api, "/v1/inquiries", |inquiry| inquiry["approval"]["title"] == title).await
    }

    /// Approves the oldest event. Each approved event, and no other, must have run once and in order.
    async fn approve(&mut self, api: &Api) -> Result<()> {
        let approval = self.open_approval(api).await;
        self.assert_ledger()?;
        api.post(&format!("/v1/inquiries/{approval}/approve"), &json!({})).await?;
        self.approved += 1;
        let approval = assert_ends_as(api, &approval, "succeeded").await;
        assert_ends_as(api, approval["parent"].as_str().context("no parent")?, "succeeded").await;
        self.assert_ledger()
    }

    fn assert_ledger(&self) -> Result<()> {
        let noted: Vec<usize> = fs::read_to_string(&self.ledger)?.lines().map(str::parse).collect::<Result<_, _>>()?;
        assert_eq!(noted, Vec::from_iter(0..self.approved), "{}", self.name);
        Ok(())
    }

    /// Approves the remaining events, and checks that all were noted by the pool's node.
    async fn drain(mut self, api: &Api, pool_node: &str) -> Result<()> {
        while self.approved < self.sent {
            self.approve(api).await?;
        }
        let workflows = api.get(&format!("/v1/executions?action=default.{}", self.name)).await?;
        let workflows = workflows.as_array().context("no list")?;
        assert_eq!(workflows.len(), self.sent, "{}", self.name);
        for workflow in workflows {
            let path = format!("/v1/executions/{}/children", workflow["id"].as_str().context("no id")?);
            let task = find(api, &path, |task| task["action"]["ref"] == "core.local").await;
            let task = assert_ends_as(api, &task, "succeeded").await;
            assert_eq!(task["liveaction"]["runner_info"]["hostname"], pool_node);
        }
        Ok(())
    }
}

/// A workflow that a user has paused between its two tasks.
struct PausedWorkflow {
    id: String,
    second_step: String,
}

impl PausedWorkflow {
    async fn start(api: &Api, gates: &Gates, name: &str) -> Result<Self> {
        let second_step = format!("after_{name}");
        let definition = json!({"version": 1.0, "tasks": {
            "first": {"action": "core.local", "input": gates.step(name), "next": [{"do": "second"}]},
            "second": {"action": "core.local", "input": gates.step(&second_step)},
        }});
        add_workflow(api, name, "orquesta", &definition).await?;
        let workflow = Self { id: api.run(&format!("default.{name}"), json!({})).await?, second_step };
        gates.started(name).await;
        workflow.set_status(api, "pausing").await?;
        gates.open(name)?;
        find(api, &format!("/v1/executions?action=default.{name}"), |found| found["status"] == "paused").await;
        Ok(workflow)
    }

    async fn resume(self, api: &Api, gates: &Gates) -> Result<()> {
        assert_eq!(gates.starts(&self.second_step), 0, "{}", self.second_step);
        gates.open(&self.second_step)?;
        self.set_status(api, "resuming").await?;
        assert_ends_as(api, &self.id, "succeeded").await;
        assert_eq!(gates.starts(&self.second_step), 1, "{}", self.second_step);
        Ok(())
    }

    async fn set_status(&self, api: &Api, status: &str) -> Result<()> {
        let path = format!("/v1/executions/{}", self.id);
        let reply = api.call(Method::PUT, &path, Some(&json!({"status": status}))).await?;
        assert_eq!(reply.status, 200, "{}", reply.text);
        Ok(())
    }
}
