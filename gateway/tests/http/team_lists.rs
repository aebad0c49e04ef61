//! Lists, streams and the start page of the members of teams. `kim` operates the team `kiwi`, and `max` the team `mango`.

use std::sync::Arc;
use std::time::Duration;

use bus::{Change, Event};
use domain::executions::run::post_run;
use model::{Execution, Id, ResultValue, RuleEnforcement, Status, TriggerInstance, Versioned};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use super::rbac::{call, server, token};
use super::stream::Reader;
use super::support::{Answer, Server};
use super::task_rights::start;

const TEAMS: [(&str, &str); 2] = [("kiwi", "kim"), ("mango", "max")];

async fn without_teams() -> Server {
    let server = server(false).await;
    server.action("core", "noop", "noop", json!({})).await;
    server.action("core", "ask", "inquirer", json!({})).await;
    for (team, user) in TEAMS {
        server.action(team, "run", "noop", json!({})).await;
        server.user(user).await;
        server.add_token(&token(user), user, Duration::from_secs(3600)).await;
    }
    server
}

async fn add_teams(server: &Server, offered_to: &[&str]) {
    for (name, user) in TEAMS {
        let mut team = json!({
            "name": name, "packs": [name], "keys": [format!("{name}.*")], "webhooks": [name], "operators": [user],
        });
        if !offered_to.is_empty() {
            team["offers"] = json!({format!("{name}.run"): offered_to});
        }
        succeeded(server.call(Method::PUT, &format!("/v1/teams/{name}"), Some(team)).await);
    }
}

#[track_caller]
fn succeeded(answer: Answer) -> Value {
    assert!(answer.status < 300, "{} {}", answer.status, answer.text);
    answer.json()
}

async fn get(server: &Server, user: &str, path: &str) -> Answer {
    call(server, user, Method::GET, &format!("/v1/{path}"), None).await
}

fn ids(list: &Value) -> Vec<Id> {
    let mut ids: Vec<Id> =
        list.as_array().unwrap().iter().map(|row| row["id"].as_str().unwrap().parse().unwrap()).collect();
    ids.sort();
    ids
}

