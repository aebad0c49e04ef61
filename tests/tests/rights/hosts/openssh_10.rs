//! Hosts with OpenSSH 10, which bans a client after a few failed logins.

use anyhow::Result;
use serde_json::json;
use test_support::sshd::{Sshd, keygen, output};

use super::Fleet;
use crate::rights::assert_has;

fn has_banned(sshd: &Sshd) -> bool {
    ["activating", "active penalty"].iter().any(|words| sshd.log().contains(words))
}

/// Registers a host that has the stored key `web`.
fn register(fleet: &Fleet, name: &str, sshd: &Sshd, user: &str) -> Result<()> {
    std::fs::copy(fleet.servers[0].at("authorized"), sshd.at("authorized"))?;
    std::fs::write(sshd.at("name"), name)?;
    fleet.st2(&format!("host set {name} --address 127.0.0.1 --port {} --user {user} --key web", sshd.port)).map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn tests_of_one_machine_get_the_node_no_ban() -> Result<()> {
    let (Some(fleet), Some(sshd)) = (Fleet::start(&[]).await?, Sshd::openssh_10("")) else { return Ok(()) };
    std::fs::write(fleet.sshd.at("ssh_config"), format!("IdentityFile {}\n", fleet.sshd.key().display()))?;
    register(&fleet, "app", &sshd, &sshd.user)?;
    register(&fleet, "typo", &sshd, "nobody")?;
    // Each test makes one failed login. Together, they leave no time for a penalty to expire.
    let admin = &fleet.admin;
    let body = json!({});
    let app = "/v1/hosts/app/test";
    let typo = "/v1/hosts/typo/test";
    let tests =
        tokio::join!(admin.post(app, &body), admin.post(typo, &body), admin.post(app, &body), admin.post(typo, &body));
    assert_has(tests.0?, "Logged in as");
    assert_has(tests.1?, "Authentication failed");
    assert_has(tests.2?, "Logged in as");
    assert_has(tests.3?, "Authentication failed");
    assert_has(fleet.st2("host test app")?, "ok    node key");
    assert_eq!(fleet.remote(&fleet.admin, "host:app").await?["app"]["succeeded"], true);
    assert!(!has_banned(&sshd), "{}", sshd.log());
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ban_is_named() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let Some(sshd) = Sshd::openssh_10("PerSourcePenalties authfail:10m invaliduser:10m") else { return Ok(()) };
    register(&fleet, "app", &sshd, &sshd.user)?;
    register(&fleet, "typo", &sshd, "nobody")?;
    assert_has(fleet.remote(&fleet.admin, "host:typo").await?, "Authentication failed");
    let is_banned = || async { has_banned(&sshd).then_some(()) };
    e2e::eventually("the node is banned", test_support::TEST_TIMEOUT, is_banned).await;
    let query = json!({});
    let (run, test) =
        tokio::join!(fleet.remote(&fleet.admin, "host:app"), fleet.admin.post("/v1/hosts/app/test", &query));
    assert_has(run?, "ban the node's address");
    assert_has(test?, "PerSourcePenaltyExemptList");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trusted_fingerprint_may_be_of_any_type() -> Result<()> {
    let Some(fleet) = Fleet::start(&[]).await? else { return Ok(()) };
    let key = |kind: &str| fleet.path(kind);
    ["ecdsa", "rsa"].into_iter().for_each(|kind| keygen(key(kind).as_ref(), kind, ""));
    let Some(sshd) = Sshd::openssh_10(&format!("HostKey {}\nHostKey {}", key("ecdsa"), key("rsa"))) else {
        return Ok(());
    };
    let fingerprint = |file: &str| output("ssh-keygen", &["-lf", file]).split(' ').nth(1).unwrap().to_owned();
    register(&fleet, "app", &sshd, &sshd.user)?;
    for (kind, algorithm) in [("ecdsa", "ecdsa-sha2-nistp256"), ("rsa", "ssh-rsa")] {
        let trusted = fingerprint(&key(kind));
        fleet.st2(&format!("host trust app {trusted}"))?;
        let result = fleet.remote(&fleet.admin, "host:app").await?;
        assert_eq!(result["app"]["succeeded"], true, "{result}");
        let host = fleet.admin.get("/v1/hosts/app").await?;
        assert_eq!(host["host_keys"], json!([{"fingerprint": trusted, "algorithm": algorithm}]));
        assert!(host["rejected_key"].is_null(), "{host}");
    }

    fleet.st2(&format!("host trust app SHA256:{}", "A".repeat(43)))?;
    let logins = sshd.logins();
    let first = fingerprint(&sshd.at("host.pub").to_string_lossy());
    assert_has(fleet.remote(&fleet.admin, "host:app").await?, &format!("has changed: it is now {first}"));
    assert_eq!(fleet.admin.get("/v1/hosts/app").await?["rejected_key"]["fingerprint"], first);
    assert_eq!(sshd.logins(), logins);
    Ok(())
}
