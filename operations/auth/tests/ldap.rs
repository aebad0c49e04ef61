//! Logins against a real OpenLDAP server.

use std::io::Write as _;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use auth::AuthBackend;
use auth::backend::ldap::{LdapBackend, LdapOptions, LdapTls, Membership};
use model::{ConfigDuration, Secret};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use servers::slapd::{BASE, BIND_DN, BIND_PASSWORD, TlsFiles};
use servers::{Slapd, slapd};

const ENTRIES: &str = "\
dn: ou=users,dc=example,dc=org
objectClass: organizationalUnit
ou: users

dn: ou=groups,dc=example,dc=org
objectClass: organizationalUnit
ou: groups

dn: uid=ana,ou=users,dc=example,dc=org
objectClass: inetOrgPerson
uid: ana
cn: Ana
sn: A
userPassword: ana-secret

dn: uid=bob,ou=users,dc=example,dc=org
objectClass: inetOrgPerson
uid: bob
cn: Bob
sn: B
userPassword: bob-secret

dn: uid=odd (one)*,ou=users,dc=example,dc=org
objectClass: inetOrgPerson
uid: odd (one)*
cn: Odd
sn: O
userPassword: odd-secret

dn: cn=Devs,ou=groups,dc=example,dc=org
objectClass: groupOfNames
cn: Devs
member: uid=ana,ou=users,dc=example,dc=org
member: uid=odd (one)*,ou=users,dc=example,dc=org

dn: cn=ops,ou=groups,dc=example,dc=org
objectClass: groupOfUniqueNames
cn: ops
uniqueMember: uid=ana,ou=users,dc=example,dc=org

dn: cn=posix,ou=groups,dc=example,dc=org
objectClass: posixGroup
cn: posix
gidNumber: 1000
memberUid: ana
memberUid: bob
";

fn options(port: u16) -> LdapOptions {
    LdapOptions {
        hosts: vec!["127.0.0.1".to_owned()],
        port: Some(port),
        bind_dn: BIND_DN.to_owned(),
        bind_password: Some(Secret::new(BIND_PASSWORD)),
        base_ou: format!("ou=users,{BASE}"),
        base_ou_group: Some(format!("ou=groups,{BASE}")),
        group_dns: vec![format!("CN=devs, ou=groups,{BASE}")],
        network_timeout: ConfigDuration::secs(5),
        ..LdapOptions::default()
    }
}

#[tokio::test]
async fn users_log_in_with_their_passwords_and_groups() -> Result<()> {
    if !slapd::is_installed() {
        return Ok(());
    }
    let mut server = Slapd::private(ENTRIES, None)?;
    let ldap = LdapBackend::new(options(server.port))?;
    // the right password, a wrong one, and an empty one, which LDAP would accept as an anonymous bind
    assert!(ldap.authenticate("ana", "ana-secret").await?.is_some());
    assert!(ldap.authenticate("ana", "bob-secret").await?.is_none());
    assert!(ldap.authenticate("ana", "").await?.is_none());
    assert!(ldap.authenticate("", "").await?.is_none());
    assert!(ldap.authenticate("nobody", "x").await?.is_none());
    // special characters in a name are escaped in the filter
    assert!(ldap.authenticate("*", "ana-secret").await?.is_none());
    assert!(ldap.authenticate("ana)(uid=*", "ana-secret").await?.is_none());
    assert!(ldap.authenticate("odd (one)*", "odd-secret").await?.is_some());
    // not in the group
    assert!(ldap.authenticate("bob", "bob-secret").await?.is_none());
    // one user, however the name is typed
    let ana = ldap.authenticate("ANA", "ana-secret").await?.context("the name has another case")?;
    assert_eq!(ana.name, "ana");
    let mut groups = ana.groups.context("the directory knows groups")?;
    groups.sort();
    let expected = ["cn=Devs", "cn=ops", "cn=posix"].map(|name| format!("{name},ou=groups,{BASE}"));
    assert_eq!(groups, expected);
    // with `Membership::Any` one of several groups is enough; common names work too
    let any = ["posix", "none"].map(str::to_owned).to_vec();
    let any = LdapOptions { group_dns: any, group_dns_check: Membership::Any, ..options(server.port) };
    assert!(LdapBackend::new(any.clone())?.authenticate("bob", "bob-secret").await?.is_some());
    let all = LdapOptions { group_dns_check: Membership::All, ..any };
    assert!(LdapBackend::new(all)?.authenticate("bob", "bob-secret").await?.is_none());
    // groups by the first part of their names, and a user whose attributes differ in their spelling
    for (pattern, name) in
        [("(|(uid={username})(cn={username}))", "ana"), ("(|(cn={username})(uid={username}))", "Ana")]
    {
        let group_dns = vec!["CN=devs".to_owned()];
        let ldap = LdapOptions { group_dns, account_pattern: pattern.to_owned(), ..options(server.port) };
        let found = LdapBackend::new(ldap)?.authenticate("aNA", "ana-secret").await?;
        assert_eq!(found.context("the group is found by its common name")?.name, name);
    }
    // wrong credentials of the service account are an error, not a wrong password
    let wrong = LdapOptions { bind_password: Some(Secret::new("wrong")), ..options(server.port) };
    let error = LdapBackend::new(wrong)?.authenticate("ana", "ana-secret").await.unwrap_err();
    assert!(error.0.contains("service account") && !error.0.contains("ana-secret"), "{error}");
    // the second host is asked when the first is down
    let mut two = options(server.port);
    two.hosts = vec![format!("127.0.0.1:{}", servers::free_port()), format!("127.0.0.1:{}", server.port)];
    assert!(LdapBackend::new(two.clone())?.authenticate("ana", "ana-secret").await?.is_some());
    // or when it accepts connections but never answers
    let silent = TcpListener::bind("127.0.0.1:0")?;
    two.hosts[0] = silent.local_addr()?.to_string();
    let two = LdapBackend::new(two)?;
    let (right, wrong) = tokio::join!(two.authenticate("ana", "ana-secret"), two.authenticate("ana", "bob-secret"));
    assert!(right?.is_some() && wrong?.is_none());
    // who may log in is known without passwords
    let users = ["ana", "bob", "nobody", "*"].map(str::to_owned);
    let found = ldap.find_users(&users).await?.context("a directory can be asked")?;
    assert_eq!(found.into_iter().collect::<Vec<_>>(), ["ana"]);
    // a server that is down causes an error; logins work again when it is back
    server.process.kill()?;
    assert!(ldap.authenticate("ana", "ana-secret").await.is_err());
    server.start()?;
    assert!(ldap.authenticate("ana", "ana-secret").await?.is_some());
    // a login at a server that hangs ends at the timeout
    server.process.pause()?;
    let hanging =
        LdapBackend::new(LdapOptions { network_timeout: ConfigDuration::millis(500), ..options(server.port) })?;
    let begun = Instant::now();
    assert!(hanging.authenticate("ana", "ana-secret").await.is_err());
    assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
    Ok(())
}

