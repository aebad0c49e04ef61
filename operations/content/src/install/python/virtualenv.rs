//! Virtualenvs of packs.
//!
//! A virtualenv is named after the hash of its requirements and interpreter: `virtualenvs/.envs/<hash>`;
//! `virtualenvs/<pack>` is a [`ManagedLink`] to it. Packs with the same requirements share one, and it is kept as long as
//! a link leads to it. Anything else at `virtualenvs/<pack>` is a local virtualenv.
//!
//! `.envs/<hash>` is itself a link, to the last build that was completed. A virtualenv that is built again is built beside
//! the one in use.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use model::pack::python_settings::package_name;
use model::{Id, PackDeployment, PythonSettings};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::builder::{Build, Requirements, SETUPTOOLS_REQUIREMENT, Subject, command};
use super::requirement_filter::package_of;
use super::{build_failure, requirements};
use crate::error::{InstallError, Result, blocking};
use crate::install::{InstallContext, packs_root};
use crate::revisions::managed_link::{ManagedLink, entries, mark_used};
use crate::revisions::pack_path::{ENVIRONMENTS, virtualenv_link};
use crate::system_user::SystemUser;

/// Requirement that is installed in every virtualenv, as StackStorm does.
const DEFAULT_REQUIREMENT: &str = "six>=1.9.0,<2.0";

/// Directory in the virtualenv of a pack with its own interpreter, which can't use the node's base packages.
pub const OWN_BASE_PACKAGES: &str = "base-packages";

pub(crate) const BUILD_TIMEOUT: Duration = Duration::from_secs(600);

/// Locks for builds, by the last byte of the virtualenv's hash: many executions may need the same one at once.
static BUILDS: [Mutex<()>; 256] = [const { Mutex::const_new(()) }; 256];

/// File in complete builds, with the fingerprint of their settings.
/// Nodes of commit `1f4bfd4` take a build without it for unfinished, and delete it.
const COMPLETE_MARKER: &str = ".squall-complete";

/// Link to the interpreter, which breaks when the system gets another Python.
pub(crate) const PYTHON: &str = "bin/python";

/// The reason for a build, which determines the remedy that an error suggests.
#[derive(Debug, Clone, Copy)]
pub enum Requester<'a> {
    InstalledPack,
    /// An installation from this source.
    Installation(&'a str),
    Manifest,
}

#[derive(Debug, Clone, Copy)]
pub struct BuildRequest<'a> {
    pub pack: &'a str,
    pub pack_directory: &'a Path,
    pub settings: &'a PythonSettings,
    pub requester: Requester<'a>,
    /// Builds it again even if it exists, with the newest packages that the requirements allow.
    pub anew: bool,
    pub timeout: Duration,
}

impl<'a> BuildRequest<'a> {
    pub const fn new(pack: &'a str, pack_directory: &'a Path, settings: &'a PythonSettings) -> Self {
        Self {
            pack,
            pack_directory,
            settings,
            requester: Requester::InstalledPack,
            anew: false,
            timeout: BUILD_TIMEOUT,
        }
    }
}

/// Builds the virtualenv that the pack requires, if any, and activates it.
pub async fn ensure(context: &InstallContext, order: BuildRequest<'_>) -> Result<Option<Id>> {
    let built = build(context, order).await?;
    activate(&context.services.settings.base_path, order.pack, built).await.map(|()| built)
}

/// Returns `true` if the installed pack has the virtualenv that it requires, with an interpreter that exists.
pub(crate) async fn is_there(settings: &domain::Settings, deployment: &PackDeployment) -> Result<bool> {
    let (pack, wanted) = (&deployment.pack, deployment.origin.python_settings.fingerprint());
    let (directory, link) = (packs_root(settings).join(pack), virtualenv_link(&settings.base_path, pack));
    let virtualenv = settings.base_path.join("virtualenvs").join(pack);
    blocking(move || {
        let built = std::fs::read_to_string(virtualenv.join(COMPLETE_MARKER)).unwrap_or_default();
        let is_required = !wanted.is_empty() || requirements::are_there(&directory);
        Ok((built == wanted || link.is_local()) && (!is_required || virtualenv.join(PYTHON).is_file()))
    })
    .await
}

