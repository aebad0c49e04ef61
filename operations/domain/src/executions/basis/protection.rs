//! Decides what the policies on its hosts require of an execution. No I/O.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Policy;
use model::execution::Purpose;

/// Number of hosts that a message names.
const MAX_NAMED_HOSTS: usize = 50;

/// An approval, or a closed window, that protects some hosts of an execution and doesn't exempt it.
#[derive(Debug, Clone)]
pub struct Protection {
    pub policy: Arc<Policy>,
    /// Names of registered hosts.
    pub hosts: BTreeSet<String>,
    /// The hosts for which the execution has a consent under this policy.
    pub approved: BTreeSet<String>,
    /// For a cleanup: the hosts on which its run has started work that this policy doesn't exempt.
    pub used: BTreeSet<String>,
}

/// A policy that keeps an execution from some of its hosts.
#[derive(Debug, Clone)]
pub struct Obstacle {
    pub kind: ObstacleKind,
    pub policy: Arc<Policy>,
    pub hosts: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObstacleKind {
    Unapproved,
    Closed,
    /// A cleanup can't wait, and has nothing to undo on these hosts.
    Unused,
}

/// Returns the obstacles that keep an execution from its protected hosts. It may log in only if there are none.
pub fn obstacles(purpose: Purpose, protections: &[Protection]) -> Vec<Obstacle> {
    let obstacle = |Protection { policy, hosts, approved, used }: &Protection| {
        let (kind, hosts) = match purpose {
            Purpose::Cleanup => (ObstacleKind::Unused, hosts - used),
            _ if policy.is_window() => (ObstacleKind::Closed, hosts.clone()),
            _ => (ObstacleKind::Unapproved, hosts - approved),
        };
        (!hosts.is_empty()).then(|| Obstacle { kind, policy: policy.clone(), hosts })
    };
    protections.iter().filter_map(obstacle).collect()
}

/// Lists the first hosts, and counts the others.
pub fn list(hosts: &BTreeSet<String>) -> String {
    let named = Vec::from_iter(hosts.iter().take(MAX_NAMED_HOSTS).map(String::as_str)).join(", ");
    match hosts.len().saturating_sub(MAX_NAMED_HOSTS) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

impl Obstacle {
    /// Returns the error of an execution that can't wait.
    pub fn refusal(&self) -> String {
        let reason = match self.kind {
            ObstacleKind::Unapproved => {
                "This run has no approval for that. Squall can ask only before a task starts, so the hosts must be known \
                 by then, and can't come from an external secret. If the policy or the group has just changed, run it again."
            }
            ObstacleKind::Closed => "Its window is closed.",
            ObstacleKind::Unused => "A cleanup can reach only the protected hosts that its run has used.",
        };
        format!("Policy {} protects {}. {reason}", self.policy.reference, list(&self.hosts))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::executions::basis::Basis;
    use crate::executions::basis::decision::{Facts, Question, Verdict, decide};

    fn policy(name: usize, kind: &str) -> Arc<Policy> {
        let policy = json!({
            "id": model::Id::of_content(b""), "uid": "", "ref": format!("p.{name}"), "pack": "p", "name": "",
            "resource_ref": "group:prod", "policy_type": kind,
        });
        Arc::new(serde_json::from_value(policy).unwrap())
    }

    fn protections() -> impl Strategy<Value = Vec<Protection>> {
        let hosts = || prop::collection::btree_set("[a-d]", 0..4);
        let kind = prop::sample::select(vec![Policy::APPROVAL, Policy::WINDOW]);
        prop::collection::vec((kind, hosts(), hosts(), hosts()), 0..4).prop_map(|all| {
            let protection = |(name, (kind, hosts, approved, used))| Protection {
                policy: policy(name, kind),
                hosts,
                approved,
                used,
            };
            all.into_iter().enumerate().map(protection).collect()
        })
    }

    fn verdict(basis: &Basis<'_>, protections: &[Protection], has_action_policy: bool) -> Verdict {
        let approval_policy = has_action_policy.then(|| policy(9, Policy::APPROVAL));
        decide(basis, Facts { protections: protections.to_vec(), approval_policy, ..Facts::default() })
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(120), ..ProptestConfig::default() })]

        #[test]
        fn work_starts_exactly_if_every_policy_is_satisfied(all in protections(), has_action_policy: bool) {
            let is_satisfied =
                |one: &Protection| one.hosts.iter().all(|host| one.policy.is_approval() && one.approved.contains(host));
            let verdict = verdict(&Basis::of_request("ana", "p.a"), &all, has_action_policy);
            prop_assert_eq!(matches!(verdict, Verdict::Start), !has_action_policy && all.iter().all(is_satisfied));
            prop_assert!(verdict.refusal().is_none());
        }

        #[test]
        fn each_policy_asks_once_and_only_for_further_hosts(mut all in protections()) {
            let mut asked = BTreeSet::new();
            let last = loop {
                let question = match verdict(&Basis::of_request("ana", "p.a"), &all, false) {
                    Verdict::Ask(Question::Hosts(question)) => question,
                    last => break last,
                };
                prop_assert!(question.policy.is_approval() && asked.insert(question.policy.reference.clone()));
                let own = all.iter_mut().find(|one| one.policy == question.policy).unwrap();
                prop_assert!(question.hosts.is_subset(&own.hosts) && question.hosts.is_disjoint(&own.approved));
                own.approved.extend(question.hosts);
            };
            // All approvals come before the wait for a window, so none is left to ask for when the window opens.
            prop_assert!(all.iter().all(|one| one.policy.is_window() || one.hosts.is_subset(&one.approved)));
            let is_closed = all.iter().any(|one| one.policy.is_window() && !one.hosts.is_empty());
            prop_assert_eq!(matches!(last, Verdict::Wait), is_closed);
        }

        #[test]
        fn a_cleanup_never_waits_and_reaches_only_used_hosts(all in protections()) {
            let basis = Basis { purpose: Purpose::Cleanup, is_task: true, ..Basis::of_request("ana", "p.a") };
            let has_used_all = all.iter().all(|one| one.hosts.is_subset(&one.used));
            match verdict(&basis, &all, false) {
                Verdict::Start => prop_assert!(has_used_all),
                Verdict::Refuse(_) => prop_assert!(!has_used_all),
                other => prop_assert!(false, "{:?}", other),
            }
        }
    }
}
