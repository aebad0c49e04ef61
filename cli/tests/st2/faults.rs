//! Servers that go down, streams that break, logins that expire, and changes that conflict.

use serde_json::{Value, json};

use crate::server::{Reply, Server};
use crate::{st2, text};

const ID: &str = "0123456789abcdef01234567";

fn execution(status: &str) -> Reply {
    Reply::json(&json!({"id": ID, "status": status, "action": {"ref": "core.noop"}, "result": {"stdout": "all"}}))
}

#[test]
fn a_run_outlives_its_server() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, before| match (request.line.split('/').next_back(), before) {
        (Some("executions"), _) => execution("requested"),
        (Some("stream"), _) => Reply::Nothing,
        // down, starting, overloaded, up again
        (_, 0) => Reply::Nothing,
        (_, 1) => Reply::Answer(503, "", String::new()),
        (_, 2) => Reply::Answer(429, "retry-after: 1\r\n", String::new()),
        (_, 3) => execution("running"),
        _ => execution("succeeded"),
    });
    let printed = text(&st2(home.path(), &server.base).args(["run", "core.noop"]).output().unwrap());
    assert!(printed.contains("status: succeeded") && printed.ends_with("exit Some(0)"), "{printed}");
}

#[test]
fn following_output_outlives_its_streams() {
    let home = tempfile::tempdir().unwrap();
    let piece = |id: &str, text: &str| {
        let body = json!({"id": id, "execution_id": ID, "output_type": "stdout", "data": text});
        format!("event: st2.execution.output__create\ndata: {body}\n\n")
    };
    let (one, two, three) = (piece("a", "one\n"), piece("b", "two\n"), piece("c", "three\n"));
    let server = Server::start(move |request, before| match (request.line.split('/').next_back(), before) {
        (Some("stream"), 0) => Reply::Answer(503, "", String::new()),
        (Some("stream"), _) => Reply::Events(String::new()),
        (Some("output"), 0) => Reply::Events(one.clone()),
        (Some("output"), 1) => Reply::Events(format!("{one}{two}")),
        (Some("output"), _) => Reply::Events(format!("{one}{two}{three}event: EOF\ndata: ''\n\n")),
        (_, 0) => execution("running"),
        _ => execution("succeeded"),
    });
    let printed = text(&st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap());
    assert!(printed.contains("has started.\n\none\ntwo\nthree\n\nExecution"), "{printed}");
    assert!(printed.contains("has completed (status=succeeded).") && printed.ends_with("exit Some(0)"), "{printed}");
}

/// The completion of a workflow is noticed before the events of its last task have arrived.
#[test]
fn the_last_events_of_a_workflow_are_awaited() {
    let home = tempfile::tempdir().unwrap();
    let workflow = |status: &str| json!({"id": ID, "status": status, "action": {"runner_type": "orquesta"}});
    let context = json!({"orquesta": {"task_name": "t"}});
    let task = json!({"id": "c", "parent": ID, "status": "succeeded", "context": context});
    let event = |body: &Value| format!("event: st2.execution__update\ndata: {body}\n\n");
    let last = event(&task) + &event(&workflow("succeeded"));
    let server = Server::start(move |request, before| match (request.line.split('/').next_back(), before) {
        (Some("stream"), _) => Reply::LateEvents(last.clone()),
        (_, 0) => Reply::json(&workflow("running")),
        _ => Reply::json(&workflow("succeeded")),
    });
    let printed = text(&st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap());
    let end = format!("c has finished (status=succeeded).\n\nExecution {ID} has completed (status=succeeded).\n---");
    assert!(printed.contains(&end), "{printed}");
}

/// No event says that these tasks belong to the workflow.
#[test]
fn tasks_that_are_already_running_are_followed() {
    let home = tempfile::tempdir().unwrap();
    let workflow = |status: &str| json!({"id": ID, "status": status, "action": {"runner_type": "orquesta"}, "children": ["a", "b"]});
    let task = |id: &str, parent: &str, status: &str| json!({"id": id, "parent": parent, "status": status, "context": {"orquesta": {"task_name": id}}});
    let tasks = json!([task("a", ID, "succeeded"), task("b", ID, "running"), task("c", "b", "running")]);
    let update = |body: &Value| format!("event: st2.execution__update\ndata: {body}\n\n");
    let output = |execution: &str| {
        let body = json!({"id": execution, "execution_id": execution, "output_type": "stdout", "data": format!("from {execution}\n")});
        format!("event: st2.execution.output__create\ndata: {body}\n\n")
    };
    let events =
        [output("c"), output("other"), update(&task("d", "b", "running")), output("d"), update(&workflow("succeeded"))];
    let server = Server::start(move |request, _| match request.line.split('/').next_back() {
        Some("stream") => Reply::Events(events.concat()),
        Some("children") => Reply::json(&tasks),
        _ => Reply::json(&workflow("running")),
    });
    let printed = text(&st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap());
    let lines = Vec::from_iter(printed.lines().filter(|line| line.starts_with("Child") || line.starts_with("from")));
    let started = |id: &str| format!("Child execution (task={id}) {id} has started.");
    assert_eq!(lines, [&started("b"), &started("c"), "from c", &started("d"), "from d"], "{printed}");
}

