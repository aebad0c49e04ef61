//! The policy `action.approval`: each execution of an action [waits](super::awaited_approvals) for an approval of its own.

use model::execution::{Continuation, UntrustedText};
use model::{Id, Object, Policy};
use serde_json::Value;

use super::{AdmittedExecution, ExecutionRequest, Origin, awaited_approvals, inquiry_settings};
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::show::mask::ExecutionMask;
use crate::executions::show::view;
use crate::executions::wait::approval;
use crate::{Result, Services};

pub const POLICY: &str = "action.approval";

const ACTION: &str = "core.approve";
/// Room for the parameters in an approval's details, in characters. The policy's own details take up to 2,000 more.
const MAX_PARAMETER_CHARS: usize = 6_000;
/// Length to which each parameter is cut if they don't fit together.
const SHORT_PARAMETER_CHARS: usize = 300;

/// Puts the policy's approval in front of an execution. `continuation` is that of the re-run which it is or belongs to.
pub(super) async fn add_approval(
    services: &Services,
    policy: &Policy,
    admitted: &mut AdmittedExecution,
    continuation: Option<Box<Continuation>>,
) -> Result<()> {
    let guarded = &admitted.execution;
    let mut parameters = policy.parameters.clone();
    parameters.retain(|_, value| !value.is_null());
    parameters.entry("title").or_insert_with(|| format!("Run {}?", guarded.action).into());
    let introduction = parameters.get("details").and_then(Value::as_str).unwrap_or_default();
    let details = format!("{introduction}\n\n{}", describe(services, policy, admitted).join("\n"));
    parameters.insert("details".to_owned(), details.trim().into());
    let mut continuation = continuation.unwrap_or_default();
    continuation.requesters.extend(approval::requesters(guarded).map(str::to_owned));
    let request = ExecutionRequest {
        // The details quote the requester's text, so nothing may be rendered.
        origin: Origin::Retry,
        untrusted: UntrustedText { parameters: parameters.keys().cloned().collect(), ..UntrustedText::default() },
        action: ACTION.to_owned(),
        parameters,
        continuation: Some(continuation),
        empty_literals: inquiry_settings::LISTS.map(str::to_owned).into(),
        // Its context contains that of the guarded execution.
        secrets: ExecutionSecrets::open(services, guarded)?.texts,
        ..ExecutionRequest::default()
    };
    let id = Id::derive("policy-approval", guarded.id.time(), &[&guarded.id.to_string()]);
    admitted.execution.policy_approval = Some(id);
    awaited_approvals::add(services, admitted, id, request).await
}

/// Returns the lines that say what the approval covers.
fn describe(services: &Services, policy: &Policy, admitted: &AdmittedExecution) -> Vec<String> {
    let execution = &admitted.execution;
    let mut lines = vec![format!("Action: {}", execution.action), format!("Policy: {}", policy.reference)];
    lines.extend(execution.root_action.iter().map(|workflow| format!("Workflow: {workflow}")));
    lines.extend(execution.cause.iter().map(|cause| format!("Rule: {}", cause.rule_ref)));
    lines.extend(execution.pool.unless_default().map(|pool| format!("Pool: {pool}")));
    lines.extend(execution.delay.map(|_| format!("Not before: {}", execution.ready_at())));
    let reason = execution.context.window_override().and_then(|decision| decision.reason.as_deref());
    lines.extend(reason.map(|reason| format!("Overrides windows: {}", Value::from(reason))));
    // Before its start, only a draft has authors.
    if !execution.authors.is_empty() {
        lines.push("It runs a draft instead of the saved workflow.".to_owned());
    }
    if let Some(link) = execution.context.server.rerun.get().filter(|_| execution.continued().is_some()) {
        lines.push(format!("Continues from: {:.SHORT_PARAMETER_CHARS$}", Value::from(link.tasks.texts()).to_string()));
    }
    // As JSON, a value can't pass for further lines.
    let line = |(name, value): (String, Value)| format!("\n  {}: {value}", name.escape_debug());
    let parameters: Vec<String> = shown_parameters(services, admitted).into_iter().map(line).collect();
    if parameters.is_empty() {
        lines.push("Parameters: none".to_owned());
    } else if parameters.iter().map(|line| line.chars().count()).sum::<usize>() <= MAX_PARAMETER_CHARS {
        lines.push(format!("Parameters:{}", parameters.concat()));
    } else {
        let short: Vec<String> = parameters.iter().map(|line| format!("{line:.SHORT_PARAMETER_CHARS$}")).collect();
        let link = view::web_url(services, execution.id);
        lines.push(format!(
            "The parameters are cut off here. Read them at {link}{:.MAX_PARAMETER_CHARS$}",
            short.concat()
        ));
    }
    lines
}

/// Returns the given parameters and the action's defaults, with secrets masked.
fn shown_parameters(services: &Services, admitted: &AdmittedExecution) -> Object {
    let [action, runner, ..] = &admitted.snapshots[..] else { return Object::new() };
    let mut execution = admitted.execution.clone();
    let parameters = execution.parameters.to_mut();
    parameters.retain(|_, value| !value.is_null());
    for (name, schema) in action.body["parameters"].as_object().into_iter().flatten() {
        if !schema["default"].is_null() && schema["immutable"] != true {
            parameters.entry(name).or_insert_with(|| schema["default"].clone());
        }
    }
    ExecutionMask::new(services, &execution, action.clone(), runner.clone(), true).parameters_by_name()
}
