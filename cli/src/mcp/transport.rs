//! Messages on standard input and output, one to a line. A request that is too large or malformed is answered here.
//!
//! A thread reads them, because the process couldn't exit while the runtime waits for a blocked read.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::sync::Arc;

use rmcp::model::{ClientJsonRpcMessage, ServerJsonRpcMessage};
use rmcp::transport::Transport;
use rmcp::{ErrorData, RoleServer};
use serde_json::json;
use tokio::sync::{Mutex, mpsc};

use super::envelope::Envelope;

const MAX_MESSAGE_BYTES: usize = 16 << 20;
const MAX_DEPTH: usize = 100;
/// A parsed value can take a hundred times the memory of its text.
const MAX_VALUES: usize = 100_000;
const CHUNK_BYTES: u64 = 64 << 10;
const READER_STACK_BYTES: usize = 8 << 20;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

pub struct Stdio {
    received: mpsc::Receiver<ClientJsonRpcMessage>,
    output: Arc<Mutex<File>>,
}

impl Stdio {
    pub fn open() -> io::Result<Self> {
        let input = BufReader::new(duplicate(io::stdin())?);
        let output = Arc::new(Mutex::new(duplicate(io::stdout())?));
        let (messages, received) = mpsc::channel(1);
        let errors = output.clone();
        std::thread::Builder::new().stack_size(READER_STACK_BYTES).spawn(move || forward(input, &messages, &errors))?;
        Ok(Self { received, output })
    }
}

impl Transport<RoleServer> for Stdio {
    type Error = io::Error;

    fn send(&mut self, message: ServerJsonRpcMessage) -> impl Future<Output = io::Result<()>> + Send + 'static {
        let output = self.output.clone();
        async move {
            let line = serde_json::to_string(&message)? + "\n";
            let mut output = output.lock_owned().await;
            tokio::task::spawn_blocking(move || output.write_all(line.as_bytes())).await?
        }
    }

    async fn receive(&mut self) -> Option<ClientJsonRpcMessage> {
        self.received.recv().await
    }

    async fn close(&mut self) -> io::Result<()> {
        self.received.close();
        Ok(())
    }
}

fn duplicate(stream: impl AsFd) -> io::Result<File> {
    Ok(stream.as_fd().try_clone_to_owned()?.into())
}

/// Passes messages on until either side closes.
fn forward(
    mut input: impl BufRead,
    messages: &mpsc::Sender<ClientJsonRpcMessage>,
    output: &Mutex<File>,
) -> io::Result<()> {
    while let Some(Line { text, envelope }) = read_line(&mut input)? {
        if text.trim_ascii().is_empty() {
            continue;
        }
        let parsed = parse(&text, &envelope);
        // Waits for earlier answers to be written, so that they don't pile up if the client doesn't read them.
        let mut output = output.blocking_lock();
        match parsed {
            Ok(message) => {
                drop(output);
                messages.blocking_send(message).map_err(|_| io::ErrorKind::BrokenPipe)?;
            }
            Err(error) => {
                if let Some(id) = envelope.into_answer_id() {
                    let answer = json!({"jsonrpc": "2.0", "id": id, "error": error});
                    output.write_all(format!("{answer}\n").as_bytes())?;
                }
            }
        }
    }
    Ok(())
}

struct Line {
    /// Only the beginning of a line that is too long.
    text: Vec<u8>,
    envelope: Envelope,
}

/// Returns `None` at the end of the input.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<Line>> {
    let mut line = Line { text: Vec::new(), envelope: Envelope::default() };
    let mut chunk = Vec::new();
    while !chunk.ends_with(b"\n") {
        chunk.clear();
        if input.by_ref().take(CHUNK_BYTES).read_until(b'\n', &mut chunk)? == 0 {
            return Ok((line.envelope.bytes > 0).then_some(line));
        }
        line.envelope.scan(&chunk);
        if line.envelope.bytes <= MAX_MESSAGE_BYTES {
            line.text.extend_from_slice(&chunk);
        }
    }
    Ok(Some(line))
}

fn parse(text: &[u8], envelope: &Envelope) -> Result<ClientJsonRpcMessage, ErrorData> {
    let refusal = |message: String| Err(ErrorData::invalid_request(message, None));
    if envelope.bytes > MAX_MESSAGE_BYTES {
        return refusal(format!("The message is larger than {} MiB.", MAX_MESSAGE_BYTES >> 20));
    }
    if envelope.max_depth > MAX_DEPTH {
        return refusal(format!("The message is nested more than {MAX_DEPTH} levels deep."));
    }
    if envelope.values > MAX_VALUES {
        return refusal(format!("The message has more than {MAX_VALUES} values."));
    }
    serde_json::from_slice(text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)).map_err(|error| {
        if error.is_data() {
            let expected =
                "Expected one JSON-RPC 2.0 request, with a string or an integer as its id and an object as params.";
            ErrorData::invalid_request(expected, None)
        } else {
            ErrorData::parse_error(format!("The message isn't valid JSON: {error}"), None)
        }
    })
}
