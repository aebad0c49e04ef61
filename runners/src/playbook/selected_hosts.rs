//! The registered hosts of a playbook, as an inventory that Ansible reads after the playbook's own.

use model::Host;
use model::host::selector::{HostItem, Selector, list_in};
use serde_json::{Value, json};

use crate::runner::{Attempt, AttemptError};

/// The group to which the playbook is limited. A list of names could also match groups of the same names.
pub const GROUP: &str = "squall_selected";

#[derive(Default)]
pub struct SelectedHosts(Vec<Host>);

impl SelectedHosts {
    /// Fails unless the parameter `hosts` has only hosts that admission has selected.
    pub fn read(run: &Attempt<'_>, parameter: &Value) -> Result<Self, AttemptError> {
        let list = list_in(parameter).unwrap_or_default();
        let is_registered = |item| matches!(item, HostItem::Included(Selector::Host(_)));
        if run.execution.selection.is_none() || !HostItem::split(&list).all(is_registered) {
            return Err(AttemptError::new(
                "\"hosts\" takes selectors, such as group:web. For Ansible's own patterns, use \"limit\".",
            ));
        }
        let mut selected = Vec::new();
        for name in list.split(',').filter_map(Selector::host_in) {
            let host = run.hosts.get(name).ok_or_else(|| AttemptError(format!("Host \"{name}\" was deleted.")))?;
            if host.rejected_key.is_some() {
                return Err(AttemptError(format!(
                    "Host \"{name}\" has presented a host key that isn't trusted. Check it with `st2 host test {name}`, or leave it out with -host:{name}."
                )));
            }
            selected.push(host.clone());
        }
        Ok(Self(selected))
    }

    pub fn inventory(&self) -> String {
        let mut groups = json!({});
        for Host { name, login, groups: own, .. } in &self.0 {
            let variables = [
                ("ansible_host", json!(login.address)),
                ("ansible_port", json!(login.port)),
                ("ansible_user", json!(login.user)),
            ];
            groups[GROUP]["hosts"][name] = variables.into_iter().filter(|(_, value)| !value.is_null()).collect();
            for group in own.iter().filter(|group| *group != GROUP) {
                groups[group]["hosts"][name] = Value::Null;
            }
        }
        groups.to_string()
    }

    pub fn has_stored_key(&self, name: &str) -> bool {
        self.0.iter().any(|host| host.name == name && host.key.is_some())
    }
}
