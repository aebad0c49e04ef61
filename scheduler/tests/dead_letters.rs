//! Dead letters of the message broker end their executions.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{Bench, Role, eventually, holder};
use bus::{Bus, Consumer, Job, Queue};
use bus_rabbitmq::{RabbitBus, RabbitOptions};
use domain::executions::{Call, Outcome, claim, finish};
use model::{Id, InstanceStatus, ResultValue, Status, TriggerInstance};
use scheduler::{run_dead_letter_handler, run_notifier};
use serde_json::json;
use store::{Store, StoreExt};

const LIMIT: u32 = 3;

/// Takes a job and drops it until it becomes a dead letter.
async fn poisoned(bus: &RabbitBus, consumer: &mut Consumer, queue: Queue, job: Job) {
    bus.enqueue(queue, job).await.unwrap();
    for _ in 0..=LIMIT {
        drop(tokio::time::timeout(Duration::from_secs(20), consumer.next()).await.unwrap().unwrap());
    }
}

fn execution(id: Id) -> Job {
    Job::Execution { id, hint: None, route: Default::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_that_nobody_can_do_fail_what_they_are_about() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = format!("test-{}", Id::fresh(model::Timestamp::default()));
    let mut options = RabbitOptions::new(vec![url], cluster, "n1");
    options.local.max_failures = LIMIT;
    options.local_first = false;
    let bus = RabbitBus::open(options).unwrap();
    bus.ready(Duration::from_secs(20)).await.unwrap();
    let bench = Bench::new().await;
    let role = Role::start(|cancel| run_dead_letter_handler(bench.on(Arc::new(bus.clone())).services, cancel));

    let waiting = bench.request("p.noop", json!({})).await;
    let claimed = bench.request("p.noop", json!({})).await;
    let (holder, info) = holder(1);
    claim(&bench.services, &claimed, holder, info).await.unwrap();
    let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
    poisoned(&bus, &mut consumer, Queue::Run, execution(claimed.id)).await;
    poisoned(&bus, &mut consumer, Queue::Run, execution(waiting.id)).await;
    let failed = bench.becomes(waiting.id, Status::Failed).await;
    let Some(ResultValue::Inline(result)) = &failed.result else { panic!("{:?}", failed.result) };
    let text = "The execution could not be taken from the queue \"run\": it exceeded the limit of delivery attempts.";
    assert_eq!(result["error"], text);
    assert!(failed.end_timestamp.is_some());

    let instance = bench.event(json!({})).await;
    let mut consumer = bus.consume(Queue::Rules, 1).await.unwrap();
    poisoned(
        &bus,
        &mut consumer,
        Queue::Rules,
        Job::TriggerInstance { id: instance.id, hint: None, route: Default::default() },
    )
    .await;
    eventually("the trigger instance failed", || async {
        let found = bench.store.read::<TriggerInstance>(instance.id).await.unwrap().unwrap();
        (found.status == InstanceStatus::ProcessingFailed).then_some(())
    })
    .await;
    // Its dead letter came first. A claimed execution is left to recovery.
    assert_eq!(bench.read(claimed.id).await.status, Status::Running);
    role.stop().await;
    bus.close().await;
}

/// Otherwise recovery would queue the execution forever, and it would never be garbage-collected.
#[tokio::test]
async fn dead_letter_of_completed_execution_is_dropped() {
    let bench = Bench::new().await;
    bench.add_type("core.st2.generic.notifytrigger", json!({})).await;
    let notify = Some(json!({"on-complete": {"message": "it ended"}}));
    let asked = bench.ask(Call { notify, ..Bench::asking("p.noop", json!({})) }).await;
    let (holder, info) = holder(1);
    let claimed = claim(&bench.services, &asked, holder, info).await.unwrap();
    let result = json!({"stdout": "x".repeat(2_000_000)});
    let outcome = Outcome { status: Status::Succeeded, result: result.into(), context: model::Object::new() };
    let ended = finish(&bench.services, &claimed, outcome).await.unwrap();
    let Some(ResultValue::Blob { blob, .. }) = &ended.result else { panic!("{:?}", ended.result) };
    bench.store.delete_blob(*blob).await.unwrap();
    assert_eq!(bench.pending_postruns().await, 1);
    let _roles = (
        Role::start(|cancel| run_notifier(bench.services.clone(), cancel)),
        Role::start(|cancel| run_dead_letter_handler(bench.services.clone(), cancel)),
    );
    eventually("it is given up", || async { (bench.pending_postruns().await == 0).then_some(()) }).await;
    assert_eq!(bench.read(asked.id).await.status, Status::Succeeded);
}
