//! Tests of a gateway in this process, with a real store and bus, over real HTTP.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod accounts;
mod aliases;
mod audit;
mod auth;
mod bodies;
mod browser;
mod bulk;
mod cluster;
mod coverage;
mod destructive_requests;
mod execution_files;
mod execution_lists;
mod execution_search;
mod executions;
mod files;
mod filtered_executions;

mod caller_identity;
mod fuzz;
mod golden;
mod histogram;
mod idempotency;
mod inquiries;
mod large_executions;
mod limits;
mod lists;
mod long_lists;
mod other_sites;
mod output;
mod pack_files;
mod pack_setup;
mod packs;
mod permission_checks;
mod policy_rights;
mod rbac;
mod rbac_switch;
mod recordings;
mod rule_registration;
mod rule_trials;
mod sensors;
mod sign_on;
mod stored_documents;
mod stream;
mod support;
mod task_rights;
mod team_lists;
mod traces;
mod transport;
mod versions;
mod waits;
mod webhook_senders;
mod webhooks;
mod workflows;
