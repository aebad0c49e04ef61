//! Places the outermost loops, whose items become rows.

use std::collections::HashMap;

use api::executions::CellState;
use model::Id;
use model::execution::outline::InstanceOutline;

use super::super::items::Item;
use super::super::rows::{Occurrence, RowId};
use super::super::work::Work;
use super::steps::Step;
use super::{Grid, Mark, Scope};

/// One item of a loop, over all attempts and re-runs.
struct Slot<'a> {
    /// Its place in the list.
    index: usize,
    key: SlotKey,
    item: Item,
    attempts: Vec<&'a Work>,
    /// Its mark if it has no execution.
    absence: Mark,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum SlotKey {
    /// The key of an item, and the number of equal ones before it in its list.
    Value(Id, usize),
    Index(usize),
}

#[derive(Default)]
struct Slots<'a> {
    all: Vec<Slot<'a>>,
    by_key: HashMap<SlotKey, usize>,
}

impl<'a> Slots<'a> {
    fn add(&mut self, index: usize, (key, item): &(SlotKey, Item), absence: Mark) -> &mut Slot<'a> {
        let at = *self.by_key.entry(*key).or_insert_with(|| {
            self.all.push(Slot { index, key: *key, item: item.clone(), attempts: Vec::new(), absence });
            self.all.len() - 1
        });
        &mut self.all[at]
    }
}

fn with_keys(items: impl IntoIterator<Item = Item>) -> Vec<(SlotKey, Item)> {
    let mut counts = HashMap::<Id, usize>::new();
    let with_key = |(index, item): (usize, Item)| {
        let of_value = |key| SlotKey::Value(key, *counts.entry(key).and_modify(|count| *count += 1).or_default());
        (item.key.map_or(SlotKey::Index(index), of_value), item)
    };
    items.into_iter().enumerate().map(with_key).collect()
}

impl<'a> Grid<'a> {
    /// Returns `true` if the loop has failed.
    pub(super) fn place_loop(&mut self, step: &Step<'a>) -> bool {
        let column = step.column;
        let mut slots = self.listed_slots(step);
        self.add_attempts(step, &mut slots);
        if slots.all.is_empty() {
            self.place_unstarted(step, false);
            return step.error.is_some();
        }
        let mut has_failed = false;
        let mut has_finished = true;
        let is_cleanup = self.columns[column].cleanup.is_some();
        for slot in slots.all {
            if self.is_too_large() {
                break;
            }
            let occurrence = match slot.key {
                SlotKey::Value(key, number) => {
                    let is_last = !slots.by_key.contains_key(&SlotKey::Value(key, number + 1));
                    Occurrence { number, is_last, is_cleanup }
                }
                SlotKey::Index(_) => Occurrence { number: 0, is_last: true, is_cleanup },
            };
            let rows = self.rows_of(step, &slot, occurrence);
            has_finished &= slot.attempts.last().is_some_and(|work| work.outcome.state == CellState::Succeeded);
            if slot.attempts.is_empty() {
                has_failed |= slot.absence.cell.state == CellState::Failed;
                self.put_all(column, &rows, &slot.absence);
            } else {
                has_failed |= self.place_attempts(step, &slot.attempts, Scope { rows: &rows, ..Scope::default() });
            }
        }
        match step.error.as_ref().filter(|_| !has_failed) {
            Some(error) if has_finished => self.overrule(column, error),
            Some(error) => {
                self.columns[column].has_own_work = true;
                self.put(column, None, error);
            }
            None => {}
        }
        has_failed || step.error.is_some()
    }

    /// Returns the items of the step's present lists, in order.
    fn listed_slots(&self, step: &Step<'a>) -> Slots<'a> {
        let mut slots = Slots::default();
        let mut instances = self.instances(step);
        if instances.is_empty() && step.attempts.is_empty() {
            let absence = step.absence.clone().unwrap_or_else(|| CellState::NotStarted.into());
            for (index, item) in with_keys(self.forecast(step).unwrap_or_default()).iter().enumerate() {
                slots.add(index, item, absence.clone());
            }
        }
        let latest = instances.last().map(|instance| instance.id);
        instances.retain(|instance| !instance.is_superseded || Some(instance.id) == latest);
        let Some(workflow) = step.workflow else { return slots };
        let is_current = self.is_current(step);
        for instance in instances {
            for (index, item) in self.items_of(step, workflow.id, instance).iter().enumerate() {
                let absence = match instance.items[index].has_succeeded.filter(|_| is_current) {
                    Some(false) => step
                        .error
                        .clone()
                        .unwrap_or_else(|| Mark::with_cause(CellState::Failed, "It has failed without an execution.")),
                    Some(true) => Mark::deleted(),
                    None => Mark { at: Some(instance.started), ..CellState::NotStarted.into() },
                };
                slots.add(index, item, absence);
            }
        }
        slots
    }

    fn items_of(&self, step: &Step<'a>, workflow: Id, instance: &InstanceOutline) -> Vec<(SlotKey, Item)> {
        let Some(masked) = self.facts.outlines.get(&workflow) else { return Vec::new() };
        let is_constant = step.outline.is_some_and(|outline| outline.has_constant_items);
        with_keys(instance.items.iter().map(|item| masked.mask.item(item, is_constant)))
    }

    /// Gives each execution to its item, which an earlier list may have had in another place.
    fn add_attempts(&self, step: &Step<'a>, slots: &mut Slots<'a>) {
        let mut lists = HashMap::new();
        for &work in &step.attempts {
            let Some((place, index)) = work.task.as_ref().zip(work.item_index()) else { continue };
            let items = lists.entry(place.instance).or_insert_with(|| {
                let steps = self.facts.outlines.get(&place.parent).into_iter().flat_map(|masked| &masked.outline.steps);
                let mut instances = steps.filter(|step| step.name == place.name).flat_map(|step| &step.instances);
                let own = instances.find(|instance| Some(instance.id) == place.instance);
                own.map(|instance| self.items_of(step, place.parent, instance)).unwrap_or_default()
            });
            let unknown = (SlotKey::Index(index), Item::default());
            slots.add(index, items.get(index).unwrap_or(&unknown), CellState::NotStarted.into()).attempts.push(work);
        }
    }

    /// An execution names an item that the outline doesn't.
    fn rows_of(&mut self, step: &Step<'a>, slot: &Slot<'a>, occurrence: Occurrence) -> Vec<RowId> {
        let place = format!("{}[{}]", self.columns[step.column].path, slot.index);
        let latest = slot.attempts.last();
        let own = latest.and_then(|work| work.item.as_ref());
        let hosts = Vec::from_iter(latest.into_iter().flat_map(|work| &work.hosts).map(|(host, _)| host.label()));
        match (slot.item.key, own) {
            (None, Some(own)) => self.rows.add_item(own, place, occurrence),
            (None, None) => {
                self.rows.add_item(&Item { hosts: Some(hosts.join(",")), ..Item::default() }, place, occurrence)
            }
            (Some(_), _) => {
                let host = hosts.first().filter(|_| hosts.len() == 1).cloned();
                let name = own.and_then(|own| own.name.clone()).or(host).unwrap_or(place);
                self.rows.add_item(&slot.item, name, occurrence)
            }
        }
    }
}
