//! Integration tests of this crate. They are one program, because linking takes longer than compiling.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod action_permissions;
mod action_users;
mod apply;
mod chatops;
mod cli;
mod cli_surface;
mod command_lines;
mod crash;
mod crate_dependencies;
mod event_to_action;
mod execution_files;
mod external_secrets;
mod former_secrets;
mod golden_stream;
mod hubot;
mod import;
mod inquiries;
mod large_data;
mod large_workflows;
mod linux_pack;
mod local_api;
mod monitoring;
mod mounted_files;
mod node;
mod oversized;
mod pack_environment;
mod pack_install;
mod pack_python;
mod pack_revisions;
mod pack_sources;
mod pack_tests;
mod pack_validation;
mod packages;
mod packs;
mod people;
mod pools;
mod rbac;
mod recorded_api;
mod resource_limits;
mod runner_types;
mod schemathesis;
mod secrets;
mod sensors;
mod sign_on;
#[path = "../../runners/tests/remote/sshd.rs"]
#[expect(dead_code, reason = "the tests of the runners use the rest")]
mod sshd;
mod stopping;
mod team_identity;
mod teams;
mod telemetry;
mod web_ui;
mod webhooks;
mod workflows;
mod yaml_tests;
