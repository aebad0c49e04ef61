//! `squall schema`: prints or writes the JSON Schemas for editors.

use std::path::PathBuf;

use anyhow::{Context, Result};
use api::file_schemas::FileKind;
use clap::Args;
use content::file_schemas::schema;

use crate::command::print;

#[derive(Debug, Args)]
pub struct SchemaArguments {
    /// Kind of file, such as pack, action, workflow, rule, policy, sensor, alias, webhook, test or squall. Without one,
    /// all kinds are listed.
    kind: Option<FileKind>,
    /// Write the schema, or all schemas, to DIR/KIND.json.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub fn run(arguments: &SchemaArguments) -> Result<()> {
    match (&arguments.out, arguments.kind) {
        (None, None) => print(&FileKind::ALL.map(FileKind::as_str).join("\n")),
        (None, Some(kind)) => print(&format!("{:#}", schema(kind))),
        (Some(directory), only) => {
            std::fs::create_dir_all(directory).with_context(|| format!("can't create {}", directory.display()))?;
            for kind in FileKind::ALL.into_iter().filter(|kind| only.is_none_or(|only| only == *kind)) {
                let path = directory.join(format!("{}.json", kind.as_str()));
                let text = format!("{:#}\n", schema(kind));
                std::fs::write(&path, text).with_context(|| format!("can't write {}", path.display()))?;
                print(&path.display().to_string())?;
            }
            Ok(())
        }
    }
}
