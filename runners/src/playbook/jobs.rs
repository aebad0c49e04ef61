//! The tasks of a playbook that run on hosts, and a second playbook that ends their processes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use domain::secrets::masking::Masker;
use model::Object;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::ansible::Ansible;
use super::events::{Event, TaskEnd};
use super::parameters::as_data;
use crate::live_output::LiveOutput;
use crate::remote::sweep::{self, Purpose};
use crate::runner::{Attempt, AttemptError};
use crate::shell::args::quote;
use crate::stop::StopReceiver;

/// The environment variable that has a job's mark in all of its processes.
pub const MARK_VARIABLE: &str = "SQUALL_PLAYBOOK_TASK";
const STOP_TIMEOUT: Duration = Duration::from_secs(90);
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);
/// Ansible spreads this many further logins over half a minute.
const MAX_RECONNECTS: u32 = 5;
const MAX_JOBS: usize = 10_000;

/// One task on one host. Jobs are stored with the execution, for the case that its node is lost.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Job {
    /// Name in the inventory; for a delegated task, that of the delegate.
    pub host: String,
    mark: String,
    /// Ansible's variables for a login with the task's rights. `None` if its processes can't be found.
    login: Option<BTreeMap<String, String>>,
    /// A digest of the route that ssh's configuration gives this login.
    route: Option<String>,
    /// For a task with a local connection: the node on which it runs.
    node: Option<String>,
}

#[derive(Default)]
pub struct Jobs {
    /// By the host for which they run.
    running: BTreeMap<String, Job>,
    detached: BTreeSet<Job>,
    disconnected: BTreeSet<Job>,
}

impl Jobs {
    pub fn on_event(&mut self, run: &Attempt<'_>, event: &Event) -> Result<(), AttemptError> {
        match event {
            Event::Started { host, job: Some(job), .. } => {
                if self.running.len() + self.detached.len() + self.disconnected.len() >= MAX_JOBS {
                    return Err(AttemptError(format!("The playbook has more than {MAX_JOBS} unfinished tasks.")));
                }
                let mut job = job.clone();
                // The record must have no secrets, and a part of a login might lead to another host.
                let masker = Masker::new(&run.secrets.lock());
                job.login.take_if(|login| login.values().any(|value| masker.mask_text(value) != *value));
                let connection = job.login.as_ref().and_then(|login| login.get("ansible_connection"));
                job.node = connection.filter(|name| name.ends_with("local")).map(|_| run.host.options.hostname.clone());
                self.running.insert(host.clone(), job);
            }
            Event::Finished(end) => {
                let job = self.running.remove(&end.host);
                if end.is_detached {
                    self.detached.extend(job);
                } else if end.is_disconnected {
                    self.disconnected.extend(job);
                }
            }
            _ => {}
        }
        Ok(())
    }

    pub fn unfinished(&self) -> BTreeSet<Job> {
        self.running.values().chain(&self.detached).chain(&self.disconnected).cloned().collect()
    }

    pub fn into_disconnected(self) -> BTreeSet<Job> {
        self.disconnected
    }
}

pub fn hosts(jobs: &BTreeSet<Job>) -> BTreeSet<String> {
    jobs.iter().map(|job| job.host.clone()).collect()
}

/// Ends the processes of jobs. Returns the hosts on which that isn't confirmed.
pub async fn stop(run: &Attempt<'_>, ansible: &Ansible, jobs: BTreeSet<Job>) -> BTreeSet<String> {
    sweep_jobs(run, ansible, &jobs, Purpose::End(run.host.options.kill_grace)).await.unconfirmed
}

/// Like [`stop`], for jobs that have lost their connections. They may go on for `time`, unless the execution is stopped.
pub async fn outlast(run: &Attempt<'_>, ansible: &Ansible, jobs: BTreeSet<Job>, time: Duration) -> BTreeSet<String> {
    let watched = sweep_jobs(run, ansible, &jobs, Purpose::Watch(time)).await;
    if watched.is_interrupted { stop(run, ansible, jobs).await } else { watched.unconfirmed }
}

/// Returns the hosts on which jobs aren't confirmed to have ended. Signals nothing.
pub async fn find_unconfirmed(run: &Attempt<'_>, ansible: &Ansible, jobs: &BTreeSet<Job>) -> BTreeSet<String> {
    sweep_jobs(run, ansible, jobs, Purpose::Watch(CONFIRM_TIMEOUT)).await.unconfirmed
}

struct SweepOutcome {
    unconfirmed: BTreeSet<String>,
    is_interrupted: bool,
}

async fn sweep_jobs(run: &Attempt<'_>, ansible: &Ansible, jobs: &BTreeSet<Job>, purpose: Purpose) -> SweepOutcome {
    let mut plays: Vec<StopPlay<'_>> = Vec::new();
    let mut unconfirmed = BTreeSet::new();
    for job in jobs {
        let is_reachable = job.node.as_ref().is_none_or(|node| *node == run.host.options.hostname);
        let Some(login) = job.login.as_ref().filter(|_| is_reachable) else {
            unconfirmed.insert(job.host.clone());
            continue;
        };
        let (mark, host) = (job.mark.as_str(), job.host.as_str());
        match plays.iter_mut().find(|play| play.mark == mark && play.can_add(host, login)) {
            Some(play) => play.logins.extend([(host, login)]),
            None => plays.push(StopPlay { mark, logins: [(host, login)].into() }),
        }
    }
    let ran =
        if plays.is_empty() { Ok(false) } else { Box::pin(run_plays(run, ansible, jobs, &mut plays, purpose)).await };
    let is_interrupted = ran.unwrap_or_else(|AttemptError(error)| {
        tracing::warn!(error, "can't stop the tasks of a playbook");
        false
    });
    unconfirmed.extend(plays.iter().flat_map(|play| play.logins.keys()).map(|host| (*host).to_owned()));
    SweepOutcome { unconfirmed, is_interrupted }
}

