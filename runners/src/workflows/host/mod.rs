//! The workflow engine's access to executions and the datastore.

mod forwarding;

use std::sync::Arc;

use async_trait::async_trait;
use domain::access::{acting, rights};
use domain::cluster::crash_guard::{Work, guard};
use domain::datastore::DatastoreCaller;
use domain::executions::admit::hosts::protection::left_out;
use domain::executions::admit::used_settings;
use domain::executions::record::secret_results::{self, Reader};
use domain::executions::run::workflow_config::{config_for_tasks, has_secrets};
use domain::executions::show::view;
use domain::executions::wait::window;
use domain::executions::{self, Outcome};
use domain::secrets::masking::SecretTexts;
use domain::services::catalog::Plan;
use domain::storage::conflict_retries::ConflictRetries;
use domain::{DomainError, Services, rendering};
use expr::{DecryptError, KeyLookup, KeyRequest};
use futures::future::BoxFuture;
use model::execution::CancelMode;
use model::{
    Execution, ExecutionContext, GuardOutcome, Id, Json, Object, OwnedPrincipal, Principal, Resource as _, Status,
    Timestamp, Versioned, WorkflowRevisions,
};
use serde_json::{Value, json};
use store::{Batch, Condition, Query, StoreError, StoreExt};
use tokio::sync::{Semaphore, SemaphorePermit};
use workflow::engine::{
    ChildExecutionRequest, ControlOperation, ControlRequest, DatastoreValues, HostError, LaunchOutcome, NestedWorkflow,
    PackConfig, StatusReport, WorkflowHost, message,
};
use workflow::orquesta::{CleanupSection, ErrorEntry};
use workflow_state::WorkflowState;

use super::control::skips_cleanup;
use super::interim_result::InterimResult;
use super::launch::admit_task;
use super::nesting::trimmed;
use super::parents::{MEMORY_TIMEOUT, Parent, Parents};
use super::{notices, reconcile};

#[derive(Debug)]
pub struct NodeHost {
    services: Arc<Services>,
    state: Arc<dyn WorkflowState>,
    parents: Parents,
    /// Admission parses the input of a task, so the largest ones take turns.
    large_input: Semaphore,
}

fn failed(error: impl std::fmt::Display) -> HostError {
    HostError(error.to_string())
}

impl NodeHost {
    pub fn new(services: Arc<Services>, state: Arc<dyn WorkflowState>) -> Self {
        Self { services, state, parents: Parents::new(), large_input: Semaphore::new(1) }
    }

    async fn execution(&self, id: Id) -> Result<Option<Versioned<Execution>>, HostError> {
        match executions::record::large::cached(&self.services, id).await.map_err(failed)? {
            Some(cached) => Ok(Some(Arc::unwrap_or_clone(cached))),
            None => self.services.store.read::<Execution>(id).await.map_err(failed),
        }
    }

    /// With RBAC, returns the team or user for whom a workflow reads keys, and its authors whom roles limit.
    async fn limits(&self, execution: Option<Id>) -> Result<(Option<OwnedPrincipal>, Vec<OwnedPrincipal>), HostError> {
        let has_rbac = self.services.rbac.current_rights().await.map_err(failed)?.is_some();
        let Some(id) = execution.filter(|_| has_rbac) else { return Ok((None, Vec::new())) };
        let Some(execution) = self.execution(id).await? else {
            // Nobody has this name, and so no key is readable.
            return Ok((Some(OwnedPrincipal::User(String::new())), Vec::new()));
        };
        let execution = acting::current(&self.services, &execution).await.map_err(failed)?;
        let authors = rights::limited(&self.services, &execution.authors).await.map_err(failed)?;
        Ok((Some(execution.context.key_reader().unwrap_or(self.services.system_user()).into()), authors))
    }

    async fn config(&self, execution: &Execution, is_cleanup: bool) -> Result<PackConfig, DomainError> {
        self.services.require(domain::Feature::WORKFLOW_CONFIG)?;
        let execution = &*acting::current(&self.services, execution).await?;
        let authors = rights::limited(&self.services, &execution.authors).await?;
        let (values, snapshot) = config_for_tasks(&self.services, execution, &authors, is_cleanup).await?;
        Ok(PackConfig { has_secrets: has_secrets(&self.services, execution, &values).await?, values, snapshot })
    }

