//! Beginning of workflows of `action-chain`.

use domain::access::rights;
use domain::executions::basis::Basis;
use domain::executions::run::workflow_config::{has_secrets, workflow_config};
use model::{OwnedPrincipal, texts};
use serde_json::{Value, json};
use workflow::chain::{Begin, Definition};

use super::Workflows;
use super::authors::store_authors;
use super::handoff::HandoffError;
use super::origins::{self, CHAIN_CONTEXT};
use crate::runner::{Attempt, AttemptError};

impl Workflows {
    pub(super) async fn begin_chain(&self, run: &mut Attempt<'_>) -> Result<(), HandoffError> {
        let mut authors = rights::limited(run.services, &run.execution.authors).await?;
        let (place, text) = match run.draft().await? {
            Some(draft) => ("the draft".to_owned(), Ok(draft)),
            None => {
                let pack = run.pack_directory().await?;
                let file = run.entry_file(&pack)?;
                let text = tokio::fs::read_to_string(&file).await;
                if let Ok(text) = &text {
                    authors = store_authors(run, &pack, &file, text).await?;
                }
                (file.display().to_string(), text)
            }
        };
        let definition = parse(text).map_err(|AttemptError(error)| {
            refused(&format!("Failed to parse action chain definition from \"{place}\": {error}"))
        })?;
        if definition.first().is_none() {
            return Err(refused(&format!("Failed to find default node in {}.", run.action.name)));
        }
        domain::executions::pools::require_support(
            run.services,
            definition.chain.iter().any(|node| node.pool.is_some()),
        )?;
        Ok(self.engine.begin_chain(begin(run, definition, &authors).await?).await?)
    }
}

fn refused(error: &str) -> HandoffError {
    HandoffError::Refused(json!({"error": error, "traceback": error}))
}

fn parse(text: std::io::Result<String>) -> Result<Definition, AttemptError> {
    Ok(Definition::read(pycompat::yaml::load(&text?)?)?)
}

/// `authors` are those of the chain whom roles limit.
async fn begin(
    run: &mut Attempt<'_>,
    definition: Definition,
    authors: &[OwnedPrincipal],
) -> Result<Begin, AttemptError> {
    let execution = run.execution;
    let mut parent = execution.context.clone();
    parent.execution_id.set(execution.id);
    let settings = Basis::of(run.services, execution).await?.settings(run.services).await?;
    let config = Box::pin(workflow_config(run.services, execution, &settings, authors)).await?;
    let untrusted = origins::at_start(run, CHAIN_CONTEXT);
    Ok(Begin {
        id: execution.workflow_id(),
        execution: execution.id,
        definition,
        parameters: std::mem::take(&mut run.parameters.action),
        context: execution.context.to_object(),
        parent: parent.to_object(),
        has_secrets: run.has_secrets() || has_secrets(run.services, execution, &config).await?,
        config,
        has_limited_authors: !authors.is_empty(),
        requires_keys: run.execution.behavior.requires_keys,
        display_published: run.parameters.runner.get("display_published") != Some(&Value::Bool(false)),
        skip_notify: texts(run.parameters.runner.get("skip_notify")),
        notify: execution.notify.clone(),
        untrusted: untrusted.variables,
        marks: untrusted.marks,
    })
}
