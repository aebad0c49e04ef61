//! Packages that packs import without requiring them: StackStorm's own packages are visible to its packs, and many rely
//! on `requests`, `yaml` or `eventlet`.
//!
//! They are installed in a virtualenv of their own, `virtualenvs/.base`, which follows the pack's on the import path of
//! actions and sensors. It is built in the background when it is first needed, and a failed build is repeated until one
//! succeeds. Meanwhile actions and sensors run without it. An import that needs it waits for the end of the first
//! attempt, which is reported in a file (see `sdk/python/squall_host/pending_packages.py`).

use std::fs::DirEntry;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use model::{Backoff, PythonSettings};
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::builder::{Requirements, Subject};
use super::{base_modules, virtualenv};
use crate::error::{InstallError, Result, blocking};
use crate::install::{InstallContext, packs_root, proxies};
use crate::revisions::managed_link::entries;
use crate::revisions::pack_path::virtualenv_link;

/// Name of the virtualenv, which no pack can have.
pub(crate) const NAME: &str = ".base";

/// Link to the virtualenv that was in use when the node started.
const OLD: &str = ".base.old";

/// File beside the virtualenv that reports how the last attempt ended.
const OUTCOME: &str = ".base.json";

/// Maximum time for which scripts wait for the first attempt, counted from its start.
const FIRST_BUILD_WAIT: Duration = Duration::from_secs(120);

/// Maximum time for which imports wait for the first attempt, counted from its start.
const MAX_WAIT: Duration = Duration::from_secs(660);

/// Delay after the first failure. It doubles with each further one, up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_secs(30);
const MAX_BACKOFF: Duration = Duration::from_secs(3600);

#[derive(Debug, Clone, Default)]
struct State {
    /// Time of the first request.
    requested: Option<Instant>,
    /// Directory from which the packages are imported: the requested ones, or others that were installed before.
    directory: Option<PathBuf>,
    /// Reason why the requested packages aren't installed yet.
    problem: Option<String>,
}

impl State {
    /// Returns the time since when the first attempt is waited for.
    fn awaited_since(&self) -> Option<Instant> {
        self.requested.filter(|_| self.directory.is_none() && self.problem.is_none())
    }
}

/// State of the base packages on this node, shared by all clones. By default a node has no base packages.
#[derive(Debug, Clone, Default)]
pub struct BasePackages(Option<Arc<Requested>>);

#[derive(Debug)]
struct Requested {
    requirements: Vec<String>,
    /// Modules that they provide, as far as these are known before the installation.
    modules: Vec<String>,
    /// File in which actions and sensors find how the first attempt ended.
    outcome: PathBuf,
    state: watch::Sender<State>,
}

impl BasePackages {
    /// Creates the state for these requirements, which [`run_builder`](Self::run_builder) installs. Without
    /// requirements there are no base packages. Blocks for a moment.
    pub fn new(base_path: &Path, requirements: Vec<String>) -> Self {
        if requirements.is_empty() {
            return Self::default();
        }
        let outcome = base_path.join("virtualenvs").join(OUTCOME);
        let outcome = std::path::absolute(&outcome).unwrap_or(outcome);
        // It may be left from an earlier process of this node.
        drop(std::fs::remove_file(&outcome));
        let modules = base_modules::modules(&requirements);
        Self(Some(Arc::new(Requested { requirements, modules, outcome, state: watch::Sender::default() })))
    }

    /// Requests the installation, unless that has been done before.
    pub fn request_build(&self) {
        let Some(requested) = &self.0 else { return };
        requested.state.send_if_modified(|state| {
            let is_first = state.requested.is_none();
            state.requested.get_or_insert_with(Instant::now);
            is_first
        });
    }

    /// Returns the directory from which to import the packages, if they are installed.
    pub fn ready(&self) -> Option<PathBuf> {
        self.0.as_ref()?.state.borrow().directory.clone()
    }

    /// Returns what a process that starts without the packages has to know to wait for them, in the format of
    /// `sdk/python/squall_host/pending_packages.py`.
    pub fn awaited(&self) -> Option<Value> {
        let requested = self.0.as_ref()?;
        let since = requested.state.borrow().awaited_since();
        let left = since.map_or(Duration::ZERO, |since| MAX_WAIT.saturating_sub(since.elapsed()));
        Some(json!({"names": requested.modules, "file": requested.outcome, "seconds": left.as_secs()}))
    }

