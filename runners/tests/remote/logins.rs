//! Certificates, several keys and banners.

use std::path::Path;

use runners::remote::options::{HostKeyPolicy, SshOptions};
use runners::remote::ssh::{RegisteredHosts, Reuse, Route, SshClient};
use serde_json::{Value, json};
use test_support::object;
use test_support::sshd::{Sshd, keygen, output};

use super::access::Agent;
use super::here;

pub fn options(sshd: &Sshd) -> SshOptions {
    SshOptions {
        agent: None,
        user: sshd.user.clone(),
        key_file: Some(sshd.key()),
        known_hosts: Some(sshd.at("known_hosts")),
        config_file: Some(sshd.at("ssh_config")),
        ..SshOptions::default()
    }
}

pub async fn route(client: &SshClient, parameters: Value, team: Option<&str>) -> Route {
    client
        .destinations(&object(parameters), &RegisteredHosts::default(), team, "e")
        .await
        .unwrap()
        .remove(0)
        .route
        .unwrap()
}

async fn log_in(client: &SshClient, parameters: Value) -> Result<(), String> {
    let connected = client.connect(&route(client, parameters, None).await, Reuse::Never).await;
    connected.map_err(|error| error.to_string())?.open_session().await.map(drop).map_err(|error| error.to_string())
}

/// Writes `KEY-cert.pub`.
fn sign(authority: &Path, key: &Path, more: &[&str]) {
    let common = ["-q", "-I", "test", "-s", authority.to_str().unwrap()];
    output("ssh-keygen", &[&common, more, &[key.with_extension("pub").to_str().unwrap()]].concat());
}

