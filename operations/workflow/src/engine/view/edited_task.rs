//! A task whose input a re-run edits: its items, and what its parameters depend on.

use std::collections::BTreeMap;

use expr::workflow::each_text;
use serde_json::Value;
use workflow_state::{Reader, WorkflowRow};

use super::step_edits::EditedStep;
use crate::engine::storage::Loader;
use crate::engine::{MISTRAL, Result, load_conductor, mistral_rows};
use crate::mistral;
use crate::orquesta::{Conductor, Status};
use crate::steps::SCRIPT_ACTION;

/// The things with which the value of a parameter can vary, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dependence {
    Nothing,
    /// The data of the task's workflow. They may vary if that workflow runs once for each item of an outer task.
    Workflow,
    /// The item of its own task.
    Item,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct EditedTask {
    /// The items of its latest instance in each route, including those that haven't started. A task without items has one
    /// entry for each route.
    pub runs: Vec<TaskRun>,
    /// Set for a script or a nested list, which have no registered action.
    pub step: Option<EditedStep>,
    /// As it is written.
    input: Value,
    is_script: bool,
    /// The names by which expressions read the item. Empty for a task without items.
    item_names: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaskRun {
    pub route: u32,
    pub item: Option<u32>,
    pub has_failed: bool,
}

impl EditedTask {
    /// Returns `None` if the workflow has no such task, or can't be re-run from tasks.
    pub async fn load(state: &dyn Reader, head: &WorkflowRow, name: &str) -> Result<Option<Self>> {
        if head.engine == MISTRAL {
            return Ok(Self::from_mistral(&mistral_rows::load(&Loader::new(state, head.id), head).await?, name));
        }
        Ok(load_conductor(state, head).await?.and_then(|conductor| Self::from_orquesta(&conductor, name)))
    }

    fn from_orquesta(conductor: &Conductor, name: &str) -> Option<Self> {
        let task = conductor.program().definition.tasks.get(name)?;
        let instances = conductor.state().tasks.iter().filter(|instance| *instance.id == *name);
        let latest = BTreeMap::from_iter(instances.map(|instance| (instance.route, instance)));
        let runs = latest.into_iter().flat_map(|(route, instance)| {
            runs_of(route, instance.status, task.with.as_ref().map(|_| instance.items.as_deref().unwrap_or_default()))
        });
        Some(Self {
            runs: runs.collect(),
            step: task.step.as_ref().and_then(|step| EditedStep::new(&step.request, &task.input)),
            input: task.input.clone(),
            is_script: task.step.is_some() && task.action.as_deref() == Some(SCRIPT_ACTION),
            item_names: task.with.iter().flat_map(|_| ["item", "__current_item"]).map(str::to_owned).collect(),
        })
    }

    fn from_mistral(workflow: &mistral::Instance, name: &str) -> Option<Self> {
        let instances = (0_u32..).zip(&workflow.tasks);
        let (seq, instance) = instances.filter(|(_, instance)| instance.route == 0 && *instance.id == *name).last()?;
        let task = workflow.definition_of(seq);
        let statuses = workflow.items.get(&seq).map(|items| items.statuses()).unwrap_or_default();
        Some(Self {
            runs: runs_of(0, instance.status, (!task.items.is_empty()).then_some(statuses)),
            step: None,
            input: task.input,
            is_script: false,
            item_names: task.items.into_iter().map(|(name, _)| name).collect(),
        })
    }

    pub fn has_items(&self) -> bool {
        !self.item_names.is_empty()
    }

    /// Returns `None` if the task doesn't set the parameter.
    pub fn dependence(&self, parameter: &str) -> Option<Dependence> {
        let written = match &self.input {
            Value::Null => None,
            input if self.is_script => script_field(input, parameter),
            Value::Object(input) => input.get(parameter).or_else(|| {
                // An expression may give the name of a parameter.
                input.keys().any(|name| is_template(name)).then_some(&self.input)
            }),
            expression => Some(expression),
        };
        written.map(|written| self.dependence_of(written))
    }

    /// Returns the highest dependence of any parameter that the task sets.
    pub fn highest_dependence(&self) -> Dependence {
        self.dependence_of(&self.input)
    }

    /// Looks for words, so that no form of an expression can hide a use of the item.
    fn dependence_of(&self, written: &Value) -> Dependence {
        let mut highest = Dependence::Nothing;
        each_text(written, &mut |text| {
            let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
            if is_template(text) {
                let reads_item = words.any(|word| self.item_names.iter().any(|name| name == word));
                highest = highest.max(if reads_item { Dependence::Item } else { Dependence::Workflow });
            }
        });
        highest
    }
}

pub fn is_template(text: &str) -> bool {
    ["<%", "{{", "{%"].iter().any(|start| text.contains(start))
}

fn runs_of(route: u32, status: Status, items: Option<&[Status]>) -> Vec<TaskRun> {
    let run = |item, status: Status| TaskRun {
        route,
        item,
        has_failed: status.is_completed() && status != Status::Succeeded,
    };
    match items {
        Some(items) => (0..).zip(items).map(|(item, status)| run(Some(item), *status)).collect(),
        None => vec![run(None, status)],
    }
}

/// Returns the field of a script's step from which a parameter of its execution comes.
fn script_field<'a>(fields: &'a Value, parameter: &str) -> Option<&'a Value> {
    if parameter == "hosts" {
        return fields.get("host");
    }
    let names = [Some(parameter), parameter.strip_prefix("env_")];
    let in_section = |section: &str| names.into_iter().flatten().find_map(|name| fields.get(section)?.get(name));
    ["env", "files", "input"].into_iter().find_map(in_section)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Dependence::{Item, Nothing, Workflow};
    use super::*;

    #[test]
    fn parameter_depends_on_what_its_template_names() {
        let script = json!({"host": "{{ item }}", "env": {"TO": "{{ item.name }}", "v": "{{ release }}"}});
        for (input, is_script, parameter, expected) in [
            (json!({"a": "<% item() %>"}), false, "a", Some(Item)),
            (json!({"a": [{"url": "http://{{ item('host') }}/"}]}), false, "a", Some(Item)),
            (json!({"a": "<% ctx(items) %>"}), false, "a", Some(Workflow)),
            (json!({"a": "an item"}), false, "a", Some(Nothing)),
            (json!({"a": "<% item() %>"}), false, "b", None),
            (json!({"<% item() %>": 1}), false, "b", Some(Item)),
            (json!("<% item() %>"), false, "b", Some(Item)),
            (script.clone(), true, "hosts", Some(Item)),
            (script.clone(), true, "TO", Some(Item)),
            (script.clone(), true, "env_v", Some(Workflow)),
            (script, true, "timeout", None),
        ] {
            let task = EditedTask { input, is_script, item_names: vec!["item".to_owned()], ..EditedTask::default() };
            assert_eq!(task.dependence(parameter), expected, "{parameter} of {task:?}");
        }
    }
}
