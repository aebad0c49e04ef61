//! The routes that report on some work. A team's route sees only the work of that team.

use std::sync::Arc;

use model::route::RouteEvent;
use model::{Execution, Id, Route, Teams};

use crate::triggers::FAILURE_TRIGGER;
use crate::triggers::ownership::team_of_report;
use crate::{Result, Services};

/// The work that an event is about.
pub(crate) struct Subject<'a> {
    pub action: &'a str,
    pub rule: Option<&'a str>,
    /// The outermost workflow around the action, whose pack counts too.
    pub workflow: Option<&'a str>,
    /// The teams that may see the work.
    pub teams: Vec<&'a str>,
    /// Set for a team's action inside a caller's workflow. Routes without a team report on the whole run instead.
    pub is_only_for_teams: bool,
}

/// A job as one route sees it: the runs of a rule, or those of an action that no visible rule has started.
#[derive(Clone)]
pub(crate) struct Job {
    pub route: Arc<Route>,
    pub action: String,
    pub rule: Option<String>,
    /// The rule's key, such as a host. Each has its own incidents.
    pub key: Option<String>,
}

impl Job {
    /// A route that can't see the rule doesn't learn its keys.
    pub fn set_key(&mut self, key: Option<&str>) {
        self.key = key.filter(|_| self.rule.is_some()).map(str::to_owned);
    }

    pub fn without_key(&self) -> Self {
        Self { key: None, ..self.clone() }
    }

    pub fn name(&self) -> String {
        let name = self.rule.as_deref().unwrap_or(&self.action);
        self.key.as_ref().map_or_else(|| name.to_owned(), |key| format!("{name} ({key})"))
    }

    pub fn incident_id(&self) -> Id {
        let kind = match (&self.rule, &self.key) {
            (None, _) => "action",
            (Some(_), None) => "rule",
            (Some(_), Some(_)) => "key",
        };
        Id::of_content(format!("incident {} {kind} {}", self.route.id, self.name()).as_bytes())
    }
}

/// Returns the rule among whose runs an execution counts.
pub(crate) fn rule_of(execution: &Execution) -> Option<&str> {
    execution.cause.as_ref().map(|cause| cause.rule_ref.as_str()).or_else(|| rule_of_rerun(execution))
}

/// Returns the rule whose unsuccessful run an execution repeats without changes.
pub(crate) fn rule_of_rerun(execution: &Execution) -> Option<&str> {
    execution.context.server.rerun.get()?.rule.as_deref()
}

impl<'a> Subject<'a> {
    pub fn from_rule(teams: &'a Teams, rule: &'a str, action: &'a str) -> Self {
        let teams = Vec::from_iter(teams.of_ref(rule).map(|team| team.name.as_str()));
        Self { action, rule: Some(rule), workflow: None, teams, is_only_for_teams: false }
    }

    fn from_run(teams: &'a Teams, run: &'a Execution) -> Self {
        let requester = run.context.requester().filter(|_| run.parent.is_none());
        let viewers = [
            team_of_report(teams, FAILURE_TRIGGER, run),
            requester.and_then(|one| teams.of_principal(one)),
            rule_of_rerun(run).and_then(|rule| teams.of_ref(rule)),
        ];
        Self {
            action: &run.action,
            rule: rule_of(run),
            workflow: None,
            teams: viewers.into_iter().flatten().map(|team| team.name.as_str()).collect(),
            is_only_for_teams: run.parent.is_some(),
        }
    }

    /// Returns a job for each enabled route that covers the work and may see it.
    pub fn jobs(&self, routes: &[Arc<Route>], teams: &Teams) -> Vec<Job> {
        let job = |route: &Arc<Route>| {
            let is_covered =
                [Some(self.action), self.workflow, self.rule].into_iter().flatten().any(|one| route.covers(one));
            if !route.enabled || !is_covered || !route.selects(self.action, self.workflow) {
                return None;
            }
            let rule = match teams.of_pack(&route.pack) {
                Some(team) if self.teams.contains(&team.name.as_str()) => {
                    self.rule.filter(|rule| teams.of_ref(rule).is_some_and(|owner| owner.name == team.name))
                }
                None if !self.is_only_for_teams => self.rule,
                _ => return None,
            };
            Some(Job { route: route.clone(), action: self.action.to_owned(), rule: rule.map(str::to_owned), key: None })
        };
        routes.iter().filter_map(job).collect()
    }
}

/// Returns the jobs whose health depends on the outcome of an execution; none for an ordinary task.
pub(crate) async fn jobs_of_run(services: &Services, run: &Execution) -> Result<Vec<Job>> {
    if (run.parent.is_some() && !run.is_called_from_outside()) || run.context.server.choices_for.is_present() {
        return Ok(Vec::new());
    }
    let routes = services.catalog.routes().await?;
    if routes.is_empty() {
        return Ok(Vec::new());
    }
    let teams = services.rbac.teams().await?;
    let mut jobs = Subject::from_run(&teams, run).jobs(&routes, &teams);
    jobs.iter_mut().for_each(|job| job.set_key(run.job_key.as_deref()));
    jobs.retain(|job| job.route.reports(RouteEvent::Failed) || job.route.reports(RouteEvent::Late));
    Ok(jobs)
}

/// Returns `true` if a route needs to know the outcome of an execution.
pub(crate) async fn is_watched(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(super::approvals::has_asked(execution) || !jobs_of_run(services, execution).await?.is_empty())
}

/// Returns `true` if one of the routes reports the failures of a rule's runs.
pub fn reports_failures(routes: &[Arc<Route>], teams: &Teams, rule: &model::Rule) -> bool {
    let mut subject = Subject::from_rule(teams, &rule.reference, &rule.action.reference);
    subject.teams.extend(teams.of_ref(subject.action).map(|team| team.name.as_str()));
    subject.jobs(routes, teams).iter().any(|job| job.route.reports(RouteEvent::Failed))
}
