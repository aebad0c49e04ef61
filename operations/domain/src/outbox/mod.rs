//! Adds messages to the outbox, and reports on those that haven't arrived. The crate `outbox` sends them.

use std::collections::HashSet;
use std::time::Duration;

use api::outbox::DeliveryStatus;
use model::outbox::{Lane, Notification, NotificationKind, RouteMessage};
use model::route::incident::Incident;
use model::{Execution, FileRef, Id, OutboxMessage, Route, Timestamp, Versioned};
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};
use tokio::time::{Instant, sleep};

use crate::{DomainError, Result, Services};

/// Maximum total size of a mail's attachments.
pub const MAX_ATTACHMENT_BYTES: u64 = 20 << 20;
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(25);
const SAMPLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time for which a message may wait for its first attempt without being listed.
const LISTING_DELAY: Duration = Duration::from_secs(60);
/// Maximum number of listed messages that are undelivered, and of those that wait in each lane.
const MAX_LISTED: u64 = 100;

/// Adds a message, unless it was added before.
pub async fn add(services: &Services, message: &OutboxMessage) -> Result<()> {
    services.store.insert_or_ignore(message).await?;
    services.publish_change::<OutboxMessage>(message.id);
    Ok(())
}

/// Returns the route of a message, or else the one that has its name now; `None` if that is disabled. It bypasses the
/// cache, which may lack a route that another node has already used.
pub(crate) async fn route_of(services: &Services, message: &RouteMessage) -> Result<Option<Route>> {
    let route = match services.store.read::<Route>(message.id).await? {
        Some(route) => Some(route),
        None => services.store.find_first::<Route>(&Query::eq("ref", message.reference.as_str())).await?,
    };
    Ok(route.map(|route| route.doc).filter(|route| route.enabled))
}

/// Fails if the files are too large for a mail.
pub fn check_files(files: &[FileRef]) -> Result<()> {
    if let Some(file) = files.iter().find(|file| file.is_secret) {
        return Err(DomainError::Invalid(format!("The file \"{}\" is secret, so it can't be sent.", file.name)));
    }
    let size = files.iter().map(|file| file.size).fold(0, u64::saturating_add);
    if size <= MAX_ATTACHMENT_BYTES {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "The files have {size} bytes, and the limit for a mail is {} MiB. Compress them, or send a link.",
        MAX_ATTACHMENT_BYTES >> 20
    )))
}

/// Has the node that sends a route's messages make one attempt. The inner error explains why it failed.
pub async fn send_sample(services: &Services, route: &Route, notification: Notification) -> Result<Result<(), String>> {
    let (id, deadline) = (Id::fresh(services.now()), Instant::now() + SAMPLE_TIMEOUT);
    let notification = Notification { kind: NotificationKind::Test, ..notification };
    add(services, &OutboxMessage::for_route(id, route, notification, services.now())).await?;
    let outcome = loop {
        sleep(SAMPLE_CHECK_INTERVAL).await;
        if let Some(sample) = services.store.read::<OutboxMessage>(id).await?.filter(|sample| sample.is_done) {
            break sample.doc.failure.map_or(Ok(()), |failure| Err(failure.reason));
        }
        if Instant::now() >= deadline {
            break Err(format!(
                "The sample wasn't delivered within {} seconds. Either the receiver is slow, or no node with the role \
                 scheduler is running. A chat route also needs a node with the role chatops.",
                SAMPLE_TIMEOUT.as_secs()
            ));
        }
    };
    services.store.remove::<OutboxMessage>(id).await?;
    Ok(outcome)
}

/// Selects a lane's waiting messages, oldest first.
pub fn waiting(lane: Lane) -> Query {
    waiting_since(lane, Timestamp::default())
}

/// Like [`waiting`], but only those that were created since a time.
pub fn waiting_since(lane: Lane, since: Timestamp) -> Query {
    Query::filter(Condition::Ge(lane.waiting_key(), since.into())).order(Order::Asc(lane.waiting_key()))
}

/// Selects the messages that were given up, latest first.
pub fn undelivered() -> Query {
    failed().and(Condition::Present("is_undelivered"))
}

fn failed() -> Query {
    Query::filter(Condition::Ge("failed_at", Timestamp::default().into())).order(Order::Desc("failed_at"))
}

pub async fn status(services: &Services, route: Id) -> Result<DeliveryStatus> {
    let own = |query: Query| query.and(Condition::Eq("route_channel", OutboxMessage::channel_of_route(route).into()));
    let (store, mut status) = (&services.store, DeliveryStatus::default());
    for lane in Lane::ALL {
        status.waiting += store.count_all::<OutboxMessage>(&own(waiting(lane))).await?;
    }
    if let Some(last) = store.find_first::<OutboxMessage>(&own(failed())).await? {
        status.last_error = last.doc.failure.map(|failure| failure.reason);
        status.undelivered = store.count_all::<OutboxMessage>(&own(undelivered())).await?;
    }
    Ok(status)
}

