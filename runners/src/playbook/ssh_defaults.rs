//! The node's `[ssh]` settings as a configuration for Ansible's `ssh`, which ranks it below all of Ansible's own options.
//!
//! Keys are named, never copied: a playbook can read whatever its `ssh` can, and so can other actions of the same user.

use std::io;
use std::path::{Path, PathBuf, absolute};
use std::time::Duration;

use serde::Serialize;

use super::workspace::Workspace;
use crate::blocking_read;
use crate::remote::options::HostKeyPolicy;
use crate::remote::ssh::MAX_KNOWN_HOSTS_BYTES;
use crate::runner::{Attempt, AttemptError};

const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The plug-in completes the configuration, because it sees the files as Ansible's user does.
#[derive(Serialize)]
pub struct SshDefaults {
    /// The start of the configuration.
    first: Vec<String>,
    /// Settings that apply where no included file has its own.
    last: Vec<String>,
    /// The files that the node reads. `ssh` would skip those that it can't find, and so take another route.
    required_files: Vec<PathBuf>,
}

impl SshDefaults {
    /// `given_key` replaces the node's key. Ansible itself doesn't pass it on to jump hosts.
    pub async fn new(
        run: &Attempt<'_>,
        workspace: &Workspace,
        given_key: Option<&Path>,
        is_node_user: bool,
    ) -> Result<Self, AttemptError> {
        let options = &run.host.options.ssh;
        let is_trusted = options.lends_credentials_to(run.execution.context.server.acting_team.as_deref());
        let (mut first, mut last, mut required_files) = (Vec::new(), Vec::new(), Vec::new());
        if is_trusted {
            // The configuration may name keys and agents, too.
            required_files = run.host.ssh.config_files().await?.iter().map(absolute).collect::<io::Result<_>>()?;
            last.push(format!("User {}", quote(&options.user)));
        }
        if let Some(key) = given_key.or(options.key_file.as_deref().filter(|_| is_trusted)) {
            last.push(format!("IdentityFile {}", quote_path(key)?.replace('%', "%%")));
        }
        match options.host_keys {
            HostKeyPolicy::Strict => first.push("StrictHostKeyChecking yes".to_owned()),
            HostKeyPolicy::AcceptNew => last.push("StrictHostKeyChecking accept-new".to_owned()),
            HostKeyPolicy::Off => {
                last.extend(["StrictHostKeyChecking no", "UserKnownHostsFile /dev/null"].map(str::to_owned))
            }
        }
        if let Some(mut file) = options.known_hosts_file().filter(|_| options.host_keys != HostKeyPolicy::Off) {
            if is_node_user {
                last.push(format!("UserKnownHostsFile {} ~/.ssh/known_hosts", quote_path(&file)?.replace('%', "%%")));
            } else {
                file = workspace.write("known_hosts", &read_known_hosts(&file).await?).await?;
            }
            first.push(format!("GlobalKnownHostsFile {} /etc/ssh/ssh_known_hosts", quote_path(&file)?));
        }
        first.push(match required_files.first() {
            Some(file) => format!("Include {}", quote_path(file)?),
            None => "Include ~/.ssh/config /etc/ssh/ssh_config".to_owned(),
        });
        Ok(Self { first, last, required_files })
    }
}

async fn read_known_hosts(file: &Path) -> Result<String, AttemptError> {
    let path = file.to_owned();
    let read = blocking_read::run_with_timeout(READ_TIMEOUT, move || {
        let bytes = if path.is_file() { blocking_read::read(&path, MAX_KNOWN_HOSTS_BYTES)? } else { Vec::new() };
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    });
    read.await.map_err(|error| AttemptError(format!("{}: {error}", file.display())))
}

fn quote_path(path: &Path) -> io::Result<String> {
    Ok(quote(&absolute(path)?.to_string_lossy()))
}

fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}
