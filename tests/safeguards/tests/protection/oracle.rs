//! Judges a history by the manual's rules. It shares no code with the node.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::history::{Event, Login, Question, Run, RunNumber};
use super::scenario::{DOMAIN, HOSTS, PolicyName, Protection};
use crate::checks::require;

/// The position of an event in the history.
type Moment = usize;

#[derive(Default)]
pub struct Oracle {
    now: Moment,
    /// The enabled policies.
    policies: BTreeMap<PolicyName, Protection>,
    changed_at: BTreeMap<PolicyName, Moment>,
    /// The hosts that have joined or left `prod` since the scenario began.
    moved: BTreeSet<String>,
    moved_at: BTreeMap<String, Moment>,
    lost_at: Moment,
    runs: BTreeMap<RunNumber, RunState>,
    /// The situations that have occurred, with repetitions.
    pub situations: Vec<String>,
}

#[derive(Default)]
struct RunState {
    began_at: Moment,
    continues: Option<RunNumber>,
    consents: BTreeMap<(PolicyName, String), Moment>,
    /// The hosts in its parameters that were protected when it was requested.
    named: BTreeSet<(PolicyName, String)>,
    /// The run's logins, each with the policies that exempted it.
    logins: Vec<(Login, BTreeSet<PolicyName>)>,
}

/// Returns the machine that an item such as `deploy@P1.invalid:22` reaches.
pub fn machine(item: &str) -> String {
    let address = item.rsplit('@').next().unwrap_or(item).trim_start_matches("host:").trim_end_matches(":22");
    address.to_lowercase().trim_end_matches(DOMAIN).to_owned()
}

fn exempts(protection: &Protection, actions: &[String]) -> bool {
    actions.iter().any(|action| protection.exempt.contains(action))
}

impl Oracle {
    pub fn observe(&mut self, event: &Event) -> Result<()> {
        self.now += 1;
        match event {
            Event::Policy(name, protection) => {
                self.policies.remove(name);
                self.policies.extend(protection.clone().filter(|it| !it.disabled).map(|it| (*name, it)));
                self.changed_at.insert(*name, self.now);
            }
            Event::Regrouped(host) => {
                if !self.moved.remove(host) {
                    self.moved.insert(host.clone());
                }
                self.moved_at.insert(host.clone(), self.now);
            }
            Event::NodeLost => self.lost_at = self.now,
            Event::Began(Run { number, continues }) => {
                self.runs
                    .insert(*number, RunState { began_at: self.now, continues: *continues, ..RunState::default() });
            }
            Event::Named { run, action, list } => self.on_request(*run, action, list),
            Event::Asked(question) => self.on_question(question)?,
            Event::Decided { question, is_approved: true } => {
                let consents = question.hosts.iter().map(|host| ((question.policy, host.clone()), self.now));
                self.runs.entry(question.run).or_default().consents.extend(consents);
            }
            Event::Decided { is_approved: false, .. } => self.situations.push("rejection".to_owned()),
            Event::Login(login) => self.on_login(login)?,
        }
        Ok(())
    }

    pub fn is_in_prod(&self, host: &str) -> bool {
        host.starts_with('p') != self.moved.contains(host)
    }

    fn protecting(&self, host: &str) -> impl Iterator<Item = &Protection> {
        let is_in_prod = self.is_in_prod(host);
        let is_target = host == "p2";
        self.policies.values().filter(move |it| if it.policy == PolicyName::Host { is_target } else { is_in_prod })
    }

    fn hosts_of(&self, item: &str) -> Vec<String> {
        let is_selected = |host: &&str| match item {
            "group:all" => true,
            "group:prod" => self.is_in_prod(host),
            "group:staging" => host.starts_with('s'),
            _ => machine(item) == *host,
        };
        HOSTS.into_iter().filter(is_selected).map(str::to_owned).collect()
    }

    /// Returns `true` if a policy, or the groups of a host, have changed after a moment.
    fn has_changed(&self, policy: PolicyName, host: &str, moment: Moment) -> bool {
        self.changed_at.get(&policy).into_iter().chain(self.moved_at.get(host)).any(|at| *at > moment)
    }

    fn hosts_in(&self, list: &str) -> Vec<String> {
        let removed = list.split(',').filter_map(|item| item.strip_prefix('-'));
        let removed = Vec::from_iter(removed.flat_map(|item| self.hosts_of(item)));
        list.split(',').flat_map(|item| self.hosts_of(item)).filter(|host| !removed.contains(host)).collect()
    }

    /// Fails unless the cleanup of a run that has succeeded has reached the hosts of a list in its `finally`.
    pub fn require_cleaned(&self, run: RunNumber, list: &str) -> Result<()> {
        let state = &self.runs[&run];
        let has_stayed = |host: &String| self.moved_at.get(host).is_none_or(|at| *at < state.began_at);
        for host in self.hosts_in(list).into_iter().filter(|host| state.continues.is_none() && has_stayed(host)) {
            let is_cleaned = state.logins.iter().any(|(login, _)| login.is_cleanup && login.host == host);
            require!(is_cleaned, "green-means-cleaned", "run {run} has succeeded, but its cleanup left out {host}");
        }
        Ok(())
    }

