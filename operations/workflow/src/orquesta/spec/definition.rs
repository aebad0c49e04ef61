//! Typed definition, from which the graph is built and which the conductor runs.

use std::collections::BTreeMap;

use model::resource::Object;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::SourceLines;
use super::load::{Document, RETRIES_ONLY_FAILED};
use super::quantities;
use crate::steps::{StepTask, StepsOrigin};

/// Workflow definition. Malformed parts are left out, because the inspection reports them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Definition {
    pub inputs: Vec<Assignment>,
    pub vars: Vec<Assignment>,
    pub output: Vec<Assignment>,
    /// By name, in byte order.
    pub tasks: BTreeMap<String, Task>,
    pub timeout: Option<Value>,
    /// Names of the first tasks of each section that the workflow has.
    pub cleanup: BTreeMap<CleanupSection, Vec<String>>,
    pub cleanup_timeout: Option<Value>,
    pub steps: Option<StepsOrigin>,
    /// Empty if a release before 0.6.0 has stored the definition.
    pub lines: SourceLines,
}

/// Group of tasks that run after the main tasks, in the order in which the groups run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CleanupSection {
    OnFailure,
    Finally,
}

impl CleanupSection {
    pub const ALL: [Self; 2] = [Self::OnFailure, Self::Finally];

    /// Returns the section's key in a definition.
    pub const fn key(self) -> &'static str {
        match self {
            Self::OnFailure => "on_failure",
            Self::Finally => "finally",
        }
    }
}

/// Name with a value, which may contain expressions.
#[derive(Debug, Clone, PartialEq)]
pub struct Assignment {
    pub name: String,
    /// `Null` for an input without a default.
    pub value: Value,
    /// Index of the entry in its list.
    pub entry: usize,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Task {
    /// Without an action, the task succeeds at once.
    pub action: Option<String>,
    /// Mapping, expression or null. The inspection rejects anything else.
    pub input: Value,
    pub with: Option<WithItems>,
    pub join: Option<Join>,
    pub pool: Option<Value>,
    pub delay: Option<Value>,
    pub timeout: Option<Value>,
    pub retry: Option<Retry>,
    pub next: Vec<Transition>,
    pub step: Option<StepTask>,
}

/// Section that runs the action once for each item of a list.
#[derive(Debug, Clone, PartialEq)]
pub struct WithItems {
    /// Text as written, such as `x in <% … %>`.
    pub items: String,
    /// Names before `in`.
    pub names: Vec<String>,
    /// Expression without the names.
    pub expression: String,
    pub concurrency: Option<Value>,
    pub batch: Option<Value>,
    pub max_failures: Option<Value>,
    /// Set if a retry keeps the results of the items that have succeeded.
    pub retries_only_failed: bool,
}

impl WithItems {
    /// Returns the value of `item()`. With names before `in`, the parts of a list element are mapped to the names, and a
    /// single name is also mapped to any other element. Without names, it is the element itself.
    pub fn item_of(&self, element: &Value) -> Value {
        match (self.names.as_slice(), element) {
            ([], element) => element.clone(),
            (names, Value::Array(parts)) => Value::Object(names.iter().cloned().zip(parts.iter().cloned()).collect()),
            ([name], element) => Value::Object(Object::from_iter([(name.clone(), element.clone())])),
            (_, element) => element.clone(),
        }
    }
}

/// Number of preceding tasks that a task waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Join {
    All,
    Count(u64),
}

#[derive(Debug, Clone, PartialEq)]
pub struct Retry {
    pub when: Option<String>,
    /// Condition without which an attempt that has succeeded doesn't count.
    pub until: Option<String>,
    pub count: Value,
    pub delay: Option<Value>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Transition {
    /// Without a condition, the transition always fires.
    pub when: Option<String>,
    /// Variables to publish.
    pub publish: Vec<Assignment>,
    /// Names of tasks and engine commands.
    pub targets: Vec<String>,
}

impl Definition {
    pub fn read(document: &Document) -> Self {
        let root = document.root();
        let tasks = root.get("tasks").and_then(Value::as_object);
        Self {
            inputs: assignments(root.get("input")),
            vars: assignments(root.get("vars")),
            output: assignments(root.get("output")),
            tasks: tasks
                .into_iter()
                .flatten()
                .filter_map(|(name, task)| Some((name.clone(), Task::read(task.as_object()?))))
                .collect(),
            timeout: given(root, "timeout"),
            cleanup: CleanupSection::ALL
                .into_iter()
                .filter_map(|section| Some((section, model::texts(Some(root.get(section.key())?)))))
                .collect(),
            cleanup_timeout: given(root, "cleanup_timeout"),
            steps: root.get(StepsOrigin::FIELD).and_then(|origin| StepsOrigin::deserialize(origin).ok()),
            lines: root
                .get(SourceLines::FIELD)
                .and_then(|lines| SourceLines::deserialize(lines).ok())
                .unwrap_or_default(),
        }
    }

