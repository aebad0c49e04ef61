//! The changes that affect the parameters of actions: their defaults, and what rules and tasks pass.

use domain::Result;
use domain::executions::admit::fractional_ttl;
use domain::executions::wait::{approval, inquiry};
use model::{Action, Object};
use pycompat::is_truthy;
use serde_json::Value;

use super::changes::Change;
use super::{Review, contains};
use crate::lint::code;

const DECIDERS: [&str; 2] = ["users", "roles"];
const REMOTE_SCRIPT_RUNNER: &str = "remote-shell-script";

impl Review<'_> {
    pub(super) async fn action(&mut self, action: &Action) -> Result<()> {
        let Some(runner) = self.services.catalog.runner_type(&action.runner_type).await? else { return Ok(()) };
        let (runner, schemas) = (runner.name.as_str(), &action.parameters);
        let has_computed_deciders = DECIDERS.iter().any(|list| is_computed(attribute(schemas, list, "default")));
        let changes = [
            (runner == approval::RUNNER && has_computed_deciders).then_some(Change::EmptyDeciders),
            (inquiry::RUNNERS.contains(&runner) && fractional_ttl(schemas, &Object::new()).is_some())
                .then_some(Change::FractionalTtl),
            (runner == REMOTE_SCRIPT_RUNNER && !is_truthy(attribute(schemas, "dir", "immutable")))
                .then_some(Change::RemoteDirectory),
        ];
        self.add("action", &action.reference, changes.into_iter().flatten());
        Ok(())
    }

    /// Returns the changes that affect a call, and notes whether its action asks a person.
    pub(super) async fn call(&mut self, action: &str, input: &Value) -> Result<Vec<Change>> {
        let mut changes = Vec::from_iter(of_bundled_action(action, input));
        let plan = self.services.catalog.plan(action).await?;
        let Some(plan) = plan.filter(|plan| inquiry::RUNNERS.contains(&plan.runner.name.as_str())) else {
            return Ok(changes);
        };
        self.graph.inquiries.insert(action.to_owned());
        let can_be_empty = |list: &str| {
            let has_default = is_truthy(attribute(&plan.parameters, list, "default"));
            input.get(list).is_some_and(|given| is_computed(given) || (has_default && !is_truthy(given)))
        };
        // One expression may yield the whole input.
        if plan.runner.name == approval::RUNNER && (input.is_string() || DECIDERS.into_iter().any(can_be_empty)) {
            changes.push(Change::EmptyDeciders);
        }
        if input.as_object().is_some_and(|given| fractional_ttl(&Object::new(), given).is_some()) {
            changes.push(Change::FractionalTtl);
        }
        Ok(changes)
    }
}

fn attribute<'a>(schemas: &'a Object, parameter: &str, name: &str) -> &'a Value {
    schemas.get(parameter).map_or(&Value::Null, |schema| &schema[name])
}

fn is_computed(value: &Value) -> bool {
    code::any_tag(value, |_| true)
}

fn of_bundled_action(action: &str, input: &Value) -> Option<Change> {
    match action {
        "core.ask" if !input["ttl"].is_null() && input["ttl"] != 0 => Some(Change::InquiryTtl),
        "core.error" if contains(&input["message"], &["$", "`"]) => Some(Change::ErrorMessage),
        "core.sendmail" => Some(Change::MailFooter),
        "linux.wait_for_ssh" if !input["timeout"].is_null() => Some(Change::SshTimeout),
        "chatops.post_message" if has_computed_mention(input) => Some(Change::ComputedMention),
        _ => None,
    }
}

pub(super) fn has_computed_mention(message: &Value) -> bool {
    let is_allowed = message["extra"].as_object().into_iter().flatten().any(|(_, fields)| fields["mentions"] == true);
    !is_allowed && contains(message, &["@{{", "@<%", "<!{{", "<!<%", "subteam^{{", "subteam^<%"])
}
