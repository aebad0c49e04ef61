//! Workflows: runs the engine, and brings it completions of child executions and control requests.

mod action_chain;
mod authors;
mod cipher;
mod control;
mod handoff;
mod host;
mod inspect;
mod interim_result;
mod launch;
mod nesting;
mod notices;
mod obstacle;
mod origins;
mod parents;
mod past_values;
mod planned_hosts;
mod reconcile;
mod rerun;
mod rerun_checks;
mod rerun_plan;
mod rerun_preview;
mod steps;
mod task_context;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use api::executions::RerunPreview;
use api::workflows::{WorkflowFault, WorkflowView};
use async_trait::async_trait;
use budget::Budget;
use domain::executions::admit::hosts::protection::PlannedHosts;
use domain::executions::record::ancestors::workflow_behind;
use domain::executions::run::workflows::PastValues;
use domain::{DomainError, Services};
use futures::future::BoxFuture;
use model::execution::outline::Outline;
use model::{Execution, Id, Versioned};
use serde_json::Value;
use store::{StoreError, StoreExt};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use workflow::engine::view::outline::OutlineRows;
use workflow::engine::{Engine, EngineError, Options, load_conductor, message, view};
use workflow_state::encrypted::EncryptedState;
use workflow_state::{Deletion, Message, StateError, WorkflowRow, WorkflowState};

use self::cipher::StateCipher;
use self::control::control_request;
pub use self::handoff::WorkflowRunner;
use self::host::NodeHost;
use self::past_values::{hidden, refuse_marked_results};

/// Definitions of the runner types for workflows.
pub const ORQUESTA: &str = include_str!("orquesta.json");
pub const ACTION_CHAIN: &str = include_str!("action_chain.json");
pub const MISTRAL: &str = include_str!("mistral.json");

/// Maximum size of a definition in bytes that the API inspects.
const MAX_INSPECTED: usize = 1 << 20;
/// Number of rows of a workflow that are deleted together.
const FORGOTTEN_AT_ONCE: u32 = 1_000;
/// Number of steps by which a workflow catches up with its executions before other workflows get their turn.
const MAX_RECONCILED_STEPS: u32 = 100;

/// The workflow engine, and the deliveries to its workflows.
#[derive(Debug)]
pub struct Workflows {
    services: Arc<Services>,
    state: Arc<dyn WorkflowState>,
    engine: Engine,
}

impl Workflows {
    pub fn new(services: &Arc<Services>, state: Arc<dyn WorkflowState>) -> Arc<Self> {
        let cipher = Arc::new(StateCipher::new(services.clone()));
        let state: Arc<dyn WorkflowState> = Arc::new(EncryptedState::new(state, cipher));
        let host = Arc::new(NodeHost::new(services.clone(), state.clone()));
        let engine = Engine::new(state.clone(), host, services.clock.clone(), Options::default());
        Arc::new(Self { services: services.clone(), state, engine })
    }

    /// Runs the engine until `cancel`.
    pub fn run(self: Arc<Self>, cancel: CancellationToken) -> BoxFuture<'static, ()> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(self.work(cancel))
    }

    async fn work(self: Arc<Self>, cancel: CancellationToken) {
        let (stop, stopped) = watch::channel(false);
        let ending = async {
            cancel.cancelled().await;
            // This can't fail: the receiver lives as long as the loop.
            let _ = stop.send(true);
        };
        tokio::join!(ending, self.engine.run(stopped));
    }

    /// Returns the workflow that the execution currently represents.
    async fn head(&self, execution: Id) -> Result<Option<WorkflowRow>, DomainError> {
        let head = self.state.head_of_execution(execution).await.map_err(domain_error)?;
        Ok(head.filter(|head| head.execution == execution))
    }

    async fn deliver(&self, workflow: Id, message: Message) -> Result<(), DomainError> {
        self.engine.deliver(workflow, &message).await.map_err(domain_error)
    }
}

/// Returns the workflow that an execution has started or continued.
fn workflow_of(execution: &Execution) -> Id {
    execution.context.server.workflow_execution.get().copied().unwrap_or_else(|| execution.workflow_id())
}

