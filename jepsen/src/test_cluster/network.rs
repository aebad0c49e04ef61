//! A network of namespaces: a bridge, and a namespace with an address for each node. Faults are caused in its [`Link`].
//!
//! | address | host |
//! |---|---|
//! | `.1` | the test itself, as a client |
//! | `.2` | the servers (MongoDB, RabbitMQ, …) |
//! | `.11`, `.12`, … | the nodes |
//! | `.101`, `.102`, … | the SSH hosts |

use anyhow::Result;

use crate::link::{Link, ip};

/// The network. Dropping it removes it and everything that runs in it.
pub struct Network {
    /// Prefix of the names of all interfaces and namespaces of this network.
    pub(super) prefix: String,
    /// `10.a.b`.
    net: String,
    nodes: usize,
    ssh_hosts: usize,
}

impl Network {
    /// Returns `true` if this process may create namespaces; otherwise prints the reason.
    pub fn is_supported() -> bool {
        let name = format!("sqtry{}", std::process::id());
        match ip(&format!("netns add {name}")) {
            Ok(_) => ip(&format!("netns del {name}")).is_ok(),
            Err(error) => {
                eprintln!("network namespaces can't be made here ({error})");
                false
            }
        }
    }

    pub fn new(nodes: usize) -> Result<Self> {
        let number: u16 = rand::random();
        let prefix = format!("sq{number:04x}");
        let net = format!("10.{}.{}", 100 + number % 100, number >> 8);
        let mut network = Self { prefix, net, nodes: 0, ssh_hosts: 0 };
        let bridge = network.prefix.clone();
        // The bridge needs a hardware address of its own. Otherwise it takes the lowest address of its ports, and a new
        // node could change it: then the other nodes would keep sending to the old address for a while.
        ip(&format!("link add {bridge} address 02:00:5e:00:53:01 type bridge"))?;
        ip(&format!("addr add {}/24 dev {bridge}", network.client()))?;
        ip(&format!("addr add {}/24 dev {bridge}", network.servers()))?;
        ip(&format!("link set {bridge} up"))?;
        for _ in 0..nodes {
            network.add()?;
        }
        Ok(network)
    }

    /// Adds a namespace and returns its index.
    pub fn add(&mut self) -> Result<usize> {
        let node = self.nodes;
        self.nodes += 1;
        self.link(node).create_namespace()?;
        Ok(node)
    }

    /// Adds the namespace of an SSH host.
    pub fn add_ssh_host(&mut self) -> Result<Link> {
        let link = self.link_of_ssh_host(self.ssh_hosts);
        self.ssh_hosts += 1;
        link.create_namespace()?;
        Ok(link)
    }

    fn link_of_ssh_host(&self, host: usize) -> Link {
        let bridge = self.prefix.clone();
        let address = format!("{}.{}", self.net, 101 + host);
        Link { namespace: format!("{bridge}h{host}"), address, uplink: format!("{bridge}w{host}"), bridge }
    }

    fn space(&self, node: usize) -> String {
        format!("{}n{node}", self.prefix)
    }

    pub fn client(&self) -> String {
        format!("{}.1", self.net)
    }

    pub fn servers(&self) -> String {
        format!("{}.2", self.net)
    }

    pub fn address(&self, node: usize) -> String {
        format!("{}.{}", self.net, 11 + node)
    }

    /// Returns the node's connection, in which faults can be caused.
    pub fn link(&self, node: usize) -> Link {
        let bridge = self.prefix.clone();
        Link { namespace: self.space(node), address: self.address(node), uplink: format!("{bridge}v{node}"), bridge }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        (0..self.ssh_hosts).for_each(|host| self.link_of_ssh_host(host).remove_namespace());
        for node in 0..self.nodes {
            self.link(node).remove_namespace();
            // A detour that delayed packets.
            let _ = ip(&format!("link del {}d", self.link(node).uplink));
        }
        let _ = ip(&format!("link del {}", self.prefix));
    }
}
