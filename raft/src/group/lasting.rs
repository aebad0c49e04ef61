//! The parts of the state that only grow, and that a node must still know while its log is closed.

use crate::state::{RefusedCertificates, State};

#[derive(Debug, Clone, Default)]
pub struct LastingFacts {
    /// See [`State::agreed_version`]. A lower one would make the node store secrets and start scripts as an older release does.
    pub version: u16,
    pub refused_certificates: RefusedCertificates,
}

impl LastingFacts {
    pub fn of(state: &State) -> Self {
        Self { version: state.agreed_version(), refused_certificates: state.refused_certificates.clone() }
    }

    /// Keeps the newer of each fact. A log that was just reopened may not have caught up yet.
    pub fn merge(&mut self, other: &Self) {
        self.version = self.version.max(other.version);
        for (name, issued_before) in other.refused_certificates.iter() {
            self.refused_certificates.refuse(name, issued_before);
        }
    }
}
