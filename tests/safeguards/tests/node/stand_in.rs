//! The runner of the generated actions. It records that it ran, and ends as its parameter `behavior` says.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use model::{Id, Status};
use parking_lot::Mutex;
use runners::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use serde_json::Value;
use tokio::sync::oneshot;

use super::journal::{Entry, Input, Journal};
use crate::scenario::{Behavior, LIST_HOSTS, SCRIPT};

/// It replaces a real runner, because registration lets only those receive files.
pub const RUNNER_TYPE: &str = r#"{"name": "local-shell-cmd", "runner_module": "stand_in", "runner_parameters": {}}"#;

pub const REMOTE_TYPE: &str =
    r#"{"name": "remote-shell-cmd", "runner_module": "stand_in", "runner_parameters": {"hosts": {"type": "string"}}}"#;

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
        let mut input: Box<Input> = serde_json::from_value(parameters.clone())?;
        input.principal = serde_json::from_value(run.principal().to_string().into())?;
        input.script = tokio::fs::read_to_string(run.pack_directory().await?.join(SCRIPT)).await?;
        for item in
            run.parameters.runner.get("hosts").and_then(Value::as_str).into_iter().flat_map(|list| list.split(','))
        {
            let name = item.trim_start_matches("host:");
            let selected = run.execution.selection.as_ref().and_then(|selection| selection.hosts.get(name));
            input.hosts.insert(name.to_owned(), selected.map(|host| host.login.describe(name)).unwrap_or_default());
        }
        if let Some(path) = &input.report {
            input.report = Some(tokio::fs::read_to_string(path).await?);
        }
        self.journal.push(run.services.now(), Entry::Ran { id, input });
        let status = match serde_json::from_value(parameters["behavior"].clone())? {
            Behavior::Succeed => Status::Succeeded,
            Behavior::Fail => Status::Failed,
            Behavior::Hold => {
                let (sender, finished) = oneshot::channel();
                self.held.lock().insert(id, sender);
                tokio::select! {
                    status = finished => status?,
                    reason = run.stop.next() => reason.status(),
                }
            }
        };
        // Like a careless script, it repeats its secrets in its result.
        Ok(AttemptOutcome::new(status, parameters))
    }
}
