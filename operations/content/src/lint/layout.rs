//! Checks of where a pack's files are: entry points that don't exist, and files that registration doesn't read.

use std::io::ErrorKind;
use std::path::{Component, Path, PathBuf};

use api::file_schemas::FileKind;
use budget::Budget;
use model::runner::Capabilities;
use model::suggest;

use super::actions;
use super::findings::{Findings, Place};
use super::report::Code;
use super::source::{FOLDERS, Metadata, PackSource};
use crate::checks::runner_names;

/// Returns the current name of the runner type in a file; empty if there is none.
pub fn runner(file: &Metadata) -> &str {
    runner_names::current(file.text("/runner_type")).unwrap_or_default()
}

/// Returns the folder to which the entry point of an action or a sensor is relative, if it needs one.
fn folder(file: &Metadata) -> Option<&'static str> {
    let runs_file = Capabilities::of_runner(runner(file)).program.has_entry_point();
    match file.kind {
        FileKind::Sensor => Some("sensors"),
        FileKind::Action if runs_file => Some("actions"),
        _ => None,
    }
}

/// Returns the file that an action or a sensor runs, relative to the pack; `None` if it isn't in the pack.
pub fn entry_point(file: &Metadata) -> Option<String> {
    let name = Some(file.text("/entry_point")).filter(|name| !name.is_empty())?;
    let path: PathBuf = Path::new(folder(file)?).join(name).components().collect();
    path.components().all(|part| matches!(part, Component::Normal(_))).then(|| path.to_string_lossy().into_owned())
}

/// `paths` are those of all files in the pack. Blocks.
pub fn check(source: &PackSource, paths: &[String], findings: &mut Findings) {
    for file in &source.metadata {
        Budget::within(|| check_entry_point(file, source, paths, findings));
    }
    let folders = FOLDERS.map(|(_, folder)| folder);
    for folder in folders {
        if let Err(error) = std::fs::read_dir(source.files.dir.path.join(folder))
            && !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
        {
            findings.error(Code::NotChecked, Place::file(folder), format!("The folder can't be read: {error}."));
        }
    }
    let is_yaml = |path: &&String| (path.ends_with(".yaml") || path.ends_with(".yml")) && !path.contains("/.");
    for path in paths.iter().filter(is_yaml) {
        let meant = match path.split_once('/') {
            Some((folder @ ("rules" | "aliases" | "policies"), rest)) => {
                rest.rsplit_once('/').map(|(_, name)| format!("{folder}/{name}"))
            }
            Some((folder, name)) if !folders.contains(&folder) && !name.contains('/') => {
                let singular = FOLDERS.iter().find(|(kind, _)| kind.as_str() == folder);
                let meant = singular.map(|(_, plural)| (*plural).to_owned());
                let meant =
                    meant.or_else(|| Some(folder.to_lowercase()).filter(|lower| folders.contains(&lower.as_str())));
                meant.map(|folder| format!("{folder}/{name}"))
            }
            Some(_) => None,
            None => suggest::typo_of(path, ["config.schema.yaml"]),
        };
        if let Some(meant) = meant {
            let message = format!("Registration ignores this file. Move it to {meant}.");
            findings.warning(Code::IgnoredFile, Place::file(path), message);
        }
    }
}

pub fn check_entry_point(file: &Metadata, source: &PackSource, paths: &[String], findings: &mut Findings) {
    let Some(folder) = folder(file).filter(|_| !findings.is_full()) else { return };
    let (name, place) = (file.text("/entry_point"), file.place.at("entry_point"));
    let is_built_in = || !Capabilities::of_action(&actions::reference(file), runner(file)).program.has_entry_point();
    if name.is_empty() && file.kind == FileKind::Action && !is_built_in() {
        findings.error(Code::MissingFile, place, format!("The runner type {} needs an entry_point.", runner(file)));
    } else if let Some(path) = entry_point(file)
        && let Err(reason) = source.files.resolve(&path)
    {
        let others = paths.iter().filter(|other| **other != file.place.file);
        let others: Vec<&str> = others.filter_map(|other| other.strip_prefix(folder)?.strip_prefix('/')).collect();
        let moved = others.iter().find(|other| **other != name && other.rsplit('/').next() == name.rsplit('/').next());
        let hint = suggest::propose(moved.map(|other| (*other).to_owned()).or_else(|| suggest::typo_of(name, &others)));
        findings.error(Code::MissingFile, place, format!("The entry point {path} can't be read: {reason}.{hint}"));
    }
}
