//! The [`Runner`] trait, with its input and output.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use async_trait::async_trait;
use domain::access::acting;
use domain::access::token_permissions::TokenLimits;
use domain::executions::admit::hosts::PermittedHosts;
use domain::executions::record::draft;
use domain::executions::run::remote_work;
use domain::secrets::external_secrets::SecretValues;
use domain::secrets::masking::SecretTexts;
use domain::{DomainError, Services};
use expr::params::FinalParameters;
use model::execution::remote_work::RemoteWork;
use model::runner::Place;
use model::{Action, Execution, Json, Object, Principal, Status, Versioned};
use parking_lot::Mutex;
use serde_json::Value;

use crate::attempt_files::AttemptFiles;
use crate::host::Host;
use crate::live_output::LiveOutput;
use crate::process::SystemUser;
use crate::shell::execute::text;
use crate::shell::outcome;
use crate::stop::StopReceiver;
use crate::worker::until_store_answers;

/// Directory of packs in StackStorm.
const STACKSTORMS_PACKS: &str = "/opt/stackstorm/packs";

/// Runs the actions of a runner type, or of several similar ones.
///
/// A runner must stop what it started when [`Attempt::stop`] requests it, and must leave nothing running when its
/// future is dropped. It never modifies the execution: the pool claims it and stores its outcome.
#[async_trait]
pub trait Runner: Send + Sync {
    /// Runs one attempt. An error ends the execution as failed, with `{"error", "traceback"}` as its result.
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError>;

    /// Ends what an attempt on a lost node has started on its [recorded](Attempt::record_remote_work) hosts, and removes
    /// each host that confirms this. The result names the rest. The future is dropped after [`remote_work::STOP_TIMEOUT`].
    async fn stop_lost_attempt(
        &self,
        _run: &mut Attempt<'_>,
        _hosts: &mut BTreeSet<String>,
    ) -> Result<(), AttemptError> {
        Ok(())
    }

    /// Removes from `hosts` each host on which the completed execution has no process left. Stops no process.
    async fn confirm_end(&self, _run: &mut Attempt<'_>, _hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        Ok(())
    }

    /// Returns the result of a runner that starts nothing and always succeeds with the same result. The pool then stores
    /// the outcome together with the claim, and doesn't call [`run`](Self::run).
    fn fixed_result(&self) -> Option<Value> {
        None
    }

    fn needs_python(&self) -> bool {
        false
    }

    /// Returns the plug-in for work that this runner leaves to an outside system ([`AttemptOutcome::handed_over`]).
    fn outside_system(&self) -> Option<&dyn OutsideSystem> {
        None
    }
}

/// System that completes executions without a runner: another workflow engine, a CI server, a cluster's scheduler.
///
/// The pool asks it again and again, with growing delays, until the work has ended. Any node may ask, also after a restart;
/// `run` has the parameters with which the work was begun. An error counts as no answer, so the question is repeated. The
/// pool drops the future of a question that takes too long.
#[async_trait]
pub trait OutsideSystem: Send + Sync {
    /// Returns the outcome of the work, or `None` if it goes on. Work that the system doesn't know any more has failed.
    async fn query(&self, run: &Attempt<'_>, reference: &Object) -> Result<Option<AttemptOutcome>, AttemptError>;

    /// Cancels the work. Succeeds if it has ended already.
    async fn cancel(&self, run: &Attempt<'_>, reference: &Object) -> Result<(), AttemptError>;
}

/// One attempt of an execution, claimed and with its parameters rendered.
pub struct Attempt<'a> {
    pub host: &'a Host,
    pub services: &'a Arc<Services>,
    pub execution: &'a Arc<Versioned<Execution>>,
    pub action: &'a Action,
    pub parameters: FinalParameters,
    /// The registered hosts that it may log in to.
    pub hosts: PermittedHosts,
    pub files: AttemptFiles,
    pub stop: StopReceiver,
    pub live: LiveOutput,
    /// Texts to mask in the output and the result. A runner adds secrets that aren't among the parameters.
    pub secrets: Arc<Mutex<SecretTexts>>,
    /// The external secrets that the pack's configuration refers to, if the runner needs Python.
    pub external_secrets: &'a SecretValues,
}

#[derive(Debug, Clone, PartialEq)]
pub struct AttemptOutcome {
    /// A completed status; or `running` if the work continues without the runner and completes the execution later; or
    /// `pending` if the execution is an inquiry that waits for a response.
    pub status: Status,
    pub result: Json,
    /// Values to add to the execution's context.
    pub context: Object,
    /// By which the runner finds work in an outside system again that completes the execution; the status is `running`.
    pub external: Option<Object>,
}

impl AttemptOutcome {
    pub fn new(status: Status, result: impl Into<Json>) -> Self {
        Self { status, result: result.into(), context: Object::new(), external: None }
    }

