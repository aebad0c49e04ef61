//! Waits for executions: by events where the stream works, by polling where it doesn't.

use std::time::Duration;

use api::executions::GetExecution;
use api::stream::{StreamEvents, StreamQuery};
use api_client::IntoRequest;
use serde_json::Value;
use tokio::time::Instant;

use crate::client::next_event;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Format, execution, value};
use crate::terminal::{advise_on_interrupt, print_line, print_line_to_stderr, print_now};

/// Name of the event that reports a change of an execution.
pub const UPDATED: &str = "st2.execution__update";

/// Time for which requests to an unavailable server are repeated. A node that restarts is back by then.
pub const SERVER_RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Interval between signs that the command is still waiting.
const SIGN_INTERVAL: Duration = Duration::from_secs(2);
/// Time before which a running execution can't be waiting for an unreachable host.
const HOST_CHECK_DELAY: Duration = Duration::from_secs(15);
/// First delay between checks without a stream. It grows up to [`MAX_POLL_INTERVAL`].
const INITIAL_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// First delay between checks with a stream, where they are only a safeguard.
const STREAM_POLL_INTERVAL: Duration = Duration::from_millis(500);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time after which waiting starts without the stream.
const STREAM_OPEN_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the current state of an execution. If the server is unavailable the request is repeated, for at most
/// [`SERVER_RETRY_TIMEOUT`].
pub async fn poll(context: &Context, id: &str) -> Result<Value> {
    let begin = Instant::now();
    let mut pause = INITIAL_POLL_INTERVAL;
    let mut warned = false;
    loop {
        match context.client.document(GetExecution { id: id.to_owned() }).await {
            Err(error) if error.is_transient() && begin.elapsed() < SERVER_RETRY_TIMEOUT => {
                // a short interruption isn't reported
                if !warned && pause == MAX_POLL_INTERVAL {
                    let what = error.to_string();
                    print_line_to_stderr(&format!(
                        "warning: {}; waiting for it to come back",
                        what.lines().next().unwrap_or_default()
                    ));
                    warned = true;
                }
            }
            Err(error) if error.is_transient() => return Err(polling_error(id, &error)),
            result => return result,
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(MAX_POLL_INTERVAL);
    }
}

/// Creates the error for an execution that we stop following, although it may go on.
pub fn polling_error(id: &str, error: &Error) -> Error {
    Error::Unreachable(format!("{error}\nExecution {id} may still be running. To check, run:\n st2 execution get {id}"))
}

/// Returns the query of a stream that has the updates of all executions and one other kind of event, and that ends
/// when this execution has completed.
pub fn until_completed(id: &str, other_event: &str) -> StreamQuery {
    StreamQuery {
        events: vec![UPDATED.to_owned(), other_event.to_owned()],
        end_event: Some(UPDATED.to_owned()),
        end_execution_id: Some(id.to_owned()),
        ..StreamQuery::default()
    }
}

/// Returns `true` for statuses that change by themselves, so that waiting makes sense.
fn changes_by_itself(status: &str) -> bool {
    ["requested", "scheduled", "delayed", "running", "canceling", "pausing", "resuming"].contains(&status)
}

/// Returns an execution once `is_over` is true of its status. Events report that at once; without a stream, the execution
/// is polled. `observe` gets the bodies of the events, and `None` at intervals, to show that the command is still waiting.
pub async fn wait_until(
    context: &Context,
    id: &str,
    query: &StreamQuery,
    is_over: fn(&str) -> bool,
    mut observe: impl FnMut(Option<&Value>),
) -> Result<Value> {
    advise_on_interrupt(&format!("Execution {id} is still running. To cancel it: st2 execution cancel {id}"));
    // subscribe before the check, so that no completion is missed between the two
    let opened = tokio::time::timeout(STREAM_OPEN_TIMEOUT, context.client.events(StreamEvents.query(query))).await;
    let mut stream = opened.ok().and_then(Result::ok);
    let mut pause = if stream.is_some() { STREAM_POLL_INTERVAL } else { INITIAL_POLL_INTERVAL };
    let mut next_sign = Instant::now() + SIGN_INTERVAL;
    let mut shown_reason = String::new();
    let began = Instant::now();
    loop {
        let current = poll(context, id).await?;
        if is_over(execution::status(&current)) {
            return Ok(current);
        }
        // An execution that waits for an external secret has the reason in its result.
        if execution::status(&current) == "delayed"
            && let Some(reason) = current["result"]["message"].as_str().filter(|reason| *reason != shown_reason)
        {
            print_line_to_stderr(&format!("\n{reason}"));
            reason.clone_into(&mut shown_reason);
        }
        let may_await_host = match execution::status(&current) {
            "delayed" => current.get("hosts").is_some(),
            "running" => began.elapsed() > HOST_CHECK_DELAY,
            _ => false,
        };
        if may_await_host
            && let Some(reason) =
                crate::wait_reason::awaited_host(context, id).await.filter(|reason| *reason != shown_reason)
        {
            print_line_to_stderr(&format!("\n{reason}"));
            shown_reason = reason;
        }
        let next_poll = Instant::now() + pause;
        pause = (pause * 3 / 2).min(MAX_POLL_INTERVAL);
        loop {
            tokio::select! {
                Some(event) = next_event(&mut stream) => {
                    let body = event.body();
                    observe(Some(&body));
                    if value::text(&body, "id") == id && is_over(execution::status(&body)) {
                        break;
                    }
                }
                () = tokio::time::sleep_until(next_poll) => break,
                () = tokio::time::sleep_until(next_sign) => {
                    next_sign += SIGN_INTERVAL;
                    observe(None);
                }
            }
        }
    }
}

/// Waits until an execution has completed, is paused or needs a response.
pub async fn wait_until_settled(context: &Context, started: Value, id: &str) -> Result<Value> {
    let dot = |event: Option<&Value>| {
        if event.is_none() && context.style.format == Format::Human {
            print_now(".");
        }
    };
    dot(None);
    let mut current = started;
    if changes_by_itself(execution::status(&current)) {
        let query = StreamQuery {
            events: vec![UPDATED.to_owned()],
            execution_ids: vec![id.to_owned()],
            ..StreamQuery::default()
        };
        current = wait_until(context, id, &query, |status| !changes_by_itself(status), dot).await?;
    }
    print_line("");
    Ok(current)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interrupted_wait_names_the_execution() {
        let away = Error::Http { status: 503, fault: String::new(), text: "503 Server Error".to_owned() };
        assert!(away.is_transient() && polling_error("abc", &away).to_string().ends_with("\n st2 execution get abc"));
        assert!(!Error::Http { status: 500, fault: String::new(), text: String::new() }.is_transient());
    }

    #[test]
    fn waiting_goes_on_until_the_execution_rests() {
        for status in ["requested", "scheduled", "delayed", "running", "canceling", "pausing", "resuming"] {
            assert!(changes_by_itself(status), "{status}");
        }
        for status in ["succeeded", "failed", "timeout", "canceled", "abandoned", "paused", "pending"] {
            assert!(!changes_by_itself(status), "{status}");
        }
    }
}
