//! `st2 pack`: searches the index; installs, removes, registers and configures packs.

mod diff;
mod export;
mod history;
mod install;
pub mod plan;
pub mod upload;

use api::configs::{ConfigUpdateQuery, GetConfigSchema, UpdateConfig};
use api::packs::{
    GetPack, ListPacks, PackListQuery, PackRegistrationInput, PackRegistrationQuery, PackSearchInput,
    PackUninstallInput, PlanRegistration, RegisterPacks, ResourceChanges, SearchPackIndex, UninstallPacks,
};
use api_client::IntoRequest;
use clap::Arg;
use model::Object;
use serde_json::{Value, json};

use crate::args::{argument, flag, option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::{Context, load_file};
use crate::error::{Error, Result};
use crate::output::layout;
use crate::pack_progress::follow;
use crate::resources::PACK;
use crate::terminal::{print_line, print_line_to_stderr, print_warning, shows_advice};
use crate::{pack_test, prompt};

pub fn commands() -> Vec<Command> {
    let name = |help| argument("pack", help).value_parser(resource_name);
    let register_args = [
        option("--types", "Register only these types of content").num_args(1..),
        flag("--dry-run", "Show what would change, and change nothing"),
        flag("--keep-going", "Register all valid files, and report invalid ones"),
        name("Names of packs [default: all]").num_args(0..).required(false),
    ];
    let search_args = [columns(), width(), argument("query", "Text to search for")];
    let remove_args = [name("Names of packs").num_args(1..)];
    let config_args = [
        option("--file", "Replace the configuration with this YAML or JSON file, without prompts"),
        argument("name", "Pack to configure").value_parser(resource_name),
    ];
    vec![
        Command::new("show", "Show a pack of the index", [name("Pack to look up")], show_index),
        Command::new("search", "Search the index for packs", search_args, search),
        install::install_command(),
        install::update_command(),
        install::rollback_command(),
        history::command(),
        diff::command(),
        export::command(),
        Command::new("remove", "Remove packs", display().into_iter().chain(remove_args), remove),
        Command::new("config", "Configure a pack, interactively or from a file", config_args, configure),
        Command::new(
            "register",
            "Register the content of packs",
            keep_flags().into_iter().chain(register_args),
            register,
        ),
        pack_test::command(),
    ]
}

fn display() -> [Arg; 3] {
    let attributes = option("--attr", "Show only these attributes; \"all\" for every attribute").num_args(1..);
    [width(), attributes, flag("-d --detail", "Let each column be as wide as the terminal, and show failures in full")]
}

fn keep_flags() -> [Arg; 2] {
    [
        flag("--keep-removed", "Keep the resources whose files are gone"),
        flag("--keep-disabled", "Don't enable resources again that a user has disabled"),
    ]
}

fn installed_pack() -> Arg {
    argument("pack", "Name of the pack").value_parser(resource_name)
}

/// Returns what the index has about a pack: an object, or an empty list.
async fn look_up(context: &Context, pack: &str) -> Result<Value> {
    let input = PackSearchInput { pack: Some(pack.to_owned()), query: None };
    context.client.document(SearchPackIndex.body(&input)).await
}

async fn show_index(context: &Context) -> Result<()> {
    let answer = look_up(context, context.argument("pack")?).await.map_err(Error::into_operation)?;
    if answer.is_null() || answer == json!([]) {
        print_line("No matching items found");
    } else {
        context.show(&answer, &["id", "name", "pack", "description"], false);
    }
    Ok(())
}

async fn search(context: &Context) -> Result<()> {
    let input = PackSearchInput { query: Some(context.argument("query")?.to_owned()), pack: None };
    let found = context.client.send(SearchPackIndex.body(&input)).await?.documents();
    context.show_list(&found, &context.columns(&found, &["name", "description", "version", "author"]));
    Ok(())
}

async fn register(context: &Context) -> Result<()> {
    let packs = context.matches.all("pack");
    let mut input = PackRegistrationInput {
        types: Some(context.matches.all("types").to_vec()),
        packs: (!packs.is_empty()).then(|| packs.to_vec()),
        fail_on_failure: None,
        keep_removed: context.matches.has("keep-removed").then_some(true),
        keep_disabled: context.matches.has("keep-disabled").then_some(true),
    };
    if context.matches.has("dry-run") {
        input.fail_on_failure = Some(!context.matches.has("keep-going"));
        let answer = context.client.document(PlanRegistration.body(&input)).await;
        show_registration(context, answer.map_err(Error::into_operation)?);
        print_line_to_stderr("This was a dry run: nothing was changed.");
        return Ok(());
    }
    let query = PackRegistrationQuery { changes: Some(true) };
    let answer = match context.client.send(RegisterPacks.query(&query).body(&input)).await {
        Err(error @ Error::Http { status: 400, .. }) if context.matches.has("keep-going") => {
            input.fail_on_failure = Some(false);
            let answer = context.client.send(RegisterPacks.query(&query).body(&input)).await;
            if let Ok(answer) = &answer {
                match answer.document().get("skipped") {
                    None => name_skipped(context, input, error.fault()).await?,
                    all => {
                        model::texts(all).iter().for_each(|fault| print_line_to_stderr(&format!("skipped: {fault}")))
                    }
                }
            }
            answer
        }
        answer => answer,
    };
    let answer = answer.map_err(Error::into_operation)?;
    show_registration(context, answer.document());
    if shows_advice() {
        answer.warnings().iter().for_each(|warning| print_warning(warning));
    }
    Ok(())
}

fn show_registration(context: &Context, mut counts: Value) {
    let [changes, warnings, _] =
        ["changes", "warnings", "skipped"].map(|name| counts.as_object_mut()?.shift_remove(name));
    context.show(&counts, &[], false);
    let changes: ResourceChanges = changes.and_then(|changes| serde_json::from_value(changes).ok()).unwrap_or_default();
    plan::print(context, &plan::change_lines(&changes));
    plan::print_warnings(context, &model::texts(warnings.as_ref()));
}

/// Prints what StackStorm or an earlier release has skipped. These name only the `first` bad file, so each pack is
/// registered separately to find the others.
async fn name_skipped(context: &Context, mut input: PackRegistrationInput, first: String) -> Result<()> {
    let mut packs = context.matches.all("pack").to_vec();
    if packs.is_empty() {
        let mut query = PackListQuery::default();
        query.list.page.limit = Some(-1);
        query.list.attributes.include_attributes = vec!["ref".to_owned()];
        let known = context.client.send(ListPacks.query(&query)).await?.documents();
        packs = known.iter().filter_map(|pack| Some(pack.get("ref")?.as_str()?.to_owned())).collect();
    }
    let mut skipped = vec![first];
    input.fail_on_failure = Some(true);
    for pack in packs {
        input.packs = Some(vec![pack]);
        match context.client.send(RegisterPacks.body(&input)).await {
            Err(error @ Error::Http { status: 400, .. }) => skipped.push(error.fault()),
            answer => drop(answer?),
        }
    }
    skipped.sort();
    skipped.dedup();
    for fault in skipped {
        print_line_to_stderr(&format!("skipped: {fault}"));
    }
    Ok(())
}

async fn configure(context: &Context) -> Result<()> {
    let name = context.argument("name")?;
    let unknown = || Error::failed(format!("Pack \"{name}\" doesn't exist or doesn't have a config schema defined."));
    let schema = context.client.find(GetConfigSchema { pack: name.to_owned() }).await;
    let schema = schema.and_then(|schema| schema.ok_or_else(unknown)).map_err(Error::into_operation)?;
    let values = match context.matches.one("file") {
        Some(path) => match load_file(path)? {
            Value::Object(values) => values,
            _ => {
                return Err(Error::failed(format!(
                    "{path} must contain a mapping. To clear the configuration, write {{}}."
                )));
            }
        },
        None => ask_for_config(&schema)?,
    };
    let query = ConfigUpdateQuery { encrypt: true, ..ConfigUpdateQuery::default() };
    let saved = context
        .client
        .send(UpdateConfig { pack: name.to_owned() }.body(&values).query(&query))
        .await
        .map_err(Error::into_operation)?;
    context.show(&saved.document(), &[], false);
    saved.warnings().iter().for_each(|warning| print_warning(warning));
    Ok(())
}

/// Prompts for the attributes of a configuration schema, and has the answers confirmed.
fn ask_for_config(schema: &Value) -> Result<Object> {
    let attributes = schema.get("attributes").and_then(Value::as_object).cloned().unwrap_or_default();
    let mut form = prompt::terminal();
    let values = form.ask(&attributes)?;
    if form.confirm("---\nDo you want to preview the config before saving? Secrets are shown in plain text.")? {
        print_line(&layout::DOCUMENT.write(&Value::Object(values.clone())));
    }
    if !form.confirm("---\nDo you want me to save it?")? {
        return Err(Error::Operation("Interrupted".to_owned()));
    }
    Ok(values)
}

async fn remove(context: &Context) -> Result<()> {
    let packs = context.matches.all("pack");
    // fetched first, because afterwards there is nothing left to show
    let mut removed = Vec::new();
    for pack in packs {
        removed.extend(context.client.find(GetPack { reference: pack.clone() }).await.ok().flatten());
    }
    let done = follow(context, UninstallPacks.body(&PackUninstallInput { packs: packs.to_vec() })).await?;
    model::texts(done.pointer("/result/output/warning_list")).iter().for_each(|warning| print_warning(warning));
    show_packs(context, &removed);
    Ok(())
}

fn show_packs(context: &Context, packs: &[Value]) {
    let columns = PACK.columns;
    match packs {
        [one] => context.show(one, columns, true),
        many => {
            context.show_list(many, &context.columns(many, columns));
        }
    }
}
