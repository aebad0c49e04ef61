//! Advice for a plain name that has failed, and that is also the name of a registered host.

use std::collections::BTreeMap;

use crate::runner::Attempt;

/// Returns a sentence to append for each of these names that is registered, unless the attempt has selected that host.
pub async fn find(run: &Attempt<'_>, mut names: Vec<&str>) -> BTreeMap<String, String> {
    names.retain(|name| run.execution.selection.as_ref().is_none_or(|selection| !selection.hosts.contains_key(*name)));
    let registered = Box::pin(domain::hosts::named(run.services, names)).await.unwrap_or_default();
    let hint = |name| {
        format!(" A plain name doesn't use the address and key of the registered host. Did you mean host:{name}?")
    };
    registered.into_keys().map(|name| (name.clone(), hint(name))).collect()
}
