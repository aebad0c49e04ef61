//! Requests, output and exit codes of commands, for given answers of the server.

use std::sync::Mutex;

use serde_json::{Value, json};

use crate::server::{Reply, Server};
use crate::{st2, text};

const ID: &str = "0123456789abcdef01234567";

fn run(server: &Server, words: &[&str]) -> String {
    let home = tempfile::tempdir().unwrap();
    text(&st2(home.path(), &server.base).args(words).output().unwrap())
}

fn fault(status: u16, words: &str) -> Reply {
    Reply::Answer(status, "", json!({ "faultstring": words }).to_string())
}

#[test]
fn enforcements_are_asked_for_by_time_and_listed_as_data_newest_last() {
    let server = Server::start(|_, _| Reply::json(&json!([{"id": "new"}, {"id": "old"}])));
    let words = ["rule-enforcement", "list", "-tg", "2000-01-01", "-tl", "2001-01-01", "-a", "id"];
    let printed = run(&server, &words);
    assert!(printed.find("new") < printed.find("old"), "{printed}");
    for format in ["-j", "-y"] {
        let printed = run(&server, &[&words[..], &[format]].concat());
        assert!(printed.find("old") < printed.find("new"), "{printed}");
    }
    let asked = server.requests().pop().unwrap().query;
    assert!(asked.contains("enforced_at_gt=2000-01-01&enforced_at_lt=2001-01-01"), "{asked}");
}

#[test]
fn values_of_options_may_have_blanks() {
    let server = Server::start(|_, _| Reply::json(&json!({"id": ID, "status": "succeeded"})));
    let words = ["--basic-auth=u:a b", "run", "core.local", "date", "--exclude=a b", "--trace-tag=my tag"];
    let printed = run(&server, &words);
    assert!(printed.ends_with("exit Some(0)"), "{printed}");
    let sent = server.requests().remove(0);
    let body: Value = serde_json::from_str(&sent.body).unwrap();
    assert_eq!(body["parameters"], json!({"cmd": "date --exclude=a b"}));
    assert_eq!(body["context"], json!({"trace_context": {"trace_tag": "my tag"}}));
    // `u:a b` in Base64
    assert!(sent.headers.contains("authorization: basic dtphigi="), "{}", sent.headers);
}

#[test]
fn keeping_tasks_that_arent_run_again_starts_nothing() {
    let server = Server::start(|_, _| Reply::json(&json!({"id": ID, "action": {"ref": "p.wf"}})));
    let printed = run(&server, &["execution", "re-run", ID, "--no-reset", "t"]);
    let expected = "ERROR: List of tasks to reset does not match the tasks to rerun.\n\n--- stderr\n--- exit Some(1)";
    assert_eq!(printed, expected);
    assert!(server.requests().iter().all(|request| request.line.starts_with("GET")));
}

#[test]
fn errors_are_not_printed_in_place_of_a_credential() {
    let server = Server::start(|_, _| fault(403, "not you"));
    let run = |line: &str| run(&server, &Vec::from_iter(line.split(' ')));
    for line in ["auth ana -p wrong -t", "--config-file / auth ana -p wrong -t", "apikey create -k"] {
        let printed = run(line);
        assert!(printed.starts_with("--- stderr\n") && printed.contains("ERROR: "), "{line}: {printed}");
        assert!(!printed.ends_with("exit Some(0)"), "{line}: {printed}");
    }
    assert!(run("auth ana -p wrong").starts_with("ERROR: "));
}

#[test]
fn a_refused_end_is_an_error() {
    let server = Server::start(|request, _| match request.line.ends_with("gone") {
        true => fault(404, "there is none"),
        false => fault(403, "not yours"),
    });
    let printed = run(&server, &["execution", "cancel", "gone", ID]);
    assert!(printed.starts_with("there is none\nERROR: 403 Client Error: Forbidden\nMESSAGE: not yours"), "{printed}");
    assert!(printed.ends_with("exit Some(1)"), "{printed}");
}

