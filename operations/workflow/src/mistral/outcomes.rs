//! Outcomes of tasks: the policies after a run, published variables, and what follows.

use expr::workflow::Traced;
use model::{Json, JsonMap, Object};
use serde_json::Value;

use super::{AppliedPolicy, Caller, Instance, Policies, Result, Stage, Successor, Target, Task, TaskInstance};
use crate::engine::ControlOperation;
use crate::orquesta::{Context, Env, Status, merge};

impl Instance {
    /// Takes the result of an action or workflow. Results of earlier runs and of completed tasks are ignored.
    pub(super) fn take_result(
        &mut self,
        caller: Caller,
        status: Status,
        result: Json,
        info: Option<String>,
        env: Env<'_>,
    ) {
        let task = &self.tasks[caller.task as usize];
        if task.stage != Stage::Running || task.runs != caller.run {
            return;
        }
        let status = if status.is_abended() { Status::Failed } else { status };
        let Some(item) = caller.item else { return self.take_outcome(caller.task, status, result, info, env) };
        if let Some(items) = self.items.get_mut(&caller.task) {
            items.set_result(item as usize, result);
        }
        self.set_item(caller.task, item, status);
        self.index.with_items.insert(caller.task);
    }

    /// Applies the policies after a run, and completes the task or runs it again.
    pub(super) fn take_outcome(&mut self, seq: u32, status: Status, result: Json, info: Option<String>, env: Env<'_>) {
        let task = &mut self.tasks[seq as usize];
        task.status = status;
        task.result = Some(result);
        task.info = info;
        let route = task.route;
        if status == Status::Canceled || self.is_over(route) {
            return self.complete_task(seq, env);
        }
        let wait_after = self.definition_of(seq).policies.wait_after;
        match self.natural_number("wait-after", wait_after.as_ref(), seq, env) {
            Err(info) => self.fail_task(seq, info, env),
            Ok(delay) if delay > 0 && self.tasks[seq as usize].applies(AppliedPolicy::WaitAfter) => {
                self.delay(seq, Stage::Ending, delay, env.now);
            }
            Ok(_) => self.decide_outcome(seq, env),
        }
    }

    fn decide_outcome(&mut self, seq: u32, env: Env<'_>) {
        let policies = self.definition_of(seq).policies;
        match self.retry_delay(seq, &policies, env) {
            Err(info) => self.fail_task(seq, info, env),
            Ok(None) => self.complete_task(seq, env),
            Ok(Some(delay)) => {
                let task = &mut self.tasks[seq as usize];
                task.retries += 1;
                task.items = None;
                if delay > 0 {
                    self.delay(seq, Stage::Delayed, delay, env.now);
                } else {
                    task.stage = Stage::Ready;
                    self.on_task_change(seq);
                }
            }
        }
    }

    /// Applies `fail-on`, then returns the delay in seconds before the next retry, or `None` if the outcome stands.
    fn retry_delay(&mut self, seq: u32, policies: &Policies, env: Env<'_>) -> Result<Option<u64>> {
        let ctx = self.variables_of_task(seq);
        let holds = |instance: &Self, condition: Option<&Value>| {
            let value = condition.map(|condition| instance.evaluate(condition, &ctx, seq, env)).transpose()?;
            Ok::<_, String>(value.map(|value| pycompat::is_truthy(&value)))
        };
        if self.tasks[seq as usize].status == Status::Succeeded && holds(self, policies.fail_on.as_ref())? == Some(true)
        {
            let task = &mut self.tasks[seq as usize];
            task.status = Status::Failed;
            task.info = Some("Failed by the policy \"fail-on\".".to_owned());
        }
        let Some(retry) = &policies.retry else { return Ok(None) };
        let task = &self.tasks[seq as usize];
        let has_succeeded = task.status == Status::Succeeded;
        if task.retries >= self.natural_number("count", Some(&retry.count), seq, env)? {
            return Ok(None);
        }
        match holds(self, retry.continue_on.as_ref())? {
            Some(false) => return Ok(None),
            None if has_succeeded => return Ok(None),
            _ => {}
        }
        if !has_succeeded && holds(self, retry.break_on.as_ref())? == Some(true) {
            return Ok(None);
        }
        self.natural_number("delay", Some(&retry.delay), seq, env).map(Some)
    }

    /// Completes a task with its current status, publishes its variables and decides what follows.
    pub(super) fn complete_task(&mut self, seq: u32, env: Env<'_>) {
        let definition = self.definition_of(seq);
        let task = &mut self.tasks[seq as usize];
        task.stage = Stage::Done;
        task.ended = Some(env.now);
        (task.timer, task.timeout) = (None, None);
        let status = task.status;
        if status == Status::Succeeded {
            self.items.remove(&seq);
        }
        // If the workflow has failed, a re-run carries out what follows.
        if status != Status::Canceled
            && let Err(info) = self.find_successors(seq, &definition, env)
        {
            return self.fail_task(seq, info, env);
        }
        if !definition.keep_result {
            self.tasks[seq as usize].result = None;
        }
        self.on_task_change(seq);
    }

