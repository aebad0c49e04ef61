//! The runners of workflows: each reads a definition, begins the workflow in the engine, and releases the execution.

use std::sync::Arc;

use async_trait::async_trait;
use domain::cluster::crash_guard::{Work, guard};
use domain::executions::record::secret_results;
use domain::{DomainError, executions};
use model::execution::context::ServerContext;
use model::{ExecutionContext, GuardOutcome, Id, Object, Status, Timestamp};
use pycompat::yaml::Outline;
use serde_json::{Value, json};
use store::StoreExt;
use workflow::engine::{self, EngineError};
use workflow::mistral::{self, Workbook};
use workflow::orquesta::{Document, Program};
use workflow::steps::{Fault, StepsOrigin};
use workflow_state::StateError;

use super::Workflows;
use super::authors::store_authors;
use super::inspect::{MistralFile, examine_for, examine_mistral_for};
use super::origins::{self, ORQUESTA_CONTEXT};
use super::reconcile::lost_state;
use super::rerun::Rerun;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::text;
use crate::worker::until_store_answers;

/// The runners, by the language of their workflows.
pub enum WorkflowRunner {
    ActionChain(Arc<Workflows>),
    Mistral(Arc<Workflows>),
    Orquesta(Arc<Workflows>),
}

#[async_trait]
impl Runner for WorkflowRunner {
    /// Begins the workflow. If the workflow state doesn't answer, it is unknown whether the workflow has begun. Then
    /// recovery checks that once the state is back, and starts the workflow if necessary. The runner's slot is free until
    /// then.
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let is_repeated = run.execution.attempt.saturating_sub(run.execution.given_back) > 1;
        let since = if is_repeated { Timestamp::default() } else { run.services.now() };
        let work = Work::WorkflowStart(run.execution.id);
        let delay = match guard(run.services, work, since, Box::pin(self.begin(run))).await {
            Ok(GuardOutcome::Done(Err(HandoffError::Refused(result)))) => {
                let result = if matches!(self, Self::Mistral(_)) { with_mistral_reason(result) } else { result };
                return Ok(AttemptOutcome::new(Status::Failed, result));
            }
            Ok(GuardOutcome::Done(Err(
                HandoffError::State(error) | HandoffError::Engine(EngineError::State(error)),
            ))) if error.is_retryable() => Some(error.to_string()),
            Ok(GuardOutcome::Done(Err(HandoffError::Domain(DomainError::Store(error))))) if error.is_retryable() => {
                Some(error.to_string())
            }
            Ok(GuardOutcome::Done(begun)) => begun.map(|()| None)?,
            Ok(GuardOutcome::GivenUp(reason)) => {
                return Err(AttemptError(format!("The workflow can't start: {reason}.")));
            }
            Ok(GuardOutcome::Postponed) => Some("it may have crashed another node".to_owned()),
            Err(error) => Some(error.to_string()),
        };
        if let Some(error) = delay {
            tracing::warn!(error, "the workflow can't start now; retrying later");
            // Gives the execution back, so that recovery decides about it.
            let give_back = || executions::invalidate_claim(run.services, run.execution);
            until_store_answers(&run.stop, give_back).await.transpose()?;
        }
        Ok(AttemptOutcome::new(Status::Running, Value::Null))
    }
}

impl WorkflowRunner {
    async fn begin(&self, run: &mut Attempt<'_>) -> Result<(), HandoffError> {
        let (Self::ActionChain(workflows) | Self::Mistral(workflows) | Self::Orquesta(workflows)) = self;
        if run.execution.attempt > 1 && workflows.has_lost_state(run.execution.id).await? {
            Box::pin(workflows.cancel_tasks(run.execution.id)).await?;
            return Err(HandoffError::refused(&lost_state()));
        }
        match (self, Rerun::from_execution(run.execution)) {
            (Self::ActionChain(_), _) => workflows.begin_chain(run).await,
            (_, Some(rerun)) => workflows.rerun(run, rerun).await,
            (Self::Mistral(_), None) => workflows.begin_mistral(run).await,
            (Self::Orquesta(_), None) => workflows.begin_orquesta(run).await,
        }
    }
}

