//! Tests of reading and writing contexts.

use budget::json::object_footprint;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::*;

const ID: &str = "65f1c0de00112233445566ff";

/// Names of the members of all structs, and two others, of which one has an escape.
const NAMES: &str = "user pack api_user source_channel action_alias_ref trigger_instance rule trace_context permissions \
    rbac parent execution_id paused_by resumed_by cancelled_by key_user orquesta mistral chain workflow_execution re-run \
    policies id name roles workflow_execution_id task_execution_id task_name task_id task_route item_id workflow_name ref \
    tasks reset retry applied_policy retry_count retried_liveaction_id own \"é\"";

fn object(value: Value) -> Object {
    Object::from_json(value).unwrap()
}

fn any_object(value: impl Strategy<Value = Value>) -> impl Strategy<Value = Object> {
    let name = select(NAMES.split_whitespace().map(str::to_owned).collect::<Vec<_>>());
    prop::collection::vec((name, value), 0..16).prop_map(Object::from_iter)
}

fn any_value() -> impl Strategy<Value = Value> {
    let scalars = json!([null, true, 0, 7, -1, 1.0, u64::MAX, "", "ana", "\"\n", ID, ID.to_uppercase(), ["a", "b"]]);
    select(scalars.as_array().unwrap().clone()).prop_recursive(3, 200, 8, |inner| {
        prop_oneof![
            1 => prop::collection::vec(inner.clone(), 0..3).prop_map(Value::Array),
            4 => any_object(inner).prop_map(Value::Object),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_object_is_written_back_unchanged(given in any_object(any_value())) {
        let text = serde_json::to_string(&given).unwrap();
        let context: ExecutionContext = serde_json::from_str(&text).unwrap();
        let written = serde_json::to_string(&context).unwrap();
        prop_assert_eq!(&serde_json::from_str::<Object>(&written).unwrap(), &given);
        prop_assert_eq!(written.len(), text.len(), "no member is written twice");
        prop_assert_eq!(&context.to_object(), &given);
        prop_assert_eq!(context.is_empty(), given.is_empty());
        prop_assert_eq!(&serde_json::from_value::<ExecutionContext>(json!(given)).unwrap(), &context);
        prop_assert_eq!(ExecutionContext::from_trusted(given), context);
    }

    #[test]
    fn footprint_covers_the_json(given in any_object(any_value())) {
        let of_json = object_footprint(&given);
        let footprint = ExecutionContext::from_trusted(given).footprint();
        prop_assert!((of_json..=4 * of_json).contains(&footprint), "{} for {}", footprint, of_json);
    }
}

#[test]
fn value_of_another_type_is_present_until_it_is_replaced() {
    let mut context = ExecutionContext::from_trusted(object(json!({"user": 5, "parent": "p", "pack": null})));
    assert_eq!((context.user.is_present(), context.user.get()), (true, None));
    assert_eq!(context.levels().count(), 1);
    context.user.set("ana");
    context.parent.take();
    assert_eq!(serde_json::to_string(&context).unwrap(), r#"{"user":"ana","pack":null}"#);
}

#[test]
fn client_sets_no_member_of_the_server() {
    let mut given = object(json!({
        "re-run": {"ref": ID}, "orquesta": {}, "mistral": 1, "chain": null, "workflow_execution": ID,
        "policies": {"retry": {"retry_count": 1}}, "key_user": "bea",
    }));
    let allowed = object(json!({"user": "ana", "parent": {"orquesta": {}}, "own": 1}));
    given.extend(allowed.clone());
    assert_eq!(ExecutionContext::from_client(given).to_object(), allowed);
}

#[test]
fn datastore_user_is_the_first_that_is_named() {
    let user = |given| ExecutionContext::from_trusted(object(given)).datastore_user().map(str::to_owned);
    assert_eq!(user(json!({"user": "a", "api_user": "b", "key_user": "c"})).as_deref(), Some("c"));
    assert_eq!(user(json!({"user": "a", "api_user": "b"})).as_deref(), Some("b"));
    assert_eq!(user(json!({"user": "a", "api_user": null})).as_deref(), Some("a"));
}
