//! All hosts with their groups, which lists and forms page through and search. Work reads only
//! [`HostDirectory::unusual`], and only to match a plain IP address.

use std::collections::BTreeMap;

use model::Host;
use model::host::address::canonical;
use store::{Query, Store, StoreError, StoreExt};

#[derive(Debug, Default)]
pub struct HostDirectory {
    /// Sorted by name.
    pub hosts: Vec<Host>,
    /// The members of each group, as positions in `hosts`.
    pub groups: BTreeMap<String, Vec<usize>>,
    /// The hosts whose address has an unusual spelling, keyed by its canonical form. A query of the store for that form
    /// wouldn't find them.
    pub unusual: BTreeMap<String, Vec<String>>,
}

impl HostDirectory {
    pub async fn read(store: &dyn Store) -> Result<Self, StoreError> {
        let mut hosts = Vec::from_iter(store.find_all::<Host>(&Query::all()).await?.into_iter().map(|host| host.doc));
        hosts.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        let mut groups = BTreeMap::<String, Vec<usize>>::new();
        let mut unusual = BTreeMap::<String, Vec<String>>::new();
        for (position, host) in hosts.iter().enumerate() {
            let address = canonical(host.address());
            if !address.eq_ignore_ascii_case(host.address()) {
                unusual.entry(address).or_default().push(host.name.clone());
            }
            for group in &host.groups {
                groups.entry(group.clone()).or_default().push(position);
            }
        }
        Ok(Self { hosts, groups, unusual })
    }
}
