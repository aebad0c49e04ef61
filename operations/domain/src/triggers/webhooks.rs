//! Webhooks: conditions for storing their settings, and dispatch of deliveries that senders may repeat.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use model::trigger::webhook::WebhookSender;
use model::{Id, TriggerInstance, Versioned, WebhookDelivery, WebhookSettings};
use store::{Batch, Condition, Query, StoreExt};

use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::triggers::{self, NewTriggerInstance};
use crate::{DomainError, Feature, Result, Services};

/// Time for which a repeated delivery is recognized. Senders retry for up to about three days.
const DELIVERY_RETENTION: Duration = Duration::from_secs(4 * 24 * 60 * 60);

/// Fails if some node would ignore the settings, or if their URL has other settings than those with the ref `replaced`.
/// Between concurrent writes the unique index decides.
pub async fn check_storable(services: &Services, settings: &WebhookSettings, replaced: &str) -> Result<()> {
    services.require(Feature::WEBHOOK_SETTINGS)?;
    let has_encoded_key = settings.signature.as_ref().is_some_and(|options| options.key_encoding.is_some());
    if settings.sender == WebhookSender::Any || settings.response.is_some() || has_encoded_key {
        services.require(Feature::WEBHOOK_OPTIONS)?;
    }
    match services.store.find_first::<WebhookSettings>(&Query::eq("url", settings.url.as_str())).await? {
        Some(other) if other.reference != replaced => Err(DomainError::Conflict {
            text: format!("The URL \"{}\" already has the settings {}: delete them first.", other.url, other.reference),
            existing: Some(other.id),
        }),
        _ => Ok(()),
    }
}

/// An event of a delivery.
#[derive(Debug)]
pub struct DeliveredEvent {
    /// Id of its [`WebhookDelivery`], if the event has an identity of its own.
    pub record: Option<Id>,
    /// One instance for each trigger of the URL.
    pub instances: Vec<NewTriggerInstance>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryOutcome {
    Dispatched,
    /// The delivery, or each of its events, was accepted before.
    Repeated,
}

/// Dispatches the events that weren't accepted before. `record` is the id of the [`WebhookDelivery`] for all of them
/// together. Records and trigger instances are one commit, so concurrent repetitions count once too.
pub async fn dispatch(services: &Services, record: Option<Id>, events: Vec<DeliveredEvent>) -> Result<DeliveryOutcome> {
    if events.is_empty() {
        return Ok(DeliveryOutcome::Dispatched);
    }
    if record.is_none() && events.iter().all(|event| event.record.is_none()) {
        triggers::dispatch_all(services, events.into_iter().flat_map(|event| event.instances).collect()).await?;
        return Ok(DeliveryOutcome::Dispatched);
    }
    let mut records: HashSet<Id> = record.into_iter().collect();
    let mut instances: Vec<(Option<Id>, TriggerInstance)> = Vec::new();
    for event in events {
        if event.record.is_none_or(|id| records.insert(id)) {
            for instance in event.instances {
                instances.push((event.record, triggers::instance_of(services, instance).await?));
            }
        }
    }
    let expires_at = services.now().saturating_add(DELIVERY_RETENTION);
    let mut conflicts = ConflictRetries::default();
    loop {
        let query = Query::filter(Condition::IdIn(records.iter().copied().collect()));
        for known in services.store.find_all::<WebhookDelivery>(&query).await? {
            records.remove(&known.id);
        }
        let is_new = |record: Option<Id>| record.is_none_or(|id| records.contains(&id));
        instances.retain(|(own, _)| is_new(record) && is_new(*own));
        if instances.is_empty() {
            return Ok(DeliveryOutcome::Repeated);
        }
        let mut batch = Batch::new();
        for &id in &records {
            batch.insert(&WebhookDelivery { id, expires_at });
        }
        for (_, instance) in &instances {
            batch.insert(instance);
        }
        if conflicts.commit(&*services.store, batch, is_overtaken).await? {
            break;
        }
    }
    for (_, doc) in instances {
        services.enqueue_instance(Arc::new(Versioned { rev: 1, doc })).await;
    }
    Ok(DeliveryOutcome::Dispatched)
}
