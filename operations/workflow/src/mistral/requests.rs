//! Requests of a task: an action of a pack, another workflow of the workbook, or a result that is known at once. Ad-hoc
//! and standard actions are replaced by others.

use std::collections::BTreeSet;

use expr::workflow::{TemplateFragment, UntrustedData, each_text};
use model::origin::{MarksByName, Origin, Origins, WorkflowMarks};
use model::{Json, Object};
use serde_json::{Value, json};

use super::standard_actions::{self, StandardAction};
use super::{Call, Instance, Result, Task};
use crate::engine::ChildExecutionRequest;
use crate::orquesta::{Context, Env, Status};

/// Maximum number of ad-hoc actions that are based on each other.
const MAX_AD_HOC_NESTING: usize = 20;

/// Request of a task, or of one of its items.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Request {
    Action(ActionCall),
    Workflow {
        name: String,
        target: Option<String>,
        inputs: Object,
    },
    Result(Status, Json),
    /// Nothing: the task ends with its timeout.
    Nothing,
}

/// Action of a pack to run.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct ActionCall {
    pub action: String,
    pub input: Object,
    pub origins: Origins,
    pub fragments: Vec<TemplateFragment>,
    pub empty_literals: BTreeSet<String>,
    /// Names of the ad-hoc and standard actions that it stands for, outermost first.
    pub ad_hoc: Vec<String>,
    /// Delay in milliseconds.
    pub delay: Option<u64>,
    /// Result of the task if it is known before the action has run.
    pub output: Vec<Value>,
}

impl Instance {
    /// Also returns the marks of the task's input.
    pub(super) fn request(&self, seq: u32, task: &Task, ctx: &Context, env: Env<'_>) -> Result<(Request, MarksByName)> {
        let (Call::Action(name) | Call::Workflow(name)) = &task.call;
        let name = match self.evaluate(&json!(name), ctx, seq, env)? {
            Value::String(name) => name,
            other => return Err(format!("The name of the task's action or workflow is not a string: {other}.")),
        };
        let scope = self.scope_of_task(seq);
        let mut fragments = Vec::new();
        let (mut input, origins) = match &task.input {
            Value::Object(fields) => {
                let mut input = Object::new();
                let mut origins = Origins::default();
                for (parameter, value) in fields {
                    if is_for_action(parameter, value, &name)? {
                        input.insert(parameter.clone(), value.clone());
                        continue;
                    }
                    let evaluated = scope.evaluate_input(&json!({ parameter: value }), ctx, env)?;
                    input.extend(mapping(evaluated.value)?);
                    origins.extend(evaluated.origins);
                    fragments.extend(evaluated.fragments);
                }
                (input, origins)
            }
            other => {
                let evaluated = scope.evaluate_input(other, ctx, env)?;
                (mapping(evaluated.value)?, evaluated.origins)
            }
        };
        if let (Call::Workflow(_), Some((name, workflow))) = (&task.call, self.workbook.find(&name)) {
            let target = if workflow.is_reverse { input.remove("task_name") } else { None };
            let target = target.and_then(|target| target.as_str().map(str::to_owned));
            return Ok((Request::Workflow { name: name.clone(), target, inputs: input }, origins.marks));
        }
        let marks = origins.marks.clone();
        let request = match self.action_request(name.clone(), &task.input, input, origins, seq, env)? {
            // An action that stands for another one rearranges its input.
            Request::Action(call) if call.action == name => Request::Action(ActionCall { fragments, ..call }),
            other => other,
        };
        Ok((request, marks))
    }

