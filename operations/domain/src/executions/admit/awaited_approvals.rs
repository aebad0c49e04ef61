//! Approvals in front of an execution, which is `delayed` until all are approved or one isn't. They are its children, or
//! belong to a workflow above it: [renewals](super::renewal), and those of [protected hosts](super::hosts::protection).

use bus::Queue;
use model::execution::context::Field;
use model::{Execution, ExecutionContext, Id, Resource as _, Status, Timestamp};
use store::{Condition, StoreExt};

use super::prepare::prepare;
use super::{AdmittedExecution, ExecutionRequest};
use crate::executions::basis::baseline;
use crate::executions::control::cancel::{is_below_stopped_workflow, mark_canceled};
use crate::executions::record::update::{advance, set_error, update};
use crate::executions::record::{kinds, unfinished};
use crate::executions::show::view;
use crate::executions::wait::approval;
use crate::{DomainError, Result, Services};

/// Returns the approval that `request` describes, as a child of `guarded` with the derived `id`.
pub(super) async fn prepare_below(
    services: &Services,
    guarded: &Execution,
    id: Id,
    request: ExecutionRequest,
) -> Result<AdmittedExecution> {
    let parent = ExecutionContext { execution_id: Field::new(guarded.id), ..guarded.context.clone() };
    let mut context = ExecutionContext { parent: Field::new(parent), ..ExecutionContext::default() };
    context.join_trace(guarded.trace_id());
    let request = ExecutionRequest {
        id: Some(id),
        context,
        parent: Some(guarded.id),
        nested_runs: guarded.nested_runs.clone(),
        root_action: guarded.governing_action().map(str::to_owned),
        depth: guarded.depth.saturating_add(1),
        ..request
    };
    Box::pin(prepare(services, request)).await
}

/// Like [`prepare_below`], for an approval of everything that `guarded` can run.
pub(super) async fn prepare_with_baseline(
    services: &Services,
    guarded: &Execution,
    id: Id,
    request: ExecutionRequest,
) -> Result<AdmittedExecution> {
    let fixed = request.settings.clone();
    let mut approval = prepare_below(services, guarded, id, request).await?;
    let packs = match guarded.action_is_workflow {
        true => baseline::all_packs(services).await?,
        false => vec![baseline::pack_of(guarded).to_owned()],
    };
    super::consents::attach_baseline(services, &mut approval, packs, &fixed).await?;
    Box::pin(super::consents::attach_hosts(services, &mut approval, guarded)).await?;
    Ok(approval)
}

/// Lets a new execution wait for an approval, which is stored in the same commit.
pub(super) fn add(services: &Services, admitted: &mut AdmittedExecution, approval: AdmittedExecution) -> Result<()> {
    begin_wait(&mut admitted.execution, approval.execution.id, services.now())?;
    admitted.approvals.push(approval);
    Ok(())
}

pub(super) fn begin_wait(guarded: &mut Execution, approval: Id, now: Timestamp) -> Result<()> {
    guarded.awaited_approvals.push(approval);
    guarded.waits_for.extend(guarded.permits.drain(..).map(|permit| permit.key));
    // Recovery watches the approvals instead.
    guarded.check_at = None;
    if guarded.status == Status::Delayed { Ok(()) } else { advance(guarded, Status::Delayed, now) }
}

/// Ends an execution that wasn't approved. The approval stays in its list, which tells a retry that it wasn't given.
pub(super) fn fail(guarded: &mut Execution, reason: &str, now: Timestamp) -> Result<()> {
    set_error(guarded, &format!("Not approved. {reason}"));
    advance(guarded, Status::Failed, now)
}

/// Says why an approval has ended without success; `None` if it is open, or was given.
pub(super) async fn refusal(services: &Services, approval: &Execution) -> Result<Option<String>> {
    if !approval.status.is_completed() || approval.status == Status::Succeeded {
        return Ok(None);
    }
    let result = view::result(services, approval).await?;
    Ok(Some(result["error"].as_str().unwrap_or("Its approval was canceled").to_owned()))
}

fn unless_deleted(error: DomainError) -> Result<()> {
    if matches!(error, DomainError::NotFound(_)) { Ok(()) } else { Err(error) }
}

