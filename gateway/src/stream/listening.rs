//! Receives the executions and output of other nodes only while a client wants them.
//!
//! The node's history lacks them for the time before. For a client that resumes from then, the bus repeats them.

use std::sync::Arc;
use std::time::Duration;

use bus::{Bus, BusError, Listener, SubscriptionItem, Topic};
use domain::Services;
use model::Timestamp;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::history::{EventId, History, ReplayedEvents};

/// Interval between checks for clients. The node stops listening after a whole one without any, so clients that
/// reconnect, and commands that follow each other, don't wait for the broker.
pub const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
const REPLAY_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub struct Listening(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    period: Option<Arc<Period>>,
    /// There was no client at the last check, or since.
    is_idle: bool,
}

impl Listening {
    /// Keeps the node listening until the result is dropped; `None` on a single node.
    pub async fn join(&self, services: &Services, history: &History) -> Option<Arc<Period>> {
        let period = self.current_period(&*services.bus)?;
        let starting = async || {
            period.listener.ready().await;
            history.next_id(services.now())
        };
        period.start.get_or_init(starting).await;
        Some(period)
    }

    fn current_period(&self, bus: &dyn Bus) -> Option<Arc<Period>> {
        let mut state = self.0.lock();
        state.is_idle = false;
        if state.period.is_none() {
            state.period =
                Some(Arc::new(Period { listener: bus.listen()?, start: OnceCell::new(), earlier: OnceCell::new() }));
        }
        state.period.clone()
    }

    pub fn stop_if_idle(&self) {
        let mut state = self.0.lock();
        let is_idle = state.period.as_ref().is_some_and(|period| Arc::strong_count(period) == 1);
        if std::mem::replace(&mut state.is_idle, is_idle) && is_idle {
            state.period = None;
        }
    }
}

/// A time during which the node listens without a break.
#[derive(Debug)]
pub struct Period {
    listener: Box<dyn Listener>,
    /// The history has the events of all nodes from here on.
    start: OnceCell<EventId>,
    /// The activity before, once a client has needed it.
    earlier: OnceCell<History>,
}

impl Period {
    /// Returns the activity after an event, unless the node's history has all of it.
    pub async fn missing_after(&self, seen: EventId) -> Option<ReplayedEvents> {
        if self.start.get().is_some_and(|start| !start.may_follow(seen)) {
            return None;
        }
        let error = match timeout(REPLAY_TIMEOUT, self.earlier.get_or_try_init(|| self.replay())).await {
            Ok(Ok(earlier)) => return Some(earlier.after(seen)),
            Ok(Err(error)) => error.to_string(),
            Err(_) => "no answer".to_owned(),
        };
        tracing::warn!(error, "can't read the events that a stream client has missed");
        Some(ReplayedEvents { events: Vec::new(), complete: false })
    }

    async fn replay(&self) -> Result<History, BusError> {
        let earlier = History::default();
        let keep = |at: Timestamp, item: SubscriptionItem| match item {
            SubscriptionItem::Event(event) if event.topic() == Topic::Content => {}
            SubscriptionItem::Event(event) => _ = earlier.push(&event, at),
            SubscriptionItem::Lost(_) => earlier.record_gap(at),
        };
        self.listener.replay(&keep).await?;
        Ok(earlier)
    }
}
