//! Makes the execution of a checked request, and encrypts its secrets.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Execution, Id, Status, StatusChange};

use super::check::Checked;
use super::render::Rendered;
use crate::executions::admit::choices::OnMiss;
use crate::executions::admit::durable;
use crate::executions::admit::hosts::HostRequest;
use crate::executions::admit::{AdmittedExecution, Origin, firing};
use crate::executions::basis::secret_defaults::SecretDefaults;
use crate::executions::record::{draft, hosts, secrets};
use crate::executions::set_error;
use crate::executions::wait::{approval, waits};
use crate::secrets::masking::Masker;
use crate::services::catalog::Plan;
use crate::{Result, Services};

/// An execution, with what the last stage needs to know of its request.
pub(super) struct Built {
    pub plan: Arc<Plan>,
    pub admitted: AdmittedExecution,
    pub from_secrets: SecretDefaults,
    pub hosts: Option<HostRequest>,
    pub on_miss: OnMiss,
    pub former_sources: BTreeSet<Id>,
}

pub(super) fn build(services: &Services, Checked { rendered, pool }: Checked) -> Result<Built> {
    let Rendered { plan, request, parameters, failure, from_secrets, .. } = rendered;
    let host_request = HostRequest::new(services, &plan, &request);
    let on_miss = match request.origin {
        Origin::Api | Origin::Rerun { .. } => OnMiss::Wait,
        Origin::Rule | Origin::Task { .. } | Origin::ChainNode { .. } | Origin::Retry => OnMiss::Defer,
    };
    let now = services.now();
    let id = request.id.unwrap_or_else(|| Id::fresh(now));
    let action_snapshot = match &request.draft {
        Some(definition) => Arc::new(draft::snapshot(&plan.action_snapshot, definition)),
        None => plan.action_snapshot.clone(),
    };
    // After a failure, the parameters are still templates.
    let hosts =
        hosts::in_request(&plan, &parameters, &request.secrets, &request.placeholders).filter(|_| failure.is_none());
    let mut execution = Execution {
        id,
        liveaction_id: Execution::liveaction_of(id),
        status: Status::Requested,
        action: request.action,
        action_is_workflow: plan.is_workflow(),
        runner_type: plan.runner.name.clone(),
        action_snapshot: action_snapshot.id,
        runner_snapshot: plan.runner_snapshot.id,
        parameters: model::Json::pack_members(parameters),
        secrets: None,
        untrusted: request.untrusted,
        marks: Some(Box::new(request.marks)),
        restricted: None,
        result: None,
        failure: None,
        result_size: 0,
        context: request.context,
        cause: request.cause,
        job_key: request.job_key,
        parent: request.parent,
        root_action: request.root_action,
        nested_runs: request.nested_runs,
        root_key: request.root_key,
        depth: request.depth,
        authors: request.draft_authors,
        admitted_for: Vec::new(),
        log: vec![StatusChange { timestamp: now, status: Status::Requested }],
        start_timestamp: now,
        end_timestamp: None,
        delay: request.delay.filter(|delay| *delay > 0),
        notify: request.notify,
        notify_authors: request.notify_authors,
        callback: request.callback,
        workflow_execution: request.workflow_execution,
        task_execution: request.task_execution,
        runner_info: None,
        claim: None,
        attempt: 0,
        given_back: 0,
        check_at: None,
        postrun_pending: false,
        permits: Vec::new(),
        waits_for: Vec::new(),
        secret_wait: None,
        wait: None,
        task_input: request.task_input,
        started_by: request.started_by,
        purpose: request.purpose,
        continuation: request.continuation.filter(|_| plan.is_workflow() || plan.runner.name == approval::RUNNER),
        awaited_approvals: Vec::new(),
        awaits_choices: false,
        policy_approval: None,
        coverage: None,
        hosts,
        selection: None,
        approved_by: Vec::new(),
        window_wait: None,
        cancel_mode: model::execution::CancelMode::default(),
        forced_by: None,
        hidden_failure: None,
        workflow_revisions: model::WorkflowRevisions::default(),
        external: None,
        remote_work: None,
        adoptable: false,
        released_at: None,
        pinned: request.pinned,
        expires_at: None,
        pool,
        is_pool_requested: request.pool.named.is_some(),
        pause: None,
        is_held: false,
        behavior: request.behavior,
    };
    execution.check_at = Some(now.saturating_add(services.settings.redrive_after));
    execution.adoptable = durable::is_adoptable(services, &plan, &execution);
    if let Some(text) = &failure {
        set_error(&mut execution, text);
        // The transition from requested to failed is always allowed.
        let _ = execution.transition_to(Status::Failed, now);
    }
    waits::admit(services, &plan, &mut execution)?;
    let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
    secrets::protect(services, &mut execution, schemas, &request.secrets)?;
    secrets::add_placeholders(services, &mut execution, &request.placeholders)?;
    firing::omit_payload_if_too_large(&mut execution);
    let mut snapshots = vec![action_snapshot, plan.runner_snapshot.clone()];
    snapshots.extend(request.snapshots);
    let failure = failure.map(|text| Masker::new(&request.secrets).mask_text(&text));
    let warning = request.warning;
    let admitted =
        AdmittedExecution { execution, snapshots, failure, warning, approvals: Vec::new(), files: Vec::new() };
    Ok(Built { plan, admitted, from_secrets, hosts: host_request, on_miss, former_sources: request.former_sources })
}
