//! Faults as texts, for the terminal and reports.

use std::fmt;

use super::Fault;
use super::partition::Cut;
use crate::installation::{Server, ServerFault};
use crate::test_cluster::host_name;

/// Returns the node's name, which also its log has.
pub fn node_name(node: usize) -> String {
    format!("n{}", node + 1)
}

fn node_names(nodes: &[usize]) -> String {
    nodes.iter().map(|node| node_name(*node)).collect::<Vec<_>>().join(", ")
}

/// Describes cuts in both directions as `n1–n2`, and others as `n1→n2`.
fn describe_cuts(cuts: &[Cut]) -> String {
    let describe = |(from, to): &Cut| {
        let is_both_ways = cuts.contains(&(*to, *from));
        let arrow = if is_both_ways { "–" } else { "→" };
        (!is_both_ways || from < to).then(|| format!("{}{arrow}{}", node_name(*from), node_name(*to)))
    };
    cuts.iter().filter_map(describe).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill { node } => write!(f, "the kill of {}", node_name(*node)),
            Self::Pause { nodes } => write!(f, "a pause of {}", node_names(nodes)),
            Self::PowerOff { nodes } => write!(f, "a power failure of {}", node_names(nodes)),
            Self::ColdStart { missing } => write!(f, "a cold start without {}", node_name(*missing)),
            Self::Restart => f.write_str("a restart of all nodes in order"),
            Self::RequestRestart { nodes } => write!(f, "a request to restart {}", node_names(nodes)),
            Self::Backup { node } => write!(f, "a backup on {}", node_name(*node)),
            Self::Rejoin { node } => write!(f, "the loss of {}'s log", node_name(*node)),
            Self::LoseHost { node } => write!(f, "the loss of {} with the leading servers", node_name(*node)),
            Self::Drain { node } => write!(f, "the maintenance of {}", node_name(*node)),
            Self::StrayNode => f.write_str("a stray node with a group of its own"),
            Self::LoseMajority { nodes } => write!(f, "the kill of the majority {}", node_names(nodes)),
            Self::Alarm { alarm } => write!(f, "a {} alarm of RabbitMQ", alarm.resource()),
            Self::Partition { cuts } => write!(f, "a partition ({})", describe_cuts(cuts)),
            Self::PartitionHosts { nodes } => write!(f, "a partition between {} and the hosts", node_names(nodes)),
            Self::DropConnections => f.write_str("the loss of all SSH connections"),
            Self::RebootHost { host, is_orderly: true } => write!(f, "a reboot of {}", host_name(*host)),
            Self::RebootHost { host, is_orderly: false } => write!(f, "a crash of {}", host_name(*host)),
            Self::Loss { node, percent } => write!(f, "the loss of {percent} % of {}'s packets", node_name(*node)),
            Self::Delay { node, millis, jitter } => {
                write!(f, "a delay of {}'s packets by {millis} to {} ms", node_name(*node), millis + jitter)
            }
            Self::FullDisk { node } => write!(f, "a full disk of {}", node_name(*node)),
            Self::SlowDisk { node, millis } => {
                write!(f, "a slow disk of {}, by {millis} ms for each write", node_name(*node))
            }
            Self::Clock { node, offset_seconds, drift: 0 } => {
                write!(f, "a jump of {}'s clock by {offset_seconds} s", node_name(*node))
            }
            Self::Clock { node, drift, .. } => {
                write!(f, "a wrong speed of {}'s clock, by {:.1} %", node_name(*node), *drift as f64 / 10_000.0)
            }
            Self::Server { server, fault } => write!(f, "{fault} of {server}"),
        }
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Mongodb => "MongoDB",
            Self::Rabbitmq => "RabbitMQ",
            Self::Postgresql => "PostgreSQL",
            Self::Redis => "Redis",
            Self::Zookeeper => "ZooKeeper",
        })
    }
}

impl fmt::Display for ServerFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Kill => "the kill",
            Self::Stop => "a planned stop",
            Self::Pause => "a pause",
            Self::StepDown => "another primary",
            Self::Failover => "a failover",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_the_names_of_their_logs() {
        assert_eq!(Fault::Pause { nodes: vec![0, 2] }.to_string(), "a pause of n1, n3");
        let fault = Fault::Server { server: Server::Mongodb, fault: ServerFault::StepDown };
        assert_eq!(fault.to_string(), "another primary of MongoDB");
    }

    #[test]
    fn cut_in_both_directions_is_named_once() {
        let both_ways = Fault::Partition { cuts: vec![(1, 0), (0, 1), (1, 2), (2, 1)] };
        assert_eq!(both_ways.to_string(), "a partition (n1–n2, n2–n3)");
        assert_eq!(Fault::Partition { cuts: vec![(0, 1), (2, 1)] }.to_string(), "a partition (n1→n2, n3→n2)");
    }
}
