//! The WinRM runners with a fake host (`fake.py`), since the tests run without Windows.

mod kdc;
mod real_powershell;

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::common::Bed;
use model::Status;
use serde_json::{Value, json};
use test_services::cancel;

/// Fake host, and a pool with actions for it.
struct Lab {
    process: Child,
    port: u16,
    log: PathBuf,
    bed: Bed,
}

impl Lab {
    async fn new(options: Value) -> Self {
        let bed = Bed::new().await;
        bed.add_action("core.winrm_cmd", "winrm-cmd", "", json!({})).await;
        bed.add_action("core.winrm_ps_cmd", "winrm-ps-cmd", "", json!({})).await;
        let log = bed.directory.path().join("log");
        let mut given = json!({"user": "Ana", "password": "pässword", "domain": "", "log": log});
        for (name, value) in options.as_object().unwrap() {
            given[name] = value.clone();
        }
        // The process ends when its input is closed, at the latest with the test.
        let mut process = Command::new("python3")
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/winrm/fake.py"))
            .arg(given.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let port = line.trim().parse().expect("the fake has begun");
        Self { process, port, log, bed }
    }

    fn parameters(&self, more: Value) -> Value {
        let mut given = json!({
            "host": "127.0.0.1", "port": self.port, "scheme": "http", "username": "Ana", "password": "pässword",
        });
        for (name, value) in more.as_object().unwrap() {
            given[name] = value.clone();
        }
        given
    }

    async fn cmd(&self, more: Value) -> (Status, Value) {
        self.bed.run("core.winrm_cmd", self.parameters(more)).await
    }

    /// Returns the host's log entries with this action or key.
    fn events(&self, key: &str) -> Vec<Value> {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let events = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        events.filter(|event| event["action"] == key || event.get(key).is_some()).collect()
    }

    /// Waits for the last request of an execution, and checks that it has cleaned up.
    fn clean(&self) {
        let deadline = Instant::now() + Duration::from_secs(10);
        while self.events("Delete").is_empty() {
            assert!(Instant::now() < deadline, "no shell was deleted");
            std::thread::sleep(Duration::from_millis(10));
        }
        let last = self.events("Delete").pop().unwrap();
        assert_eq!((&last["shells"], &last["commands"]), (&json!(0), &json!(0)));
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_over_ntlm_with_sealed_messages() {
    let lab = Lab::new(json!({})).await;
    let cmd = "echo '{\"a\": 1}'; echo \"<$X>\" >&2; pwd";
    let given = json!({"cmd": cmd, "env": {"X": "a & \"b\""}, "cwd": "/usr/bin"});
    let requested = lab.bed.request("core.winrm_cmd", lab.parameters(given)).await;
    let done = lab.bed.completed(requested.id).await;
    let result = lab.bed.result(&done).await;
    assert_eq!(done.status, Status::Succeeded, "{result}");
    assert_eq!(
        result,
        json!({
            "failed": false, "succeeded": true, "return_code": 0,
            "stdout": "{\"a\": 1}\n/usr/bin\n", "stderr": "<a & \"b\">\n",
        })
    );
    let live = lab.bed.output(requested.id).await;
    assert!(live.contains("/usr/bin\n") && live.contains("<a & \"b\">"), "{live:?}");
    assert_eq!(lab.events("logged_in"), [json!({"logged_in": "Negotiate"})]);
    let created = &lab.events("Create")[0];
    assert_eq!(created["options"], json!({"WINRS_NOPROFILE": "FALSE", "WINRS_CODEPAGE": "65001"}));
    assert!(lab.events("refused").is_empty());
    lab.clean();
    // Output that consists of JSON becomes its value. Other output keeps its line breaks.
    let (status, result) = lab.cmd(json!({"cmd": "echo 5; exit 3"})).await;
    assert_eq!((status, &result["return_code"], &result["stdout"]), (Status::Failed, &json!(3), &json!(5)));
    let (_, result) = lab.cmd(json!({"cmd": "printf '\\303\\251%0.s' $(seq 30000); printf 'x\\r\\n'"})).await;
    assert_eq!(result["stdout"], json!(format!("{}x\r\n", "é".repeat(30_000))));
}

#[tokio::test(flavor = "multi_thread")]
async fn older_hosts_and_accounts_of_a_domain() {
    // Without a time there is no integrity code. The host offers only the scheme `NTLM`.
    let lab = Lab::new(json!({"auth": "NTLM", "no_time": true, "domain": "CORP"})).await;
    let (status, result) = lab.cmd(json!({"username": "CORP\\Ana", "cmd": "echo hi"})).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("hi\n")), "{result}");
    assert_eq!(lab.events("logged_in"), [json!({"logged_in": "NTLM"})]);
}

#[tokio::test(flavor = "multi_thread")]
async fn message_without_encryption_is_not_sent() {
    let lab = Lab::new(json!({"no_exchange": true})).await;
    let (status, result) = lab.cmd(json!({"cmd": "echo hi"})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("does not agree to encrypt"), "{result}");
    assert!(lab.events("Create").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_passwords_and_dead_hosts_are_told() {
    let lab = Lab::new(json!({})).await;
    for transport in ["ntlm", "basic"] {
        let (status, result) = lab.cmd(json!({"cmd": "echo", "password": "sesame", "transport": transport})).await;
        assert_eq!(status, Status::Failed);
        let error = result["error"].as_str().unwrap();
        assert_eq!(error, "the specified credentials were rejected by the server");
    }
    let (status, result) = lab.cmd(json!({"cmd": "echo", "port": 1})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("127.0.0.1:1"), "{result}");
    let (status, result) = lab.cmd(json!({"cmd": "echo", "transport": "credssp"})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("\"credssp\" is not supported"), "{result}");
}

#[tokio::test(flavor = "multi_thread")]
async fn basic() {
    let lab = Lab::new(json!({"auth": "basic"})).await;
    let (status, result) = lab.cmd(json!({"transport": "plaintext", "cmd": "echo hi"})).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("hi\n")), "{result}");
    lab.clean();
}

#[tokio::test(flavor = "multi_thread")]
async fn timeouts_and_cancellations_end_the_command_and_close_the_shell() {
    let lab = Lab::new(json!({})).await;
    let given = lab.parameters(json!({"cmd": "echo begun; exec sleep 600", "timeout": 2}));
    let requested = lab.bed.request("core.winrm_cmd", given).await;
    let done = lab.bed.completed(requested.id).await;
    let result = lab.bed.result(&done).await;
    assert_eq!(done.status, Status::Timeout, "{result}");
    assert_eq!((&result["return_code"], &result["failed"]), (&json!(-1), &json!(true)));
    // The output that arrived before the timeout.
    assert_eq!(result["stdout"], json!(lab.bed.output(requested.id).await));
    lab.clean();
    let signal = lab.events("Signal").pop().unwrap();
    assert!(signal["code"].as_str().unwrap().ends_with("/signal/terminate"), "{signal}");

    let given = lab.parameters(json!({"cmd": "echo begun; exec sleep 600"}));
    let requested = lab.bed.request("core.winrm_cmd", given).await;
    let deadline = Instant::now() + Duration::from_secs(20);
    while lab.bed.output(requested.id).await != "begun\n" {
        assert!(Instant::now() < deadline, "the command has not begun");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    cancel(&lab.bed.services, requested.id, "ana").await.unwrap();
    assert_eq!(lab.bed.completed(requested.id).await.status, Status::Canceled);
    while lab.events("Delete").len() < 2 {
        assert!(Instant::now() < deadline, "the shell was not deleted");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    lab.clean();
}

#[tokio::test(flavor = "multi_thread")]
async fn powershell() {
    let lab = Lab::new(json!({})).await;
    let script = "Get-ChildItem é; Write-Error broken; exit 4";
    let (status, result) = lab.bed.run("core.winrm_ps_cmd", lab.parameters(json!({"cmd": script}))).await;
    assert_eq!(status, Status::Failed);
    assert_eq!(
        result,
        json!({"failed": true, "succeeded": false, "return_code": 4, "stdout": script, "stderr": "broken\n"})
    );
    let line = lab.events("Command")[0]["line"].as_str().unwrap().to_owned();
    assert!(line.starts_with("powershell -encodedcommand "), "{line}");
}

#[tokio::test(flavor = "multi_thread")]
async fn scripts_of_packs_short_and_long() {
    let lab = Lab::new(json!({})).await;
    let pack = lab.bed.directory.path().join("test");
    std::fs::create_dir_all(pack.join("actions")).unwrap();
    lab.bed.add_pack("test", &pack).await;
    let parameters = json!({
        "n": {"type": "integer", "position": 0}, "name": {"type": "string"}, "on": {"type": "boolean"},
    });
    let long = "# é\n".repeat(3000) + "param()";
    for (name, text) in [("short", "param()\n"), ("long", &long)] {
        std::fs::write(pack.join(format!("actions/{name}.ps1")), text).unwrap();
        let reference = format!("test.{name}");
        lab.bed.add_action(&reference, "winrm-ps-script", &format!("{name}.ps1"), parameters.clone()).await;
        let given = lab.parameters(json!({"n": 5, "name": "it's $x", "on": true}));
        let (status, result) = lab.bed.run(&reference, given).await;
        assert_eq!(status, Status::Succeeded, "{result}");
        let ran = result["stdout"].as_str().unwrap();
        assert!(
            ran.starts_with(&format!("& {{{text}\nif (-not $?) {{ exit 1 }}\n}} -name \"it`'s `$x\" -on:$true \"5\"")),
            "{ran}"
        );
    }
    let lines = lab.events("Command");
    assert!(lines.iter().all(|event| event["line"].as_str().unwrap().len() <= 8191));
    let file = lines.iter().find_map(|event| event["line"].as_str().unwrap().split_once("-file \"")).unwrap().1;
    let directory = Path::new(file.split('\\').next().unwrap()).to_owned();
    assert!(!directory.exists(), "{} is left on the host", directory.display());
}

/// Writes a self-signed certificate for 127.0.0.1 and its key to the files `certificate` and `key`.
fn certify(directory: &Path, algorithm: &'static rcgen::SignatureAlgorithm) {
    let key = rcgen::KeyPair::generate_for(algorithm).unwrap();
    let certificate = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap().self_signed(&key).unwrap();
    std::fs::write(directory.join("certificate"), certificate.pem()).unwrap();
    std::fs::write(directory.join("key"), key.serialize_pem()).unwrap();
}

async fn with_tls(directory: &Path) -> Lab {
    Lab::new(json!({"certificate": directory.join("certificate"), "key": directory.join("key")})).await
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_with_a_login_that_is_bound_to_it() {
    let files = tempfile::tempdir().unwrap();
    certify(files.path(), &rcgen::PKCS_ECDSA_P256_SHA256);
    let lab = with_tls(files.path()).await;
    let (status, result) = lab.cmd(json!({"scheme": "https", "cmd": "echo hi"})).await;
    assert_eq!(status, Status::Failed);
    assert!(result["error"].as_str().unwrap().contains("certificate"), "{result}");
    let given = json!({"scheme": "https", "verify_ssl_cert": false, "cmd": "echo hi"});
    let (status, result) = lab.cmd(given).await;
    assert_eq!(
        (status, &result["stdout"]),
        (Status::Succeeded, &json!("hi\n")),
        "{result} {:?}",
        lab.events("refused")
    );
    lab.clean();
}

/// Started by [`trusted_certificates_are_taken`], in an environment that trusts the host.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "runs as a part of another test"]
async fn in_an_environment_that_trusts_the_host() {
    let Some(files) = std::env::var_os("SQUALL_TEST_CERTIFICATES") else { return };
    let lab = with_tls(Path::new(&files)).await;
    let (status, result) = lab.cmd(json!({"scheme": "https", "cmd": "echo hi"})).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("hi\n")), "{result}");
}

#[test]
fn trusted_certificates_are_taken() {
    let files = tempfile::tempdir().unwrap();
    certify(files.path(), &rcgen::PKCS_ECDSA_P384_SHA384);
    for variable in ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"] {
        let environment =
            [(variable, files.path().join("certificate")), ("SQUALL_TEST_CERTIFICATES", files.path().to_owned())];
        run_in("in_an_environment_that_trusts_the_host", &environment);
    }
}

/// Runs another test of this program with additional environment variables.
fn run_in(test: &str, environment: &[(&str, PathBuf)]) {
    let done = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", &format!("winrm::{test}"), "--ignored"])
        .env_remove("REQUESTS_CA_BUNDLE")
        .env_remove("CURL_CA_BUNDLE")
        .envs(environment.iter().map(|(name, value)| (name, value)))
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&done.stdout);
    assert!(done.status.success() && text.contains("1 passed"), "{text}{}", String::from_utf8_lossy(&done.stderr));
}

