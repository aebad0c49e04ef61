//! `st2` at a pseudoterminal, with simulated typing.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use nix::pty::{Winsize, openpty};
use nix::sys::signal::{Signal, kill};
use nix::sys::termios::{LocalFlags, tcgetattr};
use nix::unistd::Pid;
use serde_json::json;

use crate::server::{Reply, Server};
use crate::{st2, text};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Repeats the check until it returns a value.
fn until<T>(what: &str, mut condition: impl FnMut() -> Option<T>) -> T {
    let end = Instant::now() + TEST_TIMEOUT;
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(Instant::now() < end, "not within {TEST_TIMEOUT:?}: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

struct Terminal {
    keyboard: File,
    /// The program's side of the terminal, kept open so that its settings can be read.
    program: OwnedFd,
    screen: Arc<Mutex<String>>,
    child: Child,
}

impl Terminal {
    fn start(command: &mut Command) -> Terminal {
        let size = Winsize { ws_row: 25, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };
        let pty = openpty(&size, None).unwrap();
        let end = || Stdio::from(pty.slave.try_clone().unwrap());
        let child = command.stdin(end()).stdout(end()).stderr(end()).spawn().unwrap();
        let keyboard = File::from(pty.master);
        let mut output = keyboard.try_clone().unwrap();
        let screen: Arc<Mutex<String>> = Arc::default();
        let shown = screen.clone();
        std::thread::spawn(move || {
            let mut buffer = [0; 1024];
            while let Ok(count @ 1..) = output.read(&mut buffer) {
                shown.lock().unwrap().push_str(&String::from_utf8_lossy(&buffer[..count]));
            }
        });
        Terminal { keyboard, program: pty.slave, screen, child }
    }

    fn screen(&self) -> String {
        self.screen.lock().unwrap().clone()
    }

    /// Waits for the question, then types the answer.
    fn answer(&mut self, question: &str, answer: &str) {
        until(question, || self.screen().ends_with(question).then_some(()));
        writeln!(self.keyboard, "{answer}").unwrap();
    }

    fn shows_typing(&self) -> bool {
        tcgetattr(&self.program).unwrap().local_flags.contains(LocalFlags::ECHO)
    }

    fn end(&mut self) -> ExitStatus {
        until("the program ends", || self.child.try_wait().unwrap())
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // it has ended unless the test failed
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn secrets_are_asked_between_other_questions() {
    let home = tempfile::tempdir().unwrap();
    let properties =
        json!({"host": {"type": "string"}, "key": {"type": "string", "secret": true}, "port": {"type": "integer"}});
    let server = Server::start(move |request, _| match request.line.as_str() {
        "GET /v1/config_schemas/thing" => Reply::json(&json!({"attributes": properties})),
        "GET /v1/inquiries/i" => Reply::json(&json!({
            "id": "0123456789abcdef01234567", "route": "", "ttl": 5, "users": [], "roles": [],
            "schema": {"properties": properties}
        })),
        _ => Reply::Answer(200, "", request.body.clone()),
    });
    /// Words of a command, and the questions and answers that follow those common to all.
    type Dialogue = (&'static [&'static str], &'static [(&'static str, &'static str)]);
    let dialogues: [Dialogue; 2] = [
        (&["pack", "config", "thing"], &[("shown in plain text. [y]: ", "n"), ("save it? [y]: ", "")]),
        (&["inquiry", "respond", "i"], &[]),
    ];
    for (words, more) in dialogues {
        let mut terminal = Terminal::start(st2(home.path(), &server.base).args(words));
        terminal.answer("host: ", "h");
        until("typing is hidden", || (!terminal.shows_typing()).then_some(()));
        terminal.answer("key: ", "s3cret");
        terminal.answer("port (integer): ", "5");
        for (question, answer) in more {
            terminal.answer(question, answer);
        }
        assert!(terminal.end().success(), "{}", terminal.screen());
        let sent = server.requests().pop().unwrap().body;
        assert!(sent.contains(r#"{"host":"h","key":"s3cret","port":5}"#), "{sent}");
        let asked = terminal.screen();
        assert!(!asked.split("port").next().unwrap().contains("s3cret") && terminal.shows_typing(), "{asked}");
    }
}

#[test]
fn rule_create_tells_what_is_missing_or_exists() {
    let home = tempfile::tempdir().unwrap();
    let warnings = "x-squall-warnings: [\"disabled\", \"no action\"]\r\n";
    let created = json!({"ref": "p.r", "enabled": false, "action": {"ref": "core.locl"}});
    let server = Server::start(move |request, before| match (request.line.as_str(), before) {
        ("POST /v1/rules", 0 | 2) => Reply::Answer(201, warnings, created.to_string()),
        ("POST /v1/rules", _) => Reply::Answer(409, "", String::new()),
        _ => Reply::Answer(404, "", String::new()),
    });
    let file = home.path().join("rule.yaml");
    std::fs::write(&file, "name: r\npack: p\naction: {ref: core.locl}\n").unwrap();
    let create = || {
        let mut command = st2(home.path(), &server.base);
        command.args(["rule", "create"]).arg(&file);
        command
    };
    for expected in [&["Warning: disabled", "Warning: no action"][..], &["st2 rule update p.r "]] {
        let terminal = Terminal::start(&mut create());
        for text in expected {
            until(text, || terminal.screen().contains(text).then_some(()));
        }
    }
    // Scripts get the node's warnings too, and still succeed.
    let printed = text(&create().output().unwrap());
    assert!(printed.contains("--- stderr\nWarning: disabled\nWarning: no action\n--- exit Some(0)"), "{printed}");
}

#[test]
fn options_of_the_command_that_runs_are_explained() {
    let home = tempfile::tempdir().unwrap();
    let terminal = Terminal::start(st2(home.path(), "http://127.0.0.1:1").args(["run", "core.local", "ls", "-la"]));
    until("the advice", || terminal.screen().contains("st2 run core.local -- ls -l").then_some(()));
}

#[test]
fn interrupted_run_names_the_execution_that_goes_on() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, _| match request.line.ends_with("/stream") {
        true => Reply::Nothing,
        false => Reply::json(&json!({"id": "e1", "status": "running", "action": {"ref": "core.noop"}})),
    });
    let mut terminal = Terminal::start(st2(home.path(), &server.base).args(["run", "core.noop"]));
    let polls = || server.requests().iter().any(|request| request.line == "GET /v1/executions/e1");
    until("the command waits", || polls().then_some(()));
    kill(Pid::from_raw(terminal.child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
    assert_eq!(terminal.end().signal(), Some(Signal::SIGINT as i32));
    until("the advice", || terminal.screen().contains("st2 execution cancel e1").then_some(()));
}

#[test]
fn background_job_of_a_script_survives_the_interrupt() {
    let home = tempfile::tempdir().unwrap();
    let is_over = Arc::new(AtomicBool::new(false));
    let over = is_over.clone();
    let server = Server::start(move |request, _| {
        if request.line.ends_with("/stream") {
            return Reply::Nothing;
        }
        let status = if over.load(Ordering::SeqCst) { "succeeded" } else { "running" };
        Reply::json(&json!({"id": "e1", "status": status, "action": {"ref": "core.noop"}}))
    });
    let mut run = st2(home.path(), &server.base);
    run.args(["run", "core.noop"]);
    let mut job = Command::new("/bin/sh");
    job.args(["-c", "trap '' INT; exec \"$0\" \"$@\""]).arg(run.get_program()).args(run.get_args());
    job.env_clear().envs(run.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let mut terminal = Terminal::start(&mut job);
    let polls = || server.requests().iter().any(|request| request.line == "GET /v1/executions/e1");
    until("the command waits", || polls().then_some(()));
    kill(Pid::from_raw(terminal.child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
    is_over.store(true, Ordering::SeqCst);
    assert_eq!(terminal.end().signal(), None);
}

#[test]
fn interrupted_password_prompt_restores_echo() {
    let home = tempfile::tempdir().unwrap();
    let mut terminal = Terminal::start(st2(home.path(), "http://127.0.0.1:1").args(["login", "ana"]));
    until("typing is hidden", || (!terminal.shows_typing()).then_some(()));
    kill(Pid::from_raw(terminal.child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
    assert!(!terminal.end().success() && terminal.shows_typing(), "{}", terminal.screen());
}

#[test]
fn a_list_fits_the_terminal_though_it_goes_elsewhere() {
    let home = tempfile::tempdir().unwrap();
    let rule = json!({"ref": "p.r", "pack": "p", "description": "word ".repeat(60), "enabled": true});
    let server = Server::start(move |_, _| Reply::json(&json!([rule])));
    let pty = openpty(&Winsize { ws_row: 25, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 }, None).unwrap();
    for options in [&[][..], &["-a", "all"]] {
        let mut command = st2(home.path(), &server.base);
        let stdin = Stdio::from(pty.slave.try_clone().unwrap());
        let output = command.args(["rule", "list"]).args(options).stdin(stdin).output().unwrap();
        let widest = String::from_utf8_lossy(&output.stdout).lines().map(str::len).max().unwrap_or(0);
        // `-a all` gives each column the terminal's width
        assert!((40..=100 + 30 * options.len()).contains(&widest), "{}", text(&output));
    }
}

#[test]
fn accents_are_escaped_except_on_a_utf8_terminal() {
    let home = tempfile::tempdir().unwrap();
    let result = json!({"a": "déjà", "b": "\u{202e}x", "c": "\u{9b}2J", "d": "last"});
    let server = Server::start(move |_, _| Reply::json(&json!({"id": "e1", "status": "succeeded", "result": result})));
    let get = |locale: &str| {
        let mut command = st2(home.path(), &server.base);
        command.args(["execution", "get", "e1"]).env("LANG", "en_US.UTF-8").env("LC_ALL", locale);
        command
    };
    let escaped = r#"a: "d\xE9j\xE0""#;
    for (locale, expected) in [("", "a: déjà"), ("C.utf8", "a: déjà"), ("C", escaped)] {
        let terminal = Terminal::start(&mut get(locale));
        let screen = until("the result", || Some(terminal.screen()).filter(|screen| screen.contains("d: last")));
        for part in [expected, r"\u202Ex", r"\x9B2J"] {
            assert!(screen.contains(part), "{locale}: {screen}");
        }
    }
    let piped = text(&get("").output().unwrap());
    assert!(piped.contains(escaped), "{piped}");
}

#[test]
fn tail_ends_with_the_table_of_hosts_only_on_a_terminal() {
    let home = tempfile::tempdir().unwrap();
    let row = |name: &str, state: &str| json!({"name": name, "is_host": true, "state": state, "cells": []});
    let table = json!({
        "columns": [], "rows": [row("web1", "failed"), row("web2", "not_started"), row("web3", "not_started")], "total": 3,
        "counts": {"failed": 1, "not_started": 2}, "has_only_hosts": true, "reruns": [], "omissions": [],
    });
    let server = Server::start(move |request, _| match &request.line {
        line if line.contains("/table") => Reply::json(&table),
        line if line.contains("/output") => Reply::json(&json!("installed")),
        _ => Reply::json(&json!({"id": "e1", "status": "failed", "action": {"runner_type": "orquesta"}})),
    });
    let tail = || {
        let mut command = st2(home.path(), &server.base);
        command.args(["execution", "tail", "e1"]);
        command
    };
    let mut terminal = Terminal::start(&mut tail());
    assert!(terminal.end().success(), "{}", terminal.screen());
    let screen = until("the last host", || Some(terminal.screen()).filter(|screen| screen.contains("web3")));
    assert!(screen.contains("Of 3 hosts: 1 failed, 2 not started."), "{screen}");
    assert_eq!(tail().output().unwrap().stdout, b"installed\nExecution e1 has completed (status=failed).\n");
}

#[test]
fn tail_succeeds_although_its_table_can_not_be_read() {
    let home = tempfile::tempdir().unwrap();
    let has_sent_output = AtomicBool::new(false);
    let server = Server::start(move |request, _| match &request.line {
        _ if has_sent_output.load(Ordering::SeqCst) => Reply::Answer(401, "", "{}".into()),
        line if line.contains("/output") => {
            has_sent_output.store(true, Ordering::SeqCst);
            Reply::json(&json!("installed"))
        }
        _ => Reply::json(&json!({"id": "e1", "status": "succeeded", "action": {"runner_type": "orquesta"}})),
    });
    let mut terminal = Terminal::start(st2(home.path(), &server.base).args(["execution", "tail", "e1"]));
    assert!(terminal.end().success(), "{}", terminal.screen());
    until("the warning", || terminal.screen().contains("The table of items can't be read").then_some(()));
}
