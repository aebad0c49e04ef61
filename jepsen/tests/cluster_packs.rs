//! A pack that is installed through one node becomes active on every node, and running executions keep the revision
//! with which they began.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::repo::{Repo, manifest};
use e2e::{Api, eventually};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};
use serde_json::{Value, json};

const ACTIONS: usize = 300;
/// Time in which a pack must be active on all nodes, for a debug build on a busy machine. The promise for a release
/// build is 5 s; the measured time is printed.
const IN_FORCE: Duration = Duration::from_secs(60);
/// Time after which the installation or removal of all actions counts as stuck. It isn't a measure of speed.
const PACK_CHANGE: Duration = Duration::from_secs(180);

fn write_word(repo: &Repo, version: &str, word: &str) -> Result<()> {
    repo.write("pack.yaml", &manifest("wide", version, ""))?;
    repo.write("actions/word", word)?;
    repo.commit(word)
}

/// Creates a pack with many actions. `wide.wait` waits for a file, then prints the word of its revision.
fn repository(dir: &Path) -> Result<Repo> {
    let repo = Repo::new(dir.join("wide"))?;
    for number in 0..ACTIONS - 1 {
        let text =
            format!("name: a{number}\nrunner_type: local-shell-cmd\nparameters:\n  cmd: {{default: echo {number}}}\n");
        repo.write(&format!("actions/a{number}.yaml"), &text)?;
    }
    let wait = "name: wait\nrunner_type: local-shell-script\nentry_point: wait.sh\nparameters:\n  file: {type: string, position: 0}\n";
    repo.write("actions/wait.yaml", wait)?;
    let script = "#!/bin/sh\necho begun\nwhile [ ! -e \"$1\" ]; do sleep 0.1; done\ncat \"$(dirname \"$0\")/word\"\n";
    repo.write("actions/wait.sh", script)?;
    write_word(&repo, "1.0.0", "one")?;
    Ok(repo)
}

async fn install(api: &Api, repo: &Repo) -> Result<()> {
    let packs = json!([repo.source()]);
    let id = api.run("packs.install", json!({"packs": packs, "skip_dependencies": true})).await?;
    let done = api.finished(&id, PACK_CHANGE).await;
    ensure!(done["status"] == "succeeded", "{}", done["result"]);
    Ok(())
}

