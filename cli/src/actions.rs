//! `st2 action execute` and `st2 action clone`.

use api::actions::{ActionCloneInput, CloneAction, GetAction};
use api_client::IntoRequest;

use crate::args::{argument, flag, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::resource_commands::{CHANGED, report_not_found};
use crate::resources::ACTION;
use crate::run_action;
use crate::terminal::{self, print_line, print_now};

pub fn commands() -> Vec<Command> {
    let about = "Run an action without waiting for its completion";
    let clone_args = [
        flag("-f --force", "Overwrite an existing action without asking"),
        argument("source-ref-or-id", "Action to copy").value_parser(resource_name),
        argument("dest-pack-name", "Pack to copy it to").value_parser(resource_name),
        argument("dest-action-name", "Name of the copy").value_parser(resource_name),
    ];
    vec![
        Command::new("execute", about, run_action::arguments(), async |context: &Context| {
            run_action::run(context, false).await
        }),
        Command::new("clone", "Copy an action", clone_args, clone),
    ]
}

async fn clone(context: &Context) -> Result<()> {
    let source = context.argument("source-ref-or-id")?;
    let pack = context.argument("dest-pack-name")?;
    let name = context.argument("dest-action-name")?;
    let find = |reference| context.client.find(GetAction { reference });
    if find(source.to_owned()).await?.is_none() {
        report_not_found(&ACTION, source);
        return Err(Error::failed(format!("Resource {source} not found.")));
    }
    let mut overwrite = context.matches.has("force");
    if find(format!("{pack}.{name}")).await?.is_some() && !overwrite {
        print_now("The destination action already exists. Do you want to overwrite? (y/n): ");
        // the end of the input means no
        let answer = terminal::read_line().unwrap_or_default();
        overwrite = ["y", "yes"].contains(&answer.trim().to_lowercase().as_str());
        if !overwrite {
            print_line("Action is not cloned.");
            return Ok(());
        }
    }
    let input =
        ActionCloneInput { dest_pack: pack.to_owned(), dest_action: name.to_owned(), overwrite: Some(overwrite) };
    let answer = context.client.document(CloneAction { reference: source.to_owned() }.body(&input)).await;
    context.show(&answer.map_err(Error::into_operation)?, CHANGED, false);
    Ok(())
}
