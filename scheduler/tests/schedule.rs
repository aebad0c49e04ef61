//! The execution scheduler on a real store, with a runner that only sleeps.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::common;
use crate::common::{Bench, Role, eventually, recovery, run_actions, statuses};
use bus::{Job, LocalBusOptions, Queue};
use coordinator::PermitHolder;
use domain::access::rights::UserRights;
use domain::executions::Call;
use domain::executions::wait::permits::mark_waiting;
use domain::{DomainError, Parts, Rbac};
use model::{Execution, Id, KeyValue, Principal, Resource, Scope, Status, Versioned};
use scheduler::{ScheduleSettings, run_scheduler};
use serde_json::json;
use store::{Batch, Store, StoreExt, Write};
use test_services::cancel;

fn scheduler(bench: &Bench) -> Role {
    scheduler_with(bench, ScheduleSettings::default())
}

fn scheduler_with(bench: &Bench, settings: ScheduleSettings) -> Role {
    Role::start(|cancel| run_scheduler(bench.services.clone(), settings, cancel))
}

fn is(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Returns an execution that the scheduler delays because of its own delay. The scheduler doesn't delay one that it
/// first sees when it is due; then another one with a longer delay is requested.
async fn put_off(bench: &Bench) -> Arc<Versioned<Execution>> {
    for delay in [400, 2_000, 10_000] {
        let asked = bench.ask(Call { delay: Some(delay), ..Bench::asking("p.noop", json!({})) }).await;
        let is_delayed = eventually("it is put off, or due", || async {
            let is_delayed = bench.read(asked.id).await.log.iter().any(|entry| entry.status == Status::Delayed);
            (is_delayed || bench.services.now() > asked.earliest_start()).then_some(is_delayed)
        })
        .await;
        if is_delayed {
            return asked;
        }
    }
    panic!("nothing is put off");
}

#[tokio::test]
async fn execution_without_policy_needs_no_extra_write() {
    let bench = Bench::new().await;
    let role = scheduler(&bench);
    let mut run = bench.services.bus.consume(Queue::Run, 1).await.unwrap();
    let requested = bench.request("p.noop", json!({})).await;
    let delivery = tokio::time::timeout(common::TEST_TIMEOUT, run.next()).await.unwrap().unwrap();
    assert_eq!(delivery.job.id(), requested.id);
    assert_eq!(statuses(&bench.read(requested.id).await), ["requested"]);
    delivery.ack();
    role.stop().await;
}

/// Documents that can't be read are tried again, each more than 20 times.
#[tokio::test]
async fn jobs_that_fail_hold_up_no_others() {
    let bench = Bench::new().await;
    let valid = bench.request("p.noop", json!({})).await;
    for _ in 0..10 {
        let mut execution = valid.doc.clone();
        execution.id = Id::fresh(bench.services.now());
        execution.liveaction_id = Id::fresh(bench.services.now());
        let (collection, id, keys) = (Execution::COLLECTION, execution.id, execution.keys());
        let mut batch = Batch::new();
        batch.writes.push(Write::Insert { collection, id, body: "{}".to_owned(), keys, or_ignore: false });
        bench.store.commit(batch).await.unwrap();
        bench
            .services
            .bus
            .enqueue(Queue::Schedule, Job::Execution { id, hint: None, route: Default::default() })
            .await
            .unwrap();
    }
    let last = bench.request("p.noop", json!({})).await;
    let role = scheduler(&bench);
    let mut run = bench.services.bus.consume(Queue::Run, 1).await.unwrap();
    for id in [valid.id, last.id] {
        let delivery = tokio::time::timeout(common::TEST_TIMEOUT, run.next()).await.unwrap().unwrap();
        assert_eq!(delivery.job.id(), id);
        delivery.ack();
    }
    role.stop().await;
}

#[tokio::test]
async fn delays_are_kept_and_survive_a_restart() {
    let bench = Bench::new().await;
    let role = scheduler(&bench);
    let (runner, _) = run_actions(&bench.services, 8, Duration::ZERO);
    // It never starts early. It normally starts in time, though a busy machine may be late now and then.
    let mut late: Vec<Duration> = Vec::new();
    while late.last().is_none_or(|last| *last >= Duration::from_millis(250)) {
        assert!(late.len() < 10, "{late:?}");
        let short = put_off(&bench).await;
        let ended = bench.becomes(short.id, Status::Succeeded).await;
        assert_eq!(statuses(&ended), ["requested", "delayed", "scheduled", "running", "succeeded"]);
        let running = ended.log[3].timestamp;
        assert!(running >= short.earliest_start());
        late.push(running.saturating_duration_since(short.earliest_start()));
    }

    // No runner takes it before the restart, even if that comes late.
    runner.kill().await;
    let long = put_off(&bench).await;
    role.kill().await;
    let after = bench.restarted();
    let role = scheduler(&after);
    let _recovery = recovery(&after.services);
    let (_runner, _) = run_actions(&after.services, 8, Duration::ZERO);
    let ended = after.becomes(long.id, Status::Succeeded).await;
    assert!(ended.log[3].timestamp >= long.earliest_start());
    role.stop().await;
}

#[tokio::test]
async fn restarted_scheduler_starts_delayed_execution_without_recovery() {
    let bench = Bench::new().await;
    let role = scheduler(&bench);
    // Long enough that it isn't due before the restart, even if that comes late.
    let asked = bench.ask(Call { delay: Some(8_000), ..Bench::asking("p.noop", json!({})) }).await;
    bench.becomes(asked.id, Status::Delayed).await;
    role.kill().await;
    let after = bench.restarted();
    let role = scheduler(&after);
    let (_runner, _) = run_actions(&after.services, 1, Duration::ZERO);
    let ended = after.becomes(asked.id, Status::Succeeded).await;
    assert!(ended.log[3].timestamp >= asked.earliest_start());
    role.stop().await;
}

/// At most `threshold` executions run, and a delayed one starts soon after a permit becomes free.
#[tokio::test]
async fn a_threshold_is_never_passed_and_nobody_starves() {
    let bench = Bench::new().await;
    bench.add_policy("two", "p.greet", "action.concurrency", json!({"threshold": 2, "action": "delay"})).await;
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 64, Duration::from_millis(10));
    seen.lock().held = true;
    for n in 0..30 {
        bench.request("p.greet", json!({"name": n.to_string()})).await;
        bench.request("p.noop", json!({})).await;
    }
    let most = |action: &str| seen.lock().most.get(action).copied().unwrap_or(0);
    eventually("several run", || async { is(most("p.greet") >= 2 && most("p.noop") > 2) }).await;
    seen.lock().held = false;
    eventually("all succeed", || async { is(bench.count(Status::Succeeded).await == 60) }).await;
    role.stop().await;
    let seen = seen.lock();
    assert_eq!(seen.most["p.greet"], 2);
    assert!(seen.starts.values().all(|starts| *starts == 1));
}

