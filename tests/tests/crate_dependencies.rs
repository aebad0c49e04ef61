//! Checks that dependencies between the workspace's crates point in one direction (ARCHITECTURE.md).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use serde_json::Value;

/// Crate of macros, which all may use.
const MACROS: &str = "boxed-async";

/// Crates that each crate may use, besides the dependencies of those.
const ALLOWED: &[(&str, &[&str])] = &[
    (MACROS, &[]),
    ("files", &[]),
    ("tls", &[]),
    ("budget", &[]),
    ("pycompat", &["budget"]),
    ("model", &["budget", "pycompat"]),
    ("expr", &["budget", "model", "pycompat"]),
    ("api", &["model"]),
    ("api-client", &["tls", "api"]),
    ("store", &["model"]),
    ("store-mongodb", &["model", "store"]),
    ("bus", &["model"]),
    ("bus-rabbitmq", &["model", "bus"]),
    ("coordinator", &["model"]),
    ("coordinator-redis", &["model", "coordinator"]),
    ("coordinator-zookeeper", &["model", "coordinator"]),
    ("secret-source", &[]),
    ("secret-source-vault", &["tls", "model", "secret-source"]),
    ("workflow-state", &["model", "store"]),
    ("workflow", &["api", "budget", "model", "pycompat", "expr", "workflow-state"]),
    ("auth", &["tls", "api", "model", "pycompat", "store"]),
    (
        "domain",
        &["api", "budget", "model", "pycompat", "expr", "store", "bus", "coordinator", "secret-source", "files"],
    ),
    ("telemetry", &["tls", "model", "domain", "store"]),
    (
        "content",
        &["tls", "api", "auth", "budget", "model", "pycompat", "expr", "store", "bus", "domain", "workflow", "files"],
    ),
    ("rehearsal", &["api", "budget", "model", "pycompat", "expr", "store", "domain", "content", "workflow"]),
    ("raft", &["api", "model", "coordinator", "files"]),
    ("scheduler", &["api", "budget", "model", "expr", "store", "bus", "domain", "coordinator"]),
    (
        "runners",
        &[
            "tls",
            "api",
            "budget",
            "model",
            "pycompat",
            "expr",
            "store",
            "bus",
            "domain",
            "content",
            "workflow",
            "workflow-state",
            "files",
        ],
    ),
    ("sensors", &["api", "budget", "model", "store", "bus", "domain", "content", "runners"]),
    (
        "gateway",
        &[
            "api",
            "budget",
            "model",
            "pycompat",
            "expr",
            "store",
            "bus",
            "domain",
            "content",
            "rehearsal",
            "auth",
            "files",
        ],
    ),
    ("outbox", &["tls", "model", "store", "bus", "domain"]),
    ("chatops", &["tls", "api", "api-client", "model", "store", "domain", "outbox"]),
    ("backup", &["model", "store", "domain", "workflow-state", "files"]),
    ("import", &["model", "pycompat", "store", "domain", "workflow", "workflow-state", "auth", "files"]),
    (
        "squall",
        &[
            "tls",
            "api",
            "api-client",
            "backup",
            "budget",
            "import",
            "model",
            "pycompat",
            "expr",
            "store",
            "store-mongodb",
            "bus",
            "bus-rabbitmq",
            "chatops",
            "outbox",
            "coordinator",
            "coordinator-redis",
            "coordinator-zookeeper",
            "workflow",
            "workflow-state",
            "auth",
            "domain",
            "content",
            "raft",
            "rehearsal",
            "scheduler",
            "secret-source",
            "secret-source-vault",
            "runners",
            "sensors",
            "gateway",
            "telemetry",
            "files",
        ],
    ),
    ("st2", &["tls", "api", "api-client", "model", "pycompat", "expr", "files"]),
    ("servers", &["reference"]),
    ("pypi", &["reference"]),
    ("reference", &[]),
    ("safeguards", &[]),
    ("differential", &["model", "pycompat", "expr", "pypi"]),
    ("fuzz", &["budget", "model", "pycompat", "expr", "workflow", "domain", "content", "sensors", "gateway"]),
    ("test-features", &[]),
    ("test-services", &["model", "store", "domain"]),
    ("test-support", &["model", "expr", "workflow-state", "reference", "servers"]),
    ("e2e", &["servers", "model", "pypi", "reference", "test-support"]),
    ("jepsen", &["model", "api", "e2e", "reference", "servers"]),
    ("benches", &["model", "store", "e2e", "jepsen", "servers", "test-support"]),
];

