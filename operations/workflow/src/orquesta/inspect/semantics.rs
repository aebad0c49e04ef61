//! Check of task names, transition targets and joins.

use super::fault::{self, FaultCause, InspectionFault, SpecLocation};
use super::joins;
use crate::orquesta::{COMMANDS, Definition, Graph};

pub fn faults(definition: &Definition, graph: &Graph) -> Vec<InspectionFault> {
    let mut found = Vec::new();
    let mut add = |message: String, place: SpecLocation, cause: Option<FaultCause>| {
        found.push(InspectionFault { cause, ..InspectionFault::at(message, place.spec, place.schema) });
    };
    for (name, task) in &definition.tasks {
        if COMMANDS.contains(&name.as_str()) {
            add(format!("The task name \"{name}\" is reserved with special function."), fault::task(name), None);
        }
        if task.with.is_some() && task.action.is_none() {
            add("The action property is required for with items task.".to_owned(), fault::task(name), None);
        }
    }
    if graph.starts().is_empty() && !definition.tasks.is_empty() {
        add(
            "Unable to identify any tasks to start the workflow. If the workflow has a loop, please add a task that \
             serves as an entry point (or lead) into the loop."
                .to_owned(),
            fault::section("tasks"),
            None,
        );
    }
    for node in graph.nodes() {
        let Some(task) = definition.tasks.get(&*node.name) else { continue };
        for (at, transition) in task.next.iter().enumerate() {
            for target in &transition.targets {
                if !definition.tasks.contains_key(target) && !COMMANDS.contains(&target.as_str()) {
                    let place = fault::transition(&node.name, at, "do");
                    add(
                        format!("The task \"{target}\" is not defined."),
                        place,
                        Some(FaultCause::UnknownTask(target.clone())),
                    );
                }
            }
        }
    }
    for join in joins::unreachable(graph) {
        let name = &graph.get(join).name;
        add(
            format!(
                "The join task \"{name}\" is unreachable. A join task is determined to be unreachable if there are \
                 nested forks from multi-referenced tasks that join on the said task. This is ambiguous to the \
                 workflow engine because it does not know at which level should the join occurs."
            ),
            fault::task(name),
            None,
        );
    }
    found
}