#[test]
fn run_without_permission_to_view_says_that_the_action_started() {
    let server = Server::start(|request, _| match request.line.starts_with("POST") {
        true => Reply::json(&json!({"id": ID, "status": "requested"})),
        false => fault(403, "not yours"),
    });
    for words in [&["run", "core.noop"][..], &["run", "core.noop", "--tail"]] {
        let printed = run(&server, words);
        assert!(printed.contains(&format!("was started as execution {ID}")), "{printed}");
        assert!(printed.contains("action_view") && printed.ends_with("exit Some(1)"), "{printed}");
    }
    assert!(run(&server, &["run", "--async", "core.noop"]).ends_with("exit Some(0)"));
}

#[test]
fn async_run_prints_the_text_of_stackstorm_in_every_format() {
    let server = Server::start(|_, _| Reply::json(&json!({"id": ID, "status": "requested"})));
    for words in [&["run", "--async", "core.noop"][..], &["run", "--async", "-j", "core.noop"]] {
        let printed = run(&server, words);
        assert!(printed.starts_with(&format!("To get the results, execute:\n st2 execution get {ID}\n")), "{printed}");
    }
}

#[test]
fn pack_source_that_is_also_a_directory_keeps_its_meaning_with_a_warning() {
    let server = Server::start(|_, _| fault(400, "not now"));
    let home = tempfile::tempdir().unwrap();
    for directory in ["o2/ops", "shop"] {
        std::fs::create_dir_all(home.path().join(directory)).unwrap();
        std::fs::write(home.path().join(directory).join("pack.yaml"), "ref: ops").unwrap();
    }
    let install = |source: &str| {
        text(
            &st2(home.path(), &server.base)
                .current_dir(home.path())
                .args(["pack", "install", source])
                .output()
                .unwrap(),
        )
    };
    for source in ["o2/ops", "shop"] {
        let printed = install(source);
        let advice = format!("To install the directory, run: st2 pack install ./{source}\n");
        assert!(printed.split_once("--- stderr").unwrap().1.contains(&advice), "{printed}");
        let sent = server.requests().into_iter().rfind(|request| request.line.ends_with("/packs/install")).unwrap();
        assert_eq!(serde_json::from_str::<Value>(&sent.body).unwrap()["packs"], json!([source]));
    }
    for source in ["o2/other", "o2", "./o2/ops"] {
        let printed = install(source);
        assert!(!printed.contains("local directory"), "{printed}");
    }
}

#[test]
fn pack_is_configured_from_a_file_with_a_mapping() {
    let (server, dir) = (Server::start(|_, _| Reply::json(&json!({"pack": "shop"}))), tempfile::tempdir().unwrap());
    let file = dir.path().join("shop.yaml");
    for (content, ending, writes) in [("", "exit Some(1)", 0), ("region: north", "exit Some(0)", 1)] {
        std::fs::write(&file, content).unwrap();
        let printed = run(&server, &["pack", "config", "shop", "--file", file.to_str().unwrap()]);
        assert!(printed.ends_with(ending), "{printed}");
        assert_eq!(server.requests().iter().filter(|request| request.line == "PUT /v1/configs/shop").count(), writes);
    }
}

/// Starts a datastore that lists two keys at a time and refuses to delete one of them.
fn keys(names: &[&str], refuses: &'static str) -> Server {
    let names: Mutex<Vec<String>> = Mutex::new(names.iter().map(|name| (*name).to_owned()).collect());
    Server::start(move |request, _| {
        let mut names = names.lock().unwrap();
        match request.line.strip_prefix("DELETE /v1/keys/") {
            Some(name) if name == refuses => fault(403, "not yours"),
            Some(name) => {
                names.retain(|kept| kept != name || name == "kept");
                Reply::Answer(204, "", String::new())
            }
            None => Reply::json(&names.iter().take(2).map(|name| json!({ "name": name })).collect()),
        }
    })
}

#[test]
fn keys_are_deleted_until_none_is_left() {
    let delete = ["key", "delete_by_prefix", "-p", "k"];
    let printed = run(&keys(&["k1", "k2", "k3", "k4", "k5"], ""), &delete);
    let expected = "Deleted 5 keys\nDeleted key ids: k1, k2, k3, k4, k5\n--- stderr\n--- exit Some(0)";
    assert_eq!(printed, expected);
    let printed = run(&keys(&["k1", "k2", "k3"], "k3"), &delete);
    assert!(printed.starts_with("Deleted 2 keys\nDeleted key ids: k1, k2\nERROR: 403 Client Error"), "{printed}");
    assert!(printed.ends_with("exit Some(1)"), "{printed}");
    let printed = run(&keys(&["k1", "kept"], ""), &delete);
    assert!(printed.contains("created again: kept") && printed.ends_with("exit Some(1)"), "{printed}");
}

