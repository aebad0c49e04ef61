//! The routes that report the failures of an action, and the change that adds it to another route.

use std::sync::Arc;

use model::route::RouteEvent;
use model::{NamePattern, Route, Rule, Teams};

use super::audience::{Subject, reports_failures};

/// Compares routes with one action.
pub struct ActionCoverage {
    pub action: String,
    pub teams: Arc<Teams>,
    /// The rules on which a widened route must keep reporting.
    pub rules: Vec<Rule>,
}

impl ActionCoverage {
    /// Returns `true` if the route reports the action's failures, whoever starts it.
    pub fn is_reported_by(&self, route: &Route) -> bool {
        let teams = Vec::from_iter(self.teams.of_ref(&self.action).map(|team| team.name.as_str()));
        let subject = Subject { action: &self.action, rule: None, workflow: None, teams, is_only_for_teams: false };
        route.reports(RouteEvent::Failed) && !subject.jobs(&[Arc::new(route.clone())], &self.teams).is_empty()
    }

    /// Returns the route with `packs` and `actions` that add the action, but not the rest of its pack. Returns `None` if the
    /// route reports the action already, or still wouldn't, for example because it is disabled or belongs to another team.
    pub fn widen(&self, route: &Route) -> Option<Route> {
        if self.is_reported_by(route) {
            return None;
        }
        let mut widened = route.clone();
        if route.actions.is_empty() {
            widened.actions = self.implied_actions(route);
        }
        let action = NamePattern::from(self.action.as_str());
        if !widened.actions.contains(&action) {
            widened.actions.push(action);
        }
        if !route.covers(&self.action) {
            widened.packs.push(self.action.split_once('.')?.0.into());
        }
        self.is_reported_by(&widened).then_some(widened)
    }

    /// Lists the actions on which a route without `actions` reports: those of its packs, and those that their rules run.
    fn implied_actions(&self, route: &Route) -> Vec<NamePattern> {
        let own = NamePattern::from(route.pack.as_str());
        let of_pack = |pack: &NamePattern| match pack.prefix() {
            Some(_) => pack.clone(),
            None => format!("{pack}.*").as_str().into(),
        };
        let mut actions = Vec::from_iter(std::iter::once(&own).chain(&route.packs).map(of_pack));
        let routes = [Arc::new(route.clone())];
        for rule in self.rules.iter().filter(|rule| reports_failures(&routes, &self.teams, rule)) {
            if !actions.iter().any(|known| known.matches(&rule.action.reference)) {
                actions.push(rule.action.reference.as_str().into());
            }
        }
        actions
    }
}
