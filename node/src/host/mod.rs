//! Commands for operators on a node's host. They need no login: whoever can read the data directory may use them.

mod access;
mod backup;
mod doctor;
#[cfg(feature = "mongodb")]
mod import;
mod purge;
mod reset_password;
mod secrets;
mod self_check;
mod service;
pub mod stackstorm_dir;

use std::path::PathBuf;

use anyhow::Result;
use clap::{Args, Subcommand};
use model::ConfigDuration;

pub use access::{LocalAccess, data_dir};

use crate::restart;

#[derive(Debug, Subcommand)]
pub enum HostCommand {
    /// Print access for st2 to the node on this host as shell variables: eval "$(squall env)".
    Env {
        /// Validity of the token: 30m, 1h, 7d.
        #[arg(long, value_name = "TIME", default_value = "1h")]
        ttl: ConfigDuration,
        #[command(flatten)]
        node: LocalNode,
    },
    /// Run an action of each kind on the node on this host, and report what works.
    SelfCheck {
        #[command(flatten)]
        node: LocalNode,
    },
    /// Check this host, its configuration and its cluster for common mistakes, and say what to do. Changes nothing.
    ///
    /// The exit code is 1 if something doesn't work. Warnings alone leave it at 0.
    Doctor {
        #[command(flatten)]
        node: LocalNode,
    },
    /// Restart the node on this host without ending any action, to apply a new program or configuration.
    ///
    /// The node checks the configuration, and keeps working until no action runs on it. If you interrupt this command, the
    /// restart stays pending. The exit code is 3 if no node of 0.5.0 or later is ready.
    Restart(restart::command::RestartArguments),
    /// Delete old history before its retention time is over.
    Purge(purge::PurgeArguments),
    /// Print a single-use link that sets a user's password, and enable the user. The node must be running.
    ResetPassword(reset_password::ResetArguments),
    /// Change the key that encrypts secrets.
    #[command(subcommand)]
    Secrets(SecretsCommand),
    /// Take over the database and files of a StackStorm installation.
    ///
    /// A single node must not run meanwhile. StackStorm may: the next import brings what is new there.
    #[cfg(feature = "mongodb")]
    Import(import::ImportArguments),
    /// Make packs, configs, overrides, rbac and virtualenvs in /opt/stackstorm links to the node's directories.
    ///
    /// An existing directory is renamed to NAME.before-squall.
    LinkStackstorm(stackstorm_dir::LinkArguments),
    /// Write the data of a single node or a cluster to one file. The nodes may keep running.
    ///
    /// The archive doesn't contain the key for its secrets, datastore-key.json in the data directory. Keep a copy of
    /// that file elsewhere: a restore needs it.
    Backup(backup::BackupArguments),
    /// Replace the data of a single node or a cluster with that of a backup, which may come from either.
    ///
    /// The archive is checked first, and the replaced data is kept in the data directory. The service squall on this
    /// host is stopped meanwhile. Stop all other nodes before.
    Restore(backup::RestoreArguments),
}

#[derive(Debug, Subcommand)]
pub enum SecretsCommand {
    /// Replace the key of the datastore's secrets on all nodes, and encrypt everything again. The nodes keep running.
    ///
    /// If the command is interrupted, run it again: it goes on. Backups from before need the former key.
    Rotate {
        #[command(flatten)]
        node: LocalNode,
    },
}

/// A node on this host [default: the one with /etc/squall/squall.toml].
#[derive(Debug, Args)]
pub struct LocalNode {
    /// The node's configuration.
    #[arg(long, value_name = "FILE", conflicts_with = "data_dir")]
    pub config: Option<PathBuf>,
    /// The node's data directory.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
}

pub async fn run(command: HostCommand) -> Result<()> {
    match command {
        HostCommand::Env { ttl, node } => access::print_variables(&node, ttl.0),
        HostCommand::SelfCheck { node } => self_check::run(&node).await,
        HostCommand::Doctor { node } => doctor::run(&node).await,
        HostCommand::Restart(arguments) => restart::command::run(&arguments).await,
        HostCommand::Purge(arguments) => purge::run(&arguments).await,
        HostCommand::ResetPassword(arguments) => reset_password::run(&arguments).await,
        HostCommand::Secrets(SecretsCommand::Rotate { node }) => secrets::rotate(&node).await,
        #[cfg(feature = "mongodb")]
        HostCommand::Import(arguments) => import::run(&arguments).await,
        HostCommand::LinkStackstorm(arguments) => stackstorm_dir::run(arguments).await,
        HostCommand::Backup(arguments) => Box::pin(backup::backup(&arguments)).await,
        HostCommand::Restore(arguments) => Box::pin(backup::restore(&arguments)).await,
    }
}
