//! Keys of the datastore as registers: clients read, write, and write only if the key is unchanged.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use e2e::Reply;
use futures::future::join_all;
use rand::RngExt;
use rand::rngs::StdRng;
use reqwest::Method;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::{RunContext, Workload};
use crate::checker::Record;
use crate::checker::registers::{RegisterAnswer, RegisterCall, RegistersRecord};
use crate::history::{Outcome, Recorder, outcome_of};

const CLIENTS: usize = 3;
/// Number of calls of each client to one register. The checker's work grows exponentially with it, so there are many
/// registers with short histories.
const CALLS: usize = 8;
/// Delay between two calls of a client, and between two registers. The first is short, so that calls overlap.
const PAUSE: Duration = Duration::from_millis(50);
const REGISTER_PAUSE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct Registers {
    calls: Recorder<(String, RegisterCall), RegisterAnswer>,
}

/// A client's view of one register.
struct Client<'a> {
    context: &'a RunContext,
    number: usize,
    key: &'a str,
    path: String,
    /// The value that the client read last, with its version.
    known: Option<(u64, String)>,
}

impl Registers {
    async fn client(&self, context: &RunContext, number: usize, key: &str, mut rng: StdRng) {
        let mut client = Client { context, number, key, path: format!("/v1/keys/{key}"), known: None };
        for call in 0..CALLS {
            let value = (number * CALLS + call) as u64;
            let is_known = match (client.known.take(), rng.random_range(0..4)) {
                (Some((expected, version)), 0 | 1) => {
                    let call = RegisterCall::CompareAndSet { expected, value };
                    self.write(&client, call, value, &[("If-Match", version.as_str())]).await
                }
                (_, 2) => self.write(&client, RegisterCall::Write(value), value, &[]).await,
                _ => {
                    client.known = self.read(&client).await;
                    true
                }
            };
            // Many writes that may take effect at any time would make the checker's work too long.
            if !is_known {
                return;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn read(&self, client: &Client<'_>) -> Option<(u64, String)> {
        let mut version = None;
        let answer = async {
            let reply = outcome_of(client.context.api.get_raw(&client.path)).await;
            if let Outcome::Ok(reply) = &reply {
                version = reply.headers.get("etag").and_then(|etag| etag.to_str().ok()).map(str::to_owned);
            }
            reply.and_then(|reply| match reply.status {
                404 => Some(RegisterAnswer::Value(None)),
                200 => Some(RegisterAnswer::Value(Some(reply.json["value"].as_str()?.parse().ok()?))),
                _ => None,
            })
        };
        let call = (client.key.to_owned(), RegisterCall::Read);
        let answer = self.calls.record(client.context.clock, client.number, call, answer).await;
        match answer {
            Outcome::Ok(RegisterAnswer::Value(Some(value))) => Some((value, version?)),
            _ => None,
        }
    }

    /// Returns `false` if it isn't known whether the write took effect.
    async fn write(&self, client: &Client<'_>, call: RegisterCall, value: u64, headers: &[(&str, &str)]) -> bool {
        let body = json!({"name": client.key, "value": value.to_string()});
        let answer = async {
            let request = client.context.api.call_with_headers(Method::PUT, &client.path, headers, Some(&body));
            let convert = |reply: Reply| match reply.status {
                200 => Some(RegisterAnswer::Written),
                // 409 if another write came between the check of the version and this write.
                409 | 412 if !headers.is_empty() => Some(RegisterAnswer::Conflict),
                _ => None,
            };
            outcome_of(request).await.and_then(convert)
        };
        let call = (client.key.to_owned(), call);
        let answer = self.calls.record(client.context.clock, client.number, call, answer).await;
        !matches!(answer, Outcome::Unknown(_))
    }
}

#[async_trait]
impl Workload for Registers {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        for register in 0.. {
            if stop.is_cancelled() {
                return;
            }
            let key = format!("register-{}-{register}", context.tag);
            let clients = (0..CLIENTS).map(|number| {
                let rng = context.rng(register * CLIENTS + number);
                self.client(context, number, &key, rng)
            });
            join_all(clients).await;
            tokio::time::sleep(REGISTER_PAUSE).await;
        }
    }

    async fn record(&self, _context: &RunContext) -> Result<Record> {
        Ok(Record::Registers(RegistersRecord { calls: self.calls.operations() }))
    }
}
