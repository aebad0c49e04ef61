//! Definitions of Mistral workflows (DSL version 2).
//!
//! [`Workbook::read`] takes the well-formed parts of a document, so that an inspection can find all faults at once.

use std::collections::BTreeMap;

use expr::workflow::is_expression;
use model::{Object, texts};
use serde_json::{Value, json};

use crate::orquesta::spec::{Join, split_pairs};

/// Sections whose values `task-defaults` may provide.
const DEFAULTS: &str = "on-success on-error on-complete requires retry wait-before wait-after timeout pause-before \
                        concurrency fail-on safe-rerun";

/// Workflows and ad-hoc actions of one file. A file with a single workflow is a workbook with one entry.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Workbook {
    /// Name of the workbook; empty for a file with a single workflow.
    pub name: String,
    pub workflows: BTreeMap<String, Workflow>,
    pub actions: BTreeMap<String, AdHocAction>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Workflow {
    /// Runs the requirements of a requested task, instead of following transitions.
    pub is_reverse: bool,
    /// Names with their default values.
    pub inputs: Vec<(String, Option<Value>)>,
    pub vars: Object,
    pub output: Object,
    pub output_on_error: Object,
    pub tasks: BTreeMap<String, Task>,
}

/// Action with preset input and output.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AdHocAction {
    pub base: String,
    pub base_input: Value,
    pub inputs: Vec<(String, Option<Value>)>,
    pub output: Option<Value>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Task {
    pub call: Call,
    /// Mapping, expression or null.
    pub input: Value,
    pub publish: Publication,
    pub publish_on_error: Publication,
    /// Names of variables with their lists. Empty for a task that runs once.
    pub items: Vec<(String, Value)>,
    pub join: Option<Join>,
    pub on_success: Vec<Target>,
    pub on_error: Vec<Target>,
    pub on_complete: Vec<Target>,
    pub requires: Vec<String>,
    pub policies: Policies,
    pub keep_result: bool,
}

/// Variables that a task publishes, by scope.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Publication {
    /// Variables for the tasks that follow.
    pub branch: Object,
    /// Variables for all tasks of the workflow.
    pub global: Object,
}

/// Action or workflow that a task runs. The name may be an expression.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Call {
    Action(String),
    Workflow(String),
}

impl Default for Call {
    fn default() -> Self {
        Self::Action("std.noop".to_owned())
    }
}

/// Values may be expressions; delays are in seconds.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Policies {
    pub retry: Option<Retry>,
    pub wait_before: Option<Value>,
    pub wait_after: Option<Value>,
    pub timeout: Option<Value>,
    pub pause_before: Option<Value>,
    pub fail_on: Option<Value>,
    pub concurrency: Option<Value>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Retry {
    pub count: Value,
    pub delay: Value,
    pub break_on: Option<Value>,
    pub continue_on: Option<Value>,
}

/// Task or engine command that follows a task.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Target {
    pub name: String,
    /// Message of a command.
    pub message: Option<Value>,
    pub condition: Option<Value>,
}

/// Engine commands, which can stand in the place of a task's name.
pub const COMMANDS: [&str; 4] = ["fail", "noop", "pause", "succeed"];

/// Returns `true` if a document has the form of a Mistral file, and not that of an Orquesta workflow.
pub fn is_mistral(document: &Value) -> bool {
    let is_version_2 = match document.get("version") {
        Some(Value::String(version)) => version.starts_with('2'),
        Some(Value::Number(version)) => version.as_f64() == Some(2.0),
        _ => false,
    };
    is_version_2 && document.get("tasks").is_none()
}

/// Returns the workflows of a document: path, name and definition of each.
pub fn workflows(document: &Value) -> Vec<(String, &str, &Value)> {
    let (parent, prefix) = match document.get("workflows") {
        Some(workflows) => (workflows, "workflows."),
        None => (document, ""),
    };
    let found = parent.as_object().into_iter().flatten().filter(|(name, _)| *name != "version");
    found.map(|(name, workflow)| (format!("{prefix}{name}"), name.as_str(), workflow)).collect()
}

