//! LDAP authentication: a service account searches for the user's entry and groups, then the password is checked by
//! binding as the user. Users outside the configured groups are rejected.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use ldap3::{LdapConnAsync, LdapConnSettings, ResultEntry, Scope, SearchEntry, ldap_escape};
use model::{ConfigDuration, Secret};
use serde::{Deserialize, Serialize};
use tls::{ClientConfig, Tls, Trust};

use super::{AuthBackend, AuthenticatedUser, BackendError, Result};

/// LDAP result code `invalidCredentials`.
const INVALID_CREDENTIALS: u32 = 49;
/// LDAP result codes `busy`, `unavailable` and `other`: failures of the server, not wrong credentials.
const SERVER_FAILURE_CODES: [u32; 3] = [51, 52, 80];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LdapTls {
    /// Unencrypted: passwords cross the network in clear text.
    #[default]
    None,
    StartTls,
    /// `ldaps://`.
    Ldaps,
}

/// Required membership: in all of the configured groups, or in any of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Membership {
    #[default]
    #[serde(rename = "and")]
    All,
    #[serde(rename = "or")]
    Any,
}

/// Scope of a search, relative to its base.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Depth {
    Base,
    OneLevel,
    #[default]
    Subtree,
}

/// Address and layout of the directory: the section `[auth.ldap]` of the configuration. Most keys are named like the
/// keyword arguments of StackStorm's LDAP backend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LdapOptions {
    /// Servers as `host` or `host:port`, tried in this order.
    pub hosts: Vec<String>,
    /// Port of hosts given without one; 389 by default, or 636 with `ldaps`.
    pub port: Option<u16>,
    pub tls: LdapTls,
    /// CA certificates for the servers' certificates; those of the system by default.
    pub ca_file: Option<PathBuf>,
    /// Account that searches the directory.
    pub bind_dn: String,
    pub bind_password: Option<Secret>,
    /// File from which the node reads `bind_password`.
    pub bind_password_file: Option<PathBuf>,
    /// Base of the search for users, and also for groups unless `base_ou_group` is set.
    pub base_ou: String,
    pub base_ou_group: Option<String>,
    /// Groups whose members may log in, by distinguished or common name. If empty, nobody may log in.
    pub group_dns: Vec<String>,
    pub group_dns_check: Membership,
    pub id_attr: String,
    /// Filter that finds the user, with the placeholders `{id_attr}` and `{username}`.
    pub account_pattern: String,
    /// Filter that finds the user's groups, with the placeholders `{user_dn}` and `{username}`.
    pub group_pattern: String,
    pub scope: Depth,
    /// Timeout for the connection and for each response.
    pub network_timeout: ConfigDuration,
}

impl Default for LdapOptions {
    fn default() -> Self {
        Self {
            hosts: Vec::new(),
            port: None,
            tls: LdapTls::None,
            ca_file: None,
            bind_dn: String::new(),
            bind_password: None,
            bind_password_file: None,
            base_ou: String::new(),
            base_ou_group: None,
            group_dns: Vec::new(),
            group_dns_check: Membership::All,
            id_attr: "uid".to_owned(),
            account_pattern: "{id_attr}={username}".to_owned(),
            group_pattern: "(|(&(objectClass=*)(|(member={user_dn})(uniqueMember={user_dn})(memberUid={username}))))"
                .to_owned(),
            scope: Depth::Subtree,
            network_timeout: ConfigDuration::secs(10),
        }
    }
}

#[derive(Debug)]
pub struct LdapBackend {
    options: LdapOptions,
    tls: Option<Arc<ClientConfig>>,
}

/// Attribute list that requests only the names of entries.
const NO_ATTRIBUTES: &str = "1.1";

fn error(text: impl Into<String>) -> BackendError {
    BackendError(text.into())
}

fn failed(doing: &str, reason: &ldap3::LdapError) -> BackendError {
    error(format!("LDAP: {doing}: {reason}"))
}

/// Returns what a server needs, if a handshake may have failed because it lacks that; otherwise nothing. Windows closes
/// the connection instead of naming the reason.
fn tls_advice(reason: &ldap3::LdapError) -> &'static str {
    let text = reason.to_string().to_lowercase();
    match ["handshake", "incompatible", "reset by peer"].iter().any(|part| text.contains(part)) {
        true => ". The server must offer TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20",
        false => "",
    }
}

