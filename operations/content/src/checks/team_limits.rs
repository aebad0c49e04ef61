//! The limits of a team's packs: nothing in them may name what the team has no right to, whoever installs them.

use auth::rbac::teams::team_roles;
use auth::{Grants, Permission, Target};
use domain::Result;
use domain::rules::RuleInput;
use domain::secrets::external_secrets::reference;
use domain::triggers::ownership::lacks_use;
use model::route::{CHAT_ACTION, RouteDestination, is_inline_certificate};
use model::{ActionAlias, Policy, PoolName, Route, Team, Teams, Trigger, WebhookSettings};
use serde_json::Value;

use super::invalid;
use super::routes::is_literal;

#[derive(Debug)]
pub struct TeamLimits<'a> {
    teams: &'a Teams,
    team: &'a Team,
}

impl<'a> TeamLimits<'a> {
    /// Returns `None` for a pack without a team.
    pub fn of_pack(teams: &'a Teams, pack: &str) -> Option<Self> {
        Some(Self { teams, team: teams.of_pack(pack)? })
    }

    fn refuse(&self, what: &str) -> Result<()> {
        Err(invalid(format!("Team \"{}\" can't {what}.", self.team.name)))
    }

    /// Fails unless the team may run the action.
    pub fn check_action(&self, action: &str) -> Result<()> {
        let grants = Grants::from_roles(&team_roles(self.teams, &self.team.principal().to_string(), &[]));
        if grants.can_on(Permission::ActionExecute, &Target::action(action)) {
            return Ok(());
        }
        let place = if self.teams.of_ref(action).is_some() {
            "its own team's `offers`"
        } else {
            "the team's `uses`, which also lets its operators run the action directly, with any parameters"
        };
        self.refuse(&format!("run \"{action}\". An administrator can add the action to {place}"))
    }

    /// Fails if the setting names a pool that the team lacks. The outcome of a template is checked for each execution.
    pub fn check_pool(&self, setting: Option<&str>) -> Result<()> {
        match setting.map(str::parse::<PoolName>) {
            Some(Ok(pool)) if !pool.is_default() && !self.team.pools.contains(&pool) => {
                self.refuse(&format!("use the pool \"{pool}\", which isn't among its `pools`"))
            }
            _ => Ok(()),
        }
    }

    pub fn check_rule(&self, input: &RuleInput) -> Result<()> {
        self.check_action(&input.rule.action.reference)?;
        self.check_pool(input.rule.action.pool.as_deref())?;
        let trigger = input.trigger_type.as_str();
        if trigger == Trigger::WEBHOOK_TYPE {
            return self.check_url(input.trigger_parameters.get("url").and_then(Value::as_str).unwrap_or_default());
        }
        match self.teams.of_ref(trigger) {
            Some(owner) if owner.name != self.team.name => {
                self.refuse(&format!("receive \"{trigger}\", which belongs to another team"))
            }
            None if lacks_use(self.teams, self.team, trigger, &input.trigger_parameters) => self.refuse(&format!(
                "set the parameters of \"{trigger}\". An administrator can add the trigger to the team's `uses`"
            )),
            _ => Ok(()),
        }
    }

    /// Fails unless the action is the team's own: a policy affects everybody's executions.
    pub fn check_policy(&self, policy: &Policy) -> Result<()> {
        if policy.host_target().is_some() {
            return self.refuse(&format!(
                "have a policy on \"{}\" in its packs. An administrator can create it in a pack that has no team",
                policy.resource_ref
            ));
        }
        self.check_own("put a policy on", &policy.resource_ref)
    }

    /// Fails unless the action is the team's own: others run an alias with their rights.
    pub fn check_alias(&self, alias: &ActionAlias) -> Result<()> {
        self.check_own("define an alias for", &alias.action_ref)
    }

    fn check_own(&self, attempt: &str, action: &str) -> Result<()> {
        if self.teams.of_ref(action).is_some_and(|owner| owner.name == self.team.name) {
            return Ok(());
        }
        self.refuse(&format!("{attempt} \"{action}\", which isn't in its packs"))
    }

    /// Secret references pass, because each read is checked against the pack's allowed paths.
    pub fn check_webhook(&self, settings: &WebhookSettings) -> Result<()> {
        self.check_url(&settings.url)?;
        settings.secret_keys.iter().filter(|key| !reference::occurs_in(key)).try_for_each(|key| self.check_key(key))
    }

    /// Patterns pass, because each event is checked against the team.
    pub fn check_route(&self, route: &Route) -> Result<()> {
        if let Some(pack) =
            route.packs.iter().find(|pack| pack.prefix().is_none() && !self.team.has_pack(pack.as_str()))
        {
            return self.refuse(&format!("receive the events of the pack \"{pack}\", which isn't among its `packs`"));
        }
        if route.ca_cert().is_some_and(|text| is_literal(text) && !is_inline_certificate(text)) {
            return self.refuse("read the node's files. Put the certificate itself in `ca_cert`");
        }
        if matches!(route.destination, RouteDestination::Chat(_)) { self.check_action(CHAT_ACTION) } else { Ok(()) }
    }

    pub fn check_key(&self, key: &str) -> Result<()> {
        if self.team.has_key(key) {
            return Ok(());
        }
        self.refuse(&format!("read the key \"{key}\", which doesn't match its `keys`"))
    }

    fn check_url(&self, url: &str) -> Result<()> {
        if self.team.has_webhook(url) {
            return Ok(());
        }
        self.refuse(&format!("use the webhook \"{url}\", which doesn't match its `webhooks`"))
    }
}
