//! Inspection, which finds all faults of a file that can be known before it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use expr::workflow::{Language, is_expression, validate};
use model::Object;
use serde_json::Value;

use super::definition::workflows;
use super::standard_actions::find_faults;
use super::{COMMANDS, Call, Task, Workbook, Workflow};
use crate::orquesta::inspect::schema;
use crate::orquesta::{FaultCause, InspectionFault, Join};

/// Schemas of workbooks and workflows.
#[expect(clippy::expect_used, reason = "a constant text, parsed by the tests")]
static SCHEMAS: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("schema.json")).expect("the schemas of definitions"));

/// Scopes in which transitions publish variables.
const SCOPES: [&str; 2] = ["branch", "global"];

#[derive(Debug, Default)]
struct Faults(Vec<InspectionFault>);

impl Faults {
    fn add(&mut self, kind: &'static str, path: &str, message: impl Into<String>) {
        self.0.push(InspectionFault { kind, ..InspectionFault::at(message, path, "") });
    }

    fn add_unknown_task(&mut self, path: &str, name: &str) {
        self.0.push(InspectionFault {
            kind: "semantic",
            cause: Some(FaultCause::UnknownTask(name.to_owned())),
            ..InspectionFault::at(format!("Task '{name}' not found."), path, "")
        });
    }

    /// Checks keys and types of a `workbook` or `workflow`.
    fn check_syntax(&mut self, value: &Value, kind: &str, path: &str) {
        let mut found = Vec::new();
        schema::check(value, &SCHEMAS[kind], path, "", &mut found);
        self.0.extend(found.into_iter().map(|fault| InspectionFault { kind: "syntax", ..fault }));
    }
}

/// Returns the faults of a file, sorted by type and path.
pub fn inspect(document: &Value) -> Vec<InspectionFault> {
    let mut faults = Faults::default();
    let workbook = Workbook::read(document);
    let workflows = workflows(document);
    if document.get("workflows").is_some() {
        faults.check_syntax(document, "workbook", "");
    } else if workflows.len() > 1 {
        let message = "Workflow (not workbook) definition is detected. Multiple workflows is not supported.";
        faults.add("syntax", "", message);
    }
    if workflows.is_empty() {
        faults.add("syntax", "", "There are no workflows in the definition.");
    }
    for (path, name, workflow) in workflows {
        faults.check_syntax(workflow, "workflow", &path);
        for (task, definition) in workflow.get("tasks").and_then(Value::as_object).into_iter().flatten() {
            let path = format!("{path}.tasks.{task}");
            if definition.get("action").and(definition.get("workflow")).is_some() {
                faults.add("syntax", &path, "The task has both \"action\" and \"workflow\".");
            }
            check_published_scopes(&mut faults, &path, definition);
        }
        if let Some(read) = workbook.workflows.get(name) {
            check_references(&mut faults, &path, read, &workbook);
        }
    }
    for (name, action) in &workbook.actions {
        let keys = ["base", "base-input"];
        check_standard_action(
            &mut faults,
            &format!("actions.{name}"),
            keys,
            &action.base,
            &action.base_input,
            &workbook,
        );
    }
    check_expressions(&mut faults, "", document);
    let mut faults = faults.0;
    faults.sort_by(|a, b| (a.kind, &a.spec_path).cmp(&(b.kind, &b.spec_path)));
    faults
}

/// Checks that the transitions of a task publish variables only in the scopes that exist.
fn check_published_scopes(faults: &mut Faults, path: &str, task: &Value) {
    for clause in ["on-success", "on-error", "on-complete"] {
        let publish = task.get(clause).and_then(|clause| clause.get("publish")).and_then(Value::as_object);
        for scope in publish.into_iter().flat_map(Object::keys).filter(|scope| !SCOPES.contains(&scope.as_str())) {
            let message =
                format!("Variables can't be published in the scope \"{scope}\": use \"branch\" or \"global\".");
            faults.add("semantic", &format!("{path}.{clause}.publish.{scope}"), message);
        }
    }
}

