//! The garbage collector on a real store: it deletes nothing that is in use or younger than its time to live.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::clock::TestClock;
use crate::common::{Bench, Role, eventually, lease};
use crate::fence_observer::FenceObserver;
use domain::{DomainError, Parts, Rbac, Services, Settings};
use model::rule::key::{EventRef, Firing};
use model::{
    AuditEntry, BulkOperation, Collection, ConfigDuration, EnforcedRule, EnforcementStatus, Execution, GarbageClock,
    Id, InstanceStatus, KeyValue, Object, OutboxMessage, OutputChunk, OutputType, Resource, ResourceSnapshot,
    ResultValue, RuleEnforcement, RuleKey, Scope, Status, Timestamp, Token, TriggerInstance, Versioned,
};
use parking_lot::Mutex;
use scheduler::{GarbageSettings, run_garbage_collector};
use serde_json::json;
use store::{Batch, Condition, Document, Order, Query, Store, StoreError, StoreExt, Write};
use test_services::intercept::{Intercept, Intercepted};

const DAY: Duration = Duration::from_secs(24 * 3600);

fn settings() -> GarbageSettings {
    GarbageSettings {
        action_executions_ttl: Some(ConfigDuration::days(2)),
        action_executions_output_ttl: Some(ConfigDuration::days(5)),
        trigger_instances_ttl: Some(ConfigDuration::days(2)),
        rule_enforcements_ttl: Some(ConfigDuration::days(2)),
        tokens_ttl: Some(ConfigDuration::days(1)),
        audit_ttl: Some(ConfigDuration::days(2)),
        sleep_delay: Duration::from_millis(1),
        batch: 3,
        rate: 100_000,
        ..GarbageSettings::default()
    }
}

/// Creates an execution of this age, in a commit of its own so that its times are kept.
async fn execution(bench: &Bench, status: Status, age: Duration) -> Execution {
    let mut execution = bench.request("p.noop", json!({})).await.doc.clone();
    let at = bench.services.now().saturating_sub(age);
    execution.id = Id::derive("test", at, &[status.as_str(), &age.as_secs().to_string()]);
    execution.liveaction_id = Id::derive("live", at, &[&execution.id.to_string()]);
    execution.start_timestamp = at;
    execution.status = status;
    execution.check_at = None;
    if status.is_completed() {
        execution.end_timestamp = Some(at);
        let blob = Id::of_content(execution.id.to_string().as_bytes());
        bench.store.put_blob(blob, b"{}".to_vec()).await.unwrap();
        execution.result = Some(ResultValue::Blob { blob, preview: String::new() });
    }
    bench.services.store.insert_fixture(&execution).await.unwrap();
    let chunk = OutputChunk {
        id: Id::derive("out", at, &[&execution.id.to_string()]),
        execution_id: execution.id,
        action_ref: execution.action.clone(),
        runner_ref: "noop".to_owned(),
        timestamp: at,
        output_type: OutputType::Stdout,
        data: "x".to_owned(),
        seq: 0,
        lines_before: Some(0),
    };
    bench.services.store.insert(&chunk).await.unwrap();
    execution
}

async fn instance(bench: &Bench, status: InstanceStatus, at: Timestamp) -> Id {
    let id = Id::fresh(at);
    let processed = matches!(status, InstanceStatus::Processed | InstanceStatus::ProcessingFailed);
    let instance = TriggerInstance {
        id,
        trigger: "t.event".to_owned(),
        payload: json!({}).into(),
        occurrence_time: at,
        status,
        trace_context: None,
        check_at: (!processed).then_some(at),
        failure_reason: None,
        caused_by: None,
        only_rule: None,
        started_by: None,
        team: None,
    };
    bench.services.store.insert(&instance).await.unwrap();
    id
}

