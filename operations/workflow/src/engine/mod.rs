//! Durable workflow engine. It applies messages from a workflow's inbox, lets the conductor decide, and commits the new
//! state together with its effects in one transaction. Then it carries out the effects.
//!
//! * [`Engine::begin`] and its siblings create a workflow; the module [`message`] creates messages for it.
//! * [`Engine::run`] is the loop of one node: claim, decide, commit, launch, and launch what other nodes left behind.
//! * [`WorkflowHost`] gives access to executions and the datastore; the node implements it.
//! * [`WorkflowInstance`] is the part without I/O: one workflow in its language, and the effects of messages.
//! * A step that would always fail fails its workflow with the reason. So does, after a grace period, a state that
//!   can't be read.
//!
//! Each result is applied once: messages are unique in the inbox, and messages about completed executions are ignored.
//! Each execution is requested once: its id is derived from its number in the workflow, which is committed before the
//! launch. Recently processed workflows are cached with their revision and loaded again if another node has changed
//! them.

mod acknowledgements;
mod alarm;
mod cache;
mod catch_up;
pub(crate) mod chain_rows;
mod effect;
mod error;
mod host;
mod imported;
mod instance;
mod launcher;
pub mod message;
pub(crate) mod mistral_rows;
mod orquesta_instance;
mod orquesta_rows;
mod stale_callbacks;
mod storage;
mod unreadable_state;
pub mod view;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use budget::{Budget, LimitExceeded};
use model::resource::Object;
use model::{Backoff, Clock, GuardOutcome, Id, Timestamp};
use tokio::sync::watch;
use workflow_state::{
    InboxMessage, Message, NewWorkflow, Reader, WorkflowChanges, WorkflowRow, WorkflowState, WorkflowTransaction,
    failpoint,
};

pub use effect::{
    ChainLink, ChildExecutionRequest, ControlOperation, ControlRequest, Effect, Effects, StatusReport, Timer,
};
pub use error::EngineError;
pub use host::{DatastoreValues, HostError, LaunchOutcome, NestedWorkflow, PackConfig, WorkflowHost};
pub use imported::{ImportedTask, ImportedWorkflow};
pub use instance::{MISTRAL, WorkflowInstance};
pub use mistral_rows::mistral_rerun_refusal;
pub use orquesta_instance::{ActiveExecution, Begin, OrquestaInstance};
pub use orquesta_rows::load_conductor;
pub use storage::is_timer;

use self::acknowledgements::Acknowledgements;
use self::alarm::Alarm;
use self::cache::Cache;
use self::error::Result;
use self::host::StepKeys;
use self::instance::{CHAIN, ENGINES, ORQUESTA};
use self::launcher::Launcher;
pub(crate) use self::message::MessageBody;
use self::storage::WriteRows as _;
use crate::chain::{self, Chain};
use crate::mistral;
use crate::orquesta::{Env, Program};

const MAX_STEP_MESSAGES: u32 = 100;
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
/// Time after which a step for which the node had no memory is tried again.
const MEMORY_RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, Clone)]
pub struct Options {
    /// Time for which the launches of a commit are reserved for the node that committed.
    pub hold: Duration,
    /// Maximum interval between searches for work. Notifications trigger earlier ones.
    pub look_every: Duration,
    /// Memory for workflows between their steps.
    pub cache_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            hold: Duration::from_secs(10),
            look_every: Duration::from_secs(5),
            cache_bytes: budget::limits().node_memory / 2,
        }
    }
}

/// Workflow engine of one node.
#[derive(Debug)]
pub struct Engine {
    state: Arc<dyn WorkflowState>,
    host: Arc<dyn WorkflowHost>,
    clock: Arc<dyn Clock>,
    options: Options,
    cache: Cache,
    alarm: Alarm,
    acknowledgements: Acknowledgements,
}

