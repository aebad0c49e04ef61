//! Tests of workflows and rules: `squall pack test` and `squall pack new`, and their counterparts on a node.

mod on_node;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use e2e::binary;
use e2e::repo::write;

fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/yaml_tests").join(path)
}

/// Runs `squall pack` in a directory, and returns the exit code and the output.
fn squall_pack(directory: &Path, arguments: &str) -> Result<(i32, String)> {
    let (mut command, cache) = (Command::new(binary("squall")), tempfile::tempdir()?);
    command.arg("pack").args(arguments.split(' ')).current_dir(directory).env("XDG_CACHE_HOME", cache.path());
    let output = command.output()?;
    Ok((output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat())?))
}

#[track_caller]
fn expect(directory: &Path, arguments: &str, code: i32, parts: &[&str]) {
    let (actual, text) = squall_pack(directory, arguments).unwrap();
    assert!(actual == code && parts.iter().all(|part| text.contains(part)), "{arguments}: {actual}\n{text}");
}

/// Returns the number of tests in a JUnit report, and of those that didn't pass.
fn count_cases(report: &Path) -> Result<(usize, usize)> {
    let text = std::fs::read_to_string(report)?;
    let document = roxmltree::Document::parse(&text)?;
    let count = |name: &str| document.descendants().filter(|node| node.has_tag_name(name)).count();
    Ok((count("testcase"), count("failure") + count("error")))
}

/// Each document of `workflows.yaml` and `rules.yaml` is a test. It must pass, unless it has lines that start with `#>`:
/// then it must not, and these lines must occur in its output.
#[test]
fn cases_pass_or_explain_their_failure() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let pack = folder.path().join("a-checkout");
    e2e::recorded::copy(&source("pack"), &pack)?;
    write(folder.path(), "outside.txt", "private")?;
    std::os::unix::fs::symlink(folder.path().join("outside.txt"), pack.join("link.txt"))?;
    write(&pack, "tests/rules/sample.yaml", "trigger: core.st2.webhook\npayload: {}\n")?;
    write(&pack, "tests/rule/misplaced.yaml", "rule: rules/plain.yaml\n")?;
    let mut cases = Vec::new();
    for kind in ["workflows", "rules"] {
        for (index, case) in std::fs::read_to_string(source(&format!("{kind}.yaml")))?.split("---\n").enumerate() {
            let file = format!("tests/{kind}/{index:02}.yaml");
            write(&pack, &file, &format!("\u{feff}{}", case.replace('\n', "\r\n")))?;
            cases.push((file, case.to_owned()));
        }
    }
    let (code, text) = squall_pack(&pack, "test . --python no-python --junit reports/junit.xml")?;
    assert!(code == 1 && text.contains("tests/rules/sample.yaml is skipped"), "{text}");
    assert!(text.contains("misplaced.yaml is skipped, because it is not in tests/rules"), "{text}");
    for (file, case) in &cases {
        let mut lines = text.lines().skip_while(|line| !line.ends_with(file));
        let heading = lines.next().expect(&text);
        let output =
            Vec::from_iter([heading].into_iter().chain(lines.take_while(|line| line.starts_with(' ')))).join("\n");
        let parts: Vec<&str> = case.lines().filter_map(|line| line.strip_prefix("#> ")).collect();
        assert_eq!(heading.starts_with("PASS"), parts.is_empty(), "{case}\n{output}");
        assert!(parts.iter().all(|part| output.contains(part)), "{case}\n{output}");
    }
    let failing = cases.iter().filter(|(_, case)| case.contains("#> ")).count();
    assert_eq!(count_cases(&pack.join("reports/junit.xml"))?, (cases.len(), failing));
    let coverage = [
        "deploy.yaml: 3 of 4 tasks, 2 of 3 transitions",
        "task not run: page",
        "transition not taken: install -> page, fail when <% failed() %>",
        "race.yaml: 0 of 4 tasks",
        "1 passed, 0 failed",
    ];
    expect(&pack, "test . -c -f workflows/00.yaml", 0, &coverage);
    expect(&pack, "test . -f missing.yaml", 1, &["there is no test missing.yaml"]);
    Ok(())
}

