//! The commands and paths that Puppet's and Ansible's modules for StackStorm use.

use std::fs::File;
use std::process::Command;
use std::time::{Duration, SystemTime};

use anyhow::Result;
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, binary, wheels};

struct Site {
    node: Node,
    api: Api,
    dir: tempfile::TempDir,
}

impl Site {
    async fn start() -> Result<Self> {
        let dir = tempfile::tempdir()?;
        crate::packages::install_commands(dir.path())?;
        let mut env = wheels::offline_pip_variables(&dir.path().join("wheels")).await?;
        let old = dir.path().join("opt");
        env.extend([("SQUALL_CONTENT__STACKSTORM_DIR".to_owned(), old.display().to_string())]);
        let node = Node::start_with(NodeOptions { env }).await?;
        write(
            dir.path(),
            "squall.toml",
            &format!("node.data_dir = {:?}\ncontent.stackstorm_dir = {old:?}", node.data_dir),
        )?;
        write(&node.data_dir, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", ""))?;
        Ok(Self { api: node.admin().await?, node, dir })
    }

    /// Runs a line of the shell, and returns both outputs as one.
    fn sh(&self, line: &str, code: i32) -> Result<String> {
        let path = format!("bin:{}:{}", binary("st2").with_file_name("").display(), std::env::var("PATH")?);
        let mut command = Command::new("sh");
        command
            .args(["-c", &format!("exec 2>&1; {line}")])
            .current_dir(&self.dir)
            .env("PATH", path)
            .env("HOME", self.dir.path());
        let output = command.env("ST2_BASE_URL", &self.node.base).env("ST2_AUTH_TOKEN", &self.api.token).output()?;
        let text = String::from_utf8(output.stdout)?;
        assert_eq!(output.status.code(), Some(code), "{line}: {text}");
        Ok(text)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn files_below_opt_stackstorm_apply_or_are_named() -> Result<()> {
    const ASSIGNMENT: &str = "rbac/assignments/ana.yaml";
    let site = Site::start().await?;
    let (data, old) = (&site.node.data_dir, &site.dir.path().join("opt"));
    let role = |name: &str| format!("{{username: ana, roles: [{name}]}}");
    for (file, ours, theirs) in
        [(ASSIGNMENT, &*role("admin"), &*role("observer")), ("configs/ops.yaml", "a: 1", "a: 2")]
    {
        write(data, file, ours)?;
        write(old, file, theirs)?;
        File::open(old.join(file))?.set_modified(SystemTime::now() + Duration::from_hours(1))?;
    }
    assert!(site.sh("st2 pack register ops", 0)?.contains("doesn't read, such as ops.yaml"));
    for (command, code) in [("rbac apply", 0), ("link-stackstorm --check rbac", 1), ("link-stackstorm", 1)] {
        assert!(site.sh(&format!("squall {command} --config squall.toml"), code)?.contains("assignments/ana.yaml"));
    }
    site.sh(
        "squall link-stackstorm --config squall.toml --ignore-changes && squall link-stackstorm --config squall.toml",
        0,
    )?;
    site.sh("cp -r opt/rbac.before-squall/* opt/rbac && cp opt/configs.before-squall/* opt/configs", 0)?;
    site.sh("squall rbac apply --config squall.toml && st2 pack register \"$PWD/opt/packs/ops/\"", 0)?;
    assert_eq!(site.api.get("/v1/rbac/role_assignments?user=ana").await?[0]["role"], "observer");
    assert_eq!(site.api.get("/v1/configs/ops").await?["values"]["a"], 2);
    assert!(site.sh("st2 pack register \"$PWD/wheels\"", 2)?.contains("must be directly in"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn options_for_virtualenvs_build_them_and_leave_rules_alone() -> Result<()> {
    let site = Site::start().await?;
    let rule = "{name: r, enabled: true, trigger: {type: core.st2.key_value_pair.create}, action: {ref: core.noop}}";
    write(&site.node.data_dir, "packs/ops/rules/r.yaml", rule)?;
    site.sh("st2-register-content --register-all && st2 rule disable ops.r", 0)?;
    for (earlier, option) in ["setup", "recreate"].into_iter().enumerate() {
        site.sh(&format!("st2-register-content --register-pack ops --register-{option}-virtualenvs"), 0)?;
        assert_eq!(site.api.get("/v1/executions?action=packs.setup_virtualenv").await?[earlier]["status"], "succeeded");
        assert_eq!(site.api.get("/v1/rules/ops.r").await?["enabled"], false);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_name_all_that_they_leave_out() -> Result<()> {
    let site = Site::start().await?;
    for pack in ["one", "two"] {
        write(&site.node.data_dir, &format!("packs/{pack}/pack.yaml"), "version: x")?;
    }
    assert_eq!(site.sh("st2 pack register --keep-going", 0)?.matches("skipped: ").count(), 2);

    write(site.dir.path(), "new/pack.yaml", &manifest("new", "1.0.0", ""))?;
    write(site.dir.path(), "new/actions/a.yaml", "{name: a, runner_type: noop}")?;
    serde_json::from_str::<serde_json::Value>(&site.sh("st2 pack install --json ./new", 0)?)?;
    site.sh(r"cd new; mkdir actions/lib routes; echo lib/ >.gitignore; : >actions/lib/x.py; printf '#\374\nmail:' >routes/r.yaml", 0)?;
    assert!(site.sh("st2 pack install ./new", 0)?.contains("actions/lib/ is left out"));
    assert!(site.sh("squall pack validate new", 0)?.contains("isn't a valid route"));
    Ok(())
}
