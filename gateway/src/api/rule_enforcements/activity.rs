//! Numbers of rule enforcements on each of the last days. The last day ends now.

use std::collections::BTreeMap;
use std::time::Duration;

use api::rule_enforcements::{GetRulesActivity, RuleActivity, RulesActivity};
use auth::Permission;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use model::{EnforcementStatus, Resource, RuleEnforcement};
use store::{Condition, Histogram, Order, Query as Find, StoreExt};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const DAYS: u32 = 7;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Number of rules whose last enforcement is read at a time.
const CONCURRENT_READS: usize = 8;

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
        let idle = || RuleActivity { fired: vec![0; DAYS as usize], failed: vec![0; DAYS as usize], last: None };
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
        let reads = rules.into_iter().map(|(reference, rule)| async move {
            let latest = Find::eq("rule_ref", reference.as_str()).order(Order::Desc("enforced_at"));
            let last = store.find_first::<RuleEnforcement>(&latest).await?.map(|latest| latest.enforced_at);
            Ok::<_, ApiError>((reference, RuleActivity { last, ..rule }))
        });
        let reads: Vec<_> = reads.collect();
        let rules = stream::iter(reads).buffer_unordered(CONCURRENT_READS).try_collect().await?;
        Response::json(&RulesActivity { days: DAYS, rules })
    }
}
