//! Rules with their triggers, dispatch, and the datastore on a real store.

use std::time::Duration;

use crate::common::{Bench, object};
use domain::datastore::{self, KeyFilter, KeyValueInput, Precondition};
use domain::rules::{self, RuleInput};
use domain::triggers::{self, NewTriggerInstance};
use domain::{DomainError, Services};
use model::schema::MASK;
use model::{Action, Id, Invocation, Object, Rule, RunnerType, Scope, Trigger, TriggerInstance, Versioned};
use serde_json::json;
use store::{Query, StoreExt};

pub fn rule(name: &str, url: &str) -> RuleInput {
    let rule = Rule {
        id: Id::from_bytes([0; 12]),
        uid: format!("rule:p:{name}"),
        reference: format!("p.{name}"),
        name: name.to_owned(),
        pack: "p".to_owned(),
        description: None,
        rule_type: Invocation { reference: "standard".to_owned(), parameters: Object::new(), pool: None },
        trigger: String::new(),
        criteria: Object::new(),
        action: Invocation { reference: "p.noop".to_owned(), parameters: Object::new(), pool: None },
        enabled: true,
        context: Object::new(),
        tags: Vec::new(),
        metadata_file: String::new(),
        flow: model::FlowControl::default(),
        expect: None,
    };
    RuleInput { rule, trigger_type: "t.hook".to_owned(), trigger_parameters: object(json!({"url": url})) }
}

async fn hooks(services: &Services) -> Vec<Versioned<Trigger>> {
    services.store.find_all::<Trigger>(&Query::eq("type", "t.hook")).await.unwrap()
}

#[tokio::test]
async fn a_trigger_lives_as_long_as_rules_use_it() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let a = rules::create(services, rule("a", "x")).await.unwrap();
    let b = rules::create(services, rule("b", "x")).await.unwrap();
    assert_eq!(a.trigger, b.trigger);
    assert_eq!(hooks(services).await[0].ref_count, 2);

    let moved = rules::replace(services, b.id, None, rule("b", "y")).await.unwrap();
    assert_ne!(moved.trigger, a.trigger);
    let counts: Vec<i64> = hooks(services).await.iter().map(|trigger| trigger.ref_count).collect();
    assert_eq!(counts, [1, 1]);
    // Replacing a rule with an equal one changes nothing: the trigger keeps its creation time.
    let before = hooks(services).await;
    rules::replace(services, b.id, None, rule("b", "y")).await.unwrap();
    assert_eq!(hooks(services).await, before);

    rules::delete(services, a.id, None).await.unwrap();
    rules::delete(services, b.id, None).await.unwrap();
    assert!(hooks(services).await.is_empty());
    assert!(matches!(rules::delete(services, b.id, None).await, Err(DomainError::NotFound(_))));
}

#[tokio::test]
async fn concurrent_rules_share_one_trigger_and_are_all_counted() {
    let bench = Bench::new().await;
    let mut creating = tokio::task::JoinSet::new();
    for index in 0..20 {
        let services = bench.services.clone();
        creating.spawn(async move { rules::create(&services, rule(&format!("r{index}"), "x")).await });
    }
    for created in creating.join_all().await {
        created.unwrap();
    }
    let triggers = hooks(&bench.services).await;
    assert_eq!((triggers.len(), triggers[0].ref_count), (1, 20));
}

#[tokio::test]
async fn rules_that_cant_be_are_refused() {
    let bench = Bench::new().await;
    let mut unknown = rule("r", "x");
    unknown.trigger_type = "t.nope".to_owned();
    let refused = rules::create(&bench.services, unknown).await.unwrap_err().to_string();
    assert!(refused.contains("Trigger \"t.nope\" defined in the rule does not exist"), "{refused}");
    let mut incomplete = rule("r", "x");
    incomplete.trigger_parameters = Object::new();
    assert!(matches!(rules::create(&bench.services, incomplete).await, Err(DomainError::Invalid(_))));
    rules::create(&bench.services, rule("r", "x")).await.unwrap();
    let twice = rules::create(&bench.services, rule("r", "y")).await.unwrap_err();
    assert!(matches!(twice, DomainError::Conflict { existing: Some(_), .. }), "{twice:?}");
    assert_eq!(hooks(&bench.services).await.len(), 1, "the refused rule left no trigger behind");
}