#[tokio::test]
async fn waiters_log_what_stackstorm_logs() {
    let bench = Bench::new().await;
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    bench.request("p.noop", json!({})).await;
    let second = bench.request("p.noop", json!({})).await;
    bench.becomes(second.id, Status::Delayed).await;
    seen.lock().held = false;
    let ended = bench.becomes(second.id, Status::Succeeded).await;
    assert_eq!(statuses(&ended), ["requested", "delayed", "requested", "scheduled", "running", "succeeded"]);
    role.stop().await;
}

/// With the policy's action `cancel`, executions over the threshold are canceled and never run.
#[tokio::test]
async fn cancel_mode_cancels_what_does_not_fit() {
    let bench = Bench::new().await;
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "cancel"})).await;
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    let first = bench.request("p.noop", json!({})).await;
    bench.becomes(first.id, Status::Running).await;
    let second = bench.request("p.noop", json!({})).await;
    let canceled = bench.becomes(second.id, Status::Canceled).await;
    assert_eq!(statuses(&canceled), ["requested", "canceling", "canceled"]);
    let message = "Canceled by policy p.one: its threshold of 1 was reached.";
    assert_eq!(canceled.result, Some(model::ResultValue::Inline(json!({"message": message, "policy": "p.one"}))));
    seen.lock().held = false;
    bench.becomes(first.id, Status::Succeeded).await;
    role.stop().await;
}

/// The coordinator may still name a holder that has completed, because its release was lost.
#[tokio::test]
async fn lost_release_cancels_no_execution() {
    let bench = Bench::new().await;
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "cancel"})).await;
    let key = bench.services.catalog.policies_of("p.noop").await.unwrap()[0].id.to_string();
    let completed = PermitHolder { request: Id::fresh(bench.services.now()).to_string(), slot: 0 };
    bench.services.coordinator.restore(&key, 1, &[completed]).await.unwrap();
    let role = scheduler(&bench);
    let (_runner, _) = run_actions(&bench.services, 4, Duration::ZERO);
    let execution = bench.request("p.noop", json!({})).await;
    bench.becomes(execution.id, Status::Succeeded).await;
    role.stop().await;
}