    /// Returns the names of the nested lists that have `on_failure` or `finally`.
    pub fn lists_with_cleanup(&self) -> impl Iterator<Item = &String> {
        let has_cleanup = |task: &Task| task.step.as_ref().is_some_and(|step| step.has_cleanup);
        self.tasks.iter().filter(move |(_, task)| has_cleanup(task)).map(|(name, _)| name)
    }

    /// Returns `true` if the definition uses cleanup, timeouts, batches, polling or delays with units.
    pub fn has_extensions(&self) -> bool {
        self.timeout.is_some() || !self.cleanup.is_empty() || self.tasks.values().any(Task::has_extensions)
    }
}

fn given(fields: &Object, key: &str) -> Option<Value> {
    fields.get(key).filter(|value| !value.is_null()).cloned()
}

impl Task {
    fn has_extensions(&self) -> bool {
        let mut delays = self.delay.iter().chain(self.retry.iter().flat_map(|retry| &retry.delay));
        self.timeout.is_some()
            || self.with.as_ref().is_some_and(|with| with.batch.is_some() || with.max_failures.is_some())
            || self.retry.as_ref().is_some_and(|retry| retry.until.is_some())
            || delays.any(|delay| delay.is_string() && quantities::delay(delay).is_some())
    }

    fn read(task: &Object) -> Self {
        let text = |key: &str| task.get(key).and_then(Value::as_str).map(str::to_owned);
        Self {
            action: text("action").filter(|action| !action.is_empty()),
            input: task.get("input").cloned().unwrap_or_default(),
            with: task.get("with").and_then(Value::as_object).and_then(WithItems::read),
            join: match task.get("join") {
                Some(Value::String(all)) if all == "all" => Some(Join::All),
                Some(count) => count.as_u64().map(Join::Count),
                None => None,
            },
            step: task.get("step").and_then(|step| StepTask::deserialize(step).ok()),
            pool: given(task, "pool"),
            delay: given(task, "delay"),
            timeout: given(task, "timeout"),
            retry: task.get("retry").and_then(Value::as_object).map(|retry| Retry {
                when: retry.get("when").and_then(Value::as_str).map(str::to_owned),
                until: retry.get("until").and_then(Value::as_str).map(str::to_owned),
                count: retry.get("count").cloned().unwrap_or(Value::Null),
                delay: given(retry, "delay"),
            }),
            next: match task.get("next") {
                Some(Value::Array(transitions)) => transitions.iter().map(Transition::read).collect(),
                _ => Vec::new(),
            },
        }
    }
}

impl WithItems {
    fn read(with: &Object) -> Option<Self> {
        let items = with.get("items")?.as_str()?.to_owned();
        let concurrency = given(with, "concurrency");
        let trimmed = items.trim();
        // Names may precede the expression.
        let begins = trimmed.find("<%").into_iter().chain(trimmed.find("{{")).min().unwrap_or(0);
        let (before, expression) = trimmed.split_at(begins);
        let before = before.trim_end();
        let names = before.strip_suffix("in").filter(|names| names.ends_with(char::is_whitespace)).unwrap_or_default();
        Some(Self {
            names: names.split([',', ' ', '\t']).filter(|name| !name.is_empty()).map(str::to_owned).collect(),
            expression: expression.to_owned(),
            concurrency,
            batch: given(with, "batch"),
            max_failures: given(with, "max_failures"),
            retries_only_failed: with.contains_key(RETRIES_ONLY_FAILED),
            items,
        })
    }
}

impl Transition {
    fn read(transition: &Value) -> Self {
        let targets = match transition.get("do") {
            Some(Value::String(text)) => {
                text.split(',').map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect()
            }
            Some(Value::Array(names)) => names.iter().filter_map(Value::as_str).map(str::to_owned).collect(),
            _ => Vec::new(),
        };
        Self {
            when: transition.get("when").and_then(Value::as_str).map(str::to_owned),
            publish: assignments(transition.get("publish")),
            targets: if targets.is_empty() { vec!["continue".to_owned()] } else { targets },
        }
    }
}

/// Reads a list of names and one-key mappings.
fn assignments(list: Option<&Value>) -> Vec<Assignment> {
    let Some(Value::Array(list)) = list else { return Vec::new() };
    let mut found = Vec::with_capacity(list.len());
    for (entry, value) in list.iter().enumerate() {
        match value {
            Value::String(name) => found.push(Assignment { name: name.clone(), value: Value::Null, entry }),
            Value::Object(map) => found.extend(map.iter().map(|(name, value)| Assignment {
                name: name.clone(),
                value: value.clone(),
                entry,
            })),
            _ => {}
        }
    }
    found
}
