//! The parameters and pools of the executions that a rule requests.

use api::test_files::RuleTest;
use domain::executions::admit::{check_caller, check_enabled, check_parameters};
use domain::secrets::external_secrets::has_reference;
use domain::services::catalog::durations::convert_durations;
use expr::params::{GivenParameters, has_template, render_request};
use expr::{Context, KeySource, PackKeys};
use model::rule::key::{EventRef, Firing};
use model::{Object, PoolName};
use serde_json::{Value, json};

use super::events::Event;
use super::matcher::Matcher;
use crate::environment::{USER, template_variables};
use crate::{Result, TestedPack};

pub(super) struct Renderer<'a> {
    pub pack: &'a TestedPack,
    pub matcher: &'a Matcher,
    pub test: &'a RuleTest,
    pub events: &'a [Event],
    pub keys: &'a dyn KeySource,
}

impl Renderer<'_> {
    /// Renders the rule's parameters and pool. If its action is known, the parameters are also cast and validated.
    pub fn render(&self, key: &str, firing: &Firing) -> Result<(Object, Option<PoolName>)> {
        let (action, none) = (&self.matcher.rule.action, Object::new());
        let plan = self.pack.actions.get(&action.reference);
        if plan.is_none() && action.reference.split('.').next() == Some(self.pack.name()) {
            return Err(format!("Action \"{}\" doesn't exist", action.reference));
        }
        let schemas = plan.map_or([&none, &none], |plan| [&plan.action.parameters, &plan.runner.runner_parameters]);
        let mut parameters = action.parameters.clone();
        if let Some(plan) = plan {
            check_caller(&plan.action, None).and_then(|()| check_enabled(plan)).map_err(|error| error.to_string())?;
            convert_durations(&mut parameters, &plan.action, &plan.runner);
        }
        let untrusted_variables = &["trigger", "item", "rule_key", "events", "action_context"];
        let durations = plan.map(|plan| plan.durations()).unwrap_or_default();
        let given = GivenParameters {
            durations: &durations,
            untrusted_variables,
            requires_keys: self.pack.behavior.requires_keys,
            ..GivenParameters::new(&parameters, false)
        };
        let variables = self.variables(key, firing);
        let behavior = self.pack.behavior_of(plan.map(AsRef::as_ref));
        let context =
            Context { vars: &variables, keys: &PackKeys { keys: self.keys, are_required: behavior.requires_keys } };
        let rendered = render_request(schemas, given, &context).map_err(|error| error.to_string())?.values;
        if let Some(plan) = plan {
            // Tests read no external secrets, so the type of such a default is unknown.
            let mut plan = domain::services::catalog::Plan::clone(plan);
            plan.parameters.retain(|name, schema| rendered.contains_key(name) || !has_reference(&schema["default"]));
            check_parameters(&plan, behavior, &rendered, &action.parameters).map_err(|error| error.to_string())?;
        }
        let Some(pool) = &action.pool else { return Ok((rendered, None)) };
        let schemas = plan.into_iter().flat_map(|plan| &plan.parameters);
        let defaults = schemas.filter_map(|(name, schema)| Some((name, schema.get("default")?)));
        let vars = defaults.filter(|(_, default)| !has_template(default)).chain(&rendered).chain(&variables);
        let pool = self.render_pool(pool, &vars.map(|(name, value)| (name.clone(), value.clone())).collect())?;
        Ok((rendered, Some(pool)))
    }

    fn render_pool(&self, template: &str, vars: &Object) -> Result<PoolName> {
        let name = expr::render_text(template, &Context { vars, keys: self.keys })
            .map_err(|error| format!("Failed to render pool \"{template}\": {error}"))?;
        name.trim().parse().map_err(|error| format!("Invalid pool \"{name}\": {error}."))
    }

    fn variables(&self, key: &str, firing: &Firing) -> Object {
        let (rule, last) = (&self.matcher.rule, firing.last);
        let context = json!({
            "user": USER,
            "pack": rule.action.reference.split('.').next(),
            "rule": {"id": rule.id, "name": rule.name},
            "trigger_instance": {"id": last.instance},
        });
        let mut vars = template_variables(self.pack, self.test.config.as_ref(), context);
        vars.insert("trigger".to_owned(), self.value(EventRef { item: None, ..last }).unwrap_or_else(|| json!({})));
        if last.item.is_some() {
            vars.insert("item".to_owned(), self.value(last).into());
        }
        if rule.flow.key.is_some() {
            vars.insert("rule_key".to_owned(), key.into());
        }
        if !rule.flow.is_empty() {
            let events = firing.earlier.iter().chain([&last]).filter_map(|event| self.value(*event));
            vars.insert("events".to_owned(), events.collect());
        }
        vars
    }

    /// Returns the element that an event refers to, or else its payload; `None` if the rule fires without an event.
    fn value(&self, event: EventRef) -> Option<Value> {
        let index = self.events.binary_search_by_key(&event.instance, |known| known.reference.instance).ok()?;
        let payload = &self.events[index].payload;
        event
            .item
            .map_or(Some(payload.clone()), |item| self.matcher.selector.item(payload, item))
            .map(model::Json::into_value)
    }
}