/// Returns `true` if a virtualenv was built with an operator's settings. Blocks.
pub fn has_settings(virtualenv: &Path) -> bool {
    virtualenv.join(COMPLETE_MARKER).metadata().is_ok_and(|marker| marker.len() > 0)
}

/// Builds the virtualenv that this revision of the pack requires, unless it exists. Doesn't activate it. Returns `None`
/// if the pack has neither requirements nor settings.
pub async fn build(context: &InstallContext, order: BuildRequest<'_>) -> Result<Option<Id>> {
    let (file, settings) = (order.pack_directory.join("requirements.txt"), order.settings);
    let own = blocking(move || requirements::read(&file)).await?;
    if own.is_none() && settings.is_empty() {
        return Ok(None);
    }
    let mut packages = settings.override_requirements.clone();
    if package_name(DEFAULT_REQUIREMENT).is_some_and(|name| !settings.packages().contains(&name)) {
        packages.push(DEFAULT_REQUIREMENT.to_owned());
    }
    let base: &[String] = if settings.python.is_some() { &context.services.settings.base_requirements } else { &[] };
    let pack_directory = own.is_some().then_some(order.pack_directory);
    let of_team = context.for_team_of(order.pack).await?;
    // Its builder can put anything into a virtualenv, so no other user shares it.
    let builder = of_team.as_ref().and_then(|context| context.user.as_ref()).map(|user| format!("# {}\n", user.name));
    let text = format!("{}{DEFAULT_REQUIREMENT}\0{}", builder.unwrap_or_default(), own.unwrap_or_default());
    let context = of_team.as_ref().unwrap_or(context);
    let subject = Subject::Pack { pack: order.pack, requester: order.requester };
    let wanted = Requirements { subject, settings, pack_directory, packages: &packages, base, text: &text };
    Box::pin(make(context, &wanted, order.anew, order.timeout)).await.map(Some)
}

/// Returns a warning for each excluded package that the pack's requirements don't list.
pub(crate) async fn unmatched_exclusions(
    pack: &str,
    directory: &Path,
    settings: &PythonSettings,
) -> Result<Vec<String>> {
    if settings.exclude_requirements.is_empty() {
        return Ok(Vec::new());
    }
    let file = directory.join("requirements.txt");
    let text = blocking(move || requirements::read(&file)).await?.unwrap_or_default();
    let lines = text.split(['\n', '\0', '\u{feff}']).chain([DEFAULT_REQUIREMENT]);
    let listed: BTreeSet<_> = lines.map(package_of).collect();
    let unmatched = settings.exclude_requirements.iter().filter(|name| !listed.contains(&package_name(name)));
    Ok(unmatched
        .map(|name| format!("Pack \"{pack}\": excluding {name} has no effect, because its requirements don't list it."))
        .collect())
}

/// Returns `true` if a revision of a pack requires other packages than the active one.
pub async fn differs_from_active(settings: &domain::Settings, pack: &str, revision: &Path) -> Result<bool> {
    let files = [packs_root(settings).join(pack), revision.to_owned()].map(|pack| pack.join("requirements.txt"));
    blocking(move || Ok(requirements::read(&files[0])? != requirements::read(&files[1])?)).await
}

/// Returns the path of a virtualenv, relative to the directory of the packs' links.
pub fn relative_path(environment: Id) -> PathBuf {
    Path::new(ENVIRONMENTS).join(environment.to_string())
}