    async fn turn_for(&self, input: &Json) -> Result<Option<SemaphorePermit<'_>>, HostError> {
        if !input.is_large() || input.parsed_footprint() <= budget::limits().document_memory() {
            return Ok(None);
        }
        let turn = tokio::time::timeout(MEMORY_TIMEOUT, self.large_input.acquire()).await;
        turn.map_err(|_| failed(budget::LimitExceeded::Node))?.map(Some).map_err(failed)
    }

    /// Requests the execution of a task, unless it exists. It may exist although the request is refused.
    async fn request(&self, workflow: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome, HostError> {
        let _turn = self.turn_for(&order.input).await?;
        let parent = self.parents.read_for_step(&self.services, order.parent, order.at).await;
        let Some(Parent { execution: parent, memory: _memory }) = parent.map_err(failed)? else {
            return Ok(LaunchOutcome::Refused("The workflow's execution no longer exists.".to_owned()));
        };
        if rejects(&parent, order) && self.execution(order.id).await?.is_none() {
            // A workflow that didn't know of its cancellation would take the refusal for a failure.
            self.store_control_request(&parent).await.map_err(failed)?;
            return Ok(LaunchOutcome::Refused(format!("The execution of the workflow is {}.", parent.status)));
        }
        let admitted = match admit_task(&self.services, &parent, workflow, order).await.map_err(failed)? {
            Ok(admitted) => admitted,
            Err(refusal) => return Ok(refusal),
        };
        let launched = match executions::submit(&self.services, vec![admitted], Batch::new()).await {
            Ok(launched) => launched,
            Err(DomainError::Store(error @ StoreError::TooLarge { .. })) => {
                return Ok(LaunchOutcome::Refused(format!("The execution can't be stored: {error}.")));
            }
            Err(error) => return Err(failed(error)),
        };
        // If the workflow was stopped meanwhile, its children may have been read before this one was stored. A plain
        // action may still run, but not wait for a policy first.
        let has_policies = self.services.catalog.may_have_policies(&order.action).await.map_err(failed)?;
        let can_last = |launched: &Execution| {
            launched.action_is_workflow || launched.delay.is_some() || launched.wait.is_some() || has_policies
        };
        for lasting in launched.iter().filter(|launched| can_last(launched)) {
            let parent = self.execution(order.parent).await?;
            if parent.as_ref().is_none_or(|parent| rejects(parent, order)) {
                self.stop(parent.as_deref(), lasting, CancelMode::Graceful).await.map_err(failed)?;
            } else if let Some(parent) = parent.filter(|_| lasting.context.window_override().is_none()) {
                Box::pin(self.pass_on_override(&parent, lasting)).await.map_err(failed)?;
            }
        }
        Ok(LaunchOutcome::Requested)
    }

    /// Gives a task the override of windows that its workflow got during the launch, if any.
    async fn pass_on_override(&self, parent: &Execution, task: &Execution) -> Result<(), DomainError> {
        let Some(decision) = window::inherited_override(&self.services, parent, task.registered_action()).await? else {
            return Ok(());
        };
        match window::add_override(&self.services, task.id, decision).await {
            Ok(_) | Err(DomainError::Invalid(_) | DomainError::NotFound(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Moves a workflow's execution to a status that isn't final, by way of `running` if necessary, and gives it the result
    /// so far. Does nothing if the request is outdated, which `accept` checks by its revision.
    async fn show(
        &self,
        execution: Id,
        status: Status,
        result: Option<&InterimResult>,
        accept: impl Fn(&mut WorkflowRevisions) -> bool + Send + Sync,
    ) -> Result<Arc<Versioned<Execution>>, DomainError> {
        executions::update(&self.services, execution, |execution, now| {
            let known = execution.workflow_revisions;
            if execution.status.is_completed() || !accept(&mut execution.workflow_revisions) {
                return Ok(false);
            }
            // The request to pause is still on its way to the workflow.
            let is_early = status == Status::Running && execution.pause.is_some();
            let steps = status_path(execution.status, if is_early { Status::Pausing } else { status });
            take_steps(execution, &steps, now)?;
            if let Some(result) = result.filter(|_| execution.status == status) {
                result.assign_to(execution);
            }
            Ok(!steps.is_empty() || execution.workflow_revisions != known)
        })
        .await
    }

    /// Tells the parent workflow of a status that isn't final. A repeated call counts once.
    async fn notify_parent(&self, execution: &Execution, at: Timestamp) -> Result<(), HostError> {
        let Some(above) = execution.workflow_execution else { return Ok(()) };
        let attempt = u32::try_from(execution.log.len()).unwrap_or(u32::MAX);
        let message = message::status(execution.id, attempt, execution.status.into(), None, at);
        self.state.deliver(above, &message).await.map(drop).map_err(failed)
    }

    /// Records the origin of a workflow's result for its parent. If the workflow has untrusted parameters, the parent
    /// already treats the result as untrusted.
    async fn record_origin(
        &self,
        execution: Versioned<Execution>,
        report: &StatusReport,
    ) -> Result<Versioned<Execution>, HostError> {
        let is_unexpected = report.is_untrusted && execution.untrusted.parameters.is_empty();
        if execution.parent.is_none() || (!is_unexpected && report.marks.is_empty()) {
            return Ok(execution);
        }
        let mark = |execution: &mut Execution, _| {
            let before = (execution.untrusted.in_result, execution.marks.clone());
            execution.untrusted.in_result |= is_unexpected;
            if !report.marks.is_empty() {
                execution.marks.get_or_insert_default().result = Some(report.marks.clone());
            }
            Ok(before != (execution.untrusted.in_result, execution.marks.clone()))
        };
        executions::update(&self.services, execution.id, mark).await.map(Arc::unwrap_or_clone).map_err(failed)
    }

    /// Completes a workflow's execution, again with its new revision if its runner releases it meanwhile.
    async fn end(
        &self,
        mut execution: Versioned<Execution>,
        mut status: Status,
        result: Json,
    ) -> Result<(), HostError> {
        let plan = Plan::of_execution(&self.services, &execution).await;
        let mut result = trimmed(result);
        if status == Status::Succeeded
            && let Some(message) = Box::pin(left_out::failure(&self.services, &execution)).await.map_err(failed)?
        {
            let error = ErrorEntry { cleanup: Some(CleanupSection::Finally), ..ErrorEntry::new(message) };
            result.insert("errors", json!([error]));
            status = Status::Failed;
        }
        if status != Status::Succeeded && execution.is_orquesta() {
            for error in Box::pin(used_settings::errors(&self.services, &execution)).await.map_err(failed)? {
                let known = result.get("errors").and_then(Json::into_items).unwrap_or_default();
                result.insert("errors", known.into_iter().chain([Json::from(error)]).collect::<Json>());
            }
        }
        let secrets = plan.as_ref().map(|plan| plan.secrets_in_result(&result)).unwrap_or_default();
        let (status, result) = match plan {
            Ok(plan) => plan.validate_output(&self.services, status, result),
            Err(DomainError::Store(error)) if error.is_retryable() => return Err(failed(error)),
            // Even if the action has changed or is gone, the workflow has ended.
            Err(_) => (status, result),
        };
        let mut races = ConflictRetries::default();
        while !execution.status.is_completed() {
            // The end of a short task can overtake the report that the workflow runs again.
            let is_behind = execution.status == Status::Resuming || !execution.status.can_transition_to(status);
            if is_behind && execution.status != Status::Canceling {
                let shown = self.show(execution.id, Status::Running, None, |_| true).await.map_err(failed)?;
                execution = Versioned::clone(&*shown);
            }
            let outcome = Outcome { status, result: result.clone(), context: Object::new() };
            match executions::finish_masking(&self.services, &execution, outcome, &secrets).await {
                Ok(_) => break,
                Err(error @ DomainError::Superseded(_)) => races.on_conflict(error).map_err(failed)?,
                Err(error) => return Err(failed(error)),
            }
            let Some(now) = self.execution(execution.id).await? else { break };
            execution = now;
        }
        Ok(())
    }
}

/// Returns the transitions that lead to a status; none if it is already reached, or can't be reached.
pub(super) fn status_path(from: Status, to: Status) -> Vec<Status> {
    match (from, to) {
        _ if from == to => Vec::new(),
        (Status::Paused, Status::Running) => vec![Status::Resuming, to],
        _ if from.can_transition_to(to) => vec![to],
        _ if from.can_transition_to(Status::Running) && Status::Running.can_transition_to(to) => {
            vec![Status::Running, to]
        }
        _ => Vec::new(),
    }
}

fn take_steps(execution: &mut Execution, steps: &[Status], now: Timestamp) -> Result<(), DomainError> {
    for step in steps {
        execution.transition_to(*step, now).map_err(|illegal| DomainError::Superseded(illegal.to_string()))?;
        execution.check_at = None;
    }
    Ok(())
}

/// Returns `true` if a task may not start, because its workflow is stopping.
fn rejects(parent: &Execution, order: &ChildExecutionRequest) -> bool {
    skips_cleanup(parent) || (parent.status == Status::Canceling && order.cleanup.is_none())
}

/// Returns `true` if it runs again after a pause, or after a pause that was only requested.
fn has_resumed(execution: &Execution) -> bool {
    let before = execution.log.iter().rev().nth(1).map(|entry| entry.status);
    execution.status == Status::Running && matches!(before, Some(Status::Pausing | Status::Paused | Status::Resuming))
}

/// Returns `true` for a Mistral workflow that is being canceled and belongs to a task of another one.
fn cancels_parent(execution: &Execution) -> bool {
    let is_mistral_task = execution.context.mistral_task().is_some();
    execution.status == Status::Canceling && execution.is_mistral() && is_mistral_task
}

/// Returns the execution that a workflow's initial context names.
fn execution_id(context: &Object) -> Option<Id> {
    context.get("st2")?["action_execution_id"].as_str()?.parse().ok()
}

fn shown(status: workflow::orquesta::Status) -> Option<Status> {
    Status::parse(&status.to_string())
}

#[async_trait]
impl WorkflowHost for NodeHost {
    async fn launch(&self, workflow: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome, HostError> {
        let outcome = self.request(workflow, order).await?;
        // An execution that was launched before stays launched, whatever happened to the workflow or the action since.
        if outcome != LaunchOutcome::Requested && self.execution(order.id).await?.is_some() {
            return Ok(LaunchOutcome::Requested);
        }
        Ok(outcome)
    }

    async fn has_diverged(&self, orders: &[&ChildExecutionRequest]) -> Result<bool, HostError> {
        if !self.services.settings.databases_can_diverge {
            return Ok(false);
        }
        // Unlike a query, a read by id can share a request with those of other workflows.
        if let [order] = orders {
            let existing = self.services.store.get(Execution::COLLECTION, order.id).await.map_err(failed)?;
            let existing = existing.and_then(|document| document.into_resource::<Execution>().ok());
            return Ok(existing.is_some_and(|existing| !reconcile::is_for(order, &existing.doc)));
        }
        for orders in orders.chunks(reconcile::PAGE_SIZE) {
            let query = Query::filter(Condition::IdIn(orders.iter().map(|order| order.id).collect()));
            let mut after = None;
            while let Some(page) = self.services.store.next_page(query.clone(), &mut after).await.map_err(failed)? {
                let differs = |existing: &Execution| {
                    orders.iter().any(|order| order.id == existing.id && !reconcile::is_for(order, existing))
                };
                if page.iter().any(|existing| differs(&existing.doc)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    async fn guard(
        &self,
        work: Id,
        since: Timestamp,
        future: BoxFuture<'_, ()>,
    ) -> Result<GuardOutcome<()>, HostError> {
        guard(&self.services, Work::Workflow(work), since, future).await.map_err(failed)
    }

    async fn report(&self, _: Id, report: &StatusReport) -> Result<(), HostError> {
        let Some(status) = shown(report.status) else { return Ok(()) };
        let execution = self.parents.read(&self.services, report.execution).await;
        let Some(Parent { execution, memory: _memory }) = execution.map_err(failed)? else { return Ok(()) };
        if status.is_completed() {
            self.parents.forget(execution.id);
            let execution = Arc::unwrap_or_clone(execution);
            if cancels_parent(&execution) {
                self.notify_parent(&execution, report.at).await?;
            }
            let mut execution = self.record_origin(execution, report).await?;
            if report.is_steps {
                execution = Box::pin(executions::record::hosts::keep_reached(&self.services, execution))
                    .await
                    .map_err(failed)?;
            }
            return self.end(execution, status, report.result.clone().unwrap_or_default()).await;
        }
        let before = execution.status;
        if report.first && matches!(before, Status::Pausing | Status::Canceling) {
            return self.store_control_request(&execution).await.map_err(failed);
        }
        let execution = if report.first && before == status {
            execution
        } else {
            let max_bytes = self.services.settings.inline_result_limit;
            let mask = |result| secret_results::mask_interim(&self.services, &execution, result);
            let result = report.result.clone().map(|result| InterimResult::new(mask(result), max_bytes));
            let shown = self.show(report.execution, status, result.as_ref(), |known| known.accept_own(report.revision));
            shown.await.map_err(failed)?
        };
        if status == Status::Running && execution.status == Status::Pausing {
            self.store_control_request(&execution).await.map_err(failed)?;
        }
        // The parent workflow learns of completions by other means. A repeated report is sent again, because the first
        // one may have been cut short.
        if execution.status == status
            && (status == Status::Paused || has_resumed(&execution) || cancels_parent(&execution))
        {
            self.notify_parent(&execution, report.at).await?;
        }
        Ok(())
    }

    async fn forward(&self, workflow: Id, request: &ControlRequest) -> Result<(), HostError> {
        let parent = self.canceling_parent(workflow, request).await?;
        let mode = if request.is_timeout { CancelMode::Timeout } else { CancelMode::Graceful };
        self.services.direct_starts.settle().await.map_err(failed)?;
        for id in &request.executions {
            let done = match (self.execution(*id).await?, request.operation) {
                (Some(execution), _) if execution.status.is_completed() => Ok(()),
                (Some(execution), ControlOperation::Cancel) => self.stop(parent.as_deref(), &execution, mode).await,
                (Some(execution), _) => Box::pin(self.forward_pause(workflow, execution, request)).await,
                (None, ControlOperation::Pause) => self.forward_pause_early(workflow, *id, request).await,
                // No status of the workflow's execution would stop this task later.
                (None, _) if request.is_timeout && self.is_launching(workflow, *id).await? => {
                    return Err(failed(format!("{id} has timed out before it was launched")));
                }
                (None, _) => Ok(()),
            };
            match done {
                Ok(()) | Err(DomainError::Superseded(_) | DomainError::NotFound(_)) => {}
                Err(error) => return Err(failed(error)),
            }
        }
        Ok(())
    }

    async fn deliver_results(&self, workflow: Id) -> Result<(), HostError> {
        notices::deliver_pending(&self.services, &*self.state, workflow).await.map_err(failed)
    }

    async fn cleanup_awaits_approval(&self, workflow: Id) -> Result<bool, HostError> {
        notices::cleanup_awaits_approval(&self.services, workflow).await.map_err(failed)
    }

    async fn nested_workflows(&self, workflow: Id) -> Result<Vec<NestedWorkflow>, HostError> {
        notices::nested_workflows(&self.services, workflow).await.map_err(failed)
    }

    async fn result(&self, execution: Id) -> Result<Json, HostError> {
        match self.execution(execution).await? {
            Some(execution) => match view::shared_result(&self.services, &execution).await {
                Err(DomainError::Store(StoreError::Corrupt { reason, .. })) => {
                    Ok(json!({"error": format!("The result is lost: {reason}")}).into())
                }
                stored => stored
                    .and_then(|stored| secret_results::restore(&self.services, &execution, stored, Reader::Workflow))
                    .map_err(failed),
            },
            None => Ok(Json::default()),
        }
    }

    async fn has_secret_result(&self, execution: Id) -> Result<bool, HostError> {
        let execution = self.execution(execution).await?;
        Ok(execution.is_some_and(|execution| secret_results::has_withheld_parts(&self.services, &execution)))
    }

    async fn callback_urls(&self, context: &Object, signals: &[String]) -> Result<Vec<KeyLookup>, HostError> {
        let Some(execution) = execution_id(context) else { return Ok(vec![KeyLookup::Absent; signals.len()]) };
        let found = |value: String| KeyLookup::Value { value, secret: false };
        let refused = |error: DomainError| KeyLookup::Refused(error.to_string());
        match executions::wait::waits::callbacks::urls(&self.services, execution, signals).await {
            Ok(urls) => Ok(urls.into_iter().map(|url| url.map_or_else(refused, found)).collect()),
            Err(DomainError::Store(error)) if error.is_retryable() => Err(failed(error)),
            Err(error) => Ok(vec![refused(error); signals.len()]),
        }
    }

    async fn pack_config(&self, context: &Object, is_cleanup: bool) -> Result<Result<PackConfig, String>, HostError> {
        let gone = || Ok(Err("The workflow's execution no longer exists.".to_owned()));
        let Some(id) = execution_id(context) else { return gone() };
        let Some(execution) = self.execution(id).await? else { return gone() };
        match self.config(&execution, is_cleanup).await {
            Err(DomainError::Store(error)) if error.is_retryable() => Err(failed(error)),
            config => Ok(config.map_err(|error| error.to_string())),
        }
    }

    async fn select_hosts(&self, context: &Object, list: &str, is_cleanup: bool) -> Result<KeyLookup, HostError> {
        let Some(id) = execution_id(context) else { return Ok(KeyLookup::Absent) };
        let Some(execution) = self.execution(id).await? else { return Ok(KeyLookup::Absent) };
        match Box::pin(executions::admit::hosts::select_items(&self.services, &execution, list, is_cleanup)).await {
            Ok(items) => Ok(KeyLookup::Value { value: items.join(","), secret: false }),
            Err(DomainError::Store(error)) if error.is_retryable() => Err(failed(error)),
            Err(error) => Ok(KeyLookup::Refused(error.to_string())),
        }
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        let crypto = self.services.crypto.as_ref().ok_or(DecryptError::NoKey)?;
        Ok(crypto.decrypt(ciphertext)?)
    }

    async fn fetch_keys(&self, context: &Object, keys: &[KeyRequest]) -> Result<DatastoreValues, HostError> {
        let nothing = Object::new();
        let st2 = context.get("st2").and_then(Value::as_object).unwrap_or(&nothing);
        let users = ExecutionContext::from_trusted(st2.clone());
        let execution = execution_id(context);
        let (user, authors) = self.limits(execution).await?;
        let user = user
            .as_ref()
            .map(OwnedPrincipal::as_principal)
            .or(users.datastore_user().map(Principal::parse))
            .unwrap_or(self.services.system_user());
        let (mut answers, mut secrets) = (DatastoreValues::new(), SecretTexts::default());
        for key in keys {
            let reader = DatastoreCaller { user, trusted: false };
            let answer = rendering::lookup(&self.services, reader, &authors, key).await.map_err(failed)?;
            if let KeyLookup::Value { secret: true, value } = &answer
                && let Ok(text) = self.decrypt(value)
            {
                secrets.add(&text);
            }
            answers.insert(key.clone(), answer);
        }
        // The expressions may put them into parameters of tasks and into the workflow's output.
        if let Some(execution) = execution {
            executions::record::secrets::store_texts(&self.services, execution, &secrets).await.map_err(failed)?;
        }
        Ok(answers)
    }
}
