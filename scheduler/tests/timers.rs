//! The timers engine on a real store.

use std::sync::Arc;
use std::time::Duration;

use crate::clock::TestClock;
use crate::common;
use crate::common::{Bench, Role, eventually, lease};
use crate::fence_observer::FenceObserver;
use domain::{Parts, Rbac, Services};
use model::trigger::timer::TimerCursor;
use model::{Duty, Id, Lease, Timestamp, Trigger, TriggerInstance};
use scheduler::{TimerSettings, run_timers};
use serde_json::json;
use store::{Batch, Fence, Query, Store, StoreExt};
use tokio::sync::watch;

fn engine(bench: &Bench, leases: watch::Receiver<Option<Lease>>) -> Role {
    let settings = TimerSettings { cursor_interval: Duration::from_millis(500), ..TimerSettings::default() };
    Role::start(|cancel| run_timers(bench.services.clone(), settings, leases, Arc::default(), cancel))
}

/// Returns a bench whose services use `store`, and a clock that is paused until the test advances it.
fn with_test_clock(bench: Bench, store: Arc<dyn Store>) -> (Bench, TestClock) {
    let (own, clock) = (&bench.services, TestClock::new(bench.services.now()));
    let (bus, coordinator, settings) = (own.bus.clone(), own.coordinator.clone(), own.settings.clone());
    let services = Services::new(Parts {
        bus,
        coordinator,
        clock: Arc::new(clock.clone()),
        ..Parts::single_node(store, settings, Rbac::Off)
    });
    (Bench { services, ..bench }, clock)
}

fn is(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Checks that every scheduled time from the first on has one instance. Returns their number.
fn assert_series(trigger: &Trigger, instances: &[TriggerInstance], period: i64) -> usize {
    let mut slots: Vec<i64> = instances.iter().map(|instance| instance.occurrence_time.as_micros()).collect();
    slots.sort_unstable();
    let anchor = trigger.created_at.to_millis_precision().as_micros();
    for (index, slot) in slots.iter().enumerate() {
        let expected = anchor + (index as i64 + 1) * period;
        assert!((slot - expected).abs() < 2_000, "slot {index}: {slot} is not {expected}");
    }
    slots.len()
}

async fn trigger(bench: &Bench, reference: &str) -> Trigger {
    bench.services.store.find_first::<Trigger>(&Query::eq("ref", reference)).await.unwrap().unwrap().doc
}

/// Returns a date timer that is due soon, and its date. One that is stored after its date never fires; then another one
/// with a later date is created.
async fn add_date(bench: &Bench) -> (String, Timestamp) {
    for millis in [300, 2_000, 10_000] {
        let date = bench.services.now().saturating_add(Duration::from_millis(millis)).to_millis_precision();
        let parameters = json!({"date": date.to_string(), "timezone": "UTC"});
        let rule = bench.add_timer(&format!("in{millis}"), model::trigger::timer::DATE, parameters).await;
        if trigger(bench, &rule.trigger).await.created_at < date {
            return (rule.trigger, date);
        }
    }
    panic!("no timer is stored before its date");
}

/// The engine is aborted repeatedly, and each scheduled time still has exactly one instance.
#[tokio::test]
async fn every_slot_fires_once_over_restarts() {
    let bench = Bench::new().await;
    let store = bench.store.clone();
    let (bench, clock) = with_test_clock(bench, store);
    let rule = bench.add_timer("each", model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 1})).await;
    let timer = trigger(&bench, &rule.trigger).await;
    let due = || usize::try_from(bench.services.now().saturating_duration_since(timer.created_at).as_secs()).unwrap();
    let is_up_to_date = || async { is(bench.instances_of(&rule.trigger).await.len() >= due()) };
    let has_cursor = async || bench.store.read::<TimerCursor>(TimerCursor::singleton_id()).await.unwrap().is_some();
    for epoch in 1..=30 {
        clock.advance(Duration::from_millis(700));
        let role = engine(&bench, lease(epoch));
        if epoch % 3 == 0 {
            eventually("it caught up", is_up_to_date).await;
            // The later engines start from a cursor, which is stored with a tick that comes after the timers are read.
            while epoch == 15 && !has_cursor().await {
                assert!(due() < 20, "no cursor is stored");
                clock.advance(Duration::from_secs(1));
                eventually("it fires", is_up_to_date).await;
            }
        } else {
            // The others are aborted at different points of their start.
            tokio::time::sleep(Duration::from_micros(300 * epoch)).await;
        }
        role.kill().await;
    }
    let instances = bench.instances_of(&rule.trigger).await;
    assert_eq!(assert_series(&timer, &instances, 1_000_000), due());
    let payload = instances[0].payload.to_value();
    assert!(payload["executed_at"].as_str().unwrap().ends_with("+00:00") && payload["schedule"].is_null());
    assert_eq!(instances[0].trace_context.as_ref().unwrap()["trace_tag"], format!("st2.IntervalTimer-{}", timer.name));
}

