//! The tasks and transitions that tests have taken.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use api::workflow_tests::{MissedTransition, WorkflowCoverage};
use workflow::orquesta::{Conductor, Task};

/// The positions of the transitions that fired, for each task that ran.
#[derive(Debug, Default)]
pub(super) struct Coverage(HashMap<Arc<str>, BTreeSet<usize>>);

impl Coverage {
    pub fn add(&mut self, conductor: &Conductor) {
        let program = conductor.program();
        for instance in &conductor.state().tasks {
            let Some(task) = program.definition.tasks.get(&*instance.id) else { continue };
            let taken = self.0.entry(instance.id.clone()).or_default();
            let edges = program.graph.node_of(&instance.id).into_iter().flat_map(|id| &program.graph.get(id).edges);
            taken.extend(edges.filter(|edge| instance.next.get(&edge.id) == Some(&true)).map(|edge| edge.transition));
            // The graph has no edge for `do: retry`.
            if instance.retry.as_ref().is_some_and(|retry| retry.tally > 0) {
                taken.extend(task.next.iter().rposition(|next| next.targets.iter().any(|target| target == "retry")));
            }
        }
    }

    pub fn report(&self, tasks: &BTreeMap<&String, &Task>) -> WorkflowCoverage {
        let (mut missed_tasks, mut missed_transitions) = (Vec::new(), Vec::new());
        for (&name, task) in tasks {
            let taken = self.0.get(name.as_str());
            if taken.is_none() {
                missed_tasks.push(name.clone());
            }
            let missed = task.next.iter().enumerate().filter(|(at, _)| taken.is_none_or(|taken| !taken.contains(at)));
            missed_transitions.extend(missed.map(|(transition, next)| MissedTransition {
                task: name.clone(),
                transition,
                when: next.when.clone(),
                targets: next.targets.clone(),
            }));
        }
        let transitions = tasks.values().map(|task| task.next.len()).sum();
        WorkflowCoverage { tasks: tasks.len(), transitions, missed_tasks, missed_transitions }
    }
}
