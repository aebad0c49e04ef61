//! Turns assessments of redundancy into few events: one for a loss, one if it spreads, and one for its end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::cluster::redundancy::{Redundancy, RedundancyChange, RedundancyState, Risk};
use model::resource::to_object;
use model::{Id, RedundancyRecord, Versioned};
use store::{Batch, StoreExt};

use super::{REDUNDANCY_TRIGGER, pending_instance};
use crate::{Feature, Result, Services};

/// Times each risk separately, so that a rolling restart doesn't add up, but the outages of a crashing member do.
#[derive(Debug)]
pub struct RiskTracker {
    delay: Duration,
    current: BTreeSet<Risk>,
    /// A risk is forgotten once it has been absent for `delay`.
    recent: BTreeMap<Risk, RiskTimes>,
    /// Time without any risk; `None` while there is one, and before the first assessment.
    calm: Option<Duration>,
}

#[derive(Debug, Default)]
struct RiskTimes {
    present: Duration,
    absent: Duration,
}

impl RiskTracker {
    /// Creates a tracker for which a change counts once it has lasted for `delay`.
    pub const fn new(delay: Duration) -> Self {
        Self { delay, current: BTreeSet::new(), recent: BTreeMap::new(), calm: None }
    }

    /// Records an assessment that was made `elapsed` after the previous one.
    pub fn observe(&mut self, redundancy: &Redundancy, elapsed: Duration) {
        let previous = std::mem::replace(&mut self.current, risks(redundancy));
        self.recent.values_mut().for_each(|times| times.absent += elapsed);
        for risk in &self.current {
            let times = self.recent.entry(risk.clone()).or_default();
            times.absent = Duration::ZERO;
            if previous.contains(risk) {
                times.present += elapsed;
            }
        }
        self.recent.retain(|_, times| times.absent <= self.delay);
        self.calm = self.current.is_empty().then(|| self.calm.map_or(Duration::ZERO, |calm| calm + elapsed));
    }

    /// If an event is due, returns the risks that count as reported after it.
    pub fn due(&self, reported: &BTreeSet<Risk>) -> Option<BTreeSet<Risk>> {
        if let Some(calm) = self.calm {
            return (calm >= self.delay && !reported.is_empty()).then(BTreeSet::new);
        }
        let is_new = |risk: &Risk| match risk.member {
            Some(_) => !reported.contains(risk),
            // The member that was reported has been removed.
            None => reported.iter().all(|known| known.component != risk.component),
        };
        let has_lasted = |risk: &Risk| self.recent.get(risk).is_some_and(|times| times.present >= self.delay);
        self.current.iter().any(|risk| is_new(risk) && has_lasted(risk)).then(|| reported | &self.current)
    }
}

fn risks(redundancy: &Redundancy) -> BTreeSet<Risk> {
    let mut risks = BTreeSet::new();
    for lost in redundancy.components.iter().filter(|component| component.state == RedundancyState::Lost) {
        let component = lost.component;
        risks.extend(lost.unhealthy().map(|member| Risk { component, member: Some(member.name.clone()) }));
        if lost.unhealthy().next().is_none() {
            risks.insert(Risk { component, member: None });
        }
    }
    risks
}

/// Dispatches the event that is due, if any. It is stored in one commit with a compare-and-set of the record, so no
/// other node repeats it.
pub async fn report_change(services: &Services, tracker: &RiskTracker, redundancy: &Redundancy) -> Result<()> {
    if !services.supports(Feature::REDUNDANCY_TRIGGER) {
        return Ok(());
    }
    let (id, now) = (RedundancyRecord::singleton_id(), services.now());
    let stored = services.store.read::<RedundancyRecord>(id).await?;
    let open = stored.as_ref().filter(|record| !record.risks.is_empty());
    let (reported, since) = open.map_or((BTreeSet::new(), now), |record| (record.risks.clone(), record.since));
    let Some(risks) = tracker.due(&reported) else { return Ok(()) };
    let web_url = format!("{}/cluster", services.settings.webui_base_url);
    let payload = to_object(&RedundancyChange { redundancy: redundancy.clone(), since, web_url });
    let event = pending_instance(services, Id::fresh(now), REDUNDANCY_TRIGGER, payload, now, None);
    let mut batch = Batch::new();
    batch.put(stored.as_ref(), &RedundancyRecord { id, risks, since });
    batch.insert_or_ignore(&event);
    services.store.commit(batch).await?;
    tracing::info!(state = redundancy.state.as_str(), "the cluster's redundancy has changed");
    services.enqueue_instance(Arc::new(Versioned { rev: 1, doc: event })).await;
    Ok(())
}
