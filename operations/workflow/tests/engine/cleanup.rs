//! `on_failure`, `finally` and `outcome()`.

use serde_json::json;
use workflow::engine::ControlOperation::{Cancel, Pause, Resume};
use workflow::engine::message;
use workflow::orquesta::Status::{Canceled, Canceling, Failed, Paused, Running, Succeeded};
use workflow::orquesta::{Document, inspect};

use super::run::Run;

const FLOW: &str = "
vars: [{lock: none}, {undone: false}]
tasks:
  lock: {action: x.y, next: [{when: <% succeeded() %>, publish: [{lock: <% result() %>}], do: patch}]}
  patch:
    with: {items: '<% list(a, b, c) %>', batch: 1}
    action: x.y host=<% item() %>
  undo:
    action: x.y
    input: {lock: <% ctx(lock) %>, outcome: <% outcome() %>, text: '<% outcome().errors[0].message %>'}
    next: [{when: <% succeeded() %>, publish: [{undone: true}], do: verify}]
  verify: {action: x.y}
  report: {action: x.y, input: {status: '{{ outcome().status }}', undone: <% ctx(undone) %>}}
on_failure: [undo]
finally: [report]
output: [{undone: <% ctx(undone) %>}]
";

async fn failed_rollout() -> Run {
    let mut run = Run::start(FLOW).await;
    assert_eq!(run.active(), "lock");
    run.set("lock patch0", Succeeded).await;
    run.set("patch1", Failed).await;
    assert_eq!(run.active(), "undo");
    run
}

#[tokio::test]
async fn failure_runs_both_sections_and_a_rerun_repeats_those_that_are_due() {
    let mut run = failed_rollout().await;
    let input = run.order("undo").input.into_value();
    assert_eq!(input["lock"], "lock");
    let items = json!({"status": "failed", "succeeded": ["a"], "failed": ["b"], "not_started": ["c"]});
    assert_eq!(input["outcome"]["tasks"]["patch"], items);
    run.set("undo verify", Succeeded).await;
    assert_eq!(run.order("report").input, json!({"status": "failed", "undone": true}));
    run.set("report", Succeeded).await;
    assert_eq!(run.status(), Failed);
    assert_eq!(run.result()["output"], json!({"undone": true}));
    assert!(run.view().await["rerun_warning"].as_str().unwrap().contains("(undo, report)"));

    run.rerun("patch").await;
    run.set("patch1 patch2", Succeeded).await;
    assert_eq!(run.order("report").input, json!({"status": "succeeded", "undone": false}));
    run.set("report", Succeeded).await;
    assert_eq!(run.status(), Succeeded);
}

#[tokio::test]
async fn failed_cleanup_shows_beside_the_cause_and_can_be_rerun_alone() {
    let mut run = failed_rollout().await;
    run.set("undo", Failed).await;
    run.set("report", Succeeded).await;
    let errors = run.result()["errors"].take();
    assert_eq!([&errors[0]["task_id"], &errors[1]["task_id"], &errors[1]["cleanup"]], ["patch", "undo", "on_failure"]);
    run.rerun("undo").await;
    assert_eq!(run.active(), "undo");
    run.set("undo verify report", Succeeded).await;
    assert_eq!(run.status(), Failed);
    assert_eq!(run.result()["errors"], json!([errors[0]]));
}

#[tokio::test]
async fn failed_finally_fails_a_successful_workflow() {
    let mut run = Run::start(FLOW).await;
    run.set("lock patch0 patch1 patch2", Succeeded).await;
    run.set("report", Failed).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Failed);
    run.rerun("report").await;
    run.set("report", Succeeded).await;
    assert_eq!(run.status(), Succeeded);
}

#[tokio::test]
async fn error_in_any_expression_runs_the_cleanup_and_stays_text() {
    for (from, to, before) in [
        ("{undone: false}", "{undone: false}, {bad: <% 1 / 0 %>}", ""),
        ("<% result() %>", "<% 1 / 0 %>", "lock"),
        ("<% item() %>", "<% 1 / 0 %>", "lock"),
        ("output: [", "output: [{bad: <% 1 / 0 %>}, ", "lock patch0 patch1 patch2"),
    ] {
        let mut run = Run::start(&FLOW.replace(from, to)).await;
        run.set(before, Succeeded).await;
        let undo = run.order("undo");
        assert!(
            undo.input.value()["text"].as_str().unwrap().contains("<% 1 / 0 %>") && undo.untrusted.contains("text")
        );
        run.set("undo verify report", Succeeded).await;
        assert_eq!(run.status(), Failed);
    }
}

