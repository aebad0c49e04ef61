//! The changes that affect rules.

use std::sync::LazyLock;

use domain::access::acting;
use domain::access::rights;
use domain::datastore::DatastoreCaller;
use domain::executions::RETRY_POLICY;
use domain::{Result, rendering};
use expr::params::has_template;
use expr::workflow::each_text;
use expr::{KeyLookup, KeyRequest};
use model::rule::flow_control::Throttle;
use model::{OwnedPrincipal, Rule, Scope};
use regex::Regex;
use serde_json::{Value, json};

use super::changes::Change;
use super::{Review, contains};
use crate::lint::code;

impl Review<'_> {
    pub(super) async fn rule(&mut self, rule: &Rule) -> Result<()> {
        let (criteria, parameters) = (json!(rule.criteria), json!(rule.action.parameters));
        let is_workflow =
            self.services.catalog.plan(&rule.action.reference).await?.is_some_and(|plan| plan.is_workflow());
        let is_mixed =
            |value: &Value| contains(value, &["<%", "endraw"]) && code::any_tag(value, |tag| tag.contains("trigger"));
        let trigger = self.services.catalog.trigger(&rule.trigger).await?;
        let is_webhook = trigger.is_some_and(|trigger| trigger.webhook_url().is_some());
        let of_call = self.call(&rule.action.reference, &parameters).await?;
        self.add("rule", &rule.reference, of_call);
        self.flow_control(rule).await?;
        let changes = [
            (is_webhook && rule.criteria.is_empty()).then_some(Change::TextBody),
            (reads_url_header(&criteria) || reads_url_header(&parameters)).then_some(Change::UrlHeader),
            (is_workflow && rule.action.parameters.values().any(is_mixed)).then_some(Change::MixedTemplate),
            contains(&criteria, &["timediff_", "td_lt", "td_gt"]).then_some(Change::DateFormats),
            contains(&criteria, &["headers.Authorization", "headers_lower.authorization"])
                .then_some(Change::AuthorizationHeader),
        ];
        self.add("rule", &rule.reference, changes.into_iter().flatten());
        let saved_by = acting::owner(self.services, rule).map(OwnedPrincipal::from);
        let owners = rights::limited(self.services, saved_by.as_slice()).await?;
        let Some(owner) = owners.first() else { return Ok(()) };
        let reader = DatastoreCaller { user: self.services.system_user(), trusted: true };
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

    async fn flow_control(&mut self, rule: &Rule) -> Result<()> {
        let (flow, policies) = (&rule.flow, self.services.catalog.policies_of(&rule.action.reference).await?);
        let is_retried = policies.iter().any(|policy| policy.policy_type == RETRY_POLICY);
        let can_be_canceled =
            policies.iter().any(|policy| policy.parameters.get("action").is_some_and(|effect| effect == "cancel"));
        let is_once_within = matches!(flow.throttle, Some(Throttle::OnceWithin(_)));
        let changes = [
            flow.cancel_when.is_some().then_some(Change::CancelWhen),
            (is_retried && rule.action.parameters.values().any(has_template)).then_some(Change::UnrenderedRetry),
            (is_retried && flow.tracks_executions()).then_some(Change::TrackedRetry),
            ((can_be_canceled && is_once_within) || flow.max_rate.is_some()).then_some(Change::UncountedFiring),
        ];
        self.add("rule", &rule.reference, changes.into_iter().flatten());
        Ok(())
    }
}

/// Returns `true` for headers in which proxies repeat a request's URL, such as `X-Original-Uri`.
fn reads_url_header(value: &Value) -> bool {
    static HEADER: LazyLock<Regex> = LazyLock::new(|| {
        code::pattern(r#"(?i)headers(?:_lower)?(?:\.get\(|\.|\[)['"]?[a-z-]*(?:-uri|-url|-path|referer)"#)
    });
    let mut is_found = false;
    each_text(value, &mut |text| is_found |= HEADER.is_match(text));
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
