//! Decisions about some keys of a rule, which are committed together.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use budget::Budget;
use domain::cluster::jobs::JobDocument;
use domain::executions::run::rule_keys;
use domain::executions::{AdmittedExecution, Change, Control, control, submit};
use domain::rules::flow_control::brakes::{Brake, Brakes, count_execution, rate_of};
use domain::rules::flow_control::decider::{CHANGED, Decider, Decision, Outcome, discard, next_deadline, undo_start};
use domain::rules::flow_control::events::{EventReader, FiringRequest, StoredInstance};
use domain::rules::flow_control::keys::follows_executions;
use domain::rules::flow_control::lineage::Lineage;
use domain::{DomainError, Feature, Services};
use expr::criteria::{Selection, Selector};
use model::rule::key::{EventRef, Firing, KeyState};
use model::{
    AuditEntry, AuditEvent, AuditOutcome, AuditedRequest, Id, RuleBreaker, RuleEnforcement, RuleKey, RuleSuspension,
    Timestamp, Versioned,
};
use store::{Batch, StoreExt};

use super::Target;
use super::deadlines::POLL_INTERVAL;
use super::records::Records;
use crate::Result;
use crate::rules::enforce::{Cause, enforce};
use crate::rules::reports::Reports;

/// Interval between checks of a key with an active execution, in case its completion isn't reported.
pub(super) const ACTIVE_CHECK_INTERVAL: Duration = Duration::from_secs(300);
/// Interval between checks of a key that waits for a cancellation, or for the end of a mute or suspension.
const BLOCKED_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// A document as it was read, if it exists, and as it will be stored.
struct Edited<T> {
    stored: Option<Versioned<T>>,
    doc: T,
}

impl Edited<RuleKey> {
    fn is_changed(&self) -> bool {
        self.doc.state != *self.stored.as_ref().map_or(&KeyState::default(), |stored| &stored.state)
    }
}

pub(super) struct Transaction<'a> {
    target: Target<'a>,
    reader: EventReader<'a>,
    now: Timestamp,
    brakes: Arc<Brakes>,
    keys: HashMap<String, Edited<RuleKey>>,
    /// Read when the first execution counts towards a rate.
    breaker: Option<Edited<RuleBreaker>>,
    records: Records,
    executions: Vec<AdmittedExecution>,
}

impl<'a> Transaction<'a> {
    /// `instance` is the event that is being processed; without one, the keys are checked because they are due.
    pub(super) async fn begin(
        target: Target<'a>,
        stored: Vec<Versioned<RuleKey>>,
        instance: Option<StoredInstance>,
    ) -> Result<Self> {
        let (services, rule) = (&*target.engine.services, &*target.compiled.rule);
        let active = still_active(services, &stored).await?;
        let (brakes, now) = (services.catalog.brakes().await?, services.now());
        let (mut keys, mut records, source) =
            (HashMap::new(), Records::new(rule.into(), now), RuleKey::source_of(rule));
        for stored in stored {
            let mut doc = stored.doc.clone();
            doc.state.active.retain(|execution| active.contains(&execution.id));
            if std::mem::replace(&mut doc.source, source) != source {
                discard(&mut doc.state, CHANGED).into_iter().for_each(|decision| records.add(&doc.key, decision));
            }
            keys.insert(doc.key.clone(), Edited { stored: Some(stored), doc });
        }
        let (selector, shared) = (&target.compiled.selector, &target.engine.events);
        let reader = EventReader { services, rule, selector, shared, known: instance };
        Ok(Self { target, reader, now, brakes, keys, breaker: None, records, executions: Vec::new() })
    }

    pub(super) fn fail(&mut self, event: EventRef, reason: &str) {
        let has_matched = reason.starts_with(Selector::KEY_ERROR);
        let reason = event.item.map_or_else(|| reason.to_owned(), |index| format!("item {index}: {reason}"));
        let decision = Decision { event, outcome: Outcome::Failed(reason) };
        if has_matched {
            self.records.add("", decision);
        } else {
            self.records.add_unreported("", decision);
        }
    }

