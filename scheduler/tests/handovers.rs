//! The timers duty passes from engine to engine hundreds of times, and every tick of every timer fires exactly once.
//!
//! Three engines stand for three nodes. Each has its own lease, caches and bus, and all share one store. A hand-over is
//! either planned (the holder's lease is revoked before the next one's begins), or a crash (the holder is aborted at
//! any point), or a pause (the holder continues under its old epoch beside the next one, because by its own clock its
//! lease has not expired; then the store's fence rejects its writes).
//!
//! `SQUALL_TEST_SEED` replays the random choices; `SQUALL_TEST_HANDOVERS` sets the number of hand-overs.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::common;
use crate::common::{Bench, Role};
use model::{Id, Lease, Timestamp, Trigger, TriggerInstance};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use scheduler::{TimerSettings, run_timers};
use serde_json::json;
use store::{Batch, StoreExt};
use test_support::quick_or_full;
use tokio::sync::watch;

const TIMERS: u64 = 200;
/// Period of each timer. The timers' phases are spread over it.
const PERIOD: Duration = Duration::from_secs(1);
const NODES: usize = 3;

struct Node {
    bench: Bench,
    lease: watch::Sender<Option<Lease>>,
    role: Option<Role>,
}

impl Node {
    fn new(bench: Bench) -> Self {
        let mut node = Self { bench, lease: watch::channel(None).0, role: None };
        node.boot();
        node
    }

    fn boot(&mut self) {
        self.lease = watch::channel(None).0;
        let settings = TimerSettings {
            cursor_interval: Duration::from_millis(200),
            // On a busy machine the duty passes on before a holder has fired anything, for minutes.
            catch_up_window: Duration::from_secs(3_600),
            ..TimerSettings::default()
        };
        self.role = Some(Role::start(|cancel| {
            run_timers(self.bench.services.clone(), settings, self.lease.subscribe(), Arc::default(), cancel)
        }));
    }

    fn give(&self, epoch: u64) {
        let valid_until = Instant::now() + Duration::from_secs(600);
        self.lease.send_replace(Some(Lease { epoch, valid_until }));
    }
}

/// Creates timers with phases spread over the period, the first ticks a second from now. Returns each timer's phase in
/// µs by its reference.
async fn add_timers(bench: &Bench) -> BTreeMap<String, i64> {
    let begin = bench.services.now().saturating_add(Duration::from_secs(1));
    let mut anchors = BTreeMap::new();
    let mut batch = Batch::new();
    for n in 0..TIMERS {
        let created_at = begin
            .saturating_add(Duration::from_millis(n * 1_000 / TIMERS))
            .saturating_sub(PERIOD)
            .to_millis_precision();
        let parameters = common::object(json!({"unit": "seconds", "delta": 1, "timezone": "UTC", "n": n}));
        let name = format!("timer{n}");
        let trigger = Trigger {
            id: Id::derive("handovers", created_at, &[&name]),
            uid: format!("trigger:core:{name}"),
            reference: format!("core.{name}"),
            pack: "core".to_owned(),
            name,
            description: None,
            type_ref: model::trigger::timer::INTERVAL.to_owned(),
            parameters,
            ref_count: 1,
            restarted_at: None,
            created_at,
        };
        anchors.insert(trigger.reference.clone(), created_at.as_micros());
        batch.insert(&trigger);
    }
    bench.services.store.commit(batch).await.unwrap();
    anchors
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hand_overs_lose_and_double_no_tick() {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let seed = test_support::seed();
    let hand_overs = number("SQUALL_TEST_HANDOVERS").unwrap_or(quick_or_full(200, 1_000));
    let mut random = StdRng::seed_from_u64(seed);

    let first = Bench::new().await;
    let anchors = add_timers(&first).await;
    let mut nodes: Vec<Node> = (1..NODES).map(|_| Node::new(first.restarted())).collect();
    nodes.push(Node::new(first));
    let mut holder = 0;
    nodes[holder].give(1);
    for epoch in 2..2 + hand_overs {
        tokio::time::sleep(Duration::from_millis(random.random_range(0..40))).await;
        let next = (holder + random.random_range(1..NODES)) % NODES;
        match random.random_range(0..3) {
            0 => {
                nodes[holder].lease.send_replace(None);
                nodes[next].give(epoch);
            }
            1 => {
                nodes[holder].role.take().unwrap().kill().await;
                nodes[next].give(epoch);
                nodes[holder].boot();
            }
            _ => {
                nodes[next].give(epoch);
                tokio::time::sleep(Duration::from_millis(random.random_range(0..10))).await;
                nodes[holder].lease.send_replace(None);
            }
        }
        holder = next;
    }
    let store = nodes[holder].bench.services.store.clone();
    let end = nodes[holder].bench.services.now();
    // On a busy machine the last holder may be behind; it only has to catch up.
    let limit = Instant::now() + Duration::from_secs(60);
    let instances = loop {
        tokio::time::sleep(Duration::from_millis(200)).await;
        let found = common::docs(store.find_all::<TriggerInstance>(&store::Query::all()).await.unwrap());
        if missing(&anchors, &seen_once(&found), end).is_none() || Instant::now() > limit {
            break found;
        }
    };
    for node in &mut nodes {
        node.role.take().unwrap().stop().await;
    }
    let ticks = every_slot_once(&anchors, &instances, end);
    println!("{hand_overs} hand-overs, {ticks} ticks, each once");
}

/// Reference of a timer and scheduled time, for each tick that fired.
type Fired<'a> = HashSet<(&'a str, i64)>;

fn seen_once(instances: &[TriggerInstance]) -> Fired<'_> {
    let mut seen = Fired::new();
    for instance in instances {
        let fresh = seen.insert((&instance.trigger, instance.occurrence_time.as_micros()));
        assert!(fresh, "{} fired twice at {}", instance.trigger, instance.occurrence_time);
    }
    seen
}

/// Returns the scheduled times of all timers up to `end`.
fn slots(anchors: &BTreeMap<String, i64>, end: Timestamp) -> impl Iterator<Item = (&str, i64)> {
    let period = PERIOD.as_micros() as i64;
    anchors.iter().flat_map(move |(reference, anchor)| {
        let after = (1..).map(move |n| anchor + n * period).take_while(move |slot| *slot <= end.as_micros());
        after.map(move |slot| (reference.as_str(), slot))
    })
}

fn missing<'a>(anchors: &'a BTreeMap<String, i64>, seen: &Fired<'_>, end: Timestamp) -> Option<(&'a str, i64)> {
    slots(anchors, end).find(|slot| !seen.contains(slot))
}

/// Checks that every tick of every timer up to `end` has one instance. Returns the number of ticks.
fn every_slot_once(anchors: &BTreeMap<String, i64>, instances: &[TriggerInstance], end: Timestamp) -> usize {
    if let Some((reference, slot)) = missing(anchors, &seen_once(instances), end) {
        panic!("{reference} didn't fire at {slot}");
    }
    slots(anchors, end).count()
}
