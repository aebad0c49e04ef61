//! Events, triggers and configuration: the interface between a sensor and the node.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use async_trait::async_trait;
use bus::Change;
use model::{Collection, Id, SensorState, SensorType, Trigger, TriggerInstance};
use serde_json::json;
use store::{Batch, Document, Query, Store, StoreError, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

use crate::bed::{Bed, LONG, object};

const POLLING: &str = "
class Polling(Rest, PollingSensor):
    def setup(self):
        self.count = 0
        self.log = self.sensor_service.get_logger(name='x')
    def poll(self):
        self.count += 1
        self.log.info('poll %d', self.count)
        print('printed')
        self.send(count=self.count, config=self.config, interval=self.get_poll_interval())
        self.set_poll_interval(0.05)
";

#[tokio::test(flavor = "multi_thread")]
async fn a_polling_sensor_polls_and_ends_with_cleanup() {
    let Some(mut bed) = Bed::new().await else { return };
    bed.set_config("p", json!({"key": "value"})).await;
    let marker = bed.directory.path().join("cleaned");
    let text = format!("{POLLING}    def cleanup(self):\n        open({marker:?}, 'w').write('yes')\n");
    bed.add_sensor("Polling", &text, json!({"poll_interval": 7})).await;
    bed.own("p.Polling", 1, LONG);
    let events = bed.events(3).await;
    assert_eq!(events[0], json!({"count": 1, "config": {"key": "value"}, "interval": 7}));
    assert_eq!(events[2]["count"], 3);
    let status = bed.running("p.Polling").await;
    assert_eq!((status.restarts, status.epoch, status.last_error), (0, 1, None));
    bed.stop().await;
    assert_eq!(bed.text(&marker), "yes");
    assert_eq!(*bed.released.lock(), [("p.Polling".to_owned(), 1)]);
    assert!(bed.states.all().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_passive_sensor_dispatches_in_every_way_and_bad_events_are_left_out() {
    let Some(bed) = Bed::new().await else { return };
    bed.add_type("p.typed", json!({"type": "object", "properties": {"n": {"type": "integer"}}})).await;
    bed.add_trigger("p.with", "p.typed", json!({"n": 5})).await;
    let text = "
import datetime
from st2common.models.api.trace import TraceContext
class Passive(Rest, Sensor):
    def run(self):
        service = self.sensor_service
        assert service.dispatch('p.nowhere', {'a': 1}) is None
        service.dispatch({'type': 'p.typed', 'parameters': {'n': 5}}, {'way': 'type'})
        service.dispatch({'ref': 'p.with'}, {'way': 'ref'})
        service.dispatch_with_context('p.event', {'way': 'context'}, TraceContext(trace_tag='t'))
        service.dispatch(trigger='p.event', payload={'when': datetime.datetime(2020, 1, 2), 'bytes': b'x'})
        service.dispatch('p.event')
        threads = [threading.Thread(target=self.send, kwargs={'thread': n}) for n in range(20)]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
        time.sleep(3600)
";
    bed.add_sensor("Passive", text, json!({})).await;
    bed.own("p.Passive", 1, LONG);
    let events = bed.events(23).await;
    assert_eq!(events[0], json!({"way": "context"}));
    assert_eq!(events[1], json!({"when": "2020-01-02T00:00:00", "bytes": "b'x'"}));
    assert_eq!(events[2], json!({}));
    assert_eq!(bed.payloads("p.with").await, [json!({"way": "type"}), json!({"way": "ref"})]);
    let query = Query::eq("trigger", "p.event");
    let instances = bed.services.store.find_all::<TriggerInstance>(&query).await.unwrap();
    assert!(instances.iter().any(|found| found.trace_context == Some(object(json!({"trace_tag": "t"})))));
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_are_added_once_then_updated_then_removed() {
    let Some(bed) = Bed::new().await else { return };
    bed.add_type("p.typed", json!({"type": "object", "properties": {"n": {"type": "integer"}}})).await;
    bed.add_trigger("p.first", "p.typed", json!({"n": 1})).await;
    let text = "
class Hearing(Rest, Sensor):
    def setup(self):
        time.sleep(0.2)
        self.is_set_up = True
    def hear(self, what, trigger):
        assert self.is_set_up and 'ref_count' not in trigger
        if trigger['ref'] == 'p.bad': raise ValueError('bad')
        self.send(what=what, ref=trigger['ref'], parameters=trigger['parameters'])
    def add_trigger(self, trigger): self.hear('add', trigger)
    def update_trigger(self, trigger): self.hear('update', trigger)
    def remove_trigger(self, trigger): self.hear('remove', trigger)
    def run(self): threading.Event().wait()
";
    bed.add_sensor("Hearing", text, json!({"trigger_types": ["p.typed"]})).await;
    bed.own("p.Hearing", 1, LONG);
    bed.events(1).await;
    bed.add_trigger("p.bad", "p.typed", json!({"n": 0})).await;
    let second = bed.add_trigger("p.second", "p.typed", json!({"n": 2})).await;
    bed.add_trigger("p.other", "p.event", json!({"n": 3})).await;
    bed.events(2).await;
    let mut trigger = bed.services.store.read::<Trigger>(second).await.unwrap().unwrap();
    trigger.doc.description = Some("changed".to_owned());
    bed.services.store.update(trigger).await.unwrap();
    bed.announce::<Trigger>(Change::Update, second, "p.second");
    bed.events(3).await;
    // There is no event for this change; the next regular check finds it.
    bed.services.store.remove::<Trigger>(second).await.unwrap();
    let heard: Vec<_> = bed
        .events(4)
        .await
        .iter()
        .map(|event| format!("{} {} {}", event["what"], event["ref"], event["parameters"]["n"]).replace('"', ""))
        .collect();
    assert_eq!(heard, ["add p.first 1", "add p.second 2", "update p.second 2", "remove p.second 2"]);
}

/// Store that can be made unavailable.
#[derive(Debug)]
struct Flaky {
    inner: Arc<dyn Store>,
    away: Arc<AtomicBool>,
    failed_calls: Arc<AtomicU64>,
}

impl Flaky {
    fn check_away(&self) -> Result<(), StoreError> {
        if !self.away.load(Ordering::SeqCst) {
            return Ok(());
        }
        self.failed_calls.fetch_add(1, Ordering::SeqCst);
        Err(StoreError::Unavailable("away".to_owned()))
    }
}

#[async_trait]
impl Intercept for Flaky {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        self.check_away()?;
        self.inner.commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>, StoreError> {
        self.check_away()?;
        self.inner.get(collection, id).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        self.check_away()?;
        self.inner.find(collection, query).await
    }

    async fn health_check(&self) -> Result<(), StoreError> {
        self.check_away()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn while_the_store_is_away_dispatch_waits_and_nothing_is_lost_or_doubled() {
    let (away, failed_calls) = (Arc::<AtomicBool>::default(), Arc::<AtomicU64>::default());
    let mut reliable = None;
    let wrap = |inner: Arc<dyn Store>| -> Arc<dyn Store> {
        reliable = Some(inner.clone());
        Arc::new(Intercepted(Flaky { inner, away: away.clone(), failed_calls: failed_calls.clone() }))
    };
    let Some(bed) = Bed::with(wrap, |_| {}).await else { return };
    let returned = bed.directory.path().join("returned");
    let text = format!(
        "
class Steady(Rest, Sensor):
    def run(self):
        n = 0
        while True:
            n += 1
            self.send(n=n)
            open({returned:?}, 'w').write(str(n))
            time.sleep(0.01)
"
    );
    bed.add_sensor("Steady", &text, json!({})).await;
    bed.own("p.Steady", 1, LONG);
    bed.events(3).await;
    away.store(true, Ordering::SeqCst);
    bed.until("the node tries again", async || (failed_calls.load(Ordering::SeqCst) >= 5).then_some(())).await;
    let before: usize = bed.until("a number is written", async || bed.text(&returned).parse().ok()).await;
    let stored = reliable.unwrap().find_all::<TriggerInstance>(&Query::eq("trigger", "p.event")).await.unwrap();
    assert!(before <= stored.len(), "dispatch returns only when it is durable: {before} > {}", stored.len());
    assert_eq!(bed.running("p.Steady").await.restarts, 0);
    away.store(false, Ordering::SeqCst);
    let events = bed.events(before + 10).await;
    let numbers: Vec<u64> = events.iter().map(|event| event["n"].as_u64().unwrap()).collect();
    assert_eq!(numbers, (1..=numbers.len() as u64).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sensor_in_any_language_speaks_the_protocol() {
    let Some(bed) = Bed::new().await else { return };
    let path = bed.pack("p").join("sensors/plain.sh");
    let script = r#"#!/bin/bash
read -r start <&$SQUALL_SENSOR_FD
[[ $start == '{"type":"start"'* ]] || exit 3
echo '{"type":"ready"}' >&$SQUALL_SENSOR_FD
echo '{"type":"dispatch","id":1,"trigger":"p.event","payload":{"from":"bash"}}' >&$SQUALL_SENSOR_FD
while read -r line <&$SQUALL_SENSOR_FD; do
  case $line in *'"type":"ack","id":1'*) echo '{"type":"log","level":"info","message":"stored"}' >&$SQUALL_SENSOR_FD
    echo '{"type":"dispatch","id":2,"trigger":"p.event","payload":{"from":"after"}}' >&$SQUALL_SENSOR_FD; exit 0;; esac
done
"#;
    std::fs::write(&path, script).unwrap();
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    bed.add_row("p", "Plain", "plain.sh", json!({})).await;
    bed.own("p.Plain", 1, LONG);
    assert_eq!(bed.events(2).await, [json!({"from": "bash"}), json!({"from": "after"})]);
    bed.status("p.Plain", "it rests", |status| status.state == SensorState::Exited).await;
    assert_eq!(bed.services.store.count_all::<SensorType>(&Query::all()).await.unwrap(), 1);
}

/// Sensor that sends events without reading, until no more are accepted, and then reads the acknowledgements.
const BUSY: &str = r#"#!/usr/bin/env python3
import json, os, socket, threading, time
link = socket.socket(fileno=int(os.environ['SQUALL_SENSOR_FD']))
sent, taken, answers = 0, None, 0
def say(**message): link.sendall(json.dumps(message).encode() + b'\n')
def read():
    global taken, answers
    before = None
    while sent != before:
        before = sent
        time.sleep(1)
    taken = sent
    for line in link.makefile('rb'):
        answers += b'"ack"' in line
        if answers == 1000: return
say(type='ready')
reader = threading.Thread(target=read)
reader.start()
for n in range(1000):
    say(type='dispatch', id=n, trigger='unknown' * 10000)
    sent += 1
reader.join()
say(type='dispatch', id=1000, trigger='p.event', payload={'taken': taken, 'answers': answers})
time.sleep(100)
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_sensor_that_does_not_read_is_not_listened_to() {
    let Some(bed) = Bed::new().await else { return };
    let path = bed.pack("p").join("sensors/busy");
    std::fs::write(&path, BUSY).unwrap();
    std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    bed.add_row("p", "Busy", "busy", json!({})).await;
    bed.own("p.Busy", 1, LONG);
    let events = bed.events(1).await;
    assert_eq!(events[0]["answers"], 1000);
    assert!(events[0]["taken"].as_u64().unwrap() < 300, "{events:?}");
}
