//! Permits across several nodes: three schedulers share one store, with runners that only sleep, while schedulers die,
//! messages get lost, and the coordinator loses its state or is unavailable.
//!
//! `SQUALL_TEST_SEED` replays the random choices of a run.

mod cluster;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bus::Event;
use coordinator::{AcquireOutcome, AcquireRequest, Coordinator, PermitHolder};
use model::{Execution, GrantedPermit, Id, Permit, Policy, Status, Timestamp};
use serde_json::json;
use store::{Query, StoreExt};
use test_services::cancel;
use test_support::quick_or_full;

use self::cluster::Cluster;
use crate::common::{self, Bench, eventually, object, run_actions};

/// Returns when an execution started to run, when it ended, and the intervals in which it waited.
fn intervals(execution: &Execution) -> (Option<Timestamp>, Timestamp, Vec<(Timestamp, Timestamp)>) {
    let end = execution.end_timestamp.unwrap();
    let running = execution.log.iter().find(|entry| entry.status == Status::Running).map(|entry| entry.timestamp);
    let mut waits = Vec::new();
    for (at, entry) in execution.log.iter().enumerate() {
        if entry.status == Status::Delayed {
            waits.push((entry.timestamp, execution.log.get(at + 1).map_or(end, |next| next.timestamp)));
        }
    }
    (running, end, waits)
}

/// Returns the maximum number of executions that ran at a time, and the longest time that one waited although fewer
/// than `threshold` ran.
fn most_and_longest_idle(executions: &[Execution], threshold: i64) -> (i64, Duration) {
    let mut changes: Vec<(Timestamp, i64, i64)> = Vec::new();
    for execution in executions {
        let (running, end, waits) = intervals(execution);
        if let Some(running) = running {
            changes.push((running, 1, 0));
            changes.push((end, -1, 0));
        }
        for (from, to) in waits {
            changes.push((from, 0, 1));
            changes.push((to, 0, -1));
        }
    }
    // At equal times, ends count first: starts and ends both get their timestamps before they are stored.
    changes.sort_unstable();
    let (mut running, mut waiting, mut most) = (0, 0, 0);
    let (mut idle_since, mut longest): (Option<Timestamp>, Duration) = (None, Duration::ZERO);
    for (at, run, wait) in changes {
        (running, waiting) = (running + run, waiting + wait);
        most = most.max(running);
        if running < threshold && waiting > 0 {
            idle_since.get_or_insert(at);
        } else if let Some(since) = idle_since.take() {
            longest = longest.max(at.saturating_duration_since(since));
        }
    }
    (most, longest)
}

async fn history(bench: &Bench, action: &str) -> Vec<Execution> {
    common::docs(bench.store.find_all::<Execution>(&Query::eq("action", action)).await.unwrap())
}

async fn policy_key(bench: &Bench, name: &str) -> String {
    bench.store.find_first::<Policy>(&Query::eq("name", name)).await.unwrap().unwrap().id.to_string()
}

async fn limited(cluster: &Cluster, count: u64) -> (Vec<(String, i64)>, Vec<String>) {
    let mut actions = Vec::new();
    let mut keys = Vec::new();
    for n in 0..count {
        let (action, threshold) = (format!("p.limited{n}"), 1 + cluster.random.below(4) as i64);
        cluster.bench.add_action(&action, json!({"name": {"type": "string"}})).await;
        let parameters = json!({"threshold": threshold, "action": "delay"});
        cluster.bench.add_policy(&format!("plain{n}"), &action, "action.concurrency", parameters).await;
        keys.push(policy_key(&cluster.bench, &format!("plain{n}")).await);
        if n % 2 == 1 {
            let parameters = json!({"threshold": 1, "action": "delay", "attributes": ["name"]});
            cluster.bench.add_policy(&format!("attr{n}"), &action, "action.concurrency.attr", parameters).await;
        }
        actions.push((action, threshold));
    }
    (actions, keys)
}

