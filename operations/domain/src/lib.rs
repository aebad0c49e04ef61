//! Operations on resources that all roles share: request and change executions, dispatch triggers, keep rules and their
//! triggers consistent, look resources up, access the datastore, and mask secrets.
//!
//! [`Services`] bundles the ports (store, bus, coordinator, clock) with settings and caches; roles share it in an
//! `Arc`. Each change is one commit to the store, followed by an event or job on the bus. If that gets lost, the work
//! is only delayed, because recovery finds it in the store.
//!
//! The life of an execution is in [`executions`]. The first line of each module says what it does.

pub mod action_token;
pub mod aliases;
pub mod audit;
pub mod catalog;
mod chat;
pub mod compiled;
pub mod conflict_retries;
pub mod crash_guard;
pub mod crypto;
pub mod datastore;
mod datastore_quota;
pub mod duty;
pub mod error;
pub mod execution_mask;
pub mod execution_view;
pub mod executions;
pub mod external_secrets;
pub mod flow_control;
pub mod former_secrets;
pub mod jobs;
pub mod key_rotation;
pub mod masking;
pub mod pack_config;
pub mod permits;
pub mod pools;
pub mod protection;
pub mod rendering;
pub mod results;
pub mod rule_matching;
pub mod rule_trials;
pub mod rules;
pub mod runner_leases;
pub mod services;
pub mod stopped_timers;
pub mod token_permissions;
pub mod transaction;
pub mod triggers;
pub mod webhooks;
pub mod workflows;

pub use chat::ChatReceiver;
pub use error::{Denial, DomainError, Missing, Result};
pub use executions::rights::Rbac;
pub use services::{ClusterNodes, ExecutionObserver, Parts, Services, Settings};