    /// Leaves the execution to an outside system, where `reference` finds the work. It must not contain secrets, because it
    /// is stored.
    pub fn handed_over(reference: Object) -> Self {
        Self { external: Some(reference), ..Self::new(Status::Running, Value::Null) }
    }

    pub fn failed(text: impl Into<String>) -> Self {
        Self::new(Status::Failed, outcome::failure(text))
    }
}

/// Failure of an attempt without a result. The text becomes the error in the execution's result. Any other error converts
/// to it, and therefore it can't implement [`std::error::Error`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttemptError(pub String);

impl AttemptError {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }
}

impl<E: std::error::Error> From<E> for AttemptError {
    fn from(error: E) -> Self {
        Self(error.to_string())
    }
}

impl Attempt<'_> {
    pub(crate) fn has_secrets(&self) -> bool {
        !self.secrets.lock().is_empty()
    }

    /// Returns the user on whose behalf the execution runs.
    pub fn user(&self) -> &str {
        self.execution.user().unwrap_or(&self.services.settings.system_user)
    }

    /// Returns the user whose rights the action has: its team, if it acts as one.
    pub fn principal(&self) -> Principal<'_> {
        self.execution.context.principal().unwrap_or(self.services.system_user())
    }

    /// Replaces the record of the processes that the attempt has on other hosts or is about to start, in case its node is lost.
    pub async fn record_remote_work(&self, hosts: BTreeSet<String>, details: Value) -> Result<(), AttemptError> {
        self.store_remote_work(&RemoteWork { hosts, details, ..RemoteWork::default() }).await
    }

    /// Fails if the attempt now belongs to another node.
    pub(crate) async fn store_remote_work(&self, work: &RemoteWork) -> Result<(), AttemptError> {
        let secrets = self.stop.handover().secrets.lock().clone();
        let replace = || Box::pin(remote_work::record(self.services, self.execution, work, &secrets));
        let replaced = until_store_answers(&self.stop, replace).await;
        Ok(replaced.ok_or_else(|| AttemptError::new("the session ended before the start"))??)
    }

    /// Returns the operating-system user of the action's team, if it has one.
    pub async fn team_user(&self) -> Result<Option<SystemUser>, AttemptError> {
        let name = acting::os_user_of_execution(self.services, &self.execution.context).await?;
        Ok(SystemUser::of_team(name, self.host.options.isolate).await?)
    }

    /// Returns the variables `ST2_ACTION_…`, with which the action can call the API.
    pub async fn environment(&self, debug: bool) -> Result<Vec<(String, String)>, AttemptError> {
        let debug = if debug { "True" } else { "False" };
        let mut variables = vec![
            ("ST2_ACTION_PACK_NAME".to_owned(), self.action.pack.clone()),
            ("ST2_ACTION_EXECUTION_ID".to_owned(), self.execution.id.to_string()),
            ("ST2_ACTION_API_URL".to_owned(), self.host.options.api.url.clone()),
            ("ST2_ACTION_DEBUG".to_owned(), debug.to_owned()),
        ];
        variables.extend(self.token().await?.map(|token| ("ST2_ACTION_AUTH_TOKEN".to_owned(), token)));
        variables.extend(self.files.variable());
        Ok(variables)
    }

    /// Issues the action's token, and masks it. As in StackStorm, there is none if the execution's context names no user.
    async fn token(&self) -> Result<Option<String>, AttemptError> {
        let principal = self.principal();
        let limits = TokenLimits::of_execution(self.services, self.action, self.execution).await?;
        let capabilities = self.action.capabilities();
        let limits = match capabilities.place {
            _ if !capabilities.conventions().has_token_by_default && limits.permissions.is_none() => None,
            Place::Node | Place::Process => Some(limits),
            Place::Ssh | Place::Winrm => limits.for_hosts(self.action, &self.parameters.marks, principal),
        };
        let Some(limits) = limits.filter(|_| self.execution.user().is_some()) else { return Ok(None) };
        let (now, ttl) = (self.services.now(), self.host.options.api.token_ttl);
        let token = self.host.tokens.issue(self.execution.id, &principal.to_string(), limits, now, ttl);
        self.secrets.lock().add(&token);
        self.stop.handover().secrets.lock().add(&token);
        Ok(Some(token))
    }

    /// Returns the definition that this execution of a workflow runs instead of the saved one; `None` for most.
    pub async fn draft(&self) -> domain::Result<Option<String>> {
        // Only drafts lack an entry point.
        if !self.action.entry_point.is_empty() {
            return Ok(None);
        }
        draft::definition(self.services, self.execution).await
    }

    pub(crate) async fn install_context(&self) -> domain::Result<content::InstallContext> {
        Ok(content::InstallContext {
            services: self.services.clone(),
            python: self.host.python.own().await.ok(),
            environment: content::install::proxies::variables(self.services, self.user()).await?,
            user: self.host.python.user().map_err(|AttemptError(reason)| DomainError::Invalid(reason))?.cloned(),
            progress: content::install::Progress::default(),
        })
    }

    /// Returns the absolute path of the action's pack, which is fetched first if only other nodes have it. For a task
    /// that is the revision of its workflow.
    pub async fn pack_directory(&self) -> domain::Result<PathBuf> {
        match self.active_directory(&self.action.pack).await {
            Ok(active) => self.pinned_directory(active).await,
            Err(error) => Box::pin(self.removed_directory()).await?.ok_or(error),
        }
    }

    pub(crate) async fn active_directory(&self, pack: &str) -> domain::Result<PathBuf> {
        if let Some(found) = self.pack_on_disk(pack).await? {
            return Ok(found);
        }
        // Another node may have installed the pack a moment ago.
        content::install::nodes::sync::ensure_deployed(&self.install_context().await?, pack).await?;
        if let Some(found) = self.pack_on_disk(pack).await? {
            return Ok(found);
        }
        // The stored path is that on the node which registered the pack, which may be another node.
        if let Some(path) = self.services.catalog.pack(pack).await?.and_then(|pack| pack.path.clone())
            && tokio::fs::try_exists(&path).await.unwrap_or(false)
        {
            return std::path::absolute(path).map_err(DomainError::invalid);
        }
        Err(DomainError::Invalid(format!("the directory of pack \"{pack}\" is not on this node")))
    }

    /// Returns the directory with the action's files: the pack's, or that of the revision `content_version`.
    pub async fn content_directory(&self, pack_directory: &Path) -> Result<PathBuf, AttemptError> {
        let Some(version) = text(&self.parameters.runner, "content_version") else {
            return Ok(pack_directory.to_owned());
        };
        Ok(content::install::source::revision::checkout(self.services, &self.action.pack, pack_directory, version)
            .await?)
    }

    /// Resolves a directory named in the action's metadata. A path below StackStorm's directory of packs, if it doesn't
    /// exist, stands for the same path below this node's pack directories.
    pub async fn directory(&self, named: &str) -> String {
        let there = async |path: &Path| tokio::fs::try_exists(path).await.unwrap_or(false);
        if let Ok(below) = Path::new(named).strip_prefix(STACKSTORMS_PACKS)
            && !there(Path::new(named)).await
        {
            for directory in &self.services.settings.pack_dirs {
                let path = std::path::absolute(directory.join(below)).unwrap_or_default();
                if there(&path).await {
                    return path.to_string_lossy().into_owned();
                }
            }
        }
        named.to_owned()
    }

    async fn pack_on_disk(&self, pack: &str) -> domain::Result<Option<PathBuf>> {
        let directories = &self.services.settings.pack_dirs;
        let candidates: Vec<PathBuf> = directories.iter().map(|directory| directory.join(pack)).collect();
        let find = move || -> std::io::Result<Option<PathBuf>> {
            let Some(found) = candidates.into_iter().find(|candidate| candidate.exists()) else { return Ok(None) };
            // Installed packs are links. Resolved, they keep the execution on the revision it began with.
            let path = if found.is_symlink() { found.canonicalize()? } else { found };
            std::path::absolute(path).map(Some)
        };
        tokio::task::spawn_blocking(find).await.map_err(DomainError::invalid)?.map_err(DomainError::invalid)
    }

    /// Returns the path of the action's entry point. A relative one is below the pack's `actions`, and an absolute one
    /// must be inside `pack_directory`. Fails for paths that contain `..`.
    pub fn entry_file(&self, pack_directory: &Path) -> Result<PathBuf, AttemptError> {
        let entry_point = self.action.entry_point.as_str();
        if entry_point.is_empty() {
            return Err(AttemptError::new("Missing entry_point action metadata attribute"));
        }
        let path = Path::new(entry_point);
        let is_inside = if path.is_absolute() {
            path.starts_with(pack_directory) && !entry_point.split('/').any(|part| part == "..")
        } else {
            // `components` drops `//` and inner `./`, which StackStorm rejects as well.
            path.components().all(|part| matches!(part, Component::Normal(_)))
                && path.components().collect::<PathBuf>().as_os_str() == path.as_os_str()
        };
        if is_inside {
            // An absolute path replaces the directory.
            return Ok(pack_directory.join("actions").join(path));
        }
        Err(AttemptError(format!(
            "Invalid file path: \"{entry_point}\". File path needs to be relative to the actions of the pack directory \
             {} and may not leave it",
            pack_directory.display()
        )))
    }
}