async fn check_history(cluster: &Cluster, actions: &[(String, i64)], most_idle: Duration) {
    for (at, (action, threshold)) in actions.iter().enumerate() {
        let all = history(&cluster.bench, action).await;
        let (most, idle) = most_and_longest_idle(&all, *threshold);
        let waited = all.iter().filter(|e| e.log.iter().any(|entry| entry.status == Status::Delayed)).count();
        println!("{action}: {} executions, {waited} waited, threshold {threshold}, most {most}", all.len());
        assert!(most <= *threshold, "P1: {most} ran of {action}, threshold {threshold}");
        if at % 2 == 0 {
            println!("{action}: longest wait beside a free permit: {idle:?}");
            assert!(idle < most_idle, "{action}: one waited for {idle:?} while a permit was free");
            continue;
        }
        let mut by_name: HashMap<String, Vec<Execution>> = HashMap::new();
        for execution in all {
            by_name.entry(execution.parameters.value()["name"].to_string()).or_default().push(execution);
        }
        for (name, executions) in by_name {
            let (most, _) = most_and_longest_idle(&executions, 1);
            assert!(most <= 1, "P1: {most} ran of {action} with name {name}");
        }
    }
}

/// Without faults, no execution waits beside a free permit, and each is admitted by one commit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_schedulers_share_thresholds() {
    let cluster = Cluster::new("three_schedulers_share_thresholds").await;
    let (actions, keys) = limited(&cluster, 4).await;
    let runners: Vec<_> =
        cluster.nodes.iter().map(|node| run_actions(&node.services, 16, Duration::from_millis(3))).collect();
    // The requests come in bursts, so that most have to wait.
    for burst in 0..4u64 {
        let requests = (0..100u64).map(|n| {
            let node = &cluster.nodes[cluster.random.below(3) as usize];
            let (action, _) = &actions[(n % 4) as usize];
            node.request(action, json!({"name": ((n + burst) % 3).to_string()}))
        });
        futures::future::join_all(requests).await;
    }
    cluster.all_over(400).await;
    check_history(&cluster, &actions, Duration::from_secs(10)).await;
    for (_, seen) in &runners {
        assert!(seen.lock().starts.values().all(|starts| *starts == 1));
    }
    cluster.nothing_is_held(&keys).await;
    for execution in history(&cluster.bench, &actions[0].0).await {
        let delays = execution.log.iter().filter(|entry| entry.status == Status::Delayed).count();
        assert!(delays <= 1 && execution.log.len() <= 6, "{:?}", common::statuses(&execution));
    }
}

/// At most `threshold` executions run, although schedulers die, messages are lost, and the coordinator loses its state
/// or is unavailable.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn thresholds_hold_whatever_fails() {
    let mut cluster = Cluster::new("thresholds_hold_whatever_fails").await;
    let (actions, keys) = limited(&cluster, 4).await;
    let _runners: Vec<_> =
        cluster.nodes.iter().map(|node| run_actions(&node.services, 16, Duration::from_millis(3))).collect();
    let _backup = cluster.backup();
    let count = std::env::var("SQUALL_TEST_EXECUTIONS").ok().and_then(|text| text.parse().ok());
    let count: u64 = count.unwrap_or(quick_or_full(400, 1_500));
    cluster.bus.one_of.store(20, Ordering::Relaxed);
    for n in 0..count {
        let random = cluster.random.clone();
        let node = &cluster.nodes[random.below(3) as usize];
        let (action, _) = &actions[random.below(4) as usize];
        let requested = node.request(action, json!({"name": random.below(3).to_string()})).await;
        match random.below(100) {
            0..2 => cluster.kill(random.below(3) as usize).await,
            2..5 => cluster.revive(),
            5 => cluster.coordinator.wipe(),
            6 => cluster.coordinator.set_available(false),
            7..12 => cluster.coordinator.set_available(true),
            12..15 => drop(cancel(&node.services, requested.id, "ana").await.unwrap()),
            _ => {}
        }
        if n % 8 == 0 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
    cluster.bus.one_of.store(0, Ordering::Relaxed);
    cluster.coordinator.set_available(true);
    cluster.revive();
    cluster.all_over(count).await;
    // An execution may wait beside a free permit for a little longer than the faults lasted.
    check_history(&cluster, &actions, Duration::from_secs(30)).await;
    cluster.nothing_is_held(&keys).await;
}

