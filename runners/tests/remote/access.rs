//! Logins by password, agent and through bastions, and the verification of host keys.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use model::{ConfigDuration, Status};
use runners::remote::options::HostKeyPolicy;
use serde_json::json;
use test_support::sshd::{PASSWORD, Sshd, USER, keygen, output};

use crate::remote::{bed, here};

/// SSH agent, stopped on drop.
pub struct Agent(Child);

impl Agent {
    pub fn start(socket: &Path, key: &Path) -> Self {
        let process = Command::new("ssh-agent").args(["-D", "-a"]).arg(socket).stdout(Stdio::null()).spawn().unwrap();
        let agent = Self(process);
        let deadline = Instant::now() + Duration::from_secs(10);
        while std::os::unix::net::UnixStream::connect(socket).is_err() {
            assert!(Instant::now() < deadline, "the agent does not listen");
            std::thread::sleep(Duration::from_millis(10));
        }
        let added = Command::new("ssh-add").arg("-q").arg(key).env("SSH_AUTH_SOCK", socket).status().unwrap();
        assert!(added.success());
        agent
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_of_an_agent() {
    let Some(sshd) = Sshd::start() else { return };
    for kind in ["ed25519", "rsa"] {
        let key = sshd.at(&format!("agent-{kind}"));
        keygen(&key, kind, "");
        let socket = sshd.at(&format!("socket-{kind}"));
        let _agent = Agent::start(&socket, &key);
        let bed = bed(&sshd, |options| {
            options.ssh.key_file = None;
            options.ssh.agent = Some(socket);
        })
        .await;
        let given = json!({"hosts": here(&sshd), "cmd": "true"});
        let (status, result) = bed.run("core.remote", given.clone()).await;
        assert_eq!(status, Status::Failed);
        assert!(result["error"].as_str().unwrap().contains("Authentication failed."), "{result}");
        sshd.authorize(&sshd.at(&format!("agent-{kind}.pub")));
        let (status, result) = bed.run("core.remote", given).await;
        assert_eq!(status, Status::Succeeded, "{kind}: {result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn passwords() {
    let Some(sshd) = Sshd::with("127.0.0.1", "PasswordAuthentication yes", Some("")) else { return };
    let bed = bed(&sshd, |options| options.ssh.key_file = None).await;
    for (password, wanted) in [(PASSWORD, Status::Succeeded), ("wrong", Status::Failed)] {
        let given = json!({"hosts": here(&sshd), "cmd": "id -un", "username": USER, "password": password});
        let (status, result) = bed.run("core.remote", given).await;
        assert_eq!(status, wanted, "{result} {}", sshd.log());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn through_a_bastion() {
    let Some(bastion) = Sshd::with("127.0.0.1", "LogLevel DEBUG", None) else { return };
    let Some(sshd) = Sshd::start() else { return };
    // Both hosts accept the same key.
    bastion.authorize(&sshd.at("key.pub"));
    let bed = bed(&sshd, |_| {}).await;
    let given = json!({"hosts": here(&sshd), "cmd": "echo in", "bastion_host": here(&bastion)});
    let (status, result) = bed.run("core.remote", given.clone()).await;
    assert_eq!((status, &result["127.0.0.1"]["stdout"]), (Status::Succeeded, &json!("in")), "{result}");
    let log = bastion.log();
    assert!(log.contains(&format!("target 127.0.0.1 port {}", sshd.port)), "{log}");
    // Both host keys are known now. An unknown bastion is rejected like any other host.
    let known = std::fs::read_to_string(sshd.at("known_hosts")).unwrap();
    assert_eq!(known.lines().count(), 2);
    let kept = known.lines().find(|line| line.contains(&sshd.port.to_string())).unwrap();
    std::fs::write(sshd.at("known_hosts"), format!("{kept}\n")).unwrap();
    let strict = crate::remote::bed(&sshd, |options| options.ssh.host_keys = HostKeyPolicy::Strict).await;
    let (status, result) = strict.run("core.remote", given).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("The host is not known"), "{result}");
    let nowhere = json!({"hosts": here(&sshd), "cmd": "true", "bastion_host": "127.0.0.1:1"});
    let (status, result) = bed.run("core.remote", nowhere).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("Unable to connect to any one of the hosts"), "{result}");
}

/// Each hop of `ProxyJump` accepts a key of its own.
#[tokio::test(flavor = "multi_thread")]
async fn through_several_hops() {
    let (Some(first), Some(second), Some(sshd)) = (Sshd::start(), Sshd::start(), Sshd::start()) else { return };
    let host = |name: &str, sshd: &Sshd| {
        format!("Host {name}\n HostName 127.0.0.1\n Port {}\n IdentityFile {}\n", sshd.port, sshd.key().display())
    };
    let hosts = [host("first", &first), host("second", &second), host("inner", &sshd)].concat();
    std::fs::write(sshd.at("ssh_config"), hosts + " ProxyJump first,second\n").unwrap();
    let bed = bed(&sshd, |options| options.ssh.config_file = Some(sshd.at("ssh_config"))).await;
    let (status, result) = bed.run("core.remote", json!({"hosts": "inner", "cmd": "echo in"})).await;
    assert_eq!((status, &result["inner"]["stdout"]), (Status::Succeeded, &json!("in")), "{result} {}", second.log());
}

/// Hardened hosts offer few of them.
#[tokio::test(flavor = "multi_thread")]
async fn each_secure_key_exchange_is_enough() {
    for exchange in [
        "curve25519-sha256",
        "ecdh-sha2-nistp256",
        "ecdh-sha2-nistp384",
        "ecdh-sha2-nistp521",
        "diffie-hellman-group14-sha256",
        "diffie-hellman-group16-sha512",
    ] {
        let Some(sshd) = Sshd::with("127.0.0.1", &format!("KexAlgorithms {exchange}"), None) else { return };
        let given = json!({"hosts": here(&sshd), "cmd": "true"});
        let (status, result) = bed(&sshd, |_| {}).await.run("core.remote", given).await;
        assert_eq!(status, Status::Succeeded, "{exchange}: {result}");
    }
}

/// A host that knows no algorithm that is still secure.
#[tokio::test(flavor = "multi_thread")]
async fn old_algorithms_are_used_if_allowed() {
    let old = "KexAlgorithms diffie-hellman-group14-sha1\nCiphers 3des-cbc\nMACs hmac-sha1";
    let Some(sshd) = Sshd::with("127.0.0.1", old, None) else { return };
    let given = json!({"hosts": here(&sshd), "cmd": "true"});
    let (status, result) = bed(&sshd, |_| {}).await.run("core.remote", given.clone()).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("ssh.legacy_algorithms"), "{result}");
    let bed = bed(&sshd, |options| options.ssh.legacy_algorithms = true).await;
    let (status, result) = bed.run("core.remote", given).await;
    assert_eq!(status, Status::Succeeded, "{result} {}", sshd.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn policies_for_keys_of_hosts() {
    let Some(sshd) = Sshd::start() else { return };
    let file = sshd.at("known_hosts");
    let run = async |policy| {
        let bed = bed(&sshd, |options| options.ssh.host_keys = policy).await;
        let (status, result) = bed.run("core.remote", json!({"hosts": here(&sshd), "cmd": "true"})).await;
        (status == Status::Succeeded, result["error"].as_str().unwrap_or_default().to_owned())
    };
    let (ok, error) = run(HostKeyPolicy::Strict).await;
    assert!(!ok && error.contains("The host is not known"), "{error}");
    assert!(run(HostKeyPolicy::Off).await.0 && !file.exists());
    assert!(run(HostKeyPolicy::AcceptNew).await.0);
    assert!(run(HostKeyPolicy::Strict).await.0);
    output("ssh-keygen", &["-q", "-H", "-f", &file.to_string_lossy()]);
    assert!(std::fs::read_to_string(&file).unwrap().starts_with("|1|"));
    assert!(run(HostKeyPolicy::Strict).await.0, "hashed names are read");
    keygen(&sshd.at("other"), "ed25519", "");
    let other = std::fs::read_to_string(sshd.at("other.pub")).unwrap();
    std::fs::write(&file, format!("[127.0.0.1]:{} {other}", sshd.port)).unwrap();
    for policy in [HostKeyPolicy::Strict, HostKeyPolicy::AcceptNew] {
        let (ok, error) = run(policy).await;
        assert!(!ok && error.contains("key has changed"), "{error}");
    }
    assert!(run(HostKeyPolicy::Off).await.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_that_are_silent_hold_up_nobody() {
    let Some(sshd) = Sshd::start() else { return };
    // Accepts connections, but never responds.
    let silent = TcpListener::bind("127.0.0.2:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let patient = bed(&sshd, |options| options.ssh.connect_timeout = ConfigDuration::secs(60)).await;
    let hosts = format!("{address},127.0.0.3:1,{}", here(&sshd));
    let given = json!({"hosts": hosts, "cmd": "echo done; touch reached", "cwd": sshd.directory.path()});
    let requested = patient.request("core.remote", given).await;
    let deadline = Instant::now() + Duration::from_secs(30);
    while !sshd.at("reached").exists() {
        assert!(Instant::now() < deadline, "the silent host holds up the others");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let hasty = bed(&sshd, |options| options.ssh.connect_timeout = ConfigDuration::secs(1)).await;
    let (status, result) = hasty.run("core.remote", json!({"hosts": address, "cmd": "true"})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("No connection within 1 seconds"), "{result}");
    // This closes the connections to it.
    drop(silent);
    let done = patient.completed(requested.id).await;
    let result = patient.result(&done).await;
    assert_eq!((done.status, &result["127.0.0.1"]["stdout"]), (Status::Failed, &json!("done")), "{result}");
    for host in ["127.0.0.2", "127.0.0.3"] {
        assert_eq!(result[host]["return_code"], json!(255), "{result}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_more_hosts_at_a_time_than_allowed() {
    let Some(sshd) = Sshd::listening("0.0.0.0") else { return };
    let bed = bed(&sshd, |options| options.ssh.max_parallel = 3).await;
    std::fs::create_dir(sshd.at("running")).unwrap();
    let hosts: Vec<String> = (1..=9).map(|n| format!("127.0.0.{n}:{}", sshd.port)).collect();
    let cmd = "mkdir $$; sleep 0.2; ls | wc -l; rmdir $$";
    let given = json!({"hosts": hosts.join(","), "cmd": cmd, "cwd": sshd.at("running")});
    let (status, result) = bed.run("core.remote", given).await;
    assert_eq!(status, Status::Succeeded, "{result}");
    let counts = result.as_object().unwrap().values().map(|host| host["stdout"].as_u64().unwrap());
    let most = counts.max().unwrap();
    assert!((2..=3).contains(&most), "{most} at a time");
}

#[tokio::test(flavor = "multi_thread")]
async fn output_is_there_before_the_end() {
    let Some(sshd) = Sshd::start() else { return };
    let bed = bed(&sshd, |_| {}).await;
    let cmd = "echo begun; while [ ! -e go ]; do sleep 0.05; done; echo ended";
    let given = json!({"hosts": here(&sshd), "cmd": cmd, "cwd": sshd.directory.path()});
    let requested = bed.request("core.remote", given).await;
    let deadline = Instant::now() + Duration::from_secs(20);
    while bed.output(requested.id).await != "begun\n" {
        assert!(Instant::now() < deadline, "no output");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(!bed.read(requested.id).await.status.is_completed());
    std::fs::write(sshd.at("go"), "").unwrap();
    assert_eq!(bed.completed(requested.id).await.status, Status::Succeeded);
    assert_eq!(bed.output(requested.id).await, "begun\nended\n");
}