#[async_trait]
impl domain::executions::run::workflows::WorkflowService for Workflows {
    async fn on_child_completed(&self, execution: &Versioned<Execution>) -> Result<(), DomainError> {
        let Some(workflow) = execution.workflow_execution else { return Ok(()) };
        if execution.is_held && !execution.status.is_completed() {
            let held = message::held(execution.id, &format!("claim@{}", execution.rev), self.services.now());
            return self.deliver(workflow, held).await;
        }
        for message in notices::of_task(&self.services, execution).await? {
            self.deliver(workflow, message).await?;
        }
        Ok(())
    }

    async fn on_control_request(&self, execution: &Versioned<Execution>) -> Result<(), DomainError> {
        let request = control_request(&self.services, &*self.state, execution).await?;
        let Some((workflow, message)) = request else { return Ok(()) };
        self.deliver(workflow, message).await
    }

    async fn task_actions(&self, workflow: &model::Action) -> Result<Option<Vec<String>>, DomainError> {
        content::lint::task_actions(&self.services, workflow).await
    }

    async fn task_actions_without_hosts(&self, workflow: &model::Action) -> Result<Option<Vec<String>>, DomainError> {
        content::lint::task_actions_without_hosts(&self.services, workflow).await
    }

    async fn inspect(&self, definition: &str) -> Result<Vec<WorkflowFault>, DomainError> {
        if definition.len() > MAX_INSPECTED {
            let text = format!(
                "The definition has {} bytes, more than the limit of {MAX_INSPECTED}: move parts of it into workflows of their own",
                definition.len()
            );
            return Err(DomainError::Invalid(text));
        }
        if let Ok(file) = inspect::examine_mistral(&self.services, definition.to_owned()).await? {
            return Ok([file.errors, file.warnings].concat());
        }
        let inspected = inspect::examine(&self.services, definition.to_owned()).await?;
        Ok(inspected.map_err(|error| DomainError::Invalid(error.to_string()))?.1)
    }

    async fn past_values(
        &self,
        execution: &Execution,
        task: Option<&str>,
        expressions: Vec<String>,
        show_secrets: bool,
    ) -> Result<Option<PastValues>, DomainError> {
        let head = self.state.head_of_execution(execution.id).await.map_err(domain_error)?;
        let Some(head) = head else { return Ok(None) };
        let conductor = load_conductor(&*self.state, &head).await.map_err(domain_error)?;
        let Some(mut conductor) = conductor else { return Ok(None) };
        let mut masker = None;
        if !show_secrets && self.services.settings.mask_secrets {
            let program = conductor.program().clone();
            refuse_marked_results(&self.services, &program.definition).await?;
            let (shown, by_value) =
                domain::executions::show::view::masked_parameters(&self.services, execution).await?;
            conductor.amend_context(hidden(&execution.parameters.object(), &shown));
            masker = Some(by_value);
        }
        let task = task.map(str::to_owned);
        let work = move || {
            let mask = |value: Value| match &masker {
                Some(masker) => masker.mask(value),
                None => value,
            };
            let values = conductor.past_values(task.as_deref(), &expressions, &mask)?;
            let answers = values.into_iter().zip(&expressions).map(|(value, text)| match value {
                Ok(_) if text.contains("item(") => Err("it has a different value for each item".to_owned()),
                value => value.map_err(|error| error.to_string()),
            });
            Some(answers.collect())
        };
        let done = tokio::task::spawn_blocking(move || Budget::within(work)).await;
        done.map_err(|error| DomainError::Internal(format!("The expressions can't be evaluated: {error}")))
    }

