//! The datastore's key file on all nodes. The nodes of a cluster agree on it through the Raft group, and each has a
//! copy in its data directory.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use domain::secret_upkeep::key_rotation::KeyDistribution;
use domain::secrets::crypto::KeyFile;
use domain::{DomainError, Services};
use model::NodeReport;
use store::{Query, StoreExt};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

use crate::data_dir::DataDir;
use crate::membership::Membership;
use crate::node_report::report_key_file;

/// Name of the key file among the values that the nodes have agreed on.
pub const AGREED_KEY: &str = "datastore-key";

/// Minimum interval between checks of the agreed key file.
const MIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between checks if the group's state doesn't change.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// This node's key file, and those of its peers.
#[derive(Debug)]
pub struct KeyFiles {
    data: DataDir,
    membership: Arc<Membership>,
    /// The node is part of a cluster.
    is_shared: bool,
    /// Hash of the key file that was reported last. Locked while the key file is being replaced here.
    reported: Mutex<String>,
}

impl KeyFiles {
    pub fn new(data: &DataDir, membership: &Arc<Membership>, is_shared: bool) -> Arc<Self> {
        let (data, membership) = (data.clone(), membership.clone());
        Arc::new(Self { data, membership, is_shared, reported: Mutex::default() })
    }

    /// Takes over the key file on which the nodes have agreed, whenever it changes.
    pub async fn follow(self: Arc<Self>, services: Arc<Services>, cancel: CancellationToken) {
        if !self.is_shared {
            return cancel.cancelled().await;
        }
        let mut changes = self.membership.group.changes();
        loop {
            if let Err(error) = self.take_over_agreed(&services).await {
                tracing::error!(%error, "this node can't adopt the datastore's key");
            }
            let next = async {
                tokio::time::sleep(MIN_CHECK_INTERVAL).await;
                // The group's end doesn't matter: the node is stopping then.
                let _ = tokio::time::timeout(MAX_CHECK_INTERVAL, changes.changed()).await;
            };
            if cancel.run_until_cancelled(next).await.is_none() {
                return;
            }
        }
    }

    async fn take_over_agreed(&self, services: &Services) -> Result<()> {
        let mut reported = self.reported.lock().await;
        let Some(agreed) = self.membership.group.agreed(AGREED_KEY) else { return Ok(()) };
        let agreed = String::from_utf8(agreed).context("the agreed datastore key is not a string")?;
        self.take_over(services, agreed).await?;
        let fingerprint = services.crypto.as_ref().map(|crypto| crypto.key_file().fingerprint()).unwrap_or_default();
        if *reported != fingerprint && report_key_file(services, &self.membership.name, &fingerprint).await? {
            *reported = fingerprint;
        }
        Ok(())
    }

    /// Uses a key file from now on. It is written first, so that a restart finds it.
    async fn take_over(&self, services: &Services, text: String) -> Result<()> {
        let crypto = services.crypto.as_ref().context("no crypto key is configured")?;
        if crypto.key_file().text() != text {
            let (data, written) = (self.data.clone(), text.clone());
            tokio::task::spawn_blocking(move || data.replace_key(&written)).await??;
            crypto.replace(&text)?;
            tracing::info!(stage = ?crypto.key_file().stage(), "the datastore's key file has changed");
        }
        Ok(())
    }
}

fn failed(error: impl std::fmt::Display) -> DomainError {
    DomainError::Invalid(format!("The datastore's key can't be changed: {error:#}"))
}

#[async_trait]
impl KeyDistribution for KeyFiles {
    async fn replace(&self, services: &Services, known: &KeyFile, next: String) -> Result<(), DomainError> {
        if self.is_shared {
            let (known, next) = (known.text().as_bytes().to_vec(), next.into_bytes());
            self.membership.group.replace_agreed(AGREED_KEY, known, next).await.map_err(failed)?;
            return self.take_over_agreed(services).await.map_err(failed);
        }
        let _reported = self.reported.lock().await;
        // Another request may have been faster.
        if services.crypto.as_ref().is_some_and(|crypto| crypto.key_file() == *known) {
            self.take_over(services, next).await.map_err(failed)?;
        }
        Ok(())
    }

    async fn late_nodes(&self, services: &Services, file: &KeyFile) -> Result<Vec<String>, DomainError> {
        if !self.is_shared {
            return Ok(Vec::new());
        }
        let reports = services.store.find_all::<NodeReport>(&Query::all()).await?;
        let fingerprint = file.fingerprint();
        let has_file = |name: &String| reports.iter().any(|one| one.node == *name && one.key_file == fingerprint);
        Ok(self.membership.node_names().into_iter().filter(|name| !has_file(name)).collect())
    }
}
