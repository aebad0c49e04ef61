//! A node, and the servers and clients around it.

use std::time::Duration;

use anyhow::Result;
use chatops::ServiceKind;
use chatops::stand_in::StandIn;
use e2e::ansible::Ansible;
use e2e::{Api, Node, NodeOptions};
use test_support::sshd::Sshd;

use super::browser::Browser;
use super::receiver::Receiver;
use crate::web_ui::require_chromium;

pub const TIMEOUT: Duration = Duration::from_secs(120);

/// The node's name for the sshd.
pub const REMOTE_HOST: &str = "box";

pub struct Lab {
    pub node: Node,
    pub api: Api,
    pub browser: Browser,
    pub chat: StandIn,
    pub receiver: Receiver,
    /// A `PATH` that has Ansible.
    pub ansible_path: String,
    _sshd: Sshd,
}

impl Lab {
    /// Returns `None`, and reports the test as skipped, if sshd, Ansible or Chromium is missing.
    pub async fn start() -> Result<Option<Self>> {
        let Some(sshd) = require_chromium().then(Sshd::start).flatten() else { return Ok(None) };
        let Some(ansible_path) = Ansible::Debian12.path()? else { return Ok(None) };
        let config = format!("Host {REMOTE_HOST}\n HostName 127.0.0.1\n Port {}\n User {}\n", sshd.port, sshd.user);
        std::fs::write(sshd.at("ssh_config"), config)?;
        let chat = StandIn::start(ServiceKind::Slack).await;
        let mut env = chat.environment("st2admin");
        let files = [("KEY_FILE", "key"), ("KNOWN_HOSTS", "known_hosts"), ("CONFIG_FILE", "ssh_config")];
        env.extend(files.map(|(key, file)| (format!("SQUALL_SSH__{key}"), sshd.at(file).display().to_string())));
        let node = Node::start_with(NodeOptions { env }).await?;
        let (api, browser) = (node.admin().await?, Browser::start(&node)?);
        chat.connected().await;
        Ok(Some(Self { node, api, browser, chat, receiver: Receiver::start().await?, ansible_path, _sshd: sshd }))
    }
}
