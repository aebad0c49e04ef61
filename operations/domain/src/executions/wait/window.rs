//! The policy `action.window`: an execution starts only while all windows of its action and its hosts are open.
//!
//! Admission and the scheduler apply it early, so that an execution says when it will start. The claim has the last word,
//! because anything may have delayed the execution since. Like a held task, an execution that waits for a
//! window gives up its permits.

use std::time::Duration;

use bus::Queue;
use model::execution::context::WindowOverride;
use model::execution::{Blocker, WindowWait};
use model::time::window::Window;
use model::{Execution, Id, Policy, Resource as _, Status, Timestamp};
use serde_json::json;
use store::{Condition, Query, StoreExt};

use super::{freeze, protected_hosts};
use crate::access::rights;
use crate::executions::record::update::{advance, set_result, update};
use crate::executions::report::follow_up::report_postponed_retry;
use crate::executions::{NextStep, StoredExecution};
use crate::{DomainError, Feature, Result, Services};

pub const POLICY: &str = Policy::WINDOW;

/// Recovery checks a waiting execution after this time, in case a change of its policy was missed. Each check is a write.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// Number of openings that are tried in the search for one that all windows share.
const MAX_OPENINGS: usize = 100;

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

impl WindowPolicy {
    fn parse(policy: &Policy) -> Result<Self> {
        let reference = policy.reference.clone();
        let window = Window::parse(&policy.parameters)
            .map_err(|error| DomainError::Invalid(format!("Policy {reference} is invalid: {error}")))?;
        Ok(Self { reference, window, cancels: cancels(policy) })
    }

    /// Returns the wait for the next opening; `None` if the window is open at this time.
    fn wait_from(&self, time: Timestamp) -> Option<WindowWait> {
        let opens_at = self.window.closed_until(time)?;
        Some(WindowWait { policy: self.reference.clone(), opens_at, local_time: self.window.local_time(opens_at) })
    }
}

pub(crate) fn cancels(window: &Policy) -> bool {
    window.parameters.get("action").is_some_and(|action| action == "cancel")
}

/// Returns the next opening of a window; `None` if it is open at this time.
pub(crate) fn closed_until(window: &Policy, time: Timestamp) -> Result<Option<Timestamp>> {
    Ok(WindowPolicy::parse(window)?.window.closed_until(time))
}

/// Returns the windows that apply to an execution; none if all are open. A wait starts nothing, and has none.
async fn windows_of(services: &Services, execution: &Execution) -> Result<Vec<WindowPolicy>> {
    let mut all = Vec::new();
    let on_hosts = services.catalog.host_policies().await?;
    for policy in services.catalog.policies_of(&execution.action).await?.iter().chain(on_hosts.iter()) {
        if policy.is_window() && execution.wait.is_none() {
            all.push((policy.clone(), WindowPolicy::parse(policy)?));
        }
    }
    // Exemptions cost reads, and a freeze is open on most days.
    let (mut windows, now) = (Vec::new(), services.now());
    let times = [now, execution.ready_at().max(now)];
    if all.iter().all(|(_, parsed)| times.iter().all(|time| parsed.window.closed_until(*time).is_none())) {
        return Ok(windows);
    }
    let on_hosts = Vec::from_iter(on_hosts.iter().filter(|policy| policy.is_window()).cloned());
    let protecting = Box::pin(protected_hosts::windows(services, execution, &on_hosts)).await?;
    for (policy, parsed) in all {
        let applies = match policy.host_target() {
            Some(_) => protecting.contains(&policy),
            None if policy.has_pattern() => {
                !Box::pin(freeze::exempts(services, &policy, &parsed.window, execution)).await?
            }
            None => true,
        };
        if applies {
            windows.push(parsed);
        }
    }
    if !windows.is_empty() && Box::pin(is_overridden(services, execution)).await? {
        windows.clear();
    }
    Ok(windows)
}

/// Returns `true` if the execution has an override whose user still has the permission.
pub(crate) async fn is_overridden(services: &Services, execution: &Execution) -> Result<bool> {
    let Some(decision) = execution.context.window_override() else { return Ok(false) };
    let Some(user) = decision.user.as_deref() else { return Ok(true) };
    if rights::can_override_window(services, user, execution.registered_action()).await? {
        return Ok(true);
    }
    // The node that took the override may be ahead of this one.
    services.rbac.refresh();
    rights::can_override_window(services, user, execution.registered_action()).await
}

