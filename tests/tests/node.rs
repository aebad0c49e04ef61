//! The node as operators use it: configuration, start, stop, restart.

use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

fn squall(arguments: &[&str], env: &[(&str, &str)]) -> Result<Output> {
    Ok(Command::new(binary("squall")).args(arguments).envs(env.iter().copied()).output()?)
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn configuration_errors_name_the_key_and_the_nearest() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("squall.toml");
    let path = file.to_string_lossy().into_owned();
    for (content, expected) in [
        ("[node]\ndata_dri = '/x'\n", "did you mean `node.data_dir`?"),
        ("[timers]\ncatch_up_window = 'soon'\n", "timers.catch_up_window"),
        ("[runners]\nmax_concurrent = 0\n", "runners.max_concurrent"),
        ("[node\n", "squall.toml"),
        ("[auth]\nenable = false\n[listen]\napi = '0.0.0.0:0'\n", "`auth.open_to_network = true`"),
    ] {
        std::fs::write(&file, content)?;
        let output = squall(&["server", "--config", &path], &[])?;
        assert!(!output.status.success(), "{content}");
        assert!(text(&output.stderr).contains(expected), "{content}: {}", text(&output.stderr));
    }
    let output = squall(&["config"], &[("SQUALL_TIMERS__CATCH_UP_WINDOWS", "1m")])?;
    assert!(text(&output.stderr).contains("did you mean `timers.catch_up_window`?"), "{}", text(&output.stderr));
    let output = squall(&["config"], &[("SQUALL_TIMERS__CATCH_UP_WINDOW", "5m")])?;
    assert!(text(&output.stdout).contains("catch_up_window = \"5m\""), "{}", text(&output.stdout));
    // Options are checked as the file is.
    let output = squall(&["dev", "--data-dir", &path, "--listen", "0.0.0.0:0"], &[("SQUALL_AUTH__ENABLE", "false")])?;
    assert!(text(&output.stderr).contains("key `auth.enable`"), "{}", text(&output.stderr));
    let output = squall(&["--help"], &[])?;
    for word in ["dev", "server", "config"] {
        assert!(text(&output.stdout).contains(word));
    }
    let output = squall(&["dev", "--help"], &[])?;
    assert!(text(&output.stdout).contains("SQUALL_ADMIN_PASSWORD"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn without_login_other_sites_cannot_use_the_node() -> Result<()> {
    let env = [("SQUALL_AUTH__ENABLE", "false"), ("SQUALL_API__ALLOW_HOST", r#"["squall.example"]"#)];
    let env = env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let node = Node::start_from_scratch(NodeOptions { env }).await?;
    let api = Api::anonymous(&node.base);
    let id = api.run("core.noop", json!({})).await?;
    assert_eq!(api.finished(&id, TEST_TIMEOUT).await["status"], "succeeded");
    let client = reqwest::Client::builder().no_proxy().build()?;
    for (name, value, status) in [
        ("Host", "squall.example", 201),
        ("Host", "evil.example", 403),
        ("Origin", &node.base, 201),
        ("Origin", "http://127.0.0.1:3000", 403),
    ] {
        let request = client.post(format!("{}/api/v1/executions", node.base)).header(name, value);
        let answer = request.json(&json!({"action": "core.noop"})).send().await?;
        assert_eq!(answer.status(), status, "{name}: {value}");
    }
    Ok(())
}

/// The node ends its greeting with one command, after which `st2` works. The consensus library has nothing to say.
#[tokio::test(flavor = "multi_thread")]
async fn first_start_names_the_command_to_type_next() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (printed, log) = (dir.path().join("printed"), dir.path().join("log"));
    let mut node = Command::new(binary("squall"))
        .args(["dev", "--listen", "127.0.0.1:0", "--log-level", "warn", "--data-dir"])
        .arg(dir.path().join("data"))
        .env("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")
        .env_remove("SQUALL_ADMIN_PASSWORD")
        .stdout(std::fs::File::create(&printed)?)
        .stderr(std::fs::File::create(&log)?)
        .spawn()?;
    let next = eventually("the node greets", TEST_TIMEOUT, || async {
        let text = std::fs::read_to_string(&printed).ok()?;
        let (_, next) = text.split_once("Next, in another terminal:\n")?;
        next.split_once('\n').map(|(next, _)| next.trim().to_owned())
    })
    .await;
    let script = format!("{next} && st2 run core.local cmd='echo hello'");
    let typed = Command::new("sh").args(["-c", &script]).env("HOME", dir.path()).env_remove("ST2_AUTH_TOKEN").output();
    node.kill()?;
    node.wait()?;
    let typed = typed?;
    let (shown, log) = (text(&[typed.stdout, typed.stderr].concat()), std::fs::read_to_string(log)?);
    assert!(typed.status.success() && shown.contains("stdout: hello"), "{next}: {shown}");
    assert!(!log.contains("openraft"), "{log}");
    Ok(())
}

/// A busy machine may delay the node, so that it registers itself only after its lease has expired.
#[tokio::test(flavor = "multi_thread")]
async fn a_start_that_stands_still_for_a_while_goes_on() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut node = Command::new(binary("squall"))
        .args(["dev", "--listen", "127.0.0.1:0", "--data-dir"])
        .arg(dir.path())
        .envs([("SQUALL_ADMIN_PASSWORD", "x"), ("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    let pid = Pid::from_raw(i32::try_from(node.id())?);
    let exists = |name: &str| {
        let there = dir.path().join(name).exists();
        async move { there.then_some(()) }
    };
    eventually("the group's log is there", TEST_TIMEOUT, || exists("raft/raft.redb")).await;
    kill(pid, Signal::SIGSTOP)?;
    // This pause is the fault itself: it is longer than a lease.
    tokio::time::sleep(Duration::from_millis(1600)).await;
    kill(pid, Signal::SIGCONT)?;
    eventually("the node is ready", TEST_TIMEOUT, || exists("addresses.json")).await;
    kill(pid, Signal::SIGTERM)?;
    assert!(node.wait()?.success());
    Ok(())
}

/// Scripts wait until a node is ready, and then run commands such as `squall cluster uncordon` on its host.
#[tokio::test(flavor = "multi_thread")]
async fn a_ready_node_has_written_its_addresses() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let address = format!("127.0.0.1:{}", servers::free_port());
    // A slow disk: each file appears two seconds late. With `-D`, the child process is the node itself.
    let mut node = tokio::process::Command::new("strace")
        .args(["-D", "-f", "--seccomp-bpf", "-e", "trace=/^rename", "-e", "inject=/^rename:delay_enter=2s"])
        .arg(binary("squall"))
        .args(["dev", "--listen", &address, "--data-dir"])
        .arg(dir.path())
        .envs([("SQUALL_ADMIN_PASSWORD", "x"), ("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()?;
    let api = Api::anonymous(&format!("http://{address}"));
    let client = reqwest::Client::builder().no_proxy().build()?;
    let scrape = || async { client.get(format!("http://{address}/metrics")).send().await?.text().await };
    eventually("the node is ready", TEST_TIMEOUT, || async {
        let (health, _) = tokio::join!(api.health("ready"), scrape());
        health.ok().filter(|health| health.status == 200)
    })
    .await;
    assert!(dir.path().join("addresses.json").exists());
    // Scrapes during the start leave nothing that would raise an alert.
    let metrics = scrape().await?;
    assert!(metrics.contains("dependency=\"store\""));
    assert!(!metrics.contains("dependency=\"node\""));
    Ok(node.kill().await?)
}

/// Databases contain tokens and workflow data in clear text.
#[tokio::test(flavor = "multi_thread")]
async fn databases_are_their_owners_alone() -> Result<()> {
    let mut node = Node::start_from_scratch(NodeOptions::default()).await?;
    let mut databases = 0;
    for start in 0..2 {
        for entry in std::fs::read_dir(&node.data_dir)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if name.ends_with(".db") || name.ends_with("-wal") || name.ends_with("-shm") {
                assert_eq!(entry.metadata()?.permissions().mode() & 0o777, 0o600, "{name}, start {start}");
                databases += 1;
                // Earlier versions left such a mode.
                std::fs::set_permissions(entry.path(), std::fs::Permissions::from_mode(0o644))?;
            }
        }
        node.kill();
        node.restart().await?;
    }
    assert!(databases >= 8, "{databases}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_by_configuration_listens_where_it_says() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("squall.toml");
    let data = dir.path().join("data");
    let config = format!(
        "[node]\ndata_dir = '{}'\nname = 'one'\n[listen]\ncombined = '127.0.0.1:0'\nauth = '127.0.0.1:0'\napi = \
         '127.0.0.1:0'\nstream = '127.0.0.1:0'\n",
        data.display()
    );
    std::fs::write(&file, config)?;
    let mut child = Command::new(binary("squall"))
        .args(["server", "--log-format", "json", "--config"])
        .arg(&file)
        .envs([("SQUALL_ADMIN_PASSWORD", "configured"), ("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")])
        .stderr(std::fs::File::create(dir.path().join("log"))?)
        .spawn()?;
    let addresses = eventually("it listens", TEST_TIMEOUT, || async {
        let text = std::fs::read_to_string(data.join("addresses.json")).ok()?;
        serde_json::from_str::<Value>(&text).ok()
    })
    .await;
    for port in ["combined", "auth", "api", "stream"] {
        let address = addresses[port].as_str().with_context(|| format!("no {port}"))?;
        let api = Api::anonymous(&format!("http://{address}"));
        let health = eventually(&format!("{port} is ready"), TEST_TIMEOUT, || async {
            api.health("ready").await.ok().filter(|health| health.status == 200)
        })
        .await;
        for dependency in ["store", "bus", "raft"] {
            assert!(health.text.contains(dependency), "{}", health.text);
        }
    }
    let combined = format!("http://{}", addresses["combined"].as_str().unwrap_or_default());
    assert_eq!(Api::anonymous(&combined).health("live").await?.status, 200);
    Api::login(&combined, "st2admin", "configured").await?;
    child.kill()?;
    child.wait()?;
    let log = std::fs::read_to_string(dir.path().join("log"))?;
    assert!(!log.is_empty());
    for line in log.lines() {
        serde_json::from_str::<Value>(line).with_context(|| format!("no JSON: {line}"))?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_directory_and_a_port_have_one_node() -> Result<()> {
    let node = Node::start_from_scratch(NodeOptions::default()).await?;
    let data = node.data_dir.to_string_lossy().into_owned();
    let output = squall(&["dev", "--listen", "127.0.0.1:0", "--data-dir", &data], &[])?;
    assert!(!output.status.success());
    assert!(text(&output.stderr).contains("in use"), "{}", text(&output.stderr));
    let other = tempfile::tempdir()?;
    let taken = node.base.trim_start_matches("http://").to_owned();
    let other_dir = other.path().to_string_lossy().into_owned();
    let output = squall(&["dev", "--listen", &taken, "--data-dir", &other_dir], &[])?;
    assert!(!output.status.success());
    assert!(text(&output.stderr).contains(&format!("can't listen on {taken}")), "{}", text(&output.stderr));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_start_makes_a_password_and_keeps_it() -> Result<()> {
    let options = NodeOptions { env: vec![("SQUALL_ADMIN_PASSWORD".to_owned(), String::new())] };
    let mut node = Node::start_from_scratch(options).await?;
    let file = node.data_dir.join("admin-password");
    assert_eq!(file.metadata()?.permissions().mode() & 0o777, 0o600);
    let password = std::fs::read_to_string(&file)?.trim().to_owned();
    Api::login(&node.base, "st2admin", &password).await?;
    node.stop(TEST_TIMEOUT).await?;
    node.restart().await?;
    Api::login(&node.base, "st2admin", &password).await?;
    assert_eq!(std::fs::read_to_string(&file)?.trim(), password);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_drains_and_the_next_start_finds_everything() -> Result<()> {
    let mut node = Node::start_from_scratch(NodeOptions::default()).await?;
    let mut api = node.admin().await?;
    let rule = json!({
        "name": "kept", "pack": "default", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "kept"}},
        "action": {"ref": "core.noop", "parameters": {}},
    });
    api.post("/v1/rules", &rule).await?;
    api.call(reqwest::Method::PUT, "/v1/keys/kept", Some(&json!({"name": "kept", "value": "1"}))).await?;
    let gate = node.data_dir.join("gate");
    let cmd = format!("while [ ! -e {} ]; do sleep 0.05; done; echo done", gate.display());
    let running = api.run("core.local", json!({"cmd": cmd})).await?;
    eventually("it runs", TEST_TIMEOUT, || async {
        let execution = api.get(&format!("/v1/executions/{running}")).await.ok()?;
        (execution["status"] == "running").then_some(())
    })
    .await;
    node.signal(Signal::SIGTERM);
    eventually("the wait is explained", TEST_TIMEOUT, || async {
        node.log().contains("Waiting up to 30s for running actions").then_some(())
    })
    .await;
    std::fs::write(&gate, "")?;
    let status = node.ended(TEST_TIMEOUT).await?;
    assert!(status.success(), "{status}");
    node.restart().await?;
    api.base.clone_from(&node.base);
    let execution = api.finished(&running, TEST_TIMEOUT).await;
    assert_eq!((&execution["status"], &execution["result"]["stdout"]), (&json!("succeeded"), &json!("done")));
    assert_eq!(api.get("/v1/keys/kept").await?["value"], "1");
    api.post("/v1/webhooks/kept", &json!({})).await?;
    eventually("the rule fires", TEST_TIMEOUT, || async {
        let fired = api.get("/v1/ruleenforcements?rule_ref=default.kept").await.ok()?;
        (fired.as_array()?.len() == 1).then_some(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn executions_of_killed_node_are_settled_at_restart() -> Result<()> {
    let mut node = Node::start_from_scratch(NodeOptions::default()).await?;
    let mut api = node.admin().await?;
    let id = api.run("core.local", json!({"cmd": "sleep 60"})).await?;
    eventually("it runs", TEST_TIMEOUT, || async {
        let execution = api.get(&format!("/v1/executions/{id}")).await.ok()?;
        (execution["status"] == "running").then_some(())
    })
    .await;
    node.kill();
    node.restart().await?;
    api.base.clone_from(&node.base);
    let execution = api.finished(&id, TEST_TIMEOUT).await;
    assert_eq!(execution["status"], "abandoned", "{execution}");
    Ok(())
}

/// This happens after a restore of only the databases, or if the log was damaged.
#[tokio::test(flavor = "multi_thread")]
async fn a_new_group_takes_over_the_store_of_a_lost_one() -> Result<()> {
    let mut node = Node::start_from_scratch(NodeOptions::default()).await?;
    let mut api = node.admin().await?;
    let rule = json!({
        "name": "often", "pack": "default", "enabled": true,
        "trigger": {"type": "core.st2.IntervalTimer", "parameters": {"unit": "seconds", "delta": 1}},
        "action": {"ref": "core.noop", "parameters": {}},
    });
    api.post("/v1/rules", &rule).await?;
    let fired = async |api: &Api| {
        let fired = api.get("/v1/ruleenforcements?rule_ref=default.often&limit=1").await.ok()?;
        fired[0]["id"].as_str().map(str::to_owned)
    };
    // Each start raises the epochs in the store.
    for _ in 0..3 {
        let before = fired(&api).await;
        eventually("the timer fires", TEST_TIMEOUT, || async {
            fired(&api).await.filter(|last| Some(last) != before.as_ref())
        })
        .await;
        node.kill();
        node.restart().await?;
        api.base.clone_from(&node.base);
    }
    let lost = api.run("core.local", json!({"cmd": "sleep 600"})).await?;
    eventually("it runs", TEST_TIMEOUT, || async {
        let execution = api.get(&format!("/v1/executions/{lost}")).await.ok()?;
        (execution["status"] == "running").then_some(())
    })
    .await;
    node.kill();
    std::fs::remove_dir_all(node.data_dir.join("raft"))?;
    node.restart().await?;
    api.base.clone_from(&node.base);
    assert_eq!(api.finished(&lost, TEST_TIMEOUT).await["status"], "abandoned");
    let before = fired(&api).await;
    eventually("the timer fires again", TEST_TIMEOUT, || async {
        fired(&api).await.filter(|last| Some(last) != before.as_ref())
    })
    .await;
    Ok(())
}

/// Most tests start their node on a prepared store, so it must not differ from one that the node has made.
#[tokio::test]
async fn a_prepared_store_has_what_a_first_start_registers() -> Result<()> {
    let (prepared, own) = (Node::start().await?, Node::start_from_scratch(NodeOptions::default()).await?);
    let has_registered = |node: &Node| node.log().contains("registering the system packs");
    assert!(has_registered(&own));
    assert_eq!(has_registered(&prepared), std::env::var_os("SQUALL_TEST_PREPARED_DIR").is_none());
    let documents = |node: &Node| -> Result<Vec<String>> {
        let store = rusqlite::Connection::open(node.data_dir.join("squall.db"))?;
        let texts = |query: &str| -> rusqlite::Result<Vec<String>> {
            store.prepare(query)?.query_map([], |row| row.get(0))?.collect()
        };
        let mut documents = Vec::new();
        // The documents of these tables are about the running node.
        let others = "'garbage_clocks', 'node_reports'";
        let tables =
            format!("FROM sqlite_schema WHERE type = 'table' AND sql LIKE '%body TEXT%' AND name NOT IN ({others})");
        for table in texts(&format!("SELECT name {tables} ORDER BY name"))? {
            let bodies = texts(&format!("SELECT json_remove(body, '$.id', '$.created_at') FROM {table} ORDER BY 1"))?;
            documents.extend(bodies.iter().map(|body| body.replace(&*node.data_dir.to_string_lossy(), "DATA")));
        }
        Ok(documents)
    };
    assert!(documents(&own)?.len() > 100);
    assert_eq!(documents(&prepared)?, documents(&own)?);
    Ok(())
}
