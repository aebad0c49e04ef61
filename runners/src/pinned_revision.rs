//! The files and the virtualenv of the revision with which a workflow started.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use content::install::python::virtualenv::{self, BuildRequest};
use content::install::{history, packs_root, revision_of};
use content::registration::former_actions;
use content::revisions::activation;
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

    /// Returns the Python interpreter for the files in `pack_directory`.
    pub(crate) async fn interpreter(&self, pack_directory: &Path) -> Result<Interpreter, AttemptError> {
        let pack = self.action.pack.as_str();
        let environment = match self.pinned_revision().and_then(|_| revision_of(pack, pack_directory)) {
            Some(revision) => Box::pin(self.pinned_virtualenv(revision, pack_directory)).await?,
            None => None,
        };
        self.host.python.interpreter(self.services, pack, pack_directory, environment).await
    }

    /// Returns the virtualenv of a revision with other requirements or settings than the active one. It is built again if
    /// it has expired.
    async fn pinned_virtualenv(&self, revision: Id, directory: &Path) -> Result<Option<Id>, AttemptError> {
        let (services, pack) = (self.services, self.action.pack.as_str());
        let active = tokio::fs::canonicalize(packs_root(&services.settings).join(pack)).await;
        if active.is_ok_and(|active| revision_of(pack, &active) == Some(revision)) {
            return Ok(None);
        }
        let desired = activation::desired_deployment(services, pack).await?;
        let current = desired.map(|desired| desired.origin.python_settings).unwrap_or_default();
        let former = history::python_settings(services, pack, revision).await.map_err(domain::DomainError::from)?;
        let settings = former.as_ref().unwrap_or(&current);
        if *settings == current && !virtualenv::differs_from_active(&services.settings, pack, directory).await? {
            return Ok(None);
        }
        Ok(virtualenv::build(&self.install_context().await?, BuildRequest::new(pack, directory, settings)).await?)
    }
}
