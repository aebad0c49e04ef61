//! Makes a test from a completed execution.
//!
//! The execution is recorded with its secrets masked, and replayed with the workflow as it is now. The test expects what
//! the replay does, so it passes. Where that differs from the execution, there is a warning.

mod recording;
mod replay;

use std::sync::Arc;

use api::test_files::{TestDatastore, WORKFLOW_TESTS};
use api::workflow_tests::ExportedTest;
use domain::datastore::{self, DatastoreCaller};
use domain::rendering::fixed_settings::PackSettings;
use domain::rendering::pack_config::masked_config;
use domain::{DomainError, Result, Services};
use expr::{KeyLookup, KeyRequest};
use model::schema::MASK;
use model::{Execution, Principal, Scope};
use serde_json::Value;

use self::recording::Recording;
use self::replay::ReplayOutcome;
use crate::InstalledWorkflow;
use crate::environment::key_name;
use crate::installed::compute;

/// Maximum number of replays. Each may stop at another datastore key that the test lacks.
const MAX_REPLAYS: usize = 100;

/// Returns the test. Executions don't record the datastore, so it has the current values of the keys that `key_reader`
/// may view.
pub async fn export(
    services: &Services,
    workflow: InstalledWorkflow,
    execution: &Execution,
    key_reader: Option<&str>,
) -> Result<ExportedTest> {
    let mut recording = Recording::read(services, &workflow, execution).await?;
    if let Some(user) = key_reader.filter(|_| workflow.definition.contains("config(")) {
        let config =
            masked_config(services, PackSettings::current(workflow.pack.name()), Principal::parse(user), &[]).await?;
        recording.test.config = recording.masker.mask(config.into()).as_object().cloned();
    }
    let recording = Arc::new(recording);
    let (pack, name) = (workflow.pack.name().to_owned(), workflow.plan.action.name.replace('/', "_"));
    let (workflow, mut keys, mut hidden) = (Arc::new(workflow), TestDatastore::default(), Vec::new());
    for _ in 0..MAX_REPLAYS {
        let (replayed, recorded, known) = (workflow.clone(), recording.clone(), keys.clone());
        let missing = match compute(move || replay::replay(&replayed, &recorded, &known)).await? {
            ReplayOutcome::MissingKeys(missing) => missing,
            ReplayOutcome::Test { text, mut warnings } => {
                if !hidden.is_empty() {
                    warnings.push(format!("You may not view these keys, so they are masked: {}.", hidden.join(", ")));
                }
                let comments = warnings.iter().map(|text| format!("# {}\n", text.replace(char::is_control, " ")));
                let content = comments.chain([text]).collect();
                let path = format!("{WORKFLOW_TESTS}/{name}_{}.yaml", &execution.id.to_string()[16..]);
                return Ok(ExportedTest { pack, path, content, warnings });
            }
        };
        for key in missing {
            let reader =
                key_reader.filter(|user| key.scope == Scope::System || execution.datastore_user() == Some(user));
            let value = current_value(services, reader, &key).await?.unwrap_or_else(|| {
                hidden.push(key_name(&key));
                MASK.into()
            });
            let scope = if key.scope == Scope::System { &mut keys.system } else { &mut keys.user };
            scope.get_or_insert_default().insert(key.name, recording.masker.mask(value));
        }
    }
    Err(DomainError::Invalid(format!("The workflow reads more than {MAX_REPLAYS} datastore keys, which is the limit.")))
}

/// Returns null for a key that doesn't exist, and `None` for one that the reader may not view.
async fn current_value(services: &Services, reader: Option<&str>, key: &KeyRequest) -> Result<Option<Value>> {
    let Some(user) = reader else { return Ok(None) };
    Ok(
        match datastore::lookup(services, DatastoreCaller { user: Principal::parse(user), trusted: false }, key).await?
        {
            KeyLookup::Value { secret: true, .. } => Some(MASK.into()),
            KeyLookup::Value { value, .. } => {
                budget::charge(value.len()).map_err(|limit| DomainError::Invalid(limit.to_string()))?;
                Some(value.into())
            }
            KeyLookup::Absent => Some(Value::Null),
            KeyLookup::Refused(_) | KeyLookup::Unknown => None,
        },
    )
}
