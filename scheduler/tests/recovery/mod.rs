//! The backup scheduler on a real store.

mod workflows;

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::common;
use crate::common::{
    Bench, Role, TEST_TIMEOUT, eventually, fast_forward, holder, lease, recovery, run_actions, statuses,
};
use bus::Queue;
use domain::Settings;
use domain::executions::wait::permits::mark_waiting;
use domain::executions::{Outcome, claim, detach_from_runner, finish, hand_over, invalidate_claim, next_check, update};
use model::{Collection, Id, InstanceStatus, Resource, Session, Status, Versioned};
use parking_lot::Mutex;
use scheduler::{
    RecoverySettings, RulesSettings, ScheduleSettings, run_backup_scheduler, run_rules_engine, run_scheduler,
};
use serde_json::json;
use store::{Batch, Document, Query, Store, StoreError, StoreExt, Write};
use test_services::cancel;
use test_services::intercept::{Intercept, Intercepted};
use tokio::sync::watch;
use workflows::{Begun, beginning};

type Live = Arc<Mutex<Option<Vec<Session>>>>;

fn session(node: &str, epoch: u64) -> Session {
    Session { node: node.to_owned(), epoch }
}

fn live(sessions: &[(&str, u64)]) -> Live {
    Arc::new(Mutex::new(Some(sessions.iter().map(|(node, epoch)| session(node, *epoch)).collect())))
}

fn backup(bench: &Bench, own: Session, live: &Live) -> Role {
    let live = live.clone();
    backup_told_by(bench, own, move || live.lock().clone())
}

/// Starts a backup scheduler, and waits until its first sweep is over, which enqueues all stored work.
async fn settled_backup(bench: &Bench, own: Session, live: &Live) -> Role {
    let (live, questions) = (live.clone(), Arc::new(AtomicU32::new(0)));
    let asked = questions.clone();
    let role = backup_told_by(bench, own, move || {
        asked.fetch_add(1, Ordering::SeqCst);
        live.lock().clone()
    });
    let count = || questions.load(Ordering::SeqCst);
    let has_taken_all = || count() > 0 && !bench.services.backlog.is_reported();
    eventually("the sweep has come to its last queue", || async { has_taken_all().then_some(()) }).await;
    // It asks for the sessions again only after that queue.
    let before = count();
    eventually("the sweep is over", || async { (count() > before).then_some(()) }).await;
    role
}

/// Starts a backup scheduler; `sessions` returns the live sessions.
fn backup_told_by(
    bench: &Bench,
    own: Session,
    sessions: impl Fn() -> Option<Vec<Session>> + Send + Sync + 'static,
) -> Role {
    let settings = RecoverySettings {
        interval: Duration::from_millis(50),
        backoff: Duration::from_millis(200),
        ..RecoverySettings::default()
    };
    let own = watch::channel(Some(own)).1;
    Role::start(|cancel| {
        run_backup_scheduler(bench.services.clone(), settings, lease(1), own, Arc::new(sessions), cancel)
    })
}

fn quick() -> Settings {
    Settings { redrive_after: Duration::from_millis(300), ..Settings::default() }
}

pub async fn running(bench: &Bench, session: u64) -> Arc<Versioned<model::Execution>> {
    let requested = bench.request("p.noop", json!({})).await;
    let (holder, info) = holder(session);
    claim(&bench.services, &requested, holder, info).await.unwrap()
}

/// After `kill -9`, executions that this node's earlier session had claimed are decided at once.
#[tokio::test]
async fn executions_of_a_dead_session_are_abandoned_at_once() {
    let bench = Bench::new().await;
    let lost = running(&bench, 1).await;
    let canceling = running(&bench, 1).await;
    cancel(&bench.services, canceling.id, "ana").await.unwrap();
    let alive = running(&bench, 2).await;
    // It gets the live sessions during one sweep only, once for each status. So that sweep decides, or none does.
    let answers = AtomicU32::new(5);
    let is_told = move || answers.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok();
    let role = backup_told_by(&bench, session("n1", 2), move || is_told().then(|| vec![session("n1", 2)]));
    let abandoned = bench.becomes(lost.id, Status::Abandoned).await;
    let canceled = bench.becomes(canceling.id, Status::Canceled).await;
    assert_eq!(statuses(&abandoned), ["requested", "scheduled", "running", "abandoned"]);
    assert_eq!(statuses(&canceled), ["requested", "scheduled", "running", "canceling", "canceled"]);
    assert_eq!(bench.read(alive.id).await.status, Status::Running);
    // The result of the lost runner comes too late.
    let outcome = Outcome { status: Status::Succeeded, result: json!(1).into(), context: model::Object::new() };
    assert!(finish(&bench.services, &lost, outcome.clone()).await.is_err());
    assert!(finish(&bench.services, &alive, outcome).await.is_ok());
    role.stop().await;
}

