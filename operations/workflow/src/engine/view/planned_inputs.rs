//! The work that a workflow has decided on, and for which no execution may exist yet.

use model::{Json, Timestamp};
use serde_json::Value;
use workflow_state::limits::MAX_PAGE;
use workflow_state::{Reader, WorkflowRow};

use crate::engine::storage::{Loader, is_order};
use crate::engine::{Effect, Result, load_conductor};
use crate::orquesta::Env;

#[derive(Debug)]
pub enum Planned {
    /// The input of a task, or of one of its items. The script of a step has no registered action.
    Input { task: String, item: Option<u32>, action: String, input: Json },
    /// An item of a step that loops over hosts.
    Host(String),
    /// The `for_each` of such a step, as it is written.
    Loop { action: String, list: String },
}

/// Returns the launches in the outbox, the items of the loops that are under way, and the written inputs of later tasks.
/// The input of an item is left out if it depends on the datastore or on the pack's configuration.
pub async fn planned(state: &dyn Reader, head: &WorkflowRow, now: Timestamp) -> Result<Vec<Planned>> {
    let loader = Loader::new(state, head.id);
    let mut found = Vec::new();
    for entry in state.outbox(head.id, MAX_PAGE).await?.iter().filter(|entry| is_order(&entry.launch)) {
        if let Effect::Launch(order) = loader.effect(&entry.launch).await? {
            found.push(Planned::Input { task: order.task, item: order.item, action: order.action, input: order.input });
        }
    }
    let Some(mut conductor) = load_conductor(state, head).await? else { return Ok(found) };
    let keys = expr::FetchedKeys::default();
    let requests = budget::wait::compute(|| conductor.items_under_way(Env { keys: &keys, now })).await;
    for (task, request) in requests {
        let Value::String(action) = request.action else { continue };
        found.push(Planned::Input { task: task.to_string(), item: request.item, action, input: request.input });
    }
    for staged in conductor.state().staged.values() {
        let Some(step) = conductor.step(&staged.id) else { continue };
        let items = staged.item_values.iter().flat_map(|items| items.iter()).filter_map(Value::as_str);
        let hosts = items.filter(|item| step.has_item_as_host || model::host::selector::has_selector(item));
        found.extend(hosts.map(|item| Planned::Host(item.to_owned())));
    }
    let program = conductor.program();
    let staged = conductor.state().staged.values().filter(|staged| !staged.completed).map(|staged| &*staged.id);
    let active = conductor.state().tasks.iter().filter(|task| !task.status.is_completed() && !task.is_superseded);
    let current = staged.chain(active.map(|task| &*task.id)).filter_map(|task| program.graph.node_of(task));
    found.extend(super::later_inputs::from_tasks(program, current.collect()));
    Ok(found)
}
