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
use crate::remote::sweep;
use crate::runner::{Attempt, AttemptError};
use crate::shell::args::quote;
use crate::stop::StopReceiver;

/// The environment variable that has a job's mark in all of its processes.
pub const MARK_VARIABLE: &str = "SQUALL_PLAYBOOK_TASK";
const STOP_TIMEOUT: Duration = Duration::from_secs(90);
const MAX_JOBS: usize = 10_000;

/// One task on one host. Jobs are stored with the execution, for the case that its node is lost.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Job {
    /// Name in the inventory; for a delegated task, that of the delegate.
    pub host: String,
    mark: String,
    /// Ansible's variables for a login with the task's rights. `None` if its processes can't be found.
    login: Option<BTreeMap<String, String>>,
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

    pub fn disconnected_hosts(&self) -> BTreeSet<String> {
        hosts(&self.disconnected)
    }
}

pub fn hosts(jobs: &BTreeSet<Job>) -> BTreeSet<String> {
    jobs.iter().map(|job| job.host.clone()).collect()
}

/// Ends the processes of jobs. Returns the hosts on which that isn't confirmed.
pub async fn stop(run: &Attempt<'_>, ansible: &Ansible, jobs: BTreeSet<Job>) -> BTreeSet<String> {
    let mut plays: Vec<StopPlay<'_>> = Vec::new();
    let mut unconfirmed = BTreeSet::new();
    for job in &jobs {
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
    if !plays.is_empty()
        && let Err(AttemptError(error)) = run_plays(run, ansible, &mut plays).await
    {
        tracing::warn!(error, "can't stop the tasks of a playbook");
    }
    unconfirmed.extend(plays.iter().flat_map(|play| play.logins.keys()).map(|host| (*host).to_owned()));
    unconfirmed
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
    fn to_values(&self, index: usize, grace: Duration) -> Result<[Value; 2], AttemptError> {
        let becomes = self.logins.values().all(|login| login.get("ansible_become").is_some_and(|flag| flag == "True"));
        let mode = if becomes { sweep::Mode::Final } else { sweep::Mode::WithoutRoot };
        let script = sweep::script_for(MARK_VARIABLE, self.mark, grace, mode);
        let names = self.logins.values().take(1).flat_map(|login| login.keys());
        let lookup = |name: &String| json!(format!("{{{{ squall_logins[inventory_hostname].{name} }}}}"));
        let mut variables: Object = names.map(|name| (name.clone(), lookup(name))).collect();
        variables.insert("squall_logins".to_owned(), as_data(json!(self.logins))?);
        variables.insert("squall_command".to_owned(), as_data(format!("/bin/sh -c {}", quote(&script)).into())?);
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

/// Runs the plays, and removes from them the hosts on which they succeed.
async fn run_plays(run: &Attempt<'_>, ansible: &Ansible, plays: &mut [StopPlay<'_>]) -> Result<(), AttemptError> {
    let mut playbook = Vec::new();
    for (index, play) in plays.iter().enumerate() {
        playbook.extend(play.to_values(index, run.host.options.kill_grace)?);
    }
    let playbook = ansible.workspace.write("stop.json", &Value::from(playbook).to_string()).await?;
    // Ansible reads these beside the playbook, and they may have passwords.
    for name in ["group_vars", "host_vars"] {
        tokio::fs::symlink(ansible.playbook.with_file_name(name), playbook.with_file_name(name)).await?;
    }
    let (process, mut events) = ansible.start(&playbook, Vec::new(), None)?;
    let confirm = async move {
        while let Some(event) = events.next().await? {
            match event {
                Event::Started { .. } => events.allow_start().await,
                Event::Finished(TaskEnd { host, task, code: Some(0), .. }) => {
                    if let Some(play) = task.parse::<usize>().ok().and_then(|index| plays.get_mut(index)) {
                        play.logins.remove(host.as_str());
                    }
                }
                _ => {}
            }
        }
        Ok(())
    };
    let log = LiveOutput::none();
    let (finished, confirmed) = tokio::join!(process.wait(run, STOP_TIMEOUT, StopReceiver::new().1, &log), confirm);
    finished?;
    confirmed
}
