//! Monitor of a connection's traffic: the time of the last activity, and the server's spelling of header names.
//!
//! The HTTP library returns names in lower case, but workflows read `result().headers['X-RateLimit-Remaining']`.

use std::collections::HashMap;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, timeout_at};

use super::CallError;

/// Bytes of the response's head that are kept for the names. Names beyond that stay in lower case.
const HEAD: usize = 64 * 1024;

/// Traffic state, shared by a connection and the task that waits for its response.
pub struct ActivityMonitor {
    moved: Mutex<Instant>,
    head: Mutex<Vec<u8>>,
}

impl Default for ActivityMonitor {
    fn default() -> Self {
        Self { moved: Mutex::new(Instant::now()), head: Mutex::default() }
    }
}

impl ActivityMonitor {
    /// Runs `work` until it completes. Fails if there has been no traffic for `limit`.
    pub async fn with_idle_timeout<T>(&self, limit: Duration, work: impl Future<Output = T>) -> Result<T, CallError> {
        let mut work = pin!(work);
        *self.moved.lock() = Instant::now();
        loop {
            let until = *self.moved.lock() + limit;
            if let Ok(done) = timeout_at(until, &mut work).await {
                return Ok(done);
            }
            if *self.moved.lock() + limit <= Instant::now() {
                return Err(CallError::Timeout(format!("Read timed out. (read timeout={})", limit.as_secs_f64())));
            }
        }
    }

    /// Returns the response's header names as the server spelled them, by their lower-case form.
    pub fn names(&self) -> HashMap<String, String> {
        names(&String::from_utf8_lossy(&self.head.lock()))
    }

    fn heard(&self, bytes: &[u8]) {
        *self.moved.lock() = Instant::now();
        let mut head = self.head.lock();
        let room = HEAD - head.len();
        head.extend_from_slice(&bytes[..room.min(bytes.len())]);
    }
}

fn names(text: &str) -> HashMap<String, String> {
    let mut names = HashMap::new();
    let (mut is_status_line, mut is_interim) = (true, false);
    for line in text.lines() {
        if is_status_line {
            // Interim responses such as `100 Continue` precede the actual one.
            is_interim = line.split(' ').nth(1).is_some_and(|code| code.starts_with('1'));
            is_status_line = false;
        } else if !line.is_empty() {
            let name = line.split_once(':').map_or(line, |(name, _)| name);
            names.entry(name.to_ascii_lowercase()).or_insert_with(|| name.to_owned());
        } else if is_interim {
            names.clear();
            is_status_line = true;
        } else {
            break;
        }
    }
    names
}

/// Stream that reports its traffic to a [`ActivityMonitor`].
pub struct MonitoredStream<S> {
    pub stream: S,
    pub activity: Arc<ActivityMonitor>,
}

impl<S: AsyncRead + Unpin> AsyncRead for MonitoredStream<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let before = buffer.filled().len();
        let polled = Pin::new(&mut this.stream).poll_read(cx, buffer);
        if polled.is_ready() {
            this.activity.heard(&buffer.filled()[before..]);
        }
        match polled {
            // Many servers close TLS without `close_notify`. hyper still rejects a body that is shorter than announced.
            Poll::Ready(Err(error)) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
            other => other,
        }
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for MonitoredStream<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let polled = Pin::new(&mut this.stream).poll_write(cx, bytes);
        if polled.is_ready() {
            this.activity.heard(&[]);
        }
        polled
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_those_of_the_answer_itself() {
        let text = "HTTP/1.1 100 Continue\r\nX-early: a\r\n\r\nHTTP/1.1 200 OK\r\nETag: b\r\nX-RateLimit-Remaining: 5\r\n\
                    etag: c\r\n\r\nNo-Header: d\r\n";
        let found = names(text);
        assert_eq!((found.len(), found["etag"].as_str()), (2, "ETag"));
        assert_eq!(found["x-ratelimit-remaining"], "X-RateLimit-Remaining");
    }
}
