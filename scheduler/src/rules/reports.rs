//! Events that report on rules. Each is stored in the commit that records its subject, and enqueued afterwards.

use std::sync::Arc;

use domain::executions::AdmittedExecution;
use domain::executions::show::failure::MAX_CAUSE_CHARS;
use domain::rules::flow_control::lineage::Lineage;
use domain::triggers::{RULE_FAILURE_TRIGGER, pending_instance};
use domain::{Feature, Services};
use model::resource::to_object;
use model::trigger::reports::RuleFailure;
use model::{Id, Object, Rule, RuleEnforcement, TriggerInstance, Versioned};
use store::{Batch, StoreExt};

use crate::Result;

#[derive(Debug, Default)]
pub(super) struct Reports(Vec<TriggerInstance>);

impl Reports {
    /// Adds the events for those enforcements of matching rules that have failed: one for each rule and trigger instance.
    pub(super) async fn add_failures(
        &mut self,
        services: &Services,
        records: Vec<&RuleEnforcement>,
        executions: &[AdmittedExecution],
    ) -> Result<()> {
        for record in records {
            if let Some(reason) = &record.failure_reason
                && services.supports(Feature::RULE_REPORTS)
            {
                Box::pin(self.add_failure(services, record, reason, executions)).await?;
            }
        }
        Ok(())
    }

    async fn add_failure(
        &mut self,
        services: &Services,
        record: &RuleEnforcement,
        reason: &str,
        executions: &[AdmittedExecution],
    ) -> Result<()> {
        let event = record.trigger_instance_id;
        let id = Id::derive("rule-failure-trigger", event.time(), &[&record.rule.id.to_string(), &event.to_string()]);
        if self.0.iter().any(|known| known.id == id) {
            return Ok(());
        }
        let Some(rule) = services.store.read::<Rule>(record.rule.id).await? else { return Ok(()) };
        if rule.trigger == RULE_FAILURE_TRIGGER || follows_report(services, event).await? {
            return Ok(());
        }
        let failed = executions.iter().filter(|admitted| admitted.failure().is_some()).find(|admitted| {
            let cause = admitted.execution().cause.as_ref();
            cause.is_some_and(|cause| cause.rule_ref == rule.reference && cause.trigger_instance_id == event)
        });
        let payload = RuleFailure {
            rule: rule.reference.clone(),
            pack: rule.pack.clone(),
            action_ref: rule.action.reference.clone(),
            trigger_instance_id: event,
            key: record.key.clone().filter(|key| !key.is_empty() && services.supports(Feature::KEYED_INCIDENTS)),
            execution_id: failed.map(|admitted| admitted.execution().id),
            cause: one_line(reason),
            web_url: rule_url(services, &rule),
        };
        self.add(services, &rule, id, RULE_FAILURE_TRIGGER, to_object(&payload)).await
    }

    /// Adds an event, which belongs to the rule's team.
    pub(super) async fn add(
        &mut self,
        services: &Services,
        rule: &Rule,
        id: Id,
        trigger: &str,
        payload: Object,
    ) -> Result<()> {
        let team = services.rbac.teams().await?.of_pack(&rule.pack).map(|team| team.name.clone());
        self.0.push(TriggerInstance { team, ..pending_instance(services, id, trigger, payload, services.now(), None) });
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn insert_into(&self, batch: &mut Batch) {
        for instance in &self.0 {
            batch.insert_or_ignore(instance);
        }
    }

    pub(super) async fn enqueue(self, services: &Services) {
        for doc in self.0 {
            services.enqueue_instance(Arc::new(Versioned { rev: 1, doc })).await;
        }
    }
}

/// Returns `true` if the alert for a rule's failure has caused the event. Another report would close a loop.
async fn follows_report(services: &Services, event: Id) -> Result<bool> {
    let alerts = services.catalog.rules_of(RULE_FAILURE_TRIGGER).await?;
    if alerts.is_empty() {
        return Ok(false);
    }
    let Some(event) = services.store.read::<TriggerInstance>(event).await? else { return Ok(false) };
    let lineage = Lineage::read(services, &event).await?;
    Ok(alerts.iter().any(|alert| lineage.depth(alert) > 0))
}

pub(super) fn one_line(text: &str) -> String {
    Vec::from_iter(format!("{text:.MAX_CAUSE_CHARS$}").split_whitespace()).join(" ")
}

/// Links by id, because a rule's name may have any character.
pub(super) fn rule_url(services: &Services, rule: &Rule) -> String {
    format!("{}/rules/{}", services.settings.webui_base_url, rule.id)
}
