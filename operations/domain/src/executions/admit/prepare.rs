//! The steps that all work goes through: find the action, render and validate the parameters, choose the pool, and
//! encrypt the secrets.

use std::collections::BTreeMap;
use std::sync::Arc;

use expr::params::ParamError;
use model::execution::UntrustedText;
use model::execution::context::Field;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::route::NOTIFY_ACTION;
use model::time::MAX_DURATION;
use model::{Execution, Id, Object, OwnedPrincipal, PackBehavior, PinnedRevisions, PoolName, Status, StatusChange};
use serde_json::Value;

use super::choices::{self, OnMiss};
use super::live_parameters::live_parameters;
use super::{AdmittedExecution, ExecutionRequest, Origin, inquiry_settings};
use crate::executions::basis::deferred_defaults::DeferredDefaults;
use crate::executions::basis::secret_defaults;
use crate::executions::record::{draft, hosts, secrets};
use crate::executions::set_error;
use crate::executions::wait::approval_settings::REMIND;
use crate::executions::wait::{approval, waits};
use crate::rendering::authorship::author_of_action;
use crate::secrets::http_credentials;
use crate::secrets::masking::Masker;
use crate::services::catalog::Plan;
use crate::services::catalog::durations::convert_durations;
use crate::{DomainError, Feature, Result, Services};

