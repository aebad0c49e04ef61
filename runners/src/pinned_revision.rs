//! The files and the virtualenv of the revision with which an execution runs.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use content::install::python::virtualenv::{self, BuildRequest};
use content::install::{history, packs_root, revision_of};
use content::registration::former_actions;
use content::revisions::activation;
use domain::{DomainError, executions};
use model::{Id, PackDeployment, PinnedRevisions};

use crate::python_script::interpreter::Interpreter;
use crate::runner::{Attempt, AttemptError};

impl Attempt<'_> {
    fn pinned_revision(&self) -> Option<Id> {
        self.execution.pinned.as_ref()?.packs.get(&self.action.pack).copied()
    }

    /// Returns the directory of the execution's revision, given the `active` one. A local override takes precedence.
    pub(crate) async fn pinned_directory(&self, active: PathBuf) -> domain::Result<PathBuf> {
        let pack = &self.action.pack;
        let records_revision =
            self.execution.parent.is_none() && (self.execution.action_is_workflow || self.execution.pinned.is_some());
        let Some(current) = revision_of(pack, &active) else {
            if records_revision {
                self.pin(None).await?;
            }
            return Ok(active);
        };
        let is_approved = self.execution.policy_approval.is_some() || !self.execution.consents().is_empty();
        let revision = match self.pinned_revision().filter(|_| self.execution.parent.is_some() || is_approved) {
            Some(pinned) => pinned,
            None => Box::pin(self.starting_revision()).await?.unwrap_or(current),
        };
        if records_revision {
            self.pin(Some(revision)).await?;
        }
        if revision != current {
            match Box::pin(activation::unpacked(self.services, pack, revision)).await? {
                Some(directory) => return tokio::fs::canonicalize(directory).await.map_err(DomainError::invalid),
                None if is_approved => {
                    return Err(DomainError::Invalid(format!(
                        "The approved revision {revision} of pack \"{pack}\" no longer exists."
                    )));
                }
                None => {
                    tracing::warn!(pack, %revision, "a task runs with the current revision, because its own is gone")
                }
            }
        }
        Ok(active)
    }

    /// Returns the registered revision, even if the pack has changed since the request. But if the action is now called
    /// in another way, or is gone, only the files of the request fit it.
    async fn starting_revision(&self) -> domain::Result<Option<Id>> {
        let (catalog, action, requested) = (&self.services.catalog, self.action, self.pinned_revision());
        if requested.is_some() {
            if catalog.revision(&action.pack).await? == requested {
                return Ok(requested);
            }
            // The node that took the request may be ahead of this one.
            catalog.forget::<PackDeployment>();
        }
        let registered = catalog.revision(&action.pack).await?;
        let fitting = match catalog.action(&action.reference).await? {
            Some(now) => requested.filter(|_| {
                (&now.runner_type, &now.entry_point, &now.parameters)
                    != (&action.runner_type, &action.entry_point, &action.parameters)
            }),
            None => former_actions::last_revision(self.services, action).await?.or(requested),
        };
        Ok(fitting.or(registered))
    }

    /// Returns the directory of the execution's revision if its pack was removed.
    pub(crate) async fn removed_directory(&self) -> domain::Result<Option<PathBuf>> {
        let (services, pack) = (self.services, &self.action.pack);
        if let Some(revision) = self.pinned_revision()
            && services.catalog.pack(pack).await?.is_none()
            && let Some(directory) = activation::unpacked(services, pack, revision).await?
        {
            return tokio::fs::canonicalize(directory).await.map(Some).map_err(DomainError::invalid);
        }
        Ok(None)
    }

    /// Returns the directory of the pack whose workflow has this task, in the workflow's revision. `None` if it isn't a task.
    pub(crate) async fn workflow_pack_directory(&self) -> Result<Option<PathBuf>, AttemptError> {
        let Some(parent) = self.execution.parent else { return Ok(None) };
        let Some(workflow) = executions::record::large::read(self.services, parent).await? else { return Ok(None) };
        let Some((pack, _)) = workflow.action.split_once('.') else { return Ok(None) };
        let active = self.active_directory(pack).await;
        let is_inactive = |revision: &Id| {
            !active.as_ref().is_ok_and(|active| revision_of(pack, active).is_none_or(|current| current == *revision))
        };
        let pinned = workflow.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack).copied());
        let Some(revision) = pinned.filter(is_inactive) else { return Ok(Some(active?)) };
        let gone = || AttemptError(format!("The workflow's revision {revision} of pack \"{pack}\" no longer exists."));
        let directory = activation::unpacked(self.services, pack, revision).await?.ok_or_else(gone)?;
        Ok(Some(tokio::fs::canonicalize(directory).await?))
    }

    /// Records the revision with which the execution starts.
    async fn pin(&self, revision: Option<Id>) -> domain::Result<()> {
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
        let environment = match revision_of(pack, pack_directory) {
            Some(revision) => Box::pin(self.pinned_virtualenv(revision, pack_directory)).await?,
            None => None,
        };
        self.host.python.interpreter(self.services, pack, pack_directory, environment, self.team_user().await?).await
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
        let is_desired = desired.as_ref().is_some_and(|desired| desired.content == revision);
        let is_installed = desired.is_some();
        let current = desired.map(|desired| desired.origin.python_settings).unwrap_or_default();
        let former = history::python_settings(services, pack, revision).await.map_err(DomainError::from)?;
        let settings = former.as_ref().filter(|_| !is_desired).unwrap_or(&current);
        if is_installed
            && *settings == current
            && !virtualenv::differs_from_active(&services.settings, pack, directory).await?
        {
            return Ok(None);
        }
        Ok(virtualenv::build(&self.install_context().await?, BuildRequest::new(pack, directory, settings)).await?)
    }
}
