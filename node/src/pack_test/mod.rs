//! `squall pack test`: the YAML tests of a pack's workflows and rules, and then its Python tests.

mod junit;
mod python;
mod yaml;

use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use api::workflow_tests::TestStatus;

use crate::args::PackTestArguments;
use crate::command::{ExitError, print};
use crate::data_dir::default_data_dir;

/// The exit code is pytest's if that fails, and 1 if a YAML test does.
pub fn run(arguments: &PackTestArguments) -> Result<()> {
    let pack = directory(arguments)?;
    // Created first, so that CI never finds the report of an earlier run.
    let report = arguments.junit.as_deref().map(junit::create).transpose()?;
    let files = yaml::select(&pack, arguments.file.as_deref())?;
    let results = if files.is_empty() { Vec::new() } else { yaml::run(&pack, &files, arguments)? };
    let runs_python = if arguments.file.is_some() { files.is_empty() } else { python::has_tests(&pack) };
    let python = runs_python.then(|| python::run(&pack, arguments));
    if let Some(mut report) = report {
        report.write_all(junit::report(&results, python.as_ref()).as_bytes()).context("can't write the report")?;
    }
    if !results.is_empty() {
        print(&yaml::summary(&results))?;
    } else if !runs_python {
        reject_parent_of_packs(&pack)?;
        print("No tests found.")?;
    }
    match python.transpose()? {
        Some(outcome) if outcome.code != 0 => {
            print("The Python tests failed.")?;
            Err(ExitError::from_process(outcome.code).into())
        }
        _ if results.iter().any(|result| result.status != TestStatus::Passed) => Err(ExitError(1).into()),
        _ => Ok(()),
    }
}

/// Fails for the root of a repository with packs, where a CI job would pass without running their tests.
fn reject_parent_of_packs(directory: &Path) -> Result<()> {
    let mut entries = walkdir::WalkDir::new(directory).max_depth(3).sort_by_file_name().into_iter().flatten();
    if !directory.join("pack.yaml").is_file()
        && let Some(manifest) = entries.find(|entry| entry.file_name() == "pack.yaml")
        && let Some(pack) = manifest.path().parent()
    {
        bail!("{} is not a pack: specify a pack's directory, such as {}", directory.display(), pack.display());
    }
    Ok(())
}

/// Returns the given directory, or else the directory of the pack with this name.
fn directory(arguments: &PackTestArguments) -> Result<PathBuf> {
    let name = arguments.pack.as_deref().or(arguments.path.as_deref()).unwrap_or(".");
    let given = PathBuf::from(name);
    if given.is_dir() {
        return Ok(given.canonicalize()?);
    }
    let data_dir = arguments.data_dir.clone().map_or_else(default_data_dir, Ok)?;
    let pack = content::pack_dir::is_pack_ref(name).then(|| data_dir.join("packs").join(name));
    pack.filter(|path| path.is_dir())
        .ok_or_else(|| anyhow!("{name} is neither a directory nor a pack in {}", data_dir.display()))
}