#[tokio::test]
async fn attributes_limit_separately() {
    let bench = Bench::new().await;
    let parameters = json!({"threshold": 1, "action": "delay", "attributes": ["name"]});
    bench.add_policy("each", "p.greet", "action.concurrency.attr", parameters).await;
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 16, Duration::from_millis(50));
    for n in 0..12 {
        bench.request("p.greet", json!({"name": if n % 2 == 0 { "a" } else { "b" }})).await;
    }
    eventually("all succeed", || async { is(bench.count(Status::Succeeded).await == 12) }).await;
    assert_eq!(seen.lock().most["p.greet"], 2);
    role.stop().await;
}

/// Adds an action that is limited by the attributes `host` and `port`, which both have defaults.
async fn limited_by_host(bench: &Bench) -> Id {
    let port = json!({"type": "string", "default": "{{ 8000 + 80 }}", "immutable": true});
    bench.add_action("p.reach", json!({"host": {"type": "string", "default": "h1"}, "port": port})).await;
    let parameters = json!({"threshold": 1, "action": "delay", "attributes": ["host", "port"]});
    bench.add_policy("each", "p.reach", "action.concurrency.attr", parameters).await;
    bench.services.catalog.policies_of("p.reach").await.unwrap()[0].id
}

#[tokio::test]
async fn attributes_are_what_an_execution_runs_with() {
    let bench = Bench::new().await;
    limited_by_host(&bench).await;
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    let named = bench.request("p.reach", json!({"host": "h1"})).await;
    bench.becomes(named.id, Status::Running).await;
    let by_default = bench.request("p.reach", json!({})).await;
    bench.becomes(by_default.id, Status::Delayed).await;
    let other = bench.request("p.reach", json!({"host": "h2"})).await;
    bench.becomes(other.id, Status::Running).await;
    assert_eq!(bench.read(by_default.id).await.status, Status::Delayed);
    seen.lock().held = false;
    bench.becomes(by_default.id, Status::Succeeded).await;
    role.stop().await;
}

/// Counts how often keys of the datastore are read.
#[derive(Debug, Default)]
struct CountedReads(AtomicUsize);

#[async_trait::async_trait]
impl UserRights for CountedReads {
    async fn is_admin(&self, _: Principal<'_>) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn can_execute(&self, _: Principal<'_>, _: &str) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn can_view_key(&self, _: Principal<'_>, _: &str) -> Result<bool, DomainError> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(true)
    }
}

#[tokio::test]
async fn no_defaults_are_rendered_for_attributes_that_were_given() {
    let bench = Bench::new().await;
    let token = KeyValue {
        id: Id::fresh(bench.services.now()),
        uid: KeyValue::uid_of(Scope::System, "token"),
        name: "token".to_owned(),
        description: None,
        value: "abc".to_owned(),
        secret: false,
        scope: Scope::System,
        expire_timestamp: None,
    };
    bench.services.store.insert(&token).await.unwrap();
    let token = json!({"type": "string", "default": "{{ st2kv.system.token }}", "immutable": true});
    bench.add_action("p.call", json!({"host": {"type": "string"}, "token": token})).await;
    let parameters = json!({"threshold": 1, "action": "delay", "attributes": ["host"]});
    bench.add_policy("each", "p.call", "action.concurrency.attr", parameters).await;
    let reads = Arc::new(CountedReads::default());
    let bench = bench.with_parts(Parts { rbac: Rbac::On(reads.clone()), ..bench.parts() });
    let asked = bench.request("p.call", json!({"host": "h1"})).await;
    let by_request = reads.0.load(Ordering::Relaxed);
    assert_ne!(by_request, 0);
    let role = scheduler(&bench);
    let _runner = run_actions(&bench.services, 1, Duration::ZERO);
    bench.becomes(asked.id, Status::Succeeded).await;
    assert_eq!(reads.0.load(Ordering::Relaxed), by_request);
    role.stop().await;
}

/// Nodes of earlier versions built the key from the parameters that an execution was given.
#[tokio::test]
async fn a_waiter_keeps_the_key_that_an_earlier_version_gave_it() {
    let bench = Bench::new().await;
    let key = limited_by_host(&bench).await.to_string();
    let waiter = bench.request("p.reach", json!({})).await;
    let now = bench.services.now();
    mark_waiting(&bench.services, waiter.id, None, std::slice::from_ref(&key), now).await.unwrap();
    // The job of the request has the execution from before it waited.
    let mut jobs = bench.services.bus.consume(Queue::Schedule, 1).await.unwrap();
    jobs.next().await.unwrap().ack();
    drop(jobs);
    bench
        .services
        .bus
        .enqueue(Queue::Schedule, Job::Execution { id: waiter.id, hint: None, route: Default::default() })
        .await
        .unwrap();
    let role = scheduler(&bench);
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    let running = bench.becomes(waiter.id, Status::Running).await;
    assert_eq!(running.permits.iter().map(|permit| &permit.key).collect::<Vec<_>>(), [&key]);
    seen.lock().held = false;
    role.stop().await;
}

