//! The policy `action.approval`: each execution of an action [waits](super::awaited_approvals) for an approval of its own.

use std::sync::Arc;

use expr::FetchedKeys;
use model::execution::context::RetryState;
use model::execution::{Continuation, UntrustedText};
use model::{Execution, Id, Object, Policy, ResourceSnapshot};
use serde_json::Value;

use super::changes::can_quote_settings;
pub use super::host_lines::host_lines;
use super::{AdmittedExecution, ExecutionRequest, Origin, awaited_approvals, inquiry_settings};
use crate::executions::basis::baseline::pack_of;
use crate::executions::record::draft;
use crate::executions::record::mask::ExecutionMask;
use crate::executions::record::secrets::ExecutionSecrets;
use crate::executions::report::completion_triggers::previous_attempt;
use crate::executions::show::view;
use crate::executions::wait::approval;
use crate::executions::wait::exempt_schedules::{EXEMPT_SCHEDULES, is_exempt_tick};
use crate::rendering::fixed_settings::FixedSettings;
use crate::rendering::pack_config::masked_settings;
use crate::services::catalog::Plan;
use crate::{Result, Services};

pub const POLICY: &str = Policy::APPROVAL;

const ACTION: &str = "core.approve";
/// Room for the action's title in that of an approval.
const MAX_ACTION_TITLE_CHARS: usize = 100;
/// Room for the parameters in an approval's details, in characters. The policy's own details take up to 2,000 more.
const MAX_PARAMETER_CHARS: usize = 6_000;
/// Length to which each parameter is cut if they don't fit together.
const SHORT_PARAMETER_CHARS: usize = 300;

pub(super) async fn find(services: &Services, action: &str) -> Result<Option<Arc<Policy>>> {
    Ok(services.catalog.policies_of(action).await?.iter().find(|policy| policy.policy_type == POLICY).cloned())
}

/// Returns the policy of an execution's action, unless the execution is the tick of an exempt schedule.
pub(super) async fn guarding(services: &Services, execution: &Execution) -> Result<Option<Arc<Policy>>> {
    let Some(policy) = find(services, &execution.action).await? else { return Ok(None) };
    Ok((!is_exempt_tick(services, &policy, execution).await?).then_some(policy))
}

pub(super) fn approval_id(guarded: Id) -> Id {
    Id::derive("policy-approval", guarded.time(), &[&guarded.to_string()])
}

/// The parts of a question that depend on the policy's target.
pub(super) enum Subject {
    Action,
    Hosts {
        /// Id of the approval.
        id: Id,
        /// The lines of the approval's details that name the hosts.
        lines: Vec<String>,
    },
}

/// Puts the policy's approval in front of a new execution. `continuation` is that of the re-run which it is or belongs to.
pub(super) async fn add_approval(
    services: &Services,
    policy: &Policy,
    admitted: &mut AdmittedExecution,
    fixed: FixedSettings,
    continuation: Option<Box<Continuation>>,
) -> Result<()> {
    let snapshots = admitted.snapshots.first_chunk().cloned();
    let subject = Subject::Action;
    let approval = question(services, policy, &admitted.execution, fixed, snapshots, continuation, subject).await?;
    admitted.execution.policy_approval = Some(approval.execution.id);
    awaited_approvals::add(services, admitted, approval)
}