    /// Publishes the variables of a completed task and evaluates its transitions.
    fn find_successors(&mut self, seq: u32, definition: &Task, env: Env<'_>) -> Result<()> {
        let TaskInstance { status, ctx_in, route, .. } = self.tasks[seq as usize];
        let has_succeeded = status == Status::Succeeded;
        let publish = if has_succeeded { &definition.publish } else { &definition.publish_on_error };
        let ctx = self.variables(route, ctx_in);
        let scope = self.scope_of_task(seq);
        let mut published = JsonMap::new();
        let mut globals = Object::new();
        let mut marks = self.untrusted.marks.clone();
        for (name, value) in &publish.branch {
            let Traced { value, origin } = scope.evaluate_shared(value, &*ctx, env)?;
            marks.assign(name, value.as_parsed().and_then(|value| value.as_str()), origin.marks);
            published.insert(name.clone(), value);
        }
        for (name, value) in &publish.global {
            let (value, own) = scope.evaluate_marked(value, &*ctx, env)?;
            marks.assign(name, value.as_str(), own);
            globals.insert(name.clone(), value);
        }
        self.untrusted.marks = marks;
        if !globals.is_empty() {
            merge(&mut self.invocations[route as usize].globals, &globals);
            self.unstored.invocations.insert(route);
        }
        if !published.is_empty() {
            let (context, list) = self.contexts.push(ctx_in, published);
            let task = &mut self.tasks[seq as usize];
            (task.published, task.ctx_out) = (Some(context), list);
        }
        let ctx = self.variables(route, self.tasks[seq as usize].ctx_out);
        let by_status = if has_succeeded { &definition.on_success } else { &definition.on_error };
        let mut next = self.fired(by_status, &ctx, seq, env)?;
        let is_handled = !has_succeeded && !next.is_empty();
        // Like `finally`, this clause doesn't handle the failure.
        next.extend(self.fired(&definition.on_complete, &ctx, seq, env)?);
        let task = &mut self.tasks[seq as usize];
        (task.next, task.followed, task.is_handled) = (next, 0, is_handled);
        Ok(())
    }

    /// Returns the targets whose conditions are true.
    fn fired(&self, targets: &[Target], ctx: &Context, seq: u32, env: Env<'_>) -> Result<Vec<Successor>> {
        let mut fired = Vec::new();
        for target in targets {
            if let Some(condition) = &target.condition
                && !pycompat::is_truthy(&self.evaluate(condition, ctx, seq, env)?)
            {
                continue;
            }
            let message = target.message.as_ref().map(|message| self.evaluate(message, ctx, seq, env)).transpose()?;
            let message = message.map(|message| pycompat::to_str(&message));
            fired.push(Successor { name: target.name.clone(), message });
        }
        Ok(fired)
    }

    /// Carries out the next task or command that follows a completed task.
    pub(super) fn follow(&mut self, seq: u32, env: Env<'_>) {
        let task = &mut self.tasks[seq as usize];
        let (invocation, ctx) = (task.route, task.ctx_out);
        if self.invocations[invocation as usize].status.is_completed() {
            return;
        }
        let Some(Successor { name, message }) = task.next.get(task.followed).cloned() else { return };
        task.followed += 1;
        self.on_task_change(seq);
        if self.plans[invocation as usize].workflow.tasks.contains_key(&name) {
            return self.trigger(invocation, &name, ctx, Some(seq), env.now);
        }
        match name.as_str() {
            "fail" => {
                let info = message.unwrap_or_else(|| "The command \"fail\" has ended the workflow.".to_owned());
                self.end_invocation(invocation, Status::Failed, Some(info), env);
            }
            "succeed" => self.end_invocation(invocation, Status::Succeeded, message, env),
            "pause" => self.handle_control_request(ControlOperation::Pause),
            _ => {}
        }
    }

    /// Fails a task whose definition can't be evaluated, and with it the workflow.
    pub(super) fn fail_task(&mut self, seq: u32, info: String, env: Env<'_>) {
        let task = &mut self.tasks[seq as usize];
        task.stage = Stage::Done;
        task.status = Status::Failed;
        task.info = Some(info.clone());
        task.ended = Some(env.now);
        task.next.clear();
        let (invocation, name) = (task.route, task.id.clone());
        self.on_task_change(seq);
        self.end_invocation(invocation, Status::Failed, Some(format!("Failed to run task \"{name}\": {info}")), env);
    }

    pub(super) fn take_timer(&mut self, seq: u32, number: u64, env: Env<'_>) {
        let Some(task) = self.tasks.get_mut(seq as usize).filter(|task| task.stage != Stage::Done) else { return };
        if task.timeout == Some(number) {
            let timeout = self.definition_of(seq).policies.timeout;
            let seconds = self.natural_number("timeout", timeout.as_ref(), seq, env).unwrap_or_default();
            let task = &mut self.tasks[seq as usize];
            task.status = Status::Failed;
            task.info = Some(format!("Task timed out [timeout(s)={seconds}]."));
            self.complete_task(seq, env);
            self.cancel_invocations(seq, env);
        } else if task.timer == Some(number) {
            task.timer = None;
            if task.stage == Stage::Ending {
                task.stage = Stage::Running;
                self.decide_outcome(seq, env);
            } else {
                task.stage = Stage::Ready;
                self.on_task_change(seq);
            }
        }
    }
}
