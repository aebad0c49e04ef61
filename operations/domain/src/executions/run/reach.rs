//! Decides whether an attempt goes to another node because a host doesn't answer this one.
//!
//! The node may be the one that is cut off. So the other nodes of the pool try too, before the host counts as unreachable.

use std::time::Duration;

use model::execution::remote_work::ReachSearch;
use model::{Execution, Status, Timestamp};

use crate::Services;

/// Time in which the other nodes get their turns. No node can choose who takes a job, so this may end the search early.
const SEARCH_TIME: Duration = Duration::from_secs(60);

/// Returns `true` if the attempt's holder has already failed to reach its hosts.
pub fn has_tried(claimed: &Execution) -> bool {
    search_of(claimed).zip(claimed.claim.as_ref()).is_some_and(|(search, claim)| search.nodes.contains(&claim.node))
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