impl Workflows {
    /// Reads and inspects a workflow of `orquesta`, and begins it.
    async fn begin_orquesta(&self, run: &mut Attempt<'_>) -> Result<(), HandoffError> {
        let mut document = match run.action.nested_steps() {
            Some(nested) => {
                let definition = serde_json::from_str(nested).map_err(AttemptError::from)?;
                Document::from_value(definition).map_err(AttemptError::from)?
            }
            None => inspected_document(run).await?.with_behavior(run.execution.behavior),
        };
        if !run.action.entry_point.is_empty() {
            document = document.with_file(&format!("actions/{}", run.action.entry_point));
        }
        if run.services.supports(domain::Feature::SPARSE_RESULTS) {
            document = document.with_sparse_lists();
        }
        let tasks = document.root().get("tasks").and_then(Value::as_object);
        let has_pool = tasks.is_some_and(|tasks| tasks.values().any(|task| task.get("pool").is_some()));
        domain::executions::pools::require_support(run.services, has_pool)?;
        let program = Program::from_document(&document);
        if program.definition.has_extensions() {
            run.services.require(domain::Feature::WORKFLOW_EXTENSIONS)?;
        }
        if program.definition.lists_with_cleanup().next().is_some() {
            run.services.require(domain::Feature::LIST_CLEANUP)?;
        }
        drop(program);
        let unknown = unknown_tasks(&document, run.parameters.runner.get("notify"));
        if !unknown.is_empty() {
            return Err(HandoffError::refused(&format!(
                "The following tasks in the notify parameter do not exist in the workflow definition: {}.",
                unknown.join(", ")
            )));
        }
        if document.root().get(StepsOrigin::FIELD).is_some_and(|origin| origin["has_secret_scripts"] == true) {
            Box::pin(secret_results::prepare_workflow(run.services, run.execution)).await?;
            run.secrets.lock().set_encrypts_results();
        }
        let execution = run.execution;
        let id = execution.workflow_id();
        let untrusted = origins::at_start(run, ORQUESTA_CONTEXT);
        let begin = engine::Begin {
            id,
            execution: execution.id,
            document,
            context: context_of(run, id),
            inputs: std::mem::take(&mut run.parameters.action),
            has_secrets: run.has_secrets(),
            untrusted,
        };
        Ok(self.engine.begin(begin).await?)
    }

    /// Reads and inspects a workflow or workbook of `mistral-v2`, and begins it.
    async fn begin_mistral(&self, run: &mut Attempt<'_>) -> Result<(), HandoffError> {
        let yaml = definition_text(run).await?;
        let examined = examine_mistral_for(
            run.services,
            Some(repinned(run).await?.as_deref().unwrap_or(&run.execution.doc)),
            yaml,
        )
        .await?;
        let MistralFile { document, errors, warnings } =
            examined.map_err(|error| HandoffError::refused(&error.to_string()))?;
        if !errors.is_empty() {
            return Err(HandoffError::faults(&json!(errors)));
        }
        for warning in &warnings {
            let warning = describe(warning.spec_path.as_deref(), &warning.message);
            tracing::warn!(action = %run.execution.action, warning, "the workflow is invalid");
        }
        let untrusted = origins::at_start(run, ORQUESTA_CONTEXT);
        let parameters = &run.parameters.runner;
        let workflow = Workbook::read(&document).main(&run.execution.action, text(parameters, "workflow"));
        let workflow = workflow.map_err(|error| HandoffError::refused(&error.to_string()))?;
        let mut inputs: Object = parameters.get("context").and_then(Value::as_object).cloned().unwrap_or_default();
        inputs.append(&mut run.parameters.action);
        let id = run.execution.workflow_id();
        let begin = mistral::Begin {
            id,
            execution: run.execution.id,
            document,
            workflow,
            target: text(parameters, "task_name").map(str::to_owned),
            inputs,
            has_secrets: run.has_secrets(),
            is_untrusted: !untrusted.variables.is_empty(),
            marks: untrusted.marks,
            context: context_of(run, id),
        };
        Ok(self.engine.begin_mistral(begin).await?)
    }
}

/// Reads a definition of Orquesta or a list of steps. Fails if it has faults.
async fn inspected_document(run: &Attempt<'_>) -> Result<Document, HandoffError> {
    let yaml = definition_text(run).await?;
    let repinned = repinned(run).await?;
    let examined =
        examine_for(run.services, Some(repinned.as_deref().unwrap_or(&run.execution.doc)), yaml.clone()).await?;
    let (document, faults) = examined.map_err(|error| HandoffError::refused(&error.to_string()))?;
    if !document.root().contains_key(StepsOrigin::FIELD) {
        return if faults.is_empty() { Ok(document) } else { Err(HandoffError::faults(&json!(faults))) };
    }
    run.services.require(domain::Feature::STEPS)?;
    if faults.is_empty() {
        return Ok(document);
    }
    let outline = Outline::new(&yaml);
    let located = faults.into_iter().map(|fault| {
        let fault = Fault { path: fault.spec_path.unwrap_or_default(), word: None, message: fault.message };
        json!({"message": fault.describe(&run.action.metadata_file, &outline)})
    });
    Err(HandoffError::faults(&located.collect()))
}

