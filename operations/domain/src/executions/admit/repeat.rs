//! Work that repeats an execution: a user's re-run, or a policy's retry.

use std::collections::BTreeSet;

use model::access::rbac::GrantOrigin;
use model::execution::context::{Field, PolicyStates, RerunLink, RetryState};
use model::execution::{AfterRollback, Continuation, TaskPath, UntrustedText};
use model::{Execution, ExecutionContext, Id, Object, Principal, Resource as _, Status};

use super::history::History;
use super::pool::PoolRequest;
use super::{AdmittedExecution, ExecutionRequest, Origin, Work, acting_team, edits, failed_hosts, marking, untrusted};
use crate::access::acting;
use crate::access::rights::{self, Requester};
use crate::executions::admit::rerun_planner::RerunScope;
use crate::executions::control::steering;
use crate::executions::record::secrets::{self, ExecutionSecrets};
use crate::executions::record::{draft, mask};
use crate::executions::show::host_results::HostResults;
use crate::routes::audience::rule_of;
use crate::secrets::external_secrets::check_rerun;
use crate::services::catalog::Plan;
use crate::{Denial, DomainError, Feature, Result, Services};

/// A user's request to run an execution again, or to continue its workflow from some tasks.
#[derive(Debug, Clone)]
pub struct Rerun<'a> {
    pub original: &'a Execution,
    pub requester: Requester,
    /// Must contain `user`.
    pub context: ExecutionContext,
    pub options: RerunOptions,
}

/// The differences between a re-run and its original.
#[derive(Debug, Clone, Default)]
pub struct RerunOptions {
    /// Override those of the original.
    pub parameters: Object,
    /// For a workflow: tasks from which it continues, in the same workflow.
    pub tasks: Vec<String>,
    /// Those of `tasks` for which all items run again, not only the failed ones.
    pub reset: Vec<String>,
    /// Leaves out the hosts and items that have succeeded.
    pub is_failed_only: bool,
    pub after_rollback: Option<AfterRollback>,
    /// Values that replace those of the tasks' inputs, by task.
    pub input: Object,
    /// In milliseconds.
    pub delay: Option<u64>,
    /// Replaces the original's pool.
    pub pool: Option<String>,
    /// Derived id; random if absent.
    pub id: Option<Id>,
}

/// A policy's request to run a failed execution again, unchanged.
#[derive(Debug, Clone)]
pub struct Retry<'a> {
    pub original: &'a Execution,
    /// Derived id of the new execution.
    pub id: Id,
    pub state: RetryState,
    /// In milliseconds.
    pub delay: u64,
}

/// Returns what every repetition of an execution takes over from it.
pub(super) async fn inherit(services: &Services, original: &Execution) -> Result<ExecutionRequest> {
    let ExecutionSecrets { texts, placeholders, .. } = ExecutionSecrets::open(services, original)?;
    Ok(ExecutionRequest {
        origin: Origin::Retry,
        action: original.action.clone(),
        parameters: secrets::parameters(services, original)?.into_owned(),
        caller_behavior: Some(original.behavior),
        job_key: original.job_key.clone(),
        pool: PoolRequest::repeat(original),
        selection: original.selection.clone(),
        untrusted: untrusted::text_of(services, original),
        marks: marking::of_repetition(services, original).await?,
        former_sources: original
            .restricted
            .iter()
            .flat_map(|input| &input.sources)
            .copied()
            .filter(|id| *id != original.id)
            .collect(),
        draft: draft::definition(services, original).await?,
        draft_authors: draft::authors(original),
        secrets: texts,
        placeholders,
        ..ExecutionRequest::default()
    })
}

