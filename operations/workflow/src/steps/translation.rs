//! Translates steps to the tasks of an Orquesta definition. Templates stay as they are written.

use std::time::Duration;

use expr::workflow::each_text;
use expr::workflow::steps::{is_template, names};
use model::Object;
use model::resource::to_object;
use model::runner::StepOptions;
use pycompat::yaml::Outline;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Body, NESTED_ACTION, SCRIPT_ACTION, Step, StepAction, StepRequest, Steps};
use crate::orquesta::spec::{PartLines, SourceLines};
use crate::orquesta::{CleanupSection, Document};

/// The field `from_steps` of a translated definition. The inspection keeps it out of those that people write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepsOrigin {
    /// Path in the pack; `None` for a draft.
    pub file: Option<String>,
    /// Set for a nested list. Its inputs are the `parameters`, `item`, `steps` and `outcome` that it reads from outside.
    pub is_nested: bool,
    /// The parameters whose texts are lists of hosts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub host_lists: Vec<String>,
    /// Set if a nested list may get single entries of an earlier step's `results`, which release 0.5.0 can't read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_sparse_lists: bool,
    /// Set for a file in which any script has `secret: true`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_secret_scripts: bool,
}

impl StepsOrigin {
    pub const FIELD: &str = "from_steps";
}

/// The field `step` of a translated task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepTask {
    pub line: usize,
    pub condition: Option<Value>,
    pub for_each: Option<Value>,
    /// Set if it, or one of its nested steps, runs on the host that its item names.
    #[serde(default)]
    pub has_item_as_host: bool,
    pub allows_failure: bool,
    /// Set for a nested list that has `on_failure` or `finally`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_cleanup: bool,
    pub request: StepRequest,
}

impl StepTask {
    /// Returns the definition of its nested list, if it is one.
    pub fn nested_list(&self) -> Option<Document> {
        let Some(StepAction::Nested { definition }) = &self.request.action else { return None };
        Document::from_value(serde_json::from_str(definition).ok()?).ok()
    }
}

impl Steps {
    /// Translates steps without faults, which were read from `text`.
    pub fn translate(&self, text: &str) -> Document {
        let translator = Translator { file: self, outline: Outline::new(text) };
        let tasks = Object::from_iter(self.lists().flat_map(|(_, steps)| translator.tasks(steps, None)));
        let output = Vec::from_iter(self.output.iter().map(|(name, value)| json!({ name: value })));
        let mut lines = translator.lines(self.lists().flat_map(|(_, steps)| steps));
        lines.rest.add(&translator.outline, "output", &self.output.clone().into());
        let mut root = json!({
            SourceLines::FIELD: lines,
            StepsOrigin::FIELD: StepsOrigin {
                host_lists: self.host_lists.clone(),
                has_secret_scripts: !self.secret_scripts.is_empty(),
                ..StepsOrigin::default()
            },
            "input": self.parameters,
            "timeout": self.timeout.map(seconds),
            "tasks": tasks,
            "output": output,
        });
        add_cleanup(&mut root, &self.cleanup);
        Document::from_expanded(to_object(&root))
    }

    /// Returns the action of the step with this name, if it is a script.
    pub fn script(&self, name: &str) -> Option<StepAction> {
        self.all().find(|step| step.name == name).and_then(|step| script_action(self, step))
    }
}

/// Names the first task of each section in a definition.
fn add_cleanup(definition: &mut Value, cleanup: &[(CleanupSection, Vec<Step>)]) {
    for (section, steps) in cleanup {
        definition[section.key()] = steps.iter().take(1).map(|step| step.name.as_str()).collect();
    }
}

fn seconds(duration: Duration) -> u64 {
    duration.as_secs() + u64::from(duration.subsec_nanos() > 0)
}

fn has_item_as_host(step: &Step) -> bool {
    let host = match &step.body {
        Body::Run { fields, .. } => fields.get("host"),
        Body::Action { input, .. } => input.get("hosts").or_else(|| input.get("host")),
        Body::Steps(_) | Body::Unknown => None,
    };
    host.and_then(Value::as_str).is_some_and(|text| expr::may_read(text, "item"))
}

fn script_action(file: &Steps, step: &Step) -> Option<StepAction> {
    let Body::Run { script, sudo, fields, .. } = &step.body else { return None };
    let secret = file.secret_scripts.get(&step.name).copied();
    let options = StepOptions { secret, pack_files: super::pack_files(fields) };
    let secret_variables = file.secret_variables(fields);
    let mut fields = Value::from(fields.clone());
    fields.sort_all_objects();
    let (is_remote, inputs) = (fields.get("host").is_some(), model::Id::of_content(fields.to_string().as_bytes()));
    Some(StepAction::Script { script: script.clone(), sudo: *sudo, is_remote, inputs, options, secret_variables })
}

