//! Secrets that the values of expressions in a past workflow must not show.

use domain::{Denial, DomainError, Services};
use model::Object;
use model::schema::MASK;
use serde_json::{Value, json};
use workflow::orquesta::Definition;
use workflow::orquesta::spec::Task;

/// Returns the parameters that the API doesn't show, as it shows them.
pub(super) fn hidden(parameters: &Object, shown: &Value) -> Object {
    let shown_as = |name: &String| match shown {
        Value::Object(shown) => shown.get(name).cloned().unwrap_or_default(),
        all => all.clone(),
    };
    let shown = parameters.keys().map(|name| (name.clone(), shown_as(name)));
    shown.filter(|(_, value)| value.to_string().contains(MASK)).collect()
}

/// Rejects workflows whose results have secrets only by schema: they can't be masked in values of expressions.
pub(super) async fn refuse_marked_results(services: &Services, definition: &Definition) -> Result<(), DomainError> {
    for (name, task) in &definition.tasks {
        if may_return_secrets(services, task).await? {
            return Err(Denial::SecretResults { task: name.clone() }.into());
        }
    }
    Ok(())
}

async fn may_return_secrets(services: &Services, task: &Task) -> Result<bool, DomainError> {
    let Some(reference) = &task.action else { return Ok(false) };
    let marks_secrets = |schema: &Value| schema.to_string().contains("\"secret\":true");
    Ok(match services.catalog.action(reference).await? {
        Some(action) if action.runner_type == "inquirer" => match task.input.get("schema") {
            Some(schema @ Value::Object(_)) => marks_secrets(schema),
            // An expression.
            Some(_) => true,
            None => task.input.is_string(),
        },
        Some(action) => marks_secrets(&json!(action.output_schema)),
        // An expression names the action, or it is gone.
        None => true,
    })
}
