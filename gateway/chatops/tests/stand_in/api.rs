//! The API of a node, as far as commands need it.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::StatusCode;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::api::ApiAddress;

/// Starts an API that gives these answers, one for each request: a status, after a delay.
pub async fn start_api(answers: &[(StatusCode, Duration)]) -> ApiAddress {
    let answers = Arc::new(Mutex::new(VecDeque::from(answers.to_vec())));
    let answer = move || {
        let (status, delay) = answers.lock().unwrap().pop_front().expect("one request for each answer");
        async move {
            tokio::time::sleep(delay).await;
            (status, Json(json!({"results": [{"execution": {"id": "e1"}, "message": "on it"}]})))
        }
    };
    serve(Router::new().fallback(answer)).await
}

/// Starts an API that acknowledges each command with the command in square brackets.
pub async fn start_echo_api() -> ApiAddress {
    let answer = |Json(body): Json<Value>| async move {
        let message = format!("[{}]", super::text(&body["command"]));
        Json(json!({"results": [{"execution": {"id": "e1"}, "message": message}]}))
    };
    serve(Router::new().fallback(answer)).await
}

async fn serve(router: Router) -> ApiAddress {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/v1", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    ApiAddress { url, socket: None }
}
