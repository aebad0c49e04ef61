//! Access to the Raft group through the port for other nodes, with the certificate of a node on this host.

use std::path::Path;

use anyhow::{Context, Result};
use raft::{TlsFiles, admin};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::status_json::shown;
use crate::config::Config;
use crate::data_dir::{read_if_present, write_private};
use crate::membership;

/// File in the data directory that tells how to reach the running node. It names other files and contains no secret.
const FILE: &str = "cluster.json";

/// A node's address for other nodes, and the files for connecting to it.
#[derive(Debug, Serialize, Deserialize)]
pub struct PeerClient {
    address: String,
    #[serde(flatten)]
    tls: TlsFiles,
}

impl PeerClient {
    /// Returns `None` for a single node.
    pub fn of_config(config: &Config) -> Result<Option<Self>> {
        Ok(membership::cluster(config)?.map(|options| Self { address: options.advertise, tls: options.tls }))
    }

    /// Returns `None` if no node of a cluster has run on the directory.
    pub fn of_data_dir(dir: &Path) -> Result<Option<Self>> {
        let path = dir.join(FILE);
        let text = read_if_present(&path)?;
        text.map(|text| serde_json::from_str(&text).with_context(|| path.display().to_string())).transpose()
    }

    /// Writes itself to the data directory, with absolute paths so that commands can run from anywhere.
    pub fn write(mut self, dir: &Path) -> Result<()> {
        for path in [&mut self.tls.ca, &mut self.tls.cert, &mut self.tls.key] {
            *path = std::path::absolute(&*path)?;
        }
        write_private(&dir.join(FILE), serde_json::to_string(&self)?)
    }

    fn asked(&self) -> String {
        format!("asked at {}", self.address)
    }

    pub async fn status(&self) -> Result<Value> {
        let status = admin::status(&self.address, &self.tls).await.with_context(|| self.asked())?;
        Ok(serde_json::to_value(shown(status))?)
    }

    pub async fn remove(&self, member: &str) -> Result<()> {
        admin::remove(&self.address, &self.tls, member).await.with_context(|| self.asked())
    }

    /// Transfers the leadership to the member `to`, or to any other voter. Returns the new leader's name.
    pub async fn transfer(&self, to: Option<&str>) -> Result<String> {
        admin::transfer(&self.address, &self.tls, to).await.with_context(|| self.asked())?;
        let status = admin::status(&self.address, &self.tls).await.with_context(|| self.asked())?;
        Ok(status.leader.or_else(|| to.map(str::to_owned)).unwrap_or_else(|| "another node".to_owned()))
    }
}