async fn key(bench: &Bench, name: &str, expires: Option<Timestamp>) {
    let pair = KeyValue {
        id: Id::fresh(bench.services.now()),
        uid: KeyValue::uid_of(Scope::System, name),
        name: name.to_owned(),
        description: None,
        value: "v".to_owned(),
        secret: false,
        scope: Scope::System,
        expire_timestamp: expires,
    };
    bench.services.store.insert(&pair).await.unwrap();
}

#[tokio::test]
async fn only_what_is_over_and_old_goes() {
    let bench = Bench::new().await;
    let now = bench.services.now();
    let mut old = Vec::new();
    let mut kept = Vec::new();
    for status in Status::ALL {
        for age in [DAY, 3 * DAY, 4 * DAY] {
            let made = execution(&bench, status, age).await;
            if status.is_completed() && age > 2 * DAY { old.push(made) } else { kept.push(made) }
        }
    }
    for age in [DAY, 3 * DAY] {
        for status in [InstanceStatus::Pending, InstanceStatus::Processed, InstanceStatus::ProcessingFailed] {
            instance(&bench, status, now.saturating_sub(age)).await;
        }
        let record = RuleEnforcement {
            id: Id::fresh(now),
            trigger_instance_id: Id::fresh(now),
            execution_id: None,
            failure_reason: None,
            rule: EnforcedRule { reference: "r.r".to_owned(), id: Id::fresh(now), uid: "rule:r:r".to_owned() },
            enforced_at: now.saturating_sub(age),
            status: EnforcementStatus::Succeeded,
            key: None,
            reason: None,
            count: None,
        };
        bench.services.store.insert(&record).await.unwrap();
        let token = Token {
            id: Id::fresh(now),
            user: "ana".to_owned(),
            token: age.as_secs().to_string(),
            expiry: now.saturating_sub(age).saturating_add(Duration::from_secs(60)),
            metadata: model::Object::new(),
            service: false,
        };
        bench.services.store.insert(&token).await.unwrap();
        let entry: AuditEntry = serde_json::from_value(json!({
            "id": Id::fresh(now), "timestamp": now.saturating_sub(age), "count": 1, "event": "change",
            "outcome": "succeeded", "method": "PUT", "route": "/rules/{id}", "resource_type": "rule", "status": 200,
        }))
        .unwrap();
        bench.services.store.insert(&entry).await.unwrap();
        let to_chat = OutboxMessage::reply_to(&age.as_secs().to_string(), Object::new(), now.saturating_sub(age));
        bench.services.store.insert(&to_chat).await.unwrap();
        for check_at in [None, Some(now)] {
            let operation: BulkOperation = serde_json::from_value(json!({
                "id": Id::fresh(now), "change": "cancel", "user": "ana", "created_at": now.saturating_sub(age),
                "total": 0, "remaining": [], "changed": 0, "failed": 0, "failures": [], "check_at": check_at,
            }))
            .unwrap();
            bench.services.store.insert(&operation).await.unwrap();
        }
    }
    for at in [now.saturating_sub(3 * DAY), now.saturating_sub(8 * DAY)] {
        let failure = Some(model::outbox::DeliveryFailure { reason: "refused".to_owned(), at, retry_at: None });
        let message = OutboxMessage::reply_to(&at.to_string(), Object::new(), at);
        bench.services.store.insert(&OutboxMessage { is_done: true, failure, ..message }).await.unwrap();
    }
    key(&bench, "past", Some(now.saturating_sub(DAY))).await;
    key(&bench, "future", Some(now.saturating_add(DAY))).await;
    key(&bench, "forever", None).await;

    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), settings(), lease(1), cancel));
    eventually("tokens, the last", || async { (bench.total::<Token>().await == 1).then_some(()) }).await;
    eventually("the audit log after them", || async { (bench.total::<AuditEntry>().await == 1).then_some(()) }).await;
    eventually("then messages", || async { (bench.total::<OutboxMessage>().await == 2).then_some(()) }).await;
    // One of them is old and has ended.
    eventually("then operations", || async { (bench.total::<BulkOperation>().await == 3).then_some(()) }).await;
    assert_eq!(bench.total::<OutboxMessage>().await, 2, "undelivered messages stay for a week");
    eventually("keys, beside them", || async { (bench.total::<KeyValue>().await == 2).then_some(()) }).await;
    role.stop().await;

    for gone in &old {
        assert!(bench.services.store.read::<Execution>(gone.id).await.unwrap().is_none(), "{gone:?}");
        if let Some(ResultValue::Blob { blob, .. }) = &gone.result {
            assert_eq!(bench.store.get_blob(*blob).await.unwrap(), None);
        }
    }
    for left in &kept {
        assert_eq!(bench.read(left.id).await, *left);
        if let Some(ResultValue::Blob { blob, .. }) = &left.result {
            assert!(bench.store.get_blob(*blob).await.unwrap().is_some());
        }
    }
    assert_eq!(bench.total::<OutputChunk>().await, kept.len() as u64);
    assert_eq!(bench.total::<TriggerInstance>().await, 4);
    assert_eq!(bench.total::<RuleEnforcement>().await, 1);
}

