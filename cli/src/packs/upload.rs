//! Upload of a directory of this machine.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use api::packs::{PackUploadInput, TransferredFile, UploadPack, is_generated_file};
use api_client::IntoRequest;
use base64::prelude::{BASE64_STANDARD, Engine};
use walkdir::WalkDir;

use crate::context::Context;
use crate::error::{Error, Result};

/// Limits that nodes have for a pack.
const MAX_BYTES: u64 = 256 * 1024 * 1024;
const MAX_FILES: usize = 50_000;

/// Returns `true` if a source names a directory of this machine: `.`, `./shop`, `../shop` or `shop/`. An absolute path
/// is one of the node.
pub fn is_local(source: &str) -> bool {
    let is_completed_name = source.strip_suffix('/').is_some_and(|name| !name.is_empty() && !name.contains(['/', ':']));
    matches!(source.split('/').next(), Some("." | "..")) || is_completed_name
}

/// Returns a source that the node can read: a local directory is uploaded first.
pub async fn to_source(context: &Context, source: &str) -> Result<String> {
    if is_local(source) { upload(context, Path::new(source)).await } else { Ok(source.to_owned()) }
}

/// Uploads a pack's directory as it is, with uncommitted changes. Returns the source that names the upload.
pub async fn upload(context: &Context, directory: &Path) -> Result<String> {
    let root = directory.to_owned();
    let read = tokio::task::spawn_blocking(move || read(&root)).await.unwrap_or_else(|error| Err(error.into()));
    let failed = |reason: String| Error::failed(format!("Can't upload {}: {reason}", directory.display()));
    let input = read.map_err(|error| failed(error.to_string()))?;
    match context.client.call(UploadPack.body(&input)).await {
        Err(error @ Error::Http { status: 413, .. }) => {
            Err(failed(format!("{}\n{}", error.fault(), size_advice(&input))))
        }
        Err(error @ Error::Http { status: 400, .. }) => Err(failed(error.fault())),
        Err(Error::Http { status: 404 | 405, .. }) => Err(failed("the server is too old for uploads".to_owned())),
        uploaded => Ok(uploaded?.source),
    }
}

/// Explains an upload that is too large for the node.
fn size_advice(input: &PackUploadInput) -> String {
    let size = |file: &TransferredFile| file.content.as_ref().map_or(0, String::len);
    let mebibytes = input.files.iter().map(size).sum::<usize>() as f64 / (1024.0 * 1024.0);
    let largest = input.files.iter().max_by_key(|file| size(file)).map_or("", |file| file.path.as_str());
    format!(
        "The encoded files take {mebibytes:.1} MiB; the largest is {largest}. List files in .gitignore to leave them \
         out, install the pack from a repository, or raise api.max_body_size on the nodes."
    )
}

fn read(root: &Path) -> io::Result<PackUploadInput> {
    if !root.join("pack.yaml").try_exists()? {
        return Err(io::Error::other(if root.is_dir() { "it has no pack.yaml" } else { "there is no such directory" }));
    }
    let ignored = ignored(root);
    let is_included = |path: &Path| {
        let relative = path.strip_prefix(root).unwrap_or(path);
        !is_generated_file(&relative.to_string_lossy())
            && ignored.as_ref().is_none_or(|ignored| !ignored.iter().any(|one| one == relative))
            && !path.join("pyvenv.cfg").exists()
    };
    let (mut files, mut size) = (Vec::new(), 0);
    for entry in WalkDir::new(root).min_depth(1).into_iter().filter_entry(|entry| is_included(entry.path())) {
        let entry = entry?;
        let relative = entry.path().strip_prefix(root).unwrap_or(entry.path());
        let named = |error: io::Error| io::Error::other(format!("{}: {error}", relative.display()));
        if entry.file_type().is_dir() {
            continue;
        }
        size += entry.metadata()?.len();
        if size > MAX_BYTES || files.len() >= MAX_FILES {
            return Err(io::Error::other(format!("it has more than {MAX_FILES} files or {MAX_BYTES} bytes")));
        }
        let path = relative.to_str().ok_or_else(|| named(io::Error::other("the name is not UTF-8")))?;
        files.extend(read_file(root, path).map_err(named)?);
    }
    Ok(PackUploadInput { files, commit: ignored.and_then(|_| commit(root)) })
}

/// Reads a file or link of a pack; `None` if there is none.
pub(super) fn read_file(root: &Path, path: &str) -> io::Result<Option<TransferredFile>> {
    let file = root.join(path);
    let (content, target) = match file.symlink_metadata() {
        Ok(meta) if meta.is_symlink() => (None, Some(file.read_link()?.to_string_lossy().into_owned())),
        Ok(meta) if meta.is_file() => (Some(BASE64_STANDARD.encode(std::fs::read(file)?)), None),
        Ok(_) => return Err(io::Error::other("it is neither a file nor a link")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    Ok(Some(TransferredFile { path: path.to_owned(), content, target }))
}

/// Returns the files and directories that git ignores; `None` if it can't tell, or ignores the whole pack.
fn ignored(root: &Path) -> Option<Vec<PathBuf>> {
    if git(root, &["check-ignore", "--quiet", "pack.yaml"]).is_some() {
        return None;
    }
    let list = ["ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"];
    let mut listed = git(root, &list);
    if listed.is_none() && root.join(".gitignore").exists() {
        listed = git_without_repository(root, &list);
        // The repository that the files came from may have tracked them all the same.
        for path in listed.iter().flat_map(|paths| paths.split_terminator('\0')) {
            if (path.starts_with("actions/") || path.starts_with("sensors/")) && !is_generated_file(path) {
                crate::terminal::print_warning(&format!(
                    "{path} is left out, because .gitignore matches it. If the pack needs it, add the line !{path} there."
                ));
            }
        }
        if listed.is_none() {
            let text = "git is missing or has failed, so .gitignore doesn't apply";
            crate::terminal::print_line_to_stderr(&format!("Warning: {}: {text}.", root.display()));
        }
    }
    Some(listed?.split_terminator('\0').map(PathBuf::from).collect())
}

/// Returns the commit that is checked out, with `-dirty` if the directory differs from it.
fn commit(root: &Path) -> Option<String> {
    let suffix = if git(root, &["status", "--porcelain", "--", "."])?.is_empty() { "" } else { "-dirty" };
    Some(format!("{}{suffix}", git(root, &["rev-parse", "--verify", "HEAD"])?.trim()))
}

/// Runs git on a directory as the working tree of an empty, temporary repository.
fn git_without_repository(directory: &Path, args: &[&str]) -> Option<String> {
    let empty = tempfile::tempdir().ok()?;
    let path = empty.path().to_str()?;
    git(directory, &["init", "--quiet", "--bare", path])?;
    git(directory, &[&["--git-dir", path, "--work-tree", "."], args].concat())
}

fn git(directory: &Path, args: &[&str]) -> Option<String> {
    let output = Command::new("git").current_dir(directory).args(args).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}