/// Checks that all tasks, workflows and actions that a workflow names exist.
fn check_references(faults: &mut Faults, path: &str, workflow: &Workflow, workbook: &Workbook) {
    let mut targets = BTreeMap::<&str, BTreeSet<&str>>::new();
    for (name, task) in &workflow.tasks {
        let path = format!("{path}.tasks.{name}");
        for (clause, target) in task.transitions() {
            targets.entry(&target.name).or_default().insert(name);
            if !workflow.tasks.contains_key(&target.name) && !COMMANDS.contains(&target.name.as_str()) {
                faults.add_unknown_task(&format!("{path}.{clause}"), &target.name);
            }
        }
        for required in task.requires.iter().filter(|name| !workflow.tasks.contains_key(*name)) {
            faults.add_unknown_task(&format!("{path}.requires"), required);
        }
        check_call(faults, &path, task, workbook);
    }
    for (name, task) in workflow.tasks.iter().filter(|_| !workflow.is_reverse) {
        let Some(join) = task.join else { continue };
        let count = targets.get(name.as_str()).map_or(0, BTreeSet::len) as u64;
        let required = if let Join::Count(required) = join { required } else { 1 };
        if required > count {
            let message = format!("The join needs {required} tasks that lead to it, but has {count}.");
            faults.add("semantic", &format!("{path}.tasks.{name}.join"), message);
        }
    }
    let has_start = workflow.tasks.keys().any(|name| !targets.contains_key(name.as_str()));
    if !workflow.tasks.is_empty() && !workflow.is_reverse && !has_start {
        faults.add("semantic", path, "Every task follows another one, so the workflow has no task to start with.");
    }
}

fn check_call(faults: &mut Faults, path: &str, task: &Task, workbook: &Workbook) {
    match &task.call {
        // A name with a pack can be that of an action.
        Call::Workflow(name) if !is_expression(name) && !name.contains('.') && workbook.find(name).is_none() => {
            let message = format!("Unable to find the workflow \"{name}\" in the workbook.");
            faults.add("semantic", &format!("{path}.workflow"), message);
        }
        Call::Workflow(_) => {}
        Call::Action(name) => check_standard_action(faults, path, ["action", "input"], name, &task.input, workbook),
    }
}

/// Checks that a standard action can run here. `keys` are those of the action's name and of its input.
fn check_standard_action(
    faults: &mut Faults,
    path: &str,
    [key, input_key]: [&str; 2],
    name: &str,
    input: &Value,
    workbook: &Workbook,
) {
    if name == "st2.callback" {
        faults.add("semantic", &format!("{path}.{key}"), "st2.callback is deprecated.");
    } else if name.starts_with("std.") && !is_expression(name) && !workbook.actions.contains_key(name) {
        let inputs = input.as_object().into_iter().flat_map(Object::keys);
        for (input, message) in find_faults(name, inputs) {
            let place = if input.is_empty() { key.to_owned() } else { format!("{input_key}.{input}") };
            faults.add("semantic", &format!("{path}.{place}"), message);
        }
    }
}

/// Reports invalid expressions with the path of the value that contains them.
fn check_expressions(faults: &mut Faults, path: &str, value: &Value) {
    match value {
        Value::Object(fields) => {
            fields.iter().for_each(|(key, value)| check_expressions(faults, &schema::join(path, key), value));
        }
        Value::Array(items) => {
            for (number, item) in items.iter().enumerate() {
                check_expressions(faults, &format!("{path}[{number}]"), item);
            }
        }
        value => faults.0.extend(validate(value).into_iter().map(|invalid| InspectionFault {
            kind: "expression",
            language: Some(invalid.language.map(Language::as_str)),
            expression: Some(invalid.expression),
            ..InspectionFault::at(invalid.message, path, "")
        })),
    }
}
