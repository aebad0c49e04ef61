//! Pool of a few read-only connections, which are opened when first needed and used for one read at a time.

use std::sync::Arc;

use parking_lot::Mutex;
use rusqlite::Connection;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinError, spawn_blocking};
use tokio_util::task::AbortOnDropHandle;

use super::connect::ConnectOptions;
use super::error::closed;
use crate::error::StoreError;

/// Steps of SQLite's virtual machine between checks whether a read was abandoned: tenths of a millisecond.
const CANCEL_CHECK_OPS: i32 = 10_000;

#[derive(Debug)]
pub struct ReadPool {
    options: ConnectOptions,
    free: Arc<Semaphore>,
    size: u32,
    idle: Mutex<Vec<Connection>>,
}

impl ReadPool {
    pub fn new(options: ConnectOptions, size: u32) -> Arc<Self> {
        let size = size.max(1);
        Arc::new(Self { options, free: Arc::new(Semaphore::new(size as usize)), size, idle: Mutex::default() })
    }

    /// Runs `read` on a blocking thread as soon as a connection is free. A connection on which it fails is closed.
    ///
    /// If the future is dropped, the running statement is interrupted. It would delay other reads, and the reuse of the
    /// write-ahead log.
    pub async fn read<T: Send + 'static, E: From<StoreError> + Send + 'static>(
        self: &Arc<Self>,
        read: impl FnOnce(&Connection) -> Result<T, E> + Send + 'static,
    ) -> Result<T, E> {
        let caller = Arc::new(());
        let pool = Arc::clone(self);
        let watched = Arc::downgrade(&caller);
        let run = move |_permit: OwnedSemaphorePermit| {
            let idle = pool.idle.lock().pop();
            let mut connection = idle.map_or_else(|| pool.options.connect(), Ok).map_err(StoreError::from)?;
            let is_abandoned = move || watched.strong_count() == 0;
            connection.progress_handler(CANCEL_CHECK_OPS, Some(is_abandoned)).map_err(StoreError::from)?;
            let found = read(&connection)?;
            pool.idle.lock().push(connection);
            Ok(found)
        };
        let start = move |permit| spawn_blocking(move || run(permit));
        let reading = match Arc::clone(&self.free).try_acquire_owned() {
            Ok(permit) => start(permit),
            Err(_) => {
                // A task does the waiting. A caller that is busy with another future would leave its connection unused,
                // and that future may be waiting for the same connection.
                let turn = Arc::clone(&self.free).acquire_owned();
                let waiting = AbortOnDropHandle::new(tokio::spawn(async move { turn.await.map(start) }));
                waiting.await.map_err(interrupted)?.map_err(|_| closed())?
            }
        };
        reading.await.map_err(interrupted)?
    }

    /// Waits for running reads, then closes all connections.
    pub async fn close(&self) {
        if let Ok(all) = self.free.acquire_many(self.size).await {
            self.free.close();
            drop(all);
        }
        let idle = std::mem::take(&mut *self.idle.lock());
        if let Err(error) = spawn_blocking(|| drop(idle)).await {
            tracing::debug!(%error, "closing the read connections");
        }
    }
}

fn interrupted(error: JoinError) -> StoreError {
    StoreError::Unavailable(error.to_string())
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use futures::poll;

    use super::*;

    #[tokio::test]
    async fn waiting_read_that_its_caller_neglects_holds_up_no_other() {
        let pool = ReadPool::new(ConnectOptions::reader(":memory:", 64), 1);
        let (finish, finished) = mpsc::channel();
        let mut first = Box::pin(pool.read(move |_| Ok::<_, StoreError>(finished.recv().is_ok())));
        let mut neglected = Box::pin(pool.read(|_| Ok::<_, StoreError>(2)));
        assert!(poll!(&mut first).is_pending() && poll!(&mut neglected).is_pending());
        finish.send(()).unwrap();
        assert_eq!(first.await, Ok(true));

        let later = tokio::time::timeout(Duration::from_secs(30), pool.read(|_| Ok::<_, StoreError>(3)));
        assert_eq!(later.await, Ok(Ok(3)));
        assert_eq!(neglected.await, Ok(2));
    }
}
