//! The hosts and items of steps, as far as their file shows them.

use std::collections::BTreeSet;

use expr::workflow::steps::is_template;
use model::has_text;
use model::host::selector::{HostItem, Selector, has_selector};
use serde_json::Value;

use super::syntax::APPROVAL_ACTION;
use super::{Body, Step, Steps};

impl Steps {
    /// For an approval in the main list, returns the constant groups of the later loops that must succeed. The approval
    /// fixes the members of these groups, so asking for it is pointless if one of them is empty.
    pub(super) fn groups_after_approval(&self, approval: &Step) -> BTreeSet<String> {
        if !matches!(&approval.body, Body::Action { reference, .. } if reference == APPROVAL_ACTION) {
            return BTreeSet::new();
        }
        let later = self.main.iter().skip_while(|step| step.name != approval.name).skip(1);
        let required = later.filter(|step| step.condition.is_none() && !step.allows_failure);
        let lists = required.filter_map(|step| step.for_each.as_ref()?.as_str()).filter(|list| !is_template(list));
        let group = |item| match item {
            HostItem::Included(Selector::Group(name)) | HostItem::Excluded(Selector::Group(name)) => {
                Some(name.to_owned())
            }
            _ => None,
        };
        lists.flat_map(HostItem::split).filter_map(group).collect()
    }

    /// Returns `true` if a step's `for_each` has selectors, or reads a parameter with `format: host`.
    pub fn loops_over_hosts(&self, step: &Step) -> bool {
        let names_hosts = |text: &str| {
            has_selector(text)
                || text.starts_with("group:")
                || self.host_parameters.iter().any(|name| expr::may_read(text, name))
        };
        step.for_each.as_ref().is_some_and(|list| has_text(list, &names_hosts))
    }
}

impl Step {
    /// Returns `true` if the step reads the item of the enclosing loop. If the step has a loop of its own, its inputs
    /// see that loop's item instead.
    pub fn reads_outer_item(&self) -> bool {
        self.controls().any(|(_, value)| reads_item(value)) || self.for_each.is_none() && self.reads_own_item()
    }

    /// Returns `true` if its inputs or its nested steps read `item`.
    pub fn reads_own_item(&self) -> bool {
        self.inputs().into_iter().any(|(_, value)| reads_item(value)) || self.nested().any(Self::reads_outer_item)
    }
}

fn reads_item(value: &Value) -> bool {
    has_text(value, &|text| expr::may_read(text, "item"))
}