pub(super) async fn prepare(services: &Services, mut request: ExecutionRequest) -> Result<AdmittedExecution> {
    let plan = resolve(services, &mut request).await?;
    match request.origin {
        Origin::Task { .. } | Origin::ChainNode { .. } => {
            check_caller(&plan.action, request.context.parent.get().and_then(|parent| parent.pack.as_deref()))?;
        }
        // It repeats an approval that a workflow has asked for.
        Origin::Retry if request.parent.is_some() => {}
        Origin::Api | Origin::Rule | Origin::Rerun { .. } | Origin::Retry => check_caller(&plan.action, None)?,
    }
    if plan.runner.name == approval::RUNNER {
        services.require(Feature::APPROVALS)?;
        if request.parameters.contains_key(REMIND) || plan.action.parameters.contains_key(REMIND) {
            services.require(Feature::REMINDERS)?;
        }
    }
    // The user is that of the parent execution, if there is one.
    if let Some(user) = request.context.parent.get().map(|parent| parent.user.clone()).filter(Field::is_present) {
        request.context.user = user;
    }
    request.context.pack.set(plan.action.pack.as_str());
    request.behavior = super::behavior::choose(services, &plan, &request).await?;
    super::acting_team::assign(services, &plan, &mut request).await?;
    super::nested_runs::record(&plan, &mut request);
    if request.draft.is_some() && !plan.is_workflow() {
        return Err(DomainError::Invalid(format!("Action \"{}\" is not a workflow.", request.action)));
    }
    if plan.is_workflow() && request.depth >= services.settings.max_workflow_depth {
        return Err(DomainError::Invalid(format!(
            "Workflow \"{}\" is nested more deeply than workflow.max_depth = {} allows. Check whether it calls \
             itself endlessly, or raise the limit.",
            request.action, services.settings.max_workflow_depth
        )));
    }
    if request.draft.is_none() {
        // A nested list of steps has the authors of its workflow.
        request.draft_authors.retain(|_| plan.is_workflow() && plan.action.step_source.is_some());
    } else if request.draft_authors.is_empty() {
        request.draft_authors.extend(request.context.requester().map(OwnedPrincipal::from));
    }
    if request.delay.is_some_and(|delay| u128::from(delay) > MAX_DURATION.as_millis()) {
        return Err(DomainError::Invalid("The delay is longer than the limit of 5000 years.".to_owned()));
    }
    let takes_own_notify = match request.origin {
        Origin::Task { notifies } | Origin::ChainNode { notifies } => notifies,
        Origin::Api | Origin::Rule | Origin::Rerun { .. } | Origin::Retry => {
            request.parent.is_none() && request.notify.is_none()
        }
    };
    if takes_own_notify && !plan.action.notify.is_empty() {
        request.notify = Some(Value::Object(plan.action.notify.clone()));
        request.notify_authors = author_of_action(services, &plan.action).await?;
    }
    if services.settings.evaluate_untrusted_text {
        request.untrusted = UntrustedText::default();
    }
    super::live_parameters::mark_verbatim(&plan, &mut request);
    if request.action == NOTIFY_ACTION {
        services.require(Feature::ROUTES)?;
    }
    if request.action == "core.sendmail" && request.parameters.get("files").is_some() {
        services.require(Feature::SENDMAIL_FILES)?;
    }
    if request.action == PLAYBOOK_ACTION {
        services.require(Feature::PLAYBOOKS)?;
    }
    if request.action == "core.http"
        && request.parameters.get("body").is_some_and(|body| body.is_object() || body.is_array())
    {
        services.require(Feature::JSON_BODIES)?;
    }
    convert_durations(&mut request.parameters, &plan.action, &plan.runner);
    inquiry_settings::remove_empty_literals(&plan, &mut request);
    let uncast = inquiry_settings::uncast_parameter(&plan, &request.parameters);
    let pool_vars = if request.pool.is_template() { request.vars.clone() } else { model::JsonMap::new() };
    let deferred = DeferredDefaults::find(services, &plan, &request.settings, &request.parameters).await?;
    deferred.check_request(&plan, &mut request.parameters, &request.untrusted)?;
    let from_secrets = secret_defaults::find(services, &plan, &request.settings, &request.parameters).await?;
    let plan = deferred.relax(plan);
    let files = super::input_files::set_aside(&plan, &mut request.parameters);
    let chosen = super::hosts::chosen_parameters(&plan, &request);
    let rendered = match request.origin {
        Origin::Retry => Ok(std::mem::take(&mut request.parameters)),
        _ => live_parameters(services, &plan, &deferred, &mut request).await?,
    };
    let credentials =
        http_credentials::in_request(&plan, request.behavior, rendered.as_ref().unwrap_or(&request.parameters));
    request.secrets.extend(&credentials);
    let show = |text: String, quoted: &Object| super::error_text::shown(&text, &plan, quoted, &request.secrets);
    let (mut parameters, failure) = match rendered {
        Ok(parameters) => (parameters, None),
        Err(ParamError::Invalid(text)) => (std::mem::take(&mut request.parameters), Some(text)),
        Err(ParamError::Cast { parameter, text }) => {
            let text = inquiry_settings::expected_form(&plan, &parameter).unwrap_or(text);
            return Err(DomainError::InvalidField { field: parameter, text: show(text, &request.parameters) });
        }
    };
    parameters.extend(files);
    let mask = |text: String| show(text, &parameters);
    // Only their names are needed from here on, and validation makes another copy.
    request.parameters.values_mut().for_each(|given| *given = Value::Null);
    if let Some(cause) = &failure {
        if request.origin == Origin::Rule {
            // A parameter is still a template, because of the cause.
            let with_cause = |text: String| mask(format!("{text}; {cause}"));
            check_parameters(&plan, PackBehavior::default(), &parameters, &parameters)
                .map_err(|error| change_text(error, with_cause))?;
        }
    } else {
        check_enabled(&plan)?;
        match request.origin {
            Origin::Retry => {}
            Origin::Rerun { is_validated: false } => {
                plan.check_durations(&parameters)?;
                check_formats(&plan, request.behavior, &parameters)?;
            }
            Origin::Rerun { is_validated: true }
            | Origin::Api
            | Origin::Rule
            | Origin::Task { .. }
            | Origin::ChainNode { .. } => {
                check_parameters(&plan, request.behavior, &parameters, &request.parameters)
                    .map_err(|error| change_text(error, mask))?;
            }
        }
    }
    parameters.extend(uncast);
    // One that has failed needs its pool too, because a policy may retry it.
    let pool = super::pool::choose(services, &plan, &request, &parameters, pool_vars).await;
    let pool = pool.map_err(|error| change_text(error, |text| show(failure.clone().unwrap_or(text), &parameters)))?;
    let on_miss = match request.origin {
        Origin::Api | Origin::Rerun { .. } => OnMiss::Wait,
        Origin::Rule | Origin::Task { .. } | Origin::ChainNode { .. } | Origin::Retry => OnMiss::Defer,
    };
    let host_request = super::hosts::HostRequest::new(services, &plan, &request, chosen, &parameters);
    let mut admitted = build(services, &plan, request, parameters, pool, failure)?;
    if admitted.execution.restricted.is_some() {
        Box::pin(super::restricted::admit(services, &plan, &mut admitted.execution)).await?;
    }
    if admitted.failure.is_none() {
        secret_defaults::record(services, &mut admitted.execution, from_secrets)?;
        if let Some(request) = host_request {
            Box::pin(request.admit(services, &plan, &mut admitted.execution)).await?;
        }
        choices::admit(services, &plan, &mut admitted.execution, on_miss).await?;
    }
    Ok(admitted)
}

