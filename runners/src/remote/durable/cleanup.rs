//! Removes an attempt's files from its hosts. This happens only after the result is stored, because a node that takes
//! over needs the files.

use std::time::Duration;

use async_trait::async_trait;
use futures::future::OptionFuture;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use tokio::time::timeout;

use super::channel::ScriptChannel;
use crate::handover::AfterResult;
use crate::host::Host;
use crate::remote::ssh::{Connection, Reuse, Route};
use crate::remote::workspace;

/// Number of hosts whose channels stay open until the result is stored. The others get a new login.
const MAX_OPEN: usize = 250;
/// Time for one host. A later script removes what is left.
const TIMEOUT: Duration = Duration::from_secs(20);

pub struct Cleanup {
    removal: String,
    hosts: Mutex<Vec<HostCleanup>>,
}

pub(super) struct HostCleanup {
    pub host: String,
    pub route: Route,
    /// The channel on which the host waits for the node's word.
    pub channel: Option<Box<ScriptChannel>>,
    /// Its connection, unless that is kept for the next task.
    pub connection: Option<Connection>,
    /// Set if the connection can be kept afterwards.
    pub is_reusable: bool,
}

impl Cleanup {
    pub fn new(removal: String) -> Self {
        Self { removal, hosts: Mutex::default() }
    }

    pub(super) fn add(&self, host: HostCleanup) {
        let mut hosts = self.hosts.lock();
        let has_room = hosts.len() < MAX_OPEN;
        hosts.push(if has_room { host } else { HostCleanup { channel: None, connection: None, ..host } });
    }
}

#[async_trait]
impl AfterResult for Cleanup {
    async fn run(self: Box<Self>, node: &Host) {
        let removal = &self.removal;
        let clean = |host: HostCleanup| async move {
            let _ = timeout(TIMEOUT, Box::pin(host.run(node, removal))).await;
        };
        let hosts = self.hosts.into_inner();
        stream::iter(hosts).for_each_concurrent(node.options.ssh.max_parallel.max(1), clean).await;
    }
}

impl HostCleanup {
    async fn run(self, node: &Host, removal: &str) {
        let is_done = OptionFuture::from(self.channel.map(|channel| channel.confirm_stored())).await == Some(true);
        let connection = self.connection.filter(|connection| !connection.is_closed());
        match &connection {
            _ if is_done => {}
            Some(connection) => workspace::remove(connection, &self.host, removal).await,
            None => match node.ssh.connect(&self.route, Reuse::Never).await {
                Ok(connection) => workspace::remove(&connection, &self.host, removal).await,
                Err(error) => tracing::warn!(host = self.host, %error, "files of an action are left behind"),
            },
        }
        if let Some(connection) = connection.filter(|_| self.is_reusable) {
            node.ssh.keep(connection);
        }
    }
}