/// Returns the virtualenv with these packages, and builds it unless it exists.
pub(crate) async fn make(
    context: &InstallContext,
    wanted: &Requirements<'_>,
    anew: bool,
    timeout: Duration,
) -> Result<Id> {
    let base_path =
        std::path::absolute(&context.services.settings.base_path).map_err(InstallError::disk("base path"))?;
    let environments = base_path.join("virtualenvs").join(ENVIRONMENTS);
    let chosen = wanted.settings.python.as_deref().map(Path::new);
    let python = chosen.or(context.python.as_deref()).unwrap_or(Path::new("python3"));
    // The right to install packs doesn't include running programs as the node's own user.
    let interpreter = identify(python, chosen.and(context.user.as_ref())).await;
    let interpreter =
        interpreter.map_err(|reason| build_failure::unusable_interpreter(context, wanted, python, &reason))?;
    let (fingerprint, base) = (wanted.settings.fingerprint(), wanted.base.join("\n"));
    let hash = Id::of_content(
        format!("{interpreter}\0{SETUPTOOLS_REQUIREMENT}\0{}{fingerprint}{base}", wanted.text).as_bytes(),
    );
    let name = environments.join(hash.to_string());
    if !anew && is_complete(&name).await {
        if !matches!(wanted.subject, Subject::Script { .. }) {
            context.progress.report(format!("the virtualenv of {} already exists", wanted.subject.name()));
        }
        // It may have been unused for long, and is about to be used.
        blocking(move || {
            mark_used(&name);
            Ok(())
        })
        .await?;
        return Ok(hash);
    }
    tokio::fs::create_dir_all(&environments).await.map_err(InstallError::disk("virtualenvs"))?;
    let builds = &BUILDS[usize::from(hash.as_bytes()[11])];
    let has_to_wait = builds.try_lock().is_err();
    let lock = tokio::time::timeout(timeout, builds.lock()).await;
    let _lock =
        lock.map_err(|_| InstallError::refused("can't lock the virtualenv: timed out waiting for another build"))?;
    // Another task may have built it in the meantime.
    if !anew && is_complete(&name).await {
        return Ok(hash);
    }
    // Without this check, executions that queue behind an unresponsive index would each try it in turn.
    if has_to_wait && wanted.subject.index_deadline().is_some_and(|deadline| deadline < Instant::now()) {
        return Err(InstallError::refused(
            "Can't install the script's packages: another installation has used up the time.",
        ));
    }
    let build_name = format!("{hash}.{}", uuid::Uuid::new_v4().simple());
    let directory = environments.join(&build_name);
    let version = interpreter.split_whitespace().next().unwrap_or_default();
    let build = Build { context, wanted, directory: &directory, python, version, upgrade: anew };
    let built = tokio::time::timeout(timeout, build.run()).await.unwrap_or_else(|_| {
        let (name, seconds) = (wanted.subject.name(), timeout.as_secs());
        Err(InstallError::refused(format!("building the virtualenv of pack \"{name}\" took more than {seconds} s")))
    });
    if let Err(error) = built {
        for rest in [build.cache(), directory] {
            drop(tokio::fs::remove_dir_all(rest).await);
        }
        return Err(error);
    }
    blocking(move || {
        let marked = files::replace(&directory.join(COMPLETE_MARKER), fingerprint.as_bytes(), 0o644);
        let switched = marked.and_then(|()| ManagedLink::new(name, "").switch(Some(Path::new(&build_name))));
        switched.map_err(InstallError::disk("can't replace the old virtualenv"))
    })
    .await?;
    Ok(hash)
}

/// Returns `true` if a build has been completed, and its interpreter exists.
async fn is_complete(environment: &Path) -> bool {
    tokio::fs::try_exists(environment.join(PYTHON)).await.unwrap_or(false)
}

/// Returns the pack's active virtualenv, unless that is a local one.
pub(crate) async fn current(base_path: &Path, pack: &str) -> Result<Option<Id>> {
    let link = virtualenv_link(base_path, pack);
    blocking(move || Ok(link.target().and_then(|target| target.to_str()?.parse().ok()))).await
}