/// Stores an execution of a user. One of `core.ask` waits for a response.
async fn started_by(server: &Server, user: &str, action: &str, parent: Option<&Execution>) -> Execution {
    let mut execution = start(server, action, parent).await;
    execution.context.user.set(user);
    if let Some(parent) = parent {
        execution.context.join_trace(parent.trace_id());
    }
    if action == "core.ask" {
        execution.status = Status::Pending;
        execution.result =
            Some(ResultValue::Inline(json!({"schema": {}, "roles": [], "users": [], "route": "", "ttl": 0})));
    }
    server.services.store.remove::<Execution>(execution.id).await.unwrap();
    server.services.store.insert_fixture(&execution).await.unwrap();
    execution
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_ids_bulk_changes_and_the_stream_agree_on_executions() {
    let server = without_teams().await;
    let mut cases = vec![(started_by(&server, "eve", "kiwi.run", None).await, true)];
    add_teams(&server, &["*"]).await;
    for (user, action, is_visible) in [
        ("kim", "kiwi.run", true),
        ("max", "mango.run", false),
        ("max", "kiwi.run", true),
        ("max", "core.noop", false),
        ("kim", "mango.run", true),
        ("kim", "core.noop", true),
        ("team:mango", "core.noop", false),
        ("team:kiwi", "core.noop", true),
    ] {
        let workflow = started_by(&server, user, action, None).await;
        cases.push((started_by(&server, user, "core.noop", Some(&workflow)).await, is_visible));
        cases.push((workflow, is_visible));
    }
    let mut listed = Vec::new();
    for (offset, length) in [(0, 4), (4, 4), (8, 3)] {
        let page = get(&server, "kim", &format!("executions?limit=4&offset={offset}")).await;
        assert_eq!((page.header("x-total-count"), ids(&page.json()).len()), (Some("11"), length));
        listed.extend(ids(&page.json()));
    }
    assert_eq!(get(&server, "kim", "executions?parent=null&limit=1").await.header("x-total-count"), Some("6"));
    let bulk = json!({"change": "cancel", "match": {"status": "requested"}});
    let counted = succeeded(call(&server, "kim", Method::POST, "/v1/executions/bulk/count", Some(bulk)).await);
    assert_eq!((&counted["count"], &counted["not_permitted"]), (&json!(11), &json!(0)));

    let path = "/v1/stream?view=row&events=st2.execution__update,st2.announcement__*";
    let mut stream = Reader::open_with_token(&server, path, &token("kim")).await;
    server.services.bus.publish(Arc::new(Event::Announcement {
        route: "chat".to_owned(),
        payload: json!({}),
        trace_context: None,
    }));
    let last = started_by(&server, "kim", "core.noop", None).await;
    for doc in cases.iter().map(|(execution, _)| execution).chain([&last]).cloned() {
        server.services.bus.publish(Arc::new(Event::Execution(Change::Update, Arc::new(Versioned { rev: 2, doc }))));
    }
    let streamed = stream.until(&last.id.to_string()).await;
    assert!(!streamed.contains("announcement"));
    for (execution, is_visible) in cases {
        let (id, case) = (execution.id, (execution.user(), &execution.action));
        let by_id = get(&server, "kim", &format!("executions/{id}")).await.status == 200;
        assert_eq!([listed.contains(&id), by_id, streamed.contains(&id.to_string())], [is_visible; 3], "{case:?}");
    }
}

async fn add_rule(server: &Server, pack: &str, name: &str, trigger: &str, parameters: Value) -> Value {
    let trigger = json!({"type": trigger, "parameters": parameters});
    let rule = json!({"pack": pack, "name": name, "trigger": trigger, "action": {"ref": "core.noop"}, "enabled": true});
    succeeded(server.post("/v1/rules", rule).await)
}

/// Gives a team something for each list, and the events of a webhook, a key and a completion.
async fn add_content(server: &Server, team: &str) {
    let (store, action) = (&server.services.store, format!("{team}.run"));
    add_rule(server, team, "key", "core.st2.key_value_pair.create", json!({})).await;
    add_rule(server, team, "done", domain::triggers::ACTION_TRIGGER, json!({})).await;
    add_rule(server, team, "tick", "core.st2.IntervalTimer", json!({"unit": "hours", "delta": team.len()})).await;
    let rule = add_rule(server, team, "hook", "core.st2.webhook", json!({"url": team})).await;
    succeeded(server.post(&format!("/v1/webhooks/{team}"), json!({"from": team})).await);
    let sent = Query::eq("trigger", rule["trigger"]["ref"].as_str().unwrap());
    let event = store.find_first::<TriggerInstance>(&sent).await.unwrap().unwrap().id;
    let enforcement = json!({
        "id": Id::fresh(server.now()), "trigger_instance_id": event, "rule": rule, "status": "succeeded",
        "enforced_at": server.now(),
    });
    server.insert(&serde_json::from_value::<RuleEnforcement>(enforcement).unwrap()).await;
    let key = format!("{team}.key");
    succeeded(server.call(Method::PUT, &format!("/v1/keys/{key}"), Some(json!({"name": key, "value": "v"}))).await);
    succeeded(server.post("/v1/rulemutes", json!({"rule": rule["ref"], "duration": "1h", "reason": "x"})).await);
    succeeded(server.post("/v1/triggertypes", json!({"pack": team, "name": "seen"})).await);
    let alias = json!({"pack": team, "name": "run", "action_ref": action, "formats": [team]});
    succeeded(server.post("/v1/actionalias", alias).await);
    let mut doc = started_by(server, "eve", &action, None).await;
    started_by(server, "eve", "core.ask", Some(&doc)).await;
    doc.transition_to(Status::Failed, server.now()).unwrap();
    let completed = store.update(Versioned { rev: 1, doc }).await.unwrap();
    post_run::follow_up(&server.services, Arc::new(completed)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_have_the_own_team_and_not_the_other() {
    let server = without_teams().await;
    add_teams(&server, &[]).await;
    for trigger_type in content::builtin::trigger_types(server.now()) {
        domain::triggers::register_type(&server.services, None, trigger_type).await.unwrap();
    }
    for (team, _) in TEAMS {
        add_content(&server, team).await;
    }
    let paths = "actions actions/views/overview actionalias actionalias/help rules rules/views rulemutes webhooks \
        triggers triggertypes triggerinstances triggerinstances?view=row&contains=from ruleenforcements \
        ruleenforcements/views rules/views/activity traces inquiries?view=row executions/views/filters \
        executions/views/histogram?by=action user/overview";
    for path in paths.split(' ') {
        for (user, expected) in [("kim", [true, false]), ("max", [false, true]), ("st2admin", [true, true])] {
            let text = get(&server, user, path).await.text;
            assert_eq!(TEAMS.map(|(team, _)| text.contains(team)), expected, "{user} {path}: {text}");
        }
    }
    for (path, count) in
        [("triggerinstances", 3), ("ruleenforcements", 1), ("inquiries", 1), ("timers", 1), ("traces", 3)]
    {
        let own = ids(&succeeded(get(&server, "kim", path).await));
        assert_eq!(own.len(), count, "{path}");
        for id in own {
            succeeded(get(&server, "kim", &format!("{path}/{id}")).await);
            assert!(matches!(get(&server, "max", &format!("{path}/{id}")).await.status, 403 | 404), "{path}");
        }
    }
    for id in ids(&get(&server, "kim", "triggerinstances").await.json()) {
        for (user, status) in [("max", 403), ("kim", 200)] {
            let path = format!("/v1/triggerinstances/{id}/re_emit");
            assert_eq!(call(&server, user, Method::POST, &path, Some(json!({}))).await.status, status);
        }
    }
    for (user, total) in [("kim", "6"), ("max", "3")] {
        assert_eq!(get(&server, user, "triggerinstances?limit=1").await.header("x-total-count"), Some(total));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn inquiry_of_an_offered_action_is_answered_by_the_offering_team() {
    let server = without_teams().await;
    add_teams(&server, &["*"]).await;
    let workflow = started_by(&server, "team:mango", "mango.run", None).await;
    let offered = started_by(&server, "team:mango", "kiwi.run", Some(&workflow)).await;
    let id = started_by(&server, "team:mango", "core.ask", Some(&offered)).await.id;
    for (user, waiting, status) in [("max", vec![], 403), ("kim", vec![id], 200)] {
        assert_eq!(ids(&get(&server, user, "inquiries").await.json()), [id]);
        assert_eq!(ids(&get(&server, user, "user/overview").await.json()["inquiries"]), waiting);
        let response = json!({"id": id, "response": {}});
        let answered = call(&server, user, Method::PUT, &format!("/v1/inquiries/{id}"), Some(response)).await;
        assert_eq!(answered.status, status, "{}", answered.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn overview_follows_a_role_for_one_action() {
    let server = without_teams().await;
    let id = Id::fresh(server.now());
    let grant = |uid: &str| json!({"resource_uid": uid, "permission_types": ["action_execute", "action_view"]});
    let role = json!({"id": id, "name": "support", "grants": [grant("action:kiwi:run"), grant("action:mango:*")]});
    server.insert(&serde_json::from_value::<model::Role>(role).unwrap()).await;
    let assignment = json!({"id": id, "user": "kim", "role": "support", "source": "test"});
    server.insert(&serde_json::from_value::<model::RoleAssignment>(assignment).unwrap()).await;
    let own = started_by(&server, "kim", "kiwi.run", None).await;
    let inquiry = started_by(&server, "kim", "core.ask", Some(&own)).await;
    started_by(&server, "max", "kiwi.run", None).await;

    let shown = succeeded(get(&server, "kim", "user/overview").await);
    let actions: Vec<_> = shown["actions"].as_array().unwrap().iter().map(|action| &action["ref"]).collect();
    assert_eq!(actions, ["kiwi.run"]);
    assert_eq!((ids(&shown["executions"]), ids(&shown["inquiries"])), (vec![own.id], vec![inquiry.id]));
    let nothing =
        json!({"actions": [], "has_more_actions": false, "supports_via": true, "executions": [], "inquiries": []});
    assert_eq!(get(&server, "max", "user/overview").await.json(), nothing);
}
