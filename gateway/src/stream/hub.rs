//! One subscription to the bus for all stream clients: each event is encoded once and sent to all of them.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::stream::{AnnouncementEvent, ChangedCollection};
use bus::{Change, Event, SubscriptionItem, Topic};
use bytes::Bytes;
use domain::executions::show::view::{self, ViewOptions};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use model::{Collection, Execution, Id, Resource};
use quick_cache::sync::Cache;
use store::StoreExt;
use tokio::sync::broadcast;
use tokio::time::{Duration, Instant, MissedTickBehavior, interval, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::api::executions::row;
use crate::auth::authenticator::Authenticator;
use crate::auth::rate::QuotaPool;
use crate::options::GatewayOptions;

use super::backlog::{Backlog, Meter, Ticket, WaitingEvent};
use super::filter::{EventKind, Meta};
use super::history::{History, weight};
use super::listening::{IDLE_CHECK_INTERVAL, Listening};
use super::{OUTPUT_CREATED, frame};

/// One of the forms in which the stream shows an event.
#[derive(Debug)]
pub struct EventForm {
    pub meta: Arc<Meta>,
    /// Encodes the event once, when the first client wants it; `None` if it can't be shown. Every client that waits
    /// continues the work, so none can hold up the others by not reading.
    pub frame: Shared<BoxFuture<'static, Option<Bytes>>>,
}

#[derive(Debug, Clone)]
pub enum StreamItem {
    Event(Arc<Ticket>),
    /// Something has changed in this collection.
    Changed(ChangedCollection),
    /// Events were lost: a client that follows a resource has to read it again.
    Lost,
    /// This client can't keep up, and has missed as many events.
    Lagged(u64),
    /// Nothing came in time.
    Silence,
}

/// Distributes events to stream clients.
#[derive(Debug)]
pub struct StreamHub {
    options: Arc<GatewayOptions>,
    pub(super) sender: broadcast::Sender<StreamItem>,
    pub(super) clients: QuotaPool,
    /// Owners by execution, for output.
    owners: Cache<Id, Owner>,
    pub(super) history: History,
    backlog: Backlog,
    pub(super) listening: Listening,
    pub(super) stopping: CancellationToken,
}

/// The facts that decide who sees an execution's output.
#[derive(Debug, Clone, Default)]
struct Owner {
    user: Option<String>,
    governing_actions: Vec<String>,
}

const MAX_CACHED_OWNERS: usize = 10_000;

/// Shortest time between notices of changed collections. One for each change would use up the backlog of all clients, for
/// example while a large pack is registered.
const CHANGES_INTERVAL: Duration = Duration::from_millis(20);

/// Collections of whose changes clients are told, with their names in the API.
const COLLECTIONS: [(&Collection, ChangedCollection); 12] = [
    (model::Action::COLLECTION, ChangedCollection::Actions),
    (model::KeyValue::COLLECTION, ChangedCollection::Keys),
    (model::Pack::COLLECTION, ChangedCollection::Packs),
    (model::PackDeployment::COLLECTION, ChangedCollection::Packs),
    (model::Policy::COLLECTION, ChangedCollection::Policies),
    (model::Rule::COLLECTION, ChangedCollection::Rules),
    (model::RuleBreaker::COLLECTION, ChangedCollection::Rules),
    (model::RuleMute::COLLECTION, ChangedCollection::Rules),
    (model::SensorType::COLLECTION, ChangedCollection::SensorTypes),
    (model::SensorReport::COLLECTION, ChangedCollection::SensorStates),
    (model::TriggerInstance::COLLECTION, ChangedCollection::TriggerInstances),
    (model::TriggerType::COLLECTION, ChangedCollection::TriggerTypes),
];

impl StreamHub {
    pub fn new(options: Arc<GatewayOptions>) -> Self {
        Self {
            sender: broadcast::Sender::new(options.limits.stream_backlog.max(16)),
            clients: QuotaPool::default(),
            owners: Cache::new(MAX_CACHED_OWNERS),
            history: History::default(),
            backlog: Backlog::default(),
            listening: Listening::default(),
            stopping: CancellationToken::new(),
            options,
        }
    }

    /// Forwards events from the bus to the clients until `cancel`.
    pub async fn run(&self, authenticator: &Authenticator, cancel: &CancellationToken) {
        let topics = [Topic::Execution, Topic::Output, Topic::Announcement, Topic::Alias, Topic::Content];
        let mut events = self.options.services.bus.subscribe(&topics);
        // Earlier events never came here.
        self.history.record_gap(self.options.services.now());
        let mut idle_checks = interval(IDLE_CHECK_INTERVAL);
        idle_checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut changed, mut next_notice) = (BTreeSet::new(), Instant::now());
        loop {
            let received = tokio::select! {
                biased;
                () = cancel.cancelled() => break,
                () = sleep_until(next_notice), if !changed.is_empty() => {
                    for name in std::mem::take(&mut changed) {
                        // Fails only if there are no clients.
                        drop(self.sender.send(StreamItem::Changed(name)));
                    }
                    next_notice = Instant::now() + CHANGES_INTERVAL;
                    continue;
                }
                _ = idle_checks.tick() => {
                    self.listening.stop_if_idle();
                    continue;
                }
                received = events.next() => received,
            };
            match received {
                None => break,
                Some(SubscriptionItem::Lost(count)) => {
                    tracing::warn!(count, "the event stream lost events");
                    self.history.record_gap(self.options.services.now());
                    authenticator.forget_all();
                    // Fails only if there are no clients.
                    drop(self.sender.send(StreamItem::Lost));
                }
                Some(SubscriptionItem::Event(event)) => match event.as_ref() {
                    Event::Content { collection, .. } => {
                        authenticator.forget_collection(collection);
                        let listed = COLLECTIONS.iter().find(|(known, _)| known.name == collection);
                        changed.extend(listed.map(|(_, name)| *name));
                    }
                    Event::Cancel { .. } => {}
                    _ => self.forward(event).await,
                },
            }
        }
        self.stopping.cancel();
    }

    async fn forward(&self, event: Arc<Event>) {
        let id = self.history.push(&event, self.options.services.now());
        if self.sender.receiver_count() > 0 {
            let (forms, bytes) = (self.forms(&event, self.backlog.meter(id)).await, weight(&event));
            let ticket = self.backlog.insert(id, WaitingEvent { event, forms }, bytes);
            // Fails only if there are no clients.
            drop(self.sender.send(StreamItem::Event(Arc::new(ticket))));
        }
    }

    /// Returns the forms in which the stream shows an event: for an execution the liveaction's, its own, and its row.
    pub(super) async fn forms(&self, event: &Arc<Event>, meter: Meter) -> Vec<EventForm> {
        let other = |name| Meta {
            name,
            about: EventKind::Other,
            action: None,
            governing_actions: Vec::new(),
            id: None,
            completed: false,
            user: None,
        };
        let all = match event.as_ref() {
            Event::Execution(change, execution) => {
                let form = |name: &str, about, id| Meta {
                    name: format!("st2.{name}__{}", suffix(*change)),
                    about,
                    action: Some(execution.action.clone()),
                    governing_actions: execution.governing_actions().map(str::to_owned).collect(),
                    id: Some(id),
                    completed: execution.status.is_completed(),
                    user: execution.user().map(str::to_owned),
                };
                vec![
                    form("liveaction", EventKind::Liveaction, execution.liveaction_id),
                    form("execution", EventKind::Execution, execution.id),
                    form("execution", EventKind::Row, execution.id),
                ]
            }
            Event::Output(chunk) => {
                let Owner { user, governing_actions } = self.owner_of(chunk.execution_id).await.unwrap_or_default();
                vec![Meta {
                    about: EventKind::Output,
                    action: Some(chunk.action_ref.clone()),
                    id: Some(chunk.execution_id),
                    user,
                    governing_actions,
                    ..other(OUTPUT_CREATED.to_owned())
                }]
            }
            Event::Announcement { route, .. } => vec![other(format!("st2.announcement__{route}"))],
            Event::Alias(change, _) => vec![other(format!("st2.actionalias__{}", suffix(*change)))],
            Event::Content { .. } | Event::Cancel { .. } => Vec::new(),
        };
        let form = |meta: Meta| {
            let (meta, meter) = (Arc::new(meta), meter.clone());
            let measure = move |frame: &Option<Bytes>| meter.add(frame.as_ref().map_or(0, Bytes::len));
            let frame = render(self.options.clone(), event.clone(), meta.clone()).inspect(measure).boxed().shared();
            EventForm { meta, frame }
        };
        all.into_iter().map(form).collect()
    }

    /// Returns the owner of the execution that wrote output; `None` if every client sees all output.
    async fn owner_of(&self, execution: Id) -> Option<Owner> {
        let services = &self.options.services;
        if !self.options.auth.access.isolation
            && !services.settings.filter_executions
            && services.rbac.teams().await.ok()?.is_empty()
        {
            return None;
        }
        if let Some(owner) = self.owners.get(&execution) {
            return Some(owner);
        }
        // If the owner is unknown, restricted clients don't get the output, and the next chunk asks again.
        let found = services.store.read::<Execution>(execution).await.ok()??;
        let governing_actions = found.governing_actions().map(str::to_owned).collect();
        let owner = Owner { user: found.user().map(str::to_owned), governing_actions };
        self.owners.insert(execution, owner.clone());
        Some(owner)
    }
}

