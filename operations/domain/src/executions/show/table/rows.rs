//! The rows of a table. A host has one, however the steps name it. Another item has one for each time that it is listed.

use std::collections::{HashMap, HashSet};

use model::Id;

use super::facts::Facts;
use super::host::Host;
use super::items::Item;
use crate::hosts::lists::{self, Groups};

pub(super) type RowId = usize;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum RowKey {
    Host(String),
    /// The key of an item, and the number of equal ones before it.
    Value(Id, usize),
    /// An item of which only the place is known.
    Place(String),
}

/// The place of an item among the equal ones of its list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Occurrence {
    /// From 0.
    pub number: usize,
    pub is_last: bool,
    pub is_cleanup: bool,
}

#[derive(Debug)]
pub(super) struct Row {
    pub name: String,
    pub is_host: bool,
    /// The reason why a group has left this host out.
    pub skip_reason: Option<String>,
    /// The reason why a cleanup has left the host out. It doesn't affect the row's state.
    pub cleanup_skip_reason: Option<String>,
}

#[derive(Debug)]
pub(super) struct Rows<'a> {
    pub all: Vec<Row>,
    by_key: HashMap<RowKey, RowId>,
    groups: &'a Groups,
    /// The keys of all hosts that the run names.
    hosts: HashSet<String>,
    /// The name for each address; `None` if several share it.
    names: HashMap<String, Option<Host>>,
    /// The hosts that each item stands for; `None` if the steps disagree.
    hosts_of_items: HashMap<Id, Option<String>>,
}

impl<'a> Rows<'a> {
    pub fn new(facts: &'a Facts) -> Self {
        let mut rows = Self {
            all: Vec::new(),
            by_key: HashMap::new(),
            groups: &facts.groups,
            hosts: HashSet::new(),
            names: HashMap::new(),
            hosts_of_items: HashMap::new(),
        };
        for (host, _) in facts.runs.iter().chain(facts.tasks.values().flatten()).flat_map(|work| &work.hosts) {
            rows.learn_host(host);
        }
        for masked in facts.outlines.values() {
            for step in &masked.outline.steps {
                let lists = step.instances.iter().map(|instance| &instance.items).chain(&step.forecast);
                for item in lists.flatten().filter(|item| item.hosts.is_some()) {
                    rows.learn_item(masked.mask.item(item, step.has_constant_items));
                }
            }
        }
        rows
    }

    fn learn_host(&mut self, host: &Host) {
        self.hosts.insert(host.key());
        if let Some(address) = host.address.clone().filter(|address| *address != host.key()) {
            let known = self.names.entry(address).or_insert_with(|| Some(host.clone()));
            known.take_if(|known| known.key() != host.key());
        }
    }

    fn learn_item(&mut self, item: Item) {
        let Some(list) = item.hosts else { return };
        self.hosts_in(&list).iter().flatten().for_each(|host| self.learn_host(host));
        if let Some(key) = item.key {
            self.hosts_of_items.entry(key).or_insert_with(|| Some(list.clone())).take_if(|known| *known != list);
        }
    }

    pub fn knows_groups_in(&self, list: &str) -> bool {
        lists::groups_in(list).is_ok_and(|named| named.iter().all(|group| self.groups.contains_key(*group)))
    }

    /// Returns `None` unless each entry of the list is a host, or a group whose members are known.
    pub fn hosts_in(&self, list: &str) -> Option<Vec<Host>> {
        let items =
            lists::expand(list, self.groups).ok().filter(|items| !items.is_empty() && self.knows_groups_in(list))?;
        items.iter().map(|item| Host::parse(item)).collect()
    }

    /// Returns the hosts that an item stands for, here or in another step.
    pub fn hosts_of(&self, item: &Item) -> Option<Vec<Host>> {
        match item.hosts.as_ref().or_else(|| self.hosts_of_items.get(&item.key?)?.as_ref()) {
            Some(list) => self.hosts_in(list),
            None => {
                let hosts = self.hosts_in(item.name.as_ref()?)?;
                let is_known = |host: &Host| self.hosts.contains(&host.key()) || self.names.contains_key(&host.key());
                hosts.iter().all(is_known).then_some(hosts)
            }
        }
    }

    fn named<'h>(&'h self, host: &'h Host) -> &'h Host {
        let name = self.names.get(&host.key()).and_then(Option::as_ref);
        name.filter(|_| host.address.is_none()).unwrap_or(host)
    }

    pub fn find_host(&self, host: &Host) -> Option<RowId> {
        self.by_key.get(&RowKey::Host(self.named(host).key())).copied()
    }

    pub fn add_host(&mut self, host: &Host) -> RowId {
        let host = self.named(host).clone();
        self.add(RowKey::Host(host.key()), host.label(), true)
    }

    /// Returns the rows of an item. `place` names it if nothing else does.
    pub fn add_item(&mut self, item: &Item, place: String, occurrence: Occurrence) -> Vec<RowId> {
        if let Some(hosts) = self.hosts_of(item) {
            let mut seen = HashSet::new();
            return hosts.iter().map(|host| self.add_host(host)).filter(|row| seen.insert(*row)).collect();
        }
        let name = item.name.clone().unwrap_or_else(|| place.clone());
        let Some(key) = item.key else { return vec![self.add(RowKey::Place(place), name, false)] };
        // A cleanup that lists an item more often than the main steps do adds no row.
        let is_surplus = occurrence.is_cleanup && !self.by_key.contains_key(&RowKey::Value(key, occurrence.number));
        let number = if is_surplus { 0 } else { occurrence.number };
        let mut rows = vec![self.add(RowKey::Value(key, number), name, false)];
        if occurrence.is_last && !is_surplus {
            // A list that has the item less often doesn't say which ones it means.
            let later = (number + 1..).map_while(|later| self.by_key.get(&RowKey::Value(key, later)).copied());
            rows.extend(later);
        }
        rows
    }

    fn add(&mut self, key: RowKey, name: String, is_host: bool) -> RowId {
        *self.by_key.entry(key).or_insert_with(|| {
            self.all.push(Row { name, is_host, skip_reason: None, cleanup_skip_reason: None });
            self.all.len() - 1
        })
    }

    /// Numbers the rows whose name an earlier one has.
    pub fn make_names_unique(&mut self) {
        let mut taken = HashSet::new();
        let mut repeats = HashMap::<String, usize>::new();
        for row in &mut self.all {
            let name = row.name.clone();
            while !taken.insert(row.name.clone()) {
                let number = repeats.entry(name.clone()).or_insert(1);
                *number += 1;
                row.name = format!("{name} ({number})");
            }
        }
    }
}
