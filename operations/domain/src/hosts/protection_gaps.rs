//! The hosts that policies no longer protect after a change, or protect under only one of their names. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use model::host::address::canonical;
use model::host::protection::protecting;
use model::{Host, Policy};

const SSH_PORT: u16 = 22;
/// Maximum number of hosts in one warning.
const MAX_NAMED_HOSTS: usize = 20;

/// Hosts, and the policies that may protect them.
#[derive(Debug, Clone, Copy)]
pub struct Estate<'a> {
    pub hosts: &'a [Host],
    pub policies: &'a [Policy],
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Gap {
    /// Ref of the policy.
    pub policy: String,
    pub cause: Cause,
    pub host: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The host has left the group, or the policy no longer applies to it.
    Uncovered,
    /// The host is removed, so a plain address reaches its machine unprotected.
    Removed,
    /// The host is still protected, but its former address isn't.
    Moved,
    /// The host has the address and port of a protected one.
    SecondName,
}

fn machine(host: &Host) -> (String, u16) {
    (canonical(host.address()), host.login.port.unwrap_or(SSH_PORT))
}

/// Returns `true` if `new` is the policy `old`, or one with the same effect.
fn replaces(new: &Policy, old: &Policy) -> bool {
    new.policy_type == old.policy_type && (new.reference == old.reference || new.parameters == old.parameters)
}

impl<'a> Estate<'a> {
    fn by_machine(self) -> BTreeMap<(String, u16), Vec<&'a Host>> {
        let mut machines = BTreeMap::<_, Vec<_>>::new();
        self.hosts.iter().for_each(|host| machines.entry(machine(host)).or_default().push(host));
        machines
    }

    fn protects_like(self, host: &Host, old: &Policy) -> bool {
        protecting(self.policies, host).any(|new| replaces(new, old))
    }

    /// Returns the hosts through which a protected machine can be reached without its policy.
    pub fn second_names(self) -> BTreeSet<Gap> {
        let mut gaps = BTreeSet::new();
        for hosts in self.by_machine().values().filter(|hosts| hosts.len() > 1) {
            for policy in self.policies.iter().filter(|policy| hosts.iter().any(|host| policy.protects(host))) {
                let open = hosts.iter().filter(|host| !self.protects_like(host, policy));
                gaps.extend(open.map(|host| Gap::new(policy, Cause::SecondName, host)));
            }
        }
        gaps
    }
}

/// Returns the gaps that a change opens.
pub fn between(before: Estate<'_>, after: Estate<'_>) -> BTreeSet<Gap> {
    let by_name = BTreeMap::from_iter(after.hosts.iter().map(|host| (&host.name, host)));
    let machines = after.by_machine();
    let mut gaps = &after.second_names() - &before.second_names();
    for old in before.hosts {
        let successors = machines.get(&machine(old)).map_or(&[][..], Vec::as_slice);
        for policy in protecting(before.policies, old) {
            let cause = match by_name.get(&old.name) {
                Some(new) if !after.protects_like(new, policy) => Cause::Uncovered,
                _ if successors.iter().any(|new| after.protects_like(new, policy)) => continue,
                Some(_) => Cause::Moved,
                None => Cause::Removed,
            };
            gaps.insert(Gap::new(policy, cause, old));
        }
    }
    gaps
}

impl Gap {
    fn new(policy: &Policy, cause: Cause, host: &Host) -> Self {
        Self { policy: policy.reference.clone(), cause, host: host.name.clone() }
    }

    /// Returns a line for the host's entry in a plan.
    pub fn detail(&self) -> String {
        let policy = &self.policy;
        match self.cause {
            Cause::Uncovered | Cause::Removed => format!("loses the protection of policy {policy}"),
            Cause::Moved => format!("its former address loses the protection of policy {policy}"),
            Cause::SecondName => format!("reaches a protected machine without the policy {policy}"),
        }
    }
}

