//! `squall pack new`: creates a pack from `node/pack-template`, or from a crontab.

use std::fs;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use api::file_schemas::FileKind;
use content::pack_dir::is_pack_ref;

use crate::args::PackNewArguments;
use crate::command::{ExitError, print};
use crate::{crontab_import, system_packs};

/// Exit code if the pack was created without some lines of the crontab.
const INCOMPLETE_IMPORT: u8 = 3;

macro_rules! templates {
    ($($path:literal),* $(,)?) => { &[$(($path, include_str!(concat!("../pack-template/", $path)))),*] };
}

/// Paths and texts. `PACK_REF` stands for the pack's ref, and `PACK_AUTHOR` for its author as a YAML string.
const TEMPLATES: &[(&str, &str)] = templates![
    ".gitignore",
    "README.md",
    "pack.yaml",
    "actions/greet.py",
    "actions/greet.yaml",
    "actions/welcome.yaml",
    "actions/workflows/welcome.yaml",
    "rules/user_joined.yaml",
    "tests/test_greet.py",
    "tests/rules/user_joined.yaml",
    "tests/workflows/welcome.yaml",
    "tests/workflows/welcome_fails.yaml",
];

pub fn run(arguments: &PackNewArguments) -> Result<()> {
    let directory = &arguments.name;
    let path = directory.canonicalize().unwrap_or_else(|_| directory.clone());
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    ensure!(is_pack_ref(&name), "\"{name}\" is not a valid pack name: use lowercase letters, digits and underscores");
    ensure!(!system_packs::is_reserved(&name), "Squall includes a pack named \"{name}\": choose another name");
    let shown = directory.display().to_string();
    let is_empty = is_empty(directory).with_context(|| format!("can't create a pack in {shown}"))?;
    ensure!(is_empty, "{shown} already exists and is not empty");
    let author = arguments.author.clone().unwrap_or_else(default_author);
    let (created, enter) = (format!("Created the pack {name} in {shown}."), pycompat::shell::quote(&shown));
    if let Some(file) = &arguments.crontab.from_crontab {
        let pack = crontab_import::import(file, &name, &author, &arguments.crontab)?;
        write_pack(directory, pack.files)?;
        let steps = pack.next_steps.join("\n    ");
        print(&format!("{created}\n{}\nNext steps:\n\n    cd {enter}\n    {steps}", pack.summary))?;
        return if pack.is_complete { Ok(()) } else { Err(ExitError(INCOMPLETE_IMPORT).into()) };
    }
    let author = serde_json::to_string(&author)?;
    let fill = |text: &str| text.replace("PACK_REF", &name).replace("PACK_AUTHOR", &author);
    let files = TEMPLATES.iter().filter_map(|&(file, text)| {
        let text = if arguments.steps { with_steps(file, text)? } else { text.to_owned() };
        Some((file.to_owned(), fill(&text)))
    });
    write_pack(directory, files)?;
    print(&format!(
        "{created} Next steps:\n\n  cd {enter}\n  squall pack validate .\n  squall pack test -x .\n  \
         st2 pack install .\n  st2 run {name}.welcome name=Ana"
    ))
}

/// Returns a template's text in a pack whose workflow has steps; `None` if that pack lacks the file.
fn with_steps(file: &str, text: &str) -> Option<String> {
    const ACTION: &str = "actions/welcome.yaml";
    const DEFINITION: &str = "actions/workflows/welcome.yaml";
    match file {
        ACTION => Some(include_str!("../pack-template/welcome_steps.yaml").to_owned()),
        DEFINITION => None,
        _ => Some(text.replace(DEFINITION, ACTION)),
    }
}

pub fn default_author() -> String {
    std::env::var("USER").ok().filter(|user| !user.is_empty()).unwrap_or_else(|| "unknown".to_owned())
}

/// Writes texts to their paths in the pack, and adds the schemas for editors.
fn write_pack(directory: &Path, files: impl IntoIterator<Item = (String, String)>) -> Result<()> {
    for (file, text) in files {
        write(&directory.join(file), &text)?;
    }
    for kind in FileKind::ALL {
        let schema = content::file_schemas::schema(kind);
        write(&directory.join(format!(".schemas/{}.json", kind.as_str())), &format!("{schema:#}\n"))?;
    }
    Ok(())
}

/// Returns `true` if a directory is missing, or contains nothing but a git repository.
fn is_empty(directory: &Path) -> std::io::Result<bool> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
        entries => Ok(entries?.all(|entry| entry.is_ok_and(|entry| entry.file_name() == ".git"))),
    }
}

fn write(path: &Path, text: &str) -> Result<()> {
    let mode = if text.starts_with("#!") { 0o777 } else { 0o666 };
    let create = || fs::OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| create()?.write_all(text.as_bytes()));
    written.with_context(|| format!("can't write {}", path.display()))
}
