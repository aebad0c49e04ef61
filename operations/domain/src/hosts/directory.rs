//! All hosts with their groups, which lists and forms page through and search. Work never reads it.

use std::collections::BTreeMap;

use model::Host;
use store::{Query, Store, StoreError, StoreExt};

#[derive(Debug, Default)]
pub struct HostDirectory {
    /// Sorted by name.
    pub hosts: Vec<Host>,
    /// The members of each group, as positions in `hosts`.
    pub groups: BTreeMap<String, Vec<usize>>,
}

impl HostDirectory {
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        let mut hosts = Vec::from_iter(store.find_all::<Host>(&Query::all()).await?.into_iter().map(|host| host.doc));
        hosts.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        let mut groups = BTreeMap::<String, Vec<usize>>::new();
        for (position, host) in hosts.iter().enumerate() {
            for group in &host.groups {
                groups.entry(group.clone()).or_default().push(position);
            }
        }
        Ok(Self { hosts, groups })
    }
}