/// Activates a virtualenv for everything that starts from now on, or none. A local virtualenv is only replaced by
/// another one.
pub async fn activate(base_path: &Path, pack: &str, environment: Option<Id>) -> Result<()> {
    let (link, target) = (virtualenv_link(base_path, pack), environment.map(|hash| PathBuf::from(hash.to_string())));
    blocking(move || {
        if link.target() == target {
            return Ok(());
        }
        link.switch(target.as_deref()).map_err(InstallError::disk("can't link the virtualenv"))
    })
    .await
}

/// Removes the links of a pack and its scripts. The virtualenv is kept for what still runs in it; a local one is moved away.
pub async fn remove(base_path: &Path, pack: &str) -> Result<()> {
    let (base_path, pack) = (base_path.to_owned(), pack.to_owned());
    blocking(move || {
        let names = entries(&base_path.join("virtualenvs"))
            .into_iter()
            .filter_map(|entry| entry.file_name().into_string().ok());
        let prefix = super::script_packages::link_prefix(&pack);
        names
            .filter(|name| name.starts_with(&prefix))
            .chain([pack])
            .try_for_each(|name| virtualenv_link(&base_path, &name).switch(None))
            .map_err(InstallError::disk("can't remove the virtualenv"))
    })
    .await
}

/// Returns the version and the path of an interpreter, on which its virtualenvs depend.
pub(crate) async fn identify(python: &Path, user: Option<&SystemUser>) -> Result<String, String> {
    let script = "import sys; sys.version_info >= (3, 8) or sys.exit('it is older than Python 3.8'); \
                  print(sys.version, sys.executable)";
    let output = command(&python.to_string_lossy(), &["-I", "-S", "-c", script], user)
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    match tokio::time::timeout(Duration::from_secs(20), output).await {
        Ok(Ok(output)) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(Ok(output)) => Err(String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or("it failed").to_owned()),
        // A failed search reports "Permission denied" if any directory of `PATH` is inaccessible.
        Ok(Err(error)) => {
            Err(if is_missing_from_path(python).await { "it isn't in PATH".to_owned() } else { error.to_string() })
        }
        Err(_) => Err("it printed nothing".to_owned()),
    }
}

/// Returns `true` if a program is given by its name, and no directory of `PATH` has it.
async fn is_missing_from_path(program: &Path) -> bool {
    let directories = Vec::from_iter(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    for directory in directories {
        if tokio::fs::try_exists(directory.join(program)).await.unwrap_or(false) {
            return false;
        }
    }
    program.components().count() == 1
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;
    use crate::revisions::expiry::prune_virtualenvs;
    use crate::revisions::managed_link::mark_targets_used;

    #[test]
    fn a_virtualenv_stays_for_a_day_after_somebody_has_replaced_its_link_by_hand() {
        let dir = tempfile::tempdir().unwrap();
        let virtualenvs = dir.path().join("virtualenvs");
        let environments = virtualenvs.join(ENVIRONMENTS);
        let (name, build) = (environments.join("a"), environments.join("a.1"));
        std::fs::create_dir_all(&build).unwrap();
        ManagedLink::new(name.clone(), "").switch(Some(Path::new("a.1"))).unwrap();
        virtualenv_link(dir.path(), "p").switch(Some(Path::new("a"))).unwrap();
        let age = |directory: &Path| {
            let long_ago = SystemTime::now() - Duration::from_secs(25 * 3600);
            std::fs::File::open(directory).unwrap().set_modified(long_ago).unwrap();
        };
        age(&build);
        assert!(prune_virtualenvs(&virtualenvs).is_empty(), "it is active");
        mark_targets_used(&virtualenvs, ENVIRONMENTS);
        std::fs::remove_file(virtualenvs.join("p")).unwrap();
        assert!(prune_virtualenvs(&virtualenvs).is_empty(), "an action may have begun a moment ago");
        age(&build);
        let trash = prune_virtualenvs(&virtualenvs);
        assert!(trash.len() == 1 && trash[0].is_dir() && !build.exists() && name.symlink_metadata().is_err());
        // The node stopped before it had deleted it.
        age(&trash[0]);
        assert_eq!(prune_virtualenvs(&virtualenvs).len(), 1);
    }
}