fn packages() -> Result<Vec<Value>> {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline", "--manifest-path"])
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.toml"))
        .output()?;
    anyhow::ensure!(output.status.success(), "cargo metadata: {}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout)?;
    Ok(metadata["packages"].as_array().cloned().unwrap_or_default())
}

#[test]
fn dependencies_point_one_way() -> Result<()> {
    let allowed: BTreeMap<&str, &[&str]> = ALLOWED.iter().copied().collect();
    let packages = packages()?;
    assert!(packages.len() >= ALLOWED.len());
    for package in &packages {
        let name = package["name"].as_str().unwrap_or_default();
        let Some(allowed) = allowed.get(name) else { panic!("crate {name} is missing on the map") };
        for dependency in package["dependencies"].as_array().into_iter().flatten() {
            // Tests may use more, such as contract suites and adapters.
            if dependency["path"].is_null() || dependency["kind"] == "dev" {
                continue;
            }
            let used = dependency["name"].as_str().unwrap_or_default();
            assert!(used == MACROS || allowed.contains(&used), "{name} must not depend on {used}");
        }
    }
    Ok(())
}

/// Filters use the mutable lists and mappings, so these must not use the filters.
#[test]
fn mutable_values_use_no_filters() -> Result<()> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../core/expr/src/jinja/mutable");
    let files = std::fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    assert!(!files.is_empty());
    for file in files {
        let source = std::fs::read_to_string(file.path())?;
        for module in ["filters::", "engine::"] {
            assert!(!source.contains(module), "{} uses {module}", file.path().display());
        }
    }
    Ok(())
}

/// Cargo doesn't look for test files where `tests/main.rs` lists them, so one that is missing there would never run.
#[test]
fn every_test_file_is_compiled() -> Result<()> {
    let mut checked = 0;
    for package in packages()? {
        let folder = Path::new(package["manifest_path"].as_str().unwrap()).with_file_name("tests");
        let Ok(main) = std::fs::read_to_string(folder.join("main.rs")) else { continue };
        let targets = package["targets"].as_array().unwrap();
        for entry in std::fs::read_dir(&folder)? {
            let path = entry?.path();
            let is_target = targets.iter().any(|target| target["src_path"].as_str() == path.to_str());
            if path.extension().is_some_and(|extension| extension == "rs") && !is_target {
                let module = format!("mod {};", path.file_stem().unwrap().display());
                assert!(main.contains(&module), "{} lacks `{module}`", folder.join("main.rs").display());
                checked += 1;
            }
        }
    }
    assert!(checked > 50, "{checked}");
    Ok(())
}

/// Returns a target's root file, and the files and folders of its modules. A program may share its folder with a library.
fn sources(root: &Path) -> Result<Vec<PathBuf>> {
    let text = std::fs::read_to_string(root)?;
    let modules = text.lines().filter_map(|line| line.split_once("mod ")?.1.strip_suffix(';'));
    let paths = modules.flat_map(|name| [root.with_file_name(name), root.with_file_name(format!("{name}.rs"))]);
    Ok(paths.filter(|path| path.exists()).chain([root.to_owned()]).collect())
}

/// `test = false` saves compiling a target twice, but its unit tests would never run.
#[test]
fn targets_that_are_not_tested_have_no_tests() -> Result<()> {
    for package in packages()? {
        for target in package["targets"].as_array().unwrap() {
            let root = Path::new(target["src_path"].as_str().unwrap());
            if target["test"] == false && !root.ends_with("build.rs") {
                let found =
                    Command::new("grep").args(["-rlE", r"#\[(tokio::)?test\b"]).args(sources(root)?).output()?;
                assert_eq!(found.status.code(), Some(1), "move these tests to `tests/`: {found:?}");
            }
        }
    }
    Ok(())
}
