//! Runs of tasks: the policies before the start, the action or workflow that a task runs, and its items.

use model::origin::{Marks, MarksByName};
use model::{Object, Timestamp};
use serde_json::{Value, json};

use super::instance::number;
use super::requests::{ActionCall, Request};
use super::{ActiveExecution, AppliedPolicy, Caller, Instance, Policies, Result, Stage, Task};
use crate::engine::{ChildExecutionRequest, ControlOperation, Effect, WorkflowInstance as _};
use crate::orquesta::{Context, Env, Items, Status};

impl Instance {
    pub(super) fn start_task(&mut self, seq: u32, env: Env<'_>) {
        if self.is_over(self.tasks[seq as usize].route) {
            return;
        }
        let definition = self.definition_of(seq);
        match self.apply_policies(seq, &definition.policies, env) {
            Ok(true) => self.run(seq, &definition, env),
            Ok(false) => {}
            Err(info) => self.fail_task(seq, info, env),
        }
        self.on_task_change(seq);
    }

    /// Applies the policies before the start of a task. Returns `false` if it doesn't start now.
    fn apply_policies(&mut self, seq: u32, policies: &Policies, env: Env<'_>) -> Result<bool> {
        let ctx = self.variables_of_task(seq);
        if let Some(pause) = &policies.pause_before
            && pycompat::is_truthy(&self.evaluate(pause, &ctx, seq, env)?)
            && self.tasks[seq as usize].applies(AppliedPolicy::PauseBefore)
        {
            self.handle_control_request(ControlOperation::Pause);
            return Ok(false);
        }
        let delay = self.natural_number("wait-before", policies.wait_before.as_ref(), seq, env)?;
        if delay > 0 && self.tasks[seq as usize].applies(AppliedPolicy::WaitBefore) {
            self.delay(seq, Stage::Delayed, delay, env.now);
            return Ok(false);
        }
        let timeout = self.natural_number("timeout", policies.timeout.as_ref(), seq, env)?;
        if timeout > 0 && self.tasks[seq as usize].timeout.is_none() {
            self.tasks[seq as usize].timeout = Some(self.set_timer(seq, timeout, env.now));
        }
        Ok(true)
    }

    /// Evaluates a policy's value, which is 0 if it is absent.
    pub(super) fn natural_number(&self, policy: &str, value: Option<&Value>, seq: u32, env: Env<'_>) -> Result<u64> {
        let Some(value) = value else { return Ok(0) };
        let ctx = self.variables_of_task(seq);
        let value = self.evaluate(value, &ctx, seq, env)?;
        value.as_u64().ok_or_else(|| format!("The value of \"{policy}\" is not a non-negative integer: {value}."))
    }

    /// Lets a task wait at a stage.
    pub(super) fn delay(&mut self, seq: u32, stage: Stage, seconds: u64, now: Timestamp) {
        let timer = self.set_timer(seq, seconds, now);
        let task = &mut self.tasks[seq as usize];
        task.stage = stage;
        task.timer = Some(timer);
        self.on_task_change(seq);
    }

    fn run(&mut self, seq: u32, definition: &Task, env: Env<'_>) {
        let task = &mut self.tasks[seq as usize];
        task.stage = Stage::Running;
        task.status = Status::Running;
        task.runs += 1;
        task.started.get_or_insert(env.now);
        if definition.items.is_empty() {
            let ctx = self.variables_of_task(seq);
            self.call(self.caller(seq, None), definition, &ctx, env);
        } else {
            self.begin_items(seq, definition, env);
        }
    }

    /// Runs the action or workflow of a task, or of one of its items.
    pub(super) fn call(&mut self, caller: Caller, definition: &Task, ctx: &Context, env: Env<'_>) {
        let (request, marks) = match self.request(caller.task, definition, ctx, env) {
            Ok(request) => request,
            Err(info) => return self.fail_task(caller.task, info, env),
        };
        let of_result = || marks.values().map(Marks::processed).collect();
        match request {
            Request::Action(action) => {
                // The workflow itself computes a part of such a result.
                if !action.ad_hoc.is_empty() || !action.output.is_empty() {
                    self.mark_result(caller, of_result());
                }
                self.launch(caller, action, env);
            }
            Request::Workflow { name, target, inputs } => {
                for (name, marks) in marks {
                    self.untrusted.marks.assign(&name, inputs.get(&name).and_then(Value::as_str), marks);
                }
                self.invoke(&name, target, inputs, Some(caller), env);
            }
            Request::Result(status, result) => {
                self.mark_result(caller, of_result());
                self.take_result(caller, status, result, None, env);
            }
            Request::Nothing => {}
        }
    }

    fn launch(&mut self, caller: Caller, call: ActionCall, env: Env<'_>) {
        let ActionCall { action, input, origins, fragments, empty_literals, ad_hoc, delay, output } = call;
        let id = self.identity().derive("workflow-execution", &[self.effects.launches]);
        self.effects.launches += 1;
        let task = &self.tasks[caller.task as usize];
        let order = ChildExecutionRequest {
            id,
            parent: self.effects.execution,
            task_execution: self.identity().task_execution(caller.task),
            task: task.id.to_string(),
            route: task.route,
            item: caller.item,
            action,
            input: input.into(),
            untrusted: origins.untrusted,
            marks: Some(origins.marks),
            fragments,
            empty_literals,
            delay,
            at: env.now,
            pool: None,
            chain: None,
            again: None,
            cleanup: None,
            settings: None,
            step: None,
            mistral: Some(self.invocations[task.route as usize].workflow.as_str().into()),
        };
        self.running.insert(id, ActiveExecution { caller, ad_hoc, output, waits: None });
        self.unstored.executions.insert(id);
        self.effects.note("launch", json!({"id": id, "task": order.task, "item": order.item, "action": order.action}));
        self.effects.push(Effect::Launch(order));
    }
}

