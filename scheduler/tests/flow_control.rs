//! Flow control of rules on a real store, with a clock that the tests set.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use domain::Parts;
use domain::executions::run::post_run::follow_up;
use domain::executions::{Outcome, claim, finish};
use domain::rules::RuleInput;
use domain::rules::flow_control::impact::{self, RuleChange};
use domain::rules::flow_control::{brakes, settings};
use domain::triggers::ACTION_TRIGGER;
use model::{AuditEntry, EnforcementStatus, Execution, Object, Rule, RuleEnforcement, RuleKey, RuleMute, Status};
use scheduler::{RulesSettings, ScheduleSettings, run_notifier, run_rules_engine, run_scheduler};
use serde_json::{Value, json};
use store::{Batch, Query, Store, StoreError, StoreExt, WriteOutcome};
use test_services::cancel;
use test_services::intercept::{Intercept, Intercepted};

use crate::clock::TestClock;
use crate::common::{Bench, Role, docs, eventually, holder, object, run_actions};

/// A rule on lists of alerts. No runner takes its executions, so they stay active.
struct Alerts {
    bench: Bench,
    clock: TestClock,
    rule: Rule,
    /// The rules engine, and the post-run role.
    roles: Vec<Role>,
}

fn definition(flow: Value, name: &str) -> RuleInput {
    let mut all = object(json!({"for_each": "trigger.alerts", "key": "{{ item.host }}"}));
    all.extend(object(flow));
    let mut input = Bench::rule("alerts", "t.event", json!({}), "p.greet", json!({ "name": name }));
    input.rule.flow = settings::parse(&all).unwrap();
    input
}

fn resolved() -> Value {
    json!({"item.ok": {"type": "eq", "pattern": true}})
}

fn roles(bench: &Bench) -> [Role; 2] {
    [
        Role::start(|cancel| run_rules_engine(bench.services.clone(), RulesSettings::default(), cancel)),
        Role::start(|cancel| run_notifier(bench.services.clone(), cancel)),
    ]
}

impl Alerts {
    async fn new(flow: Value, name: &str) -> Self {
        let bench = Bench::new().await;
        let clock = TestClock::new(bench.services.now());
        let bench = bench.with_parts(Parts { clock: Arc::new(clock.clone()), ..bench.parts() });
        Self { rule: bench.add_rule(definition(flow, name)).await, roles: roles(&bench).into(), bench, clock }
    }

    /// Like [`Self::new`], with a retry policy. Nothing follows a completion until the test calls [`Self::follow_up`].
    async fn with_retries(flow: Value) -> Self {
        let mut alerts = Self::new(flow, "{{ item.n }}").await;
        alerts.roles.pop().unwrap().stop().await;
        let parameters = json!({"retry_on": "failure", "max_retry_count": 1});
        alerts.bench.add_policy("again", "p.greet", "action.retry", parameters).await;
        alerts
    }

    /// Lets the only active execution fail.
    async fn fail(&self, name: &str) -> Execution {
        let (services, (holder, info)) = (&self.bench.services, holder(1));
        let stored = services.store.read::<Execution>(self.active(&[name]).await[0].id).await.unwrap().unwrap();
        let claimed = claim(services, &stored, holder, info).await.unwrap();
        let outcome = Outcome { status: Status::Failed, result: json!({}).into(), context: Object::new() };
        finish(services, &claimed, outcome).await.unwrap().doc.clone()
    }

    async fn follow_up(&self, execution: &Execution) {
        let stored = self.bench.store.read::<Execution>(execution.id).await.unwrap().unwrap();
        follow_up(&self.bench.services, Arc::new(stored)).await.unwrap();
    }

    async fn mute(&self, rule: Option<&str>, key: Option<&str>) -> domain::Result<()> {
        let (id, now) = (RuleMute::id_of(rule, None, key), self.bench.services.now());
        let until = now.saturating_add(Duration::from_secs(600));
        let mute = json!({
            "id": id, "rule": rule, "key": key, "reason": "r", "author": "ana", "created_at": now, "until": until,
        });
        brakes::mute(&self.bench.services, &serde_json::from_value(mute).unwrap()).await
    }

