//! Authentication and role-based access control.

use std::path::PathBuf;

use auth::SsoOptions;
use auth::backend::{HelperOptions, LdapOptions};
use gateway::{AddressRange, TrustedProxies};
use model::{ConfigDuration, Secret};
use serde::{Deserialize, Serialize};

use super::error::require;
use super::{ConfigError, Listen, read_secret, sso};

/// Authentication mode: the service that checks passwords.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// The configured backend checks them.
    Standalone,
    /// A proxy has checked them, and names the user in `X-Forwarded-User`.
    Proxy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Backend {
    /// Apache's password file.
    FlatFile,
    Ldap,
    /// An external program that uses PAM, or anything else.
    Pam,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Auth {
    /// Require authentication; if it is off, every request is made as the system user.
    pub enable: bool,
    /// Let other machines use a node without authentication.
    pub open_to_network: bool,
    pub mode: Mode,
    /// Addresses of trusted proxies. Their headers are believed: for the client's address (`X-Forwarded-For`) and, in
    /// proxy mode, for the user.
    pub trusted_proxies: Vec<AddressRange>,
    /// Secret that proxies must send in `X-Proxy-Secret` to be trusted.
    pub proxy_secret: Option<Secret>,
    pub proxy_secret_file: Option<PathBuf>,
    pub backend: Backend,
    /// flat_file: file with users and password hashes (bcrypt, apr1, SHA); `<data_dir>/htpasswd` by default.
    pub htpasswd_file: Option<PathBuf>,
    /// flat_file: file with the password of `st2admin`. It is read again when it changes.
    pub admin_password_file: Option<PathBuf>,
    /// Maximum lifetime of a token.
    pub token_ttl: ConfigDuration,
    /// Lifetime of the tokens that actions and sensors get.
    pub service_token_ttl: ConfigDuration,
    /// Time after which a browser's session ends and can't be renewed any more.
    pub session_max_age: ConfigDuration,
    /// Address sent to clients in `X-API-URL`; the API's own address by default.
    pub api_url: Option<String>,
    pub ldap: LdapOptions,
    pub pam: HelperOptions,
    pub oidc: SsoOptions,
}

impl Auth {
    pub fn front_ends(&self) -> Result<TrustedProxies, ConfigError> {
        let secret = read_secret("auth.proxy_secret", &self.proxy_secret, &self.proxy_secret_file)?;
        let addresses = self.trusted_proxies.clone();
        Ok(TrustedProxies { addresses, secret: secret.map(Secret::new) })
    }

    /// Returns the options of the directory service, with the password.
    pub fn ldap_options(&self) -> Result<LdapOptions, ConfigError> {
        let ldap = &self.ldap;
        let password = read_secret("auth.ldap.bind_password", &ldap.bind_password, &ldap.bind_password_file)?;
        Ok(LdapOptions { bind_password: password.map(Secret::new), ..ldap.clone() })
    }
}

/// Role-based access control. If it is off, every user who can log in may do everything.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rbac {
    /// Overrides the switch that `st2 rbac enable` stores.
    pub enable: Option<bool>,
    /// At each login, users gain and lose roles by the groups that the backend reports.
    pub sync_remote_groups: bool,
    /// Users see only their own executions, rules and API keys.
    pub permission_isolation: bool,
    /// Lists and the event stream show only the executions for which the user has `execution_view`.
    pub filter_executions: bool,
    /// Start without RBAC although the data was imported from a StackStorm that had it.
    pub ignore_imported_roles: bool,
    /// Directory that `squall rbac apply` reads, with roles/, assignments/ and mappings/; `<content.base_path>/rbac` by
    /// default.
    pub definitions_dir: Option<PathBuf>,
    /// Apply that directory at the start and whenever it changes.
    pub watch: bool,
}

/// Checks the rules that the types can't express.
pub fn check(auth: &Auth, rbac: &Rbac) -> Result<(), ConfigError> {
    require(
        auth.enable || rbac.enable != Some(true),
        "rbac.enable",
        "requires `auth.enable`, because users are anonymous without it",
    )?;
    let signs_on = auth.oidc.issuer.is_some() && auth.oidc.groups_claim.is_some();
    let has_groups = (auth.mode == Mode::Standalone && auth.backend == Backend::Ldap) || signs_on;
    let text = "only the backend ldap and `auth.oidc.groups_claim` provide groups";
    require(has_groups || !rbac.sync_remote_groups, "rbac.sync_remote_groups", text)?;
    sso::check(&auth.oidc)?;
    require(auth.token_ttl.0.as_secs() > 0, "auth.token_ttl", "must be at least 1s")?;
    require(auth.service_token_ttl.0.as_secs() > 0, "auth.service_token_ttl", "must be at least 1s")?;
    require(auth.session_max_age.0.as_secs() > 0, "auth.session_max_age", "must be at least 1s")?;
    if auth.mode == Mode::Proxy {
        return check_proxies(auth);
    }
    if auth.backend != Backend::Ldap {
        return Ok(());
    }
    let ldap = &auth.ldap;
    for (name, is_given) in [
        ("hosts", !ldap.hosts.is_empty()),
        ("bind_dn", !ldap.bind_dn.is_empty()),
        ("bind_password", ldap.bind_password.is_some() || ldap.bind_password_file.is_some()),
        ("base_ou", !ldap.base_ou.is_empty()),
        ("group_dns", !ldap.group_dns.is_empty()),
    ] {
        require(is_given, &format!("auth.ldap.{name}"), "required by the ldap backend")?;
    }
    for (name, pattern) in [("account_pattern", &ldap.account_pattern), ("group_pattern", &ldap.group_pattern)] {
        let has_user = pattern.contains("{username}") || pattern.contains("{user_dn}");
        require(has_user, &format!("auth.ldap.{name}"), "names no user: {username} is missing")?;
    }
    Ok(())
}

