//! A locked rollout over six registered hosts, whose scripts keep a ledger and wait for the test's word.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::sshd::Sshd;

use crate::repo::{self, Repo};
use crate::{Api, eventually};

/// The hosts, in the batches in which they are changed.
pub const BATCHES: [[&str; 2]; 3] = [["web1", "web2"], ["web3", "web4"], ["web5", "web6"]];
pub const PATCH: &str = "patch";
pub const ROLL_BACK: &str = "roll_back";

const TIMEOUT: Duration = Duration::from_secs(120);

/// Prints numbered lines on both streams until its gate opens, and then their number. Ends with the test.
const SCRIPT: &str = r#"cd "$LEDGER"
echo >>"$NAME.starts"
lines=0
until [ -e "$NAME.go" ]; do
    [ -e "$NAME.starts" ]
    echo "out $((++lines))"
    echo "err $lines" >&2
    sleep 0.2
done
echo $lines >"$NAME.lines"
"#;

pub struct Rollout {
    pub id: String,
    ledger: PathBuf,
}

/// Registers the hosts, all of which are this server, and installs the pack `fleet`.
pub async fn prepare(api: &Api, sshd: &Sshd, address: &str) -> Result<()> {
    let key = api.post("/v1/ssh_keys", &json!({"name": "web"})).await?;
    std::fs::write(sshd.at("web.pub"), format!("{}\n", key["public_key"].as_str().context("no public key")?))?;
    sshd.authorize(&sshd.at("web.pub"));
    let host = json!({"address": address, "port": sshd.port, "user": sshd.user, "groups": ["web"], "key": "web"});
    for name in BATCHES.as_flattened() {
        api.call(Method::PUT, &format!("/v1/hosts/{name}"), Some(&host)).await?;
    }
    let step = |name: &str| {
        let env = json!({"LEDGER": "{{ ledger }}", "NAME": format!("{name}.{{{{ item | host_name }}}}")});
        json!({"name": name, "for_each": "{{ hosts }}", "batch": 2, "host": "{{ item }}", "env": env, "run": SCRIPT})
    };
    let check = json!({"name": "check", "host": "host:web1", "env": {"CODE": "{{ code }}"}, "run": "exit $CODE"});
    let parameters = json!({
        "hosts": {"type": "array", "format": "host", "default": ["group:web"]},
        "ledger": {"type": "string", "required": true},
        "code": {"type": "integer", "required": true},
    });
    let action = json!({"name": "roll_out", "parameters": parameters, "steps": [step(PATCH), check], "on_failure": [step(ROLL_BACK)]});
    let pack = Repo::new(sshd.at("fleet"))?;
    pack.write("pack.yaml", &repo::manifest("fleet", "1.0.0", "edition: 2\n"))?;
    pack.write("actions/roll_out.yaml", &format!("{action:#}"))?;
    pack.write(
        "policies/lock.yaml",
        "{name: lock, resource_ref: fleet.roll_out, policy_type: action.concurrency.host}",
    )?;
    pack.commit("Add the rollout")?;
    let id = api.run("packs.install", json!({"packs": [pack.source()], "skip_dependencies": true})).await?;
    let installed = api.finished(&id, TIMEOUT).await;
    ensure!(installed["status"] == "succeeded", "{}", installed["result"]);
    Ok(())
}

impl Rollout {
    /// Starts a rollout. If `rolls_back` is set, its check fails, and its patches don't wait at their gates.
    pub async fn start(api: &Api, sshd: &Sshd, rolls_back: bool) -> Result<Self> {
        let ledger = sshd.at(if rolls_back { "failing" } else { "passing" });
        std::fs::create_dir(&ledger)?;
        let mut rollout = Self { id: String::new(), ledger };
        if rolls_back {
            rollout.open(PATCH, BATCHES.as_flattened())?;
        }
        rollout.id = api.run("fleet.roll_out", json!({"ledger": rollout.ledger, "code": u8::from(rolls_back)})).await?;
        Ok(rollout)
    }

