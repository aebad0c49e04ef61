//! Decides whether the other nodes of a cluster can do without this one.

use model::cluster::node_warning::NodeWarning;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PeerState {
    Up,
    Stopping,
    Down,
}

/// Another member of the group.
#[derive(Debug, Clone)]
pub struct Peer {
    pub name: String,
    pub is_voter: bool,
    pub state: PeerState,
}

/// The reason why a node may not restart now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Obstacle {
    /// The group doesn't answer this node.
    NoMajority,
    /// Too few other voters are up. These are down.
    VotersDown(Vec<String>),
    /// This node restarts or stops.
    OtherRestart(String),
}

impl Obstacle {
    /// Requires that the peers which are up form a majority of the voters. A group of one or two voters can never spare
    /// one. In such a group, it is enough that all other voters are up: the node then finds a majority when it starts
    /// again.
    pub fn find(is_voter: bool, peers: &[Peer]) -> Option<Self> {
        if let Some(stopping) = peers.iter().find(|peer| peer.state == PeerState::Stopping) {
            return Some(Self::OtherRestart(stopping.name.clone()));
        }
        let (up, down): (Vec<_>, Vec<_>) =
            peers.iter().filter(|peer| peer.is_voter).partition(|peer| peer.state == PeerState::Up);
        let others = up.len() + down.len();
        let voters = others + usize::from(is_voter);
        let majority = voters / 2 + 1;
        (up.len() < majority.min(others)).then(|| Self::VotersDown(down.iter().map(|peer| peer.name.clone()).collect()))
    }

    /// Returns the warning, which routes report once the wait is overdue.
    pub fn warning(&self, is_overdue: bool) -> NodeWarning {
        let text = match self {
            Self::NoMajority => "The node keeps working, and restarts once the other nodes have a majority. It has no \
                                 contact with a majority now, and couldn't start again."
                .to_owned(),
            Self::VotersDown(down) => format!(
                "The node keeps working, and restarts once the other nodes have a majority. Down or cut off: {}.",
                down.join(", ")
            ),
            Self::OtherRestart(node) => {
                format!("Nodes restart one at a time. The node keeps working while {node} restarts or stops.")
            }
        };
        let title = if is_overdue { "Restart blocked" } else { "Restart pending" };
        NodeWarning { is_routine: !is_overdue, ..NodeWarning::new(title, text) }
    }
}

#[cfg(test)]
mod tests {
    use super::PeerState::{Down, Stopping, Up};
    use super::*;

    fn peers(voters: &[PeerState], learners: &[PeerState]) -> Vec<Peer> {
        let all = voters.iter().map(|state| (true, *state)).chain(learners.iter().map(|state| (false, *state)));
        all.zip(2..).map(|((is_voter, state), number)| Peer { name: format!("n{number}"), is_voter, state }).collect()
    }

    #[test]
    fn restart_needs_a_majority_of_other_voters() {
        let down = |names: &[&str]| Some(Obstacle::VotersDown(names.iter().map(ToString::to_string).collect()));
        for (is_voter, peers, expected) in [
            (true, peers(&[], &[Down]), None),
            (true, peers(&[Up], &[]), None),
            (true, peers(&[Down], &[Up]), down(&["n2"])),
            (true, peers(&[Up, Up], &[Down]), None),
            (true, peers(&[Up, Down], &[Up]), down(&["n3"])),
            (true, peers(&[Up, Up, Down], &[]), down(&["n4"])),
            (true, peers(&[Up, Up, Up, Down], &[]), None),
            (true, peers(&[Up, Up, Down, Down], &[]), down(&["n4", "n5"])),
            (false, peers(&[Up, Up, Down], &[]), None),
            (false, peers(&[Up, Down, Down], &[]), down(&["n3", "n4"])),
            (true, peers(&[Up, Up], &[Stopping]), Some(Obstacle::OtherRestart("n4".to_owned()))),
        ] {
            assert_eq!(Obstacle::find(is_voter, &peers), expected, "{is_voter} {peers:?}");
        }
    }
}
