//! The group of nodes, and the responses of a node that lacks a dependency.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api::cluster::ClusterStatus;
use async_trait::async_trait;
use gateway::{Cluster, ClusterError, Dependency, Readiness};
use model::{NodeReport, NodeState, ServiceAddress};
use parking_lot::Mutex;
use serde_json::{Value, json};
use store::StoreExt;

use crate::support::{Server, answer};

#[derive(Debug, Default)]
struct Group(Mutex<Vec<String>>);

#[async_trait]
impl Cluster for Group {
    async fn status(&self) -> Result<ClusterStatus, ClusterError> {
        let member = |name: &str| json!({"name": name, "address": format!("{name}:7300"), "voter": true, "lag": 0});
        let members = ["n1", "n2", "n3"].map(member);
        let status = json!({"leader": "n1", "node": "n1", "members": members, "sessions": [
            {"node": "n1", "roles": ["api", "raft"]}, {"node": "n2", "roles": ["api", "runner"]},
        ]});
        Ok(serde_json::from_value(status).unwrap())
    }

    async fn redundancy(&self) -> api::cluster::Redundancy {
        domain::cluster::redundancy::assess(Vec::new())
    }

    async fn remove(&self, member: &str) -> Result<(), ClusterError> {
        match member {
            "n2" => {
                self.0.lock().push(member.to_owned());
                Ok(())
            }
            "n1" => Err(ClusterError::Refused("it leads".to_owned())),
            _ => Err(ClusterError::NotFound("no such member".to_owned())),
        }
    }

    async fn transfer(&self, to: Option<&str>) -> Result<String, ClusterError> {
        to.map(str::to_owned).ok_or_else(|| ClusterError::Unavailable("no leader".to_owned()))
    }
}

