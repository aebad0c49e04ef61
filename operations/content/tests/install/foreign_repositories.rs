//! Packs from repositories on this machine that belong to another user. The tests require root.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use content::InstallError;
use tokio_util::sync::CancellationToken;

use super::{Bench, MORE, write};

pub(super) fn git(repo: &Path, args: &[&str]) -> String {
    let identity = ["-c", "user.name=t", "-c", "user.email=t@t.example"];
    let done = Command::new("git").arg("-C").arg(repo).args(identity).args(args).output().unwrap();
    assert!(done.status.success(), "{args:?}: {}", String::from_utf8_lossy(&done.stderr));
    String::from_utf8(done.stdout).unwrap().trim().to_owned()
}

/// Creates a repository with the versions 1.0.0, which has a tag, and 2.0.0 of the pack `p`.
async fn repository() -> Option<(Bench, PathBuf)> {
    if !nix::unistd::geteuid().is_root() {
        reference::skip(reference::Missing::Root);
        return None;
    }
    let bench = Bench::new().await;
    let repo = bench.draft("it's a pack", &[(".gitattributes", "* filter=own\n")]);
    git(&repo, &["init", "--quiet"]);
    git(&repo, &["add", "-A"]);
    git(&repo, &["commit", "--quiet", "-m", "1"]);
    git(&repo, &["tag", "v1.0.0"]);
    write(&repo.join(MORE[0].0), MORE[0].1);
    git(&repo, &["commit", "--quiet", "--all", "-m", "2"]);
    Some((bench, repo))
}

fn give_away(path: &Path) {
    assert!(Command::new("chown").args(["-R", "nobody"]).arg(path).status().unwrap().success());
}

/// Installs from a `file://` URL, and returns the installed version.
async fn install(bench: &Bench, repo: &Path, suffix: &str) -> Result<String, InstallError> {
    let source = format!("file://{}{suffix}", repo.display());
    bench.install(Path::new(&source), &CancellationToken::new()).await?;
    Ok(bench.everything().await["pack"][0]["version"].as_str().unwrap().to_owned())
}

/// Writes a program that creates the file `ran` beside itself, and returns both paths.
pub(super) fn witness(bench: &Bench) -> (String, PathBuf) {
    let (program, mark) = (bench.dir.path().join("witness"), bench.dir.path().join("ran"));
    write(&program, &format!("#!/bin/sh\necho \"$0 $*\" >> {}\nexit 1\n", mark.display()));
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();
    (program.display().to_string(), mark)
}

#[tokio::test]
async fn repositories_of_another_user_are_installed() {
    let Some((bench, repo)) = repository().await else { return };
    let [bare, linked, mixed] = ["bare", "linked", "mixed"].map(|name| bench.dir.path().join(name));
    git(&repo, &["clone", "--quiet", "--no-hardlinks", "--bare", ".", bare.to_str().unwrap()]);
    git(&repo, &["clone", "--quiet", "--no-hardlinks", ".", mixed.to_str().unwrap()]);
    git(&repo, &["worktree", "add", "--quiet", linked.to_str().unwrap()]);
    // The directories `linked` and `mixed` stay the node's own, but their repositories don't.
    for path in [&repo, &bare, &mixed.join(".git")] {
        give_away(path);
    }
    for source in [&repo, &bare, &linked, &mixed] {
        assert_eq!(install(&bench, source, "").await.unwrap(), "2.0.0", "{}", source.display());
    }
    assert_eq!(install(&bench, &repo, "=1.0.0").await.unwrap(), "1.0.0");
    let revision = async || bench.everything().await["link"].clone();
    let first = revision().await;
    install(&bench, &repo, "=1.0.0").await.unwrap();
    assert_eq!(revision().await, first, "the same commit gives the same revision");
}

#[tokio::test]
async fn hooks_and_configuration_of_the_repository_run_nothing() {
    let Some((bench, repo)) = repository().await else { return };
    let (program, mark) = witness(&bench);
    std::fs::create_dir_all(repo.join(".git/hooks")).unwrap();
    for hook in ["post-checkout", "reference-transaction", "post-index-change", "pre-auto-gc"] {
        std::fs::copy(&program, repo.join(".git/hooks").join(hook)).unwrap();
    }
    let keys = ["uploadpack.packObjectsHook", "core.alternateRefsCommand", "core.pager", "filter.own.smudge"];
    for key in keys.into_iter().chain(["core.fsmonitor"]) {
        git(&repo, &["config", key, &program]);
    }
    give_away(&repo);
    assert_eq!(install(&bench, &repo, "").await.unwrap(), "2.0.0");
    assert_eq!(std::fs::read_to_string(mark).ok(), None);
    let config = std::fs::read_to_string(bench.dir.path().join("packs/p/.git/config")).unwrap();
    assert!(!config.contains(&program) && !config.contains("upload"), "{config}");
}

#[tokio::test]
async fn partial_clone_fetches_nothing() {
    let Some((bench, repo)) = repository().await else { return };
    let (program, mark) = witness(&bench);
    let blob = git(&repo, &["rev-parse", "HEAD:pack.yaml"]);
    std::fs::remove_file(repo.join(".git/objects").join(&blob[..2]).join(&blob[2..])).unwrap();
    git(&repo, &["remote", "add", "origin", bench.dir.path().to_str().unwrap()]);
    git(&repo, &["config", "remote.origin.promisor", "true"]);
    git(&repo, &["config", "remote.origin.uploadpack", &program]);
    // For its owner, the repository does run the program.
    let mut read = Command::new("git");
    read.arg("-C").arg(&repo).args(["cat-file", "-p", &blob]).env("GIT_NO_LAZY_FETCH", "0").output().unwrap();
    std::fs::remove_file(&mark).unwrap();
    give_away(&repo);
    let error = install(&bench, &repo, "").await.unwrap_err().to_string();
    assert!(error.contains("git clone") && !error.contains("dubious"), "{error}");
    assert_eq!(std::fs::read_to_string(mark).ok(), None);
}
