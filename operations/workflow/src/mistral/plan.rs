//! Graph of a workflow. A reverse workflow becomes a direct one: the requirements of a task lead to it, and it joins
//! them.

use std::collections::{BTreeMap, BTreeSet};

use super::{Result, Target, Workbook, Workflow};
use crate::orquesta::spec::Join;

/// Workflow with the tasks that lead to each task.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Plan {
    pub workflow: Workflow,
    sources: BTreeMap<String, BTreeSet<String>>,
}

impl Plan {
    /// Returns the plan of a workflow. For a reverse workflow, `target` is the requested task. Fails with a message for
    /// the author of the workflow.
    pub fn new(workbook: &Workbook, name: &str, target: Option<&str>) -> Result<Self> {
        let (_, workflow) = workbook.find(name).ok_or_else(|| format!("Unable to find the workflow \"{name}\"."))?;
        let mut workflow = workflow.clone();
        if workflow.is_reverse {
            let target = target.ok_or_else(|| {
                format!("The workflow \"{name}\" is reverse: the parameter \"task_name\" must name the task to reach.")
            })?;
            keep_requirements(&mut workflow, target)?;
        }
        let mut sources: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (name, task) in &workflow.tasks {
            for (_, target) in task.transitions().filter(|(_, target)| workflow.tasks.contains_key(&target.name)) {
                sources.entry(target.name.clone()).or_default().insert(name.clone());
            }
        }
        Ok(Self { workflow, sources })
    }

    /// Returns the tasks that no transition leads to.
    pub fn starts(&self) -> impl Iterator<Item = &String> {
        self.workflow.tasks.keys().filter(|name| !self.sources.contains_key(*name))
    }

    /// Returns the tasks with a transition to the given one.
    pub fn sources(&self, task: &str) -> impl Iterator<Item = &String> {
        self.sources.get(task).into_iter().flatten()
    }
}

/// Removes all tasks that the target doesn't need, and makes the workflow a direct one.
fn keep_requirements(workflow: &mut Workflow, target: &str) -> Result<()> {
    let mut needed = BTreeSet::new();
    let mut open = vec![target.to_owned()];
    while let Some(name) = open.pop() {
        let task = workflow.tasks.get(&name).ok_or_else(|| format!("Unable to find the task \"{name}\"."))?;
        if needed.insert(name) {
            open.extend(task.requires.iter().cloned());
        }
    }
    workflow.tasks.retain(|name, _| needed.contains(name));
    follow_requirements(workflow);
    Ok(())
}

/// Replaces requirements by transitions to the tasks that need them.
pub(super) fn follow_requirements(workflow: &mut Workflow) {
    let requirements: Vec<(String, Vec<String>)> =
        workflow.tasks.iter().map(|(name, task)| (name.clone(), task.requires.clone())).collect();
    for task in workflow.tasks.values_mut() {
        (task.on_success, task.on_error, task.on_complete) = Default::default();
        task.join = (!task.requires.is_empty()).then_some(Join::All);
    }
    for (name, requires) in requirements {
        for required in requires {
            if let Some(task) = workflow.tasks.get_mut(&required) {
                task.on_success.push(Target { name: name.clone(), ..Target::default() });
            }
        }
    }
}