    /// Sends an event, and returns the reasons of its enforcements.
    async fn send(&self, alerts: Value) -> String {
        self.clock.advance(Duration::from_millis(1));
        let id = self.bench.event(json!({ "alerts": alerts })).await.id;
        self.bench.processed(id).await;
        self.bench.records_of(id).await.into_iter().filter_map(|one| one.reason.or(one.failure_reason)).collect()
    }

    fn advance(&self, minutes: u64) {
        self.clock.advance(Duration::from_secs(60 * minutes));
        self.bench.services.due_rule_keys.notify_one();
    }

    /// Waits until exactly the executions with these names are active.
    async fn active(&self, names: &[&str]) -> Vec<Execution> {
        eventually(&format!("{names:?} are active"), || async {
            let mut found =
                docs(self.bench.store.find_all::<Execution>(&Query::eq("status", Status::Requested)).await.unwrap());
            found.sort_by_key(|one| one.parameters.value()["name"].to_string());
            found.iter().map(|one| one.parameters.value()["name"].clone()).eq(names.iter().copied()).then_some(found)
        })
        .await
    }

    async fn end(&self, execution: &Execution) {
        cancel(&self.bench.services, execution.id, "ana").await.unwrap();
    }

    async fn keys_expire(&self) {
        self.advance(60);
        eventually("no key is left", || async { (self.bench.total::<RuleKey>().await == 0).then_some(()) }).await;
    }
}

#[tokio::test]
async fn a_key_with_many_executions_cancels_those_that_are_left() {
    let alerts = Alerts::new(json!({"cancel_when": resolved()}), "many").await;
    alerts.send(vec![json!({"host": "a"}); 12].into()).await;
    alerts.end(&alerts.active(&["many"; 12]).await[0]).await;
    alerts.active(&["many"; 11]).await;
    assert_eq!(alerts.send(json!([{"host": "a", "ok": true}])).await, "cancel_when: canceled 11 executions for a");
    alerts.active(&[]).await;
    alerts.keys_expire().await;
}

#[tokio::test]
async fn repeated_alerts_are_explained_and_resolved_ones_cancel() {
    let flow = json!({"while_running": "skip", "throttle": {"once_within": "15m"}, "cancel_when": resolved()});
    let alerts = Alerts::new(flow, "{{ rule_key }}").await;
    alerts.send(json!([{"host": "a"}])).await;
    let reasons = alerts.send(json!([{"host": "a"}, {"host": "b"}])).await;
    let active = alerts.active(&["a", "b"]).await;
    assert_eq!(reasons, format!("skipped: execution {} is running for a", active[0].id));
    alerts.end(&active[0]).await;
    assert!(alerts.send(json!([{"host": "a"}, {"host": "b", "ok": true}])).await.contains("throttled"));
    alerts.active(&[]).await;
    alerts.send(json!([{"host": "a"}, {"host": "b"}])).await;
    alerts.end(&alerts.active(&["b"]).await[0]).await;
    alerts.keys_expire().await;
    assert_eq!(alerts.bench.total::<Execution>().await, 3);
}

#[tokio::test]
async fn event_does_not_cancel_a_key_for_which_it_also_fires() {
    let flow = json!({"while_running": "skip", "throttle": {"once_within": "15m"}, "cancel_when": resolved()});
    let alerts = Alerts::new(flow, "{{ rule_key }}").await;
    alerts.send(json!([{"host": "a"}, {"host": "b"}])).await;
    // The elements for `a` are so far apart that they are decided in different commits.
    let mut list = vec![json!({"host": "b", "ok": true}); 150];
    (list[0], list[149]) = (json!({"host": "a"}), json!({"host": "a", "ok": true}));
    for _ in 0..2 {
        assert!(alerts.send(json!(list)).await.contains("ignored, because another element for a matches"));
        alerts.active(&["a"]).await;
        list.reverse();
    }
    assert_eq!(alerts.bench.total::<Execution>().await, 2);
}