/// Adds the errors of a result as text, where clients of Mistral workflows look for the reason of a failure.
fn with_mistral_reason(mut result: Value) -> Value {
    let line = |error: &Value| describe(error["spec_path"].as_str(), error["message"].as_str().unwrap_or_default());
    let errors: Vec<String> = result["errors"].as_array().into_iter().flatten().map(line).collect();
    let reason = errors.join("\n");
    if let (Value::Object(result), Value::Object(failure)) = (&mut result, mistral::failure_result(&reason)) {
        result.extend(failure);
        result.insert("error".to_owned(), reason.into());
    }
    result
}

/// Returns the message of a fault, after its place if it has one.
fn describe(place: Option<&str>, message: &str) -> String {
    place.map_or_else(|| message.to_owned(), |place| format!("{place}: {message}"))
}

fn unknown_tasks(document: &Document, names: Option<&Value>) -> Vec<String> {
    let tasks = document.root().get("tasks").and_then(Value::as_object);
    let names = names.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str);
    names.filter(|name| tasks.is_none_or(|tasks| !tasks.contains_key(*name))).map(str::to_owned).collect()
}

/// Reason why a workflow could not begin.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub(super) enum HandoffError {
    Engine(#[from] EngineError),
    State(#[from] StateError),
    Domain(#[from] DomainError),
    #[error("{0}")]
    Failed(String),
    /// The definition or the request is invalid; with the execution's result.
    #[error("{0}")]
    Refused(Value),
}

impl HandoffError {
    pub(super) fn refused(text: &str) -> Self {
        Self::faults(&json!([{ "message": text }]))
    }

    pub(super) fn faults(errors: &Value) -> Self {
        Self::Refused(json!({"errors": errors, "output": null}))
    }
}

impl From<HandoffError> for DomainError {
    fn from(error: HandoffError) -> Self {
        match error {
            HandoffError::Domain(error) => error,
            HandoffError::Refused(result) => {
                Self::Invalid(result["errors"][0]["message"].as_str().unwrap_or_default().to_owned())
            }
            other => store::StoreError::Unavailable(other.to_string()).into(),
        }
    }
}

impl From<AttemptError> for HandoffError {
    fn from(AttemptError(text): AttemptError) -> Self {
        Self::Failed(text)
    }
}

/// Reads the execution again if reading its definition may have pinned another revision.
async fn repinned(run: &Attempt<'_>) -> domain::Result<Option<Box<model::Execution>>> {
    if run.execution.parent.is_some() || run.execution.pinned.is_none() {
        return Ok(None);
    }
    Ok(run.services.store.read::<model::Execution>(run.execution.id).await?.map(|found| Box::new(found.doc)))
}

/// Returns the text of a draft, or else of the action's file, whose authors are stored in the execution.
async fn definition_text(run: &Attempt<'_>) -> Result<String, HandoffError> {
    if let Some(draft) = run.draft().await? {
        return Ok(draft);
    }
    let pack = run.pack_directory().await?;
    let file = run.entry_file(&pack)?;
    let text = tokio::fs::read_to_string(&file).await;
    let text =
        text.map_err(|error| AttemptError(format!("The definition {} can't be read: {error}", file.display())))?;
    store_authors(run, &pack, &file, &text).await?;
    Ok(text)
}

/// Returns the context of a workflow's expressions, besides its inputs.
pub(super) fn context_of(run: &Attempt<'_>, workflow: Id) -> Object {
    let execution = run.execution;
    let mut st2 = Object::from_iter([
        ("action_execution_id".to_owned(), json!(execution.id)),
        ("api_url".to_owned(), json!(run.host.options.api.url)),
        ("user".to_owned(), json!(run.user())),
        ("pack".to_owned(), json!(run.action.pack)),
        ("action".to_owned(), json!(execution.action)),
        ("runner".to_owned(), json!(execution.runner_type)),
        ("workflow_execution_id".to_owned(), json!(workflow)),
    ]);
    let inherited = ExecutionContext {
        api_user: execution.context.api_user.clone(),
        source_channel: execution.context.source_channel.clone(),
        server: ServerContext { key_user: execution.context.server.key_user.clone(), ..ServerContext::default() },
        ..ExecutionContext::default()
    };
    st2.extend(inherited.to_object());
    // The context of the workflow's own execution.
    let mut parent = execution.context.clone();
    parent.server.workflow_execution.take();
    Object::from_iter([
        ("st2".to_owned(), Value::Object(st2)),
        ("parent".to_owned(), Value::Object(parent.to_object())),
    ])
}