/// Reason why a file has no workflow for an action to run. The message is for the author of the action.
#[derive(Debug, thiserror::Error)]
pub enum MainWorkflowError {
    #[error("Name of the {what} must be the same as the fully qualified action name \"{reference}\".")]
    WrongName { what: &'static str, reference: String },
    #[error("There are no workflows in the workbook.")]
    NoWorkflows,
    #[error("Unable to find the workflow \"{0}\" in the workbook.")]
    NotFound(String),
    #[error("Workbook definition is detected. Default workflow cannot be determined.")]
    Ambiguous,
}

impl Workbook {
    pub fn read(document: &Value) -> Self {
        let is_workbook = document.get("workflows").is_some();
        let name = document.get("name").and_then(Value::as_str).filter(|_| is_workbook);
        let actions = document.get("actions").filter(|_| is_workbook).and_then(Value::as_object);
        Self {
            name: name.unwrap_or_default().to_owned(),
            workflows: workflows(document)
                .into_iter()
                .map(|(_, name, workflow)| (name.to_owned(), Workflow::read(workflow)))
                .collect(),
            actions: actions
                .into_iter()
                .flatten()
                .filter(|(_, action)| action.is_object())
                .map(|(name, action)| (name.clone(), AdHocAction::read(action)))
                .collect(),
        }
    }

    /// Returns the name of the workflow that the action `reference` runs: the only one, or the requested one of a
    /// workbook.
    pub fn main(&self, reference: &str, requested: Option<&str>) -> Result<String, MainWorkflowError> {
        let wrong_name = |what| MainWorkflowError::WrongName { what, reference: reference.to_owned() };
        if !self.name.is_empty() && self.name != reference {
            return Err(wrong_name("workbook"));
        }
        let mut names = self.workflows.keys();
        match (names.next(), names.next(), requested) {
            (None, ..) => Err(MainWorkflowError::NoWorkflows),
            (Some(name), None, _) if self.name.is_empty() && name != reference => Err(wrong_name("workflow")),
            (Some(name), None, _) => Ok(name.clone()),
            (Some(_), Some(_), Some(requested)) => {
                let found = self.find(requested).map(|(name, _)| name.clone());
                found.ok_or_else(|| MainWorkflowError::NotFound(requested.to_owned()))
            }
            (Some(_), Some(_), None) => Err(MainWorkflowError::Ambiguous),
        }
    }