/// Returns the policy's approval of an execution. `snapshots` are those of its action and runner, unless they are stored.
pub(super) async fn question(
    services: &Services,
    policy: &Policy,
    guarded: &Execution,
    fixed: FixedSettings,
    snapshots: Option<[Arc<ResourceSnapshot>; 2]>,
    continuation: Option<Box<Continuation>>,
    subject: Subject,
) -> Result<AdmittedExecution> {
    // The snapshot of a new draft isn't stored yet.
    let draft = match &snapshots {
        Some([action, _]) => draft::in_snapshot(action).map(str::to_owned),
        None => draft::definition(services, guarded).await?,
    };
    let snapshots = match snapshots {
        Some(snapshots) => snapshots,
        None => {
            let plan = Plan::of_execution(services, guarded).await?;
            [plan.action_snapshot.clone(), plan.runner_snapshot.clone()]
        }
    };
    let name = match snapshots[0].body["title"].as_str().filter(|title| !title.trim().is_empty()) {
        Some(title) => format!("{title:.MAX_ACTION_TITLE_CHARS$} ({})", guarded.action),
        None => guarded.action.clone(),
    };
    let mut lines = kind_of_run(services, guarded, draft.is_some()).await?;
    let (id, title, hosts, code) = match subject {
        Subject::Action => {
            (approval_id(guarded.id), format!("Run {name}?"), host_lines(services, guarded).await?, None)
        }
        Subject::Hosts { id, lines: hosts } => {
            lines.extend(hosts);
            let article = if draft.is_some() { "a draft of " } else { "" };
            // The draft's code goes into the approval, because these approvers may have no right to view the execution.
            (id, format!("{} {article}{name} on protected hosts?", verb(guarded)), Vec::new(), draft)
        }
    };
    let shown = shown_parameters(services, guarded, &fixed, snapshots).await?;
    let mut parameters = policy.parameters.clone();
    parameters.retain(|name, value| name != EXEMPT_SCHEDULES && name != Policy::EXEMPT && !value.is_null());
    parameters.entry("title").or_insert_with(|| title.into());
    let introduction = parameters.get("details").and_then(Value::as_str).unwrap_or_default();
    lines.extend(describe(services, policy, guarded, hosts, shown));
    lines.extend(code.as_deref().map(quote_draft));
    let details = format!("{introduction}\n\n{}", lines.join("\n"));
    parameters.insert("details".to_owned(), details.trim().into());
    let request = ExecutionRequest { settings: fixed, ..request(services, guarded, parameters, continuation)? };
    awaited_approvals::prepare_with_baseline(services, guarded, id, request).await
}

/// Returns the request for `core.approve` on behalf of an execution.
pub(super) fn request(
    services: &Services,
    guarded: &Execution,
    parameters: Object,
    continuation: Option<Box<Continuation>>,
) -> Result<ExecutionRequest> {
    let mut continuation = continuation.unwrap_or_default().inherit();
    continuation.requesters.extend(approval::requesters(guarded).map(str::to_owned));
    Ok(ExecutionRequest {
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
    })
}

fn retry_of(execution: &Execution) -> Option<&RetryState> {
    execution.context.server.policies.get()?.retry.get().map(|retry| &**retry)
}

fn verb(execution: &Execution) -> &'static str {
    match execution.context.server.rerun.get() {
        _ if retry_of(execution).is_some() => "Retry",
        Some(_) => "Re-run",
        None => "Run",
    }
}

/// Returns the lines that say how an execution differs from a new run of the saved action.
async fn kind_of_run(services: &Services, execution: &Execution, is_draft: bool) -> Result<Vec<String>> {
    let failed = Box::pin(previous_attempt(services, execution)).await?;
    let of_failed = failed.map(|failed| format!(" of execution {}", failed.id)).unwrap_or_default();
    let retry = retry_of(execution).and_then(|retry| {
        Some(format!(
            "This is retry {}{of_failed}, which the policy {} has started.",
            retry.retry_count.get()?,
            retry.applied_policy.get()?
        ))
    });
    let part = if execution.completes().is_some() { "only what has failed in " } else { "" };
    let original = execution.context.server.rerun.get().and_then(|link| link.original.get());
    let rerun = original.map(|original| format!("This is a re-run of {part}execution {original}."));
    let draft = is_draft.then(|| "It runs a draft instead of the saved workflow.".to_owned());
    Ok(retry.or(rerun).into_iter().chain(draft).collect())
}

/// The indentation keeps the code from passing for further lines of the question.
fn quote_draft(code: &str) -> String {
    let lines = Vec::from_iter(code.split(['\n', '\r']).filter(|line| !line.is_empty()));
    format!("\nThe draft:\n    {}", lines.join("\n    "))
}

