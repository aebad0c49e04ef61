//! The stand-in for a node's groups of hosts.

use domain::hosts::lists::{self, Groups};
use parking_lot::Mutex;

use crate::Result;

#[derive(Debug, Default)]
pub(crate) struct TestGroups {
    members: Groups,
    /// Says which group the test lacks.
    gap: Mutex<Option<String>>,
}

impl TestGroups {
    pub fn new(members: Groups) -> Self {
        Self { members, gap: Mutex::default() }
    }

    pub fn expand(&self, list: &str) -> Result<Vec<String>> {
        if let Some(group) = lists::groups_in(list)?.into_iter().find(|group| !self.members.contains_key(*group)) {
            let gap = format!(
                "The workflow selects group:{group}. List its hosts in the test, as in groups: {{{group}: [one, two]}}"
            );
            return Err(self.gap.lock().get_or_insert(gap).clone());
        }
        lists::expand(list, &self.members)
    }

    /// Fails if a group was missing, so that a test that expects a failure doesn't pass for that reason.
    pub fn require_complete(&self) -> Result<()> {
        self.gap.lock().clone().map_or(Ok(()), Err)
    }
}
