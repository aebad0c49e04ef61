//! The SSH logins of a workflow in each edition and of a node without `ssh`, and `squall doctor` on the ssh configuration.

use anyhow::Result;
use e2e::{Node, NodeOptions, repo};
use serde_json::{Map, json};
use test_support::TEST_TIMEOUT;
use test_support::sshd::{Sshd, output};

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

/// `PORT` and `DIR` are those of the sshd. Only a login through `gate` comes from another address than 127.0.0.99.
const ROUTES: &str = r#"
Include DIR/absent/*.conf DIR/*.conf
Host PLAIN # plain
    Port 1
host=plain "quoted" w?b* !web9
    HostName = "127.0.0.2" # moved
Host 3
    HostName 127.0.0.%h
Match originalhost web9,inner !host other
    HostName 127.0.0.4
Match user nobody
    Port 1
Match host 127.0.0.4 !originalhost web9
    ProxyJump gate
Match exec false
    ServerAliveInterval 5
Match originalhost probed exec false
    Port 1
Host canonical
    CanonicalizeHostname yes
Match final host 127.0.0.*
    Port PORT
Host *
    HostName 127.0.0.1
    ProxyJump none
    BindAddress 127.0.0.99
    IdentityFile DIR/key
    StrictHostKeyChecking no
"#;

#[tokio::test(flavor = "multi_thread")]
async fn node_without_ssh_takes_the_routes_of_openssh_or_refuses() -> Result<()> {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return Ok(()) };
    let (directory, config) =
        (sshd.directory.path().display().to_string(), sshd.at("ssh_config").display().to_string());
    let routes = ROUTES.replace("PORT", &sshd.port.to_string()).replace("DIR", &directory);
    std::fs::write(&config, format!("User {}{routes}", sshd.user))?;
    let env =
        [("PATH", "/nonexistent"), ("SQUALL_SSH__CONFIG_FILE", config.as_str()), ("SQUALL_SSH__HOST_KEYS", "off")];
    let node =
        Node::start_with(NodeOptions { env: env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec() })
            .await?;
    let api = node.admin().await?;
    let run = async |hosts: &str| {
        let id = api.run("core.remote", json!({"hosts": hosts, "cmd": "echo $USER $SSH_CONNECTION"})).await?;
        anyhow::Ok(api.finished(&id, TEST_TIMEOUT).await["result"].clone())
    };
    for (included, hosts) in [(5, "plain,quoted,web1,web9,3,inner,other,included"), (6, "included")] {
        std::fs::write(sshd.at("more.conf"), format!("Host included\n HostName 127.0.0.{included}"))?;
        std::fs::set_permissions(sshd.at("more.conf"), std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
        let result = run(hosts).await?;
        for host in hosts.split(',') {
            let printed = output("ssh", &["-G", "-F", &config, host]);
            let theirs = ["user ", "hostname ", "port ", "proxyjump "]
                .map(|keyword| printed.lines().find_map(|line| line.strip_prefix(keyword)).unwrap_or_default());
            let seen = Vec::from_iter(result[host]["stdout"].as_str().unwrap_or_default().split(' '));
            let [user, source, _, address, port] = seen[..] else { panic!("{host}: {result:#}") };
            assert_eq!([user, address, port, if source == "127.0.0.99" { "" } else { "gate" }], theirs, "{host}");
        }
    }
    let (logins, refused) = (sshd.logins(), run("probed,canonical").await?.to_string());
    for reason in ["line 18: Port in this Match block isn't understood", "line 20: CanonicalizeHostname isn't"] {
        assert!(refused.contains(reason) && sshd.logins() == logins, "{refused}");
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
        ("Port 2", "/nonexistent", "ok    ssh: Squall reads"),
        ("Prot 2", "/nonexistent", "line 1: Prot isn't understood without OpenSSH's client"),
    ] {
        repo::write(root, "ssh_config", config)?;
        let mut doctor = std::process::Command::new(e2e::binary("squall"));
        let output = doctor.args(["doctor", "--config"]).arg(root.join("squall.toml")).env("PATH", path).output()?;
        assert!(String::from_utf8_lossy(&output.stdout).contains(finding), "{output:?}");
    }
    Ok(())
}
