//! Asks before a stored execution starts, if its approvals no longer cover it, or if a policy now requires one.
//!
//! A renewal is an approval of changes. It is a child of the approved execution, and its id derives from
//! the changes, so all tasks that they affect wait for the same one.

use std::collections::BTreeSet;
use std::sync::Arc;

use bus::Queue;
use model::execution::context::TaskLink;
use model::execution::coverage::Consent;
use model::{Execution, Id, Object, Status};
use store::{Batch, StoreExt};

use super::hosts::protection::question::{self as protected, Next};
use super::{AdmittedExecution, ExecutionRequest, approval_policy, awaited_approvals, consents, facts, repeat, submit};
use crate::executions::StoredExecution;
use crate::executions::basis::decision::{Changes, Facts, Question, Verdict, decide};
use crate::executions::basis::{Basis, baseline};
use crate::executions::record::update::{change_stored, refuse};
use crate::executions::record::{kinds, large};
use crate::executions::wait::approval_settings::MAX_TITLE_CHARS;
use crate::executions::wait::inquiry;
use crate::rendering::fixed_settings::FixedSettings;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

const NEW_SETTINGS: &str = "If earlier tasks have run with the old settings, the cleanup uses those too, so a rollback \
    can miss what the remaining tasks change. To avoid that, reject this change and start the workflow again.";

pub(super) async fn read(services: &Services, id: Id) -> Result<StoredExecution> {
    let gone = || DomainError::Invalid(format!("Its approval depends on execution {id}, which has been deleted."));
    large::read(services, id).await?.ok_or_else(gone)
}

/// Lets an execution wait for the approval that it lacks, if any, and schedules it again. It fails if nobody can be asked.
pub(crate) async fn review(services: &Services, id: Id) -> Result<()> {
    while let Some(execution) = services.store.read::<Execution>(id).await? {
        match Box::pin(ask(services, Arc::new(execution))).await {
            Err(DomainError::Superseded(_)) => continue,
            Err(reason @ (DomainError::Invalid(_) | DomainError::InvalidField { .. } | DomainError::Forbidden(_))) => {
                refuse(services, id, &format!("It needs another approval, which can't be requested. {reason}")).await?
            }
            asked => services.enqueue_execution(Queue::Schedule, asked?).await,
        }
        break;
    }
    Ok(())
}

/// Fails with [`DomainError::Superseded`] if the execution has changed meanwhile, as it does when the approval ends.
async fn ask(services: &Services, execution: StoredExecution) -> Result<StoredExecution> {
    let mut facts = Facts::default();
    facts::add_approvals(services, &execution, &mut facts).await?;
    let mut is_by_policy = false;
    let question = match decide(&Basis::of(services, &execution).await?, facts) {
        Verdict::Start | Verdict::Wait | Verdict::Reselect(_) | Verdict::Refuse(_) => return Ok(execution),
        Verdict::Ask(Question::Hosts(lacking)) => {
            return match Box::pin(protected::ask(services, &execution, lacking)).await? {
                Next::Consent(changed) => Ok(changed),
                Next::Wait(approval) => wait(services, &execution, &approval, false).await,
            };
        }
        Verdict::Ask(Question::Policy(policy)) => {
            is_by_policy = true;
            let fixed = FixedSettings::default();
            let subject = approval_policy::Subject::Action;
            let continuation = execution.continuation.clone();
            approval_policy::question(services, &policy, &execution, fixed, None, continuation, subject).await?
        }
        Verdict::Ask(Question::Changes { consent, changes, settings }) => {
            let holder = read(services, consent.holder).await?;
            question(services, &execution, &holder, &consent, changes, settings).await?
        }
    };
    let Some(approval) = submit(services, vec![question], Batch::new()).await?.pop() else { return Ok(execution) };
    consents::record(services, &approval).await?;
    wait(services, &execution, &approval, is_by_policy).await
}

/// Makes an execution wait for an open approval, or fails the execution if the approval was refused. `is_by_policy` is
/// set if the approval comes from the policy of the execution's own action.
async fn wait(
    services: &Services,
    execution: &StoredExecution,
    approval: &Execution,
    is_by_policy: bool,
) -> Result<StoredExecution> {
    let refusal = awaited_approvals::refusal(services, approval).await?;
    let is_holder = approval.parent == Some(execution.id) && kinds::protected_hosts(approval).is_some();
    let waiting = change_stored(services, execution.id, None, Some(execution.rev), |execution, now| {
        if is_by_policy {
            execution.policy_approval = Some(approval.id);
        }
        if is_holder {
            protected::add_coverage(execution);
        }
        if approval.status != Status::Succeeded {
            awaited_approvals::begin_wait(execution, approval.id, now)?;
        }
        if let Some(reason) = &refusal {
            awaited_approvals::fail(execution, reason, now)?;
        }
        Ok(true)
    })
    .await?;
    services.releases.release(waiting.id, waiting.waits_for.clone());
    Ok(waiting)
}

