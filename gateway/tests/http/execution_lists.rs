//! Order, pages and rows of lists of executions.

use std::time::Duration;

use model::{Execution, Id, Status};
use serde_json::json;
use store::StoreExt;

use super::support::Server;

/// Returns a server with an execution that was requested an hour ago, as a pattern for others.
async fn with_execution() -> (Server, Execution) {
    let server = Server::start().await;
    server.action("acme", "noop", "noop", json!({})).await;
    let made = server.post("/v1/executions", json!({"action": "acme.noop"})).await.json();
    let id: Id = made["id"].as_str().unwrap().parse().unwrap();
    let mut pattern = server.services.store.read::<Execution>(id).await.unwrap().unwrap().doc;
    assert!(server.services.store.remove::<Execution>(id).await.unwrap());
    pattern.start_timestamp = server.now().saturating_sub(Duration::from_secs(3600));
    (server, pattern)
}

/// Adds an execution that began `start` seconds after the pattern, and took `seconds` if it has succeeded.
async fn add(server: &Server, pattern: &Execution, start: u64, seconds: Option<u64>) -> String {
    let start_timestamp = pattern.start_timestamp.saturating_add(Duration::from_secs(start));
    let execution = Execution {
        id: Id::fresh(start_timestamp),
        liveaction_id: Id::fresh(start_timestamp),
        start_timestamp,
        end_timestamp: seconds.map(|seconds| start_timestamp.saturating_add(Duration::from_secs(seconds))),
        status: if seconds.is_some() { Status::Succeeded } else { Status::Running },
        ..pattern.clone()
    };
    server.insert(&execution).await;
    execution.id.to_string()
}