    pub(super) async fn decide(&mut self, key: &str, event: Option<(EventRef, &Selection)>) -> Result<()> {
        let (EventReader { services, rule, .. }, engine, now) = (&self.reader, self.target.engine, self.now);
        let known = self.keys.remove(key);
        let is_new = known.as_ref().is_none_or(|known| known.stored.is_none() && !known.is_changed());
        let mut edited = known.unwrap_or_else(|| Edited { stored: None, doc: RuleKey::new(rule, key, now) });
        let (state, brake) = (&mut edited.doc.state, self.brake(key));
        let decisions =
            Decider { rule: rule.id, flow: &rule.flow, key, state, brake: brake.as_ref(), now }.decide(event);
        let limit = engine.settings.max_keys;
        if let Some((event, _)) = event.filter(|_| is_new && edited.is_changed())
            && !engine.key_counts.try_add(services, rule.id, limit).await?
        {
            self.fail(
                event,
                &format!("key: can't add \"{key}\", because the rule has reached its limit of {limit} keys"),
            );
            return Ok(());
        }
        for decision in decisions {
            let Outcome::Start(firing) = &decision.outcome else {
                self.records.add(key, decision);
                continue;
            };
            if !Box::pin(self.start(&edited.doc, firing)).await? {
                undo_start(&mut edited.doc.state, firing.last);
            }
        }
        self.keys.insert(key.to_owned(), edited);
        Ok(())
    }

    fn brake(&self, key: &str) -> Option<Brake> {
        let suspension = self.breaker.as_ref().and_then(|breaker| breaker.doc.suspension.clone());
        suspension.map(Brake::Suspended).or_else(|| self.brakes.find(self.reader.rule, key, self.now))
    }

    /// Prepares and records the execution of a firing. Returns `false` if none will run.
    async fn start(&mut self, key: &RuleKey, firing: &Firing) -> Result<bool> {
        let EventReader { services, rule, .. } = self.reader;
        let (event, before) = (firing.last, Budget::mark());
        let FiringRequest { request, instance, note } = match self.reader.request(&key.key, firing).await? {
            Ok(fired) => fired,
            Err(reason) => {
                self.records.add(&key.key, Decision { event, outcome: Outcome::Failed(reason) });
                return Ok(false);
            }
        };
        let lineage = self.reader.shared.lineage(services, &instance).await?;
        let cause = Cause {
            instance: &instance,
            item: event.item.map(|index| (index, self.reader.value(&instance, event))),
            lineage: &lineage,
            rule_key: follows_executions(services, rule).await?.then_some(key.id),
        };
        let (record, execution) = enforce(services, self.target.rules, self.target.compiled, cause, request).await?;
        let will_run = match &execution {
            Some(prepared) => rule_keys::continues(services, prepared.execution()).await?,
            None => false,
        };
        // Even an execution that fails before it starts has a completion, which can keep a loop going.
        if (will_run || !lineage.cycle(rule).is_empty())
            && let Some(brake) = self.count_execution(&lineage).await?
        {
            self.records.add(&key.key, Decision { event, outcome: Outcome::Suppressed(brake.suppression(&key.key)) });
            before.refund();
            return Ok(false);
        }
        let reason = note.into_iter().chain(record.reason).reduce(|note, warning| format!("{note}\n{warning}"));
        self.records.push(&key.key, RuleEnforcement { reason, ..record });
        // Of the events that were read and the values that were rendered, only the execution stays in memory.
        before.refund();
        budget::wait::charge(execution.as_ref().map_or(0, |prepared| prepared.execution().footprint())).await;
        self.executions.extend(execution);
        Ok(will_run)
    }

    async fn count_execution(&mut self, lineage: &Lineage) -> Result<Option<Brake>> {
        let EventReader { services, rule, .. } = self.reader;
        if self.breaker.is_none() && rate_of(rule, lineage).is_some() {
            let stored = services.store.read::<RuleBreaker>(rule.id).await?;
            let doc = stored.as_ref().map_or_else(|| RuleBreaker::new(rule.id), |stored| stored.doc.clone());
            self.breaker = Some(Edited { stored, doc });
        }
        Ok(self.breaker.as_mut().and_then(|breaker| count_execution(&mut breaker.doc, rule, lineage, self.now)))
    }

    pub(super) fn changes_state(&self) -> bool {
        self.breaker.is_some() || self.keys.values().any(Edited::is_changed)
    }