/// Starts a server that has one failed execution with output.
fn failed() -> Server {
    Server::start(|request, _| match request.line.split('/').next_back() {
        Some("stream") => Reply::Events(String::new()),
        Some("output") if request.query.is_empty() => Reply::json(&json!("all of it")),
        Some("output") => Reply::json(&json!("")),
        _ => Reply::json(&json!({"id": ID, "status": "failed"})),
    })
}

#[test]
fn tail_of_failed_execution_exits_with_error() {
    for words in [&["action", "execute", "core.noop", "--tail"][..], &["run", "-a", "core.noop", "--tail"]] {
        let printed = run(&failed(), words);
        assert!(printed.contains("st2 execution get") && printed.ends_with("exit Some(1)"), "{printed}");
    }
}

#[test]
fn all_kinds_of_output_are_no_kind() {
    let printed = run(&failed(), &["execution", "tail", ID, "--type", "all"]);
    assert!(printed.starts_with("all of it"), "{printed}");
}

#[test]
fn attributes_and_keys_may_be_jsonpath() {
    let result = json!({"result": [{"name": "a"}, {"name": "b"}]});
    let server = Server::start(move |_, _| Reply::json(&json!({"id": ID, "result": result})));
    let get = ["execution", "get", ID];
    let printed = run(&server, &[&get[..], &["-k", "result[1].name"]].concat());
    assert!(printed.starts_with("b\n---"), "{printed}");
    let printed = run(&server, &[&get[..], &["-k", "result["]].concat());
    assert!(printed.starts_with("ERROR: ") && printed.ends_with("exit Some(1)"), "{printed}");
    let printed = run(&server, &[&get[..], &["--attr", "result.result[1].name"]].concat());
    assert!(printed.starts_with("result.result[1].name: b\n"), "{printed}");
    let asked = server.requests().pop().unwrap().query;
    assert!(asked.ends_with("%2Cresult.result"), "{asked}");
}

#[test]
fn of_several_packs_what_was_asked_is_shown() {
    let server = Server::start(|request, _| match request.line.as_str() {
        "POST /v1/packs/install" | "POST /v1/packs/uninstall" => Reply::json(&json!({ "execution_id": ID })),
        "GET /v1/stream" => Reply::Nothing,
        _ => Reply::json(&json!({"id": ID, "status": "succeeded", "ref": "p", "version": "1.2.3", "author": "ana"})),
    });
    for verb in ["install", "remove"] {
        let printed = run(&server, &["pack", verb, "p", "q", "--attr", "ref", "version"]);
        assert!(printed.contains("| p   | 1.2.3   |") && !printed.contains("ana"), "{printed}");
    }
}

#[test]
fn registering_may_go_on_after_bad_files() {
    let server = Server::start(|request, _| {
        let asked: Value = serde_json::from_str(&request.body).unwrap_or_default();
        let strict = asked.get("fail_on_failure") != Some(&json!(false));
        match (request.line.as_str(), asked["packs"][0].as_str()) {
            ("GET /v1/packs", _) => Reply::json(&json!([{"ref": "bad"}, {"ref": "good"}, {"ref": "worse"}])),
            (_, None | Some("bad")) if strict => fault(400, "bad/a.yaml"),
            (_, Some("worse")) if strict => fault(400, "worse/b.yaml"),
            _ => Reply::json(&json!({"actions": 7})),
        }
    });
    let printed = run(&server, &["pack", "register"]);
    assert!(printed.contains("bad/a.yaml") && printed.ends_with("exit Some(2)"), "{printed}");
    let printed = run(&server, &["pack", "register", "--keep-going"]);
    assert!(printed.contains("| actions  | 7     |"), "{printed}");
    assert!(printed.ends_with("--- stderr\nskipped: bad/a.yaml\nskipped: worse/b.yaml\n--- exit Some(0)"), "{printed}");
}
