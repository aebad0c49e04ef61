//! Checks of Python files. The interpreter compiles them, because valid syntax depends on its version.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::LazyLock;
use std::time::Duration;

use api::file_schemas::FileKind;
use budget::Budget;
use futures::future::join_all;
use model::suggest;
use regex::Regex;
use serde::Deserialize;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::findings::{Findings, Place};
use super::report::{Code, Severity};
use super::source::PackSource;
use super::{code, layout, templates};
use crate::error::{InstallError, blocking};
use crate::revisions::draft::Draft;

const COMPILE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_PROCESSES: usize = 4;
/// Number of files from which another interpreter is worth its start.
const MIN_FILES_PER_PROCESS: usize = 100;

#[derive(Debug)]
pub struct PythonFile {
    place: Place,
    path: PathBuf,
    /// Severity of a syntax error. The scripts of shell runners may be meant for another interpreter.
    severity: Severity,
}

#[derive(Deserialize)]
struct CompileError {
    index: usize,
    line: usize,
    column: usize,
    message: String,
}

/// Returns the Python files among `paths` that actions and sensors can use. Blocks.
pub fn files(source: &PackSource, paths: &[String]) -> Vec<PythonFile> {
    let is_module = |path: &&String| {
        let is_used = ["actions/", "sensors/", "lib/"].iter().any(|folder| path.starts_with(folder));
        is_used && path.ends_with(".py") && !path.contains("/.")
    };
    let mut files: BTreeMap<&String, Severity> =
        paths.iter().filter(is_module).map(|path| (path, Severity::Error)).collect();
    for action in source.of_kind(FileKind::Action).filter(|action| layout::runner(action) != "python-script") {
        if let Some(script) = layout::entry_point(action).and_then(|script| paths.binary_search(&script).ok()) {
            files.entry(&paths[script]).and_modify(|severity| *severity = Severity::Warning);
        }
    }
    let resolve = |(file, severity): (&String, Severity)| {
        Some(PythonFile { place: Place::file(file), path: source.files.resolve(file).ok()?, severity })
    };
    files.into_iter().filter_map(resolve).collect()
}

/// Checks that the classes of actions and sensors exist, and the configuration keys that they read. Blocks.
pub fn check_names(source: &PackSource, files: &[PythonFile], findings: &mut Findings) {
    static CLASS: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"(?m)^class +(\w+)"));
    check_action_classes(source, findings);
    for sensor in source.of_kind(FileKind::Sensor) {
        let Some(text) = layout::entry_point(sensor).and_then(|file| source.files.text(&file).ok()) else { continue };
        let name = sensor.text("/class_name");
        let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        if !name.is_empty() && !text.contains("import *") && !words.any(|word| word == name) {
            let hint = suggest::hint(name, CLASS.captures_iter(&text).map(|found| found[1].to_owned()));
            let message = format!("{} has no class \"{name}\".{hint}", sensor.text("/entry_point"));
            findings.error(Code::InvalidDefinition, sensor.place.at("class_name"), message);
        }
    }
    let Some(declared) = source.interface.config_keys.as_ref().filter(|keys| !keys.is_empty()) else { return };
    for file in files {
        // The interpreter reports files that can't be read.
        let text = crate::pack_dir::read_text(&file.path).unwrap_or_default();
        Budget::within(|| check_config_keys(&text, &file.place, &source.files.dir.name, declared, findings));
    }
}

/// Reports a plain script under `python-script`. It is a warning, because only running a file shows what it defines.
pub fn check_action_classes(source: &PackSource, findings: &mut Findings) {
    /// The result of a call under the name of a class, or code that can make or adopt a class.
    static CLASS_SOURCE: LazyLock<Regex> = LazyLock::new(|| {
        code::pattern(concat!(
            r"(?m)^[A-Z]+[a-z][[:word:]]* *= *[[:word:].]+\(",
            r#"|__module__|new_class|globals\(|exec\(|type\(\s*['"]"#
        ))
    });
    for action in source.of_kind(FileKind::Action).filter(|action| layout::runner(action) == "python-script") {
        let Some(text) = layout::entry_point(action).and_then(|file| source.files.text(&file).ok()) else { continue };
        if !may_have_run_method(&text) && !CLASS_SOURCE.is_match(&text) {
            let message = format!(
                "{} defines no class with a run method, which python-script needs. To run a plain script, set \
                 \"runner_type: local-shell-script\".",
                action.text("/entry_point")
            );
            findings.warning(Code::MissingClass, action.place.at("runner_type"), message);
        }
    }
}

