//! Invocations of workflows: their inputs, their end and their output.

use std::sync::Arc;

use model::{Json, JsonMap, Object};
use serde_json::Value;

use super::instance::number;
use super::{Caller, Instance, Invocation, Plan, Result};
use crate::orquesta::{Env, Status, merge};

/// Maximum number of workflows that run each other.
const MAX_NESTING: usize = 50;

impl Instance {
    /// Starts a workflow of the workbook.
    pub(super) fn invoke(
        &mut self,
        workflow: &str,
        target: Option<String>,
        inputs: Object,
        caller: Option<Caller>,
        env: Env<'_>,
    ) {
        let plan = Plan::new(&self.workbook, workflow, target.as_deref()).map(Arc::new);
        let is_too_deep = self.nesting(caller) > MAX_NESTING;
        let invocation = number(self.invocations.len());
        self.plans.push(plan.clone().unwrap_or_default());
        let (workflow, status) = (workflow.to_owned(), Status::Running);
        self.invocations.push(Invocation { workflow, caller, target, status, ..Invocation::default() });
        self.unstored.invocations.insert(invocation);
        let ctx = match plan {
            _ if is_too_deep => Err(format!("More than {MAX_NESTING} workflows are nested.")),
            Ok(plan) if plan.starts().next().is_none() => Err("The workflow has no task to start with.".to_owned()),
            Ok(plan) => self.initial_context(invocation, &plan, inputs, env),
            Err(info) => Err(info),
        };
        match ctx {
            Ok(ctx) => {
                let (_, ctx) = self.contexts.push(0, ctx);
                self.invocations[invocation as usize].ctx = ctx;
                let plan = self.plans[invocation as usize].clone();
                for start in plan.starts() {
                    self.trigger(invocation, start, ctx, None, env.now);
                }
            }
            Err(info) => self.end_invocation(invocation, Status::Failed, Some(info), env),
        }
    }

    /// Returns the number of workflows above an invocation with the given caller.
    fn nesting(&self, mut caller: Option<Caller>) -> usize {
        let mut nesting = 0;
        while let Some(above) = caller {
            nesting += 1;
            caller = self.invocations[self.tasks[above.task as usize].route as usize].caller;
        }
        nesting
    }

    /// Returns the inputs and variables, or a message about inputs that are missing or unknown.
    fn initial_context(&mut self, invocation: u32, plan: &Plan, mut inputs: Object, env: Env<'_>) -> Result<Object> {
        let mut ctx = Object::new();
        let mut missing = Vec::new();
        for (name, default) in &plan.workflow.inputs {
            match inputs.remove(name).or_else(|| default.clone()) {
                Some(value) => {
                    ctx.insert(name.clone(), value);
                }
                None => missing.push(name.as_str()),
            }
        }
        if !missing.is_empty() || !inputs.is_empty() {
            let unexpected: Vec<String> = inputs.into_iter().map(|(name, _)| name).collect();
            let (missing, unexpected) = (missing.join(", "), unexpected.join(", "));
            return Err(format!("Invalid input [missing=[{missing}], unexpected=[{unexpected}]]"));
        }
        let mut vars = Object::new();
        for (name, value) in &plan.workflow.vars {
            let (value, marks) = self.scope_of_workflow(invocation).evaluate_marked(value, &ctx, env)?;
            self.untrusted.marks.assign(name, value.as_str(), marks);
            vars.insert(name.clone(), value);
        }
        merge(&mut ctx, &vars);
        Ok(ctx)
    }

    /// Decides the joins of an invocation, or ends it if no task is left.
    pub(super) fn settle(&mut self, invocation: u32, env: Env<'_>) {
        if self.is_over(invocation)
            || self.decide_joins(invocation, env)
            || self.index.open(invocation).next().is_some()
        {
            return;
        }
        let mut is_canceled = false;
        let mut failed = Vec::new();
        for seq in self.index.members(invocation) {
            let task = &self.tasks[*seq as usize];
            is_canceled |= task.status == Status::Canceled;
            if task.status == Status::Failed && !task.is_handled {
                failed.push(task.info.as_ref().map_or(task.id.to_string(), |info| format!("{}: {info}", task.id)));
            }
        }
        if is_canceled {
            self.end_invocation(invocation, Status::Canceled, None, env);
        } else if failed.is_empty() {
            self.end_invocation(invocation, Status::Succeeded, None, env);
        } else {
            let info = format!("Failure caused by error in tasks: {}", failed.join(", "));
            self.end_invocation(invocation, Status::Failed, Some(info), env);
        }
    }

    /// Ends an invocation, unless it has ended, and passes its output to the task that runs it.
    pub(super) fn end_invocation(&mut self, invocation: u32, status: Status, info: Option<String>, env: Env<'_>) {
        if self.is_over(invocation) {
            return;
        }
        let (status, info, output) = self.output(invocation, status, info, env);
        self.mark_output(invocation, status, env);
        self.unstored.invocations.insert(invocation);
        let ended = &mut self.invocations[invocation as usize];
        (ended.status, ended.info, ended.output) = (status, info.clone(), output.clone());
        let caller = ended.caller;
        for seq in self.index.open(invocation).collect::<Vec<_>>() {
            self.cancel_invocations(seq, env);
        }
        if let Some(caller) = caller {
            self.take_result(caller, status, output.into(), info, env);
        }
    }

    /// Ends the workflows that a task still runs.
    pub(super) fn cancel_invocations(&mut self, seq: u32, env: Env<'_>) {
        let is_run_by_task = |invocation: &Invocation| {
            !invocation.status.is_completed() && invocation.caller.is_some_and(|caller| caller.task == seq)
        };
        let invocations = (0..).zip(&self.invocations).filter(|(_, invocation)| is_run_by_task(invocation));
        for invocation in invocations.map(|(number, _)| number).collect::<Vec<u32>>() {
            self.end_invocation(invocation, Status::Canceled, None, env);
        }
    }

    /// Returns the output of an invocation that ends. An error in it fails the workflow.
    fn output(
        &self,
        invocation: u32,
        status: Status,
        info: Option<String>,
        env: Env<'_>,
    ) -> (Status, Option<String>, JsonMap) {
        let plan = &self.plans[invocation as usize].workflow;
        let ctx = self.final_variables(invocation);
        let evaluate = |output: &Object| -> Result<JsonMap> {
            let output =
                self.scope_of_workflow(invocation).evaluate_shared(&Value::Object(output.clone()), &ctx, env)?;
            Ok(output.value.into_fields().unwrap_or_default())
        };
        let failure = |info: &str| JsonMap::from([("result".to_owned(), Json::from(info))]);
        match status {
            Status::Succeeded => match evaluate(&plan.output) {
                Ok(output) if output.is_empty() => (status, info, ctx.into_fields()),
                Ok(output) => (status, info, output),
                Err(error) => {
                    let output = failure(&error);
                    (Status::Failed, Some(error), output)
                }
            },
            Status::Failed => {
                let mut output = failure(info.as_deref().unwrap_or_default());
                match evaluate(&plan.output_on_error) {
                    Ok(further) if further.is_empty() => output.extend(self.published_variables(invocation)),
                    Ok(further) => output.extend(further),
                    Err(error) => tracing::debug!(error, "the output of a failed workflow can't be evaluated"),
                }
                (status, info, output)
            }
            _ => (status, info, JsonMap::new()),
        }
    }
}
