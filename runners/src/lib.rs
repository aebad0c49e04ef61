//! Runs actions: the role that takes executions from the run queue, and its runners.
//!
//! Steps of an execution here: [`Worker`] takes it from `Queue::Run` → claims it under the node's session → renders
//! its final parameters → its [`runner::Runner`] runs it, with live output to the store → the outcome is stored in one
//! compare-and-set.
//!
//! A new runner is a folder here and a line in [`registry`].

pub mod announcement;
pub mod approval;
pub mod attempt_files;
mod blocking_read;
mod chat_result;
mod handover;
pub mod host;
mod host_history;
pub mod http_request;
pub mod inquirer;
mod line_stream;
pub mod live_output;
pub mod local_shell;
pub mod mistral_api;
pub mod noop;
mod notify;
pub mod pack_management;
mod pinned_revision;
mod playbook;
pub mod process;
pub mod python_script;
pub mod registry;
pub mod remote;
pub mod runner;
pub mod sdk;
pub mod shell;
pub mod stop;
mod stored_log;
mod waits;
#[cfg_attr(not(feature = "winrm"), path = "winrm/left_out.rs")]
pub mod winrm;
pub mod worker;
pub mod workflows;

pub use host::{ApiAccess, PythonOptions, RunnerOptions};
pub use registry::Registry;
pub use worker::{LeaseOptions, RunnerLoad, RunningAction, SessionSource, Worker};
