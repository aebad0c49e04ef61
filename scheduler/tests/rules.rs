//! The rules engine on a real store.

use std::sync::Arc;

use crate::common;
use crate::common::{Bench, Role, TEST_TIMEOUT, eventually, recovery};
use bus::{Event, Job, Queue, SubscriptionItem, Topic};
use model::{
    EnforcementStatus, Execution, InstanceStatus, Invocation, KeyValue, Object, RuleEnforcement, Status,
    TriggerInstance, Versioned,
};
use scheduler::{RulesSettings, run_rules_engine};
use serde_json::json;
use store::StoreExt;

fn engine(bench: &Bench) -> Role {
    Role::start(|cancel| run_rules_engine(bench.services.clone(), RulesSettings::default(), cancel))
}

#[tokio::test]
async fn a_matching_event_makes_one_execution_with_its_cause() {
    let bench = Bench::new().await;
    let criteria = json!({"trigger.name": {"type": "eq", "pattern": "go"}});
    let parameters = json!({"name": "It's {{ trigger.name[:2] }}-{{ trigger.n }}", "count": "{{ trigger.n }}"});
    let rule = bench.add_rule(Bench::rule("one", "t.event", criteria.clone(), "p.greet", parameters)).await;
    bench
        .add_rule(Bench::rule("no", "t.event", json!({"trigger.n": {"type": "gt", "pattern": 9}}), "p.noop", json!({})))
        .await;
    let role = engine(&bench);

    let instance = bench.event(json!({"name": "go", "n": 5})).await;
    assert_eq!(bench.processed(instance.id).await.status, InstanceStatus::Processed);
    let executions = bench.executions_of(instance.id).await;
    assert_eq!(executions.len(), 1);
    let execution = &executions[0];
    assert_eq!(*execution.parameters.object(), common::object(json!({"name": "It's go-5", "count": 5})));
    assert_eq!(execution.context.to_object()["user"], "stanley");
    assert_eq!(execution.context.to_object()["rule"], json!({"id": rule.id, "name": "one"}));
    assert_eq!(execution.context.to_object()["trigger_instance"], json!({"id": instance.id, "name": null}));
    let tag = format!("trigger_instance-{}", instance.id);
    assert_eq!(execution.context.to_object()["trace_context"]["trace_tag"], json!(tag));
    let cause = execution.cause.as_ref().unwrap();
    assert_eq!((cause.rule_ref.as_str(), cause.trigger_name.as_str()), ("r.one", "event"));
    assert_eq!(cause.trigger_instance.to_value()["status"], "processing");
    let snapshot = bench.services.catalog.snapshot(cause.rule).await.unwrap().unwrap();
    assert_eq!(snapshot.body["ref"], "r.one");
    let records = bench.records_of(instance.id).await;
    assert_eq!(records.len(), 1);
    assert_eq!(records[0].execution_id, Some(execution.id));
    assert_eq!(records[0].status, EnforcementStatus::Succeeded);
    role.stop().await;
}

#[tokio::test]
async fn event_without_a_rule_is_published_when_it_is_processed() {
    let bench = Bench::new().await;
    let mut changes = bench.services.bus.subscribe(&[Topic::Content]);
    let role = engine(&bench);
    // The second one comes during the pause after the first message.
    for _ in 0..2 {
        let instance = bench.event(json!({})).await;
        let change = tokio::time::timeout(TEST_TIMEOUT, changes.next()).await.unwrap();
        let Some(SubscriptionItem::Event(change)) = change else { panic!("no event") };
        assert!(matches!(&*change, Event::Content { collection, .. } if collection == "trigger_instances"));
        let stored = bench.store.read::<TriggerInstance>(instance.id).await.unwrap().unwrap();
        assert_eq!(stored.status, InstanceStatus::Processed);
    }
    role.stop().await;
}