/// The page size is 1, and the lost execution is the newest of many.
#[tokio::test]
async fn lost_execution_behind_many_running_ones_is_abandoned() {
    let bench = Bench::new().await;
    for _ in 0..45 {
        running(&bench, 2).await;
    }
    let lost = running(&bench, 1).await;
    let settings = RecoverySettings { interval: Duration::from_millis(50), page: 1, ..RecoverySettings::default() };
    let own = watch::channel(Some(session("n1", 2))).1;
    let live = Arc::new(|| Some(vec![session("n1", 2)]));
    let role =
        Role::start(|cancel| run_backup_scheduler(bench.services.clone(), settings, lease(1), own, live, cancel));
    bench.becomes(lost.id, Status::Abandoned).await;
    role.stop().await;
}

#[tokio::test]
async fn executions_that_cannot_be_read_hold_up_no_others() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let waiting = bench.request("p.noop", json!({})).await;
    let (lost, canceling) = (running(&bench, 1).await, running(&bench, 1).await);
    cancel(&bench.services, canceling.id, "ana").await.unwrap();
    let mut batch = Batch::new();
    for readable in [waiting.id, lost.id, canceling.id] {
        let mut execution = bench.read(readable).await;
        execution.id = Id::fresh(bench.services.now());
        execution.liveaction_id = Id::fresh(bench.services.now());
        let (collection, id, keys) = (model::Execution::COLLECTION, execution.id, execution.keys());
        batch.writes.push(Write::Insert { collection, id, body: "{}".to_owned(), keys, or_ignore: false });
    }
    bench.store.commit(batch).await.unwrap();
    let after = bench.restarted();
    let mut jobs = after.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    let role = backup(&after, session("n1", 2), &live(&[("n1", 2)]));
    after.becomes(lost.id, Status::Abandoned).await;
    after.becomes(canceling.id, Status::Canceled).await;
    let job = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
    assert_eq!(job.job.id(), waiting.id);
    job.ack();
    role.stop().await;
}

/// Only the scheduler of the lost node may have known of the execution.
#[tokio::test]
async fn execution_waiting_for_a_policy_is_scheduled_again_when_a_node_is_lost() {
    let bench = Bench::new().await;
    let live = live(&[("n1", 1), ("n2", 1)]);
    let role = settled_backup(&bench, session("n1", 1), &live).await;
    let mut jobs = bench.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    let waiting = bench.request("p.noop", json!({})).await;
    tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap().ack();
    let check_at = bench.services.now().saturating_add(Duration::from_secs(600));
    mark_waiting(&bench.services, waiting.id, None, &["key".to_owned()], check_at).await.unwrap();
    *live.lock() = Some(vec![session("n1", 1)]);
    let job = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
    assert_eq!(job.job.id(), waiting.id);
    job.ack();
    role.stop().await;
}

/// Only the rules engine of the lost node may have known of the event.
#[tokio::test]
async fn event_is_matched_again_when_a_node_is_lost() {
    // Otherwise the event would be found by its age.
    let settings = Settings { redrive_after: Duration::from_secs(600), ..Settings::default() };
    let bench = Bench::with(settings, bus::LocalBusOptions::default()).await;
    let live = live(&[("n1", 1), ("n2", 1)]);
    let role = settled_backup(&bench, session("n1", 1), &live).await;
    let mut jobs = bench.services.bus.consume(Queue::Rules, 1).await.unwrap();
    let event = bench.event(json!({})).await;
    tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap().ack();
    *live.lock() = Some(vec![session("n1", 1)]);
    let job = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
    assert_eq!(job.job.id(), event.id);
    job.ack();
    role.stop().await;
}

/// An outside system has no session that could be lost. It is asked when a question is due, and also to cancel its work.
#[tokio::test]
async fn work_in_an_outside_system_is_asked_about_again_and_again() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let claimed = running(&bench, 1).await;
    let left = hand_over(&bench.services, &claimed, &model::Object::new()).await.unwrap();
    assert!(next_check(&bench.services, &left).await.is_err(), "no question is due yet");
    let mut jobs = bench.services.bus.consume(Queue::Run, 1).await.unwrap();
    let role = backup(&bench, session("n1", 2), &live(&[("n1", 2)]));
    for question in 1..=2 {
        update(&bench.services, left.id, |execution, now| {
            execution.check_at = Some(now);
            Ok(true)
        })
        .await
        .unwrap();
        let job = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
        assert_eq!(job.job.id(), left.id);
        job.ack();
        let due = bench.services.store.read::<model::Execution>(left.id).await.unwrap().unwrap();
        let asked = next_check(&bench.services, &due).await.unwrap();
        assert_eq!(asked.external.as_ref().map(|work| work.checks), Some(question));
        assert!(next_check(&bench.services, &due).await.is_err(), "another runner has asked");
    }
    cancel(&bench.services, left.id, "ana").await.unwrap();
    let job = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
    job.ack();
    assert_eq!(bench.read(left.id).await.status, Status::Canceling, "the outside system can still end it");
    update(&bench.services, left.id, |execution, _| {
        for change in &mut execution.log {
            change.timestamp = change.timestamp.saturating_sub(Duration::from_secs(3600));
        }
        Ok(true)
    })
    .await
    .unwrap();
    fast_forward(bench.becomes(left.id, Status::Canceled)).await;
    role.stop().await;
}

