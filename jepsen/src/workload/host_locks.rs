//! Actions whose lists of hosts form a cycle, and a workflow whose task uses the workflow's locks.

use std::path::Path;

use anyhow::{Result, ensure};
use async_trait::async_trait;
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::requests::ExecutionClients;
use super::{PACK, RunContext, Workload};
use crate::checker::Record;
use crate::ledger::EXECUTION_ID;

const ACTIONS: [(&str, &str); 3] = [("change_ab", "a,b"), ("change_bc", "b,c"), ("change_ca", "c,a")];
const WORKFLOW: &str = "change_group";

pub struct HostLocks(ExecutionClients);

impl HostLocks {
    pub fn new(shared: &Path) -> Result<Self> {
        ExecutionClients::new(shared, "host-locks").map(Self)
    }
}

fn locked(name: &str, hosts: &str, mut action: Value) -> [(String, String); 2] {
    action["name"] = name.into();
    action["parameters"]["hosts"] = json!({"type": "string", "format": "host", "default": hosts});
    let policy =
        json!({"name": name, "resource_ref": format!("{PACK}.{name}"), "policy_type": "action.concurrency.host"});
    [(format!("actions/{name}.yaml"), action.to_string()), (format!("policies/{name}.yaml"), policy.to_string())]
}

#[async_trait]
impl Workload for HostLocks {
    fn pack_files(&self) -> Vec<(String, String)> {
        let [start, end] = ["start", "end"].map(|event| {
            let record = self.0.ledger.command(event, &format!("$host/{EXECUTION_ID}"));
            format!("for host in {{{{ hosts.split(',') | map('host_name') | join(' ') }}}}; do {record}; done")
        });
        let command = json!({"immutable": true, "default": format!("{start}; sleep 0.7; {end}")});
        let action = json!({"runner_type": "local-shell-cmd", "parameters": {"cmd": command}});
        let task = json!({"action": format!("{PACK}.{}", ACTIONS[0].0), "input": {"hosts": "<% ctx(hosts) %>"}});
        let definition = json!({"version": 1.0, "input": ["hosts"], "tasks": {"change": task}});
        let file = format!("workflows/{WORKFLOW}.yaml");
        let workflow = locked(WORKFLOW, "group:lab,-host:b", json!({"runner_type": "orquesta", "entry_point": file}));
        let workflow = workflow.into_iter().chain([(format!("actions/{file}"), definition.to_string())]);
        ACTIONS.iter().flat_map(|(name, hosts)| locked(name, hosts, action.clone())).chain(workflow).collect()
    }

    async fn prepare(&self, context: &RunContext) -> Result<()> {
        for host in ["a", "b", "c"] {
            let reply =
                context.api.call(Method::PUT, &format!("/v1/hosts/{host}"), Some(&json!({"groups": ["lab"]}))).await?;
            ensure!(reply.status == 200, "can't register host {host}: {}", reply.text);
        }
        Ok(())
    }

    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let actions = Vec::from_iter(
            ACTIONS.iter().map(|(name, _)| *name).chain([WORKFLOW]).map(|name| format!("{PACK}.{name}")),
        );
        join_all(actions.iter().enumerate().map(|(client, action)| self.0.repeat(context, client, action, stop))).await;
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        self.0.record(context).await.map(Record::HostLocks)
    }
}
