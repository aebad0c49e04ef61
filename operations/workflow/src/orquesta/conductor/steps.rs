//! The decisions and data that only [lists of steps](crate::steps) have.

use std::sync::Arc;

use expr::KeyLookup;
use expr::workflow::steps::is_template;
use expr::workflow::{EvalError, Scope, each_text, evaluate};
use model::host::selector::has_selector;
use model::{Json, JsonMap};
use serde_json::{Value, json};

use super::base::{Conductor, Env};
use super::outcome::Outcome;
use super::outer_values::{self, OuterValues};
use crate::orquesta::{Context, Items, Status, Task, TaskState};
use crate::steps::{StepAction, StepRequest, StepTask};

/// The variable of the context that has all inputs, whose names could collide with its others.
pub(super) const INPUTS: &str = "inputs";

impl Conductor {
    pub(super) fn is_steps(&self) -> bool {
        self.program.definition.steps.is_some()
    }

    pub fn step(&self, task: &str) -> Option<&StepTask> {
        self.program.definition.tasks.get(task)?.step.as_ref()
    }

    pub fn step_request(&self, task: &str) -> Option<StepRequest> {
        let file = self.program.definition.steps.as_ref()?.file.clone();
        Some(StepRequest { file, ..self.step(task)?.request.clone() })
    }

    /// Returns the status of an instance as its workflow takes it: an allowed failure is a success.
    pub(super) fn effective_status(&self, instance: &TaskState) -> Status {
        let is_allowed = instance.status.is_abended()
            && self.step(&instance.id).is_some_and(|step| step.allows_failure)
            && !self.has_failed_cleanup(instance);
        if is_allowed { Status::Succeeded } else { instance.status }
    }

    /// Marks a staged step as skipped if its condition is false. Further items and retries don't evaluate it again.
    pub(super) fn skips(&mut self, number: u64, env: Env<'_>) -> Result<bool, EvalError> {
        let staged = &self.state.staged[&number];
        let condition = self.step(&staged.id).and_then(|step| step.condition.as_ref());
        let Some(condition) = condition.filter(|_| staged.items.is_none() && staged.retry_delay.is_none()) else {
            return Ok(false);
        };
        let value = evaluate(condition, &self.scope(&self.state.contexts.merged(0), None, env))?;
        let Value::Bool(runs) = value else {
            let message = format!(
                "\"if\" must be true or false, not {}. Compare the value, as in x != ''.",
                pycompat::type_name(&value)
            );
            return Err(EvalError::new("TypeError", message));
        };
        self.state.staged.entry(number).and_modify(|staged| staged.is_skipped = !runs);
        Ok(!runs)
    }

    /// Returns a step's `for_each` if it has selectors. In a list, `group:wheel` is an ordinary text for a step without a
    /// host.
    pub(super) fn selectors(
        &self,
        number: u64,
        items: &[Value],
        scope: &Scope<'_>,
    ) -> Result<Option<String>, EvalError> {
        let Some(step) = self.step(&self.state.staged[&number].id) else { return Ok(None) };
        let texts: Option<Vec<&str>> = items.iter().map(Value::as_str).collect();
        let list = texts.map(|texts| texts.join(",")).filter(|list| has_selector(list));
        let Some((list, written)) = list.zip(step.for_each.as_ref()) else { return Ok(None) };
        Ok((step.has_item_as_host || evaluate(written, scope)?.is_string()).then_some(list))
    }

    /// Returns an item for each host.
    pub(super) fn select_hosts(&self, selectors: &str, env: Env<'_>) -> Result<Arc<[Value]>, EvalError> {
        let message = match env.keys.select_hosts(selectors, self.section().is_some()) {
            KeyLookup::Value { value, .. } => return Ok(value.split_terminator(',').map(Value::from).collect()),
            KeyLookup::Refused(reason) => reason,
            KeyLookup::Absent | KeyLookup::Unknown => "The hosts can't be selected.".to_owned(),
        };
        Err(EvalError::new("ValueError", message))
    }

    /// Stores a step's items for its `results`. The list may depend on the datastore, so only the items that have started
    /// keep their elements.
    pub(super) fn record_items(&mut self, number: u64, list: &[Value]) {
        let Some(staged) = self.state.staged.get_mut(&number) else { return };
        let statuses = staged.items.as_ref().map_or(&[][..], Items::statuses);
        let started = |index: usize| {
            let has_started = statuses.get(index).is_some_and(|status| *status != Status::Unset);
            staged.item_values.as_ref()?.get(index).filter(|_| has_started)
        };
        let values: Arc<[Value]> =
            (0..).map_while(|index| started(index).or_else(|| list.get(index))).cloned().collect();
        if staged.item_values.as_ref() != Some(&values) {
            staged.item_values = Some(values);
            self.index.unstored.staged.insert(number);
        }
    }

