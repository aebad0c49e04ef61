//! A connection together with the channels that last as long.
//!
//! lapin 4.12 deadlocks if it drops the last handle of a consuming channel while its I/O thread delivers a message: the
//! two take the locks of the consumers and of the channel's state in opposite order, and a worker of the runtime blocks
//! forever. So a session keeps a handle of each such channel until the I/O thread has ended. Dropping any other
//! channel while the connection closes makes lapin log an error.

use std::ops::Deref;
use std::time::Duration;
use std::{mem, thread};

use lapin::{Channel, Connection};
use parking_lot::Mutex;
use tokio::time::timeout;

const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Session {
    /// `None` only while the session is dropped.
    connection: Option<Connection>,
    channels: Mutex<Vec<Channel>>,
}

impl Session {
    pub fn new(connection: Connection) -> Self {
        Self { connection: Some(connection), channels: Mutex::default() }
    }

    /// Opens a channel that stays open as long as the connection.
    pub async fn lasting_channel(&self) -> lapin::Result<Channel> {
        let channel = self.create_channel().await?;
        self.channels.lock().push(channel.clone());
        Ok(channel)
    }

    /// Closes the connection.
    pub async fn end(&self) {
        if self.status().connected() {
            // The connection is dropped even if this fails.
            let _ = timeout(CLOSE_TIMEOUT, self.close(200, "good-bye".into())).await;
        }
    }
}

impl Deref for Session {
    type Target = Connection;

    #[expect(clippy::expect_used, reason = "only `drop` takes the connection")]
    fn deref(&self) -> &Connection {
        self.connection.as_ref().expect("the session has its connection")
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let channels = mem::take(self.channels.get_mut());
        // A connection that wasn't closed ends when its last channel is dropped.
        let closed = self.connection.take().filter(|connection| !connection.status().connected());
        let Some(connection) = closed.filter(|_| !channels.is_empty()) else { return };
        // The thread ends with the I/O thread: at once, or when the heartbeats of a silent broker time out.
        let waiting = thread::Builder::new().name("amqp-closing".to_owned()).spawn(move || {
            // The reason for the end of the connection was logged when it was noticed.
            let _ = connection.run();
            drop(channels);
        });
        if let Err(error) = waiting {
            tracing::warn!(%error, "can't wait for the end of a connection to the message broker");
        }
    }
}
