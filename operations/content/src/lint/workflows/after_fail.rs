//! Check for tasks that can't run because the command `fail` has ended the workflow.

use std::collections::BTreeSet;

use workflow::orquesta::{Definition, Task, Transition};

use crate::lint::findings::{Findings, Place};
use crate::lint::report::Code;

/// The tasks beside `fail` still run, but their successors don't.
pub fn check(definition: &Definition, file: &Place, findings: &mut Findings) {
    let (mut beside_fail, mut otherwise) = (BTreeSet::new(), BTreeSet::new());
    for task in definition.tasks.values() {
        for transition in &task.next {
            let reached = if fails(task, transition) { &mut beside_fail } else { &mut otherwise };
            reached.extend(&transition.targets);
        }
    }
    for (name, task) in
        definition.tasks.iter().filter(|(name, _)| beside_fail.contains(name) && !otherwise.contains(name))
    {
        for (at, transition) in task.next.iter().enumerate().filter(|(_, transition)| !fails(task, transition)) {
            for target in transition.targets.iter().filter(|target| definition.tasks.contains_key(*target)) {
                let message = format!(
                    "The task \"{target}\" never runs after \"{name}\", which starts together with \"fail\". Move \"fail\" \
                     to the last task of the branch."
                );
                let place = file.at(format_args!("tasks.{name}.next[{at}].do")).word(target);
                findings.warning(Code::UnreachableTask, place, message);
            }
        }
    }
}

/// Returns `true` if `fail` runs whenever a task takes this transition.
fn fails(task: &Task, transition: &Transition) -> bool {
    let mut taken = task.next.iter().filter(|other| other.when.is_none() || other.when == transition.when);
    taken.any(|other| other.targets.iter().any(|target| target == "fail"))
}
