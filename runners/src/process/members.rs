//! All processes of an attempt that must stop: finding them, signalling them, and waiting for their end.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::{kill, killpg};
use rustix::process::Pid;
use tokio::time::{sleep, timeout};

use super::session_signals::{Signal, signal_session};
use super::spawn::Process;
use super::stat::Stat;
use crate::blocking_read;
use crate::shell::sudo::signal_as_root;

/// Time for a search of `/proc`. Reading the environment of a process blocks while that waits for a device.
const SCAN_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const SUDO_TIMEOUT: Duration = Duration::from_secs(10);

/// The processes in the session of an attempt's first process. If that process has a [mark](Process::mark), the members
/// also include what a host's sweep would find: the processes with the mark, their descendants and their sessions.
pub(super) struct Members {
    leader: Pid,
    search: Search,
    /// The result of the last search, parents first.
    found: Vec<(Pid, Stat)>,
}

#[derive(Clone)]
struct Search {
    /// Only grows, because a session outlasts the process that led to it.
    sessions: HashSet<Pid>,
    mark: Option<String>,
    /// Start of the first process. No older one can have the mark.
    since: u64,
}

impl Members {
    pub fn of(process: &dyn Process) -> io::Result<Self> {
        let leader = Pid::from_raw(process.pid()).ok_or(io::ErrorKind::InvalidInput)?;
        let since = Stat::read(leader).map_or(0, |stat| stat.started_at);
        let search = Search { sessions: [leader].into(), mark: process.mark().map(str::to_owned), since };
        Ok(Self { leader, search, found: Vec::new() })
    }

    /// Sends each process one SIGTERM. A sudo would pass on a second one, which could end the cleanup of its command.
    pub async fn terminate(&mut self) {
        self.scan().await;
        let parents: HashSet<Pid> = self.found.iter().filter_map(|(_, stat)| stat.parent).collect();
        let (relays, others): (Vec<_>, Vec<_>) =
            self.found.iter().copied().partition(|(pid, stat)| stat.is_sudo && parents.contains(pid));
        // A signal for the group also reaches processes that have started since the search.
        let signals_group = relays.iter().all(|(_, stat)| stat.group != Some(self.leader));
        let is_group_denied = signals_group && killpg(for_signals(self.leader), Signal::SIGTERM) == Err(Errno::EPERM);
        let is_denied = |(pid, stat): &(Pid, Stat)| {
            let has_signal = signals_group && stat.group == Some(self.leader);
            kill(for_signals(*pid), (!has_signal).then_some(Signal::SIGTERM)) == Err(Errno::EPERM)
        };
        let denied = Vec::from_iter(others.into_iter().filter(is_denied));
        if (is_group_denied || !denied.is_empty()) && !self.signal_as_root(Signal::SIGTERM, &denied).await {
            for (pid, _) in relays {
                let _ = kill(for_signals(pid), Signal::SIGTERM);
            }
        }
    }

