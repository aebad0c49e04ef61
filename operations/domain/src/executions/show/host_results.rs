//! The outcomes of a remote command or playbook, by host. A re-run on the failed hosts takes over those of the others.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::hosts::{Hosts, host_name};
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::runner::{Capabilities, Place};
use model::{Execution, Json, JsonMap};
use serde_json::{Value, json};
use store::StoreExt;

use super::abridged::abridge;
use super::failure::MAX_CAUSE_CHARS;
use super::{fault, view};
use crate::{DomainError, Result, Services};

/// Member of a host's result that names the execution in which the host ran, if that is an earlier one.
const RAN_IN: &str = "ran_in";
/// Member that is `true` for a host without a failure, if its playbook may have stopped before the last of its tasks.
pub const MAY_BE_INCOMPLETE: &str = "may_be_incomplete";

#[derive(Debug, Default)]
pub struct HostResults {
    pub succeeded: JsonMap,
    pub failed: Vec<String>,
    /// The registered hosts that were selected and haven't succeeded, whether or not they have a result.
    pub unfinished: BTreeSet<String>,
}

impl HostResults {
    /// Returns none for other actions, and if no host was reached. Secrets are masked.
    pub async fn read(services: &Services, execution: &Execution) -> Result<Self> {
        let (mut results, is_playbook) = (Self::default(), execution.action == PLAYBOOK_ACTION);
        if !is_playbook && Capabilities::of_runner(&execution.runner_type).place != Place::Ssh {
            return Ok(results);
        }
        let result = view::shown_result(services, execution, false).await?;
        for (host, mut result) in reached_parts(result, is_playbook) {
            if !result.get("succeeded").is_some_and(|flag| flag.is_truthy()) {
                results.failed.push(host);
                continue;
            }
            if !is_kept(&result) {
                result.insert(RAN_IN, json!(execution.id));
            }
            results.succeeded.insert(host, result);
        }
        let done = results.done();
        let selected = execution.selection.iter().flat_map(|selection| selection.hosts.keys());
        let unfinished = selected.filter(|name| !done.contains(name.as_str())).cloned().collect();
        Ok(Self { unfinished, ..results })
    }

    fn done(&self) -> BTreeSet<&str> {
        self.succeeded.keys().filter_map(|key| host_name(key)).collect()
    }

    /// Returns those of the execution that a re-run on the failed hosts completes, and none for other work.
    pub async fn before(services: &Services, rerun: &Execution) -> Result<Self> {
        let Some(id) = rerun.completes().filter(|_| !rerun.action_is_workflow) else { return Ok(Self::default()) };
        let gone =
            || DomainError::Invalid(format!("Execution {id} has been deleted, so its failed hosts aren't known."));
        let earlier = Box::pin(services.store.read::<Execution>(id)).await?.map(Box::new).ok_or_else(gone)?;
        Box::pin(Self::read(services, &earlier)).await
    }

    /// Removes the hosts that have succeeded, and adds those that have failed.
    pub fn narrow(&self, hosts: &mut Option<Arc<Hosts>>) {
        if self.succeeded.is_empty() {
            return;
        }
        let hosts = Arc::make_mut(hosts.get_or_insert_default());
        let done = self.done();
        hosts.retain(|name| !done.contains(name));
        hosts.add(self.failed.iter().filter_map(|key| host_name(key)));
    }
}

fn reached_parts(result: Json, is_playbook: bool) -> JsonMap {
    let hosts = if is_playbook { result.get("hosts") } else { Some(result) };
    let mut parts = hosts.and_then(Json::into_fields).unwrap_or_default();
    parts.retain(|_, part| part.get("succeeded").is_some());
    parts
}

/// Returns the hosts' parts of an error which says that none of them was reached.
pub(super) fn unreached_parts(error: &str) -> Option<Value> {
    serde_json::from_str(error.split_once("connect_errors=")?.1).ok()
}

/// Returns the part of each host in the result of a command or playbook.
pub(super) fn parts(result: Json, is_playbook: bool) -> JsonMap {
    let unreached = result.get("error").and_then(|error| unreached_parts(error.value().as_str()?));
    let mut parts = reached_parts(result, is_playbook);
    parts.extend(unreached.map(|hosts| reached_parts(hosts.into(), false)).unwrap_or_default());
    parts
}

/// Returns `true` for the part of a host that a re-run has taken over from an earlier execution.
pub(super) fn is_kept(part: &Json) -> bool {
    part.get(RAN_IN).is_some()
}

/// Returns the cause of a host's failure, given its masked part of the result.
pub fn cause(part: Json) -> String {
    let line = fault::line(&abridge(part)).unwrap_or_else(|| "The command has failed.".to_owned());
    format!("{line:.MAX_CAUSE_CHARS$}")
}
