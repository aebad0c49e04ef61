//! The API of a node, as far as commands need it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::StatusCode;
use axum::{Json, Router};
use model::{Id, Timestamp};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::ApiAddress;

/// Starts an API that gives these answers, one for each request: a status, after a delay.
pub async fn start_api(answers: &[(StatusCode, Duration)]) -> ApiAddress {
    let answers = Arc::new(Mutex::new(VecDeque::from(answers.to_vec())));
    let answer = move || {
        let (status, delay) = answers.lock().unwrap().pop_front().expect("one request for each answer");
        async move {
            tokio::time::sleep(delay).await;
            (status, Json(acknowledgement("on it")))
        }
    };
    serve(Router::new().fallback(answer)).await
}

/// Starts an API that acknowledges each command with the command in square brackets.
pub async fn start_echo_api() -> ApiAddress {
    let answer = |Json(body): Json<Value>| async move {
        let message = format!("[{}]", super::text(&body["command"]));
        Json(acknowledgement(&message))
    };
    serve(Router::new().fallback(answer)).await
}

/// Returns the response to a command whose alias acknowledges it with this message alone.
fn acknowledgement(message: &str) -> Value {
    let (id, at) = (Id::of_content(b"e1"), Timestamp::default());
    let liveaction = json!({
        "id": id, "action": "p.a", "action_is_workflow": false, "parameters": {}, "callback": {}, "runner_info": {}
    });
    let execution =
        json!({"id": id, "status": "requested", "start_timestamp": at, "liveaction": liveaction, "web_url": "u"});
    let alias = json!({
        "id": id, "uid": "", "ref": "p.a", "pack": "p", "name": "a", "action_ref": "p.a", "ack": {"append_url": false}
    });
    json!({"results": [{"execution": execution, "actionalias": alias, "message": message}]})
}

async fn serve(router: Router) -> ApiAddress {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v1", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    ApiAddress { url, socket: None }
}
