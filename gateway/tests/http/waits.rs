//! Why executions don't go on.

use model::{Execution, GrantedPermit, Id, Permit, Policy, Status};
use serde_json::json;
use store::StoreExt;

use super::support::Server;

async fn request(server: &Server) -> Id {
    let made = server.post("/v1/executions", json!({"action": "acme.deploy"})).await.json();
    made["id"].as_str().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_workflow_names_its_inquiry() {
    let server = Server::start().await;
    server.action("acme", "deploy", "noop", json!({})).await;
    let (workflow, inquiry) = (request(&server).await, request(&server).await);
    let mut paused = server.services.store.read::<Execution>(workflow).await.unwrap().unwrap();
    paused.doc.status = Status::Paused;
    paused.doc.context.paused_by.set("ana");
    server.services.store.update(paused).await.unwrap();
    let path = format!("/v1/executions/{workflow}/wait");
    let wait = server.get(&path).await.json();
    assert_eq!((&wait["reason"], &wait["paused_by"]), (&json!("pause"), &json!("ana")));

    let mut asks = server.services.store.read::<Execution>(inquiry).await.unwrap().unwrap();
    (asks.doc.status, asks.doc.parent) = (Status::Pending, Some(workflow));
    server.services.store.update(asks).await.unwrap();
    let wait = server.get(&path).await.json();
    assert_eq!((&wait["reason"], &wait["paused_by"]), (&json!("response"), &json!(null)));
    assert_eq!(wait["inquiry"], inquiry.to_string());
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_executions_name_policy_place_and_holder() {
    let server = Server::start().await;
    server.action("acme", "deploy", "noop", json!({})).await;
    let (holder, first, second) = (request(&server).await, request(&server).await, request(&server).await);
    let policy: Policy = serde_json::from_value(json!({
        "id": Id::of_content(b"one"), "uid": "policy:acme:one", "ref": "acme.one", "pack": "acme", "name": "one",
        "resource_ref": "acme.deploy", "policy_type": "action.concurrency", "parameters": {"threshold": 1},
    }))
    .unwrap();
    server.insert(&policy).await;
    let key = format!("{}:acme.deploy", policy.id);
    let granted = GrantedPermit { key: key.clone(), slot: 0, token: 1 };
    server.insert(&Permit::new(&granted, holder, server.now())).await;
    for id in [first, second] {
        let mut waiter = server.services.store.read::<Execution>(id).await.unwrap().unwrap();
        waiter.doc.status = Status::Delayed;
        waiter.doc.waits_for = vec![key.clone()];
        server.services.store.update(waiter).await.unwrap();
    }

    let waits = server.get(&format!("/v1/executions/views/waits?id={first},{second},{holder}")).await.json();
    for (id, ahead) in [(first, 0), (second, 1)] {
        let wait = &waits[id.to_string()];
        assert_eq!((&wait["reason"], &wait["policies"][0]["ref"]), (&json!("policy"), &json!("acme.one")));
        assert_eq!((&wait["policies"][0]["threshold"], &wait["policies"][0]["ahead"]), (&json!(1), &json!(ahead)));
        assert_eq!(wait["policies"][0]["holders"][0]["id"], holder.to_string());
        assert_eq!(server.get(&format!("/v1/executions/{id}/wait")).await.json(), *wait);
    }
    let permits = server.get("/v1/policies/acme.one/permits").await.json();
    assert_eq!((&permits["threshold"], &permits["held"], &permits["waiting"]), (&json!(1), &json!(1), &json!(2)));
    assert_eq!((&permits["holders"][0]["id"], &permits["holders"][0]["key"]), (&json!(holder), &json!(key)));
    assert_eq!(
        permits["waiters"].as_array().unwrap().iter().map(|one| &one["id"]).collect::<Vec<_>>(),
        [&json!(first), &json!(second)]
    );
    assert_eq!(waits[holder.to_string()]["reason"], "runner");
    assert_eq!(server.get("/v1/executions/views/waits").await.json(), json!({}));
    let ids = vec![first.to_string(); 101].join(",");
    assert_eq!(server.get(&format!("/v1/executions/views/waits?id={ids}")).await.status, 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn delayed_executions_name_their_start() {
    let server = Server::start().await;
    server.action("acme", "deploy", "noop", json!({})).await;
    let id = request(&server).await;
    let mut later = server.services.store.read::<Execution>(id).await.unwrap().unwrap();
    (later.doc.status, later.doc.delay) = (Status::Delayed, Some(7_200_000));
    let start = later.earliest_start();
    server.services.store.update(later).await.unwrap();
    let wait = server.get(&format!("/v1/executions/{id}/wait")).await.json();
    assert_eq!((&wait["reason"], &wait["until"]), (&json!("start_time"), &json!(start)));
}

#[derive(Debug, Default)]
struct Down(parking_lot::Mutex<&'static str>);

#[async_trait::async_trait]
impl gateway::Readiness for Down {
    async fn check(&self) -> Vec<model::Dependency> {
        let down = |name: &str| model::Dependency {
            name: name.to_owned(),
            ready: false,
            detail: String::new(),
            warning: None,
        };
        self.0.lock().split_whitespace().map(down).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stuck_executions_name_the_outage_or_their_place() {
    let down = std::sync::Arc::new(Down::default());
    let server = Server::start_options(|options| options.readiness = down.clone()).await;
    server.action("acme", "deploy", "noop", json!({})).await;
    let change = async |change: fn(&mut Execution)| {
        let mut execution = server.services.store.read::<Execution>(request(&server).await).await.unwrap().unwrap();
        change(&mut execution.doc);
        server.services.store.update(execution).await.unwrap().id
    };
    let (first, second) =
        (change(|first| first.start_timestamp = model::Timestamp::default()).await, request(&server).await);
    let workflow = change(|workflow| (workflow.status, workflow.action_is_workflow) = (Status::Running, true)).await;
    let canceling = change(|canceling| {
        canceling.status = Status::Canceling;
        canceling.claim = Some(model::Claim { node: "lost".to_owned(), session: 1 });
    })
    .await;
    let wait = async |id: Id| server.get(&format!("/v1/executions/{id}/wait")).await.json();
    assert_eq!([&wait(first).await["ahead"], &wait(second).await["ahead"]], [0, 1]);
    for (missing, id, reason) in [
        ("", workflow, "tasks"),
        ("workflow", workflow, "workflow_state"),
        ("workflow coordinator", second, "runner"),
        ("bus", second, "bus"),
        ("bus", canceling, "bus"),
        ("raft", canceling, "no_majority"),
    ] {
        *down.0.lock() = missing;
        assert_eq!(wait(id).await["reason"], reason, "without {missing}");
    }
}