    /// Replaces ad-hoc actions by their base, and standard actions by what does the same here.
    fn action_request<'a>(
        &'a self,
        mut name: String,
        mut written: &'a Value,
        mut input: Object,
        mut origins: Origins,
        seq: u32,
        env: Env<'_>,
    ) -> Result<Request> {
        let mut ad_hoc = Vec::new();
        while let Some(action) = self.workbook.actions.get(&name) {
            if ad_hoc.len() == MAX_AD_HOC_NESTING {
                return Err(format!("The action \"{name}\" is based on too many others."));
            }
            let mut given = Object::new();
            for (parameter, default) in &action.inputs {
                let value = input.remove(parameter).or_else(|| default.clone());
                let value =
                    value.ok_or_else(|| format!("The action \"{name}\" is missing the input \"{parameter}\"."))?;
                given.insert(parameter.clone(), value);
            }
            if let Some(unknown) = input.keys().next() {
                return Err(format!("The action \"{name}\" has the unexpected input \"{unknown}\"."));
            }
            let mut marks = WorkflowMarks::default();
            origins.marks.into_iter().for_each(|(name, own)| marks.assign(&name, None, own));
            let in_given = UntrustedData { variables: origins.untrusted, marks, ..UntrustedData::default() };
            let mut scope = self.scope_of_task(seq);
            scope.untrusted = &in_given;
            let evaluated = scope.evaluate_input(&action.base_input, &given, env)?;
            input = mapping(evaluated.value)?;
            origins = evaluated.origins;
            written = &action.base_input;
            ad_hoc.push(std::mem::replace(&mut name, action.base.clone()));
        }
        if name == "st2.action" {
            let Some(Value::String(reference)) = input.remove("ref") else {
                return Err("The action \"st2.action\" is missing the input \"ref\".".to_owned());
            };
            (name, input) = (reference, mapping(input.remove("parameters").unwrap_or_default().into())?);
            written = &written["parameters"];
            origins = Origins::of_members(&origins.get("parameters"), input.keys());
        }
        if !name.starts_with("std.") {
            let empty_literals = ChildExecutionRequest::empty_literals_of(written.as_object());
            let call = ActionCall { action: name, input, origins, empty_literals, ad_hoc, ..ActionCall::default() };
            return Ok(Request::Action(call));
        }
        let given = if origins.marks.is_empty() { Value::Null } else { input.clone().into() };
        Ok(match StandardAction::new(&name, input)? {
            StandardAction::Result(status, result) => {
                let (status, result) = self.convert_result(&ad_hoc, seq, status, result.into(), env);
                Request::Result(status, result)
            }
            StandardAction::Delayed(output, delay) => Request::Action(ActionCall {
                action: "core.noop".to_owned(),
                input: Object::new(),
                ad_hoc,
                delay: Some(delay),
                output: vec![output],
                ..ActionCall::default()
            }),
            StandardAction::Run(action, input) => {
                ad_hoc.push(name);
                let origins = rearranged(&origins, &given, &input);
                Request::Action(ActionCall {
                    action: action.to_owned(),
                    input,
                    origins,
                    ad_hoc,
                    ..ActionCall::default()
                })
            }
            StandardAction::Endless => Request::Nothing,
        })
    }

    /// Converts the result of an action to that of the ad-hoc actions that are based on it, outermost first.
    pub(super) fn convert_result(
        &self,
        ad_hoc: &[String],
        seq: u32,
        status: Status,
        result: Json,
        env: Env<'_>,
    ) -> (Status, Json) {
        if ad_hoc.is_empty() {
            return (status, result);
        }
        let mut result = match result.bounded_value() {
            Ok(result) => result.into_owned(),
            Err(limit) => return (Status::Failed, limit.to_string().into()),
        };
        for name in ad_hoc.iter().rev() {
            let Some(action) = self.workbook.actions.get(name) else {
                result = standard_actions::convert_result(name, status, result);
                continue;
            };
            let Some(output) = action.output.as_ref().filter(|_| status == Status::Succeeded) else { continue };
            match self.scope_of_task(seq).evaluate(output, &Object::new(), Some(&result), env) {
                Ok(value) => result = value,
                Err(error) => return (Status::Failed, error.into()),
            }
        }
        (status, Context::compact(result.into()))
    }
}

/// Returns the origins of the parameters that replace the `given` ones of a standard action. A new parameter may be
/// composed of several given ones.
fn rearranged(origins: &Origins, given: &Value, input: &Object) -> Origins {
    let all = origins.clone().into_mapping();
    let mut rearranged = Origins::default();
    for (name, value) in input {
        let same = given.as_object().into_iter().flatten().find(|(_, given)| *given == value);
        let marks = same.map_or_else(|| all.marks.computed(Some(given)), |(name, _)| origins.get(name).marks);
        rearranged.insert(name, Origin { is_untrusted: all.is_untrusted, marks });
    }
    rearranged
}

fn mapping(input: Json) -> Result<Object> {
    match input.charged_value().map_err(|limit| limit.to_string())? {
        Value::Object(input) => Ok(input),
        Value::Null => Ok(Object::new()),
        other => Err(format!("The input of the task is not a mapping: {other}.")),
    }
}

/// Returns `true` for a parameter that reads the datastore by attributes, such as `{{ st2kv.system.x }}`: it is
/// rendered when the action starts. Fails if it reads the workflow's context too.
pub(super) fn is_for_action(parameter: &str, value: &Value, action: &str) -> Result<bool> {
    let (mut reads_keys, mut reads_context) = (false, false);
    each_text(value, &mut |text| {
        if text.contains("{{") {
            reads_keys |= text.contains("st2kv.");
            let mut before = text.match_indices("_.").map(|(at, _)| text[..at].chars().next_back());
            reads_context |= before.any(|before| before.is_none_or(|before| !before.is_alphanumeric()));
        }
    });
    if reads_keys && reads_context {
        return Err(format!(
            "Parameter \"{parameter}\" for action \"{action}\" containing references to both local context (i.e. \
             _.var1) and st2kv (i.e. st2kv.system.var1) is not supported."
        ));
    }
    Ok(reads_keys)
}
