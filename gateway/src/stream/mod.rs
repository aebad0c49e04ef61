//! Server-sent events: the event stream, and the output of one execution.

mod backlog;
mod batch;
pub mod client;
mod completion;
mod events;
pub mod filter;
pub mod history;
pub mod hub;
mod listening;
mod output;

use api::EventStream;
use api::stream::{OutputEvent, StreamEvents, StreamExecutionOutput};
use axum::body::Body;
use bytes::Bytes;
use futures::Stream;
use http::header::{ACCEPT, CACHE_CONTROL, HeaderName};
use http::{HeaderMap, Method};
use model::OutputChunk;
use serde::Serialize;

use crate::http::{Reply, Response, Route};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![StreamEvents, StreamExecutionOutput]
}

/// Returns a response that streams frames, with the headers of an event stream.
fn reply(frames: impl Stream<Item = Bytes> + Send + 'static) -> Response<EventStream> {
    use futures::StreamExt;
    let frames = frames.map(Ok::<_, std::convert::Infallible>);
    Reply::raw("text/event-stream; charset=UTF-8", Body::from_stream(frames))
        .header(CACHE_CONTROL, "no-cache")
        .header(HeaderName::from_static("x-accel-buffering"), "no")
        .into()
}

/// Returns `true` if the client is an `EventSource`, which gives up for good at any status but 200.
pub(crate) fn reconnects(method: &Method, headers: &HeaderMap) -> bool {
    let accepts = headers.get(ACCEPT).and_then(|accept| accept.to_str().ok());
    *method == Method::GET && accepts.is_some_and(|accept| accept.contains("text/event-stream"))
}

/// Makes an `EventSource` reconnect after a second.
pub(crate) fn come_back() -> Reply {
    Reply::raw("text/event-stream; charset=UTF-8", Body::from("retry: 1000\n\n")).header(CACHE_CONTROL, "no-cache")
}

/// Encodes an event: `event: <name>`, `data: <JSON>` and an empty line. JSON has no raw newlines.
fn frame(name: &str, data: &impl Serialize) -> Bytes {
    let mut frame = format!("event: {name}\ndata: ").into_bytes();
    if let Err(error) = serde_json::to_writer(&mut frame, data) {
        tracing::error!(event = name, %error, "an event could not be encoded for the stream");
        return HEARTBEAT;
    }
    frame.extend_from_slice(b"\n\n");
    frame.into()
}

fn chunk_frame(chunk: OutputChunk) -> Bytes {
    frame(OUTPUT_CREATED, &OutputEvent::from(chunk))
}

const OUTPUT_CREATED: &str = "st2.execution.output__create";

/// Sent at the start of the event stream, and after a silence.
const HEARTBEAT: Bytes = Bytes::from_static(b"\n");
