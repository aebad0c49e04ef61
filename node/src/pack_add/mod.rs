//! `squall pack add`: adds a script to a pack as an action.

mod arguments;

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use api::script_actions::{ScriptAction, ScriptFile, ScriptProblem};
use content::script_actions::{self, ActionFiles, MAX_SCRIPT_BYTES, SCHEMA_FILE};
use content::{PackDir, lint, pack_dir};
use pycompat::shell::quote;
use tokio::task::spawn_blocking;

pub use self::arguments::AddArguments;
use crate::command::print;
use crate::{pack_new, system_packs};

const MANIFEST: &str = "pack.yaml";
const EDITION: u8 = 2;

pub async fn run(arguments: Box<AddArguments>) -> Result<()> {
    let (mut made, arguments) = spawn_blocking(move || add(&arguments).map(|made| (made, arguments))).await??;
    made.check_syntax().await;
    for warning in &made.warnings {
        eprintln!("warning: {}", describe(&arguments, warning));
    }
    Ok(())
}

/// Writes the files, unless something is wrong with any of them. Blocks.
fn add(arguments: &AddArguments) -> Result<ActionFiles> {
    let directory = arguments.pack.clone().unwrap_or_else(|| PathBuf::from("."));
    let is_new = !directory.join(MANIFEST).is_file();
    ensure!(
        !is_new || arguments.pack.is_some(),
        "the current directory has no {MANIFEST}: add --pack DIR to name a pack, or to create one"
    );
    let pack = lint::pack_at(directory.canonicalize().unwrap_or_else(|_| directory.clone()));
    ensure!(!system_packs::is_reserved(&pack.name), "Squall includes a pack named \"{}\": choose another", pack.name);
    let script = read(&arguments.script).with_context(|| format!("can't read {}", arguments.script.display()))?;
    let action = arguments.to_action(pack.name.clone(), script)?;
    let made = script_actions::generate(&action, &crate::run::runner_types())
        .map_err(|errors| anyhow!(Vec::from_iter(errors.iter().map(|error| describe(arguments, error))).join("\n")))?;
    check_unused(arguments, &pack, &action.name, &made)?;
    let path = directory.join(SCHEMA_FILE);
    let schema =
        path.is_file().then(|| read(&path)).transpose().with_context(|| format!("can't read {SCHEMA_FILE}"))?;
    let schema = script_actions::declare_settings(&action, &schema.unwrap_or_default())
        .map_err(|error| anyhow!(describe(arguments, &error)))?;
    let manifest = is_new.then(|| ScriptFile {
        path: MANIFEST.to_owned(),
        content: pack_dir::new_manifest(&pack.name, &pack.name, &pack_new::default_author(), Some(EDITION))
            + pack_dir::LEAST_PERMISSIONS,
    });
    let mut report = String::new();
    for file in manifest.iter().chain(&schema).chain([&made.script, &made.metadata]) {
        let (path, mode) = (directory.join(&file.path), if file.path == made.script.path { 0o777 } else { 0o666 });
        files::replace(&path, file.content.as_bytes(), mode)
            .with_context(|| format!("can't write {}", path.display()))?;
        report.push_str(&format!("Wrote {}\n", path.display()));
    }
    print(&(report + &next_steps(&action, &directory, &arguments.timeout)))?;
    Ok(made)
}

fn read(path: &Path) -> Result<String> {
    let source: Box<dyn Read> =
        if path == Path::new("-") { Box::new(std::io::stdin()) } else { Box::new(std::fs::File::open(path)?) };
    let mut bytes = Vec::new();
    source.take(MAX_SCRIPT_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() <= MAX_SCRIPT_BYTES, "it is larger than {} KiB", MAX_SCRIPT_BYTES / 1024);
    Ok(model::text::decode(bytes)?)
}

/// Fails if the pack has the action's name or files already. The script may be in its place.
fn check_unused(arguments: &AddArguments, pack: &PackDir, name: &str, made: &ActionFiles) -> Result<()> {
    for file in pack.metadata_files("actions") {
        let (path, other) = (pack.relative(&file), pack_dir::read_yaml(&file).unwrap_or_default());
        ensure!(
            path == made.metadata.path || other["name"] != name,
            "{path} defines \"{name}\": choose another --name"
        );
    }
    let source = arguments.script.canonicalize().ok();
    for ScriptFile { path, .. } in [&made.metadata, &made.script] {
        let existing = pack.path.join(path).canonicalize().ok();
        ensure!(
            arguments.force || existing.is_none() || existing == source,
            "{path} already exists: choose another --name, or overwrite it with --force"
        );
    }
    Ok(())
}

fn describe(arguments: &AddArguments, problem: &ScriptProblem) -> String {
    format!("{}: {}", arguments.source_of(&problem.field), problem.message)
}

fn next_steps(action: &ScriptAction, directory: &Path, timeout: &str) -> String {
    let reference = format!("{}.{}", action.pack, action.name);
    // Without a dot or a slash, st2 would look for the name in the pack index.
    let path = PathBuf::from_iter(Path::new(".").join(directory).components());
    let has_settings = !script_actions::used_settings(action).is_empty();
    let configure = if has_settings { format!("\n  st2 pack config {}", action.pack) } else { String::new() };
    format!(
        "\nAdded the action {reference}, with a time limit of {timeout}. Next steps:\n\n  \
         st2 pack install {}{configure}\n  st2 run {reference} --help",
        quote(&path.to_string_lossy())
    )
}
