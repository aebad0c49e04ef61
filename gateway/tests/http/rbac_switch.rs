//! Turning RBAC on while the gateway runs, direct assignments, and shares.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use domain::{ClusterNodes, Feature, Parts, Services, Settings};
use gateway::Access;
use model::{NodeReport, RbacObstacle};
use reqwest::Method;
use serde_json::{Value, json};
use store::StoreExt;

use super::rbac::{call, token};
use super::stream::Reader;
use super::support::{Answer, Server};

const SWITCH: &str = "/v1/rbac/switch";
const ASSIGNMENTS: &str = "/v1/rbac/role_assignments";

async fn server_with(create_services: impl FnOnce(Parts) -> Arc<Services>) -> Server {
    let server =
        Server::start_custom(Settings::default(), |store| Access::switched(store, false), create_services, |_| {})
            .await;
    server.user("ana").await;
    server.add_token(&token("ana"), "ana", Duration::from_secs(3600)).await;
    for name in ["shared", "other"] {
        server.action("acme", name, "noop", json!({})).await;
    }
    server
}

async fn enable(server: &Server) -> Answer {
    server.call(Method::PUT, SWITCH, Some(json!({"enabled": true}))).await
}

async fn run(server: &Server, user: &str, action: &str) -> Answer {
    call(server, user, Method::POST, "/v1/executions", Some(json!({"action": action}))).await
}