    /// Waits until the first attempt to install the packages has ended or has taken too long, then returns the
    /// directory from which to import them, if they are installed.
    pub async fn wait_ready(&self) -> Option<PathBuf> {
        let state = &self.0.as_ref()?.state;
        self.request_build();
        let since = state.borrow().awaited_since();
        if let Some(since) = since {
            let mut seen = state.subscribe();
            let first = seen.wait_for(|state| state.awaited_since().is_none());
            // After the timeout, the caller continues without the packages.
            drop(tokio::time::timeout_at(since + FIRST_BUILD_WAIT, first).await);
        }
        self.ready()
    }

    /// Describes the state for people; `None` if there are no base packages.
    pub fn describe(&self) -> Option<String> {
        let state = self.0.as_ref()?.state.borrow();
        let reason = state.problem.as_deref().and_then(|problem| problem.lines().last());
        Some(match (&state.directory, reason) {
            (Some(_), None) => "ok".to_owned(),
            (Some(_), Some(reason)) => format!("using the previously installed packages: {reason}"),
            (None, Some(reason)) => format!("not installed: {reason}"),
            (None, None) if state.requested.is_some() => "ok (they are being installed)".to_owned(),
            (None, None) => "ok (not needed so far)".to_owned(),
        })
    }

    /// Installs the packages when they are requested, or at once if there are packs already. Returns after `cancel`.
    pub async fn run_builder(&self, context: InstallContext, cancel: CancellationToken) {
        let built = async {
            let Some(requested) = &self.0 else { return };
            let root = packs_root(&context.services.settings);
            let is_pack = |entry: &DirEntry| entry.path().join("pack.yaml").is_file();
            if blocking(move || Ok(entries(&root).iter().any(is_pack))).await.unwrap_or(false) {
                self.request_build();
            }
            let mut state = requested.state.subscribe();
            // This can't fail: the sender belongs to `self`.
            drop(state.wait_for(|state| state.requested.is_some()).await);
            let old = installed_before(&context).await;
            let mut requirements = requested.requirements.clone();
            if let Some(directory) = old.as_ref().filter(|_| requirements == base_modules::default_requirements()) {
                if !is_self_contained(directory).await {
                    requirements = base_modules::unversioned_requirements();
                }
                // The requirements are the default ones, so the old packages serve until the new ones are there.
                requested.report(old.clone(), Some("new packages are being installed".to_owned())).await;
            }
            let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
            loop {
                let delay = backoff.next_delay();
                match install(&context, &requirements).await {
                    Ok(directory) => {
                        tracing::info!(directory = %directory.display(), "base packages are installed");
                        return requested.report(Some(directory), None).await;
                    }
                    Err(error) => {
                        tracing::warn!(
                            %error,
                            retry_seconds = delay.as_secs(),
                            has_old = old.is_some(),
                            "can't install the packages in content.base_requirements"
                        );
                        requested.report(old.clone(), Some(error.to_string())).await;
                    }
                }
                tokio::time::sleep(delay).await;
            }
        };
        tokio::select! {
            () = built => cancel.cancelled().await,
            () = cancel.cancelled() => {}
        }
    }
}

impl Requested {
    /// Records how an attempt ended, also for the imports that wait for it.
    async fn report(&self, directory: Option<PathBuf>, problem: Option<String>) {
        let reason = problem.as_deref().and_then(|problem| problem.lines().last()).unwrap_or_default();
        let outcome = match &directory {
            Some(directory) => json!({ "directory": directory }),
            None => json!({"reason": format!("can't be installed: {reason}")}),
        };
        let (file, text) = (self.outcome.clone(), outcome.to_string());
        // Actions may run as other users.
        let write = move || files::replace(&file, text.as_bytes(), 0o644).map_err(InstallError::disk("virtualenvs"));
        if let Err(error) = blocking(write).await {
            tracing::warn!(%error, file = %self.outcome.display(), "can't notify the imports that wait for packages");
        }
        self.state.send_modify(|state| (state.directory, state.problem) = (directory, problem));
    }
}

