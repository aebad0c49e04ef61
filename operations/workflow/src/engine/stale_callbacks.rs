//! Finds the tasks from which a re-run would wait for a callback without handing out a new URL.

use std::collections::{BTreeMap, BTreeSet};

use api::workflows::WorkflowGraph;
use serde_json::Value;

const CALL: &str = "callback_url(";

/// Returns the JSON of each task in that of a workflow or workbook; nothing unless it uses callbacks.
pub(super) fn task_definitions(document: &str) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    if document.contains(CALL) {
        collect(&serde_json::from_str(document).unwrap_or_default(), &mut found);
    }
    found
}

fn collect(value: &Value, found: &mut BTreeMap<String, String>) {
    match value["tasks"].as_object() {
        Some(tasks) => found.extend(tasks.iter().map(|(name, task)| (name.clone(), task.to_string()))),
        None => value.as_object().into_iter().flatten().for_each(|(_, below)| collect(below, found)),
    }
}

/// Returns the waits for signals, and the tasks that lead to one without passing a call of `callback_url()`.
pub(super) fn affected_tasks(graph: &WorkflowGraph, definitions: &BTreeMap<String, String>) -> Vec<String> {
    let mentions = |task: &str, text: &str| definitions.get(task).is_some_and(|task| task.contains(text));
    let names = definitions.keys().map(String::as_str);
    let mut unvisited = Vec::from_iter(names.filter(|task| mentions(task, "core.wait") && mentions(task, "signal")));
    let mut affected = BTreeSet::new();
    while let Some(task) = unvisited.pop() {
        if affected.insert(task) {
            let sources = graph.edges.iter().filter(|edge| edge.to == task).map(|edge| edge.from.as_str());
            unvisited.extend(sources.filter(|source| !mentions(source, CALL)));
        }
    }
    affected.into_iter().map(str::to_owned).collect()
}
