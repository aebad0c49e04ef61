//! Data for expressions: the scope, tasks for `task_status()` and `task()`, the output of a completed workflow, and the
//! data that expressions had in the past.

use expr::workflow::{CurrentTask, Dialect, EvalError, Scope, Tasks, UntrustedData, evaluate, evaluate_traced};
use expr::{DecryptError, KeyLookup, KeyRequest, KeySource};
use model::origin::Origin;
use model::{Json, JsonMap};
use serde_json::{Value, json};

use super::base::{ConductError, Conductor, Env, Result};
use super::outcome::Outcome;
use crate::orquesta::spec::quantities::Expected;
use crate::orquesta::{Context, Status, TaskState};

/// Changes data before expressions can read them.
type Mask<'a> = &'a dyn Fn(Value) -> Value;

impl Conductor {
    /// Returns the scope for expressions of a task, or of the whole workflow.
    pub(super) fn scope<'a>(&'a self, ctx: &'a Context, task: Option<CurrentTask<'a>>, env: Env<'a>) -> Scope<'a> {
        Scope { ctx, task, item: None, tasks: self, keys: env.keys }
    }

    /// Returns the latest instance of a task in a route, or else in the nearest earlier route that leads to it.
    pub fn find_task(&self, task: &str, route: u32) -> Option<(u32, &TaskState)> {
        let node = self.program.graph.node_of(task)?;
        let found = self.index.latest((node, route)).or_else(|| {
            let here = self.state.routes.get(route as usize)?;
            let before = self.index.latest_before(node, route).find(|(before, _)| {
                let details = self.state.routes.get(*before as usize);
                details.is_some_and(|details| details.iter().all(|detail| here.contains(detail)))
            });
            before.map(|(_, seq)| seq)
        })?;
        Some((found, self.state.tasks.get(found as usize)?))
    }

    /// Like [`Self::find_task`], for expressions. The cleanup follows all routes, and doesn't see its earlier runs.
    fn visible_task(&self, task: &str, route: u32) -> Option<(u32, &TaskState)> {
        if self.section_of(task) >= self.section() {
            return self.find_task(task, route);
        }
        (0..).zip(&self.state.tasks).filter(|(_, found)| *found.id == *task && !found.is_superseded).last()
    }

    /// Returns the value of `task().result`. For a with-items task it includes the status of each item.
    pub fn shown_result(&self, task: &TaskState) -> Json {
        let result = task.result.clone().unwrap_or_default();
        let Some(statuses) = task.items.as_ref().filter(|_| result.is_array()) else { return result };
        let show = |(status, result): (&Status, Json)| {
            let mut item = Json::from(if *status == Status::Unset { Value::Null } else { json!({ "status": status }) });
            item.insert("result", result);
            item
        };
        let items: Json = statuses.iter().zip(result.into_items().unwrap_or_default()).map(show).collect();
        JsonMap::from([("items".to_owned(), items)]).into()
    }

    /// Returns the merged context of all terminal tasks, in which the output is rendered. Fails if the workflow hasn't
    /// completed.
    pub fn terminal_context(&self) -> Result<Context> {
        if !self.state.status.is_completed() {
            return Err(ConductError::NotCompleted);
        }
        let mut merged: Option<Context> = None;
        for task in self.state.tasks.iter().filter(|task| task.term) {
            match &mut merged {
                None => merged = Some(Context::clone(&self.state.contexts.merged(task.ctx_in))),
                Some(merged) => self.state.contexts.merge_rest(merged, task.ctx_in),
            }
        }
        Ok(merged.unwrap_or_default())
    }

    /// Renders the output once the workflow has completed. Entries that can't be rendered are logged and left out, and
    /// the workflow fails, unless it is canceled.
    pub fn render_output(&mut self, env: Env<'_>) {
        let program = self.program.clone();
        if self.state.output.is_some() || program.definition.output.is_empty() {
            return;
        }
        let Ok(mut ctx) = self.terminal_context() else { return };
        if self.has_cleanup() || self.state.status == Status::Timeout {
            let published = self.published_variables();
            ctx = Context::clone(&self.state.contexts.merged(published));
        }
        let mut output = Context::default();
        let is_incomplete = self.is_steps() && self.main_status() != Status::Succeeded;
        for entry in &program.definition.output {
            match evaluate_traced(&entry.value, &self.scope(&ctx, None, env)) {
                Ok(value) => {
                    let value = self.assign(&entry.name, value);
                    ctx.insert(entry.name.clone(), value.clone());
                    output.insert(entry.name.clone(), value);
                }
                // It may read a step that the failure has prevented.
                Err(_) if is_incomplete => {}
                Err(error) => {
                    self.log(self.error_entry(&error, None));
                    if !matches!(self.state.status, Status::Timeout | Status::Abandoned | Status::Canceled) {
                        self.fail();
                    }
                }
            }
        }

        self.state.output = Some(output.into_fields()).filter(|output| !output.is_empty());
    }