#[tokio::test]
async fn the_group_is_shown_and_changed_by_those_who_may() {
    let group = Arc::new(Group::default());
    let server = Server::start_options(|options| options.cluster = Some(group.clone())).await;
    let call = async |method: &str, path: &str, body: Option<Value>, token: &str| {
        let request = server.client.request(method.parse().unwrap(), format!("{}/v1{path}", server.api));
        let request = request.header("X-Auth-Token", token);
        let request = body.iter().fold(request, |request, body| request.json(body));
        answer(request.send().await.unwrap()).await
    };
    let token = server.token.as_str();
    assert_eq!(call("GET", "/cluster/status", None, "").await.status, 401);
    assert_eq!(call("GET", "/cluster/status", None, token).await.json()["leader"], "n1");
    let groups = call("GET", "/service_registry/groups", None, token).await.json();
    assert_eq!(groups, json!({"groups": ["actionrunner", "api", "auth", "stream"]}));
    let members = async |group: &str| {
        call("GET", &format!("/service_registry/groups/{group}/members"), None, token).await.json()["members"].clone()
    };
    // First without a report of the node, then with one.
    let capabilities = json!({"name": "actionrunner", "type": "passive", "hostname": "n2"});
    let member = json!({"group_id": "actionrunner", "member_id": "n2", "capabilities": capabilities});
    assert_eq!(members("actionrunner").await, json!([member]));
    let listens = ServiceAddress { at: ([127, 0, 0, 1], 9100).into(), tls: false };
    let report = NodeReport {
        id: NodeReport::derive_id("n1"),
        node: "n1".to_owned(),
        hostname: "vm".to_owned(),
        pid: 27792,
        listens: [("auth".to_owned(), listens)].into(),
        key_file: String::new(),
        rbac_obstacle: None,
    };
    server.services.store.insert(&report).await.unwrap();
    let capabilities = json!({"name": "auth", "listen_host": "127.0.0.1", "listen_port": 9100, "listen_ssl": false,
                              "type": "active", "hostname": "vm", "pid": 27792});
    let member = json!({"group_id": "auth", "member_id": "vm_27792", "capabilities": capabilities});
    assert_eq!(members("auth").await[0], member);
    let unknown = call("GET", "/service_registry/groups/nope/members", None, token).await;
    assert_eq!((unknown.status, unknown.fault().as_str()), (404, "Group with ID \"nope\" not found."));
    assert_eq!(call("DELETE", "/cluster/members/n2", None, token).await.status, 204);
    assert_eq!(call("DELETE", "/cluster/members/n1", None, token).await.status, 409);
    assert_eq!(call("DELETE", "/cluster/members/n9", None, token).await.status, 404);
    assert_eq!(*group.0.lock(), ["n2"]);
    let moved = call("POST", "/cluster/transfer", Some(json!({"to": "n3"})), token).await;
    assert_eq!((moved.status, moved.text.as_str()), (200, r#"{"leader":"n3"}"#));
    assert_eq!(call("POST", "/cluster/transfer", Some(json!({"to": 3})), token).await.status, 400);
    let leaderless = call("POST", "/cluster/transfer", None, token).await;
    assert_eq!((leaderless.status, leaderless.header("retry-after")), (503, Some("2")));
}

#[tokio::test]
async fn nodes_tell_how_they_are() {
    let server = Server::start_options(|options| options.cluster = Some(Arc::new(Group::default()))).await;
    let state = |node: &str| NodeState {
        id: NodeState::derive_id(node),
        node: node.to_owned(),
        version: "0.9.0".to_owned(),
        running: 3,
        slots: 60,
        cordoned_at: None,
        dependencies: vec![Dependency {
            name: "bus".to_owned(),
            ready: false,
            detail: "gone".to_owned(),
            warning: None,
        }],
        reported_at: server.now(),
    };
    for node in ["n1", "n2"] {
        server.services.store.insert(&state(node)).await.unwrap();
    }
    let nodes = server.get("/v1/cluster/nodes").await.json();
    let seen = |node: usize, key: &str| nodes[node][key].clone();
    assert_eq!([0, 1, 2].map(|node| seen(node, "name")), ["n1", "n2", "n3"]);
    assert_eq!([0, 1, 2].map(|node| seen(node, "is_up")), [true, true, false]);
    assert_eq!([0, 1, 2].map(|node| seen(node, "is_leader")), [true, false, false]);
    // The node that answers knows its own state better than the store does.
    assert_eq!(nodes[0]["state"]["dependencies"][0], json!({"name": "store", "ready": true, "detail": "ok"}));
    assert_eq!((&nodes[1]["state"]["running"], &nodes[1]["state"]["version"]), (&json!(3), &json!("0.9.0")));
    assert_eq!(nodes[1]["state"]["dependencies"][0]["detail"], "gone");
    assert_eq!(nodes[2]["state"], Value::Null);
}

#[tokio::test]
async fn work_is_counted_with_what_waits_longest() {
    let server = Server::start().await;
    server.action("acme", "deploy", "noop", json!({})).await;
    assert_eq!(server.get("/v1/cluster/work").await.json()["oldest"], Value::Null);
    let first = server.post("/v1/executions", json!({"action": "acme.deploy"})).await.json();
    server.post("/v1/executions", json!({"action": "acme.deploy"})).await;
    let work = server.get("/v1/cluster/work").await.json();
    assert_eq!((&work["counts"]["requested"], &work["counts"]["running"]), (&json!(2), &json!(0)));
    assert_eq!((&work["oldest"]["id"], &work["oldest"]["action"]), (&first["id"], &json!("acme.deploy")));
}

#[tokio::test]
async fn a_node_on_its_own_has_no_such_paths() {
    let server = Server::start().await;
    let request = server.client.get(format!("{}/v1/cluster/status", server.api));
    let answered = request.header("X-Auth-Token", &server.token).send().await.unwrap();
    assert_eq!(answered.status(), 404);
}

#[derive(Debug, Default)]
struct Switch {
    away: AtomicBool,
    stopping: AtomicBool,
}

#[async_trait]
impl Readiness for Switch {
    async fn check(&self) -> Vec<Dependency> {
        let ready = !self.away.load(Ordering::Relaxed);
        vec![Dependency { name: "store".to_owned(), ready, detail: String::new(), warning: None }]
    }

    fn refusal(&self) -> Option<String> {
        self.away.load(Ordering::Relaxed).then(|| "store".to_owned())
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }
}

#[tokio::test]
async fn a_lost_dependency_is_a_503_at_once_and_heals() {
    let switch = Arc::new(Switch::default());
    let server = Server::start_options(|options| options.readiness = switch.clone()).await;
    let get = async |path: &str| {
        let request = server.client.get(format!("{}{path}", server.combined));
        answer(request.header("X-Auth-Token", &server.token).send().await.unwrap()).await
    };
    assert_eq!(get("/api/v1/actions").await.status, 200);
    switch.away.store(true, Ordering::Relaxed);
    for path in ["/api/v1/actions", "/auth/v1/sso", "/stream/v1/stream", "/healthz/ready"] {
        let answered = get(path).await;
        assert_eq!((answered.status, answered.header("retry-after")), (503, Some("2")), "{path}");
    }
    assert!(get("/api/v1/actions").await.text.contains("store is unavailable"));
    assert_eq!(get("/healthz/live").await.status, 200);
    switch.away.store(false, Ordering::Relaxed);
    let served = get("/api/v1/actions").await;
    assert_eq!((served.status, served.header("connection")), (200, None));
    switch.stopping.store(true, Ordering::Relaxed);
    let last = get("/api/v1/actions").await;
    assert_eq!((last.status, last.header("connection")), (200, Some("close")));
}
