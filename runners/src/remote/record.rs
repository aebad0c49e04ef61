//! The stored record of an attempt's hosts, with which another node ends its commands if this one is lost.

use std::collections::BTreeSet;

use model::Execution;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::ssh::Destination;
use crate::runner::{Attempt, AttemptError};

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Entry {
    /// The fingerprint of a route.
    Route(String),
    /// A host that has a line and hasn't [greeted](super::greeting), so it must get no other.
    Unproven { unproven: String },
}

impl Entry {
    pub fn of(execution: &Execution) -> BTreeSet<Self> {
        execution.remote_work.as_ref().and_then(|work| Deserialize::deserialize(&work.details).ok()).unwrap_or_default()
    }
}

pub struct HostRecord {
    hosts: BTreeSet<String>,
    entries: Mutex<BTreeSet<Entry>>,
}

impl HostRecord {
    pub async fn create(run: &Attempt<'_>, hosts: &[Destination]) -> Result<Self, AttemptError> {
        let routed =
            hosts.iter().filter_map(|host| Some((host.key.clone(), Entry::Route(host.fingerprint(run.execution.id)?))));
        let (hosts, entries): (BTreeSet<_>, BTreeSet<_>) = routed.unzip();
        if !hosts.is_empty() {
            run.record_remote_work(hosts.clone(), serde_json::json!(entries)).await?;
        }
        Ok(Self { hosts, entries: Mutex::new(entries) })
    }

    pub async fn set_proven(&self, run: &Attempt<'_>, host: &str, is_proven: bool) {
        let (mut entries, entry) = (self.entries.lock().await, Entry::Unproven { unproven: host.to_owned() });
        let is_changed = if is_proven { entries.remove(&entry) } else { entries.insert(entry) };
        if is_changed
            && let Err(AttemptError(error)) =
                run.record_remote_work(self.hosts.clone(), serde_json::json!(*entries)).await
        {
            tracing::warn!(host, error, "can't record whether a host has a forced command");
        }
    }
}
