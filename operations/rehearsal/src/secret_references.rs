//! Stand-ins for external secrets, which tests never read.

use std::sync::{Arc, LazyLock};

use domain::executions::run::attempt_secrets::TestPlaceholder;
use domain::secrets::external_secrets::has_reference;
use domain::services::catalog::Plan;
use model::Object;
use model::schema::MASK;
use serde_json::{Value, json};

/// A workflow's stand-in for a secret, so that expressions can do no more with it than on a node.
pub(crate) static PLACEHOLDER: LazyLock<TestPlaceholder> = LazyLock::new(TestPlaceholder::random);

/// Turns the stand-ins for secret strings into the [`PLACEHOLDER`].
pub(crate) fn with_placeholders(mut schemas: Object) -> Object {
    for schema in schemas.values_mut().filter(|schema| schema["default"] == MASK && schema["secret"] == true) {
        schema["default"] = PLACEHOLDER.text().into();
    }
    schemas
}

/// Gives each parameter or configuration key whose default refers to a secret a default of its type, and drops the
/// constraints that this might violate.
pub(crate) fn replace_defaults(schemas: &mut Object) {
    for schema in schemas.values_mut().filter(|schema| has_reference(&schema["default"])) {
        let stand_in = match schema["type"].as_str() {
            Some("integer" | "number") => json!(0),
            Some("boolean") => json!(false),
            Some("array") => json!([]),
            Some("object") => json!({}),
            _ => json!(MASK),
        };
        if let Value::Object(keywords) = schema {
            keywords.retain(|keyword, _| matches!(keyword.as_str(), "type" | "immutable"));
            keywords.insert("secret".to_owned(), true.into());
            keywords.insert("default".to_owned(), stand_in);
        }
    }
}

/// Like [`replace_defaults`], for the parameters of an action.
pub(crate) fn with_stand_ins(plan: Arc<Plan>) -> Arc<Plan> {
    if !plan.action.parameters.values().any(|schema| has_reference(&schema["default"])) {
        return plan;
    }
    let mut action = (*plan.action).clone();
    replace_defaults(&mut action.parameters);
    Arc::new(Plan::new(Arc::new(action), plan.runner.clone()))
}