    fn on_request(&mut self, run: RunNumber, action: &str, list: &str) {
        let mut named = BTreeSet::new();
        for host in self.hosts_in(list) {
            let asking = self.protecting(&host).filter(|it| it.policy != PolicyName::Window);
            named.extend(asking.filter(|it| !exempts(it, &[action.to_owned()])).map(|it| (it.policy, host.clone())));
        }
        self.runs.entry(run).or_default().named = named;
    }

    fn on_question(&mut self, question: &Question) -> Result<()> {
        let Question { run, policy, hosts } = question;
        let state = &self.runs[run];
        for host in hosts {
            let is_protected = self.protecting(host).any(|it| it.policy == *policy);
            require!(
                is_protected || self.has_changed(*policy, host, state.began_at),
                "asks-about-protected-hosts",
                "{policy:?} doesn't protect {host}: {question:?}"
            );
        }
        // A policy that has changed may ask again.
        let is_covered = |host: &String| {
            state.consents.get(&(*policy, host.clone())).is_some_and(|at| self.changed_at[policy] < *at)
        };
        require!(!hosts.iter().all(is_covered), "asks-once", "{question:?} has no further host");
        let further = state.consents.keys().any(|(given, _)| given == policy).then_some("question about further hosts");
        let during = (!state.logins.is_empty()).then_some("question during the run");
        self.situations.extend(["question"].into_iter().chain(further).chain(during).map(str::to_owned));
        Ok(())
    }

    /// Returns `true` if the run, or one that it continues, has made a login to the host that wasn't exempt.
    fn has_used(&self, run: RunNumber, host: &str, protection: &Protection) -> bool {
        let runs = std::iter::successors(self.runs.get(&run), |state| self.runs.get(&state.continues?));
        runs.flat_map(|state| &state.logins).any(|(earlier, exempted_by)| {
            let is_exempt = exempted_by.contains(&protection.policy) && exempts(protection, &earlier.exemptible);
            earlier.host == host && !is_exempt
        })
    }

    fn on_login(&mut self, login: &Login) -> Result<()> {
        let mut situations = Vec::new();
        for protection in self.protecting(&login.host) {
            situations.extend(self.justify(login, protection)?);
        }
        let state = &self.runs[&login.run];
        for (policy, host) in &state.named {
            require!(
                state.consents.contains_key(&(*policy, host.clone()))
                    || self.has_changed(*policy, host, state.began_at),
                "asks-before-the-start",
                "the parameters name {host}, but before its approval there was {login:?}"
            );
        }
        let has_opened = self.changed_at.get(&PolicyName::Window).is_some_and(|at| *at > state.began_at)
            && !self.policies.contains_key(&PolicyName::Window);
        if has_opened && self.is_in_prod(&login.host) {
            situations.push("login after a window has opened".to_owned());
        }
        self.situations.append(&mut situations);
        let exempting =
            self.policies.values().filter(|it| exempts(it, &login.exemptible)).map(|it| it.policy).collect();
        self.runs.entry(login.run).or_default().logins.push((login.clone(), exempting));
        Ok(())
    }

    /// Fails unless a policy permits a login to its host. Returns the situations that the login shows.
    fn justify(&self, login: &Login, protection: &Protection) -> Result<Vec<String>> {
        let policy = protection.policy;
        let state = &self.runs[&login.run];
        let has_consent = state.consents.contains_key(&(policy, login.host.clone()));
        let was_node_lost = self.lost_at > state.began_at;
        if exempts(protection, &login.exemptible) {
            return Ok(vec!["exempt login".to_owned()]);
        }
        if login.is_cleanup {
            // A node that was lost can't know whether a task that it had claimed has logged in.
            require!(
                self.has_used(login.run, &login.host, protection) || (has_consent && was_node_lost),
                "cleanup-returns-to-used-hosts",
                "despite {policy:?}, there was {login:?}"
            );
            return Ok(vec!["login of a cleanup".to_owned()]);
        }
        require!(policy != PolicyName::Window, "login-in-window", "the window was closed for {login:?}");
        require!(has_consent, "login-has-consent", "the approver of {policy:?} hasn't approved {login:?}");
        let has_joined = self.moved_at.get(&login.host).is_some_and(|at| *at > state.began_at);
        let further = [
            (was_node_lost, "after the loss of the node"),
            (has_joined && policy == PolicyName::Group, "to a host that joined the group during the run"),
            (self.changed_at[&policy] > state.began_at, "under a policy that is newer than the run"),
        ];
        let further = further.into_iter().filter_map(|(holds, text)| holds.then_some(text));
        let all = login.circumstances.iter().copied().chain(further).map(|text| format!("approved login {text}"));
        Ok(all.chain(["approved login".to_owned()]).collect())
    }
}
