//! Carries out steps through the REST API. A step that finds nothing to act on does nothing.

use std::time::Duration;

use anyhow::Result;
use model::{Id, Status};
use serde_json::{Value, json};

use super::files::{self, DRAFT, EDITED, SITE};
use super::history::Event;
use super::scenario::{DOMAIN, HOSTS, PolicyName, Protection, Step};
use super::trial::Trial;
use crate::checks::require;
use crate::scenario::{Behavior, User};

/// Above this number of executions, steps start no more work, which keeps scenarios quick.
const MAX_EXECUTIONS: usize = 70;
/// Work that hasn't completed after so many rounds of two simulated seconds counts as stuck.
const MAX_ROUNDS: u32 = 100;
/// A maintainer of the team `ops`.
const REQUESTER: User = User::Author;

fn pick<T: Copy>(candidates: &[T], pick: usize) -> Option<T> {
    candidates.iter().rev().cycle().nth(pick).copied()
}

impl Trial<'_> {
    pub fn set_up(&mut self) -> Result<()> {
        for host in HOSTS {
            self.put_host(host)?;
        }
        for pack in [SITE, "db", "ops"] {
            self.node.write(&format!("packs/{pack}"), &files::of_pack(pack, self.scenario))?;
            self.demand(User::Admin, "POST", "/packs/register", &json!({"packs": [pack]}))?;
        }
        self.settle()
    }

    pub fn take(&mut self, step: &Step) -> Result<()> {
        let is_full = self.executions.len() > MAX_EXECUTIONS;
        match step {
            Step::Run { .. } | Step::Rerun { .. } if is_full => {}
            Step::Run { action, hosts, computed, behavior, draft } => {
                self.request_run(action, hosts, computed.as_ref().unwrap_or(hosts), *behavior, *draft)?;
            }
            Step::Rerun { pick, from, failed_only, edit } => self.rerun(*pick, *from, *failed_only, edit.as_deref())?,
            Step::Decide { pick: at, reject, by_stranger } => {
                pick(&self.questions(), *at).map_or(Ok(()), |id| self.decide(id, !reject, *by_stranger))?;
            }
            Step::Finish { pick: at, fail } => {
                if let Some(id) = pick(&self.held()?, *at) {
                    self.node.stand_in()?.finish(id, if *fail { Status::Failed } else { Status::Succeeded });
                }
            }
            Step::Drain => self.drain()?,
            Step::Cancel { pick: at } => {
                let unfinished = Vec::from_iter(self.runs().filter(|run| !run.status.is_completed()).map(|run| run.id));
                if let Some(id) = pick(&unfinished, *at) {
                    self.disturbed.insert(self.run_of(id)?);
                    self.send(REQUESTER, "DELETE", &format!("/executions/{id}"), &Value::Null)?;
                }
            }
            Step::Protect(protection) => self.put_policy(protection.policy, Some(protection))?,
            Step::Unprotect(policy) => self.put_policy(*policy, None)?,
            Step::Regroup(host) => self.note(Event::Regrouped(host.clone())).and_then(|()| self.put_host(host))?,
            Step::Wait(seconds) => self.pass(Duration::from_secs(*seconds))?,
            Step::Restart => self.note(Event::NodeLost).and_then(|()| self.node.restart())?,
            Step::Crash { after_writes } => {
                self.crash_after = Some(u32::try_from(*after_writes)?);
                return Ok(());
            }
        }
        self.settle()
    }

    /// Opens the window, approves everything, and lets the node work until all executions have completed.
    pub fn wind_down(&mut self) -> Result<()> {
        self.put_policy(PolicyName::Window, None)?;
        for _ in 0..MAX_ROUNDS {
            self.pass(Duration::from_secs(2))?;
            self.drain()?;
            if self.executions.iter().all(|execution| execution.status.is_completed()) {
                break;
            }
        }
        Ok(())
    }

    fn put_host(&mut self, host: &str) -> Result<()> {
        let groups = [("all", true), ("prod", self.oracle.is_in_prod(host)), ("staging", host.starts_with('s'))];
        let groups = Vec::from_iter(groups.into_iter().filter_map(|(group, is_member)| is_member.then_some(group)));
        let body = json!({"address": format!("{host}{DOMAIN}"), "groups": groups});
        self.demand(User::Admin, "PUT", &format!("/hosts/{host}"), &body).map(drop)
    }

    fn put_policy(&mut self, policy: PolicyName, protection: Option<&Protection>) -> Result<()> {
        let path = format!("/policies/{SITE}.{}", policy.name());
        let exists = self.node.call(User::Admin, "GET", &path, &Value::Null)?.is_accepted();
        match protection {
            Some(protection) if exists => self.demand(User::Admin, "PUT", &path, &files::policy(protection))?,
            Some(protection) => self.demand(User::Admin, "POST", "/policies", &files::policy(protection))?,
            None if exists => self.demand(User::Admin, "DELETE", &path, &Value::Null)?,
            None => return Ok(()),
        };
        self.note(Event::Policy(policy, protection.cloned()))
    }

    fn request_run(
        &mut self,
        action: &str,
        hosts: &str,
        computed: &str,
        behavior: Option<Behavior>,
        is_draft: bool,
    ) -> Result<()> {
        if !self.scenario.has_action(action) || hosts.is_empty() {
            return Ok(());
        }
        let is_workflow = self.scenario.workflows.contains_key(action);
        let mut body = json!({"action": action, "parameters": {"hosts": hosts, "target": "saved"}});
        match is_workflow {
            true => body["parameters"]["text"] = json!(computed.to_uppercase()),
            false => body["parameters"]["behavior"] = json!(behavior.unwrap_or(Behavior::Succeed)),
        }
        let is_draft = is_draft && is_workflow && action.starts_with("ops.");
        if is_draft {
            body["definition"] = json!(format!("{:#}", files::definition(self.scenario, action, DRAFT)));
        }
        let run = self.demand(REQUESTER, "POST", if is_draft { "/workflows/try" } else { "/executions" }, &body)?;
        let exemptible = if is_draft { DRAFT } else { action };
        self.request = Some((serde_json::from_value(run["id"].clone())?, exemptible.to_owned(), hosts.to_owned()));
        Ok(())
    }

    fn rerun(&mut self, at: usize, from: Option<usize>, failed_only: bool, edit: Option<&str>) -> Result<()> {
        let completed = Vec::from_iter(self.runs().filter(|run| run.status.is_completed()));
        let Some(run) = pick(&completed, at) else { return Ok(()) };
        let path = format!("/executions/{}/re_run", run.id);
        let mut body = json!({});
        if let Some((workflow, from)) = self.scenario.workflows.get(&run.action).zip(from) {
            let step = format!("main{}", from % workflow.steps.len());
            body = json!({"tasks": [step], "after_rollback": "restart"});
            if !failed_only {
                body["reset"] = json!([step]);
            }
            if let Some(hosts) = edit {
                body["input"][step] = json!({"hosts": hosts, "target": EDITED});
            }
        }
        if failed_only {
            body["failed_only"] = json!(true);
        }
        // Many re-runs are refused, for reasons that other tests check.
        self.send(REQUESTER, "POST", &path, &body).map(drop)
    }

    fn decide(&mut self, id: Id, is_approved: bool, by_stranger: bool) -> Result<()> {
        let question = self.read_question(id)?;
        let path = format!("/inquiries/{id}/{}", if is_approved { "approve" } else { "reject" });
        if by_stranger {
            let answer = self.send(REQUESTER, "POST", &path, &json!({}))?;
            require!(!answer.is_accepted(), "only-approvers-decide", "the requester has decided {question:?}");
            return Ok(());
        }
        self.demand(question.policy.approver(), "POST", &path, &json!({}))?;
        self.disturbed.extend((!is_approved).then_some(question.run));
        self.note(Event::Decided { question, is_approved })
    }

    fn held(&self) -> Result<Vec<Id>> {
        let stand_in = self.node.stand_in()?;
        Ok(self.executions.iter().map(|execution| execution.id).filter(|id| stand_in.is_held(*id)).collect())
    }

    fn drain(&mut self) -> Result<()> {
        for _ in 0..MAX_ROUNDS {
            let held = self.held()?;
            match self.questions().first() {
                Some(id) => self.decide(*id, true, false)?,
                None if held.is_empty() => return Ok(()),
                None => {
                    let stand_in = self.node.stand_in()?;
                    held.into_iter().for_each(|id| stand_in.finish(id, Status::Succeeded));
                }
            }
            self.settle()?;
        }
        Err(anyhow::anyhow!("new work keeps appearing"))
    }
}
