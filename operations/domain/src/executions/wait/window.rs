//! The policy `action.window`: an execution starts only while the window of its action is open.
//!
//! Admission and the scheduler apply it early, so that an execution says when it will start. The claim has the last word,
//! because anything may have delayed the execution since. Like a [held](super::hold) task, an execution that waits for a
//! window gives up its permits.

use std::time::Duration;

use bus::Queue;
use model::execution::WindowWait;
use model::execution::context::WindowOverride;
use model::time::window::Window;
use model::{Execution, Id, Resource as _, Status, Timestamp};
use serde_json::json;
use store::{Condition, Query, StoreExt};

use crate::access::rights;
use crate::executions::record::update::{advance, set_result, update};
use crate::executions::{NextStep, StoredExecution};
use crate::{DomainError, Result, Services};

pub const POLICY: &str = "action.window";

/// Recovery checks a waiting execution after this time, in case a change of its policy was missed. Each check is a write.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);

struct WindowPolicy {
    reference: String,
    window: Window,
    cancels: bool,
}

enum Verdict {
    Open,
    Delay(WindowWait),
    Cancel(WindowWait),
}

async fn policy_of(services: &Services, action: &str) -> Result<Option<WindowPolicy>> {
    let policies = services.catalog.policies_of(action).await?;
    let Some(policy) = policies.iter().find(|policy| policy.policy_type == POLICY) else { return Ok(None) };
    let reference = policy.reference.clone();
    let window = Window::parse(&policy.parameters)
        .map_err(|error| DomainError::Invalid(format!("Policy {reference} is invalid: {error}")))?;
    let cancels = policy.parameters.get("action").is_some_and(|action| action == "cancel");
    Ok(Some(WindowPolicy { reference, window, cancels }))
}

/// Returns `true` after an override, and for a wait, which starts nothing.
fn is_exempt(execution: &Execution) -> bool {
    execution.context.window_override().is_some() || execution.wait.is_some()
}

fn verdict(policy: Option<&WindowPolicy>, execution: &Execution, now: Timestamp) -> Verdict {
    let Some(policy) = policy.filter(|_| !is_exempt(execution)) else { return Verdict::Open };
    let Some(opens_at) = policy.window.closed_until(execution.ready_at().max(now)) else { return Verdict::Open };
    let wait =
        WindowWait { policy: policy.reference.clone(), opens_at, local_time: policy.window.local_time(opens_at) };
    if policy.cancels { Verdict::Cancel(wait) } else { Verdict::Delay(wait) }
}

const fn is_unclaimed(execution: &Execution) -> bool {
    matches!(execution.status, Status::Requested | Status::Scheduled | Status::Delayed)
}

/// Delays, cancels or releases an execution. Returns `false` if it stays as it is.
fn apply(policy: Option<&WindowPolicy>, execution: &mut Execution, now: Timestamp) -> Result<bool> {
    // The start of these is unknown. They are scheduled again when they may go on.
    if !is_unclaimed(execution) || execution.is_held || !execution.awaited_approvals.is_empty() {
        return Ok(false);
    }
    match verdict(policy, execution, now) {
        Verdict::Open => {
            let Some(wait) = execution.window_wait.as_mut().filter(|wait| wait.opens_at > now) else {
                return Ok(false);
            };
            wait.opens_at = now;
            execution.check_at = Some(execution.earliest_start());
        }
        Verdict::Delay(wait) => {
            if execution.status != Status::Delayed {
                advance(execution, Status::Delayed, now)?;
            }
            if execution.secret_wait.take().is_some() {
                (execution.result, execution.result_size) = (None, 0);
            }
            execution.waits_for.extend(execution.permits.drain(..).map(|permit| permit.key));
            execution.check_at = Some(wait.opens_at.min(now.saturating_add(CHECK_INTERVAL)));
            execution.window_wait = Some(Box::new(wait));
        }
        Verdict::Cancel(WindowWait { policy, local_time, .. }) => {
            advance(execution, Status::Canceling, now)?;
            advance(execution, Status::Canceled, now)?;
            let message = format!("Canceled by policy {policy}: its window is closed until {local_time}.");
            set_result(execution, json!({"message": message, "policy": policy}));
        }
    }
    Ok(true)
}

