//! Interface to the system around the engine, and the datastore keys that the expressions of a step read from it.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use expr::{ConfigLookup, DecryptError, FetchedKeys, KeyLookup, KeyRequest, KeySource};
use futures::future::BoxFuture;
use model::resource::Object;
use model::{GuardOutcome, Id, Json, Timestamp};
use parking_lot::Mutex;

use super::error::MAX_KEYS;
use super::{ChildExecutionRequest, ControlRequest, EngineError, Result, StatusReport};

/// Stands for a callback URL that isn't fetched yet. The evaluation is discarded, but goes on to find the other URLs.
const PROVISIONAL_URL: &str = "https://squall.invalid/api/v1/callbacks/execution/token";
/// Number of missing callback URLs at which an evaluation stops.
const MAX_MISSING_CALLBACKS: usize = 1_000;

/// Values of datastore keys, fetched before the expressions that read them are evaluated again.
pub type DatastoreValues = HashMap<KeyRequest, KeyLookup>;

/// Access to executions, their results and the datastore.
///
/// Calls with an id may be repeated at any time, even after the workflow has completed, and must have no further effect
/// then. After an error the outcome is unknown; the engine repeats the call later, on this node or another.
#[async_trait]
pub trait WorkflowHost: Send + Sync + Debug {
    /// Requests the execution of an action, with the order's id. If the request can never succeed, for example because
    /// of invalid parameters, this returns [`LaunchOutcome::Refused`], and the task fails.
    async fn launch(&self, workflow: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome, HostError>;

    /// Returns `true` if the id of one of these orders belongs to the execution of another task. The workflow's state is
    /// then older than its executions, and has taken another course this time.
    async fn has_diverged(&self, _orders: &[&ChildExecutionRequest]) -> Result<bool, HostError> {
        Ok(false)
    }

    /// Sets the status of the execution that represents a workflow. A completed status also completes the execution.
    async fn report(&self, workflow: Id, report: &StatusReport) -> Result<(), HostError>;

    /// Forwards a control request to executions of a workflow. It affects child workflows, delayed executions and
    /// inquiries; plain actions run to completion.
    async fn forward(&self, workflow: Id, request: &ControlRequest) -> Result<(), HostError>;

    /// Puts the results of a workflow's executions into its inbox, if they have completed without reaching it.
    async fn deliver_results(&self, _workflow: Id) -> Result<(), HostError> {
        Ok(())
    }

    /// Returns `true` if a part of the workflow's cleanup can't start until people approve it.
    async fn cleanup_awaits_approval(&self, _workflow: Id) -> Result<bool, HostError> {
        Ok(false)
    }

    /// Returns unfinished workflows below this one, each after its parent.
    async fn nested_workflows(&self, _workflow: Id) -> Result<Vec<NestedWorkflow>, HostError> {
        Ok(Vec::new())
    }

    /// Returns the result of an execution whose message doesn't contain it.
    async fn result(&self, execution: Id) -> Result<Json, HostError>;

    /// Returns `true` if that result contains secrets, so that the workflow's state must be encrypted.
    async fn has_secret_result(&self, _execution: Id) -> Result<bool, HostError> {
        Ok(false)
    }

    /// Fetches datastore keys for the user that is named in `context`, the workflow's initial context.
    async fn fetch_keys(&self, context: &Object, keys: &[KeyRequest]) -> Result<DatastoreValues, HostError>;

    /// Returns one URL for each signal, which sends it to the workflow with this initial context.
    async fn callback_urls(&self, _context: &Object, signals: &[String]) -> Result<Vec<KeyLookup>, HostError> {
        Ok(vec![KeyLookup::Absent; signals.len()])
    }

    /// Returns the pack's configuration for the workflow with this initial context, or the reason why there is none.
    /// A cleanup may get another one than the main tasks.
    async fn pack_config(&self, _context: &Object, _is_cleanup: bool) -> Result<Result<PackConfig, String>, HostError> {
        Ok(Ok(PackConfig::default()))
    }

    /// Returns the hosts of a list with selectors, for a step of the workflow with this initial context.
    async fn select_hosts(&self, _context: &Object, _list: &str, _is_cleanup: bool) -> Result<KeyLookup, HostError> {
        Ok(KeyLookup::Absent)
    }

    /// Decrypts a secret value of the datastore.
    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError>;

    /// Runs `future`, unless it has crashed nodes before. `work` identifies it in every attempt, and it has been waiting
    /// `since` that time.
    async fn guard(
        &self,
        _work: Id,
        _since: Timestamp,
        future: BoxFuture<'_, ()>,
    ) -> Result<GuardOutcome<()>, HostError> {
        future.await;
        Ok(GuardOutcome::Done(()))
    }
}

#[derive(Debug, Clone, Copy)]
pub struct NestedWorkflow {
    pub id: Id,
    /// Set if it is part of the outer workflow's cleanup, and a user has paused it.
    pub holds_cleanup: bool,
}

#[derive(Debug, Default, PartialEq)]
pub struct PackConfig {
    pub values: Object,
    pub has_secrets: bool,
    /// Identifies the settings to the host, in [`ChildExecutionRequest::settings`].
    pub snapshot: Option<Id>,
}

/// Temporary error of the system around the engine.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct HostError(pub String);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LaunchOutcome {
    /// The execution exists.
    Requested,
    /// The execution can't be requested, for the given reason.
    Refused(String),
    /// The action doesn't exist.
    Unknown(String),
}

