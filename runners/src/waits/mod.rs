//! `signal` and `wait`.

use async_trait::async_trait;
use domain::executions::wait::waits::settings;
use domain::executions::wait::waits::signals::{self, NewSignal, SignalOutcome};
use domain::secrets::masking::Masker;
use model::{Execution, Id, OwnedPrincipal, Status};
use serde_json::{Value, json};
use store::StoreExt;

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::text;

/// The scheduler completes waits. Only one that a node of an earlier release has admitted reaches a runner.
pub struct WaitRunner;

#[async_trait]
impl Runner for WaitRunner {
    async fn run(&self, _: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        Err(AttemptError::new("Waits can't be used until all nodes of the cluster are upgraded."))
    }
}

pub struct SignalRunner;

#[async_trait]
impl Runner for SignalRunner {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters = &run.parameters.runner;
        // An empty id is an error: it must not turn into a signal for any run.
        let execution = parameters.get("execution").and_then(Value::as_str).map(str::parse::<Id>).transpose();
        let execution = execution.map_err(|_| AttemptError::new("\"execution\" must be the id of an execution."))?;
        let mut senders = vec![OwnedPrincipal::from(run.principal())];
        if let Some(parent) = run.execution.parent
            && let Some(workflow) = run.services.store.read::<Execution>(parent).await?
        {
            senders.extend(workflow.doc.authors);
        }
        // The receiver doesn't know the sender's secrets, and would show them.
        let masker = Masker::new(&run.secrets.lock());
        let signal = NewSignal {
            name: text(parameters, "name").unwrap_or_default(),
            data: masker.mask(parse_data(parameters.get("data").cloned().unwrap_or_default())),
            query: None,
            execution,
            senders,
            keep: settings::keep(parameters.get("keep").unwrap_or(&Value::Null))?,
        };
        let result = match signals::send(run.services, signal).await? {
            SignalOutcome::Delivered => json!({"delivered": true}),
            SignalOutcome::KeptUntil(time) => json!({"delivered": false, "kept_until": time}),
        };
        Ok(AttemptOutcome::new(Status::Succeeded, result))
    }
}

/// The command line and the templates of rules pass objects and lists as text.
fn parse_data(data: Value) -> Value {
    let spelled = data.as_str().filter(|text| text.starts_with(['{', '[']));
    spelled.and_then(|text| pycompat::literal::parse_any(text).ok()).unwrap_or(data)
}
