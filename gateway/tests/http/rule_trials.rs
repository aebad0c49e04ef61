//! Dry runs of rules, times of timers, events as rows, test events, and how often rules fired.

use std::time::Duration;

use model::{EnforcedRule, EnforcementStatus, Id, InstanceStatus, Rule, RuleEnforcement, TriggerInstance, TriggerType};
use reqwest::Method;
use serde_json::{Value, json};
use store::StoreExt;

use super::rbac;
use super::support::Server;

fn rule(name: &str, criteria: Value) -> Value {
    let action = json!({"ref": "acme.page", "parameters": {"who": "{{ trigger.who }}", "token": "s3cret-token"}});
    json!({
        "pack": "acme", "name": name, "enabled": true, "trigger": {"type": "acme.alarm"}, "criteria": criteria,
        "action": action,
    })
}

fn level(least: u8) -> Value {
    json!({"trigger.level": {"type": "gt", "pattern": least}})
}

/// Adds the action and the trigger of [`rule`].
async fn prepare(server: &Server) {
    let parameters = json!({
        "who": {"type": "string", "required": true},
        "floor": {"type": "integer"},
        "token": {"type": "string", "secret": true},
    });
    server.action("acme", "page", "noop", parameters).await;
    let schema = json!({"type": "object", "properties": {"level": {"type": "integer"}}});
    let trigger = json!({"pack": "acme", "name": "alarm", "payload_schema": schema});
    assert_eq!(server.post("/v1/triggertypes", trigger).await.status, 201);
}

async fn send(server: &Server, payload: Value) -> String {
    // Each event has a time of its own, in milliseconds.
    tokio::time::sleep(Duration::from_millis(2)).await;
    let sent = server.post("/v1/triggerinstances", json!({"trigger": "acme.alarm", "payload": payload})).await;
    assert_eq!(sent.status, 201, "{}", sent.text);
    sent.json()["id"].as_str().unwrap().to_owned()
}