async fn is_gone(bench: &Bench, execution: &Execution) -> Option<()> {
    bench.services.store.read::<Execution>(execution.id).await.unwrap().is_none().then_some(())
}

#[tokio::test]
async fn files_stay_as_long_as_one_of_their_executions() {
    use domain::executions::record::files::{DELETION_DELAY, content, links};
    use domain::executions::{Call, request};
    use model::{FileLink, FileRef, StoredFile};

    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let bench = bench.with_parts(Parts { clock: Arc::new(clock.clone()), ..bench.parts() });
    let services = &bench.services;
    bench.add_action("p.read", json!({"data": {"type": "file"}})).await;
    let write = async |user| content::write(services, "a", 1, user, &mut &b"a"[..]).await.unwrap();
    let call = |file: &FileRef| Call::new("ana", "p.read", crate::common::object(json!({"data": file})));
    let (unused, waiting) = (write(Some("ana")).await, write(Some("ana")).await);
    let (expiring, shared) = (write(None).await, write(None).await);
    let old = execution(&bench, Status::Succeeded, 3 * DAY).await;
    for file in [&expiring, &shared] {
        links::add_output(services, &old, file).await.unwrap();
    }
    for file in [&waiting, &shared] {
        request(services, call(file)).await.unwrap();
    }
    clock.advance(DAY);
    assert!(request(services, call(&unused)).await.unwrap_err().to_string().contains("has expired"));

    let often = GarbageSettings { key_expiry_interval: Duration::from_millis(10), ..settings() };
    let role = Role::start(|cancel| run_garbage_collector(services.clone(), often, lease(1), cancel));
    eventually("the old execution goes", || is_gone(&bench, &old)).await;
    clock.advance(2 * DELETION_DELAY);
    let due = Query::filter(Condition::Present("check_at"));
    eventually("all checks", || async { (bench.store.count_all::<StoredFile>(&due).await == Ok(0)).then_some(()) })
        .await;
    role.stop().await;
    assert_eq!((bench.total::<StoredFile>().await, bench.total::<FileLink>().await), (2, 2));
    for (file, stays) in [(unused, false), (expiring, false), (waiting, true), (shared, true)] {
        assert_eq!(content::read_piece(services, file.pieces()[0].0).await.is_ok(), stays);
    }
}

