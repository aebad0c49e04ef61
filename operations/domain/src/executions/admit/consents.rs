//! Passes given approvals on to the work that they cover.
//!
//! A policy's approval covers the execution behind it. A task's approval covers the later tasks of its workflow, and of the
//! workflows above it that act as the same team. Tasks inherit the consents of their workflow.

use model::execution::coverage::Consent;
use model::{Execution, Id, Status};
use serde_json::json;
use store::StoreExt;

use super::baseline::{self, pack_of};
use super::{AdmittedExecution, approval_policy};
use crate::executions::update;
use crate::executions::wait::inquiry::{self, Inquiry};
use crate::executions::wait::{approval, waits};
use crate::{Result, Services};

/// Maximum number of consents in one execution. They differ in their deciders or their baselines. A further one is left
/// out, so a change is put to the earlier deciders.
const MAX_CONSENTS: usize = 200;

/// Records what a task's question is about, or else gives the task the consents of its workflow.
pub(super) async fn admit_task(services: &Services, workflow: &Execution, task: &mut AdmittedExecution) -> Result<()> {
    let execution = &mut task.execution;
    let packs = match execution.runner_type.as_str() {
        approval::RUNNER => baseline::all_packs(services).await?,
        inquiry::RUNNER if workflow.behavior.renews_inquiries => baseline::all_packs(services).await?,
        inquiry::RUNNER | waits::RUNNER => return Ok(()),
        _ if workflow.consents().is_empty() => return Ok(()),
        _ => {
            execution.coverage.get_or_insert_default().consents = workflow.consents().to_vec();
            execution.add_approvers(&workflow.approved_by);
            vec![pack_of(workflow).to_owned(), pack_of(execution).to_owned()]
        }
    };
    Box::pin(baseline::attach(services, task, packs)).await
}

/// Returns a digest of those who decide an approval for `holder`.
pub(super) fn deciders(approval: &Execution, asked: &Inquiry, holder: &Execution) -> Id {
    let allows_requester = asked.approval.as_ref().map(|approval| approval.allow_requester);
    let team = holder.context.server.acting_team.get();
    Id::of_content(json!([approval.action, asked.users, asked.roles, allows_requester, team]).to_string().as_bytes())
}

/// Stores a given approval in the executions that it covers, before these learn of it. Does nothing for other
/// executions. May be repeated.
pub(crate) async fn record(services: &Services, approval: &Execution) -> Result<()> {
    let is_given = approval.status == Status::Succeeded && inquiry::is_inquiry(approval);
    let Some(subject) = approval.coverage.as_deref().filter(|_| is_given) else { return Ok(()) };
    let asked = Box::pin(inquiry::read(services, approval)).await?;
    let is_by_policy = approval.parent.map(approval_policy::approval_id) == Some(approval.id);
    let (mut next, mut innermost) = (approval.parent, None);
    for _ in 0..=approval.depth {
        let Some(id) = next else { break };
        let Some(holder) = services.store.read::<Execution>(id).await? else { break };
        let deciders = deciders(approval, &asked, &holder);
        if *innermost.get_or_insert(deciders) != deciders {
            break;
        }
        next = holder.parent.filter(|_| !is_by_policy);
        let consent = |baseline| Consent { approval: approval.id, holder: id, deciders, baseline, is_by_policy };
        let consent = subject.baseline.map(consent);
        Box::pin(update(services, id, |holder, _| {
            let has_new_approver = holder.add_approvers(approval::approver(approval).as_slice());
            let coverage = holder.coverage.get_or_insert_default();
            let known = coverage.consents.len() + coverage.accepted.len();
            if let Some(new) = consent.filter(|_| coverage.consents.len() < MAX_CONSENTS)
                && !coverage.consents.iter().any(|old| Consent { approval: new.approval, ..*old } == new)
            {
                coverage.consents.push(new);
            }
            coverage.accepted.extend(&subject.renews);
            Ok(has_new_approver || coverage.consents.len() + coverage.accepted.len() > known)
        }))
        .await?;
    }
    Ok(())
}