/// Fails if a window would be its action's second while some node applies only one.
pub async fn require_support(services: &Services, policy: &Policy) -> Result<()> {
    if policy.is_window() && !services.supports(Feature::SHARED_WINDOWS) {
        let stored =
            services.store.find_all::<Policy>(&Query::eq("resource_ref", policy.resource_ref.as_str())).await?;
        if stored.iter().any(|other| other.is_window() && other.id != policy.id && other.reference != policy.reference)
        {
            return services.require(Feature::SHARED_WINDOWS);
        }
    }
    Ok(())
}

/// Returns the wait until all windows that delay are open. If they share no opening, it lasts until the next of one.
fn common_opening(windows: &[WindowPolicy], from: Timestamp) -> Option<WindowWait> {
    let next = |time| {
        let waits = windows.iter().filter(|policy| !policy.cancels).filter_map(|policy| policy.wait_from(time));
        waits.max_by_key(|wait| wait.opens_at)
    };
    let mut wait = next(from)?;
    for _ in 0..MAX_OPENINGS {
        let Some(later) = next(wait.opens_at) else { return Some(wait) };
        wait = later;
    }
    next(from)
}

fn verdict(windows: &[WindowPolicy], execution: &Execution, now: Timestamp) -> Verdict {
    let ready = execution.ready_at().max(now);
    let delay = common_opening(windows, ready);
    let start = delay.as_ref().map_or(ready, |wait| wait.opens_at);
    let refusal = windows.iter().filter(|policy| policy.cancels).find_map(|policy| policy.wait_from(start));
    refusal.map(Verdict::Cancel).or(delay.map(Verdict::Delay)).unwrap_or(Verdict::Open)
}

/// Delays, cancels or releases an execution. Returns `false` if it stays as it is.
fn apply(windows: &[WindowPolicy], execution: &mut Execution, now: Timestamp) -> Result<bool> {
    let has_known_start = match execution.blocker(now) {
        // These are scheduled again when they may go on.
        Some(Blocker::Choices | Blocker::Approval | Blocker::Pause | Blocker::Wait(_)) => false,
        Some(Blocker::Secret(_) | Blocker::Window(_) | Blocker::StartTime(_) | Blocker::Permits) => true,
        None => execution.status.is_unclaimed(),
    };
    if !has_known_start {
        return Ok(false);
    }
    match verdict(windows, execution, now) {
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
            execution.give_up_permits();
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
    let windows = windows_of(services, execution).await?;
    apply(&windows, execution, services.now()).map(drop)
}

/// Returns the step that the window requires of the scheduler, if any.
pub(crate) async fn next_step(services: &Services, execution: &Execution) -> Result<Option<NextStep>> {
    let (windows, now) = (windows_of(services, execution).await?, services.now());
    let stored = execution.awaited_window(now);
    Ok(match verdict(&windows, execution, now) {
        Verdict::Open if stored.is_none() => None,
        Verdict::Delay(wait) if stored == Some(&wait) && execution.check_at.is_some_and(|at| at > now) => {
            Some(NextStep::AwaitWindow(wait.opens_at))
        }
        _ => Some(NextStep::ReviewWindow),
    })
}

/// Applies the current window to a stored execution, which then has to be scheduled again. May be repeated.
pub(crate) async fn review(services: &Services, execution: &Execution) -> Result<StoredExecution> {
    let windows = windows_of(services, execution).await?;
    let reviewed = update(services, execution.id, |stored, now| {
        let has_same_override = stored.context.window_override() == execution.context.window_override();
        Ok(has_same_override && apply(&windows, stored, now)?)
    });
    let reviewed = reviewed.await?;
    if reviewed.awaited_window(services.now()).is_some() {
        report_postponed_retry(services, &reviewed).await?;
    }
    Ok(reviewed)
}

pub(crate) async fn is_closed(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(windows_of(services, execution).await?.iter().any(|policy| policy.window.closed_until(services.now()).is_some()))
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
            if inherited_override(services, &workflow, task.registered_action()).await?.is_none() {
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
        if !execution.status.is_unclaimed() && !is_active_workflow {
            let text = format!("The execution isn't waiting for a window: its status is {}.", execution.status);
            return Err(DomainError::Invalid(text));
        }
        execution.context.set_window_override(decision.clone());
        apply(&[], execution, now).map(|_| true)
    })
    .await?;
    if exempt.status.is_unclaimed() {
        services.enqueue_execution(Queue::Schedule, exempt.clone()).await;
    }
    Ok(exempt)
}
