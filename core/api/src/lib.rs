//! The contract of the REST API. The gateway serves it, the Rust client calls it, and the OpenAPI document and the web
//! UI's types are generated from it.
//!
//! Each resource has a module with its [`Endpoint`]s and the types of their queries, bodies and responses. Doc comments
//! on those types and their fields become the descriptions in the OpenAPI document.

pub mod definitions;
mod endpoint;
pub mod list;
mod payload;
pub mod schema;

pub mod accounts;
pub mod actions;
pub mod aliases;
pub mod apikeys;
pub mod apply;
pub mod audit;
pub mod callbacks;
pub mod chat;
pub mod cluster;
pub mod configs;
pub mod executions;
pub mod fault;
pub mod file_schemas;
pub mod files;
pub mod hosts;
pub mod inquiries;
pub mod keys;
pub mod openapi;
pub mod outbox;
pub mod pack_setup;
pub mod packs;
pub mod policies;
pub mod pools;
pub mod purge;
pub mod rbac;
pub mod rbac_switch;
pub mod root;
pub mod routes;
pub mod rule_brakes;
pub mod rule_enforcements;
pub mod rules;
pub mod runner_types;
pub mod schedules;
pub mod script_actions;
pub mod secret_references;
pub mod sensors;
pub mod service_registry;
pub mod sessions;
pub mod shares;
pub mod ssh_keys;
pub mod stream;
pub mod teams;
pub mod test_files;
pub mod tokens;
pub mod traces;
pub mod trigger_instances;
pub mod triggers;
pub mod upgrade_review;
pub mod users;
pub mod webhooks;
pub mod workflow_tests;
pub mod workflows;

pub use endpoint::{Endpoint, NoQuery, Service};
pub use payload::{Empty, EventStream, Media, Payload, Raw, Text};
