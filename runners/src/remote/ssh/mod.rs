//! The node's SSH client.
//!
//! `plan` turns the parameters and the ssh configuration (`config`) into a [`Route`] for each host. A connection is one
//! that an earlier task left (`kept`), or a new one: `dial` opens its `transport`, through shared `jump_hosts` if the
//! route has any; `handshake` checks the host's key (`host_keys`); and `authenticate` presents the `credentials`.
//! A `registered` host brings its own login, key and trusted host keys. Its `diagnosis` is paced by `penalties`.

mod authenticate;
mod banner;
mod config;
mod connection;
mod credentials;
mod diagnosis;
mod dial;
mod encrypted_pem;
mod error;
mod file_stamp;
mod handshake;
mod host_keys;
mod jump_hosts;
mod kept;
mod known_hosts;
mod opening;
mod patterns;
mod penalties;
mod plan;
mod proxy_command;
mod registered;
mod route;
mod transport;

use std::path::PathBuf;

use model::Object;

pub use config::{ConfigState, check_config};
pub use connection::Connection;
pub use error::ConnectError;
pub use kept::Reuse;
pub use known_hosts::MAX_KNOWN_HOSTS_BYTES;
pub use plan::{Destination, NoRoute};
pub use registered::RegisteredHosts;
pub use route::{Route, Via};

use super::options::SshOptions;
use crate::runner::AttemptError;

pub struct SshClient {
    options: SshOptions,
    resolver: config::Resolver,
    dialer: dial::Dialer,
    kept: kept::KeptConnections,
    penalties: penalties::Penalties,
}

impl SshClient {
    pub fn new(options: SshOptions) -> Self {
        Self {
            resolver: config::Resolver::new(options.config_file.clone()),
            dialer: dial::Dialer::new(&options),
            kept: kept::KeptConnections::default(),
            penalties: penalties::Penalties::default(),
            options,
        }
    }

    /// Returns the destinations for the parameter `hosts`, in its order and without duplicates.
    pub async fn destinations(
        &self,
        parameters: &Object,
        registered: &RegisteredHosts,
        team: Option<&str>,
        execution: &str,
    ) -> Result<Vec<Destination>, AttemptError> {
        Box::pin(plan::destinations(self, parameters, registered, team, execution)).await
    }

    /// Returns the ssh configuration's file, if it exists, and then those that it includes.
    pub async fn config_files(&self) -> Result<Vec<PathBuf>, AttemptError> {
        Ok(Box::pin(self.resolver.snapshot()).await?.map(|snapshot| snapshot.files()).unwrap_or_default())
    }

    /// Returns a connection that no other attempt uses. A kept one is returned only after the host has opened a channel
    /// on it, so replacing a lost connection never repeats a command.
    pub async fn connect(&self, route: &Route, reuse: Reuse) -> Result<Connection, ConnectError> {
        if let Some(connection) = self.kept.take(route, reuse, |_| true)
            && connection.confirm_alive().await
        {
            return Ok(connection);
        }
        Ok(Connection::new(self.dialer.open(route).await?, route.clone(), reuse))
    }

    /// Returns a kept connection with a [spare channel](Connection::open_spare), without a test of whether it is alive.
    pub fn take_with_spare(&self, route: &Route, reuse: Reuse) -> Option<Connection> {
        self.kept
            .take(route, reuse, |connection| connection.has_spare() && !connection.is_closed())
            .inspect(Connection::use_spare)
    }

    /// Keeps a connection on which nothing runs any more, if it was opened for reuse. Otherwise returns it.
    pub fn keep(&self, connection: Connection) -> Option<Connection> {
        self.kept.insert(connection)
    }
}