/// If the scheduler of an execution dies before the permit is granted, another scheduler lets the execution go on.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_scheduler_uses_a_dead_ones_grant() {
    let mut cluster = Cluster::new("another_scheduler_uses_a_dead_ones_grant").await;
    for node in 1..3 {
        cluster.kill(node).await;
    }
    let bench = Bench {
        services: cluster.nodes[0].services.clone(),
        store: cluster.bench.store.clone(),
        dir: cluster.bench.dir.clone(),
    };
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let (_runner, seen) = run_actions(&cluster.nodes[0].services, 4, Duration::ZERO);
    seen.lock().held = true;
    let first = bench.request("p.noop", json!({})).await;
    let second = bench.request("p.noop", json!({})).await;
    bench.becomes(second.id, Status::Delayed).await;
    cluster.kill(0).await;
    cluster.schedulers[1] = Some(cluster.scheduler(1));
    seen.lock().held = false;
    let ended = bench.becomes(first.id, Status::Succeeded).await;
    let helped = bench.becomes(second.id, Status::Succeeded).await;
    let waited = helped.log.last().unwrap().timestamp.saturating_duration_since(ended.end_timestamp.unwrap());
    assert!(waited < Duration::from_secs(15), "{waited:?}");
}

/// After a restore, the coordinator's queues are newer than the store, and may grant keys out of their order.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiter_gives_up_a_later_key_that_it_was_granted() {
    let mut cluster = Cluster::new("waiter_gives_up_a_later_key_that_it_was_granted").await;
    for node in 1..3 {
        cluster.kill(node).await;
    }
    let bench = &cluster.nodes[0];
    bench.add_action("p.both", json!({"name": {"type": "string"}})).await;
    bench.add_policy("plain", "p.both", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let by_name = json!({"threshold": 1, "action": "delay", "attributes": ["name"]});
    bench.add_policy("attr", "p.both", "action.concurrency.attr", by_name).await;
    let (_runner, seen) = run_actions(&bench.services, 4, Duration::ZERO);
    seen.lock().held = true;
    let mut ids = Vec::new();
    for status in [Status::Running, Status::Delayed, Status::Delayed] {
        let id = bench.request("p.both", json!({"name": "a"})).await.id;
        bench.becomes(id, status).await;
        ids.push(id);
    }
    let later_key = bench.read(ids[0]).await.permits.into_iter().map(|permit| permit.key).max().unwrap();
    let out_of_order = AcquireRequest { key: later_key, limit: 1, request: ids[2].to_string(), wait: true };
    cluster.coordinator.acquire(out_of_order).await.unwrap();
    seen.lock().held = false;
    for id in ids {
        bench.becomes(id, Status::Succeeded).await;
    }
    assert_eq!(seen.lock().most["p.both"], 1);
}

