//! Finds the action of a request, and completes the request with what follows from that action.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::execution::UntrustedText;
use model::execution::context::Field;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::origin::Chooser;
use model::route::NOTIFY_ACTION;
use model::time::MAX_DURATION;
use model::{OwnedPrincipal, PinnedRevisions};
use serde_json::Value;

use crate::executions::admit::{
    ExecutionRequest, Origin, acting_team, behavior, live_parameters, marking, nested_runs,
};
use crate::executions::wait::approval;
use crate::executions::wait::approval_settings::REMIND;
use crate::rendering::authorship::author_of_action;
use crate::services::catalog::Plan;
use crate::{DomainError, Feature, Result, Services};

pub(super) struct Resolved {
    pub plan: Arc<Plan>,
    /// Its parameters are as they were written.
    pub request: ExecutionRequest,
}

pub(super) async fn resolve(services: &Services, mut request: ExecutionRequest) -> Result<Resolved> {
    let plan = find_plan(services, &mut request).await?;
    match request.origin {
        Origin::Task { .. } | Origin::ChainNode { .. } => {
            check_caller(&plan.action, request.context.parent.get().and_then(|parent| parent.pack.as_deref()))?;
        }
        // It repeats an approval that a workflow has asked for.
        Origin::Retry if request.parent.is_some() => {}
        Origin::Api | Origin::Rule | Origin::Rerun { .. } | Origin::Retry => check_caller(&plan.action, None)?,
    }
    // The user is that of the parent execution, if there is one.
    if let Some(user) = request.context.parent.get().map(|parent| parent.user.clone()).filter(Field::is_present) {
        request.context.user = user;
    }
    request.context.pack.set(plan.action.pack.as_str());
    request.behavior = behavior::choose(services, &plan, &request).await?;
    acting_team::assign(services, &plan, &mut request).await?;
    nested_runs::record(&plan, &mut request);
    require_limits(services, &plan, &request)?;
    require_features(services, &plan, &request)?;
    if request.draft.is_none() {
        // A nested list of steps has the authors of its workflow.
        request.draft_authors.retain(|_| plan.action.capabilities().program == model::runner::Program::NestedSteps);
    } else if request.draft_authors.is_empty() {
        request.draft_authors.extend(request.context.requester().map(OwnedPrincipal::from));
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
    live_parameters::mark_verbatim(&plan, &mut request);
    if !plan.host_parameters.is_empty() {
        marking::mark(&plan, &mut request, &Chooser::Request);
    }
    Ok(Resolved { plan, request })
}

fn require_limits(services: &Services, plan: &Plan, request: &ExecutionRequest) -> Result<()> {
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
    if request.delay.is_some_and(|delay| u128::from(delay) > MAX_DURATION.as_millis()) {
        return Err(DomainError::Invalid("The delay is longer than the limit of 5000 years.".to_owned()));
    }
    Ok(())
}

/// Fails if some node of the cluster can't run the request.
fn require_features(services: &Services, plan: &Plan, request: &ExecutionRequest) -> Result<()> {
    if plan.runner.name == approval::RUNNER {
        services.require(Feature::APPROVALS)?;
        if request.parameters.contains_key(REMIND) || plan.action.parameters.contains_key(REMIND) {
            services.require(Feature::REMINDERS)?;
        }
    }
    if request.action == NOTIFY_ACTION {
        services.require(Feature::ROUTES)?;
    }
    if request.action == "core.sendmail" && request.parameters.get("files").is_some() {
        services.require(Feature::SENDMAIL_FILES)?;
    }
    if crate::executions::admit::durable::is_reboot_or_copy(plan) {
        services.require(Feature::REBOOT_AND_COPY)?;
    }
    if request.action == PLAYBOOK_ACTION {
        services.require(Feature::PLAYBOOKS)?;
    }
    if request.action == "core.http"
        && request.parameters.get("body").is_some_and(|body| body.is_object() || body.is_array())
    {
        services.require(Feature::JSON_BODIES)?;
    }
    Ok(())
}

/// Returns the plan of the requested action. Pins the revision of its pack, unless a workflow above it has.
async fn find_plan(services: &Services, request: &mut ExecutionRequest) -> Result<Arc<Plan>> {
    // Read first, so that the revision is never newer than the plan.
    let revision = services.catalog.revision(request.action.split('.').next().unwrap_or_default()).await?;
    let is_step = request.former_action.as_ref().is_some_and(|action| action.capabilities().program.is_step());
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
