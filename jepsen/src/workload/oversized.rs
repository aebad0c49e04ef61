//! A client that sends input which is small enough to be received, and would take far too much memory to work on.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use e2e::oversized;
use reqwest::Method;
use tokio_util::sync::CancellationToken;

use super::{RunContext, Workload};
use crate::checker::Record;
use crate::checker::oversized::OversizedRecord;
use crate::history::{Recorder, outcome_of};

/// Delay between two requests.
const PAUSE: Duration = Duration::from_secs(2);
/// Number of characters of a response that are recorded.
const RECORDED_CHARS: usize = 500;

#[derive(Default)]
pub struct Oversized {
    calls: Recorder<String, String>,
}

#[async_trait]
impl Workload for Oversized {
    async fn run(&self, context: &RunContext, stop: &CancellationToken) {
        for input in oversized::inputs().iter().cycle().take_while(|_| !stop.is_cancelled()) {
            let answer = async {
                let reply = outcome_of(context.api.raw(Method::POST, input.path, &input.body)).await;
                reply.and_then(|reply| Some(format!("{} {:.RECORDED_CHARS$}", reply.status, reply.text)))
            };
            self.calls.record(context.clock, 0, input.name.to_owned(), answer).await;
            stop.run_until_cancelled(tokio::time::sleep(PAUSE)).await;
        }
    }

    async fn record(&self, _: &RunContext) -> Result<Record> {
        Ok(Record::Oversized(OversizedRecord { calls: self.calls.operations() }))
    }
}
