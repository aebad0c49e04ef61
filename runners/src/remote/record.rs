//! The stored record of an attempt's hosts. If this node is lost, another one follows or ends their commands with it.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::remote_work::{HostProgress, RemoteWork};
use model::{Execution, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::command::Mentions;
use super::durable::started::StartedScript;
use super::ssh::Destination;
use crate::runner::{Attempt, AttemptError};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Entry {
    /// The fingerprint of a route.
    Route(String),
    /// A host that has a line and hasn't [greeted](super::greeting), so it must get no other.
    Unproven {
        unproven: String,
    },
    /// A host of a durable attempt that has been told to start its script, or is about to be.
    Started {
        started: String,
        script: Box<StartedScript>,
    },
    /// A host of a durable attempt that can't keep the state, so its command ends with the node.
    Plain {
        plain: String,
        node: String,
    },
    /// A host that an [operation](super::operation) is about to change, or has changed.
    Noted {
        noted: String,
        note: String,
    },
    Content(Content),
}

/// The facts about a durable attempt's command that a change of its pack must not affect.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Content {
    /// See [`Script::digest`](super::script::Script::digest).
    pub digest: String,
    pub mentions: Mentions,
}

impl Entry {
    pub fn of(execution: &Execution) -> BTreeSet<Self> {
        execution.remote_work.as_ref().and_then(|work| Deserialize::deserialize(&work.details).ok()).unwrap_or_default()
    }

    pub fn note_of(&self, host: &str) -> Option<&str> {
        match self {
            Self::Noted { noted, note } if noted == host => Some(note),
            _ => None,
        }
    }
}

pub struct HostRecord {
    hosts: BTreeSet<String>,
    state: Mutex<State>,
    /// The latest [`State::version`] in the store. Hosts that wait for this lock share the next write.
    stored: tokio::sync::Mutex<u64>,
}

#[derive(Default)]
struct State {
    version: u64,
    routes: BTreeSet<String>,
    unproven: BTreeSet<String>,
    started: BTreeMap<String, StartedScript>,
    /// The node that runs the command of each such host.
    plain: BTreeMap<String, String>,
    notes: BTreeMap<String, String>,
    /// The reason why each of these hosts isn't followed.
    obstacles: BTreeMap<String, String>,
    /// Set for a durable attempt.
    follow_until: Option<Timestamp>,
    /// Set for a durable attempt.
    content: Option<Content>,
    is_restored: bool,
    /// A sentence about a host that hasn't answered its [first login](super::first_login). It isn't stored.
    silence: Option<String>,
    progress: BTreeMap<String, HostProgress>,
    /// Set while `progress` has changes that no write has been begun for.
    has_new_progress: bool,
}

impl HostRecord {
    /// Stores the record of an attempt that ends with its node.
    pub async fn create(run: &Attempt<'_>, hosts: &[Destination]) -> Result<Self, AttemptError> {
        let record = Self::new(run, hosts, State::default());
        record.change(run, |_| !record.hosts.is_empty()).await?;
        Ok(record)
    }

