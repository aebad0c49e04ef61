//! Tests of a workflow whose pack is on a node.

use std::path::PathBuf;
use std::sync::Arc;

use api::test_files::WORKFLOW_TESTS;
use api::workflow_tests::WorkflowTestReport;
use domain::services::catalog::Plan;
use domain::{DomainError, Result, Services};
use model::{Action, WorkflowLanguage};
use store::{Query, StoreExt};
use workflow::orquesta::{Definition, Document};
use workflow::source::Source;

use crate::pack::{MAX_FILE_BYTES, entry_file};
use crate::secret_references::with_stand_ins;
use crate::{Suite, TestedPack};

#[derive(Debug)]
pub struct InstalledWorkflow {
    pub(crate) pack: TestedPack,
    pub(crate) plan: Arc<Plan>,
    /// Path of the definition in the pack.
    pub(crate) file: String,
    pub(crate) definition: String,
}

impl InstalledWorkflow {
    /// Reads an action's workflow from the `directory` of its pack, unless a `draft` replaces it, and looks up the actions
    /// of its tasks.
    pub async fn load(services: &Services, plan: Arc<Plan>, directory: PathBuf, draft: Option<String>) -> Result<Self> {
        if WorkflowLanguage::from_runner_type(&plan.runner.name) != Some(WorkflowLanguage::Orquesta) {
            let text = format!("Action \"{}\" is not an Orquesta workflow.", plan.action.reference);
            return Err(DomainError::Invalid(text));
        }
        if draft.as_ref().is_some_and(|draft| draft.len() > MAX_FILE_BYTES) {
            let text = format!("The definition is larger than the limit of {} MiB.", MAX_FILE_BYTES >> 20);
            return Err(DomainError::Invalid(text));
        }
        let (mut workflow, mut references) = compute(move || {
            let (mut pack, file) = (TestedPack::open(&directory)?, entry_file(&plan.action));
            pack.dir.name.clone_from(&plan.action.pack);
            let definition = draft.clone().map_or_else(|| pack.read_text(&file), Ok)?;
            // The tests report an invalid definition.
            let document = match Source::load(&definition, None) {
                Ok(Source::Steps(file)) => Some(file.steps.translate(&definition)),
                Ok(Source::Orquesta(written)) => Document::from_value(written).ok(),
                Ok(Source::Chain(_) | Source::Mistral(_)) | Err(_) => None,
            };
            let tasks = document.map(|document| Definition::read(&document).tasks);
            let references: Vec<_> = tasks.unwrap_or_default().into_values().filter_map(|task| task.action).collect();
            Ok((Self { pack, plan: plan.clone(), file, definition }, references))
        })
        .await?;
        let (query, mut after) = (Query::eq("pack", workflow.pack.name()), None);
        while let Some(page) = services.store.next_page::<Action>(query.clone(), &mut after).await? {
            let running_it = page.into_iter().filter(|action| entry_file(action) == workflow.file);
            references.extend(running_it.map(|action| action.doc.reference));
        }
        for reference in references {
            let plan = services.catalog.plan(&reference).await?;
            workflow.pack.actions.extend(plan.map(|plan| (reference, with_stand_ins(plan))));
        }
        Ok(workflow)
    }

    /// Runs the workflow's tests as one unit of work.
    pub async fn run_tests(self) -> Result<WorkflowTestReport> {
        compute(move || {
            let (mut suite, mut tests) = (Suite::for_workflow(&self.pack, &self.file, &self.definition), Vec::new());
            for file in TestedPack::test_files(&self.pack.dir.path, WORKFLOW_TESTS)? {
                let result = suite.run(&file);
                let bytes = serde_json::to_string(&result).map_or(0, |text| text.len());
                budget::charge(bytes)
                    .and_then(|()| budget::check_time())
                    .map_err(|limit| format!("The tests stopped at {file}: {limit}. Use `squall pack test`."))?;
                tests.extend(result);
            }
            Ok(WorkflowTestReport { tests, coverage: suite.coverage(&self.file) })
        })
        .await
    }
}

/// Runs a unit of work on a thread that may block.
pub(crate) async fn compute<T: Send + 'static>(work: impl FnMut() -> Result<T, String> + Send + 'static) -> Result<T> {
    let done = tokio::task::spawn_blocking(move || budget::wait::compute_blocking(work)).await;
    done.map_err(|error| DomainError::Internal(format!("The test can't run: {error}")))?.map_err(DomainError::Invalid)
}
