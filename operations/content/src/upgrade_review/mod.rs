//! Finds the rules, workflows and packs that behave differently than in an earlier release.

mod changes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use api::upgrade_review::UpgradeReview;
use budget::Budget;
use domain::datastore::DatastoreCaller;
use domain::executions::rights;
use domain::rendering::pack_config;
use domain::rules::matching;
use domain::{DomainError, Result, Services, rendering};
use expr::workflow::each_text;
use expr::{KeyLookup, KeyRequest};
use futures::future::BoxFuture;
use model::{Action, ActionAlias, Pack, Rule, Scope, WorkflowLanguage};
use regex::Regex;
use serde_json::{Value, json};
use store::{Query, StoreExt};

use self::changes::Change;
use crate::lint::{code, workflows};
use crate::pack_dir::SYSTEM_PACKS;
use crate::registration::resource_origins;

/// Reviews all content except that of the system packs.
pub fn review(services: &Services) -> BoxFuture<'_, Result<UpgradeReview>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let mut review = Review { services, affected: BTreeMap::new() };
        let is_own = |pack: &str| !SYSTEM_PACKS.contains(&pack);
        // Rules and aliases may name a pack that doesn't exist.
        for rule in services.store.find_all::<Rule>(&Query::all()).await? {
            if is_own(&rule.pack) {
                review.rule(&rule).await?;
            }
        }
        services
            .catalog
            .aliases()
            .await?
            .iter()
            .filter(|alias| is_own(&alias.pack))
            .for_each(|alias| review.alias(alias));
        for pack in services.store.find_all::<Pack>(&Query::all()).await? {
            if is_own(&pack.reference) {
                let before = Budget::mark();
                review.pack(&pack.reference).await?;
                before.refund();
            }
        }
        let changes = review.affected.into_iter().map(|(change, names)| change.describe(Vec::from_iter(names)));
        Ok(UpgradeReview { changes: changes.collect() })
    })
}

struct Review<'a> {
    services: &'a Services,
    affected: BTreeMap<Change, BTreeSet<String>>,
}

impl Review<'_> {
    fn add(&mut self, kind: &str, name: &str, changes: impl IntoIterator<Item = Change>) {
        for change in changes {
            self.affected.entry(change).or_default().insert(format!("{kind} {name}"));
        }
    }

    async fn pack(&mut self, pack: &str) -> Result<()> {
        let services = self.services;
        for resource in resource_origins::unknown(services, pack).await? {
            self.add(resource.kind.as_str(), &resource.reference, [Change::UnknownOrigin]);
        }
        let config = match pack_config::pack_config(services, pack, &services.settings.system_user).await {
            Err(error @ DomainError::Store(_)) => return Err(error),
            // It may need the keys of another user.
            config => config.unwrap_or_default(),
        };
        if pack_config::config_secrets(services, pack, &config).await?.has_short() {
            self.add("pack", pack, [Change::ShortSecret]);
        }
        for action in services.store.find_all::<Action>(&Query::eq("pack", pack)).await? {
            let Some(workflow) = workflows::of_action(services, &action).await? else { continue };
            let is_mixed =
                |(_, value): &(String, Value)| contains(value, &["endraw"]) && code::any_tag(value, |_| true);
            let own = match WorkflowLanguage::from_runner_type(&action.runner_type) {
                Some(WorkflowLanguage::Mistral) => Some(Change::MistralResult),
                Some(WorkflowLanguage::Orquesta) => {
                    workflow.assignments.iter().any(is_mixed).then_some(Change::MixedTemplate)
                }
                _ => None,
            };
            let calls = workflow.calls.iter().filter_map(|call| of_call(&call.action, &call.input));
            self.add("workflow", &action.reference, calls.chain(own));
        }
        Ok(())
    }

    fn alias(&mut self, alias: &ActionAlias) {
        if [&alias.ack, &alias.result].into_iter().any(|reply| has_computed_mention(&json!(reply))) {
            self.add("alias", &alias.reference, [Change::ComputedMention]);
        }
    }

    async fn rule(&mut self, rule: &Rule) -> Result<()> {
        let (criteria, parameters) = (json!(rule.criteria), json!(rule.action.parameters));
        let is_workflow =
            self.services.catalog.plan(&rule.action.reference).await?.is_some_and(|plan| plan.is_workflow());
        let is_mixed =
            |value: &Value| contains(value, &["<%", "endraw"]) && code::any_tag(value, |tag| tag.contains("trigger"));
        let changes = [
            of_call(&rule.action.reference, &parameters),
            (is_workflow && rule.action.parameters.values().any(is_mixed)).then_some(Change::MixedTemplate),
            contains(&criteria, &["timediff_", "td_lt", "td_gt"]).then_some(Change::DateFormats),
            contains(&criteria, &["headers.Authorization", "headers_lower.authorization"])
                .then_some(Change::AuthorizationHeader),
        ];
        self.add("rule", &rule.reference, changes.into_iter().flatten());
        let owners = rights::limited(self.services, matching::owner(self.services, rule).as_slice()).await?;
        let Some(owner) = owners.first() else { return Ok(()) };
        let reader = DatastoreCaller { user: &self.services.settings.system_user, trusted: true };
        for key in named_keys(&json!([criteria, parameters])) {
            if matches!(rendering::lookup(self.services, reader, &owners, &key).await?, KeyLookup::Refused(_)) {
                self.add(
                    "rule",
                    &format!("{} (owner {owner}, key {})", rule.reference, key.name),
                    [Change::ForbiddenKey],
                );
            }
        }
        Ok(())
    }
}

fn of_call(action: &str, input: &Value) -> Option<Change> {
    match action {
        "core.ask" if !input["ttl"].is_null() && input["ttl"] != 0 => Some(Change::InquiryTtl),
        "core.error" if contains(&input["message"], &["$", "`"]) => Some(Change::ErrorMessage),
        "core.sendmail" => Some(Change::MailFooter),
        "linux.wait_for_ssh" if !input["timeout"].is_null() => Some(Change::SshTimeout),
        "chatops.post_message" if has_computed_mention(input) => Some(Change::ComputedMention),
        _ => None,
    }
}

fn has_computed_mention(message: &Value) -> bool {
    let is_allowed = message["extra"].as_object().into_iter().flatten().any(|(_, fields)| fields["mentions"] == true);
    !is_allowed && contains(message, &["@{{", "@<%", "<!{{", "<!<%", "subteam^{{", "subteam^<%"])
}

/// Returns `true` if a string or a key in the value contains one of the parts.
fn contains(value: &Value, parts: &[&str]) -> bool {
    let mut is_found = false;
    each_text(value, &mut |text| is_found |= parts.iter().any(|part| text.contains(part)));
    is_found
}

/// Returns the datastore keys that templates read by a constant name.
fn named_keys(value: &Value) -> Vec<KeyRequest> {
    static KEY: LazyLock<Regex> =
        LazyLock::new(|| code::pattern(r#"st2kv\.(system|user)(?:\.([[:word:].]+)|\[['"]([^'"]+))"#));
    let mut keys = Vec::new();
    each_text(value, &mut |text| {
        for (_, [scope, name]) in KEY.captures_iter(text).map(|found| found.extract()) {
            keys.push(KeyRequest {
                scope: if scope == "user" { Scope::User } else { Scope::System },
                name: name.to_owned(),
            });
        }
    });
    keys
}