/// Returns the lines that say what the approval covers.
fn describe(
    services: &Services,
    policy: &Policy,
    execution: &Execution,
    hosts: Vec<String>,
    parameters: Object,
) -> Vec<String> {
    let mut lines = vec![format!("Action: {}", execution.action), format!("Policy: {}", policy.reference)];
    let revision = execution.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack_of(execution)));
    lines.extend(revision.map(|revision| format!("Revision: {revision}")));
    lines.extend(execution.root_action.iter().map(|workflow| format!("Workflow: {workflow}")));
    lines.extend(execution.cause.iter().map(|cause| format!("Rule: {}", cause.rule_ref)));
    lines.extend(execution.started_by.iter().map(|user| format!("Started by: {user}")));
    lines.extend(execution.pool.unless_default().map(|pool| format!("Pool: {pool}")));
    lines.extend(hosts);
    lines.extend(execution.delay.map(|_| format!("Not before: {}", execution.ready_at())));
    let reason = execution.context.window_override().and_then(|decision| decision.reason.as_deref());
    lines.extend(reason.map(|reason| format!("Overrides windows: {}", Value::from(reason))));
    if let Some(link) = execution.context.server.rerun.get().filter(|_| execution.continued().is_some()) {
        lines.push(format!("Continues from: {:.SHORT_PARAMETER_CHARS$}", Value::from(link.tasks.texts()).to_string()));
    }
    // As JSON, a value can't pass for further lines.
    let line = |(name, value): (String, Value)| format!("\n  {}: {value}", name.escape_debug());
    let parameters: Vec<String> = parameters.into_iter().map(line).collect();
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
async fn shown_parameters(
    services: &Services,
    execution: &Execution,
    fixed: &FixedSettings,
    [action, runner]: [Arc<ResourceSnapshot>; 2],
) -> Result<Object> {
    let (mut complete, mut unrendered) = (execution.clone(), Vec::new());
    let mut parameters = execution.parameters.object().into_owned();
    parameters.retain(|_, value| !value.is_null());
    for (name, schema) in action.body["parameters"].as_object().into_iter().flatten() {
        if !schema["default"].is_null() && !parameters.contains_key(name) {
            parameters.insert(name.clone(), schema["default"].clone());
            unrendered.push(name.clone());
        }
    }
    complete.parameters = parameters.into();
    let mut shown = ExecutionMask::new(services, &complete, action, runner, true).parameters_by_name();
    // Templates get only masked values, because a filter could make a secret unrecognizable.
    let (mut vars, pack) = (shown.clone(), pack_of(execution));
    let mut unavailable = vec!["st2kv", "action_context"];
    match masked_settings(services, fixed.of(pack)).await? {
        Some(settings) if can_quote_settings(services, execution, pack).await? => {
            vars.insert("config_context".to_owned(), settings.into());
        }
        _ => unavailable.push("config_context"),
    }
    for name in unrendered {
        let Some(default) = shown.get_mut(&name) else { continue };
        let render = || preview(default, &unavailable, &expr::Context { vars: &vars, keys: &FetchedKeys::default() });
        *default = budget::wait::compute(render).await;
        vars.insert(name, default.clone());
    }
    Ok(shown)
}

/// Renders a default for people. A template stays as it is if it fails, or names a variable that is unavailable.
fn preview(default: &Value, unavailable: &[&str], context: &expr::Context<'_>) -> Value {
    let below = |value| preview(value, unavailable, context);
    match default {
        Value::String(text) if !unavailable.iter().any(|name| expr::may_read(text, name)) => {
            expr::render_text(text, context).map_or_else(|_| default.clone(), Value::from)
        }
        Value::Array(items) => items.iter().map(below).collect(),
        Value::Object(members) => members.iter().map(|(name, value)| (name.clone(), below(value))).collect(),
        _ => default.clone(),
    }
}
