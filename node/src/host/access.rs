//! Access to the node on this host without a login, for operators who can read its data directory.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow};
use domain::access::action_token::ActionTokens;
use model::{Clock, SystemClock};

use super::LocalNode;
use crate::api_client::ApiClient;
use crate::command::print;
use crate::config;
use crate::data_dir::{DataDir, default_data_dir};
use crate::listen::Addresses;

/// Addresses of the running node, and a token that no role limits.
pub struct LocalAccess {
    pub api_url: String,
    /// Empty if the node serves no event stream without TLS.
    pub stream_url: String,
    /// Empty if the node accepts no logins without TLS.
    pub auth_url: String,
    pub token: String,
}

impl LocalAccess {
    /// Opens the access to the node that `node` names, by default that of the package's configuration. The node must be
    /// running.
    pub fn open(node: &LocalNode, ttl: Duration) -> Result<Self> {
        let dir = data_dir(node)?;
        Self::find(&dir, ttl)?.with_context(|| format!("no node runs on {}", dir.display()))
    }

    /// Returns the access to the node that runs on this data directory, if one does. Only users who can read the
    /// directory have the secret that signs the token.
    pub fn find(data_dir: &Path, ttl: Duration) -> Result<Option<Self>> {
        Self::read(data_dir, ttl).map_err(|error| match error.root_cause().downcast_ref::<std::io::Error>() {
            Some(cause) if cause.kind() == ErrorKind::PermissionDenied => {
                error.context("this command must run as root or as the node's user")
            }
            _ => error,
        })
    }

    fn read(data_dir: &Path, ttl: Duration) -> Result<Option<Self>> {
        let addresses = Addresses::read(data_dir)?.filter(|addresses| !addresses.api_url().is_empty());
        let Some(addresses) = addresses else { return Ok(None) };
        let tokens = ActionTokens::open(&DataDir::open(data_dir)?.action_token_secret())?;
        let token = tokens.issue_operator(SystemClock.now(), ttl);
        Ok(Some(Self {
            api_url: addresses.api_url(),
            stream_url: addresses.stream_url(),
            auth_url: addresses.auth_url(),
            token,
        }))
    }

    pub fn client(&self) -> Result<ApiClient> {
        ApiClient::new(&self.api_url, Some(self.token.clone()))
    }
}

pub fn data_dir(node: &LocalNode) -> Result<PathBuf> {
    if let Some(dir) = &node.data_dir {
        return Ok(dir.clone());
    }
    let config = config::load_installed(node.config.as_deref())?;
    Ok(config.ok_or_else(|| unnamed_node(default_data_dir().ok()))?.node.data_dir)
}

/// Creates the error for a command that names no node where no package has installed one. `dev_data` is the directory
/// that `squall dev` uses by default.
fn unnamed_node(dev_data: Option<PathBuf>) -> Error {
    let question = "which node? Specify --config or --data-dir";
    match dev_data.filter(|dir| dir.is_dir()) {
        Some(dir) => anyhow!("{question}. For the node of `squall dev`: --data-dir {}", dir.display()),
        None => anyhow!(question),
    }
}

/// Prints the access as shell variables for `st2`. URLs and tokens contain no characters that a shell would change.
pub fn print_variables(node: &LocalNode, ttl: Duration) -> Result<()> {
    let access = LocalAccess::open(node, ttl)?;
    print(&format!("export ST2_API_URL={}\nexport ST2_AUTH_TOKEN={}", access.api_url, access.token))?;
    for (name, url) in [("ST2_STREAM_URL", &access.stream_url), ("ST2_AUTH_URL", &access.auth_url)] {
        if !url.is_empty() {
            print(&format!("export {name}={url}"))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unnamed_node_error_suggests_existing_data_only() {
        let dir = tempfile::tempdir().unwrap();
        let suggested = format!("--data-dir {}", dir.path().display());
        assert!(unnamed_node(Some(dir.path().to_owned())).to_string().ends_with(&suggested));
        for missing in [None, Some(dir.path().join("none"))] {
            assert!(unnamed_node(missing).to_string().ends_with("Specify --config or --data-dir"));
        }
    }
}