    /// Waits until no process is left. The caller sets the deadline. Cancel safe.
    pub async fn ended(&mut self) {
        loop {
            self.found.retain(|(pid, then)| {
                Stat::read(*pid).is_some_and(|now| !now.has_ended && now.started_at == then.started_at)
            });
            // They may have started others before their end.
            if self.found.is_empty() && self.scan().await && self.found.is_empty() {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Kills all processes. The session comes first, because that needs no search.
    pub async fn kill(&mut self) {
        let mut is_allowed = signal_session(self.leader.as_raw_nonzero().get(), Signal::SIGKILL).await;
        self.scan().await;
        for (pid, _) in &self.found {
            is_allowed &= kill(for_signals(*pid), Signal::SIGKILL) != Err(Errno::EPERM);
        }
        if !is_allowed {
            self.signal_as_root(Signal::SIGKILL, &[]).await;
        }
    }

    /// Searches for the members. If the search fails, leaves `found` empty and returns `false`.
    async fn scan(&mut self) -> bool {
        let mut search = self.search.clone();
        let scan = move || search.run().map(|found| (search, found));
        self.found.clear();
        match blocking_read::run_with_timeout(SCAN_TIMEOUT, scan).await {
            Ok((search, found)) => {
                self.search = search;
                self.found = found;
                true
            }
            Err(error) => {
                tracing::debug!(%error, "can't search for the processes of an action");
                false
            }
        }
    }

    /// Signals processes through sudo: those in `only` and their siblings, or the whole sessions if `only` is empty.
    /// Returns `true` if sudo has succeeded.
    async fn signal_as_root(&self, signal: Signal, only: &[(Pid, Stat)]) -> bool {
        let number = |pid: Pid| pid.as_raw_nonzero().get();
        let sessions = BTreeSet::from_iter(self.search.sessions.iter().copied().map(number));
        let parents = BTreeSet::from_iter(only.iter().filter_map(|(_, stat)| stat.parent).map(number));
        let signalled = async { signal_as_root(signal, &sessions, &parents)?.exit().await };
        match timeout(SUDO_TIMEOUT, signalled).await {
            Ok(Ok(exit)) => return exit.code() == Some(0),
            Ok(Err(error)) => tracing::warn!(?sessions, %error, "could not signal processes of another user"),
            Err(_) => tracing::warn!(?sessions, "sudo takes too long to signal processes of another user"),
        }
        false
    }
}

impl Search {
    /// Returns the live members, parents first. Blocks.
    fn run(&mut self) -> io::Result<Vec<(Pid, Stat)>> {
        let pids = std::fs::read_dir("/proc")?.flatten();
        let pids = pids.filter_map(|entry| Pid::from_raw(entry.file_name().to_str()?.parse().ok()?));
        // Asking for the session is much cheaper than reading the state.
        let may_belong = |pid: &Pid| self.mark.is_some() || self.has_session(session_of(*pid));
        let live: HashMap<Pid, Stat> = pids
            .filter(may_belong)
            .filter_map(|pid| Some((pid, Stat::read(pid).filter(|stat| !stat.has_ended)?)))
            .collect();
        let marked: HashSet<Pid> =
            live.iter().filter(|(pid, stat)| self.is_marked(**pid, stat)).map(|it| *it.0).collect();
        let mut members = HashMap::new();
        loop {
            let known = members.len();
            for (pid, stat) in &live {
                let is_child = stat.parent.is_some_and(|parent| members.contains_key(&parent));
                if is_child || marked.contains(pid) || self.has_session(stat.session) {
                    members.insert(*pid, *stat);
                    // A session with another leader belongs to a service that runs a job for the attempt.
                    self.sessions.extend(stat.session.filter(|session| session == pid || has_ended(*session)));
                }
            }
            if members.len() == known {
                let mut members = Vec::from_iter(members);
                members.sort_by_key(|(pid, stat)| (stat.started_at, pid.as_raw_nonzero()));
                return Ok(members);
            }
        }
    }

    fn has_session(&self, session: Option<Pid>) -> bool {
        session.is_some_and(|session| self.sessions.contains(&session))
    }

    fn is_marked(&self, pid: Pid, stat: &Stat) -> bool {
        let Some(mark) = self.mark.as_ref().filter(|_| stat.started_at >= self.since) else { return false };
        let environment = std::fs::read(format!("/proc/{}/environ", pid.as_raw_nonzero())).unwrap_or_default();
        environment.split(|byte| *byte == 0).any(|entry| entry == mark.as_bytes())
    }
}

/// Unlike `/proc`, a signal also finds processes that are hidden from the node's user.
fn has_ended(pid: Pid) -> bool {
    kill(for_signals(pid), None) == Err(Errno::ESRCH) || Stat::read(pid).is_some_and(|stat| stat.has_ended)
}

fn session_of(pid: Pid) -> Option<Pid> {
    Pid::from_raw(nix::unistd::getsid(Some(for_signals(pid))).ok()?.as_raw())
}

const fn for_signals(pid: Pid) -> nix::unistd::Pid {
    nix::unistd::Pid::from_raw(pid.as_raw_nonzero().get())
}