#[tokio::test]
async fn snapshots_stay_while_an_approval_refers_to_them() {
    let bench = Bench::new().await;
    let [settings_then, actions, unused] = [1, 2, 3].map(|number| ResourceSnapshot::new(json!(number)));
    let baseline = ResourceSnapshot::new(json!({"p": {"settings": settings_then.id, "actions": actions.id}}));
    for snapshot in [&settings_then, &actions, &unused, &baseline] {
        bench.services.store.insert(snapshot).await.unwrap();
    }
    let mut approval = Versioned::clone(&*bench.request("p.noop", json!({})).await);
    approval.doc.coverage.get_or_insert_default().baseline = Some(baseline.id);
    bench.services.store.update(approval).await.unwrap();
    let exists = async |id| bench.store.get(ResourceSnapshot::COLLECTION, id).await.unwrap().is_some();
    let settings = GarbageSettings { batch: 100, ..settings() };
    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), settings, lease(1), cancel));
    let deadline = std::time::Instant::now() + Duration::from_secs(30);
    while exists(unused.id).await {
        assert!(std::time::Instant::now() < deadline, "the unused snapshot stays");
        tokio::time::pause();
        tokio::time::advance(DAY).await;
        tokio::time::resume();
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    role.stop().await;
    for snapshot in [settings_then, actions, baseline] {
        assert!(exists(snapshot.id).await, "{}", snapshot.body);
    }
}

/// The clock of a machine that was restored, or has no battery, may leap.
#[tokio::test]
async fn a_clock_that_leaps_ahead_deletes_no_history() {
    let bench = Bench::new().await;
    let clock = TestClock::new(bench.services.now());
    let node = Services::new(Parts {
        clock: Arc::new(clock.clone()),
        ..Parts::single_node(bench.store.clone(), Settings::default(), Rbac::Off)
    });
    let young = execution(&bench, Status::Succeeded, DAY).await;
    let first = execution(&bench, Status::Succeeded, 3 * DAY).await;
    let often = GarbageSettings { interval: ConfigDuration::millis(10), ..settings() };
    for epoch in 1..=2 {
        let role = Role::start(|cancel| run_garbage_collector(node.clone(), often.clone(), lease(epoch), cancel));
        eventually("what is old goes", || is_gone(&bench, &first)).await;
        clock.advance(30 * DAY);
        // The collector still deletes, so there are collections by that clock.
        for days in [4, 5] {
            let old = execution(&bench, Status::Succeeded, (days + 2 * epoch as u32) * DAY).await;
            eventually("what is old goes", || is_gone(&bench, &old)).await;
        }
        assert_eq!(bench.read(young.id).await, young);
        role.stop().await;
    }
}

/// Store that never answers queries for snapshots, and records queries that would scan a whole history.
#[derive(Debug)]
struct Watched {
    inner: Arc<dyn Store>,
    walks: Mutex<Vec<Query>>,
}

impl Watched {
    /// A query by a time has to be ordered by that time; otherwise the store doesn't use its index.
    fn look(&self, query: &Query) {
        let by_time = |cond: &Condition| match cond {
            Condition::Lt(field, _) => Some(Order::Asc(field)),
            _ => None,
        };
        let orders: Vec<Order> = query.conds.iter().filter_map(by_time).collect();
        if !orders.is_empty() && query.order.first().is_none_or(|order| !orders.contains(order)) {
            self.walks.lock().push(query.clone());
        }
    }
}

#[async_trait::async_trait]
impl Intercept for Watched {
    fn inner(&self) -> &dyn Store {
        self.inner.as_ref()
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        if collection.name == ResourceSnapshot::COLLECTION.name {
            std::future::pending::<()>().await;
        }
        self.look(query);
        self.inner.find(collection, query).await
    }
}

#[tokio::test]
async fn slow_deletion_does_not_delay_other_collections() {
    let bench = Bench::new().await;
    let watched = Arc::new(Intercepted(Watched { inner: bench.store.clone(), walks: Mutex::default() }));
    let moment = Duration::from_millis(10);
    let often = GarbageSettings { interval: ConfigDuration(moment), key_expiry_interval: moment, ..settings() };
    let role =
        Role::start(|cancel| run_garbage_collector(bench.through(watched.clone()).services, often, lease(1), cancel));
    for days in 3..6 {
        let old = execution(&bench, Status::Succeeded, days * DAY).await;
        eventually("what is old goes", || is_gone(&bench, &old)).await;
        instance(&bench, InstanceStatus::Processed, bench.services.now().saturating_sub(days * DAY)).await;
        eventually("so do events", || async { (bench.total::<TriggerInstance>().await == 0).then_some(()) }).await;
        key(&bench, "past", Some(bench.services.now().saturating_sub(DAY))).await;
        eventually("and keys", || async { (bench.total::<KeyValue>().await == 0).then_some(()) }).await;
    }
    assert!(watched.0.walks.lock().is_empty(), "{watched:?}");
    role.kill().await;
}

