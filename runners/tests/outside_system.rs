//! Executions that an outside system works on, with a stand-in for a Mistral server.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::common::Bed;
use domain::Settings;
use domain::executions::{enqueue_for_run, update};
use model::{Execution, Id, Session, Status, Versioned};
use parking_lot::Mutex;
use serde_json::{Value, json};
use test_services::cancel;

const ID: &str = "4d1c1a5a-6a0c-4c3c-9d5e-0f3c5a3b6e11";

/// Answers like Mistral's API version 2. The first question about a workflow fails, and it ends with the third, unless its
/// input tells it to go on, or the server to be silent.
#[derive(Debug, Default)]
struct Server {
    requests: Mutex<Vec<(String, Value)>>,
}

impl Server {
    /// Starts a server, which ends with the test's process. Returns its URL.
    fn start(self: &Arc<Self>) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = self.clone();
        std::thread::spawn(move || listener.incoming().for_each(|stream| drop(server.answer(stream.unwrap()))));
        url
    }

    /// Fails if the client has closed the connection, as after a cancellation.
    fn answer(&self, mut stream: TcpStream) -> std::io::Result<()> {
        let mut reader = BufReader::new(stream.try_clone()?);
        let (mut first, mut length) = (String::new(), 0);
        reader.read_line(&mut first)?;
        loop {
            let mut line = String::new();
            reader.read_line(&mut line)?;
            if line.trim().is_empty() {
                break;
            }
            if let Some(value) = line.to_lowercase().strip_prefix("content-length:") {
                length = value.trim().parse().unwrap();
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;
        let Some((request, _)) = first.rsplit_once(' ') else { return Ok(()) };
        if self.requests.lock().first().is_some_and(|(_, started)| started["input"]["silent"] == true) {
            // Longer than any client waits.
            std::thread::sleep(Duration::from_secs(60));
            return Ok(());
        }
        let (status, body) = self.respond(request, serde_json::from_slice(&body).unwrap_or_default());
        let body = body.to_string();
        let length = body.len();
        write!(stream, "HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}")
    }

    fn respond(&self, request: &str, body: Value) -> (&'static str, Value) {
        let mut requests = self.requests.lock();
        requests.push((request.to_owned(), body));
        let goes_on = requests[0].1["input"]["endless"] == true;
        let questions = requests.iter().filter(|(request, _)| request.starts_with("GET")).count();
        match request.split(' ').next().unwrap() {
            "POST" => ("201 Created", json!({"id": ID, "state": "RUNNING"})),
            "GET" if questions == 1 => ("503 Service Unavailable", json!({"faultstring": "busy"})),
            "GET" if questions == 2 || goes_on => ("200 OK", json!({"id": ID, "state": "RUNNING"})),
            "GET" => ("200 OK", json!({"id": ID, "state": "SUCCESS", "output": "{\"n\": 3}", "state_info": null})),
            _ => ("200 OK", json!({"id": ID, "state": "CANCELLED"})),
        }
    }
}

async fn bed(server: &str) -> Bed {
    let settings = Settings { redrive_after: Duration::from_millis(100), ..Settings::default() };
    let bed = Bed::with(settings, |options| options.slots = 1).await;
    let parameters = json!({
        "url": {"default": server}, "workflow": {"default": "deploy"},
        "n": {"type": "integer"}, "endless": {"type": "boolean"}, "silent": {"type": "boolean"},
    });
    bed.add_action("test.deploy", "mistral-api", "", parameters).await;
    bed
}

/// Enqueues the execution again and again, as recovery does, but without the delays between the questions, until it has
/// completed.
async fn completed(bed: &Bed, id: Id) -> Versioned<Execution> {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let due = update(&bed.services, id, |execution, now| {
            execution.check_at = Some(now);
            Ok(!execution.status.is_completed())
        });
        let due = due.await.unwrap();
        if due.status.is_completed() {
            return bed.read(id).await;
        }
        assert!(Instant::now() < deadline, "{due:?}");
        enqueue_for_run(&bed.services, due).await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn workflow_on_a_mistral_server_is_followed_beyond_the_loss_of_its_node() {
    let server = Arc::<Server>::default();
    let bed = bed(&server.start()).await;
    let id = bed.request("test.deploy", json!({"n": 3})).await.id;
    let left = bed.wait(id, "is left to the server", |execution| execution.external.is_some()).await;
    assert_eq!((left.status, &left.claim), (Status::Running, &None));
    bed.session.send_replace(Some(Session { node: "n1".to_owned(), epoch: 2 }));
    let done = completed(&bed, id).await;
    assert_eq!(done.status, Status::Succeeded, "{done:?}");
    assert_eq!(bed.result(&done).await, json!({"output": {"n": 3}, "state": "SUCCESS", "state_info": null}));
    let requests = server.requests.lock().clone();
    assert_eq!(requests[0], ("POST /v2/executions".to_owned(), json!({"workflow_name": "deploy", "input": {"n": 3}})));
    assert_eq!(requests.len(), 4);
    assert_eq!(requests[3].0, format!("GET /v2/executions/{ID}"));
}

#[tokio::test(flavor = "multi_thread")]
async fn canceled_execution_cancels_the_workflow_on_the_server() {
    let server = Arc::<Server>::default();
    let bed = bed(&server.start()).await;
    let id = bed.request("test.deploy", json!({"endless": true})).await.id;
    bed.wait(id, "is left to the server", |execution| execution.external.is_some()).await;
    cancel(&bed.services, id, "ana").await.unwrap();
    assert_eq!(completed(&bed, id).await.status, Status::Canceled);
    let last = server.requests.lock().last().cloned().unwrap();
    assert_eq!(last, (format!("PUT /v2/executions/{ID}"), json!({"state": "CANCELLED"})));
}

#[tokio::test(flavor = "multi_thread")]
async fn actions_do_not_wait_for_a_server_that_is_silent() {
    let bed = bed(&Arc::<Server>::default().start()).await;
    bed.add_action("test.noop", "noop", "", json!({})).await;
    let id = bed.request("test.deploy", json!({"silent": true})).await.id;
    bed.wait(id, "is left to the server", |execution| execution.external.is_some()).await;
    let due = update(&bed.services, id, |execution, now| {
        execution.check_at = Some(now);
        Ok(true)
    });
    enqueue_for_run(&bed.services, due.await.unwrap()).await;
    let is_asked = |execution: &Execution| execution.external.as_ref().is_some_and(|work| work.checks > 0);
    bed.wait(id, "is asked about", is_asked).await;
    // The question takes longer than this waits.
    let other = bed.request("test.noop", json!({})).await.id;
    bed.wait(other, "runs meanwhile", |execution| execution.status == Status::Succeeded).await;
}