    /// Returns the record of a durable attempt, which is stored with the start of its first script.
    ///
    /// If another node has begun the attempt, the record keeps its hosts. It is an error if one of them isn't reached by
    /// the same route, because another machine would know nothing of the script.
    pub fn durable(run: &Attempt<'_>, hosts: &[Destination], content: Content) -> Result<Self, AttemptError> {
        let mut state = State { follow_until: Some(run.services.now()), content: Some(content), ..State::default() };
        let Some(work) = run.execution.remote_work.as_ref().filter(|_| run.execution.is_under_way_elsewhere()) else {
            return Ok(Self::new(run, hosts, state));
        };
        // An unreadable record must not pass for one without scripts.
        for entry in Vec::<Entry>::deserialize(&work.details)? {
            match entry {
                Entry::Route(route) => drop(state.routes.insert(route)),
                Entry::Unproven { unproven } => drop(state.unproven.insert(unproven)),
                Entry::Started { started, script } => drop(state.started.insert(started, *script)),
                Entry::Plain { plain, node } => drop(state.plain.insert(plain, node)),
                Entry::Noted { noted, note } => drop(state.notes.insert(noted, note)),
                Entry::Content(content) => state.content = Some(content),
            }
        }
        state.is_restored = work.is_restored;
        state.follow_until = work.follow_until.or(state.follow_until);
        if let Some(obstacle) = &work.obstacle {
            state.obstacles = state.started.keys().map(|host| (host.clone(), obstacle.clone())).collect();
        }
        let is_same =
            |host: &&Destination| host.fingerprint(run.execution.id).is_some_and(|it| state.routes.contains(&it));
        let same = BTreeSet::from_iter(hosts.iter().filter(is_same).map(|host| &host.key));
        if let Some(key) = work.hosts.iter().find(|key| !same.contains(key)) {
            let error = hosts.iter().find(|host| host.key == *key).and_then(|host| host.route.as_ref().err());
            let changed =
                || format!("The address, user or jump host of {key} isn't the one with which the script began.");
            return Err(AttemptError(error.map_or_else(changed, ToString::to_string)));
        }
        Ok(Self { hosts: work.hosts.clone(), state: Mutex::new(state), stored: tokio::sync::Mutex::default() })
    }

    fn new(run: &Attempt<'_>, hosts: &[Destination], state: State) -> Self {
        let routed = hosts.iter().filter_map(|host| Some((host.key.clone(), host.fingerprint(run.execution.id)?)));
        let (hosts, routes) = routed.unzip();
        Self { hosts, state: Mutex::new(State { routes, ..state }), stored: tokio::sync::Mutex::default() }
    }

    /// Returns the content with which a durable attempt has begun.
    pub fn content(&self) -> Option<Content> {
        self.state.lock().content.clone()
    }

    /// See [`RemoteWork::is_restored`].
    pub fn is_restored(&self) -> bool {
        self.state.lock().is_restored
    }

    pub fn has_host(&self, host: &str) -> bool {
        self.hosts.contains(host)
    }

    pub fn started(&self, host: &str) -> Option<StartedScript> {
        self.state.lock().started.get(host).cloned()
    }

    pub fn note(&self, host: &str) -> Option<String> {
        self.state.lock().notes.get(host).cloned()
    }

    pub fn any_note(&self) -> Option<String> {
        self.state.lock().notes.values().next().cloned()
    }

    /// Returns `true` if a lost node may have started something on the host that can't be followed. A step is tried again
    /// on a host that merely hasn't greeted, because no step works with a forced command.
    pub fn has_lost_command(&self, host: &str, is_step: bool) -> bool {
        let state = self.state.lock();
        state.plain.contains_key(host) || (state.unproven.contains(host) && !is_step)
    }

    /// Returns `true` if it is certain that nothing has started on any host. See [`Self::has_lost_command`] for `is_step`.
    pub fn is_untouched(&self, is_step: bool) -> bool {
        let state = self.state.lock();
        state.started.is_empty()
            && state.plain.is_empty()
            && state.notes.is_empty()
            && (is_step || state.unproven.is_empty())
    }

    pub fn silence(&self) -> Option<String> {
        self.state.lock().silence.clone()
    }

    pub fn set_silence(&self, sentence: String) {
        self.state.lock().silence = Some(sentence);
    }

    /// Returns the node that has started a command which can't be followed.
    pub fn node_of(&self, host: &str) -> Option<String> {
        self.state.lock().plain.get(host).cloned()
    }

    pub async fn set_proven(&self, run: &Attempt<'_>, host: &str, is_proven: bool) {
        let set = |state: &mut State| {
            if is_proven { state.unproven.remove(host) } else { state.unproven.insert(host.to_owned()) }
        };
        if let Err(AttemptError(error)) = self.change(run, set).await {
            tracing::warn!(host, error, "can't record whether a host has a forced command");
        }
    }

