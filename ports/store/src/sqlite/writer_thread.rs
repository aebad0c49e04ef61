//! The thread that writes to a database, and its queue, for the store and for the workflow state.
//!
//! A whole transaction runs on this thread, so it never waits for an async thread that is busy with other work.

use std::ops::Range;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot, watch};

use super::error::closed;
use crate::error::{Result, StoreError};

/// Sizes of a transaction, in requests, after which a writer pauses. With fewer, a lone caller would wait in vain. With
/// more, the writer may be what limits the rate.
const SMALL_GROUP: Range<usize> = 3..24;
const MAX_PAUSE: Duration = Duration::from_millis(1);

/// Lets the requests of concurrent callers gather, for no longer than their last transaction `took`. Most of the cost of a
/// small transaction is its sync and the pages that any request changes, so fewer and larger ones save CPU time.
pub fn pause_after_group(requests: usize, took: Duration) {
    if SMALL_GROUP.contains(&requests) {
        std::thread::sleep(took.min(MAX_PAUSE));
    }
}

/// A request in the queue, with the channel for its answer.
#[derive(Debug)]
pub struct Queued<R, A> {
    pub request: R,
    pub reply: oneshot::Sender<A>,
    _places: OwnedSemaphorePermit,
}

/// Thread that answers requests. It ends when it is closed or dropped, after those that are queued.
#[derive(Debug)]
pub struct WriterThread<R, A> {
    /// `None` once closed.
    requests: Mutex<Option<mpsc::Sender<Queued<R, A>>>>,
    /// Limits the queue.
    free_places: Arc<Semaphore>,
    places: u32,
    /// Closed when the thread has ended.
    running: watch::Receiver<()>,
}

impl<R: Send + 'static, A: Send + 'static> WriterThread<R, A> {
    /// Starts a thread that runs `serve`, with a queue of so many `places`.
    pub fn start(
        name: &'static str,
        places: u32,
        serve: impl FnOnce(mpsc::Receiver<Queued<R, A>>) + Send + 'static,
    ) -> Result<Self> {
        let (sender, requests) = mpsc::channel();
        let (is_running, running) = watch::channel(());
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            model::call_or_abort(name, || serve(requests));
            drop(is_running);
        });
        thread.map_err(|error| StoreError::Unavailable(format!("can't start the thread {name}: {error}")))?;
        let free_places = Arc::new(Semaphore::new(places as usize));
        Ok(Self { requests: Mutex::new(Some(sender)), free_places, places, running })
    }

    /// Queues a request as soon as there are `places` for it, and waits for the answer.
    pub async fn call(&self, request: R, places: u32) -> Result<A> {
        let places = Arc::clone(&self.free_places).acquire_many_owned(places.clamp(1, self.places));
        let (reply, answer) = oneshot::channel();
        let queued = Queued { request, reply, _places: places.await.map_err(|_| closed())? };
        let sender = self.requests.lock().clone().ok_or_else(closed)?;
        sender.send(queued).map_err(|_| closed())?;
        drop(sender);
        answer.await.map_err(|_| StoreError::Unavailable("the writer ended before it answered".to_owned()))
    }

    /// Rejects further requests, and waits until the thread has ended.
    pub async fn close(&self) {
        drop(self.requests.lock().take());
        // Nothing is ever sent.
        let _ = self.running.clone().changed().await;
    }
}

#[cfg(test)]
mod tests {
    use futures::poll;

    use super::*;

    /// Returns a writer with two places that doubles a number whenever it gets a permission.
    fn doubler() -> (WriterThread<u32, u32>, mpsc::Sender<()>) {
        let (permit, permissions) = mpsc::channel();
        let serve = move |requests: mpsc::Receiver<Queued<u32, u32>>| {
            for (queued, ()) in requests.iter().zip(&permissions) {
                queued.reply.send(2 * queued.request).unwrap();
            }
        };
        (WriterThread::start("doubler", 2, serve).unwrap(), permit)
    }

    #[tokio::test]
    async fn closing_answers_what_has_a_place_and_rejects_the_rest() {
        let (writer, permit) = doubler();
        // The first request wants more places than there are, and takes all.
        let (mut large, mut late) = (Box::pin(writer.call(1, 9)), Box::pin(writer.call(2, 1)));
        let mut closing = Box::pin(writer.close());
        assert!(poll!(&mut large).is_pending() && poll!(&mut late).is_pending() && poll!(&mut closing).is_pending());
        permit.send(()).unwrap();
        closing.await;
        assert_eq!((large.await, late.await), (Ok(2), Err(closed())));
    }
}
