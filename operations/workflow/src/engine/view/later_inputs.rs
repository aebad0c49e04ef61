//! The inputs of the tasks that a workflow may still reach, as its definition writes them.

use std::collections::BTreeSet;

use model::host::selector::list_in;

use super::planned_inputs::Planned;
use crate::orquesta::{NodeId, Program};

/// Returns the inputs of all main tasks.
pub fn of_program(program: &Program) -> Vec<Planned> {
    from_tasks(program, program.graph.starts().to_vec())
}

/// Returns the inputs of these main tasks, of the tasks that may follow them, and of their nested lists.
pub(super) fn from_tasks(program: &Program, mut next: Vec<NodeId>) -> Vec<Planned> {
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    while let Some(id) = next.pop() {
        let node = program.graph.get(id);
        if node.section.is_some() || !seen.insert(id) {
            continue;
        }
        next.extend(node.edges.iter().map(|edge| edge.target));
        let Some(task) = program.definition.tasks.get(&*node.name) else { continue };
        let Some(action) = task.action.clone() else { continue };
        if let Some(step) = &task.step {
            let list = step.for_each.as_ref().filter(|_| step.has_item_as_host).and_then(list_in);
            found.extend(list.map(|list| Planned::Loop { action: action.clone(), list }));
            found.extend(step.nested_list().iter().flat_map(|list| of_program(&Program::from_document(list))));
        }
        found.push(Planned::Input {
            task: node.name.to_string(),
            item: None,
            action,
            input: task.input.clone().into(),
        });
    }
    found
}
