//! Measurements of a single box.

mod api;
mod chat;
mod cli;
mod copy;
mod criteria;
mod elements;
mod executions;
pub mod fairness;
mod fleet;
pub mod history;
mod hosts;
mod idle;
mod installation;
mod many_rules;
mod oversized;
mod pack_edits;
mod packs;
mod parameters;
pub mod purge;
mod python_packs;
mod remote_steps;
mod rollout;
mod rules;
mod schedules;
mod search;
mod steps;
mod storms;
mod teams;
mod timers;
mod validation;
mod waits;
mod workflow_context;
mod workflow_cost;
mod workflow_growth;
mod workflow_tests;
pub mod workflows;

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use e2e::Api;
use serde_json::json;

use crate::client::Client;
use crate::limits::Limits;
use crate::server::{PASSWORD, Server};

/// Number of connections in measurements with many clients.
const CLIENTS: usize = 16;

const ALL: &str = "idle latency throughput rules many-rules search storms elements fairness criteria chat timers cli workflows workflow-cost steps workflow-context workflow-growth workflow-tests waits validation python python-packs sensors pack-edits oversized parameters api history teams schedules installation fleet hosts remote-steps copy rollout purge";

/// Runs the named measurements, or all of them.
pub async fn run(bin_dirs: &[PathBuf], data_root: &Path, limits: Limits, names: &[String]) -> Result<()> {
    let names: Vec<&str> =
        if names.is_empty() { ALL.split(' ').collect() } else { names.iter().map(String::as_str).collect() };
    for name in names {
        let bench = Bench { bin_dir: bin_dirs[0].clone(), data: tempfile::tempdir_in(data_root)?, limits };
        match name {
            "idle" => idle::run(&bench).await?,
            "latency" => executions::latency(&bench).await?,
            "throughput" => executions::throughput(&bench).await?,
            "rules" => rules::run(&bench).await?,
            "many-rules" => many_rules::run(&bench).await?,
            "search" => search::run(&bench).await?,
            "storms" => storms::run(&bench).await?,
            "elements" => elements::run(&bench).await?,
            "fairness" => {
                let (_server, client) = bench.start().await?;
                fairness::run(std::slice::from_ref(&client.access), &[bench.packs()]).await?;
            }
            "criteria" => criteria::run(&bench).await?,
            "chat" => chat::run(&bench).await?,
            "timers" => timers::run(&bench).await?,
            "cli" => cli::run(&bench).await?,
            "validation" => validation::run(&bench).await?,
            "api" => api::run(&bench).await?,
            "purge" => {
                crate::packs::write_flows(&bench.packs())?;
                let (_server, client) = bench.start().await?;
                purge::run(std::slice::from_ref(&client.access)).await?;
            }
            "history" => history::run(&bench).await?,
            "fleet" => fleet::run(&bench).await?,
            "hosts" => hosts::run(&bench).await?,
            "remote-steps" => remote_steps::run(&bench).await?,
            "copy" => copy::run(&bench).await?,
            "rollout" => rollout::run(&bench).await?,
            "schedules" => schedules::run(&bench).await?,
            "installation" => Box::pin(installation::run(&bench)).await?,
            "teams" => teams::run(&bench).await?,
            "workflows" => workflows::run(&bench).await?,
            "steps" => steps::run(&bench).await?,
            "workflow-cost" => workflow_cost::run(&bench, bin_dirs).await?,
            "workflow-context" => workflow_context::run(&bench).await?,
            "workflow-growth" => workflow_growth::run(&bench).await?,
            "workflow-tests" => workflow_tests::run(&bench)?,
            "waits" => waits::run(&bench).await?,
            "oversized" => oversized::run(&bench).await?,
            "parameters" => parameters::run(&bench).await?,
            "pack-edits" => pack_edits::run(&bench).await?,
            "python" => packs::python(&bench).await?,
            "python-packs" => python_packs::run(&bench).await?,
            "sensors" => packs::sensors(&bench).await?,
            // Each run has printed them at its start.
            "limits" => {}
            other => bail!("unknown measurement {other}: known are limits, {}", ALL.replace(' ', ", ")),
        }
    }
    Ok(())
}

/// A new data directory for one measurement.
pub struct Bench {
    bin_dir: PathBuf,
    data: tempfile::TempDir,
    limits: Limits,
}

impl Bench {
    /// Starts the node, and logs in as its administrator.
    async fn start(&self) -> Result<(Server, Client)> {
        self.start_with(&[]).await
    }

    async fn start_with(&self, environment: &[(&str, &str)]) -> Result<(Server, Client)> {
        let server = Server::start_with(&self.bin_dir, self.data.path(), environment).await?;
        let api = Api::login(&format!("http://{}", server.authority), "st2admin", PASSWORD).await?;
        let client = Client::connect(&api).await?;
        Ok((server, client))
    }

    fn packs(&self) -> PathBuf {
        self.data.path().join("packs")
    }

    /// Writes a pack with these files, and registers its actions and sensors.
    async fn add_pack(
        &self,
        client: &mut Client,
        name: &str,
        files: &[(impl AsRef<str>, impl AsRef<str>)],
    ) -> Result<()> {
        crate::packs::write(&self.packs(), name, files)?;
        register(client, name).await
    }
}

async fn register(client: &mut Client, pack: &str) -> Result<()> {
    let request = json!({"packs": [pack], "types": ["actions", "sensors"]});
    client.post("/api/v1/packs/register", &request).await.map(drop)
}
