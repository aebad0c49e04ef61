//! Fingerprints of the files that each node has a copy of, which `squall doctor` compares.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use domain::access::action_token::ActionTokens;
use model::Id;

use crate::config::{Backend, Config, Role};
use crate::data_dir::{ADMIN, DataDir};

/// Names of the lines in a node's report.
pub const LOGINS: &str = "logins";
pub const PASSWORDS: &str = "passwords";
pub const SSH_KEY: &str = "ssh key";

#[derive(Debug)]
pub struct Fingerprints {
    /// Fingerprints depend on the cluster's secret, so they are of no use for guessing names or passwords.
    signer: ActionTokens,
    users: Option<PathBuf>,
    /// Each node hashes the administrator's password itself.
    skips_admin: bool,
    /// Empty on a runner that has none.
    ssh_key: Option<PathBuf>,
}

impl Fingerprints {
    pub fn new(config: &Config, data: &DataDir, signer: ActionTokens) -> Self {
        let auth = &config.auth;
        let has_users = config.node.has(Role::Api) && auth.enable && matches!(auth.backend, Backend::FlatFile);
        Self {
            signer,
            users: has_users.then(|| auth.htpasswd_file.clone().unwrap_or_else(|| data.htpasswd())),
            skips_admin: auth.admin_password_file.is_some(),
            ssh_key: config.node.has(Role::Runner).then(|| config.ssh.key_file.clone().unwrap_or_default()),
        }
    }

    /// Returns the lines for the files that this node uses.
    pub async fn read(&self) -> Vec<(&'static str, String)> {
        let mut lines = Vec::new();
        if let Some(path) = &self.users {
            let text = read(path).await;
            let users =
                text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.trim().split_once(':'));
            let users = BTreeSet::from_iter(users.filter(|(name, _)| !self.skips_admin || *name != ADMIN));
            lines.push((LOGINS, self.of(users.iter().map(|(name, _)| *name))));
            lines.push((PASSWORDS, self.of(users.iter().map(|(_, hash)| *hash))));
        }
        if let Some(path) = &self.ssh_key {
            lines.push((SSH_KEY, self.of(read(path).await.split_whitespace())));
        }
        lines
    }

    fn of<'a>(&self, parts: impl Iterator<Item = &'a str>) -> String {
        match Vec::from_iter(parts).join("\n").as_str() {
            "" => "none".to_owned(),
            text => format!("fingerprint {}", Id::of_content(self.signer.sign_text("fingerprint", text).as_bytes())),
        }
    }
}

/// A file that the node can't read is as good as an empty one.
async fn read(path: &Path) -> String {
    tokio::fs::read_to_string(path).await.unwrap_or_default()
}
