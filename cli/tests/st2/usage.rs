//! Command lines with mistakes, and other cases that need little or no server.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::json;

use crate::server::{Reply, Server};
use crate::{st2, text};

fn run(home: &Path, line: &str) -> String {
    let words = line.split(' ').map(|word| if word == "''" { "" } else { word });
    text(&st2(home, "http://127.0.0.1:1").args(words).output().unwrap())
}

#[test]
fn mistakes_are_found_before_anything_is_done() {
    let home = tempfile::tempdir().unwrap();
    for (line, expected) in [
        ("run core.noop --depth abc", "argument --depth: invalid int value: 'abc'"),
        ("run core.noop -w abc", "argument -w/--width: invalid int value: 'abc'"),
        ("rule list -n abc", "argument -n/--last: invalid int value: 'abc'"),
        ("key set a b --ttl abc", "argument -l/--ttl: invalid int value: 'abc'"),
        (
            "execution re-run x --after-rollback repeat",
            "argument --after-rollback: invalid choice: 'repeat' (choose from 'restart', 'keep')",
        ),
        ("execution re-run x --after-rollback", "argument --after-rollback: expected one argument"),
        ("rule delete ''", "argument ref-or-id: must not be empty"),
        ("action get ''", "argument ref-or-id: must not be empty"),
        ("key delete ''", "argument name: must not be empty"),
        ("execution cancel ''", "argument ids: must not be empty"),
        ("trace get t -e a -r b", "argument -r/--rule: not allowed with argument -e/--execution"),
        ("trace get t -e a -r b -g c", "argument -r/--rule: not allowed with argument -e/--execution"),
        ("key delete k --scope user -s system", "argument -s/--scope: may be given only once"),
        ("key delete_by_prefix -p a --pre=b", "argument -p/--prefix: may be given only once"),
        ("rule mute -p a -p b --for 1h --reason r", "argument -p/--pack: may be given only once"),
        ("rule delete a b c", "unrecognized arguments: b c"),
        ("rule lsit", "usage: st2 rule [-h] {list,"),
        ("rule lsit", "st2 rule: error: argument {list,get,create,"),
    ] {
        let printed = run(home.path(), line);
        assert!(printed.contains(expected) && printed.ends_with("exit Some(2)"), "{line}:\n{printed}");
    }
    let printed = run(home.path(), "--api-url nonsense rule list");
    assert!(printed.contains("\"nonsense\" is not a valid URL") && printed.ends_with("exit Some(1)"), "{printed}");
    std::fs::create_dir(home.path().join("x.yaml")).unwrap();
    let printed = run(home.path(), &format!("key load {}", home.path().join("x.yaml").display()));
    assert!(printed.contains("x.yaml\" can't be read: "), "{printed}");
    assert!(run(home.path(), "--version").starts_with("st2 3.9.0, on Squall "));
}

#[test]
fn options_are_read_as_argparse_reads_them() {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("other");
    let server = Server::start(|_, _| Reply::json(&json!([{"id": "k", "user": "u", "metadata": {}}])));
    std::fs::write(&config, format!("[api]\nurl = {}\n", server.base)).unwrap();
    let line = format!("--enable-profiler --conf {} apikey list -dj", config.display());
    let printed = run(home.path(), &line);
    assert!(printed.starts_with("[\n    {") && printed.ends_with("exit Some(0)"), "{printed}");
}

#[test]
fn an_empty_file_has_no_keys() {
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("keys.yaml");
    std::fs::write(&file, "").unwrap();
    let printed = run(home.path(), &format!("key load {}", file.display()));
    assert!(printed.starts_with("No matching items found") && printed.ends_with("exit Some(0)"), "{printed}");
}

#[test]
fn output_that_is_lost_is_a_failure() {
    let home = tempfile::tempdir().unwrap();
    let full = std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let output = st2(home.path(), "").arg("--version").stdout(full).output().unwrap();
    assert!(text(&output).contains("cannot write the output") && output.status.code() == Some(1), "{}", text(&output));
}

