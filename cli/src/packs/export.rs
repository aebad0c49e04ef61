//! `st2 pack export`: writes an installed pack's files, or only their edits, to a directory of this machine.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path};

use api::packs::{
    ChangedFile, ExportPack, ExportedPack, FileChangeKind, PackExportQuery, TransferredFile, is_generated_file,
};
use api_client::IntoRequest;
use base64::prelude::{BASE64_STANDARD, Engine};
use model::Id;
use serde_json::json;

use super::history::History;
use super::upload::read_file;
use super::{installed_pack, plan};
use crate::args::{argument, flag, option};
use crate::command::Command;
use crate::context::{Context, load_file};
use crate::error::{Error, Result};
use crate::terminal::print_line;

pub fn command() -> Command {
    let args = [
        option("--revision", "Export this revision, version or commit [default: the current one]"),
        flag("--all", "Write all files, even if the directory already has the pack"),
        flag("--force", "Overwrite files that have changes of their own"),
        installed_pack(),
        argument("directory", "A new directory, which gets all files, or one with the pack, which gets the edits"),
    ];
    Command::new("export", "Write a pack's files or their edits to a directory", args, run)
}

/// A file that differs between the directory and the server. `None` stands for no file.
struct Difference {
    path: String,
    local: Option<TransferredFile>,
    exported: Option<TransferredFile>,
}

async fn run(context: &Context) -> Result<()> {
    let root = Path::new(context.argument("directory")?);
    let revision = match context.matches.one("revision") {
        Some(name) => Some(History::read(context).await?.find(name)?.id),
        None => None,
    };
    let exported = fetch(context, revision).await?;
    let only_edits = has_pack(root, &exported.pack)? && !context.matches.has("all");
    let mut differences = compare(root, &exported)?;
    let count = differences.len();
    if let Some(edits) = exported.drift.as_ref().filter(|_| only_edits) {
        differences.retain(|difference| edits.iter().any(|edit| edit.path == difference.path));
    }
    if !context.matches.has("force") {
        reject_conflicts(context, &differences, exported.drift.is_some()).await?;
    }
    let write = |one: &Difference| write(root, one).map_err(|error| failed(root, &one.path, &error));
    let written = differences.iter().map(write).collect::<Result<Vec<_>>>()?;
    match context.style.format.data(&json!(written)) {
        Some(data) => print_line(&data),
        None if written.is_empty() => print_line(&format!("{} already has all edited files.", root.display())),
        None => written.iter().for_each(|file| print_line(&format!("{:<7}  {}", file.change.as_str(), file.path))),
    }
    exported.omitted.iter().for_each(|line| crate::terminal::print_warning(line));
    if count > written.len() {
        let text = "Other files differ, but weren't edited since the installation. To write them too, use --all.";
        plan::print(context, &[text.to_owned()]);
    }
    Ok(())
}

async fn fetch(context: &Context, revision: Option<Id>) -> Result<ExportedPack> {
    let query = PackExportQuery { revision: revision.map(|id| id.to_string()) };
    context.client.call(ExportPack { reference: context.argument("pack")?.to_owned() }.query(&query)).await
}

fn failed(root: &Path, path: &str, error: &io::Error) -> Error {
    Error::failed(format!("Can't export to {}: {error}", root.join(path).display()))
}

/// Returns `true` if the directory has this pack. Fails if it has another one.
fn has_pack(root: &Path, pack: &str) -> Result<bool> {
    let file = root.join("pack.yaml");
    if !file.exists() {
        return Ok(false);
    }
    let manifest = load_file(&file.to_string_lossy())?;
    match manifest["ref"].as_str().or(manifest["name"].as_str()) {
        Some(other) if other != pack => {
            Err(Error::failed(format!("{} has the pack \"{other}\", not \"{pack}\".", root.display())))
        }
        _ => Ok(true),
    }
}

fn compare(root: &Path, exported: &ExportedPack) -> Result<Vec<Difference>> {
    let mut files: BTreeMap<&str, _> = exported.drift.iter().flatten().map(|edit| (edit.path.as_str(), None)).collect();
    files.extend(exported.files.iter().map(|file| (file.path.as_str(), Some(file))));
    let mut differences = Vec::new();
    for (path, exported) in files {
        let local = check_inside(root, path).and_then(|()| read_file(root, path));
        let local = local.map_err(|error| failed(root, path, &error))?;
        if local.as_ref() != exported {
            differences.push(Difference { path: path.to_owned(), local, exported: exported.cloned() });
        }
    }
    Ok(differences)
}

/// Fails if a path could lead out of the directory, or into its repository.
fn check_inside(root: &Path, path: &str) -> io::Result<()> {
    let is_plain = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
    let has_link = path.match_indices('/').any(|(end, _)| root.join(&path[..end]).is_symlink());
    if !is_plain || has_link || is_generated_file(path) {
        return Err(io::Error::other("the path leads through a link, or out of the pack"));
    }
    Ok(())
}

/// Fails if the export would overwrite a content that no stored revision has.
async fn reject_conflicts(context: &Context, differences: &[Difference], has_history: bool) -> Result<()> {
    let mut unknown: Vec<&TransferredFile> = differences.iter().filter_map(|one| one.local.as_ref()).collect();
    if has_history && !unknown.is_empty() {
        let history = History::read(context).await?;
        let mut seen = Vec::new();
        for id in history.revisions().iter().flat_map(|one| [one.published, Some(one.id)]).flatten() {
            if !unknown.is_empty() && !seen.contains(&id) {
                let known = fetch(context, Some(id)).await?.files;
                unknown.retain(|file| !known.contains(file));
                seen.push(id);
            }
        }
    }
    if unknown.is_empty() {
        return Ok(());
    }
    let paths = Vec::from_iter(unknown.iter().map(|file| file.path.as_str())).join(", ");
    Err(Error::failed(format!(
        "Nothing was exported, because these files have changes that the server doesn't have: {paths}. Merge the \
         output of `st2 pack diff --edits`, or overwrite them with --force."
    )))
}

fn write(root: &Path, Difference { path, local, exported }: &Difference) -> io::Result<ChangedFile> {
    // An earlier entry may have been a link.
    check_inside(root, path)?;
    let file = root.join(path);
    std::fs::create_dir_all(file.parent().unwrap_or(root))?;
    if let Some(content) = exported.as_ref().and_then(|exported| exported.content.as_ref()) {
        let content = BASE64_STANDARD.decode(content).map_err(io::Error::other)?;
        // Installed packs don't record which files are executable.
        let usual = if content.starts_with(b"#!") { 0o755 } else { 0o644 };
        files::replace(&file, &content, file.metadata().map_or(usual, |meta| meta.permissions().mode() & 0o777))?;
    } else if local.is_some() {
        std::fs::remove_file(&file)?;
    }
    if let Some(target) = exported.as_ref().and_then(|exported| exported.target.as_ref()) {
        symlink(target, &file)?;
    }
    let change = match (local, exported) {
        (None, _) => FileChangeKind::Added,
        (_, None) => FileChangeKind::Removed,
        _ => FileChangeKind::Changed,
    };
    Ok(ChangedFile { path: path.clone(), change })
}