/// Creates a rule that runs `p.remote`, whose runner has a password parameter.
async fn with_password(services: &Services) -> Versioned<Rule> {
    let mut runner = services.store.find_first::<RunnerType>(&Query::eq("name", "noop")).await.unwrap().unwrap().doc;
    (runner.id, runner.name, runner.uid) = (Id::fresh(services.now()), "ssh".to_owned(), "runner_type:ssh".to_owned());
    runner.runner_parameters = object(json!({"password": {"type": "string", "secret": true}, "hosts": {}}));
    services.store.insert(&runner).await.unwrap();
    let mut action = services.store.find_first::<Action>(&Query::eq("ref", "p.noop")).await.unwrap().unwrap().doc;
    (action.id, action.name, action.uid) =
        (Id::fresh(services.now()), "remote".to_owned(), Action::uid_of("p", "remote"));
    (action.reference, action.runner_type) = ("p.remote".to_owned(), "ssh".to_owned());
    services.store.insert(&action).await.unwrap();
    let mut input = rule("r", "x");
    input.rule.action.reference = "p.remote".to_owned();
    input.rule.action.parameters = object(json!({"password": "hunter2", "hosts": "a"}));
    let made = rules::create(services, input).await.unwrap();
    services.store.read(made.id).await.unwrap().unwrap()
}

#[tokio::test]
async fn passwords_that_the_runner_declares_are_masked_and_stay() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let made = with_password(services).await;
    let shown = rules::to_api(services, made.doc.clone(), false).await.unwrap();
    assert_eq!(json!(shown.action.parameters), json!({"password": MASK, "hosts": "a"}));
    let change = async |reference: &str, password: &str, hosts: &str| {
        let mut input = rule("r", "x");
        input.rule.enabled = !made.enabled;
        input.rule.action.reference = reference.to_owned();
        input.rule.action.parameters = object(json!({"password": password, "hosts": hosts}));
        rules::replace(services, made.id, None, input).await.map(|rule| rule.action.parameters["password"].clone())
    };
    // `st2 rule disable` sends the rule back as the API returned it.
    assert_eq!(change("p.remote", MASK, "a").await.unwrap(), "hunter2");
    for (reference, hosts) in [("p.remote", "elsewhere"), ("p.greet", "a")] {
        let refused = change(reference, MASK, hosts).await.unwrap_err().to_string();
        assert!(refused.contains("parameter \"password\" is masked"), "{refused}");
    }
    assert_eq!(change("p.remote", "new", "elsewhere").await.unwrap(), "new");
}

#[tokio::test]
async fn a_parameter_named_secret_masks_all_parameters_of_a_rule() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let mut action = services.store.find_first::<Action>(&Query::eq("ref", "p.noop")).await.unwrap().unwrap().doc;
    (action.id, action.name, action.uid) = (Id::fresh(services.now()), "sign".to_owned(), Action::uid_of("p", "sign"));
    (action.reference, action.parameters) = ("p.sign".to_owned(), object(json!({"secret": {"type": "string"}})));
    services.store.insert(&action).await.unwrap();
    let mut input = rule("r", "x");
    input.rule.action.reference = "p.sign".to_owned();
    input.rule.action.parameters = object(json!({"secret": "hunter2"}));
    let made = rules::create(services, input).await.unwrap();
    for (show_secrets, expected) in [(false, json!(MASK)), (true, json!({"secret": "hunter2"}))] {
        let shown = rules::to_api(services, made.clone(), show_secrets).await.unwrap();
        assert_eq!(json!(shown.action.parameters), expected);
    }
}

fn event(payload: serde_json::Value, id: Option<Id>, services: &Services) -> NewTriggerInstance {
    NewTriggerInstance {
        trigger: "t.event".to_owned(),
        payload: payload.into(),
        occurrence_time: services.now(),
        id,
        trace_context: None,
        validate: true,
        fence: None,
        only_rule: None,
    }
}

#[tokio::test]
async fn an_event_is_stored_once_and_checked() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let id = Id::derive("test", services.now(), &["1"]);
    let first = triggers::dispatch(services, event(json!({"n": 1}), Some(id), services)).await.unwrap();
    assert_eq!(first.map(|stored| stored.id), Some(id));
    assert_eq!(triggers::dispatch(services, event(json!({"n": 1}), Some(id), services)).await.unwrap(), None);
    assert_eq!(services.store.count_all::<TriggerInstance>(&Query::all()).await.unwrap(), 1);

    let refused = triggers::dispatch(services, event(json!({"n": "one"}), None, services)).await;
    assert!(matches!(&refused, Err(DomainError::Invalid(text)) if text.contains("not dispatching")), "{refused:?}");
    let mut unknown = event(json!({}), None, services);
    unknown.trigger = "t.nope".to_owned();
    assert!(matches!(triggers::dispatch(services, unknown).await, Err(DomainError::NotFound(_))));
}

