//! Timeouts of workflows and tasks, and polling.

use serde_json::json;
use workflow::engine::ControlOperation::{Pause, Resume};
use workflow::orquesta::Status::{Canceled, Failed, Pending, Succeeded, Timeout};

use super::run::Run;

const POLL: &str = "
tasks:
  poll:
    action: x.y
    timeout: 1m
    retry: {until: <% result() = done %>, count: 2, delay: 10s}
    next: [{when: <% failed() %>, do: escalate}]
  escalate: {action: x.y}
";

#[tokio::test]
async fn workflow_timeout_cancels_everything_and_counts_anew_in_a_rerun() {
    let mut run = Run::start("{timeout: 1h, tasks: {a: {action: x.y}, ask: {action: x.y}}}").await;
    run.set("ask", Pending).await;
    run.pass(3_600).await;
    assert_eq!(run.canceled(), "a ask");
    run.set("a ask", Canceled).await;
    assert_eq!(run.status(), Timeout);
    run.rerun("a").await;
    run.pass(3_599).await;
    assert_eq!(run.canceled(), "");
    run.set("a ask", Succeeded).await;
    assert_eq!(run.status(), Succeeded);
    let view = run.view().await;
    run.pass(1).await;
    assert_eq!(run.view().await, view);
}

#[tokio::test]
async fn task_timeout_spans_its_retries_and_takes_the_failure_branch() {
    let mut run = Run::start(POLL).await;
    run.pass(40).await;
    run.set("poll", Succeeded).await;
    run.pass(20).await;
    assert_eq!(run.canceled(), "poll");
    run.set("poll", Canceled).await;
    run.set("escalate", Succeeded).await;
    assert_eq!(run.status(), Succeeded);
}

#[tokio::test]
async fn task_times_out_between_attempts_during_a_pause() {
    let mut run = Run::start(POLL).await;
    run.control(Pause).await;
    run.set("poll", Succeeded).await;
    run.pass(60).await;
    assert_eq!(run.active(), "");
    run.control(Resume).await;
    assert_eq!(run.active(), "escalate");
}

#[tokio::test]
async fn task_timeout_starts_no_further_item() {
    let mut run =
        Run::start("tasks: {t: {action: x.y, timeout: 5, with: {items: <% range(4) %>, concurrency: 2}}}").await;
    run.pass(5).await;
    run.set("t0", Succeeded).await;
    assert_eq!(run.active(), "t1");
    run.set("t1", Canceled).await;
    assert_eq!(run.status(), Failed);
}

#[tokio::test]
async fn polling_ends_with_its_condition_or_fails() {
    for (last, next) in [("done", ""), ("busy", "escalate")] {
        let mut run = Run::start(POLL).await;
        run.set("poll", Succeeded).await;
        assert_eq!(run.order("poll").delay, Some(10_000));
        run.set("poll", Failed).await;
        run.set_result("poll", Succeeded, json!(last)).await;
        assert_eq!(run.active(), next);
    }
}