/// Checks that a node without authentication serves only its own machine, unless the configuration says so twice.
pub fn check_exposure(auth: &Auth, listen: &Listen) -> Result<(), ConfigError> {
    if auth.enable || auth.open_to_network {
        return Ok(());
    }
    for address in [listen.combined, listen.auth, listen.api, listen.stream, listen.tls].into_iter().flatten() {
        let text = format!(
            "without authentication, anyone who can reach {address} can run anything on this machine: listen on \
             127.0.0.1 only, or also set `auth.open_to_network = true`"
        );
        require(address.ip().to_canonical().is_loopback(), "auth.enable", &text)?;
    }
    Ok(())
}

/// Checks that proxy mode is safe. A trusted proxy can log in as any user, and actions run on this host, too, so a
/// loopback address alone isn't enough.
fn check_proxies(auth: &Auth) -> Result<(), ConfigError> {
    if auth.proxy_secret.is_some() || auth.proxy_secret_file.is_some() {
        return Ok(());
    }
    let (key, proxies) = ("auth.trusted_proxies", &auth.trusted_proxies);
    require(!proxies.is_empty(), key, "`auth.mode = \"proxy\"` requires this key or `auth.proxy_secret`")?;
    let are_single = proxies.iter().all(|range| range.as_single().is_some());
    require(
        are_single,
        key,
        "a range may include hosts that run actions: in proxy mode it requires `auth.proxy_secret`",
    )?;
    let is_remote = proxies.iter().filter_map(AddressRange::as_single).all(|address| !address.is_loopback());
    require(is_remote, key, "actions come from this host as well: a proxy on it requires `auth.proxy_secret`")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    #[test]
    fn missing_authentication_setting_is_named() {
        let rbac = Rbac::default();
        let mut auth = Auth { backend: Backend::Ldap, ..Config::default().auth };
        assert!(check(&auth, &rbac).unwrap_err().to_string().contains("`auth.ldap.hosts`"));
        auth.ldap.hosts = vec!["ldap.example".to_owned()];
        auth.ldap.bind_dn = "cn=squall".to_owned();
        auth.ldap.bind_password_file = Some("/run/secret".into());
        auth.ldap.base_ou = "dc=example".to_owned();
        assert!(check(&auth, &rbac).unwrap_err().to_string().contains("`auth.ldap.group_dns`"));
        auth.ldap.group_dns = vec!["ops".to_owned()];
        check(&auth, &Rbac { sync_remote_groups: true, ..Rbac::default() }).unwrap();
        let flat = Config::default().auth;
        assert!(check(&flat, &Rbac { sync_remote_groups: true, ..Rbac::default() }).is_err());
        for (proxies, is_enough) in
            [(vec![], false), (vec!["127.0.0.1"], false), (vec!["10.0.0.1"], true), (vec!["10.0.0.0/8"], false)]
        {
            let trusted_proxies = proxies.iter().map(|text| text.parse().unwrap()).collect();
            let proxy = Auth { mode: Mode::Proxy, trusted_proxies, ..Config::default().auth };
            assert_eq!(check(&proxy, &Rbac::default()).is_ok(), is_enough, "{proxies:?}");
            let secret = Auth { proxy_secret_file: Some("/run/secret".into()), ..proxy };
            check(&secret, &Rbac::default()).unwrap();
        }
        let open = Auth { enable: false, ..Config::default().auth };
        assert!(check(&open, &Rbac { enable: Some(true), ..Rbac::default() }).is_err());
    }

    #[test]
    fn node_without_authentication_serves_its_own_machine() {
        let auth = Auth { enable: false, ..Config::default().auth };
        check_exposure(&auth, &Config::default().listen).unwrap();
        for (address, is_safe) in
            [("127.0.0.1:1", true), ("[::1]:1", true), ("0.0.0.0:1", false), ("10.0.0.1:1", false)]
        {
            let listen = Listen { tls: Some(address.parse().unwrap()), ..Listen::default() };
            assert_eq!(check_exposure(&auth, &listen).is_ok(), is_safe, "{address}");
            check_exposure(&Auth { open_to_network: true, ..auth.clone() }, &listen).unwrap();
            check_exposure(&Config::default().auth, &listen).unwrap();
        }
    }
}
