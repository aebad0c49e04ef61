//! Advice about registered hosts, for a login that has failed.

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

/// Returns a sentence to append if the attempt has selected a registered host of this name.
pub fn login_test(run: &Attempt<'_>, name: &str) -> Option<String> {
    let is_selected = run.execution.selection.as_ref()?.hosts.contains_key(name);
    is_selected.then(|| format!(" For details, run: st2 host test {name}"))
}
