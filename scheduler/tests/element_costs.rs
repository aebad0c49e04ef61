//! The bytes that an element of `for_each` makes the store read and write don't grow with its list.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use domain::Parts;
use domain::executions::run::post_run::follow_up;
use domain::executions::{Outcome, claim, finish};
use domain::rules::flow_control::settings;
use model::rule::key::{EventRef, Firing, SeenEvent, Window};
use model::{Collection, Execution, Id, Object, Resource, RuleKey, Status, Timestamp};
use proptest::prelude::*;
use scheduler::{RulesSettings, run_rules_engine};
use serde_json::{Value, json};
use store::{Batch, Document, Query, SqliteStore, Store, StoreExt, Write, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

use crate::clock::TestClock;
use crate::common::{Bench, Role, eventually, holder, object};

#[derive(Debug)]
struct Counting {
    store: Arc<SqliteStore>,
    bytes: AtomicUsize,
}

#[async_trait::async_trait]
impl Intercept for Counting {
    fn inner(&self) -> &dyn Store {
        &*self.store
    }

    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        for write in &batch.writes {
            if let Write::Insert { body, .. } | Write::Update { body, .. } = write {
                self.bytes.fetch_add(body.len(), Ordering::Relaxed);
            }
        }
        self.store.commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> store::Result<Option<Document>> {
        let found = self.store.get(collection, id).await?;
        self.bytes.fetch_add(found.iter().map(|one| one.body.len()).sum(), Ordering::Relaxed);
        Ok(found)
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> store::Result<Vec<Document>> {
        let found = self.store.find(collection, query).await?;
        self.bytes.fetch_add(found.iter().map(|one| one.body.len()).sum(), Ordering::Relaxed);
        Ok(found)
    }
}

/// Sends one event, and runs the executions that it leads to, one at a time.
async fn bytes_per_element(flow: &Value, elements: usize, executions: usize) -> usize {
    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let counting = Arc::new(Intercepted(Counting { store: bench.store.clone(), bytes: AtomicUsize::new(0) }));
    let bench = bench.with_parts(Parts { store: counting.clone(), clock: Arc::new(clock.clone()), ..bench.parts() });
    let (services, store) = (&bench.services, &bench.store);
    let mut rule =
        Bench::rule("alerts", "t.event", json!({}), "p.greet", json!({"name": "{{ trigger.to }} {{ item.n }}"}));
    let mut flow = object(flow.clone());
    flow.insert("for_each".to_owned(), "trigger.alerts".into());
    rule.rule.flow = settings::parse(&flow).unwrap();
    bench.add_rule(rule).await;

    counting.0.bytes.store(0, Ordering::Relaxed);
    let alerts: Value = (0..elements).map(|n| json!({"n": n, "text": "x".repeat(300)})).collect();
    let event = bench.event(json!({"to": "ops", "alerts": alerts})).await;
    // As recovery does with an event that takes long.
    for _ in 0..elements / 50 {
        services.enqueue_instance(event.clone()).await;
    }
    let _engine = Role::start(|cancel| run_rules_engine(services.clone(), RulesSettings::default(), cancel));
    // The test's own reads bypass the count.
    bench.restarted().processed(event.id).await;
    clock.advance(Duration::from_secs(60));
    services.due_rule_keys.notify_one();
    let requested = Query::eq("status", Status::Requested);
    for _ in 0..executions {
        let next =
            eventually("an execution", || async { store.find_first::<Execution>(&requested).await.unwrap() }).await;
        assert!(next.parameters.value()["name"].as_str().unwrap().starts_with("ops "));
        let (holder, info) = holder(1);
        let claimed = claim(services, &next, holder, info).await.unwrap();
        let outcome = Outcome { status: Status::Succeeded, result: json!({}).into(), context: Object::new() };
        follow_up(services, finish(services, &claimed, outcome).await.unwrap()).await.unwrap();
    }
    counting.0.bytes.load(Ordering::Relaxed) / elements
}

async fn assert_linear(flow: Value, executions: fn(usize) -> usize) {
    let few = Box::pin(bytes_per_element(&flow, 10, executions(10))).await;
    let many = Box::pin(bytes_per_element(&flow, 120, executions(120))).await;
    assert!(many * 10 <= few * 12, "{flow}: {few} bytes for each of few elements, {many} for each of many");
}

#[tokio::test]
async fn elements_with_one_key() {
    assert_linear(json!({"max_rate": {"executions": 1000, "within": "1h"}}), |all| all).await;
    assert_linear(json!({"cancel_when": {"item.n": {"type": "eq", "pattern": -1}}}), |all| all).await;
    assert_linear(json!({"while_running": "queue"}), |all| all).await;
    assert_linear(json!({"while_running": "skip"}), |_| 1).await;
    assert_linear(json!({"while_running": "replace"}), |_| 0).await;
    assert_linear(json!({"throttle": {"threshold": 5, "within": "1h"}}), |all| all / 5).await;
}

#[tokio::test]
async fn elements_with_windows_of_their_own() {
    for throttle in [json!({"once_within": "1h"}), json!({"once_after": "1m"}), json!({"missing_for": "1m"})] {
        assert_linear(json!({"key": "{{ item.n }}", "throttle": throttle}), |all| all).await;
    }
}

fn any_event() -> impl Strategy<Value = EventRef> {
    (0..2_u8, prop::option::weighted(0.9, 0..9_usize)).prop_map(|(instance, item)| EventRef {
        occurred_at: Timestamp::default(),
        instance: Id::from_bytes([instance; 12]),
        item,
    })
}

proptest! {
    #[test]
    fn keys_read_back_packed_or_not(
        firings in prop::collection::vec((any_event(), prop::collection::vec(any_event(), 0..3), 1..3_u64), 1..30),
        is_packed: bool,
        is_counting: bool,
    ) {
        let (rule, now) = (Bench::rule("r", "t.event", json!({}), "p.noop", json!({})).rule, Timestamp::default());
        let mut key = RuleKey { is_packed, ..RuleKey::new(&rule, "", now) };
        let queue = Vec::from_iter(firings.into_iter().map(|(last, earlier, count)| Firing { last, earlier, count }));
        let seen = |one: &Firing| SeenEvent { event: one.last, at: now.saturating_add(Duration::from_secs(one.count)) };
        let firing = Firing { earlier: queue.iter().map(|one| one.last).collect(), ..queue[0].clone() };
        key.state.window = Some(match is_counting {
            true => Window::Counting(queue.iter().map(seen).collect()),
            false => Window::Collecting { firing, first_at: now, last_at: now },
        });
        key.state.queue = queue;
        let stored = key.to_stored().unwrap();
        // Nodes of 0.2.0 read only `state`.
        prop_assert_eq!(serde_json::from_str::<Value>(&stored).unwrap()["state"] == json!(key.state), !is_packed);
        prop_assert_eq!(RuleKey::from_stored(&stored).unwrap(), key);
    }
}