/// Applies the window to an execution that isn't stored yet.
pub(crate) async fn admit(services: &Services, execution: &mut Execution) -> Result<()> {
    let policy = policy_of(services, &execution.action).await?;
    apply(policy.as_ref(), execution, services.now()).map(drop)
}

/// Returns the step that the window requires of the scheduler, if any.
pub(crate) async fn next_step(services: &Services, execution: &Execution) -> Result<Option<NextStep>> {
    let (policy, now) = (policy_of(services, &execution.action).await?, services.now());
    let stored = execution.awaited_window(now);
    Ok(match verdict(policy.as_ref(), execution, now) {
        Verdict::Open if stored.is_none() => None,
        Verdict::Delay(wait) if stored == Some(&wait) && execution.check_at.is_some_and(|at| at > now) => {
            Some(NextStep::AwaitWindow(wait.opens_at))
        }
        _ => Some(NextStep::ReviewWindow),
    })
}

/// Applies the current window to a stored execution, which then has to be scheduled again. May be repeated.
pub async fn review(services: &Services, execution: &Execution) -> Result<StoredExecution> {
    let policy = policy_of(services, &execution.action).await?;
    update(services, execution.id, |execution, now| apply(policy.as_ref(), execution, now)).await
}

/// Fails with [`DomainError::Superseded`] if an execution may not start now. It is then delayed or canceled.
pub(crate) async fn require_open(services: &Services, execution: &Execution) -> Result<()> {
    // A workflow that is claimed again has started in time.
    if execution.attempt > 0 || is_exempt(execution) {
        return Ok(());
    }
    let policy = policy_of(services, &execution.action).await?;
    if policy.is_none_or(|policy| policy.window.closed_until(services.now()).is_none()) {
        return Ok(());
    }
    services.enqueue_execution(Queue::Schedule, Box::pin(review(services, execution)).await?).await;
    Err(DomainError::Superseded(format!("the window of {} is closed", execution.id)))
}

/// Returns the override that a workflow passes on to a task: only one whose user has the permission for that action.
pub async fn inherited_override<'a>(
    services: &Services,
    workflow: &'a Execution,
    action: &str,
) -> Result<Option<&'a WindowOverride>> {
    let Some(decision) = workflow.context.window_override() else { return Ok(None) };
    let Some(user) = decision.user.as_deref() else { return Ok(None) };
    Ok(rights::can_override_window(services, user, action).await?.then_some(decision))
}

/// Exempts an execution that hasn't started from its window, or the present and future tasks of a workflow from theirs.
/// The caller has checked the user's permission for the execution itself. May be repeated.
pub async fn add_override(services: &Services, id: Id, decision: &WindowOverride) -> Result<StoredExecution> {
    let exempt = store_override(services, id, decision).await?;
    let mut workflows = vec![exempt.clone()];
    while let Some(workflow) = workflows.pop() {
        let unfinished = Status::ALL.iter().filter(|status| !status.is_completed()).map(|status| (*status).into());
        let tasks = Query::eq("parent", workflow.id).and(Condition::In("status", unfinished.collect()));
        for id in services.store.ids(Execution::COLLECTION, &tasks).await? {
            let Some(task) = services.store.read::<Execution>(id).await? else { continue };
            if inherited_override(services, &workflow, &task.action).await?.is_none() {
                continue;
            }
            match store_override(services, id, decision).await {
                Ok(task) if task.action_is_workflow => workflows.push(task),
                Ok(_) | Err(DomainError::Invalid(_) | DomainError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(exempt)
}

/// Fails with [`DomainError::Invalid`] if the execution has nothing left to start.
async fn store_override(services: &Services, id: Id, decision: &WindowOverride) -> Result<StoredExecution> {
    let exempt = update(services, id, |execution, now| {
        let is_active_workflow = execution.action_is_workflow && !execution.status.is_completed();
        if !is_unclaimed(execution) && !is_active_workflow {
            let text = format!("The execution isn't waiting for a window: its status is {}.", execution.status);
            return Err(DomainError::Invalid(text));
        }
        execution.context.set_window_override(decision.clone());
        apply(None, execution, now).map(|_| true)
    })
    .await?;
    if is_unclaimed(&exempt) {
        services.enqueue_execution(Queue::Schedule, exempt.clone()).await;
    }
    Ok(exempt)
}