    /// Returns a workflow by its name in the file, with or without the workbook's name in front.
    pub fn find(&self, name: &str) -> Option<(&String, &Workflow)> {
        let short = name.strip_prefix(&self.name).and_then(|rest| rest.strip_prefix('.')).unwrap_or(name);
        self.workflows.get_key_value(name).or_else(|| self.workflows.get_key_value(short))
    }
}

impl Workflow {
    fn read(workflow: &Value) -> Self {
        let defaults = object(workflow, "task-defaults");
        let tasks = workflow.get("tasks").and_then(Value::as_object);
        Self {
            is_reverse: workflow.get("type") == Some(&json!("reverse")),
            inputs: inputs(workflow.get("input")),
            vars: object(workflow, "vars"),
            output: object(workflow, "output"),
            output_on_error: object(workflow, "output-on-error"),
            tasks: tasks
                .into_iter()
                .flatten()
                .map(|(name, task)| (name.clone(), Task::read(name, task, &defaults)))
                .collect(),
        }
    }
}

impl AdHocAction {
    fn read(action: &Value) -> Self {
        let (base, inline) = split_call(action.get("base").and_then(Value::as_str).unwrap_or_default());
        Self {
            base,
            base_input: given(action.get("base-input")).unwrap_or(inline),
            inputs: inputs(action.get("input")),
            output: given(action.get("output")),
        }
    }
}

impl Task {
    fn read(name: &str, task: &Value, defaults: &Object) -> Self {
        let get = |key: &str| {
            // An older form has the policies in a section of their own.
            let policy = || task.get("policies").and_then(|policies| policies.get(key));
            let default = || defaults.get(key).filter(|_| DEFAULTS.split(' ').any(|name| name == key));
            given(task.get(key).or_else(policy).or_else(default))
        };
        let published = |key: &str, clauses: [&str; 2]| {
            let mut published = Publication { branch: object(task, key), global: Object::new() };
            for clause in clauses.into_iter().filter_map(get).filter(is_extended) {
                published.branch.extend(object(&clause["publish"], "branch"));
                published.global.extend(object(&clause["publish"], "global"));
            }
            published
        };
        let clause = |key: &str| {
            let mut found = get(key).map(|clause| targets(targets_of(&clause))).unwrap_or_default();
            if task.get(key).is_none() {
                // A default transition doesn't lead from a task to itself.
                found.retain(|target| target.name != name);
            }
            found
        };
        let text = |key: &str| task.get(key).and_then(Value::as_str).map(split_call);
        let (call, inline) = match (text("action"), text("workflow")) {
            (Some((action, inline)), _) => (Call::Action(action), inline),
            (None, Some((workflow, inline))) => (Call::Workflow(workflow), inline),
            (None, None) => (Call::default(), Value::Null),
        };
        Self {
            call,
            input: given(task.get("input")).unwrap_or(inline),
            publish: published("publish", ["on-complete", "on-success"]),
            publish_on_error: published("publish-on-error", ["on-complete", "on-error"]),
            items: match task.get("with-items") {
                Some(Value::Array(lists)) => lists.iter().filter_map(Value::as_str).filter_map(item_list).collect(),
                Some(Value::String(list)) => item_list(list).into_iter().collect(),
                _ => Vec::new(),
            },
            join: match task.get("join") {
                Some(Value::String(count)) if count == "all" => Some(Join::All),
                Some(Value::String(count)) if count == "one" => Some(Join::Count(1)),
                Some(count) => count.as_u64().map(Join::Count),
                None => None,
            },
            on_success: clause("on-success"),
            on_error: clause("on-error"),
            on_complete: clause("on-complete"),
            // Like a default transition, a default requirement doesn't lead from a task to itself.
            requires: match get("requires") {
                Some(Value::String(task)) if task != name => vec![task],
                tasks => texts(tasks.as_ref()).into_iter().filter(|task| task != name).collect(),
            },
            policies: Policies {
                retry: get("retry").map(|retry| Retry::read(&retry)),
                wait_before: get("wait-before"),
                wait_after: get("wait-after"),
                timeout: get("timeout"),
                pause_before: get("pause-before"),
                fail_on: get("fail-on"),
                concurrency: get("concurrency"),
            },
            keep_result: task.get("keep-result") != Some(&Value::Bool(false)),
        }
    }

    /// Returns the variables of all scopes that the task publishes after a success or a failure, with their values.
    pub fn published_values(&self) -> impl Iterator<Item = (&String, &Value)> {
        [&self.publish, &self.publish_on_error]
            .into_iter()
            .flat_map(|publish| publish.branch.iter().chain(&publish.global))
    }

