//! `st2 user` and `squall reset-password` with a real node.

use std::io::{Seek, Write};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::{Node, NodeOptions, binary};
use serde_json::{Value, json};

/// Runs a program with this input. Returns its standard output and standard error.
fn run(command: &mut Command, input: &str) -> Result<(String, String)> {
    let mut stdin = tempfile::tempfile()?;
    stdin.write_all(input.as_bytes())?;
    stdin.rewind()?;
    let output = command.stdin(stdin).output()?;
    let (printed, errors) = (String::from_utf8(output.stdout)?, String::from_utf8(output.stderr)?);
    ensure!(output.status.success(), "{printed}{errors}");
    Ok((printed, errors))
}

/// Sets a password with the link at the end of the text. Returns the link's token.
async fn redeem(node: &Node, printed: &str, password: &str) -> Result<String> {
    let token = printed.trim_end().split_once("/set-password#").context("a link")?.1;
    let client = reqwest::Client::builder().no_proxy().build()?;
    let request = client.post(format!("{}/auth/v1/password_link/redeem", node.base));
    request.json(&json!({"token": token, "password": password})).send().await?.error_for_status()?;
    Ok(token.to_owned())
}

#[tokio::test]
async fn users_are_managed_reset_and_restored_without_logging_secrets() -> Result<()> {
    let env = vec![("SQUALL_API__ACCESS_LOG".to_owned(), "true".to_owned())];
    let (node, home) = (Node::start_with(NodeOptions { env }).await?, tempfile::tempdir()?);
    let admin = node.admin().await?;
    let st2_at = |node: &Node, words: &str, input: &str| {
        let mut command = Command::new(binary("st2"));
        run(command.env_clear().env("HOME", home.path()).args(["--url", &node.base]).args(words.split(' ')), input)
    };
    let st2 = |words: &str, input: &str| st2_at(&node, words, input);
    let squall = |words: &[&str], input: &str| {
        run(Command::new(binary("squall")).args(words).arg("--data-dir").arg(&node.data_dir), input)
    };
    st2("login st2admin", node.password())?;
    let (link, notes) = st2("user add ana", "")?;
    assert!(link.lines().count() == 1 && notes.contains("st2 rbac enable"), "{link}{notes}");
    let token = redeem(&node, &link, "hidden-by-ana").await?;
    assert!(!st2("--debug user add bob --password-stdin", "hidden-by-bob\r\n")?.0.contains("hidden-by"));
    st2("user disable bob", "")?;
    let users: Value = serde_json::from_str(&st2("user list -j", "")?.0)?;
    assert_eq!(
        [&users[0]["status"], &users[1]["status"], &users[2]["source"]],
        ["active", "disabled", "password_file"]
    );
    assert!(st2("auth bob", "hidden-by-bob").is_err());
    st2("user enable bob", "")?;
    st2("auth bob", "hidden-by-bob")?;
    st2("user remove bob", "")?;
    let audit = admin.get("/v1/audit").await?.to_string();
    assert!(audit.contains("/password_link/redeem") && audit.contains("bob: disable"), "{audit}");

    st2("login ana -w", "hidden-by-ana")?;
    st2("user passwd --password-stdin", "hidden-by-ana\nhidden-by-ana-2\n")?;
    assert!(std::fs::read_to_string(home.path().join(".st2/config"))?.contains("hidden-by-ana-2"));
    st2("user disable st2admin", "")?;
    redeem(&node, &squall(&["reset-password", "st2admin"], "")?.0, "hidden-by-admin").await?;
    st2("auth st2admin", "hidden-by-admin")?;
    squall(&["reset-password", "ana", "--password-stdin"], "hidden-by-ana-3\n")?;
    for log in [node.log(), audit] {
        assert!(!log.contains("hidden-by") && !log.contains(&token), "{log}");
    }

    let (archive, data) = (home.path().join("backup.tar.gz").display().to_string(), home.path().join("data"));
    squall(&["backup", &archive], "")?;
    let mut restore = Command::new(binary("squall"));
    restore.args(["restore", &archive, "--key"]).arg(node.data_dir.join("datastore-key.json"));
    run(restore.arg("--data-dir").arg(&data), "")?;
    let restored = Node::start_in(&data, NodeOptions::default()).await?;
    st2_at(&restored, "auth ana", "hidden-by-ana-3")?;
    st2_at(&restored, "auth st2admin", "hidden-by-admin")?;
    Ok(())
}
