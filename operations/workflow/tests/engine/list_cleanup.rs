//! `on_failure` and `finally` beside a nested list: what an item runs, and how the loop around it goes on.

use serde_json::{Value, json};
use workflow::engine::ControlOperation::Cancel;
use workflow::engine::message::{self, Rerun, TaskRerun};
use workflow::orquesta::Document;
use workflow::orquesta::Status::{Abandoned, Canceled, Failed, Succeeded};
use workflow::source::Source;
use workflow::steps::StepAction;

use super::run::Run;

const FILE: &str = "
steps:
  - name: patch
    for_each: [a, b, c]
    timeout: 10m
    CONTROL
    steps:
      - {name: drain, run: x}
      - {name: upgrade, run: x}
    on_failure:
      - {name: undo, run: x, env: {HOST: '{{ item }}', WHY: '{{ outcome().status }}', UPGRADE: '{{ steps.upgrade.status }}'}}
    finally:
      - {name: enable, run: x}
      - {name: tell, run: x, allow_failure: true}
  - {name: after, run: x}
finally:
  - {name: last, run: x, env: {FAILED: '{{ steps.patch.failed }}'}}
";

async fn rollout(control: &str) -> Run {
    let text = FILE.replace("CONTROL", control);
    let Ok(Source::Steps(file)) = Source::load(&text, None) else { panic!("no steps in {text}") };
    Run::start_document(file.valid_steps("a.yaml", &text).unwrap().translate(&text), json!({})).await
}

/// Starts the workflow of the first item, as its execution would, and lets it drain its host.
async fn drained_item() -> Run {
    let order = rollout("").await.order("patch0");
    let Some(StepAction::Nested { definition }) = order.step.unwrap().action else { panic!("not a list") };
    let document = Document::from_value(serde_json::from_str(&definition).unwrap()).unwrap();
    let mut item = Run::start_document(document, order.input.into_value()).await;
    item.set("drain", Succeeded).await;
    item
}

/// Returns the result of an item whose steps have succeeded, and whose `finally` has failed.
async fn failed_finally() -> Value {
    let mut item = drained_item().await;
    item.set("upgrade", Succeeded).await;
    item.set("enable", Failed).await;
    assert_eq!(item.status(), Failed);
    item.result()
}

/// Returns the result of an item that has failed, and whose cleanup has had only an allowed failure.
async fn cleaned_failure() -> Value {
    let mut item = drained_item().await;
    item.set("upgrade", Failed).await;
    assert_eq!(item.order("undo").input.value()["env"], json!({"HOST": "a", "WHY": "failed", "UPGRADE": "failed"}));
    item.set("undo enable", Succeeded).await;
    item.set("tell", Failed).await;
    assert_eq!(item.status(), Failed);
    item.result()
}

#[tokio::test]
async fn timeout_runs_on_failure_but_a_cancellation_only_finally() {
    let mut item = drained_item().await;
    assert_eq!(item.order("upgrade").step.unwrap().timeout, Some(600));
    item.send(message::timeout_cancel).await;
    assert_eq!(item.canceled(), "upgrade");
    item.set("upgrade", Canceled).await;
    let undo = item.order("undo");
    assert_eq!(undo.input.value()["env"]["WHY"], "timeout");
    assert_eq!(undo.step.unwrap().timeout, None, "the step's timeout doesn't limit the cleanup");
    item.set("undo enable tell", Succeeded).await;
    assert_eq!(item.status(), Canceled);

    let mut item = drained_item().await;
    item.control(Cancel).await;
    item.set("upgrade", Succeeded).await;
    assert_eq!(item.active(), "enable");
    item.send(message::timeout_cancel).await;
    assert_eq!(item.canceled(), "", "a timeout doesn't stop the cleanup");

    let mut item = drained_item().await;
    item.send(message::forced_cancel).await;
    item.set("upgrade", Canceled).await;
    assert_eq!(item.active(), "");
    assert_eq!(item.status(), Canceled);
}

#[tokio::test]
async fn item_that_a_policy_stops_through_its_file_runs_on_failure() {
    let mut item = drained_item().await;
    item.send(message::policy_cancel).await;
    item.set("upgrade", Canceled).await;
    assert_eq!(item.order("undo").input.value()["env"]["WHY"], "canceled");
    item.set("undo enable tell", Succeeded).await;
    assert_eq!(item.status(), Canceled);
}

#[tokio::test]
async fn failure_is_tolerated_only_if_the_cleanup_has_succeeded() {
    let cleaned = cleaned_failure().await;
    let unclean = failed_finally().await;
    for (control, next) in
        [("max_failures: 100%", "patch1"), ("retry: {count: 1}", "patch0"), ("allow_failure: true", "after")]
    {
        let mut run = rollout(control).await;
        run.set_result("patch0", Failed, cleaned.clone()).await;
        assert_eq!(run.active(), next, "{control}");

        for (status, result) in [(Failed, &unclean), (Abandoned, &Value::Null)] {
            let mut run = rollout(control).await;
            run.set_result("patch0", status, result.clone()).await;
            assert_eq!(run.active(), "last", "{control}");
            run.set("last", Succeeded).await;
            assert_eq!(run.status(), Failed, "{control}");
        }
    }
}

#[tokio::test]
async fn file_cleans_up_after_its_items_and_a_cancellation_hides_no_failed_cleanup() {
    let mut run = rollout("batch: 2").await;
    run.set_result("patch0", Failed, failed_finally().await).await;
    run.control(Cancel).await;
    assert_eq!(run.active(), "patch1");
    run.set("patch1", Canceled).await;
    assert_eq!(run.order("last").input.value()["env"]["FAILED"], json!(["a", "b"]));
    run.set("last", Succeeded).await;
    assert_eq!(run.status(), Canceled);
    assert_eq!(run.result()["errors"][0]["result"]["errors"][0]["cleanup"], "finally");
}

#[tokio::test]
async fn rerun_of_another_item_leaves_a_failed_cleanup_red() {
    let mut run = rollout("batch: 3\n    max_failures: 100%").await;
    run.set_result("patch0", Failed, failed_finally().await).await;
    run.set("patch1", Failed).await;
    run.set("patch2 last", Succeeded).await;
    for (item, rest, status) in [(1, "patch1 last", Failed), (0, "patch0 after last", Succeeded)] {
        let tasks = Some(vec![TaskRerun { task: "patch".to_owned(), items: [item].into(), ..TaskRerun::default() }]);
        run.send(|execution, at| message::rerun(execution, Rerun { tasks, ..Rerun::default() }, at)).await;
        run.set(rest, Succeeded).await;
        assert_eq!(run.status(), status);
    }
}

#[tokio::test]
async fn file_that_times_out_for_its_caller_still_runs_only_finally() {
    let text = "{steps: [{name: a, run: x}], on_failure: [{name: undo, run: x}], finally: [{name: last, run: x}]}";
    let Ok(Source::Steps(file)) = Source::load(text, None) else { panic!("no steps") };
    let mut run = Run::start_document(file.steps.translate(text), json!({})).await;
    run.send(message::timeout_cancel).await;
    run.set("a", Canceled).await;
    assert_eq!(run.active(), "last");
}