    /// Returns all targets with the name of their section.
    pub fn transitions(&self) -> impl Iterator<Item = (&'static str, &Target)> {
        let clauses =
            [("on-success", &self.on_success), ("on-error", &self.on_error), ("on-complete", &self.on_complete)];
        clauses.into_iter().flat_map(|(key, targets)| targets.iter().map(move |target| (key, target)))
    }
}

impl Retry {
    fn read(retry: &Value) -> Self {
        let fields: Object = match retry {
            Value::Object(fields) => fields.clone(),
            // Inline names have no dashes.
            Value::String(text) => {
                let text = text.replace("break-on=", "break_on=").replace("continue-on=", "continue_on=");
                split_pairs(&text).into_iter().map(|(name, value)| (name.replace('_', "-"), value)).collect()
            }
            _ => Object::new(),
        };
        Self {
            count: fields.get("count").cloned().unwrap_or_default(),
            delay: fields.get("delay").cloned().unwrap_or_default(),
            break_on: given(fields.get("break-on")),
            continue_on: given(fields.get("continue-on")),
        }
    }
}

/// Splits an action or a workflow into its name and its inline parameters, which are null if there are none.
fn split_call(text: &str) -> (String, Value) {
    let (name, rest) = text.split_at(name_length(text));
    match split_pairs(rest) {
        parameters if parameters.is_empty() => (text.to_owned(), Value::Null),
        parameters => (name.to_owned(), parameters.into_iter().collect()),
    }
}

/// Returns the length of the name that a call begins with. It ends at the first whitespace outside of expressions.
pub(super) fn name_length(call: &str) -> usize {
    let mut rest = call;
    while let Some(first) = rest.chars().next().filter(|first| !first.is_whitespace()) {
        let delimiters =
            [("<%", "%>"), ("{{", "}}"), ("{%", "%}")].into_iter().find(|(open, _)| rest.starts_with(open));
        rest = match delimiters {
            Some((_, close)) => rest.split_once(close).map_or("", |(_, after)| after),
            None => &rest[first.len_utf8()..],
        };
    }
    call.len() - rest.len()
}

/// Returns `true` for a transition clause of the form `{publish: …, next: …}`. Tasks with these names have conditions.
fn is_extended(clause: &Value) -> bool {
    let is_part = |value: &Value| match value {
        Value::String(text) => !is_expression(text),
        value => value.is_object() || value.is_array(),
    };
    ["publish", "next"].into_iter().filter_map(|key| clause.get(key)).any(is_part)
}

/// Returns the part of a transition clause that names its targets.
pub(super) fn targets_of(clause: &Value) -> &Value {
    if is_extended(clause) { clause.get("next").unwrap_or(&Value::Null) } else { clause }
}

/// Returns the targets of a transition clause in any of its forms.
fn targets(clause: &Value) -> Vec<Target> {
    match clause {
        Value::String(text) => vec![Target::parse(text, None)],
        Value::Array(entries) => entries.iter().flat_map(targets).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(text, condition)| Target::parse(text, given(Some(condition)))).collect()
        }
        _ => Vec::new(),
    }
}

impl Target {
    /// Parses the name of a task or a command with its message, such as `fail msg="no space left"`.
    fn parse(text: &str, condition: Option<Value>) -> Self {
        let text = text.trim();
        let (name, parameters) = text.split_at(text.find([' ', '(']).unwrap_or(text.len()));
        let message = split_pairs(parameters).into_iter().find(|(name, _)| name == "msg").map(|(_, message)| message);
        Self { name: name.to_owned(), message, condition }
    }
}

/// Parses `name in <list>`. The list is an expression or JSON.
fn item_list(text: &str) -> Option<(String, Value)> {
    let (name, list) = text.split_once(" in ")?;
    let list = list.trim();
    let list = serde_json::from_str(list).unwrap_or_else(|_| Value::String(list.to_owned()));
    Some((name.trim().to_owned(), list))
}

/// Reads a list of names and one-key mappings, which contain default values.
fn inputs(list: Option<&Value>) -> Vec<(String, Option<Value>)> {
    let mut found = Vec::new();
    for entry in list.and_then(Value::as_array).into_iter().flatten() {
        match entry {
            Value::String(name) => found.push((name.clone(), None)),
            Value::Object(fields) => {
                found.extend(fields.iter().map(|(name, default)| (name.clone(), Some(default.clone()))));
            }
            _ => {}
        }
    }
    found
}

fn object(parent: &Value, key: &str) -> Object {
    parent.get(key).and_then(Value::as_object).cloned().unwrap_or_default()
}

fn given(value: Option<&Value>) -> Option<Value> {
    value.filter(|value| !value.is_null()).cloned()
}