/// Creates a CA, and a certificate for 127.0.0.1 that it signed.
fn certificates(dir: &Path) -> Result<TlsFiles> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let ca = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
    let key = KeyPair::generate()?;
    let cert = CertificateParams::new(vec!["127.0.0.1".to_owned()])?.signed_by(&key, &ca)?;
    let file = |name: &str, text: String| -> Result<PathBuf> {
        std::fs::write(dir.join(name), text)?;
        Ok(dir.join(name))
    };
    Ok(TlsFiles {
        ca: file("ca.pem", ca.pem())?,
        cert: file("cert.pem", cert.pem())?,
        key: file("key.pem", key.serialize_pem())?,
    })
}

#[tokio::test]
async fn connections_are_encrypted_and_certificates_checked() -> Result<()> {
    if !slapd::is_installed() {
        return Ok(());
    }
    let (dir, other) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let tls = certificates(dir.path())?;
    let server = Slapd::private(ENTRIES, Some(&tls))?;
    let ldaps_port = server.tls_port().unwrap_or_default();
    for (protection, port) in [(LdapTls::StartTls, server.port), (LdapTls::Ldaps, ldaps_port)] {
        let trusted = LdapOptions { tls: protection, ca_file: Some(tls.ca.clone()), ..options(port) };
        let ldap = LdapBackend::new(trusted)?;
        assert!(ldap.authenticate("ana", "ana-secret").await?.is_some(), "{protection:?}");
        assert!(ldap.authenticate("ana", "wrong").await?.is_none(), "{protection:?}");
        // a certificate from another CA is rejected
        let ca_file = Some(certificates(other.path())?.ca);
        let stranger = LdapBackend::new(LdapOptions { tls: protection, ca_file, ..options(port) })?;
        assert!(stranger.authenticate("ana", "ana-secret").await.is_err(), "{protection:?}");
    }
    Ok(())
}

/// The server is a stand-in that refuses every handshake, as one that knows only older algorithms does.
#[tokio::test]
async fn refused_handshake_names_what_the_server_must_offer() -> Result<()> {
    const HANDSHAKE_FAILURE: [u8; 7] = [21, 3, 3, 0, 2, 2, 40];
    let dir = tempfile::tempdir()?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let port = listener.local_addr()?.port();
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept()?;
        stream.peek(&mut [0])?;
        stream.write_all(&HANDSHAKE_FAILURE)
    });
    let ca_file = Some(certificates(dir.path())?.ca);
    let ldap = LdapBackend::new(LdapOptions { tls: LdapTls::Ldaps, ca_file, ..options(port) })?;
    let error = ldap.authenticate("ana", "ana-secret").await.unwrap_err();
    assert!(error.0.contains("must offer TLS 1.3, or TLS 1.2 with ECDHE"), "{error}");
    server.join().map_err(|_| anyhow::anyhow!("the server panicked"))??;
    Ok(())
}
