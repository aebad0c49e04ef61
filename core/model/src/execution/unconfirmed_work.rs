//! Commands that may have outlasted their execution, on hosts that its run has locked.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::resource::{index, resource};
use crate::{Id, Timestamp};

/// The reason why locks outlast their run. It exists from the commit that completes the execution until its hosts have
/// confirmed the end, or a person has released them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnconfirmedWork {
    /// Id of the execution.
    pub id: Id,
    /// By their names in the execution's result.
    pub hosts: BTreeMap<String, UnconfirmedHost>,
    /// Keys of the locks that stay.
    pub locks: BTreeSet<String>,
    pub since: Timestamp,
    /// Time at which a runner next asks the hosts.
    pub check_at: Timestamp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnconfirmedHost {
    /// Keys of the host's own locks.
    pub keys: BTreeSet<String>,
    /// Set for an address that is neither registered nor locked. It may be another name for any locked host.
    pub is_unknown: bool,
}

resource!(UnconfirmedWork: "unconfirmed_work", |work| {
    "lock": List = Vec::from_iter(work.locks.iter().cloned()),
    since check_at: Int,
}, [index(&["lock", "since"]), index(&["check_at"])]);

impl UnconfirmedWork {
    /// Drops the hosts that keep no lock, and the locks that no host keeps. Returns `false` if nothing is left.
    pub fn prune(&mut self) -> bool {
        self.hosts.retain(|_, host| host.is_unknown || !host.keys.is_disjoint(&self.locks));
        if self.hosts.values().all(|host| !host.is_unknown) {
            let keys = BTreeSet::from_iter(self.hosts.values().flat_map(|host| &host.keys));
            self.locks.retain(|lock| keys.contains(lock));
        }
        !self.locks.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_host_keeps_all_locks_and_others_keep_their_own() {
        let host =
            |key: &str, is_unknown| (key.to_owned(), UnconfirmedHost { keys: [key.to_owned()].into(), is_unknown });
        let mut work = UnconfirmedWork {
            id: Id::of_content(b""),
            hosts: [host("a", false), host("unlocked", false), host("alias", true)].into(),
            locks: ["a", "b"].map(str::to_owned).into(),
            since: Timestamp::default(),
            check_at: Timestamp::default(),
        };
        assert!(work.prune() && work.locks.len() == 2 && work.hosts.len() == 2);
        work.hosts.remove("alias");
        assert!(work.prune() && work.locks == ["a".to_owned()].into());
        work.hosts.remove("a");
        assert!(!work.prune());
    }
}
