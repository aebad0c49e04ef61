//! `rbac.filter_executions`: lists and the stream show only executions that the caller may view.

use domain::Settings;
use domain::triggers::{ACTION_TRIGGER, pending_instance};
use model::{Id, Role, RoleAssignment};
use reqwest::Method;
use serde_json::{Value, json};

use super::rbac::{call, server_with_settings, token};
use super::stream::Reader;
use super::support::Server;

async fn let_ana_list_events(server: &Server) {
    let id = Id::fresh(server.now());
    let role = json!({"id": id, "name": "events", "grants": [{"permission_types": ["trigger_list"]}]});
    server.insert(&serde_json::from_value::<Role>(role).unwrap()).await;
    let assignment = json!({"id": id, "user": "ana", "role": "events", "source": "test"});
    server.insert(&serde_json::from_value::<RoleAssignment>(assignment).unwrap()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_of_other_packs_are_hidden_if_filtered() {
    for filter_executions in [true, false] {
        let server = server_with_settings(false, Settings { filter_executions, ..Settings::default() }, |_| {}).await;
        let_ana_list_events(&server).await;
        let mut stream = Reader::open_with_token(&server, "/v1/stream", &token("ana")).await;
        for action in ["other.noop", "acme.noop"] {
            assert_eq!(server.post("/v1/executions", json!({"action": action})).await.status, 201);
        }
        let (id, payload) = (Id::fresh(server.now()), json!({"action_ref": "other.noop"}));
        server.insert(&pending_instance(&server.services, id, ACTION_TRIGGER, payload, server.now(), None)).await;

        assert_eq!(stream.until("acme.noop").await.contains("other.noop"), !filter_executions);
        for path in [
            "executions",
            "executions?view=row",
            "executions?action=other.noop",
            "executions/views/filters",
            "executions/views/histogram?by=action",
            "cluster/work",
            "triggerinstances",
        ] {
            for (user, sees_all) in [("olga", true), ("ana", !filter_executions)] {
                let got = call(&server, user, Method::GET, &format!("/v1/{path}"), None).await;
                assert_eq!((got.status, got.text.contains("other.noop")), (200, sees_all), "{user} {path}");
            }
        }
        let list = call(&server, "ana", Method::GET, "/v1/executions?limit=1", None).await;
        assert_eq!(list.json()[0]["action"]["ref"], Value::from("acme.noop"));
        assert_eq!(list.header("x-total-count"), Some(if filter_executions { "1" } else { "2" }));
    }
}
