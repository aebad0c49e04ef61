//! Stored documents that responses pass on unchanged.

use std::sync::Arc;

use api::executions::{ActionSnapshot, Verbatim};
use model::ResourceSnapshot;
use serde_json::json;

#[test]
fn unknown_and_odd_fields_are_kept_in_order() {
    let text = json!({"z": 1, "ref": 5, "description": null}).to_string();
    let read: Verbatim<ActionSnapshot> = serde_json::from_str(&text).unwrap();
    assert_eq!(serde_json::to_string(&read).unwrap(), text);
    let shared = Verbatim::<ActionSnapshot>::from(Arc::new(ResourceSnapshot::new(read.into_value())));
    assert_eq!(serde_json::to_string(&shared).unwrap(), text);
}