/// Workflow state in portions, which may be unavailable. Workflows without an entry can't be removed.
#[derive(Debug, Default)]
struct Kept {
    portions: Mutex<HashMap<Id, u32>>,
    is_away: AtomicBool,
}

#[async_trait::async_trait]
impl domain::executions::run::workflows::WorkflowService for Kept {
    async fn on_child_completed(&self, _: &Versioned<Execution>) -> Result<(), DomainError> {
        Ok(())
    }

    async fn on_control_request(&self, _: &Versioned<Execution>) -> Result<(), DomainError> {
        Ok(())
    }

    async fn has_begun(&self, _: Id) -> Result<bool, DomainError> {
        Ok(true)
    }

    async fn delete_state(&self, execution: &Execution) -> Result<bool, DomainError> {
        if self.is_away.load(Ordering::Relaxed) {
            return Err(DomainError::Store(store::StoreError::Unavailable("away".to_owned())));
        }
        let mut portions = self.portions.lock();
        let Some(left) = portions.get_mut(&execution.id) else {
            return Err(DomainError::Store(store::StoreError::Unavailable("broken".to_owned())));
        };
        *left -= 1;
        Ok(*left > 0)
    }

    async fn inspect(&self, _: &str) -> Result<Vec<api::workflows::WorkflowFault>, DomainError> {
        Ok(Vec::new())
    }

    async fn past_values(
        &self,
        _: &Execution,
        _: Option<&str>,
        _: Vec<String>,
        _: bool,
    ) -> Result<Option<domain::executions::run::workflows::PastValues>, DomainError> {
        Ok(None)
    }

    async fn view(&self, _: Id) -> Result<Option<api::workflows::WorkflowView>, DomainError> {
        Ok(None)
    }
}

#[tokio::test]
async fn failed_deletion_does_not_block_later_documents() {
    let bench = Bench::new().await;
    let bench = bench.with_workflows(Arc::new(Kept::default()));
    let mut broken = Vec::new();
    for days in 10..14 {
        let made = execution(&bench, Status::Succeeded, days * DAY).await;
        let workflow = |execution: &mut Execution, _| {
            execution.action_is_workflow = true;
            Ok(true)
        };
        domain::executions::update(&bench.services, made.id, workflow).await.unwrap();
        broken.push(made.id);
    }
    let at = bench.services.now().saturating_sub(9 * DAY);
    let keys = vec![("status", Status::Succeeded.into()), ("start_timestamp", at.into()), ("end_timestamp", at.into())];
    let (collection, body) = (Execution::COLLECTION, "unreadable".to_owned());
    let id = Id::fresh(at);
    let unreadable = Write::Insert { collection, id, body, keys, or_ignore: false };
    bench.store.commit(Batch { writes: vec![unreadable], ..Batch::new() }).await.unwrap();
    let behind = execution(&bench, Status::Succeeded, 4 * DAY).await;
    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), settings(), lease(1), cancel));
    eventually("what is behind them goes", || is_gone(&bench, &behind)).await;
    role.stop().await;
    assert_eq!(bench.store.get(collection, id).await.unwrap(), None, "an unreadable execution is deleted too");
    for id in broken {
        assert!(bench.services.store.read::<Execution>(id).await.unwrap().is_some(), "its workflow is still there");
    }
}

