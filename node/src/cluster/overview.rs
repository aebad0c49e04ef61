//! The parts of the API's answers about the cluster that commands read.

use anyhow::Result;
use http::Method;
use model::{Dependency, Timestamp};
use raft::{DutyStatus, SensorStatus};
use serde::Deserialize;

use super::status_text::lacks_majority;
use crate::api_client::ApiClient;

/// An entry of `GET /cluster/nodes`.
#[derive(Debug, Deserialize)]
pub struct Node {
    pub name: String,
    pub is_up: bool,
    pub is_voter: bool,
    pub is_draining: bool,
    pub cordon: Option<Cordon>,
    pub state: Option<State>,
}

#[derive(Debug, Deserialize)]
pub struct Cordon {
    pub at: Timestamp,
}

/// A node's own report.
#[derive(Debug, Deserialize)]
pub struct State {
    pub version: String,
    pub running: u64,
    pub cordoned_at: Option<Timestamp>,
    pub dependencies: Vec<Dependency>,
    pub reported_at: Timestamp,
}

impl Node {
    pub async fn list(api: &ApiClient) -> Result<Vec<Self>> {
        Ok(serde_json::from_value(api.call(Method::GET, &["cluster", "nodes"], None).await?)?)
    }
}

/// The answer of `GET /cluster/status`.
#[derive(Debug, Deserialize)]
pub struct Assignments {
    /// The version of commands that all members have agreed on.
    pub version: u16,
    pub duties: Vec<DutyStatus>,
    pub partitions: Vec<SensorStatus>,
    /// The answering node has no leader with a majority, so the rest may be out of date.
    #[serde(default)]
    pub lacks_majority: bool,
}

impl Assignments {
    pub async fn get(api: &ApiClient) -> Result<Self> {
        let status = api.call(Method::GET, &["cluster", "status"], None).await?;
        Ok(Self { lacks_majority: lacks_majority(&status), ..serde_json::from_value(status)? })
    }
}
