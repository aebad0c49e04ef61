//! `st2 pack install`, `update` and `rollback`, which install packs from different sources.

use std::path::Path;

use api::packs::{GetPack, INSTALLED_SOURCE, InstallPacks, PackInstallInput, PackPlan, PlanPacks, UNPINNED};
use api_client::IntoRequest;
use clap::{Arg, ArgAction};
use model::PythonSettings;
use serde_json::{Value, json};

use super::history::History;
use super::{display, installed_pack, keep_flags, look_up, plan, show_packs, upload};
use crate::args::{argument, flag, option, resource_name};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::output::{Format, value};
use crate::pack_progress::follow;
use crate::terminal::{print_line, print_warning};

fn with_common(own: impl IntoIterator<Item = Arg>) -> impl Iterator<Item = Arg> {
    let common = [
        flag("--force", "Install packs even if they don't support this version of StackStorm"),
        flag("--skip-dependencies", "Don't install the packs that they depend on"),
        flag("--dry-run", "Show what would change, and change nothing"),
        option("--python", "Interpreter of the pack: a path, or a name in the nodes' PATH. Updates keep it"),
        option("--override-requirement", "Replace or add a requirement, such as 'lxml>=5' (repeatable)")
            .action(ArgAction::Append),
        option("--exclude-requirement", "Drop a package from the pack's requirements (repeatable)")
            .action(ArgAction::Append),
        flag("--reset-python", "Drop the stored interpreter, overrides and exclusions"),
    ];
    display().into_iter().chain(common).chain(keep_flags()).chain(own)
}

pub fn install_command() -> Command {
    let help =
        "Names of packs in the index, Git repositories (URL[//FOLDER][=VERSION]), or directories to upload (./DIR)";
    let source = |text: &str| if upload::is_local(text) { Ok(text.to_owned()) } else { resource_name(text) };
    Command::new(
        "install",
        "Install packs",
        with_common([argument("pack", help).value_parser(source).num_args(1..)]),
        install,
    )
}

pub fn update_command() -> Command {
    let args = [
        option("--to", "Pin the pack to this version, tag, branch or commit"),
        flag("--latest", "Drop the pin, and follow the default branch or the index"),
        installed_pack(),
    ];
    Command::new("update", "Update a pack from its source, keeping a pinned version", with_common(args), update)
}

pub fn rollback_command() -> Command {
    let revision = argument("revision", "Revision, version or commit in the history [default: the previous revision]");
    let args = with_common([installed_pack(), revision.required(false)]);
    Command::new("rollback", "Roll a pack back to an earlier revision", args, rollback)
}

async fn install(context: &Context) -> Result<()> {
    let mut sources = Vec::new();
    for pack in context.matches.all("pack") {
        warn_of_directory(pack).await;
        // Only plain names can be in the index.
        if context.style.format == Format::Human && !upload::is_local(pack) && !pack.contains('/') {
            announce(context, pack).await;
        }
        sources.push(upload::to_source(context, pack).await?);
    }
    run(context, input(context, sources.clone())).await.map_err(|error| match error {
        Error::Failed(text) => Error::Failed(name_directories(text, context.matches.all("pack"), &sources)),
        other => other,
    })
}

/// Warns if `source` is taken as a pack in the index or on GitHub, although a local directory of that name holds a
/// pack.
async fn warn_of_directory(source: &str) {
    let path = Path::new(source);
    if upload::is_local(source) || path.is_absolute() {
        return;
    }
    let manifest = path.join("pack.yaml");
    if tokio::task::spawn_blocking(move || manifest.is_file()).await.unwrap_or(false) {
        let meaning = if source.contains('/') { "a remote repository" } else { "a pack in the index" };
        let local = format!("./{source}");
        print_warning(&format!(
            "\"{source}\" names {meaning}, but a local directory of this name exists. To install the directory, run: \
             st2 pack install {}",
            pycompat::shell::quote(&local)
        ));
    }
}

/// Replaces the sources of uploads in a message by the directories that the user named.
fn name_directories(text: String, packs: &[String], sources: &[String]) -> String {
    let uploads = packs.iter().zip(sources).filter(|(pack, source)| upload::is_local(pack) && pack != source);
    uploads.fold(text, |text, (pack, source)| text.replace(source.as_str(), &pycompat::shell::quote(pack)))
}

