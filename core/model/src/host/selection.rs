//! The registered hosts that an execution's selectors stood for at its admission.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::HostLogin;
use super::selector::Selector;
use crate::{Object, OwnedPrincipal};

/// The parameters stay as they were written, so a new run of them gets the current members of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HostSelection {
    /// By the name of the parameter.
    pub lists: BTreeMap<String, HostList>,
    /// The only registered hosts that the execution can log in to, by name.
    pub hosts: BTreeMap<String, SelectedHost>,
    /// The members that groups had when the run first named them.
    pub groups: BTreeMap<String, Vec<String>>,
    /// Members of groups that are left out, each with the reason.
    pub skipped: BTreeMap<String, String>,
    /// The protected hosts that a workflow's cleanup has skipped, each with the reason.
    ///
    /// A workflow that has any can't succeed. Unlike the hosts in `skipped`, they stay available to later steps and
    /// re-runs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub skipped_by_cleanup: BTreeMap<String, String>,
    /// For a workflow: the users whose rights its tasks need on nodes of release 0.5.0. Those nodes don't read marks.
    pub suppliers: BTreeSet<OwnedPrincipal>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostList {
    /// `host:NAME` and plain addresses.
    pub items: Vec<String>,
    /// Those who need the right to use the hosts, unless the execution acts as a team.
    pub users: BTreeSet<OwnedPrincipal>,
    /// Set if the action's author chose the hosts.
    pub is_fixed: bool,
    /// Set if the caller has no right to the hosts, and reaches them through the rights of the action's authors. The
    /// rights of `users` are then checked even in a team's execution.
    #[serde(default, skip_serializing_if = "crate::execution::is_default")]
    pub is_lent: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelectedHost {
    pub login: HostLogin,
    /// Set if only a group has selected it, so that maintenance skips it.
    pub is_optional: bool,
}

/// A host in the record of an approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovedHost {
    pub login: HostLogin,
    pub groups: BTreeSet<String>,
}

impl HostList {
    pub fn registered(&self) -> impl Iterator<Item = &str> {
        self.items.iter().filter_map(|item| Selector::host_in(item))
    }
}

impl HostSelection {
    /// Replaces the selectors in the parameters with their hosts.
    pub fn expand(&self, parameters: &mut Object) {
        for (name, list) in &self.lists {
            if let Some(value) = parameters.get_mut(name) {
                *value = if value.is_array() { Value::from(list.items.clone()) } else { list.items.join(",").into() };
            }
        }
    }

    pub fn skip(&mut self, name: &str, reason: String) {
        self.hosts.remove(name);
        self.lists.values_mut().for_each(|list| list.items.retain(|item| Selector::host_in(item) != Some(name)));
        self.skipped.insert(name.to_owned(), reason);
    }
}