impl Engine {
    pub fn new(
        state: Arc<dyn WorkflowState>,
        host: Arc<dyn WorkflowHost>,
        clock: Arc<dyn Clock>,
        options: Options,
    ) -> Self {
        let (cache, alarm, acknowledgements) = (Cache::new(options.cache_bytes), Alarm::default(), Default::default());
        Self { state, host, clock, options, cache, alarm, acknowledgements }
    }

    /// Starts a workflow and launches its first tasks. A repeated call has no effect. Fails if the state or the host is
    /// unavailable; call again.
    pub async fn begin(&self, begin: Begin) -> Result<()> {
        let program = Program::from_document(&begin.document);
        let context = |begin: &Begin| begin.context.clone();
        self.start(ORQUESTA, begin.has_secrets, begin, context, |begin, env| {
            Box::new(OrquestaInstance::start(begin, program.clone(), env))
        })
        .await
    }

    /// Starts an action chain and launches its first node, like [`Self::begin`].
    pub async fn begin_chain(&self, begin: chain::Begin) -> Result<()> {
        self.start(CHAIN, begin.has_secrets, begin, chain::Begin::user_context, |begin, env| {
            Box::new(Chain::start(begin.clone(), env))
        })
        .await
    }

    /// Starts a Mistral workflow and launches its first tasks, like [`Self::begin`].
    pub async fn begin_mistral(&self, begin: mistral::Begin) -> Result<()> {
        let context = |begin: &mistral::Begin| begin.context.clone();
        self.start(MISTRAL, begin.has_secrets, begin, context, |begin, env| {
            Box::new(mistral::Instance::start(begin.clone(), env))
        })
        .await
    }

