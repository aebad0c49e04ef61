//! Why executions don't go on: a policy and who holds its permits, a start time, a person, an outage.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use api::executions::{BlockingExecution, GetExecutionWait, ListExecutionWaits, PolicyWait, Wait, WaitReason, Waits};
use auth::Permission;
use domain::executions::admit::hosts::protection;
use domain::executions::control::{pause, restore_pause};
use domain::executions::pools;
use domain::executions::record::unfinished;
use domain::executions::wait::permits::kept_locks::{self, KeptLock};
use domain::executions::wait::permits::{host_locks, withheld_hosts};
use model::execution::Blocker;
use model::{Execution, ExecutionContext, Permit, Policy, Resource, Status, Timestamp};
use store::{Condition, Order, Query as Find, StoreExt};

use super::find;
use super::outage::Outage;
use crate::api::hosts::locks::describe_kept;
use crate::http::pages::summaries;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec, query};

/// Maximum number of waiting executions that are searched for those ahead.
const MAX_WAITERS: u64 = 1000;
const MAX_HOLDERS: u64 = 20;
/// Maximum number of locked hosts that are named.
const MAX_LOCKS: u64 = 5;
/// Maximum number of delayed tasks that are searched for a closed window.
const MAX_TASKS: u64 = 10;
/// Maximum number of running tasks that are searched for an unreachable host.
const MAX_RUNNING_TASKS: u64 = 50;
/// Number of levels of workflows in which these are searched.
const MAX_NESTING: usize = 4;
/// Maximum number of executions ahead in the queue that are counted.
const MAX_AHEAD: u64 = 10_000;

impl Handler for GetExecutionWait {
    const SPEC: Spec = Spec::requires("Explain why an execution is waiting.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Wait>> {
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let wait = reasons(&ctx, &[without_data(execution.doc)]).await?.pop();
        Response::json(&wait.ok_or_else(|| ApiError::unknown_id(&self.id))?)
    }
}