#[test]
fn kerberos() {
    let Some(kdc) = kdc::Kdc::start("Ana", "pässword", "HTTP/127.0.0.1") else { return };
    certify(kdc.directory.path(), &rcgen::PKCS_ECDSA_P256_SHA256);
    let environment = [
        ("KRB5_CONFIG", kdc.at("krb5.conf")),
        ("KRB5_KTNAME", kdc.at("keytab")),
        ("KRB5RCACHEDIR", kdc.directory.path().to_owned()),
        // The Python for which Debian's packages are installed.
        ("PATH", "/usr/bin:/bin".into()),
    ];
    run_in("in_an_environment_with_a_realm", &environment);
}

/// Started by [`kerberos`].
#[tokio::test(flavor = "multi_thread")]
#[ignore = "runs as a part of another test"]
async fn in_an_environment_with_a_realm() {
    let Some(keytab) = std::env::var_os("KRB5_KTNAME") else { return };
    let ana = format!("Ana@{}", kdc::REALM);
    let given = |more: Value| {
        let mut given = json!({"transport": "kerberos", "username": ana, "cmd": "echo hi"});
        given.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        given
    };
    // Messages are sealed, including several and long ones. The second host offers only the scheme `Kerberos`.
    for scheme in ["Negotiate", "Kerberos"] {
        let lab = Lab::new(json!({"auth": scheme})).await;
        let long = "é".repeat(3000);
        let cmd = format!("echo {long}; sleep 0.5; echo {long}");
        let (status, result) = lab.cmd(given(json!({"cmd": cmd}))).await;
        let wanted = json!(format!("{long}\n{long}\n"));
        assert_eq!((status, &result["stdout"]), (Status::Succeeded, &wanted), "{result} {:?}", lab.events("refused"));
        assert_eq!(lab.events("logged_in"), [json!({"logged_in": scheme, "user": ana})]);
        lab.clean();
    }
    // With TLS.
    let lab = with_tls(Path::new(&keytab).parent().unwrap()).await;
    let (status, result) = lab.cmd(given(json!({"scheme": "https", "verify_ssl_cert": false}))).await;
    assert_eq!((status, &result["stdout"]), (Status::Succeeded, &json!("hi\n")), "{:?}", lab.events("refused"));

    let lab = Lab::new(json!({"auth": "NTLM"})).await;
    for (wrong, wanted) in [
        (json!({}), "does not offer Kerberos"),
        (json!({"password": "sesame"}), "pre-authentication"),
        (json!({"username": "Eve@SQUALL.TEST"}), "client not found"),
        (json!({"host": "localhost"}), "server not found"),
        (json!({"username": "Ana"}), "user@REALM"),
        (json!({"username": "Ana@gone.test"}), "the KDC at tcp://127.0.0.1:1"),
    ] {
        let (status, result) = lab.cmd(given(wrong)).await;
        assert_eq!(status, Status::Failed);
        assert!(result["error"].as_str().unwrap().contains(wanted), "{result}");
    }
    assert!(lab.events("Create").is_empty());
}
