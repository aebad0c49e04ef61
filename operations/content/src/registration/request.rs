//! Requests to register packs, and their options.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use model::{Id, Timestamp};

use super::overrides::Overrides;
use crate::kind::Kind;

#[derive(Debug, Clone)]
pub struct RegisterRequest {
    /// Names of packs; `None` means all.
    pub packs: Option<Vec<String>>,
    /// Kinds of resources; `None` means all.
    pub kinds: Option<Vec<Kind>>,
    /// Fails at the first bad file. Otherwise bad files are skipped and listed in
    /// [`crate::RegistrationCounts::skipped`].
    pub fail_on_failure: bool,
}

#[derive(Debug, Clone, Default)]
pub struct RegisterOptions {
    /// Keeps the resources whose files are gone.
    pub keep_removed: bool,
    /// Leaves resources disabled that users have disabled, unless the value of their files and overrides has changed.
    pub keep_disabled: bool,
    /// Overrides that apply instead of the stored ones, by pack.
    pub overrides: BTreeMap<String, Overrides>,
    /// Teams that apply instead of the stored ones.
    pub teams: Option<Arc<model::Teams>>,
}

/// The change of files that a registration follows.
#[derive(Debug, Clone, Default)]
pub struct FileChanges {
    /// Paths of the only files whose resources are registered; `None` means all. Other resources may have been changed
    /// since they were registered.
    pub only: Option<BTreeSet<String>>,
    /// The revisions that were replaced, by pack.
    pub replaced: BTreeMap<String, Id>,
    /// Directories of revisions that aren't committed yet, by pack.
    pub staged: BTreeMap<String, PathBuf>,
    /// The change whose journal entries the registration removes.
    pub completes: Option<Timestamp>,
}
