//! Other revisions of a pack than the active one, for actions that are run with `content_version`.
//!
//! The files of a commit are written once, beside the pack's other revisions, and are kept as long as they are used.
//!
//! Others may be able to write the pack's repository, and its configuration can name programs. So only `git rev-parse`
//! opens it, which runs none. The files are written from an empty repository that borrows its objects.

use std::path::{Path, PathBuf};

use domain::Services;

use super::fetch::{check_size, find_commit, git};
use crate::error::{InstallError, Result, blocking};
use crate::revisions::draft::{self, Draft};
use crate::revisions::managed_link::mark_used;
use crate::revisions::pack_path::PackPath;
use crate::revisions::validation;

/// Length of a commit's hash in a repository that uses SHA-256.
const SHA256_DIGITS: usize = 64;

/// Returns the directory with the pack's files at `version`: a commit, tag or branch of the pack's repository.
pub async fn checkout(services: &Services, pack: &str, directory: &Path, version: &str) -> Result<PathBuf> {
    let failed =
        |text: String| InstallError::refused(format!("Failed to create git worktree for pack \"{pack}\": {text}"));
    if !tokio::fs::try_exists(directory.join(".git")).await.unwrap_or(false) {
        let shown = directory.display();
        return Err(failed(format!(
            "Pack directory \"{shown}\" is not a git repository. To utilize this functionality, pack directory needs \
             to be a git repository."
        )));
    }
    let invalid = || {
        failed(format!(
            "Invalid content_version \"{version}\" provided. Make sure that git repository is up to date and contains \
             that revision."
        ))
    };
    let commit = commit(directory, version).await.ok_or_else(invalid)?;
    let target = PackPath::new(&services.settings, pack).worktree(&commit);
    if !tokio::fs::try_exists(&target).await.unwrap_or(false) {
        write(directory, &commit, &target).await.map_err(|error| failed(error.to_string()))?;
    }
    blocking(move || {
        mark_used(&target);
        Ok(target)
    })
    .await
}

/// Returns the commit that a name refers to. Names of the repository itself take precedence over those of its origin.
async fn commit(directory: &Path, version: &str) -> Option<String> {
    match find_commit(&[], directory, version).await {
        None => find_commit(&[], directory, &format!("refs/remotes/origin/{version}")).await,
        found => found,
    }
}

/// Writes the files of a commit. The directory appears complete or not at all.
async fn write(repo: &Path, commit: &str, target: &Path) -> Result<()> {
    let (limits, target) = (validation::Limits::default(), target.to_owned());
    let objects = git(&[], Some(repo), &["rev-parse", "--git-path", "objects"]).await?;
    let objects = std::path::absolute(repo.join(objects.trim_end_matches('\n')));
    let objects = objects.map_err(InstallError::disk("can't find the repository's objects"))?;
    let parent = target.parent().unwrap_or(&target).to_owned();
    let failed = InstallError::disk("can't create a directory for the revision");
    let draft = blocking(move || Draft::new_in(&parent).map_err(failed)).await?;
    let (own, files) = (Some(draft.path()), draft.path().join("files"));
    let format = if commit.len() == SHA256_DIGITS { "--object-format=sha256" } else { "--object-format=sha1" };
    git(&[], own, &["init", "--quiet", format]).await?;
    let borrowed = [("GIT_OBJECT_DIRECTORY".to_owned(), objects.to_string_lossy().into_owned())];
    check_size(&borrowed, draft.path(), commit, limits).await?;
    git(&borrowed, own, &["read-tree", commit]).await?;
    git(&borrowed, own, &["checkout-index", "--all", "--force", "--prefix=files/"]).await?;
    blocking(move || {
        validation::entries(&files, limits)?;
        draft::publish(&files, &target).map_err(InstallError::disk("can't keep the revision"))
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(dir: &Path, args: &[&str]) {
        let identity = ["-c", "user.name=t", "-c", "user.email=t@t.example", "-c", "init.defaultBranch=main"];
        let done = std::process::Command::new("git").arg("-C").arg(dir).args(identity).args(args).output().unwrap();
        assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    }

    #[tokio::test]
    async fn files_of_a_commit_are_written_and_the_repository_is_left_alone() {
        let dir = tempfile::tempdir().unwrap();
        let repo = dir.path().join("p");
        std::fs::create_dir_all(repo.join("actions")).unwrap();
        run(&repo, &["init", "--quiet"]);
        std::fs::write(repo.join("actions/a"), "one").unwrap();
        run(&repo, &["add", "-A"]);
        run(&repo, &["commit", "--quiet", "-m", "1"]);
        run(&repo, &["tag", "v1"]);
        std::fs::write(repo.join("actions/a"), "two").unwrap();
        std::os::unix::fs::symlink("/etc/passwd", repo.join("leak")).unwrap();
        run(&repo, &["add", "-A"]);
        run(&repo, &["commit", "--quiet", "-m", "2"]);
        let index = std::fs::read(repo.join(".git/index")).unwrap();
        let one = commit(&repo, "v1").await.unwrap();
        let target = dir.path().join("worktrees").join(&one);
        write(&repo, &one, &target).await.unwrap();
        assert_eq!(std::fs::read_to_string(target.join("actions/a")).unwrap(), "one");
        // The second commit contains a link that leaves the pack.
        let two = commit(&repo, "main").await.unwrap();
        let refused = write(&repo, &two, &dir.path().join("worktrees/two")).await.unwrap_err();
        assert!(refused.to_string().contains("points outside the pack"), "{refused}");
        let written = std::fs::read_dir(dir.path().join("worktrees")).unwrap().map(|entry| entry.unwrap().path());
        assert_eq!(written.filter(|path| !draft::is_draft(path)).collect::<Vec<_>>(), [target]);
        assert_eq!(std::fs::read(repo.join(".git/index")).unwrap(), index);
        assert_eq!(commit(&repo, "no-such").await, None);
    }
}
