//! Fetches a pack's files into a directory, with the `git` of this machine or by copying.

use std::path::Path;
use std::process::{Output, Stdio};
use std::time::Duration;

use model::secrets::url_mask;
use tokio::io::{AsyncBufRead, BufReader};
use tokio::process::Command;
use tokio::time::error::Elapsed;

use super::foreign_repository;
use super::git_login::GitLogin;
use super::{Source, SourceLocation};
use crate::error::{InstallError, Result, blocking};
use crate::install::InstallContext;
use crate::install::bounded_reader;
use crate::install::python::builder::ProcessGroupGuard;
use crate::revisions::draft::Draft;
use crate::revisions::{bundle, validation};

/// Timeout of a git command that doesn't use the network.
const GIT_TIMEOUT: Duration = Duration::from_secs(300);

const SIZE_CHECK_INTERVAL: Duration = Duration::from_millis(500);

const MAX_ERROR_OUTPUT_BYTES: usize = 4000;

/// Maximum length of an entry in a listing; no system has longer paths.
const LINE: u64 = 8192;

/// Fetches a pack into `target`, an empty directory, and returns its commit (`None` for a plain directory).
/// `timeout` is for the transfer over the network.
pub async fn fetch(
    context: &InstallContext,
    source: &Source,
    target: &Path,
    timeout: Duration,
) -> Result<Option<String>> {
    let version = source.version.as_deref();
    let Some(folder) = source.folder.clone() else {
        return fetch_whole(context, &source.place, version, target, timeout).await;
    };
    if let SourceLocation::Directory(path) = &source.place
        && !is_repository(Path::new(path)).await
    {
        let place = SourceLocation::Directory(format!("{path}/{folder}"));
        return fetch_whole(context, &place, version, target, timeout).await;
    }
    if !validation::is_plain(&folder) {
        return Err(InstallError::refused(format!("\"{folder}\" is not a folder of a repository, such as packs/shop")));
    }
    let (parent, target) = (target.with_file_name(""), target.to_owned());
    let failed = InstallError::disk("can't create a directory for the download");
    let whole = blocking(move || Draft::new_in(&parent).map_err(failed)).await?;
    let commit = fetch_whole(context, &source.place, version, whole.path(), timeout).await?;
    blocking(move || {
        let root = whole.path().canonicalize().map_err(InstallError::disk("can't read the repository"))?;
        let found = root.join(&folder).canonicalize().ok().filter(|found| found.starts_with(&root) && found.is_dir());
        let found = found.ok_or_else(|| InstallError::refused(format!("The repository has no folder \"{folder}\"")))?;
        copy(&found, &target).map(|()| commit)
    })
    .await
}

async fn is_repository(path: &Path) -> bool {
    let there = async |name: &str| tokio::fs::try_exists(path.join(name)).await.unwrap_or(false);
    there(".git").await || there("HEAD").await
}

async fn fetch_whole(
    context: &InstallContext,
    place: &SourceLocation,
    version: Option<&str>,
    target: &Path,
    timeout: Duration,
) -> Result<Option<String>> {
    match place {
        SourceLocation::Directory(path) => {
            let path = Path::new(path);
            let shown = path.display();
            // Relative paths are those of the client, whose directory the node doesn't know.
            if !path.is_absolute() {
                let text =
                    format!("\"{shown}\" is not an absolute path on the node, such as file:///srv/packs/weather");
                return Err(InstallError::refused(text));
            }
            let meta = tokio::fs::metadata(path).await;
            if !meta.is_ok_and(|meta| meta.is_dir()) {
                return Err(InstallError::refused(format!(
                    "The directory \"{shown}\" doesn't exist on the node. To upload a directory, give its relative \
                     path, such as ./weather"
                )));
            }
            if is_repository(path).await {
                let transfer = foreign_repository::clone_options(path).await;
                return clone(context, &path.to_string_lossy(), transfer, version, target, timeout).await.map(Some);
            }
            let (from, to) = (path.to_owned(), target.to_owned());
            blocking(move || copy(&from, &to)).await.map(|()| None)
        }
        SourceLocation::Git(url) => clone(context, url, &[], version, target, timeout).await.map(Some),
        SourceLocation::Index(name) | SourceLocation::Upload(name) | SourceLocation::Installed { pack: name, .. } => {
            Err(InstallError::refused(format!("No record of the \"{name}\" pack in the index.")))
        }
    }
}