impl Rerun<'_> {
    pub(super) async fn into_request(self: Box<Self>, services: &Services) -> Result<ExecutionRequest> {
        let Self { original, requester, mut context, options } = *self;
        let RerunOptions { parameters, mut tasks, reset, is_failed_only, after_rollback, input, delay, pool, id } =
            options;
        if is_failed_only || tasks.iter().any(|path| edits::has_item(path)) {
            services.require(Feature::PARTIAL_RERUNS)?;
        }
        if is_failed_only {
            tasks = Box::pin(failed_part(services, original, tasks)).await?;
        }
        // A route checks permissions on actions, but not the limits of teams.
        let caller = if matches!(requester, Requester::Route) { context.user.as_deref() } else { requester.user() };
        let is_from_node_host = requester.is_from_node_host(services, context.user.as_deref()).await?;
        let requester = requester.user();
        if let Some(user) = requester {
            rights::require_execute(services, Principal::parse(user), &original.action).await?;
        }
        let mut request = inherit(services, original).await?;
        request.is_from_node_host = is_from_node_host;
        check_rerun(services, context.user.as_deref(), &request.parameters, &parameters).await?;
        let changed = edits::changed_names(&request.parameters, &parameters);
        let mut is_borrowed = false;
        if let Some(user) = caller {
            acting_team::require_rerun(services, user, original, &changed).await?;
            if !tasks.is_empty() {
                steering::require_steer(services, user, original).await?;
            }
            is_borrowed = borrows_by_share(services, user, original).await?;
            if is_borrowed {
                Box::pin(require_own_secrets(services, original, &parameters, &tasks)).await?;
            }
        }
        context.server.acting_team = acting::current(services, original).await?.context.server.acting_team.clone();
        request.unchanged = request.parameters.keys().filter(|name| !changed.contains(*name)).cloned().collect();
        // Schemas limit what a user may pass to an action, so they apply to whoever roles limit.
        let is_validated = !changed.is_empty() && requester.is_some() && services.rbac.is_on();
        let untrusted = &request.untrusted.parameters - &changed;
        request.untrusted = UntrustedText { parameters: untrusted, ..UntrustedText::default() };
        request.is_own_rerun =
            original.marks.is_some() && context.user.as_deref().is_some_and(|user| is_own(user, original));
        marking::restart(&mut request);
        request.inherited = request.parameters.keys().filter(|name| !parameters.contains_key(*name)).cloned().collect();
        request.parameters.extend(parameters);
        if is_borrowed {
            let plan = Box::pin(Plan::of_execution(services, original)).await?;
            acting_team::claim_reserved(&plan, &mut request);
        }
        request.task_input = input;
        let has_same_pool = pool.as_deref().is_none_or(|pool| pool == original.pool.as_str());
        if pool.is_some() {
            request.pool = PoolRequest::new(pool);
        }
        let after_rollback = after_rollback.filter(|_| !tasks.is_empty());
        let mut scope = RerunScope { tasks, reset, is_failed_only };
        let mut restarts = Vec::new();
        if !scope.tasks.is_empty() {
            let named = scope.tasks.clone();
            let mut is_restart = false;
            if after_rollback == Some(AfterRollback::Restart) {
                let points = Box::pin(restart(services, original, &mut scope, &request.task_input)).await?;
                is_restart = points.is_some();
                restarts = points.unwrap_or_default();
            }
            let input = &mut request.task_input;
            let editor = Box::pin(edits::complete(services, original, &scope.tasks, requester, input)).await?;
            let history = History::read(services, original.id).await?;
            let undone = failed_hosts::to_redo(services, original, &history, is_restart).await?;
            if is_restart && context.window_override().is_none() {
                failed_hosts::require_in_service(services, &undone).await?;
            }
            let required = &history.failed_hosts(&named) | &undone;
            continue_workflow(services, &history, editor, required, &mut request).await?;
        }
        context.join_trace(original.trace_id());
        let listed = |names: Vec<String>| Field::from((!names.is_empty()).then_some(names));
        let is_unchanged = changed.is_empty() && request.task_input.is_empty() && has_same_pool;
        let counts_for_rule = is_unchanged && original.parent.is_none() && original.status != Status::Succeeded;
        let rule = Field::from(rule_of(original).filter(|_| counts_for_rule).map(str::to_owned));
        context.server.rerun.set(RerunLink {
            original: Field::new(original.id),
            tasks: listed(scope.tasks),
            reset: listed(scope.reset),
            failed_only: scope.is_failed_only.then_some(true).into(),
            after_rollback: after_rollback.map(|choice| choice.as_str().to_owned()).into(),
            restarts: listed(restarts),
            rule,
            ..RerunLink::default()
        });
        Ok(ExecutionRequest { origin: Origin::Rerun { is_validated }, context, delay, id, ..request })
    }
}