#[tokio::test]
async fn workflows_go_before_their_executions() {
    let bench = Bench::new().await;
    let kept = Arc::new(Kept::default());
    let bench = bench.with_workflows(kept.clone());
    let mut ids = Vec::new();
    for days in 4..8 {
        let made = execution(&bench, Status::Succeeded, days * DAY).await;
        let workflow = |execution: &mut Execution, _| {
            execution.action_is_workflow = true;
            Ok(true)
        };
        domain::executions::update(&bench.services, made.id, workflow).await.unwrap();
        kept.portions.lock().insert(made.id, 3);
        ids.push(made.id);
    }
    // Tokens are the last kind in a collection, so the executions are done when this one is gone.
    let token = Token {
        id: Id::fresh(bench.services.now()),
        user: "ana".to_owned(),
        token: "old".to_owned(),
        expiry: bench.services.now().saturating_sub(2 * DAY),
        metadata: model::Object::new(),
        service: false,
    };
    bench.services.store.insert(&token).await.unwrap();
    kept.is_away.store(true, Ordering::Relaxed);
    let often = GarbageSettings { interval: ConfigDuration::millis(10), ..settings() };
    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), often, lease(1), cancel));
    eventually("tokens, the last", || async { (bench.total::<Token>().await == 0).then_some(()) }).await;
    for id in &ids {
        assert!(bench.services.store.read::<Execution>(*id).await.unwrap().is_some(), "its workflow is still there");
    }
    kept.is_away.store(false, Ordering::Relaxed);
    for id in &ids {
        eventually("it goes", || async {
            bench.services.store.read::<Execution>(*id).await.unwrap().is_none().then_some(())
        })
        .await;
        assert_eq!(kept.portions.lock()[id], 0, "nothing of its workflow is left");
    }
    role.stop().await;
}

#[tokio::test]
async fn expired_key_is_deleted_during_long_purge() {
    let bench = Bench::new().await;
    let now = bench.services.now();
    for _ in 0..30 {
        instance(&bench, InstanceStatus::Processed, now.saturating_sub(DAY)).await;
    }
    let mut clock = GarbageClock::new(now);
    clock.purge.trigger_instances = Some(now);
    bench.services.store.insert(&clock).await.unwrap();
    let slow = GarbageSettings {
        batch: 3,
        batch_delay: Duration::from_secs(3),
        key_expiry_interval: Duration::from_millis(10),
        ..GarbageSettings::default()
    };
    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), slow, lease(1), cancel));
    eventually("the purge begins", || async { (bench.total::<TriggerInstance>().await < 30).then_some(()) }).await;
    key(&bench, "past", Some(now)).await;
    eventually("the key goes", || async { (bench.total::<KeyValue>().await == 0).then_some(()) }).await;
    assert!(bench.total::<TriggerInstance>().await > 0, "the purge was over first");
    role.stop().await;
}

#[tokio::test]
async fn purge_with_equal_times_misses_nothing_and_ends() {
    let bench = Bench::new().await;
    let bench = bench.with_workflows(Arc::new(Kept::default()));
    let original = execution(&bench, Status::Succeeded, DAY).await;
    for number in 0..24 {
        let at = original.start_timestamp.saturating_sub(number / 8 * DAY);
        instance(&bench, InstanceStatus::Processed, at).await;
        let mut copy = Execution { id: Id::fresh(at), liveaction_id: Id::fresh(at), ..original.clone() };
        // No workflow can be removed.
        (copy.start_timestamp, copy.action_is_workflow) = (at, number % 2 == 0);
        bench.services.store.insert_fixture(&copy).await.unwrap();
    }
    let now = bench.services.now();
    let mut clock = GarbageClock::new(now);
    (clock.purge.executions, clock.purge.trigger_instances) = (Some(now), Some(now));
    bench.services.store.insert(&clock).await.unwrap();
    let small = GarbageSettings { batch: 3, ..GarbageSettings::default() };
    let role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), small, lease(1), cancel));
    eventually("the request is removed", || async {
        let stored = bench.services.store.read::<GarbageClock>(clock.id).await.unwrap()?;
        (stored.purge == GarbageClock::new(now).purge).then_some(())
    })
    .await;
    role.stop().await;
    let left = bench.services.store.find_all::<Execution>(&Query::eq("status", Status::Succeeded)).await.unwrap();
    assert_eq!(left.iter().map(|execution| execution.action_is_workflow).collect::<Vec<_>>(), [true; 12]);
    assert_eq!(bench.total::<TriggerInstance>().await, 0);
}