#[tokio::test]
async fn execution_with_unknown_session_state_is_kept() {
    let bench = Bench::new().await;
    let execution = running(&bench, 5).await;
    // The list of sessions is older than the claim; later the group can't tell.
    let live = live(&[("n1", 4), ("n2", 1)]);
    let role = backup(&bench, session("n2", 1), &live);
    tokio::time::sleep(Duration::from_millis(400)).await;
    *live.lock() = None;
    tokio::time::sleep(Duration::from_millis(400)).await;
    assert_eq!(bench.read(execution.id).await.status, Status::Running);
    // Its node is gone.
    *live.lock() = Some(vec![session("n2", 1)]);
    fast_forward(bench.becomes(execution.id, Status::Abandoned)).await;
    role.stop().await;
}

/// Store that lets the node `n2` join while executions are read from it.
#[derive(Debug)]
struct Joining {
    inner: Arc<dyn Store>,
    live: Live,
}

#[async_trait::async_trait]
impl Intercept for Joining {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        if collection.name == model::Execution::COLLECTION.name {
            *self.live.lock() = Some(vec![session("n1", 1), session("n2", 1)]);
        }
        self.inner.find(collection, query).await
    }
}

#[tokio::test]
async fn execution_of_node_joining_during_sweep_is_kept() {
    let bench = Bench::new().await;
    let live = live(&[("n1", 1)]);
    let mut ids = Vec::new();
    for node in ["n2", "n3"] {
        let mut execution = Versioned::clone(&*running(&bench, 1).await);
        execution.doc.claim = Some(model::Claim { node: node.to_owned(), session: 1 });
        // It has been running for so long that its node should be known.
        for entry in &mut execution.doc.log {
            entry.timestamp = entry.timestamp.saturating_sub(Duration::from_secs(60));
        }
        ids.push(bench.services.store.update(execution).await.unwrap().id);
    }
    let joining = Joining { inner: bench.store.clone(), live: live.clone() };
    let sweeping = bench.through(Arc::new(Intercepted(joining)));
    let role = backup(&sweeping, session("n1", 1), &live);
    bench.becomes(ids[1], Status::Abandoned).await;
    role.stop().await;
    assert_eq!(bench.read(ids[0]).await.status, Status::Running);
}

