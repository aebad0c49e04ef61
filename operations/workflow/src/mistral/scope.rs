//! Evaluation of expressions, and the data of the workflow that they read with functions.

use expr::workflow::{
    CurrentTask, Dialect, EvalError, Scope, TaskInput, Tasks, Traced, UntrustedData, Variables, evaluate,
    evaluate_input, evaluate_traced,
};
use model::Json;
use model::origin::Marks;
use serde_json::Value;

use super::{Instance, Result};
use crate::orquesta::{Context, Env};

/// Owner of an expression: a task, or a workflow itself.
#[derive(Debug, Clone, Copy)]
pub(super) struct ExpressionScope<'a> {
    pub instance: &'a Instance,
    /// Number of the workflow's invocation.
    pub invocation: u32,
    /// `seq` of the task instance.
    task: Option<u32>,
    pub untrusted: &'a UntrustedData,
}

impl Instance {
    pub(super) fn scope_of_task(&self, seq: u32) -> ExpressionScope<'_> {
        ExpressionScope {
            instance: self,
            invocation: self.tasks[seq as usize].route,
            task: Some(seq),
            untrusted: &self.untrusted,
        }
    }

    pub(super) const fn scope_of_workflow(&self, invocation: u32) -> ExpressionScope<'_> {
        ExpressionScope { instance: self, invocation, task: None, untrusted: &self.untrusted }
    }

    pub(super) fn evaluate(&self, value: &Value, ctx: &Context, seq: u32, env: Env<'_>) -> Result<Value> {
        self.scope_of_task(seq).evaluate(value, ctx, None, env)
    }
}

impl ExpressionScope<'_> {
    /// Evaluates the expressions inside a value. `$` and `_` stand for `item` if there is one, otherwise for `ctx`.
    pub fn evaluate(self, value: &Value, ctx: &dyn Variables, item: Option<&Value>, env: Env<'_>) -> Result<Value> {
        evaluate(value, &self.scope(ctx, item, env)).map_err(|error| error.to_string())
    }

    /// Like [`Self::evaluate`], for a value that is kept with its origin. Large data that is only passed on stays unparsed.
    pub fn evaluate_shared(self, value: &Value, ctx: &dyn Variables, env: Env<'_>) -> Result<Traced> {
        let traced = evaluate_traced(value, &self.scope(ctx, None, env)).map_err(|error| error.to_string())?;
        Ok(Traced { value: Context::compact(traced.value), ..traced })
    }

    /// Like [`Self::evaluate`], but also returns the marks of the value.
    pub fn evaluate_marked(self, value: &Value, ctx: &dyn Variables, env: Env<'_>) -> Result<(Value, Marks)> {
        let traced = evaluate_traced(value, &self.scope(ctx, None, env)).map_err(|error| error.to_string())?;
        Ok((traced.value.charged_value().map_err(|limit| EvalError::from(limit).to_string())?, traced.origin.marks))
    }

    /// Evaluates the input of an action.
    pub fn evaluate_input(self, input: &Value, ctx: &dyn Variables, env: Env<'_>) -> Result<TaskInput> {
        evaluate_input(input, &self.scope(ctx, None, env), None).map_err(|error| error.to_string())
    }

    fn scope<'s>(&'s self, ctx: &'s dyn Variables, item: Option<&'s Value>, env: Env<'s>) -> Scope<'s> {
        let id = self.task.map_or("", |seq| &*self.instance.tasks[seq as usize].id);
        let task = CurrentTask { id, route: self.invocation, result: None };
        Scope { ctx, task: Some(task), item, tasks: self, keys: env.keys }
    }

    /// Returns the latest instance of a task. Of the task that the expression belongs to, it is the expression's own
    /// one: others may run at the same time.
    fn find(&self, task: &str, invocation: u32) -> Option<u32> {
        let is_own = |seq: &u32| invocation == self.invocation && *self.instance.tasks[*seq as usize].id == *task;
        self.task.filter(is_own).or_else(|| self.instance.index.latest(invocation, task))
    }
}

impl Tasks for ExpressionScope<'_> {
    fn dialect(&self) -> Dialect {
        Dialect::Mistral
    }

    fn untrusted(&self) -> Option<&UntrustedData> {
        (!self.instance.untrusted.is_empty()).then_some(self.untrusted)
    }

    fn mistral_function(&self, name: &str, arguments: &[Value]) -> Result<Value> {
        self.call(name, arguments)
    }

    fn status(&self, task: &str, route: u32) -> Option<String> {
        let seq = self.find(task, route)?;
        Some(self.instance.tasks[seq as usize].shown_status().to_string())
    }

    /// Returns null for a task that hasn't run.
    fn record(&self, task: &str, route: u32) -> Option<Json> {
        Some(self.find(task, route).map_or_else(Json::default, |seq| self.instance.detailed_task_record(seq)))
    }
}
