//! The calls between actions, for changes that reach through nested workflows.

use std::collections::{BTreeMap, BTreeSet};

use model::WorkflowLanguage;
use serde_json::Value;
use workflow::mistral::{self, Workbook};
use workflow::orquesta::{Definition, Document, Task};

#[derive(Debug, Default)]
pub(super) struct CallGraph {
    pub workflows: BTreeMap<String, Caller>,
    /// The called actions that are inquiries or approvals.
    pub inquiries: BTreeSet<String>,
}

#[derive(Debug)]
pub(super) struct Caller {
    pub actions: BTreeSet<String>,
    pub flow: ControlFlow,
}

/// The parts of a workflow that interact with tasks that wait.
#[derive(Debug, Default)]
pub(super) struct ControlFlow {
    /// The actions that may run as items under `concurrency`.
    pub limited_actions: BTreeSet<String>,
    /// Set only for Orquesta.
    pub has_fail_or_join: bool,
}

impl ControlFlow {
    pub fn read(language: WorkflowLanguage, document: &Value) -> Self {
        match language {
            WorkflowLanguage::Orquesta => {
                let Ok(document) = Document::from_value(document.clone()) else { return Self::default() };
                let tasks = Definition::read(&document).tasks;
                let is_limited = |task: &&Task| task.with.as_ref().is_some_and(|with| with.concurrency.is_some());
                let can_fail = |task: &Task| task.next.iter().flat_map(|next| &next.targets).any(|to| to == "fail");
                Self {
                    limited_actions: tasks.values().filter(is_limited).filter_map(|task| task.action.clone()).collect(),
                    has_fail_or_join: tasks.values().any(|task| task.join.is_some() || can_fail(task)),
                }
            }
            WorkflowLanguage::Mistral if mistral::is_mistral(document) => {
                // An item may reach any call through the workbook's own workflows and actions.
                let workbook = Workbook::read(document);
                let mut tasks = workbook.workflows.values().flat_map(|workflow| workflow.tasks.values());
                let is_limited = tasks.any(|task| !task.items.is_empty() && task.policies.concurrency.is_some());
                let calls = if is_limited { workbook.pack_calls() } else { Vec::new() };
                Self { limited_actions: calls.iter().map(|call| call.action.to_owned()).collect(), ..Self::default() }
            }
            WorkflowLanguage::Mistral | WorkflowLanguage::ActionChain => Self::default(),
        }
    }
}

impl CallGraph {
    /// Returns the workflows that call one of the actions, at any depth.
    pub fn callers_of(&self, is_wanted: impl Fn(&str) -> bool) -> BTreeSet<String> {
        let mut callers: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (workflow, caller) in &self.workflows {
            for action in &caller.actions {
                callers.entry(action).or_default().push(workflow);
            }
        }
        let (mut found, mut pending) =
            (BTreeSet::new(), Vec::from_iter(callers.keys().copied().filter(|one| is_wanted(one))));
        while let Some(action) = pending.pop() {
            for workflow in callers.remove(action).unwrap_or_default() {
                found.insert(workflow.to_owned());
                pending.push(workflow);
            }
        }
        found
    }
}