#[tokio::test]
async fn keys_by_scope_with_secrets_and_expiry() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let plain = |value: &str| KeyValueInput { value: value.to_owned(), ..KeyValueInput::default() };
    datastore::set(services, Scope::System, "", "a.b", plain("1")).await.unwrap();
    datastore::set(services, Scope::User, "ana", "a.b", plain("2")).await.unwrap();
    let value = |pair: Option<Versioned<model::KeyValue>>| pair.map(|pair| pair.doc.value);
    assert_eq!(value(datastore::get(services, Scope::System, "", "a.b").await.unwrap()).as_deref(), Some("1"));
    assert_eq!(value(datastore::get(services, Scope::User, "ana", "a.b").await.unwrap()).as_deref(), Some("2"));
    assert_eq!(value(datastore::get(services, Scope::User, "bea", "a.b").await.unwrap()), None);

    let secret = KeyValueInput { value: "hunter2".to_owned(), secret: true, ..KeyValueInput::default() };
    let stored = datastore::set(services, Scope::System, "", "s", secret).await.unwrap();
    assert!(!stored.value.contains("hunter2"));
    assert_eq!(datastore::decrypt_value(services, &stored).unwrap(), "hunter2");
    // Without `secret`, the new value isn't encrypted any more.
    let open = datastore::set(services, Scope::System, "", "s", plain("open")).await.unwrap();
    assert!(!open.secret);

    let short =
        KeyValueInput { value: "x".to_owned(), ttl: Some(Duration::from_millis(1)), ..KeyValueInput::default() };
    datastore::set(services, Scope::System, "", "short", short).await.unwrap();
    let deadline = std::time::Instant::now() + Duration::from_secs(5);
    while datastore::get(services, Scope::System, "", "short").await.unwrap().is_some() {
        assert!(std::time::Instant::now() < deadline, "an expired key is still there");
    }
    assert_eq!(names(services, KeyFilter::default()).await, ["a.b", "s"]);
    assert!(datastore::delete(services, Scope::System, "", "s", Precondition::Anything).await.unwrap());
    assert!(!datastore::delete(services, Scope::System, "", "s", Precondition::Anything).await.unwrap());
}

async fn names(services: &Services, listing: KeyFilter<'_>) -> Vec<String> {
    let pairs = datastore::list(services, Scope::System, &listing).await.unwrap();
    pairs.into_iter().map(|pair| pair.name).collect()
}

#[tokio::test]
async fn pages_of_keys_are_full_whatever_has_expired() {
    let bench = Bench::new().await;
    let services = &bench.services;
    let past = services.now();
    for (n, name) in ["a", "b", "c", "d", "e", "f", "g", "h"].into_iter().enumerate() {
        let mut pair = datastore::set(services, Scope::System, "", name, KeyValueInput::default()).await.unwrap();
        if n % 3 == 0 {
            pair.doc.expire_timestamp = Some(past);
            services.store.update(pair).await.unwrap();
        }
    }
    let live = ["b", "c", "e", "f", "h"];
    for offset in 0..=6 {
        for limit in 1..=6 {
            let wanted: Vec<&str> = live.iter().copied().skip(offset).take(limit).collect();
            let page = KeyFilter { limit: Some(limit as u64), offset: offset as u64, ..KeyFilter::default() };
            assert_eq!(names(services, page.clone()).await, wanted, "{offset} {limit}");
            let wanted: Vec<&str> = live.iter().rev().copied().skip(offset).take(limit).collect();
            assert_eq!(names(services, KeyFilter { descending: true, ..page }).await, wanted, "{offset} {limit}");
        }
    }
    assert_eq!(names(services, KeyFilter { name: Some("c"), limit: Some(1), ..KeyFilter::default() }).await, ["c"]);
    assert!(names(services, KeyFilter { name: Some("a"), ..KeyFilter::default() }).await.is_empty());
}

#[tokio::test]
async fn racing_writers_of_a_key_all_succeed_and_one_is_last() {
    let bench = Bench::new().await;
    let mut writing = tokio::task::JoinSet::new();
    for index in 0..20 {
        let services = bench.services.clone();
        writing.spawn(async move {
            let input = KeyValueInput { value: index.to_string(), ..KeyValueInput::default() };
            datastore::set(&services, Scope::System, "", "k", input).await
        });
    }
    let written: Vec<String> = writing.join_all().await.into_iter().map(|pair| pair.unwrap().doc.value).collect();
    let last = datastore::get(&bench.services, Scope::System, "", "k").await.unwrap().unwrap();
    assert!(written.contains(&last.doc.value));
}
