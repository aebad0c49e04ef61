//! The rules of triggers, compiled for matching, and the snapshots to which their executions refer.

use std::collections::HashMap;
use std::sync::Arc;

use domain::Services;
use domain::services::catalog::Plan;
use domain::services::compiled::{Compile, Compiled};
use expr::criteria::{CompiledCriteria, RuleIndex, Selector};
use model::resource::to_object;
use model::{Id, ResourceSnapshot, Rule, Trigger, TriggerType};
use parking_lot::Mutex;
use serde_json::Value;

use crate::Result;

/// The documents from which the rules of one trigger are compiled.
#[derive(Debug, Clone)]
pub(super) struct Source {
    /// The enabled rules, in the order of enforcement.
    rules: Arc<Vec<Arc<Rule>>>,
    trigger: Arc<Trigger>,
    trigger_type: Option<Arc<TriggerType>>,
}

/// The compiled enabled rules of a trigger, and the snapshots that their executions refer to.
#[derive(Debug)]
pub(super) struct TriggerRules {
    source: Source,
    pub trigger_name: String,
    pub trigger_type_name: String,
    pub trigger_snapshot: Arc<ResourceSnapshot>,
    pub trigger_type_snapshot: Arc<ResourceSnapshot>,
    /// In the order of enforcement.
    pub rules: Vec<CompiledRule>,
    pub index: RuleIndex,
}

#[derive(Debug)]
pub(super) struct CompiledRule {
    pub rule: Arc<Rule>,
    pub criteria: Arc<CompiledCriteria>,
    pub selector: Selector,
    /// Considered only if no other rule matched.
    pub is_backstop: bool,
    pub snapshot: RuleSnapshot,
}

/// Compiled rules by trigger ref.
#[derive(Debug)]
pub(super) struct CompiledRules {
    max_triggers: usize,
    entries: Mutex<HashMap<String, Arc<Compiled<TriggerRules>>>>,
}

impl CompiledRules {
    pub(super) fn new(max_triggers: usize) -> Self {
        Self { max_triggers, entries: Mutex::default() }
    }

    /// Returns the current rules of a trigger; `None` if it has no enabled rule or is gone.
    pub(super) async fn get(&self, services: &Services, trigger_ref: &str) -> Result<Option<Arc<TriggerRules>>> {
        let Some(source) = Source::read(services, trigger_ref).await? else {
            self.entries.lock().remove(trigger_ref);
            return Ok(None);
        };
        self.entry(trigger_ref).get(source).await.map(Some)
    }

    fn entry(&self, trigger_ref: &str) -> Arc<Compiled<TriggerRules>> {
        let mut entries = self.entries.lock();
        if let Some(known) = entries.get(trigger_ref) {
            return known.clone();
        }
        if entries.len() >= self.max_triggers {
            entries.clear();
        }
        entries.entry(trigger_ref.to_owned()).or_default().clone()
    }
}

impl Source {
    async fn read(services: &Services, trigger_ref: &str) -> Result<Option<Self>> {
        let rules = services.catalog.rules_of(trigger_ref).await?;
        if rules.is_empty() {
            return Ok(None);
        }
        let Some(trigger) = services.catalog.trigger(trigger_ref).await? else { return Ok(None) };
        let trigger_type = services.catalog.trigger_type(&trigger.type_ref).await?;
        Ok(Some(Self { rules, trigger, trigger_type }))
    }
}

impl Compile for TriggerRules {
    type Source = Source;

    /// Compares by pointer: the catalog returns the same documents until they may have changed.
    fn is_made_of(&self, source: &Source) -> bool {
        let has_same_type = match (&self.source.trigger_type, &source.trigger_type) {
            (Some(known), Some(given)) => Arc::ptr_eq(known, given),
            (None, None) => true,
            _ => false,
        };
        has_same_type
            && Arc::ptr_eq(&self.source.rules, &source.rules)
            && Arc::ptr_eq(&self.source.trigger, &source.trigger)
    }

    fn compile(source: Source, latest: Option<&Self>) -> Self {
        let latest = latest.map(|latest| latest.rules.iter()).into_iter().flatten();
        let latest: HashMap<Id, &CompiledRule> = latest.map(|known| (known.rule.id, known)).collect();
        let rules = source.rules.iter().map(|rule| CompiledRule {
            criteria: match latest.get(&rule.id) {
                Some(known) if known.rule.criteria == rule.criteria => known.criteria.clone(),
                _ => Arc::new(CompiledCriteria::from_stored(&rule.criteria)),
            },
            selector: Selector::new(&rule.flow),
            is_backstop: rule.rule_type.reference == "backstop",
            snapshot: RuleSnapshot::default(),
            rule: rule.clone(),
        });
        let rules = Vec::from_iter(rules);
        let (trigger, trigger_type) = (&source.trigger, &source.trigger_type);
        let shown_trigger = api::triggers::Trigger::from(&**trigger);
        // Unlike the list of trigger types, executions also show an empty `metadata_file`.
        let type_body = trigger_type.as_ref().map_or(Value::Null, |found| Value::Object(to_object(&**found)));
        Self {
            trigger_name: trigger.name.clone(),
            trigger_type_name: trigger_type
                .as_ref()
                .map_or_else(|| trigger.type_ref.clone(), |found| found.name.clone()),
            trigger_snapshot: Arc::new(ResourceSnapshot::new(Value::Object(to_object(&shown_trigger)))),
            trigger_type_snapshot: Arc::new(ResourceSnapshot::new(type_body)),
            index: RuleIndex::new(rules.iter().map(|rule| (&*rule.criteria, &rule.selector))),
            rules,
            source,
        }
    }
}

/// The snapshot of one rule, made when the rule first matches; most rules never do.
#[derive(Debug, Default)]
pub(super) struct RuleSnapshot(Mutex<Option<Made>>);

#[derive(Debug)]
struct Made {
    snapshot: Arc<ResourceSnapshot>,
    /// The action defines which parameters are secret and therefore masked in the snapshot.
    action: Option<Arc<Plan>>,
}

impl RuleSnapshot {
    pub(super) async fn get(&self, services: &Services, rule: &Rule) -> Result<Arc<ResourceSnapshot>> {
        let action = services.catalog.plan(&rule.action.reference).await?;
        if let Some(made) = &*self.0.lock()
            && made.action.as_ref().map(Arc::as_ptr) == action.as_ref().map(Arc::as_ptr)
        {
            return Ok(made.snapshot.clone());
        }
        let shown = domain::rules::to_api(services, rule.clone(), false).await?;
        let snapshot = Arc::new(ResourceSnapshot::new(Value::Object(to_object(&shown))));
        *self.0.lock() = Some(Made { snapshot: snapshot.clone(), action });
        Ok(snapshot)
    }
}
