//! Work that crashes its node is tried alone and then given up. A crash is a future that is dropped before its end.

use std::sync::Arc;
use std::time::Duration;

use crate::common::Bench;
use domain::cluster::crash_guard::{Work, guard};
use domain::{Parts, Rbac, Services};
use model::{GuardOutcome, Id, RecoveryAttempt, Session, Timestamp};
use parking_lot::Mutex;
use store::{Query, StoreExt};
use tokio::sync::oneshot;

/// The time of work that is older than every node.
const OLD: Timestamp = Timestamp::from_micros(0);

/// Starts a node of this name on the store of `bench`.
fn start(bench: &Bench, name: &str) -> Arc<Services> {
    let Services { store, bus, coordinator, clock, settings, .. } = &*bench.services;
    let node = Services::new(Parts {
        bus: bus.clone(),
        coordinator: coordinator.clone(),
        clock: clock.clone(),
        ..Parts::single_node(store.clone(), settings.clone(), Rbac::Off)
    });
    node.crash_guard.arm(name.to_owned(), node.now(), Box::new(|| Some(Vec::new())));
    node
}

fn work(name: &str) -> Work {
    Work::Rules(Id::of_content(name.as_bytes()))
}

/// Begins work that doesn't end, and returns its task once it runs.
async fn begin(node: &Arc<Services>, work: Work) -> tokio::task::JoinHandle<()> {
    let (node, (began, has_begun)) = (node.clone(), oneshot::channel());
    let endless = async move {
        began.send(()).unwrap();
        std::future::pending::<()>().await;
    };
    let task = tokio::spawn(async move { drop(guard(&node, work, OLD, endless).await) });
    has_begun.await.unwrap();
    task
}

async fn crash(task: tokio::task::JoinHandle<()>) {
    task.abort();
    assert!(task.await.unwrap_err().is_cancelled());
}

async fn records(bench: &Bench) -> u64 {
    bench.services.store.count_all::<RecoveryAttempt>(&Query::default()).await.unwrap()
}

#[tokio::test]
async fn only_the_work_that_crashes_alone_is_given_up() {
    let bench = Bench::new().await;
    let node = start(&bench, "a");
    let (poison, bystander) = (begin(&node, work("poison")).await, begin(&node, work("bystander")).await);
    tokio::join!(crash(poison), crash(bystander));

    let node = start(&bench, "a");
    let poison = begin(&node, work("poison")).await;
    let is_running = || async { !poison.is_finished() };
    let bystander = guard(&node, work("bystander"), OLD, is_running());
    let crashing = async {
        // Gives the other work time to begin, if it doesn't wait for its turn.
        records(&bench).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        poison.abort();
    };
    assert_eq!(tokio::join!(bystander, crashing).0.unwrap(), GuardOutcome::Done(false));
    assert_eq!(records(&bench).await, 1);

    crash(begin(&start(&bench, "a"), work("poison")).await).await;
    let outcome = guard(&start(&bench, "a"), work("poison"), OLD, async {}).await.unwrap();
    assert!(matches!(&outcome, GuardOutcome::GivenUp(reason) if reason.contains("last 3 attempts")), "{outcome:?}");
}

#[tokio::test]
async fn other_nodes_leave_work_to_the_node_that_crashed_on_it_for_a_while() {
    let bench = Bench::new().await;
    crash(begin(&start(&bench, "a"), work("poison")).await).await;
    let other = start(&bench, "b");
    assert_eq!(guard(&other, work("poison"), OLD, async {}).await.unwrap(), GuardOutcome::Postponed);

    let mut record = other.store.find_first::<RecoveryAttempt>(&Query::default()).await.unwrap().unwrap();
    record.doc.started_at = OLD;
    other.store.update(record).await.unwrap();
    assert_eq!(guard(&other, work("poison"), OLD, async {}).await.unwrap(), GuardOutcome::Done(()));
    assert_eq!(records(&bench).await, 0);
}

#[tokio::test]
async fn work_is_recorded_only_if_a_node_was_lost_since_it_began() {
    let bench = Bench::new().await;
    let node = &bench.services;
    let live = Arc::new(Mutex::new(vec![Session { node: "b".to_owned(), epoch: 1 }]));
    let seen = live.clone();
    node.crash_guard.arm("a".to_owned(), OLD, Box::new(move || Some(seen.lock().clone())));
    let since = Timestamp::from_micros(1);
    assert_eq!(guard(node, work("new"), since, records(&bench)).await.unwrap(), GuardOutcome::Done(0));
    live.lock().clear();
    assert_eq!(guard(node, work("new"), since, records(&bench)).await.unwrap(), GuardOutcome::Done(1));
}
