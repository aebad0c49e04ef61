//! Policies whose target is a host or a group, and not an action.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Host;
use super::selector::Selector;
use crate::{Id, NamePattern, Policy, texts};

/// The hosts for which a policy on hosts has requested one approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtectedHosts {
    pub approval: Id,
    /// Ref of the policy.
    pub policy: String,
    /// Names of registered hosts.
    pub hosts: BTreeSet<String>,
}

impl Policy {
    /// The parameter that names the actions which a policy leaves out.
    pub const EXEMPT: &str = "exempt";

    /// Returns the host or group of an approval or window. Policies of other types have no effect on such a target.
    pub fn host_target(&self) -> Option<Selector<'_>> {
        Selector::parse(&self.resource_ref).filter(|_| self.is_approval() || self.is_window())
    }

    /// Returns `true` if the policy is enabled, and its target includes the host.
    pub fn protects(&self, host: &Host) -> bool {
        self.enabled && self.host_target().is_some_and(|target| host.selectors().any(|own| own == target))
    }

    /// Returns the refs and patterns under `exempt`.
    pub fn exempt_actions(&self) -> Vec<NamePattern> {
        texts(self.parameters.get(Self::EXEMPT)).iter().map(|text| NamePattern::from(text.as_str())).collect()
    }

    pub fn exempts(&self, action: &str) -> bool {
        self.exempt_actions().iter().any(|pattern| pattern.matches(action))
    }
}

/// Returns those of the policies that protect a host.
pub fn protecting<'a>(policies: impl IntoIterator<Item = &'a Policy>, host: &Host) -> impl Iterator<Item = &'a Policy> {
    policies.into_iter().filter(|policy| policy.protects(host))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::host::HostSettings;

    #[test]
    fn only_enabled_approvals_and_windows_protect_hosts() {
        let settings = HostSettings { groups: vec!["prod".to_owned()], ..HostSettings::default() };
        let host = Host::new("web1", crate::Timestamp::default()).with_settings(settings);
        for (target, kind, enabled, expected) in [
            ("group:prod", Policy::APPROVAL, true, true),
            ("host:web1", Policy::WINDOW, true, true),
            ("group:prod", Policy::APPROVAL, false, false),
            ("group:prod", "action.retry", true, false),
            ("group:web1", Policy::APPROVAL, true, false),
            ("host:prod", Policy::APPROVAL, true, false),
            ("*", Policy::WINDOW, true, false),
        ] {
            let policy = json!({
                "id": host.id, "uid": "", "ref": "p.n", "pack": "p", "name": "n",
                "resource_ref": target, "policy_type": kind, "enabled": enabled,
            });
            let policy = Policy::deserialize(policy).unwrap();
            assert_eq!(protecting([&policy], &host).count() == 1, expected, "{policy:?}");
        }
    }
}
