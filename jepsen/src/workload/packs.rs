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

/// The files of a version besides its manifest, by path.
type Files = Vec<(&'static str, String)>;

pub struct Packs {
    name: &'static str,
    folder: PathBuf,
    files: Box<dyn Fn(u64) -> Files + Send + Sync>,
    /// Installations of a version, with the status of their execution.
    installs: Recorder<u64, String>,
}

impl Packs {
    /// Creates the workload for a pack whose action `say` prints the number of its version.
    pub fn new(shared: &Path) -> Self {
        Self::with_files(shared, PACK, |version| vec![("actions/say.yaml", echo_action(&version.to_string()))])
    }

    pub fn with_files(shared: &Path, name: &'static str, files: impl Fn(u64) -> Files + Send + Sync + 'static) -> Self {
        let folder = shared.join("repositories").join(name);
        Self { name, folder, files: Box::new(files), installs: Recorder::default() }
    }

    /// Installs the next version. Returns `true` if any version is installed afterwards.
    pub async fn install_next(&self, context: &RunContext, stop: &CancellationToken) -> bool {
        let version = self.installs.operations().len() as u64;
        self.installs.record(context.clock, 0, version, self.install(context, version, stop)).await;
        self.installs.operations().iter().any(succeeded)
    }

    pub async fn installations(&self, context: &RunContext) -> Result<PacksRecord> {
        let (name, installs) = (self.name, self.installs.operations());
        if !installs.iter().any(succeeded) {
            return Ok(PacksRecord { installs, version: None, nodes: Vec::new() });
        }
        let pack = context.api.get(&format!("/v1/packs/{name}")).await?;
        let version = pack["version"].as_str().and_then(|version| version.rsplit('.').next()?.parse().ok());
        let found = context.api.get(&format!("/v1/packs/{name}/nodes")).await?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let node = |node: &Value| PackOnNode { node: text(&node["node"]), state: text(&node["state"]) };
        let nodes = found["nodes"].as_array().context("no list of nodes")?.iter().map(node).collect();
        Ok(PacksRecord { installs, version, nodes })
    }

    async fn install(&self, context: &RunContext, version: u64, stop: &CancellationToken) -> Outcome<String> {
        let (folder, mut files) = (self.folder.clone(), (self.files)(version));
        files.push(("pack.yaml", manifest(self.name, &format!("1.0.{version}"), "")));
        let committed = tokio::task::spawn_blocking(move || commit(folder, version, files)).await;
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

/// Commits a version, and returns the repository's address.
fn commit(folder: PathBuf, version: u64, files: Files) -> Result<String> {
    let repo = if version == 0 { Repo::new(folder)? } else { Repo { path: folder } };
    files.into_iter().try_for_each(|(path, text)| repo.write(path, &text))?;
    repo.commit(&version.to_string())?;
    Ok(repo.source())
}

#[async_trait]
impl Workload for Packs {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        let (installed, end) = (CancellationToken::new(), CancellationToken::new());
        let installs = async {
            while !end.is_cancelled() {
                if self.install_next(context, &end).await {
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
        self.installations(context).await.map(Record::Packs)
    }
}
