//! Event streams, as clients read them.

use std::sync::Arc;
use std::time::Duration;

use bus::{Bus, Event};
use domain::executions::{Outcome, OutputPosition, append_output, claim, finish};
use model::{Claim, Execution, Id, OutputType, RunnerInfo, Status, User, Versioned};
use reqwest::{Method, Response};
use serde_json::{Value, json};
use store::StoreExt;

use super::support::Server;

/// Stream client: the response, and the text that was read so far.
pub struct Reader(Response, String);

impl Reader {
    pub async fn open(server: &Server, path: &str) -> Self {
        Self::open_with_token(server, path, &server.token).await
    }

    pub async fn open_with_token(server: &Server, path: &str, token: &str) -> Self {
        let request = server.client.get(format!("{}{path}", server.stream)).header("X-Auth-Token", token);
        let response = request.send().await.unwrap();
        assert_eq!(response.status(), 200);
        assert_eq!(response.headers()["content-type"], "text/event-stream; charset=UTF-8");
        assert_eq!(response.headers()["cache-control"], "no-cache");
        assert_eq!(response.headers()["x-accel-buffering"], "no");
        Self(response, String::new())
    }

    pub async fn until(&mut self, what: &str) -> &str {
        let read = async {
            while !self.1.contains(what) {
                match self.0.chunk().await.unwrap() {
                    Some(bytes) => self.1.push_str(std::str::from_utf8(&bytes).unwrap()),
                    None => panic!("ended before {what:?}: {}", self.1),
                }
            }
        };
        tokio::time::timeout(Duration::from_secs(10), read).await.unwrap_or_else(|_| panic!("no {what:?}: {}", self.1));
        &self.1
    }

    /// Reads the next bytes: heartbeats, if nothing happens.
    async fn more(&mut self) {
        let bytes = tokio::time::timeout(Duration::from_secs(10), self.0.chunk()).await.unwrap().unwrap();
        self.1.push_str(std::str::from_utf8(&bytes.unwrap()).unwrap());
    }

    pub async fn rest(mut self) -> String {
        let read = async {
            while let Some(bytes) = self.0.chunk().await.unwrap() {
                self.1.push_str(std::str::from_utf8(&bytes).unwrap());
            }
        };
        tokio::time::timeout(Duration::from_secs(10), read).await.unwrap();
        self.1
    }
}

/// Returns the names of the events, without heartbeats.
fn names(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("event: ")).collect()
}

pub async fn run(server: &Server) -> Versioned<Execution> {
    let made = server.post("/v1/executions", json!({"action": "acme.say"})).await.json();
    let id: Id = made["id"].as_str().unwrap().parse().unwrap();
    let execution = server.services.store.read::<Execution>(id).await.unwrap().unwrap();
    let by = Claim { node: "n".to_owned(), session: 1 };
    let info = RunnerInfo { hostname: "h".to_owned(), pid: 1 };
    (*claim(&server.services, &execution, by, info).await.unwrap()).clone()
}

pub async fn succeed(server: &Server, execution: &Versioned<Execution>) {
    let outcome =
        Outcome { status: Status::Succeeded, result: json!({"ok": true}).into(), context: Default::default() };
    finish(&server.services, execution, outcome).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_come_as_rows_on_request() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let mut rows = Reader::open(&server, "/v1/stream?view=row&events=st2.execution__*").await;
    rows.until("\n").await;
    let execution = run(&server).await;
    succeed(&server, &execution).await;
    let text = rows.until("\"succeeded\"").await.to_owned();
    let first = text.lines().find_map(|line| line.strip_prefix("data: ")).unwrap();
    let row: Value = serde_json::from_str(first).unwrap();
    let listed = server.get("/v1/executions?view=row").await.json()[0].clone();
    assert_eq!((&row["id"], &row["action"], &row["user"]), (&listed["id"], &listed["action"], &listed["user"]));
    assert!(row.get("liveaction").is_none() && first.len() < 800, "{first}");
}

