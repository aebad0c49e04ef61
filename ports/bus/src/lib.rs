//! The message port.
//!
//! * [`Event`]s go to every subscriber of their [`Topic`] on every node (stream, caches, timers). Those that grow with
//!   the number of executions go only to nodes with a [`Listener`].
//! * [`Job`]s go to one consumer of a [`Queue`] (rules engine, scheduler, runners). Their [`Source`]s take turns.
//!
//! [`Bus`] is the port; [`local`] is the in-process adapter. Every adapter passes the `contract` suite. Messages only
//! notify: the store holds the work, and the recovery tasks find there what was lost, repeated or reordered here.

mod content_changes;
#[cfg(feature = "contract")]
#[path = "../tests/contract/mod.rs"]
pub mod contract;
mod error;
mod fair_queue;
mod fanout;
pub mod local;
pub mod message;
mod monitor;
pub mod port;
mod queue;

pub use content_changes::{ContentChange, ContentChanges};
pub use error::BusError;
pub use fair_queue::FairQueue;
pub use fanout::{Fanout, Subscription, SubscriptionItem};
pub use local::{LocalBus, LocalBusOptions};
pub use message::{Change, DeadLetter, Event, Job, Queue, Route, Source, Topic};
pub use port::{Bus, Listener};
pub use queue::{Consumer, Delivery, JobQueue};
