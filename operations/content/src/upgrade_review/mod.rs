//! Finds the content that behaves differently than in an earlier release.

mod access;
mod call_graph;
mod calls;
mod changes;
mod rules;
mod scripts;
mod sensors;
mod workflows;

use std::collections::{BTreeMap, BTreeSet};

use api::upgrade_review::UpgradeReview;
use budget::Budget;
use domain::executions::wait::freeze;
use domain::rendering::pack_config;
use domain::{DomainError, Result, Services};
use expr::workflow::each_text;
use futures::future::BoxFuture;
use model::{Action, ActionAlias, Pack, Policy, Rule};
use serde_json::{Value, json};
use store::{Query, StoreExt};

use self::call_graph::CallGraph;
use self::calls::has_computed_mention;
use self::changes::Change;
use crate::pack_dir::SYSTEM_PACKS;
use crate::registration::resource_origins;

/// Reviews all content except that of the system packs.
pub fn review(services: &Services) -> BoxFuture<'_, Result<UpgradeReview>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let mut review = Review { services, affected: BTreeMap::new(), graph: CallGraph::default() };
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
        for policy in services.store.find_all::<Policy>(&Query::all()).await? {
            if let Some(target) = policy.host_target().filter(|_| policy.enabled) {
                review.add("policy", &format!("{} ({target})", policy.reference), [Change::HostPolicy]);
            }
            for rule in freeze::held_alerts(services, &policy).await? {
                review.add("rule", &format!("{rule} (window {})", policy.reference), [Change::HeldAlert]);
            }
        }
        review.waiting_workflows();
        review.access().await?;
        let changes = review.affected.into_iter().map(|(change, names)| change.describe(Vec::from_iter(names)));
        Ok(UpgradeReview { changes: changes.collect() })
    })
}

struct Review<'a> {
    services: &'a Services,
    affected: BTreeMap<Change, BTreeSet<String>>,
    graph: CallGraph,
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
        let config = match pack_config::pack_config(services, pack, services.system_user()).await {
            Err(error @ DomainError::Store(_)) => return Err(error),
            // It may need the keys of another user.
            config => config.unwrap_or_default(),
        };
        if pack_config::config_secrets(services, pack, &config).await?.has_short() {
            self.add("pack", pack, [Change::ShortSecret]);
        }
        for action in services.store.find_all::<Action>(&Query::eq("pack", pack)).await? {
            self.action(&action).await?;
            self.workflow(&action).await?;
            self.script(&action).await?;
        }
        self.sensors(pack).await
    }

    fn alias(&mut self, alias: &ActionAlias) {
        if [&alias.ack, &alias.result].into_iter().any(|reply| has_computed_mention(&json!(reply))) {
            self.add("alias", &alias.reference, [Change::ComputedMention]);
        }
    }
}

/// Returns `true` if a string or a key in the value contains one of the parts.
fn contains(value: &Value, parts: &[&str]) -> bool {
    let mut is_found = false;
    each_text(value, &mut |text| is_found |= parts.iter().any(|part| text.contains(part)));
    is_found
}
