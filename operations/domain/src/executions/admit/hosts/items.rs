//! The selectors in `for_each` of a step.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::Execution;
use model::execution::Purpose;
use model::host::selection::HostSelection;
use model::host::selector::Selector;

use super::lending;
use super::protection;
use super::resolver::{Choosers, Resolver};
use crate::access::acting;
use crate::executions::admit::failed_hosts::require_none_skipped;
use crate::executions::basis::purpose::is_in_cleanup;
use crate::executions::update;
use crate::{Result, Services};

/// Returns an item for each host. The workflow keeps the members of the groups for its later steps, and lists the skipped
/// hosts. Each item's task is checked again.
pub async fn select_items(
    services: &Services,
    workflow: &Execution,
    list: &str,
    is_cleanup: bool,
) -> Result<Vec<String>> {
    let workflow = &*acting::current(services, workflow).await?;
    let purpose = if is_cleanup || is_in_cleanup(services, workflow).await? { Purpose::Cleanup } else { Purpose::Main };
    let mut resolver = Resolver::new(services, workflow, Some(workflow.id), purpose, HostSelection::default()).await?;
    let authors = BTreeSet::from_iter(workflow.authors.iter().cloned());
    let mut items = match resolver.resolve(list, &authors, &Choosers::new()).await {
        Err(refusal) if lending::may_lift(services, &refusal) && lending::is_in_used_workflow(workflow) => {
            Box::pin(resolver.resolve_lent(list, &authors, &Choosers::new())).await?.items
        }
        own => own?.items,
    };
    let mut unused = BTreeMap::new();
    if purpose == Purpose::Cleanup {
        unused = Box::pin(protection::unused_items(services, workflow, &items)).await?;
        // Only selected hosts are skipped. A plain address stays in the list, and its task is refused later.
        unused.retain(|name, _| resolver.selection.hosts.contains_key(name));
        items.retain(|item| Selector::host_in(item).is_none_or(|name| !unused.contains_key(name)));
        Box::pin(protection::left_out::record(services, workflow, &unused)).await?;
    }
    if let Some(rerun) = workflow.continuation.as_ref().filter(|_| purpose != Purpose::Cleanup) {
        require_none_skipped(&resolver.selection, &rerun.failed_hosts)?;
    }
    let HostSelection { groups, skipped, .. } = &resolver.selection;
    let recorded = update(services, workflow.id, |stored, _| {
        let selection = Arc::make_mut(stored.selection.get_or_insert_default());
        let size = |of: &HostSelection| of.groups.len() + of.skipped.len() + of.skipped_by_cleanup.len();
        let known = size(selection);
        selection.groups.extend(groups.clone());
        selection.skipped.extend(skipped.clone());
        selection.skipped_by_cleanup.extend(unused.clone());
        Ok(size(selection) > known)
    });
    Box::pin(recorded).await.map(|_| items)
}
