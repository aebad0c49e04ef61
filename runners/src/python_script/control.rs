//! Protocol of the control socket (see `sdk/python/squall_host/child.py`): an 8-byte little-endian length, then JSON.
//!
//! The child responds once. Before that, it may report that it waits for the node, and that it continues.

use std::io;
use std::net::Shutdown;
use std::os::fd::AsFd;

use model::Json;
use model::resource::json::InputLimits;
use model::resource::stored_json::MAX_READABLE_DEPTH;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::sync::watch;

use crate::runner::AttemptError;

/// Maximum size of a frame that is parsed on the async threads.
const SHORT: usize = 64 * 1024;

/// Message of the child: the return value of the action's `run`, unless `waits` is set.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    pub result: Json,
    /// First member of a returned tuple.
    pub status: Option<bool>,
    /// `true` when the child begins to wait for the node, `false` when it continues.
    waits: Option<bool>,
}

impl Answer {
    fn parse(frame: &[u8]) -> Result<Self, AttemptError> {
        let unreadable =
            |reason: &dyn std::fmt::Display| AttemptError(format!("the result of the action can't be read: {reason}"));
        let frame =
            Json::from_input(frame, InputLimits::of_result(MAX_READABLE_DEPTH)).map_err(|error| unreadable(&error))?;
        let mut fields = frame.into_fields().ok_or_else(|| unreadable(&"the response is not an object"))?;
        let flag =
            |name: &str| fields.get(name).filter(|flag| !flag.is_large()).and_then(|flag| flag.value().as_bool());
        let (status, waits) = (flag("status"), flag("waits"));
        Ok(Self { result: fields.swap_remove("result").unwrap_or_default(), status, waits })
    }
}

/// Sends the request and receives the response, while `watch` waits for the end of the process. The response is `None`
/// if the process ended without one.
///
/// No timeout applies to reading the response, so that a slow node doesn't lose it. Once the process has ended, the
/// node's end of the socket is shut down: what the process wrote can still be read, followed by the end of the stream
/// even if a descendant holds the other end open.
pub async fn exchange_during<T>(
    watch: impl Future<Output = T>,
    socket: UnixStream,
    request: &[u8],
    max_result: usize,
    waits: &watch::Sender<bool>,
) -> io::Result<(T, Result<Option<Answer>, AttemptError>)> {
    let same_socket = std::os::unix::net::UnixStream::from(socket.as_fd().try_clone_to_owned()?);
    tokio::pin!(watch);
    let exchange = exchange(socket, request, max_result, waits);
    tokio::pin!(exchange);
    tokio::select! {
        biased;
        watched = &mut watch => {
            same_socket.shutdown(Shutdown::Both)?;
            Ok((watched, exchange.await))
        }
        answer = &mut exchange => {
            // A child that is still writing a response that is too large gets an error and ends.
            drop(same_socket);
            Ok((watch.await, answer))
        }
    }
}

async fn exchange(
    mut socket: UnixStream,
    request: &[u8],
    max_result: usize,
    waits: &watch::Sender<bool>,
) -> Result<Option<Answer>, AttemptError> {
    // A process that ended before it read the whole request reports the reason on stderr.
    if send(&mut socket, request).await.is_err() {
        return Ok(None);
    }
    loop {
        match read_frame(&mut socket, max_result).await? {
            Some(Answer { waits: Some(is_waiting), .. }) => drop(waits.send_replace(is_waiting)),
            answer => return Ok(answer),
        }
    }
}

pub async fn send(socket: &mut UnixStream, payload: &[u8]) -> io::Result<()> {
    // In one piece, so that the child doesn't wake up twice.
    let frame = [(payload.len() as u64).to_le_bytes().as_slice(), payload].concat();
    socket.write_all(&frame).await
}

/// Reads a frame, or returns `None` if the child has ended.
async fn read_frame(socket: &mut UnixStream, max_result: usize) -> Result<Option<Answer>, AttemptError> {
    let mut size = [0; 8];
    if socket.read_exact(&mut size).await.is_err() {
        return Ok(None);
    }
    let size = u64::from_le_bytes(size);
    if size > max_result as u64 {
        // The socket closes, so that the child's write fails instead of blocking.
        return Err(AttemptError(format!(
            "the result of the action has {size} bytes, more than runners.max_result_size = {max_result}: raise the \
             limit, or write the data to a file"
        )));
    }
    let mut payload = Vec::with_capacity(size as usize);
    if socket.take(size).read_to_end(&mut payload).await.is_err() || payload.len() as u64 != size {
        // The child ended while writing.
        return Ok(None);
    }
    let is_short = payload.len() <= SHORT;
    let parse = move || Answer::parse(&payload).map(Some);
    // Long frames are parsed on a blocking thread.
    if is_short { parse() } else { tokio::task::spawn_blocking(parse).await? }
}
