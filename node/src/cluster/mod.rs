//! `squall cluster …`: certificates and tokens, and operators' requests to the Raft group.
//!
//! * [`port`]: the same requests for the gateway.
//! * [`peer_client`]: access to a node on this host through its port for other nodes.
//! * [`status_json`], [`status_text`]: the status as JSON and as text. [`gauges`]: as metrics.
//! * [`store_owner`], [`fences`], [`revocations`]: the group's relation to the store. [`reset`]: replacing a group.
//! * [`cordon`], [`drain`]: nodes that take no new work, and the commands for that.
//! * [`former_nodes`]: deletes the reports of nodes that have left.
//! * [`redundancy`]: checks whether the cluster can lose another machine.

pub mod cordon;
mod drain;
pub mod fences;
pub mod former_nodes;
pub mod gauges;
pub mod peer_client;
pub mod port;
pub mod redundancy;
pub mod reset;
pub mod revocations;
mod status_json;
pub mod status_text;
pub mod store_owner;

use std::time::Duration;

use anyhow::{Context, Result};
use api::cluster::{
    GetClusterRedundancy, GetClusterStatus, LeadershipTransfer, Redundancy, RemoveMember, TransferLeadership,
};
use api_client::IntoRequest;
use raft::pki;

use self::peer_client::PeerClient;
use crate::api_client::ApiClient;
use crate::args::{ClusterCommand, Target};
use crate::command::print;
use crate::config;
use crate::host::LocalAccess;

/// Validity of the token for the node on this host.
const TOKEN_TTL: Duration = Duration::from_secs(60);

/// Runs a command and prints its result to standard output.
pub async fn run(command: ClusterCommand) -> Result<()> {
    match command {
        ClusterCommand::InitCa { dir, name } => {
            let files = pki::init_ca(&dir, &name)?;
            print(&format!("{}\n{}", files.ca.display(), files.key.display()))
        }
        ClusterCommand::Cert { ca_dir, name, host, out } => {
            let (certificate, key) = pki::issue(&ca_dir, &out, &name, &host)?;
            // All nodes' files have the same names, so that their configurations differ less.
            let (to_certificate, to_key) = (out.join("cert.pem"), out.join("key.pem"));
            std::fs::rename(key, &to_key).and_then(|()| std::fs::rename(certificate, &to_certificate))?;
            print(&format!("{}\n{}", to_certificate.display(), to_key.display()))
        }
        ClusterCommand::Token { ca_dir, ttl } => print(&pki::mint_token(&ca_dir, ttl.0)?),
        ClusterCommand::Status { json, target } => show_status(&target, json).await,
        ClusterCommand::Remove { name, target } => {
            match connect(&target)? {
                AdminClient::Api(api) => drop(api.send(RemoveMember { name: name.clone() }).await?),
                AdminClient::Node(node) => node.remove(&name).await?,
            }
            print(&format!("{name} is no longer a member"))
        }
        ClusterCommand::Cordon { name, target } => drain::cordon(&target, &name).await,
        ClusterCommand::Uncordon { name, target } => drain::uncordon(&target, &name).await,
        ClusterCommand::Drain { name, timeout, target } => {
            drain::drain(&target, &name, timeout.map(|time| time.0)).await
        }
        ClusterCommand::Reset { bootstrap, node } => reset::reset(&node, bootstrap),
        ClusterCommand::TakeOver { node } => reset::take_over(&node),
        ClusterCommand::Transfer { name, target } => {
            let leader = match connect(&target)? {
                AdminClient::Api(api) => {
                    api.call(TransferLeadership.body(&LeadershipTransfer { to: name })).await?.leader
                }
                AdminClient::Node(node) => node.transfer(name.as_deref()).await?,
            };
            print(&format!("{leader} leads"))
        }
    }
}

async fn show_status(target: &Target, is_json: bool) -> Result<()> {
    let mut status = match connect(target)? {
        AdminClient::Api(api) => api.send(GetClusterStatus).await?.document(),
        AdminClient::Node(node) => node.status().await?,
    };
    if is_json {
        let redundancy = serde_json::to_value(ask_redundancy(target).await.ok())?;
        status.as_object_mut().context("the status can't be read")?.insert("redundancy".to_owned(), redundancy);
        return print(&serde_json::to_string_pretty(&status)?);
    }
    let status = status_text::status(&serde_json::from_value(status).context("the status can't be read")?);
    match ask_redundancy(target).await {
        Ok(redundancy) if redundancy.components.is_empty() => print(&status),
        Ok(redundancy) => print(&format!("{status}\n\n{}", status_text::redundancy(&redundancy))),
        Err(error) => print(&format!("{status}\n\nRedundancy: unknown. The node can't check it: {error:#}")),
    }
}

/// Asks the API. Unlike the port for other nodes, it doesn't answer while the node starts or has no store.
async fn ask_redundancy(target: &Target) -> Result<Redundancy> {
    let api = match target.api_client()? {
        Some(api) => api,
        None => LocalAccess::open(&target.local_node(), TOKEN_TTL)?.client()?,
    };
    api.call(GetClusterRedundancy).await
}

/// The service that answers a command.
enum AdminClient {
    Api(ApiClient),
    /// A node on this host, through the port for other nodes. It also answers while the node waits for its group, and on
    /// nodes that serve no API.
    Node(PeerClient),
}

fn connect(target: &Target) -> Result<AdminClient> {
    if let Some(api) = target.api_client()? {
        return Ok(AdminClient::Api(api));
    }
    let peer = match &target.data_dir {
        Some(dir) => PeerClient::of_data_dir(dir)?,
        None => {
            let config = config::load_installed(target.config.as_deref())?;
            let advice = "no node is named: give --config, --data-dir or --url, or set ST2_API_URL and ST2_AUTH_TOKEN";
            PeerClient::of_config(&config.context(advice)?)?
        }
    };
    match peer {
        Some(peer) => Ok(AdminClient::Node(peer)),
        // A single node has no port for other nodes.
        None => Ok(AdminClient::Api(LocalAccess::open(&target.local_node(), TOKEN_TTL)?.client()?)),
    }
}
