//! Registers the hosts, and the pack with the rollout.

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use reqwest::Method;
use serde_json::{Value, json};

use crate::checker::fleet::{BATCHES, Step};
use crate::test_cluster::{HOST_LEDGER, SHARED_ON_HOST};
use crate::workload::RunContext;

pub const ACTION: &str = "fleet.roll_out";
/// Name of the pack, of the SSH key, and of the ledger that all hosts share.
pub const PACK: &str = "fleet";

pub async fn register_hosts(context: &RunContext) -> Result<()> {
    ensure!(!context.ssh_hosts.is_empty(), "the workload fleet needs SSH hosts");
    let key = context.api.post("/v1/ssh_keys", &json!({"name": PACK})).await?;
    for host in &context.ssh_hosts {
        host.authorize(key["public_key"].as_str().context("the SSH key has no public half")?)?;
        let body = json!({"address": host.link.address, "user": "root", "key": PACK});
        let reply = context.api.call(Method::PUT, &format!("/v1/hosts/{}", host.name), Some(&body)).await?;
        ensure!(reply.status == 200, "can't register host {}: {}", host.name, reply.text);
    }
    Ok(())
}

pub async fn register_pack(context: &RunContext) -> Result<()> {
    let root = context.shared.join("packs").join(PACK);
    let lock = json!({"name": "lock", "resource_ref": ACTION, "policy_type": "action.concurrency.host"});
    write(&root, "pack.yaml", &manifest(PACK, "1.0.0", "edition: 2\n"))?;
    write(&root, "actions/roll_out.yaml", &format!("{:#}", rollout()))?;
    write(&root, "policies/lock.yaml", &lock.to_string())?;
    let body = json!({"packs": [PACK], "types": ["all"]});
    context.api.post("/v1/packs/register", &body).await.context("the pack fleet can't be registered")?;
    Ok(())
}

/// Returns the workflow. No step has a retry, because no fault of a node may fail one.
fn rollout() -> Value {
    let mut roll_back = script(Step::RollBack);
    roll_back["for_each"] = "{{ steps.patch.succeeded + steps.patch.failed }}".into();
    roll_back["batch"] = "100%".into();
    let patch = [script(Step::Install), script(Step::Check)];
    json!({
        "name": "roll_out",
        "parameters": {
            "hosts": {"type": "array", "format": "host", "required": true},
            "key": {"type": "string", "required": true},
            "lines": {"type": "integer", "required": true},
            "fails_on": {"type": "string", "default": ""},
        },
        "steps": [
            {"name": "ask", "approve": {"title": "Roll out {{ key }}?"}},
            {"name": "patch", "for_each": "{{ hosts }}", "batch": BATCHES, "steps": patch},
        ],
        "on_failure": [roll_back],
    })
}

/// Returns a step. The check is short, so that faults also hit the start and the end of scripts.
fn script(step: Step) -> Value {
    let is_check = step == Step::Check;
    let env = json!({
        "LEDGER": HOST_LEDGER,
        "SHARED_LEDGER": format!("{SHARED_ON_HOST}/{PACK}.ledger"),
        "SUBJECT": format!("{{{{ key }}}}/{}", step.name()),
        "COUNT": "{{ lines }}",
        "PAUSE": if is_check { "0" } else { "0.3" },
        "FAILS": if is_check { "{{ 'yes' if (item | host_name) == fails_on else 'no' }}" } else { "no" },
    });
    json!({"name": step.name(), "host": "{{ item }}", "env": env, "run": include_str!("script.sh")})
}
