//! `st2 team`: shows and defines teams.

use api::teams::{DeleteTeam, GetTeam, ListTeams, SetTeam, Team};
use api_client::IntoRequest;
use serde_json::json;

use crate::args::{argument, resource_name};
use crate::command::{Command, columns, width};
use crate::context::{Context, load_file};
use crate::error::{Error, Result};
use crate::terminal::{print_line, print_warning};

const ATTRIBUTES: [&str; 5] = ["name", "packs", "maintainers", "operators", "viewers"];

pub fn commands() -> Vec<Command> {
    let name = || argument("name", "Name of the team").value_parser(resource_name);
    let file = argument("file", "JSON or YAML file that defines the team");
    vec![
        Command::new("list", "List your teams, or all for an administrator", [columns(), width()], list),
        Command::new("get", "Show a team", [columns(), name()], get),
        Command::new("set", "Create or replace a team", [columns(), file], set),
        Command::new("delete", "Delete a team; its packs and keys stay", [name()], delete),
        Command::new("export", "Print the teams as a manifest for st2 apply", [], export),
    ]
}

async fn list(context: &Context) -> Result<()> {
    let teams = context.client.send(ListTeams).await?.documents();
    context.show_list(&teams, &context.columns(&teams, &ATTRIBUTES));
    Ok(())
}

async fn get(context: &Context) -> Result<()> {
    let team = context.client.document(GetTeam { name: context.argument("name")?.to_owned() }).await?;
    context.show(&team, &ATTRIBUTES, false);
    Ok(())
}

async fn set(context: &Context) -> Result<()> {
    let path = context.argument("file")?;
    let team: Team =
        model::input::read(&load_file(path)?).map_err(|error| Error::failed(format!("{path}: {error}")))?;
    let answer = context.client.send(SetTeam { name: team.name.clone() }.body(&team)).await?;
    answer.warnings().iter().for_each(|warning| print_warning(warning));
    context.show(&answer.document(), &ATTRIBUTES, false);
    Ok(())
}

async fn delete(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    let answer = context.client.send(DeleteTeam { name: name.to_owned() }).await?;
    answer.warnings().iter().for_each(|warning| print_warning(warning));
    print_line(&format!("Team \"{name}\" was deleted. Review its packs before you enable their rules or sensors."));
    Ok(())
}

async fn export(context: &Context) -> Result<()> {
    let teams = context.client.send(ListTeams).await?.documents();
    print_line(pycompat::yaml::dump(&json!({"name": "teams", "teams": teams})).trim_end());
    Ok(())
}