/// Returns the frame of an event in one of its forms; `None` if it can't be shown.
async fn render(gateway: Arc<GatewayOptions>, event: Arc<Event>, meta: Arc<Meta>) -> Option<Bytes> {
    let (services, name) = (&gateway.services, &meta.name);
    match event.as_ref() {
        Event::Execution(change, execution) => {
            let options = ViewOptions { fresh: *change == Change::Create, ..ViewOptions::default() };
            let encoded = match meta.about {
                EventKind::Liveaction => view::liveaction(services, execution).await.map(|live| frame(name, &live)),
                EventKind::Row => row::read(services, execution).await.map(|row| frame(name, &row)),
                _ => view::execution(services, execution, options).await.map(|shown| frame(name, &shown)),
            };
            let encoded = encoded.inspect_err(|error| {
                tracing::warn!(execution = %execution.id, %error, "an event could not be shown on the stream");
            });
            encoded.ok()
        }
        Event::Output(chunk) => Some(super::chunk_frame(model::OutputChunk::clone(chunk))),
        Event::Announcement { payload, trace_context, .. } => {
            Some(frame(name, &AnnouncementEvent { payload: payload.clone(), trace_context: trace_context.clone() }))
        }
        Event::Alias(_, alias) => Some(frame(name, &**alias)),
        Event::Content { .. } | Event::Cancel { .. } => None,
    }
}

const fn suffix(change: Change) -> &'static str {
    match change {
        Change::Create => "create",
        Change::Update => "update",
        Change::Delete => "delete",
    }
}
