//! `batch` and `max_failures`.

use workflow::orquesta::Status::{Failed, Pending, Succeeded};

use super::run::Run;

async fn start(limits: &str) -> Run {
    Run::start(&"tasks: {t: {action: x.y, with: {items: <% range(8) %>, LIMITS}}}".replace("LIMITS", limits)).await
}

#[tokio::test]
async fn batch_starts_when_the_one_before_has_completed() {
    for (limits, batches) in [
        ("batch: [1, 25%]", "t0,t1 t2,t3 t4,t5 t6,t7"),
        ("batch: <% 2 + 3 %>", "t0 t1 t2 t3 t4,t5 t6 t7"),
        ("batch: [1%, 45%, 100]", "t0,t1 t2 t3,t4 t5 t6 t7"),
    ] {
        let mut run = start(limits).await;
        for mut rest in batches.split(',') {
            while !rest.is_empty() {
                assert_eq!(run.active(), rest);
                let (first, others) = rest.split_once(' ').unwrap_or((rest, ""));
                run.set(first, Succeeded).await;
                rest = others;
            }
        }
        assert_eq!(run.status(), Succeeded);
    }
}

#[tokio::test]
async fn waiting_item_holds_the_next_batch_but_not_its_own() {
    let mut run = start("batch: 3, concurrency: 2").await;
    run.set("t0", Pending).await;
    run.set("t1 t2", Succeeded).await;
    assert_eq!(run.active(), "t0");
    run.set("t0", Succeeded).await;
    assert_eq!(run.active(), "t3 t4");
}

#[tokio::test]
async fn no_item_starts_beyond_max_failures() {
    for limits in ["batch: 2, max_failures: 1", "concurrency: 2, max_failures: 20%"] {
        let mut run = start(limits).await;
        run.set("t0", Failed).await;
        run.set("t1", Succeeded).await;
        run.set("t2", Failed).await;
        assert_eq!(run.active(), "t3");
        run.set("t3", Succeeded).await;
        assert_eq!(run.active(), "");
        assert_eq!(run.status(), Failed);
    }
}

#[tokio::test]
async fn tolerated_failures_succeed_and_can_be_rerun() {
    let mut run = start("batch: 4, max_failures: 2").await;
    run.set("t0", Failed).await;
    run.set("t1 t2 t3 t4 t5 t6", Succeeded).await;
    run.set("t7", Failed).await;
    assert_eq!(run.status(), Succeeded);
    run.rerun("t").await;
    assert_eq!(run.active(), "t0");
    run.set("t0 t7", Succeeded).await;
    assert_eq!(run.status(), Succeeded);
}

#[tokio::test]
async fn rejection_stops_the_batches_and_a_rerun_tolerates_failures_again() {
    let mut run = start("batch: '2', max_failures: '4'").await;
    run.reject("t0").await;
    run.set("t1", Succeeded).await;
    assert_eq!(run.status(), Failed);
    run.rerun("t").await;
    run.set("t0", Failed).await;
    assert_eq!(run.active(), "t2 t3");
}
