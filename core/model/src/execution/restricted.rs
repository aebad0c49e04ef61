//! The record of restricted callers' input that release 0.5.0 stores. It is written only while such nodes may read it.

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
