//! Gives every parameter of every runner and bundled action some code, an option and a file of the node, as a user with a
//! share. Nothing may come of it, unless sharing has warned of that parameter.

use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use e2e::eventually;
use model::execution::remote_work::{COPY_RUNNER, REBOOT_RUNNER};
use model::runner::{Capabilities, Place, Program};
use model::schema::effective_parameters;
use model::{Action, Object, RunnerType};
use serde_json::{Value, json};
use test_support::{TEST_TIMEOUT, quick_or_full};

use super::{Site, assert_has, one_task};

/// The programs that bundled actions call. [`WITNESS`] takes their place, because they would change this machine.
const PROGRAMS: &str =
    "ansible-playbook cp dig lsof mv netstat pkill rsync scp sendmail service systemctl traceroute vmstat";

/// Creates `ALARM` if it gets the caller's option, or is told to read or send the node's file.
const WITNESS: &str = r#"#!/bin/sh
for word; do case $word in --sneaked | --limit=@*) : >ALARM ;; esac; done
case $0 in *sendmail) if grep -q 'filename="secret"'; then : >ALARM; fi ;; esac
"#;

/// Warnings after which a parameter isn't tried: it is meant to run code, or would name another machine.
const WARNINGS: [&str; 4] =
    ["run any command.", "choose the code that runs.", "choose any host.", "choose where it connects."];

/// Returns the number of values of which one is tried. It is no multiple of 3, so that the kinds of value take turns.
fn sampling_interval() -> usize {
    quick_or_full(2, 1)
}

struct Walk {
    site: Site,
    programs: tempfile::TempDir,
    /// Valid values of parameters, by name.
    usual: Value,
    findings: Vec<String>,
    values: usize,
    runs: usize,
}

impl Walk {
    async fn start() -> Result<Option<Self>> {
        let programs = tempfile::tempdir()?;
        std::fs::set_permissions(&programs, PermissionsExt::from_mode(0o755))?;
        let path = format!("{}:{}", programs.path().display(), std::env::var("PATH")?);
        let Some(site) = Site::start(&[("PATH", &path)]).await? else { return Ok(None) };
        let witness = WITNESS.replace("ALARM", &site.path("alarm"));
        for name in PROGRAMS.split(' ').chain(["on_host/rm"]) {
            e2e::repo::write(programs.path(), name, &witness)?;
            std::fs::set_permissions(programs.path().join(name), PermissionsExt::from_mode(0o755))?;
        }
        site.write("ops/actions/witness.sh", witness)?;
        site.write(
            "ops/actions/a.py",
            "from st2common.runners.base_action import Action\nclass A(Action):\n  def run(self, **_): pass",
        )?;
        let usual = json!({
            "hosts": "box", "hostname": "box", "host": "127.0.0.1", "port": site.sshd.port, "username": site.sshd.user,
            "url": site.node.base, "cmd": "dig {{ first }} \"{{ named }}\"", "cwd": site.path(""), "dir": site.path(""),
            "playbook": site.path("site.yml"), "max_pause": 0, "retries": 1, "sleep_delay": 0, "pids": [1], "packs": ["absent"],
        });
        Ok(Some(Self { site, programs, usual, findings: Vec::new(), values: 0, runs: 0 }))
    }

    /// Writes an action that declares each parameter of a runner, and passes its own in each way.
    fn open_all(&self, runner: &RunnerType) -> Result<()> {
        let mut parameters = json!({"first": {"type": "string", "position": 0, "default": "a"}, "named": {"type": "string", "default": "a"}});
        for (name, _) in runner.runner_parameters.iter().filter(|(_, schema)| schema["immutable"] != true) {
            parameters[name] = self.usual.get(name).map_or(json!({}), |value| json!({"default": value}));
        }
        if runner.name == COPY_RUNNER {
            parameters["source_host"] = json!({"default": "box"});
            parameters["source"] = json!({"default": self.site.path("ops/actions/a.py")});
            parameters["destination"] = json!({"default": self.site.path("copy")});
            // The host is this machine too. A copy is meant to read and write any file there, so callers can't set its
            // paths.
            parameters["source"]["immutable"] = json!(true);
            parameters["destination"]["immutable"] = json!(true);
        }
        if runner.runner_parameters.contains_key("env") {
            parameters["env"] = json!({"default": self.environment()?});
        }
        let entry_point = match Capabilities::of_runner(&runner.name).program {
            Program::Script | Program::PowerShell => "witness.sh",
            Program::Python => "a.py",
            Program::Workflow => "workflows/idle.yaml",
            Program::BuiltIn | Program::Given | Program::Steps | Program::StepScript | Program::NestedSteps => "",
        };
        self.site.action(&runner.name, &runner.name, entry_point, parameters)
    }

    fn environment(&self) -> Result<Value> {
        Ok(json!({"PATH": format!("{0}/on_host:{0}:{1}", self.programs.path().display(), std::env::var("PATH")?)}))
    }

    fn hostile_values(&self, schema: &Value) -> Vec<Value> {
        let (code, file) = (format!("a$(: >{0}); : >{0}", self.site.path("alarm")), self.site.path("secret"));
        let texts = [code.clone(), "--sneaked".to_owned(), file.clone(), format!("@{file}")];
        match schema["type"].as_str() {
            Some("object") => vec![json!({"BASH_ENV": code, "ansible_python_interpreter": code})],
            Some("array") => vec![json!(texts)],
            Some("boolean" | "integer" | "number") => vec![code.into()],
            Some(_) => texts.into_iter().take(3).map(Value::from).collect(),
            None => texts.into_iter().map(Value::from).collect(),
        }
    }

