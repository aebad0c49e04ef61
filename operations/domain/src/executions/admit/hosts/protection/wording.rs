//! The lines that tell approvers which hosts a question is about.

use std::collections::BTreeSet;

use model::Execution;

use crate::executions::admit::approval_policy::host_lines;
use crate::executions::basis::protection::list;
use crate::{Result, Services};

/// Returns the lines about hosts for an approval's details. If the run has already started, `task` is the task that
/// waits.
pub(super) async fn lines(
    services: &Services,
    root: &Execution,
    task: Option<&Execution>,
    asked: &BTreeSet<String>,
) -> Result<Vec<String>> {
    let line = |label: &str, hosts: &BTreeSet<String>| format!("{label} ({}): {}", hosts.len(), list(hosts));
    let all = line("Protected hosts", asked);
    if let Some(task) = task {
        // The hosts in the run's parameters are omitted, because this task may go to other hosts.
        return Ok(vec![all, format!("Waiting to start: {}", task.action)]);
    }
    let Some(starts) = first_hosts(services, root).await else {
        return Ok([vec![all], host_lines(services, root).await?].concat());
    };
    let mut others = asked - &starts;
    let label = if root.action_is_workflow {
        "Protected hosts that a later step or the cleanup may reach"
    } else {
        // A bastion isn't among the hosts of an execution. The re-run uses it again, so it isn't listed as done.
        others.retain(|name| root.selection.as_ref().is_some_and(|selection| selection.hosts.contains_key(name)));
        "Protected hosts that have already succeeded"
    };
    let first = asked - &others;
    let mut lines = Vec::from_iter((!first.is_empty()).then(|| line("Protected hosts", &first)));
    lines.push(line("Starts again on", &starts));
    lines.extend((!others.is_empty()).then(|| line(label, &others)));
    Ok(lines)
}

/// Returns the hosts on which a partial re-run starts; `None` for other runs, and if they aren't known.
async fn first_hosts(services: &Services, root: &Execution) -> Option<BTreeSet<String>> {
    let hosts = if root.continued().is_some() {
        // If the preview fails, the question lists all hosts. The re-run reports the error when it starts.
        let preview = services.workflows()?.preview_rerun(root).await.ok()?;
        preview.starts.into_iter().flat_map(|start| start.hosts).collect()
    } else {
        root.completes().and(root.hosts.as_ref())?.names().clone()
    };
    Some(hosts).filter(|hosts| !hosts.is_empty())
}
