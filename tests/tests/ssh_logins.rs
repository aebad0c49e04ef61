//! The SSH logins of a workflow in each edition, and `squall doctor` on the ssh configuration.

use anyhow::Result;
use e2e::{Node, NodeOptions, repo};
use serde_json::{Map, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::Sshd;

#[tokio::test(flavor = "multi_thread")]
async fn tasks_share_a_login_in_edition_2() -> Result<()> {
    let Some(sshd) = Sshd::start() else { return Ok(()) };
    std::fs::write(sshd.at("ssh_config"), sshd.host_block("box"))?;
    let files = [("KNOWN_HOSTS", "known_hosts"), ("CONFIG_FILE", "ssh_config")];
    let env = files.map(|(key, file)| (format!("SQUALL_SSH__{key}"), sshd.at(file).display().to_string()));
    let node = Node::start_with(NodeOptions { env: env.to_vec() }).await?;
    let api = node.admin().await?;
    for (name, edition, choices, logins) in [
        ("old", 1, &[None; 2][..], 2),
        ("asking", 1, &[Some(true); 2], 1),
        ("new", 2, &[None; 10], 1),
        ("renewing", 2, &[None, Some(false), None, None], 3),
    ] {
        let tasks = choices.iter().enumerate().map(|(at, choice)| {
            let mut task = json!({"action": "core.remote", "input": {"hosts": "box", "cmd": "true"}});
            if let Some(choice) = choice {
                task["input"]["reuse_connection"] = json!(choice);
            }
            if at + 1 < choices.len() {
                task["next"] = json!([{"do": format!("t{}", at + 1)}]);
            }
            (format!("t{at}"), task)
        });
        let pack = node.data_dir.join("packs").join(name);
        repo::write(&pack, "pack.yaml", &repo::manifest(name, "1.0.0", &format!("edition: {edition}\n")))?;
        repo::write(
            &pack,
            "actions/flow.yaml",
            "{name: flow, runner_type: orquesta, entry_point: workflows/flow.yaml}",
        )?;
        let definition = json!({"version": 1.0, "tasks": Map::from_iter(tasks)});
        repo::write(&pack, "actions/workflows/flow.yaml", &format!("{definition:#}"))?;
        api.post("/v1/packs/register", &json!({"packs": [name], "fail_on_failure": true})).await?;
        let before = sshd.logins();
        let done = api.finished(&api.run(&format!("{name}.flow"), json!({})).await?, TEST_TIMEOUT).await;
        assert_eq!(
            (&done["status"], sshd.logins() - before),
            (&json!("succeeded"), logins),
            "{name}: {}",
            done["result"]
        );
    }
    Ok(())
}

#[test]
fn doctor_checks_the_ssh_configuration() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let (root, path) = (directory.path(), std::env::var("PATH")?);
    let settings = format!("[node]\ndata_dir = {root:?}\n[ssh]\nconfig_file = {:?}\n", root.join("ssh_config"));
    repo::write(root, "squall.toml", &settings)?;
    for (config, path, finding) in [
        ("Port 2", path.as_str(), "ok    ssh: OpenSSH accepts"),
        ("# Port 2", "/nonexistent", "ok    ssh: "),
        ("Prot 2", &path, "FAIL  ssh: OpenSSH rejects"),
        ("Port 2", "/nonexistent", "FAIL  ssh: ssh.config_file needs OpenSSH's client"),
    ] {
        repo::write(root, "ssh_config", config)?;
        let mut doctor = std::process::Command::new(e2e::binary("squall"));
        let output = doctor.args(["doctor", "--config"]).arg(root.join("squall.toml")).env("PATH", path).output()?;
        assert!(String::from_utf8_lossy(&output.stdout).contains(finding), "{output:?}");
    }
    Ok(())
}
