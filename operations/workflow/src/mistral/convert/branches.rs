//! Notes on how the two languages run and join branches, and on what a task sees of other branches.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Converter, ResultRead};
use crate::orquesta::{Definition, Document, Graph, Join};

impl Converter<'_> {
    pub(super) fn check_branches(&mut self) {
        if !self.flow.parallel.is_empty() {
            self.note("tasks", "If the workflow fails, Orquesta starts no further tasks in other branches.");
        }
        let mut publishers = BTreeMap::<&str, Vec<&str>>::new();
        for (name, task) in &self.workflow.tasks {
            let path = format!("tasks.{name}");
            let is_parallel = self.flow.parallel.contains(name.as_str());
            let is_repeated = self.flow.repeated.contains(name.as_str());
            if is_parallel && self.flow.is_in_loop(name) {
                self.note(&path, "Orquesta doesn't keep apart the runs of a loop that overlap with other branches.");
            }
            match task.join {
                Some(Join::Count(_)) => {
                    self.note(&format!("{path}.join"), "In Orquesta, the join runs again for later arrivals.");
                }
                Some(Join::All) if is_repeated || self.flow.is_in_loop(name) => {
                    self.note(&format!("{path}.join"), "In Orquesta, the join runs again if the tasks before it do.");
                }
                Some(Join::All) if !task.on_error.is_empty() || !task.on_complete.is_empty() => {
                    let text = "In Orquesta, a join that can't be reached fails the workflow without any transition.";
                    self.note(&format!("{path}.join"), text);
                }
                Some(Join::All) | None => {}
            }
            for variable in task.published_values().map(|(variable, _)| variable) {
                publishers.entry(variable).or_default().push(name);
            }
        }
        for (variable, mut tasks) in publishers {
            tasks.dedup();
            let conflicts = |task: &&str| {
                self.flow.parallel.contains(task) && (tasks.len() > 1 || self.flow.repeated.contains(task))
            };
            if tasks.iter().any(conflicts) {
                let text = "Where parallel branches meet or end, Orquesta may keep another value of";
                self.note("tasks", format!("{text} \"{variable}\"."));
            }
        }
    }

    /// Notes the results of other tasks that Orquesta shows in another form, or doesn't find.
    pub(super) fn check_result_reads(&mut self, definition: &Value) {
        let Ok(document) = Document::from_value(definition.clone()) else { return };
        let graph = Graph::compose(&Definition::read(&document));
        // These tasks begin a route of their own, and expressions see only their own route and those before it.
        let is_split = |name: &&String| {
            graph.node_of(&self.names[*name]).map(|node| graph.get(node)).is_some_and(|node| node.split && !node.cyclic)
        };
        let in_routes = self.flow.with_descendants(self.workflow.tasks.keys().filter(is_split).map(String::as_str));
        for ResultRead { path, reader, task: name } in std::mem::take(&mut self.reads) {
            let Some(task) = self.workflow.tasks.get(&name) else { continue };
            let read = format!("\"task({name}).result\"");
            if !task.items.is_empty() {
                let shape = "{items: [{result: …, status: …}, …]}";
                self.note(&path, format!("In Orquesta, {read} has the form {shape}."));
            }
            if !task.keep_result {
                self.note(&path, format!("Orquesta has no \"keep-result\", so {read} is not null."));
            }
            let is_in_route = in_routes.contains(name.as_str());
            let is_uncertain = reader.map_or(is_in_route, |reader| {
                self.flow.parallel.contains(name.as_str())
                    && (is_in_route || self.flow.repeated.contains(reader) || !self.flow.leads_to(&name, reader))
            });
            if is_uncertain {
                self.note(&path, format!("Orquesta may not find {read} in another branch: publish it."));
            }
        }
    }
}