#[tokio::test]
async fn cancel_when_does_not_match_an_absent_field() {
    for operator in ["regex", "iequals", "contains", "ncontains", "startswith", "matchwildcard", "greaterthan"] {
        let flow = json!({"cancel_when": {"item.end.name": {"type": operator, "pattern": "Done"}}});
        let alerts = Alerts::new(flow, "{{ rule_key }}").await;
        assert_eq!(alerts.send(json!([{"host": "a"}, {"host": "b", "end": null}])).await, "", "{operator}");
        let reason = alerts.send(json!([{"host": "c", "end": {"name": 5}}])).await;
        assert!(reason.starts_with("item 0: cancel_when: item.end.name: "), "{operator}: {reason}");
        alerts.active(&["a", "b"]).await;
    }
}

#[tokio::test]
async fn key_is_busy_from_a_failure_until_its_last_retry_ends() {
    let alerts = Alerts::with_retries(json!({"while_running": "queue"})).await;
    alerts.send(json!([{"host": "a", "n": "first"}])).await;
    let failed = alerts.fail("first").await;
    assert!(alerts.send(json!([{"host": "a", "n": "second"}])).await.starts_with("queued"));
    alerts.follow_up(&failed).await;
    let retry = alerts.active(&["first"]).await[0].id;
    assert!(alerts.send(json!([{"host": "a", "n": "third"}])).await.contains(&retry.to_string()));
    alerts.follow_up(&alerts.fail("first").await).await;
    alerts.active(&["second"]).await;
}

#[tokio::test]
async fn cancel_when_ends_a_retry_whether_or_not_it_exists_yet() {
    for exists in [false, true] {
        let alerts = Alerts::with_retries(json!({"cancel_when": resolved()})).await;
        alerts.send(json!([{"host": "a", "n": "x"}])).await;
        let failed = alerts.fail("x").await;
        if exists {
            alerts.follow_up(&failed).await;
        }
        assert!(alerts.send(json!([{"host": "a", "ok": true}])).await.contains("canceled execution"));
        alerts.follow_up(&failed).await;
        alerts.active(&[]).await;
        assert_eq!(alerts.bench.total::<Execution>().await, 1 + u64::from(exists));
    }
}