    async fn view(&self, execution: Id) -> Result<Option<WorkflowView>, DomainError> {
        let head = self.state.head_of_execution(execution).await.map_err(domain_error)?;
        let head = match head {
            Some(head) => head,
            None => {
                // A re-run may have continued its workflow.
                let execution = self.services.store.read::<Execution>(execution).await?;
                let Some(execution) = execution else { return Ok(None) };
                let head = self.state.head(workflow_of(&execution)).await.map_err(domain_error)?;
                let Some(head) = head else { return Ok(None) };
                let former = view::former_view(&*self.state, head.id, execution.id).await.map_err(domain_error)?;
                if former.is_some() || head.id != execution.workflow_id() {
                    return Ok(former);
                }
                // Nodes of earlier releases kept no view, so this is the workflow as it is now.
                head
            }
        };
        // Takes any `Reader`: the workflow state, as here, or a claimed workflow.
        let picture = view::workflow_view(&*self.state, &head).await.map_err(domain_error)?;
        Ok(Some(picture))
    }

    async fn outline(&self, execution: Id, has_items: bool) -> Result<Option<Outline>, DomainError> {
        let mut head = self.head(execution).await?;
        if head.is_none()
            && let Some(workflow) = workflow_behind(&self.services, execution).await?
        {
            head = self.state.head(workflow).await.map_err(domain_error)?;
        }
        let Some(head) = head else { return Ok(None) };
        let rows = OutlineRows::read(&*self.state, &head, has_items).await.map_err(domain_error)?;
        let done = tokio::task::spawn_blocking(move || Budget::within(|| rows.into_outline())).await;
        done.map(Some).map_err(|error| DomainError::Internal(format!("The items can't be computed: {error}")))
    }

    async fn has_begun(&self, execution: Id) -> Result<bool, DomainError> {
        if self.head(execution).await?.is_some() {
            return Ok(true);
        }
        // The server may answer reads while it can't take writes.
        self.state.health_check().await.map_err(domain_error)?;
        Ok(false)
    }

    async fn reconcile(&self, execution: Id) -> Result<bool, DomainError> {
        for step in 0..MAX_RECONCILED_STEPS {
            if !Budget::unit(self.reconcile_step(execution)).await? {
                return Ok(step > 0);
            }
        }
        Ok(true)
    }

    async fn check_rerun(&self, rerun: &Execution) -> Result<(), DomainError> {
        self.rerun_refusal(rerun).await.map_or(Ok(()), |reason| Err(DomainError::Invalid(reason)))
    }

    async fn failed_tasks(&self, workflow: &Execution) -> Result<Vec<String>, DomainError> {
        Ok(self.failures(workflow.id).await?.into_iter().collect())
    }

    async fn preview_rerun(&self, execution: &Execution) -> Result<RerunPreview, DomainError> {
        let mut preview = RerunPreview::default();
        if let Some(rerun) = rerun::Rerun::from_execution(execution) {
            self.preview(&rerun, "", &mut preview).await?;
        }
        Ok(preview)
    }

    async fn written_hosts(&self, workflow: &model::Action) -> Result<Vec<PlannedHosts>, DomainError> {
        self.hosts_in(content::lint::written_inputs(&self.services, workflow).await?, None).await
    }

    async fn planned_hosts(&self, workflow: &Execution) -> Result<Vec<PlannedHosts>, DomainError> {
        self.find_planned_hosts(workflow).await
    }

    async fn delete_state(&self, execution: &Execution) -> Result<bool, DomainError> {
        let workflow = workflow_of(execution);
        let head = self.state.head(workflow).await.map_err(domain_error)?;
        // A workflow without a head may be partly deleted, so the deletion continues.
        if head.is_some_and(|head| head.execution != execution.id) {
            return Ok(false);
        }
        match self.state.delete(workflow, FORGOTTEN_AT_ONCE).await {
            Ok(Deletion::Done) => Ok(false),
            Ok(Deletion::More) => Ok(true),
            Ok(Deletion::Busy) => Err(DomainError::Superseded(format!("workflow {workflow} is busy"))),
            Err(error) => Err(domain_error(error)),
        }
    }
}

/// Converts errors of the workflow state for the rest of the node.
fn domain_error(error: impl Into<EngineError>) -> DomainError {
    match error.into() {
        EngineError::State(StateError::Misuse(text)) => DomainError::Invalid(text),
        error => DomainError::Store(StoreError::Unavailable(error.to_string())),
    }
}