/// The tick of an engine that has lost the duty is rejected, and the new holder fires it.
#[tokio::test]
async fn fenced_holder_fires_nothing() {
    let bench = Bench::new().await;
    let observer = FenceObserver::new(bench.store.clone());
    let (bench, clock) = with_test_clock(bench, observer.store());
    let rule = bench.add_timer("each", model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 1})).await;
    let mut newer = Batch::with_fence(Fence { name: Duty::Timers.as_str().to_owned(), epoch: 7 });
    newer.insert(&TimerCursor::new(Timestamp::default()));
    bench.services.store.commit(newer).await.unwrap();
    clock.advance(Duration::from_millis(1_500));
    let fenced = engine(&bench, lease(6));
    observer.wait_for_rejection().await;
    fenced.stop().await;
    assert_eq!(bench.instances_of(&rule.trigger).await.len(), 0);
    let holder = engine(&bench, lease(7));
    eventually("the holder fires", || async { is(bench.instances_of(&rule.trigger).await.len() == 1) }).await;
    holder.stop().await;
}

/// Timers are created, changed and deleted while the engine works; an interval counts from its trigger's creation.
#[tokio::test]
async fn rules_that_come_and_go_are_followed() {
    let bench = Bench::new().await;
    let role = engine(&bench, lease(1));
    tokio::time::sleep(Duration::from_millis(200)).await;
    let rule = bench.add_timer("late", model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 1})).await;
    let (once, date) = add_date(&bench).await;
    let cron = bench.add_timer("cron", model::trigger::timer::CRON, json!({"second": "*", "timezone": "UTC"})).await;
    eventually("interval", || async { is(bench.instances_of(&rule.trigger).await.len() >= 2) }).await;
    eventually("cron", || async { is(bench.instances_of(&cron.trigger).await.len() >= 2) }).await;
    eventually("date", || async { is(!bench.instances_of(&once).await.is_empty()) }).await;
    let fired = bench.instances_of(&once).await;
    assert_eq!(fired.len(), 1);
    assert_eq!(fired[0].occurrence_time, date);
    for instance in bench.instances_of(&cron.trigger).await {
        assert_eq!(instance.occurrence_time.as_micros() % 1_000_000, 0);
    }
    domain::rules::delete(&bench.services, rule.id, None).await.unwrap();
    domain::rules::delete(&bench.services, cron.id, None).await.unwrap();
    // The engine learns of this timer after the deletions, and the others would be due between two of its ticks.
    let last = bench.add_timer("last", model::trigger::timer::CRON, json!({"second": "*/1", "timezone": "UTC"})).await;
    eventually("a later timer", || async { is(!bench.instances_of(&last.trigger).await.is_empty()) }).await;
    let known = bench.services.now();
    let has_fired_after = async |trigger: &str, time: Timestamp| {
        bench.instances_of(trigger).await.iter().any(|instance| instance.occurrence_time > time)
    };
    let period_later = known.saturating_add(Duration::from_secs(1));
    eventually("a whole period", || async { is(has_fired_after(&last.trigger, period_later).await) }).await;
    role.stop().await;
    for deleted in [&rule.trigger, &cron.trigger] {
        assert!(!has_fired_after(deleted, known).await, "{deleted}");
    }
}

#[tokio::test]
async fn a_timer_of_which_no_word_came_fires_too() {
    let bench = Bench::new().await;
    let settings = TimerSettings { reload_interval: Duration::from_millis(200), ..TimerSettings::default() };
    let role = Role::start(|cancel| run_timers(bench.services.clone(), settings, lease(1), Arc::default(), cancel));
    let known = bench.add_timer("known", model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 1})).await;
    eventually("the engine is at work", || async { is(!bench.instances_of(&known.trigger).await.is_empty()) }).await;
    let like = trigger(&bench, &known.trigger).await;
    let silent = Trigger {
        id: Id::fresh(bench.services.now()),
        uid: "trigger:core:silent".to_owned(),
        reference: "core.silent".to_owned(),
        name: "silent".to_owned(),
        parameters: common::object(json!({"unit": "seconds", "delta": 1, "timezone": "UTC"})),
        created_at: bench.services.now(),
        ..like
    };
    bench.services.store.insert(&silent).await.unwrap();
    eventually("it fires", || async { is(!bench.instances_of("core.silent").await.is_empty()) }).await;
    role.stop().await;
}

/// The clock of an earlier holder was two hours ahead.
#[tokio::test]
async fn a_cursor_from_the_future_holds_no_timer_up() {
    let bench = Bench::new().await;
    let ahead = bench.services.now().saturating_add(Duration::from_secs(7_200));
    bench.services.store.insert(&TimerCursor::new(ahead)).await.unwrap();
    let role = engine(&bench, lease(1));
    let rule = bench.add_timer("each", model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 1})).await;
    eventually("it fires", || async { is(!bench.instances_of(&rule.trigger).await.is_empty()) }).await;
    eventually("the next holder begins here", || async {
        let cursor = bench.services.store.read::<TimerCursor>(TimerCursor::singleton_id()).await.unwrap()?;
        is(cursor.at < bench.services.now())
    })
    .await;
    role.stop().await;
}