/// Returns the tasks from which a re-run of only the failures continues. Fails if the execution has no such part.
async fn failed_part(services: &Services, original: &Execution, named: Vec<String>) -> Result<Vec<String>> {
    let reason = match services.workflows() {
        _ if !original.status.is_completed() => "The execution hasn't completed.",
        Some(workflows) if original.is_orquesta() => {
            match if named.is_empty() { workflows.failed_tasks(original).await? } else { named } {
                tasks if tasks.is_empty() => "The workflow has no failed task.",
                tasks => return Ok(tasks),
            }
        }
        _ if original.action_is_workflow => "Mistral workflows and action chains can't be re-run on failed hosts only.",
        _ if original.status == Status::Succeeded && HostResults::read(services, original).await?.failed.is_empty() => {
            "Nothing has failed in this execution."
        }
        _ => return Ok(Vec::new()),
    };
    Err(DomainError::Invalid(reason.to_owned()))
}

/// Makes a re-run begin where its workflow's rollback requires. Returns `None` if nothing was rolled back. If only
/// child workflows have rolled back, returns the steps from which they start again. Otherwise changes `scope`, and
/// returns an empty list.
async fn restart(
    services: &Services,
    original: &Execution,
    scope: &mut RerunScope,
    input: &Object,
) -> Result<Option<Vec<String>>> {
    let Some(workflows) = services.rerun_planner() else { return Ok(None) };
    let points = workflows.restart_points(original, scope).await?;
    let Some(first) = points.first() else { return Ok(None) };
    services.require(Feature::RESTARTS)?;
    // A later step computes its items anew, so the number of an edited item could mean another one.
    let steps = Vec::from_iter(points.iter().map(|point| TaskPath::without_items(point)));
    let is_reached = |path: &&String| {
        let path = TaskPath::without_items(path);
        steps.iter().any(|step| *step == path || path.rsplit_once('.').is_some_and(|(outer, _)| outer == step))
    };
    if let Some(path) = input.keys().find(|path| !is_reached(path)) {
        return Err(DomainError::Invalid(format!(
            "After the rollback, the re-run starts at step \"{first}\", so it can't edit the input of \"{path}\"."
        )));
    }
    if TaskPath::parse(first).rest.is_some() {
        return Ok(Some(points));
    }
    *scope = RerunScope { tasks: points.clone(), reset: points, is_failed_only: false };
    Ok(Some(Vec::new()))
}

fn is_own(user: &str, original: &Execution) -> bool {
    original.user() == Some(user) && original.parent.is_none() && original.cause.is_none()
}

/// Returns `true` if a user who has only a share repeats what another user, a rule or a workflow has requested.
async fn borrows_by_share(services: &Services, user: &str, original: &Execution) -> Result<bool> {
    let Some(rights) = services.rbac.rights().filter(|_| !is_own(user, original)) else { return Ok(false) };
    Ok(rights.origin(Principal::parse(user), &original.action).await? == Some(GrantOrigin::Share))
}

