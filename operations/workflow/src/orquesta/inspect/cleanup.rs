//! Check that each task belongs either to the main tasks or to one section of the cleanup.

use super::fault::{self, FaultCause, InspectionFault, SpecLocation};
use crate::orquesta::{CleanupSection, Definition, Graph, Node};

pub fn faults(definition: &Definition, graph: &Graph) -> Vec<InspectionFault> {
    let mut found = Vec::new();
    let mut add = |message: String, place: SpecLocation, cause: Option<FaultCause>| {
        found.push(InspectionFault { cause, ..InspectionFault::at(message, place.spec, place.schema) });
    };
    if definition.cleanup.is_empty() && definition.cleanup_timeout.is_some() {
        add("cleanup_timeout requires on_failure or finally.".to_owned(), fault::section("cleanup_timeout"), None);
    }
    for (section, names) in &definition.cleanup {
        for (at, name) in names.iter().enumerate() {
            let place = fault::section(section.key()).entry(at);
            let Some(node) = graph.node_of(name).map(|id| graph.get(id)).filter(|node| node.command.is_none()) else {
                add(format!("The task \"{name}\" is not defined."), place, Some(FaultCause::UnknownTask(name.clone())));
                continue;
            };
            if node.section != Some(*section) {
                add(format!("The task \"{name}\" is in both on_failure and finally. Keep one of them."), place, None);
            } else if !node.cyclic && node.sources.iter().any(|source| graph.get(*source).section == node.section) {
                let message = format!(
                    "The task \"{name}\" would run twice, because another task leads to it. List only the first tasks."
                );
                add(message, place, None);
            }
        }
    }
    let group = |node: &Node| node.section.map_or("the main tasks", CleanupSection::key);
    for node in graph.nodes() {
        for edge in &node.edges {
            let target = graph.get(edge.target);
            if target.command.is_none() && target.section != node.section {
                let (name, own, other) = (&target.name, group(target), group(node));
                let message = format!("The task \"{name}\" belongs to {own}, so {other} can't lead to it.");
                add(message, fault::transition(&node.name, edge.transition, "do"), None);
            }
        }
    }
    found
}