async fn update(context: &Context) -> Result<()> {
    let version = match (context.matches.one("to"), context.matches.has("latest")) {
        (Some(_), true) => return Err(Error::failed("Use either --to or --latest.")),
        (Some(""), _) => return Err(Error::failed("--to needs a version, tag, branch or commit.")),
        (Some(version), _) => format!("={version}"),
        (None, true) => format!("={UNPINNED}"),
        (None, false) => String::new(),
    };
    let pack = context.client.call(GetPack { reference: context.argument("pack")?.to_owned() }).await?.reference;
    run(context, input(context, vec![format!("{INSTALLED_SOURCE}{pack}{version}")])).await
}

async fn rollback(context: &Context) -> Result<()> {
    let history = History::read(context).await?;
    let target = context.matches.one("revision").map_or_else(|| history.previous(), |name| history.find(name))?.id;
    if target == history.current().id {
        plan::print(context, &[format!("Pack \"{}\" is already at revision {target}.", history.pack)]);
        return Ok(());
    }
    // A rollback must work while repositories are unreachable.
    let input = input(context, vec![format!("{INSTALLED_SOURCE}{}/{target}", history.pack)]);
    run(context, PackInstallInput { skip_dependencies: Some(true), ..input }).await
}

fn input(context: &Context, packs: Vec<String>) -> PackInstallInput {
    PackInstallInput {
        packs,
        force: Some(context.matches.has("force")),
        skip_dependencies: Some(context.matches.has("skip-dependencies")),
        keep_removed: context.matches.has("keep-removed").then_some(true),
        keep_disabled: context.matches.has("keep-disabled").then_some(true),
        python_settings: PythonSettings {
            python: context.matches.text("python"),
            override_requirements: context.matches.all("override-requirement").to_vec(),
            exclude_requirements: context.matches.all("exclude-requirement").to_vec(),
        },
        reset_python: context.matches.has("reset-python").then_some(true),
    }
}

async fn run(context: &Context, input: PackInstallInput) -> Result<()> {
    if context.matches.has("dry-run") {
        return preview(context, &input).await;
    }
    let done = follow(context, InstallPacks.body(&input)).await?;
    let names = value::at(&done, "result.output.packs_list").map_or(input.packs, |names| model::texts(Some(names)));
    let plans = value::at(&done, "result.plans").cloned().unwrap_or_default();
    let plans = serde_json::from_value::<Vec<PackPlan>>(plans).unwrap_or_default();
    let mut installed = Vec::new();
    for reference in names {
        // The installation has succeeded, even if the user may not view the pack or the server is gone.
        let found = context.client.find(GetPack { reference: reference.clone() }).await;
        let version = plans.iter().find(|plan| plan.pack == reference).map(|plan| &plan.version);
        installed.extend(found.unwrap_or_else(|_| Some(json!({"ref": reference, "version": version}))));
    }
    show_packs(context, &installed);
    for one in plans {
        plan::print(context, &plan::plan_lines(&one));
    }
    plan::print_warnings(context, &model::texts(value::at(&done, "result.output.warning_list")));
    Ok(())
}

async fn preview(context: &Context, input: &PackInstallInput) -> Result<()> {
    let plans = context.client.call(PlanPacks.body(input)).await?;
    if let Some(data) = context.style.format.data(&json!(plans)) {
        print_line(&data);
        return Ok(());
    }
    for one in &plans {
        plan::print(context, &plan::plan_lines(one));
        plan::print_warnings(context, &one.warnings);
    }
    print_line("This was a dry run: nothing was changed.");
    Ok(())
}

/// Prints what a pack of the index contains. Prints nothing for a pack that isn't in the index.
async fn announce(context: &Context, pack: &str) {
    let Ok(answer) = look_up(context, pack).await else { return };
    let Some(content) = answer.get("content").and_then(Value::as_object) else { return };
    print_line(&format!("\nFor the \"{pack}\" pack, the following content will be registered:\n"));
    for (kind, part) in content {
        let count = part.get("count").and_then(Value::as_u64).unwrap_or_default();
        print_line(&format!("{kind:<10} |  {count}"));
    }
    print_line("\nInstallation may take a while for packs with many items.");
}
