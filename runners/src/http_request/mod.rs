//! `http-request`: sends one HTTP request and follows redirects where the action allows them.
//!
//! [`request`] makes a [`redirect::PendingRequest`] from the parameters → [`connect`] opens a connection for it, whose
//! traffic [`activity`] monitors → the response leads to another request, or [`response`] makes a result from it.

mod activity;
mod body;
mod connect;
mod cookies;
mod proxy;
mod redirect;
mod request;
mod response;
mod socks;

use async_trait::async_trait;
use model::Status;
use serde_json::json;

pub use connect::{ConnectOptions, Connection, Connector};

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};

/// Maximum number of redirects, the same as in Python's `requests`.
const MAX_REDIRECTS: usize = 30;

pub struct HttpRequest;

/// Reason why there is no response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallError {
    Timeout(String),
    Failed(String),
}

impl<E: std::error::Error> From<E> for CallError {
    fn from(error: E) -> Self {
        Self::Failed(chain(&error))
    }
}

impl From<AttemptError> for CallError {
    fn from(failure: AttemptError) -> Self {
        Self::Failed(failure.0)
    }
}

impl From<CallError> for AttemptError {
    fn from(error: CallError) -> Self {
        let (CallError::Timeout(text) | CallError::Failed(text)) = error;
        Self(text)
    }
}

#[async_trait]
impl Runner for HttpRequest {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let call = request::Call::from(&run.parameters, run.action)?;
        tokio::select! {
            answered = exchange(call, &run.host.http, run.host.options.output_limit) => match answered {
                Err(CallError::Timeout(text)) => Ok(AttemptOutcome::new(Status::Timeout, json!({"error": text}))),
                answered => Ok(answered?),
            },
            reason = run.stop.next() => {
                Ok(AttemptOutcome::new(reason.status(), json!({"error": "the request was stopped"})))
            }
        }
    }
}

/// Sends the request and, where redirects are allowed, those that follow, until a response is no redirect.
async fn exchange(call: request::Call, connector: &Connector, limit: usize) -> Result<AttemptOutcome, CallError> {
    let request::Call { mut pending, options, hosts, allow_redirects } = call;
    for _ in 0..=MAX_REDIRECTS {
        let mut connection = connector.open(&pending.url, &options).await?;
        let request = pending.request(connection.proxy.as_ref())?;
        let activity = connection.activity.clone();
        let answer = activity.with_idle_timeout(options.timeout, connection.send(request)).await??;
        if !(allow_redirects && pending.follow(answer.status(), answer.headers())?) {
            return response::read(answer, &activity, options.timeout, limit).await;
        }
        // StackStorm checks only the first URL, so that a redirect evades its lists.
        hosts.check(pending.url.as_str())?;
    }
    Err(CallError::Failed(format!("Exceeded {MAX_REDIRECTS} redirects.")))
}

/// Formats an error with the whole chain of its causes.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text = format!("{text}: {cause}");
        source = cause.source();
    }
    text
}
