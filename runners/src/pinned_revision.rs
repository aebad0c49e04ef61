//! The files and the virtualenv of the revision with which a workflow started.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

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
        match (self.pinned_revision(), revision_of(pack, &active)) {
            (pinned, current) if pinned == current => {}
            (_, current) if self.execution.parent.is_none() && self.execution.action_is_workflow => {
                // The pack has changed since the request. The workflow starts now, with the active revision.
                let packs = BTreeMap::from_iter(current.map(|current| (pack.clone(), current)));
                Box::pin(executions::update(self.services, self.execution.id, |execution, since| {
                    execution.pinned = Some(Box::new(PinnedRevisions { since, packs: packs.clone() }));
                    Ok(true)
                }))
                .await?;
            }
            (Some(pinned), Some(_)) => match Box::pin(activation::unpacked(self.services, pack, pinned)).await? {
                Some(directory) => return Ok(tokio::fs::canonicalize(directory).await?),
                None => tracing::warn!(pack, %pinned, "a task runs with the current revision, because its own is gone"),
            },
            _ => {}
        }
        Ok(active)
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
