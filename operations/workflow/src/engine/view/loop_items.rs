//! The items of loops, as the preview of a re-run names them.

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::workflow::each_text;
use expr::workflow::steps::names;
use model::host::selector::{HostItem, Selector};
use serde_json::Value;

use crate::orquesta::{Conductor, Status, TaskState};

/// The recorded items of one task.
#[derive(Debug, Clone, Default)]
pub struct LoopItems {
    values: Arc<[Value]>,
    /// Set if the list comes only from the file and the workflow's parameters. Any other may have parts of a secret.
    is_from_input: bool,
    has_item_as_host: bool,
}

impl LoopItems {
    pub fn new(conductor: &Conductor, task: &str, route: u32) -> Self {
        let state = conductor.state();
        let staged = state.staged.values().find(|staged| *staged.id == *task && staged.route == route);
        let latest = || state.tasks.iter().rfind(|instance| *instance.id == *task && instance.route == route);
        let values = staged.and_then(|staged| staged.item_values.clone()).or_else(|| latest()?.item_values.clone());
        let step = conductor.step(task);
        let list = step.and_then(|step| step.for_each.as_ref());
        let mut is_from_input = list.is_some();
        let is_input = |name: &String| conductor.program().definition.inputs.iter().any(|input| input.name == *name);
        each_text(list.unwrap_or(&Value::Null), &mut |text| {
            is_from_input &= names(text).is_ok_and(|read| read.variables.iter().all(is_input));
        });
        Self {
            values: values.unwrap_or_default(),
            is_from_input,
            has_item_as_host: step.is_some_and(|step| step.has_item_as_host),
        }
    }

    /// Returns the registered host on which an item of a step runs.
    pub fn host(&self, item: u32) -> Option<&str> {
        self.registered_host(item).filter(|_| self.has_item_as_host)
    }

    /// Returns an item that is a registered host, a text or a number, unless it may be a part of a secret.
    pub fn label(&self, item: u32, has_secrets: bool) -> Option<String> {
        if let Some(host) = self.registered_host(item) {
            return Some(host.to_owned());
        }
        match self.values.get(item as usize).filter(|_| self.is_from_input && !has_secrets)? {
            Value::String(text) => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    fn registered_host(&self, item: u32) -> Option<&str> {
        match Vec::from_iter(HostItem::split(self.values.get(item as usize)?.as_str()?))[..] {
            [HostItem::Included(Selector::Host(name))] => Some(name),
            _ => None,
        }
    }
}

/// Returns the latest instances that have succeeded, and that no re-run has superseded.
pub fn kept_successes(conductor: &Conductor) -> Vec<&TaskState> {
    let instances = conductor.state().tasks.iter();
    let latest = BTreeMap::from_iter(instances.map(|instance| ((&instance.id, instance.route), instance)));
    latest.into_values().filter(|instance| instance.status == Status::Succeeded && !instance.is_superseded).collect()
}
