//! Storage of a sensor's events, in the order in which it sent them and under its owner's fence.

use std::sync::Arc;
use std::time::{Duration, Instant};

use domain::triggers::{NewTriggerInstance, dispatch_all, find_trigger};
use domain::{DomainError, Services};
use model::{Backoff, Id};
use serde_json::{Value, json};
use store::{Fence, StoreError};
use tokio::sync::watch;

use super::protocol::DispatchCall;
use super::specs::Spec;

/// Delay before the second attempt while the store is unavailable. It doubles up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// Reason why no more events of this owner are accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DispatchError {
    /// The store has seen a newer owner.
    Fenced,
    /// The lease has expired by this node's clock.
    LeaseExpired,
}

/// Stores the events of one owner.
#[derive(Debug, Clone)]
pub struct Dispatcher {
    pub services: Arc<Services>,
    pub spec: Arc<Spec>,
    pub fence: Fence,
    /// Time from which nothing more is stored.
    pub until: watch::Receiver<Instant>,
}

/// Dispatch call with the id of its trigger instance, so that repeating it stores nothing twice.
pub struct Accepted {
    call: u64,
    trigger: Value,
    instance: Id,
    event: NewTriggerInstance,
}

impl Accepted {
    pub fn new(services: &Services, call: DispatchCall, fence: &Fence) -> Self {
        let now = services.now();
        let instance = Id::fresh(now);
        let event = NewTriggerInstance {
            trigger: String::new(),
            payload: call.payload.unwrap_or_default(),
            occurrence_time: now,
            id: Some(instance),
            trace_context: call.trace_context,
            validate: true,
            fence: Some(fence.clone()),
            only_rule: None,
        };
        Self { call: call.id, trigger: call.trigger, instance, event }
    }
}

impl Dispatcher {
    /// Stores all events, and retries while the store is unavailable. Returns the acknowledgements.
    pub async fn store(self, mut accepted: Vec<Accepted>) -> Result<Vec<Value>, DispatchError> {
        for one in &mut accepted {
            one.event.trigger = self.resolve(&one.trigger).await?;
        }
        let stored = |one: &Accepted| json!({"type": "ack", "id": one.call, "instance": one.instance});
        if self.commit(&accepted).await?.is_ok() {
            return Ok(accepted.iter().map(stored).collect());
        }
        // One event is invalid, so each one is stored separately.
        let mut answers = Vec::with_capacity(accepted.len());
        for one in &accepted {
            answers.push(match self.commit(std::slice::from_ref(one)).await? {
                Ok(()) => stored(one),
                Err(error) => json!({"type": "ack", "id": one.call, "error": error.to_string()}),
            });
        }
        Ok(answers)
    }

    async fn commit(&self, accepted: &[Accepted]) -> Result<Result<(), DomainError>, DispatchError> {
        let events: Vec<NewTriggerInstance> = accepted.iter().map(|one| one.event.clone()).collect();
        self.retry(|| self.dispatch(events.clone())).await
    }

    async fn dispatch(&self, events: Vec<NewTriggerInstance>) -> Result<(), DomainError> {
        if let Some(team) = &self.spec.team {
            for NewTriggerInstance { trigger, .. } in &events {
                if self.services.catalog.trigger(trigger).await?.is_some_and(|found| !self.spec.can_serve(&found)) {
                    let text = format!("Trigger \"{trigger}\" doesn't belong to the sensor's team \"{}\".", team.name);
                    return Err(DomainError::Invalid(text));
                }
            }
        }
        dispatch_all(&self.services, events).await.map(drop)
    }

    /// Returns the ref of the trigger that the sensor names, or a text that the dispatch rejects.
    async fn resolve(&self, trigger: &Value) -> Result<String, DispatchError> {
        if let Value::String(reference) = trigger {
            return Ok(reference.clone());
        }
        let text = |name: &str| trigger.get(name).and_then(Value::as_str);
        if let Some(reference) = text("ref") {
            return Ok(reference.to_owned());
        }
        if let Some(type_ref) = text("type") {
            let parameters = trigger.get("parameters").and_then(Value::as_object).cloned().unwrap_or_default();
            let found = self.retry(|| find_trigger(&self.services, type_ref, &parameters)).await?.ok().flatten();
            return Ok(found.map_or_else(|| type_ref.to_owned(), |trigger| trigger.doc.reference));
        }
        match (text("pack"), text("name")) {
            (Some(pack), Some(name)) => Ok(format!("{pack}.{name}")),
            _ => Ok(trigger.to_string()),
        }
    }

    /// Repeats an operation while the store is unavailable and the lease is valid.
    async fn retry<T, F>(&self, operation: impl Fn() -> F) -> Result<Result<T, DomainError>, DispatchError>
    where
        F: Future<Output = Result<T, DomainError>>,
    {
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        while Instant::now() < *self.until.borrow() {
            match operation().await {
                Err(DomainError::Store(StoreError::StaleFence { .. })) => return Err(DispatchError::Fenced),
                Err(DomainError::Store(error)) if error.is_retryable() => {
                    tracing::debug!(fence = self.fence.name, %error, "the store is unavailable: the event is delayed");
                    tokio::time::sleep(backoff.next_delay()).await;
                }
                done => return Ok(done),
            }
        }
        Err(DispatchError::LeaseExpired)
    }
}
