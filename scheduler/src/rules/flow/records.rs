//! The enforcements of one commit. Elements of an event that start no execution share one for each kind of outcome.

use std::collections::{BTreeMap, HashMap, HashSet};

use domain::rules::flow_control::decider::{Decision, Outcome};
use model::{EnforcedRule, EnforcementStatus, Id, RuleEnforcement, Timestamp};
use store::Batch;

pub(super) struct Records {
    rule: EnforcedRule,
    now: Timestamp,
    records: Vec<RuleEnforcement>,
    /// Indexes of the shared records, by trigger instance and kind of outcome.
    shared: HashMap<(Id, &'static str), usize>,
    /// The lines that the records have, with their indexes.
    lines: HashSet<(usize, String)>,
    /// Numbers of suppressed events, by kind.
    suppressed: BTreeMap<&'static str, u64>,
    /// The trigger instances that have matched, but whose action can't start.
    unstarted: HashSet<Id>,
}

impl Records {
    pub(super) fn new(rule: EnforcedRule, now: Timestamp) -> Self {
        Self {
            rule,
            now,
            records: Vec::new(),
            shared: HashMap::new(),
            lines: HashSet::new(),
            suppressed: BTreeMap::new(),
            unstarted: HashSet::new(),
        }
    }

    /// Adds the record of an execution, or of the failure to request it.
    pub(super) fn push(&mut self, key: &str, record: RuleEnforcement) {
        self.unstarted.extend(record.failure_reason.is_some().then_some(record.trigger_instance_id));
        let key = (!key.is_empty()).then(|| key.to_owned());
        self.records.push(RuleEnforcement { key, enforced_at: self.now, ..record });
    }

    /// Records a decision that starts nothing.
    pub(super) fn add(&mut self, key: &str, decision: Decision) {
        self.unstarted.extend(matches!(decision.outcome, Outcome::Failed(_)).then_some(decision.event.instance));
        self.add_unreported(key, decision);
    }

    /// Returns the records of the trigger instances that have matched, but whose action can't start.
    pub(super) fn unstarted(&self) -> Vec<&RuleEnforcement> {
        self.records.iter().filter(|record| self.unstarted.contains(&record.trigger_instance_id)).collect()
    }

    /// Like [`Self::add`], but a failure doesn't count for [`Self::unstarted`].
    pub(super) fn add_unreported(&mut self, key: &str, Decision { event, outcome }: Decision) {
        let (status, kind, line) = match outcome {
            Outcome::Start(_) => return,
            Outcome::Suppressed(suppression) => {
                *self.suppressed.entry(suppression.kind).or_default() += 1;
                (EnforcementStatus::Suppressed, suppression.kind, suppression.to_string())
            }
            Outcome::Deferred(reason) => (EnforcementStatus::Deferred, "deferred", reason),
            Outcome::Failed(reason) => (EnforcementStatus::Failed, "failed", reason),
        };
        let index = self.shared_record(key, event.instance, kind, status);
        let record = &mut self.records[index];
        if self.lines.insert((index, line.clone())) {
            match if record.status == EnforcementStatus::Failed {
                &mut record.failure_reason
            } else {
                &mut record.reason
            } {
                Some(text) => text.extend(["\n", &line]),
                text => *text = Some(line),
            }
        }
    }

    /// Counts an element in the record with this trigger instance and kind, and returns the record's index.
    fn shared_record(&mut self, key: &str, instance: Id, kind: &'static str, status: EnforcementStatus) -> usize {
        let index = *self.shared.entry((instance, kind)).or_insert(self.records.len());
        if let Some(record) = self.records.get_mut(index) {
            record.count = Some(record.count.unwrap_or(1) + 1);
            record.key.take_if(|known| known != key);
            return index;
        }
        let record = RuleEnforcement {
            id: instance,
            trigger_instance_id: instance,
            execution_id: None,
            failure_reason: None,
            rule: self.rule.clone(),
            enforced_at: self.now,
            status,
            key: None,
            reason: None,
            count: None,
        };
        self.push(key, record);
        index
    }

    /// Gives the records their ids, of which the first is `first`, and inserts them.
    pub(super) fn insert_into(&mut self, batch: &mut Batch, first: Id) {
        for (index, record) in self.records.iter_mut().enumerate() {
            record.id = if index == 0 { first } else { Id::fresh(self.now) };
            batch.insert(record);
        }
    }

    pub(super) fn on_committed(&self) {
        for (kind, count) in &self.suppressed {
            metrics::counter!("squall_rule_events_suppressed_total", "reason" => *kind).increment(*count);
        }
    }
}
