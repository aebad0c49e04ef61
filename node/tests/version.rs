//! `squall --version` and `-V`.

use std::process::Command;

fn output(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).unwrap().trim().to_owned())
}

#[test]
fn only_the_long_version_names_the_commit() {
    let version = |option| output(env!("CARGO_BIN_EXE_squall"), &[option]).unwrap();
    let release = concat!("squall ", env!("CARGO_PKG_VERSION"));
    assert_eq!(version("-V"), release);
    let commit = match option_env!("DEVELOPMENT_TREE").filter(|_| env!("CARGO_BIN_EXE_squall").contains("/debug/")) {
        Some(_) => Some("development".to_owned()),
        None => output("git", &["--git-dir=../.git", "rev-parse", "--short=8", "HEAD"]),
    };
    let expected = commit.map_or_else(|| release.to_owned(), |commit| format!("{release} ({commit})"));
    assert_eq!(version("--version"), expected);
}