/// Datastore for the expressions of a step. An expression fails if it reads a key that isn't fetched yet, so the outcome
/// of a step counts only if no key was missing. Otherwise they are fetched, and the step is repeated.
#[derive(Debug)]
pub struct StepKeys<'a> {
    host: &'a dyn WorkflowHost,
    keys: FetchedKeys,
    /// By the name of their signal.
    callback_urls: HashMap<String, KeyLookup>,
    missing_callbacks: Mutex<BTreeSet<String>>,
    /// By their list, and by whether they are for a cleanup.
    hosts: HashMap<(String, bool), KeyLookup>,
    missing_hosts: Mutex<Option<(String, bool)>>,
    config: Option<Result<PackConfig, String>>,
    has_cleanup_config: bool,
    is_config_missing: AtomicBool,
    has_decrypted: AtomicBool,
    /// Number of keys that were fetched.
    count: usize,
}

impl<'a> StepKeys<'a> {
    pub fn new(host: &'a dyn WorkflowHost) -> Self {
        Self {
            host,
            keys: FetchedKeys::default(),
            callback_urls: HashMap::new(),
            missing_callbacks: Mutex::default(),
            hosts: HashMap::new(),
            missing_hosts: Mutex::default(),
            config: None,
            has_cleanup_config: false,
            is_config_missing: AtomicBool::new(false),
            has_decrypted: AtomicBool::new(false),
            count: 0,
        }
    }

    /// Returns the snapshot of the settings, if the step has read them.
    pub fn settings(&self) -> Option<Id> {
        self.config.as_ref()?.as_ref().ok()?.snapshot
    }

    /// Returns `true` if the step has received secrets in plaintext: settings, decrypted keys or callback URLs.
    pub fn has_secrets(&self) -> bool {
        self.has_decrypted.load(Ordering::Relaxed)
            || !self.callback_urls.is_empty()
            || matches!(self.config, Some(Ok(PackConfig { has_secrets: true, .. })))
    }

    /// Fetches the keys that the last evaluation has missed, for the user that is named in the context. Returns `false`
    /// if there were none. An evaluation that has reached the cleanup needs the cleanup's configuration.
    pub async fn fetch_missing(&mut self, is_cleanup: bool, context: impl FnOnce() -> Object) -> Result<bool> {
        let missing = self.keys.take_missing();
        let signals = Vec::from_iter(std::mem::take(self.missing_callbacks.get_mut()));
        let is_config_missing = std::mem::take(self.is_config_missing.get_mut());
        let missing_hosts = self.missing_hosts.get_mut().take();
        if missing.is_empty() && signals.is_empty() && !is_config_missing {
            // Selecting hosts is recorded in the execution, so it waits until no missing key can have led to it.
            if let Some((list, is_for_cleanup)) = missing_hosts {
                self.count += 1;
                if self.count > MAX_KEYS {
                    return Err(EngineError::TooManyKeys);
                }
                let context = context();
                let hosts = self.host.select_hosts(&context, &list, is_for_cleanup).await?;
                self.hosts.insert((list, is_for_cleanup), hosts);
                return Ok(true);
            }
            // Only now is it certain that no missing key has led to the cleanup.
            if !is_cleanup || self.config.is_none() || std::mem::replace(&mut self.has_cleanup_config, true) {
                return Ok(false);
            }
            let context = context();
            let of_cleanup = self.host.pack_config(&context, true).await?;
            return Ok(self.config.replace(of_cleanup) != self.config);
        }
        if self.count + missing.len() + signals.len() > MAX_KEYS {
            return Err(EngineError::TooManyKeys);
        }
        let context = context();
        if is_config_missing {
            self.config = Some(self.host.pack_config(&context, false).await?);
        }
        if !signals.is_empty() {
            let urls = self.host.callback_urls(&context, &signals).await?;
            self.count += signals.len();
            self.callback_urls.extend(signals.into_iter().zip(urls));
        }
        let fetched = self.host.fetch_keys(&context, &missing).await?;
        if fetched.is_empty() && !missing.is_empty() {
            return Err(HostError("can't fetch the datastore keys that an expression reads".to_owned()).into());
        }
        self.count += fetched.len();
        self.keys.extend(fetched);
        Ok(true)
    }
}

impl KeySource for StepKeys<'_> {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        self.keys.get(request)
    }

    fn callback_url(&self, signal: &str) -> KeyLookup {
        self.callback_urls.get(signal).cloned().unwrap_or_else(|| {
            let mut missing = self.missing_callbacks.lock();
            missing.insert(signal.to_owned());
            if missing.len() >= MAX_MISSING_CALLBACKS {
                return KeyLookup::Unknown;
            }
            KeyLookup::Value { value: PROVISIONAL_URL.to_owned(), secret: false }
        })
    }

    fn select_hosts(&self, list: &str, is_cleanup: bool) -> KeyLookup {
        let request = (list.to_owned(), is_cleanup);
        self.hosts.get(&request).cloned().unwrap_or_else(|| {
            self.missing_hosts.lock().get_or_insert(request);
            KeyLookup::Unknown
        })
    }

    fn pack_config(&self) -> ConfigLookup<'_> {
        match &self.config {
            Some(Ok(config)) => ConfigLookup::Values(&config.values),
            Some(Err(reason)) => ConfigLookup::Refused(reason),
            None => {
                self.is_config_missing.store(true, Ordering::Relaxed);
                ConfigLookup::Unknown
            }
        }
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        self.has_decrypted.store(true, Ordering::Relaxed);
        self.host.decrypt(ciphertext)
    }
}
