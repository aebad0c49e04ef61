//! Authors of a workflow that begins. Its execution names them, so that their rights limit its tasks.

use std::path::Path;

use domain::access::rights;
use domain::executions;
use domain::rendering::authorship::{self, SavedContent};
use model::OwnedPrincipal;

use super::handoff::HandoffError;
use crate::runner::{Attempt, AttemptError};

/// Finds the authors of a saved workflow, whose definition was read from `file`, and stores them in its execution.
/// Returns those whom roles limit.
pub(super) async fn store_authors(
    run: &Attempt<'_>,
    pack: &Path,
    file: &Path,
    text: &str,
) -> Result<Vec<OwnedPrincipal>, HandoffError> {
    if !run.services.rbac.is_on() {
        return Ok(Vec::new());
    }
    let (pack, file) =
        tokio::try_join!(tokio::fs::canonicalize(pack), tokio::fs::canonicalize(file)).map_err(AttemptError::from)?;
    let content = SavedContent::from_file(&run.action.pack, file.strip_prefix(pack).unwrap_or(&file), text.as_bytes());
    let authors = authorship::authors(run.services, run.action, content).await?;
    if authors != run.execution.authors {
        executions::update(run.services, run.execution.id, |execution, _| {
            execution.authors.clone_from(&authors);
            Ok(true)
        })
        .await?;
    }
    Ok(rights::limited(run.services, &authors).await?)
}