    async fn start<B: Send + Sync>(
        &self,
        engine: &str,
        has_secrets: bool,
        begin: B,
        context: fn(&B) -> Object,
        start: impl Fn(&B, Env<'_>) -> Box<dyn WorkflowInstance> + Send + Sync,
    ) -> Result<()> {
        let now = self.clock.now();
        let mut keys = StepKeys::new(&*self.host);
        let (before, room) = (Budget::mark(), Budget::remaining());
        let mut instance = loop {
            before.refund();
            let started = budget::wait::compute(|| start(&begin, Env { keys: &keys, now })).await;
            if !keys.fetch_missing(started.has_begun_cleanup(), || context(&begin)).await? {
                break started;
            }
        };
        // The instance has its own copy of the inputs, which may be large.
        drop(begin);
        instance.effects().record_settings(keys.settings());
        let mut changes = instance::changes(&mut *instance, 1, now)?;
        changes.has_secrets = has_secrets || keys.has_secrets();
        let (id, launches) = (instance.identity().id, changes.launches.clone());
        changes.delayed.iter().for_each(|(due, _)| self.alarm.set(*due));
        let size = growth(&changes, room);
        let workflow = NewWorkflow { id, engine: engine.to_owned(), changes };
        let is_new = self.state.create(workflow, self.options.hold).await?;
        failpoint::hit(failpoint::BEGUN);
        if is_new {
            self.cache.insert(instance, size, (1, now));
            // The workflow is stored, so a relay carries out the launches that fail here.
            if let Err(error) = self.launch_all(id, &launches, Launcher::Step { has_next: false }).await {
                tracing::debug!(workflow = %id, %error, "its first launches are left to a relay");
            }
        }
        Ok(())
    }

    /// Adds a message to the inbox of a workflow and processes it, unless another engine does. Fails if the message
    /// can't be stored; deliver it again. Stored messages are always processed.
    pub async fn deliver(&self, workflow: Id, message: &Message) -> Result<()> {
        match self.apply_unstored(workflow, message).await? {
            Some(false) => return Ok(()),
            Some(true) => {}
            None => {
                self.state.deliver_quietly(workflow, message).await?;
            }
        }
        if let Err(error) = self.process(Some(workflow)).await {
            // The loop of some node processes the messages.
            tracing::debug!(%workflow, %error, "a workflow is left to the engine's main loop");
        }
        Ok(())
    }

    /// Applies a message that the commit stores. Returns `true` if more messages may be waiting, and `None` if the message
    /// has to be stored before it is applied.
    async fn apply_unstored(&self, workflow: Id, message: &Message) -> Result<Option<bool>> {
        let Some(transaction) = self.state.claim_with(workflow, message).await? else { return Ok(None) };
        if !ENGINES.contains(&transaction.state().engine.as_str()) {
            transaction.release().await;
            return Ok(None);
        }
        match self.process_messages(transaction, None).await {
            Ok(has_more) => Ok(Some(has_more)),
            Err(error) => {
                tracing::debug!(%workflow, %error, "storing a message to retry it");
                Ok(None)
            }
        }
    }

    /// Processes workflows until `stop` becomes `true`.
    pub async fn run(&self, mut stop: watch::Receiver<bool>) {
        self.acknowledgements.open();
        let mut wake = self.state.wake_receiver();
        let mut backoff = Backoff::new(INITIAL_BACKOFF, self.options.look_every);
        while !*stop.borrow() {
            match self.process_one().await {
                Ok(true) => backoff.reset(),
                Ok(false) => {
                    tokio::select! {
                        _ = stop.changed() => {}
                        changed = wake.changed() => if changed.is_err() { break },
                        () = self.alarm.ring(&*self.clock) => {}
                        () = tokio::time::sleep(self.options.look_every) => {}
                    }
                }
                Err(error) => {
                    tracing::warn!(%error, "the workflow engine can't continue; retrying");
                    let _ = tokio::time::timeout(backoff.next_delay(), stop.changed()).await;
                }
            }
        }
        if let Err(error) = self.acknowledge(self.acknowledgements.close()).await {
            tracing::debug!(%error, "launches that were carried out will be repeated");
        }
    }

    /// Processes one workflow once, and carries out launches that were left behind. Returns `false` if there was nothing
    /// to do. Fails if the state or the host is unavailable.
    pub async fn process_one(&self) -> Result<bool> {
        self.cache.evict(self.clock.now());
        let processed = self.process(None).await;
        // Neither an error in one workflow nor its many messages must delay the launches and timers of others.
        let relayed = self.relay().await;
        Ok(processed? || relayed?)
    }

    /// Processes a workflow as long as it has messages, or once the next one that has some. Returns `false` if there was
    /// nothing to do.
    async fn process(&self, workflow: Option<Id>) -> Result<bool> {
        let mut has_worked = false;
        let mut skipped = HashSet::new();
        loop {
            let Some(transaction) = self.state.claim(workflow, MAX_STEP_MESSAGES).await? else {
                return Ok(has_worked);
            };
            let id = transaction.state().id;
            let processed = match self.process_claimed(transaction).await {
                Err(error @ EngineError::Limit(LimitExceeded::Node)) => {
                    if self.alarm.set_unless_earlier(self.clock.now().saturating_add(MEMORY_RETRY_DELAY)) {
                        tracing::info!(workflow = %id, %error, "waiting for memory");
                    }
                    None
                }
                processed => processed?,
            };
            let Some(has_more) = processed else {
                // Others may be waiting behind it.
                if workflow.is_some() || !skipped.insert(id) {
                    return Ok(has_worked);
                }
                continue;
            };
            has_worked = true;
            if !has_more || workflow.is_none() {
                return Ok(true);
            }
        }
    }

    /// Like [`Self::process_messages`], for stored messages. Returns `None` if the workflow is left to another node: one
    /// with a newer version, or one that may be crashing on this step.
    async fn process_claimed(&self, transaction: Box<dyn WorkflowTransaction>) -> Result<Option<bool>> {
        let head = transaction.state();
        if !ENGINES.contains(&head.engine.as_str()) {
            transaction.release().await;
            return Ok(None);
        }
        let step = Id::derive("workflow-step", head.id.time(), &[&head.id.to_string(), &head.rev.to_string()]);
        let since = transaction.messages().first().map_or(head.updated, |first| first.message.at);
        let (mut unused, mut processed) = (Some(transaction), Ok(false));
        let processing = async {
            if let Some(transaction) = unused.take() {
                processed = self.process_messages(transaction, None).await;
            }
        };
        let guarded = self.host.guard(step, since, Box::pin(processing)).await;
        match (unused, guarded) {
            (None, _) => processed.map(Some),
            (Some(transaction), Ok(GuardOutcome::GivenUp(reason))) => {
                self.process_messages(transaction, Some(EngineError::CrashLoop(reason))).await.map(Some)
            }
            (Some(transaction), postponed) => {
                transaction.release().await;
                Ok(postponed.map(|_| None)?)
            }
        }
    }

    /// Applies messages and commits the new state with its launches in one transaction. Returns `true` if more messages
    /// are waiting. With a `failure`, the workflow fails instead.
    async fn process_messages(
        &self,
        transaction: Box<dyn WorkflowTransaction>,
        failure: Option<EngineError>,
    ) -> Result<bool> {
        let now = self.clock.now();
        let (id, rev) = (transaction.state().id, transaction.state().rev + 1);
        let mut messages = transaction.messages();
        let mut budget;
        let mut overdraft: Option<Budget> = None;
        let waited = messages.first().map(|first| now.saturating_duration_since(first.message.at)).unwrap_or_default();
        let (instance, mut changes) = loop {
            budget = overdraft.take().unwrap_or_default();
            if let Some(error) = &failure {
                break fail(&*transaction, messages, error, now).await?;
            }
            match budget.run(self.step(&*transaction, messages, now)).await {
                // Fewer messages at once may stay within the limits.
                Err(error) if error.is_permanent() && messages.len() > 1 => messages = &messages[..messages.len() / 2],
                Err(error) if error.is_permanent() => break fail(&*transaction, messages, &error, now).await?,
                Err(error) if error.is_unreadable() && unreadable_state::is_grace_period_over(&*transaction, now) => {
                    break (None, unreadable_state::fail_waiting_executions(&*transaction, &error, now)?);
                }
                Err(error @ EngineError::Limit(LimitExceeded::Node)) => {
                    overdraft = Budget::with_overdraft(waited);
                    if overdraft.is_none() {
                        // Dropping it would wake the engine to try again at once.
                        transaction.release().await;
                        return Err(error);
                    }
                }
                step => break step?,
            }
        };
        changes.acknowledged = self.acknowledgements.take(id);
        let launches = changes.launches.clone();
        changes.delayed.iter().for_each(|(due, _)| self.alarm.set(*due));
        let has_next = instance.as_ref().is_some_and(|(instance, _)| !instance.is_finished());
        // Cached before the lock is released, so that the next claim on this node finds it.
        if let Some((instance, size)) = instance {
            self.cache.insert(instance, size, (rev, now));
        }
        let committed = transaction.commit(changes, self.options.hold).await;
        if committed.is_err() {
            // The outcome is unknown.
            self.cache.invalidate(id);
        }
        drop(budget);
        let has_more = committed?;
        self.launch_all(id, &launches, Launcher::Step { has_next }).await?;
        Ok(has_more)
    }

    /// Applies messages and returns the changes, if they are within the limits.
    async fn step(
        &self,
        transaction: &dyn WorkflowTransaction,
        messages: &[InboxMessage],
        now: Timestamp,
    ) -> Result<Step> {
        let head = transaction.state();
        let mut keys = StepKeys::new(&*self.host);
        let (mut cached, room) = (self.cache.take(head), Budget::remaining());
        let mut has_secret_results = false;
        let (mut instance, size) = loop {
            let (mut instance, size) = match cached.take() {
                Some((instance, size)) => budget::charge_stored(size).map(|()| (instance, size))?,
                None => instance::load(transaction, head).await?,
            };
            // Results may be large, so they are read again rather than copied.
            let bodies = self.read_messages(messages, &mut has_secret_results).await?;
            let before = Budget::mark();
            let has_several = messages.len() > 1;
            let ((), exceeded) = Budget::observe(|| {
                for (source, body) in bodies {
                    instance.handle_message(source, body, Env { keys: &keys, now });
                }
            });
            // An expression has failed on the limit. That counts only if no other work or message shares the blame.
            if let Some(limit) = exceeded.filter(|limit| *limit == LimitExceeded::Node || has_several) {
                return Err(limit.into());
            }
            // With keys missing, the instance has failed for a wrong reason, so it is loaded again.
            if !keys.fetch_missing(instance.has_begun_cleanup(), || instance.context()).await? {
                break (instance, size);
            }
            before.refund();
        };
        instance.effects().record_settings(keys.settings());
        if self.host.has_diverged(&instance.effects().orders()).await? {
            return Err(EngineError::Diverged);
        }
        let mut changes = instance::changes(&mut *instance, head.rev + 1, now)?;
        if changes.head.execution != head.execution {
            // Boxed, because its future is large and re-runs are rare.
            Box::pin(view::keep_former_view(transaction, head, &mut changes)).await?;
        }
        changes.used = messages.iter().map(|message| message.seq).collect();
        changes.has_secrets = has_secret_results || keys.has_secrets();
        changes.check()?;
        Ok((Some((instance, size + growth(&changes, room))), changes))
    }

    /// Decodes messages and fetches results that they don't contain. Sets `has_secrets` if one of these is secret.
    async fn read_messages(&self, messages: &[InboxMessage], has_secrets: &mut bool) -> Result<Vec<(Id, MessageBody)>> {
        let mut read = Vec::with_capacity(messages.len());
        for InboxMessage { message, .. } in messages {
            let Some((mut body, notes)) = MessageBody::of(message).zip(MessageBody::notes_of(message)) else {
                tracing::warn!(kind = message.kind, source = %message.source, "dropping an unreadable message");
                continue;
            };
            if let MessageBody::Status { status, result: result @ None, .. } = &mut body
                && status.is_completed()
            {
                let fetched = result.insert(self.host.result(message.source).await?);
                *has_secrets = *has_secrets || self.host.has_secret_result(message.source).await?;
                budget::charge_stored(fetched.footprint().saturating_mul(budget::json::WORKING_COPIES))?;
            }
            read.extend(notes.into_iter().chain([body]).map(|body| (message.source, body)));
        }
        Ok(read)
    }
}

/// Returns the executions that a stored workflow waits for. The state isn't locked, so the answer counts only if the head
/// still has the same revision afterwards.
pub async fn awaited_executions(state: &dyn Reader, head: &WorkflowRow) -> Result<Vec<Id>> {
    if !ENGINES.contains(&head.engine.as_str()) {
        return Ok(Vec::new());
    }
    Ok(instance::load(state, head).await?.0.awaited())
}

/// Workflow after a step and its size, if its state could be read, and the changes to write.
type Step = (Option<(Box<dyn WorkflowInstance>, usize)>, WorkflowChanges);

/// Estimates by how many bytes a step has grown its workflow: by what it stores, or by the results of its expressions, such
/// as the inputs of items. `room` is what the budget had left before.
fn growth(changes: &WorkflowChanges, room: usize) -> usize {
    changes.state_size().max(room.saturating_sub(Budget::remaining()))
}

/// Returns changes that fail the workflow instead of applying the messages.
async fn fail(
    transaction: &dyn WorkflowTransaction,
    messages: &[InboxMessage],
    error: &EngineError,
    now: Timestamp,
) -> Result<Step> {
    let head = transaction.state();
    tracing::warn!(workflow = %head.id, %error, "failing a workflow that can't continue");
    let reason = format!("The workflow can't continue: {error}.");
    let (mut instance, size) = instance::load(transaction, head).await?;
    for InboxMessage { message, .. } in messages {
        if let Some(body) = MessageBody::of(message) {
            instance.fail(message.source, &body, &reason, now);
        }
    }
    let mut changes = instance::changes(&mut *instance, head.rev + 1, now)?;
    changes.used = messages.iter().map(|message| message.seq).collect();
    Ok((Some((instance, size)), changes))
}
