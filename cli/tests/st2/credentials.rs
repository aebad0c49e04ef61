//! Where logins are stored, and what happens if they can't be.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use serde_json::json;

use crate::server::{Reply, Server};
use crate::{st2, text};

/// Starts a server that gives a token to every user.
fn server() -> Server {
    Server::start(|request, _| match request.line.as_str() {
        "POST /tokens" => Reply::token("t0k3n"),
        _ => Reply::json(&json!([])),
    })
}

fn run(home: &Path, server: &Server, words: &[&str]) -> String {
    text(&st2(home, &server.base).args(words).output().unwrap())
}

#[test]
fn a_token_that_cant_be_kept_is_used() {
    let home = tempfile::tempdir().unwrap();
    // nobody can write below a file, not even root
    std::fs::write(home.path().join(".st2"), "").unwrap();
    let config = home.path().join("config");
    std::fs::write(&config, "[credentials]\nusername = ana\npassword = x\n").unwrap();
    let server = server();
    let printed = run(home.path(), &server, &["--config-file", config.to_str().unwrap(), "rule", "list"]);
    assert!(printed.contains("warning: cannot write") && printed.ends_with("exit Some(0)"), "{printed}");
    assert!(server.requests().pop().unwrap().headers.contains("x-auth-token: t0k3n"));
}

#[test]
fn a_token_goes_to_the_server_that_gave_it() {
    let home = tempfile::tempdir().unwrap();
    let (ours, other) = (server(), server());
    run(home.path(), &ours, &["login", "ana", "-p", "x"]);
    let sent = |server: &Server| {
        run(home.path(), server, &["rule", "list"]);
        server.requests().pop().unwrap().headers.contains("x-auth-token: t0k3n")
    };
    assert!(sent(&ours) && !sent(&other));
    // as StackStorm's client writes it
    let kept = json!({"token": "t0k3n", "expire_timestamp": 4_102_444_800_i64}).to_string();
    std::fs::write(home.path().join(".st2/token-ana"), kept).unwrap();
    assert!(sent(&ours) && sent(&other));
}

#[test]
fn a_mounted_configuration_is_written_in_place() {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join(".st2");
    std::fs::create_dir(&folder).unwrap();
    for file in [home.path().join("outside"), folder.join("config")] {
        std::fs::write(file, "# mine\n").unwrap();
    }
    let server = server();
    let inside = |script: &str| {
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--mount", "sh", "-c", script]).env("HOME", home.path());
        command.env("ST2", env!("CARGO_BIN_EXE_st2")).env("ST2_AUTH_URL", &server.base).output()
    };
    let mount = "mount --bind \"$HOME/outside\" \"$HOME/.st2/config\"";
    if !inside(mount).is_ok_and(|output| output.status.success()) {
        reference::skip(reference::Missing::Root);
        return;
    }
    let printed = text(&inside(&format!("{mount} && exec \"$ST2\" login ana -p x")).unwrap());
    assert!(printed.ends_with("exit Some(0)"), "{printed}");
    let written = std::fs::read_to_string(home.path().join("outside")).unwrap();
    assert_eq!(written, "# mine\n[credentials]\nusername = ana\n");
    let left: Vec<_> = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left.len(), 2, "{left:?}");
    let fixed = "mount --bind \"$HOME/.st2\" \"$HOME/.st2\" && mount -o remount,ro,bind \"$HOME/.st2\"";
    let printed = text(&inside(&format!("{fixed} && {mount} && exec \"$ST2\" login bea -p x -w")).unwrap());
    assert!(printed.contains("warning: cannot write") && printed.ends_with("exit Some(0)"), "{printed}");
    assert!(std::fs::read_to_string(home.path().join("outside")).unwrap().contains("username = bea\n"));
}

#[test]
fn readable_password_file_causes_a_warning() {
    let home = tempfile::tempdir().unwrap();
    let config = home.path().join("config");
    let server = server();
    let warnings = |text: &str, mode: u32, more: &[&str]| {
        std::fs::write(&config, text).unwrap();
        std::fs::set_permissions(&config, std::fs::Permissions::from_mode(mode)).unwrap();
        let words = [&["--config-file", config.to_str().unwrap()], more, &["rule", "list"]].concat();
        let printed = run(home.path(), &server, &words);
        [printed.contains("other users can read the secrets"), printed.contains("the certificate of https://")]
    };
    assert_eq!(warnings("[credentials]\napi_key = x\n", 0o644, &[]), [true, false]);
    assert_eq!(warnings("[credentials]\napi_key = x\n", 0o660, &[]), [false, false]);
    let stream = ["--stream-url", "https://127.0.0.1:1/v1"];
    assert_eq!(warnings("", 0o644, &stream), [false, true]);
    assert_eq!(warnings("[general]\nsilence_ssl_warnings = true\n", 0o644, &stream), [false, false]);
}

#[test]
fn login_warns_of_an_unverified_certificate_before_the_password() {
    let home = tempfile::tempdir().unwrap();
    let words = ["--cacert", "yes", "--auth-url", "https://127.0.0.1:1", "login", "ana"];
    let printed = run(home.path(), &server(), &words[2..]);
    assert!(printed.split_once("Password: ").unwrap().0.contains("\"cacert = yes\" under [general]"), "{printed}");
    assert!(!run(home.path(), &server(), &words).contains("not verified"));
}

#[test]
fn logout_ends_the_token_and_deletes_it_and_the_password() {
    let home = tempfile::tempdir().unwrap();
    let server = Server::start(|request, before| match request.line.as_str() {
        "POST /tokens" => Reply::token("t0k3n"),
        "DELETE /tokens/t0k3n" if before == 0 => Reply::Answer(503, "", json!({"faultstring": "later"}).to_string()),
        "DELETE /tokens/t0k3n" => Reply::Answer(204, "", String::new()),
        _ => Reply::json(&json!({"user": "bea", "ended": 3})),
    });
    run(home.path(), &server, &["login", "ana", "-p", "s3cret", "-w"]);
    let token = home.path().join(".st2/token-ana");
    let failed = run(home.path(), &server, &["logout"]);
    assert!(!failed.ends_with("exit Some(0)") && !failed.contains("t0k3n") && token.exists(), "{failed}");
    let done = run(home.path(), &server, &["logout"]);
    assert!(done.contains("Logged out") && done.ends_with("exit Some(0)"), "{done}");
    assert!(!token.exists());
    assert!(!std::fs::read_to_string(home.path().join(".st2/config")).unwrap().contains("s3cret"));
    let nobody = run(home.path(), &server, &["logout"]);
    assert!(nobody.contains("You aren't logged in"), "{nobody}");
    let others = run(home.path(), &server, &["logout", "--user", "bea", "-t", "x"]);
    assert!(others.contains("Ended 3 sessions of bea"), "{others}");
    assert_eq!(server.requests().pop().unwrap().line, "DELETE /users/bea/tokens");
}
