//! Operations on resources that all roles share: request and change executions, dispatch triggers, keep rules and their
//! triggers consistent, look resources up, access the datastore, and mask secrets.
//!
//! [`Services`] bundles the ports (store, bus, coordinator, clock) with settings and caches; roles share it in an
//! `Arc`. Each change is one commit to the store, followed by an event or job on the bus. If that gets lost, the work
//! is only delayed, because recovery finds it in the store.
//!
//! The life of an execution is in [`executions`]. The first line of each module says what it does.

pub mod access;
pub mod chat;
pub mod cluster;
pub mod datastore;
pub mod error;
pub mod executions;
pub mod hosts;
pub mod outbox;
pub mod rendering;
pub mod routes;
pub mod rules;
pub mod secret_upkeep;
pub mod secrets;
pub mod services;
pub mod storage;
pub mod triggers;

pub use access::rights::Rbac;
pub use chat::ChatReceiver;
pub use error::{Denial, DomainError, Missing, Result};
pub use services::{ClusterNodes, ExecutionObserver, Feature, Parts, Services, Settings};