fn workflow_with_a_task(status: &str) -> Value {
    json!({"id": ID, "status": status, "action": {"runner_type": "orquesta"}, "children": ["a"]})
}

fn completion_of_the_workflow() -> String {
    format!("event: st2.execution__update\ndata: {}\n\n", workflow_with_a_task("succeeded"))
}

#[test]
fn tail_warns_and_continues_if_it_cannot_read_the_tasks() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, _| match request.line.split('/').next_back() {
        Some("stream") => Reply::Events(completion_of_the_workflow()),
        Some("children") => Reply::Answer(403, "", json!({"faultstring": "Forbidden"}).to_string()),
        _ => Reply::json(&workflow_with_a_task("running")),
    });
    let output = st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("already running may be missing"), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("has completed (status=succeeded)"), "{output:?}");
}

#[test]
fn task_that_starts_while_the_stream_is_broken_is_followed() {
    let home = tempfile::tempdir().unwrap();
    let task = json!({"id": "a", "parent": ID, "status": "running", "context": {"orquesta": {"task_name": "a"}}});
    let chunk = json!({"id": "1", "execution_id": "a", "output_type": "stdout", "data": "from a\n"});
    let events = format!("event: st2.execution.output__create\ndata: {chunk}\n\n{}", completion_of_the_workflow());
    let server = Server::start(move |request, earlier| match (request.line.split('/').next_back(), earlier) {
        (Some("stream"), 0) => Reply::Events(String::new()),
        (Some("stream"), _) => Reply::Events(events.clone()),
        (Some("children"), 0) => Reply::json(&json!([])),
        (Some("children"), _) => Reply::json(&json!([task])),
        _ => Reply::json(&workflow_with_a_task("running")),
    });
    let printed = text(&st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap());
    assert!(printed.contains("from a"), "{printed}");
}

/// The first chunk is older than the command, the second is written while the stream is broken, and no event tells of the last.
#[test]
fn output_that_the_stream_has_missed_is_printed_once() {
    const TASK: &str = "0123456789abcdef0123456a";
    let home = tempfile::tempdir().unwrap();
    let id = |number: usize| format!("{number:024x}");
    let chunk = move |number: usize| {
        json!({"id": id(number), "execution": TASK, "execution_id": TASK, "task": "a", "output_type": "stdout",
            "timestamp": "2026-01-01T00:00:00.000000Z", "data": format!("line {number}\n")})
    };
    let event = |number| format!("event: st2.execution.output__create\ndata: {}\n\n", chunk(number));
    let events = [event(2), event(3), completion_of_the_workflow()].concat();
    let server = Server::start(move |request, earlier| match (request.line.split('/').next_back(), earlier) {
        (Some("stream"), 0) => Reply::Events(String::new()),
        (Some("stream"), _) => Reply::Events(events.clone()),
        (Some("children"), _) => Reply::json(&json!([])),
        (Some("lines"), _) => {
            let stored = [1, 2, 2, 4][earlier.min(3)];
            let after = request.query.split('&').find_map(|pair| pair.strip_prefix("after=")?.parse().ok());
            let chunks = Vec::from_iter((after.unwrap_or(0) + 1..=stored).map(chunk));
            Reply::json(&json!({"chunks": chunks, "after": stored.to_string()}))
        }
        _ => Reply::json(&workflow_with_a_task("running")),
    });
    let printed = text(&st2(home.path(), &server.base).args(["execution", "tail", ID]).output().unwrap());
    assert!(printed.contains("has started.\n\nline 2\nline 3\nline 4\n\nExecution"), "{printed}");
    assert!(!printed.contains("line 1") && !printed.contains("warning"), "{printed}");
}

/// The event of the completion is lost, while events of other executions continue.
#[test]
fn an_install_ends_though_nobody_tells_of_it() {
    let home = tempfile::tempdir().unwrap();
    let other = format!("event: st2.execution__update\ndata: {}\n\n", json!({"id": "other", "status": "running"}));
    let server = Server::start(move |request, before| match (request.line.split('/').next_back(), before) {
        (Some("stream"), _) => Reply::Chatter(other.clone()),
        (Some("install"), _) => Reply::json(&json!({"execution_id": ID})),
        (Some(ID), 0) => execution("running"),
        (Some(ID), _) => execution("succeeded"),
        _ => Reply::json(&json!([])),
    });
    let printed = text(&st2(home.path(), &server.base).args(["pack", "install", "x"]).output().unwrap());
    assert!(printed.ends_with("exit Some(0)"), "{printed}");
}