struct Translator<'a> {
    file: &'a Steps,
    outline: Outline<'a>,
}

impl Translator<'_> {
    /// `limit` is the timeout of the step around the list.
    fn tasks(&self, steps: &[Step], limit: Option<Duration>) -> Object {
        let task = |(at, step): (usize, &Step)| {
            let mut task = self.task(step, limit);
            // The conductor decides whether the list continues.
            task["next"] = steps.get(at + 1).map(|next| json!({"do": [next.name]})).into_iter().collect();
            (step.name.clone(), task)
        };
        steps.iter().enumerate().map(task).collect()
    }

    fn lines<'s>(&self, steps: impl IntoIterator<Item = &'s Step>) -> SourceLines {
        let of_step = |step: &Step| {
            let mut lines = PartLines::of_task(&self.outline, &step.path);
            for (key, value) in step.controls().chain(step.inputs()) {
                lines.add(&self.outline, &format!("{}.{key}", step.path), value);
            }
            (step.name.clone(), lines)
        };
        SourceLines { tasks: steps.into_iter().map(of_step).collect(), ..SourceLines::default() }
    }

    fn task(&self, step: &Step, limit: Option<Duration>) -> Value {
        let (name, input, action) = match &step.body {
            Body::Run { fields, .. } => (SCRIPT_ACTION, fields.clone().into(), script_action(self.file, step)),
            Body::Action { reference, input, .. } => (reference.as_str(), input.clone(), None),
            Body::Steps(_) => {
                let origin =
                    StepsOrigin { is_nested: true, host_lists: self.file.host_lists.clone(), ..StepsOrigin::default() };
                // The step's timeout never stops a cleanup.
                let tasks = step
                    .lists()
                    .flat_map(|(section, list)| self.tasks(list, step.timeout.filter(|_| section.is_none())));
                let mut definition = json!({
                    SourceLines::FIELD: self.lines(step.nested()),
                    StepsOrigin::FIELD: origin,
                    "tasks": Object::from_iter(tasks),
                });
                add_cleanup(&mut definition, &step.cleanup);
                (
                    NESTED_ACTION,
                    self.outer_values(step),
                    Some(StepAction::Nested { definition: definition.to_string() }),
                )
            }
            Body::Unknown => ("", Value::Null, None),
        };
        let own = StepTask {
            line: self.outline.locate(&step.path, None).line,
            condition: step.condition.clone(),
            for_each: step.for_each.clone(),
            has_item_as_host: std::iter::once(step).chain(step.nested()).any(has_item_as_host),
            allows_failure: step.allows_failure,
            has_cleanup: !step.cleanup.is_empty(),
            request: StepRequest {
                action,
                timeout: step.timeout.or(limit).map(seconds),
                file: None,
                groups: self.file.groups_after_approval(step),
            },
        };
        let mut task = json!({"action": name, "input": input, "timeout": step.timeout.map(seconds), "step": own});
        if let Some(list) = &step.for_each {
            let batch = step.batch.clone().unwrap_or(1.into());
            task["with"] = json!({"items": pycompat::to_str(list), "batch": batch, "max_failures": step.max_failures, "retries_only_failed": true});
        }
        if let Some(retry) = &step.retry {
            task["retry"] = retry.clone();
        }
        task
    }

    /// Returns the input of a nested list: templates for what its steps read from outside. Of the steps among these, the
    /// conductor passes only the parts that are read.
    fn outer_values(&self, around: &Step) -> Value {
        let mut input = if around.for_each.is_some() { json!({"item": "{{ item }}"}) } else { json!({}) };
        let outer = || {
            self.file
                .lists()
                .flat_map(|(_, steps)| steps)
                .map(|step| &step.name)
                .take_while(|name| **name != around.name)
        };
        let nested = around.lists().flat_map(|(section, steps)| steps.iter().map(move |step| (section, step)));
        let values = nested
            .flat_map(|(section, step)| step.controls().chain(step.inputs()).map(move |(_, value)| (section, value)));
        for (section, value) in values {
            each_text(value, &mut |text| {
                let Some(Ok(read)) = is_template(text).then(|| names(text)) else { return };
                for name in read.variables.iter().chain(&read.globals) {
                    if self.file.parameters.contains(name) {
                        input["parameters"][name] = format!("{{{{ {name} }}}}").into();
                    } else if name == "outcome" && section.is_none() {
                        // Only the main steps inherit the outer `outcome()`. In the list's cleanup, it describes the
                        // list itself.
                        input[name] = "{{ outcome() }}".into();
                    }
                }
                for path in expr::member_paths(text, "steps").unwrap_or_default() {
                    for name in outer().filter(|name| path.first().is_none_or(|read| read == *name)) {
                        input["steps"][name] = format!("{{{{ steps['{name}'] }}}}").into();
                    }
                }
            });
        }
        input
    }
}
