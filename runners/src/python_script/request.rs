//! Request for the child (see `sdk/python/squall_host/child.py`).

use std::path::Path;

use domain::executions::basis::Basis;
use domain::rendering::pack_config;
use serde_json::{Value, json};

use super::interpreter::{Interpreter, is_system};
use crate::process::SystemUser;
use crate::process::spawn::Environment;
use crate::runner::{Attempt, AttemptError};
use crate::shell::execute::{text, user_environment};

#[derive(serde::Serialize)]
struct Request<'a> {
    /// Borrowed, because they may be large.
    parameters: &'a model::Object,
    #[serde(flatten)]
    settings: Value,
}

/// Builds the request as JSON.
pub async fn build(
    run: &Attempt<'_>,
    pack_directory: &Path,
    interpreter: &Interpreter,
) -> Result<Vec<u8>, AttemptError> {
    let pack = &run.action.pack;
    let file = run.entry_file(pack_directory)?;
    let basis = Basis::of(run.services, run.execution).await?;
    let fixed = basis.settings(run.services).await?;
    let config =
        Box::pin(pack_config::pack_config_with(run.services, fixed.of(pack), basis.principal, run.external_secrets))
            .await?;
    let secrets = pack_config::config_secrets(run.services, pack, &config).await?;
    run.secrets.lock().extend(&secrets);
    let options = &run.host.options.python;
    // `DEBUG`, the parameter's default, stands for the configured level.
    let log_level = match text(&run.parameters.runner, "log_level") {
        None | Some("DEBUG") => options.log_level.as_str(),
        Some(level) => level,
    };
    let mut path = interpreter.import_path(options, pack, pack_directory);
    if !is_system(pack) {
        path.push(pack_directory.join("actions").join("lib"));
    }
    // Added to the environment with which the interpreter was started.
    let mut given: Environment = crate::sdk::settings(&run.services.settings).into_iter().collect();
    given.extend(run.host.python.user_of(interpreter)?.into_iter().flat_map(SystemUser::variables));
    user_environment(&run.parameters.runner, &mut given)?;
    given.retain(|name, _| !name.eq_ignore_ascii_case("PYTHONPATH"));
    let debug = run.parameters.runner.get("debug") == Some(&Value::Bool(true));
    given.extend(run.environment(debug).await?);
    if let Some(token) = given.get("ST2_ACTION_AUTH_TOKEN").cloned() {
        given.insert("ST2_AUTH_TOKEN".to_owned(), token);
    }
    given.extend(run.host.options.api.variables(&run.services.settings.base_path));
    let sdk = &run.host.options.python.sdk_path;
    interpreter.set_search_paths(&mut given, &run.host.environment, &path, sdk);
    given.retain(|name, value| !run.host.python.has_variable(name, value));
    let settings = json!({
        "file_path": file,
        "pack": pack,
        "user": run.user(),
        "config": config,
        "log_level": log_level,
        "env": given,
        "path": path,
        "limits": options.limits(),
        "become": run.host.python.user_to_become(interpreter)?,
        "packages": run.host.python.awaited_packages(pack, interpreter),
    });
    Ok(serde_json::to_vec(&Request { parameters: &run.parameters.action, settings })?)
}
