//! A laboratory: three or more real nodes in network namespaces of their own, with real servers.
//!
//! * [`TestCluster`] starts everything and causes faults: it kills, pauses and restarts nodes.
//! * [`Balancer`] is the load balancer in front of the nodes.
//! * [`Network`] creates the namespaces.
//! * [`SshHosts`] are hosts on which the nodes run scripts.

mod balancer;
mod clock;
mod cluster;
mod network;
mod power;
mod small_disk;
mod ssh_hosts;
mod standbys;

pub use balancer::Balancer;
pub use clock::set_clock;
pub use cluster::{Backend, Member, PASSWORD, TestCluster, TestClusterOptions};
pub use network::Network;
pub use ssh_hosts::{HOST_LEDGER, SHARED_ON_HOST, SSH_HOSTS, SshHost, SshHosts, host_name};