#[tokio::test(flavor = "multi_thread")]
async fn user_certificates_from_files_parameters_and_agents() {
    let keys = tempfile::tempdir().unwrap();
    let at = |name: &str| keys.path().join(name);
    keygen(&at("ca"), "ed25519", "");
    let Some(sshd) = Sshd::with("127.0.0.1", &format!("TrustedUserCAKeys {}", at("ca.pub").display()), None) else {
        return;
    };
    let host = json!({"hosts": here(&sshd)});
    let with_key = |name: &str| SshClient::new(SshOptions { key_file: Some(at(name)), ..options(&sshd) });
    for kind in ["rsa", "ed25519"] {
        keygen(&at(kind), kind, "");
        sign(&at("ca"), &at(kind), &["-n", &sshd.user, "-V", "-2d:-1d"]);
        let error = log_in(&with_key(kind), host.clone()).await.unwrap_err();
        assert!(error.contains("The certificate \"test\" has expired"), "{error}");
        sign(&at("ca"), &at(kind), &["-n", &sshd.user]);
        assert_eq!(log_in(&with_key(kind), host.clone()).await, Ok(()), "{}", sshd.log());
    }
    let text = ["ed25519", "ed25519-cert.pub"].map(|name| std::fs::read_to_string(at(name)).unwrap()).concat();
    for key in [json!(text), json!(at("ed25519"))] {
        log_in(&with_key("none"), json!({"hosts": here(&sshd), "private_key": key})).await.unwrap();
    }
    let with_agent =
        |name: &str| SshClient::new(SshOptions { key_file: None, agent: Some(at(name)), ..options(&sshd) });
    let _both = Agent::start(&at("both"), &at("ed25519"));
    log_in(&with_agent("both"), host.clone()).await.unwrap();

    std::fs::rename(at("ed25519-cert.pub"), at("elsewhere")).unwrap();
    let _plain = Agent::start(&at("plain"), &at("ed25519"));
    log_in(&with_agent("plain"), host.clone()).await.unwrap_err();
    std::fs::write(sshd.at("ssh_config"), format!("CertificateFile {}", at("elsewhere").display())).unwrap();
    log_in(&with_agent("plain"), host.clone()).await.unwrap();
    log_in(&with_key("ed25519"), host).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn host_certificates_need_their_authority_name_and_time() {
    check_host_certificates("").await;
}

/// In this exchange, the certificate arrives in another message.
#[tokio::test(flavor = "multi_thread")]
async fn host_certificates_are_checked_with_a_negotiated_group() {
    check_host_certificates("KexAlgorithms diffie-hellman-group-exchange-sha256").await;
}

async fn check_host_certificates(settings: &str) {
    let keys = tempfile::tempdir().unwrap();
    let at = |name: &str| keys.path().join(name);
    ["ca", "other", "unrelated", "host"].iter().for_each(|name| keygen(&at(name), "ed25519", ""));
    sign(&at("ca"), &at("host"), &["-h"]);
    let certified = format!("HostKey {0}\nHostCertificate {0}-cert.pub\n{settings}", at("host").display());
    let Some(sshd) = Sshd::with("127.0.0.1", &certified, None) else { return };
    let client = SshClient::new(SshOptions { host_keys: HostKeyPolicy::Strict, ..options(&sshd) });
    let (host, authority) = (json!({"hosts": here(&sshd)}), std::fs::read_to_string(at("ca.pub")).unwrap());
    std::fs::write(sshd.at("known_hosts"), format!("@cert-authority 127.* {authority}")).unwrap();
    // sshd reads its certificate for each connection.
    sign(&at("ca"), &at("host"), &["-h", "-n", "127.0.0.1"]);
    log_in(&client, host.clone()).await.unwrap();
    for (signer, arguments, reason) in [
        ("other", ["-h", "-n", "127.0.0.1"], "isn't signed by an authority"),
        ("ca", ["-h", "-V", "-2d:-1d"], "has expired"),
        ("ca", ["-q", "-n", "127.0.0.1"], "is a user's certificate"),
        ("ca", ["-h", "-V", "-1d:+1d"], "has no principals"),
        ("ca", ["-h", "-n", "web"], "isn't valid for the name 127.0.0.1"),
    ] {
        sign(&at(signer), &at("host"), &arguments);
        let error = log_in(&client, host.clone()).await.unwrap_err();
        assert!(error.contains(reason), "{error}");
        // The host's plain keys still count if they are known.
        let line = |file| format!("[127.0.0.1]:{} {}", sshd.port, std::fs::read_to_string(file).unwrap());
        let plain = [at("host.pub"), sshd.at("host.pub")].map(line).concat();
        let known = std::fs::read_to_string(sshd.at("known_hosts")).unwrap();
        std::fs::write(sshd.at("known_hosts"), format!("{known}{plain}")).unwrap();
        log_in(&client, host.clone()).await.expect(reason);
        // Only a revocation of the certificate's signer or of its key refuses the host.
        for (name, is_refused) in [("unrelated", false), (signer, true), ("host", true)] {
            let revoked = format!("@revoked * {}", std::fs::read_to_string(at(&format!("{name}.pub"))).unwrap());
            std::fs::write(sshd.at("known_hosts"), format!("{known}{plain}{revoked}")).unwrap();
            let outcome = log_in(&client, host.clone()).await.map_err(|error| error.contains("is revoked"));
            assert_eq!(outcome, if is_refused { Err(true) } else { Ok(()) }, "{reason}, with {name} revoked");
        }
        std::fs::write(sshd.at("known_hosts"), known).unwrap();
    }
    std::fs::write(at("more"), format!("@cert-authority web {authority}")).unwrap();
    std::fs::write(sshd.at("ssh_config"), format!("HostKeyAlias web\nUserKnownHostsFile {}", at("more").display()))
        .unwrap();
    log_in(&client, host.clone()).await.unwrap();
    std::fs::write(sshd.at("known_hosts"), format!("@revoked * {authority}")).unwrap();
    assert!(log_in(&client, host).await.unwrap_err().contains("is revoked"));
}

#[tokio::test(flavor = "multi_thread")]
async fn all_identity_files_are_tried_and_then_the_agent() {
    let Some(sshd) = Sshd::start() else { return };
    keygen(&sshd.at("other"), "ed25519", "");
    std::fs::copy(sshd.key(), sshd.at(&format!("127.0.0.1 {}%", sshd.user))).unwrap();
    let _agent = Agent::start(&sshd.at("agent"), &sshd.key());
    let client = SshClient::new(options(&sshd));
    for (more, is_accepted) in [
        ("", false),
        ("IdentityFile \"DIR/%h %r%%\"\nBindAddress 127.0.0.7", true),
        ("IdentityFile DIR/%C\nIdentityFile DIR/key", true),
        ("IdentityAgent DIR/agent", true),
        ("IdentityAgent DIR/agent\nIdentitiesOnly yes", false),
        ("IdentityAgent DIR/agent\nIdentitiesOnly yes\nIdentityFile DIR/key.pub", true),
    ] {
        let config = format!("IdentityFile DIR/missing\nIdentityFile DIR/other\n{more}");
        std::fs::write(sshd.at("ssh_config"), config.replace("DIR", sshd.directory.path().to_str().unwrap())).unwrap();
        let login = log_in(&client, json!({"hosts": here(&sshd)})).await;
        assert_eq!(login.is_ok(), is_accepted, "{more}: {login:?}");
    }
    assert!(sshd.log().contains("from 127.0.0.7"));
}

#[tokio::test(flavor = "multi_thread")]
async fn banners_may_have_any_encoding() {
    let banner = tempfile::NamedTempFile::new().unwrap();
    let setting = format!("Banner {}", banner.path().display());
    let Some(sshd) = Sshd::with("127.0.0.1", &setting, None) else { return };
    let client = SshClient::new(options(&sshd));
    for text in ["Accès réservé\n".as_bytes(), b"\x8c\x78\x8d\x90\n", b"Acc\xe8s r\xe9serv\xe9\n"] {
        std::fs::write(banner.path(), text).unwrap();
        log_in(&client, json!({"hosts": here(&sshd), "bastion_host": here(&sshd)})).await.unwrap();
    }
    let refused = log_in(&client, json!({"hosts": here(&sshd), "username": "nobody"})).await;
    assert!(refused.unwrap_err().starts_with("Authentication failed. User nobody can't log in with the key SHA256:"));
    let Some(old) = Sshd::with("127.0.0.1", &format!("{setting}\nCiphers aes128-ctr"), None) else { return };
    assert!(log_in(&client, json!({"hosts": here(&old)})).await.unwrap_err().contains("banner isn't UTF-8"));
}

#[tokio::test(flavor = "multi_thread")]
async fn host_with_an_alias_keeps_the_key_under_its_own_name() {
    let Some(sshd) = Sshd::start() else { return };
    std::fs::write(sshd.at("ssh_config"), "HostKeyAlias web\nUserKnownHostsFile /").unwrap();
    let [right, wrong] = ["host.pub", "key.pub"].map(|name| std::fs::read_to_string(sshd.at(name)).unwrap());
    let own = format!("[127.0.0.1]:{}", sshd.port);
    for (host_keys, known, is_accepted) in [
        (HostKeyPolicy::Strict, format!("{own} {right}"), true),
        (HostKeyPolicy::AcceptNew, format!("{own} {wrong}"), false),
        (HostKeyPolicy::Strict, format!("{own} {right}web {wrong}"), false),
    ] {
        std::fs::write(sshd.at("known_hosts"), &known).unwrap();
        let client = SshClient::new(SshOptions { host_keys, ..options(&sshd) });
        assert_eq!(log_in(&client, json!({"hosts": here(&sshd)})).await.is_ok(), is_accepted, "{known}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_of_hashed_names_apply() {
    let Some(sshd) = Sshd::start() else { return };
    let (file, key) = (sshd.at("known_hosts"), std::fs::read_to_string(sshd.at("host.pub")).unwrap());
    let [own, other] = [sshd.port, 1].map(|port| {
        std::fs::write(&file, format!("[127.0.0.1]:{port} {key}")).unwrap();
        output("ssh-keygen", &["-H", "-f", file.to_str().unwrap()]);
        std::fs::read_to_string(&file).unwrap()
    });
    let client = SshClient::new(SshOptions { host_keys: HostKeyPolicy::Strict, ..options(&sshd) });
    for known in [other.clone(), format!("{other}{own}"), own.clone(), format!("{own}{other}"), other] {
        std::fs::write(&file, &known).unwrap();
        assert_eq!(log_in(&client, json!({"hosts": here(&sshd)})).await.is_ok(), known.contains(&own), "{known}");
    }
}

#[tokio::test]
async fn names_lead_to_no_key_in_another_directory() {
    let Some(sshd) = Sshd::start() else { return };
    std::fs::create_dir(sshd.at("keys")).unwrap();
    std::fs::write(sshd.at("ssh_config"), format!("IdentityFile {}/%r", sshd.at("keys").display())).unwrap();
    let given = object(json!({"hosts": here(&sshd), "username": "../key"}));
    let route = SshClient::new(options(&sshd))
        .destinations(&given, &RegisteredHosts::default(), None, "e")
        .await
        .unwrap()
        .remove(0)
        .route;
    assert!(route.unwrap_err().to_string().contains("could misread"));
}
