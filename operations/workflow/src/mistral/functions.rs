//! Functions that only Mistral's expressions have. They see the workflows that one execution runs from a workbook, and no
//! others.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use model::{Id, Timestamp};
use pycompat::json::Style;
use serde_json::Value;

use super::instance::number;
use super::records::state_name;
use super::scope::ExpressionScope;
use super::{Instance, Result};
use crate::engine::WorkflowInstance as _;

impl ExpressionScope<'_> {
    /// Evaluates a function with an argument for each of its parameters.
    pub fn call(&self, name: &str, arguments: &[Value]) -> Result<Value> {
        let instance = self.instance;
        match (name, arguments) {
            ("env", _) => Ok(instance.environment()),
            ("execution", _) => Ok(instance.workflow_record(self.invocation)),
            ("executions", [id, root, state, from, to]) => instance.workflow_records(id, root, state, from, to),
            ("global", [Value::String(name)]) => {
                let value = instance.global_variables(self.invocation).get(name).cloned().unwrap_or_default();
                value.charged_value().map_err(|limit| limit.to_string())
            }
            ("global", _) => Err("\"global\" needs the name of a variable.".to_owned()),
            ("json_pp", [data]) => {
                let text = Style::default().indented(4).write(data);
                // Line breaks in texts are shown as such.
                Ok(text.replace("\\n", "\n").replace(" \n", "\n").into())
            }
            ("tasks", [workflow, is_recursive, state, is_flat]) => {
                let [is_recursive, is_flat] = [is_recursive, is_flat].map(pycompat::is_truthy);
                let records = instance.task_records(workflow.as_str(), is_recursive, state.as_str(), is_flat);
                records.charged_value().map_err(|limit| limit.to_string())
            }
            ("uuid", _) => Ok(instance.next_uuid().into()),
            _ => Err(format!("There is no function \"{name}\".")),
        }
    }
}

impl Instance {
    /// Returns a new UUID. It is derived from the number of the earlier ones, so a step that is repeated after a crash
    /// has the same values.
    fn next_uuid(&self) -> String {
        let number = self.uuids.fetch_add(1, Ordering::Relaxed);
        // The first eight digits of an id are a time.
        let [a, b] = ["uuid", "uuid-end"].map(|kind| self.identity().derive(kind, &[number]).to_string());
        format!("{}-{}-4{}-8{}-{}", &a[8..16], &a[16..20], &a[20..23], &b[8..11], &b[11..23])
    }

    /// Returns the workflows that `executions()` selects.
    fn workflow_records(&self, id: &Value, root: &Value, state: &Value, from: &Value, to: &Value) -> Result<Value> {
        let time = |value: &Value| match value {
            Value::Null => Ok(None),
            value => {
                let time = value.as_str().and_then(Timestamp::parse_lenient);
                time.map(Some).ok_or_else(|| format!("The time {value} can't be read."))
            }
        };
        let (from, to) = (time(from)?, time(to)?);
        let is_chosen = |invocation: &u32| {
            let created = self.workflow_created(*invocation);
            from.is_none_or(|from| created >= from) && to.is_none_or(|to| created < to)
        };
        let records = (0..number(self.invocations.len())).filter(is_chosen).map(|number| self.workflow_record(number));
        let fits = |record: &Value| {
            let fields = [("id", id), ("root_execution_id", root), ("state", state)];
            fields.into_iter().all(|(field, wanted)| wanted.is_null() || record[field] == *wanted)
        };
        Ok(records.filter(fits).collect())
    }

    /// Returns the tasks that `tasks()` selects: those of one workflow, with `is_recursive` also of those that it runs,
    /// or else all. `is_flat` leaves out tasks whose state is that of the workflow that they ran.
    fn task_records(
        &self,
        workflow: Option<&str>,
        is_recursive: bool,
        state: Option<&str>,
        is_flat: bool,
    ) -> model::Json {
        let workflow = workflow.map(|id| id.parse::<Id>().ok());
        let is_chosen = |invocation| workflow.is_none_or(|id| self.belongs_to(invocation, id, is_recursive));
        let chosen: Vec<bool> = (0..number(self.invocations.len())).map(is_chosen).collect();
        let has_state_of_task = self.invocations.iter().filter_map(|workflow| {
            let task = workflow.caller?.task;
            (self.task_state(task) == state_name(workflow.status)).then_some(task)
        });
        let explained: BTreeSet<u32> = if is_flat { has_state_of_task.collect() } else { BTreeSet::new() };
        let tasks = (0..).zip(&self.tasks).filter(|(seq, task)| {
            chosen[task.route as usize]
                && state.is_none_or(|state| self.task_state(*seq) == state)
                && !explained.contains(seq)
        });
        tasks.map(|(seq, _)| self.detailed_task_record(seq)).collect()
    }

    /// Returns `true` if a workflow has the given id, or with `is_recursive` one above it.
    fn belongs_to(&self, mut invocation: u32, id: Option<Id>, is_recursive: bool) -> bool {
        loop {
            if Some(self.workflow_id(invocation)) == id {
                return true;
            }
            match self.invocations[invocation as usize].caller {
                Some(caller) if is_recursive => invocation = self.tasks[caller.task as usize].route,
                _ => return false,
            }
        }
    }
}
