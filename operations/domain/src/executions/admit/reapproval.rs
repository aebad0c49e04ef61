//! Approvals in front of a re-run from tasks, where the workflow's earlier ones don't cover it.
//!
//! The re-run [waits](super::awaited_approvals) until all are approved or one isn't.
//! Its runner then calls [`refusal`], so what counts is the state of the approvals when the workflow continues.

use std::collections::BTreeSet;

use model::{Execution, Id, Status};
use store::StoreExt;

use super::coverage::{self, Proposal, Question};
use super::history::{Definition, History};
use super::{AdmittedExecution, ExecutionRequest, awaited_approvals, inquiry_settings, repeat};
use crate::executions::wait::inquiry;
use crate::services::catalog::Plan;
use crate::{DomainError, Missing, Result, Services};

/// Maximum number of approvals in front of one re-run.
const MAX_APPROVALS: usize = 200;
/// Maximum number of earlier approvals that a question names.
const MAX_LISTED_APPROVALS: usize = 20;

/// Returns the questions for a re-run, with the ids of their executions. A nested re-run has none of its own.
async fn questions(services: &Services, rerun: &Execution) -> Result<Vec<(Id, Question)>> {
    let (Some(original), Some(link), None) = (rerun.continued(), rerun.context.server.rerun.get(), rerun.parent) else {
        return Ok(Vec::new());
    };
    let history = History::read(services, original).await?;
    let mut replaced = BTreeSet::new();
    for used in history.definitions.keys() {
        if !is_current(services, rerun, used).await? {
            replaced.insert(used.clone());
        }
    }
    let is_edited = rerun.continuation.as_ref().map_or(!rerun.task_input.is_empty(), |known| !known.edits.is_empty());
    let proposal = Proposal { tasks: link.tasks.texts(), reset: link.reset.texts(), is_edited, replaced };
    let with_id = |question: Question| {
        let ids: Vec<String> = [&rerun.id].into_iter().chain(&question.decisions).map(Id::to_string).collect();
        let parts: Vec<&str> = ids.iter().chain(&question.reasons).map(String::as_str).collect();
        (Id::derive("reapproval", rerun.id.time(), &parts), question)
    };
    Ok(coverage::questions(&history, &proposal).into_iter().map(with_id).collect())
}

async fn is_current(services: &Services, rerun: &Execution, used: &Definition) -> Result<bool> {
    Ok(match used {
        Definition::Pack { name, revision } => match rerun.pinned.as_ref().and_then(|pinned| pinned.packs.get(name)) {
            Some(pinned) => pinned == revision,
            None => services.catalog.revision(name).await? == Some(*revision),
        },
        Definition::Action { reference, snapshot } => {
            services.catalog.plan(reference).await?.is_some_and(|plan| plan.action_snapshot.id == *snapshot)
        }
    })
}

/// Puts the approvals that a re-run needs in front of it.
pub(super) async fn add_approvals(services: &Services, rerun: &mut AdmittedExecution) -> Result<()> {
    let questions = questions(services, &rerun.execution).await?;
    if questions.is_empty() {
        return Ok(());
    }
    if questions.len() > MAX_APPROVALS {
        let text = format!("The re-run needs over {MAX_APPROVALS} new approvals. Re-run the whole workflow instead.");
        return Err(DomainError::Invalid(text));
    }
    for (id, question) in questions {
        let request = approval_request(services, &rerun.execution, question).await?;
        awaited_approvals::add(services, rerun, id, request).await?;
        rerun.execution.continuation.get_or_insert_default().approvals.push(id);
    }
    Ok(())
}

/// Returns the request that repeats an approval with the parameters and the action that it had.
async fn approval_request(services: &Services, rerun: &Execution, question: Question) -> Result<ExecutionRequest> {
    let former = services.store.read::<Execution>(question.approval).await?.ok_or(Missing::Execution)?;
    let former_action = Some(Plan::of_execution(services, &former).await?.action.clone());
    let mut inherited = repeat::inherit(services, &former).await?;
    let mut continuation = rerun.continuation.as_ref().map(|known| known.inherit()).unwrap_or_default();
    continuation.edits.extend(question.reasons);
    let tasks = rerun.context.server.rerun.get().map(|link| link.tasks.texts()).unwrap_or_default();
    continuation.edits.push(format!("The workflow continues from: {}.", tasks.join(", ")));
    if question.decisions.len() > 1 {
        let count = question.decisions.len();
        let mut details = format!("This is asked once for {count} earlier approvals, including:");
        for id in question.decisions.iter().take(MAX_LISTED_APPROVALS) {
            let Some(earlier) = services.store.read::<Execution>(*id).await? else { continue };
            let title = inquiry::read(services, &earlier).await?.approval.unwrap_or_default().title;
            details.push_str(&format!("\n{title} ({})", earlier.status));
        }
        inherited.parameters.insert("title".to_owned(), format!("Continue {}?", rerun.action).into());
        inherited.parameters.insert("details".to_owned(), details.into());
    }
    Ok(ExecutionRequest {
        former_action,
        continuation: Some(continuation),
        // It was accepted with these lists before.
        empty_literals: inquiry_settings::LISTS.map(str::to_owned).into(),
        ..inherited
    })
}

/// Returns the reason why a re-run may not continue its workflow now; `None` if it may.
pub async fn refusal(services: &Services, rerun: &Execution) -> Result<Option<String>> {
    let mut ids = rerun.continuation.as_ref().map(|known| known.approvals.clone()).unwrap_or_default();
    ids.extend(questions(services, rerun).await?.into_iter().map(|(id, _)| id));
    let mut is_covered = true;
    for id in ids {
        match services.store.read::<Execution>(id).await? {
            Some(approval) if approval.status == Status::Succeeded => {}
            Some(approval) if approval.status.is_completed() => {
                let reason = awaited_approvals::reason_for_refusal(services, &approval).await?;
                return Ok(Some(format!("The re-run was not approved. {reason}")));
            }
            _ => is_covered = false,
        }
    }
    let outdated = "The workflow's approvals or actions changed after this re-run was requested. Request it again.";
    Ok((!is_covered).then(|| outdated.to_owned()))
}