/// Returns the messages in `scope` that have failed, wait behind one that has, or are overdue, oldest first. They have
/// the current refs of their routes.
pub async fn unsent(services: &Services, scope: Option<Condition>) -> Result<Vec<OutboxMessage>> {
    let (mut messages, overdue) = (Vec::new(), services.now().saturating_sub(LISTING_DELAY));
    for mut query in [waiting(Lane::Direct), waiting(Lane::Chat), undelivered()] {
        query.conds.extend(scope.clone());
        let found = services.store.find_all::<OutboxMessage>(&query.limit(MAX_LISTED)).await?;
        messages.extend(found.into_iter().map(|message| message.doc));
    }
    messages.retain(|message| !message.is_sample());
    let failing = messages.iter().filter(|message| !message.is_done && message.failure.is_some());
    let blocked: HashSet<String> = failing.map(|message| message.channel.clone()).collect();
    messages.retain(|message| {
        message.is_done
            || blocked.contains(&message.channel)
            || message.created_at
                < if message.is_about_job() {
                    overdue.saturating_sub(model::outbox::MAX_SUMMARY_DELAY)
                } else {
                    overdue
                }
    });
    messages.sort_by_key(|message| (message.created_at, message.id));
    messages.dedup_by_key(|message| message.id);
    let routes = services.catalog.routes().await?;
    for routed in messages.iter_mut().filter_map(|message| message.route.as_mut()) {
        if let Some(route) = routes.iter().find(|route| route.id == routed.id) {
            routed.reference.clone_from(&route.reference);
        }
    }
    Ok(messages)
}

/// Returns `true` if a message asks for a response to an inquiry that has ended. Its incident is the inquiry's id.
pub async fn is_obsolete(services: &Services, message: &OutboxMessage) -> Result<bool, StoreError> {
    let request = message.route.as_ref().filter(|route| route.notification.kind == NotificationKind::Approval);
    let Some(id) = request.and_then(|route| route.notification.incident.as_ref()?.parse::<Id>().ok()) else {
        return Ok(false);
    };
    Ok(services.store.read::<Execution>(id).await?.is_none_or(|inquiry| inquiry.status.is_completed()))
}

/// Queues an undelivered message again. Does nothing to one that is still waiting.
pub async fn retry(services: &Services, mut message: Versioned<OutboxMessage>) -> Result<()> {
    if !message.is_done {
        return Ok(());
    }
    if let Some(routed) = &mut message.doc.route {
        let Some(route) = route_of(services, routed).await? else {
            return Err(DomainError::Invalid(format!(
                "The route \"{}\" has been removed or disabled. Restore it first, or dismiss the message.",
                routed.reference
            )));
        };
        // The recovery may have arrived already, and the last message must not say that the job is failing.
        let notification = &mut routed.notification;
        if matches!(notification.kind, NotificationKind::Failed | NotificationKind::Late)
            && let Some(key) = &notification.incident
            && let Some(id) = key.split('-').next().and_then(|id| id.parse().ok())
            && services
                .store
                .read::<Incident>(id)
                .await?
                .is_none_or(|incident| incident.problem.is_none() || incident.key() != *key)
        {
            notification.kind = NotificationKind::Recovered;
            notification.subject.push_str(" (has recovered since)");
        }
        // A route that was removed and restored has a new id.
        (routed.id, message.doc.channel) = (route.id, OutboxMessage::channel_of_route(route.id));
    }
    let Some(failure) = &mut message.doc.failure else {
        return Err(DomainError::Invalid("The message has already been delivered or dismissed.".to_owned()));
    };
    // Its retention counts from this time.
    failure.at = services.now();
    (message.doc.is_done, message.doc.retried_at) = (false, Some(services.now()));
    update(services, &message).await
}

/// Stops sending and reporting a message. It stays stored, so that a repeated step doesn't add it again.
pub async fn dismiss(services: &Services, mut message: Versioned<OutboxMessage>) -> Result<()> {
    (message.doc.is_done, message.doc.failure) = (true, None);
    update(services, &message).await
}

async fn update(services: &Services, message: &Versioned<OutboxMessage>) -> Result<()> {
    let mut batch = Batch::new();
    batch.update(message);
    services.store.commit(batch).await?;
    services.publish_change::<OutboxMessage>(message.id);
    Ok(())
}
