//! `squall pack validate`, `squall schema` and `squall dev --watch`.
//!
//! `valid.txt` is a pack without findings, and `mistakes.txt` adds files to it. `hints.txt` is a pack with only hints.
//! `step_values.txt` is a pack whose steps compare, print and convert values wrongly.
//! `step_tests.txt` is one whose steps test values for texts that they never have.
//! In each, `==> PATH` starts a file, and `!! SEVERITY CODE | TEXT AT THE COLUMN | PART OF THE MESSAGE` is a finding in the
//! line above.

mod on_node;
mod schemas;
mod watch;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use e2e::{binary, repo};
use serde_json::{Value, json};

/// The start of a finding's line, its end, and a part in between.
type Expectation = [String; 3];

fn unpack(archive: &str, pack: &Path) -> Result<Vec<Expectation>> {
    let archive =
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/pack_validation").join(archive))?;
    let mut expected = Vec::new();
    for (file, text) in archive.split("==> ").filter_map(|entry| entry.split_once('\n')) {
        let mut lines: Vec<&str> = Vec::new();
        for line in text.lines() {
            let Some(finding) = line.strip_prefix("!! ") else {
                lines.push(line);
                continue;
            };
            let parts: Vec<&str> = finding.split(" | ").collect();
            let (severity, code) = parts[0].split_once(' ').unwrap();
            let column = lines.last().unwrap().find(parts[1]).unwrap() + 1;
            let start = format!("{file}:{}:{column}: {severity}: ", lines.len());
            expected.push([start, format!("[{code}]"), parts[2].to_owned()]);
        }
        repo::write(pack, file, &format!("{}\n", lines.join("\n")))?;
    }
    Ok(expected)
}

fn assert_reported(expected: &[Expectation], text: &str) {
    for [start, end, part] in expected {
        let is_it = |line: &str| line.starts_with(start) && line.ends_with(end) && line.contains(part);
        assert!(text.lines().any(is_it), "no {start}{part} {end} in:\n{text}");
    }
}

/// Returns whether a command succeeded, and all of its output.
fn run(command: &mut Command) -> (bool, String) {
    let output = command.output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn validate(directory: &Path, arguments: &[&str]) -> (bool, String) {
    let mut command = Command::new(binary("squall"));
    run(command.args(["pack", "validate"]).args(arguments).current_dir(directory).env_remove("GITHUB_WORKSPACE"))
}

fn bundled_packs() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../packs")).unwrap();
    let packs: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).collect();
    assert!(packs.len() >= 8);
    packs
}

/// Returns `true` for the examples that show how a workflow fails.
fn fails_on_purpose(file: &str) -> bool {
    file.contains("workflows/tests/orquesta-fail-") || file.ends_with("-task-nonexistent.yaml")
}

#[test]
fn each_mistake_is_reported_once_at_its_position() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let pack = dir.path().join("a,b");
    unpack("valid.txt", &pack)?;
    let expected = unpack("mistakes.txt", &pack)?;
    let (is_valid, text) = validate(&pack, &[]);
    assert_reported(&expected, &text);
    assert!(!is_valid && !text.contains("12345"), "{text}");
    let report: Value = serde_json::from_str(&validate(&pack, &["--format", "json"]).1)?;
    assert_eq!(report["findings"].as_array().unwrap().len(), expected.len(), "{text}");
    assert!(report["valid"] == false && report["findings"][0]["file"] == "actions/a.yaml", "{report}");
    let (_, text) = validate(dir.path(), &["--format", "github", "a,b"]);
    assert!(text.starts_with("::error file=a%2Cb/actions/a.yaml,line=3,col=14,title=missing-file::The"), "{text}");
    assert!(text.contains("::<%25 ctx(target) %25> puts"), "{text}");
    Ok(())
}

#[test]
fn valid_pack_passes_and_names_what_was_not_checked() -> Result<()> {
    let dir = tempfile::tempdir()?;
    unpack("valid.txt", &dir.path().join("checkout"))?;
    repo::write(dir.path(), "others/jira/pack.yaml", &repo::manifest("jira", "1.0.0", ""))?;
    for (arguments, passes, part) in [
        ("checkout --strict", true, "--packs-dir: jira\nThe pack shop is valid\n"),
        ("checkout --python ./missing", true, "Python files weren't checked"),
        ("checkout --python ./missing --strict", false, "The pack shop has 1 warning"),
        ("checkout --packs-dir others", false, "The action \"jira.create_issue\" doesn't exist"),
        ("others", false, "it has no pack.yaml"),
    ] {
        let (has_passed, text) = validate(dir.path(), &Vec::from_iter(arguments.split(' ')));
        assert!(has_passed == passes && text.contains(part), "{arguments}: {text}");
    }
    Ok(())
}

#[test]
fn hints_are_shown_and_fail_nothing() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let expected = unpack("hints.txt", dir.path())?;
    let (is_valid, text) = validate(dir.path(), &["--strict"]);
    assert!(is_valid && text.ends_with("The pack shop is valid\n") && !text.contains("hunter2"), "{text}");
    assert_reported(&expected, &text);
    let report: Value = serde_json::from_str(&validate(dir.path(), &["--strict", "--format", "json"]).1)?;
    assert!(report["valid"] == true && report["warnings"] == 0 && report["findings"] == json!([]), "{report}");
    assert_eq!(report["hints"].as_array().unwrap().len(), expected.len(), "{report}");
    let (_, text) = validate(dir.path(), &["--format", "github"]);
    assert_eq!(text.matches("::notice file=").count(), expected.len(), "{text}");
    Ok(())
}

#[test]
fn steps_that_would_miss_their_items_or_values_are_reported() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let expected = unpack("loops.txt", dir.path())?;
    let (is_valid, text) = validate(dir.path(), &[]);
    assert_reported(&expected, &text);
    assert!(is_valid && text.matches("actions/roll.yaml:").count() == expected.len(), "{text}");
    Ok(())
}

#[test]
fn tests_of_steps_that_look_for_the_wrong_text_are_reported() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let expected = unpack("step_tests.txt", dir.path())?;
    let (is_valid, text) = validate(dir.path(), &[]);
    assert_reported(&expected, &text);
    assert!(is_valid && text.lines().filter(|line| line.ends_with(']')).count() == expected.len(), "{text}");
    Ok(())
}

#[test]
fn values_of_steps_that_are_not_what_they_seem_are_reported() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let expected = unpack("step_values.txt", dir.path())?;
    let (is_valid, text) = validate(dir.path(), &[]);
    assert_reported(&expected, &text);
    assert!(!is_valid && text.lines().filter(|line| line.ends_with(']')).count() == expected.len(), "{text}");
    Ok(())
}

#[test]
fn bundled_packs_have_no_findings() -> Result<()> {
    for pack in bundled_packs() {
        let report: Value = serde_json::from_str(&validate(&pack, &["--format", "json"]).1)?;
        for finding in report["findings"].as_array().unwrap() {
            assert!(fails_on_purpose(finding["file"].as_str().unwrap()), "{}: {finding}", pack.display());
        }
    }
    Ok(())
}
