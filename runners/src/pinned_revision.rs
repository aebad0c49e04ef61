//! The files and the virtualenv of the revision with which a workflow started.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use content::former_actions;
use content::install::sync::VIRTUALENV_BUILD_TIMEOUT;
use content::install::virtualenv::{self, BuildRequest};
use content::install::{activation, revision_of};
use domain::executions;
use model::{Id, PinnedRevisions};

use crate::python_script::interpreter::Interpreter;
use crate::runner::{Attempt, AttemptError};

impl Attempt<'_> {
    fn pinned_revision(&self) -> Option<Id> {
        self.execution.pinned.as_ref()?.packs.get(&self.action.pack).copied()
    }

    /// Returns the directory of the execution's revision, given the `active` one. A local override takes precedence.
    pub(crate) async fn pinned_directory(&self, active: PathBuf) -> Result<PathBuf, AttemptError> {
        let pack = &self.action.pack;
        let is_root_workflow = self.execution.parent.is_none() && self.execution.action_is_workflow;
        let Some(current) = revision_of(pack, &active) else {
            if is_root_workflow {
                self.pin(None).await?;
            }
            return Ok(active);
        };
        // A workflow that starts now runs the active revision, even if the pack has changed since the request.
        let revision = match self.pinned_revision().filter(|_| !is_root_workflow) {
            Some(pinned) => pinned,
            None if self.has_entry_point(&active).await => current,
            None => Box::pin(former_actions::last_revision(self.services, self.action)).await?.unwrap_or(current),
        };
        if is_root_workflow {
            self.pin(Some(revision)).await?;
        }
        if revision != current {
            match Box::pin(activation::unpacked(self.services, pack, revision)).await? {
                Some(directory) => return Ok(tokio::fs::canonicalize(directory).await?),
                None => {
                    tracing::warn!(pack, %revision, "a task runs with the current revision, because its own is gone")
                }
            }
        }
        Ok(active)
    }

    async fn has_entry_point(&self, directory: &Path) -> bool {
        let file = &self.action.entry_point;
        file.is_empty() || tokio::fs::try_exists(directory.join("actions").join(file)).await.unwrap_or(true)
    }

    /// Records the revision with which a workflow starts.
    async fn pin(&self, revision: Option<Id>) -> Result<(), AttemptError> {
        if self.pinned_revision() != revision {
            let packs = BTreeMap::from_iter(revision.map(|revision| (self.action.pack.clone(), revision)));
            Box::pin(executions::update(self.services, self.execution.id, |execution, _| {
                let since = execution.start_timestamp;
                execution.pinned = Some(Box::new(PinnedRevisions { since, packs: packs.clone() }));
                Ok(true)
            }))
            .await?;
        }
        Ok(())
    }

    /// Returns the Python interpreter for the files in `pack_directory`. A pinned revision with other requirements than
    /// the active one has its own virtualenv, which is built again if it has expired.
    pub(crate) async fn interpreter(&self, pack_directory: &Path) -> Result<Interpreter, AttemptError> {
        let (pack, mut environment) = (self.action.pack.as_str(), None);
        if self.pinned_revision().is_some()
            && revision_of(pack, pack_directory).is_some()
            && virtualenv::differs_from_active(&self.services.settings, pack, pack_directory).await?
        {
            let order = BuildRequest { pack, pack_directory, anew: false, timeout: VIRTUALENV_BUILD_TIMEOUT };
            environment = Box::pin(virtualenv::build(&self.install_context().await?, order)).await?;
        }
        self.host.python.interpreter(self.services, pack, pack_directory, environment).await
    }
}