    /// Returns the origin of a completed workflow's result.
    pub fn result_origin(&self) -> Origin {
        let data = &self.state.untrusted;
        let mut output = Origin::default();
        for (name, value) in self.state.output.iter().flatten() {
            let marks = data.marks.variable(name, value.as_parsed().and_then(Value::as_str));
            output.add_member(name, Origin { is_untrusted: data.variables.contains(name), marks });
        }
        let mut result = Origin::default();
        result.add_member("output", output);
        if self.has_failure() {
            // Errors quote results and values.
            result.add_member(
                "errors",
                Origin { is_untrusted: data.has_untrusted_text(), marks: data.marks.of_anything() },
            );
        }
        result
    }

    /// Evaluates texts with the data of a task's latest instance, or without a task with those of the whole workflow.
    /// The expressions read only what `mask` returns. Returns `None` if the task hasn't run.
    pub fn past_values(
        &self,
        task: Option<&str>,
        texts: &[String],
        mask: Mask<'_>,
    ) -> Option<Vec<Result<Value, EvalError>>> {
        // The templates of steps don't read the context, which is what is masked.
        if self.is_steps() {
            return None;
        }
        let instance = match task {
            Some(name) => Some(self.state.tasks.iter().rfind(|instance| &*instance.id == name)?),
            None => None,
        };
        let initial = || Context::clone(&self.state.contexts.merged(0));
        let ctx = match instance {
            Some(instance) => Context::clone(&self.state.contexts.merged(instance.ctx_in)),
            None => self.terminal_context().unwrap_or_else(|_| initial()),
        };
        let ctx = Json::from(ctx.into_fields()).map_parts(mask).into_fields().unwrap_or_default();
        let result = instance.and_then(|instance| instance.result.clone()).map(|result| result.map_parts(mask));
        let current =
            instance.map(|instance| CurrentTask { id: &instance.id, route: instance.route, result: result.as_ref() });
        let mut masked = self.clone();
        // This leaves `outcome()` without a value: its items and errors may derive from secrets.
        masked.state.cleanup.sections.clear();
        masked.state.status = Status::Unset;
        for task in &mut masked.state.tasks {
            task.result = task.result.take().map(|result| result.map_parts(mask));
        }
        let scope = Scope { ctx: &ctx, task: current, item: None, tasks: &masked, keys: &PastKeys };
        Some(texts.iter().map(|text| evaluate(&Value::String(text.clone()), &scope)).collect())
    }
}

impl Tasks for Conductor {
    fn dialect(&self) -> Dialect {
        if self.is_steps() { Dialect::Steps } else { Dialect::Orquesta }
    }

    fn variable(&self, name: &str) -> Option<Json> {
        self.step_variable(name)
    }

    fn host_lists(&self) -> &[String] {
        self.program.definition.steps.as_ref().map_or(&[], |origin| &origin.host_lists)
    }

    fn steps(&self, only: Option<&[String]>) -> Json {
        self.step_records(only)
    }

    fn untrusted(&self) -> Option<&UntrustedData> {
        Some(&self.state.untrusted).filter(|untrusted| !untrusted.is_empty() || self.has_cleanup())
    }

    fn has_cleanup(&self) -> bool {
        !self.program.definition.cleanup.is_empty()
    }

    fn outcome(&self) -> Option<Value> {
        let own = Outcome::new(self).filter(|_| self.has_cleanup()).map(|outcome| json!(outcome));
        own.or_else(|| self.outer("outcome").map(Json::into_value))
    }

    fn status(&self, task: &str, route: u32) -> Option<String> {
        let (_, task) = self.visible_task(task, route)?;
        (task.status != Status::Unset).then(|| task.status.to_string())
    }

