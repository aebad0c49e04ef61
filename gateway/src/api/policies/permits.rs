//! The executions that hold or wait for the permits of a concurrency policy.

use std::collections::HashSet;

use api::policies::{GetPolicyPermits, PermitExecution, PolicyPermits};
use auth::Permission;
use domain::executions::wait::permits::host_locks;
use model::{Execution, Permit, Policy, Status, Timestamp};
use serde_json::Value;
use store::{Condition, Order, Query, StoreExt};

use crate::http::pages::summaries;
use crate::http::{Handler, RequestContext, Response, Result, Spec};

const MAX_HOLDERS: u64 = 100;
/// Maximum number of waiting executions that are counted.
const MAX_WAITERS: u64 = 1000;
const MAX_SHOWN_WAITERS: usize = 100;

impl Handler for GetPolicyPermits {
    const SPEC: Spec =
        Spec::requires("List the executions that hold or wait for a policy's permits.", Permission::PolicyView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PolicyPermits>> {
        let policy = ctx.by_ref::<Policy>().await?;
        let store = &ctx.services().store;
        // All policies for hosts share their permits.
        let prefix = if policy.policy_type == host_locks::POLICY {
            host_locks::KEY_PREFIX.to_owned()
        } else {
            policy.id.to_string()
        };
        let permits = Query::filter(Condition::Prefix("key", prefix.clone())).limit(MAX_HOLDERS);
        let permits = store.find_all::<Permit>(&permits).await?;
        let ids = permits.iter().map(|permit| permit.execution).collect();
        let is_visible = |execution: &Execution| ctx.can_view(execution);
        let if_visible = |holder: Execution| {
            let permit = permits.iter().find(|permit| permit.execution == holder.id)?;
            is_visible(&holder).then(|| show(&holder, &permit.key, permit.since))
        };
        let mut holders = summaries(ctx.services(), Query::filter(Condition::IdIn(ids)), if_visible).await?;
        holders.sort_by_key(|holder| holder.since);

        let delayed = Query::eq("action", policy.resource_ref.as_str())
            .and(Condition::Eq("status", Status::Delayed.into()))
            .order(Order::Asc("start_timestamp"))
            .limit(MAX_WAITERS);
        // Waiters that the caller may not see are counted, too.
        let if_waiting = |waiter: Execution| {
            let key = waiter.waits_for.iter().find(|key| key.starts_with(&prefix))?;
            Some(is_visible(&waiter).then(|| show(&waiter, key, waiter.start_timestamp)))
        };
        let waiters = summaries(ctx.services(), delayed, if_waiting).await?;
        Response::json(&PolicyPermits {
            threshold: policy.parameters.get("threshold").and_then(Value::as_i64),
            // After a change of the attributes, an execution holds both its former and its current key.
            held: permits.iter().map(|permit| permit.execution).collect::<HashSet<_>>().len(),
            holders,
            waiting: waiters.len(),
            waiters: waiters.into_iter().flatten().take(MAX_SHOWN_WAITERS).collect(),
        })
    }
}

fn show(execution: &Execution, key: &str, since: Timestamp) -> PermitExecution {
    PermitExecution {
        id: execution.id,
        action: execution.action.clone(),
        user: execution.user().map(str::to_owned),
        key: key.to_owned(),
        since,
    }
}