#[tokio::test(flavor = "multi_thread")]
async fn events_are_framed_filtered_and_ended() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let mut all = Reader::open(&server, "/v1/stream").await;
    all.until("\n").await;
    assert!(all.1.starts_with('\n'));
    let mut other = Reader::open(&server, "/v1/stream?action_refs=core.other").await;
    other.until("\n").await;
    let mut announcements = Reader::open(&server, "/stream?events=st2.announcement__*").await;
    announcements.until("\n").await;

    let execution = run(&server).await;
    let ending = format!("/v1/stream?end_event=st2.execution__update&end_execution_id={}", execution.id);
    let mut ending = Reader::open(&server, &ending).await;
    ending.until("\n").await;
    succeed(&server, &execution).await;
    server.bus.publish(Arc::new(Event::Announcement {
        route: "chatops".to_owned(),
        payload: json!({"channel": "x"}),
        trace_context: None,
    }));

    let text = all.until("announcement__chatops").await.to_owned();
    let seen = names(&text);
    assert_eq!(seen[..2], ["st2.liveaction__create", "st2.execution__create"]);
    assert_eq!(seen[seen.len() - 3..seen.len() - 1], ["st2.liveaction__update", "st2.execution__update"]);
    for frame in text.trim_start_matches('\n').split("\n\n").filter(|frame| !frame.trim().is_empty()) {
        let frame = frame.trim_start_matches('\n');
        let (event, data) = frame.split_once('\n').unwrap();
        assert!(event.starts_with("event: "), "{frame}");
        let Some(Ok(body)) = data.strip_prefix("data: ").map(serde_json::from_str::<Value>) else { continue };
        if event.contains("liveaction") {
            assert!(body["result"].is_string());
        }
    }
    let ended = ending.rest().await;
    assert_eq!(names(&ended).last(), Some(&"st2.execution__update"));
    assert_eq!(
        announcements.until("}\n\n").await.trim_start_matches('\n'),
        "event: st2.announcement__chatops\ndata: {\"payload\":{\"channel\":\"x\"},\"trace_context\":null}\n\n"
    );
    // The client that asked for another action gets only heartbeats.
    other.until("\n\n").await;
    assert!(names(&other.1).is_empty());
}

