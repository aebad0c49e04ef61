//! Output from its end on: pages, search, and the stream that continues the last page.

use std::sync::Arc;

use bus::{Bus, Change, Event};
use domain::executions::{OutputPosition, append_output};
use model::{Execution, Id, OutputType, Versioned};
use serde_json::{Value, json};

use super::stream::{Reader, run, succeed};
use super::support::Server;

/// Creates an execution of the task `name` below another one.
async fn child(server: &Server, parent: &Execution, name: &str) -> Versioned<Execution> {
    let mut execution = parent.clone();
    execution.id = Id::derive("test", parent.start_timestamp, &[&parent.id.to_string(), name]);
    execution.liveaction_id = Execution::liveaction_of(execution.id);
    execution.parent = Some(parent.id);
    execution.context.server.orquesta =
        model::execution::context::Field::from_value(json!({"task_name": name, "task_execution_id": "t"}));
    Arc::make_mut(execution.hosts.get_or_insert_default()).add([format!("{name}-host").as_str()]);
    server.insert(&execution).await;
    let execution = Versioned { rev: 1, doc: execution };
    server.bus.publish(Arc::new(Event::Execution(Change::Create, Arc::new(execution.clone()))));
    execution
}

async fn write(server: &Server, execution: &Execution, position: &mut OutputPosition, text: &str) {
    let kind = if text.starts_with("error") { OutputType::Stderr } else { OutputType::Stdout };
    append_output(&server.services, execution, position, vec![(kind, text.to_owned())]).await.unwrap();
}

fn texts(chunks: &Value) -> Vec<(&str, u64)> {
    let chunks = chunks.as_array().unwrap().iter();
    chunks.map(|chunk| (chunk["data"].as_str().unwrap(), chunk["line"].as_u64().unwrap())).collect()
}

/// Returns the chunks of a stream, and the cursor with which it begins.
fn followed(text: &str) -> (Vec<Value>, Value) {
    let data = |line: &str| line.strip_prefix("data: {").map(|rest| format!("{{{rest}"));
    let mut events: Vec<Value> =
        text.lines().filter_map(data).map(|data| serde_json::from_str(&data).unwrap()).collect();
    let begin = events.remove(0);
    (events, begin["before"].clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_of_output_begin_at_its_end() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let execution = run(&server).await;
    let mut position = OutputPosition::default();
    for n in 0..100 {
        let text = if n % 10 == 0 { format!("error {n}\n") } else { format!("line {n}\nand more\n") };
        write(&server, &execution, &mut position, &text).await;
    }
    let path = format!("/v1/executions/{}/output/lines", execution.id);
    let last = server.get(&format!("{path}?limit=16")).await.json();
    assert_eq!(texts(&last["chunks"]).last(), Some(&("line 99\nand more\n", 189)));
    let mut all = Vec::new();
    let mut before = String::new();
    loop {
        let page = server.get(&format!("{path}?limit=16{before}")).await.json();
        let mut chunks = page["chunks"].as_array().unwrap().clone();
        chunks.append(&mut all);
        all = chunks;
        let Some(cursor) = page["before"].as_str() else { break };
        before = format!("&before={cursor}");
    }
    assert_eq!(all.len(), 100);
    assert_eq!(texts(&Value::from(all))[..2], [("error 0\n", 1), ("line 1\nand more\n", 2)]);

    let errors = server.get(&format!("{path}?output_type=stderr")).await.json();
    assert_eq!(errors["chunks"].as_array().unwrap().len(), 10);
    let found = server.get(&format!("{path}?q=LINE%209")).await.json();
    assert_eq!(texts(&found["chunks"])[..2], [("line 9", 18), ("line 91", 173)]);
    assert_eq!((found["chunks"].as_array().unwrap().len(), &found["before"]), (10, &Value::Null));

    let after = last["after"].as_str().unwrap();
    write(&server, &execution, &mut position, "new\n").await;
    let new = server.get(&format!("{path}?after={after}")).await.json();
    assert_eq!(texts(&new["chunks"]), [("new\n", 191)]);
    for query in ["limit=0", "before=x", "after=1.1&q=a"] {
        assert_eq!(server.get(&format!("{path}?{query}")).await.status, 400, "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn tail_of_a_workflow_continues_with_live_output_of_all_tasks() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let root = run(&server).await;
    let build = child(&server, &root, "build").await;
    let mut position = OutputPosition::default();
    for n in 0..50 {
        write(&server, &build, &mut position, &format!("build {n}\n")).await;
    }
    let path = format!("/v1/executions/{}/output", root.id);
    let mut reader = Reader::open(&server, &format!("{path}?tail=5&below=true")).await;
    reader.until("build 49").await;
    let test = child(&server, &root, "test").await;
    write(&server, &test, &mut OutputPosition::default(), "test 1\n").await;
    reader.until("test 1").await;
    write(&server, &build, &mut position, "build 50\n").await;
    succeed(&server, &root).await;
    let text = reader.rest().await;
    assert!(text.ends_with("event: EOF\ndata: ''\n\n"), "{text}");
    let (chunks, before) = followed(&text);
    let seen: Vec<(&str, &str)> =
        chunks.iter().map(|chunk| (chunk["task"].as_str().unwrap(), chunk["data"].as_str().unwrap())).collect();
    assert_eq!(seen[seen.len() - 3..], [("build", "build 49\n"), ("test", "test 1\n"), ("build", "build 50\n")]);
    assert_eq!(chunks.last().unwrap()["host"], "build-host");

    // Together with the page before it, the stream has every line once.
    let page = format!("{path}/lines?below=true&limit=100&before={}", before.as_str().unwrap());
    let earlier = server.get(&page).await.json();
    assert_eq!(earlier["chunks"].as_array().unwrap().len() + chunks.len(), 52);
    let merged = server.get(&format!("{path}?below=true")).await.text;
    let lines: Vec<&str> = merged.lines().filter_map(|line| Some(line.split_once(' ')?.1)).collect();
    assert_eq!((lines.len(), lines[0], lines[50]), (52, "build  build 0", "test  test 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn output_of_a_large_run_is_complete_or_says_that_it_is_not() {
    let server = Server::start().await;
    server.action("acme", "say", "noop", json!({})).await;
    let root = run(&server).await;
    let list = child(&server, &root, "list").await;
    let step = child(&server, &list, "step").await;
    write(&server, &step, &mut OutputPosition::default(), "installed\n").await;
    let add_tasks = async |numbers: std::ops::Range<u32>| {
        for number in numbers {
            let id = Id::derive("task", root.start_timestamp, &[&number.to_string()]);
            let liveaction_id = Execution::liveaction_of(id);
            server.insert(&Execution { id, liveaction_id, parent: Some(root.id), ..root.doc.clone() }).await;
        }
    };
    let path = format!("/v1/executions/{}/output", root.id);
    add_tasks(0..9_997).await;
    let whole = server.get(&format!("{path}?below=true")).await.text;
    assert!(whole.ends_with(" step  installed\n") && !whole.contains("incomplete"), "{whole}");

    add_tasks(9_997..9_998).await;
    for view in ["?below=true", "/lines?below=true", "/lines?below=true&q=installed"] {
        let text = server.get(&format!("{path}{view}")).await.text;
        assert_eq!(text.matches("this log is incomplete").count(), 1, "{view}: {text}");
    }
    Reader::open(&server, &format!("{path}?below=true")).await.until("this log is incomplete").await;
}