#[tokio::test]
async fn execution_that_a_policy_cancels_uses_up_no_window() {
    let alerts = Alerts::new(json!({"throttle": {"once_within": "1h"}}), "x").await;
    let bench = &alerts.bench;
    bench.add_policy("none", "p.greet", "action.concurrency", json!({"threshold": 0, "action": "cancel"})).await;
    let _scheduler = Role::start(|cancel| run_scheduler(bench.services.clone(), ScheduleSettings::default(), cancel));
    for count in 1..=2 {
        assert_eq!(alerts.send(json!([{"host": "a"}])).await, "");
        eventually("the policy has canceled it", || async {
            (bench.count(Status::Canceled).await == count && bench.pending_postruns().await == 0).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn failed_renderings_do_not_count_towards_the_rate() {
    let alerts = Alerts::new(json!({"max_rate": {"executions": 1, "within": "1h"}}), "{{ item.n }}").await;
    alerts.send(json!([{"host": "a"}, {"host": "a", "n": "ok"}, {"host": "a"}])).await;
    assert!(alerts.bench.services.catalog.brakes().await.unwrap().suspensions.is_empty());
    assert!(alerts.send(json!([{"host": "a", "n": "too many"}])).await.starts_with("suspended"));
    alerts.active(&["ok"]).await;
}

#[tokio::test]
async fn executions_count_again_when_their_rule_is_enabled_again() {
    let flow = json!({"while_running": "queue", "cancel_when": resolved()});
    let alerts = Alerts::new(flow.clone(), "x").await;
    let (services, mut disabled) = (&alerts.bench.services, definition(flow.clone(), "x"));
    alerts.send(json!([{"host": "a"}, {"host": "a"}])).await;
    disabled.rule.enabled = false;
    domain::rules::replace(services, alerts.rule.id, None, disabled).await.unwrap();
    alerts.advance(10);
    eventually("the queued event is dropped", || async {
        services.store.find_first::<RuleEnforcement>(&Query::eq("status", "suppressed")).await.unwrap()
    })
    .await;
    domain::rules::replace(services, alerts.rule.id, None, definition(flow, "x")).await.unwrap();
    assert!(alerts.send(json!([{"host": "a", "ok": true}])).await.contains("canceled execution"));
    alerts.active(&[]).await;
}

#[tokio::test]
async fn warnings_name_what_a_removed_rule_loses() {
    let alerts = Alerts::new(json!({"while_running": "queue"}), "x").await;
    let warnings = || impact::warnings(&alerts.bench.services, &alerts.rule, RuleChange::Removed);
    alerts.mute(Some("r.other"), None).await.unwrap();
    assert_eq!(warnings().await.unwrap(), [""; 0]);
    alerts.mute(Some("r.alerts"), Some("b")).await.unwrap();
    alerts.send(json!([{"host": "a"}, {"host": "a"}, {"host": "a"}])).await;
    let (text, running) = (warnings().await.unwrap().concat(), alerts.active(&["x"]).await[0].id);
    for part in ["another name: b by ana until", "dropped: 2 for a.", &format!("its executions: {running}.")] {
        assert!(text.contains(part), "{text}");
    }
}

#[tokio::test]
async fn all_rules_can_be_muted_at_the_limit_of_mutes() {
    let alerts = Alerts::new(json!({}), "x").await;
    let keys: Vec<String> = (0..1000).map(|key| key.to_string()).collect();
    for some in keys.chunks(50) {
        futures::future::try_join_all(some.iter().map(|key| alerts.mute(None, Some(key)))).await.unwrap();
    }
    assert!(alerts.mute(None, Some("a")).await.unwrap_err().to_string().contains("the limit"));
    alerts.mute(None, None).await.unwrap();
    assert!(alerts.send(json!([{"host": "a"}])).await.starts_with("muted"));
}

#[tokio::test]
async fn executions_still_count_after_the_template_of_their_key_has_changed() {
    let mut flow = json!({"while_running": "queue", "cancel_when": {"item.ok": {"type": "eq", "pattern": true}}});
    let alerts = Alerts::new(flow.clone(), "x").await;
    alerts.send(json!([{"host": "a"}])).await;
    flow["key"] = "{{ item.host | lower }}".into();
    domain::rules::replace(&alerts.bench.services, alerts.rule.id, None, definition(flow, "y")).await.unwrap();
    assert!(alerts.send(json!([{"host": "A"}])).await.starts_with("queued"));
    assert!(alerts.send(json!([{"host": "a", "ok": true}])).await.contains("canceled execution"));
    alerts.active(&[]).await;
}

#[tokio::test]
async fn parameters_can_have_the_names_of_variables() {
    let bench = Bench::new().await;
    bench.add_action("p.report", json!({"item": {"type": "object"}, "events": {"type": "array"}})).await;
    let mut input = definition(json!({}), "");
    input.rule.action.reference = "p.report".to_owned();
    input.rule.action.parameters = object(json!({"item": "{{ item }}", "events": "{{ events }}"}));
    bench.add_rule(input).await;
    let (_roles, id) = (roles(&bench), bench.event(json!({"alerts": [{"host": "a"}]})).await.id);
    bench.processed(id).await;
    assert_eq!(
        json!(bench.executions_of(id).await[0].parameters),
        json!({"item": {"host": "a"}, "events": [{"host": "a"}]})
    );
}

#[tokio::test]
async fn queued_and_replacing_events_start_when_the_execution_has_ended() {
    for (mode, order) in [("queue", &["1", "2", "3"][..]), ("replace", &["3"])] {
        let alerts = Alerts::new(json!({ "while_running": mode }), "{{ item.n }}").await;
        alerts.send(["1", "2", "3"].iter().map(|n| json!({"host": "a", "n": n})).collect()).await;
        for name in order {
            alerts.end(&alerts.active(&[name]).await[0]).await;
        }
        alerts.keys_expire().await;
    }
}

#[tokio::test]
async fn quiet_key_fires_with_all_its_events_as_text() {
    let alerts =
        Alerts::new(json!({"throttle": {"once_after": "1m"}}), "{{ events | map(attribute='n') | join }}").await;
    alerts.send(json!([{"host": "a", "n": "x"}, {"host": "b", "n": "z"}])).await;
    alerts.send(json!([{"host": "a", "n": "{{ 6 * 7 }}"}])).await;
    alerts.advance(1);
    assert!(alerts.active(&["x{{ 6 * 7 }}", "z"]).await[0].untrusted.parameters.contains("name"));
    alerts.send(json!([{"host": "a", "n": "late"}])).await;
    domain::rules::delete(&alerts.bench.services, alerts.rule.id, None).await.unwrap();
    alerts.keys_expire().await;
    let dropped = alerts.bench.store.find_all::<RuleEnforcement>(&Query::eq("status", "suppressed")).await.unwrap();
    assert_eq!(dropped[0].reason.as_deref(), Some("dropped: the rule was disabled or deleted"));
}

#[tokio::test]
async fn rule_without_key_fires_once_if_nothing_ever_came() {
    let alerts = Alerts::new(json!({"key": null, "for_each": null, "throttle": {"missing_for": "1m"}}), "silent").await;
    alerts.keys_expire().await;
    assert!(alerts.active(&["silent"]).await[0].is_trace_root());
}

#[tokio::test]
async fn bad_elements_fail_alone_and_use_up_no_window() {
    let alerts = Alerts::new(json!({"throttle": {"once_within": "1m"}}), "{{ item.n }}").await;
    assert_eq!(alerts.send(json!("text")).await, "for_each: trigger.alerts is not a list");
    assert!(alerts.send(vec![0; 10_001].into()).await.contains("the limit is 10000"));
    let reasons =
        alerts.send(json!([{}, {"host": null}, {"host": " "}, {"host": "a"}, {"host": "a", "n": "ok"}])).await;
    for text in ["item 0: key:", "item 1: key: the value is empty", "item 2: key: the value is empty"] {
        assert!(reasons.contains(text), "{reasons}");
    }
    alerts.active(&["ok"]).await;
}

#[tokio::test]
async fn long_keys_are_shortened_and_stay_distinct() {
    let alerts = Alerts::new(json!({"while_running": "skip"}), "{{ item.n }}").await;
    let long = "€".repeat(100);
    let hosts = [format!("{long}1"), format!("{long}2"), "a\nb".to_owned(), "a b".to_owned(), format!("{long}1")];
    let items = hosts.iter().zip(["a", "b", "c", "d", "e"]).map(|(host, name)| json!({"host": host, "n": name}));
    let reason = alerts.send(items.collect()).await;
    assert!(reason.contains(&format!("is running for {}~", "€".repeat(34))), "{reason}");
    alerts.active(&["a", "b", "c", "d"]).await;
}

#[tokio::test]
async fn keys_beyond_the_limit_fail() {
    let bench = Bench::new().await;
    bench.add_rule(definition(json!({"throttle": {"once_within": "1h"}}), "x")).await;
    let settings = RulesSettings { max_keys: 1, ..RulesSettings::default() };
    let _engine = Role::start(|cancel| run_rules_engine(bench.services.clone(), settings, cancel));
    for (host, status) in
        [("a", EnforcementStatus::Succeeded), ("b", EnforcementStatus::Failed), ("a", EnforcementStatus::Suppressed)]
    {
        let id = bench.event(json!({"alerts": [{ "host": host }]})).await.id;
        bench.processed(id).await;
        assert_eq!(bench.records_of(id).await[0].status, status);
    }
}

#[tokio::test]
async fn key_that_falls_silent_during_a_mute_fires_afterwards() {
    let alerts = Alerts::new(json!({"throttle": {"missing_for": "1m"}}), "{{ item.host }}").await;
    let until = alerts.bench.services.now().saturating_add(Duration::from_secs(600));
    alerts.mute(None, Some("a")).await.unwrap();
    alerts.send(json!([{"host": "a"}, {"host": "b"}])).await;
    alerts.advance(2);
    alerts.active(&["b"]).await;
    alerts.advance(9);
    assert!(alerts.active(&["a", "b"]).await[0].start_timestamp > until);
}

/// Reports every third commit with decisions as failed, although it took effect.
#[derive(Debug)]
struct LosesAnswers(Arc<dyn Store>, AtomicU32);

#[async_trait::async_trait]
impl Intercept for LosesAnswers {
    fn inner(&self) -> &dyn Store {
        &*self.0
    }

    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        let outcomes = self.0.commit(batch).await?;
        match outcomes.len() > 1 && self.1.fetch_add(1, Ordering::Relaxed).is_multiple_of(3) {
            true => Err(StoreError::Unavailable("the answer was lost".to_owned())),
            false => Ok(outcomes),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn competing_engines_that_lose_answers_count_each_element_once() {
    let bench = Bench::new().await;
    bench.add_rule(definition(json!({"throttle": {"threshold": 50, "within": "1h"}}), "x")).await;
    let nodes =
        [(); 2].map(|()| bench.through(Arc::new(Intercepted(LosesAnswers(bench.store.clone(), AtomicU32::new(0))))));
    let _roles = nodes.each_ref().map(roles);
    let mut ids = Vec::new();
    for _ in 0..4 {
        let instance =
            nodes[0].event(json!({"alerts": Value::from_iter((0..250).map(|n| json!({"host": n % 5})))})).await;
        ids.push(instance.id);
        nodes[1].services.enqueue_instance(instance).await;
    }
    for id in ids {
        bench.processed(id).await;
    }
    assert_eq!((bench.total::<Execution>().await, bench.total::<RuleKey>().await), (20, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_that_triggers_itself_is_suspended() {
    let bench = Bench::new().await;
    let bench = bench.with_parts(Parts { clock: Arc::new(TestClock::new(bench.services.now())), ..bench.parts() });
    bench.add_type(ACTION_TRIGGER, json!({})).await;
    let rule = bench.add_rule(Bench::rule("again", ACTION_TRIGGER, json!({}), "p.noop", json!({}))).await;
    let scheduler = Role::start(|cancel| run_scheduler(bench.services.clone(), ScheduleSettings::default(), cancel));
    let _roles = (roles(&bench), scheduler, run_actions(&bench.services, 8, Duration::ZERO));
    bench.request("p.noop", json!({})).await;
    for count in (100..=600).step_by(100) {
        eventually("the loop goes on", || async { (bench.total::<Execution>().await >= count).then_some(()) }).await;
    }
    let suspended = || async { bench.services.catalog.brakes().await.unwrap().suspensions.get(&rule.id).cloned() };
    assert_eq!(eventually("the rule is suspended", suspended).await.cycle, ["r.again", "r.again"]);
    // The first execution, and the two that follow, aren't part of the loop.
    assert_eq!((bench.total::<Execution>().await, bench.total::<AuditEntry>().await), (603, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn fan_out_is_no_loop_until_its_chain_gets_deep() {
    use domain::rules::flow_control::lineage::Lineage;
    use domain::triggers::cause::on_behalf_of;

    let bench = Bench::new().await;
    let bench = bench.with_parts(Parts { clock: Arc::new(TestClock::new(bench.services.now())), ..bench.parts() });
    let rule = bench.add_rule(definition(json!({}), "x")).await;
    let _engine = Role::start(|cancel| run_rules_engine(bench.services.clone(), RulesSettings::default(), cancel));
    let mut cause = None;
    // For each depth: its events, and the executions that the breaker would allow at once.
    for (events, allowed) in
        [(1, None), (800, None), (800, Some(10_600)), (1, Some(10_600)), (1, Some(10_600)), (1, Some(600))]
    {
        let mut instances = Vec::new();
        for host in 0..events {
            instances.push(on_behalf_of(cause, bench.event(json!({"alerts": [{ "host": host }]}))).await);
        }
        for instance in &instances {
            bench.processed(instance.id).await;
        }
        let lineage = Lineage::read(&bench.services, &instances[0]).await.unwrap();
        let (mut breaker, now) = (model::RuleBreaker::new(rule.id), bench.services.now());
        assert_eq!(
            (0..20_000).find(|_| brakes::count_execution(&mut breaker, &rule, &lineage, now).is_some()),
            allowed
        );
        cause = bench.records_of(instances[0].id).await[0].execution_id;
    }
    assert_eq!((bench.total::<Execution>().await, cause), (1603, None));
}
