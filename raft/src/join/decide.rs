//! Decision of a node without a group about its next step.

use std::collections::BTreeMap;

use crate::network::wire::{DiscoveryReply, NodeInfo, PeerAddress};

#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// There are too few nodes, or another one has to act.
    Wait,
    /// A group exists: ask these nodes to join, the most likely leader first.
    Join(Vec<PeerAddress>),
    /// Bootstrap a group of exactly these nodes, including this one.
    Bootstrap(Vec<NodeInfo>),
}

pub fn decide(me: &NodeInfo, replies: &[DiscoveryReply]) -> Step {
    let mut leaders = Vec::new();
    let mut members = Vec::new();
    let mut founders = BTreeMap::from([(me.id, me.clone())]);
    for reply in replies {
        if reply.me.initialized {
            leaders.extend(reply.leader.clone());
            let NodeInfo { id, name, address, .. } = reply.me.clone();
            members.push(PeerAddress { id, name, address });
        } else if reply.me.voter && reply.me.cluster == me.cluster {
            founders.insert(reply.me.id, reply.me.clone());
        }
    }
    if !members.is_empty() {
        leaders.extend(members);
        return Step::Join(leaders);
    }
    // Two data directories with one name would be two voters of the same node.
    let mut names: Vec<&str> = founders.values().map(|founder| founder.name.as_str()).collect();
    names.sort_unstable();
    let distinct = names.windows(2).all(|pair| pair[0] != pair[1]);
    let enough = founders.len() >= usize::try_from(me.expect).unwrap_or(usize::MAX);
    let equal = founders.values().all(|founder| founder.expect == me.expect);
    let first = founders.keys().next() == Some(&me.id);
    if me.voter && !me.initialized && enough && distinct && equal && first {
        return Step::Bootstrap(founders.into_values().collect());
    }
    Step::Wait
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::SupportedVersions;

    fn node(id: u64) -> NodeInfo {
        NodeInfo {
            id,
            name: format!("n{id}"),
            address: format!("h{id}:1"),
            cluster: "c".into(),
            voter: true,
            expect: 3,
            initialized: false,
            reads: SupportedVersions::current(),
            ephemeral_timeout_ms: None,
        }
    }

    fn reply_from(me: NodeInfo) -> DiscoveryReply {
        DiscoveryReply { me, leader: None }
    }

    fn founders(step: &Step) -> Option<Vec<u64>> {
        match step {
            Step::Bootstrap(founders) => Some(founders.iter().map(|founder| founder.id).collect()),
            _ => None,
        }
    }

    #[test]
    fn node_with_lowest_id_bootstraps_the_group() {
        let replies = [reply_from(node(2)), reply_from(node(3))];
        assert_eq!(founders(&decide(&node(1), &replies)), Some(vec![1, 2, 3]));
        assert_eq!(decide(&node(4), &replies), Step::Wait, "not the lowest");
        assert_eq!(decide(&node(1), &replies[..1]), Step::Wait, "too few");
        let single = NodeInfo { expect: 1, ..node(1) };
        assert_eq!(founders(&decide(&single, &[])), Some(vec![1]));
    }

    #[test]
    fn nodes_that_do_not_match_are_left_out() {
        let learner = NodeInfo { voter: false, ..node(3) };
        let stranger = NodeInfo { cluster: "other".into(), ..node(3) };
        let twin = NodeInfo { name: "n2".into(), ..node(3) };
        let unequal = NodeInfo { expect: 2, ..node(3) };
        for odd in [learner, stranger, twin, unequal] {
            assert_eq!(decide(&node(1), &[reply_from(node(2)), reply_from(odd)]), Step::Wait);
        }
        let me = NodeInfo { voter: false, ..node(1) };
        assert_eq!(decide(&me, &[reply_from(node(2)), reply_from(node(3)), reply_from(node(4))]), Step::Wait);
    }

    #[test]
    fn existing_group_is_joined() {
        let member = NodeInfo { initialized: true, ..node(3) };
        let leader = PeerAddress { id: 9, name: "n9".into(), address: "h9:1".into() };
        let reply = DiscoveryReply { me: member, leader: Some(leader.clone()) };
        let Step::Join(contacts) = decide(&node(1), &[reply_from(node(2)), reply_from(node(4)), reply]) else {
            panic!("must join")
        };
        assert_eq!((contacts.len(), contacts[0].clone()), (2, leader));
    }
}
