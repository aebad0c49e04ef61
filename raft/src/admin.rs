//! Calls of operators to the nodes of a cluster, over the nodes' own protocol, authenticated by a node's certificate.
//!
//! `squall cluster status|remove|transfer` use them with the certificate of the node on whose machine they run.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use tokio::runtime::Handle;

use crate::error::RaftError;
use crate::group::{Status, blocking};
use crate::network::Client;
use crate::network::peers::{CallError, PeerPool};
use crate::network::tls::Tls;
use crate::network::wire::{AdminReply, AdminRequest};
use crate::options::TlsFiles;

/// Timeout of one call. Changes of the membership wait for a quorum.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// Time for which a call is repeated while no leader answers, and the delay between the attempts.
const LEADER_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Returns the status of the group as seen by the node at `address` (`host:port`).
///
/// # Errors
/// [`RaftError::Certificate`], or [`RaftError::Admin`] with the reason if the node can't be reached or rejects
/// the call.
pub async fn status(address: &str, tls: &TlsFiles) -> Result<Status, RaftError> {
    let status = call_node(address, tls, AdminRequest::Status).await?;
    status.map(|status| *status).ok_or_else(|| RaftError::Admin("unexpected response".to_owned()))
}

/// Removes a node through any member; see [`RaftGroup::remove_node`](crate::RaftGroup::remove_node).
pub async fn remove(address: &str, tls: &TlsFiles, node: &str) -> Result<(), RaftError> {
    call_node(address, tls, AdminRequest::Remove { node: node.to_owned() }).await.map(drop)
}

/// Makes another voter the leader; see [`RaftGroup::transfer_leader`](crate::RaftGroup::transfer_leader).
pub async fn transfer(address: &str, tls: &TlsFiles, to: Option<&str>) -> Result<(), RaftError> {
    call_node(address, tls, AdminRequest::Transfer { to: to.map(str::to_owned) }).await.map(drop)
}

/// Checks a node's certificate files, and returns the time at which the first certificate in them expires.
pub async fn certificate_expiry(tls: &TlsFiles) -> Result<Option<SystemTime>, RaftError> {
    let files = tls.clone();
    Ok(blocking(move || Tls::load(files, false)).await?.expires_at())
}

/// Calls a node, and the leader if it refers to that. Repeats both during an election. Returns the status if that was
/// requested.
async fn call_node(address: &str, tls: &TlsFiles, call: AdminRequest) -> Result<Option<Box<Status>>, RaftError> {
    let files = tls.clone();
    let tls = Arc::new(blocking(move || Tls::load(files, false)).await?);
    let peers = PeerPool::new(0, tls.name(), String::new(), tls, Handle::current());
    let method = async |mut client: Client, request| client.admin(request).await;
    let rejected = |address: &str, error: CallError| RaftError::Admin(format!("{address}: {error}"));
    let deadline = Instant::now() + LEADER_TIMEOUT;
    loop {
        let first = peers.call_address(address, 0, &call, CALL_TIMEOUT, method).await;
        let mut reply = first.map_err(|error| rejected(address, error))?;
        let mut reason = "none is elected".to_owned();
        if let AdminReply::NotLeader(Some(leader)) = &reply {
            let answer = peers.call_address(&leader.address, 0, &call, CALL_TIMEOUT, method).await;
            match answer {
                Ok(answer) => reply = answer,
                Err(error @ CallError::Refused(_)) => return Err(rejected(&leader.address, error)),
                // Members refer to a dead leader until they have elected another one.
                Err(error) => reason = format!("'{}' at {}: {error}", leader.name, leader.address),
            }
        }
        match reply {
            AdminReply::Done => return Ok(None),
            AdminReply::Status(status) => return Ok(Some(status)),
            AdminReply::Refused(reason) => return Err(RaftError::Admin(reason)),
            AdminReply::NotLeader(_) if Instant::now() < deadline => tokio::time::sleep(RETRY_DELAY).await,
            AdminReply::NotLeader(_) => return Err(RaftError::NoLeader { seconds: LEADER_TIMEOUT.as_secs(), reason }),
        }
    }
}
