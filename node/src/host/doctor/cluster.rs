//! Checks of what the nodes report through the API.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use api::cluster::{ClusterNode, ClusterStatus, GetClusterStatus, ListClusterNodes};
use model::{Clock, NodeState, SystemClock, Timestamp};

use super::Finding;
use crate::api_client::ApiClient;
use crate::cluster::status_text::lacks_majority;
use crate::fingerprints::{LOGINS, PASSWORDS, SSH_KEY};

const MAX_CLOCK_DIFFERENCE: Duration = Duration::from_secs(2);
/// A node that is up renews its report within this time after [`NodeState::MAX_AGE`].
const REPORT_DELAY: Duration = Duration::from_secs(15);

pub(super) async fn check(api: &ApiClient) -> Vec<Finding> {
    let asked = async { Result::<_>::Ok((api.call(ListClusterNodes).await?, api.call(GetClusterStatus).await?)) };
    match asked.await {
        Ok((nodes, status)) => judge(&nodes, &status, SystemClock.now()),
        Err(error) => vec![Finding::failure("node", format!("{error:#}"), "Its /healthz/ready says what is missing.")],
    }
}

fn judge(nodes: &[ClusterNode], status: &ClusterStatus, now: Timestamp) -> Vec<Finding> {
    if lacks_majority(status) {
        let advice = "Start the nodes that are down; `squall cluster status` lists the members. If they are lost for good, \
                      see \"Replace a lost majority\" in docs/operations/recovery.md.";
        return vec![Finding::failure("group", "this node can't reach a leader with a majority", advice)];
    }
    let mut findings: Vec<Finding> = nodes.iter().flat_map(|node| judge_node(node, now)).collect();
    let voters = nodes.iter().filter(|node| node.is_voter).count();
    if voters.is_multiple_of(2) {
        let text = format!("{voters} voters tolerate no more failures than {} would", voters.saturating_sub(1));
        findings.push(Finding::warning("group", text, "Add a voter, or remove one."));
    }
    if !nodes.iter().any(takes_executions) {
        let advice = "Start or uncordon a node with the role runner.";
        findings.push(Finding::failure("nodes", "no node takes new executions", advice));
    }
    let versions = BTreeSet::from_iter(nodes.iter().filter_map(|node| Some(node.state.as_ref()?.version.as_str())));
    if versions.len() > 1 || status.version < raft::state::COMMAND_VERSION {
        let advice = "Finish the upgrade: some features need all nodes upgraded.";
        findings.push(Finding::warning("versions", "not all nodes run this release", advice));
    }
    for duty in status.duties.iter().filter(|duty| duty.holder.is_none()) {
        let advice = "Start or uncordon a node with the role for it.";
        findings.push(Finding::failure("duties", format!("no node holds {}", duty.duty.as_str()), advice));
    }
    for sensor in status.partitions.iter().filter(|sensor| sensor.node.is_none()) {
        let advice = "Start or uncordon a node with the role sensors, and check the partition in [sensors].";
        findings.push(Finding::failure("sensors", format!("no node runs {}", sensor.sensor), advice));
    }
    if findings.is_empty() {
        findings.push(Finding::ok("nodes", format!("all {} are ready, and every duty has a holder", nodes.len())));
    }
    findings.extend(compare_files(nodes));
    findings
}

fn compare_files(nodes: &[ClusterNode]) -> impl Iterator<Item = Finding> {
    let copy = "Copy one password file to all nodes, or logins depend on which node answers.";
    let users = difference(nodes, LOGINS)
        .map(|groups| Finding::warning(LOGINS, format!("users differ between {groups}"), copy));
    let salted = "That is harmless if each node hashed the same passwords. To be sure, copy one file to all nodes.";
    let hashes = difference(nodes, PASSWORDS)
        .map(|groups| Finding::note(PASSWORDS, format!("hashes differ between {groups}"), salted));
    let authorize = "Copy one ssh.key_file to all nodes of a pool, or authorize every key on the targets.";
    let keys = difference(nodes, SSH_KEY)
        .map(|groups| Finding::warning(SSH_KEY, format!("it differs between {groups}"), authorize));
    users.or(hashes).into_iter().chain(keys)
}

/// Names the groups of nodes that agree on a line of their reports, if there are several.
fn difference(nodes: &[ClusterNode], name: &str) -> Option<String> {
    let mut groups: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for node in nodes.iter().filter(|node| node.is_up) {
        for line in node.state.iter().flat_map(|state| &state.dependencies).filter(|line| line.name == name) {
            groups.entry(&line.detail).or_default().insert(&node.name);
        }
    }
    let groups =
        BTreeSet::from_iter(groups.into_values().map(|names| format!("({})", Vec::from_iter(names).join(", "))));
    (groups.len() > 1).then(|| Vec::from_iter(groups).join(" and "))
}