/// Fails if a re-run would reuse the secrets that the original's requester has supplied.
async fn require_own_secrets(
    services: &Services,
    original: &Execution,
    given: &Object,
    tasks: &[String],
) -> Result<()> {
    if !tasks.is_empty() && original.secrets.is_some() {
        return Err(Denial::SharedContinuation.into());
    }
    let plan = Plan::of_execution(services, original).await?;
    // Earlier releases stored secret parameters without masks.
    let schemas = [Some(&plan.action.parameters), Some(&plan.runner.runner_parameters)];
    let hidden = mask::hide_stored(original, schemas).unwrap_or_default();
    let mut names = Vec::new();
    for (name, value) in &*secrets::parameters(services, original)? {
        let stored = original.parameters.member(name);
        let shown = hidden.get(name).or(stored.as_deref());
        // The action supplies an immutable parameter to every run.
        let is_fixed = plan.parameters.get(name).is_some_and(|schema| schema["immutable"] == true);
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let has_secret_file = items.iter().any(|item| model::FileRef::id_in(item).is_some() && item["secret"] == true);
        if !value.is_null() && (shown != Some(value) || has_secret_file) && !is_fixed && !given.contains_key(name) {
            names.push(format!("\"{name}\""));
        }
    }
    if names.is_empty() { Ok(()) } else { Err(Denial::SharedSecrets { names: names.join(", ") }.into()) }
}

/// Refuses a re-run that could only fail, so that it leaves no execution and raises no alert.
pub(super) async fn require_valid(services: &Services, rerun: &AdmittedExecution) -> Result<()> {
    if let Some(failure) = &rerun.failure {
        return Err(DomainError::Invalid(failure.clone()));
    }
    let Some(workflows) = services.workflows().filter(|_| rerun.execution.continued().is_some()) else { return Ok(()) };
    // A repeated request gets the execution of the first.
    if services.store.get(Execution::COLLECTION, rerun.execution.id).await?.is_some() {
        return Ok(());
    }
    workflows.check_rerun(&rerun.execution).await
}

/// Adds what a re-run from tasks takes over from all earlier runs of its workflow, and checks its edits.
async fn continue_workflow(
    services: &Services,
    history: &History,
    editor: Option<&str>,
    failed_hosts: BTreeSet<String>,
    request: &mut ExecutionRequest,
) -> Result<()> {
    let mut continuation = Continuation { failed_hosts, ..Continuation::default() };
    for run in &history.runs {
        continuation.requesters.extend(run.requesters.iter().cloned());
        request.secrets.extend(&run.secrets);
    }
    continuation.edits = edits::check(services, history, editor, request).await?;
    continuation.editor = editor.filter(|_| !request.task_input.is_empty()).map(str::to_owned);
    // Tasks inherit the pool, so another one moves them to other machines.
    if let Some(pool) = request.pool.named.as_ref().filter(|pool| history.runs.iter().any(|run| run.pool != **pool)) {
        continuation.edits.push(format!("The pool is now \"{pool}\"."));
    }
    request.continuation = Some(Box::new(continuation));
    Ok(())
}

impl Retry<'_> {
    pub(super) async fn into_request(self: Box<Self>, services: &Services) -> Result<ExecutionRequest> {
        let Self { original, id, state, delay } = *self;
        let inherited = inherit(services, original).await?;
        let mut context = original.context.clone();
        // It names the workflow only once it has begun or continued one.
        context.server.workflow_execution.take();
        // The choice was about an earlier rollback.
        if let Some(mut link) = context.server.rerun.get().cloned() {
            link.after_rollback.take();
            context.server.rerun.set(link);
        }
        context.server.policies.set(PolicyStates { retry: Field::new(state), ..PolicyStates::default() });
        Ok(ExecutionRequest {
            id: Some(id),
            context,
            delay: Some(delay),
            notify: original.notify.clone(),
            notify_authors: original.notify_authors.clone(),
            callback: original.callback.clone(),
            cause: original.cause.clone(),
            started_by: original.started_by.clone(),
            task_input: original.task_input.clone(),
            continuation: original.continuation.as_ref().map(|continuation| continuation.inherit()),
            ..inherited
        })
    }
}

impl<'a> From<Rerun<'a>> for Work<'a> {
    fn from(rerun: Rerun<'a>) -> Self {
        Self::Rerun(Box::new(rerun))
    }
}

impl<'a> From<Retry<'a>> for Work<'a> {
    fn from(retry: Retry<'a>) -> Self {
        Self::Retry(Box::new(retry))
    }
}
