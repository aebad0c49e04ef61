//! Opening of new connections along a route.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout_at};

use super::banner::Banners;
use super::error::ConnectError;
use super::handshake::{Adjustments, Handshaker, Link};
use super::host_keys::{CertificateError, HostKeyError};
use super::jump_hosts::JumpHosts;
use super::proxy_command::ProxyCommands;
use super::route::{Route, Via};
use super::transport::Transport;
use crate::remote::options::SshOptions;

/// A host with too many logins in progress drops new connections. The delay doubles with each further attempt.
const DROPPED_BACKOFF: Duration = Duration::from_millis(100);
const MAX_REDIALS: u32 = 5;

pub struct Dialer {
    timeout: Duration,
    handshaker: Handshaker,
    jump_hosts: JumpHosts,
    commands: ProxyCommands,
}

/// End of the time for all hops of a route. Each step applies it separately, so that its error can name the hop.
#[derive(Clone, Copy)]
pub struct Deadline {
    at: Instant,
    timeout: Duration,
}

impl Deadline {
    pub async fn limit<T>(self, step: impl Future<Output = T>) -> Result<T, ConnectError> {
        timeout_at(self.at, step).await.map_err(|_| ConnectError::TimedOut(self.timeout))
    }
}

impl Dialer {
    pub fn new(options: &SshOptions) -> Self {
        Self {
            timeout: options.connect_timeout.0,
            handshaker: Handshaker::new(options),
            jump_hosts: JumpHosts::default(),
            commands: ProxyCommands::default(),
        }
    }

    pub async fn open(&self, route: &Route) -> Result<Link, ConnectError> {
        self.open_within(route, self.timeout).await
    }

    pub async fn open_within(&self, route: &Route, limit: Duration) -> Result<Link, ConnectError> {
        let timeout = self.timeout.min(limit);
        self.open_until(route, Deadline { at: Instant::now() + timeout, timeout }).await
    }

    pub fn open_until<'a>(&'a self, route: &'a Route, deadline: Deadline) -> BoxFuture<'a, Result<Link, ConnectError>> {
        Box::pin(async move {
            let mut adjustments =
                Adjustments { banners: Banners::Passed, tried_keys: Vec::new(), has_unsuitable_certificate: false };
            let mut redials = 0;
            loop {
                let error = match self.open_once(route, &adjustments, deadline).await {
                    Ok(link) => return Ok(link),
                    Err(error) => error,
                };
                match (&error, error.root()) {
                    (ConnectError::Dropped, _) if redials < MAX_REDIALS => {
                        let delay = (DROPPED_BACKOFF * 2_u32.pow(redials)).mul_f64(0.5 + rand::random::<f64>());
                        deadline.limit(sleep(delay)).await.map_err(|_| ConnectError::Dropped)?;
                        redials += 1;
                    }
                    (_, ConnectError::Banner) if adjustments.banners == Banners::Passed => {
                        adjustments.banners = Banners::Skipped;
                    }
                    (_, ConnectError::HostKey(HostKeyError::OtherType(algorithm))) => {
                        adjustments.tried_keys.push(algorithm.clone());
                    }
                    (_, ConnectError::HostKey(HostKeyError::Certificate(CertificateError::Unsuitable)))
                        if !adjustments.has_unsuitable_certificate =>
                    {
                        adjustments.has_unsuitable_certificate = true;
                    }
                    _ => return Err(error),
                }
            }
        })
    }

    async fn open_once(
        &self,
        route: &Route,
        adjustments: &Adjustments,
        deadline: Deadline,
    ) -> Result<Link, ConnectError> {
        let (transport, command) = match &route.via {
            Via::Tcp(options) => (deadline.limit(Transport::tcp(&route.host, route.port, options)).await??, None),
            Via::JumpHost(through) => (self.jump_hosts.tunnel(self, through, route, deadline).await?, None),
            Via::Command(line) => {
                let (transport, command) = deadline.limit(self.commands.start(line)).await??;
                (transport, Some(command))
            }
        };
        let login = deadline.limit(Box::pin(self.handshaker.log_in(route, transport, adjustments))).await;
        match (login.and_then(|login| login), command) {
            (Err(cause), Some(command)) => {
                Err(ConnectError::ProxyCommand { cause: Box::new(cause), stderr: command.stderr().await })
            }
            (login, _) => login,
        }
    }
}
