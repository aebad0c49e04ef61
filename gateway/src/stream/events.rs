//! `GET /stream`: the event stream.
//!
//! StackStorm's events have no ids. A client that asks for them (`ids=true`) or sends the last one that it saw
//! (`Last-Event-ID`) gets them, and with that the events that it missed. If some of these are no longer known, an event
//! `st2.stream__lost` comes first. A client without ids would gain nothing by reconnecting, so it stays connected when
//! events are lost.

use std::sync::Arc;

use api::EventStream;
use api::stream::{CollectionChangeEvent, StreamEvents};
use auth::Permission;
use bus::{Change, Event};
use bytes::{Bytes, BytesMut};
use model::{Execution, Id};
use store::StoreExt;
use tokio::time::Instant;

use super::batch::Batch;
use super::client::StreamClient;
use super::filter::{Filter, Meta};
use super::history::EventId;
use super::hub::{EventForm, StreamItem};
use super::{HEARTBEAT, frame};
use crate::api::executions::visibility;
use crate::http::{Handler, RequestContext, Response, Result, Spec};

struct Client {
    events: StreamClient,
    filter: Filter,
    /// Sent before anything else, the next one last.
    greeting: Vec<Bytes>,
    ended: bool,
    with_ids: bool,
    /// Events that the client missed, the next one last.
    missed: Vec<(EventId, Arc<Event>)>,
    /// Events with lower numbers are among the missed ones.
    from: u64,
    /// Execution whose completion ends the stream, while the client may have missed that.
    unseen: Option<Id>,
    /// `None` if the client gets each event at once.
    batch: Option<Batch>,
}

/// Says that a list has to be read again. Only batches have it, because a collection may change thousands of times a
/// second. It has no id, and isn't repeated for a client that reconnects.
const COLLECTION_CHANGED: &str = "st2.collection__change";

/// Sent to clients that missed events which are no longer known.
const LOST: Bytes = Bytes::from_static(b"event: st2.stream__lost\ndata: {}\n\n");

impl Handler for StreamEvents {
    const SPEC: Spec = Spec::requires("Stream events.", Permission::StreamView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<EventStream>> {
        let events = StreamClient::subscribe(&ctx).await?;
        let query = Self::query(&ctx)?;
        let filter = Filter::parse(&query, ctx.isolated_user())?;
        // Clients request an execution first and listen then: it may have ended in between.
        let unseen = filter.last();
        let mut client = Client {
            events,
            filter,
            greeting: vec![HEARTBEAT],
            ended: false,
            with_ids: query.ids,
            missed: Vec::new(),
            from: 0,
            unseen,
            batch: query.every.as_deref().map(Batch::parse).transpose()?,
        };
        if let Some(seen) = ctx.header("last-event-id").or(query.last_event_id.as_deref()) {
            client.go_on(seen);
        }
        Ok(super::reply(futures::stream::unfold(client, |mut client| async {
            let frame = client.next().await?;
            Some((frame, client))
        })))
    }
}

/// Returns `false` for an event about an execution whose action the caller's roles hide.
fn can_see(ctx: &RequestContext, event: &Meta) -> bool {
    event.action.as_deref().is_none_or(|action| visibility::shows_action(ctx, action))
}

impl Client {
    /// Continues after the event that the client saw last.
    fn go_on(&mut self, seen: &str) {
        self.with_ids = true;
        let history = &self.events.ctx.gateway.hub.history;
        // Later events are received, earlier ones come from the history.
        self.from = history.next();
        let missed = seen.parse().map(|seen| history.after(seen));
        if !missed.as_ref().is_ok_and(|missed| missed.complete) {
            self.greeting.insert(0, LOST);
        }
        self.missed = missed.map(|missed| missed.events).unwrap_or_default();
        self.missed.retain(|(id, _)| id.number < self.from);
        self.missed.reverse();
    }

    /// Adds the event that ends the stream after all missed ones, if the execution has completed. While the store is
    /// unavailable, this is called again before each event and heartbeat.
    async fn check_execution(&mut self, execution: Id) {
        let services = self.events.ctx.services();
        match services.store.read::<Execution>(execution).await {
            Ok(found) => {
                self.unseen = None;
                if let Some(execution) = found.filter(|execution| execution.status.is_completed()) {
                    // No node has given this event a number.
                    let id = EventId { at: services.now().as_micros(), life: 0, number: 0 };
                    self.missed.insert(0, (id, Arc::new(Event::Execution(Change::Update, Arc::new(execution)))));
                }
            }
            Err(error) => {
                tracing::warn!(%execution, %error, "can't determine whether a stream's execution has completed")
            }
        }
    }

