//! The Python tests of a pack, run by the SDK's `squall_host/pack_tests.py`.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use content::PackDir;

use crate::args::PackTestArguments;
use crate::data_dir::xdg_dir;

pub struct PythonOutcome {
    pub code: i32,
    /// pytest's JUnit report; empty if it wrote none.
    pub report: String,
}

pub fn has_tests(pack: &Path) -> bool {
    let tests = PackDir { name: String::new(), path: pack.join("tests") };
    // The listing doesn't follow links to directories.
    tests.files().iter().any(|file| file.ends_with(".py") || tests.path.join(file).is_dir())
}

/// Runs the tests and passes their output through.
pub fn run(pack: &Path, arguments: &PackTestArguments) -> Result<PythonOutcome> {
    let cache = xdg_dir("XDG_CACHE_HOME", ".cache")?;
    std::fs::create_dir_all(&cache).with_context(|| format!("can't create {}", cache.display()))?;
    let sdk = runners::sdk::unpack(&cache).context("can't unpack the Python SDK")?;
    let mut command = Command::new(&arguments.python);
    command.arg(sdk.join("squall_host/pack_tests.py")).arg(pack);
    command.arg("--virtualenvs").arg(cache.join("pack-tests"));
    command.args(content::install::default_requirements().iter().flat_map(|package| ["--granted", package]));
    if let Some(file) = &arguments.file {
        command.arg("--file").arg(file);
    }
    let flags = [
        (arguments.coverage, "--coverage"),
        (arguments.just_tests, "--just-tests"),
        (arguments.timing, "--timing"),
        (arguments.verbose, "--verbose"),
        (arguments.no_virtualenv, "--no-virtualenv"),
    ];
    command.args(flags.into_iter().filter_map(|(set, flag)| set.then_some(flag)));
    let report = tempfile::NamedTempFile::new_in(&cache)?;
    if arguments.junit.is_some() {
        command.arg("--junit").arg(report.path());
    }
    let status = command.status().with_context(|| format!("can't start {}", arguments.python.display()))?;
    let code = status.code().with_context(|| format!("the tests were killed: {status}"))?;
    Ok(PythonOutcome { code, report: std::fs::read_to_string(report.path()).context("can't read pytest's report")? })
}