/// Returns a TLS configuration that trusts the certificates of this file only.
fn trust(ca_file: &Path) -> Result<Arc<ClientConfig>, Box<dyn std::error::Error>> {
    Ok(Tls::new(Trust::Only(&std::fs::read(ca_file)?))?.into_config())
}

impl LdapBackend {
    /// Creates the backend and reads the CA file, but doesn't connect.
    pub fn new(options: LdapOptions) -> Result<Self> {
        let tls = match &options.ca_file {
            None => None,
            Some(path) => Some(trust(path).map_err(|reason| error(format!("LDAP: {}: {reason}", path.display())))?),
        };
        Ok(Self { options, tls })
    }

    async fn connect(&self, host: &str) -> Result<(LdapConnAsync, Session<'_>)> {
        let (tls, timeout) = (self.options.tls, self.options.network_timeout.0);
        let mut settings = LdapConnSettings::new().set_conn_timeout(timeout).set_starttls(tls == LdapTls::StartTls);
        if let Some(config) = &self.tls {
            settings = settings.set_config(config.clone());
        }
        let (scheme, port) = if tls == LdapTls::Ldaps { ("ldaps", 636) } else { ("ldap", 389) };
        let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let port = if has_port { String::new() } else { format!(":{}", self.options.port.unwrap_or(port)) };
        let url = format!("{scheme}://{host}{port}");
        // The library's timeout doesn't cover the handshake.
        match tokio::time::timeout(timeout, LdapConnAsync::with_settings(settings, &url)).await {
            Ok(Ok((connection, ldap))) => Ok((connection, Session { ldap, options: &self.options })),
            Ok(Err(reason)) => Err(match tls {
                LdapTls::None => failed(&url, &reason),
                LdapTls::StartTls | LdapTls::Ldaps => error(format!("LDAP: {url}: {reason}{}", tls_advice(&reason))),
            }),
            Err(_) => Err(error(format!("LDAP: {url}: no answer within {timeout:?}"))),
        }
    }
}

/// Waits for requests over a connection. No task is spawned: the connection is driven only meanwhile.
async fn drive<T>(connection: LdapConnAsync, requests: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::select! {
        biased;
        outcome = requests => outcome,
        ended = connection.drive() => Err(match ended {
            Ok(()) => error("LDAP: the server closed the connection"),
            Err(reason) => failed("the connection broke", &reason),
        }),
    }
}

/// Requests over one connection.
struct Session<'a> {
    ldap: ldap3::Ldap,
    options: &'a LdapOptions,
}

