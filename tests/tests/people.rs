//! Sessions, keys for webhooks and the audit log, as people with many and with few rights use them: with `st2` and a
//! real node.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::{Api, Node, NodeOptions, binary, eventually};
use reqwest::Method;
use serde_json::{Value, json};

/// A person with a home directory, in which `st2` stores logins.
struct Person<'a> {
    name: &'a str,
    node: &'a Node,
}

impl Person<'_> {
    /// Runs `st2` and returns its output; fails with its error.
    fn st2(&self, args: &[&str]) -> Result<String> {
        let base = &self.node.base;
        let output = Command::new(binary("st2"))
            .args(args)
            .env("HOME", self.node.data_dir.join("homes").join(self.name))
            .env("ST2_API_URL", format!("{base}/api/v1"))
            .env("ST2_AUTH_URL", format!("{base}/auth/v1"))
            .env_remove("ST2_AUTH_TOKEN")
            .env_remove("ST2_API_KEY")
            .env_remove("ST2_CONFIG_FILE")
            .output()?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        ensure!(output.status.success(), "{args:?}: {text}{}", String::from_utf8_lossy(&output.stderr));
        Ok(text)
    }

    fn login(&self) -> Result<String> {
        self.st2(&["login", self.name, "--password", self.node.password()])
    }
}

/// Starts a node on which Ana may run the actions of the pack `core`. Her password is the administrator's.
async fn node() -> Result<Node> {
    let options = NodeOptions { env: vec![("SQUALL_RBAC__ENABLE".to_owned(), "true".to_owned())] };
    let node = Node::start_with(options).await?;
    node.set_users(&["st2admin", "ana"])?;
    for (file, text) in [
        (
            "roles/core.yaml",
            "name: core\npermission_grants:\n  - resource_uid: \"pack:core\"\n    permission_types: [action_execute]\n",
        ),
        ("assignments/ana.yaml", "username: ana\nroles: [core]\n"),
        ("assignments/st2admin.yaml", "username: st2admin\nroles: [admin]\n"),
    ] {
        let path = node.data_dir.join("rbac").join(file);
        std::fs::create_dir_all(path.parent().context("a folder")?)?;
        std::fs::write(path, text)?;
    }
    node.apply_rbac()?;
    Ok(node)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_log_tells_who_did_what() -> Result<()> {
    let node = node().await?;
    let (ana, admin) = (Person { name: "ana", node: &node }, Person { name: "st2admin", node: &node });
    ana.login()?;
    admin.login()?;
    Api::login(&node.base, "ana", node.password()).await?.run("core.noop", json!({})).await?;
    ensure!(ana.st2(&["key", "set", "mine", "x"]).is_err(), "she may not");
    let refused = ana.st2(&["audit", "list"]).unwrap_err().to_string();
    ensure!(refused.contains("audit_view"), "{refused}");

    let hers = || async {
        let text = admin.st2(&["audit", "list", "--user", "ana", "--event", "change", "-j"]).ok()?;
        let entries: Vec<Value> = serde_json::from_str(&text).ok()?;
        (entries.len() == 2).then_some(entries)
    };
    let entries = eventually("her execution and the refusal are in the log", Duration::from_secs(10), hers).await;
    // The newest entry comes last.
    ensure!(entries[0]["resource"] == "core.noop" && entries[0]["outcome"] == "succeeded", "{entries:?}");
    ensure!(entries[1]["resource"] == "mine" && entries[1]["outcome"] == "refused", "{entries:?}");
    let one = admin.st2(&["audit", "get", entries[0]["id"].as_str().context("an id")?])?;
    ensure!(one.contains("/executions") && one.contains("127.0.0.1"), "{one}");
    let line =
        node.log().lines().find(|line| line.contains(" audit: ") && line.contains("core.noop")).map(str::to_owned);
    ensure!(line.is_some_and(|line| line.contains("user=\"ana\"")), "collectors get no line");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_end_everywhere() -> Result<()> {
    let node = node().await?;
    let (ana, admin) = (Person { name: "ana", node: &node }, Person { name: "st2admin", node: &node });
    ana.login()?;
    admin.login()?;
    let elsewhere = Api::login(&node.base, "ana", node.password()).await?;
    let user = async || elsewhere.call(Method::GET, "/v1/user", None).await.map(|reply| reply.status);
    ensure!(ana.st2(&["logout"])?.contains("Logged out"));
    ensure!(ana.st2(&["whoami"])?.contains("Not authenticated"));
    ensure!(user().await? == 200, "only the login of this home directory has ended");
    ana.login()?;
    ensure!(ana.st2(&["logout", "--user", "st2admin"]).is_err(), "she is no administrator");
    let ended = admin.st2(&["logout", "--user", "ana"])?;
    ensure!(ended.contains("Ended 2 sessions of ana"), "{ended}");
    ensure!(user().await? == 401);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_user_is_out_within_a_minute() -> Result<()> {
    let node = node().await?;
    let ana = Api::login(&node.base, "ana", node.password()).await?;
    let admin = node.admin().await?;
    let made = admin.call(Method::POST, "/v1/apikeys", Some(&json!({"user": "ana"}))).await?;
    let key = made.json["key"].as_str().context("a key")?.to_owned();
    let status = async || ana.call(Method::GET, "/v1/user", None).await.map(|reply| reply.status);
    ensure!(status().await? == 200);
    node.set_users(&["st2admin"])?;
    let removed = Instant::now();
    eventually("her session has ended", Duration::from_secs(60), || async {
        (status().await.ok()? == 401).then_some(())
    })
    .await;
    let with_key = Api::anonymous(&node.base).call(Method::GET, &format!("/v1/user?st2-api-key={key}"), None).await?;
    ensure!(with_key.status == 401, "her API key still opens: {}", with_key.text);
    println!("out after {:?}", removed.elapsed());
    ensure!(admin.call(Method::GET, "/v1/user", None).await?.status == 200);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn key_for_a_webhook_is_of_no_other_use() -> Result<()> {
    let node = node().await?;
    let admin = Person { name: "st2admin", node: &node };
    admin.login()?;
    let api = node.admin().await?;
    let rule = json!({
        "name": "deploy", "pack": "default", "enabled": true, "criteria": {},
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "deploy"}}, "action": {"ref": "core.noop"},
    });
    ensure!(api.call(Method::POST, "/v1/rules", Some(&rule)).await?.status == 201);
    let key = admin.st2(&["apikey", "create", "--only-key", "--webhook", "deploy"])?;
    let key = key.trim();
    let anybody = Api::anonymous(&node.base);
    let post = async |path: &str, body: Value| {
        anybody.call(Method::POST, &format!("{path}?st2-api-key={key}"), Some(&body)).await.map(|reply| reply.status)
    };
    ensure!(post("/v1/webhooks/deploy", json!({"version": 1})).await? == 202);
    ensure!(post("/v1/webhooks/st2", json!({"trigger": "core.st2.webhook"})).await? == 403);
    ensure!(post("/v1/executions", json!({"action": "core.noop"})).await? == 403);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn squall_env_names_the_address_for_logins() -> Result<()> {
    let node = node().await?;
    let script = r#"eval "$("$0" env --data-dir "$HOME")" && : "${ST2_AUTH_URL:?}" && "$1" auth ana --password="$2""#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script]).args([binary("squall"), binary("st2")]).arg(node.password());
    let output = shell.env("HOME", &node.data_dir).env_remove("ST2_AUTH_URL").env_remove("ST2_CONFIG_FILE").output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}
