//! The packages in a script's inline metadata: which Python runs it, and when it doesn't run.

use std::process::Command;

use anyhow::{Result, ensure};
use e2e::repo::{manifest, write};
use e2e::{Api, Node, NodeOptions, wheels};
use serde_json::{Value, json};
use test_support::TEST_TIMEOUT;

struct Site {
    node: Node,
    api: Api,
    dir: tempfile::TempDir,
}

impl Site {
    /// Starts a node. The folder `system` has version 1 of `skies`, as a Python's own packages would.
    async fn start(dir: tempfile::TempDir, mut env: Vec<(String, String)>) -> Result<Self> {
        write(dir.path(), "system/skies.py", "SOURCE = 'system'")?;
        write(dir.path(), "system/skies-1.0.dist-info/METADATA", "Name: skies\nVersion: 1.0\n")?;
        env.push(("SQUALL_CONTENT__BASE_REQUIREMENTS".to_owned(), "[]".to_owned()));
        let node = Node::start_with(NodeOptions { env }).await?;
        write(&node.data_dir, "packs/ops/pack.yaml", &manifest("ops", "1.0.0", ""))?;
        let action = "{name: job, runner_type: local-shell-script, entry_point: job.py}";
        write(&node.data_dir, "packs/ops/actions/job.yaml", action)?;
        let api = node.admin().await?;
        api.post("/v1/packs/register", &json!({"packs": ["ops"], "fail_on_failure": true})).await?;
        Ok(Self { node, api, dir })
    }

    /// Runs a script with this metadata, which prints where `skies` comes from. Returns the result.
    async fn run(&self, metadata: &str, parameters: Value) -> Result<Value> {
        let script =
            format!("#!/usr/bin/env python3\n# /// script\n# {metadata}\n# ///\nimport skies\nprint(skies.SOURCE)\n");
        write(&self.node.data_dir, "packs/ops/actions/job.py", &script)?;
        Ok(self.api.finished(&self.api.run("ops.job", parameters).await?, TEST_TIMEOUT).await["result"].take())
    }

    fn with_system(&self) -> Value {
        json!({"env": {"PYTHONPATH": self.dir.path().join("system")}, "timeout": 10})
    }
}

fn assert_refused(result: &Value, reason: &str) {
    let error = result["error"].as_str().unwrap_or_default();
    assert!(result["failed"] == true && result["stdout"] == "" && error.contains(reason), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn script_runs_only_with_the_packages_that_it_means() -> Result<()> {
    let dir = tempfile::tempdir()?;
    wheels::wheel(&dir.path().join("wheels"), "skies", "2.0", "SOURCE = 'index'")?;
    let env = wheels::offline_pip_variables(&dir.path().join("wheels")).await?;
    let site = Site::start(dir, env).await?;
    let listed = "dependencies = ['skies']";
    assert_eq!(site.run(listed, json!({"env": {"PATH": "/opt/tools:/usr/bin:/bin"}})).await?["stdout"], "index");
    let links = site.dir.path().join("links");
    std::fs::create_dir(&links)?;
    std::os::unix::fs::symlink("/usr/bin/python3", links.join("python3"))?;
    let result = site.run(listed, json!({"env": {"PATH": format!("{}:/usr/bin:/bin", links.display())}})).await?;
    assert_eq!(result["stdout"], "index", "{result}");

    let private = format!("{listed}\n# [tool.uv.sources]\n# skies = {{ index = 'ours' }}");
    assert_refused(&site.run(&private, json!({})).await?, "tool.uv.sources");
    assert_eq!(site.run(&private, site.with_system()).await?["stdout"], "system");

    assert_refused(
        &site.run("dependencies = ['skies==3']", site.with_system()).await?,
        "lacks skies==3. Can't install",
    );
    assert_eq!(site.run("dependencies = ['skies<2']", site.with_system()).await?["stdout"], "system");

    let venv = site.dir.path().join("venv");
    ensure!(Command::new("python3").args(["-m", "venv", "--without-pip"]).arg(&venv).status()?.success());
    let library = venv.join("lib").read_dir()?.next().unwrap()?.path();
    write(&library, "site-packages/skies.py", "SOURCE = 'chosen'")?;
    for path in [format!("{}/bin:/usr/bin:/bin", venv.display()), "venv/bin:/usr/bin:/bin".to_owned()] {
        let result = site.run(listed, json!({"env": {"PATH": path}, "cwd": site.dir.path()})).await?;
        assert_eq!(result["stdout"], "chosen", "{path}: {result}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn silent_index_is_not_awaited() -> Result<()> {
    // It takes connections, and never answers.
    let index = std::net::TcpListener::bind("127.0.0.1:0")?;
    let (url, path) =
        (format!("http://{}/simple", index.local_addr()?), tokio::task::spawn_blocking(wheels::path_with_uv).await??);
    let env = [
        ("PIP_INDEX_URL", &*url),
        ("UV_DEFAULT_INDEX", &url),
        ("PIP_DEFAULT_TIMEOUT", "900"),
        ("UV_HTTP_TIMEOUT", "900"),
        ("PATH", &path),
    ];
    let site = Site::start(tempfile::tempdir()?, env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec())
        .await?;
    assert_refused(&site.run("dependencies = ['skies==3']", site.with_system()).await?, "didn't answer in time");
    Ok(())
}