/// The same job is repeated, by two engines at once and with an outdated hint. It still gives one enforcement per rule
/// and at most one execution.
#[tokio::test]
async fn repeating_an_instance_changes_nothing() {
    let bench = Bench::new().await;
    for n in 0..3 {
        bench.add_rule(Bench::rule(&format!("r{n}"), "t.event", json!({}), "p.noop", json!({}))).await;
    }
    let instance = bench.event(json!({"n": 1})).await;
    for _ in 0..20 {
        let job = Job::TriggerInstance { id: instance.id, hint: Some(instance.clone()), route: Default::default() };
        bench.services.bus.enqueue(Queue::Rules, job).await.unwrap();
        bench
            .services
            .bus
            .enqueue(Queue::Rules, Job::TriggerInstance { id: instance.id, hint: None, route: Default::default() })
            .await
            .unwrap();
    }
    let roles = [engine(&bench), engine(&bench)];
    bench.processed(instance.id).await;
    eventually("the queue is empty", || async {
        (bench.services.bus.queue_len(Queue::Rules).await.unwrap() == 0).then_some(())
    })
    .await;
    for role in roles {
        role.stop().await;
    }
    assert_eq!(bench.executions_of(instance.id).await.len(), 3);
    assert_eq!(bench.records_of(instance.id).await.len(), 3);
}

#[tokio::test]
async fn backstops_fire_only_if_nothing_else_matched() {
    let bench = Bench::new().await;
    let mut backstop = Bench::rule("backstop", "t.event", json!({}), "p.noop", json!({}));
    backstop.rule.rule_type = Invocation { reference: "backstop".to_owned(), parameters: Object::new(), pool: None };
    bench.add_rule(backstop).await;
    let criteria = json!({"trigger.n": {"type": "eq", "pattern": 1}});
    bench.add_rule(Bench::rule("standard", "t.event", criteria, "p.noop", json!({}))).await;
    let role = engine(&bench);
    for (n, expected) in [(1, "r.standard"), (2, "r.backstop")] {
        let instance = bench.event(json!({"n": n})).await;
        bench.processed(instance.id).await;
        let records = bench.records_of(instance.id).await;
        assert_eq!(records.iter().map(|r| r.rule.reference.as_str()).collect::<Vec<_>>(), [expected]);
    }
    role.stop().await;
}

#[tokio::test]
async fn failed_enforcement_is_recorded() {
    let bench = Bench::new().await;
    let rule =
        |name: &str, criteria, action: &str, parameters| Bench::rule(name, "t.event", criteria, action, parameters);
    bench.add_rule(rule("a_missing", json!({}), "p.nowhere", json!({}))).await;
    bench.add_rule(rule("b_undefined", json!({}), "p.greet", json!({"name": "{{ nobody.knows }}"}))).await;
    bench.add_rule(rule("c_cast", json!({}), "p.greet", json!({"name": "x", "count": "{{ trigger.word }}"}))).await;
    bench.add_rule(rule("d_required", json!({}), "p.greet", json!({}))).await;
    let raising = json!({"trigger.word": {"type": "eq", "pattern": "{{ nobody.knows }}"}});
    bench.add_rule(rule("e_pattern", raising, "p.noop", json!({}))).await;
    bench.add_rule(rule("f_good", json!({}), "p.noop", json!({}))).await;
    let missing = json!({"name": "x", "count": "{{ trigger.number }}"});
    bench.add_rule(rule("g_missing_field", json!({}), "p.greet", missing)).await;
    let role = engine(&bench);
    let instance = bench.event(json!({"word": "w"})).await;
    assert_eq!(bench.processed(instance.id).await.status, InstanceStatus::Processed);
    let records = bench.records_of(instance.id).await;
    let reason = |index: usize| records[index].failure_reason.clone().unwrap_or_default();
    assert_eq!(records.len(), 7, "{records:#?}");
    assert_eq!(reason(0), "Action \"p.nowhere\" doesn't exist");
    assert!(reason(1).contains("Dependency unsatisfied in variable \"nobody\""), "{}", reason(1));
    assert!(!reason(2).is_empty() && !reason(3).is_empty());
    assert!(reason(4).starts_with("Failed to match rule \"r.e_pattern\" against trigger instance"), "{}", reason(4));
    assert_eq!(records[5].status, EnforcementStatus::Succeeded);
    assert!(reason(6).contains("is not of type 'integer'"), "{}", reason(6));
    assert!(reason(6).ends_with("; Failed to render parameter \"count\": 'dict object' has no attribute 'number'"));
    // Only the rule that could not be rendered leaves a failed execution, and its enforcement doesn't name it.
    let executions = bench.executions_of(instance.id).await;
    let failed: Vec<&Execution> = executions.iter().filter(|e| e.status == Status::Failed).collect();
    assert_eq!((executions.len(), failed.len()), (2, 1));
    assert_eq!(failed[0].parameters.value()["name"], "{{ nobody.knows }}");
    assert!(
        records[..5].iter().all(|record| record.execution_id.is_none() && record.status == EnforcementStatus::Failed)
    );
    role.stop().await;
}