/// Returns the plan of the requested action. Pins the revision of its pack, unless a workflow above it has.
async fn resolve(services: &Services, request: &mut ExecutionRequest) -> Result<Arc<Plan>> {
    // Read first, so that the revision is never newer than the plan.
    let revision = services.catalog.revision(request.action.split('.').next().unwrap_or_default()).await?;
    let is_step = request.former_action.as_ref().is_some_and(|action| action.step_source.is_some());
    let registered = if is_step { None } else { services.catalog.plan(&request.action).await? };
    let plan = match request.former_action.take() {
        Some(action) if registered.as_ref().is_none_or(|plan| !Arc::ptr_eq(&plan.action, &action)) => {
            let runner = services.catalog.runner_type(&action.runner_type).await?;
            runner.map(|runner| Arc::new(Plan::new(action, runner)))
        }
        _ => registered,
    };
    let Some(plan) = plan else { return Err(missing(services, &request.action).await) };
    let pack = &plan.action.pack;
    if !plan.is_workflow() {
        request.pinned.take_if(|pinned| !pinned.packs.contains_key(pack));
    }
    if let Some(revision) = revision {
        let new = || Box::new(PinnedRevisions { since: services.now(), packs: BTreeMap::new() });
        request.pinned.get_or_insert_with(new).packs.entry(pack.clone()).or_insert(revision);
    }
    Ok(plan)
}

async fn missing(services: &Services, action: &str) -> DomainError {
    match services.catalog.action(action).await {
        Err(error) => error.into(),
        Ok(Some(found)) => DomainError::Invalid(format!("RunnerType {} is not found.", found.runner_type)),
        Ok(None) => DomainError::Invalid(format!("Action \"{action}\" cannot be found.")),
    }
}

/// Changes the text of an error about parameters.
fn change_text(error: DomainError, change: impl FnOnce(String) -> String) -> DomainError {
    match error {
        DomainError::Invalid(text) => DomainError::Invalid(change(text)),
        DomainError::InvalidField { field, text } => DomainError::InvalidField { field, text: change(text) },
        other => other,
    }
}

/// Fails if an action is internal, unless `calling_pack`, the pack of the workflow that calls it, is its own.
pub fn check_caller(action: &model::Action, calling_pack: Option<&str>) -> Result<()> {
    if action.is_callable_from(calling_pack) {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "Action \"{}\" is internal: only the workflows of pack \"{}\" can run it.",
        action.reference, action.pack
    )))
}

pub fn check_enabled(plan: &Plan) -> Result<()> {
    if plan.action.enabled {
        return Ok(());
    }
    Err(DomainError::Invalid(format!("Unable to execute. Action \"{}\" is disabled.", plan.action.reference)))
}

/// Checks the rendered parameters against the schemas, and that the given ones override nothing immutable.
pub fn check_parameters(plan: &Plan, behavior: PackBehavior, live: &Object, given: &Object) -> Result<()> {
    model::schema::check_parameters(&plan.parameters, live)?;
    check_formats(plan, behavior, live)?;
    let immutable: Vec<&str> = given
        .keys()
        .filter(|name| plan.parameters.get(*name).and_then(|s| s.get("immutable")) == Some(&Value::Bool(true)))
        .map(String::as_str)
        .collect();
    let Some(first) = immutable.first() else { return Ok(()) };
    let names: Vec<String> = immutable.iter().map(|name| format!("'{name}'")).collect();
    let text = format!("Override of immutable parameter(s) [{}] is unsupported.", names.join(", "));
    Err(DomainError::InvalidField { field: (*first).to_owned(), text })
}

fn check_formats(plan: &Plan, behavior: PackBehavior, live: &Object) -> Result<()> {
    if behavior.checks_formats {
        model::schema::check_formats(&plan.parameters, live)?;
    }
    Ok(())
}

fn build(
    services: &Services,
    plan: &Plan,
    request: ExecutionRequest,
    parameters: Object,
    pool: PoolName,
    failure: Option<String>,
) -> Result<AdmittedExecution> {
    let now = services.now();
    let id = request.id.unwrap_or_else(|| Id::fresh(now));
    let action_snapshot = match &request.draft {
        Some(definition) => Arc::new(draft::snapshot(&plan.action_snapshot, definition)),
        None => plan.action_snapshot.clone(),
    };
    // After a failure, the parameters are still templates.
    let hosts =
        hosts::in_request(plan, &parameters, &request.secrets, &request.placeholders).filter(|_| failure.is_none());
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
        restricted: request.restricted,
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
    if let Some(text) = &failure {
        set_error(&mut execution, text);
        // The transition from requested to failed is always allowed.
        let _ = execution.transition_to(Status::Failed, now);
    }
    waits::admit(services, plan, &mut execution)?;
    let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
    secrets::protect(services, &mut execution, schemas, &request.secrets)?;
    secrets::add_placeholders(services, &mut execution, &request.placeholders)?;
    super::firing::omit_payload_if_too_large(&mut execution);
    let mut snapshots = vec![action_snapshot, plan.runner_snapshot.clone()];
    snapshots.extend(request.snapshots);
    let failure = failure.map(|text| Masker::new(&request.secrets).mask_text(&text));
    let warning = request.warning;
    Ok(AdmittedExecution { execution, snapshots, failure, warning, approvals: Vec::new(), files: Vec::new() })
}
