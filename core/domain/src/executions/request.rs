//! Requests for executions: renders and validates parameters, stores the execution, and enqueues it for the scheduler.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bus::{Change, Event, Queue};
use expr::params::ParamError;
use model::context::{Field, RerunLink};
use model::execution::UntrustedText;
use model::schema::validate_parameters;
use model::time::MAX_DURATION;
use model::{
    Action, Execution, ExecutionContext, Id, Object, PinnedRevisions, PoolName, ResourceSnapshot, Status, StatusChange,
    TriggeredBy, Versioned,
};
use serde_json::Value;
use store::{Batch, StoreExt, WriteOutcome};

use super::StoredExecution;
use super::authorship::author_of_action;
use super::draft;
use super::live_parameters::{ParameterSource, live_parameters};
use super::secrets::{self, ExecutionSecrets};
use super::untrusted;
use super::update::set_error;
use crate::catalog::Plan;
use crate::external_secrets::{DeferredDefaults, Placeholder, check_rerun};
use crate::masking::{Masker, SecretTexts};
use crate::pools::{self, PoolRequest};
use crate::{DomainError, Result, Services};

/// Cause of a request. It decides how the parameters are rendered and validated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Origin {
    #[default]
    Api,
    /// If the parameters can't be rendered, they must match the schema as they are, or no execution is created.
    Rule,
    /// A task of an Orquesta or Mistral workflow. If it `notifies`, the action's own `notify` takes precedence over the
    /// request's.
    Task { notifies: bool },
    /// Like [`Origin::Task`], but the parameters are already rendered: what looks like a template in them isn't one.
    ChainNode { notifies: bool },
    /// The parameters are rendered, but not validated.
    Rerun,
    /// The parameters are used as they are, without rendering or validation.
    Retry,
}

#[derive(Debug, Clone, Default)]
pub struct ExecutionRequest {
    pub origin: Origin,
    /// Ref of the action.
    pub action: String,
    pub parameters: Object,
    pub source: ParameterSource,
    /// Parameters that come from another execution. Templates of users whom roles limit can't read their secrets.
    pub inherited: BTreeSet<String>,
    /// Must contain `user`; `pack` is added.
    pub context: ExecutionContext,
    /// In milliseconds.
    pub delay: Option<u64>,
    pub pool: PoolRequest,
    pub notify: Option<Value>,
    /// Users who wrote `notify`, if the user of the request didn't.
    pub notify_authors: Vec<String>,
    pub callback: Option<Object>,
    pub parent: Option<Id>,
    /// For a task: the ref of the outermost workflow.
    pub root_action: Option<String>,
    /// Number of workflows above the execution.
    pub depth: usize,
    pub cause: Option<Arc<TriggeredBy>>,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    /// For the re-run of a workflow: values that replace those of the tasks' inputs, by task.
    pub task_input: Object,
    /// Derived id; random if absent. If an execution with this id exists, it is returned, and no other is created.
    pub id: Option<Id>,
    /// Variables for templates in addition to the usual ones (`trigger` in rules). They are untrusted.
    pub vars: Object,
    /// Parts of the request that may contain text from outside. Such parameters aren't rendered.
    pub untrusted: UntrustedText,
    /// Snapshots that `cause` refers to.
    pub snapshots: Vec<Arc<ResourceSnapshot>>,
    /// For a workflow: the definition that runs instead of the saved one.
    pub draft: Option<String>,
    /// Users who wrote the draft; by default the user of the request.
    pub draft_authors: Vec<String>,
    /// Texts that are masked in the execution besides its own secrets, such as those of its workflow.
    pub secrets: SecretTexts,
    /// Placeholders of external secrets, from its workflow or from the execution that it repeats.
    pub placeholders: Vec<Placeholder>,
    /// For a task: the revisions of its workflow.
    pub pinned: Option<Box<PinnedRevisions>>,
    /// For a task: the action of a former revision, which runs instead of the registered one.
    pub former_action: Option<Arc<Action>>,
}

