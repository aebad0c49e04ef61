//! Rows that every installation has, whatever its packs: trigger types of `core`, policy types and rule types.

use api::policies::PolicyType;
use model::{Id, Object, Timestamp, TriggerType};
use serde_json::Value;

const TRIGGER_TYPES: &str = include_str!("trigger_types.json");
const POLICY_TYPES: &str = include_str!("policy_types.json");

/// Parses a list that is part of the binary, and adds the ids and refs; a test checks that each can be read. `kind`
/// begins the uids, `group` is the first part of the refs, and `id` makes an id from a uid.
fn rows(list: &str, kind: &str, group: impl Fn(&Object) -> String, id: impl Fn(&str) -> Id) -> Vec<Object> {
    let mut rows: Vec<Object> = serde_json::from_str(list).unwrap_or_default();
    for row in &mut rows {
        let (group, name) = (group(row), text(row, "name"));
        let uid = format!("{kind}:{group}:{name}");
        row.insert("id".to_owned(), id(&uid).to_string().into());
        row.insert("ref".to_owned(), format!("{group}.{name}").into());
        row.insert("uid".to_owned(), uid.into());
    }
    rows
}

fn text(row: &Object, field: &str) -> String {
    row.get(field).and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// Trigger types of the pack `core`, with fresh ids.
pub fn trigger_types(now: Timestamp) -> Vec<TriggerType> {
    let rows = rows(TRIGGER_TYPES, "trigger_type", |_| "core".to_owned(), |_| Id::fresh(now));
    let complete = |mut row: Object| {
        row.insert("pack".to_owned(), "core".into());
        serde_json::from_value(row.into()).ok()
    };
    rows.into_iter().filter_map(complete).collect()
}

/// Returns the policy types. Their ids are derived from their uids, so that they are the same everywhere.
pub fn policy_types() -> Vec<PolicyType> {
    let rows =
        rows(POLICY_TYPES, "policy_type", |row| text(row, "resource_type"), |uid| Id::of_content(uid.as_bytes()));
    rows.into_iter().filter_map(|row| serde_json::from_value(row.into()).ok()).collect()
}

pub fn policy_type_parameters(reference: &str) -> Option<Object> {
    policy_types().into_iter().find(|found| found.reference == reference).map(|found| found.parameters)
}

pub const RULE_TYPES: [&str; 2] = ["standard", "backstop"];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lists_can_be_read() {
        let now = Timestamp::from_micros(0);
        assert_eq!(trigger_types(now).len(), 19);
        let policies: Vec<String> = policy_types().into_iter().map(|found| found.reference).collect();
        assert_eq!(
            policies,
            [
                "action.concurrency",
                "action.concurrency.attr",
                "action.retry",
                "action.window",
                "action.approval",
                "action.concurrency.host"
            ]
        );
        assert!(policy_type_parameters("action.retry").is_some_and(|p| p.contains_key("max_retry_count")));
    }
}
