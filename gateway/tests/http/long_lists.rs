//! Lists that are read and sent in several pages.

use std::collections::HashSet;
use std::io::Read;

use flate2::read::GzDecoder;
use model::trigger::InstanceStatus;
use model::{Id, Timestamp, Trigger, TriggerInstance};
use serde_json::{Value, json};
use store::{Batch, Store};

use super::support::Server;

/// Adds trigger instances that are one second apart, each with a payload of `size` bytes.
async fn fill(server: &Server, count: usize, size: usize) -> Vec<Id> {
    let mut ids = Vec::new();
    let mut batch = Batch::new();
    for n in 0..count {
        let at = Timestamp::from_micros(1_700_000_000_000_000 + n as i64 * 1_000_000);
        let instance = TriggerInstance {
            id: Id::fresh(at),
            trigger: format!("acme.t{}", n % 3),
            payload: json!({"n": n, "text": "x".repeat(size)}).into(),
            occurrence_time: at,
            status: if n % 2 == 0 { InstanceStatus::Processed } else { InstanceStatus::Pending },
            trace_context: None,
            check_at: None,
            failure_reason: None,
            caused_by: None,
            only_rule: None,
            started_by: None,
            team: None,
        };
        ids.push(instance.id);
        batch.insert(&instance);
    }
    server.store.commit(batch).await.unwrap();
    ids
}

fn ids(list: &Value) -> Vec<Id> {
    list.as_array().unwrap().iter().map(|item| item["id"].as_str().unwrap().parse().unwrap()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn long_list_equals_its_pages() {
    let server = Server::start().await;
    let made = fill(&server, 1_100, 10).await;
    for query in [
        "sort=trigger",
        "sort=-timestamp_gt",
        "include_attributes=status,payload",
        "trigger=acme.t1&include_attributes=trigger",
        "timestamp_gt=2023-11-14T22:20:00.000000Z",
    ] {
        let long = server.get(&format!("/v1/triggerinstances?limit=2000&{query}")).await;
        let total = long.header("x-total-count").unwrap().to_owned();
        assert_eq!(long.header("x-limit"), Some("2000"));
        let mut pages = Vec::new();
        for offset in (0..1_200).step_by(97) {
            let page = server.get(&format!("/v1/triggerinstances?limit=97&offset={offset}&{query}")).await;
            assert_eq!(page.status, 200, "{}", page.text);
            pages.extend(page.json().as_array().unwrap().clone());
        }
        assert!(pages.len() > 300 && pages.len().to_string() == total, "{query}: {} of {total}", pages.len());
        assert_eq!(long.json(), Value::from(pages), "{query}");
    }
    let newest_first: Vec<Id> = made.into_iter().rev().collect();
    assert_eq!(ids(&server.get("/v1/triggerinstances?limit=-1").await.json()), newest_first);
}

#[tokio::test(flavor = "multi_thread")]
async fn long_list_under_writes_has_what_stays_once_and_in_order() {
    let server = Server::start().await;
    let made = fill(&server, 900, 100).await;
    let (gone, stay): (Vec<Id>, Vec<Id>) = made.iter().partition(|id| made.binary_search(id).unwrap() % 3 == 0);
    let store = server.store.clone();
    let removing = tokio::spawn(async move {
        for id in gone {
            let mut batch = Batch::new();
            batch.delete::<TriggerInstance>(id, None);
            store.commit(batch).await.unwrap();
        }
    });
    let mut lists = 0;
    while lists == 0 || !removing.is_finished() {
        let found = ids(&server.get("/v1/triggerinstances?limit=900").await.json());
        let lasting: Vec<Id> = found.iter().copied().filter(|id| stay.binary_search(id).is_ok()).collect();
        assert_eq!(lasting, stay.iter().rev().copied().collect::<Vec<_>>());
        assert_eq!(found.iter().collect::<HashSet<_>>().len(), found.len());
        lists += 1;
    }
    removing.await.unwrap();
}

/// Number and size of trigger instances whose list is too long to be sent as a whole, and for the buffers of a
/// connection.
const STREAMED: (usize, usize) = (300, 120_000);

#[tokio::test(flavor = "multi_thread")]
async fn streamed_list_is_complete_with_and_without_compression() {
    let server = Server::start().await;
    let made = fill(&server, STREAMED.0, STREAMED.1).await;
    let newest_first: Vec<Id> = made.into_iter().rev().collect();
    let plain = server.get("/v1/triggerinstances?limit=1000").await;
    assert_eq!((plain.header("content-length"), plain.header("x-total-count")), (None, Some("300")));
    assert_eq!(ids(&plain.json()), newest_first);
    let request = server.client.get(format!("{}/v1/triggerinstances?limit=1000", server.api));
    let request = request.header("X-Auth-Token", &server.token).header("Accept-Encoding", "gzip");
    let packed = request.send().await.unwrap();
    assert_eq!(packed.headers()["content-encoding"], "gzip");
    let mut text = String::new();
    GzDecoder::new(&*packed.bytes().await.unwrap()).read_to_string(&mut text).unwrap();
    assert!(text == plain.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn list_that_breaks_off_does_not_look_complete() {
    let server = Server::start().await;
    fill(&server, STREAMED.0, STREAMED.1).await;
    let request = server.client.get(format!("{}/v1/triggerinstances?limit=1000", server.api));
    let mut answer = request.header("X-Auth-Token", &server.token).send().await.unwrap();
    assert_eq!(answer.status(), 200);
    let mut text = answer.chunk().await.unwrap().unwrap().to_vec();
    server.store.close().await;
    let error = loop {
        match answer.chunk().await {
            Ok(Some(part)) => text.extend_from_slice(&part),
            Ok(None) => panic!("the answer ended as if it were complete, after {} bytes", text.len()),
            Err(error) => break error,
        }
    };
    assert!(error.is_body() || error.is_decode(), "{error:?}");
    assert!(text.starts_with(b"[{") && serde_json::from_slice::<Value>(&text).is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_obey_max_rows_and_name_it() {
    let server = Server::start_with(|limits| limits.max_rows = 4).await;
    fill(&server, 5, 1).await;
    for name in ["a", "b", "c", "d", "e"] {
        let body = json!({"name": name, "value": "1"});
        assert_eq!(server.call(reqwest::Method::PUT, &format!("/v1/keys/{name}"), Some(body)).await.status, 200);
        let trigger: Trigger = serde_json::from_value(json!({
            "id": Id::of_content(name.as_bytes()), "uid": name, "ref": format!("acme.{name}"), "pack": "acme",
            "name": name, "type": "acme.type", "parameters": {"url": name}, "created_at": server.now(),
        }))
        .unwrap();
        server.insert(&trigger).await;
    }
    for path in ["/v1/keys", "/v1/keys?limit=-1", "/v1/keys?limit=5", "/v1/triggerinstances", "/v1/triggers"] {
        let refused = server.get(path).await;
        assert_eq!(refused.status, 400, "{path}: {}", refused.text);
        assert!(refused.fault().contains("More than 4 records") && refused.fault().contains("api.max_rows"), "{path}");
    }
    for path in ["/v1/keys?limit=4", "/v1/keys?offset=1", "/v1/triggerinstances?limit=4"] {
        let page = server.get(path).await;
        assert_eq!(page.json().as_array().unwrap().len(), 4, "{path}");
    }
}