/// Data from which the inputs of the items are rendered. It isn't stored, but evaluated again when it is needed.
#[derive(Debug, Clone)]
pub(super) struct ItemSource {
    ctx: Context,
    variables: Vec<Object>,
    /// The marks of any item, by the name of its variable.
    marks: MarksByName,
    concurrency: usize,
}

impl Instance {
    pub(super) fn begin_items(&mut self, seq: u32, definition: &Task, env: Env<'_>) {
        let task = &mut self.tasks[seq as usize];
        task.item_globals.clone_from(&self.invocations[task.route as usize].globals);
        let source = match self.item_source(seq, definition, env) {
            Ok(source) => source,
            Err(info) => return self.fail_task(seq, info, env),
        };
        for (name, marks) in &source.marks {
            self.untrusted.marks.assign(name, None, marks.clone());
        }
        let count = source.variables.len();
        self.tasks[seq as usize].item_count = Some(number(count));
        self.items.insert(seq, Items::new(count));
        self.unstored.items.extend((0..number(count)).map(|item| (seq, item)));
        self.item_sources.insert(seq, source);
        self.run_items(seq, env);
    }

    fn item_source(&self, seq: u32, definition: &Task, env: Env<'_>) -> Result<ItemSource> {
        let task = &self.tasks[seq as usize];
        let ctx = self.variables_with(task.route, task.ctx_in, &task.item_globals);
        let concurrency = definition.policies.concurrency.as_ref();
        let concurrency = match self.natural_number("concurrency", concurrency, seq, env)? {
            0 => usize::MAX,
            limit => usize::try_from(limit).unwrap_or(usize::MAX),
        };
        let mut lists = Vec::with_capacity(definition.items.len());
        let mut marks = MarksByName::new();
        for (name, list) in &definition.items {
            let (list, own) = self.scope_of_task(seq).evaluate_marked(list, &*ctx, env)?;
            own.changed(Some(&list)).add_to(&mut marks, name);
            match list {
                Value::Array(list) => lists.push((name, list)),
                other => return Err(format!("Wrong input format: the items for \"{name}\" are not a list: {other}.")),
            }
        }
        let count = lists.first().map_or(0, |(_, list)| list.len());
        if lists.iter().any(|(_, list)| list.len() != count) {
            return Err("Wrong input format. All arrays must have the same length.".to_owned());
        }
        let mut variables = vec![Object::new(); count];
        // As in Mistral, a variable of the context hides an item of the same name.
        for (name, list) in lists.into_iter().filter(|(name, _)| ctx.get(name).is_none()) {
            for (variables, value) in variables.iter_mut().zip(list) {
                variables.insert(name.clone(), value);
            }
        }
        Ok(ItemSource { ctx: Context::clone(&ctx), variables, marks, concurrency })
    }

    /// Starts as many items of a running task as may run now, or completes the task after the last one.
    pub(super) fn run_items(&mut self, seq: u32, env: Env<'_>) {
        let task = &self.tasks[seq as usize];
        if task.stage != Stage::Running || self.is_over(task.route) {
            return;
        }
        let definition = self.definition_of(seq);
        let source = match self.item_sources.remove(&seq) {
            Some(source) => Ok(source),
            None => self.item_source(seq, &definition, env),
        };
        let mut source = match source {
            Ok(source) => source,
            Err(info) => return self.fail_task(seq, info, env),
        };
        let Some(items) = self.items.get_mut(&seq) else { return };
        let (active, before) = (items.tally().count_where(Status::is_active) as usize, items.len());
        for item in items.pending_items(source.concurrency.saturating_sub(active)) {
            let Some(variables) = source.variables.get(item) else {
                // The lists were evaluated again after the workflow was loaded, and they may depend on the datastore.
                let now = source.variables.len();
                let info = format!("The lists have {now} items, but had {before} when the task started.");
                return self.fail_task(seq, info, env);
            };
            source.ctx.extend(variables.clone());
            self.set_item(seq, number(item), Status::Running);
            self.call(self.caller(seq, Some(number(item))), &definition, &source.ctx, env);
            if self.tasks[seq as usize].stage != Stage::Running {
                return;
            }
        }
        self.item_sources.insert(seq, source);
        self.complete_items(seq, env);
    }

    pub(super) fn set_item(&mut self, seq: u32, item: u32, status: Status) {
        if let Some(items) = self.items.get_mut(&seq) {
            items.set(item as usize, status);
            self.unstored.items.insert((seq, item));
        }
    }

    fn complete_items(&mut self, seq: u32, env: Env<'_>) {
        let Some(items) = self.items.get(&seq) else { return };
        let tally = items.tally();
        if tally.count_where(Status::is_completed) as usize != items.len() {
            return;
        }
        let (status, info) = if tally.count(Status::Canceled) > 0 {
            (Status::Canceled, None)
        } else if tally.any(Status::is_abended) {
            (Status::Failed, Some("One or more actions had failed.".to_owned()))
        } else {
            (Status::Succeeded, None)
        };
        let (result, statuses) = (items.accumulated(), items.statuses().to_vec());
        self.tasks[seq as usize].items = Some(statuses);
        self.item_sources.remove(&seq);
        self.take_outcome(seq, status, result, info, env);
    }
}
