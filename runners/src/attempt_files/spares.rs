//! Output directories that stayed empty. Most do, and renaming one costs a fraction of removing and creating it.

use std::collections::VecDeque;

use model::Execution;
use parking_lot::Mutex;

use super::directory::{Directory, FileOwner};

const MAX_SPARES: usize = 128;

/// The runs that may have one directory in turn. A process that outlives its action may still have it open, so they
/// are runs of one action, with the same rights.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SpareKey {
    pub owner: FileOwner,
    action: String,
    root_action: Option<String>,
    user: Option<String>,
}

impl SpareKey {
    pub fn new(owner: FileOwner, execution: &Execution) -> Self {
        let (action, root_action) = (execution.action.clone(), execution.root_action.clone());
        Self { owner, action, root_action, user: execution.user().map(str::to_owned) }
    }
}

/// The most recent ones, oldest first.
#[derive(Debug, Default)]
pub struct SpareDirectories(Mutex<VecDeque<(SpareKey, Directory)>>);

impl SpareDirectories {
    pub(super) fn take(&self, key: &SpareKey) -> Option<Directory> {
        let mut spares = self.0.lock();
        let index = spares.iter().rposition(|(own, _)| own == key)?;
        spares.remove(index).map(|(_, directory)| directory)
    }

    pub(super) fn put(&self, key: SpareKey, directory: Directory) {
        let mut spares = self.0.lock();
        if spares.len() >= MAX_SPARES {
            spares.pop_front();
        }
        spares.push_back((key, directory));
    }
}
