//! Searches that skip executions by their stored text.

use std::time::Duration;

use domain::executions::show::stored_text::StoredTextReader;
use model::resource::to_object;
use model::{Execution, Id, Resource, ResultValue, Status};
use rand::prelude::*;
use serde_json::{Value, json};
use store::StoreExt;

use super::support::Server;

const TEXTS: [&str; 8] = ["web1", "WEB10", "Köln", "İzmir", "a\"b", "C:\\tmp", "a/b\u{1}", "hunter22"];

/// Returns an execution that isn't stored, as a pattern for others.
async fn pattern(server: &Server) -> Execution {
    server.action("acme", "noop", "noop", json!({"host": {"type": "string"}, "pin": {"secret": true}})).await;
    let id = request(server, json!({})).await;
    let pattern = server.services.store.read::<Execution>(id).await.unwrap().unwrap().doc;
    assert!(server.services.store.remove::<Execution>(id).await.unwrap());
    Execution { status: Status::Succeeded, ..pattern }
}

async fn request(server: &Server, parameters: Value) -> Id {
    let made = server.post("/v1/executions", json!({"action": "acme.noop", "parameters": parameters})).await;
    made.json()["id"].as_str().unwrap().parse().unwrap()
}

/// Stores a copy that is older by `age` seconds. Its secrets are in clear, as an earlier release stored them.
async fn add(server: &Server, pattern: &Execution, age: u64, parameters: Value) -> Id {
    let start_timestamp = pattern.start_timestamp.saturating_sub(Duration::from_secs(age));
    let (id, liveaction_id) = (Id::fresh(start_timestamp), Id::fresh(start_timestamp));
    let parameters = to_object(&parameters).into();
    server.insert(&Execution { id, liveaction_id, start_timestamp, parameters, ..pattern.clone() }).await;
    id
}

/// Returns the ids from all responses of a search.
async fn search(server: &Server, name: &str, text: &str) -> Vec<Value> {
    let text: String = url::form_urlencoded::byte_serialize(text.as_bytes()).collect();
    let (mut ids, mut after) = (Vec::new(), String::new());
    loop {
        let found = server.get(&format!("/v1/executions?view=row&limit=100&{name}={text}{after}")).await;
        assert_eq!(found.status, 200, "{}", found.text);
        ids.extend(found.json().as_array().unwrap().iter().map(|row| row["id"].clone()));
        let Some(next) = found.header("x-next") else { return ids };
        after = format!("&after={next}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn searches_find_exactly_what_the_api_shows() {
    let server = Server::start().await;
    let (mut pattern, random) = (pattern(&server).await, &mut StdRng::seed_from_u64(1));
    for age in 1..=80 {
        pattern.status = if random.random_bool(0.2) { Status::Failed } else { Status::Succeeded };
        pattern.result = Some(ResultValue::Inline(json!({"host": TEXTS.choose(random), "exit_code": 3})));
        let mut parameters = json!({"host": TEXTS.choose(random)});
        if random.random_bool(0.3) {
            parameters["pin"] = "hunter22".into();
        }
        add(&server, &pattern, age, parameters).await;
    }
    request(&server, json!({"host": "hunter22", "pin": "hunter22"})).await;
    let all = server.get("/v1/executions?limit=100").await.json();
    let rows = server.get("/v1/executions?limit=100&view=row").await.json();
    let shown = || all.as_array().unwrap().iter().zip(rows.as_array().unwrap());
    assert_eq!(shown().count(), 81);
    for text in TEXTS.into_iter().chain(["KÖLN", "********", "Exit", "a\\\"b", "host\":\"w", "\\u0001"]) {
        let contains = |part: &str| part.to_lowercase().contains(&text.to_lowercase());
        let fitting = shown().filter(|(whole, row)| {
            let texts = [&whole["parameters"]["host"], &row["error"]];
            contains(&whole["parameters"].to_string()) || texts.into_iter().filter_map(Value::as_str).any(contains)
        });
        let expected = Vec::from_iter(fitting.map(|(_, row)| row["id"].clone()));
        assert_eq!(search(&server, "contains", text).await, expected, "{text}");
        for attribute in ["parameters", "result"] {
            let fitting = shown().filter(|(whole, _)| whole[attribute]["host"] == text);
            let expected = Vec::from_iter(fitting.map(|(_, row)| row["id"].clone()));
            let filter = format!("{attribute}.host:{text}");
            assert_eq!(search(&server, "filter", &filter).await, expected, "{filter}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_text_with_a_secret_is_never_searched() {
    let server = Server::start().await;
    let (pattern, reader) = (pattern(&server).await, StoredTextReader::default());
    let secret = json!({"host": "hunter22", "pin": "hunter22"});
    let inheriting = Execution { secrets: Some("sealed".to_owned()), ..pattern.clone() };
    for (id, expected) in [
        (request(&server, json!({"host": "web1"})).await, Some(r#"{"host":"web1"}"#)),
        (request(&server, secret.clone()).await, None),
        (add(&server, &pattern, 1, secret).await, None),
        (add(&server, &inheriting, 2, json!({"host": "hunter22"})).await, None),
    ] {
        let document = server.services.store.get(Execution::COLLECTION, id).await.unwrap().unwrap();
        assert_eq!(reader.read(&server.services, &document).await.map(|stored| stored.parameters), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_executions_do_not_count_as_rows() {
    let server = Server::start_with(|limits| limits.max_rows = 5).await;
    let (pattern, mut expected) = (pattern(&server).await, Vec::new());
    for age in 1..=2010 {
        // The first query of ids ends after 2,000.
        let is_wanted = [1, 2000, 2001, 2010].contains(&age);
        let id = add(&server, &pattern, age, json!({"host": if is_wanted { "db1" } else { "web1" }})).await;
        expected.extend(is_wanted.then(|| json!(id)));
    }
    assert_eq!(search(&server, "filter", "parameters.host:db1").await, expected);
    assert_eq!(search(&server, "contains", "db1").await, expected);
}
