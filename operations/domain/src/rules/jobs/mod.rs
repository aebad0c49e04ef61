//! Scheduled jobs: the rules of timers. Reading one costs two documents, however long the history is.

mod extra_tick;
mod health;
mod times;

use std::collections::HashMap;
use std::sync::Arc;

use model::trigger::timer;
use model::{Resource as _, Rule, ScheduleRecord, Trigger};
use store::{Condition, Query, StoreExt};

pub use self::extra_tick::run_now;
pub use self::health::health_of;
pub use self::times::{active_from, state_without_next_run, times_of};
use crate::{DomainError, Result, Services};

const MAX_JOBS: usize = 20_000;
/// Maximum number of timers in a query. With a condition on packs, each query may examine all rules of these packs.
const TIMERS_PER_QUERY: usize = 5_000;
/// Maximum number of rules that are read at a time.
const PAGE_SIZE: usize = 200;

#[derive(Debug)]
pub struct Job {
    /// Without its criteria and its action's parameters, which can be large.
    pub rule: Rule,
    pub timer: Arc<Trigger>,
    pub record: Option<ScheduleRecord>,
}

/// Returns the jobs whose rules meet the conditions.
pub async fn find(services: &Services, conditions: &[Condition]) -> Result<Vec<Job>> {
    let mut jobs = Vec::new();
    for type_ref in timer::TYPES {
        let timers = services.catalog.triggers_of_type(type_ref).await?;
        for timers in timers.chunks(TIMERS_PER_QUERY) {
            add_jobs(services, timers, conditions, &mut jobs).await?;
        }
    }
    Ok(jobs)
}

async fn add_jobs(
    services: &Services,
    timers: &[Arc<Trigger>],
    conditions: &[Condition],
    jobs: &mut Vec<Job>,
) -> Result<()> {
    let timers: HashMap<&str, &Arc<Trigger>> = timers.iter().map(|timer| (timer.reference.as_str(), timer)).collect();
    let mut query = Query::filter(Condition::among("trigger", timers.keys())).limit(MAX_JOBS as u64 + 1);
    query.conds.extend_from_slice(conditions);
    let ids = services.store.ids(Rule::COLLECTION, &query).await?;
    if jobs.len() + ids.len() > MAX_JOBS {
        return Err(DomainError::Invalid(format!("There are more than {MAX_JOBS} schedules. List them by pack.")));
    }
    for page in ids.chunks(PAGE_SIZE) {
        let mut query = Query::filter(Condition::IdIn(page.to_vec())).limit(PAGE_SIZE as u64);
        query.conds.extend_from_slice(conditions);
        add_page(services, &timers, query, jobs).await?;
    }
    Ok(())
}

async fn add_page(
    services: &Services,
    timers: &HashMap<&str, &Arc<Trigger>>,
    query: Query,
    jobs: &mut Vec<Job>,
) -> Result<()> {
    let mut after = None;
    // Large rules take several reads.
    while let Some(rules) = services.store.next_page::<Rule>(query.clone(), &mut after).await? {
        let of_rules = Query::filter(Condition::IdIn(rules.iter().map(|rule| rule.id).collect()));
        let records = services.store.find_all::<ScheduleRecord>(&of_rules).await?;
        let mut records: HashMap<_, _> = records.into_iter().map(|record| (record.id, record.doc)).collect();
        for mut rule in rules.into_iter().map(|rule| rule.doc) {
            let Some(&timer) = timers.get(rule.trigger.as_str()) else { continue };
            rule.criteria.clear();
            rule.action.parameters.clear();
            jobs.push(Job { record: records.remove(&rule.id), timer: Arc::clone(timer), rule });
        }
    }
    Ok(())
}
