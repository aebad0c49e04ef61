//! Work on other hosts, which doesn't end with the node that began it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Execution, Json, Status, Timestamp};

/// Member of a host's result that is `true` if the end of its command isn't confirmed.
pub const HOST_FLAG: &str = "may_still_run";
/// Member that lists such hosts, in results that have no part for each host.
pub const HOSTS_FIELD: &str = "may_still_run_on";

/// The action that runs Ansible playbooks, which nodes implement themselves.
pub const PLAYBOOK_ACTION: &str = "core.playbook";

/// The runner types of `linux.reboot` and `core.copy`. Any node can continue their attempts.
pub const REBOOT_RUNNER: &str = "remote-reboot";
pub const COPY_RUNNER: &str = "remote-copy";

/// The parameter with which a remote command or script outlives its node.
pub const DURABLE_PARAMETER: &str = "durable";

const MAX_NAMED_HOSTS: usize = 5;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteWork {
    /// Hosts that may have processes of the execution. A completed one keeps those that haven't confirmed their end, and a
    /// workflow collects them from its tasks.
    pub hosts: BTreeSet<String>,
    /// The node that was lost with the attempt, while another runner is to end these processes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_node: Option<String>,
    /// The runner's own record of these processes, if the parameters don't suffice to end them. It has no secrets.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub details: Value,
    /// For an [adoptable](Execution::adoptable) execution: the time until which runners try to reach its hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follow_until: Option<Timestamp>,
    /// A sentence that says why no runner follows its scripts at present.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
    /// Set once a runner has left the attempt because a host didn't answer it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reach_search: Option<ReachSearch>,
    /// Number of runners that were lost with the attempt before any of them had recorded a host.
    #[serde(default, skip_serializing_if = "super::is_default")]
    pub early_losses: u32,
    /// Set if the record comes from a backup. Scripts that it doesn't show as started may have run since.
    #[serde(default, skip_serializing_if = "super::is_default")]
    pub is_restored: bool,
    /// For a command on several hosts: the hosts whose turn has come. It lags behind them, and only serves to show them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub progress: BTreeMap<String, HostProgress>,
}

/// The search for a node that reaches the hosts of an attempt that has started nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachSearch {
    /// The nodes that have tried in vain.
    pub nodes: BTreeSet<String>,
    pub until: Timestamp,
}

/// The state of one host while a command is still running on others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HostProgress {
    Running,
    Succeeded,
    /// With the cause, in which secrets are masked.
    Failed(String),
    /// Like `Failed`, but the host hasn't confirmed the end of the command.
    Unconfirmed(String),
}

impl Execution {
    /// Returns [`RemoteWork::hosts`].
    pub fn unconfirmed_hosts(&self) -> BTreeSet<String> {
        self.remote_work.as_ref().map(|work| work.hosts.clone()).unwrap_or_default()
    }

    /// Returns `true` if the attempt has no runner, and the next one that gets its job continues it.
    pub fn awaits_adoption(&self) -> bool {
        self.adoptable
            && matches!(self.status, Status::Running | Status::Canceling)
            && self.claim.as_ref().is_some_and(|claim| claim.session == 0)
            && self.check_at.is_some()
    }

    /// Returns `true` if an earlier runner may have started the attempt's work. That work must still be found, followed
    /// and stopped, even if it wouldn't be allowed to start now.
    pub fn is_under_way_elsewhere(&self) -> bool {
        self.external.is_some()
            || (self.adoptable && self.remote_work.as_ref().is_some_and(|work| !work.hosts.is_empty()))
    }

    /// Returns [`RemoteWork::lost_node`].
    pub fn lost_node(&self) -> Option<&str> {
        self.remote_work.as_ref()?.lost_node.as_deref()
    }
}

/// Returns the hosts on which a result says that work may still run. The large result of a success isn't parsed for this.
pub fn hosts_in(result: &Json, has_succeeded: bool) -> BTreeSet<String> {
    let mut hosts = BTreeSet::new();
    if (result.is_parsed() || !has_succeeded)
        && let Ok(value) = result.bounded_value()
    {
        collect(&value, &mut hosts);
    }
    hosts
}

fn collect(result: &Value, hosts: &mut BTreeSet<String>) {
    hosts.extend(result[HOSTS_FIELD].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned));
    let parts = result.as_object().into_iter().flatten();
    hosts.extend(parts.filter(|(_, part)| part[HOST_FLAG] == true).map(|(host, _)| host.clone()));
    // Action chains and Mistral workflows list their tasks.
    result["tasks"].as_array().into_iter().flatten().for_each(|task| collect(&task["result"], hosts));
}

/// Appends a sentence that names the hosts, if there are any.
pub fn with_warning(text: &str, hosts: &BTreeSet<String>) -> String {
    if hosts.is_empty() {
        return text.to_owned();
    }
    let mut names = Vec::from_iter(hosts.iter().take(MAX_NAMED_HOSTS).map(String::as_str)).join(", ");
    if hosts.len() > MAX_NAMED_HOSTS {
        names = format!("{names} and {} more", hosts.len() - MAX_NAMED_HOSTS);
    }
    format!("{}. It may still be running on {names}.", text.trim_end_matches('.'))
}