fn takes_executions(node: &ClusterNode) -> bool {
    let is_runner = node.state.as_ref().is_none_or(|state| state.slots > 0);
    node.is_up && node.cordon.is_none() && is_runner
}

fn judge_node(node: &ClusterNode, now: Timestamp) -> Vec<Finding> {
    let name = &node.name;
    if !node.is_up {
        let advice = format!(
            "Start it. If it won't come back, remove it: with the playbook `remove_node` if Ansible installed it, or \
             else with `squall cluster remove {name}`."
        );
        return vec![Finding::failure("nodes", format!("{name} is down or cut off"), advice)];
    }
    let mut findings = Vec::new();
    if node.cordon.is_some() {
        let advice = format!("After its maintenance, run `squall cluster uncordon {name}`.");
        findings.push(Finding::warning("nodes", format!("{name} is cordoned"), advice));
    }
    let Some(state) = &node.state else { return findings };
    for dependency in &state.dependencies {
        let text = format!("{name}: {}: {}", dependency.name, dependency.detail);
        if !dependency.ready {
            findings.push(Finding::failure("nodes", text, "See docs/operations/recovery.md."));
        } else if dependency.name == "python" {
            findings.push(Finding::warning("python", text, "Install Python there, and restart the node."));
        } else if dependency.name == crate::mounted::TOPIC && dependency.detail != "ok" {
            findings.push(Finding::warning("files", text, "That node's log has the reasons."));
        } else if dependency.name == "limits" {
            let advice =
                "See \"Resource limits need control groups\" in docs/reference/configuration.md, and restart the node.";
            findings.push(Finding::warning("limits", format!("{name}: {}", dependency.detail), advice));
        }
    }
    let is_ahead = state.reported_at.saturating_duration_since(now) > MAX_CLOCK_DIFFERENCE;
    if is_ahead || now.saturating_duration_since(state.reported_at) > NodeState::MAX_AGE + REPORT_DELAY {
        let text = format!("the last report from {name} is dated {}, but the time here is {now}", state.reported_at);
        findings.push(Finding::warning("clocks", text, "Run NTP on all nodes."));
    }
    findings
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn lines(change: impl FnOnce(&mut Value, &mut Value)) -> String {
        let now = Timestamp::from_micros(1_000_000_000);
        let node = |name: &str| {
            let state = json!({"version": "1", "running": 0, "slots": 1, "dependencies": [], "reported_at": now});
            json!({
                "name": name, "is_up": true, "is_leader": false, "is_voter": true, "is_draining": false, "state": state
            })
        };
        let mut nodes = json!([node("a"), node("b"), node("c")]);
        let duties = json!([{"duty": "timers", "epoch": 1, "holder": "a"}]);
        let mut status = json!({"node": "b", "leader": "a", "version": raft::state::COMMAND_VERSION, "duties": duties});
        change(&mut nodes, &mut status);
        let nodes: Vec<ClusterNode> = serde_json::from_value(nodes).unwrap();
        judge(&nodes, &serde_json::from_value(status).unwrap(), now).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_mistake_is_named() {
        type Change = fn(&mut Value, &mut Value);
        let cases: [(Change, &str); 10] = [
            (|_, _| {}, "ok    nodes"),
            (
                |nodes, _| (0..3).for_each(|node| nodes[node]["state"]["slots"] = json!(0)),
                "FAIL  nodes: no node takes new executions",
            ),
            (|_, status| status["leader"] = Value::Null, "FAIL  group: this node can't reach a leader"),
            (|nodes, _| nodes[1]["is_up"] = json!(false), "FAIL  nodes: b is down"),
            (|nodes, _| nodes[1]["is_voter"] = json!(false), "WARN  group: 2 voters"),
            (|nodes, _| nodes[1]["state"]["version"] = json!("2"), "WARN  versions"),
            (|_, status| status["version"] = json!(5), "WARN  versions"),
            (
                |nodes, _| nodes[2]["state"]["reported_at"] = json!(Timestamp::from_micros(1_010_000_000)),
                "WARN  clocks",
            ),
            (|nodes, _| nodes[2]["state"]["reported_at"] = json!(Timestamp::default()), "WARN  clocks"),
            (|_, status| status["duties"][0]["holder"] = Value::Null, "FAIL  duties: no node holds timers"),
        ];
        for (change, expected) in cases {
            assert!(lines(change).starts_with(expected), "{expected}: {}", lines(change));
        }
    }
}
