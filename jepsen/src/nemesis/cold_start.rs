//! A power failure of all hosts, from which one doesn't return. The others must run a webhook's workflow without help.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::Api;
use e2e::repo::{manifest, write};
use model::Status;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use crate::installation::Installation;

const PACK: &str = "coldstart";
const ACTION: &str = "{name: probe, runner_type: orquesta, entry_point: workflows/probe.yaml}";
const WORKFLOW: &str = "{version: 1.0, tasks: {work: {action: core.local, input: {cmd: date}, retry: {count: 20}}}}";
/// Time after which the cluster counts as stuck, even on a busy machine. The checker has the promised limit.
const WORK_TIMEOUT: Duration = Duration::from_secs(240);
const PREPARATION_TIMEOUT: Duration = Duration::from_secs(30);
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Returns once the workflow has succeeded, with the host still missing.
pub async fn begin(installation: &mut dyn Installation, missing: usize) -> Result<()> {
    let (balancer, password) = (installation.balancer(), installation.password());
    let (api, rule) = prepare(balancer, password, installation.shared()).await?;
    installation.black_out().await?;
    installation.boot(Some(missing)).await?;

    let api = api.with_timeout(CALL_TIMEOUT);
    let work = async {
        while api.post(&format!("/v1/webhooks/{rule}"), &json!({})).await.is_err() {
            sleep(CHECK_INTERVAL).await;
        }
        let path = format!("/v1/executions?rule={rule}&limit=1");
        loop {
            let found = api.get(&path).await.unwrap_or_default();
            if found[0]["status"].as_str().and_then(Status::parse).is_some_and(Status::is_completed) {
                return found[0].clone();
            }
            sleep(CHECK_INTERVAL).await;
        }
    };
    let completed = timeout(WORK_TIMEOUT, work).await;
    let workflow =
        completed.with_context(|| format!("no webhook ran its workflow within {WORK_TIMEOUT:?} of the boot"))?;
    ensure!(workflow["status"] == "succeeded", "the webhook's workflow didn't succeed: {workflow}");
    Ok(())
}

/// Logs in and creates the rule. The load balancer may not have noticed the end of the previous fault yet.
async fn prepare(balancer: &str, password: &str, shared: &Path) -> Result<(Api, String)> {
    let deadline = Instant::now() + PREPARATION_TIMEOUT;
    loop {
        let attempt = async {
            let api = Api::login(balancer, "st2admin", password).await?;
            create_rule(&api, shared).await.map(|rule| (api, rule))
        };
        match attempt.await {
            Err(_) if Instant::now() < deadline => sleep(CHECK_INTERVAL).await,
            prepared => return prepared,
        }
    }
}

/// Registers the workflow and a new rule for it. Returns the name of the rule, which is also that of its webhook.
async fn create_rule(api: &Api, shared: &Path) -> Result<String> {
    let root = shared.join("packs").join(PACK);
    write(&root, "pack.yaml", &manifest(PACK, "1.0.0", ""))?;
    write(&root, "actions/probe.yaml", ACTION)?;
    write(&root, "actions/workflows/probe.yaml", WORKFLOW)?;
    api.post("/v1/packs/register", &json!({"packs": [PACK]})).await?;
    let name = format!("cold-start-{:x}", rand::random::<u64>());
    let rule = json!({
        "name": name, "pack": "default", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": name}},
        "action": {"ref": format!("{PACK}.probe")},
    });
    api.post("/v1/rules", &rule).await?;
    Ok(name)
}
