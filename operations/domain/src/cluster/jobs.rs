//! The documents that jobs are about, and the memory that they take.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;

use budget::Budget;
use budget::json::{WORKING_COPIES, footprint, measure_up_to, object_footprint};
use budget::wait::Headroom;
use bus::{Job, Route, Source};
use model::{Execution, Id, Resource, ResultValue, TriggerInstance, Versioned};
use store::{Document, StoreError};

use crate::Services;

/// Size in bytes up to which a document needs so little memory that it isn't measured before it is parsed.
const SMALL_DOCUMENT_BYTES: usize = 8 << 10;

/// Size of a document, and memory of a unit of work, from which a single step takes many milliseconds.
const SLOW_DOCUMENT_BYTES: usize = 256 << 10;
const SLOW_WORK_BYTES: usize = 16 << 20;

/// A document whose size depends on users' data.
pub trait JobDocument: Resource {
    /// Maximum footprint of a document that waits in a queue with its job. Larger ones are read when their turn has come.
    const MAX_HINT_BYTES: usize;

    /// Returns the memory that the data takes.
    fn footprint(&self) -> usize;
}

impl JobDocument for TriggerInstance {
    const MAX_HINT_BYTES: usize = 16 << 10;

    fn footprint(&self) -> usize {
        self.payload.footprint()
    }
}

impl JobDocument for Execution {
    const MAX_HINT_BYTES: usize = 48 << 10;

    fn footprint(&self) -> usize {
        let cause = self.cause.as_ref().map_or(0, |cause| cause.trigger_instance.parsed_footprint());
        self.parameters.footprint() + cause + unshared_footprint(self)
    }
}

/// Returns the memory of an execution's data without its parameters and its event, which copies share.
pub(crate) fn unshared_footprint(execution: &Execution) -> usize {
    let Execution { result, notify, callback, context, .. } = execution;
    let result = match result {
        Some(ResultValue::Inline(result)) => footprint(result),
        _ => 0,
    };
    context.footprint() + result + notify.as_ref().map_or(0, footprint) + callback.as_ref().map_or(0, object_footprint)
}

/// Returns the workflow, rule or user with whose other executions this one shares its turns.
pub fn source_of(execution: &Execution) -> Source {
    match (&execution.root_action, &execution.cause) {
        // Not each run by itself: starting many workflows must not gain a user more turns.
        (Some(workflow), _) => Source::new(("workflow", workflow, execution.user())),
        (None, Some(cause)) => Source::new(("rule", &cause.rule_ref)),
        (None, None) => Source::new(("user", execution.user())),
    }
}

pub fn execution_job(execution: Arc<Versioned<Execution>>) -> Job {
    let route = Route { pool: execution.pool.clone(), source: Some(source_of(&execution)) };
    Job::Execution { id: execution.id, hint: hint(execution), route }
}

pub fn instance_job(instance: Arc<Versioned<TriggerInstance>>) -> Job {
    let route = Route { source: Some(Source::new(&instance.trigger)), ..Route::default() };
    Job::TriggerInstance { id: instance.id, hint: hint(instance), route }
}

/// Returns the document if it is small enough to go with its job.
pub fn hint<T: JobDocument>(document: Arc<Versioned<T>>) -> Option<Arc<Versioned<T>>> {
    (document.doc.footprint() <= T::MAX_HINT_BYTES).then_some(document)
}

/// Returns the document of a job: its hint, or else the stored one, which is charged to the current budget. Waits while
/// the node has no memory for it.
pub async fn load<T: JobDocument>(
    services: &Services,
    id: Id,
    hint: Option<&Arc<Versioned<T>>>,
) -> Result<Option<Arc<Versioned<T>>>, StoreError> {
    if let Some(hint) = hint {
        return Ok(Some(hint.clone()));
    }
    let found = budget::wait::load(|| services.store.get(T::COLLECTION, id), memory_for_job, Headroom::None).await?;
    Ok(found.as_ref().map(parse).transpose()?.map(Arc::new))
}

/// Like [`load`], for an event that is about to be matched. Preparing its executions doubles the number of copies.
pub async fn load_for_rules(
    services: &Services,
    id: Id,
    hint: Option<Arc<Versioned<TriggerInstance>>>,
) -> Result<Option<Arc<Versioned<TriggerInstance>>>, StoreError> {
    if hint.is_some() {
        return Ok(hint);
    }
    let read = || services.store.get(TriggerInstance::COLLECTION, id);
    let before = Budget::mark();
    let found = budget::wait::load(read, memory_for_job, Headroom::Equal).await?;
    let instance = found.as_ref().map(parse::<TriggerInstance>).transpose()?;
    if let Some(large) = instance.as_ref().filter(|instance| instance.payload.is_large()) {
        // The rest stays set aside for the parts that rules parse.
        let bytes = before.charged().min(WORKING_COPIES * large.payload.footprint());
        before.refund();
        budget::wait::charge(bytes).await;
    }
    Ok(instance.map(Arc::new))
}

fn memory_for_job(found: &Option<Document>) -> usize {
    found.as_ref().map_or(0, memory_for)
}

/// Returns the memory to charge for parsed copies of a stored document. That is at most half of a budget: the document
/// was accepted before, and the work on it needs the rest.
pub fn memory_for(document: &Document) -> usize {
    if document.body.len() <= SMALL_DOCUMENT_BYTES {
        return 0;
    }
    let most = budget::limits().work_memory / 2;
    measure_up_to(document.body.as_bytes(), most / WORKING_COPIES).bytes.saturating_mul(WORKING_COPIES).min(most)
}

/// Parses a document, a large one without holding up other tasks. The caller bounds how many are parsed at once.
pub fn parse<T: Resource>(document: &Document) -> Result<Versioned<T>, StoreError> {
    let parse = || document.to_resource();
    if document.body.len() < SLOW_DOCUMENT_BYTES { parse() } else { budget::uninterruptible(parse) }
}

/// Runs work inside its budget. While it holds much memory, another thread may take over the worker's other tasks:
/// copying and serializing large values would delay the runtime's timers, and with them the node's leases.
pub fn beside_other_tasks<F: Future>(mut work: Pin<Box<F>>) -> impl Future<Output = F::Output> {
    poll_fn(move |context| {
        let is_slow = budget::limits().work_memory - Budget::remaining() >= SLOW_WORK_BYTES;
        let mut poll = || work.as_mut().poll(context);
        if is_slow { budget::uninterruptible(poll) } else { poll() }
    })
}