#[tokio::test]
async fn step_that_exceeds_a_limit_runs_the_cleanup() {
    let keys = "'<% range(100000).select(st2kv(str($))).toList() %>'";
    let mut run = Run::start(&FLOW.replace("<% result() %>", keys)).await;
    run.set("lock", Succeeded).await;
    assert!(run.order("undo").input.value()["text"].as_str().unwrap().contains("can't continue"));
    run.set("undo verify report", Succeeded).await;
    assert_eq!(run.status(), Failed);
}

#[tokio::test]
async fn resumed_workflow_that_cannot_continue_runs_the_cleanup() {
    let mut run = Run::start(FLOW).await;
    run.control(Pause).await;
    run.set("lock", Succeeded).await;
    run.diverge_at("patch");
    run.control(Resume).await;
    assert!(run.order("undo").input.value()["text"].as_str().unwrap().contains("can't continue"));
    run.set("undo verify report", Succeeded).await;
    assert_eq!(run.status(), Failed);
}

#[tokio::test]
async fn resumed_workflow_that_cannot_continue_leaves_no_task_paused() {
    let flow = "tasks: {nested: {action: x.y}, first: {action: x.y, next: [{do: second}]}, second: {action: x.y}}";
    let mut run = Run::start(flow).await;
    run.control(Pause).await;
    run.set("nested", Paused).await;
    run.set("first", Succeeded).await;
    run.diverge_at("second");
    run.control(Resume).await;
    assert_eq!(run.controlled(Resume), "nested");
    assert_eq!(run.status(), Running);
    run.set("nested", Succeeded).await;
    assert_eq!(run.status(), Failed);
}

#[tokio::test]
async fn canceled_workflow_that_cannot_continue_rolls_nothing_back() {
    let mut run = Run::start(FLOW).await;
    run.control(Pause).await;
    run.set("lock", Succeeded).await;
    run.diverge_at("report");
    run.control(Cancel).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Canceled);
}

#[tokio::test]
async fn pause_whose_step_fails_holds_the_cleanup() {
    let mut run = Run::start(FLOW).await;
    run.send_and_give_up(|request, at| message::control(request, Pause, at)).await;
    assert_eq!(run.controlled(Pause), "lock");
    run.set("lock", Succeeded).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Paused);
    run.control(Resume).await;
    run.set("undo verify report", Succeeded).await;
    assert_eq!(run.status(), Failed);
    assert!(run.result().to_string().contains("it crashes nodes"));
}

#[tokio::test]
async fn forced_cancellation_whose_step_fails_runs_no_cleanup() {
    let mut run = Run::start(FLOW).await;
    run.send_and_give_up(message::forced_cancel).await;
    assert_eq!(run.canceled(), "lock");
    run.set("lock", Canceled).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Failed);
    assert!(run.result().to_string().contains("it crashes nodes"));
}

#[tokio::test]
async fn cancellation_runs_only_finally_until_it_is_forced() {
    let mut run = Run::start(FLOW).await;
    run.control(Pause).await;
    run.control(Cancel).await;
    run.set("lock", Succeeded).await;
    assert_eq!(run.order("report").input.value()["status"], "canceled");
    run.control(Cancel).await;
    assert_eq!(run.canceled(), "");
    assert_eq!(run.status(), Canceling);
    run.send(message::forced_cancel).await;
    assert_eq!(run.canceled(), "report");
    run.set("report", Canceled).await;
    assert_eq!(run.status(), Canceled);
    assert!(run.view().await["rerun_warning"].as_str().unwrap().contains("was canceled (report). Check whether"));

    let mut run = Run::start(FLOW).await;
    run.send(message::forced_cancel).await;
    run.set("lock", Canceled).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Canceled);
}

#[tokio::test]
async fn pause_holds_the_cleanup_before_its_deadline_begins() {
    let mut run = Run::start(FLOW).await;
    run.control(Pause).await;
    run.set("lock", Failed).await;
    run.pass(7_200).await;
    assert_eq!(run.active(), "");
    assert_eq!(run.status(), Paused);
    run.control(Resume).await;
    run.pass_minutes(59).await;
    run.pass(59).await;
    assert_eq!(run.canceled(), "");
    run.pass(1).await;
    assert_eq!(run.canceled(), "undo");
    run.set("undo", Canceled).await;
    run.set("report", Succeeded).await;
    assert_eq!(run.status(), Failed);
    assert!(run.result().to_string().contains("cleanup_timeout"));
}

