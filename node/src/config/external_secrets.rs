//! The section `[secrets]`: sources of external secrets, and the paths that packs may read.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use content::pack_dir::is_pack_ref;
use model::ConfigDuration;
use secret_source::{AllowList, FileSource, ResolverOptions, SecretResolver, SourceKind};
use secret_source_vault::{Credential, Login, VaultOptions, VaultSource};
use serde::{Deserialize, Serialize};

use super::error::require;
use super::{ConfigError, ServerUrl};

const SERVICE_ACCOUNT_TOKEN: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ExternalSecrets {
    cache_ttl: ConfigDuration,
    timeout: ConfigDuration,
    max_wait: ConfigDuration,
    max_stale: ConfigDuration,
    /// Paths by pack, or by `*` for every pack.
    allow: BTreeMap<String, Vec<String>>,
    files: Option<Files>,
    vault: Option<Vault>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Files {
    directory: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Vault {
    url: ServerUrl,
    namespace: Option<String>,
    ca_file: Option<PathBuf>,
    token_file: Option<PathBuf>,
    approle: Option<AppRole>,
    kubernetes: Option<Kubernetes>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct AppRole {
    mount: Option<String>,
    role_id: Option<String>,
    role_id_file: Option<PathBuf>,
    secret_id_file: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kubernetes {
    mount: Option<String>,
    role: String,
    token_file: Option<PathBuf>,
}

impl Default for ExternalSecrets {
    fn default() -> Self {
        let ResolverOptions { cache_ttl, timeout, max_wait, max_stale } = ResolverOptions::default();
        let [cache_ttl, timeout, max_wait, max_stale] = [cache_ttl, timeout, max_wait, max_stale].map(ConfigDuration);
        Self { cache_ttl, timeout, max_wait, max_stale, allow: BTreeMap::new(), files: None, vault: None }
    }
}

impl ExternalSecrets {
    /// Checks what needs no file.
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        let is_in_range = !self.timeout.0.is_zero() && self.timeout <= ConfigDuration::secs(60);
        require(is_in_range, "secrets.timeout", "must be more than 0 and at most 1m")?;
        require(self.cache_ttl <= ConfigDuration::days(1), "secrets.cache_ttl", "must be at most 1d")?;
        require(self.max_stale <= ConfigDuration::days(7), "secrets.max_stale", "must be at most 7d")?;
        if let Some(vault) = &self.vault {
            let is_http = matches!(vault.url.scheme(), "http" | "https");
            require(is_http, "secrets.vault.url", "must begin with https:// or http://")?;
            vault.login()?;
        }
        self.allow_list().map(drop)
    }

    /// Creates the resolver. It connects to nothing yet, so a node starts while Vault is down.
    pub fn resolver(&self) -> Result<SecretResolver, ConfigError> {
        let timeout = self.timeout.0;
        let options = ResolverOptions {
            cache_ttl: self.cache_ttl.0,
            timeout,
            max_wait: self.max_wait.0,
            max_stale: self.max_stale.0,
        };
        let mut resolver = SecretResolver::new(options, self.allow_list()?);
        if let Some(files) = &self.files {
            resolver = resolver.with_source(SourceKind::File, Arc::new(FileSource::new(&files.directory)));
        }
        if let Some(vault) = &self.vault {
            let (url, namespace, ca_file) =
                (vault.url.reveal().to_owned(), vault.namespace.clone(), vault.ca_file.clone());
            let source = VaultSource::new(VaultOptions { url, namespace, ca_file, login: vault.login()?, timeout })
                .map_err(|error| ConfigError::key(&format!("secrets.vault.{}", error.option), error.text))?;
            resolver = resolver.with_source(SourceKind::Vault, Arc::new(source));
        }
        Ok(resolver)
    }

    fn allow_list(&self) -> Result<AllowList, ConfigError> {
        let mut list = AllowList::default();
        for (pack, paths) in &self.allow {
            let key = format!("secrets.allow.{pack}");
            require(pack == "*" || is_pack_ref(pack), &key, "must be the ref of a pack, or \"*\"")?;
            for path in paths {
                list.add(pack, path).map_err(|error| ConfigError::key(&key, format!("\"{path}\": {error}")))?;
            }
        }
        Ok(list)
    }
}

impl Vault {
    fn login(&self) -> Result<Login, ConfigError> {
        match (self.token_file.clone(), self.approle.clone(), self.kubernetes.clone()) {
            (Some(file), None, None) => Ok(Login::TokenFile(file)),
            (None, Some(AppRole { mount, role_id, role_id_file, secret_id_file }), None) => {
                let role_id =
                    role_id.map(Credential::Text).xor(role_id_file.map(Credential::File)).ok_or_else(|| {
                        ConfigError::key("secrets.vault.approle", "needs exactly one of `role_id` and `role_id_file`")
                    })?;
                Ok(Login::AppRole { mount: mount.unwrap_or_else(|| "approle".to_owned()), role_id, secret_id_file })
            }
            (None, None, Some(Kubernetes { mount, role, token_file })) => Ok(Login::Kubernetes {
                mount: mount.unwrap_or_else(|| "kubernetes".to_owned()),
                role,
                token_file: token_file.unwrap_or_else(|| SERVICE_ACCOUNT_TOKEN.into()),
            }),
            _ => {
                Err(ConfigError::key("secrets.vault", "needs exactly one of `token_file`, `approle` and `kubernetes`"))
            }
        }
    }
}
