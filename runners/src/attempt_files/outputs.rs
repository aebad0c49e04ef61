//! Stores the output files of an action: those in its output directory, and those of its runner.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry, File};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};

use domain::DomainError;
use domain::executions::record::files::{content, links};
use model::execution::file::{FileLimitError, MAX_FILES, check_limits, safe_name};
use model::{FileRef, Object, Status};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncSeekExt, AsyncWriteExt};

use super::directory::{Directory, FileOwner};
use super::with_retries;
use crate::runner::{Attempt, AttemptError, AttemptOutcome};

#[derive(Debug, Default)]
struct Entries {
    /// Open files with their sizes, by name. They stay readable after their directory is removed.
    files: BTreeMap<String, (File, u64)>,
    /// The reason for each entry that is left out.
    skipped: BTreeMap<String, String>,
}

/// Adds `files` and `skipped_files` to the result, if there are any. An action fails if its files can't be stored.
pub async fn collect(run: &mut Attempt<'_>, mut outcome: AttemptOutcome) -> AttemptOutcome {
    let Some((directory, owner)) = run.files.output.take() else { return outcome };
    if run.stop.reason().is_some() || !outcome.result.is_object() {
        return outcome;
    }
    let (result, mut added) = (&mut outcome.result, Object::new());
    let stored = Box::pin(store(run, directory, owner, &mut added)).await;
    added.into_iter().for_each(|(name, value)| result.insert(&name, value));
    if let Err(AttemptError(reason)) = stored {
        if result.get("error").is_none() {
            result.insert("error", format!("The output files can't be stored. {reason}"));
        }
        if outcome.status == Status::Succeeded {
            outcome.status = Status::Failed;
            if result.get("succeeded").is_some() {
                result.insert("succeeded", json!(false));
                result.insert("failed", json!(true));
            }
        }
    }
    outcome
}

async fn store(
    run: &Attempt<'_>,
    directory: Directory,
    owner: FileOwner,
    result: &mut Object,
) -> Result<(), AttemptError> {
    let Entries { files, skipped } = tokio::task::spawn_blocking(move || scan(directory, owner)).await??;
    if !skipped.is_empty() {
        result.insert("skipped_files".to_owned(), json!(skipped));
    }
    for (name, (file, size)) in files {
        let stored = store_file(run, &name, &file, size).await?;
        result.entry("files").or_insert(Value::Null)[&name] = json!(stored);
    }
    Ok(())
}

async fn store_file(run: &Attempt<'_>, name: &str, file: &File, size: u64) -> Result<FileRef, AttemptError> {
    let write = || async {
        let mut reader = tokio::fs::File::from_std(file.try_clone().map_err(DomainError::invalid)?);
        reader.rewind().await.map_err(DomainError::invalid)?;
        match run.action.step_options.secret {
            Some(_) => content::write_secret(run.services, name, size, &mut reader).await,
            None => content::write(run.services, name, size, None, &mut reader).await,
        }
    };
    let stored = with_retries(&run.stop, write).await?;
    with_retries(&run.stop, || links::add_output(run.services, run.execution, &stored)).await?;
    Ok(stored)
}

/// Stores the next `size` bytes of a stream as an output file. They pass through a file on the node, so that a write to the
/// store can be repeated. The caller has checked the limits.
pub async fn store_stream(
    run: &Attempt<'_>,
    name: &str,
    size: u64,
    stream: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<FileRef, AttemptError> {
    let directory = run.output_directory();
    let create = move || {
        let directory = directory();
        directory.create()?;
        File::create_new(directory.path().join("copy")).map(|copy| (directory, copy))
    };
    let (_directory, copy) = tokio::task::spawn_blocking(create).await??;
    let mut copy = tokio::fs::File::from_std(copy);
    tokio::io::copy(&mut stream.take(size), &mut copy).await?;
    copy.flush().await?;
    store_file(run, name, &copy.into_std().await, size).await
}

/// Stores a text as an output file of the execution.
pub async fn store_text(run: &Attempt<'_>, name: &str, text: &str) -> Result<FileRef, AttemptError> {
    let size = text.len() as u64;
    check_limits([(name, size)])?;
    let write = || async { content::write(run.services, name, size, None, &mut text.as_bytes()).await };
    let stored = with_retries(&run.stop, write).await?;
    with_retries(&run.stop, || links::add_output(run.services, run.execution, &stored)).await?;
    Ok(stored)
}

fn scan(mut directory: Directory, owner: FileOwner) -> Result<Entries, AttemptError> {
    let mut entries = Entries::default();
    // An action with the node's own rights can remove the directory, or replace it with a link.
    if directory.remove_if_empty() || !fs::symlink_metadata(directory.path()).is_ok_and(|found| found.is_dir()) {
        return Ok(entries);
    }
    for (index, entry) in fs::read_dir(directory.path())?.enumerate() {
        if index >= MAX_FILES {
            return Err(FileLimitError::Count.into());
        }
        let entry = entry?;
        let name = safe_name(&entry.file_name().to_string_lossy());
        match open(&entry, owner) {
            Ok(_) if entries.files.contains_key(&name) => {
                return Err(AttemptError(format!("Two files would be named \"{name}\".")));
            }
            Ok(file) => drop(entries.files.insert(name, file)),
            Err(reason) => drop(entries.skipped.insert(name, reason.to_string())),
        }
    }
    check_limits(entries.files.iter().map(|(name, (_, size))| (name.as_str(), *size)))?;
    Ok(entries)
}

/// Opens a regular file of the action. A process may still replace the entry, so the open file is checked again.
fn open(entry: &DirEntry, owner: FileOwner) -> io::Result<(File, u64)> {
    let check = |found: fs::Metadata| {
        Err(io::Error::other(match found {
            _ if found.is_dir() => "It is a directory.",
            _ if found.is_symlink() || found.nlink() != 1 => "It is a link.",
            _ if !found.is_file() => "It isn't a regular file.",
            _ if !owner.may_publish(found.uid()) => "It doesn't belong to the action's user.",
            _ => return Ok(found.len()),
        }))
    };
    check(entry.metadata()?)?;
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK | libc::O_NOCTTY;
    let file = File::options().read(true).custom_flags(flags).open(entry.path())?;
    let size = check(file.metadata()?)?;
    Ok((file, size))
}