impl Session<'_> {
    async fn log_in(mut self, user: &str, password: &str) -> Result<Option<AuthenticatedUser>> {
        self.bind_account().await?;
        let Some((user_dn, name)) = self.find_user(user).await? else { return Ok(None) };
        let groups = self.find_groups(&name, &user_dn).await?;
        if !self.is_admitted(&groups) {
            tracing::info!(user, "the user isn't in the groups that may log in");
            return Ok(None);
        }
        if !self.bind(&user_dn, password).await? {
            return Ok(None);
        }
        Ok(Some(AuthenticatedUser { name, groups: Some(groups) }))
    }

    /// Returns those of these users who are in the groups that may log in.
    async fn find_members(mut self, users: &[String]) -> Result<HashSet<String>> {
        self.bind_account().await?;
        let mut found = HashSet::new();
        for user in users {
            let Some((user_dn, name)) = self.find_user(user).await? else { continue };
            let groups = self.find_groups(&name, &user_dn).await?;
            if self.is_admitted(&groups) {
                found.insert(user.clone());
            }
        }
        Ok(found)
    }

    fn is_admitted(&self, groups: &[String]) -> bool {
        suffice(groups, &self.options.group_dns, self.options.group_dns_check)
    }

    /// Binds as the service account, which searches the directory.
    async fn bind_account(&mut self) -> Result<()> {
        let options = self.options;
        let password = options.bind_password.as_ref().map_or("", Secret::reveal);
        if self.bind(&options.bind_dn, password).await? {
            return Ok(());
        }
        Err(error("LDAP: the service account's credentials were rejected"))
    }

    async fn bind(&mut self, dn: &str, password: &str) -> Result<bool> {
        let answer = self.ldap.with_timeout(self.options.network_timeout.0).simple_bind(dn, password).await;
        let answer = answer.map_err(|reason| failed("bind", &reason))?;
        match answer.rc {
            0 => Ok(true),
            INVALID_CREDENTIALS => Ok(false),
            code if SERVER_FAILURE_CODES.contains(&code) => {
                Err(error(format!("LDAP: bind: the server returned code {code}")))
            }
            code => {
                tracing::info!(dn, code, "the directory service rejected a bind");
                Ok(false)
            }
        }
    }

    async fn search(&mut self, base: &str, filter: &str, attributes: Vec<&str>) -> Result<Vec<SearchEntry>> {
        let scope = match self.options.scope {
            Depth::Base => Scope::Base,
            Depth::OneLevel => Scope::OneLevel,
            Depth::Subtree => Scope::Subtree,
        };
        let answer =
            self.ldap.with_timeout(self.options.network_timeout.0).search(base, scope, filter, attributes).await;
        let answer = answer.and_then(ldap3::SearchResult::success);
        let (entries, _) = answer.map_err(|reason| failed("search", &reason))?;
        let is_entry = |entry: &ResultEntry| !entry.is_ref() && !entry.is_intermediate();
        Ok(entries.into_iter().filter(is_entry).map(SearchEntry::construct).collect())
    }

    /// Returns the distinguished name and the canonical user name of the user's entry; `None` unless exactly one entry
    /// matches.
    async fn find_user(&mut self, user: &str) -> Result<Option<(String, String)>> {
        let options = self.options;
        let pattern = parenthesised(fill(&options.account_pattern, &[("id_attr", &options.id_attr)]));
        let filter = fill(&pattern, &[("username", &ldap_escape(user))]);
        let attributes = name_attributes(&pattern);
        let mut found = self.search(&options.base_ou, &filter, attributes.clone()).await?;
        if found.len() > 1 {
            tracing::warn!(user, count = found.len(), "the username matches several directory entries");
            return Ok(None);
        }
        Ok(found.pop().map(|entry| {
            // Several attributes may fit with different spellings. The first one of the pattern counts.
            let values = |wanted: &&str| {
                let values = entry.attrs.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted));
                values.map(|(_, values)| values.clone()).unwrap_or_default()
            };
            let name = spelling(user, attributes.iter().flat_map(values));
            (entry.dn, name)
        }))
    }

    async fn find_groups(&mut self, user: &str, user_dn: &str) -> Result<Vec<String>> {
        let options = self.options;
        let filter =
            fill(&options.group_pattern, &[("user_dn", &ldap_escape(user_dn)), ("username", &ldap_escape(user))]);
        let base = options.base_ou_group.as_deref().unwrap_or(&options.base_ou);
        let found = self.search(base, &parenthesised(filter), vec![NO_ATTRIBUTES]).await?;
        Ok(found.into_iter().map(|entry| entry.dn).collect())
    }
}

/// Returns the attributes that a filter compares with the user's name.
fn name_attributes(pattern: &str) -> Vec<&str> {
    let comparisons = pattern.split(['(', ')']).filter(|part| part.contains("{username}"));
    let attributes = comparisons.filter_map(|part| part.split([':', '~', '<', '>', '=']).next());
    attributes.map(str::trim).collect()
}

/// Returns the canonical spelling of a user name: that of the matching attribute value, or else the typed name in lower
/// case. Directories ignore case and repeated blanks when they compare names.
fn spelling(typed: &str, mut names: impl Iterator<Item = String>) -> String {
    let fold = |name: &str| name.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
    let folded = fold(typed);
    names.find(|name| fold(name) == folded).unwrap_or(folded)
}

/// Replaces `{name}` placeholders by their values. Placeholders within a value are left alone.
fn fill(pattern: &str, values: &[(&str, &str)]) -> String {
    let mut parts = pattern.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = values.iter().find_map(|(name, value)| Some((*value, part.strip_prefix(name)?.strip_prefix('}')?)));
        match known {
            Some((value, rest)) => filled.extend([value, rest]),
            None => filled.extend(["{", part]),
        }
    }
    filled
}

fn parenthesised(filter: String) -> String {
    if filter.starts_with('(') { filter } else { format!("({filter})") }
}

/// Returns `true` if the groups suffice; without required groups they never do. Names are compared without regard to
/// case; a required name without `=` is a group's common name, and one without a comma the first part of its
/// distinguished name.
fn suffice(groups: &[String], required: &[String], membership: Membership) -> bool {
    let is_in = |wanted: &String| groups.iter().any(|group| is_same(group, wanted));
    match membership {
        _ if required.is_empty() => false,
        Membership::All => required.iter().all(is_in),
        Membership::Any => required.iter().any(is_in),
    }
}

