//! Short form of trigger instances for lists (`view=row`): one line of the payload, and what rules made of it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use api::trigger_instances::{TriggerInstance as ShownInstance, TriggerInstanceEntry, TriggerInstanceRow};
use model::{EnforcementStatus, Key, Object, Resource, RuleEnforcement, TriggerInstance, Versioned};
use serde_json::Value;
use store::{Condition, Histogram, Query as Find};

use super::show;
use crate::api::executions::row::{about, about_fields};
use crate::http::{List, RequestContext, Response, Result, RowSearch, SearchText, View, list_found};

/// Largest difference between the clocks of nodes that is allowed for.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(3600);

/// Answers a list request with rows; with `contains`, only those with this text in their payload.
pub async fn list(
    ctx: RequestContext,
    list: List,
    contains: Option<&str>,
    shows_secrets: bool,
) -> Result<Response<Vec<TriggerInstanceEntry>>> {
    if let Some(text) = contains {
        return list_found(ctx, list, &PayloadSearch { text: SearchText::new(text), shows_secrets }).await;
    }
    let show_rows = move |ctx: Arc<RequestContext>, found: Vec<Versioned<TriggerInstance>>| async move {
        let instances = found.into_iter().map(|row| show(ctx.services(), row.doc, shows_secrets)).collect();
        rows(&ctx, instances).await
    };
    list.answer(ctx, View::new(show_rows)).await
}

/// Search for a text in payloads.
struct PayloadSearch {
    text: SearchText,
    shows_secrets: bool,
}

impl RowSearch<TriggerInstance> for PayloadSearch {
    type Row = TriggerInstanceEntry;

    async fn row(&self, ctx: &RequestContext, instance: &Versioned<TriggerInstance>) -> Result<Option<Self::Row>> {
        // Credentials are masked here, so nobody can guess them by searching.
        let instance = show(ctx.services(), instance.doc.clone(), self.shows_secrets);
        if !self.text.is_in_json(&instance.payload.to_string()) {
            return Ok(None);
        }
        Ok(rows(ctx, vec![instance]).await?.pop())
    }
}

async fn rows(ctx: &RequestContext, instances: Vec<ShownInstance>) -> Result<Vec<TriggerInstanceEntry>> {
    let (fired, failed, suppressed, deferred) = futures::try_join!(
        enforcements(ctx, &instances, EnforcementStatus::Succeeded),
        enforcements(ctx, &instances, EnforcementStatus::Failed),
        enforcements(ctx, &instances, EnforcementStatus::Suppressed),
        enforcements(ctx, &instances, EnforcementStatus::Deferred),
    )?;
    let row = |ShownInstance { id, trigger, payload, occurrence_time, status, failure_reason }| {
        let count = |counts: &HashMap<String, u64>| counts.get(&id.to_string()).copied().unwrap_or(0);
        TriggerInstanceRow {
            id,
            trigger,
            status,
            occurrence_time,
            failure_reason,
            about: line(&payload),
            fired: count(&fired),
            failed: count(&failed),
            is_suppressed: count(&suppressed) > 0,
            is_deferred: count(&deferred) > 0,
        }
    };
    Ok(instances.into_iter().map(row).map(TriggerInstanceEntry::Row).collect())
}

/// Returns a payload as one line; of a webhook's, the body.
fn line(payload: &Value) -> String {
    let body = payload.get("body").filter(|_| payload.get("headers").is_some());
    match body.unwrap_or(payload) {
        Value::Object(fields) => about_fields(fields),
        Value::Null => String::new(),
        other => about(&Object::from_iter([("body".to_owned(), other.clone())])),
    }
}

/// Counts the rule enforcements of trigger instances with this status, by the instances' ids.
async fn enforcements(
    ctx: &RequestContext,
    rows: &[ShownInstance],
    status: EnforcementStatus,
) -> Result<HashMap<String, u64>> {
    let Some(first) = rows.iter().map(|row| row.occurrence_time).min() else {
        return Ok(HashMap::new());
    };
    let from = first.saturating_sub(CLOCK_TOLERANCE).as_micros();
    let until = ctx.services().now().saturating_add(CLOCK_TOLERANCE).as_micros();
    let ids = rows.iter().map(|row| Key::from(row.id)).collect();
    let mut find =
        Find::filter(Condition::In("trigger_instance", ids)).and(Condition::Eq("status", status.as_str().into()));
    if let Some(scope) = ctx.scope() {
        let of_pack = |pack: &String| vec![Condition::Prefix("rule_ref", format!("{pack}."))];
        find.conds.extend(Condition::any(scope.packs.iter().map(of_pack)));
    }
    let histogram =
        Histogram { field: "enforced_at", from, step: (until - from).max(1), steps: 1, by: "trigger_instance" };
    let counts = ctx.services().store.histogram(RuleEnforcement::COLLECTION, &find, &histogram).await?;
    Ok(counts.into_iter().map(|counted| (counted.value, counted.count)).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn payloads_fit_on_a_line() {
        let webhook = json!({"headers": {"Host": "x"}, "headers_lower": {"host": "x"}, "body": {"sha": "12", "n": 1}});
        assert_eq!(line(&webhook), "sha=12  n=1");
        assert_eq!(line(&json!({"headers": {}, "body": "text"})), "text");
        assert_eq!(line(&json!({"name": "web1"})), "name=web1");
        assert_eq!(line(&Value::Null), "");
    }
}