/// A play that ends one task on hosts whose logins set the same variables.
struct StopPlay<'a> {
    mark: &'a str,
    logins: BTreeMap<&'a str, &'a BTreeMap<String, String>>,
}

impl StopPlay<'_> {
    fn can_add(&self, host: &str, login: &BTreeMap<String, String>) -> bool {
        !self.logins.contains_key(host) && self.logins.values().take(1).all(|other| other.keys().eq(login.keys()))
    }

    /// Returns the play, after one that forms its group: the first playbook may have added hosts to the inventory. The
    /// task's name is `index`.
    fn to_values(&self, index: usize, purpose: Purpose) -> Result<[Value; 2], AttemptError> {
        let becomes = self.logins.values().all(|login| login.get("ansible_become").is_some_and(|flag| flag == "True"));
        let mode = if becomes { sweep::Mode::Final } else { sweep::Mode::WithoutRoot };
        let script = sweep::script(MARK_VARIABLE, self.mark, purpose, mode);
        let names = self.logins.values().take(1).flat_map(|login| login.keys());
        let lookup = |name: &String| json!(format!("{{{{ squall_logins[inventory_hostname].{name} }}}}"));
        let mut variables: Object = names.map(|name| (name.clone(), lookup(name))).collect();
        variables.insert("squall_logins".to_owned(), as_data(json!(self.logins))?);
        variables.insert("squall_command".to_owned(), as_data(format!("/bin/sh -c {}", quote(&script)).into())?);
        if matches!(purpose, Purpose::Watch(_)) {
            variables.insert("ansible_ssh_retries".to_owned(), MAX_RECONNECTS.into());
        }
        let (group, hosts) = (format!("squall_stop_{index}"), as_data(json!(Vec::from_iter(self.logins.keys())))?);
        let add = json!({"add_host": {"name": "{{ item }}", "groups": group}, "loop": hosts});
        let end = json!({
            "name": index.to_string(), "raw": "{{ squall_command }}", "ignore_errors": true, "ignore_unreachable": true,
        });
        Ok([
            json!({"hosts": "localhost", "gather_facts": false, "tags": "always", "tasks": [add]}),
            json!({"hosts": group, "gather_facts": false, "tags": "always", "vars": variables, "tasks": [end]}),
        ])
    }
}

/// Runs the plays, and removes from them the hosts on which they succeed. Returns `true` if they are interrupted.
async fn run_plays(
    run: &Attempt<'_>,
    ansible: &Ansible,
    jobs: &BTreeSet<Job>,
    plays: &mut [StopPlay<'_>],
    purpose: Purpose,
) -> Result<bool, AttemptError> {
    let (file, timeout, stop) = match purpose {
        Purpose::End(_) => ("stop.json", STOP_TIMEOUT, StopReceiver::new().1),
        Purpose::Watch(time) => ("watch.json", time, run.stop.clone()),
    };
    let mut playbook = Vec::new();
    for (index, play) in plays.iter().enumerate() {
        playbook.extend(play.to_values(index, purpose)?);
    }
    let playbook = ansible.workspace.write(file, &Value::from(playbook).to_string()).await?;
    // Ansible reads these beside the playbook, and they may have passwords.
    for name in ["group_vars", "host_vars"] {
        match tokio::fs::symlink(ansible.playbook.with_file_name(name), playbook.with_file_name(name)).await {
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            linked => linked?,
        }
    }
    let (process, mut events) = ansible.start(&playbook, Vec::new(), None)?;
    let recorded = BTreeSet::from_iter(jobs.iter().map(|job| (job.host.clone(), job.mark.clone(), job.route.clone())));
    let confirm = async move {
        let mut routes = BTreeMap::new();
        while let Some(event) = events.next().await? {
            match event {
                Event::Started { job, .. } => {
                    routes.extend(job.map(|job| (job.host, job.route)));
                    events.allow_start().await;
                }
                Event::Finished(TaskEnd { host, task, code: Some(0), .. }) => {
                    // A changed route may lead to another machine, where the lack of processes proves nothing.
                    if let Some(play) = task.parse::<usize>().ok().and_then(|index| plays.get_mut(index))
                        && recorded.contains(&(host.clone(), play.mark.to_owned(), routes.remove(&host).flatten()))
                    {
                        play.logins.remove(host.as_str());
                    }
                }
                _ => {}
            }
        }
        Ok(())
    };
    let log = LiveOutput::none();
    let (finished, confirmed) = tokio::join!(process.wait(run, timeout, stop, &log), confirm);
    let finished = finished?;
    confirmed.map(|()| finished.timed_out || finished.stopped.is_some())
}
