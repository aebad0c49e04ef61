//! `squall pack validate` and `validate-config`: check a pack or its configuration without a node.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::{Args, ValueEnum};
use content::lint::{self, Environment, Finding, Report, Severity};
use content::{PackDir, checks, pack_dir};
use model::Edition;
use serde::Serialize;
use tempfile::TempDir;

use crate::command::{ExitError, print};
use crate::system_packs;

#[derive(Debug, Args)]
pub struct ValidateArguments {
    /// The pack's directory.
    #[arg(default_value = ".")]
    directory: PathBuf,
    /// Fail on warnings too, but not on hints.
    #[arg(long)]
    strict: bool,
    /// Also list, as warnings, what would change if the pack had this edition.
    #[arg(long, value_name = "NUMBER")]
    edition: Option<Edition>,
    /// Output format. With github, the findings become annotations in GitHub Actions.
    #[arg(long, value_enum, default_value = "text")]
    format: Format,
    /// Another pack, or a directory of packs, that this one refers to; may be repeated.
    #[arg(long, value_name = "DIR")]
    packs_dir: Vec<PathBuf>,
    /// Python interpreter that checks the syntax of Python files.
    #[arg(long, value_name = "PYTHON", default_value = "python3")]
    python: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    Text,
    Json,
    Github,
}

#[derive(Serialize)]
struct JsonReport<'a> {
    valid: bool,
    errors: usize,
    warnings: usize,
    #[serde(flatten)]
    report: &'a Report,
}

/// Prints the findings of a pack. Fails if there are errors, or with `--strict` if there are warnings.
pub async fn run(arguments: ValidateArguments) -> Result<()> {
    let ValidateArguments { directory, strict, edition, format, packs_dir, python } = arguments;
    let given = directory.clone();
    let open = move || anyhow::Ok((open_pack(&given)?, other_packs(&packs_dir)?));
    let (dir, (packs, _unpacked)) = tokio::task::spawn_blocking(open).await??;
    // GitHub expects paths from the root of the repository.
    let root = std::env::var_os("GITHUB_WORKSPACE").map_or_else(std::env::current_dir, |root| Ok(root.into()))?;
    let in_repository = dir.path.strip_prefix(root).unwrap_or(&directory).to_owned();
    let runner_types = crate::run::runner_types();
    let environment = Environment {
        runner_types: &runner_types,
        packs: &packs,
        installation: None,
        python: &python,
        target: edition.map(Edition::behavior),
    };
    let report = lint::check(dir, environment).await?;
    let (errors, warnings) = (report.count(Severity::Error), report.count(Severity::Warning));
    let valid = errors == 0 && (warnings == 0 || !strict);
    if format == Format::Json {
        print(&serde_json::to_string_pretty(&JsonReport { valid, errors, warnings, report: &report })?)?;
    } else {
        for finding in report.all() {
            print(&match format {
                Format::Github => annotation(&below(&in_repository, finding)),
                _ => below(&directory, finding).to_string(),
            })?;
        }
        if !report.unchecked_packs.is_empty() {
            let packs = report.unchecked_packs.join(", ");
            print(&format!("References to these packs weren't checked; add them with --packs-dir: {packs}"))?;
        }
        print(&match (valid, report.findings.is_empty()) {
            (true, true) => format!("The pack {} is valid", report.pack),
            (true, false) => format!("The pack {} is valid, with {}", report.pack, totals(&report)),
            (false, _) => format!("The pack {} has {}", report.pack, totals(&report)),
        })?;
    }
    if valid { Ok(()) } else { Err(ExitError(1).into()) }
}

/// Returns the pack in a directory that a user has named. Blocks.
pub fn open_pack(directory: &Path) -> Result<PackDir> {
    let path = directory.canonicalize().with_context(|| format!("can't read {}", directory.display()))?;
    ensure!(path.is_dir(), "{} is a file: name the pack's directory", directory.display());
    let has_manifest =
        path.join("pack.yaml").try_exists().with_context(|| format!("can't read {}", directory.display()))?;
    ensure!(has_manifest, "{} is not a pack: it has no pack.yaml", directory.display());
    Ok(lint::pack_at(path))
}

/// Returns the packs in these directories and the system packs, which exist as long as the temporary directory. Blocks.
fn other_packs(directories: &[PathBuf]) -> Result<(Vec<PackDir>, TempDir)> {
    let mut packs = Vec::new();
    for directory in directories {
        let inside = pack_dir::all(std::slice::from_ref(directory)).into_iter().map(|pack| pack.path);
        let before = packs.len();
        packs.extend(std::iter::once(directory.clone()).chain(inside).filter_map(|path| open_pack(&path).ok()));
        ensure!(packs.len() > before, "--packs-dir: there is no pack in {}", directory.display());
    }
    let scratch = tempfile::Builder::new().prefix("squall-validate-").tempdir()?;
    let unpacked = system_packs::unpack(scratch.path()).context("can't unpack the system packs")?;
    let system = pack_dir::all(&system_packs::directories(&unpacked, []));
    // The content of `default` differs in each installation.
    packs.extend(system.into_iter().filter(|pack| pack.name != "default"));
    Ok((packs, scratch))
}

/// Returns a finding with the pack's directory before its file, so that terminals and editors can open it.
pub fn below(directory: &Path, finding: &Finding) -> Finding {
    let file = directory.strip_prefix(".").unwrap_or(directory).join(&finding.file).display().to_string();
    Finding { file, ..finding.clone() }
}

/// Returns a text such as `1 error and 2 warnings`.
pub fn totals(report: &Report) -> String {
    let total = |severity: Severity| match report.count(severity) {
        0 => None,
        1 => Some(format!("1 {severity}")),
        count => Some(format!("{count} {severity}s")),
    };
    [Severity::Error, Severity::Warning].into_iter().filter_map(total).collect::<Vec<_>>().join(" and ")
}

/// Returns a workflow command of GitHub Actions.
fn annotation(finding: &Finding) -> String {
    let Finding { file, line, column, severity, code, message } = finding;
    let escape = |text: &str| text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
    let file = escape(file).replace(':', "%3A").replace(',', "%2C");
    let level = match severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Hint => "notice",
    };
    format!("::{level} file={file},line={line},col={column},title={code}::{}", escape(message))
}

/// Checks the values of a pack's configuration, and fails if one is invalid. The file has the pack's name.
pub fn check_config(schema: &Path, config: &Path) -> Result<()> {
    let read = |path: &Path| pack_dir::read_object(path).map_err(|error| anyhow!("{}: {error}", path.display()));
    let pack = config.file_stem().unwrap_or_default().to_string_lossy();
    checks::config_values(&read(schema)?, &read(config)?, &pack, &config.display().to_string())?;
    print(&format!("The configuration {} is valid", config.display()))
}
