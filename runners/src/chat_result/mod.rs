//! `chatops.format_execution_result`: formats an execution's result as a chat message. The node runs it without Python,
//! so that aliases' templates are rendered by the same engine as all others.

mod message;

use async_trait::async_trait;
use domain::executions::show::view::{self, ViewOptions};
use expr::{Context, EmptyKeySource, render_lenient};
use model::{ActionAlias, Execution, Id, Object, Status};
use serde_json::{Value, json};
use store::StoreExt;

use crate::python_script::outcome::native_result;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};

/// Ref of the action that this runner serves.
pub const ACTION: &str = "chatops.format_execution_result";

/// Fields of an execution that templates don't see.
const HIDDEN: [&str; 5] = ["trigger", "trigger_type", "trigger_instance", "liveaction", "children"];

pub struct ChatResult;

#[async_trait]
impl Runner for ChatResult {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let id = run.parameters.action.get("execution_id").and_then(Value::as_str).unwrap_or_default();
        let known = match id.parse::<Id>() {
            Ok(id) => run.services.store.read::<Execution>(id).await?,
            Err(_) => None,
        };
        let Some(execution) = known else {
            return Ok(AttemptOutcome::failed(format!("There is no execution \"{id}\".")));
        };
        let alias = alias_of(run, &execution).await?;
        let options = ViewOptions { with_blobs: true, ..ViewOptions::default() };
        let mut shown = view::execution(run.services, &execution, options).await?.into_fields();
        shown.retain(|name, _| !HIDDEN.contains(&name.as_str()));
        let shown = model::Json::from(shown);
        let formatted = formatted(shown.bounded_value()?.as_object().unwrap_or(&Object::new()), alias.as_ref());
        let status = if formatted.is_ok() { Status::Succeeded } else { Status::Failed };
        Ok(AttemptOutcome::new(status, native_result(formatted.map(Value::Object), "")))
    }
}

/// Finds the alias that started an execution, if it still exists, and masks its secrets.
async fn alias_of(run: &Attempt<'_>, execution: &Execution) -> Result<Option<ActionAlias>, AttemptError> {
    let id = execution.context.action_alias.get().and_then(|link| link.id.as_deref());
    let Some(id) = id.and_then(|id| id.parse::<Id>().ok()) else { return Ok(None) };
    let Some(alias) = run.services.store.read::<ActionAlias>(id).await? else { return Ok(None) };
    Ok(Some(domain::chat::aliases::masked(run.services, &alias).await?))
}

fn formatted(execution: &Object, alias: Option<&ActionAlias>) -> Result<Object, String> {
    let result = alias.map(|alias| &alias.result);
    let enabled = result.and_then(|result| result.get("enabled")) != Some(&Value::Bool(false));
    let mut vars = Object::new();
    vars.insert("execution".to_owned(), Value::Object(execution.clone()));
    if let Some(alias) = alias {
        vars.insert("alias".to_owned(), json!(alias));
    }
    let context = Context { vars: &vars, keys: &EmptyKeySource };
    let template = result.and_then(|result| result.get("format")).and_then(Value::as_str);
    let message = match template {
        Some(template) => render_lenient(template, &context).map_err(|error| error.to_string())?,
        None => message::chat_message(execution),
    };
    let mut formatted =
        Object::from_iter([("enabled".to_owned(), json!(enabled)), ("message".to_owned(), json!(message))]);
    if let Some(extra) = result.and_then(|result| result.get("extra")) {
        formatted.insert("extra".to_owned(), rendered(extra, &context)?);
    }
    Ok(formatted)
}

/// Renders every string inside a value.
fn rendered(value: &Value, context: &Context<'_>) -> Result<Value, String> {
    Ok(match value {
        Value::String(text) => Value::String(render_lenient(text, context).map_err(|error| error.to_string())?),
        Value::Array(items) => items.iter().map(|item| rendered(item, context)).collect::<Result<_, _>>()?,
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, field)| Ok((name.clone(), rendered(field, context)?)));
            Value::Object(fields.collect::<Result<_, String>>()?)
        }
        other => other.clone(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alias(result: Value) -> ActionAlias {
        let fields = json!({
            "id": Id::of_content(b"a"), "uid": "u", "ref": "p.a", "pack": "p", "name": "a", "action_ref": "p.x",
            "result": result,
        });
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn aliases_say_how() {
        let execution = json!({"id": "e", "status": "succeeded", "result": {"stdout": "hi"}});
        let execution = execution.as_object().unwrap();
        let said = |result: Value| formatted(execution, Some(&alias(result)));
        let plain = said(json!({"format": "{{ execution.result.stdout }}{{ execution.nothing }} by {{ alias.name }}"}));
        assert_eq!(plain.unwrap()["message"], "hi by a");
        let extra = said(json!({"format": "x", "extra": {"slack": {"color": "{{ execution.status }}", "n": 1}}}));
        assert_eq!(extra.unwrap()["extra"], json!({"slack": {"color": "succeeded", "n": 1}}));
        let silent = said(json!({"enabled": false})).unwrap();
        assert_eq!(silent["enabled"], false);
        assert!(silent["message"].as_str().unwrap().contains("status : succeeded"));
        assert!(said(json!({"format": "{{ execution.a.b }}"})).is_err());
    }
}