    /// Returns the time of a key's next check; `None` if its state is empty.
    fn next_check(&self, RuleKey { key, state, .. }: &RuleKey) -> Option<Timestamp> {
        let blocked = self.now.saturating_add(BLOCKED_CHECK_INTERVAL);
        let deadline = next_deadline(&self.reader.rule.flow, state, self.now).map(|deadline| match self.brake(key) {
            Some(brake) => deadline.max(brake.until().map_or(blocked, |until| until.min(blocked))),
            None => deadline,
        });
        let running = self.now.saturating_add(ACTIVE_CHECK_INTERVAL);
        state.active.iter().map(|active| if active.is_canceled { blocked } else { running }).chain(deadline).min()
    }

    /// Commits the decisions together with `batch`. The first enforcement gets the id `first`.
    pub(super) async fn commit(mut self, mut batch: Batch, first: Id) -> Result<()> {
        let EventReader { services, rule, .. } = self.reader;
        self.records.insert_into(&mut batch, first);
        let (is_due, mut written) = (self.reader.known.is_none(), Vec::new());
        for Edited { stored, doc } in
            std::mem::take(&mut self.keys).into_values().filter(|key| is_due || key.is_changed())
        {
            if let Some(check_at) = self.next_check(&doc) {
                let doc = RuleKey { check_at, is_packed: services.supports(Feature::PACKED_KEYS), ..doc };
                batch.put(stored.as_ref(), &doc);
                written.push(doc);
            } else if let Some(stored) = stored {
                batch.delete::<RuleKey>(stored.id, Some(stored.rev));
            }
        }
        let breaker = self.breaker.filter(|breaker| breaker.stored.as_deref() != Some(&breaker.doc));
        if let Some(Edited { stored, doc }) = &breaker {
            batch.put(stored.as_ref(), doc);
        }
        let suspension = breaker.and_then(|breaker| breaker.doc.suspension);
        if let Some(suspension) = &suspension {
            batch.insert(&audit_entry(suspension));
        }
        let mut reports = Reports::default();
        reports.add_failures(services, self.records.unstarted(), &self.executions).await?;
        reports.insert_into(&mut batch);
        submit(services, self.executions, batch).await?;
        reports.enqueue(services).await;
        self.records.on_committed();
        if let Some(suspension) = suspension {
            tracing::error!(rule = rule.reference, reason = suspension.reason, "rule suspended");
            services.publish_change::<RuleBreaker>(rule.id);
        }
        for key in &written {
            if key.check_at < self.now.saturating_add(POLL_INTERVAL) {
                services.due_rule_keys.notify_one();
            }
            if let Err(error) = cancel_marked(services, key).await {
                tracing::warn!(rule = rule.reference, %error, "can't cancel an execution now; trying again later");
            }
        }
        Ok(())
    }
}

/// Cancels the executions that a stored key has marked. Each check of the key repeats this until they have completed.
pub(super) async fn cancel_marked(services: &Services, key: &RuleKey) -> Result<()> {
    for active in &key.state.active {
        if active.is_canceled {
            match Box::pin(control(services, Control::by_system(&key.rule.uid, active.id, Change::Cancel))).await {
                Ok(_) | Err(DomainError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(())
}

/// Returns those executions of the keys that are unfinished.
pub(super) async fn still_active(services: &Services, keys: &[Versioned<RuleKey>]) -> Result<HashSet<Id>> {
    let ids: Vec<Id> = keys.iter().flat_map(|key| &key.state.active).map(|active| active.id).collect();
    Ok(rule_keys::needing_key(services, &ids).await?)
}

fn audit_entry(suspension: &RuleSuspension) -> AuditEntry {
    let request = AuditedRequest {
        event: AuditEvent::Change,
        outcome: AuditOutcome::Succeeded,
        user: None,
        address: None,
        method: "SUSPEND".to_owned(),
        route: "/rules/{ref}".to_owned(),
        version: None,
        resource_type: "rule".to_owned(),
        resource: Some(suspension.rule.clone()),
        override_reason: None,
        via: None,
        status: 200,
    };
    AuditEntry { id: Id::fresh(suspension.since), timestamp: suspension.since, count: 1, request_id: None, request }
}