/// A date timer was due while no engine was at work.
#[tokio::test]
async fn a_date_that_passed_meanwhile_fires_once_on_recovery() {
    let bench = Bench::new().await;
    let store = bench.store.clone();
    let (bench, clock) = with_test_clock(bench, store);
    let (once, _) = add_date(&bench).await;
    // The date is so far back that the tick counts as missed.
    clock.advance(Duration::from_secs(5));
    for epoch in 1..4 {
        let role = engine(&bench, lease(epoch));
        eventually("it fires", || async { is(bench.instances_of(&once).await.len() == 1) }).await;
        role.stop().await;
    }
    assert_eq!(bench.instances_of(&once).await.len(), 1);
}

#[tokio::test]
async fn catch_up_decides_what_fires_after_downtime() {
    let bench = Bench::new().await;
    let store = bench.store.clone();
    let (bench, clock) = with_test_clock(bench, store);
    let date = bench.services.now().saturating_add(Duration::from_secs(60)).to_string();
    let mut expected = Vec::new();
    for (index, (kind, parameters, count)) in [
        (model::trigger::timer::INTERVAL, json!({"unit": "hours", "delta": 1}), 1),
        (model::trigger::timer::INTERVAL, json!({"unit": "hours", "delta": 1, "catch_up": "all"}), 5),
        (model::trigger::timer::INTERVAL, json!({"unit": "hours", "delta": 1, "catch_up": "none"}), 0),
        (model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 10, "catch_up": "latest"}), 1),
        // The limit, and the ticks within the window.
        (model::trigger::timer::INTERVAL, json!({"unit": "seconds", "delta": 10, "catch_up": "all"}), 1_006),
        (model::trigger::timer::DATE, json!({"date": date}), 0),
        (model::trigger::timer::DATE, json!({"date": date, "catch_up": "latest"}), 1),
    ]
    .into_iter()
    .enumerate()
    {
        expected.push((bench.add_timer(&format!("t{index}"), kind, parameters).await, count));
    }
    clock.advance(Duration::from_secs(5 * 3_600 + 1_805));
    let started = bench.services.now();
    let settings = TimerSettings {
        cursor_interval: Duration::ZERO,
        reload_interval: Duration::from_millis(50),
        ..TimerSettings::default()
    };
    let role = Role::start(|cancel| run_timers(bench.services.clone(), settings, lease(1), Arc::default(), cancel));
    eventually("the cursor passes the last tick", || async {
        is(bench.store.read::<TimerCursor>(TimerCursor::singleton_id()).await.unwrap()?.at >= started)
    })
    .await;
    role.stop().await;
    for (rule, count) in expected {
        assert_eq!(bench.instances_of(&rule.trigger).await.len(), count, "{}", rule.name);
    }
}

#[tokio::test]
async fn timer_without_enabled_rule_stops_and_misses_nothing() {
    let bench = Bench::new().await;
    let store = bench.store.clone();
    let (bench, clock) = with_test_clock(bench, store);
    let each_second = json!({"unit": "seconds", "delta": 1, "catch_up": "all"});
    let first = bench.add_timer("first", model::trigger::timer::INTERVAL, each_second.clone()).await;
    let second = bench.add_timer("second", model::trigger::timer::INTERVAL, each_second.clone()).await;
    let switch = async |rule: &model::Rule, enabled: bool| {
        let mut input = Bench::rule(&rule.name, model::trigger::timer::INTERVAL, json!({}), "p.noop", json!({}));
        (input.rule.enabled, input.trigger_parameters) = (enabled, common::object(each_second.clone()));
        domain::rules::replace(&bench.services, rule.id, None, input).await.unwrap();
    };
    // Lets time pass. A new date timer then fires only after the engine has learned of all earlier changes.
    let pass = async |millis: u64| {
        let date = bench.services.now().saturating_add(Duration::from_millis(millis - 50));
        let name = format!("at{}", date.as_micros());
        let marker = bench.add_timer(&name, model::trigger::timer::DATE, json!({"date": date.to_string()})).await;
        clock.advance(Duration::from_millis(millis));
        eventually("the date fires", || async { is(bench.instances_of(&marker.trigger).await.len() == 1) }).await;
    };
    let ticks = async || bench.instances_of(&first.trigger).await.len();

    let role = engine(&bench, lease(1));
    switch(&first, false).await;
    pass(1_100).await;
    eventually("the other rule keeps the timer running", || async { is(ticks().await == 1) }).await;
    switch(&second, false).await;
    pass(100).await;
    pass(5_000).await;
    role.stop().await;
    assert_eq!(ticks().await, 1);

    clock.advance(Duration::from_secs(600));
    switch(&first, true).await;
    let role = engine(&bench, lease(2));
    pass(1_000).await;
    role.stop().await;
    assert_eq!(ticks().await, 2);
}
