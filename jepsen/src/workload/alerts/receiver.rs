//! An unsteady receiver of a route's webhook: it answers with errors or late, and drops connections.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::checker::incidents::{Delivery, MessageKind};
use crate::history::RunClock;

const MAX_CONNECTIONS: usize = 64;
const MAX_REQUEST_BYTES: u64 = 1 << 20;
/// Longer than any pause of a node that has begun a request.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(60);
const SLOW: Duration = Duration::from_secs(2);
/// Longer than Squall waits for an answer.
const TOO_SLOW: Duration = Duration::from_secs(17);

const OK: Option<&str> = Some("200 OK");
const ERROR: Option<&str> = Some("500 Internal Server Error");
const BUSY: Option<&str> = Some("429 Too Many Requests\r\nRetry-After: 1");

/// The treatment of one request.
#[derive(Debug, Clone, Copy)]
struct Reaction {
    /// The message takes effect, whatever the sender learns.
    accepts: bool,
    /// Time from that decision to the answer.
    delay: Duration,
    /// The status and any headers. `None` drops the connection.
    answer: Option<&'static str>,
}

const STEADY: Reaction = Reaction { accepts: true, delay: Duration::ZERO, answer: OK };

/// The reactions with their weights.
const REACTIONS: [(Reaction, u32); 8] = [
    (STEADY, 140),
    (Reaction { delay: SLOW, ..STEADY }, 14),
    (Reaction { delay: TOO_SLOW, ..STEADY }, 1),
    (Reaction { answer: ERROR, ..STEADY }, 10),
    (Reaction { answer: None, ..STEADY }, 10),
    (Reaction { accepts: false, answer: ERROR, ..STEADY }, 10),
    (Reaction { accepts: false, answer: BUSY, ..STEADY }, 5),
    (Reaction { accepts: false, answer: None, ..STEADY }, 10),
];

/// A message in the format `json`.
#[derive(Deserialize)]
struct Message {
    id: String,
    event: MessageKind,
    incident: Option<String>,
    facts: Facts,
}

#[derive(Deserialize)]
struct Facts {
    #[serde(rename = "Key", default)]
    key: String,
}

pub struct Receiver {
    listener: TcpListener,
    clock: RunClock,
    rng: Mutex<StdRng>,
    /// From then on, every message is accepted at once.
    pub steady: CancellationToken,
    deliveries: Mutex<Vec<Delivery>>,
}

impl Receiver {
    pub async fn bind(address: IpAddr, clock: RunClock, rng: StdRng) -> Result<Self> {
        let listener = TcpListener::bind(SocketAddr::new(address, 0)).await?;
        Ok(Self {
            listener,
            clock,
            rng: Mutex::new(rng),
            steady: CancellationToken::new(),
            deliveries: Mutex::default(),
        })
    }

    pub fn url(&self) -> Result<String> {
        Ok(format!("http://{}/alerts", self.listener.local_addr()?))
    }

    pub fn deliveries(&self) -> Vec<Delivery> {
        self.deliveries.lock().clone()
    }

    /// Answers requests until the future is dropped.
    pub async fn serve(&self) {
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                accepted = self.listener.accept(), if connections.len() < MAX_CONNECTIONS => {
                    connections.extend(accepted.map(|(stream, _)| timeout(CONNECTION_TIMEOUT, self.handle(stream))));
                }
                // A request that fails is repeated, or the checker finds its message undelivered.
                Some(_) = connections.next() => {}
            }
        }
    }

    async fn handle(&self, mut stream: TcpStream) -> Result<()> {
        let Message { id, event, incident, facts } = serde_json::from_slice(&read_body(&mut stream).await?)?;
        let reaction = self.choose_reaction()?;
        let delivery =
            Delivery { at: self.clock.now(), id, kind: event, incident, job: facts.key, is_accepted: reaction.accepts };
        self.deliveries.lock().push(delivery);
        self.steady.run_until_cancelled(sleep(reaction.delay)).await;
        if let Some(answer) = reaction.answer {
            let response = format!("HTTP/1.1 {answer}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
            stream.write_all(response.as_bytes()).await?;
        }
        Ok(())
    }

    fn choose_reaction(&self) -> Result<Reaction> {
        if self.steady.is_cancelled() {
            return Ok(STEADY);
        }
        Ok(REACTIONS.choose_weighted(&mut *self.rng.lock(), |(_, weight)| *weight)?.0)
    }
}

async fn read_body(stream: &mut TcpStream) -> Result<Vec<u8>> {
    let mut request = BufReader::new(stream.take(MAX_REQUEST_BYTES));
    let mut length = None;
    let mut line = String::new();
    while line != "\r\n" {
        line.clear();
        ensure!(request.read_line(&mut line).await? > 0, "the request ends within its headers");
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = Some(value.trim().parse()?);
        }
    }
    let mut body = Vec::new();
    request.take(length.context("the request has no length")?).read_to_end(&mut body).await?;
    Ok(body)
}
