//! Names the hosts of an execution for its approvers.

use std::collections::BTreeSet;

use model::Execution;
use model::execution::hosts::{LABEL_SEPARATOR, host_names};
use model::host::selection::HostSelection;
use model::host::selector::Selector;

use crate::executions::record::hosts::in_parameters;
use crate::secrets::masking::SecretTexts;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

const MAX_HOSTS_CHARS: usize = 500;

/// Returns lines with the registered hosts, and the plain addresses that aren't secret.
pub async fn host_lines(services: &Services, execution: &Execution) -> Result<Vec<String>> {
    let none = HostSelection::default();
    let selection = execution.selection.as_deref().unwrap_or(&none);
    let recorded = BTreeSet::from_iter(execution.hosts.iter().flat_map(|hosts| hosts.names()).map(String::as_str));
    let mut items = Vec::from_iter(selection.lists.values().flat_map(|list| &list.items).map(String::as_str));
    // A list without selectors isn't part of the selection. The execution records its addresses and labels as separate
    // names, so the written lists are needed to pair them again.
    let written = written_lists(services, execution).await?;
    let written = Vec::from_iter(written.iter().flat_map(|list| list.split([',', '\n'])).map(str::trim));
    let labeled = written.iter().copied().filter(|item| {
        item.contains(LABEL_SEPARATOR) && names(item).filter(|name| recorded.contains(name)).count() == 2
    });
    let labeled = Vec::from_iter(labeled);
    let in_labeled = BTreeSet::from_iter(labeled.iter().flat_map(|item| names(item)));
    // An item without a label may have the same address as a labeled one, with another port. It is listed too.
    let others = written
        .iter()
        .copied()
        .filter(|item| !item.contains(LABEL_SEPARATOR) && host_names(item).any(|name| in_labeled.contains(name)));
    items.extend(others.chain(labeled.iter().copied()));
    if execution.completes().is_some() && !execution.action_is_workflow {
        // A re-run on the failed hosts records only the hosts that haven't succeeded yet.
        items.retain(|item| names(item).last().is_some_and(|name| recorded.contains(name)));
    }
    let mut named = BTreeSet::from_iter(items.iter().flat_map(|item| names(item)));
    named.extend(selection.hosts.keys().map(String::as_str));
    items.extend(recorded.difference(&named));
    let show = |item| Selector::host_in(item).map_or_else(|| format!("the address {item:?}"), str::to_owned);
    let hosts = line("Hosts", items.into_iter().map(show).collect());
    Ok(hosts.into_iter().chain(line("Skipped hosts", selection.skipped.keys().cloned().collect())).collect())
}

fn names(item: &str) -> impl Iterator<Item = &str> {
    item.split(LABEL_SEPARATOR).flat_map(host_names)
}

fn line(label: &str, names: BTreeSet<String>) -> Option<String> {
    let count = names.len();
    let list = Vec::from_iter(names).join(", ");
    let rest = if list.len() > MAX_HOSTS_CHARS { "… (the execution lists all)" } else { "" };
    (count > 0).then(|| format!("{label} ({count}): {list:.MAX_HOSTS_CHARS$}{rest}"))
}

/// Returns the lists in the parameters and their defaults, with secrets masked.
async fn written_lists(services: &Services, execution: &Execution) -> Result<Vec<String>> {
    let plan = match Plan::of_execution(services, execution).await {
        // The snapshot of a draft or a step is stored with its execution.
        Err(DomainError::Invalid(_)) => return Ok(Vec::new()),
        plan => plan?,
    };
    let given = execution.parameters.object();
    let value_of = |name: &str| given.get(name).or_else(|| plan.parameters.get(name)?.get("default"));
    Ok(in_parameters(&plan, &SecretTexts::default(), value_of))
}