/// Without the coordinator limited executions wait, and all others continue.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limited_executions_wait_for_the_coordinator() {
    let cluster = Cluster::new("limited_executions_wait_for_the_coordinator").await;
    let bench = &cluster.nodes[0];
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let (_runner, _) = run_actions(&bench.services, 4, Duration::ZERO);
    cluster.coordinator.set_available(false);
    let limited = bench.request("p.noop", json!({})).await;
    let free = bench.request("p.greet", json!({"name": "x"})).await;
    bench.becomes(free.id, Status::Succeeded).await;
    let waits = bench.becomes(limited.id, Status::Delayed).await;
    assert_eq!(waits.waits_for.len(), 1);
    let before = cluster.bench.store.read::<Execution>(limited.id).await.unwrap().unwrap();
    assert_eq!(before.status, Status::Delayed);
    let failures = || cluster.coordinator_failures.load(Ordering::SeqCst);
    let enough = failures() + 3;
    eventually("the scheduler tries again", || async { (failures() >= enough).then_some(()) }).await;
    // Waiting doesn't write to the store.
    assert_eq!(cluster.bench.store.read::<Execution>(limited.id).await.unwrap().unwrap().rev, before.rev);
    cluster.coordinator.set_available(true);
    let since = Instant::now();
    bench.becomes(limited.id, Status::Succeeded).await;
    assert!(since.elapsed() < Duration::from_secs(15), "{:?}", since.elapsed());
}

/// The store is authoritative: a coordinator that grants too much is corrected, and no execution runs beside the
/// holder.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_store_contradicts_a_coordinator_that_forgot() {
    let cluster = Cluster::new("the_store_contradicts_a_coordinator_that_forgot").await;
    let bench = &cluster.nodes[0];
    bench.add_policy("one", "p.noop", "action.concurrency", json!({"threshold": 1, "action": "delay"})).await;
    let key = policy_key(bench, "one").await;
    let (_runner, seen) = run_actions(&bench.services, 8, Duration::from_millis(50));
    seen.lock().held = true;
    let first = bench.request("p.noop", json!({})).await;
    bench.becomes(first.id, Status::Running).await;
    assert_eq!(bench.total::<Permit>().await, 1);
    assert_eq!(bench.read(first.id).await.permits.len(), 1);
    // The coordinator has lost its state and granted the only permit again before any node noticed.
    cluster.coordinator.wipe();
    let requests: Vec<Id> = {
        let mut ids = Vec::new();
        for _ in 0..4 {
            ids.push(bench.request("p.noop", json!({})).await.id);
        }
        ids
    };
    eventually("all wait", || async { (bench.count(Status::Delayed).await == 4).then_some(()) }).await;
    seen.lock().held = false;
    for id in requests {
        bench.becomes(id, Status::Succeeded).await;
    }
    assert_eq!(seen.lock().most["p.noop"], 1);
    cluster.nothing_is_held(&[key]).await;
}

/// A changed threshold takes effect at once. Executions don't wait for a deleted policy, and with a threshold of 0 all
/// wait.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changed_policies_take_effect() {
    let cluster = Cluster::new("changed_policies_take_effect").await;
    let bench = &cluster.nodes[0];
    bench.add_policy("none", "p.noop", "action.concurrency", json!({"threshold": 0, "action": "delay"})).await;
    let (_runner, seen) = run_actions(&bench.services, 8, Duration::ZERO);
    seen.lock().held = true;
    for _ in 0..6 {
        bench.request("p.noop", json!({})).await;
    }
    eventually("all wait", || async { (bench.count(Status::Delayed).await == 6).then_some(()) }).await;
    let change = async |threshold: Option<u64>| {
        let mut policy = bench.store.find_first::<Policy>(&Query::eq("name", "none")).await.unwrap().unwrap();
        let (id, reference) = (policy.id, policy.reference.clone());
        match threshold {
            Some(threshold) => {
                policy.doc.parameters = object(json!({"threshold": threshold, "action": "delay"}));
                bench.store.update(policy).await.unwrap();
            }
            None => assert!(bench.store.remove::<Policy>(id).await.unwrap()),
        }
        bench.services.catalog.forget::<Policy>();
        let collection = <Policy as model::Resource>::COLLECTION.name.into();
        let change = if threshold.is_some() { bus::Change::Update } else { bus::Change::Delete };
        bench.services.bus.publish(Arc::new(Event::Content { change, collection, id, reference }));
    };
    change(Some(2)).await;
    // A claim is stored shortly before the action begins.
    let begun = || seen.lock().most.get("p.noop") == Some(&2);
    eventually("two run", || async { (bench.count(Status::Running).await == 2 && begun()).then_some(()) }).await;
    change(None).await;
    eventually("more run", || async { (seen.lock().most["p.noop"] > 2).then_some(()) }).await;
    seen.lock().held = false;
    eventually("all succeed", || async { (bench.count(Status::Succeeded).await == 6).then_some(()) }).await;
}

