//! Decides whether an attempt goes to another node because this one can't reach its hosts.
//!
//! The node may be the one that is cut off. So the other nodes of the pool try too, before a host counts as unreachable.

use std::time::Duration;

use model::execution::remote_work::ReachSearch;
use model::{Execution, Status, Timestamp};

use crate::Services;

/// Time in which the other nodes get their turns. No node can choose who takes a job, so this may end the search early.
const SEARCH_TIME: Duration = Duration::from_secs(60);
/// Time for which a node leaves a started script to the others, which may all be busy, before it tries again itself.
const OFFER_TIME: Duration = Duration::from_secs(10);

/// Returns `true` if this node should return an attempt's job, because it has left the attempt and another node may get further.
/// Otherwise the node that enqueues the job would always take it too.
pub fn is_for_another_node(services: &Services, execution: &Execution) -> bool {
    let has_obstacle = execution.remote_work.as_ref().is_some_and(|work| work.obstacle.is_some());
    let is_left = has_obstacle && execution.awaits_adoption() && execution.status == Status::Running;
    let Some((nodes, last)) = services.nodes.as_ref().filter(|_| is_left).zip(execution.claim.as_ref()) else {
        return false;
    };
    let runners = nodes.pool_nodes(&execution.pool).runners;
    let now = services.now();
    match search_of(execution).filter(|search| search.nodes.contains(&last.node) && now < search.until) {
        Some(search) => search.nodes.contains(nodes.name()) && is_open(Some(search), nodes.name(), &runners, now),
        None => {
            last.node == nodes.name()
                && runners.iter().any(|node| *node != last.node)
                && execution.check_at.is_some_and(|due| now < due.saturating_add(OFFER_TIME))
        }
    }
}

/// Returns `true` if a node other than the attempt's holder has yet to try, and there is time for that.
pub fn has_candidate(services: &Services, claimed: &Execution) -> bool {
    let Some((nodes, claim)) = services.nodes.as_ref().zip(claimed.claim.as_ref()) else { return false };
    claimed.adoptable
        && claimed.status == Status::Running
        && is_open(search_of(claimed), &claim.node, &nodes.pool_nodes(&claimed.pool).runners, services.now())
}

pub fn search_of(execution: &Execution) -> Option<&ReachSearch> {
    execution.remote_work.as_ref()?.reach_search.as_ref()
}

/// Records that the attempt's holder has failed to reach its hosts.
pub(super) fn note_failure(execution: &mut Execution, now: Timestamp) {
    let Some(claim) = &execution.claim else { return };
    let new = || ReachSearch { nodes: [].into(), until: now.saturating_add(SEARCH_TIME) };
    execution.remote_work.get_or_insert_default().reach_search.get_or_insert_with(new).nodes.insert(claim.node.clone());
}

fn is_open(search: Option<&ReachSearch>, holder: &str, runners: &[String], now: Timestamp) -> bool {
    let has_failed = |node: &String| node == holder || search.is_some_and(|search| search.nodes.contains(node));
    search.is_none_or(|search| now < search.until) && !runners.iter().all(has_failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_ends_once_all_nodes_have_tried_or_its_time_is_over() {
        let now = Timestamp::default();
        let runners = ["n1", "n2", "n3"].map(str::to_owned);
        let search = ReachSearch { nodes: ["n1".to_owned()].into(), until: now.saturating_add(SEARCH_TIME) };
        assert!(is_open(None, "n1", &runners, now));
        assert!(!is_open(None, "n1", &runners[..1], now));
        assert!(is_open(Some(&search), "n2", &runners, now));
        assert!(is_open(Some(&search), "n1", &runners[..2], now));
        assert!(!is_open(Some(&search), "n2", &runners[..2], now));
        assert!(!is_open(Some(&search), "n2", &runners, search.until));
    }
}
