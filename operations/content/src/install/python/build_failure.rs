//! Errors of virtualenv builds: the pack, the package, the Python version, and what to try next. The output of pip or
//! uv goes to the installation's progress and to the node's log instead.

use std::path::Path;

use api::packs::UNPINNED;
use model::PythonSettings;
use model::pack::python_settings::package_name;
use pycompat::shell::quote;

use super::builder::{Build, Requirements, Subject};
use super::requirement_filter::package_of;
use super::virtualenv::Requester;
use crate::error::InstallError;
use crate::install::InstallContext;
use crate::install::source::{Source, SourceLocation};

/// Texts after which pip and uv name the package that failed, the most reliable first.
const BEFORE_PACKAGE: [&str; 15] = [
    "No matching distribution found for ",
    "Failed building wheel for ",
    "Failed to download and build ",
    "Failed to build ",
    "Failed to download ",
    "ERROR: Package ",
    "Invalid requirement: ",
    "Failed to parse: ",
    "The user requested ",
    "there is no version of ",
    "you require ",
    "Running setup.py install for ",
    "Collecting ",
    "Obtaining ",
    "Processing ",
];

/// Texts of the line that best explains a failure, the most specific first.
const REASONS: [&str; 9] = [
    "fatal error: ",
    ": not found",
    "No matching distribution",
    "conflicting dependencies",
    "Error: ",
    "Because ",
    ": error: ",
    "ERROR: ",
    "error: ",
];

const UNREACHABLE: [&str; 3] = ["after connection broken by", "Could not fetch URL", "Failed to fetch"];

const MAX_REASON_CHARS: usize = 300;

/// The newest Python on which the pins of many public packs still install.
const OLDER_PYTHON: &str = "python3.9";

/// Explains why the requirements couldn't be installed.
pub fn requirements(build: &Build<'_>, output: &str) -> InstallError {
    if let Subject::Script { .. } = build.wanted.subject {
        let package = failed_package(output).unwrap_or("the script's packages");
        return logged(
            build,
            output,
            format!("Can't install {package} with Python {}: {}", build.version, reason(output)),
        );
    }
    let Subject::Pack { pack, requester } = build.wanted.subject else { return base_packages(build, output) };
    let (package, version) = (failed_package(output), build.version);
    let what = package.map_or_else(|| "its requirements".to_owned(), |name| format!("{name} from its requirements"));
    let (change, advice) = remedy(build, requester, package.and_then(package_of), output);
    let command = retry(pack, requester, &build.wanted.settings.clone().merge(&change));
    let (command, reason) = (command.trim_end(), reason(output));
    let summary = format!("Pack \"{pack}\": can't install {what} with Python {version}.");
    logged(build, output, format!("{summary}\nTry: {command}\n{advice}\nCause: {reason}"))
}

/// Explains in one line why the base packages couldn't be installed.
pub fn base_packages(build: &Build<'_>, output: &str) -> InstallError {
    let (prefix, package) = (prefix(build.wanted), failed_package(output).unwrap_or("the packages"));
    let (version, reason) = (build.version, reason(output));
    let text =
        format!("{prefix}can't install {package} from content.base_requirements with Python {version}: {reason}");
    logged(build, output, text)
}

pub fn creation(build: &Build<'_>, output: &str) -> InstallError {
    let (prefix, version, reason) = (prefix(build.wanted), build.version, reason(output));
    let advice = if output.contains("Permission denied") {
        let user = build.context.user.as_ref();
        let user = user.map_or_else(|| "the node's user".to_owned(), |user| format!("the user \"{}\"", user.name));
        format!(
            "Check that {user} can run {} and access {}.",
            build.python.display(),
            build.directory.with_file_name("").display()
        )
    } else {
        "On Debian and Ubuntu, try: apt install python3-venv".to_owned()
    };
    logged(build, output, format!("{prefix}can't create a virtualenv with Python {version}. {advice}\nCause: {reason}"))
}

pub fn unusable_interpreter(
    context: &InstallContext,
    wanted: &Requirements<'_>,
    python: &Path,
    reason: &str,
) -> InstallError {
    let nodes = context.services.nodes.as_ref();
    let node = nodes.map_or_else(|| "this node".to_owned(), |nodes| format!("node \"{}\"", nodes.name()));
    let (prefix, python) = (prefix(wanted), python.display());
    let mut text = format!("{prefix}virtualenvs require Python 3, but {python} is not usable on {node}: {reason}");
    if let Subject::Pack { pack, requester } = wanted.subject {
        let user = context.user.as_ref().map(|user| format!(" for the user \"{}\"", user.name)).unwrap_or_default();
        let other = PythonSettings { python: Some("PATH".to_owned()), ..PythonSettings::default() };
        text = format!("{text}\nInstall it there{user}, or choose another: {}", retry(pack, requester, &other));
    }
    InstallError::refused(text)
}

fn prefix(wanted: &Requirements<'_>) -> String {
    match wanted.subject {
        Subject::BasePackages | Subject::Script { .. } => String::new(),
        Subject::Pack { pack, .. } => format!("Pack \"{pack}\": "),
    }
}

