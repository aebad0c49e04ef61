//! Reads an execution and its children. Tests end up in git, so secrets are masked even on a node that shows them.

use std::collections::BTreeSet;

use api::test_files::{MockExecution, TestContext, TestDuration, WorkflowTest};
use domain::executions::record::mask::ExecutionMask;
use domain::executions::record::secrets::{self, ExecutionSecrets};
use domain::executions::show::view;
use domain::hosts::lists::Groups;
use domain::secrets::masking::Masker;
use domain::services::catalog::{Plan, mentions_config};
use domain::{DomainError, Result, Services};
use model::execution::CancelMode;
use model::resource::to_object;
use model::schema::MASK;
use model::{Execution, Object, Status};
use serde_json::{Value, json};
use store::{Query, StoreExt};
use workflow::steps::script_fields;

use crate::InstalledWorkflow;
use crate::pack::MAX_FILE_BYTES;

/// Duration of an action that a timeout has stopped. No timeout is longer.
const ENDLESS: &str = "3650d";

/// Maximum number of child executions.
const MAX_CHILDREN: usize = 5_000;

pub(super) struct Recording {
    /// The test, without mocks and expectations.
    pub test: WorkflowTest,
    pub status: Status,
    pub output: Value,
    /// In the order in which they started.
    pub children: Vec<RecordedChild>,
    /// Masks the secrets of the execution and of all its children.
    pub masker: Masker,
}

pub(super) struct RecordedChild {
    /// Has the route, and the order of completion.
    pub mock: MockExecution,
    pub parameters: Value,
}

impl Recording {
    pub async fn read(services: &Services, workflow: &InstalledWorkflow, execution: &Execution) -> Result<Self> {
        let Execution { id, status, .. } = *execution;
        if !status.is_completed() {
            return Err(DomainError::Invalid(format!("Execution {id} is {status}. Wait until it has completed.")));
        }
        if execution.context.server.rerun.get().is_some_and(|rerun| rerun.tasks.is_present()) {
            let text = format!("Execution {id} re-ran only some tasks. Export one that ran the whole workflow.");
            return Err(DomainError::Invalid(text));
        }
        let children = read_children(services, execution).await?;
        let mut texts = ExecutionSecrets::open(services, execution)?.texts;
        for child in &children {
            texts.extend(&ExecutionSecrets::open(services, child)?.texts);
        }
        let words = workflow.definition.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
        let recorder = Recorder { services, masker: Masker::new(&texts), words };
        let (parameters, result) = recorder.masked(execution).await?;
        let test = WorkflowTest {
            description: Some(format!("Repeats execution {id} of {}.", execution.action)),
            workflow: workflow.file.clone(),
            inputs: Some(recorder.inputs(&workflow.plan, execution, &parameters).await?),
            groups: groups(execution),
            context: recorder.context(workflow, execution),
            now: recorder.words.contains("now").then(|| execution.start_timestamp.to_string()),
            ..WorkflowTest::default()
        };
        let children = recorder.children(&children).await?;
        Ok(Self { test, status, output: to_object(&result["output"]).into(), children, masker: recorder.masker })
    }
}

/// Returns the members of the groups that an execution has selected, without those that it has skipped.
fn groups(execution: &Execution) -> Option<Groups> {
    let selection = execution.selection.as_ref()?;
    let mut groups = selection.groups.clone();
    groups.values_mut().for_each(|members| members.retain(|name| !selection.skipped.contains_key(name)));
    Some(groups)
}

async fn read_children(services: &Services, parent: &Execution) -> Result<Vec<Execution>> {
    let (mut children, mut after, mut bytes) = (Vec::new(), None, parent.result_size);
    while let Some(page) = services.store.next_page::<Execution>(Query::eq("parent", parent.id), &mut after).await? {
        for child in page {
            let held = child.parameters.parsed_footprint() + child.context.footprint();
            budget::charge(held).map_err(|limit| DomainError::Invalid(limit.to_string()))?;
            bytes += child.result_size;
            children.push(child.doc);
        }
        if children.len() > MAX_CHILDREN || bytes > MAX_FILE_BYTES as u64 {
            return Err(DomainError::Invalid(format!(
                "The execution is too large for a test: the limits are {MAX_CHILDREN} child executions and {} MiB.",
                MAX_FILE_BYTES >> 20
            )));
        }
    }
    children.sort_by_key(|child| child.start_timestamp);
    Ok(children)
}

struct Recorder<'a> {
    services: &'a Services,
    masker: Masker,
    /// The words in the definition. They tell which fields its expressions may read.
    words: BTreeSet<&'a str>,
}

