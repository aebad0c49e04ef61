//! Numbers of rule enforcements on each of the last days. The last day ends now.

use std::collections::BTreeMap;
use std::time::Duration;

use api::rule_enforcements::{GetRulesActivity, RuleActivity, RulesActivity};
use auth::Permission;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use model::{EnforcementStatus, Execution, Key, Resource, RuleEnforcement, Status, Timestamp};
use store::{Condition, Histogram, Order, Query as Find, Store, StoreExt};

use crate::api::executions::visibility;
use crate::auth::authorization::require_global;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const DAYS: u32 = 7;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Number of rules whose last enforcement is read at a time.
const CONCURRENT_READS: usize = 8;
/// Maximum number of failed executions that are counted for a rule, and number of those that are looked up at a time.
const MAX_FAILED_RUNS: u64 = 10_000;
const PAGE_SIZE: usize = 500;

impl Handler for GetRulesActivity {
    const SPEC: Spec = Spec::requires(
        "Count how often rules fired and failed in the last seven days.",
        Permission::RuleEnforcementList,
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<RulesActivity>> {
        let store = &ctx.services().store;
        let from = ctx.services().now().saturating_sub(DAY * DAYS);
        let step = i64::try_from(DAY.as_micros()).unwrap_or(i64::MAX);
        let histogram = Histogram { field: "enforced_at", from: from.as_micros(), step, steps: DAYS, by: "rule_ref" };
        let idle = || RuleActivity {
            fired: vec![0; DAYS as usize],
            failed: vec![0; DAYS as usize],
            failed_runs: None,
            last: None,
        };
        let mut rules = BTreeMap::new();
        let visible = super::visible(&ctx).await?;
        for status in [EnforcementStatus::Succeeded, EnforcementStatus::Failed] {
            let find = visible.clone().and(Condition::Eq("status", status.as_str().into()));
            for counted in store.histogram(RuleEnforcement::COLLECTION, &find, &histogram).await? {
                let rule = rules.entry(counted.value).or_insert_with(idle);
                let counts = if status == EnforcementStatus::Succeeded { &mut rule.fired } else { &mut rule.failed };
                counts[counted.step as usize] = counted.count;
            }
        }
        let failures = &visible_failures(&ctx, from).await?;
        let reads = rules.into_iter().map(|(reference, rule)| async move {
            let latest = Find::eq("rule_ref", reference.as_str()).order(Order::Desc("enforced_at"));
            let last = store.find_first::<RuleEnforcement>(&latest).await?.map(|latest| latest.enforced_at);
            let failed_runs = match failures {
                Some(failures) => Some(count_failed_runs(&**store, failures, &reference, &histogram).await?),
                None => None,
            };
            Ok::<_, ApiError>((reference, RuleActivity { failed_runs, last, ..rule }))
        });
        let reads: Vec<_> = reads.collect();
        let rules = stream::iter(reads).buffer_unordered(CONCURRENT_READS).try_collect().await?;
        Response::json(&RulesActivity { days: DAYS, rules })
    }
}

/// Returns the query for the latest failed executions that the caller may list; `None` without that permission.
async fn visible_failures(ctx: &RequestContext, from: Timestamp) -> Result<Option<Find>> {
    if require_global(&ctx.identity, Permission::ExecutionList).is_err() {
        return Ok(None);
    }
    let failed = Status::ALL.into_iter().filter(|status| status.is_failed()).map(Key::from).collect();
    let mut find = Find::filter(Condition::Absent("parent"))
        .and(Condition::In("status", failed))
        .and(Condition::Ge("start_timestamp", Key::Int(from.as_micros())));
    let visible = visibility::conditions(ctx, &find.conds).await?;
    find.conds.extend(visible);
    Ok(Some(find.order(Order::Desc("start_timestamp")).limit(MAX_FAILED_RUNS)))
}

/// Counts a rule's failed executions by day. Their index has only the rule's name, so enforcements tell the pack.
async fn count_failed_runs(store: &dyn Store, failures: &Find, rule: &str, days: &Histogram) -> Result<Vec<u64>> {
    let name = rule.split_once('.').map_or(rule, |(_, name)| name);
    let ids = store.ids(Execution::COLLECTION, &failures.clone().and(Condition::Eq("rule", name.into()))).await?;
    let mut counts = vec![0; DAYS as usize];
    for page in ids.chunks(PAGE_SIZE) {
        let find = Find::filter(Condition::In("execution", page.iter().copied().map(Key::from).collect()));
        for counted in store.histogram(RuleEnforcement::COLLECTION, &find, days).await? {
            if counted.value == rule {
                counts[counted.step as usize] += counted.count;
            }
        }
    }
    Ok(counts)
}
