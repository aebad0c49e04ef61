//! The bus of a cluster: [`bus::Bus`] over RabbitMQ.
//!
//! Subscribers and consumers use the process's own [`bus::LocalBus`], which this adapter connects to the broker:
//!
//! ```text
//! publish ─▶ subscribers of this process
//!        └─▶ send buffer ─▶ events exchange ─▶ queue of each other process ─▶ its subscribers
//! enqueue ─▶ a consumer of this process with a free slot
//!        └─▶ jobs exchange ─▶ quorum queue ─▶ a consumer of any process     (confirmed, acknowledged)
//!        └─▶ outbox, if its source has sent many ─▶ jobs exchange, when it is the source's turn
//!        └─▶ local queue of this process, while the broker is unavailable
//! ```
//!
//! [`RabbitBus::open`] doesn't wait for a broker: the node works without one, [`Bus::health_check`] reports what is
//! missing, and connections are restored automatically. The store holds the work, so a lost or repeated message costs
//! only time.
//!
//! | module | content |
//! |---|---|
//! | `options`, `connect`, `connection`, `session` | the brokers' addresses; opening, restoring and ending a connection |
//! | `topology`, `destination`, `wire` | exchanges and queues on the broker; message formats |
//! | `publish`, `consume` | publishing with confirms; receiving with acknowledgements |
//! | `jobs` | jobs and dead letters between this process's queues and the broker's |
//! | `outbox`, `pacing` | holding back the jobs of busy sources, which keeps the broker's queues short and fair |
//! | `event_sender`, `events`, `event_sequence` | sending and receiving events, and detecting lost ones |
//! | `lane`, `listener`, `replay` | activity, which only processes with a listener receive |
//! | `members` | the state of each broker, for the check of redundancy |