/// An execution that is ready to be stored, with the snapshots that it refers to.
#[derive(Debug, Clone)]
pub struct PreparedExecution {
    pub execution: Execution,
    pub snapshots: Vec<Arc<ResourceSnapshot>>,
    /// Set if the parameters could not be rendered. The execution is then stored as failed with this message as its
    /// result, and the caller gets the message, with secrets masked.
    pub failure: Option<String>,
}

/// Renders and validates a request without storing anything. Fails if the action is unknown or disabled, or a parameter
/// is invalid.
pub async fn prepare(services: &Services, mut request: ExecutionRequest) -> Result<PreparedExecution> {
    let plan = resolve(services, &mut request).await?;
    if plan.runner.name == super::approval::RUNNER {
        services.require_upgraded_nodes(&request.action)?;
    }
    // The user is that of the parent execution, if there is one.
    if let Some(user) = request.context.parent.get().map(|parent| parent.user.clone()).filter(Field::is_present) {
        request.context.user = user;
    }
    request.context.pack.set(plan.action.pack.as_str());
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
        request.draft_authors.clear();
    } else if request.draft_authors.is_empty() {
        request.draft_authors.extend(request.context.user.get().cloned());
    }
    if request.delay.is_some_and(|delay| u128::from(delay) > MAX_DURATION.as_millis()) {
        return Err(DomainError::Invalid("The delay is longer than the limit of 5000 years.".to_owned()));
    }
    let takes_own_notify = match request.origin {
        Origin::Task { notifies } | Origin::ChainNode { notifies } => notifies,
        Origin::Api | Origin::Rule | Origin::Rerun | Origin::Retry => {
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
    let pool_vars = if request.pool.is_template() { request.vars.clone() } else { Object::new() };
    let deferred = DeferredDefaults::find(services, &plan, &request.parameters).await?;
    deferred.check_request(&plan, &mut request.parameters, &request.untrusted)?;
    let plan = deferred.relax(plan);
    let rendered = match request.origin {
        Origin::Retry => Ok(std::mem::take(&mut request.parameters)),
        _ => live_parameters(services, &plan, &deferred, &mut request).await?,
    };
    // Errors are also seen by users who may not see the execution, such as those of rule enforcements.
    let mask = |text: String| Masker::new(&request.secrets).mask_text(&text);
    let (parameters, failure) = match rendered {
        Ok(parameters) => (parameters, None),
        Err(ParamError::Invalid(text)) => (std::mem::take(&mut request.parameters), Some(text)),
        Err(ParamError::Cast { parameter, text }) => {
            return Err(DomainError::InvalidField { field: parameter, text: mask(text) });
        }
    };
    // Only their names are needed from here on, and validation makes another copy.
    request.parameters.values_mut().for_each(|given| *given = Value::Null);
    if let Some(cause) = &failure {
        if request.origin == Origin::Rule {
            // A parameter is still a template, because of the cause.
            let with_cause = |text: String| mask(format!("{text}; {cause}"));
            check_parameters(&plan, &parameters, &parameters).map_err(|error| change_text(error, with_cause))?;
        }
    } else {
        if !plan.action.enabled {
            let text = format!("Unable to execute. Action \"{}\" is disabled.", request.action);
            return Err(DomainError::Invalid(text));
        }
        match request.origin {
            Origin::Retry => {}
            Origin::Rerun => plan.check_durations(&parameters)?,
            Origin::Api | Origin::Rule | Origin::Task { .. } | Origin::ChainNode { .. } => {
                check_parameters(&plan, &parameters, &request.parameters).map_err(|error| change_text(error, mask))?;
            }
        }
    }
    // One that has failed needs its pool too, because a policy may retry it.
    let pool = pools::choose(services, &plan, &request, &parameters, pool_vars).await;
    let pool = pool.map_err(|error| change_text(error, |text| mask(failure.clone().unwrap_or(text))))?;
    build(services, &plan, request, parameters, pool, failure)
}

/// Returns the plan of the requested action. A workflow pins the revision of its pack, unless one above it has.
async fn resolve(services: &Services, request: &mut ExecutionRequest) -> Result<Arc<Plan>> {
    let plan = match request.former_action.take() {
        Some(action) => {
            let runner = services.catalog.runner_type(&action.runner_type).await?;
            runner.map(|runner| Arc::new(Plan::new(action, runner)))
        }
        None => services.catalog.plan(&request.action).await?,
    };
    let Some(plan) = plan else { return Err(missing(services, &request.action).await) };
    let pack = &plan.action.pack;
    if !plan.is_workflow() {
        request.pinned.take_if(|pinned| !pinned.packs.contains_key(pack));
    } else if let Some(revision) = services.catalog.revision(pack).await? {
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

/// Checks the rendered parameters against the schemas, and that the given ones override nothing immutable.
pub fn check_parameters(plan: &Plan, live: &Object, given: &Object) -> Result<()> {
    validate_parameters(&plan.parameters, live, false)?;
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

fn build(
    services: &Services,
    plan: &Plan,
    request: ExecutionRequest,
    parameters: Object,
    pool: PoolName,
    failure: Option<String>,
) -> Result<PreparedExecution> {
    let now = services.now();
    let id = request.id.unwrap_or_else(|| Id::fresh(now));
    let action_snapshot = match &request.draft {
        Some(definition) => Arc::new(draft::snapshot(&plan.action_snapshot, definition)),
        None => plan.action_snapshot.clone(),
    };
    let mut execution = Execution {
        id,
        liveaction_id: Execution::liveaction_of(id),
        status: Status::Requested,
        action: request.action,
        action_is_workflow: plan.is_workflow(),
        runner_type: plan.runner.name.clone(),
        action_snapshot: action_snapshot.id,
        runner_snapshot: plan.runner_snapshot.id,
        parameters: Arc::new(parameters),
        secrets: None,
        untrusted: request.untrusted,
        result: None,
        result_size: 0,
        context: request.context,
        cause: request.cause,
        parent: request.parent,
        root_action: request.root_action,
        depth: request.depth,
        authors: request.draft_authors,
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
        task_input: request.task_input,
        heard: model::WorkflowRevisions::default(),
        external: None,
        released_at: None,
        pinned: request.pinned,
        expires_at: None,
        pool,
        is_pool_requested: request.pool.named.is_some(),
    };
    execution.check_at = Some(now.saturating_add(services.settings.redrive_after));
    if let Some(text) = &failure {
        set_error(&mut execution, text);
        // The transition from requested to failed is always allowed.
        let _ = execution.transition_to(Status::Failed, now);
    }
    let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
    secrets::protect(services, &mut execution, schemas, &request.secrets)?;
    secrets::add_placeholders(services, &mut execution, &request.placeholders)?;
    let mut snapshots = vec![action_snapshot, plan.runner_snapshot.clone()];
    snapshots.extend(request.snapshots);
    let failure = failure.map(|text| Masker::new(&request.secrets).mask_text(&text));
    Ok(PreparedExecution { execution, snapshots, failure })
}

/// Stores executions together with the writes of `batch` in one commit, then publishes them and enqueues them for the
/// scheduler. Executions whose ids exist already remain unchanged.
pub async fn submit(
    services: &Services,
    prepared: Vec<PreparedExecution>,
    mut batch: Batch,
) -> Result<Vec<StoredExecution>> {
    let snapshots = prepared.iter().flat_map(|one| &one.snapshots).map(|snapshot| (snapshot.id, snapshot));
    let fresh: BTreeMap<Id, &Arc<ResourceSnapshot>> =
        snapshots.filter(|(id, _)| !services.catalog.has_snapshot(*id)).collect();
    for snapshot in fresh.values() {
        batch.insert_or_ignore::<ResourceSnapshot>(snapshot);
    }
    let first = batch.writes.len();
    for one in &prepared {
        batch.insert_or_ignore(&one.execution);
    }
    let applied = services.store.commit(batch).await?;
    fresh.values().for_each(|snapshot| services.catalog.snapshot_stored(snapshot));
    let mut stored = Vec::with_capacity(prepared.len());
    for (one, applied) in prepared.into_iter().zip(&applied[first..]) {
        if *applied == WriteOutcome::AlreadyExists {
            // An earlier attempt of the same step created and published it.
            stored.extend(services.store.read::<Execution>(one.execution.id).await?.map(Arc::new));
            continue;
        }
        let execution = Arc::new(Versioned { rev: 1, doc: one.execution });
        if let Some(observer) = &services.observer {
            observer.on_requested(&execution);
        }
        services.bus.publish(Arc::new(Event::Execution(Change::Create, execution.clone())));
        let queue = if execution.status.is_completed() { Queue::PostRun } else { Queue::Schedule };
        services.enqueue_execution(queue, execution.clone()).await;
        stored.push(execution);
    }
    Ok(stored)
}

/// Calls [`prepare`] and [`submit`] for one request. If the parameters can't be rendered, the execution is stored as
/// failed and the message is returned as [`DomainError::Invalid`].
pub async fn request(services: &Services, request: ExecutionRequest) -> Result<StoredExecution> {
    let prepared = prepare(services, request).await?;
    let failure = prepared.failure.clone();
    let mut stored = submit(services, vec![prepared], Batch::new()).await?;
    match (failure, stored.pop()) {
        (Some(text), _) => Err(DomainError::Invalid(text)),
        (None, Some(execution)) => Ok(execution),
        (None, None) => Err(DomainError::Superseded("the execution was not stored".to_owned())),
    }
}

#[derive(Debug, Clone, Default)]
pub struct Rerun {
    /// Override those of the original.
    pub parameters: Object,
    /// For a workflow: tasks from which it continues, in the same workflow.
    pub tasks: Vec<String>,
    /// Those of `tasks` for which all items run again, not only the failed ones.
    pub reset: Vec<String>,
    /// Values that replace those of the tasks' inputs, by task.
    pub input: Object,
    /// In milliseconds.
    pub delay: Option<u64>,
    /// Replaces the original's pool.
    pub pool: Option<String>,
    /// Like [`ExecutionRequest::id`].
    pub id: Option<Id>,
}

/// Requests a new execution with the parameters of `original`, overridden by those in `options`. They are not
/// validated: errors show when the execution runs. `context` must contain `user`.
pub async fn rerun(
    services: &Services,
    original: &Execution,
    options: Rerun,
    mut context: ExecutionContext,
) -> Result<StoredExecution> {
    let Rerun { parameters, tasks, reset, input, delay, pool, id } = options;
    let mut merged = secrets::parameters(services, original)?.into_owned();
    check_rerun(services, context.user.as_deref(), &merged, &parameters).await?;
    let mut untrusted = untrusted::text_of(services, original).parameters;
    // Clients send unchanged parameters back, and those remain what they were.
    untrusted.retain(|name| parameters.get(name).is_none_or(|value| merged.get(name) == Some(value)));
    let inherited = merged.keys().filter(|name| !parameters.contains_key(*name)).cloned().collect();
    merged.extend(parameters);
    context.join_trace(original.trace_id());
    let [tasks, reset] = [tasks, reset].map(|names| Field::from((!names.is_empty()).then_some(names)));
    context.server.rerun.set(RerunLink { original: Field::new(original.id), tasks, reset, ..RerunLink::default() });
    let ExecutionSecrets { texts, placeholders, .. } = ExecutionSecrets::open(services, original)?;
    let again = ExecutionRequest {
        origin: Origin::Rerun,
        action: original.action.clone(),
        parameters: merged,
        inherited,
        context,
        delay,
        pool: if pool.is_some() { PoolRequest::new(pool) } else { PoolRequest::repeat(original) },
        task_input: input,
        untrusted: UntrustedText { parameters: untrusted, ..UntrustedText::default() },
        id,
        draft: draft::definition(services, original).await?,
        draft_authors: draft::authors(original),
        secrets: texts,
        placeholders,
        ..ExecutionRequest::default()
    };
    request(services, again).await
}
