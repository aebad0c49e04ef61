//! `st2 workflow inspect`.

use api::actions::GetAction;
use api::packs::GetPackFile;
use api::workflows::{InspectWorkflow, InspectionQuery};
use api_client::IntoRequest;
use serde_json::Value;

use crate::args::{flag, option};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{layout, value};
use crate::terminal::{print_line, print_line_to_stderr};

pub fn commands() -> Vec<Command> {
    let args = [
        option("--file", "File with the workflow definition"),
        option("--action", "Reference of the action that runs the workflow"),
        flag("--strict", "Exit with 1 if there are errors or warnings"),
    ];
    let about = "Find errors in a workflow definition";
    vec![Command::new("inspect", about, args, inspect)]
}

async fn inspect(context: &Context) -> Result<()> {
    let definition = match (context.matches.one("file"), context.matches.one("action")) {
        (Some(path), None) => read(path)?,
        (None, Some(reference)) => {
            let action = context.client.find(GetAction { reference: reference.to_owned() }).await?;
            let unknown = || Error::failed(format!("Unable to identify action \"{reference}\"."));
            let action = action.ok_or_else(unknown)?;
            let path = format!("actions/{}", value::text(&action, "entry_point"));
            let file = GetPackFile { reference: value::text(&action, "pack").to_owned(), path };
            match context.client.document(file).await? {
                Value::String(definition) => definition,
                other => other.to_string(),
            }
        }
        _ => return Err(Error::failed("specify either --file or --action")),
    };
    let request = InspectWorkflow.query(&InspectionQuery { warnings: Some(true), pack: None }).text(definition);
    let faults = context.client.send(request).await?.documents();
    let (is_strict, is_clean) = (context.matches.has("strict"), faults.is_empty());
    // Scripts read standard output, so it has the additional warnings only if they count as failures.
    let is_advice = |fault: &Value| !is_strict && fault["severity"] == "warning" && fault["type"] == "semantic";
    let (warnings, errors): (Vec<Value>, Vec<Value>) = faults.into_iter().partition(is_advice);
    for warning in &warnings {
        let (place, message) = (value::text(warning, "spec_path"), value::text(warning, "message"));
        print_line_to_stderr(&format!("Warning: {place}: {message}"));
    }
    match errors.is_empty() {
        true => print_line("No errors found in workflow definition."),
        false => print_line(&pycompat::yaml::Style { indent: 2, ..layout::DOCUMENT }.write(&Value::Array(errors))),
    }
    if is_strict && !is_clean { Err(Error::Exit(1)) } else { Ok(()) }
}

fn read(path: &str) -> Result<String> {
    let unreadable = |reason: String| Error::failed(format!("File \"{path}\" can't be read: {reason}"));
    let bytes = std::fs::read(path).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Error::failed(format!("File \"{path}\" does not exist on local system.")),
        _ => unreadable(error.to_string()),
    })?;
    model::text::decode(bytes).map_err(|error| unreadable(error.to_string()))
}
