//! The runner of the generated actions. It records that it ran, and ends as its parameter `behavior` says.
//!
//! Work on hosts is durable: after a crash, it is found again instead of being started.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use domain::executions::run::remote_work;
use domain::secrets::masking::SecretTexts;
use model::execution::remote_work::RemoteWork;
use model::{Id, Status};
use parking_lot::Mutex;
use runners::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use serde_json::Value;
use tokio::sync::oneshot;

use super::journal::{Entry, Input, Journal};
use crate::scenario::{Behavior, LIST_HOSTS, PRINTED_SECRET, SCRIPT};

/// It replaces a real runner, because registration lets only those receive files.
pub const RUNNER_TYPE: &str = r#"{"name": "local-shell-cmd", "runner_module": "stand_in", "runner_parameters": {}}"#;

pub const REMOTE_TYPE: &str = r#"{"name": "remote-shell-cmd", "runner_module": "stand_in",
    "runner_parameters": {"hosts": {"type": "string"}, "durable": {"type": "boolean"}}}"#;

pub const REBOOT_TYPE: &str =
    r#"{"name": "remote-reboot", "runner_module": "stand_in", "runner_parameters": {"hosts": {"type": "string"}}}"#;

pub const COPY_TYPE: &str =
    r#"{"name": "remote-copy", "runner_module": "stand_in", "runner_parameters": {"source_host": {"type": "string"}}}"#;

pub const SCRIPT_TYPE: &str = include_str!("../../../../runners/src/local_shell/local_shell_script.json");

pub struct StandIn {
    journal: Arc<Journal>,
    held: Mutex<HashMap<Id, oneshot::Sender<Status>>>,
}

impl StandIn {
    pub fn new(journal: Arc<Journal>) -> Self {
        Self { journal, held: Mutex::default() }
    }

    pub fn is_held(&self, id: Id) -> bool {
        self.held.lock().get(&id).is_some_and(|sender| !sender.is_closed())
    }

    pub fn finish(&self, id: Id, status: Status) {
        if let Some(sender) = self.held.lock().remove(&id) {
            // The action may have been stopped.
            let _ = sender.send(status);
        }
    }
}

#[async_trait]
impl Runner for StandIn {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let (id, parameters) = (run.execution.id, Value::Object(run.parameters.action.clone()));
        if run.execution.action == LIST_HOSTS {
            return Ok(AttemptOutcome::new(Status::Succeeded, parameters));
        }
        if run.action.step_script().is_some() {
            let file = tokio::fs::read_to_string(parameters["FILE"].as_str().unwrap_or_default()).await?;
            let result = serde_json::json!({"return_code": 0, "stdout": format!("{PRINTED_SECRET} of {file}")});
            return Ok(AttemptOutcome::new(Status::Succeeded, result));
        }
        let known = self.journal.scripts.lock().get(&id).copied();
        if known.is_none() {
            self.start(run, &parameters).await?;
        }
        let status = match (known.flatten(), serde_json::from_value(parameters["behavior"].clone())?) {
            (Some(status), _) => status,
            (None, Behavior::Succeed) => Status::Succeeded,
            (None, Behavior::Fail) => Status::Failed,
            (None, Behavior::Hold) => {
                let (sender, finished) = oneshot::channel();
                self.held.lock().insert(id, sender);
                tokio::select! {
                    status = finished => status?,
                    reason = run.stop.next() => reason.status(),
                }
            }
        };
        self.journal.scripts.lock().entry(id).and_modify(|known| *known = Some(status));
        // Like a careless script, it repeats its secrets in its result.
        Ok(AttemptOutcome::new(status, parameters))
    }
}

impl StandIn {
    async fn start(&self, run: &Attempt<'_>, parameters: &Value) -> Result<(), AttemptError> {
        let id = run.execution.id;
        let mut input: Box<Input> = serde_json::from_value(parameters.clone())?;
        input.principal = serde_json::from_value(run.principal().to_string().into())?;
        input.script = tokio::fs::read_to_string(run.pack_directory().await?.join(SCRIPT)).await?;
        let lists = ["hosts", "source_host"].into_iter().filter_map(|name| run.parameters.runner.get(name)?.as_str());
        for item in lists.flat_map(|list| list.split(',')) {
            let name = item.trim_start_matches("host:");
            let selected = run.execution.selection.as_ref().and_then(|selection| selection.hosts.get(name));
            input.hosts.insert(name.to_owned(), selected.map(|host| host.login.describe(name)).unwrap_or_default());
        }
        if let Some(path) = &input.report {
            // The parameter of a remote action names the place to which its runner would upload the node's copy.
            let copy = run.files.inputs().first().filter(|_| !input.hosts.is_empty());
            let path = copy.map_or(Path::new(path), |copy| &copy.path);
            input.report = Some(tokio::fs::read_to_string(path).await?);
        }
        if run.execution.adoptable {
            let hosts = input.hosts.keys().cloned().collect();
            let work = RemoteWork { hosts, follow_until: Some(run.services.now()), ..RemoteWork::default() };
            remote_work::record(run.services, run.execution, &work, &SecretTexts::default()).await?;
            self.journal.scripts.lock().insert(id, None);
        }
        self.journal.push(run.services.now(), Entry::Ran { id, input });
        Ok(())
    }
}