    /// Fails if the attempt now belongs to another node.
    pub async fn set_started(&self, run: &Attempt<'_>, host: &str, script: &StartedScript) -> Result<(), AttemptError> {
        let set = |state: &mut State| {
            state.unproven.remove(host);
            state.started.insert(host.to_owned(), script.clone());
            state.follow_until = state.follow_until.max(Some(script.deadline));
            true
        };
        self.change(run, set).await
    }

    /// Fails if the attempt now belongs to another node.
    pub async fn set_plain(&self, run: &Attempt<'_>, host: &str) -> Result<(), AttemptError> {
        let set = |state: &mut State| {
            state.started.remove(host);
            state.plain.insert(host.to_owned(), run.host.options.hostname.clone());
            true
        };
        self.change(run, set).await
    }

    /// Stores a host's note, and makes nodes try to continue the attempt at least until the time `until`. Fails if the
    /// attempt now belongs to another node.
    pub async fn set_note(
        &self,
        run: &Attempt<'_>,
        host: &str,
        note: &str,
        until: Timestamp,
    ) -> Result<(), AttemptError> {
        let set = |state: &mut State| {
            state.notes.insert(host.to_owned(), note.to_owned());
            state.follow_until = state.follow_until.max(Some(until));
            true
        };
        self.change(run, set).await
    }

    pub async fn set_obstacle(&self, run: &Attempt<'_>, host: &str, obstacle: Option<String>) {
        let set = |state: &mut State| match obstacle {
            Some(obstacle) => state.obstacles.insert(host.to_owned(), obstacle).is_none(),
            None => state.obstacles.remove(host).is_some(),
        };
        if let Err(AttemptError(error)) = self.change(run, set).await {
            tracing::debug!(host, error, "can't record whether a host is reachable");
        }
    }

    /// Notes the state of a host, for the next write.
    pub fn set_progress(&self, host: &str, progress: HostProgress) {
        let mut state = self.state.lock();
        state.progress.insert(host.to_owned(), progress);
        state.has_new_progress = true;
    }

    /// Never makes the first write, which tells other nodes that work may be under way.
    pub async fn store_progress(&self, run: &Attempt<'_>) {
        let is_due = |state: &mut State| {
            (state.version > 0 || !state.started.is_empty() || !state.notes.is_empty())
                && std::mem::take(&mut state.has_new_progress)
        };
        if let Err(AttemptError(error)) = self.change(run, is_due).await {
            tracing::debug!(error, "can't record the progress of hosts");
        }
    }

    /// Applies a change, and returns once the store has it. Nothing is stored if `change` returns `false`.
    async fn change(&self, run: &Attempt<'_>, change: impl FnOnce(&mut State) -> bool) -> Result<(), AttemptError> {
        let version = {
            let mut state = self.state.lock();
            if !change(&mut state) {
                return Ok(());
            }
            state.version += 1;
            state.version
        };
        let mut stored = self.stored.lock().await;
        if *stored < version {
            let (version, work) = self.snapshot();
            run.store_remote_work(&work).await?;
            *stored = version;
        }
        Ok(())
    }

    fn snapshot(&self) -> (u64, RemoteWork) {
        let state = self.state.lock();
        let mut entries = Vec::from_iter(state.routes.iter().cloned().map(Entry::Route));
        entries.extend(state.unproven.iter().map(|host| Entry::Unproven { unproven: host.clone() }));
        let started = state.started.clone().into_iter();
        entries.extend(started.map(|(started, script)| Entry::Started { started, script: Box::new(script) }));
        entries.extend(state.plain.clone().into_iter().map(|(plain, node)| Entry::Plain { plain, node }));
        entries.extend(state.notes.clone().into_iter().map(|(noted, note)| Entry::Noted { noted, note }));
        entries.extend(state.content.clone().map(Entry::Content));
        let work = RemoteWork {
            hosts: self.hosts.clone(),
            details: serde_json::json!(entries),
            follow_until: state.follow_until,
            is_restored: state.is_restored,
            obstacle: state.obstacles.values().next().cloned(),
            progress: state.progress.clone(),
            ..RemoteWork::default()
        };
        (state.version, work)
    }
}
