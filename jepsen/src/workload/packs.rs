//! Versions of a pack, installed one after the other.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use e2e::repo::{Repo, echo_action, manifest};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::requests::{post_execution, until_completed};
use super::{RunContext, Workload};
use crate::checker::Record;
use crate::checker::packs::{PackOnNode, PacksRecord, succeeded};
use crate::history::{Outcome, Recorder};

const PACK: &str = "versions";
const PAUSE: Duration = Duration::from_secs(6);
/// Time after the run in which the first installation may still succeed. On a slow machine it outlasts a short run.
const OVERTIME: Duration = Duration::from_secs(90);

pub struct Packs {
    folder: PathBuf,
    /// Installations of a version, with the status of their execution.
    installs: Recorder<u64, String>,
}

impl Packs {
    pub fn new(shared: &Path) -> Result<Self> {
        Ok(Self { folder: shared.join("repositories").join(PACK), installs: Recorder::default() })
    }

    async fn install(&self, context: &RunContext, version: u64, stop: &CancellationToken) -> Outcome<String> {
        let (folder, is_first) = (self.folder.clone(), version == 0);
        let committed = tokio::task::spawn_blocking(move || commit(folder, version, is_first)).await;
        let Ok(Ok(source)) = committed else { return Outcome::Failed("no new version".to_owned()) };
        let parameters = json!({"packs": [source], "skip_dependencies": true});
        let body = json!({"action": "packs.install", "parameters": parameters});
        match post_execution(context, &[], &body).await {
            Outcome::Ok(id) => match until_completed(context, &id, stop).await {
                Some(status) => Outcome::Ok(status.as_str().to_owned()),
                None => Outcome::Unknown("it hadn't completed when the run ended".to_owned()),
            },
            unanswered => unanswered,
        }
    }
}

/// Commits a version whose action `say` prints its number, and returns the repository's address.
fn commit(folder: PathBuf, version: u64, is_first: bool) -> Result<String> {
    let repo = if is_first { Repo::new(folder)? } else { Repo { path: folder } };
    repo.write("pack.yaml", &manifest(PACK, &format!("1.0.{version}"), ""))?;
    repo.write("actions/say.yaml", &echo_action(&version.to_string()))?;
    repo.commit(&version.to_string())?;
    Ok(repo.source())
}

#[async_trait]
impl Workload for Packs {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let (installed, end) = (CancellationToken::new(), CancellationToken::new());
        let installs = async {
            for version in (0..).take_while(|_| !end.is_cancelled()) {
                self.installs.record(context.clock, 0, version, self.install(context, version, &end)).await;
                if self.installs.operations().iter().any(succeeded) {
                    installed.cancel();
                }
                end.run_until_cancelled(tokio::time::sleep(PAUSE)).await;
            }
        };
        let ending = async {
            stop.cancelled().await;
            installed.run_until_cancelled(tokio::time::sleep(OVERTIME)).await;
            end.cancel();
        };
        tokio::join!(installs, ending);
    }

    async fn record(&self, context: &RunContext) -> Result<Record> {
        let installs = self.installs.operations();
        if !installs.iter().any(succeeded) {
            return Ok(Record::Packs(PacksRecord { installs, version: None, nodes: Vec::new() }));
        }
        let pack = context.api.get(&format!("/v1/packs/{PACK}")).await?;
        let version = pack["version"].as_str().and_then(|version| version.rsplit('.').next()?.parse().ok());
        let found = context.api.get(&format!("/v1/packs/{PACK}/nodes")).await?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let node = |node: &Value| PackOnNode { node: text(&node["node"]), state: text(&node["state"]) };
        let nodes = found["nodes"].as_array().context("no list of nodes")?.iter().map(node).collect();
        Ok(Record::Packs(PacksRecord { installs, version, nodes }))
    }
}
