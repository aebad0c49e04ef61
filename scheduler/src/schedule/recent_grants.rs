//! The grants that checks of permits have yet to cover.
//!
//! Every node learns of every grant. During a grace period, a grant is left to the node that requested it. Most permits
//! of short actions are released by then, so they cost the other nodes nothing.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use model::Id;
use tokio::time::Instant;

#[derive(Debug)]
pub(super) struct RecentGrant {
    pub execution: Id,
    pub key: String,
    /// `None` if a check found the grant, which may then be of any age.
    pub token: Option<u64>,
}

#[derive(Debug)]
pub(super) struct RecentGrants {
    /// Each with the end of its grace period, oldest first.
    grants: VecDeque<(Instant, RecentGrant)>,
    grace_period: Duration,
    capacity: usize,
}

impl RecentGrants {
    pub(super) fn new(grace_period: Duration, capacity: usize) -> Self {
        Self { grants: VecDeque::new(), grace_period, capacity }
    }

    /// Begins the grace period of a grant. Returns `false` if there is no room for it.
    pub(super) fn push(&mut self, grant: RecentGrant, now: Instant) -> bool {
        let has_room = self.grants.len() < self.capacity;
        if has_room {
            self.grants.push_back((now + self.grace_period, grant));
        }
        has_room
    }

    /// Returns the time at which the first grace period ends.
    pub(super) fn next_due(&self) -> Option<Instant> {
        self.grants.front().map(|(due, _)| *due)
    }

    /// Returns the keys of the grants whose grace period is over.
    pub(super) fn due_keys(&self, now: Instant) -> impl Iterator<Item = &str> {
        self.grants.range(..self.count_due(now)).map(|(_, grant)| grant.key.as_str())
    }

    /// Returns the token of each key's first grant that is still in its grace period.
    pub(super) fn first_fresh_tokens(&self, now: Instant) -> HashMap<&str, u64> {
        let newest_first = self.grants.range(self.count_due(now)..).rev();
        newest_first.filter_map(|(_, grant)| Some((grant.key.as_str(), grant.token?))).collect()
    }

    /// Removes the grants whose grace period was over at this time, and returns their executions.
    pub(super) fn take_due(&mut self, at: Instant) -> HashSet<Id> {
        let count = self.count_due(at);
        self.grants.drain(..count).map(|(_, grant)| grant.execution).collect()
    }

    pub(super) fn executions(&self) -> HashSet<Id> {
        self.grants.iter().map(|(_, grant)| grant.execution).collect()
    }

    fn count_due(&self, now: Instant) -> usize {
        self.grants.partition_point(|(due, _)| *due <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grants_are_fresh_until_they_are_due() {
        let start = Instant::now();
        let at = |seconds: u8| start + Duration::from_secs(seconds.into());
        let id = |n: u8| Id::of_content(&[n]);
        let mut grants = RecentGrants::new(Duration::from_secs(10), 4);
        for (n, (key, token)) in (0..).zip([("a", Some(1)), ("b", None), ("a", Some(2)), ("a", Some(3)), ("c", None)]) {
            assert_eq!(grants.push(RecentGrant { execution: id(n), key: key.to_owned(), token }, at(n)), n < 4);
        }
        assert_eq!(grants.due_keys(at(10)).collect::<Vec<_>>(), ["a"]);
        assert_eq!(grants.first_fresh_tokens(at(10)), HashMap::from([("a", 2)]));
        assert_eq!(grants.take_due(at(11)), HashSet::from([id(0), id(1)]));
        assert_eq!(grants.executions(), HashSet::from([id(2), id(3)]));
        assert_eq!(grants.next_due(), Some(at(12)));
    }
}
