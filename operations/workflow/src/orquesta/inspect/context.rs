//! Check for variables that are read before they are assigned.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use expr::workflow::{each_text, variables};
use fixedbitset::FixedBitSet;
use serde_json::Value;

use super::expressions::each_property;
use super::fault::{self, FaultCause, InspectionFault, SpecLocation};
use crate::orquesta::{Assignment, CleanupSection, Definition, Graph, NodeId, Transition};

/// Maximum number of steps along paths of the graph. Faults beyond this limit are found when expressions are evaluated.
const MAX_STEPS: usize = 50_000;
const MAX_FAULTS: usize = 1_000;

/// Set of variables, by number. There can be tens of thousands of sets.
type Names = Arc<FixedBitSet>;

pub fn faults(definition: &Definition, graph: &Graph, given: &[&str]) -> Vec<InspectionFault> {
    let mut check = Check { numbers: HashMap::new(), faults: Vec::new(), known: HashSet::new() };
    let mut assigned = FixedBitSet::new();
    for name in given {
        assigned.grow_and_insert(check.number(name));
    }
    check.section("input", &definition.inputs, &mut assigned);
    check.section("vars", &definition.vars, &mut assigned);
    if let Some(timeout) = &definition.timeout {
        check.look(&fault::section("timeout"), timeout, &assigned);
    }
    check.tasks(definition, graph, None, &mut assigned);
    // The output is first evaluated before the cleanup.
    check.section("output", &definition.output, &mut assigned.clone());
    for section in definition.cleanup.keys() {
        check.tasks(definition, graph, Some(*section), &mut assigned);
    }
    check.faults
}

struct Check {
    numbers: HashMap<String, usize>,
    faults: Vec<InspectionFault>,
    /// The same faults as a set, to find duplicates.
    known: HashSet<InspectionFault>,
}

impl Check {
    fn number(&mut self, name: &str) -> usize {
        let next = self.numbers.len();
        *self.numbers.entry(name.to_owned()).or_insert(next)
    }

    /// Returns the variables that are assigned after a transition.
    fn after(&mut self, transition: &Transition, assigned: &Names) -> Names {
        let mut after = assigned.clone();
        for publication in &transition.publish {
            let number = self.number(&publication.name);
            if !after.contains(number) {
                Arc::make_mut(&mut after).grow_and_insert(number);
            }
        }
        after
    }

    /// Checks the main tasks or those of a section, and adds the variables that they may publish.
    fn tasks(
        &mut self,
        definition: &Definition,
        graph: &Graph,
        section: Option<CleanupSection>,
        assigned: &mut FixedBitSet,
    ) {
        let begin: Names = Arc::new(assigned.clone());
        let reaching = reaching(definition, graph, &begin, self);
        let starts = section.map_or(graph.starts(), |section| graph.cleanup_starts(section));
        self.ways(definition, graph, starts, &begin, &reaching);
        let nodes = graph.nodes().iter().filter(|node| node.section == section);
        for task in nodes.filter_map(|node| definition.tasks.get(&*node.name)) {
            for publication in task.next.iter().flat_map(|next| &next.publish) {
                assigned.grow_and_insert(self.number(&publication.name));
            }
        }
    }

    fn section(&mut self, name: &str, entries: &[Assignment], assigned: &mut FixedBitSet) {
        let place = fault::section(name);
        for entry in entries {
            self.look(&place.entry(entry.entry), &entry.value, assigned);
            let number = self.number(&entry.name);
            assigned.grow_and_insert(number);
        }
    }

    /// Checks a transition, which doesn't see variables that other transitions publish. Returns the variables that are
    /// assigned after it.
    fn transition(&mut self, task: &str, at: usize, transition: &Transition, assigned: &Names) -> Names {
        if let Some(when) = &transition.when {
            self.look(&fault::transition(task, at, "when"), &Value::String(when.clone()), assigned);
        }
        let place = fault::transition(task, at, "publish");
        let mut assigned = assigned.clone();
        for publication in &transition.publish {
            self.look(&place.entry(publication.entry), &publication.value, &assigned);
            Arc::make_mut(&mut assigned).grow_and_insert(self.number(&publication.name));
        }
        assigned
    }

