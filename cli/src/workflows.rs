//! `st2 workflow inspect`.

use api::actions::GetAction;
use api::packs::GetPackFile;
use api::workflows::InspectWorkflow;
use api_client::IntoRequest;
use serde_json::Value;

use crate::args::option;
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{layout, value};
use crate::terminal::print_line;

pub fn commands() -> Vec<Command> {
    let args = [
        option("--file", "File with the workflow definition"),
        option("--action", "Reference of the action that runs the workflow"),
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
    let errors = context.client.send(InspectWorkflow.text(definition)).await?.documents();
    match errors.is_empty() {
        true => print_line("No errors found in workflow definition."),
        false => print_line(&pycompat::yaml::Style { indent: 2, ..layout::DOCUMENT }.write(&Value::Array(errors))),
    }
    Ok(())
}

fn read(path: &str) -> Result<String> {
    std::fs::read_to_string(path).map_err(|_| Error::failed(format!("File \"{path}\" does not exist on local system.")))
}
