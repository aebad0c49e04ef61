//! `squall self-check`: asks the node on this host to do one thing of each kind, and reports what works.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use api::actions::GetAction;
use api::executions::{CreateExecution, GetExecution, NewExecution};
use api::keys::{DeleteKey, GetKey, KeyValuePairInput, SetKey};
use api_client::IntoRequest;
use model::{Object, Status};

use super::{LocalAccess, LocalNode};
use crate::api_client::ApiClient;
use crate::command::print;

/// Longest time for one execution. Python needs several seconds for its first start on a slow machine.
const EXECUTION_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const TOKEN_TTL: Duration = Duration::from_secs(600);

/// A workflow of the pack `examples`, which is only registered on request.
const WORKFLOW: &str = "examples.orquesta-basic";

/// Runs all checks, and fails if one of them fails.
pub async fn run(node: &LocalNode) -> Result<()> {
    let api = &LocalAccess::open(node, TOKEN_TTL)?.client()?;
    let mut failures = 0;
    let mut report = |name: &str, outcome: Result<()>| {
        failures += usize::from(outcome.is_err());
        print(&outcome.map_or_else(|error| format!("FAILED  {name}: {error:#}"), |()| format!("ok      {name}")))
    };
    let command = || Object::from_iter([("cmd".to_owned(), "true".into())]);
    report("run a shell action", execute(api, "core.local", command()).await)?;
    report("run a Python action", execute(api, "core.uuid", Object::new()).await)?;
    if api.send(GetAction { reference: WORKFLOW.to_owned() }).await.is_ok() {
        report("run a workflow", execute(api, WORKFLOW, command()).await)?;
    }
    report("write and read a datastore key", use_datastore(api).await)?;
    ensure!(failures == 0, "{failures} checks failed");
    Ok(())
}

/// Runs an action and waits until it has succeeded.
async fn execute(api: &ApiClient, action: &str, parameters: Object) -> Result<()> {
    let execution = NewExecution { action: action.to_owned(), parameters: Some(parameters), ..NewExecution::default() };
    let id = api.call(CreateExecution.body(&execution)).await?.id;
    let began = Instant::now();
    loop {
        match api.call(GetExecution { id: id.to_string() }).await?.status {
            Status::Succeeded => return Ok(()),
            status if status.is_completed() => {
                return Err(anyhow!("{action} is {status}: st2 execution get {id}"));
            }
            status if began.elapsed() > EXECUTION_TIMEOUT => {
                return Err(anyhow!("{action} is still {status}: st2 execution get {id}"));
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

async fn use_datastore(api: &ApiClient) -> Result<()> {
    let name = format!("squall-self-check-{}", std::process::id());
    let input = KeyValuePairInput { name: name.clone(), value: "1".to_owned(), ..KeyValuePairInput::default() };
    api.call(SetKey { name: name.clone() }.body(&input)).await?;
    let key = api.call(GetKey { name: name.clone() }).await?;
    api.send(DeleteKey { name: name.clone() }).await?;
    if key.value == input.value { Ok(()) } else { Err(anyhow!("the key {name} was read back with a different value")) }
}
