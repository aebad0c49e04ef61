//! Files of executions: uploads for `st2 run`, `st2 execution files` and `st2 execution download`.

use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use api::files::{
    ExecutionFile, FileListQuery, GetExecutionFile, ListExecutionFiles, PAGE_SIZE, UploadFile, UploadQuery,
};
use api_client::IntoRequest;
use model::Object;
use model::execution::file::{NameMatch, check_limits, file_values, safe_name};
use serde_json::json;

use crate::args::{argument, option, resource_name};
use crate::command::{Command, columns, width};
use crate::context::Context;
use crate::error::{Error, Result};
use crate::terminal::print_line;

fn execution_id() -> clap::Arg {
    argument("id", "ID of the execution; \"last\" for the newest").value_parser(resource_name)
}

pub fn list_command() -> Command {
    Command::new("files", "List the input and output files of an execution", [columns(), width(), execution_id()], list)
}

pub fn download_command() -> Command {
    let output =
        option("-o --output", "Write to this path, even if it exists; \"-\" for stdout [default: the file's name]");
    let file = argument("file", "Name or ID of the file");
    Command::new("download", "Download a file of an execution", [output, execution_id(), file], download)
}

/// Uploads the paths in parameters of type `file`, and replaces them with the files' values.
pub async fn upload(context: &Context, action: &str, schemas: &Object, parameters: &mut Object) -> Result<()> {
    let (mut sizes, mut files) = (Vec::new(), Vec::new());
    for (parameter, value) in file_values(schemas, parameters) {
        // JSON names a file that the server has already.
        let Some(path) = value.as_str().filter(|text| !text.starts_with("{\"")) else { continue };
        let failed = |error| Error::failed(format!("Parameter \"{parameter}\": can't upload {path}: {error}"));
        let metadata = tokio::fs::metadata(path).await.map_err(failed)?;
        if !metadata.is_file() {
            return Err(failed(std::io::Error::other("it isn't a regular file")));
        }
        let file = tokio::fs::File::open(path).await.map_err(failed)?;
        sizes.push((Path::new(path).file_name().unwrap_or_default().to_string_lossy().into_owned(), metadata.len()));
        files.push((file, value));
    }
    check_limits(sizes.iter().map(|(name, size)| (name.as_str(), *size)))
        .map_err(|error| Error::failed(error.to_string()))?;
    for ((name, size), (file, value)) in sizes.into_iter().zip(files) {
        let request = UploadFile.query(&UploadQuery { name: Some(name), action: Some(action.to_owned()) });
        *value = json!(context.client.upload(request, file, size).await?);
    }
    Ok(())
}

pub async fn read_list(context: &Context, id: &str) -> Result<Vec<ExecutionFile>> {
    let mut files = Vec::<ExecutionFile>::new();
    loop {
        let query = FileListQuery { after: files.last().map(|last| last.file.id.to_string()) };
        let page = context.client.call(ListExecutionFiles { id: id.to_owned() }.query(&query)).await?;
        let is_last = (page.len() as u64) < PAGE_SIZE;
        files.extend(page);
        if is_last {
            return Ok(files);
        }
    }
}

async fn list(context: &Context) -> Result<()> {
    let files = read_list(context, context.argument("id")?).await?;
    let has_secret = files.iter().any(|entry| entry.file.is_secret);
    let row = |ExecutionFile { file, kind, execution }| {
        let mut row =
            json!({"id": file.id, "name": file.name, "size": file.size, "kind": kind, "execution": execution});
        if has_secret {
            row["secret"] = file.is_secret.into();
        }
        row
    };
    let rows: Vec<_> = files.into_iter().map(row).collect();
    let mut columns = vec!["id", "name", "size", "kind", "execution"];
    columns.extend(has_secret.then_some("secret"));
    context.show_list(&rows, &context.columns(&rows, &columns));
    Ok(())
}

async fn download(context: &Context) -> Result<()> {
    let (id, wanted) = (context.argument("id")?, context.argument("file")?);
    let mut found = read_list(context, id).await?;
    let rank = |ExecutionFile { file, .. }: &ExecutionFile| {
        if file.id.to_string() == wanted { Some(NameMatch::Exact) } else { NameMatch::between(&file.name, wanted) }
    };
    let best = found.iter().filter_map(rank).min();
    found.retain(|entry| best.is_some() && rank(entry) == best);
    let [ExecutionFile { file, .. }] = &found[..] else {
        let count = if found.is_empty() { "no file" } else { "several files" };
        return Err(Error::failed(format!(
            "The execution has {count} named \"{wanted}\". To see the names and IDs, run:\n st2 execution files {id}"
        )));
    };
    let (output, own_name) = (context.matches.one("output"), safe_name(&file.name));
    let path = Path::new(output.unwrap_or(&own_name));
    let failed = |error: std::io::Error| Error::failed(format!("Can't write {}: {error}", path.display()));
    let copy = async |to: &mut dyn Write| {
        let mut body =
            context.client.download(GetExecutionFile { id: id.to_owned(), file: file.id.to_string() }).await?;
        while let Some(chunk) = body.chunk().await? {
            to.write_all(&chunk).map_err(failed)?;
        }
        to.flush().map_err(failed)
    };
    match (output, path.symlink_metadata()) {
        (Some("-"), _) => return copy(&mut std::io::stdout()).await,
        (None, Ok(_)) => {
            return Err(Error::failed(format!("{own_name} exists. To replace it, name it with --output.")));
        }
        // A device, a pipe or a link must stay what it is.
        (Some(_), Ok(existing)) if !existing.is_file() => {
            return copy(&mut std::fs::File::create(path).map_err(failed)?).await;
        }
        _ => {}
    }
    // The file gets its name only when it is complete.
    let (directory, mode) = (path.parent().unwrap_or(path), std::fs::Permissions::from_mode(0o666));
    let mut draft = tempfile::Builder::new().permissions(mode).tempfile_in(directory).map_err(failed)?;
    copy(&mut draft).await?;
    draft.persist(path).map_err(|error| failed(error.error))?;
    print_line(&format!("Saved {} ({} bytes).", path.display(), file.size));
    Ok(())
}