/// Copies by way of a bundle: what can't be bundled is not a pack.
fn copy(from: &Path, to: &Path) -> Result<()> {
    bundle::read(&bundle::write(from)?, to)
}

/// Clones a repository and checks a version out. `transfer` has further options of `git clone`.
async fn clone(
    context: &InstallContext,
    url: &str,
    transfer: &[&str],
    version: Option<&str>,
    target: &Path,
    timeout: Duration,
) -> Result<String> {
    if url.starts_with('-') || url.chars().any(char::is_control) {
        return Err(InstallError::refused("not a repository URL"));
    }
    let shown = url_mask::mask_credentials(url);
    let git = Git { context, url, shown: &shown };
    context.progress.report(format!("cloning {shown}"));
    let directory = target.to_string_lossy().into_owned();
    // All files of an installed pack are executable, which git must not take for a change.
    let modes = ["--config", "core.fileMode=false"];
    let (address, login) = GitLogin::split(url);
    let options = login.iter().flat_map(GitLogin::options).collect::<Vec<_>>();
    let options: Vec<&str> = options.iter().map(String::as_str).collect();
    let args = [&["clone", "--no-checkout", "--quiet"], &modes[..], transfer, &["--", &address, &directory]].concat();
    let mut cloning = command(&context.environment, None, &[&options[..], &args[..]].concat());
    cloning.envs(login.iter().flat_map(GitLogin::variables));
    tokio::select! {
        done = output(cloning, timeout) => {
            git.masked(printed(&args, done, timeout))?
        }
        excess = wait_until_too_large(target, validation::Limits::default()) => return Err(excess),
    };
    // The URL may contain a password, and the repository is copied to every node.
    git.run(Some(target), &["remote", "set-url", "origin", &url_mask::strip_credentials(url)]).await?;
    let commit = git.resolve(target, version).await?;
    check_size(&context.environment, target, &commit.hash, validation::Limits::default()).await?;
    match &commit.branch {
        Some(branch) => git.run(Some(target), &["checkout", "--quiet", "--force", "-B", branch, &commit.hash]).await?,
        None => git.run(Some(target), &["checkout", "--quiet", "--force", "--detach", &commit.hash]).await?,
    };
    // This removes the times of this checkout from the index. With them, the same commit would give different content
    // each time.
    git.run(Some(target), &["read-tree", "HEAD"]).await?;
    context.progress.report(format!("checked out {}", commit.hash));
    Ok(commit.hash)
}

struct Git<'a> {
    context: &'a InstallContext,
    url: &'a str,
    shown: &'a str,
}

struct Commit {
    /// Branch that was requested; the pack's repository stays on it.
    branch: Option<String>,
    hash: String,
}

impl Git<'_> {
    /// Returns the commit of a version: of the branch, the commit or tag, or the tag `v<version>`, whichever exists
    /// first. Without a version it is that of the default branch.
    async fn resolve(&self, repo: &Path, version: Option<&str>) -> Result<Commit> {
        let Some(version) = version else {
            let hash = find_commit(&self.context.environment, repo, "HEAD").await;
            let hash = hash.ok_or_else(|| InstallError::refused(format!("{} contains no commit", self.shown)))?;
            let branch = self.run(Some(repo), &["symbolic-ref", "--short", "--quiet", "HEAD"]).await.ok();
            let branch = branch.map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());
            return Ok(Commit { branch, hash });
        };
        // Git would take a branch with a leading dash for an option when it is checked out.
        let branch = Some(version.to_owned()).filter(|branch| !branch.starts_with('-'));
        let of_origin = branch.map(|branch| (format!("refs/remotes/origin/{branch}"), Some(branch)));
        let tag = semver::Version::parse(version).is_ok().then(|| (format!("v{version}"), None));
        for (name, branch) in of_origin.into_iter().chain([(version.to_owned(), None)]).chain(tag) {
            if let Some(hash) = find_commit(&self.context.environment, repo, &name).await {
                return Ok(Commit { branch, hash });
            }
        }
        let tags = self.run(Some(repo), &["tag", "--list", "v*"]).await.unwrap_or_default();
        let versions: Vec<&str> = tags
            .lines()
            .map(|tag| tag.strip_prefix('v').filter(|number| semver::Version::parse(number).is_ok()).unwrap_or(tag))
            .collect();
        Err(InstallError::refused(format!(
            "\"{version}\" is not a valid version, hash, tag or branch in {}. Available versions are: {}.",
            self.shown,
            versions.join(", ")
        )))
    }

    async fn run(&self, directory: Option<&Path>, args: &[&str]) -> Result<String> {
        self.masked(git(&self.context.environment, directory, args).await)
    }

    fn masked(&self, done: Result<String>) -> Result<String> {
        done.map_err(|error| InstallError::refused(url_mask::masked_in(&error.to_string(), self.url)))
    }
}