impl Recorder<'_> {
    /// Returns an execution's parameters and result.
    async fn masked(&self, execution: &Execution) -> Result<(Value, Value)> {
        let plan = Plan::of_execution(self.services, execution).await?;
        let result = view::result(self.services, execution).await?;
        let parameters = secrets::parameters(self.services, execution)?.into_owned().into();
        let (action, runner) = (plan.action_snapshot.clone(), plan.runner_snapshot.clone());
        let mask = ExecutionMask::new(self.services, execution, action, runner, true);
        let shown = |masked: Value, clear: &Value| self.with_placeholders(self.masker.mask(masked), clear);
        Ok((
            shown(mask.parameters_by_name().into(), &parameters),
            shown(mask.result(result.clone().into()).into_value(), &result),
        ))
    }

    fn with_placeholders(&self, masked: Value, clear: &Value) -> Value {
        match masked {
            Value::String(text) if text == MASK => self.placeholder(clear),
            Value::Array(items) => {
                items.into_iter().enumerate().map(|(at, item)| self.with_placeholders(item, &clear[at])).collect()
            }
            Value::Object(fields) => {
                let replace =
                    |(name, field): (String, Value)| (name.clone(), self.with_placeholders(field, &clear[name]));
                fields.into_iter().map(replace).collect()
            }
            other => other,
        }
    }

    /// Returns a stand-in of the same type for a secret, so that the workflow's expressions still work.
    fn placeholder(&self, secret: &Value) -> Value {
        match secret {
            Value::Null => Value::Null,
            Value::String(_) => MASK.into(),
            Value::Number(_) => 0.into(),
            Value::Bool(_) => false.into(),
            Value::Array(items) => items.iter().map(|item| self.placeholder(item)).collect(),
            Value::Object(fields) => {
                let read = fields.iter().filter(|(name, _)| self.words.contains(name.as_str()));
                read.map(|(name, field)| (name.clone(), self.placeholder(field))).collect()
            }
        }
    }

    async fn inputs(&self, plan: &Plan, execution: &Execution, parameters: &Value) -> Result<Object> {
        let mut inputs = to_object(parameters);
        inputs.retain(|name, _| plan.action.parameters.contains_key(name));
        if plan.wants_config {
            // Executions don't show immutable parameters, so those from the configuration count as secrets.
            for (name, value) in plan.final_parameters(self.services, execution).await?.unwrap_or_default().action {
                if plan.parameters.get(&name).is_some_and(mentions_config) {
                    inputs.entry(name).or_insert_with(|| self.placeholder(&value));
                }
            }
        }
        Ok(inputs)
    }

    /// Returns the parts of the context that the definition may read.
    fn context(&self, workflow: &InstalledWorkflow, execution: &Execution) -> Option<TestContext> {
        let read = |variable: &str, fields: Value| {
            let mut fields = to_object(&self.masker.mask(fields));
            fields.retain(|name, value| !value.is_null() && self.words.contains(name.as_str()));
            Some(fields).filter(|fields| self.words.contains(variable) && !fields.is_empty())
        };
        let parent = Value::Object(execution.context.to_object());
        let st2 = json!({
            "action_execution_id": execution.id,
            "workflow_execution_id": execution.workflow_id(),
            "user": parent["user"],
            "api_user": parent["api_user"],
            "source_channel": parent["source_channel"],
        });
        let (mut st2, parent) = (read("st2", st2), read("parent", parent));
        if workflow.pack.actions_of(&workflow.file).count() > 1 {
            st2.get_or_insert_default().insert("action".to_owned(), execution.action.clone().into());
        }
        (st2.is_some() || parent.is_some()).then_some(TestContext { st2, parent })
    }

    async fn children(&self, children: &[Execution]) -> Result<Vec<RecordedChild>> {
        let mut ends: Vec<_> = children.iter().map(|child| child.end_timestamp).collect();
        ends.sort();
        let mut recorded = Vec::new();
        for child in children {
            let Some(task) = child.context.server.orquesta.get() else { continue };
            let (parameters, result) = self.masked(child).await?;
            let mock = MockExecution {
                task_id: task.task_name.get().cloned().unwrap_or_default(),
                route: task.task_route.get().and_then(|route| u32::try_from(*route).ok()),
                item_id: task.item_id.get().and_then(|item| u32::try_from(*item).ok()),
                order: u32::try_from(ends.partition_point(|end| *end <= child.end_timestamp)).ok(),
                duration: (child.cancel_mode == CancelMode::Timeout).then(|| TestDuration::Text(ENDLESS.to_owned())),
                status: Some(child.status).filter(|status| *status != Status::Succeeded),
                result: Some(result).filter(|result| !result.is_null()),
                ..MockExecution::default()
            };
            let plan = Plan::of_execution(self.services, child).await?;
            let is_script = plan.action.step_script().is_some();
            let parameters = if is_script { script_fields(&plan.action, to_object(&parameters)) } else { parameters };
            recorded.push(RecordedChild { mock, parameters });
        }
        Ok(recorded)
    }
}