    /// Returns the context for the inputs of a task's items. For a step, it has the records of the steps that these read.
    pub(super) fn with_records(&self, ctx: &Arc<Context>, task: &Task) -> Arc<Context> {
        if task.step.is_none() {
            return ctx.clone();
        }
        let mut paths = Vec::new();
        each_text(&task.input, &mut |text| {
            paths.extend(is_template(text).then(|| expr::member_paths(text, "steps")).flatten().into_iter().flatten());
        });
        let only: Option<Vec<String>> = paths.into_iter().map(|path| path.into_iter().next()).collect();
        let records = self.step_records(only.as_deref()).into_fields().unwrap_or_default();
        let mut ctx = Context::clone(ctx);
        ctx.insert(Scope::RECORDS.to_owned(), Json::Object(records.into()));
        Arc::new(ctx)
    }

    pub(super) fn outer_values(&self, task: &Task) -> Option<OuterValues> {
        OuterValues::of(task, self.program.definition.steps.as_ref()?.has_sparse_lists)
    }

    fn input(&self, name: &str) -> Option<Json> {
        self.state.contexts.merged(0).get(INPUTS)?.get(name)
    }

    /// Returns a value that a nested list got from outside.
    pub(super) fn outer(&self, name: &str) -> Option<Json> {
        self.program.definition.steps.as_ref().filter(|origin| origin.is_nested).and_then(|_| self.input(name))
    }

    pub(super) fn step_variable(&self, name: &str) -> Option<Json> {
        if self.program.definition.inputs.iter().any(|input| input.name == name) {
            return Some(self.input(name).unwrap_or_default());
        }
        if name == "item" { Some(self.outer(name).unwrap_or_default()) } else { self.outer("parameters")?.get(name) }
    }

    pub(super) fn step_records(&self, only: Option<&[String]>) -> Json {
        let is_read = |name: &String| only.is_none_or(|only| only.contains(name));
        let outer = self.outer("steps").and_then(Json::into_fields).unwrap_or_default().into_iter();
        let outer = outer.filter(|(name, _)| is_read(name));
        let mut records: JsonMap = outer.map(|(name, record)| (name, outer_values::restore(record))).collect();
        for (name, task) in self.program.definition.tasks.iter().filter(|(name, _)| is_read(name)) {
            records.extend(task.step.as_ref().map(|step| (name.clone(), self.step_record(name, step))));
        }
        records.into()
    }

    fn step_record(&self, name: &str, step: &StepTask) -> Json {
        let instance = self.state.tasks.iter().rfind(|instance| *instance.id == *name && !instance.is_superseded);
        let result = || instance.and_then(|instance| instance.result.clone()).unwrap_or_default();
        let mut record = match instance {
            None => fields(step, Status::Unset, Json::default()),
            Some(instance) if instance.is_skipped => json!({"status": "skipped"}).into(),
            Some(instance) if step.for_each.is_some() => {
                let items = instance.items.iter().flatten().zip(result().into_items().unwrap_or_default());
                let entry = |(index, (status, result)): (usize, (&Status, Json))| {
                    let mut entry = fields(step, *status, result);
                    // Release 0.5.0 didn't store the items of every step.
                    if let Some(item) = instance.item_values.as_ref().and_then(|items| items.get(index)) {
                        entry.insert("item", item);
                    }
                    entry
                };
                let mut record = Json::from(json!({"status": status_name(instance.status)}));
                // A template converts only the entries that it reads.
                record.insert("results", Json::List(items.enumerate().map(entry).collect()));
                record
            }
            Some(instance) => fields(step, instance.status, result()),
        };
        if let Some(outcome) = step.for_each.as_ref().and_then(|_| Outcome::new(self)?.tasks.remove(name)) {
            record.insert("succeeded", json!(outcome.succeeded));
            record.insert("failed", json!(outcome.failed));
        }
        record
    }
}

const fn status_name(status: Status) -> &'static str {
    match status {
        Status::Unset => "not_started",
        Status::Succeeded => "succeeded",
        _ => "failed",
    }
}

/// Returns what templates can read of a step, or of one of its items.
fn fields(step: &StepTask, status: Status, result: Json) -> Json {
    let mut fields = Json::from(json!({"status": status_name(status)}));
    match &step.request.action {
        _ if status == Status::Unset => {}
        None => fields.insert("result", result),
        Some(StepAction::Nested { .. }) => {}
        Some(StepAction::Script { .. }) => {
            let mut output = script_output(result);
            let mut take = |name: &str| output.swap_remove(name).filter(|value| !value.is_null());
            // A script that couldn't start has only an error.
            let stderr = take("stderr").filter(Json::is_truthy).or_else(|| take("error"));
            fields.insert("stdout", take("stdout").unwrap_or_else(|| "".into()));
            fields.insert("stderr", stderr.unwrap_or_else(|| "".into()));
            fields.insert(
                "return_code",
                take("return_code").unwrap_or_else(|| json!(-i8::from(status != Status::Succeeded)).into()),
            );
            fields.insert("files", take("files").unwrap_or_else(|| json!({}).into()));
        }
    }
    fields
}

/// A remote script's output is under the name of its host.
fn script_output(result: Json) -> JsonMap {
    let fields = result.into_fields().unwrap_or_default();
    let has_code = |part: &&Json| part.get("return_code").is_some();
    let of_host = fields.values().find(has_code).filter(|_| !fields.contains_key("return_code"));
    of_host.cloned().and_then(Json::into_fields).unwrap_or(fields)
}