impl Handler for ListExecutionWaits {
    const SPEC: Spec = Spec::requires("Explain why several executions are waiting.", Permission::ExecutionList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Waits>> {
        let ids = query::ids("id", &Self::query(&ctx)?.id.unwrap_or_default())?.unwrap_or_default();
        let if_visible = |execution: Execution| ctx.can_view(&execution).then(|| without_data(execution));
        let found = summaries(ctx.services(), Find::filter(Condition::IdIn(ids)), if_visible).await?;
        let reasons = reasons(&ctx, &found).await?;
        let by_id: Waits = found.iter().map(|execution| execution.id.to_string()).zip(reasons).collect();
        Response::json(&by_id)
    }
}

/// Drops the parts of an execution that may be large, and have no bearing on why it waits.
fn without_data(mut execution: Execution) -> Execution {
    let mut context = ExecutionContext::default();
    context.paused_by = execution.context.paused_by.take();
    Execution {
        context,
        parameters: model::Json::empty_object(),
        secrets: None,
        result: None,
        cause: None,
        notify: None,
        callback: None,
        ..execution
    }
}

/// Returns for each execution why it doesn't go on.
async fn reasons(ctx: &RequestContext, executions: &[Execution]) -> Result<Vec<Wait>> {
    let now = ctx.services().now();
    let limited = executions.iter().filter(|execution| !execution.waits_for.is_empty());
    let waiters = match limited.map(|execution| execution.start_timestamp).max() {
        Some(last) => waiters_before(ctx, last).await?,
        None => Vec::new(),
    };
    let is_active = |execution: &Execution| !execution.status.is_completed();
    let dependencies =
        if executions.iter().any(is_active) { ctx.gateway.options.readiness.check().await } else { Vec::new() };
    let mut known: HashMap<String, PolicyWait> = HashMap::new();
    let mut found = Vec::with_capacity(executions.len());
    for execution in executions {
        let mut policies = Vec::new();
        let window = if let Some(Blocker::Window(wait)) = execution.blocker(now) { Some(wait) } else { None };
        let closed = window.map(|wait| format!("The window of policy {} opens on {}.", wait.policy, wait.local_time));
        let keys = if window.is_some() { &[] } else { execution.waits_for.as_slice() };
        let keys = blocking_keys(ctx, keys).await?;
        for key in &keys {
            let mut policy = match known.entry(key.clone()) {
                Entry::Occupied(known) => known.get().clone(),
                Entry::Vacant(place) => place.insert(policy(ctx, key).await?).clone(),
            };
            let is_ahead = |waiter: &&Execution| {
                waiter.start_timestamp < execution.start_timestamp && waiter.waits_for.contains(key)
            };
            policy.ahead = waiters.iter().filter(is_ahead).count() as u64;
            policies.push(policy);
        }
        let kept = wait_for_ended_work(ctx, execution, &keys).await?;
        let mut reason = if kept.is_some() { Some(WaitReason::Policy) } else { reason(execution, now) };
        // The execution may have been granted some of its hosts since it was read.
        let is_foreign = |policy: &&PolicyWait| policy.holders.iter().all(|holder| holder.id != execution.id);
        let closed = closed.or(kept).or_else(|| policies.iter().filter(is_foreign).find_map(describe_lock));
        let inquiry = pause::find_awaited(ctx.services(), execution).await?;
        let inquiry = inquiry.or(execution.awaited_approvals.first().copied().filter(|_| is_active(execution)));
        let protections = protection::awaited(ctx.services(), execution).await?;
        let inquiry = inquiry.or(protections.first().map(|(approval, _)| *approval));
        if inquiry.is_some() && execution.pause.is_none() {
            reason = Some(WaitReason::Response);
        }
        let mut closed =
            if reason == Some(WaitReason::Tasks) { wait_of_task(ctx, execution, now).await? } else { closed };
        if reason == Some(WaitReason::Tasks) && closed.is_none() {
            closed = obstacle_below(ctx, execution).await?;
            reason = closed.as_ref().map(|_| WaitReason::OutsideSystem).or(reason);
        }
        let restored = restore_pause::explain(ctx.services(), execution).await?;
        if restored.is_some() {
            reason = Some(WaitReason::Pause);
        }
        let closed = restored.or(closed);
        let outage = match reason {
            Some(WaitReason::Response | WaitReason::Pause | WaitReason::StartTime) => None,
            Some(WaitReason::Time | WaitReason::Signal) => None,
            _ if !is_active(execution) => None,
            _ => Outage::find(ctx.services(), &dependencies, execution).await?,
        };
        let ahead = if reason == Some(WaitReason::Runner) { Some(count_ahead(ctx, execution).await?) } else { None };
        let paused_by = execution.context.paused_by.get().filter(|_| reason == Some(WaitReason::Pause));
        let until = if outage == Some(Outage::NoRunner) {
            let pool = pools::find(ctx.services(), &execution.pool).await?;
            pool.and_then(|pool| pools::deadline(ctx.services(), &pool, execution))
        } else if matches!(reason, Some(WaitReason::Time | WaitReason::Signal)) {
            Some(execution.earliest_start())
        } else {
            (reason == Some(WaitReason::StartTime)).then(|| execution.earliest_start())
        };
        let secret = execution.secret_wait.as_ref().filter(|_| reason == Some(WaitReason::Secret) && outage.is_none());
        found.push(Wait {
            reason: outage.map(Outage::reason).or(reason),
            message: outage
                .map(|outage| outage.message(&execution.pool))
                .or(closed)
                .or_else(|| obstacle(execution))
                .or_else(|| Some(secret?.reason.clone())),
            ahead,
            inquiry,
            pool: execution.pool.unless_default().map(str::to_owned),
            until: secret.map(|wait| wait.deadline).or(until),
            paused_by: paused_by.cloned(),
            window: window.map(|wait| wait.policy.clone()),
            policies,
            protections: protections.into_iter().map(|(_, protection)| protection).collect(),
        });
    }
    Ok(found)
}

/// Returns the keys of policies, and a few of the hosts that other executions hold.
async fn blocking_keys(ctx: &RequestContext, keys: &[String]) -> Result<Vec<String>> {
    let (hosts, mut shown): (Vec<_>, Vec<_>) = keys.iter().cloned().partition(|key| host_locks::is_host_key(key));
    if let Some(first) = hosts.first().cloned() {
        let held = Find::filter(Condition::In("key", hosts.into_iter().map(Into::into).collect())).limit(MAX_LOCKS);
        shown.extend(ctx.services().store.find_all::<Permit>(&held).await?.into_iter().map(|permit| permit.doc.key));
        // An earlier execution has reserved it, and waits for another host.
        shown.extend(shown.is_empty().then_some(first));
    }
    Ok(shown)
}

fn describe_lock(wait: &PolicyWait) -> Option<String> {
    let host = wait.lock.as_ref()?;
    Some(match wait.holders.first() {
        Some(holder) => format!("Waiting for {host}, which execution {} ({}) is using.", holder.id, holder.action),
        None => format!("Waiting for {host}, which an earlier execution is using or has reserved."),
    })
}

/// Explains the wait for a host on which work that has ended may still run. `keys` are those that block the execution.
async fn wait_for_ended_work(ctx: &RequestContext, execution: &Execution, keys: &[String]) -> Result<Option<String>> {
    let services = ctx.services();
    match execution.blocker(services.now()) {
        Some(Blocker::Permits) => {
            for key in keys.iter().filter(|key| host_locks::is_host_key(key)) {
                if let Some((_, Some(kept))) = kept_locks::explain(services, key).await? {
                    let (_, reason) = describe_kept(ctx, key, kept).await?;
                    return Ok(Some(format!("Waiting for {}. {reason}", host_locks::describe(key))));
                }
            }
        }
        None if execution.status == Status::Delayed && execution.parent.is_some() => {
            // Its hosts are among the parts that were dropped.
            if let Some(task) = Box::pin(services.store.read::<Execution>(execution.id)).await?.map(Box::new)
                && let Some(host) = withheld_hosts::awaited(services, &task).await?
            {
                let (_, reason) = describe_kept(ctx, &host.key, KeptLock::Unconfirmed(host.execution)).await?;
                let limit = model::ConfigDuration(services.settings.confirmation_timeout);
                return Ok(Some(format!("Waiting up to {limit} for {}. {reason}", host_locks::describe(&host.key))));
            }
        }
        _ => {}
    }
    Ok(None)
}

/// Names the window or host for which one of a workflow's own tasks waits.
async fn wait_of_task(ctx: &RequestContext, workflow: &Execution, now: Timestamp) -> Result<Option<String>> {
    let delayed = Find::eq("parent", workflow.id).and(Condition::Eq("status", Status::Delayed.into())).limit(MAX_TASKS);
    for task in summaries(ctx.services(), delayed, |task| Some(without_data(task))).await? {
        if let Some(wait) = task.awaited_window(now) {
            return Ok(Some(format!(
                "A task waits for the window of policy {}, which opens on {}.",
                wait.policy, wait.local_time
            )));
        }
        let keys = blocking_keys(ctx, &task.waits_for).await?;
        if let Some(message) = wait_for_ended_work(ctx, &task, &keys).await? {
            return Ok(Some(message));
        }
        if let Some(key) = keys.iter().find(|key| host_locks::is_host_key(key)) {
            return Ok(describe_lock(&policy(ctx, key).await?));
        }
    }
    Ok(None)
}

/// Returns the [`obstacle`] of a running task. Tasks of nested workflows are searched too.
async fn obstacle_below(ctx: &RequestContext, workflow: &Execution) -> Result<Option<String>> {
    let mut parents = vec![workflow.id];
    for _ in 0..MAX_NESTING {
        let below = Find::filter(Condition::In("parent", parents.into_iter().map(Into::into).collect()));
        let running = below.and(Condition::Eq("status", Status::Running.into())).limit(MAX_RUNNING_TASKS);
        let summary = |task: Execution| Some((task.action_is_workflow.then_some(task.id), obstacle(&task)));
        let (workflows, obstacles): (Vec<_>, Vec<_>) =
            summaries(ctx.services(), running, summary).await?.into_iter().unzip();
        let found = obstacles.into_iter().flatten().next();
        parents = workflows.into_iter().flatten().collect();
        if found.is_some() || parents.is_empty() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Returns the sentence that says why no runner follows a script that may still be running.
fn obstacle(execution: &Execution) -> Option<String> {
    execution.remote_work.as_ref().filter(|_| !execution.status.is_completed())?.obstacle.clone()
}

fn reason(execution: &Execution, now: Timestamp) -> Option<WaitReason> {
    if execution.status.is_unclaimed() {
        return Some(match execution.blocker(now) {
            Some(Blocker::Choices) => WaitReason::Choices,
            Some(Blocker::Approval) => WaitReason::Response,
            Some(Blocker::Pause) => WaitReason::Pause,
            Some(Blocker::Wait(wait)) if wait.awaited.is_some() => WaitReason::Signal,
            Some(Blocker::Wait(_)) => WaitReason::Time,
            Some(Blocker::Secret(_)) => WaitReason::Secret,
            Some(Blocker::Window(_) | Blocker::StartTime(_)) => WaitReason::StartTime,
            Some(Blocker::Permits) => WaitReason::Policy,
            // A runner is about to ask the source again.
            None if execution.secret_wait.is_some() => WaitReason::Secret,
            None => WaitReason::Runner,
        });
    }
    match execution.status {
        Status::Pending => Some(WaitReason::Response),
        Status::Paused => Some(WaitReason::Pause),
        status if status.is_completed() => None,
        _ if obstacle(execution).is_some() => Some(WaitReason::OutsideSystem),
        _ if execution.awaits_adoption() => Some(WaitReason::Runner),
        _ if execution.external.is_some() && execution.lost_node().is_none() => Some(WaitReason::OutsideSystem),
        _ => execution.action_is_workflow.then_some(WaitReason::Tasks),
    }
}

/// Returns the number of executions that were requested earlier and wait for a runner of the same pool.
async fn count_ahead(ctx: &RequestContext, execution: &Execution) -> Result<u64> {
    let mut find = unfinished::with_status(unfinished::QUEUED)
        .and(Condition::Lt("start_timestamp", execution.start_timestamp.into()));
    find.conds.extend(pools::condition(ctx.services(), &execution.pool).await?);
    Ok(ctx.services().store.count_up_to(Execution::COLLECTION, &find, MAX_AHEAD).await?)
}

/// Returns the executions that began to wait before this time, for any policy.
async fn waiters_before(ctx: &RequestContext, time: Timestamp) -> Result<Vec<Execution>> {
    let find = Find::eq("status", Status::Delayed)
        .and(Condition::Lt("start_timestamp", time.into()))
        .order(Order::Desc("start_timestamp"))
        .limit(MAX_WAITERS);
    Ok(summaries(ctx.services(), find, |waiter| Some(without_data(waiter))).await?)
}

/// Returns a policy that executions wait for, with the holders of its permits. The caller sets `ahead`.
async fn policy(ctx: &RequestContext, key: &str) -> Result<PolicyWait> {
    let store = &ctx.services().store;
    // Keys begin with the policy's id.
    let policy = match key.split(':').next().and_then(|id| id.parse().ok()) {
        Some(id) => store.read::<Policy>(id).await?,
        None => None,
    };
    let permits = store.find_all::<Permit>(&Find::eq("key", key).limit(MAX_HOLDERS)).await?;
    let ids = permits.iter().map(|permit| permit.execution).collect();
    let if_visible = |holder: Execution| {
        ctx.can_view(&holder).then_some(BlockingExecution {
            id: holder.id,
            action: holder.action,
            start_timestamp: holder.start_timestamp,
        })
    };
    let holders = summaries(ctx.services(), Find::filter(Condition::IdIn(ids)), if_visible).await?;
    let threshold = policy.as_ref().and_then(|policy| policy.parameters.get("threshold")?.as_i64());
    let lock = host_locks::is_host_key(key).then(|| host_locks::describe(key));
    Ok(PolicyWait {
        lock,
        reference: policy.map(|policy| policy.doc.reference),
        threshold: threshold.or(host_locks::is_host_key(key).then_some(1)),
        holders,
        ahead: 0,
    })
}