/// Returns `true` if the packages in a directory were installed without regard to the system's.
async fn is_self_contained(packages: &Path) -> bool {
    let settings = tokio::fs::read_to_string(packages.join("../../../pyvenv.cfg")).await;
    settings.is_ok_and(|text| text.contains("include-system-site-packages = false"))
}

/// Installs the packages, and returns the directory from which to import them.
async fn install(context: &InstallContext, requirements: &[String]) -> Result<PathBuf> {
    let settings = &context.services.settings;
    let proxies = proxies::variables(&context.services, &settings.system_user).await;
    let environment = proxies.map_err(|error| InstallError::refused(error.to_string()))?;
    // They are the administrator's choice, and interpreters that run as the node's own user import them.
    let context = InstallContext { environment, user: None, ..context.clone() };
    let text = requirements.join("\n");
    let wanted = Requirements {
        subject: Subject::BasePackages,
        settings: &PythonSettings::default(),
        pack_directory: None,
        packages: requirements,
        base: &[],
        text: &text,
    };
    let built = virtualenv::make(&context, &wanted, false, virtualenv::BUILD_TIMEOUT).await?;
    virtualenv::activate(&settings.base_path, NAME, Some(built)).await?;
    in_force(&settings.base_path).await
}

/// Returns the directory of the packages in the active virtualenv.
pub(crate) async fn in_force(base_path: &Path) -> Result<PathBuf> {
    let virtualenv = base_path.join("virtualenvs").join(NAME);
    blocking(move || {
        let virtualenv = virtualenv.canonicalize().map_err(InstallError::disk("virtualenvs"))?;
        let libraries = std::fs::read_dir(virtualenv.join("lib")).map_err(InstallError::disk("virtualenvs"))?;
        let found = libraries.flatten().map(|entry| entry.path().join("site-packages")).find(|path| path.is_dir());
        found.ok_or_else(|| InstallError::refused("the virtualenv has no site-packages"))
    })
    .await
}

/// Returns the packages that an earlier version of Squall or other requirements installed for the same Python.
async fn installed_before(context: &InstallContext) -> Option<PathBuf> {
    let base_path = &context.services.settings.base_path;
    let directory = in_force(base_path).await.ok()?;
    let python = context.python.clone().unwrap_or_else(|| PathBuf::from("python3"));
    let version = virtualenv::identify(&python, None).await.ok()?;
    let version: Vec<&str> = version.split(|c: char| !c.is_ascii_digit()).take(2).collect();
    if !directory.parent()?.ends_with(format!("python{}", version.join("."))) {
        return None;
    }
    let (old, current) = (virtualenv_link(base_path, OLD), virtualenv_link(base_path, NAME));
    // The link keeps it from being deleted: sensors may use it long after another one has replaced it. A directory that
    // was made by hand needs none.
    let kept = blocking(move || old.switch(current.target().as_deref()).map_err(InstallError::disk("virtualenvs")));
    drop(kept.await);
    Some(directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_first_wait_for_them_and_not_for_long() {
        let dir = tempfile::tempdir().unwrap();
        let none = BasePackages::new(dir.path(), Vec::new());
        assert_eq!((none.wait_ready().await, none.awaited()), (None, None));
        let packages = BasePackages::new(dir.path(), vec!["pyyaml".to_owned()]);
        let first = packages.wait_ready();
        tokio::pin!(first);
        assert!(futures::poll!(&mut first).is_pending());
        let seconds = || packages.awaited().unwrap()["seconds"].as_u64().unwrap();
        assert!(seconds() > 0);
        let state = &packages.0.as_ref().unwrap().state;
        state.send_modify(|state| state.directory = Some("/there".into()));
        assert_eq!(first.await, Some("/there".into()));
        let begun = Instant::now().checked_sub(FIRST_BUILD_WAIT).unwrap();
        state.send_replace(State { requested: Some(begun), ..State::default() });
        assert_eq!(packages.wait_ready().await, None);
        state.send_modify(|state| state.problem = Some("no index".to_owned()));
        assert_eq!(packages.wait_ready().await, None);
        assert!(packages.describe().unwrap().contains("no index"));
        assert_eq!(seconds(), 0, "only the first attempt is waited for");
    }
}
