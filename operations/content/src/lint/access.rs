//! Checks against the teams, roles and keys of an installation, for what would otherwise fail only at run time.

use api::file_schemas::FileKind;
use auth::rbac::teams::names_team;
use domain::executions::wait::inquiry;
use domain::{Result, Services};
use model::schema::ChoiceSource;
use model::{Role, Teams, suggest};
use serde_json::Value;
use store::{Query, StoreExt};

use super::findings::Place;
use super::report::Code;
use super::{Run, choices, undecrypted_keys};
use crate::checks::TeamLimits;

/// The reader of the findings of a pack without a team.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reader {
    /// Installs packs, whose code can read every key.
    Installer,
    /// May have no right to know which keys exist.
    Editor,
}

impl Run {
    /// The packs that files refer to must be loaded.
    pub(super) async fn check_access(&mut self, services: &Services, teams: &Teams, reader: Reader) -> Result<()> {
        self.check_limits(teams);
        self.check_roles(services, teams).await?;
        let team = teams.of_pack(&self.source.files.dir.name);
        let is_visible = |key: &str| team.map_or(reader == Reader::Installer, |team| team.has_key(key));
        undecrypted_keys::check_stored(services, &self.source, is_visible, &mut self.findings).await?;
        choices::check_keys(services, &self.source, is_visible, &mut self.findings).await
    }

    /// Reports tasks and choices to which the pack's team has no right. Registration refuses other such resources.
    fn check_limits(&mut self, teams: &Teams) {
        let Some(limits) = TeamLimits::of_pack(teams, &self.source.files.dir.name) else { return };
        // An unknown action has a finding already, or is an expression.
        let refusal = |action: &str| self.known.action(action).and_then(|_| limits.check_action(action).err());
        let calls = self.workflows.values().flat_map(|workflow| &workflow.calls);
        let of_tasks = calls.map(|call| (refusal(&call.action), call.action_place.clone()));
        let of_choices = choices::sources(&self.source).into_iter().map(|(source, place)| match source {
            ChoiceSource::Action(action) => (refusal(action), place.at("action")),
            ChoiceSource::Key(key) => (limits.check_key(key).err(), place.at("key")),
        });
        for (error, place) in of_tasks.chain(of_choices) {
            if let Some(error) = error {
                self.findings.error(Code::NotPermitted, place, error.to_string());
            }
        }
    }

    /// Reports inquiries and approvals that ask a team's role that nobody can have.
    async fn check_roles(&mut self, services: &Services, teams: &Teams) -> Result<()> {
        let asked = self.asked_team_roles();
        if teams.is_empty() || asked.is_empty() {
            return Ok(());
        }
        let roles = auth::rbac::teams::member_roles(teams);
        for (role, place) in asked {
            if !roles.contains(&role)
                && services.store.find_first::<Role>(&Query::eq("name", role.as_str())).await?.is_none()
            {
                let message = format!("The role \"{role}\" doesn't exist.{}", suggest::hint(&role, &roles));
                self.findings.error(Code::UnknownRole, place.word(&role), message);
            }
        }
        Ok(())
    }

    fn asked_team_roles(&self) -> Vec<(String, Place)> {
        let asks = |action: &str| {
            self.known.action(action).is_some_and(|action| inquiry::RUNNERS.contains(&action.runner_type.as_str()))
        };
        let calls = self.workflows.values().flat_map(|workflow| &workflow.calls).filter(|call| asks(&call.action));
        let rules = self.source.of_kind(FileKind::Rule).filter(|rule| asks(rule.text("/action/ref")));
        let policies = self.source.of_kind(FileKind::Policy);
        let inputs = calls
            .map(|call| (&call.input, call.input_place.clone()))
            .chain(rules.map(|rule| (&rule.content["action"]["parameters"], rule.place.at("action.parameters"))))
            .chain(policies.map(|policy| (&policy.content["parameters"], policy.place.at("parameters"))));
        let mut asked = Vec::new();
        for (input, place) in inputs {
            let roles = input["roles"].as_array().into_iter().flatten().filter_map(Value::as_str);
            let literal = roles.filter(|role| names_team(role) && !role.contains(['{', '<']));
            asked.extend(literal.map(|role| (role.to_owned(), place.clone())));
        }
        asked
    }
}
