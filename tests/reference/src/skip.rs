//! Reports tests that can't run on this machine. Rust's test harness would count them as passed.

use std::env;
use std::fs::OpenOptions;
use std::io::{self, Write};

/// A prerequisite of a test.
#[derive(Debug, Clone, Copy)]
pub enum Missing<'a> {
    /// Root's privileges: to change the user, mount a file system or create a network namespace. `scripts/test.sh` runs
    /// these tests again with sudo.
    Root,
    Program(&'a str),
    SharedServers,
    /// The recordings of StackStorm. A plain clone lacks them, so even `SQUALL_TEST_NO_SKIPS` allows this skip.
    RecordedData,
    PackageIndex,
    ControlGroups,
}

impl<'a> Missing<'a> {
    fn name_and_remedy(self) -> (&'a str, &'static str) {
        match self {
            Self::Root => ("root", "run as root or with the right to use sudo; a container must be privileged"),
            Self::Program(name) => (name, "install it, for example with `scripts/deps.sh test`"),
            Self::SharedServers => ("the shared servers", "run `make test ONLY=NAME`, which starts them"),
            Self::RecordedData => {
                ("recordings of StackStorm", "they aren't in the repository; set SQUALL_SHARED to their directory")
            }
            Self::PackageIndex => ("packages from PyPI", "give pip access to a package index"),
            Self::ControlGroups => ("writable control groups", "run `make test-cgroups`"),
        }
    }
}

/// Reports that the calling test is skipped: on standard error, and in the file that `SQUALL_TEST_SKIPPED` names, from
/// which `scripts/test_report.py` takes it.
///
/// # Panics
/// If `SQUALL_TEST_NO_SKIPS` forbids the skip, or the file can't be written.
pub fn skip(missing: Missing<'_>) {
    let (name, remedy) = missing.name_and_remedy();
    let can_skip = matches!(missing, Missing::RecordedData) || env::var_os("SQUALL_TEST_NO_SKIPS").is_none();
    assert!(can_skip, "the test needs {name}: {remedy}");
    // Unlike `eprintln!`, this isn't captured by `cargo test`.
    let _ = io::stderr().write_all(format!("SKIPPED for lack of {name}: {remedy}\n").as_bytes());
    let Some(path) = env::var_os("SQUALL_TEST_SKIPPED") else { return };
    let [suite, test] = ["NEXTEST_BINARY_ID", "NEXTEST_TEST_NAME"].map(|name| env::var(name).unwrap_or_default());
    // One write, so that tests which run at the same time don't mix their lines.
    let line = format!("{suite}\t{test}\t{name}\t{remedy}\n");
    let file = OpenOptions::new().create(true).append(true).open(&path);
    if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
        panic!("{}: {error}", path.display());
    }
}
