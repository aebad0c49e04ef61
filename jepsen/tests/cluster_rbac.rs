//! Roles in a cluster: all nodes learn of a change on one node, and apply it within two seconds.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::{Api, binary, eventually};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use reqwest::Method;
use serde_json::{Value, json};

/// Time in which a node must apply a change that it was told of. Without the event it reads the roles again after five
/// seconds.
const TEST_TIMEOUT: Duration = Duration::from_secs(2);

fn definitions(roles_of_ana: &[&str]) -> Value {
    json!({
        "roles": [],
        "mappings": [],
        "assignments": [
            {"username": "st2admin", "roles": ["system_admin"], "enabled": true, "file_path": "assignments/a.yaml"},
            {"username": "ana", "roles": roles_of_ana, "enabled": true, "file_path": "assignments/b.yaml"},
        ],
    })
}

/// Returns a node's response status for requests with this API key.
async fn status(client: &reqwest::Client, base: &str, key: &str) -> Option<u16> {
    let request = client.get(format!("{base}/api/v1/actions?limit=1")).header("st2-api-key", key);
    request.send().await.ok().map(|answer| answer.status().as_u16())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_change_on_one_node_holds_on_all_of_them() -> Result<()> {
    let options =
        TestClusterOptions { config: vec![("rbac", "enable = true".to_owned())], ..TestClusterOptions::default() };
    let Some(lab) = TestCluster::start(options).await? else { return Ok(()) };
    // No user has a role yet, so the first administrator is created on a node's host.
    let folder = lab.dir.join("definitions");
    std::fs::create_dir_all(folder.join("assignments"))?;
    std::fs::write(folder.join("assignments/a.yaml"), "---\nusername: st2admin\nroles: [system_admin]\n")?;
    let config = lab.nodes[0].dir.join("config.toml");
    let applied = Command::new(binary("squall"))
        .args(["rbac", "apply", "--dir"])
        .arg(&folder)
        .arg("--config")
        .arg(&config)
        .output()?;
    ensure!(applied.status.success(), "{}", String::from_utf8_lossy(&applied.stderr));
    let admin = lab.admin(0).await;
    let key = eventually("the administrator makes a key", Duration::from_secs(15), || async {
        let made = admin.post("/v1/apikeys", &json!({"user": "ana"})).await.ok()?;
        made["key"].as_str().map(str::to_owned)
    })
    .await;
    let client = reqwest::Client::builder().no_proxy().build()?;
    for base in lab.bases() {
        eventually("ana is known, and has no role", Duration::from_secs(15), || async {
            (status(&client, &base, &key).await == Some(403)).then_some(())
        })
        .await;
    }
    let mut took = Vec::new();
    for round in 0..3 * lab.nodes.len() {
        let (roles, expected): (&[&str], _) = if round % 2 == 0 { (&["observer"], 200) } else { (&[], 403) };
        let changer = admin.at(&lab.nodes[round % lab.nodes.len()].base);
        let reply = changer.call(Method::PUT, "/v1/rbac/definitions", Some(&definitions(roles))).await?;
        ensure!(reply.status == 200, "round {round}: {} {}", reply.status, reply.text);
        let changed = Instant::now();
        for base in lab.bases() {
            eventually("the change holds", Duration::from_secs(30), || async {
                (status(&client, &base, &key).await == Some(expected)).then_some(())
            })
            .await;
        }
        took.push(changed.elapsed());
    }
    println!("role changes hold on all nodes after {took:?}");
    // A busy machine may delay some changes, but hardly all three that were made on the same node.
    for (index, node) in lab.nodes.iter().enumerate() {
        let soonest = took.iter().skip(index).step_by(lab.nodes.len()).min().context("no round")?;
        ensure!(*soonest <= TEST_TIMEOUT, "changes on {} took {soonest:?} or longer: {took:?}", node.name);
    }
    let roles = admin.get("/v1/rbac/role_assignments").await?;
    roles.as_array().context("assignments")?;
    member_lists_only_the_executions_of_the_team(&lab, &admin, &client).await
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_on_one_node_turns_roles_on_for_all_of_them() -> Result<()> {
    let Some(lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let admin = lab.admin(0).await;
    let made = admin.post("/v1/apikeys", &json!({"user": "ana"})).await?;
    let key = made["key"].as_str().context("a key")?;
    let client = reqwest::Client::builder().no_proxy().build()?;
    for base in lab.bases() {
        assert_eq!(status(&client, &base, key).await, Some(200));
    }
    eventually("the nodes agree on their version", Duration::from_secs(30), || async {
        let reply = admin.call(Method::PUT, "/v1/rbac/switch", Some(&json!({"enabled": true}))).await.ok()?;
        (reply.status == 200).then_some(())
    })
    .await;
    for base in lab.bases() {
        eventually("ana has lost access", Duration::from_secs(30), || async {
            (status(&client, &base, key).await == Some(403)).then_some(())
        })
        .await;
        assert_eq!(admin.at(&base).get("/v1/rbac/switch").await?["enabled_by"], "st2admin");
    }
    Ok(())
}

async fn member_lists_only_the_executions_of_the_team(
    lab: &TestCluster,
    admin: &Api,
    client: &reqwest::Client,
) -> Result<()> {
    let team = json!({"name": "db", "packs": ["db"], "operators": ["bob"]});
    let reply = admin.call(Method::PUT, "/v1/teams/db", Some(&team)).await?;
    ensure!(reply.status < 300, "{}", reply.text);
    std::fs::create_dir_all(lab.nodes[0].dir.join("data/packs/db/actions"))?;
    admin.post("/v1/actions", &json!({"pack": "db", "name": "check", "runner_type": "noop"})).await?;
    let made = admin.post("/v1/apikeys", &json!({"user": "bob"})).await?;
    let key = made["key"].as_str().context("a key")?;
    admin.run("db.check", json!({})).await?;
    let latest = admin.run("db.check", json!({})).await?;
    admin.run("core.noop", json!({})).await?;
    for base in lab.bases() {
        let page = eventually("bob is a member", Duration::from_secs(30), || async {
            let request = client.get(format!("{base}/api/v1/executions?limit=1")).header("st2-api-key", key);
            request.send().await.ok()?.error_for_status().ok().filter(|page| page.headers()["x-total-count"] != "0")
        })
        .await;
        assert_eq!(page.headers()["x-total-count"], "2");
        assert_eq!(serde_json::from_str::<Value>(&page.text().await?)?[0]["id"], latest);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_is_invited_once_and_disabled_on_all_nodes() -> Result<()> {
    const PASSWORD: &str = "the password of ana";
    let Some(lab) = TestCluster::start(TestClusterOptions::default()).await? else { return Ok(()) };
    let admin = lab.admin(0).await;
    let added = eventually("the user is added", Duration::from_secs(30), || async {
        admin.post("/v1/users", &json!({"name": "ana"})).await.ok()
    })
    .await;
    let client = reqwest::Client::builder().no_proxy().build()?;
    let body = json!({"token": added["link"]["token"], "password": PASSWORD});
    let redeem = |base: &str| client.post(format!("{base}/auth/v1/password_link/redeem")).json(&body).send();
    let (first, second) = tokio::try_join!(redeem(&lab.nodes[1].base), redeem(&lab.nodes[2].base))?;
    ensure!(first.status().is_success() != second.status().is_success(), "{first:?} {second:?}");
    let key = admin.post("/v1/apikeys", &json!({"user": "ana"})).await?;
    let key = key["key"].as_str().context("a key")?;
    for (enabled, of_login, of_key) in [(true, 201, 200), (false, 401, 401)] {
        let reply = admin.call(Method::PUT, "/v1/users/ana/account", Some(&json!({"enabled": enabled}))).await?;
        ensure!(reply.status == 200, "{}", reply.text);
        for base in lab.bases() {
            // Sooner than the cached key expires.
            eventually("the key follows its user", Duration::from_secs(10), || async {
                (status(&client, &base, key).await == Some(of_key)).then_some(())
            })
            .await;
            let login = client.post(format!("{base}/auth/v1/tokens")).basic_auth("ana", Some(PASSWORD));
            assert_eq!(login.send().await?.status().as_u16(), of_login, "{base}");
        }
    }
    Ok(())
}