#[test]
fn nested_steps_run_with_their_cleanup() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let pack = folder.path();
    write(pack, "pack.yaml", &e2e::repo::manifest("ops", "1.0.0", "edition: 2\n"))?;
    let workflow = "name: patch
steps:
  - name: patch
    for_each: [a, b, c]
    max_failures: 1
    timeout: 1h
    steps: [{name: drain, run: x}, {name: upgrade, run: x}]
    on_failure: [{name: undo, run: x, env: {HOST: '{{ item }}', WHY: '{{ outcome().status }}'}}]
    finally: [{name: enable, run: x, env: {HOST: '{{ item }}'}}]
";
    write(pack, "actions/patch.yaml", workflow)?;
    let cases = [
        ("upgrade, item_id: 1, status: failed", "succeeded", "[{env: {HOST: b, WHY: failed}}]", "[{}, {}, {}]"),
        ("enable, item_id: 0, status: failed", "failed", "[]", "[{env: {HOST: a}}]"),
        ("upgrade, item_id: 1, duration: 2h", "failed", "[{env: {HOST: b, WHY: timeout}}]", "[{}, {}]"),
        ("patch, item_id: 0, status: failed", "succeeded", "[]", "[{env: {HOST: b}}, {env: {HOST: c}}]"),
    ];
    for (number, (mock, status, undo, enable)) in cases.into_iter().enumerate() {
        let test = format!(
            "workflow: actions/patch.yaml\nmock_action_executions: [{{task_id: {mock}}}]\n\
             expected_workflow_status: {status}\nexpected_task_inputs: {{undo: {undo}, enable: {enable}}}\n"
        );
        write(pack, &format!("tests/workflows/{number}.yaml"), &test)?;
    }
    expect(pack, "test . -c", 0, &["5 of 5 tasks", "4 passed, 0 failed"]);
    Ok(())
}

#[test]
fn demo_is_fully_tested() {
    expect(&source("../../../packs"), "test demo -c", 0, &["3 of 3 tasks, 2 of 2 transitions", "5 passed"]);
}

#[test]
fn new_pack_is_valid_and_passes() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let root = folder.path();
    expect(root, "new packs/shop --author O\"Neil:#1", 0, &["st2 run shop.welcome"]);
    expect(root, "validate --strict packs/shop", 0, &["The pack shop is valid"]);
    expect(root, "test packs/shop -xc --junit junit.xml", 0, &["test_greeting_contains_name", "3 passed, 0 failed"]);
    assert_eq!(count_cases(&root.join("junit.xml"))?, (4, 0));
    expect(root, "test packs/shop --python no-python --junit junit.xml", 1, &["3 passed", "can't start no-python"]);
    assert_eq!(count_cases(&root.join("junit.xml"))?, (4, 1));
    for file in
        ["pack.yaml", "actions/workflows/welcome.yaml", "rules/user_joined.yaml", "tests/rules/user_joined.yaml"]
    {
        let path = root.join("packs/shop").join(file);
        let text = std::fs::read_to_string(&path)?;
        let schema = text.lines().next().unwrap().strip_prefix("# yaml-language-server: $schema=").unwrap();
        assert!(path.parent().unwrap().join(schema).is_file(), "{file}");
    }
    expect(root, "test packs/shop -x -f nothing", 4, &["There is no test nothing"]);
    expect(root, "test packs/shop -x -f tests/test_greet.py", 0, &["test_greeting_contains_name"]);
    expect(root, "test", 1, &["is not a pack", "packs/shop"]);
    expect(root, "new packs/shop", 1, &["already exists"]);
    expect(root, "new My-Pack", 1, &["not a valid pack name"]);
    expect(root, "new --steps short", 0, &["st2 run short.welcome"]);
    assert!(!root.join("short/actions/workflows").exists());
    expect(root, "validate --strict short", 0, &["The pack short is valid"]);
    expect(root, "test short -x", 0, &["3 passed, 0 failed"]);
    expect(root, "new core", 1, &["choose another name"]);
    Ok(())
}