#[tokio::test]
async fn criteria_see_the_datastore_and_changes_of_rules() {
    let bench = Bench::new().await;
    let now = bench.services.now();
    let pair = KeyValue {
        id: model::Id::fresh(now),
        uid: KeyValue::uid_of(model::Scope::System, "wanted"),
        name: "wanted".to_owned(),
        description: None,
        value: "w".to_owned(),
        secret: false,
        scope: model::Scope::System,
        expire_timestamp: None,
    };
    bench.services.store.insert(&pair).await.unwrap();
    let criteria = json!({"trigger.word": {"type": "eq", "pattern": "{{ st2kv.system.wanted }}"}});
    let input = Bench::rule("kv", "t.event", criteria, "p.noop", json!({}));
    let rule = bench.add_rule(input.clone()).await;
    let role = engine(&bench);
    let matched = async |word: &str| {
        let instance = bench.event(json!({"word": word})).await;
        bench.processed(instance.id).await;
        bench.executions_of(instance.id).await.len()
    };
    assert_eq!(matched("w").await, 1);
    assert_eq!(matched("v").await, 0);
    let mut changed = input;
    changed.rule.criteria = common::object(json!({"trigger.word": {"type": "eq", "pattern": "v"}}));
    domain::rules::replace(&bench.services, rule.id, None, changed).await.unwrap();
    assert_eq!(matched("w").await, 0);
    assert_eq!(matched("v").await, 1);
    domain::rules::delete(&bench.services, rule.id, None).await.unwrap();
    assert_eq!(matched("v").await, 0);
    role.stop().await;
}