pub(crate) async fn find_commit(environment: &[(String, String)], repo: &Path, name: &str) -> Option<String> {
    if name.starts_with('-') || name.chars().any(|c| c.is_control() || c.is_whitespace()) {
        return None;
    }
    let name = format!("{name}^{{commit}}");
    let args = ["rev-parse", "--verify", "--quiet", "--end-of-options", &name];
    let found = git(environment, Some(repo), &args).await;
    found.ok().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty())
}

/// Returns an error once a repository that is being fetched exceeds the limits for packs: its history may be endless.
async fn wait_until_too_large(repo: &Path, limits: validation::Limits) -> InstallError {
    loop {
        tokio::time::sleep(SIZE_CHECK_INTERVAL).await;
        let repo = repo.to_owned();
        // Files may disappear while they are listed; such errors say nothing about the size.
        if let Err(excess @ InstallError::Refused(_)) = blocking(move || validation::entries(&repo, limits)).await {
            return excess;
        }
    }
}

/// Runs git and returns its output. Its error output becomes the error.
pub(crate) async fn git(environment: &[(String, String)], directory: Option<&Path>, args: &[&str]) -> Result<String> {
    printed(args, output(command(environment, directory, args), GIT_TIMEOUT).await, GIT_TIMEOUT)
}

/// Runs git to its end. After the timeout, or when the future is dropped, it is killed with its helper processes.
async fn output(mut command: Command, timeout: Duration) -> Result<std::io::Result<Output>, Elapsed> {
    let run = async {
        let child = command.process_group(0).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let mut group = ProcessGroupGuard(child.id());
        let output = child.wait_with_output().await;
        group.0 = None;
        output
    };
    tokio::time::timeout(timeout, run).await
}

/// Creates a git command that runs no hooks and never asks for input. One that runs in a repository fetches nothing.
///
/// No option turns off the filters that a repository's configuration names. A command that reads or writes a work tree
/// must therefore run in a repository that this node has created.
fn command(environment: &[(String, String)], directory: Option<&Path>, args: &[&str]) -> Command {
    let mut command = Command::new("git");
    if let Some(directory) = directory {
        command.arg("-C").arg(directory);
    }
    command
        .args(["-c", "core.hooksPath=/dev/null", "-c", "core.fsmonitor=false", "-c", "advice.detachedHead=false"])
        // Otherwise clones of the same commit would differ.
        .args(["-c", "core.logAllRefUpdates=false", "-c", "gc.auto=0"])
        // The user who runs actions reads packs that belong to the user who installed them.
        .args(["-c", "safe.directory=*"])
        .args(args)
        .envs(environment.iter().map(|(name, value)| (name, value)))
        .env("GIT_TERMINAL_PROMPT", "0")
        .env("GIT_ASKPASS", "/bin/echo")
        // A partial clone would fetch missing objects, with programs that its configuration names. Versions of git that
        // don't know the first variable find no protocol for that.
        .env("GIT_NO_LAZY_FETCH", "1")
        .env("GIT_ALLOW_PROTOCOL", if directory.is_some() { "none" } else { "file:git:http:https:ssh" })
        .env("GIT_LFS_SKIP_SMUDGE", "1")
        .env("GIT_TEMPLATE_DIR", "")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    command
}

fn printed(args: &[&str], done: Result<std::io::Result<Output>, Elapsed>, timeout: Duration) -> Result<String> {
    let what = args.iter().find(|arg| !arg.starts_with('-')).copied().unwrap_or_default();
    let failed = |reason: String| InstallError::refused(format!("git {what}: {reason}"));
    match done {
        Err(_) => Err(failed(format!("timed out after {} s", timeout.as_secs()))),
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::NotFound => {
            Err(InstallError::refused("installing from a repository requires `git` on this node"))
        }
        Ok(Err(error)) => Err(failed(error.to_string())),
        Ok(Ok(output)) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(Ok(output)) => {
            let complaint = String::from_utf8_lossy(&output.stderr);
            Err(failed(complaint.trim().chars().take(MAX_ERROR_OUTPUT_BYTES).collect()))
        }
    }
}