/// Executions that started before a policy was created count towards its threshold.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn running_executions_count_towards_the_threshold() {
    let cluster = Cluster::new("running_executions_count_towards_the_threshold").await;
    let bench = &cluster.nodes[0];
    let (_runner, seen) = run_actions(&bench.services, 16, Duration::ZERO);
    seen.lock().held = true;
    let mut first = Vec::new();
    for _ in 0..4 {
        first.push(bench.request("p.noop", json!({})).await.id);
    }
    eventually("four run", || async { (seen.lock().running.get("p.noop") == Some(&4)).then_some(()) }).await;
    bench.add_policy("three", "p.noop", "action.concurrency", json!({"threshold": 3, "action": "delay"})).await;
    for node in &cluster.nodes {
        node.services.catalog.forget::<Policy>();
    }
    for _ in 0..6 {
        bench.request("p.noop", json!({})).await;
    }
    eventually("the others wait", || async { (bench.count(Status::Delayed).await == 6).then_some(()) }).await;
    seen.lock().held = false;
    eventually("all succeed", || async { (bench.count(Status::Succeeded).await == 10).then_some(()) }).await;
    let all = history(&cluster.bench, "p.noop").await;
    assert_eq!(seen.lock().most["p.noop"], 4);
    let began = |id: &Id| all.iter().find(|e| e.id == *id).unwrap().end_timestamp.unwrap();
    let first_end = first.iter().map(began).min().unwrap();
    for execution in all.iter().filter(|execution| !first.contains(&execution.id)) {
        let (running, ..) = intervals(execution);
        assert!(running.unwrap() > first_end, "one began beside four, threshold 3");
    }
    let key = policy_key(bench, "three").await;
    cluster.nothing_is_held(&[key]).await;
}

/// Recovery deletes permits that a faulty writer left in the store, and a holder known only to the coordinator delays
/// no execution.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recovery_takes_back_what_was_left_behind() {
    let cluster = Cluster::new("recovery_takes_back_what_was_left_behind").await;
    let bench = &cluster.nodes[0];
    bench.add_policy("two", "p.noop", "action.concurrency", json!({"threshold": 2, "action": "delay"})).await;
    let key = policy_key(bench, "two").await;
    let gone = Id::fresh(bench.services.now());
    let held = GrantedPermit { key: key.clone(), slot: 0, token: 1 };
    bench.store.insert(&Permit::new(&held, gone, bench.services.now())).await.unwrap();
    let holders = [(gone, 0), (Id::fresh(bench.services.now()), 1)];
    let holders = holders.map(|(id, slot)| PermitHolder { request: id.to_string(), slot });
    cluster.coordinator.restore(&key, 2, &holders).await.unwrap();
    let (_runner, _) = run_actions(&bench.services, 4, Duration::ZERO);
    let waits = bench.request("p.noop", json!({})).await;
    let since = Instant::now();
    let _backup = cluster.backup();
    bench.becomes(waits.id, Status::Succeeded).await;
    assert!(since.elapsed() < Duration::from_secs(15), "{:?}", since.elapsed());
    cluster.nothing_is_held(std::slice::from_ref(&key)).await;
    let ask = AcquireRequest { key, limit: 2, request: "x".to_owned(), wait: false };
    assert!(matches!(cluster.coordinator.acquire(ask).await, Ok(AcquireOutcome::Granted(_))));
}