/// Waits until these files are active on every node, and every API knows all actions.
async fn everywhere(lab: &TestCluster, apis: &[Api], word: &str) {
    for (node, api) in lab.nodes.iter().zip(apis) {
        let file = node.dir.join("data/packs/wide/actions/word");
        eventually(&format!("{} has the pack", node.name), IN_FORCE, || async {
            let known = api.get("/v1/actions?pack=wide&limit=-1&include_attributes=ref").await.ok()?;
            let all = known.as_array().is_some_and(|known| known.len() == ACTIONS);
            (all && std::fs::read_to_string(&file).is_ok_and(|text| text == word)).then_some(())
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pack_reaches_every_node_and_what_runs_keeps_its_own() -> Result<()> {
    let Some(mut lab) = TestCluster::start(TestClusterOptions::default().with_long_sessions()).await? else {
        return Ok(());
    };
    let dir = lab.dir.clone();
    let repo = repository(&dir)?;
    let apis = [lab.admin(0).await, lab.admin(1).await, lab.admin(2).await];

    let begin = Instant::now();
    install(&apis[1], &repo).await?;
    let installed = begin.elapsed();
    everywhere(&lab, &apis, "one").await;
    println!("{ACTIONS} actions: installed after {installed:?}, on three nodes after {:?}", begin.elapsed());

    // These run while the pack is replaced, most likely some on every node.
    let gate = dir.join("gate");
    let mut running = Vec::new();
    for api in apis.iter().cycle().take(6) {
        running.push(api.run("wide.wait", json!({"file": gate})).await?);
    }
    for id in &running {
        eventually("it runs", IN_FORCE, || async {
            let execution = apis[0].get(&format!("/v1/executions/{id}")).await.ok()?;
            (execution["status"] == "running").then_some(())
        })
        .await;
    }
    write_word(&repo, "1.1.0", "two")?;
    // A node that is down meanwhile deploys the pack when it returns.
    lab.kill(2);
    install(&apis[0], &repo).await?;
    lab.restart(2).await?;
    everywhere(&lab, &apis, "two").await;
    std::fs::write(&gate, "")?;
    let mut kept = 0;
    for id in &running {
        let execution = apis[0].finished(id, IN_FORCE).await;
        // Executions on the killed node are lost with it.
        if execution["status"] == "succeeded" {
            assert_eq!(last_line(&execution), Some("one"), "{}", execution["result"]);
            kept += 1;
        }
    }
    println!("{kept} of {} executions went on while the pack changed", running.len());
    assert!(kept > 0, "none was left to tell");
    for api in &apis {
        let id = api.run("wide.wait", json!({"file": gate})).await?;
        assert_eq!(last_line(&api.finished(&id, IN_FORCE).await), Some("two"));
    }

    manifests_and_overrides_reach_every_node(&lab, &apis).await?;

    let id = apis[2].run("packs.uninstall", json!({"packs": ["wide"]})).await?;
    assert_eq!(apis[2].finished(&id, PACK_CHANGE).await["status"], "succeeded");
    for (node, api) in lab.nodes.iter().zip(&apis) {
        let link = node.dir.join("data/packs/wide");
        eventually(&format!("{} forgets the pack", node.name), IN_FORCE, || async {
            let gone = std::fs::symlink_metadata(&link).is_err() && api.get("/v1/packs/wide").await.is_err();
            gone.then_some(())
        })
        .await;
    }
    Ok(())
}

/// Applies a manifest, and returns the completed run.
async fn apply(api: &Api, manifest: &Value) -> Result<Value> {
    let run = api.post("/v1/apply", &json!({"manifest": manifest})).await?;
    let path = format!("/v1/apply/runs/{}", run["id"].as_str().context("id")?);
    let is_completed = |run: &Value| run["status"] == "succeeded" || run["status"] == "failed";
    Ok(eventually("the run completes", IN_FORCE, || async { api.get(&path).await.ok().filter(is_completed) }).await)
}

async fn manifests_and_overrides_reach_every_node(lab: &TestCluster, apis: &[Api]) -> Result<()> {
    let repo = Repo::pack(lab.dir.join("shop"), "shop", "1.0.0", "one")?;
    let publish = |name: &str| {
        let rest = "enabled: true\ntrigger: {type: core.st2.webhook, parameters: {url: o}}\naction: {ref: core.noop}";
        repo.write("rules/order.yaml", &format!("name: {name}\n{rest}"))?;
        repo.commit(name)?;
        let overrides = json!({"shop": {"rules": {"defaults": {"enabled": false}}}});
        anyhow::Ok(json!({"packs": [{"source": repo.source()}], "keys": {"rule": name}, "overrides": overrides}))
    };
    for (api, name) in apis.iter().zip(["old", "new"]) {
        let manifest = publish(name)?;
        let run = apply(api, &manifest).await?;
        assert_eq!(run["status"], "succeeded", "{run}");
        assert_eq!(apply(&apis[2], &manifest).await?["plan"]["changes"], json!([]));
    }
    // Only the registration finds that these policies exclude each other.
    for name in ["a", "b"] {
        let rest = "resource_ref: shop.say\npolicy_type: action.concurrency\nparameters: {threshold: 1}";
        repo.write(&format!("policies/{name}.yaml"), &format!("name: {name}\n{rest}"))?;
    }
    let run = apply(&apis[2], &publish("bad")?).await?;
    assert!(run["error"].to_string().contains("Nothing was changed"), "{run}");
    assert_eq!(apis[0].get("/v1/keys/rule").await?["value"], "new");
    for (node, api) in lab.nodes.iter().zip(apis) {
        api.post("/v1/packs/register", &json!({"packs": ["shop"]})).await?;
        let rules = api.get("/v1/rules?pack=shop").await?;
        assert_eq!(json!([rules[0]["name"], rules[0]["enabled"], rules[1]]), json!(["new", false, null]));
        let file = node.dir.join("data/overrides/shop.yaml");
        eventually("the node has the overrides", IN_FORCE, || async { file.exists().then_some(()) }).await;
    }
    Ok(())
}

fn last_line(execution: &Value) -> Option<&str> {
    execution["result"]["stdout"].as_str().context("text").ok()?.lines().last()
}