/// Checks that a commit's files are within the limits for packs, before any of them is written: a small repository can
/// contain files that fill a disk.
pub(crate) async fn check_size(
    environment: &[(String, String)],
    repo: &Path,
    commit: &str,
    limits: validation::Limits,
) -> Result<()> {
    // Directories are listed as well, because few objects can describe a great many of them.
    let args = ["ls-tree", "-r", "-t", "-l", "--full-tree", "-z", commit];
    let mut excess = None;
    let listed = async {
        let mut git = command(environment, Some(repo), &args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        if let Some(listing) = git.stdout.take() {
            excess = excess_of(BufReader::new(listing), limits).await?;
        }
        if excess.is_some() {
            git.kill().await?;
        }
        git.wait_with_output().await
    };
    let listed = tokio::time::timeout(GIT_TIMEOUT, listed).await;
    match excess {
        Some(excess) => Err(InstallError::refused(format!("the pack was rejected: {excess}"))),
        None => printed(&args, listed, GIT_TIMEOUT).map(drop),
    }
}

/// Returns the limit that a listing exceeds, and stops reading there.
async fn excess_of(
    mut listing: impl AsyncBufRead + Unpin,
    limits: validation::Limits,
) -> std::io::Result<Option<String>> {
    let (mut count, mut bytes) = (0_usize, 0_u64);
    while let Some(line) = bounded_reader::next(&mut listing, b'\0', LINE).await? {
        let line = String::from_utf8_lossy(&line);
        let (head, path) = line.split_once('\t').unwrap_or((&line, ""));
        // Submodules and directories have no size.
        let size = head.split_whitespace().nth(3).and_then(|size| size.parse().ok());
        bytes = bytes.saturating_add(size.unwrap_or(0));
        count += 1;
        if count > limits.entries {
            return Ok(Some(format!("it has more than {} files", limits.entries)));
        }
        if bytes > limits.bytes {
            return Ok(Some(format!("it has more than {} bytes", limits.bytes)));
        }
        if path.split('/').count() > limits.depth {
            return Ok(Some(format!("it is nested deeper than {} levels", limits.depth)));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::time::Instant;

    use super::*;

    fn object(repo: &Path, args: &[&str], input: &str) -> String {
        let mut git = std::process::Command::new("git");
        let git = git.arg("-C").arg(repo).args(args).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut git = git.spawn().unwrap();
        git.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let output = git.wait_with_output().unwrap();
        assert!(output.status.success());
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    #[tokio::test]
    async fn a_listing_is_read_no_further_than_to_a_limit() {
        let dir = tempfile::tempdir().unwrap();
        let repo = dir.path();
        object(repo, &["init", "--quiet"], "");
        let file = object(repo, &["hash-object", "-w", "--stdin"], "x");
        let limits = validation::Limits::default();
        // Few objects, and 10^12 files or directories in them.
        for leaf in [format!("100644 blob {file}\tf\n"), String::new()] {
            let mut tree = object(repo, &["mktree"], &leaf);
            for _ in 0..12 {
                let nested: String = (0..10).map(|name| format!("040000 tree {tree}\t{name}\n")).collect();
                tree = object(repo, &["mktree"], &nested);
            }
            let begun = Instant::now();
            let error = check_size(&[], repo, &tree, limits).await.unwrap_err().to_string();
            assert!(error.contains("more than 50000 files"), "{error}");
            assert!(begun.elapsed() < Duration::from_secs(60));
        }
        let mut tree = object(repo, &["mktree"], &format!("100644 blob {file}\tf\n"));
        check_size(&[], repo, &tree, limits).await.unwrap();
        let small = validation::Limits { bytes: 0, ..limits };
        let error = check_size(&[], repo, &tree, small).await.unwrap_err().to_string();
        assert!(error.contains("more than 0 bytes"), "{error}");
        for _ in 0..limits.depth {
            tree = object(repo, &["mktree"], &format!("040000 tree {tree}\td\n"));
        }
        let error = check_size(&[], repo, &tree, limits).await.unwrap_err().to_string();
        assert!(error.contains("nested deeper"), "{error}");
        let error = check_size(&[], repo, "no-such", limits).await.unwrap_err().to_string();
        assert!(error.contains("git ls-tree"), "{error}");
    }
}
