//! `st2 pack diff`: differences between revisions of a pack, or between the installed files and a source.

use std::time::Duration;

use api::packs::{
    DiffPackRevision, FileDifference, MAX_DIFFERENCES, PackDiffQuery, PackInstallInput, PackPlanQuery, PlanPacks,
};
use api_client::IntoRequest;
use serde_json::json;
use similar::TextDiff;

use super::history::History;
use super::{installed_pack, upload};
use crate::args::{argument, flag};
use crate::command::Command;
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::{print_line, print_line_to_stderr, print_now};

/// Time for one file after which a longer diff than the shortest one is accepted.
const DIFF_TIMEOUT: Duration = Duration::from_secs(2);

pub fn command() -> Command {
    let args = [
        flag("--edits", "Show only the edits since the installation; with a source, those that it would overwrite"),
        flag("--exit-code", "Exit with 1 if there are differences"),
        installed_pack(),
        argument(
            "other",
            "Revision, version, directory or URL [default: the edits if there are any, or else the last change]",
        )
        .required(false),
        argument("to", "Second revision [default: the current one]").required(false),
    ];
    Command::new("diff", "Compare a pack's files with a revision, a directory or a repository", args, run)
}

async fn run(context: &Context) -> Result<()> {
    let differences = match context.matches.one("other") {
        Some(source)
            if context.matches.one("to").is_none() && (upload::is_local(source) || source.contains(['/', '='])) =>
        {
            with_source(context, source).await?
        }
        Some(_) if context.matches.has("edits") => return Err(Error::failed("--edits takes no revision.")),
        from => between_revisions(context, from).await?,
    };
    match context.style.format.data(&json!(differences)) {
        Some(data) => print_line(&data),
        None if differences.is_empty() => print_line_to_stderr("No files differ."),
        None => differences.iter().for_each(|file| print_now(&unified(file))),
    }
    if differences.len() >= MAX_DIFFERENCES {
        print_line_to_stderr(&format!("Only the first {MAX_DIFFERENCES} files are shown."));
    }
    if context.matches.has("exit-code") && !differences.is_empty() { Err(Error::Exit(1)) } else { Ok(()) }
}

/// Returns the differences that installing a source would make.
async fn with_source(context: &Context, source: &str) -> Result<Vec<FileDifference>> {
    let (pack, packs) = (context.argument("pack")?, vec![upload::to_source(context, source).await?]);
    let input = PackInstallInput { packs, force: Some(true), skip_dependencies: Some(true), ..Default::default() };
    let plans = context.client.call(PlanPacks.query(&PackPlanQuery { diff: Some(true) }).body(&input)).await?;
    let plan = plans.into_iter().find(|plan| plan.pack == pack);
    let plan = plan.ok_or_else(|| Error::failed(format!("The source contains a pack other than \"{pack}\".")))?;
    let mut differences = plan.diff.unwrap_or_default();
    if context.matches.has("edits") {
        let is_edited = |path: &str| plan.drift.iter().any(|edit| edit.path == path);
        differences.retain(|file| is_edited(&file.path));
        // The texts cover only the first files.
        if let Some(file) = plan.files.iter().find(|file| differences.is_empty() && is_edited(&file.path)) {
            return Err(Error::failed(format!("The source would overwrite the edit of {}.", file.path)));
        }
        if !plan.reverted.is_empty() {
            let names = plan.reverted.iter().map(|one| format!("{} {}", one.kind.as_str(), one.reference));
            let text = format!(
                "The source would revert changes that were made in the web UI or through the API: {}. Make the same \
                 changes in the pack's files, or install the pack to discard them.",
                Vec::from_iter(names).join(", ")
            );
            if differences.is_empty() && context.matches.has("exit-code") {
                return Err(Error::failed(text));
            }
            print_line_to_stderr(&text);
        }
    }
    Ok(differences)
}

async fn between_revisions(context: &Context, from: Option<&str>) -> Result<Vec<FileDifference>> {
    let history = History::read(context).await?;
    let current = history.current();
    let from = match (from, history.previous()) {
        (Some(name), _) => history.find(name)?.id,
        (None, Ok(previous)) if !current.changed && !context.matches.has("edits") => {
            print_line_to_stderr(&format!("Changes since the previous revision, {}:", previous.id));
            previous.id
        }
        (None, _) => {
            print_line_to_stderr("Edits since the installation:");
            current.published.unwrap_or(current.id)
        }
    };
    let to = context.matches.one("to").map(|name| history.find(name)).transpose()?.map(|to| to.id.to_string());
    let request = DiffPackRevision { reference: history.pack, id: from.to_string() };
    context.client.call(request.query(&PackDiffQuery { to })).await
}

/// Returns a difference in the form that `git apply` reads.
fn unified(FileDifference { path, text, before, after }: &FileDifference) -> String {
    if !text {
        return format!("Binary files a/{path} and b/{path} differ\n");
    }
    let name = |side: &str, text: &Option<String>| {
        if text.is_some() { format!("{side}/{path}") } else { "/dev/null".to_owned() }
    };
    let (old, new) = (before.as_deref().unwrap_or_default(), after.as_deref().unwrap_or_default());
    let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(old, new);
    format!("--- {}\n+++ {}\n{}", name("a", before), name("b", after), diff.unified_diff())
}
