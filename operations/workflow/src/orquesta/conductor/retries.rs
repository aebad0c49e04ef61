//! Retries and polling of tasks.

use expr::workflow::{CurrentTask, evaluate};
use serde_json::Value;

use super::base::{ConductError, Conductor, Env, Result};
use super::data;
use super::index::TaskRoute;
use crate::orquesta::spec::quantities;
use crate::orquesta::{ErrorEntry, RetryState, Status, TaskState};

impl Conductor {
    /// Evaluates `retry.until` after an attempt that has succeeded.
    pub(super) fn meets_until(&self, place: TaskRoute, seq: u32, env: Env<'_>) -> Result<Option<bool>> {
        let instance = &self.state.tasks[seq as usize];
        let until = self.program.graph.get(place.0).retry.as_ref().and_then(|retry| retry.until.as_deref());
        until.filter(|_| instance.status == Status::Succeeded).map(|until| self.holds(until, instance, env)).transpose()
    }

    pub(super) fn fail_polling(&mut self, seq: u32) {
        self.set_task_status(seq, Status::Failed);
        let instance = &self.state.tasks[seq as usize];
        let attempt = instance.retry.as_ref().map_or(0, |retry| retry.tally) + 1;
        let entry = ErrorEntry::new(format!("retry.until was still false after attempt {attempt}."));
        self.log(ErrorEntry { result: instance.result.clone(), ..entry.of_task(&instance.id, Some(instance.route)) });
    }

    /// Returns `true` if the instance must be retried. Without `when`, only failures are retried.
    pub(super) fn wants_retry(&self, seq: u32, meets_until: Option<bool>, env: Env<'_>) -> Result<bool> {
        let instance = &self.state.tasks[seq as usize];
        if !matches!(instance.status, Status::Succeeded | Status::Failed) || self.has_failed_cleanup(instance) {
            return Ok(false);
        }
        let Some(retry) = instance.retry.as_ref().filter(|retry| retry.tally < retry.count) else { return Ok(false) };
        match (meets_until, &retry.when) {
            (Some(is_met), _) => Ok(!is_met),
            (None, Some(when)) => self.holds(when, instance, env),
            (None, None) => Ok(instance.status.is_abended()),
        }
    }

    /// Evaluates a condition with the result of an instance.
    fn holds(&self, condition: &str, instance: &TaskState, env: Env<'_>) -> Result<bool> {
        let ctx = self.state.contexts.merged(instance.ctx_in);
        let result = instance.result.as_ref();
        let task = CurrentTask { id: &instance.id, route: instance.route, result };
        Ok(data::is_true(condition, &self.scope(&ctx, Some(task), env))?)
    }

    /// Evaluates a delay that reads the result of the attempt that has just ended.
    pub(super) fn update_retry_delay(&mut self, place: TaskRoute, seq: u32, env: Env<'_>) -> Result<()> {
        let written = self.program.graph.get(place.0).retry.as_ref().and_then(|retry| retry.delay.as_ref());
        let Some(written) = written.filter(|delay| reads_result(delay)) else { return Ok(()) };
        let instance = &self.state.tasks[seq as usize];
        let ctx = self.state.contexts.merged(instance.ctx_in);
        let task = CurrentTask { id: &instance.id, route: instance.route, result: instance.result.as_ref() };
        let value = evaluate(written, &self.scope(&ctx, Some(task), env))?;
        let invalid = || ConductError::RetryNotAnInteger { what: "delay", task: instance.id.to_string() };
        let delay = quantities::retry_after(&value, env.now).ok_or_else(invalid)?;
        if let Some(retry) = &mut self.state.tasks[seq as usize].retry {
            retry.delay = Some(delay);
        }
        Ok(())
    }

    /// Stages an instance again, with the same contexts.
    pub(super) fn run_again(&mut self, place: TaskRoute, seq: u32) {
        self.unstage(place);
        if let Some(statuses) = self.kept_items(seq) {
            let ended = self.state.tasks[seq as usize].clone();
            self.restore_items(place, &ended, &statuses);
        }
        let instance = &mut self.state.tasks[seq as usize];
        let mut delay = 0;
        if let Some(retry) = &mut instance.retry {
            retry.tally += 1;
            delay = retry.delay.unwrap_or_default();
        }
        instance.ended = None;
        let unstarted = std::mem::take(&mut instance.unstarted_items);
        if instance.item_values.take().is_some() {
            let launched = (0..).zip(instance.items.iter().flatten()).filter(|(_, status)| **status != Status::Unset);
            instance
                .attempted_items
                .extend(launched.map(|(item, _)| item).filter(|item: &u32| !unstarted.contains(item)));
        }
        let (ctx_in, prev) = (instance.ctx_in, instance.prev.clone());
        let number = self.index.staged(place).unwrap_or_else(|| self.stage(place, ctx_in, prev, true));
        if let Some(staged) = self.state.staged.get_mut(&number) {
            staged.retry_delay = Some(delay);
        }
    }

    /// Returns the statuses with which a retry begins, unless it repeats all items. After an attempt without a failed item,
    /// as in polling, it does.
    pub(super) fn kept_items(&self, seq: u32) -> Option<Vec<Status>> {
        let instance = &self.state.tasks[seq as usize];
        let with = self.program.definition.tasks.get(&*instance.id)?.with.as_ref()?;
        let ended = instance.items.as_ref().filter(|_| with.retries_only_failed)?;
        let kept = |status: &Status| if *status == Status::Succeeded { *status } else { Status::Unset };
        ended.iter().any(|status| status.is_abended()).then(|| ended.iter().map(kept).collect())
    }

    /// Evaluates a task's `retry` for a new instance.
    pub(super) fn retry_of(&self, place: TaskRoute, ctx_in: u32, env: Env<'_>) -> Result<Option<RetryState>> {
        let node = self.program.graph.get(place.0);
        let Some(retry) = &node.retry else { return Ok(None) };
        let ctx = self.state.contexts.merged(ctx_in);
        let scope = self.scope(&ctx, Some(CurrentTask { id: &node.name, route: place.1, result: None }), env);
        let whole = |what: &'static str, value: &Value, read: fn(&Value) -> Option<i64>| -> Result<i64> {
            let value = evaluate(value, &scope)?;
            read(&value).ok_or_else(|| ConductError::RetryNotAnInteger { what, task: node.name.to_string() })
        };
        Ok(Some(RetryState {
            when: retry.when.clone(),
            count: whole("count", &retry.count, Value::as_i64)?,
            delay: retry
                .delay
                .as_ref()
                .filter(|delay| !reads_result(delay))
                .map(|delay| whole("delay", delay, quantities::delay))
                .transpose()?,
            tally: 0,
        }))
    }
}

/// Any other delay is evaluated once, before the first attempt, as in Orquesta.
fn reads_result(delay: &Value) -> bool {
    delay.as_str().is_some_and(|text| expr::workflow::calls(text, "result"))
}
