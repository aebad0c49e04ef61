//! Selection of the Python interpreter for a pack.

use std::ffi::OsString;
use std::os::unix::ffi::OsStringExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, SystemTime};

use content::install::SYSTEM_PACKS;
use content::install::python::requirements;
use content::install::python::virtualenv::{OWN_BASE_PACKAGES, has_settings};

use crate::host::PythonOptions;
use crate::process::SystemUser;
use crate::process::spawn::{Environment, own_environment};
use crate::runner::AttemptError;

/// Timeout for finding the path of `python3`.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(20);

/// Python interpreter and its import path. Interpreters that differ in any field have separate warm processes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Interpreter {
    pub executable: PathBuf,
    pub virtualenv: Option<PathBuf>,
    /// `lib/pythonX.Y` of the virtualenv, and its `site-packages`.
    pub libraries: Vec<PathBuf>,
    /// Time when packages were last installed into the virtualenv or removed from it.
    pub changed: Option<SystemTime>,
    /// Last entry of the import path: packages that packs use without requiring them.
    pub base_packages: Option<PathBuf>,
    /// Only pack that uses the processes, if they don't run as the node's own user.
    pub pack: Option<String>,
    /// User of the team that the processes run for, in place of the usual one.
    pub team_user: Option<SystemUser>,
}

impl Interpreter {
    /// Creates an interpreter without a virtualenv.
    pub fn plain(executable: PathBuf) -> Self {
        Self { executable, ..Self::default() }
    }

    /// Creates the interpreter of a virtualenv. Blocks.
    fn from_virtualenv(virtualenv: PathBuf) -> Self {
        let libraries = libraries(&virtualenv);
        let changed = libraries.last().and_then(|packages| std::fs::metadata(packages).ok()?.modified().ok());
        let executable = virtualenv.join("bin/python");
        let base_packages = Some(virtualenv.join(OWN_BASE_PACKAGES)).filter(|own| own.is_dir());
        Self { executable, virtualenv: Some(virtualenv), libraries, changed, base_packages, ..Self::default() }
    }

    /// Adds the node's base packages, unless the virtualenv has its own, or another Python version.
    pub fn with(mut self, base_packages: Option<PathBuf>) -> Self {
        let version = |packages: &Path| packages.parent().and_then(Path::file_name).map(ToOwned::to_owned);
        let own = self.libraries.last().map(|packages| version(packages));
        let fitting = base_packages.filter(|base| own.is_none_or(|own| own == version(base)));
        self.base_packages = self.base_packages.or(fitting);
        self
    }

    /// Returns the directories that precede the standard library on a pack's import path; none for system packs.
    pub fn import_path(&self, options: &PythonOptions, pack: &str, pack_directory: &Path) -> Vec<PathBuf> {
        if is_system(pack) {
            return Vec::new();
        }
        let common = options.enable_common_libs.then(|| pack_directory.join("lib"));
        common.into_iter().chain(self.libraries.iter().cloned()).collect()
    }

    /// Sets `PATH` and `PYTHONPATH` for programs that a pack starts. `inherited` is the interpreter's environment.
    pub fn set_search_paths(&self, variables: &mut Environment, inherited: &Environment, path: &[PathBuf], sdk: &Path) {
        if let Some(virtualenv) = &self.virtualenv {
            let before = variables.get("PATH").or_else(|| inherited.get("PATH")).cloned().unwrap_or_default();
            variables.insert("PATH".to_owned(), format!("{}/bin/:{before}", virtualenv.display()));
        }
        let text = |path: &PathBuf| path.to_string_lossy().into_owned();
        let mut entries: Vec<String> = path.iter().map(text).collect();
        entries.extend(inherited.get("PYTHONPATH").cloned());
        entries.push(sdk.to_string_lossy().into_owned());
        entries.extend(self.base_packages.iter().map(text));
        variables.insert("PYTHONPATH".to_owned(), entries.join(":"));
    }
}

fn libraries(virtualenv: &Path) -> Vec<PathBuf> {
    let mut entries = std::fs::read_dir(virtualenv.join("lib")).into_iter().flatten().flatten();
    let found = entries.find(|entry| entry.file_name().to_string_lossy().starts_with("python3"));
    found.map(|entry| vec![entry.path(), entry.path().join("site-packages")]).unwrap_or_default()
}

/// Returns the interpreter of the pack's virtualenv, if it has one. Fails if the pack requires packages and has no
/// virtualenv. A pack without requirements runs with the node's interpreter, whereas StackStorm requires an empty
/// virtualenv.
pub async fn virtualenv(
    base_path: &Path,
    pack: &str,
    pack_directory: &Path,
    environment: Option<model::Id>,
) -> Result<Option<Interpreter>, AttemptError> {
    if is_system(pack) {
        return Ok(None);
    }
    let name = environment.map_or_else(|| pack.into(), content::install::python::virtualenv::relative_path);
    let directory = std::path::absolute(base_path)?.join("virtualenvs").join(name);
    let (wanted, pack_directory) = (directory.clone(), pack_directory.to_owned());
    let find = move || {
        if wanted.join("bin/python").exists() {
            // Resolves the link, because a new virtualenv behind it needs a new warm interpreter.
            let directory = wanted.canonicalize().unwrap_or(wanted);
            return (Some(Interpreter::from_virtualenv(directory)), false);
        }
        (None, has_settings(&wanted) || requirements::are_there(&pack_directory))
    };
    let (found, is_missing) = tokio::task::spawn_blocking(find).await.unwrap_or_default();
    if is_missing {
        return Err(AttemptError(format!(
            "The virtual environment ({}) for pack \"{pack}\" does not exist. Normally this is created when you install \
             a pack using \"st2 pack install\". If the pack was put there by hand, create it with \
             \"st2 run packs.setup_virtualenv packs={pack}\"",
            directory.display()
        )));
    }
    Ok(found)
}

/// Returns the real path of `python3`, because version managers' shims start slowly. Fails if it is older than 3.8.
pub async fn resolve(configured: Option<&Path>) -> Result<PathBuf, AttemptError> {
    let name = configured.unwrap_or(Path::new("python3"));
    let script = "import sys; assert sys.version_info >= (3, 8), sys.version; print(sys.executable, end='')";
    let asked = tokio::process::Command::new(name)
        .args(["-I", "-S", "-c", script])
        .env_clear()
        .envs(own_environment())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let reason = match tokio::time::timeout(RESOLVE_TIMEOUT, asked).await {
        Ok(Ok(done)) if done.status.success() && !done.stdout.is_empty() => {
            return Ok(PathBuf::from(OsString::from_vec(done.stdout)));
        }
        Ok(Ok(done)) => String::from_utf8_lossy(&done.stderr).lines().last().unwrap_or("it failed").to_owned(),
        Ok(Err(error)) => error.to_string(),
        Err(_) => "it printed nothing".to_owned(),
    };
    let name = name.display();
    Err(AttemptError(format!(
        "Python actions require Python 3.8 or newer on this node; `{name}` is not usable: {reason}"
    )))
}

/// Returns `true` for packs that use the node's interpreter and have no import path of their own.
pub fn is_system(pack: &str) -> bool {
    SYSTEM_PACKS.contains(&pack)
}