/// StackStorm's client requests an execution, and then asks for the stream that ends with it.
#[tokio::test(flavor = "multi_thread")]
async fn a_stream_that_comes_after_its_last_event_ends() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let execution = run(&server).await;
    succeed(&server, &execution).await;
    let events = "events=st2.execution__create,st2.execution__update&end_event=st2.execution__update";
    let path = format!("/v1/stream?{events}&end_execution_id={}", execution.id);
    let text = Reader::open(&server, &path).await.rest().await;
    assert_eq!(names(&text).last(), Some(&"st2.execution__update"));
    assert!(text.contains("\"succeeded\""), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn output_is_replayed_and_followed_without_gap_or_repetition() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let execution = run(&server).await;
    let chunk = |n: u64| (if n % 5 == 4 { OutputType::Stderr } else { OutputType::Stdout }, format!("line {n}\n"));
    let mut position = OutputPosition::default();
    for n in 0..450 {
        append_output(&server.services, &execution, &mut position, vec![chunk(n)]).await.unwrap();
    }
    let path = format!("/v1/executions/{}/output", execution.id);
    let mut readers = Vec::new();
    for _ in 0..3 {
        readers.push(Reader::open(&server, &path).await);
    }
    let errors = Reader::open(&server, &format!("{path}?output_type=stderr")).await;
    for n in 450..600 {
        append_output(&server.services, &execution, &mut position, vec![chunk(n)]).await.unwrap();
    }
    succeed(&server, &execution).await;
    readers.push(Reader::open(&server, &path).await);
    for reader in readers {
        let text = reader.rest().await;
        assert!(text.ends_with("event: EOF\ndata: ''\n\n"), "{}", &text[text.len() - 100..]);
        let lines: Vec<String> = text
            .lines()
            .filter_map(|line| line.strip_prefix("data: {"))
            .map(|rest| serde_json::from_str::<Value>(&format!("{{{rest}")).unwrap())
            .map(|body| body["data"].as_str().unwrap().to_owned())
            .collect();
        let expected: Vec<String> = (0..600).map(|n| format!("line {n}\n")).collect();
        assert_eq!(lines, expected);
    }
    assert_eq!(names(&errors.rest().await).len(), 120 + 1);
    let plain = server.get(&format!("{path}?output_type=stdout")).await;
    assert_eq!((plain.header("content-type"), plain.text.lines().count()), (Some("text/plain; charset=UTF-8"), 480));
    let unknown = server.call(Method::GET, "/v1/executions/000000000000000000000000/output", None).await;
    assert_eq!(unknown.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_output_that_grows_while_it_is_sent_has_no_gap() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let execution = run(&server).await;
    // The first page is longer than the buffers of a connection, so the next one is read only when the client reads on.
    let line = |n: u64| (OutputType::Stdout, if n < 200 { format!("{n:>60000}\n") } else { format!("{n}\n") });
    let mut position = OutputPosition::default();
    append_output(&server.services, &execution, &mut position, (0..250).map(line).collect()).await.unwrap();
    let url = format!("{}/v1/executions/{}/output", server.api, execution.id);
    let response = server.client.get(url).header("X-Auth-Token", &server.token).send().await.unwrap();
    append_output(&server.services, &execution, &mut position, (250..550).map(line).collect()).await.unwrap();
    let text = response.text().await.unwrap();
    let lines: Vec<u64> = text.lines().map(|line| line.trim().parse().unwrap()).collect();
    assert!(lines.len() >= 250, "{} lines", lines.len());
    assert_eq!(lines, (0..lines.len() as u64).collect::<Vec<_>>());
}

fn announce(server: &Server, route: &str) {
    let event = Event::Announcement { route: route.to_owned(), payload: json!({}), trace_context: None };
    server.bus.publish(Arc::new(event));
}

/// Returns the ids of the events.
fn ids(text: &str) -> Vec<String> {
    text.lines().filter_map(|line| line.strip_prefix("id: ")).map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_has_the_latest_event_of_each_execution_and_each_changed_collection_once() {
    let server = Server::start_with(|limits| limits.stream_backlog = 4096).await;
    server.action("acme", "say", "noop", json!({})).await;
    let mut plain = Reader::open(&server, "/v1/stream?events=*").await;
    let mut batches = Reader::open(&server, "/v1/stream?events=st2.[ace]*&view=row&ids=true&every=10000ms").await;
    plain.until("\n").await;
    batches.until("\n").await;
    let mut soon = Reader::open(&server, "/v1/stream?events=st2.collection__change&every=1ms").await;
    soon.until("\n").await;
    let execution = run(&server).await;
    announce(&server, "between");
    for _ in 0..3 {
        server.services.publish_change::<model::Rule>(execution.id);
        server.services.publish_change::<model::Token>(execution.id);
    }
    succeed(&server, &execution).await;
    soon.until("data: {\"collection\":\"rules\"}").await;
    // A full batch is sent at once.
    (0..1022).for_each(|number| announce(&server, &format!("n{number}")));
    plain.until("__n1021\n").await;
    let text = batches.until("__n1021\n").await;
    let changes: Vec<&str> = text.lines().filter(|line| line.starts_with("data: {\"collection")).collect();
    assert_eq!(changes.iter().filter(|line| line.contains("rules")).count(), 1, "{changes:?}");
    assert!(!changes.iter().any(|line| line.contains("tokens")), "{changes:?}");
    let events: Vec<&str> = names(text).into_iter().filter(|name| *name != "st2.collection__change").collect();
    assert_eq!(events[..3], ["st2.announcement__between", "st2.execution__update", "st2.announcement__n0"]);
    assert!(text.contains("\"status\":\"succeeded\""), "{text}");
    assert!(!plain.1.contains("st2.collection__change"), "only batches tell of collections");

    for wrong in ["250", "1s", "-1ms", "10001ms"] {
        let request = server.client.get(format!("{}/v1/stream?every={wrong}", server.stream));
        assert_eq!(request.header("X-Auth-Token", &server.token).send().await.unwrap().status(), 400, "{wrong}");
    }
}

/// On one thread, the client can't read while the changes are passed on.
#[tokio::test]
async fn many_changes_of_a_collection_cut_no_client_off() {
    let server = Server::start_with(|limits| limits.stream_backlog = 64).await;
    let mut client = Reader::open(&server, "/v1/stream?ids=true").await;
    client.until("\n").await;
    (0..1000).for_each(|_| server.services.publish_change::<model::Action>(Id::fresh(server.now())));
    announce(&server, "after");
    client.until("__after\n").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_with_last_event_id_replays_missed_events() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let mut plain = Reader::open(&server, "/v1/stream").await;
    let mut first = Reader::open(&server, "/v1/stream?ids=true").await;
    plain.until("\n").await;
    first.until("\n").await;
    announce(&server, "one");
    first.until("one\n").await;
    let seen = ids(first.until("}\n\n").await);
    assert_eq!(seen.len(), 1);
    drop(first);
    announce(&server, "two");
    let execution = run(&server).await;
    succeed(&server, &execution).await;
    plain.until("\"succeeded\"").await;

    let come_back = async |seen: &str| {
        let request = server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", &server.token);
        Reader(request.header("Last-Event-ID", seen).send().await.unwrap(), String::new())
    };
    let mut again = come_back(&seen[0]).await;
    again.until("\"succeeded\"").await;
    announce(&server, "three");
    let text = again.until("three\n").await;
    let wanted: Vec<&str> = names(text).into_iter().filter(|name| name.contains("announcement")).collect();
    assert_eq!(wanted, ["st2.announcement__two", "st2.announcement__three"]);
    assert!(!text.contains("stream__lost"));
    let live = names(&plain.1).len();
    assert!(names(text).len() + 1 >= live, "{text}");
    assert!(ids(&plain.1).is_empty(), "who doesn't ask gets StackStorm's frames");
    let mut unique = ids(text);
    unique.dedup();
    assert_eq!(unique.len(), ids(text).len());

    let mut lost = come_back("whatever").await;
    lost.until("event: st2.stream__lost").await;
}

/// A chat bot that is cut off has no id from which to continue, and maybe no valid token any more. Nothing else runs
/// while the events are published: there are more than the client's backlog takes, and then more than the bus does.
#[tokio::test]
async fn stream_without_ids_continues_after_lost_events() {
    for (backlog, count) in [(16, 1_000), (8_192, 5_000)] {
        let server = Server::start_with(|limits| limits.stream_backlog = backlog).await;
        let mut bot = Reader::open(&server, "/v1/stream?events=st2.announcement__last").await;
        bot.until("\n").await;
        (0..count).for_each(|_| announce(&server, "other"));
        bot.more().await;
        announce(&server, "last");
        bot.until("announcement__last").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn client_that_does_not_read_keeps_few_large_events_in_memory() {
    let server = Server::start_with(|limits| limits.heartbeat = Duration::from_secs(3600)).await;
    let slow = Reader::open(&server, "/v1/stream?ids=true&every=10000ms").await;
    let mut quick = Reader::open(&server, "/v1/stream?ids=true&events=st2.announcement__n*").await;
    let mut events = Vec::new();
    for number in 0..150 {
        let payload = json!({"text": "x".repeat(1 << 20)});
        let event = Arc::new(Event::Announcement { route: "large".to_owned(), payload, trace_context: None });
        events.push(Arc::downgrade(&event));
        server.bus.publish(event);
        announce(&server, &format!("n{number}"));
        quick.until(&format!("__n{number}\n")).await;
    }
    let kept = events.iter().filter(|event| event.strong_count() > 0).count();
    assert!(kept <= 65, "{kept}");
    assert!(!slow.rest().await.contains("__n149"), "the stream ends where the gap begins");
}

#[tokio::test]
async fn stream_with_ids_reports_lost_events() {
    let server = Server::start_with(|limits| limits.stream_backlog = 8_192).await;
    let mut reader = Reader::open(&server, "/v1/stream?ids=true&events=st2.announcement__last").await;
    reader.until("\n").await;
    (0..5_000).for_each(|_| announce(&server, "other"));
    announce(&server, "last");
    let text = reader.until("announcement__last").await;
    assert_eq!(names(text), ["st2.stream__lost", "st2.announcement__last"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_end_with_their_credentials() {
    let server = Server::start().await;
    let made = server.post("/v1/apikeys", json!({})).await.json();
    let (key, id) = (made["key"].as_str().unwrap(), made["id"].as_str().unwrap());
    server.add_token("5h0rt", "st2admin", Duration::from_secs(2)).await;
    let open = async |name: &str, value: &str| {
        let request = server.client.get(format!("{}/v1/stream", server.stream)).header(name, value);
        Reader(request.send().await.unwrap(), String::new())
    };
    let mut keyed = open("St2-Api-Key", key).await;
    let mut lasting = open("X-Auth-Token", &server.token).await;
    keyed.until("\n\n").await;
    assert_eq!(server.call(Method::DELETE, &format!("/v1/apikeys/{id}"), None).await.status, 204);
    keyed.rest().await;
    announce(&server, "late");
    lasting.until("announcement__late").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_ends_when_its_token_expires() {
    let server = Server::start_with(|limits| limits.heartbeat = Duration::from_secs(3600)).await;
    // On a slow machine, a short token may expire before the stream begins.
    for seconds in [1, 3, 9] {
        let token = format!("5h0rt{seconds}");
        server.add_token(&token, "st2admin", Duration::from_secs(seconds)).await;
        let request = server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", token);
        let response = request.send().await.unwrap();
        if response.status() == 200 {
            Reader(response, String::new()).rest().await;
            return;
        }
    }
    panic!("no stream began");
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_gets_no_event_after_its_user_is_removed() {
    let server = Server::start_with(|limits| limits.heartbeat = Duration::from_secs(3600)).await;
    let mut client = Reader::open(&server, "/v1/stream").await;
    announce(&server, "early");
    client.until("announcement__early").await;
    let user = server.services.store.find_first::<User>(&store::Query::eq("name", "st2admin")).await.unwrap().unwrap();
    server.services.store.remove::<User>(user.id).await.unwrap();
    server.services.publish_change::<User>(user.id);
    announce(&server, "late");
    assert!(!client.rest().await.contains("late"));
}

/// Readiness of a node that knows that it can't serve.
#[derive(Debug)]
struct Away;

#[async_trait::async_trait]
impl gateway::Readiness for Away {
    async fn check(&self) -> Vec<gateway::Dependency> {
        Vec::new()
    }

    fn refusal(&self) -> Option<String> {
        Some("store".to_owned())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn browsers_are_asked_to_come_back() {
    let server = Server::start_options(|options| options.readiness = Arc::new(Away)).await;
    for (accept, status) in [("text/event-stream", 200), ("*/*", 503)] {
        let request = server.client.get(format!("{}/stream/v1/stream", server.combined)).header("Accept", accept);
        let got = super::support::answer(request.send().await.unwrap()).await;
        assert_eq!((got.status, got.text == "retry: 1000\n\n"), (status, status == 200), "{}", got.text);
        assert!(got.header("access-control-allow-origin").is_some());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_passes_to_the_token_that_renews_its_own() {
    let server = Server::start_with(|limits| limits.heartbeat = Duration::from_secs(3600)).await;
    for seconds in [3, 9, 27] {
        let (token, ttl) = (format!("5h0rt{seconds}"), Duration::from_secs(seconds));
        // The renewal is issued, by its id, in the last second of the first token.
        let issued = server.now().saturating_add(ttl);
        server.add_token(&token, "st2admin", ttl).await;
        let request = server.client.get(format!("{}/v1/stream", server.stream)).header("X-Auth-Token", &token);
        let mut client = Reader(request.send().await.unwrap(), String::new());
        let (id, expiry) = (model::Id::fresh(issued), issued.saturating_add(Duration::from_secs(3600)));
        let renewal = json!({"id": id, "user": "st2admin", "token": format!("n3w{seconds}"), "expiry": expiry});
        server.insert(&serde_json::from_value::<model::Token>(renewal).unwrap()).await;
        if server.now() >= id.time() {
            // The machine is too slow for this lifetime.
            continue;
        }
        tokio::time::sleep(ttl).await;
        announce(&server, "renewed");
        client.until("announcement__renewed").await;
        server.services.store.remove::<model::Token>(id).await.unwrap();
        server.services.publish_change::<model::Token>(id);
        announce(&server, "revoked");
        assert!(!client.rest().await.contains("revoked"));
        return;
    }
    panic!("no stream began");
}