/// A change that is made while events arrive applies to every event sent afterwards.
#[tokio::test(flavor = "multi_thread")]
async fn changed_rules_count_at_once_during_a_burst() {
    let bench = Arc::new(Bench::new().await);
    let input = |n: usize, pattern: &str| {
        let criteria = json!({"trigger.text": {"type": "matchregex", "pattern": pattern}});
        Bench::rule(&format!("r{n}"), "t.event", criteria, "p.noop", json!({}))
    };
    let mut ids = Vec::new();
    for n in 0..200 {
        ids.push(bench.add_rule(input(n, &format!(r"host-{n}: \w+$"))).await.id);
    }
    let role = engine(&bench);
    let (sender, is_over) = (bench.clone(), Arc::new(std::sync::atomic::AtomicBool::new(false)));
    let burst = tokio::spawn({
        let is_over = is_over.clone();
        async move {
            let mut sent = 0;
            while !is_over.load(std::sync::atomic::Ordering::Relaxed) {
                let events = (0..8).map(|n| sender.event(json!({"text": format!("host-{}: up", 100 + n)})));
                for instance in futures::future::join_all(events).await {
                    sender.processed(instance.id).await;
                    assert_eq!(sender.records_of(instance.id).await.len(), 1);
                    sent += 1;
                }
            }
            sent
        }
    });
    let fired = async |text: &str| {
        let instance = bench.event(json!({"text": text})).await;
        bench.processed(instance.id).await;
        bench.records_of(instance.id).await.into_iter().map(|record| record.rule.reference).collect::<Vec<_>>()
    };
    for (n, id) in ids.into_iter().enumerate().take(5) {
        let (old, new, reference) = (format!("host-{n}: up"), format!("new-{n}: up"), format!("r.r{n}"));
        assert_eq!(fired(&old).await, [reference.as_str()]);
        let mut changed = input(n, &format!(r"new-{n}: \w+$"));
        domain::rules::replace(&bench.services, id, None, changed.clone()).await.unwrap();
        assert_eq!((fired(&old).await, fired(&new).await), (vec![], vec![reference.clone()]));
        changed.rule.enabled = false;
        domain::rules::replace(&bench.services, id, None, changed.clone()).await.unwrap();
        assert_eq!(fired(&new).await, Vec::<String>::new());
        changed.rule.enabled = true;
        domain::rules::replace(&bench.services, id, None, changed).await.unwrap();
        assert_eq!(fired(&new).await, [reference]);
        domain::rules::delete(&bench.services, id, None).await.unwrap();
        assert_eq!(fired(&new).await, Vec::<String>::new());
    }
    is_over.store(true, std::sync::atomic::Ordering::Relaxed);
    assert!(burst.await.unwrap() > 0);
    role.stop().await;
}

/// The snapshot of a rule masks the parameters that its action declares secret, even if that changes later.
#[tokio::test]
async fn a_parameter_that_becomes_secret_is_masked_in_snapshots() {
    let bench = Bench::new().await;
    bench.add_rule(Bench::rule("one", "t.event", json!({}), "p.greet", json!({"name": "Ana"}))).await;
    let role = engine(&bench);
    let shown = async || {
        let instance = bench.event(json!({})).await;
        bench.processed(instance.id).await;
        let cause = bench.executions_of(instance.id).await.remove(0).cause.unwrap();
        let snapshot = bench.services.catalog.snapshot(cause.rule).await.unwrap().unwrap();
        snapshot.body["action"]["parameters"]["name"].clone()
    };
    assert_eq!(shown().await, "Ana");
    let query = store::Query::eq("ref", "p.greet");
    let mut action = bench.services.store.find_first::<model::Action>(&query).await.unwrap().unwrap();
    action.doc.parameters["name"]["secret"] = json!(true);
    bench.services.store.update(action).await.unwrap();
    bench.services.catalog.forget::<model::Action>();
    assert_eq!(shown().await, model::schema::MASK);
    role.stop().await;
}

#[tokio::test]
async fn hundreds_of_matches_take_several_commits() {
    let bench = Bench::new().await;
    for n in 0..50 {
        bench.add_rule(Bench::rule(&format!("r{n}"), "t.event", json!({}), "p.noop", json!({}))).await;
    }
    let settings = RulesSettings { executions_per_commit: 7, ..RulesSettings::default() };
    let role = Role::start(|cancel| run_rules_engine(bench.services.clone(), settings, cancel));
    let instance = bench.event(json!({})).await;
    bench.processed(instance.id).await;
    assert_eq!(bench.executions_of(instance.id).await.len(), 50);
    assert_eq!(bench.records_of(instance.id).await.len(), 50);
    role.stop().await;
}

