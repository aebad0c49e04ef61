//! The marks of a task's items. The items that run can differ from its list: steps expand selectors, and retries keep theirs.

use std::collections::{BTreeMap, BTreeSet};

use model::host::selector::{HostItem, Selector, chosen_items, has_selector};
use model::origin::{Chooser, Marks};
use serde_json::Value;

pub(super) struct ItemMarks<'a> {
    list: &'a [Value],
    marks: &'a Marks,
    of_any: Marks,
    /// If the list has selectors: each user, with the items of which they have chosen a part.
    chosen: Option<BTreeMap<&'a Chooser, Vec<HostItem<'a>>>>,
}

impl<'a> ItemMarks<'a> {
    pub fn new(list: &'a [Value], marks: &'a Marks) -> Self {
        if marks.is_empty() {
            return Self { list, marks, of_any: Marks::default(), chosen: None };
        }
        let each = Vec::from_iter(list.iter().enumerate().map(|(at, item)| (item, marks.member(&at.to_string()))));
        let of_any =
            each.iter().map(|(item, marks)| marks.clone().changed(Some(item))).collect::<Marks>().bounded(None);
        let has_selectors =
            list.iter().all(Value::is_string) && list.iter().filter_map(Value::as_str).any(has_selector);
        let chosen_by = |user: &'a Chooser| {
            let items =
                each.iter().flat_map(|(item, marks)| chosen_items(item, &marks.clone().filter(|by, _| by == user)));
            (user, items.collect())
        };
        let users = BTreeSet::from_iter(marks.choosers().map(|(by, _)| by));
        let chosen = has_selectors.then(|| users.into_iter().map(chosen_by).collect());
        Self { list, marks, of_any, chosen }
    }

    /// Returns marks that cover each item.
    pub const fn of_any(&self) -> &Marks {
        &self.of_any
    }

    /// Returns the marks of `item()` for the element that runs as this item. `names` are those before `in`.
    pub fn of_item(&self, index: usize, element: &Value, names: &[String]) -> Marks {
        if self.marks.is_empty() {
            return Marks::default();
        }
        let marks = match (&self.chosen, element.as_str()) {
            _ if self.list.get(index) == Some(element) && self.chosen.is_none() => {
                self.marks.member(&index.to_string())
            }
            (Some(chosen), Some(host)) => {
                self.of_any.clone().filter(|by, _| chosen.get(by).is_none_or(|items| may_select(items, host)))
            }
            _ => self.of_any.clone(),
        };
        match (names, element) {
            ([_, ..], Value::Array(_)) => {
                names.iter().enumerate().map(|(at, name)| marks.member(&at.to_string()).under(name)).collect()
            }
            ([name], _) => marks.under(name),
            _ => marks,
        }
    }
}

fn may_select(chosen: &[HostItem<'_>], host: &str) -> bool {
    let selects = |item: &HostItem<'_>| {
        matches!(item, HostItem::Included(Selector::Group(_))) || HostItem::split(host).any(|own| own == *item)
    };
    chosen.iter().any(selects)
}
