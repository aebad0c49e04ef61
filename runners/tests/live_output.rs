//! The stored log of an action, in which stdout and stderr are mixed.

use std::sync::Arc;

use model::OutputType::{self, Stderr, Stdout};
use model::Status;
use runners::live_output::LiveOutput;
use runners::stop::StopReceiver;
use serde_json::json;
use test_support::eventually;

use crate::common::Bed;

/// Returns the log of an action whose output is read in these pieces.
async fn log_of(pieces: &[(OutputType, &str)]) -> String {
    let bed = Bed::new().await;
    bed.add_core().await;
    let requested = bed.request("core.noop", json!({})).await;
    let execution = Arc::new(bed.completed(requested.id).await);
    let mut live = LiveOutput::new(&bed.services, &execution, &Arc::default());
    for (kind, text) in pieces {
        live.push(*kind, text.as_bytes());
    }
    live.finish(&StopReceiver::new().1).await.store(&bed.services).await;
    bed.output(execution.id).await
}

#[tokio::test]
async fn one_stream_does_not_split_a_line_of_the_other() {
    let error_in_output = [(Stdout, "19998\n199"), (Stderr, "No space left\n"), (Stdout, "99\n")];
    assert_eq!(log_of(&error_in_output).await, "19998\nNo space left\n19999\n");
    let both_cut = [(Stderr, "war"), (Stdout, "do"), (Stderr, "ning\n"), (Stdout, "ne\n")];
    assert_eq!(log_of(&both_cut).await, "warning\ndone\n");
}

#[tokio::test]
async fn last_line_without_an_end_is_kept() {
    assert_eq!(log_of(&[(Stdout, "1\n42"), (Stderr, "warning\n")]).await, "1\nwarning\n42");
    assert_eq!(log_of(&[(Stdout, "1\n"), (Stderr, "failed")]).await, "1\nfailed");
}

#[tokio::test]
async fn unfinished_line_is_shown_while_the_action_waits() {
    let bed = Bed::new().await;
    bed.add_core().await;
    let seen = bed.directory.path().join("seen");
    let cmd =
        format!("printf 'Begun\\nWaiting...'; until [ -e {} ]; do sleep 0.05; done; echo ' done'", seen.display());
    let requested = bed.request("core.local", json!({"cmd": cmd})).await;
    let is_shown = || async { (bed.output(requested.id).await == "Begun\nWaiting...").then_some(()) };
    eventually("the unfinished line is stored", is_shown).await;
    std::fs::write(&seen, "").unwrap();
    assert_eq!(bed.completed(requested.id).await.status, Status::Succeeded);
    assert_eq!(bed.output(requested.id).await, "Begun\nWaiting... done\n");
}
