//! Records of tasks and of the workflow, as expressions and the result show them.

use model::{Execution, Id, Json, Object, Timestamp};
use serde_json::{Value, json};

use super::{Call, Instance, Stage, TaskInstance};
use crate::engine::WorkflowInstance as _;
use crate::orquesta::Status;

/// Returns Mistral's name of a status.
pub(super) const fn state_name(status: Status) -> &'static str {
    match status {
        Status::Unset | Status::Requested | Status::Scheduled => "IDLE",
        Status::Succeeded => "SUCCESS",
        Status::Failed | Status::Timeout | Status::Abandoned => "ERROR",
        Status::Canceled => "CANCELLED",
        Status::Paused | Status::Pausing | Status::Pending => "PAUSED",
        Status::Delayed | Status::Retrying => "DELAYED",
        Status::Running | Status::Resuming | Status::Canceling => "RUNNING",
    }
}

/// Returns the result of an execution that has failed without output and tasks.
pub fn failure_result(reason: &str) -> Value {
    json!({"result": reason, "extra": {"state": "ERROR", "state_info": reason}, "tasks": []})
}

impl TaskInstance {
    /// Returns the status as the API shows it.
    pub fn shown_status(&self) -> Status {
        match self.stage {
            Stage::Waiting | Stage::Ready => Status::Unset,
            Stage::Delayed | Stage::Ending => Status::Delayed,
            // The conditions of `retry` read the outcome of the run.
            Stage::Running | Stage::Done => self.status,
        }
    }

    /// Returns the time of the latest of its creation, start and end.
    fn updated(&self) -> Timestamp {
        self.ended.or(self.started).unwrap_or(self.created)
    }
}

/// Returns a definition with its name and version, as Mistral stores it.
fn specification(name: &str, definition: Option<&Value>) -> Value {
    let mut fields = definition.and_then(Value::as_object).cloned().unwrap_or_default();
    fields.insert("name".to_owned(), name.into());
    fields.insert("version".to_owned(), "2.0".into());
    Value::Object(fields)
}

impl Instance {
    /// Returns the id of a workflow; that of the main one is the engine's.
    pub(super) fn workflow_id(&self, invocation: u32) -> Id {
        if invocation == 0 { self.begin.id } else { self.identity().derive("mistral-workflow", &[invocation.into()]) }
    }

    pub(super) fn workflow_created(&self, invocation: u32) -> Timestamp {
        let caller = self.invocations[invocation as usize].caller.map(|caller| &self.tasks[caller.task as usize]);
        caller.map_or(self.created, |task| task.started.unwrap_or(task.created))
    }

    /// Returns the record of a workflow, as expressions show it.
    pub(super) fn workflow_record(&self, invocation: u32) -> Value {
        let workflow = &self.invocations[invocation as usize];
        let caller = workflow.caller.map(|caller| caller.task);
        let input = if caller.is_none() { self.begin.inputs.clone() } else { self.given_inputs(invocation) };
        let updates = self.index.members(invocation).iter().map(|seq| self.tasks[*seq as usize].updated());
        let created = self.workflow_created(invocation);
        json!({
            "id": self.workflow_id(invocation),
            "name": workflow.workflow,
            "spec": specification(&workflow.workflow, self.definition_of_workflow(invocation)),
            "state": state_name(workflow.status),
            "state_info": workflow.info,
            "input": input,
            "output": Json::from(workflow.output.clone()).bounded_value().ok(),
            "params": {"env": self.environment(), "task_name": workflow.target},
            "created_at": created,
            "updated_at": updates.max().unwrap_or(created),
            "task_execution_id": caller.map(|seq| self.identity().task_execution(seq)),
            "root_execution_id": caller.map(|_| self.begin.id),
        })
    }

    /// Returns the inputs of a workflow that a task runs, from its first context.
    fn given_inputs(&self, invocation: u32) -> Object {
        let ctx = self.contexts.merged(self.invocations[invocation as usize].ctx);
        let inputs = self.plans[invocation as usize].workflow.inputs.iter();
        inputs.filter_map(|(name, _)| Some((name.clone(), ctx.get(name)?.to_value()))).collect()
    }