async fn ids(server: &Server, query: &str) -> Vec<String> {
    let list = server.get(&format!("/v1/executions?{query}")).await;
    assert_eq!(list.status, 200, "{query}: {}", list.text);
    list.json().as_array().unwrap().iter().map(|row| row["id"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_are_sorted_by_duration() {
    let (server, pattern) = with_execution().await;
    let short = add(&server, &pattern, 0, Some(5)).await;
    let long = add(&server, &pattern, 1, Some(50)).await;
    let late = add(&server, &pattern, 3, None).await;
    let early = add(&server, &pattern, 2, None).await;
    assert_eq!(ids(&server, "parent=null&sort=-elapsed").await, [long.clone(), short.clone()]);
    assert_eq!(ids(&server, "view=row&sort=elapsed").await, [short.clone(), long.clone()]);
    assert_eq!(ids(&server, &format!("view=row&sort=-elapsed&after={long}")).await, [short]);
    assert_eq!(ids(&server, "view=row&sort=-elapsed&min_seconds=9").await, std::slice::from_ref(&long));
    // Those that haven't ended yet have taken longest if they began first.
    assert_eq!(ids(&server, "status=running,paused&sort=-elapsed").await, [early.clone(), late.clone()]);
    assert_eq!(ids(&server, "view=row&sort_desc=true&min_seconds=9").await, [late, early, long]);
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_after_an_execution_have_all_others_once() {
    let (server, pattern) = with_execution().await;
    for start in [1, 2, 2, 2, 2, 3, 4] {
        add(&server, &pattern, start, Some(1)).await;
    }
    for order in ["sort_desc=true", "sort_asc=true", "sort=-elapsed", "sort_desc=true&min_seconds=1"] {
        let all = ids(&server, &format!("view=row&{order}")).await;
        let mut paged = ids(&server, &format!("view=row&limit=2&{order}")).await;
        while let Some(last) = paged.last().cloned() {
            // An execution that is added meanwhile doesn't move the pages.
            let page = ids(&server, &format!("view=row&limit=2&{order}&after={last}")).await;
            if page.is_empty() {
                break;
            }
            paged.extend(page);
        }
        assert_eq!((paged.len(), &paged), (7, &all), "{order}");
    }
    let gone = server.get(&format!("/v1/executions?after={}", Id::fresh(server.now()))).await;
    assert!(gone.status == 400 && gone.fault().starts_with("There is no execution"), "{}", gone.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_are_found_by_the_beginning_of_their_id() {
    let (server, pattern) = with_execution().await;
    let first = add(&server, &pattern, 0, Some(1)).await;
    let second = add(&server, &pattern, 9, Some(1)).await;
    for (prefix, found) in [(&first[..8], &first), (&second[..20], &second), (&second[..], &second)] {
        assert_eq!(
            ids(&server, &format!("id={prefix}*&status=succeeded")).await,
            std::slice::from_ref(found),
            "{prefix}"
        );
    }
    for prefix in [&first[..7], "zzzzzzzz"] {
        assert_eq!(server.get(&format!("/v1/executions?id={prefix}*")).await.status, 400, "{prefix}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_advanced_filter_selects_by_any_field() {
    let server = Server::start_with(|limits| limits.max_rows = 6).await;
    let parameters = json!({"host": {"type": "string"}, "ports": {"type": "array"}, "pin": {"secret": true}});
    server.action("acme", "noop", "noop", parameters).await;
    server.action("acme", "other", "noop", json!({})).await;
    let run = async |action: &str, parameters: serde_json::Value| {
        let made = server.post("/v1/executions", json!({"action": action, "parameters": parameters})).await;
        assert_eq!(made.status, 201, "{}", made.text);
        made.json()["id"].as_str().unwrap().to_owned()
    };
    let first = run("acme.noop", json!({"host": "h1", "ports": [22, 80], "pin": "secret-pin"})).await;
    let mut second = Vec::new();
    for _ in 0..3 {
        second.push(run("acme.noop", json!({"host": "h2:80"})).await);
    }
    let other = run("acme.other", json!({})).await;

    let all = ids(&server, "filter=parameters.host:h2:80").await;
    assert!(all.len() == 3 && second.iter().all(|id| all.contains(id)), "{all:?}");
    let page = server.get("/v1/executions?filter=parameters.host:h2:80&limit=1&offset=1").await;
    assert_eq!((page.json()[0]["id"].as_str(), page.header("x-total-count")), (Some(all[1].as_str()), Some("3")));
    for filter in ["parameters.ports:80", "parameters.ports.0:22", "parameters.host:h1+action.pack:acme"] {
        assert_eq!(ids(&server, &format!("filter={filter}")).await, [first.as_str()], "{filter}");
    }
    for filter in ["parameters.ports.1:22", "parameters.host:h1+status:failed", "parameters.pin:secret-pin"] {
        assert!(ids(&server, &format!("filter={filter}")).await.is_empty(), "{filter}");
    }
    assert_eq!(ids(&server, "action=acme.noop&filter=action.ref:acme.other").await, [other.as_str()]);
    assert_eq!(ids(&server, "filter=parameters.host:h1&filter=action.pack:acme").await, [first.as_str()]);
    assert_eq!(ids(&server, "filter=").await.len(), 5);
    for (filter, fault) in [
        ("h2", "invalid format for filter \"h2\""),
        ("host:h2", "Cannot resolve field \"host\""),
        ("status.code:1", "Cannot resolve field \"code\""),
    ] {
        let refused = server.get(&format!("/v1/executions?filter={filter}")).await;
        assert!(refused.status == 400 && refused.fault().starts_with(fault), "{}", refused.text);
    }

    // A search that can't see all executions says so, instead of returning too few.
    for _ in 0..2 {
        run("acme.other", json!({})).await;
    }
    let refused = server.get("/v1/executions?filter=liveaction.parameters.host:h1").await;
    assert!(refused.status == 400 && refused.fault().contains("narrow the search"), "{}", refused.text);
    assert_eq!(ids(&server, "filter=liveaction.parameters.host:h1&action=acme.noop").await, [first]);
}