mod connect;
mod connection;
mod consume;
mod destination;
mod error;
mod event_sender;
mod event_sequence;
mod events;
mod jobs;
mod lane;
mod listener;
mod members;
mod options;
mod outbox;
mod pacing;
mod publish;
mod replay;
mod session;
mod topology;
mod wire;

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bus::{Bus, BusError, Consumer, DeadLetter, Event, Fanout, Job, Listener, LocalBus, Queue, Subscription, Topic};
use futures::FutureExt;
use futures::future::join_all;
use model::cluster::members::MemberSet;
use model::{PoolName, abort_on_panic};
use tokio::sync::{Mutex, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use connection::{CurrentConnection, OpenConnection};
use destination::Destination;
use error::{CallError, Disconnected};
use event_sender::UnsentEvents;
use listener::{Listeners, RabbitListener};
use options::Broker;
pub use options::{OptionsError, RabbitOptions, TlsOptions};
use pacing::Outboxes;

const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// Time that [`RabbitBus::close`] waits for buffered jobs to be sent, and again for events.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const TASK_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(4);

/// The bus of one node of a cluster. Clones share it. It works until [`RabbitBus::close`].
#[derive(Clone)]
pub struct RabbitBus(Arc<Adapter>);

struct Adapter {
    options: RabbitOptions,
    brokers: Vec<Broker>,
    /// Name of this process, also unique after a restart.
    process: String,
    local: LocalBus,
    /// Events for the other processes.
    outgoing: Arc<Fanout>,
    unsent_events: Mutex<UnsentEvents>,
    listeners: watch::Sender<Listeners>,
    publishing: watch::Receiver<CurrentConnection>,
    consuming: watch::Receiver<CurrentConnection>,
    /// Last known lengths of the broker's queues.
    broker_lens: Mutex<HashMap<Destination, (Instant, usize)>>,
    outboxes: Outboxes,
    /// In the order of `brokers`.
    probes: Mutex<Vec<Option<members::Probe>>>,
    tasks: TaskTracker,
    cancel: CancellationToken,
}

impl RabbitBus {
    /// Starts to connect and returns immediately. Must be called within a Tokio runtime.
    pub fn open(options: RabbitOptions) -> Result<Self, OptionsError> {
        let (publish_state, publishing) = watch::channel(Err(Disconnected::Starting));
        let (consume_state, consuming) = watch::channel(Err(Disconnected::Starting));
        let outgoing = Arc::new(Fanout::new(options.local.subscriber_buffer));
        let adapter = Arc::new(Adapter {
            brokers: options.brokers()?,
            process: format!("{}:{:016x}", options.node, rand::random::<u64>()),
            local: LocalBus::new(options.local.clone()),
            unsent_events: Mutex::new(UnsentEvents::new(outgoing.subscribe(&Topic::ALL))),
            listeners: watch::Sender::default(),
            outgoing,
            publishing,
            consuming,
            broker_lens: Default::default(),
            outboxes: Outboxes::default(),
            probes: Mutex::default(),
            tasks: TaskTracker::new(),
            cancel: CancellationToken::new(),
            options,
        });
        let task = adapter.clone();
        adapter.tasks.spawn(abort_on_panic("the publisher to RabbitMQ", async move {
            task.keep_connected("publish", publish_state, |live| task.send_events(live).boxed()).await;
        }));
        let task = adapter.clone();
        adapter.tasks.spawn(abort_on_panic("the consumer from RabbitMQ", async move {
            let receiving = task.keep_connected("consume", consume_state, |live| task.receive(live).boxed());
            tokio::join!(receiving, task.cancel.run_until_cancelled(task.report_outages()));
        }));
        let task = adapter.clone();
        adapter.tasks.spawn(abort_on_panic("the sender of jobs to RabbitMQ", async move {
            let sending = join_all(Queue::ALL.map(|queue| task.share_jobs(queue)));
            task.cancel.run_until_cancelled(async { tokio::join!(sending, task.send_held_jobs()) }).await;
        }));
        Ok(Self(adapter))
    }

    /// Waits until everything is connected; after `max_wait` it returns the last error.
    pub async fn ready(&self, max_wait: Duration) -> Result<(), BusError> {
        let deadline = Instant::now() + max_wait;
        loop {
            let result = self.health_check().await;
            if result.is_ok() || Instant::now() >= deadline {
                return result;
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    /// Sends buffered messages to the broker, ends every subscription and consumer, and disconnects.
    pub async fn close(&self) {
        let adapter = &*self.0;
        let sending = async {
            for queue in Queue::ALL {
                adapter.send_stalled_jobs(queue, Duration::ZERO).await;
            }
            adapter.flush_held_jobs().await;
        };
        // The store has the work that is not sent by then.
        let _ = timeout(FLUSH_TIMEOUT, sending).await;
        // The last message of events tells the others that this process holds nothing.
        adapter.outboxes.clear();
        adapter.local.close();
        adapter.outgoing.close();
        // The connection ends once the remaining events are sent.
        let mut publishing = adapter.publishing.clone();
        let _ = timeout(FLUSH_TIMEOUT, publishing.wait_for(Result::is_err)).await;
        adapter.cancel.cancel();
        let _ = timeout(FLUSH_TIMEOUT, adapter.close_probes()).await;
        adapter.tasks.close();
        if timeout(TASK_SHUTDOWN_TIMEOUT, adapter.tasks.wait()).await.is_err() {
            tracing::warn!(left = adapter.tasks.len(), "parts of the bus did not end in time");
        }
    }
}

impl Adapter {
    /// Receives everything that the broker has for this process over one connection.
    async fn receive(&self, live: Arc<OpenConnection>) -> lapin::Result<()> {
        let declaring = async {
            if let Err(error) = self.declare_recent(&live).await {
                tracing::warn!(%error, "the queue of recent events is unavailable; streams that resume may lose events");
            }
            std::future::pending().await
        };
        tokio::select! {
            never = declaring => never,
            ended = self.receive_all_jobs(&live) => ended,
            ended = self.receive_dead_letters(&live) => ended,
            ended = self.receive_events(&live) => ended,
        }
    }

    async fn check(&self) -> Result<(), CallError> {
        if !self.consuming.borrow().as_ref().map_err(Disconnected::clone)?.receives_events.load(Ordering::Acquire) {
            return Err(CallError::NotSubscribed);
        }
        match self.publish(None, "probe", String::new(), b"{}").await? {
            true => Ok(()),
            false => Err(self.give_up_publishing(CallError::ProbeRejected)),
        }
    }
}

#[async_trait]
impl Bus for RabbitBus {
    fn publish(&self, event: Arc<Event>) {
        self.0.outgoing.publish(&event);
        self.0.local.publish(event);
    }

    fn subscribe(&self, topics: &[Topic]) -> Subscription {
        self.0.local.subscribe(topics)
    }

    fn listen(&self) -> Option<Box<dyn Listener>> {
        Some(Box::new(RabbitListener::new(self.clone())))
    }

    async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        self.0.local.health_check().await?;
        self.0.enqueue(queue, job).await
    }

    async fn pass_on(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        self.0.send(queue, &job).await
    }

    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError> {
        self.0.local.consume(queue, prefetch).await
    }

    /// While the broker is unavailable, only the jobs that wait in this process are counted.
    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError> {
        Ok(self.0.waiting(&queue.into()).await)
    }

    async fn pool_queue_len(&self, pool: &PoolName) -> Result<usize, BusError> {
        Ok(self.0.waiting(&Destination::for_pool(pool)).await)
    }

    async fn health_check(&self) -> Result<(), BusError> {
        self.0.local.health_check().await?;
        let checked = timeout(HEALTH_CHECK_TIMEOUT, self.0.check()).await;
        Ok(checked.map_err(|_| CallError::ProbeUnconfirmed)??)
    }

    async fn members(&self) -> Option<MemberSet> {
        Some(self.0.observe_brokers().await)
    }

    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError> {
        self.0.local.dead_letters()
    }
}

impl fmt::Debug for RabbitBus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RabbitBus").field(&self.0.process).finish()
    }
}