/// Returns a warning for each policy and cause.
pub fn summarize(gaps: &BTreeSet<Gap>) -> Vec<String> {
    let gaps = Vec::from_iter(gaps);
    let describe = |alike: &[&Gap]| {
        let Gap { policy, cause, .. } = alike.first()?;
        let mut hosts = Vec::from_iter(alike.iter().take(MAX_NAMED_HOSTS).map(|gap| gap.host.as_str())).join(", ");
        if alike.len() > MAX_NAMED_HOSTS {
            hosts = format!("{hosts} and {} more", alike.len() - MAX_NAMED_HOSTS);
        }
        Some(match cause {
            Cause::Uncovered => format!("These hosts lose the protection of the policy {policy}: {hosts}."),
            Cause::Removed => {
                format!("The addresses of these removed hosts lose the protection of the policy {policy}: {hosts}.")
            }
            Cause::Moved => {
                format!("The former addresses of these hosts lose the protection of the policy {policy}: {hosts}.")
            }
            Cause::SecondName => format!(
                "These hosts have the address and port of a host that the policy {policy} protects, but the policy \
                 doesn't apply to them: {hosts}."
            ),
        })
    };
    gaps.chunk_by(|a, b| (&a.policy, a.cause) == (&b.policy, b.cause)).filter_map(describe).collect()
}

#[cfg(test)]
mod tests {
    use model::Timestamp;
    use model::host::HostSettings;
    use serde_json::json;

    use super::*;

    /// The hosts and the policy after a change, and its gaps.
    type Case<'a> = (&'a [&'a str], Policy, &'a [(Cause, &'a str)]);

    /// Reads `name address group`.
    fn host(line: &&str) -> Host {
        let words = Vec::from_iter(line.split(' ').map(str::to_owned));
        let settings =
            HostSettings { address: Some(words[1].clone()), groups: words[2..].to_vec(), ..Default::default() };
        Host::new(&words[0], Timestamp::default()).with_settings(settings)
    }

    fn policy(name: &str, target: &str, approver: &str) -> Policy {
        let policy = json!({
            "id": Host::derive_id(name), "uid": "", "ref": name, "pack": "p", "name": name, "resource_ref": target,
            "policy_type": Policy::APPROVAL, "parameters": {"users": [approver]},
        });
        serde_json::from_value(policy).unwrap()
    }

    #[test]
    fn protection_gaps_are_found_by_name_and_by_address() {
        let prod = policy("prod", "group:prod", "ana");
        let before = Estate { hosts: &[host(&"web1 a prod")], policies: std::slice::from_ref(&prod) };
        let cases: [Case<'_>; 10] = [
            (&["web1 a prod", "web2 b test"], prod.clone(), &[]),
            (&["web1 a test"], prod.clone(), &[(Cause::Uncovered, "web1")]),
            (&["web1 a prod"], Policy { enabled: false, ..prod.clone() }, &[(Cause::Uncovered, "web1")]),
            (&["web1 a live"], policy("live", "group:live", "ana"), &[]),
            (&["web1 a test"], policy("test", "group:test", "bob"), &[(Cause::Uncovered, "web1")]),
            (&[], prod.clone(), &[(Cause::Removed, "web1")]),
            (&["www1 A prod"], prod.clone(), &[]),
            (&["www1 a test"], prod.clone(), &[(Cause::Removed, "web1")]),
            (&["web1 b prod"], prod.clone(), &[(Cause::Moved, "web1")]),
            (&["web1 a prod", "www1 a. test"], prod.clone(), &[(Cause::SecondName, "www1")]),
        ];
        for (hosts, policy, expected) in cases {
            let gaps = between(before, Estate { hosts: &Vec::from_iter(hosts.iter().map(host)), policies: &[policy] });
            assert_eq!(Vec::from_iter(gaps.iter().map(|gap| (gap.cause, gap.host.as_str()))), expected, "{hosts:?}");
        }
    }
}