    /// Checks all expressions of a value.
    fn look(&mut self, place: &SpecLocation, value: &Value, assigned: &FixedBitSet) {
        let mut found = Vec::new();
        each_text(value, &mut |text| found.extend(variables(&Value::String(text.to_owned()))));
        for variable in found {
            let mut messages = Vec::new();
            if variable.name.starts_with("__") {
                messages.push(format!(
                    "Variable \"{}\" that is prefixed with double underscores is considered a private variable and \
                     cannot be referenced.",
                    variable.name
                ));
            }
            if self.numbers.get(&variable.name).is_none_or(|number| !assigned.contains(*number)) {
                messages.push(format!("Variable \"{}\" is referenced before assignment.", variable.name));
            }
            for message in messages {
                let fault = InspectionFault {
                    language: Some(Some(variable.language.as_str())),
                    expression: Some(variable.expression.clone()),
                    cause: Some(FaultCause::UnavailableVariable(variable.name.clone())),
                    ..InspectionFault::at(message, &place.spec, &place.schema)
                };
                if self.faults.len() < MAX_FAULTS && self.known.insert(fault.clone()) {
                    self.faults.push(fault);
                }
            }
        }
    }

    /// Checks tasks along the paths through the graph, breadth first. A join sees the variables of all paths to it.
    ///
    /// As in StackStorm, paths that reach a task after it was checked are ignored, although it may fail on them.
    fn ways(&mut self, definition: &Definition, graph: &Graph, starts: &[NodeId], begin: &Names, reaching: &[Names]) {
        let mut queue: VecDeque<(NodeId, Names)> = starts.iter().map(|id| (*id, begin.clone())).collect();
        // Variables with which each task was checked. More variables can't cause more faults.
        let mut seen: HashMap<NodeId, Vec<Names>> = HashMap::new();
        let mut steps = 0;
        while let Some((id, names)) = queue.pop_front() {
            let node = graph.get(id);
            let Some(task) = definition.tasks.get(&*node.name) else { continue };
            let names = if node.barrier.is_some() { reaching[id as usize].clone() } else { names };
            let before = seen.entry(id).or_default();
            steps += 1 + before.len();
            if steps > MAX_STEPS {
                return;
            }
            if before.iter().any(|known| known.is_subset(&names)) {
                continue;
            }
            before.push(names.clone());
            each_property(&node.name, task, &mut |place, value| match value {
                Value::Array(items) => {
                    items.iter().enumerate().for_each(|(at, item)| self.look(&place.entry(at), item, &names));
                }
                value => self.look(place, value, &names),
            });
            for (at, transition) in task.next.iter().enumerate() {
                let after = self.transition(&node.name, at, transition, &names);
                let targets = transition.targets.iter().filter_map(|target| graph.node_of(target));
                let targets = targets.filter(|target| !seen.contains_key(target));
                // There are no steps left for more of them.
                let room = MAX_STEPS.saturating_sub(steps + queue.len());
                queue.extend(targets.take(room).map(|target| (target, after.clone())));
            }
        }
    }
}

/// Returns for each node the variables that are assigned on any path to it.
fn reaching(definition: &Definition, graph: &Graph, begin: &Names, check: &mut Check) -> Vec<Names> {
    let count = graph.nodes().len();
    let mut reaching: Vec<Names> = vec![begin.clone(); count];
    if !graph.nodes().iter().any(|node| node.barrier.is_some()) {
        return reaching;
    }
    let mut queued = vec![true; count];
    let mut queue: VecDeque<usize> = (0..count).collect();
    while let Some(at) = queue.pop_front() {
        queued[at] = false;
        let node = &graph.nodes()[at];
        let Some(task) = definition.tasks.get(&*node.name) else { continue };
        for edge in &node.edges {
            let target = edge.target as usize;
            let after = check.after(&task.next[edge.transition], &reaching[at]);
            if !after.is_subset(&reaching[target]) {
                Arc::make_mut(&mut reaching[target]).union_with(&after);
                if !std::mem::replace(&mut queued[target], true) {
                    queue.push_back(target);
                }
            }
        }
    }
    reaching
}
