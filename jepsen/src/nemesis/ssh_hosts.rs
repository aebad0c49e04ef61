//! Faults of the hosts on which Squall runs scripts, and of the connections to them.

use anyhow::{Context, Result};
use tokio::task::block_in_place;

use super::partition;
use crate::installation::Installation;
use crate::test_cluster::{SshHost, SshHosts};

/// Runs blocking work on the hosts.
fn with_hosts(installation: &dyn Installation, work: impl FnOnce(&SshHosts) -> Result<()>) -> Result<()> {
    let hosts = installation.ssh_hosts().context("there are SSH hosts only with the workload fleet")?;
    block_in_place(|| work(hosts))
}

pub fn drop_connections(installation: &dyn Installation) -> Result<()> {
    with_hosts(installation, |started| {
        started.hosts.iter().for_each(SshHost::drop_connections);
        Ok(())
    })
}

/// Drops all packets between some of the nodes and the hosts.
pub fn separate(installation: &dyn Installation, separated: &[usize]) -> Result<()> {
    let nodes = installation.nodes();
    with_hosts(installation, |started| {
        let of_hosts = Vec::from_iter(started.hosts.iter().map(|host| host.link.address.clone()));
        let of_nodes = Vec::from_iter(separated.iter().map(|node| nodes[*node].link.address.clone()));
        separated.iter().try_for_each(|node| nodes[*node].link.drop_incoming(&of_hosts))?;
        started.hosts.iter().try_for_each(|host| host.link.drop_incoming(&of_nodes))
    })
}

pub fn rejoin(installation: &dyn Installation) -> Result<()> {
    with_hosts(installation, |started| {
        started.hosts.iter().for_each(|host| host.link.heal());
        partition::end(&installation.nodes());
        Ok(())
    })
}

pub fn shut_down(installation: &dyn Installation, host: usize, is_orderly: bool) -> Result<()> {
    with_hosts(installation, |started| started.shut_down(host, is_orderly))
}

pub fn boot(installation: &dyn Installation, host: usize) -> Result<()> {
    with_hosts(installation, |started| started.boot(host))
}