fn list(changes: &Changes) -> String {
    Vec::from_iter(BTreeSet::from_iter(changes.values().map(String::as_str))).join("\n")
}

/// Returns the approval that puts changes to those who have given a consent.
async fn question(
    services: &Services,
    execution: &Execution,
    holder: &Execution,
    consent: &Consent,
    changes: Changes,
    settings: FixedSettings,
) -> Result<AdmittedExecution> {
    let former = read(services, consent.approval).await?;
    let asked = inquiry::read(services, &former).await?;
    let mut request = approval_policy::request(services, holder, Object::new(), holder.continuation.clone())?;
    // Those edits were approved already.
    request.continuation.get_or_insert_default().edits.clear();
    let (title, details) = match asked.approval {
        Some(earlier) => {
            let ExecutionRequest { action, parameters, secrets, pool, .. } = repeat::inherit(services, &former).await?;
            let former_action = Some(Plan::of_execution(services, &former).await?.action.clone());
            request.secrets.extend(&secrets);
            request = ExecutionRequest { action, parameters, pool, former_action, ..request };
            (earlier.title, earlier.details)
        }
        None => (format!("Continue {}?", holder.action), String::new()),
    };
    let cleanup = cleanup_section(services, execution, holder.id).await?;
    let mut lines = vec![list(&changes), format!("\nWaiting to start: {}", execution.action)];
    if !settings.0.is_empty() && execution.id != holder.id {
        lines.push(NEW_SETTINGS.to_owned());
    }
    lines.extend(cleanup.iter().map(|section| format!("This is part of the workflow's cleanup ({section}).")));
    lines.extend((!details.is_empty()).then(|| format!("\nDetails of the earlier approval:\n{details}")));
    let section = cleanup.as_ref().map(|section| format!("({section}) ")).unwrap_or_default();
    let title = format!("Changed since approval: {section}{title}");
    let parameters = &mut request.parameters;
    parameters.insert("title".to_owned(), format!("{title:.MAX_TITLE_CHARS$}").into());
    parameters.insert("details".to_owned(), lines.join("\n").into());
    parameters.insert("route".to_owned(), asked.route.into());
    parameters.insert("users".to_owned(), asked.users.into());
    // Without RBAC, an inquiry ignores its roles, and an approval refuses them.
    parameters.insert("roles".to_owned(), if services.rbac.is_on() { asked.roles } else { Vec::new() }.into());
    request.untrusted.parameters = parameters.keys().cloned().collect();

    // A refusal of the work doesn't decide about its cleanup, whose question also outlasts a cancellation.
    let parts =
        Vec::from_iter([&holder.id].into_iter().chain(changes.keys()).map(Id::to_string).chain(cleanup.clone()));
    let id = Id::derive("renewal", holder.id.time(), &Vec::from_iter(parts.iter().map(String::as_str)));
    let mut renewal = awaited_approvals::prepare_below(services, holder, id, request).await?;
    if cleanup.is_some() {
        renewal.execution.context.server.orquesta.set(TaskLink { cleanup: cleanup.into(), ..TaskLink::default() });
    }
    renewal.execution.coverage.get_or_insert_default().renews = changes.into_keys().collect();
    if !settings.0.is_empty() {
        renewal.execution.coverage.get_or_insert_default().consents = baseline::versions(holder.consents(), consent);
        let packs = settings.0.keys().cloned().collect();
        consents::attach_baseline(services, &mut renewal, packs, &settings).await?;
    }
    Ok(renewal)
}

/// Returns the section of a cleanup below `holder` to which an execution belongs.
async fn cleanup_section(services: &Services, execution: &Execution, holder: Id) -> Result<Option<String>> {
    let mut next = Some(execution.id);
    for _ in 0..execution.depth {
        let Some(id) = next.filter(|id| *id != holder) else { break };
        let task = read(services, id).await?;
        if let Some(section) = task.context.server.orquesta.get().and_then(|link| link.cleanup.get()) {
            return Ok(Some(section.clone()));
        }
        next = task.parent;
    }
    Ok(None)
}
