//! Programs that the repository of an installed pack configures never run.

use std::path::{Path, PathBuf};
use std::process::Command;

use content::install::source::revision::checkout;

use super::foreign_repositories::{git, witness};
use super::{Bench, write};

/// Creates a repository in which `word` is `one` at the tag `v1`, and `two` afterwards.
fn repository(bench: &Bench, hash: &str) -> PathBuf {
    let repo = bench.draft(hash, &[(".gitattributes", "* filter=own\n"), ("word", "one")]);
    git(&repo, &["init", "--quiet", "--initial-branch=main", &format!("--object-format={hash}")]);
    git(&repo, &["add", "-A"]);
    git(&repo, &["commit", "--quiet", "-m", "1"]);
    git(&repo, &["tag", "v1"]);
    write(&repo.join("word"), "two");
    git(&repo, &["commit", "--quiet", "--all", "-m", "2"]);
    repo
}

fn configure(repo: &Path, program: &str) {
    for key in ["filter.own.smudge", "filter.own.clean", "core.fsmonitor"] {
        git(repo, &["config", key, program]);
    }
    std::fs::create_dir_all(repo.join(".git/hooks")).unwrap();
    std::os::unix::fs::symlink(program, repo.join(".git/hooks/post-index-change")).unwrap();
}

/// Checks that the program hasn't run yet, and that a plain git command runs it.
fn assert_only_plain_git_runs_it(mark: &Path, repo: &Path, args: &[&str]) {
    assert_eq!(std::fs::read_to_string(mark).ok(), None);
    Command::new("git").arg("-C").arg(repo).args(args).env_remove("GIT_NO_LAZY_FETCH").output().unwrap();
    std::fs::remove_file(mark).expect("git runs the program");
}

#[tokio::test]
async fn content_version_runs_no_filter() {
    let bench = Bench::new().await;
    let (program, mark) = witness(&bench);
    for hash in ["sha1", "sha256"] {
        let repo = repository(&bench, hash);
        configure(&repo, &program);
        let files = checkout(&bench.context.services, "p", &repo, "v1").await.unwrap();
        assert_eq!(std::fs::read_to_string(files.join("word")).unwrap(), "one");
        let plain = ["-c", "core.fsmonitor=false", "checkout-index", "--all", "--prefix=copy/"];
        assert_only_plain_git_runs_it(&mark, &repo, &plain);
    }
}

#[tokio::test]
async fn content_version_fetches_no_missing_object() {
    let bench = Bench::new().await;
    let (program, mark) = witness(&bench);
    let repo = repository(&bench, "sha1");
    for (key, value) in [("url", "/nowhere"), ("promisor", "true"), ("uploadpack", &program)] {
        git(&repo, &["config", &format!("remote.origin.{key}"), value]);
    }
    let missing = "1".repeat(40);
    let error = checkout(&bench.context.services, "p", &repo, &missing).await.unwrap_err().to_string();
    assert!(error.contains("Invalid content_version"), "{error}");
    assert_only_plain_git_runs_it(&mark, &repo, &["rev-parse", "--verify", &format!("{missing}^{{commit}}")]);
}

#[tokio::test]
async fn content_version_is_found_in_a_linked_work_tree() {
    let bench = Bench::new().await;
    let linked = bench.dir.path().join("linked");
    git(&repository(&bench, "sha1"), &["worktree", "add", "--quiet", linked.to_str().unwrap()]);
    let files = checkout(&bench.context.services, "p", &linked, "v1").await.unwrap();
    assert_eq!(std::fs::read_to_string(files.join("word")).unwrap(), "one");
}

#[tokio::test]
async fn status_of_packs_get_runs_no_program() {
    let bench = Bench::new().await;
    let (program, mark) = witness(&bench);
    let repo = repository(&bench, "sha1");
    git(&repo, &["remote", "add", "origin", "/srv/p"]);
    git(&repo, &["update-ref", "refs/remotes/origin/main", "v1"]);
    git(&repo, &["branch", "--quiet", "--set-upstream-to", "origin/main"]);
    configure(&repo, &program);
    // With the same size, git has to compare the content.
    write(&repo.join("word"), "six");
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let path = std::env::join_paths([root.join("sdk/python"), root.join("packs/packs/actions/pack_mgmt")]).unwrap();
    let script = "import sys, get_installed; print(get_installed.GetInstalled._git_status(None, sys.argv[1], 'main'))";
    let done = Command::new("python3").args(["-B", "-c", script]).arg(&repo).env("PYTHONPATH", path).output().unwrap();
    let expected = "Status:\n## main...origin/main [ahead 1]\n M word\n1 commits are not in origin/main\n\n\
                    Remotes:\norigin\t/srv/p (fetch)\norigin\t/srv/p (push)\n";
    assert_eq!(String::from_utf8_lossy(&done.stdout), expected, "{}", String::from_utf8_lossy(&done.stderr));
    assert_only_plain_git_runs_it(&mark, &repo, &["status"]);
}
