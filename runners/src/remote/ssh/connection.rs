//! A connection on which an attempt runs its commands.

use std::time::Duration;

use parking_lot::Mutex;
use russh::Channel;
use russh::client::Msg;
use tokio::time::{sleep, timeout};

use super::handshake::Link;
use super::kept::Reuse;
use super::route::Route;

/// A host that has restarted may never answer on its old connections.
pub const LIVENESS_TIMEOUT: Duration = Duration::from_secs(5);

/// A session that has just closed still counts toward the host's `MaxSessions` for a moment.
const SESSION_BACKOFF: [Duration; 3] =
    [Duration::from_millis(10), Duration::from_millis(50), Duration::from_millis(250)];

/// Connection after login. Closed on drop.
pub struct Connection {
    pub(super) link: Link,
    pub(super) route: Route,
    pub(super) reuse: Reuse,
    /// The channel that proved the connection alive. The next command uses it, so the proof costs no round trip.
    unused: Mutex<Option<Channel<Msg>>>,
    /// A channel that was opened while a durable script ran. The host may have closed it since. Only the launch of
    /// another durable script uses it, because a launch can be repeated.
    spare: Mutex<Option<Channel<Msg>>>,
}

impl Connection {
    pub(super) fn new(link: Link, route: Route, reuse: Reuse) -> Self {
        Self { link, route, reuse, unused: Mutex::new(None), spare: Mutex::new(None) }
    }

    /// Opens a channel for one command. The caller must set a timeout.
    pub async fn open_session(&self) -> Result<Channel<Msg>, russh::Error> {
        let unused = self.unused.lock().take();
        match unused {
            Some(channel) => Ok(channel),
            None => self.open_channel().await,
        }
    }

    pub fn is_closed(&self) -> bool {
        self.link.handle.is_closed()
    }

    /// Returns `true` if an idle channel stays open when a command on another channel ends. Dropbear closes the idle
    /// one.
    pub const fn keeps_idle_channels(&self) -> bool {
        self.link.is_openssh
    }

    /// Opens the channel for the next task, if the connection will be kept for one.
    pub async fn open_spare(&self) {
        if self.reuse.keeps()
            && self.keeps_idle_channels()
            && !self.has_spare()
            && let Ok(Ok(channel)) = timeout(LIVENESS_TIMEOUT, self.link.handle.channel_open_session()).await
        {
            *self.spare.lock() = Some(channel);
        }
    }

    pub(super) fn has_spare(&self) -> bool {
        self.spare.lock().is_some()
    }

    /// Gives the spare channel to the next command.
    pub(super) fn use_spare(&self) {
        *self.unused.lock() = self.spare.lock().take();
    }

    pub(super) async fn confirm_alive(&self) -> bool {
        // It counts toward the host's `MaxSessions`.
        let spare = self.spare.lock().take();
        if let Some(spare) = spare {
            let _ = timeout(LIVENESS_TIMEOUT, spare.close()).await;
        }
        let Ok(Ok(channel)) = timeout(LIVENESS_TIMEOUT, self.open_channel()).await else { return false };
        *self.unused.lock() = Some(channel);
        true
    }

    async fn open_channel(&self) -> Result<Channel<Msg>, russh::Error> {
        for delay in SESSION_BACKOFF {
            match self.link.handle.channel_open_session().await {
                Err(russh::Error::ChannelOpenFailure(_)) => sleep(delay).await,
                opened => return opened,
            }
        }
        self.link.handle.channel_open_session().await
    }
}
