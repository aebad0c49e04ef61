//! `st2`: StackStorm's command line as a native program. It talks to the server only by HTTP. Of the server's crates it
//! uses `api`, `model`, and `expr` for JSONPath.
//!
//! `app` runs a command line: `commands` has the tree of commands, and `args` parses their options. A command sends
//! requests with `client` and prints with `output`. The commands that many resources have, such as `list`, come from
//! the table in `resources`. The others are in a file for their resource, each with its options and its function.

// `eprintln!` panics if nobody reads standard error any more
#![cfg_attr(not(test), warn(clippy::print_stderr))]

mod actions;
mod aliases;
mod api_keys;
mod app;
mod apply;
mod args;
mod auth;
mod choices;
mod client;
mod command;
mod commands;
mod completion;
mod config;
mod context;
mod error;
mod execution_files;
mod execution_items;
mod executions;
mod export_test;
mod hosts;
mod inquiries;
mod inquiry_subject;
mod keys;
mod man;
mod mcp;
mod outbox;
mod output;
mod pack_progress;
mod pack_test;
mod packs;
mod params;
mod pools;
mod prompt;
mod rbac;
mod resource_commands;
mod resources;
mod routes;
mod rules;
mod run_action;
mod schedules;
mod sensors;
mod service_registry;
mod session;
mod shares;
mod show_execution;
mod ssh_keys;
mod tail;
mod teams;
mod terminal;
mod trace;
mod triggers;
mod users;
mod wait_reason;
mod waiting;
mod webhooks;
mod workflows;

use std::process::ExitCode;

use crate::terminal::print_line_to_stderr;

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    // one thread is enough, because a command waits for one response at a time
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    match runtime {
        Ok(runtime) => ExitCode::from(runtime.block_on(app::main(&words))),
        Err(error) => {
            print_line_to_stderr(&format!("ERROR: cannot start: {error}"));
            ExitCode::FAILURE
        }
    }
}
