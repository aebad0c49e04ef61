//! The policy `action.approval`: each execution of an action [waits](super::awaited_approvals) for an approval of its own.

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::FetchedKeys;
use model::execution::hosts::{LABEL_SEPARATOR, host_names};
use model::execution::{Continuation, UntrustedText};
use model::host::selection::HostSelection;
use model::host::selector::Selector;
use model::{Execution, Id, Object, Policy, ResourceSnapshot};
use serde_json::Value;

use super::changes::can_quote_settings;
use super::{AdmittedExecution, ExecutionRequest, Origin, awaited_approvals, inquiry_settings};
use crate::executions::basis::baseline::pack_of;
use crate::executions::record::draft;
use crate::executions::record::mask::ExecutionMask;
use crate::executions::record::secrets::ExecutionSecrets;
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
const MAX_HOSTS_CHARS: usize = 500;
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
pub(super) struct Subject {
    /// Id of the approval.
    pub id: Id,
    /// Follows the action in the default title.
    pub title: &'static str,
    /// Precede the description of the execution.
    pub lines: Vec<String>,
}

impl Subject {
    pub fn action(guarded: &Execution) -> Self {
        Self { id: approval_id(guarded.id), title: "", lines: Vec::new() }
    }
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
    let subject = Subject::action(&admitted.execution);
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
    Subject { id, title: place, mut lines }: Subject,
) -> Result<AdmittedExecution> {
    // Before its start, only a draft has authors. Its snapshot may not be stored yet.
    let is_draft = match guarded.attempt {
        0 => !guarded.authors.is_empty(),
        _ => draft::definition(services, guarded).await?.is_some(),
    };
    let snapshots = match snapshots {
        Some(snapshots) => snapshots,
        None => {
            let plan = Plan::of_execution(services, guarded).await?;
            [plan.action_snapshot.clone(), plan.runner_snapshot.clone()]
        }
    };
    let title = match snapshots[0].body["title"].as_str().filter(|title| !title.trim().is_empty()) {
        Some(title) => format!("Run {title:.MAX_ACTION_TITLE_CHARS$} ({}){place}?", guarded.action),
        None => format!("Run {}{place}?", guarded.action),
    };
    let shown = shown_parameters(services, guarded, &fixed, snapshots).await?;
    let mut parameters = policy.parameters.clone();
    parameters.retain(|name, value| name != EXEMPT_SCHEDULES && name != Policy::EXEMPT && !value.is_null());
    parameters.entry("title").or_insert_with(|| title.into());
    let introduction = parameters.get("details").and_then(Value::as_str).unwrap_or_default();
    lines.extend(describe(services, policy, guarded, is_draft, shown));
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

/// Returns the lines that say what the approval covers.
fn describe(
    services: &Services,
    policy: &Policy,
    execution: &Execution,
    is_draft: bool,
    parameters: Object,
) -> Vec<String> {
    let mut lines = vec![format!("Action: {}", execution.action), format!("Policy: {}", policy.reference)];
    let revision = execution.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack_of(execution)));
    lines.extend(revision.map(|revision| format!("Revision: {revision}")));
    lines.extend(execution.root_action.iter().map(|workflow| format!("Workflow: {workflow}")));
    lines.extend(execution.cause.iter().map(|cause| format!("Rule: {}", cause.rule_ref)));
    lines.extend(execution.started_by.iter().map(|user| format!("Started by: {user}")));
    lines.extend(execution.pool.unless_default().map(|pool| format!("Pool: {pool}")));
    lines.extend(host_lines(execution));
    lines.extend(execution.delay.map(|_| format!("Not before: {}", execution.ready_at())));
    let reason = execution.context.window_override().and_then(|decision| decision.reason.as_deref());
    lines.extend(reason.map(|reason| format!("Overrides windows: {}", Value::from(reason))));
    if is_draft {
        lines.push("It runs a draft instead of the saved workflow.".to_owned());
    }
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

/// Names the hosts of an execution for its approvers: registered ones, and plain addresses that aren't secret.
pub fn host_lines(execution: &Execution) -> Vec<String> {
    let none = HostSelection::default();
    let selection = execution.selection.as_deref().unwrap_or(&none);
    let selected = Vec::from_iter(selection.lists.values().flat_map(|list| &list.items).map(String::as_str));
    let mut named =
        BTreeSet::from_iter(selected.iter().flat_map(|item| item.split(LABEL_SEPARATOR)).flat_map(host_names));
    named.extend(selection.hosts.keys().map(String::as_str));
    // Lists without a selector aren't part of the selection.
    let recorded = execution.hosts.iter().flat_map(|hosts| hosts.names()).map(String::as_str);
    let items = recorded.filter(|name| !named.contains(name)).chain(selected.iter().copied());
    let hosts = BTreeSet::from_iter(
        items.map(|item| Selector::host_in(item).map_or_else(|| format!("the address {item:?}"), str::to_owned)),
    );
    let line = |(label, names): (&str, BTreeSet<String>)| {
        let (count, list) = (names.len(), Vec::from_iter(names).join(", "));
        let rest = if list.len() > MAX_HOSTS_CHARS { "… (the execution lists all)" } else { "" };
        (count > 0).then(|| format!("{label} ({count}): {list:.MAX_HOSTS_CHARS$}{rest}"))
    };
    [("Hosts", hosts), ("Skipped hosts", selection.skipped.keys().cloned().collect())]
        .into_iter()
        .filter_map(line)
        .collect()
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
