//! Approvals in front of a re-run from tasks, where the workflow's earlier ones don't cover it.
//!
//! The re-run [waits](super::awaited_approvals) until all are approved or one isn't.
//! Its runner then calls [`refusal`], so what counts is the state of the approvals when the workflow continues.

use std::collections::BTreeSet;

use model::execution::coverage::{Consent, Coverage};
use model::{Execution, Id, Resource as _, Status};
use store::StoreExt;

use super::coverage::{self, Proposal, Question};
use super::history::{Definition, History};
use super::{AdmittedExecution, ExecutionRequest, awaited_approvals, changes, consents, inquiry_settings, repeat};
use crate::executions::basis::baseline::pack_of;
use crate::executions::wait::inquiry;
use crate::services::catalog::Plan;
use crate::{DomainError, Missing, Result, Services};

pub const INCOMPLETE_HISTORY: &str = "Part of this workflow's history has been deleted, so its approvals can't be checked. \
                                      Re-run the whole workflow instead.";

/// Maximum number of approvals in front of one re-run.
const MAX_APPROVALS: usize = 200;
/// Maximum number of earlier approvals that a question names.
const MAX_LISTED_APPROVALS: usize = 20;

async fn proposal(services: &Services, rerun: &Execution, history: &History) -> Result<Proposal> {
    let mut replaced = BTreeSet::new();
    for used in history.definitions.keys() {
        if !is_current(services, rerun, used).await? {
            replaced.insert(used.clone());
        }
    }
    let is_edited = rerun.continuation.as_ref().map_or(!rerun.task_input.is_empty(), |known| !known.edits.is_empty());
    let link = rerun.context.server.rerun.get();
    let restarts = link.map(|link| link.restarts.texts()).unwrap_or_default();
    let with_restarts = |named: Option<Vec<String>>| [named.unwrap_or_default(), restarts.clone()].concat();
    Ok(Proposal {
        tasks: with_restarts(link.map(|link| link.tasks.texts())),
        reset: with_restarts(link.map(|link| link.reset.texts())),
        is_edited,
        is_failed_only: rerun.completes().is_some() && restarts.is_empty(),
        replaced,
    })
}

/// Returns the questions for a re-run, with the ids of their executions. A nested re-run has none of its own.
fn questions(rerun: &Execution, history: &History, proposal: &Proposal) -> Vec<(Id, Question)> {
    if rerun.parent.is_some() {
        return Vec::new();
    }
    let with_id = |question: Question| {
        let ids: Vec<String> = [&rerun.id].into_iter().chain(&question.decisions).map(Id::to_string).collect();
        let parts: Vec<&str> = ids.iter().chain(&question.reasons).map(String::as_str).collect();
        (Id::derive("reapproval", rerun.id.time(), &parts), question)
    };
    coverage::questions(history, proposal).into_iter().map(with_id).collect()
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

/// Returns the consents of the workflow's latest run. Fails if one of their approvals was deleted.
async fn former_coverage(services: &Services, rerun: &Execution, history: &History) -> Result<Coverage> {
    let Some(latest) = history.runs.iter().max_by_key(|run| (run.started_at, run.id)) else {
        return Ok(Coverage::default());
    };
    let mut coverage = latest.coverage.as_deref().cloned().unwrap_or_default();
    // A policy asks anew. The consents of a nested workflow have reached the one above, unless that is another team's.
    let team_above = rerun.parent.and(rerun.context.parent.get()).map(|parent| &parent.server.acting_team);
    let is_outermost = team_above != Some(&rerun.context.server.acting_team);
    coverage.consents.retain(|consent| is_outermost && consent.holder == latest.id && !consent.is_by_policy);
    for consent in &mut coverage.consents {
        if services.store.get(Execution::COLLECTION, consent.approval).await?.is_none() {
            return Err(DomainError::Invalid(INCOMPLETE_HISTORY.to_owned()));
        }
        consent.holder = rerun.id;
    }
    Ok(coverage)
}

/// Removes and returns the consents of those who decided an approval, because they are asked anew.
async fn take_consents(
    services: &Services,
    rerun: &Execution,
    approval: Id,
    from: &mut Coverage,
) -> Result<Vec<Consent>> {
    if from.consents.is_empty() {
        return Ok(Vec::new());
    }
    let former = services.store.read::<Execution>(approval).await?.ok_or(Missing::Execution)?;
    let deciders = consents::deciders(&former, &inquiry::read(services, &former).await?, rerun);
    Ok(from.consents.extract_if(.., |consent| consent.deciders == deciders).collect())
}

/// Puts the approvals that a re-run needs in front of it, and gives it the earlier consents that these don't replace.
pub(super) async fn add_approvals(services: &Services, rerun: &mut AdmittedExecution) -> Result<()> {
    let Some(original) = rerun.execution.continued() else { return Ok(()) };
    let history = History::read(services, original).await?;
    let proposal = proposal(services, &rerun.execution, &history).await?;
    let questions = questions(&rerun.execution, &history, &proposal);
    let mut former = former_coverage(services, &rerun.execution, &history).await?;
    if questions.len() > MAX_APPROVALS {
        let text = format!("The re-run needs over {MAX_APPROVALS} new approvals. Re-run the whole workflow instead.");
        return Err(DomainError::Invalid(text));
    }
    for (id, mut question) in questions {
        let execution = &rerun.execution;
        let packs = history.definitions.keys().map(Definition::pack).chain([pack_of(execution)]).collect();
        let given = take_consents(services, execution, question.approval, &mut former).await?;
        question.reasons.extend(changes::in_packs(services, execution, &given, &packs).await?);
        let request = approval_request(services, execution, question).await?;
        let approval = awaited_approvals::prepare_with_baseline(services, execution, id, request).await?;
        awaited_approvals::add(services, rerun, approval)?;
        rerun.execution.continuation.get_or_insert_default().approvals.push(id);
    }
    for approval in &history.approvals {
        // From a task further up, other tasks could run before the approval.
        if proposal.tasks.contains(&approval.place.task) && proposal.begins_by_asking(approval) {
            take_consents(services, &rerun.execution, approval.id, &mut former).await?;
        }
    }
    if !former.consents.is_empty() {
        let coverage = rerun.execution.coverage.get_or_insert_default();
        coverage.consents.append(&mut former.consents);
        coverage.accepted = former.accepted;
        if let Some(original) = services.store.read::<Execution>(original).await? {
            rerun.execution.add_approvers(&original.approved_by);
        }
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
    if let Some(original) = rerun.continued().filter(|_| rerun.parent.is_none()) {
        let history = History::read(services, original).await?;
        let proposal = proposal(services, rerun, &history).await?;
        ids.extend(questions(rerun, &history, &proposal).into_iter().map(|(id, _)| id));
    }
    let mut is_covered = true;
    for id in ids {
        match services.store.read::<Execution>(id).await? {
            Some(approval) if approval.status == Status::Succeeded => {}
            Some(approval) if approval.status.is_completed() => {
                let reason = awaited_approvals::refusal(services, &approval).await?;
                return Ok(reason.map(|reason| format!("The re-run was not approved. {reason}")));
            }
            _ => is_covered = false,
        }
    }
    let outdated = "The workflow's approvals or actions changed after this re-run was requested. Request it again.";
    Ok((!is_covered).then(|| outdated.to_owned()))
}