#[tokio::test]
async fn a_canceled_waiter_gives_its_place_up_and_running_ones_are_counted_after_a_restart() {
    let bench = Bench::new().await;
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let role = scheduler(&bench);
    let (runner, _) = run_actions(&bench.services, 4, Duration::from_secs(3_600));
    let first = bench.request("p.noop", json!({})).await;
    bench.becomes(first.id, Status::Running).await;
    let second = bench.request("p.noop", json!({})).await;
    let third = bench.request("p.noop", json!({})).await;
    bench.becomes(second.id, Status::Delayed).await;
    bench.becomes(third.id, Status::Delayed).await;
    role.kill().await;
    runner.kill().await;

    let after = bench.restarted();
    let role = scheduler(&after);
    let (_runner, seen) = run_actions(&after.services, 4, Duration::from_millis(10));
    let fourth = after.request("p.noop", json!({})).await;
    after.becomes(fourth.id, Status::Delayed).await;
    assert!(seen.lock().starts.is_empty(), "the first still runs");
    cancel(&after.services, second.id, "ana").await.unwrap();
    // Decides the lost runner's execution, like recovery.
    domain::executions::update(&after.services, first.id, |execution, now| {
        execution.transition_to(Status::Abandoned, now).unwrap();
        Ok(true)
    })
    .await
    .unwrap();
    after.becomes(third.id, Status::Succeeded).await;
    after.becomes(fourth.id, Status::Succeeded).await;
    assert_eq!(after.read(second.id).await.status, Status::Canceled);
    assert_eq!(seen.lock().most["p.noop"], 1);
    role.stop().await;
}

/// Full queues lose nothing, and the backlog runs as fast as the runners allow.
#[tokio::test]
async fn a_backlog_beyond_the_queues_runs_once() {
    let options = LocalBusOptions { queue_capacity: 20, ..LocalBusOptions::default() };
    let bench = Bench::with(domain::Settings::default(), options).await;
    let settings = ScheduleSettings { prefetch: 4, ..ScheduleSettings::default() };
    let role = scheduler_with(&bench, settings);
    let _recovery = recovery(&bench.services);
    for _ in 0..300 {
        bench.request("p.noop", json!({})).await;
    }
    let start = Instant::now();
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    eventually("all succeed", || async { is(bench.count(Status::Succeeded).await == 300) }).await;
    assert!(start.elapsed() < Duration::from_secs(20), "{:?}", start.elapsed());
    assert!(seen.lock().starts.values().all(|starts| *starts == 1));
    assert_eq!(bench.total::<Execution>().await, 300);
    role.stop().await;
}

#[tokio::test]
async fn more_waiters_than_fit_in_memory_all_run() {
    let bench = Bench::new().await;
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let role = scheduler_with(&bench, ScheduleSettings { max_waiting: 4, ..ScheduleSettings::default() });
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    for _ in 0..20 {
        bench.request("p.noop", json!({})).await;
    }
    eventually("all others wait", || async { is(bench.count(Status::Delayed).await == 19) }).await;
    seen.lock().held = false;
    eventually("all succeed", || async { is(bench.count(Status::Succeeded).await == 20) }).await;
    assert_eq!(seen.lock().most["p.noop"], 1);
    role.stop().await;
}

#[tokio::test]
async fn more_delayed_than_fit_in_memory_all_run_in_time() {
    let bench = Bench::new().await;
    let role = scheduler_with(&bench, ScheduleSettings { max_delayed: 5, ..ScheduleSettings::default() });
    let _recovery = recovery(&bench.services);
    let (_runner, _) = run_actions(&bench.services, 8, Duration::ZERO);
    let mut asked = Vec::new();
    for n in 0..40u64 {
        let delay = Some(300 + 20 * (n % 7));
        asked.push(bench.ask(Call { delay, ..Bench::asking("p.noop", json!({})) }).await);
    }
    eventually("all succeed", || async { is(bench.count(Status::Succeeded).await == 40) }).await;
    for execution in asked {
        let ended = bench.read(execution.id).await;
        let started = ended.log.iter().find(|entry| entry.status == Status::Running).unwrap().timestamp;
        assert!(started >= execution.earliest_start());
        assert!(
            started.saturating_duration_since(execution.earliest_start()) < Duration::from_secs(15),
            "{:?}",
            started.saturating_duration_since(execution.earliest_start())
        );
    }
    role.stop().await;
}