/// An execution that is too large for the store affects neither the other rules nor the engine.
#[tokio::test]
async fn an_execution_that_is_too_large_is_recorded() {
    let bench = Bench::new().await;
    let twice = json!({"name": "{{ trigger.body }}", "password": "{{ trigger.body }}"});
    bench.add_rule(Bench::rule("a_twice", "t.event", json!({}), "p.greet", twice)).await;
    bench.add_rule(Bench::rule("b_good", "t.event", json!({}), "p.noop", json!({}))).await;
    let role = engine(&bench);
    let instance = bench.event(json!({"body": "x".repeat(8 << 20)})).await;
    // Without optimization, a secret of this size takes several seconds of CPU time.
    let recorded = || async { (bench.records_of(instance.id).await.len() == 2).then_some(()) };
    test_support::eventually_within("both rules are enforced", 6 * test_support::TEST_TIMEOUT, recorded).await;
    assert_eq!(bench.processed(instance.id).await.status, InstanceStatus::Processed);
    let records = bench.records_of(instance.id).await;
    let outcomes: Vec<(&str, bool)> = records.iter().map(|r| (r.status.as_str(), r.execution_id.is_some())).collect();
    assert_eq!(outcomes, [("failed", false), ("succeeded", true)]);
    let reason = records[0].failure_reason.as_deref().unwrap();
    assert!(reason.starts_with("The execution can't be stored: document of "), "{reason}");
    assert_eq!(bench.executions_of(instance.id).await.len(), 1);
    role.stop().await;
}

#[tokio::test]
async fn an_execution_omits_the_payload_only_if_it_does_not_fit() {
    let bench = Bench::new().await;
    bench.add_rule(Bench::rule("all", "t.event", json!({}), "p.greet", json!({"name": "{{ trigger.body }}"}))).await;
    let role = engine(&bench);
    for (bytes, is_kept) in [(2 << 20, true), (8 << 20, false)] {
        let payload = json!({"body": "x".repeat(bytes)});
        let instance = bench.event(payload.clone()).await;
        assert!(bench.processed(instance.id).await.payload == payload);
        let execution = bench.executions_of(instance.id).await.pop().expect("an execution");
        assert!(execution.parameters.value()["name"] == payload["body"]);
        let copy = execution.cause.as_ref().unwrap().trigger_instance.to_value();
        assert!(copy["id"] == json!(instance.id) && copy["payload"] == if is_kept { payload } else { json!({}) });
    }
    role.stop().await;
}

/// Nothing is lost when the queue is full, and a starting engine finds what an earlier one left.
#[tokio::test]
async fn a_backlog_in_the_store_is_worked_off() {
    let options = bus::LocalBusOptions { queue_capacity: 10, ..Default::default() };
    let bench = Bench::with(domain::Settings::default(), options).await;
    bench.add_rule(Bench::rule("all", "t.event", json!({}), "p.noop", json!({}))).await;
    for n in 0..100 {
        bench.event(json!({"n": n})).await;
    }
    let role = engine(&bench);
    let _recovery = recovery(&bench.services);
    eventually("all early ones", || async { (bench.total::<RuleEnforcement>().await == 100).then_some(()) }).await;
    for n in 0..100 {
        bench.event(json!({"n": n})).await;
    }
    eventually("all", || async { (bench.total::<RuleEnforcement>().await == 200).then_some(()) }).await;
    assert_eq!(bench.total::<Execution>().await, 200);
    role.stop().await;
}

/// Rules that bypassed validation fail only the instances that they are matched with.
#[tokio::test]
async fn an_unknown_operator_fails_the_instance() {
    let bench = Bench::new().await;
    let rule = bench.add_rule(Bench::rule("bad", "t.event", json!({}), "p.noop", json!({}))).await;
    let mut stored: Versioned<model::Rule> = bench.services.store.read(rule.id).await.unwrap().unwrap();
    stored.doc.criteria = common::object(json!({"trigger.n": {"type": "nope", "pattern": 1}}));
    bench.services.store.update(stored).await.unwrap();
    bench.services.catalog.forget::<model::Rule>();
    let role = engine(&bench);
    let instance = bench.event(json!({"n": 1})).await;
    assert_eq!(bench.processed(instance.id).await.status, InstanceStatus::ProcessingFailed);
    role.stop().await;
}
