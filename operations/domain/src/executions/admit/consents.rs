//! Passes given approvals on to the work that they cover.
//!
//! A policy's approval covers the execution behind it. A task's approval covers the later tasks of its workflow, and of the
//! workflows above it that act as the same team. Tasks inherit the consents of their workflow.
//!
//! A [renewal](super::renewal) of settings adds a version of each consent of its deciders. That has the same approval and
//! holder, and a baseline with only the packs whose settings have changed.

use std::collections::HashMap;
use std::sync::Arc;

use model::execution::coverage::{Baseline, Consent, Coverage, PackState};
use model::{Execution, Id, LocalEdit, ResourceSnapshot, Status};
use serde_json::json;
use store::StoreExt;

use super::{AdmittedExecution, approval_policy};
use crate::executions::basis::approved_hosts::ApprovedHosts;
use crate::executions::basis::baseline::{self, is_version_of, originals, pack_of};
use crate::executions::basis::local_edits;
use crate::executions::record::{kinds, large};
use crate::executions::update;
use crate::executions::wait::inquiry::{self, Inquiry};
use crate::executions::wait::{approval, waits};
use crate::rendering::fixed_settings::FixedSettings;
use crate::{Feature, Result, Services};

/// Maximum number of consents in one execution. They differ in their deciders or their baselines. A further one is left
/// out, so a change is put to the earlier deciders.
const MAX_CONSENTS: usize = 200;

/// Records what a task's question is about, or else gives the task the consents of its workflow.
pub(super) async fn admit_task(
    services: &Services,
    workflow: &Execution,
    task: &mut AdmittedExecution,
    fixed: &FixedSettings,
) -> Result<()> {
    let execution = &mut task.execution;
    let packs = match execution.runner_type.as_str() {
        approval::RUNNER => baseline::all_packs(services).await?,
        inquiry::RUNNER if workflow.behavior.renews_inquiries => baseline::all_packs(services).await?,
        inquiry::RUNNER | waits::RUNNER => return Ok(()),
        _ if workflow.consents().is_empty() => return Ok(()),
        _ => {
            execution.coverage.get_or_insert_default().consents = Box::pin(renewed(services, workflow)).await?;
            execution.add_approvers(&workflow.approved_by);
            vec![pack_of(workflow).to_owned(), pack_of(execution).to_owned()]
        }
    };
    if inquiry::is_inquiry(&task.execution) {
        Box::pin(attach_hosts(services, task, workflow)).await?;
    }
    Box::pin(attach_baseline(services, task, packs, fixed)).await
}

/// Records the registered hosts that an approval of `guarded` covers.
pub(super) async fn attach_hosts(
    services: &Services,
    approval: &mut AdmittedExecution,
    guarded: &Execution,
) -> Result<()> {
    if let Some(snapshot) = ApprovedHosts::record(services, guarded).await? {
        approval.execution.coverage.get_or_insert_default().hosts = Some(snapshot.id);
        approval.snapshots.push(Arc::new(snapshot));
    }
    Ok(())
}

/// Returns the consents of a workflow, with the renewals that the workflows above it have got since its admission.
pub(super) async fn renewed(services: &Services, workflow: &Execution) -> Result<Vec<Consent>> {
    let mut all = Vec::new();
    for known in Vec::from_iter(workflow.consents().chunk_by(|one, other| one.holder == other.holder)) {
        let id = known[0].holder;
        let holder = if id == workflow.id { None } else { large::read(services, id).await? };
        let latest = holder.as_ref().map_or(known, |holder| holder.consents());
        all.extend(latest.iter().filter(|new| known.iter().any(|old| is_version_of(old, new))));
    }
    Ok(all)
}

/// Adds the versions that a renewal gives to the consents of `holder`, unless it has them.
fn add_versions(coverage: &mut Coverage, holder: Id, renewal: &Coverage) {
    let Some((baseline, renewed)) = renewal.baseline.zip(renewal.consents.first()) else { return };
    if !renewal.renews.is_subset(&coverage.accepted) && coverage.consents.len() < MAX_CONSENTS {
        let mut own = originals(&coverage.consents);
        own.retain(|consent| consent.holder == holder && consent.deciders == renewed.deciders);
        coverage.consents.extend(own.into_iter().map(|consent| Consent { baseline, ..consent }));
    }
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
    let protected = kinds::protected_hosts(approval);
    let is_by_policy = protected.is_some() || approval.parent.map(approval_policy::approval_id) == Some(approval.id);
    let (mut next, mut innermost) = (approval.parent, None);
    for _ in 0..=approval.depth {
        let Some(id) = next else { break };
        let Some(holder) = services.store.read::<Execution>(id).await? else { break };
        let deciders = deciders(approval, &asked, &holder);
        if *innermost.get_or_insert(deciders) != deciders {
            break;
        }
        next = holder.parent.filter(|_| !is_by_policy);
        let consent = |baseline| Consent {
            approval: approval.id,
            holder: id,
            deciders,
            baseline,
            hosts: subject.hosts,
            is_by_policy,
        };
        let consent = subject.baseline.filter(|_| subject.renews.is_empty()).map(consent);
        Box::pin(update(services, id, |holder, _| {
            let has_new_approver = holder.add_approvers(approval::approver(approval).as_slice());
            let coverage = holder.coverage.get_or_insert_default();
            let known = coverage.consents.len() + coverage.accepted.len();
            if let Some(hosts) = protected {
                let is_new = !coverage.protected.contains(hosts);
                if is_new {
                    coverage.protected.push(hosts.clone());
                    coverage.consents.extend(consent.filter(|new| !coverage.consents.contains(new)));
                }
                return Ok(has_new_approver || is_new);
            }
            if let Some(new) = consent.filter(|_| coverage.consents.len() < MAX_CONSENTS)
                && !coverage.consents.iter().any(|old| Consent { approval: new.approval, ..*old } == new)
            {
                coverage.consents.push(new);
            }
            add_versions(coverage, id, subject);
            coverage.accepted.extend(&subject.renews);
            Ok(has_new_approver || coverage.consents.len() + coverage.accepted.len() > known)
        }))
        .await?;
    }
    Ok(())
}

/// Records the current state of packs in an execution.
pub(crate) async fn attach_baseline(
    services: &Services,
    admitted: &mut AdmittedExecution,
    packs: Vec<String>,
    fixed: &FixedSettings,
) -> Result<()> {
    if !services.supports(Feature::APPROVAL_BASELINES) {
        return Ok(());
    }
    let mut baseline = Baseline::new();
    // Only the files that people are asked about are compared later.
    let edits =
        if inquiry::is_inquiry(&admitted.execution) { local_edits::all(services).await? } else { HashMap::new() };
    for pack in packs {
        let revision = services.catalog.revision(&pack).await?;
        let Some(actions) = services.catalog.action_digests(&pack).await? else { continue };
        let settings = match fixed.0.get(&pack) {
            Some(fixed) => Some(fixed.clone()),
            None => baseline::settings(services, &pack).await?,
        };
        let local_edit = edits.get(&LocalEdit::id_of(&pack)).copied();
        let state =
            PackState { revision, local_edit, settings: settings.as_ref().map(|known| known.id), actions: actions.id };
        baseline.insert(pack, state);
        admitted.snapshots.extend(settings.into_iter().chain([actions]));
    }
    let snapshot = ResourceSnapshot::new(json!(baseline));
    admitted.execution.coverage.get_or_insert_default().baseline = Some(snapshot.id);
    admitted.snapshots.push(Arc::new(snapshot));
    Ok(())
}