#[test]
fn unreachable_server_error_names_the_source_of_the_address() {
    let home = tempfile::tempdir().unwrap();
    let list = |options: &[&str]| {
        let mut command = st2(home.path(), "");
        for name in ["ST2_API_URL", "ST2_AUTH_URL", "ST2_STREAM_URL"] {
            command.env_remove(name);
        }
        command.env("ST2_BASE_URL", "http://127.0.0.1:1").args(options);
        text(&command.args(["rule", "list"]).output().unwrap())
    };
    for (options, expected) in [
        (&[][..], "comes from ST2_BASE_URL."),
        (&["--url", "http://127.0.0.1:1"], "comes from --url."),
        (&["--api-url", "http://127.0.0.1:1"], "comes from --api-url."),
        (&["--url", "127.0.0.1:1"], "It must begin with http:// or https://."),
    ] {
        let printed = list(options);
        assert!(printed.contains(expected) && printed.ends_with("exit Some(1)"), "{options:?}: {printed}");
    }
    std::fs::create_dir(home.path().join(".st2")).unwrap();
    std::fs::write(home.path().join(".st2/config"), "[general]\nbase_url = http://127.0.0.1:1\n").unwrap();
    let printed = list(&[]);
    assert!(printed.contains("comes from [general] base_url in ") && printed.contains("/.st2/config."), "{printed}");
}

#[test]
fn closed_stderr_does_not_change_the_exit_code() {
    let home = tempfile::tempdir().unwrap();
    let row = json!({"id": "t", "uid": "trace:t", "trace_tag": "x", "start_timestamp": "2026-01-01T00:00:00.000000Z"});
    let server = Server::start(move |_, _| Reply::Answer(200, "x-total-count: 9\r\n", json!([row]).to_string()));
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut command = st2(home.path(), &server.base);
    // the note that there are more results goes to stderr
    let output = command.args(["trace", "list", "-n", "1"]).stderr(writer).output().unwrap();
    assert!(text(&output).contains("trace_tag: x") && output.status.code() == Some(0), "{}", text(&output));
}

#[test]
fn packs_are_tested_by_the_program_that_runs_them() {
    let home = tempfile::tempdir().unwrap();
    // the copy's directory contains no other programs but those that the test creates
    let ours = home.path().join("st2");
    std::fs::copy(env!("CARGO_BIN_EXE_st2"), &ours).unwrap();
    let run = || {
        let mut command = std::process::Command::new(&ours);
        command.env_clear().env("HOME", home.path()).env("PATH", home.path().join("nowhere"));
        text(&command.args(["pack", "test", "./thing", "-f", "a.py"]).output().unwrap())
    };
    let printed = run();
    assert!(printed.contains("neither next to st2 nor on the PATH") && printed.ends_with("exit Some(1)"), "{printed}");
    let squall = home.path().join("squall");
    std::fs::write(&squall, "#!/bin/sh\necho \"$@\"\nexit 5\n").unwrap();
    std::fs::set_permissions(&squall, std::fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!(run(), "pack test ./thing -f a.py\n--- stderr\n--- exit Some(5)");
}

#[test]
fn executions_are_shown_as_asked() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, _| {
        let schema = if request.body.contains("typed") { json!({"a": {"type": "string"}}) } else { json!({}) };
        let action = json!({"ref": "core.noop", "output_schema": schema});
        Reply::json(&json!({"id": "e", "status": "succeeded", "action": action, "result": {"a": "b"}}))
    });
    let run = |action: &str, environment: &[(&str, &str)]| {
        let mut command = st2(home.path(), &server.base);
        text(
            &command
                .env("TERM", "xterm")
                .envs(environment.iter().copied())
                .args(["run", action, "--with-schema"])
                .output()
                .unwrap(),
        )
    };
    let printed = run("p.plain", &[("CLICOLOR_FORCE", "1")]);
    assert!(printed.contains("\u{1b}[92msucceeded") && printed.contains("output_schema:"), "{printed}");
    for environment in [&[][..], &[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "1")]] {
        let printed = run("p.typed", environment);
        assert!(printed.contains("status: succeeded") && !printed.contains("output_schema:"), "{printed}");
    }
}

#[test]
fn control_characters_are_shown_escaped() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, _| {
        let rule = json!({"ref": "p.r", "pack": "p", "description": "\u{1b}[2Jgone\u{7}", "enabled": true});
        Reply::json(&if request.line.contains("p.r") { rule } else { json!([rule]) })
    });
    for words in [&["rule", "list"][..], &["rule", "get", "p.r"]] {
        let printed = text(&st2(home.path(), &server.base).env("CLICOLOR_FORCE", "1").args(words).output().unwrap());
        assert!(printed.contains(r"\x1b[2Jgone\x07") && !printed.contains('\u{1b}'), "{words:?}: {printed}");
    }
}
