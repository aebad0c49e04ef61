//! The `squall` binary: parses arguments, loads the configuration, then runs a node.

mod action_users;
mod api_client;
mod args;
mod cluster;
mod command;
mod config;
mod console;
mod crontab_import;
mod data_dir;
mod fingerprints;
mod health;
mod host;
mod key_files;
mod listen;
mod logging;
mod membership;
mod mounted;
mod node_report;
mod node_state;
mod pack_add;
mod pack_new;
mod pack_test;
mod pack_validate;
mod pack_watch;
mod pools;
mod public_names;
mod rbac;
mod rbac_switch;
mod rbac_warnings;
mod restart;
mod roles;
mod rule_test;
mod run;
mod schema_export;
mod secrets;
mod servers;
mod services;
mod signals;
mod start_guards;
mod startup;
mod system_packs;
mod telemetry;
mod upkeep;
mod web_url;
mod workflow_convert;

use std::io::Write;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Parser;
use tokio::runtime::Builder;

use crate::args::{Arguments, Command, DevArguments, Overrides, PackCommand, RuleCommand, WorkflowCommand};
use crate::command::ExitError;
use crate::config::{Config, Listen};
use crate::pack_watch::WatchedPack;
use crate::restart::Program;
use crate::run::{Ending, RunOptions};

/// Number of tasks that a busy thread runs before it looks for those that other threads woke. By default it looks about
/// every 200 microseconds. The database's thread wakes the store's writer several times in each transaction, and all
/// who wait for the writer would wait that long each time.
const GLOBAL_QUEUE_INTERVAL: u32 = 2;

/// Faster than the system's allocator, and returns more memory after peaks.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let Err(error) = start(Arguments::parse()) else { return ExitCode::SUCCESS };
    if let Some(ExitError(code)) = error.downcast_ref() {
        return ExitCode::from(*code);
    }
    let _ = writeln!(std::io::stderr(), "squall: {error:#}");
    ExitCode::FAILURE
}

fn start(arguments: Arguments) -> Result<()> {
    // This can't fail: nothing in the process has used TLS before.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    match arguments.command {
        Command::Config { config } => {
            let config = config::load(config.as_deref())?;
            let _ = write!(std::io::stdout(), "{}", toml::to_string(&config)?);
            Ok(())
        }
        Command::Cluster(command) => block_on(cluster::run(command)),
        Command::Rbac(command) => block_on(rbac::run(command)),
        Command::Pack(PackCommand::New(new)) => pack_new::run(&new),
        Command::Pack(PackCommand::Add(add)) => block_on(pack_add::run(add)),
        Command::Pack(PackCommand::Test(test)) => pack_test::run(&test),
        Command::Pack(PackCommand::Validate(validate)) => block_on(pack_validate::run(validate)),
        Command::Pack(PackCommand::ValidateConfig { schema, config }) => pack_validate::check_config(&schema, &config),
        Command::Host(command) => block_on(host::run(command)),
        Command::Rule(RuleCommand::Test(test)) => block_on(rule_test::run(&test)),
        Command::Workflow(WorkflowCommand::Convert { file }) => workflow_convert::run(&file),
        Command::Schema(schema) => schema_export::run(&schema),
        Command::Dev(dev) => {
            let watch = dev.watch.iter().map(|directory| WatchedPack::open(directory)).collect::<Result<_>>()?;
            let program = Program { config: dev.config.clone() };
            run_node(dev_config(&dev)?, dev.overrides, RunOptions { greet: true, demo: dev.demo, watch, program })
        }
        Command::Server(server) => {
            let options =
                RunOptions { program: Program { config: Some(server.config.clone()) }, ..RunOptions::default() };
            run_node(config::load(Some(&server.config))?, server.overrides, options)
        }
    }
}

/// Runs a command that ends by itself.
fn block_on(command: impl Future<Output = Result<()>>) -> Result<()> {
    Builder::new_multi_thread().worker_threads(1).enable_all().build()?.block_on(command)
}

fn run_node(mut config: Config, overrides: Overrides, extras: RunOptions) -> Result<()> {
    let Overrides { sensor_ref, log_format, log_level } = overrides;
    if let Some(sensor) = sensor_ref {
        config.sensors.only = Some(sensor);
        config.sources.set_option("sensors.only", "--sensor-ref");
    }
    if let Some(level) = log_level {
        config.log.level = level;
        config.sources.set_option("log.level", "--log-level");
    }
    config.log.format = log_format.unwrap_or(config.log.format);
    logging::init(&config)?;
    let runtime = Builder::new_multi_thread().enable_all().global_queue_interval(GLOBAL_QUEUE_INTERVAL).build()?;
    let root = config.node.data_dir.clone();
    upkeep::reserve::make_room(&root);
    let outcome = runtime.block_on(run::run(config, extras));
    runtime.shutdown_timeout(Duration::from_secs(2));
    match outcome.map_err(|error| data_dir::explain_denied_access(error, &root, nix::unistd::geteuid().as_raw()))? {
        Ending::Stop => Ok(()),
        Ending::Restart => Program::start_again(),
    }
}

fn dev_config(dev: &DevArguments) -> Result<Config> {
    let mut config = config::load(dev.config.as_deref())?;
    if let Some(dir) = &dev.data_dir {
        config.node.data_dir.clone_from(dir);
    } else if config.node.data_dir == Config::default().node.data_dir {
        config.node.data_dir = data_dir::default_data_dir()?;
    }
    if let Some(address) = dev.listen {
        config.listen = Listen { combined: Some(address), ..Listen::default() };
        config::check(&config)?;
    }
    Ok(config)
}