    fn file(&self, step: &str, host: &str, kind: &str) -> PathBuf {
        self.ledger.join(format!("{step}.{host}.{kind}"))
    }

    /// Lets the scripts end.
    pub fn open(&self, step: &str, hosts: &[&str]) -> Result<()> {
        Ok(hosts.iter().try_for_each(|host| std::fs::write(self.file(step, host, "go"), ""))?)
    }

    pub async fn until_started(&self, step: &str, hosts: &[&str]) {
        self.until_all_have("starts", step, hosts).await;
    }

    pub async fn until_ended(&self, step: &str, hosts: &[&str]) {
        self.until_all_have("lines", step, hosts).await;
    }

    async fn until_all_have(&self, kind: &str, step: &str, hosts: &[&str]) {
        let exist = || async { hosts.iter().all(|host| self.file(step, host, kind).exists()).then_some(()) };
        eventually(&format!("the {kind} of {step} on {hosts:?}"), TIMEOUT, exist).await;
    }

    async fn tasks(&self, api: &Api) -> Result<Vec<Value>> {
        let found = api.get(&format!("/v1/executions?parent={}&limit=100", self.id)).await?;
        found.as_array().cloned().context("no list")
    }

    /// Returns the nodes that follow the running scripts.
    pub async fn holders(&self, api: &Api) -> Result<Vec<String>> {
        let running = self.tasks(api).await?.into_iter().filter(|task| task["status"] == "running");
        Ok(running
            .filter_map(|task| Some(task["liveaction"]["runner_info"]["hostname"].as_str()?.to_owned()))
            .collect())
    }

    /// Waits until the log of each running script has grown.
    pub async fn until_followed(&self, api: &Api) -> Result<()> {
        for task in self.tasks(api).await?.iter().filter(|task| task["status"] == "running") {
            let before = log(api, task, "stdout").await?.len();
            let grows = || async { (log(api, task, "stdout").await.ok()?.len() > before).then_some(()) };
            eventually(&format!("the log of {} grows", task["id"]), TIMEOUT, grows).await;
        }
        Ok(())
    }

    /// Waits for the end. Fails unless the script of each of these steps has run once on each host, and has succeeded with
    /// all its lines in its result and its log.
    pub async fn check(&self, api: &Api, status: &str, steps: &[&str]) -> Result<()> {
        let done = api.finished(&self.id, TIMEOUT).await;
        ensure!(done["status"] == status, "{done:#}");
        let tasks = self.tasks(api).await?;
        ensure!(tasks.len() == steps.len() * BATCHES.as_flattened().len() + 1, "{} tasks", tasks.len());
        for (step, host) in steps.iter().flat_map(|step| BATCHES.as_flattened().iter().map(move |host| (step, host))) {
            let name = format!("{step}.{host}");
            let task = tasks.iter().find(|task| task["parameters"]["NAME"] == name).context(name.clone())?;
            let task = &api.get(&format!("/v1/executions/{}", task["id"].as_str().context("no id")?)).await?;
            ensure!(task["status"] == "succeeded", "{task:#}");
            ensure!(std::fs::read(self.file(step, host, "starts"))? == b"\n", "{name} has started more than once");
            let count: u32 = std::fs::read_to_string(self.file(step, host, "lines"))?.trim().parse()?;
            for (stream, word) in [("stdout", "out"), ("stderr", "err")] {
                let lines = String::from_iter((1..=count).map(|line| format!("{word} {line}\n")));
                ensure!(task["result"][host][stream] == lines.trim_end(), "{name}, {count} lines: {}", task["result"]);
                let logged = log(api, task, stream).await?;
                ensure!(logged == lines, "{name} has printed {count} lines, but its log has {logged:?}");
            }
        }
        Ok(())
    }
}

/// Returns the stored part of a stream.
async fn log(api: &Api, task: &Value, stream: &str) -> Result<String> {
    let id = task["id"].as_str().context("no id")?;
    api.text(&format!("/v1/executions/{id}/output?output_type={stream}")).await
}