async fn try_rule(server: &Server, body: Value) -> Value {
    let tried = server.post("/v1/rules/try", body).await;
    assert_eq!(tried.status, 200, "{}", tried.text);
    tried.json()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unsaved_rule_is_tried_on_the_events_that_came() {
    let server = Server::start().await;
    prepare(&server).await;
    for (level, floor) in [(1, json!(2)), (7, json!("cellar")), (9, json!(3))] {
        send(&server, json!({"level": level, "who": "ana", "floor": floor})).await;
    }
    let mut new = rule("new", level(5));
    new["action"]["parameters"]["floor"] = json!("{{ trigger.floor }}");
    let tried = try_rule(&server, json!({"rule": new})).await;
    let trials = tried["trials"].as_array().unwrap();
    let results: Vec<&Value> = trials.iter().map(|trial| &trial["result"]).collect();
    assert_eq!(results, ["fires", "fails", "refuses"], "{tried}");
    assert_eq!(trials[0]["parameters"], json!({"who": "ana", "token": "********", "floor": 3}));
    assert_eq!(trials[2]["criteria"], json!([{"field": "trigger.level", "matched": false, "value": 1, "error": null}]));
    assert!(trials[1]["reason"].as_str().is_some_and(|reason| !reason.is_empty()), "{tried}");
    let last = try_rule(&server, json!({"rule": new, "limit": 1})).await;
    assert_eq!(last["trials"].as_array().unwrap().len(), 1);
    // Nothing was stored.
    assert_eq!(server.get("/v1/rules").await.json(), json!([]));
    assert_eq!(server.get("/v1/executions").await.json(), json!([]));

    let wrong = json!({"trigger.level": {"type": "above", "pattern": 1}});
    let refused = server.post("/v1/rules/try", json!({"rule": rule("new", wrong)})).await;
    assert!(refused.status == 400 && refused.fault().contains("above"), "{}", refused.text);
    assert_eq!(server.post("/v1/rules/try", json!({})).await.status, 400);
    assert_eq!(server.post("/v1/rules/try", json!({"rule": new, "ref": "acme.new"})).await.status, 400);
    assert_eq!(server.post("/v1/rules/try", json!({"ref": "acme.new"})).await.status, 404);
}

/// Adds a type of timers, and returns an unsaved rule that uses it.
async fn hourly_rule(server: &Server) -> Value {
    prepare(server).await;
    let timer = json!({
        "id": Id::of_content(b"timer"), "uid": "trigger_type:core:st2.IntervalTimer", "ref": "core.st2.IntervalTimer",
        "pack": "core", "name": "st2.IntervalTimer",
    });
    server.insert(&serde_json::from_value::<TriggerType>(timer).unwrap()).await;
    let mut hourly = rule("hourly", json!({}));
    hourly["trigger"] = json!({"type": "core.st2.IntervalTimer", "parameters": {"unit": "hours", "delta": 1}});
    hourly
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_schedule_is_tried_without_any_event() {
    let server = Server::start().await;
    let mut hourly = hourly_rule(&server).await;
    for (parameters, invalid) in [
        (json!({"who": "{{ trigger.executed_at }}"}), None),
        (json!({}), Some("who")),
        (json!({"who": "ana", "floor": "cellar"}), Some("floor")),
    ] {
        hourly["action"]["parameters"] = parameters;
        let tried = try_rule(&server, json!({"rule": hourly})).await;
        assert_eq!(tried["tick_failure"]["parameter"].as_str(), invalid, "{tried}");
        assert_eq!(tried["tick_failure"]["reason"].is_string(), invalid.is_some(), "{tried}");
    }
    for list in ["/v1/rules", "/v1/executions", "/v1/triggerinstances"] {
        assert_eq!(server.get(list).await.json(), json!([]), "{list}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timers_next_times_are_told() {
    let server = Server::start().await;
    let hourly = hourly_rule(&server).await;
    let tried = try_rule(&server, json!({"rule": hourly})).await;
    assert_eq!((tried["next_times"].as_array().unwrap().len(), &tried["trials"]), (5, &json!([])));

    assert_eq!(server.post("/v1/rules", hourly).await.status, 201);
    let tried = try_rule(&server, json!({"ref": "acme.hourly"})).await;
    let timers = server.get("/v1/timers").await.json();
    assert!(timers[0]["next_time"].is_string(), "{timers}");
    assert_eq!(timers[0]["next_time"], tried["next_times"][0]);
    let timer = server.get(&format!("/v1/timers/{}", timers[0]["ref"].as_str().unwrap())).await.json();
    assert_eq!(timer, timers[0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_rules_are_tried_on_one_event() {
    let server = Server::start().await;
    prepare(&server).await;
    let mut backstop = rule("rest", json!({}));
    backstop["type"] = json!({"ref": "backstop"});
    for body in [rule("high", level(5)), rule("low", level(0)), backstop.clone()] {
        assert_eq!(server.post("/v1/rules", body).await.status, 201);
    }
    let event = send(&server, json!({"level": 3, "who": "ana"})).await;
    let tried = try_rule(&server, json!({"trigger_instance": event})).await;
    let mut results: Vec<(&str, &str)> = Vec::new();
    for trial in tried["trials"].as_array().unwrap() {
        results.push((trial["rule"].as_str().unwrap(), trial["result"].as_str().unwrap()));
    }
    results.sort_unstable();
    assert_eq!(results, [("acme.high", "refuses"), ("acme.low", "fires"), ("acme.rest", "yields")]);
    // A stored backstop rule that is changed is compared with the others, too.
    let tried = try_rule(&server, json!({"rule": backstop, "trigger_instance": event})).await;
    assert_eq!(tried["trials"][0]["result"], "yields");
    let gone = server.post("/v1/rules/try", json!({"trigger_instance": Id::fresh(server.now())})).await;
    assert_eq!(gone.status, 404);
}

/// A dry run tells no more than the rule itself would: it takes the same permissions, and that to see events.
#[tokio::test(flavor = "multi_thread")]
async fn dry_runs_take_the_permissions_of_the_rule() {
    let server = rbac::server(false).await;
    prepare(&server).await;
    let event = send(&server, json!({"level": 3, "who": "ana"})).await;
    let body = Some(json!({"rule": rule("new", json!({}))}));
    for user in ["ana", "eve"] {
        let refused = rbac::call(&server, user, Method::POST, "/v1/rules/try", body.clone()).await;
        assert!(refused.status == 403 && refused.fault().contains("trigger_list"), "{user}: {}", refused.text);
    }
    // Observers see events and rules, but can't write any.
    let refused = rbac::call(&server, "olga", Method::POST, "/v1/rules/try", body).await;
    assert!(refused.status == 403 && refused.fault().contains("rule_create"), "{}", refused.text);
    assert_eq!(server.post("/v1/rules", rule("stored", json!({}))).await.status, 201);
    let all = Some(json!({"trigger_instance": event}));
    let tried = rbac::call(&server, "olga", Method::POST, "/v1/rules/try", all).await.json();
    assert_eq!((&tried["trials"][0]["result"], &tried["hidden"]), (&json!("fires"), &json!(0)));
    // To try a rule as it is stored, viewing it is enough, also while it is off.
    let mut off = rule("off", level(5));
    off["enabled"] = json!(false);
    assert_eq!(server.post("/v1/rules", off.clone()).await.status, 201);
    let stored = Some(json!({"ref": "acme.off"}));
    let tried = rbac::call(&server, "olga", Method::POST, "/v1/rules/try", stored).await.json();
    assert_eq!(
        (&tried["trials"][0]["result"], &tried["trials"][0]["trigger_instance"]),
        (&json!("refuses"), &json!(event))
    );
    let changed = Some(json!({"rule": off}));
    let refused = rbac::call(&server, "olga", Method::POST, "/v1/rules/try", changed).await;
    assert!(refused.status == 403 && refused.fault().contains("rule_modify"), "{}", refused.text);
    let test = Some(json!({"trigger": "acme.alarm"}));
    assert_eq!(rbac::call(&server, "olga", Method::POST, "/v1/triggerinstances", test).await.status, 403);
}

fn enforcement(rule: &Rule, event: &str, failure_reason: Option<&str>, server: &Server) -> RuleEnforcement {
    RuleEnforcement {
        id: Id::fresh(server.now()),
        trigger_instance_id: event.parse().unwrap(),
        execution_id: failure_reason.is_none().then(|| Id::fresh(server.now())),
        failure_reason: failure_reason.map(str::to_owned),
        rule: EnforcedRule { reference: rule.reference.clone(), id: rule.id, uid: rule.uid.clone() },
        enforced_at: server.now(),
        status: if failure_reason.is_some() { EnforcementStatus::Failed } else { EnforcementStatus::Succeeded },
        key: None,
        reason: None,
        count: None,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn events_are_listed_with_their_outcome() {
    let server = Server::start().await;
    prepare(&server).await;
    let mut events = Vec::new();
    for who in ["ana", "bob", "cleo"] {
        events.push(send(&server, json!({"level": 3, "who": who})).await);
    }
    let made = server.post("/v1/rules", rule("page", json!({}))).await.json();
    let id: Id = made["id"].as_str().unwrap().parse().unwrap();
    let stored = server.services.store.read::<Rule>(id).await.unwrap().unwrap();
    for (event, reason) in [(&events[0], None), (&events[0], Some("no route")), (&events[1], None)] {
        server.insert(&enforcement(&stored, event, reason, &server)).await;
    }
    let list = async |query: &str| {
        let rows = server.get(&format!("/v1/triggerinstances?view=row&trigger=acme.alarm&{query}")).await;
        assert_eq!(rows.status, 200, "{query}: {}", rows.text);
        rows.json()
    };
    let rows = list("").await;
    let outcomes: Vec<_> = rows.as_array().unwrap().iter().map(|row| (&row["fired"], &row["failed"])).collect();
    assert_eq!(outcomes, [(&json!(0), &json!(0)), (&json!(1), &json!(0)), (&json!(1), &json!(1))]);
    assert_eq!((&rows[0]["about"], rows[0].get("payload")), (&json!("level=3  who=cleo"), None));
    assert_eq!(list("contains=BOB").await.as_array().unwrap().len(), 1);
    assert_eq!(list(&format!("limit=1&after={}", events[2])).await[0]["id"], events[1]);
    assert_eq!(list("status=processed,processing_failed").await, json!([]));

    let activity = server.get("/v1/rules/views/activity").await.json();
    let page = &activity["rules"]["acme.page"];
    assert_eq!((&page["fired"][6], &page["failed"][6], &page["fired"][0]), (&json!(2), &json!(1), &json!(0)));
    assert!(page["last"].is_string(), "{activity}");
}

#[tokio::test(flavor = "multi_thread")]
async fn test_events_have_to_fit_their_trigger() {
    let server = Server::start().await;
    prepare(&server).await;
    let wrong = server.post("/v1/triggerinstances", json!({"trigger": "acme.alarm", "payload": {"level": "x"}})).await;
    assert!(wrong.status == 400 && wrong.fault().contains("level"), "{}", wrong.text);
    assert_eq!(server.post("/v1/triggerinstances", json!({"trigger": "acme.gone"})).await.status, 404);
    let sent = server.get(&format!("/v1/triggerinstances/{}", send(&server, json!({"level": 1})).await)).await;
    let sent: TriggerInstance = serde_json::from_str(&sent.text).unwrap();
    assert_eq!((sent.status, sent.payload.into_value()), (InstanceStatus::Pending, json!({"level": 1})));
}