    /// Returns the definition of a workflow as it is in the file.
    fn definition_of_workflow(&self, invocation: u32) -> Option<&Value> {
        let (name, _) = self.workbook.find(&self.invocations[invocation as usize].workflow)?;
        self.begin.document.get("workflows").unwrap_or(&self.begin.document).get(name)
    }

    /// Returns Mistral's name of a task's status.
    pub(super) fn task_state(&self, seq: u32) -> &'static str {
        let task = &self.tasks[seq as usize];
        if task.stage == Stage::Waiting { "WAITING" } else { state_name(task.shown_status()) }
    }

    /// Returns the record of a task, as expressions show it.
    pub(super) fn detailed_task_record(&self, seq: u32) -> Json {
        let task = &self.tasks[seq as usize];
        let plan = &self.plans[task.route as usize].workflow;
        let runs_workflow = plan.tasks.get(&*task.id).is_some_and(|task| matches!(task.call, Call::Workflow(_)));
        let tasks = self.definition_of_workflow(task.route).and_then(|workflow| workflow.get("tasks"));
        let mut record = self.task_record(seq);
        record.insert("spec", specification(&task.id, tasks.and_then(|tasks| tasks.get(&*task.id))));
        record.insert("type", if runs_workflow { "WORKFLOW" } else { "ACTION" });
        record
    }

    /// Returns the record of a task, as the result shows it.
    fn task_record(&self, seq: u32) -> Json {
        let task = &self.tasks[seq as usize];
        let published = task.published.and_then(|context| self.contexts.values().get(context as usize));
        let mut record = Json::from(json!({
            "id": self.identity().task_execution(seq),
            "name": task.id,
            "workflow_execution_id": self.workflow_id(task.route),
            "workflow_name": self.invocations[task.route as usize].workflow,
            "created_at": task.created,
            "updated_at": task.updated(),
            "state": self.task_state(seq),
            "state_info": task.info,
            "input": null,
        }));
        record.insert("result", task.result.clone().unwrap_or_default());
        record.insert(
            "published",
            published.map(|published| published.as_ref().clone().into_fields()).unwrap_or_default(),
        );
        record
    }

    /// Returns the result of the workflow's execution: its output, its state and its tasks, on one level as in
    /// StackStorm. Tasks of the workflows that it runs aren't part of it.
    pub(super) fn result(&self) -> Json {
        let Some(main) = self.invocations.first() else { return Json::default() };
        let mut result = main.output.clone();
        let status = self.status();
        result.insert("extra".to_owned(), json!({"state": state_name(status), "state_info": main.info}).into());
        let tasks = self.index.members(0).iter().map(|seq| {
            let mut record = self.task_record(*seq);
            if status == Status::Paused && self.tasks[*seq as usize].stage == Stage::Running {
                record.insert("state", state_name(status));
            }
            record
        });
        result.insert("tasks".to_owned(), tasks.collect());
        result.into()
    }

    /// Returns the environment that StackStorm gives to a workflow.
    pub(super) fn environment(&self) -> Value {
        let no_data = Object::new();
        let st2 = self.begin.context.get("st2").and_then(Value::as_object).unwrap_or(&no_data);
        let execution: Option<Id> =
            st2.get("action_execution_id").and_then(Value::as_str).and_then(|id| id.parse().ok());
        let api_url = st2.get("api_url").and_then(Value::as_str).unwrap_or_default();
        let mut parent = Object::from_iter([("execution_id".to_owned(), json!(execution))]);
        for key in ["pack", "user", "api_user", "source_channel"] {
            if let Some(value) = st2.get(key) {
                parent.insert(key.to_owned(), value.clone());
            }
        }
        json!({
            "st2_execution_id": execution,
            "st2_liveaction_id": execution.map(Execution::liveaction_of),
            "st2_action_api_url": api_url,
            "__actions": {"st2.action": {"st2_context": {
                "api_url": api_url,
                "endpoint": format!("{api_url}/actionexecutions"),
                "parent": parent,
            }}},
        })
    }
}