    fn record(&self, task: &str, route: u32) -> Option<Json> {
        let (seq, task) = self.visible_task(task, route)?;
        let mut record = Json::from(json!({
            "task_execution_id": self.identity.task_execution(seq),
            "workflow_execution_id": self.identity.id,
            "task_name": task.id,
            "task_id": task.id,
            "route": task.route,
            "result": null,
            "status": task.status,
            "start_timestamp": task.started.map(|at| at.to_string()),
            "end_timestamp": task.ended.map(|at| at.to_string()),
        }));
        record.insert("result", self.shown_result(task));
        Some(record)
    }
}

/// Datastore of the past, which nobody has kept.
#[derive(Debug)]
pub(crate) struct PastKeys;

impl KeySource for PastKeys {
    fn get(&self, _: &KeyRequest) -> KeyLookup {
        KeyLookup::Refused(DecryptError::PastWorkflow.to_string())
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::PastWorkflow)
    }
}

/// Evaluates a condition. Its value counts as true or false as in Python.
pub(super) fn is_true(condition: &str, scope: &Scope<'_>) -> Result<bool, EvalError> {
    Ok(pycompat::is_truthy(&evaluate(&Value::String(condition.to_owned()), scope)?))
}

/// Evaluates an optional field, and reads its value. Null counts as absent.
pub(super) fn quantity<T>(
    field: &str,
    written: Option<&Value>,
    scope: &Scope<'_>,
    read: fn(&Value) -> Result<T, Expected>,
) -> Result<Option<T>, EvalError> {
    let value = written.map(|written| evaluate(written, scope)).transpose()?.filter(|value| !value.is_null());
    let invalid = |expected| EvalError::new("ValueError", format!("{field} must be {expected}."));
    value.as_ref().map(read).transpose().map_err(invalid)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use expr::EmptyKeySource;
    use model::{Id, Object, Timestamp};

    use super::super::super::identity::Identity;
    use super::super::super::spec::{Definition, Document};
    use super::super::{Program, TaskEvent};
    use super::*;

    const TEXT: &str = "
input: [name]
tasks:
  greet:
    action: x.y
    next: [{publish: [{said: <% result() %>}], do: answer}]
  answer:
    action: x.y
";

    /// Returns the workflow with its first task done.
    fn conductor() -> Conductor {
        let env = Env { keys: &EmptyKeySource, now: Timestamp::from_micros(0) };
        let program = Arc::new(Program::new(Definition::read(&Document::load(TEXT).unwrap())));
        let identity = Identity { id: Id::from_bytes([1; 12]), created: env.now };
        let inputs = Object::from_iter([("name".to_owned(), json!("Ana"))]);
        let mut conductor = Conductor::create(program, identity, Object::new(), &inputs, UntrustedData::default(), env);
        conductor.request_status(Status::Running).unwrap();
        conductor.next_tasks(env);
        for (status, result) in [(Status::Running, None), (Status::Succeeded, Some("hello".into()))] {
            conductor.task_event("greet", 0, TaskEvent::new(None, status, result), env).unwrap();
        }
        conductor
    }

    fn values(task: Option<&str>, texts: &[&str], mask: Mask<'_>) -> Option<Vec<Value>> {
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        let values = conductor().past_values(task, &texts, mask)?;
        Some(
            values.into_iter().map(|value| value.unwrap_or_else(|error| json!({"error": error.to_string()}))).collect(),
        )
    }

    #[test]
    fn expressions_read_what_the_task_had() {
        let texts = ["<% ctx(name) %>", "{{ result() }}", "<% succeeded() %>", "<% task(greet).result.len() %>"];
        assert_eq!(
            values(Some("greet"), &texts, &|value| value),
            Some(vec![json!("Ana"), json!("hello"), json!(true), json!(5)])
        );
        assert_eq!(values(Some("answer"), &texts, &|value| value), None, "it hasn't run");
        let errors = values(None, &["<% ctx(said) %>", "<% st2kv('system.x') %>"], &|value| value).unwrap();
        assert!(errors.iter().all(|value| value.get("error").is_some()), "{errors:?}");
    }

    #[test]
    fn masked_data_cannot_be_unmasked() {
        fn mask(value: Value) -> Value {
            serde_json::from_str(&value.to_string().replace("Ana", "***").replace("hello", "***")).unwrap()
        }
        let texts = ["<% ctx(name).replace('A', 'B') %>", "{{ result()[0] }}", "<% task(greet).result.len() %>"];
        assert_eq!(values(Some("greet"), &texts, &mask), Some(vec![json!("***"), json!("*"), json!(3)]));
    }
}