#[tokio::test]
async fn job_lost_again_is_found_before_end_of_backlog() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    for _ in 0..400 {
        bench.request("p.noop", json!({})).await;
    }
    let after = bench.restarted();
    let mut jobs = after.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    let _recovery = recovery(&after.services);
    let mut seen = HashSet::new();
    loop {
        let delivery = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
        let is_new = seen.insert(delivery.job.id());
        // The job is lost: nothing is done about its execution.
        delivery.ack();
        if !is_new {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert!(seen.len() < 400, "it had to wait for all others");
}

#[tokio::test]
async fn pages_skip_no_execution_with_the_same_check_at() {
    let bench = Bench::new().await;
    let (check_at, mut lost) = (Some(bench.services.now()), HashSet::new());
    for _ in 0..12 {
        let mut execution = Versioned::clone(&*bench.request("p.noop", json!({})).await);
        execution.doc.check_at = check_at;
        lost.insert(bench.services.store.update(execution).await.unwrap().id);
    }
    let after = bench.restarted();
    let mut jobs = after.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    let _recovery = recovery(&after.services);
    let all = async {
        while !lost.is_empty() {
            let delivery = jobs.next().await.unwrap();
            lost.remove(&delivery.job.id());
            delivery.ack();
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, all).await.unwrap();
}

/// A flood keeps the queue long, and a node is lost with the job of another user.
#[tokio::test]
async fn job_of_a_lost_node_passes_a_flood() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let live = live(&[("n1", 1), ("n2", 1)]);
    let role = settled_backup(&bench, session("n1", 1), &live).await;
    let flood = bench.request("p.noop", json!({})).await;
    for _ in 0..RecoverySettings::default().queue_below {
        bench.services.enqueue_execution(Queue::Run, flood.clone()).await;
    }
    let mut request = Bench::asking("p.noop", json!({}));
    request.context = model::ExecutionContext::of_user("ann");
    let lost = bench.restarted().ask(request).await;
    *live.lock() = Some(vec![session("n1", 1)]);
    let mut jobs = bench.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    let mut seen = HashSet::new();
    while !seen.contains(&lost.id) {
        let delivery = tokio::time::timeout(TEST_TIMEOUT, jobs.next()).await.unwrap().unwrap();
        seen.insert(delivery.job.id());
        delivery.ack();
    }
    role.stop().await;
}

/// All jobs are lost: they had no consumer when they were sent, and the bus is a new one now.
#[tokio::test]
async fn lost_jobs_are_requeued() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let after = bench.restarted();
    after.add_rule(Bench::rule("all", "t.event", json!({}), "p.greet", json!({"name": "x"}))).await;
    let _roles = (
        Role::start(|cancel| run_scheduler(after.services.clone(), ScheduleSettings::default(), cancel)),
        Role::start(|cancel| run_rules_engine(after.services.clone(), RulesSettings::default(), cancel)),
    );
    let (_runner, seen) = run_actions(&after.services, 4, Duration::ZERO);
    let instance = bench.event(json!({})).await;
    let execution = bench.request("p.noop", json!({})).await;
    let later = after.request("p.noop", json!({})).await;
    after.becomes(later.id, Status::Succeeded).await;
    assert_eq!(after.read(execution.id).await.status, Status::Requested, "no queue has it");
    let role = backup(&after, session("n1", 1), &live(&[("n1", 1)]));
    after.becomes(execution.id, Status::Succeeded).await;
    assert_eq!(after.processed(instance.id).await.status, InstanceStatus::Processed);
    eventually("the rule's execution ran too", || async {
        let caused = after.executions_of(instance.id).await;
        (caused.len() == 1 && caused[0].status == Status::Succeeded).then_some(())
    })
    .await;
    assert!(seen.lock().starts.values().all(|starts| *starts == 1));
    role.stop().await;
}

/// Also finds executions behind others whose followers keep failing.
#[tokio::test]
async fn whatever_should_follow_a_completion_is_requeued() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    for _ in 0..5 {
        let claimed = running(&bench, 1).await;
        let outcome = Outcome { status: Status::Succeeded, result: json!(1).into(), context: model::Object::new() };
        finish(&bench.services, &claimed, outcome).await.unwrap();
        let follows = |execution: &mut model::Execution, _| {
            execution.postrun_pending = true;
            Ok(true)
        };
        update(&bench.services, claimed.id, follows).await.unwrap();
    }
    let after = bench.restarted();
    let settings = RecoverySettings { interval: Duration::from_millis(50), page: 2, ..RecoverySettings::default() };
    let own = watch::channel(Some(session("n1", 1))).1;
    let live = Arc::new(|| Some(vec![session("n1", 1)]));
    let role =
        Role::start(|cancel| run_backup_scheduler(after.services.clone(), settings, lease(1), own, live, cancel));
    eventually("all five", || async {
        (after.services.bus.queue_len(bus::Queue::PostRun).await.unwrap() == 5).then_some(())
    })
    .await;
    role.stop().await;
}

/// This includes a workflow that has never begun.
#[tokio::test]
async fn a_canceling_execution_without_a_runner_ends() {
    let bench = Bench::with(quick(), bus::LocalBusOptions::default()).await;
    let bench = bench.with_workflows(Arc::new(Begun::default()));
    let (plain, workflow) = (running(&bench, 1).await, beginning(&bench, 1, 1).await);
    for execution in [&plain, &workflow] {
        detach_from_runner(&bench.services, execution).await.unwrap();
        cancel(&bench.services, execution.id, "ana").await.unwrap();
        assert_eq!(bench.read(execution.id).await.status, Status::Canceling);
    }
    let role = backup(&bench, session("n1", 1), &live(&[("n1", 1)]));
    bench.becomes(plain.id, Status::Canceled).await;
    bench.becomes(workflow.id, Status::Canceled).await;
    role.stop().await;
}

/// Without a claim, no runner has to be told.
#[tokio::test]
async fn unclaimed_execution_is_canceled_at_once() {
    let bench = Bench::new().await;
    let mut asked = Bench::asking("p.noop", json!({}));
    asked.context.parent.set(model::ExecutionContext::of_user("ana"));
    let execution = bench.ask(asked).await;
    cancel(&bench.services, execution.id, "ana").await.unwrap();
    let canceled = bench.read(execution.id).await;
    assert_eq!(statuses(&canceled), ["requested", "canceling", "canceled"]);
    assert!(canceled.postrun_pending, "its workflow hears of it");
    let (holder, info) = holder(1);
    assert!(claim(&bench.services, &execution, holder, info).await.is_err());
}