#[test]
fn a_refused_login_is_explained() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join(".st2")).unwrap();
    let server = Server::start(|_, _| Reply::Answer(401, "", "{\"faultstring\": \"Unauthorized\"}".to_owned()));
    let list = || text(&st2(home.path(), &server.base).args(["rule", "list"]).output().unwrap());
    let printed = list();
    assert!(printed.contains("Log in with: st2 login USER") && printed.ends_with("exit Some(1)"), "{printed}");
    std::fs::write(home.path().join(".st2/config"), "[credentials]\nusername = ana\n").unwrap();
    std::fs::write(home.path().join(".st2/token-ana"), "{\"tok").unwrap();
    let printed = list();
    assert!(printed.contains("st2 login ana") && printed.contains("token-ana\" is corrupt"), "{printed}");
    let printed = text(&st2(home.path(), &server.base).args(["rule", "list", "-t", "x"]).output().unwrap());
    assert!(printed.contains("that you gave (--token)") && !printed.contains("st2 login"), "{printed}");
    let mut command = st2(home.path(), &server.base);
    let printed = text(&command.env("ST2_AUTH_TOKEN", "x").args(["rule", "list"]).output().unwrap());
    assert!(printed.contains("instead: unset ST2_AUTH_TOKEN"), "{printed}");
}

#[test]
fn switching_never_undoes_what_others_change() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, before| match (request.line.starts_with("GET"), before) {
        (true, before) => {
            let tag = if before == 0 { "etag: \"1\"\r\n" } else { "etag: \"2\"\r\n" };
            Reply::Answer(200, tag, json!({"id": "r", "enabled": false, "description": before}).to_string())
        }
        (false, 0) => Reply::Answer(412, "", String::new()),
        (false, _) => Reply::Answer(200, "", request.body.clone()),
    });
    let printed = text(&st2(home.path(), &server.base).args(["rule", "enable", "r"]).output().unwrap());
    assert!(printed.ends_with("exit Some(0)"), "{printed}");
    let puts: Vec<_> = server.requests().into_iter().filter(|request| request.line.starts_with("PUT")).collect();
    let [first, second] = &puts[..] else { panic!("{puts:?}") };
    assert!(first.headers.contains("if-match: \"1\"\n") && second.headers.contains("if-match: \"2\"\n"), "{puts:?}");
    let sent: serde_json::Value = serde_json::from_str(&second.body).unwrap();
    assert_eq!((&sent["enabled"], &sent["description"]), (&json!(true), &json!(1)));
}

#[test]
fn an_update_with_the_id_of_something_else_is_refused() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, _| match request.line.starts_with("GET") {
        true => Reply::json(&json!({"id": "r"})),
        false => Reply::Answer(200, "", request.body.clone()),
    });
    let file = home.path().join("rule.yaml");
    let update = |id: &str| {
        std::fs::write(&file, format!("id: {id}\nname: x\n")).unwrap();
        let mut command = st2(home.path(), &server.base);
        text(&command.args(["rule", "update", "p.r"]).arg(&file).output().unwrap())
    };
    let printed = update("other");
    assert!(printed.contains("The value for the rule id in the JSON/YAML file does not match"), "{printed}");
    assert!(printed.ends_with("exit Some(1)") && server.requests().len() == 1, "{printed}");
    assert!(update("r").ends_with("exit Some(0)") && update("''").ends_with("exit Some(0)"));
}

#[test]
fn a_login_keeps_the_configuration_that_it_ignores() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir(home.path().join(".st2")).unwrap();
    let file = home.path().join(".st2/config");
    std::fs::write(&file, "# mine\n[api]\nurl = http://127.0.0.1:1\n[credentials]\nusername = old\n").unwrap();
    let server = Server::start(|_, _| Reply::token("t"));
    let mut command = st2(home.path(), &server.base);
    let printed = text(&command.args(["--skip-config", "login", "ana", "-p", "x"]).output().unwrap());
    assert!(printed.ends_with("exit Some(0)"), "{printed}");
    let kept = std::fs::read_to_string(&file).unwrap();
    assert_eq!(kept, "# mine\n[api]\nurl = http://127.0.0.1:1\n[credentials]\nusername = ana\n");
}

#[test]
fn a_login_warns_of_a_variable_that_overrides_it() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|_, _| Reply::token("t"));
    for (name, value) in [("ST2_AUTH_TOKEN", "other"), ("ST2_API_KEY", "other"), ("ST2_API_KEY", "")] {
        let mut command = st2(home.path(), &server.base);
        let output = command.env(name, value).args(["login", "ana", "-p", "x"]).output().unwrap();
        let warns = String::from_utf8_lossy(&output.stderr).contains(&format!("unset {name}"));
        assert_eq!((output.status.success(), warns), (true, !value.is_empty()), "{}", text(&output));
    }
}