    /// Returns the next bytes to send; `None` ends the stream.
    async fn next(&mut self) -> Option<Bytes> {
        if self.ended {
            return None;
        }
        if let Some(bytes) = self.greeting.pop() {
            return Some(bytes);
        }
        if let Some(execution) = self.unseen {
            self.check_execution(execution).await;
        }
        while let Some((id, event)) = self.missed.pop() {
            let forms = self.events.ctx.gateway.hub.forms(&event).await;
            if let Some(bytes) = self.take(id, &forms).await {
                return Some(bytes);
            }
        }
        let silence = Instant::now() + self.events.ctx.gateway.options.limits.heartbeat;
        loop {
            let due = self.batch.as_ref().and_then(Batch::due);
            if due.is_some_and(|due| due <= Instant::now()) {
                return Some(self.take_batch().await);
            }
            match self.events.next(due.unwrap_or(silence)).await? {
                StreamItem::Silence if due.is_some() => {}
                StreamItem::Silence => return Some(HEARTBEAT),
                StreamItem::Event { id, .. } if id.number < self.from => {}
                StreamItem::Event { id, event, forms } => {
                    if let Some(batch) = &mut self.batch {
                        if forms.iter().any(|form| self.filter.wants(&form.meta)) {
                            batch.add_event(id, &event, forms);
                        }
                    } else if let Some(bytes) = self.take(id, &forms).await {
                        return Some(bytes);
                    }
                }
                StreamItem::Changed(collection) => {
                    if let Some(batch) = self.batch.as_mut().filter(|_| self.filter.names(COLLECTION_CHANGED)) {
                        batch.add_collection(collection);
                    }
                }
                // The stream goes on: reconnecting wouldn't bring the events back.
                StreamItem::Lost => {
                    self.unseen = self.filter.last();
                    return Some(if self.with_ids { LOST } else { HEARTBEAT });
                }
                StreamItem::Lagged(count) if self.with_ids => {
                    tracing::info!(count, "disconnecting a slow stream client; it can resume from its last event id");
                    return None;
                }
                StreamItem::Lagged(count) => {
                    tracing::info!(count, "a slow stream client has missed events");
                    self.unseen = self.filter.last();
                    return Some(HEARTBEAT);
                }
            }
        }
    }

    /// Returns the frames of everything that waits in the batch.
    async fn take_batch(&mut self) -> Bytes {
        let (collections, events) = self.batch.as_mut().map(Batch::take).unwrap_or_default();
        let mut frames = BytesMut::new();
        for collection in collections {
            frames.extend_from_slice(&frame(COLLECTION_CHANGED, &CollectionChangeEvent { collection }));
        }
        for (id, forms) in events {
            frames.extend_from_slice(&self.take(id, &forms).await.unwrap_or_default());
            if self.ended {
                break;
            }
        }
        frames.freeze()
    }

    /// Returns the frames of an event that this client wants. The id is in the last one: a client that is cut off
    /// before gets the whole event again.
    async fn take(&mut self, id: EventId, forms: &[EventForm]) -> Option<Bytes> {
        let mut wanted: Vec<Bytes> = Vec::new();
        for form in forms.iter().filter(|form| self.filter.wants(&form.meta) && can_see(&self.events.ctx, &form.meta)) {
            let Some(frame) = form.frame.clone().await else { continue };
            wanted.push(frame);
            if self.filter.ends(&form.meta) {
                self.ended = true;
                break;
            }
        }
        match wanted.as_slice() {
            [] => None,
            [one] if !self.with_ids => Some(one.clone()),
            [first @ .., last] => {
                let mut all = BytesMut::new();
                first.iter().for_each(|frame| all.extend_from_slice(frame));
                if self.with_ids {
                    all.extend_from_slice(format!("id: {id}\n").as_bytes());
                }
                all.extend_from_slice(last);
                Some(all.freeze())
            }
        }
    }
}
