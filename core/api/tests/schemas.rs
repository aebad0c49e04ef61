//! Schemas of definitions and of request bodies.

use api::Payload;
use api::definitions::{
    ACTION, ALIAS, PACK, POLICY, ROUTE, RULE, RuleDefinition, SENSOR, TRIGGER_TYPE, WEBHOOK_SETTINGS,
};
use api::schema::{of_request, to_dialect};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Speed {
    /// Documented.
    Fast,
    Slow,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Body {
    name: String,
    anything: Value,
    speed: Option<Speed>,
    #[schemars(range(min = 1))]
    ttl: Option<i64>,
    rule: Option<RuleDefinition>,
}

#[test]
fn bodies_are_converted_to_the_dialect() {
    let expected = json!({"type": "object", "additionalProperties": false, "properties": {
        "name": {"type": "string", "required": true},
        "anything": {"required": true},
        "speed": {"type": "string", "enum": ["slow", "fast"]},
        "ttl": {"type": "integer", "minimum": 1},
        "rule": {"type": "object"},
    }});
    assert_eq!(to_dialect(&of_request(<Body as Payload>::schema).unwrap()), expected);
}

#[test]
fn schemas_can_be_read() {
    for schema in [&ACTION, &TRIGGER_TYPE, &RULE, &ALIAS, &POLICY, &SENSOR, &WEBHOOK_SETTINGS, &ROUTE, &PACK] {
        assert!(schema["properties"].is_object());
    }
}
