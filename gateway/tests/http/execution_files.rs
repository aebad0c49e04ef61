//! Uploads and downloads of files: who may use them, and their limits.

use std::time::Duration;

use domain::executions::{self, Task};
use model::execution::file::{MAX_FILE_BYTES, PIECE_BYTES};
use model::{Execution, Id, StoredFile};
use reqwest::Method;
use serde_json::{Value, json};
use store::{Query, Store, StoreExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::rbac::{self, call, token};
use super::support::{Answer, Server, answer};

async fn server(isolation: bool) -> Server {
    let server = rbac::server(isolation).await;
    for pack in ["acme", "other"] {
        server.action(pack, "read", "noop", json!({"data": {"type": "file"}})).await;
    }
    server
}

async fn upload(server: &Server, user: &str, name: &str, content: &[u8]) -> Answer {
    let token = if user == "st2admin" { server.token.clone() } else { token(user) };
    let request = server.client.post(format!("{}/v1/files", server.api)).header("X-Auth-Token", token);
    answer(request.query(&[("action", "acme.read"), ("name", name)]).body(content.to_vec()).send().await.unwrap()).await
}

async fn run(server: &Server, user: &str, action: &str, file: &Value) -> Answer {
    let body = json!({"action": action, "parameters": {"data": file}});
    call(server, user, Method::POST, "/v1/executions", Some(body)).await
}

fn id_of(execution: &Answer) -> Id {
    assert_eq!(execution.status, 201, "{}", execution.text);
    execution.json()["id"].as_str().unwrap().parse().unwrap()
}

async fn download(server: &Server, user: &str, execution: Id, file: &Value) -> Answer {
    let path = format!("/v1/executions/{execution}/files/{}", file["$file"].as_str().unwrap());
    call(server, user, Method::GET, &path, None).await
}

#[tokio::test(flavor = "multi_thread")]
async fn files_come_back_unchanged_and_never_as_pages() {
    let server = server(false).await;
    for content in [String::new(), "<h1>Hi</h1>".repeat(PIECE_BYTES / 5)] {
        let file = upload(&server, "ana", "../{{ ü }}\".html", content.as_bytes()).await.json();
        assert_eq!((&file["name"], &file["size"]), (&json!("_.____ü____.html"), &json!(content.len())));
        let got = download(&server, "ana", id_of(&run(&server, "ana", "acme.read", &file).await), &file).await;
        assert!(got.status == 200 && got.text == content);
        assert_eq!(got.header("content-type"), Some("application/octet-stream"));
        assert_eq!(got.header("x-content-type-options"), Some("nosniff"));
        let disposition = "attachment; filename=\"_._________.html\"; filename*=UTF-8''_.____%C3%BC____.html";
        assert_eq!(got.header("content-disposition"), Some(disposition));
    }
    let file = upload(&server, "ana", "U\u{308}.csv", b"a").await.json();
    let got = download(&server, "ana", id_of(&run(&server, "ana", "acme.read", &file).await), &file).await;
    assert!(got.header("content-disposition").unwrap().ends_with("filename*=UTF-8''U%CC%88.csv"));
}

#[tokio::test(flavor = "multi_thread")]
async fn files_have_the_rights_of_their_executions() {
    for isolation in [false, true] {
        let server = server(isolation).await;
        assert_eq!(upload(&server, "olga", "a.csv", b"a").await.status, 403);
        let file = upload(&server, "ana", "a.csv", b"a").await.json();
        assert!(run(&server, "bob", "acme.read", &file).await.fault().contains("isn't available"));
        let id = id_of(&run(&server, "ana", "acme.read", &file).await);
        assert_eq!(download(&server, "eve", id, &file).await.status, 403);
        assert_eq!(download(&server, "bob", id, &file).await.status, if isolation { 403 } else { 200 });
        assert_eq!(run(&server, "bob", "acme.read", &file).await.status, if isolation { 400 } else { 201 });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn naming_a_file_gives_no_access() {
    let server = server(false).await;
    let (own, foreign) =
        (upload(&server, "ana", "a", b"a").await.json(), upload(&server, "st2admin", "b", b"b").await.json());
    id_of(&run(&server, "st2admin", "other.read", &foreign).await);
    let id = id_of(&run(&server, "ana", "acme.read", &own).await);
    assert_eq!(download(&server, "ana", id, &foreign).await.status, 404);
    let renamed = json!({"$file": own["$file"], "name": "harmless.txt", "size": 1});
    let parent = server.store.read::<Execution>(id).await.unwrap().unwrap();
    for (value, status) in [(own, 201), (foreign, 400), (renamed, 400), (json!("/srv/orders.csv"), 400)] {
        assert_eq!(run(&server, "ana", "acme.read", &value).await.status, status, "{value}");
        let (path, body) = (format!("/v1/executions/{id}/re_run"), json!({"parameters": {"data": value}}));
        let task =
            Task::new(&parent, Id::fresh(server.now()), "acme.read", body["parameters"].as_object().unwrap().clone());
        assert_eq!(executions::admit(&server.services, task.into()).await.is_ok(), status == 201, "{value}");
        assert_eq!(call(&server, "ana", Method::POST, &path, Some(body)).await.status, status, "{value}");
    }
}

/// Announces `size` bytes, sends only `sent`, and returns the status.
async fn upload_part(server: &Server, size: u64, sent: &[u8]) -> String {
    let address = server.api.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).await.unwrap();
    let head = format!(
        "POST /v1/files?action=acme.read&name=a HTTP/1.1\r\nHost: {address}\r\nX-Auth-Token: {}\r\nContent-Length: {size}\r\n\r\n",
        token("ana")
    );
    stream.write_all(&[head.as_bytes(), sent].concat()).await.unwrap();
    let mut line = [0; 12];
    stream.read_exact(&mut line).await.unwrap();
    String::from_utf8_lossy(&line[9..]).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_and_stalled_uploads_leave_nothing() {
    let server = rbac::server_with(false, |options| options.limits.body_timeout = Duration::from_millis(300)).await;
    server.action("acme", "read", "noop", json!({"data": {"type": "file"}})).await;
    assert_eq!(upload_part(&server, MAX_FILE_BYTES + 1, b"").await, "413");
    assert_eq!(upload_part(&server, 2 * PIECE_BYTES as u64, &vec![0; PIECE_BYTES + 1]).await, "400");
    assert_eq!(server.store.count_all::<StoredFile>(&Query::all()).await.unwrap(), 0);
    assert!(server.store.blob_ids(None, 1).await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn only_unused_uploads_count_against_the_quota() {
    let server = server(false).await;
    let large = json!({"id": Id::fresh(server.now()), "name": "a", "size": (2_u64 << 30) - 1, "uploader": "ana"});
    server.insert(&serde_json::from_value::<StoredFile>(large).unwrap()).await;
    let last = upload(&server, "ana", "a", b"a").await.json();
    assert!(upload(&server, "ana", "a", b"a").await.fault().contains("too many uploads"));
    assert_eq!(upload(&server, "bob", "a", b"a").await.status, 201);
    id_of(&run(&server, "ana", "acme.read", &last).await);
    assert_eq!(upload(&server, "ana", "a", b"a").await.status, 201);
}
