//! Conditions by which the list, the histogram and bulk operations select executions.

use api::executions::ExecutionFilter;
use store::Condition;

use crate::http::{Filter, Result};

/// Returns each filter with its value.
pub fn filters(given: &ExecutionFilter) -> [(Filter, &Option<String>); 21] {
    [
        (Filter::Pattern("action"), &given.action),
        (Filter::Host("host"), &given.host),
        (Filter::Text("liveaction"), &given.liveaction),
        (Filter::NotPatterns("action"), &given.not_action),
        (Filter::NotTexts("rule"), &given.not_rule),
        (Filter::NotTexts("status"), &given.not_status),
        (Filter::NotTexts("trigger_type"), &given.not_trigger_type),
        (Filter::NotTexts("user"), &given.not_user),
        (Filter::Text("parent"), &given.parent),
        (Filter::TextOrDefault("pool"), &given.pool),
        (Filter::Text("rule"), &given.rule),
        (Filter::Text("runner"), &given.runner),
        (Filter::Texts("status"), &given.status),
        (Filter::Text("task_execution"), &given.task_execution),
        (Filter::Time("start_timestamp"), &given.timestamp),
        (Filter::After("start_timestamp"), &given.timestamp_gt),
        (Filter::Before("start_timestamp"), &given.timestamp_lt),
        (Filter::Text("trigger"), &given.trigger),
        (Filter::Text("trigger_instance"), &given.trigger_instance),
        (Filter::Text("trigger_type"), &given.trigger_type),
        (Filter::Text("user"), &given.user),
    ]
}

pub fn of(given: &ExecutionFilter) -> Result<Vec<Condition>> {
    let mut conditions = Vec::new();
    for (filter, value) in filters(given) {
        if let Some(value) = value {
            conditions.extend(filter.conds(value)?);
        }
    }
    Ok(conditions)
}

#[cfg(test)]
mod tests {
    use api::Payload;
    use serde_json::json;

    use super::*;

    /// A bulk operation that ignored a condition would change too many executions.
    #[test]
    fn every_field_yields_a_condition() {
        let schema = api::schema::of_request(<ExecutionFilter as Payload>::schema).unwrap();
        for name in schema["properties"].as_object().unwrap().keys() {
            let given = serde_json::from_value(json!({name: "2026-01-01T00:00:00Z"})).unwrap();
            assert_eq!(of(&given).unwrap().len(), 1, "{name}");
        }
    }
}