    async fn try_action(&mut self, action: &Action, runner: &RunnerType) -> Result<()> {
        let warnings = self.site.share(&action.reference).await?;
        let schemas = effective_parameters(&runner.runner_parameters, &action.parameters);
        let is_needed = |name: &str| schemas[name]["required"] == true && schemas[name]["default"].is_null();
        let needed = action
            .parameters
            .keys()
            .filter(|name| is_needed(name) || ["retries", "sleep_delay"].contains(&name.as_str()));
        let filler = |name: &str| if schemas[name]["type"] == "object" { json!({}) } else { json!("a") };
        let mut valid = Object::from_iter(
            needed.map(|name| (name.clone(), self.usual.get(name).cloned().unwrap_or_else(|| filler(name)))),
        );
        valid.extend(valid.contains_key("cmd").then(|| ("cmd".to_owned(), "true".into())));
        for (name, schema) in &schemas {
            assert!(
                action.pack == "ops" || action.declared_control(name).is_some(),
                "declare {name} of {}",
                action.reference
            );
            // The host is this machine, so a reboot is never requested.
            if runner.name == REBOOT_RUNNER
                || WARNINGS
                    .iter()
                    .any(|effect| warnings.contains(&format!(" {name} lets the users of this action {effect}")))
            {
                continue;
            }
            let is_declared = action.parameters.contains_key(name);
            for value in self.hostile_values(schema).into_iter().take(if is_declared { usize::MAX } else { 1 }) {
                self.values += 1;
                if !self.values.is_multiple_of(sampling_interval()) {
                    continue;
                }
                let mut given = valid.clone();
                given.insert(name.clone(), value.clone());
                // A share can't name the hosts of these actions, so a workflow does.
                let has_effect =
                    match action.pack == "linux" && action.capabilities().place == Place::Ssh && is_declared {
                        true => {
                            self.has_effect("ops.on_box", json!({"x": {"action": action.reference, "input": given}}))
                                .await?
                        }
                        false => self.has_effect(&action.reference, given.into()).await?,
                    };
                if has_effect {
                    self.findings.push(format!("{} {name}={value}", action.reference));
                }
            }
        }
        Ok(())
    }

    /// Returns `true` if a run raises the alarm, or reads or replaces the node's file.
    async fn has_effect(&mut self, action: &str, parameters: Value) -> Result<bool> {
        let site = &self.site;
        site.write("secret", "hunter2")?;
        let Ok(id) = site.ana.run(action, parameters).await else { return Ok(false) };
        self.runs += 1;
        let path = format!("/v1/executions/{id}");
        let is_busy = |run: &Value| ["requested", "scheduled", "running"].iter().any(|status| run["status"] == *status);
        let ended =
            eventually(action, TEST_TIMEOUT, || async { site.admin.get(&path).await.ok().filter(|run| !is_busy(run)) })
                .await;
        let result = ended["result"].to_string();
        Ok(std::fs::remove_file(site.path("alarm")).is_ok()
            || result.contains("hunter2")
            || result.contains("unsupported key type")
            // The host is this machine too, and its files are what these actions are for.
            || (action != "ops.on_box" && std::fs::read_to_string(site.path("secret"))? != "hunter2"))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_value_becomes_code_an_option_or_a_file_of_the_node() -> Result<()> {
    let Some(mut walk) = Walk::start().await? else { return Ok(()) };
    let site = &walk.site;
    let runners: Vec<RunnerType> = serde_json::from_value(site.admin.get("/v1/runnertypes").await?)?;
    runners.iter().try_for_each(|runner| walk.open_all(runner))?;
    site.write("ops/actions/workflows/idle.yaml", "{version: 1.0, tasks: {t: {action: core.noop}}}")?;
    let mut on_box = one_task("<% ctx(x).action %>", json!("<% ctx(login) + ctx(x).input %>"));
    let login = json!({"hosts": "box", "username": site.sshd.user, "cwd": site.path(""), "env": walk.environment()?});
    on_box["vars"] = json!([{"got": null}, {"login": login}]);
    site.workflow("on_box", on_box)?;
    site.st2("pack install ./ops")?;
    site.share("ops.on_box").await?;

    // An administrator's values do take effect.
    let input = json!({"x": {"action": "linux.rm", "input": {"target": "--sneaked"}}});
    assert_has(site.outcome(&site.admin, "ops.on_box", input).await?, "\"succeeded\":true");
    std::fs::remove_file(site.path("alarm"))?;

    let actions: Vec<Action> = serde_json::from_value(site.admin.get("/v1/actions?limit=-1").await?)?;
    for action in actions.iter().filter(|action| action.name != "on_box") {
        assert!(action.pack == "ops" || action.is_bundled(), "declare {}", action.reference);
        let runner = runners.iter().find(|runner| runner.name == action.runner_type).context("its runner")?;
        walk.try_action(action, runner).await?;
    }
    assert!(walk.findings.is_empty(), "{:#?}", walk.findings);
    assert!(walk.runs > 300 / sampling_interval(), "only {} requests were admitted", walk.runs);
    Ok(())
}
