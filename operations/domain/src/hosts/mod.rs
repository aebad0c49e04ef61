//! Registered hosts. Work reads the ones that it names from the store, so its cost doesn't depend on how many there are,
//! and no node acts on a former address.

pub mod directory;
pub mod last_tests;
pub mod lists;
pub mod protection_gaps;
pub mod ssh_keys;
pub mod trust;

use std::collections::{BTreeMap, BTreeSet};

use model::execution::hosts::host_key;
use model::host::address::{canonical, is_numeric};
use model::host::selector::{HostItem, Selector};
use model::{Host, Key, Versioned};
use store::{Batch, Condition, Query, StoreExt};

use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{DomainError, Missing, Result, Services};

/// Number of names in one query.
const NAMES_PER_QUERY: usize = 500;

pub type HostsByName = BTreeMap<String, Host>;

pub async fn read(services: &Services, name: &str) -> Result<Versioned<Host>> {
    Ok(services.store.read(Host::derive_id(name)).await?.ok_or_else(|| Missing::Host(name.to_owned()))?)
}

pub async fn find(services: &Services, query: Query) -> Result<HostsByName> {
    Ok(services.store.find_all::<Host>(&query).await?.into_iter().map(|host| (host.name.clone(), host.doc)).collect())
}

/// Returns those of the hosts that exist.
pub async fn named(services: &Services, names: Vec<&str>) -> Result<HostsByName> {
    let mut found = HostsByName::new();
    for names in names.chunks(NAMES_PER_QUERY) {
        let ids = names.iter().map(|name| Host::derive_id(name)).collect();
        found.extend(find(services, Query::filter(Condition::IdIn(ids))).await?);
    }
    Ok(found)
}

/// Returns the hosts that have one of these texts as their name or address, in any spelling.
pub async fn known_as(services: &Services, texts: &[&str]) -> Result<HostsByName> {
    let mut spellings = BTreeSet::new();
    let mut addresses = Vec::new();
    for text in texts {
        let usual = canonical(text);
        if is_numeric(text) {
            addresses.push(usual.clone());
        } else {
            spellings.insert(format!("{usual}."));
        }
        spellings.extend([host_key(text), usual]);
    }
    let mut found = HostsByName::new();
    if !addresses.is_empty() {
        let directory = services.catalog.current_host_directory().await?;
        let names = addresses.iter().filter_map(|address| directory.unusual.get(address)).flatten();
        found = named(services, names.map(String::as_str).collect()).await?;
    }
    let keys = Vec::from_iter(spellings.into_iter().map(Key::from));
    for keys in keys.chunks(NAMES_PER_QUERY) {
        for field in ["name", "address"] {
            found.extend(find(services, Query::filter(Condition::In(field, keys.to_vec()))).await?);
        }
    }
    Ok(found)
}

pub async fn in_group(services: &Services, group: &str) -> Result<HostsByName> {
    find(services, Query::filter(Condition::Has("groups", group.to_owned()))).await
}

async fn has_members(services: &Services, group: &str) -> Result<bool> {
    let members = Query::filter(Condition::Has("groups", group.to_owned()));
    Ok(services.store.find_first::<Host>(&members).await?.is_some())
}

pub async fn require_members(services: &Services, group: &str) -> Result<()> {
    if has_members(services, group).await? { Ok(()) } else { Err(empty_group(group)) }
}

pub(crate) fn empty_group(group: &str) -> DomainError {
    DomainError::Invalid(format!("No host is in group \"{group}\". `st2 host list` shows the hosts with their groups."))
}

/// Returns `true` if a list names a registered host, or a group that has one.
pub async fn is_any_known(services: &Services, list: &str) -> Result<bool> {
    for group in lists::groups_in(list).map_err(DomainError::Invalid)? {
        if has_members(services, group).await? {
            return Ok(true);
        }
    }
    let names = HostItem::split(list).filter_map(|item| match item {
        HostItem::Included(Selector::Host(name)) | HostItem::Excluded(Selector::Host(name)) => Some(name),
        _ => None,
    });
    Ok(!named(services, names.collect()).await?.is_empty())
}

/// Changes a host with a compare-and-set, and returns it. A change of its rejected key is published, because lists are
/// searched for those. The caller publishes any other change that caches depend on.
pub async fn change(services: &Services, name: &str, edit: &(dyn Fn(&mut Host) + Sync)) -> Result<Host> {
    let mut conflicts = ConflictRetries::default();
    loop {
        let stored = read(services, name).await?;
        let (mut changed, mut batch) = (stored.clone(), Batch::new());
        edit(&mut changed.doc);
        batch.update(&changed);
        if changed == stored || conflicts.commit(&*services.store, batch, is_overtaken).await? {
            if changed.rejected_key != stored.rejected_key {
                services.publish_change::<Host>(changed.id);
            }
            return Ok(changed.doc);
        }
    }
}
