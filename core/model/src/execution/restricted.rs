//! The input of restricted callers: those who may only run an action, as its team's operators or through a share or an offer.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{Id, OwnedPrincipal};

/// The parts of an execution that restricted callers have chosen, directly or through the workflows above it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RestrictedInput {
    pub callers: BTreeSet<OwnedPrincipal>,
    /// Parameters that they have set themselves.
    pub given: BTreeSet<String>,
    /// These, and the parameters that may be computed from their values.
    pub affected: BTreeSet<String>,
    /// Executions whose `given` values contain syntax: this one, or workflows above it. The values may be secret, so they
    /// aren't copied.
    pub sources: BTreeSet<Id>,
}