/// Passes the end of an approval on to the executions that wait for it, and the end of an execution to its open approvals.
/// May be repeated.
pub(crate) async fn on_completed(services: &Services, execution: &Execution) -> Result<()> {
    let mut approvals = execution.continuation.as_ref().map(|known| known.approvals.clone()).unwrap_or_default();
    approvals.extend(execution.policy_approval);
    let may_protect_hosts = execution.parent.is_none() && execution.coverage.is_some();
    if may_protect_hosts || execution.consents().iter().any(|consent| consent.holder == execution.id) {
        let open = kinds::guards(execution.id, unfinished::with_status(unfinished::statuses()));
        approvals.extend(services.store.ids(Execution::COLLECTION, &open).await?);
    }
    if execution.workflow_execution.is_some() && !execution.awaited_approvals.is_empty() {
        approvals.extend(Box::pin(obsolete_question(services, execution)).await?);
    }
    for id in approvals {
        let user = execution.context.cancelled_by.as_deref().unwrap_or(&services.settings.system_user);
        mark_canceled(services, id, None, user).await.map(drop).or_else(unless_deleted)?;
    }
    match execution.parent {
        Some(guarded) if kinds::is_guard(execution) => Box::pin(release_all(services, guarded, execution)).await,
        _ => Ok(()),
    }
}

/// Returns the shared approval that an ended task was waiting for, if a cancellation has made that approval obsolete.
async fn obsolete_question(services: &Services, task: &Execution) -> Result<Option<Id>> {
    let Some(&id) = task.awaited_approvals.last() else { return Ok(None) };
    let Some(approval) = services.store.read::<Execution>(id).await? else { return Ok(None) };
    Ok((is_shared(&approval) && is_below_stopped_workflow(services, &approval).await?).then_some(id))
}

fn is_renewal(approval: &Execution) -> bool {
    approval.coverage.as_ref().is_some_and(|coverage| !coverage.renews.is_empty())
}

/// Returns `true` for an approval for which several tasks may wait.
fn is_shared(approval: &Execution) -> bool {
    is_renewal(approval) || kinds::protected_hosts(approval).is_some()
}

async fn release_all(services: &Services, guarded: Id, approval: &Execution) -> Result<()> {
    let (refusal, mut affected) = (refusal(services, approval).await?, vec![guarded]);
    if is_shared(approval) {
        // The tasks are canceled with their workflow, and must not count as failed.
        if approval.status == Status::Canceled && is_below_stopped_workflow(services, approval).await? {
            return Ok(());
        }
        let in_trace = Condition::Eq("trace", approval.trace_id().into());
        let (query, mut after) = (unfinished::with_status(unfinished::statuses()).and(in_trace), None);
        let before = budget::Budget::mark();
        while let Some(mut page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            page.retain(|task| {
                let may_wait = match kinds::protected_hosts(approval) {
                    Some(_) => task.status.is_unclaimed() && task.parent.is_some(),
                    None => task.consents().iter().any(|consent| consent.holder == guarded),
                };
                task.id != guarded && !is_shared(task) && may_wait
            });
            affected.extend(page.iter().map(|task| task.id));
            before.refund();
        }
    }
    let before = budget::Budget::mark();
    for id in affected {
        release(services, id, approval, refusal.as_deref()).await.or_else(unless_deleted)?;
        before.refund();
    }
    Ok(())
}

async fn release(services: &Services, guarded: Id, approval: &Execution, refusal: Option<&str>) -> Result<()> {
    let guarded = update(services, guarded, |guarded, now| {
        // A nested workflow passes the approver on to its later tasks.
        let is_covered = guarded.status.is_unclaimed() || guarded.action_is_workflow;
        // The approver of protected hosts isn't added here. A task that needs the consent gets the approver along with
        // it.
        let is_covered = is_covered && kinds::protected_hosts(approval).is_none();
        let has_new_approver = is_covered && guarded.add_approvers(approval::approver(approval).as_slice());
        if guarded.status.is_completed() || !guarded.awaited_approvals.contains(&approval.id) {
            // The new revision keeps it from beginning to wait for an approval that it has just seen open.
            return Ok(has_new_approver || guarded.status.is_unclaimed());
        }
        match refusal {
            None => guarded.awaited_approvals.retain(|id| *id != approval.id),
            Some(reason) if guarded.policy_approval.is_some() || is_shared(approval) => fail(guarded, reason, now)?,
            // The runner of a re-run reports the refusal.
            Some(_) => guarded.awaited_approvals.clear(),
        }
        if guarded.awaited_approvals.is_empty() {
            // It may have waited for a window, which can have changed since.
            guarded.check_at = Some(guarded.ready_at().max(now).saturating_add(services.settings.redrive_after));
        }
        Ok(true)
    });
    let guarded = guarded.await?;
    if guarded.status.is_unclaimed() {
        services.enqueue_execution(Queue::Schedule, guarded).await;
    }
    Ok(())
}
