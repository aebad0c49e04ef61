//! `st2 execution export-test`.

use std::io::ErrorKind;
use std::path::Path;

use api::workflow_tests::ExportWorkflowTest;

use crate::args::{argument, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::Format;
use crate::terminal::{print_line, print_line_to_stderr, print_now};

pub fn command() -> Command {
    let args = [
        argument("id", "ID of a completed execution of an Orquesta workflow").value_parser(resource_name),
        option("-o --output", "Create this file instead of printing the test"),
    ];
    Command::new("export-test", "Turn the execution of a workflow into a test, with secrets masked", args, run)
}

async fn run(context: &Context) -> Result<()> {
    let test = context.client.call(ExportWorkflowTest { id: context.argument("id")?.to_owned() }).await?;
    for warning in &test.warnings {
        print_line_to_stderr(&format!("Warning: {warning}"));
    }
    match (context.matches.one("output"), context.style.format) {
        (Some(file), _) => {
            create(Path::new(file), &test.content).map_err(|error| match error.kind() {
                ErrorKind::AlreadyExists => Error::failed(format!("{file} already exists")),
                _ => Error::failed(format!("cannot create {file}: {error}")),
            })?;
            print_line(&format!("Created {file}"));
        }
        (None, Format::Json) => print_line(&Format::Json.data(&serde_json::json!(test)).unwrap_or_default()),
        (None, _) => print_now(&test.content),
    }
    Ok(())
}

fn create(path: &Path, content: &str) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
    files::create(path, content.as_bytes(), 0o666)
}