#[tokio::test]
async fn failure_cancels_other_branches_and_waits_for_them() {
    let mut run = Run::start(&FLOW.replace("  verify:", "  other: {action: x.y}\n  verify:")).await;
    run.set("lock", Failed).await;
    assert_eq!(run.active(), "other");
    assert_eq!(run.canceled(), "other");
    run.set("other", Canceled).await;
    run.set("undo verify report", Succeeded).await;
    assert_eq!(run.status(), Failed);
}

#[tokio::test]
async fn failure_without_cleanup_cancels_only_waits() {
    let mut run = Run::start("tasks: {a: {action: x.y}, b: {action: x.y}, wait: {action: core.wait}}").await;
    run.set("a", Failed).await;
    assert_eq!(run.canceled(), "wait");
}

#[tokio::test]
async fn failure_branch_warns_of_a_rerun() {
    let mut run = Run::start("tasks: {a: {action: x.y, next: [{do: [b, fail]}]}, b: {action: x.y}}").await;
    assert_eq!(run.view().await.get("rerun_warning"), None);
    run.set("a", Failed).await;
    assert!(run.view().await["rerun_warning"].as_str().unwrap().contains("(b)"));
}

#[test]
fn inspection_names_the_invalid_field() {
    for (from, to, path) in [
        ("[report]", "[report, nothing]", "finally[1]"),
        ("[report]", "[report, undo]", "finally[1]"),
        ("[undo]", "[undo, verify]", "on_failure[1]"),
        ("do: patch", "do: [patch, report]", "tasks.lock.next[0].do"),
        ("ctx(lock)", "ctx(other)", "tasks.undo.input"),
        ("batch: 1", "batch: [1, 0%]", "tasks.patch.with.batch"),
        ("batch: 1", "batch: []", "tasks.patch.with.batch"),
        ("batch: 1", "max_failures: -1", "tasks.patch.with.max_failures"),
        ("verify: {", "verify: {timeout: soon, ", "tasks.verify.timeout"),
        ("verify: {", "verify: {retry: {count: 1, until: done}, ", "tasks.verify.retry.until"),
        ("vars:", "timeout: 0\nvars:", "timeout"),
        ("vars:", "cleanup_timeout: <% 1 %>\nvars:", "cleanup_timeout"),
    ] {
        let faults = inspect(&Document::load(&FLOW.replace(from, to)).unwrap(), &[]);
        assert_eq!(faults.iter().filter_map(|fault| fault.spec_path.as_deref()).collect::<Vec<_>>(), [path], "{to}");
    }
}

#[tokio::test]
async fn item_is_not_started_only_if_no_attempt_began() {
    let mut run = Run::start(&FLOW.replace("batch: 1}", "batch: 3}\n    retry: {count: 1}")).await;
    run.set("lock", Succeeded).await;
    for [runs, rejected] in [["patch0", "patch1"], ["patch1", "patch0"]] {
        run.set(runs, Failed).await;
        run.reject(rejected).await;
        run.reject("patch2").await;
    }
    let items = json!({"status": "failed", "succeeded": [], "failed": ["a", "b"], "not_started": ["c"]});
    assert_eq!(run.order("undo").input.value()["outcome"]["tasks"]["patch"], items);
}

#[tokio::test]
async fn paused_workflow_shows_its_timeout() {
    let mut run = Run::start(&format!("{FLOW}timeout: 5")).await;
    run.control(Pause).await;
    run.set("lock", Succeeded).await;
    run.pass(5).await;
    assert_eq!(run.status(), Paused);
    assert!(run.result()["errors"][0]["message"].as_str().unwrap().contains("the status timeout"));
}

#[tokio::test]
async fn pause_of_a_running_cleanup_stops_its_timeout() {
    let mut run = failed_rollout().await;
    run.control(Pause).await;
    run.set("undo", Succeeded).await;
    run.pass_minutes(70).await;
    run.control(Resume).await;
    run.pass_minutes(59).await;
    assert_eq!([run.active(), run.canceled()], ["verify", ""]);
    run.pass_minutes(1).await;
    assert_eq!(run.canceled(), "verify");
}

#[tokio::test]
async fn outage_uses_up_a_tenth_of_the_cleanup_timeout() {
    let mut run = failed_rollout().await;
    run.pass(7_200).await;
    run.set("undo", Succeeded).await;
    run.pass_minutes(53).await;
    assert_eq!([run.active(), run.canceled()], ["verify", ""]);
    run.pass_minutes(1).await;
    assert_eq!(run.canceled(), "verify");
}
