//! Asks before a stored execution starts, if its approvals no longer cover it, or if a policy now requires one.
//!
//! A renewal is an approval of [changes]. It is a child of the approved execution, and its id derives from
//! the changes, so all tasks that they affect wait for the same one.

use std::collections::BTreeSet;
use std::sync::Arc;

use bus::Queue;
use model::execution::context::TaskLink;
use model::execution::coverage::Consent;
use model::{Execution, Id, Object, Policy, Status};
use store::{Batch, StoreExt};

use super::changes::{self, Changes};
use super::{
    AdmittedExecution, ExecutionRequest, approval_policy, awaited_approvals, baseline, consents, repeat, submit,
};
use crate::executions::StoredExecution;
use crate::executions::record::update::{advance, change_stored, set_error, update};
use crate::executions::wait::approval_settings::MAX_TITLE_CHARS;
use crate::executions::wait::{approval, inquiry};
use crate::rendering::fixed_settings::FixedSettings;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

const NEW_SETTINGS: &str = "If earlier tasks have run with the old settings, the cleanup uses those too, so a rollback \
    can miss what the remaining tasks change. To avoid that, reject this change and start the workflow again.";

/// An approval that an execution lacks.
enum Gap {
    Policy(Arc<Policy>),
    Changes { holder: Box<Execution>, consent: Consent, changes: Changes, settings: FixedSettings },
}

/// Fails with [`DomainError::Superseded`] if an execution lacks an approval. It then waits for that, or has failed.
pub(crate) async fn require_covered(services: &Services, execution: &Execution) -> Result<()> {
    match find_gap(services, execution).await {
        Ok(None) => return Ok(()),
        Ok(Some(_)) | Err(DomainError::Invalid(_)) => {}
        Err(error) => return Err(error),
    }
    if let Some(reviewed) = Box::pin(review(services, execution.id)).await? {
        services.enqueue_execution(Queue::Schedule, reviewed).await;
    }
    Err(DomainError::Superseded(format!("{} needs another approval", execution.id)))
}

/// Lets an execution that waits for something else ask at once for an approval that it lacks.
pub(crate) async fn ask_early(services: &Services, execution: &Execution) -> Result<()> {
    match require_covered(services, execution).await {
        Err(DomainError::Superseded(_)) => Ok(()),
        checked => checked,
    }
}

async fn find_gap(services: &Services, execution: &Execution) -> Result<Option<Gap>> {
    if !execution.status.is_unclaimed() || !execution.awaited_approvals.is_empty() || approval::is_guard(execution) {
        return Ok(None);
    }
    if execution.policy_approval.is_none()
        && let Some(policy) = approval_policy::find(services, &execution.action).await?
    {
        return Ok(Some(Gap::Policy(policy)));
    }
    if execution.consents().is_empty() { Ok(None) } else { Box::pin(find_changes(services, execution)).await }
}

async fn find_changes(services: &Services, execution: &Execution) -> Result<Option<Gap>> {
    let mut accepted = BTreeSet::<Id>::new();
    // The outermost holder comes first, because its question serves the most tasks.
    for consents in execution.consents().chunk_by(|one, other| one.holder == other.holder) {
        let holder = read(services, consents[0].holder).await?;
        accepted.extend(holder.coverage.iter().flat_map(|coverage| &coverage.accepted));
        for consent in consents::originals(consents) {
            let (mut changes, settings) = changes::find(services, execution, &holder, &consent).await?;
            changes.retain(|digest, _| !accepted.contains(digest));
            if !changes.is_empty() {
                return Ok(Some(Gap::Changes { holder, consent, changes, settings }));
            }
        }
    }
    Ok(None)
}

async fn read(services: &Services, id: Id) -> Result<Box<Execution>> {
    let gone = || DomainError::Invalid(format!("Its approval depends on execution {id}, which has been deleted."));
    Ok(Box::new(services.store.read::<Execution>(id).await?.ok_or_else(gone)?.doc))
}

/// Lets an execution wait for the approval that it lacks, if any. It fails if nobody can be asked. Returns `None` if it
/// isn't stored.
async fn review(services: &Services, id: Id) -> Result<Option<StoredExecution>> {
    while let Some(execution) = services.store.read::<Execution>(id).await? {
        let reason = match Box::pin(ask(services, Arc::new(execution))).await {
            Err(DomainError::Superseded(_)) => continue,
            Err(error @ (DomainError::Invalid(_) | DomainError::InvalidField { .. } | DomainError::Forbidden(_))) => {
                error
            }
            asked => return asked.map(Some),
        };
        let failed = update(services, id, |execution, now| {
            if !execution.status.is_unclaimed() {
                return Ok(false);
            }
            set_error(execution, &format!("It needs another approval, which can't be requested. {reason}"));
            advance(execution, Status::Failed, now).map(|()| true)
        });
        return failed.await.map(Some);
    }
    Ok(None)
}

/// Fails with [`DomainError::Superseded`] if the execution has changed meanwhile, as it does when the approval ends.
async fn ask(services: &Services, execution: StoredExecution) -> Result<StoredExecution> {
    let (question, is_by_policy) = match find_gap(services, &execution).await? {
        None => return Ok(execution),
        Some(Gap::Policy(policy)) => (
            approval_policy::question(services, &policy, &execution, None, execution.continuation.clone()).await?,
            true,
        ),
        Some(Gap::Changes { holder, consent, changes, settings }) => {
            (question(services, &execution, &holder, &consent, changes, settings).await?, false)
        }
    };
    let Some(approval) = submit(services, vec![question], Batch::new()).await?.pop() else { return Ok(execution) };
    consents::record(services, &approval).await?;
    let refusal = awaited_approvals::refusal(services, &approval).await?;
    let waiting = change_stored(services, execution.id, None, Some(execution.rev), |execution, now| {
        if is_by_policy {
            execution.policy_approval = Some(approval.id);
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
        renewal.execution.coverage.get_or_insert_default().consents = consents::versions(holder.consents(), consent);
        let packs = settings.0.keys().cloned().collect();
        settings.apply(baseline::attach(services, &mut renewal, packs)).await?;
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
