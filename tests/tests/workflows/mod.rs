//! Workflows on a real node: the examples, and requests to pause, cancel and re-run them.

mod approvals;
pub mod bed;
mod choices;
mod cleanup;
mod control;
mod editions;
mod examples;
mod flow_control;
mod host_history;
mod internal_actions;
mod inventory;
mod mistral;
mod nesting;
mod pauses;
mod playbook;
mod reapprovals;
mod recovery;
mod remote_commands;
mod renewals;
mod rerun;
mod rights;
mod secrets;
mod silent_failures;
mod start_policies;
mod untrusted;
mod upgrade_review;
mod waits;
