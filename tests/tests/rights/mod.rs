//! Parameters, tokens and samples give no user more rights.

mod answers;
mod assistant;
mod assistant_server;
mod defaults;
mod every_parameter;
mod exempt_schedules;
mod failed_hosts;
mod generated_commands;
mod hosts;
mod local_edits;
mod steps;
mod stored_secrets;
mod tail;
mod tokens;
mod traps;
mod values;

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, binary};
use reqwest::Method;
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::Sshd;

/// A node with roles, on which Ana has none yet, and which reaches an sshd as `box`. The pack `ops` is to be written.
struct Site {
    node: Node,
    admin: Api,
    ana: Api,
    sshd: Sshd,
    dir: tempfile::TempDir,
}

impl Site {
    async fn start(settings: &[(&str, &str)]) -> Result<Option<Self>> {
        let Some(sshd) = Sshd::start() else { return Ok(None) };
        let dir = tempfile::tempdir()?;
        std::fs::set_permissions(&dir, PermissionsExt::from_mode(0o777))?;
        std::fs::write(sshd.at("ssh_config"), sshd.host_block("box"))?;
        let [config, known] = ["ssh_config", "known_hosts"].map(|name| sshd.at(name).display().to_string());
        let own = [
            ("SQUALL_SSH__CONFIG_FILE", &*config),
            ("SQUALL_SSH__KNOWN_HOSTS", &known),
            ("SQUALL_SSH__TEAMS", "[ops]"),
            ("SQUALL_CONTENT__INDEX_URLS", "[]"),
        ];
        let env = own.iter().chain(settings).map(|(name, value)| (name.to_string(), value.to_string())).collect();
        std::fs::create_dir(dir.path().join("data"))?;
        let node = Node::start_in(&dir.path().join("data"), NodeOptions { env }).await?;
        node.set_users(&["st2admin", "ana"])?;
        let (admin, ana) = (node.admin().await?, Api::login(&node.base, "ana", node.password()).await?);
        let site = Self { node, admin, ana, sshd, dir };
        site.st2("rbac enable --yes --allow-node-user")?;
        site.write("ops/pack.yaml", manifest("ops", "1.0.0", ""))?;
        Ok(Some(site))
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    fn write(&self, name: &str, text: impl ToString) -> Result<()> {
        write(self.dir.path(), name, &text.to_string())
    }

    fn action(&self, name: &str, runner: &str, entry_point: &str, parameters: Value) -> Result<()> {
        let action = json!({"name": name, "runner_type": runner, "entry_point": entry_point, "parameters": parameters});
        self.write(&format!("ops/actions/{name}.yaml"), action)
    }

    /// Writes a workflow whose input `x` may be anything.
    fn workflow(&self, name: &str, mut definition: Value) -> Result<()> {
        (definition["version"], definition["input"]) = (json!(1.0), json!(["x"]));
        self.write(&format!("ops/actions/workflows/{name}.yaml"), format!("{definition:#}"))?;
        self.action(name, "orquesta", &format!("workflows/{name}.yaml"), json!({"x": {"required": false}}))
    }

    /// Returns both outputs of an administrator's command, as an error if it fails.
    fn st2(&self, line: &str) -> Result<String> {
        self.output(self.admin.st2(self.dir.path()), line)
    }

    fn squall(&self, line: &str) -> Result<String> {
        self.output(Command::new(binary("squall")), line)
    }

    fn doctor(&self) -> String {
        self.squall("doctor --data-dir data").unwrap_or_else(|report| report.to_string())
    }

    fn output(&self, mut command: Command, line: &str) -> Result<String> {
        let output = command.current_dir(&self.dir).args(line.split(' ')).output()?;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(output.status.success(), "{line}: {text}");
        Ok(text)
    }

    /// Shares an action with Ana, and returns the warnings.
    async fn share(&self, action: &str) -> Result<String> {
        Ok(self.admin.post(&format!("/v1/rbac/shares/{action}"), &json!({"user": "ana"})).await?["warnings"]
            .to_string())
    }

    /// Returns the result of a run, or the reason why it was refused.
    async fn outcome(&self, user: &Api, action: &str, parameters: Value) -> Result<Value> {
        let reply = user
            .call(Method::POST, "/v1/executions", Some(&json!({"action": action, "parameters": parameters})))
            .await?;
        match reply.json["id"].as_str() {
            Some(id) => Ok(self.admin.finished(id, TEST_TIMEOUT).await["result"].take()),
            None => reply.json.get("faultstring").cloned().context(reply.text),
        }
    }
}

fn fixed(value: impl Into<Value>) -> Value {
    json!({"default": value.into(), "immutable": true})
}

/// Returns the definition of a workflow with one task, whose result is its output.
fn one_task(action: &str, input: Value) -> Value {
    let task = json!({"action": action, "input": input, "next": [{"when": "<% succeeded() %>", "publish": [{"got": "<% result() %>"}]}]});
    json!({"vars": [{"got": null}], "tasks": {"t": task}, "output": [{"got": "<% ctx(got) %>"}]})
}

#[track_caller]
fn assert_has(found: impl ToString, expected: &str) {
    let found = found.to_string();
    assert!(found.contains(expected), "no {expected:?} in {found}");
}
