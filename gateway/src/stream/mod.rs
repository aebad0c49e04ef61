//! Server-sent events: the event stream, and the output of one execution.

mod batch;
pub mod client;
pub mod events;
pub mod filter;
pub mod history;
pub mod hub;
pub mod output;

use axum::body::Body;
use bytes::Bytes;
use futures::Stream;
use http::header::{ACCEPT, CACHE_CONTROL, HeaderName};
use http::{HeaderMap, Method};
use model::OutputChunk;

use crate::http::Reply;

/// Returns a response that streams frames, with the headers of an event stream.
fn reply(frames: impl Stream<Item = Bytes> + Send + 'static) -> Reply {
    use futures::StreamExt;
    let frames = frames.map(Ok::<_, std::convert::Infallible>);
    Reply::raw("text/event-stream; charset=UTF-8", Body::from_stream(frames))
        .header(CACHE_CONTROL, "no-cache")
        .header(HeaderName::from_static("x-accel-buffering"), "no")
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
fn frame(name: &str, data: &str) -> Bytes {
    Bytes::from(format!("event: {name}\ndata: {data}\n\n"))
}

fn chunk_frame(chunk: &OutputChunk) -> Bytes {
    let mut body = model::resource::to_object(chunk);
    body.remove("seq");
    body.remove("lines_before");
    frame(OUTPUT_CREATED, &serde_json::Value::Object(body).to_string())
}

const OUTPUT_CREATED: &str = "st2.execution.output__create";

/// Sent at the start of the event stream, and after a silence.
const HEARTBEAT: Bytes = Bytes::from_static(b"\n");