fn is_same(dn: &str, wanted: &str) -> bool {
    let first = dn.split(',').next().unwrap_or(dn);
    if wanted.contains('=') {
        return plain(if wanted.contains(',') { dn } else { first }) == plain(wanted);
    }
    first.split_once('=').is_some_and(|(name, value)| {
        name.trim().eq_ignore_ascii_case("cn") && value.trim().to_lowercase() == wanted.to_lowercase()
    })
}

/// Normalizes a distinguished name: lower case, no blanks around the parts.
fn plain(dn: &str) -> String {
    dn.split(',').map(|part| part.trim().to_lowercase()).collect::<Vec<_>>().join(",")
}

#[async_trait]
impl AuthBackend for LdapBackend {
    /// Rejects users whose groups don't suffice, too. The first host that answers decides; one that accepts the
    /// connection and then stays silent is skipped after the timeout.
    async fn authenticate(&self, user: &str, password: &str) -> Result<Option<AuthenticatedUser>> {
        // A bind with an empty password succeeds anonymously (RFC 4513).
        if user.is_empty() || password.is_empty() {
            return Ok(None);
        }
        let mut last = error("LDAP: no host is configured");
        for host in &self.options.hosts {
            let answer = async {
                let (connection, session) = self.connect(host).await?;
                drive(connection, session.log_in(user, password)).await
            };
            match answer.await {
                Ok(answer) => return Ok(answer),
                Err(reason) => last = reason,
            }
            tracing::warn!(host, error = %last, "a directory server failed to verify a password");
        }
        Err(last)
    }

    async fn find_users(&self, users: &[String]) -> Result<Option<HashSet<String>>> {
        let mut last = error("LDAP: no host is configured");
        for host in &self.options.hosts {
            let found = async {
                let (connection, session) = self.connect(host).await?;
                drive(connection, session.find_members(users)).await
            };
            match found.await {
                Ok(found) => return Ok(Some(found)),
                Err(reason) => last = reason,
            }
        }
        Err(last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_filled_once() {
        let name = ldap_escape("a*)(uid={user_dn}");
        let filled = fill("(&(x={username})(y={user_dn}){z})", &[("username", &name), ("user_dn", "cn=a")]);
        assert_eq!(filled, "(&(x=a\\2a\\29\\28uid={user_dn})(y=cn=a){z})");
        assert_eq!(
            parenthesised(fill("{id_attr}={username}", &[("id_attr", "uid"), ("username", "ana")])),
            "(uid=ana)"
        );
    }

    #[test]
    fn names_are_read_from_the_attributes_of_the_pattern() {
        let pattern = "(&(objectClass=user)(|(sAMAccountName={username})(mail:caseIgnoreMatch:={username})))";
        assert_eq!(name_attributes(pattern), ["sAMAccountName", "mail"]);
        assert_eq!(name_attributes("(uid={username})"), ["uid"]);
    }

    #[test]
    fn a_name_has_one_spelling() {
        let names = || ["A. Smith", "Ana.Smith"].map(str::to_owned).into_iter();
        assert_eq!(spelling("ANA.smith", names()), "Ana.Smith");
        assert_eq!(spelling("a.  smith ", names()), "A. Smith");
        assert_eq!(spelling("Ana@Example.org", names()), "ana@example.org");
    }

    #[test]
    fn groups_by_name_and_by_common_name() {
        let groups = ["cn=Devs,ou=groups,dc=acme".to_owned(), "cn=ops,ou=groups,dc=acme".to_owned()];
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let full = names(&["CN=devs, OU=groups, DC=acme", "ops"]);
        assert!(suffice(&groups, &full, Membership::All));
        let more = names(&["devs", "qa"]);
        assert!(!suffice(&groups, &more, Membership::All) && suffice(&groups, &more, Membership::Any));
        assert!(!suffice(&groups, &[], Membership::All) && !suffice(&groups, &[], Membership::Any));
        assert!(suffice(&groups, &names(&["CN=devs"]), Membership::All));
        assert!(!suffice(&groups, &names(&["acme", "dc=acme", "ou=groups"]), Membership::Any));
    }
}
