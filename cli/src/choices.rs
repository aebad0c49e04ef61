//! The choices of parameters, in help texts, errors and inquiries.

use api::actions::GetChoices;
use model::schema::{Choice, ChoiceSource};
use serde_json::Value;

use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::value;

/// Maximum number of choices that an error names.
const MAX_IN_ERROR: usize = 20;

/// Returns the names of an action's parameters that have choices and can be set.
pub fn parameters(action: &Value) -> Vec<&str> {
    let all = action["parameters"].as_object().into_iter().flatten();
    let open = all.filter(|(_, schema)| ChoiceSource::of(schema).is_some() && schema["immutable"] != true);
    open.map(|(name, _)| name.as_str()).collect()
}

pub async fn list(context: &Context, action: &Value, parameter: &str) -> Result<Vec<Choice>> {
    let request = GetChoices { reference: value::text(action, "ref").to_owned(), parameter: parameter.to_owned() };
    Ok(context.client.call(request).await?.choices)
}

/// Formats choices as one line, such as `c1 (Acme), c2`.
pub fn describe(choices: &[Choice]) -> String {
    let one = |Choice { value, label }: &Choice| match label {
        Some(label) => format!("{} ({label})", pycompat::to_str(value)),
        None => pycompat::to_str(value),
    };
    if choices.is_empty() {
        return "none".to_owned();
    }
    Vec::from_iter(choices.iter().map(one)).join(", ").replace(char::is_control, " ")
}

/// Adds the choices to the error for a value that isn't among them.
pub async fn add_to_error(context: &Context, action: &Value, mut error: Error) -> Error {
    if let Error::Http { text, fault, .. } = &mut error
        && let Some(name) =
            parameters(action).into_iter().find(|name| fault.contains(&format!("\"{name}\" is not one of its choices")))
        && let Ok(choices) = list(context, action, name).await
    {
        let (named, others) = choices.split_at(choices.len().min(MAX_IN_ERROR));
        text.push_str(&format!("\nChoices: {}", describe(named)));
        if !others.is_empty() {
            let reference = value::text(action, "ref");
            text.push_str(&format!("\nTo see {} more, run: st2 run {reference} -h", others.len()));
        }
    }
    error
}