fn logged(build: &Build<'_>, output: &str, text: String) -> InstallError {
    tracing::warn!(name = build.wanted.subject.name(), output, "a virtualenv can't be built");
    InstallError::refused(text)
}

/// Returns the change of the settings that is most likely to help, and a sentence about it.
fn remedy(
    build: &Build<'_>,
    requester: Requester<'_>,
    package: Option<String>,
    output: &str,
) -> (PythonSettings, String) {
    let (none, settings) = (PythonSettings::default(), build.wanted.settings);
    if UNREACHABLE.iter().any(|text| output.contains(text)) {
        return (none, "First check the node's access to the package index, and its proxy settings.".to_owned());
    }
    // The last of these lines for a package is the one that applies.
    let lines = build.wanted.text.split(['\n', '\0']).chain(settings.override_requirements.iter().map(String::as_str));
    let line = lines.rev().find(|line| package.is_some() && package_of(line) == package);
    let is_overridden = package.as_ref().is_some_and(|name| settings.packages().contains(name));
    let is_pinned = |line: &str| {
        let versions = line.split([';', '#']).next().unwrap_or_default();
        ["==", "<", "~="].iter().any(|operator| versions.contains(operator))
            || (is_overridden && versions.contains('>'))
    };
    let (python, overrides) = match requester {
        Requester::Manifest => ("`python:`", "`override_requirements:`"),
        Requester::InstalledPack | Requester::Installation(_) => ("--python", "--override-requirement"),
    };
    let libraries = "Or install the compiler and the libraries that it needs on every node.";
    match (package, line) {
        (Some(name), Some(line)) if is_pinned(line) => {
            let advice = format!("That allows any version of {name}. Or choose another interpreter with {python}.");
            (PythonSettings { override_requirements: vec![name], ..none }, advice)
        }
        (Some(name), Some(_)) => {
            let advice =
                format!("That omits {name}. If you need it, choose another interpreter with {python}. {libraries}");
            (PythonSettings { exclude_requirements: vec![name], ..none }, advice)
        }
        _ if settings.python.is_some() => (none, format!("First change {python}, or add {overrides}.")),
        _ => {
            let advice = format!("Or select another version of the package with {overrides}. {libraries}");
            (PythonSettings { python: Some(OLDER_PYTHON.to_owned()), ..none }, advice)
        }
    }
}

/// Returns the command, or the change of the manifest, that repeats a build with these settings.
fn retry(pack: &str, requester: Requester<'_>, settings: &PythonSettings) -> String {
    let source = match requester {
        Requester::InstalledPack => None,
        Requester::Installation(source) => Some(source),
        Requester::Manifest if settings.is_empty() => return "st2 apply".to_owned(),
        Requester::Manifest => {
            let fields = serde_json::json!(settings);
            let keys = fields.as_object().into_iter().flatten().map(|(key, value)| format!("`{key}: {value}`"));
            return format!("set {} for the pack in the manifest", Vec::from_iter(keys).join(" and "));
        }
    };
    format!("{} {}", command(pack, source), settings.to_options())
}

/// Returns the command that repeats an installation, without secrets.
fn command(pack: &str, requested: Option<&str>) -> String {
    let Some(requested) = requested else { return format!("st2 pack update {pack}") };
    let source = Source::parse(requested);
    let version = source.version.as_ref().map(|version| format!("={version}")).unwrap_or_default();
    let place = match (&source.place, source.version.as_deref()) {
        (SourceLocation::Installed { revision: Some(id), .. }, _) => return format!("st2 pack rollback {pack} {id}"),
        (SourceLocation::Installed { .. }, None) => return command(pack, None),
        (SourceLocation::Installed { .. }, Some(UNPINNED)) => return format!("st2 pack update {pack} --latest"),
        (SourceLocation::Installed { .. }, Some(to)) => return format!("st2 pack update {pack} --to {}", quote(to)),
        (SourceLocation::Upload(_), _) => requested.to_owned(),
        (SourceLocation::Directory(_), _) => format!("file://{}", source.to_display()),
        (SourceLocation::Git(_) | SourceLocation::Index(_), _) => source.to_display(),
    };
    format!("st2 pack install {}", quote(&format!("{place}{version}")))
}

fn failed_package(output: &str) -> Option<&str> {
    BEFORE_PACKAGE.iter().find_map(|text| {
        let word = output.rsplit_once(text)?.1.split_whitespace().next()?.trim_end_matches([',', ':']);
        Some(word.trim_matches(['`', '\'', '"'])).filter(|word| package_name(word).is_some() || word.contains('/'))
    })
}

fn reason(output: &str) -> String {
    let lines = || output.lines().map(str::trim).filter(|line| !line.is_empty());
    let known = UNREACHABLE.iter().chain(&REASONS).find_map(|text| lines().rfind(|line| line.contains(text)));
    known.or_else(|| lines().next()).unwrap_or("unknown").chars().take(MAX_REASON_CHARS).collect()
}