fn path_of(list: &str, document: &Value) -> String {
    format!("{list}/{}", document["id"].as_str().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_limits_the_sessions_keys_and_streams_that_it_previewed() {
    let server = server_with(Services::new).await;
    let key = server.post("/v1/apikeys", json!({"user": "ana"})).await.json();
    let with_key = async || {
        let request = server.client.get(format!("{}/v1/actions", server.api));
        request.header("St2-Api-Key", key["key"].as_str().unwrap()).send().await.unwrap().status().as_u16()
    };
    let stream = Reader::open_with_token(&server, "/v1/stream", &token("ana")).await;
    assert_eq!(run(&server, "ana", "acme.shared").await.status, 201);

    let plan = server.get(SWITCH).await.json()["plan"].take();
    let ana = json!({"name": "ana", "roles": [], "api_keys": 1, "rules": [], "has_unfinished_executions": true});
    assert_eq!(plan["limited_users"], json!([ana]));
    let kept: Vec<_> = plan["assignments"].as_array().unwrap().iter().map(|row| row["user"].clone()).collect();
    assert_eq!(kept, ["st2admin", "stanley", "sensor_service"]);
    assert_eq!(with_key().await, 200);

    for _ in 0..2 {
        assert_eq!(enable(&server).await.json()["enabled_by"], "st2admin");
    }
    assert!(server.services.rbac.is_on());
    assert_eq!((with_key().await, run(&server, "ana", "acme.shared").await.status), (403, 403));
    assert_eq!(run(&server, "st2admin", "acme.other").await.status, 201);
    assert!(!stream.rest().await.contains("acme.other"));
    assert_eq!(server.call(Method::PUT, SWITCH, Some(json!({"enabled": false}))).await.status, 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_without_messages_follows_and_one_without_the_store_grants_nothing() {
    let server = server_with(Services::new).await;
    let [deaf, cut_off] = [(); 2].map(|()| Access::switched(server.store.clone(), false));
    for node in [&deaf, &cut_off] {
        assert!(node.grants("ana").await.unwrap().is_admin());
    }
    assert_eq!(enable(&server).await.status, 200);
    let notice = async {
        let rbac = deaf.for_domain();
        while rbac.current_rights().await.unwrap().is_none() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        assert!(!deaf.grants("ana").await.unwrap().is_admin());
        server.store.close().await;
        while cut_off.grants("ana").await.is_ok_and(|grants| grants.is_admin()) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), notice).await.unwrap();
}

#[derive(Debug)]
struct OlderNodes;

impl ClusterNodes for OlderNodes {
    fn name(&self) -> &str {
        "n1"
    }

    fn nodes_with_packs(&self) -> Option<Vec<String>> {
        None
    }

    fn supports(&self, feature: Feature) -> bool {
        feature.since < Feature::RBAC_SWITCH.since
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_that_would_not_enforce_roles_block_the_switch() {
    let mixed = server_with(|parts| Services::new(Parts { nodes: Some(Arc::new(OlderNodes)), ..parts })).await;
    for refused in [enable(&mixed).await, mixed.post("/v1/rbac/shares/acme.shared", json!({"user": "ana"})).await] {
        assert!(refused.fault().contains("until all nodes"), "{}", refused.text);
    }
    let server = server_with(Services::new).await;
    for (obstacle, reason, with_consent) in [
        (RbacObstacle::ConfiguredOff, "n2 sets rbac.enable = false", 409),
        (RbacObstacle::NoAuthentication, "n2 sets auth.enable = false", 409),
        (RbacObstacle::ForbiddenNodeUser, "system.user_required", 409),
        (RbacObstacle::NodeUser, "On n2, actions run as the node's own user", 200),
    ] {
        let report = NodeReport {
            id: NodeReport::derive_id("n2"),
            node: "n2".to_owned(),
            hostname: "vm".to_owned(),
            pid: 1,
            listens: BTreeMap::new(),
            key_file: String::new(),
            rbac_obstacle: Some(obstacle),
        };
        server.insert(&report).await;
        let refused = enable(&server).await;
        assert!(refused.fault().contains(reason), "{}", refused.text);
        assert_eq!(server.get(ASSIGNMENTS).await.json(), json!([]));
        let consent = json!({"enabled": true, "allow_node_user": true});
        assert_eq!(server.call(Method::PUT, SWITCH, Some(consent)).await.status, with_consent);
        server.services.store.remove::<NodeReport>(report.id).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn share_gives_one_action_and_outlasts_definitions() {
    let server = server_with(Services::new).await;
    enable(&server).await;
    let shares = "/v1/rbac/shares/acme.shared";
    assert_eq!(server.post(shares, json!({"user": "anna"})).await.status, 400);
    for _ in 0..2 {
        assert_eq!(server.post(shares, json!({"user": "ana"})).await.json()["users"], json!(["ana"]));
    }
    assert_eq!(server.get("/v1/rbac/definitions").await.json()["assignments"], json!([]));
    let namesake = json!({"roles": [
        {"name": "shared:acme.shared", "permission_grants": [{"permission_types": ["action_list"]}]},
    ]});
    assert_eq!(server.post("/v1/rbac/definitions/check", namesake.clone()).await.json()["keeps_admin"], true);
    assert_eq!(server.call(Method::PUT, "/v1/rbac/definitions", Some(namesake)).await.json()["assignments_removed"], 0);

    let start = async |user: &str, action: &str| path_of("/v1/executions", &run(&server, user, action).await.json());
    let own = start("ana", "acme.shared").await;
    let (of_admin, other) = (start("st2admin", "acme.shared").await, start("st2admin", "acme.other").await);
    let last = call(&server, "ana", Method::GET, "/v1/executions/last", None).await;
    assert_eq!(path_of("/v1/executions", &last.json()), own);
    let forged = call(&server, "ana", Method::PUT, &own, Some(json!({"status": "failed"}))).await;
    assert_eq!((forged.status, run(&server, "ana", "acme.other").await.status), (403, 403));
    for (method, path, status) in [
        (Method::GET, own.as_str(), 200),
        (Method::GET, &of_admin, 200),
        (Method::DELETE, &own, 200),
        (Method::DELETE, &of_admin, 403),
        (Method::GET, &other, 403),
        (Method::GET, "/v1/executions", 403),
        (Method::GET, "/v1/actions", 403),
        (Method::GET, shares, 403),
    ] {
        assert_eq!(call(&server, "ana", method.clone(), path, None).await.status, status, "{method} {path}");
    }
    for status in [204, 404] {
        assert_eq!(server.call(Method::DELETE, &format!("{shares}/ana"), None).await.status, status);
    }
    assert_eq!(run(&server, "ana", "acme.shared").await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_assignment_ends_with_its_role_and_the_last_administrator_stays() {
    let server = server_with(Services::new).await;
    enable(&server).await;
    let define = async |definitions: Value| server.call(Method::PUT, "/v1/rbac/definitions", Some(definitions)).await;
    let assign = async |role: &str| server.post(ASSIGNMENTS, json!({"user": "ana", "role": role})).await.status;
    assert_eq!(assign("ops").await, 400);
    define(json!({"roles": [{"name": "ops"}]})).await;
    assert_eq!(assign("ops").await, 200);
    assert_eq!(define(json!({})).await.json()["assignments_removed"], 1);

    let own = path_of(ASSIGNMENTS, &server.get(&format!("{ASSIGNMENTS}?user=st2admin")).await.json()[0]);
    assert_eq!(server.call(Method::DELETE, &own, None).await.status, 409);
    assert_eq!(assign("admin").await, 200);
    // She has a token, but no password.
    assert_eq!(server.call(Method::DELETE, &own, None).await.status, 409);
    assert_eq!(server.post("/v1/users", json!({"name": "zoe", "password": "a long passphrase"})).await.status, 201);
    assert_eq!(server.post(ASSIGNMENTS, json!({"user": "zoe", "role": "admin"})).await.status, 200);
    assert_eq!(server.call(Method::DELETE, &own, None).await.status, 204);
    assert_eq!(server.get(SWITCH).await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn share_reveals_nothing_of_the_installation() {
    let server = server_with(Services::new).await;
    enable(&server).await;
    server.post("/v1/users", json!({"name": "zoe", "password": "a long passphrase"})).await;
    server.add_token(&token("zoe"), "zoe", Duration::from_secs(3600)).await;
    let check = async |user: &str, is_refused: bool| {
        for path in ["cluster/status", "cluster/nodes", "cluster/redundancy", "triggers", "triggertypes"] {
            let status = call(&server, user, Method::GET, &format!("/v1/{path}"), None).await.status;
            assert_eq!(status == 403, is_refused, "{user} gets {status} for {path}");
        }
    };
    check("zoe", true).await;
    check("ana", false).await;
    server.post("/v1/rbac/shares/acme.shared", json!({"user": "ana"})).await;
    check("ana", true).await;
    server.post(ASSIGNMENTS, json!({"user": "ana", "role": "observer"})).await;
    check("ana", false).await;

    let applied = server.call(Method::PUT, "/v1/rbac/definitions", Some(json!({}))).await;
    let warnings = applied.header("x-squall-warnings").unwrap();
    assert!(warnings.contains("unassign ana observer") && !warnings.contains("role admin"), "{warnings}");
}