/// Returns `true` if a class statement may define or inherit `run`. Plain scripts have classes too, for errors and data.
fn may_have_run_method(text: &str) -> bool {
    static CLASS: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"(?m)^\x{feff}?\s*class\s+\w*([^:]*)"));
    static PLAIN_BASE: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r"^(?:\((?:object|[\w.]*(?:Exception|Error|Enum|NamedTuple|TypedDict))?\))?$"));
    static RUN: LazyLock<Regex> = LazyLock::new(|| code::pattern(r"[ \t]def\s+run\b|\brun\s*=|setattr"));
    let has_run = RUN.is_match(text);
    CLASS.captures_iter(text).any(|class| has_run || !PLAIN_BASE.is_match(class[1].trim()))
}

fn check_config_keys(text: &str, place: &Place, pack: &str, declared: &[String], findings: &mut Findings) {
    /// Code after which the attribute may no longer be the pack's configuration.
    static CHANGE: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r"self\._?config(?:(?:\[[^\]]*\])? *=[^=]|\.update\(|\.setdefault\()"));
    if CHANGE.is_match(text) {
        return;
    }
    for (line, number) in text.lines().zip(1..).filter(|(line, _)| line.contains("config")) {
        let line = line.split('#').next().unwrap_or_default();
        for mut access in ["self.config", "self._config"].into_iter().flat_map(|name| code::keys(line, name)) {
            let quoted = ['"', '\''].map(|quote| format!("{quote}{}{quote}", access.key));
            let Some(at) = quoted.iter().find_map(|quoted| line.find(quoted.as_str())) else { continue };
            let is_tested = |key: &String| text.contains(&format!("{key} in ")) || text.contains(&format!("get({key}"));
            access.is_optional |= quoted.iter().any(is_tested);
            let place = place.position(number, line[..at].chars().count() + 2);
            templates::check_config_key(&access, place, pack, declared, findings);
        }
    }
}

pub async fn check_syntax(python: &Path, files: &[PythonFile], findings: &mut Findings) {
    let processes = std::thread::available_parallelism().map_or(1, NonZero::get).min(MAX_PROCESSES);
    let size = files.len().div_ceil(processes).max(MIN_FILES_PER_PROCESS);
    let runs: Vec<_> = files.chunks(size).map(|some| compile(python, some)).collect();
    let outcomes = join_all(runs).await;
    for (some, outcome) in files.chunks(size).zip(outcomes) {
        let errors = outcome.unwrap_or_else(|error| {
            let message = format!("Python files weren't checked, because {} failed: {error}", python.display());
            findings.warning(Code::NotChecked, Place::file("pack.yaml"), message);
            Vec::new()
        });
        for CompileError { index, line, column, message } in errors {
            if let Some(file) = some.get(index) {
                findings.add(file.severity, Code::PythonSyntax, file.place.position(line, column), message);
            }
        }
    }
}

/// Returns the line and the description of a script's syntax error.
pub async fn python_syntax_error(python: &Path, script: String) -> crate::error::Result<Option<(usize, String)>> {
    let write = move || -> io::Result<_> {
        let directory = Draft::new_in(&std::env::temp_dir())?;
        let path = directory.path().join("script.py");
        ::files::create(&path, script.as_bytes(), 0o600)?;
        Ok((directory, path))
    };
    let (_directory, path) = blocking(move || write().map_err(InstallError::disk("can't write the script"))).await?;
    let file = PythonFile { place: Place::file("script.py"), path, severity: Severity::Warning };
    let errors = compile(python, &[file]).await.map_err(InstallError::disk("can't run Python"))?;
    Ok(errors.into_iter().next().map(|error| (error.line, error.message)))
}

async fn compile(python: &Path, files: &[PythonFile]) -> io::Result<Vec<CompileError>> {
    let paths = serde_json::to_vec(&Vec::from_iter(files.iter().map(|file| &file.path)))?;
    let mut command = Command::new(python);
    // Isolated mode keeps a `json.py` in the current directory from being imported.
    command.args(["-I", "-S", "-W", "ignore", "-c", include_str!("python_syntax.py")]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn()?;
    let run = async move {
        if let Some(mut input) = child.stdin.take() {
            // If the interpreter has ended already, its status tells why.
            let _ = input.write_all(&paths).await;
        }
        child.wait_with_output().await
    };
    let output = tokio::time::timeout(COMPILE_TIMEOUT, run).await??;
    if !output.status.success() {
        return Err(io::Error::other(format!("{} {}", output.status, String::from_utf8_lossy(&output.stderr).trim())));
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}