#[tokio::test]
async fn fenced_collector_deletes_nothing() {
    let bench = Bench::new().await;
    execution(&bench, Status::Failed, 4 * DAY).await;
    let before = bench.total::<Execution>().await;
    let mut newer = store::Batch::with_fence(store::Fence { name: "garbage-collector".to_owned(), epoch: 9 });
    newer.insert(&model::trigger::timer::TimerCursor::new(Timestamp::default()));
    bench.services.store.commit(newer).await.unwrap();
    let observer = FenceObserver::new(bench.store.clone());
    let former = bench.through(observer.store()).services;
    let fenced = Role::start(|cancel| run_garbage_collector(former, settings(), lease(8), cancel));
    observer.wait_for_rejection().await;
    fenced.stop().await;
    assert_eq!(bench.total::<Execution>().await, before);
    let holder = Role::start(|cancel| run_garbage_collector(bench.services.clone(), settings(), lease(9), cancel));
    eventually("the holder deletes", || async { (bench.total::<Execution>().await < before).then_some(()) }).await;
    holder.stop().await;
}

#[tokio::test]
async fn what_unfinished_work_needs_stays() {
    let bench = Bench::new().await;
    // Two workflows, each with a completed workflow below it, which has a task.
    let mut families = Vec::new();
    for (status, days) in [(Status::Paused, 20), (Status::Failed, 10)] {
        let mut family: Vec<Execution> = Vec::new();
        for (depth, status, runner) in
            [(0, status, "orquesta"), (1, Status::Succeeded, "orquesta"), (2, Status::Succeeded, "noop")]
        {
            let mut made = execution(&bench, status, (days - depth) * DAY).await;
            bench.store.remove::<Execution>(made.id).await.unwrap();
            (made.parent, made.runner_type) = (family.last().map(|parent| parent.id), runner.to_owned());
            bench.store.insert_fixture(&made).await.unwrap();
            family.push(made);
        }
        families.push(family);
    }
    let (rule, now) = (Bench::rule("r", "t.event", json!({}), "p.noop", json!({})).rule, bench.services.now());
    let mut key = RuleKey::new(&rule, "a", now);
    // More events wait than a batch has, with the same times as others.
    for nth in 0..20 {
        let occurred_at = now.saturating_sub((9 - nth / 8) * DAY);
        let last = EventRef {
            occurred_at,
            instance: instance(&bench, InstanceStatus::Processed, occurred_at).await,
            item: None,
        };
        key.state.queue.extend((nth % 10 < 7).then_some(Firing { last, earlier: Vec::new(), count: 1 }));
    }
    bench.store.insert(&key).await.unwrap();
    let message = OutboxMessage::reply_to("old", Object::new(), now.saturating_sub(3 * DAY));
    bench.store.insert(&message).await.unwrap();

    let _role = Role::start(|cancel| run_garbage_collector(bench.services.clone(), settings(), lease(1), cancel));
    eventually("messages go, after the history", || async {
        (bench.total::<OutboxMessage>().await == 0).then_some(())
    })
    .await;
    for (needed, over) in families[0].iter().zip(&families[1]) {
        assert!(is_gone(&bench, needed).await.is_none() && is_gone(&bench, over).await.is_some());
    }
    let left = bench.store.ids(TriggerInstance::COLLECTION, &Query::all()).await.unwrap();
    assert_eq!(left.len(), key.state.queue.len());
    assert!(key.state.queue.iter().all(|firing| left.contains(&firing.last.instance)));
}

impl domain::executions::admit::rerun_planner::RerunPlanner for Kept {}
