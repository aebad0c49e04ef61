//! The selectors in `for_each` of a step.

use std::collections::BTreeSet;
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
    if purpose == Purpose::Cleanup {
        // They aren't recorded as skipped, because later steps and re-runs would then leave them out too.
        let unused = Box::pin(protection::unused_items(services, workflow, &items)).await?;
        items.retain(|item| Selector::host_in(item).is_none_or(|name| !unused.contains(name)));
    }
    if let Some(rerun) = workflow.continuation.as_ref().filter(|_| purpose != Purpose::Cleanup) {
        require_none_skipped(&resolver.selection, &rerun.failed_hosts)?;
    }
    let HostSelection { groups, skipped, .. } = &resolver.selection;
    let recorded = update(services, workflow.id, |stored, _| {
        let selection = Arc::make_mut(stored.selection.get_or_insert_default());
        let known = selection.groups.len() + selection.skipped.len();
        selection.groups.extend(groups.clone());
        selection.skipped.extend(skipped.clone());
        Ok(selection.groups.len() + selection.skipped.len() > known)
    });
    Box::pin(recorded).await.map(|_| items)
}
