use serde_json::{Value, json};

use super::*;

/// Schemas, values and the errors (best matches) that Python's jsonschema 3.2 reports for them.
const CASES: &str = include_str!("../../testdata/schema.json");

#[test]
fn errors_are_those_of_python() {
    let cases: Vec<Value> = serde_json::from_str(CASES).unwrap();
    assert!(cases.len() > 200);
    for case in &cases {
        let (schema, value) = (&case["schema"], &case["value"]);
        let error = first_error(schema, value).map(|error| error.message);
        assert_eq!(error.as_deref(), case["error"].as_str(), "schema {schema}, value {value}");
    }
}

fn object(value: Value) -> Object {
    value.as_object().unwrap().clone()
}

fn outcome(schemas: Value, parameters: Value) -> Result<Value, String> {
    validate_parameters(&object(schemas), &object(parameters), false).map(Value::Object).map_err(|error| error.message)
}

#[test]
fn parameters_with_defaults_and_nulls() {
    let schemas = json!({
        "s": {"type": "string", "required": true},
        "i": {"type": "integer", "default": 7, "minimum": 1, "maximum": 100},
        "e": {"type": "string", "enum": ["red", "green"], "default": "red"},
        "n": {"type": "string", "default": null},
        "o": {"type": "object", "properties": {"x": {"type": "integer", "default": 3}, "y": {"type": "string"}}},
    });
    assert_eq!(outcome(schemas.clone(), json!({"s": "a"})), Ok(json!({"s": "a", "i": 7, "e": "red", "n": null})));
    assert_eq!(
        outcome(schemas.clone(), json!({"s": "a", "n": null, "o": {"y": null}, "i": null})),
        Ok(json!({"s": "a", "n": null, "o": {"y": null, "x": 3}, "i": 7, "e": "red"}))
    );
    for (parameters, error) in [
        (json!({"s": null}), "None is not of type 'string'"),
        (json!({}), "'s' is a required property"),
        (json!({"s": "a", "i": 1000}), "1000 is greater than the maximum of 100"),
        (json!({"s": "a", "e": "blue"}), "'blue' is not one of ['red', 'green']"),
        (json!({"s": "a", "n": 5}), "5 is not of type 'string', 'null'"),
        (json!({"zzz": 1}), "Additional properties are not allowed ('zzz' was unexpected)"),
        (json!({"s": "a", "o": {"x": "q"}}), "'q' is not of type 'integer'"),
    ] {
        assert_eq!(outcome(schemas.clone(), parameters), Err(error.to_owned()));
    }
    assert_eq!(outcome(json!({}), json!({"zzz": 1})), Ok(json!({"zzz": 1})));
}

#[test]
fn empty_definition_takes_anything() {
    for value in [json!([]), json!(true), json!(1), json!(1.5), json!({}), json!("x"), json!(null)] {
        let parameters = json!({"a": value});
        assert_eq!(outcome(json!({"a": {}}), parameters.clone()), Ok(parameters));
    }
}

#[test]
fn whole_schemas() {
    let schema = json!({"type": "object", "properties": {
        "name": {"type": "string", "required": true}, "n": {"type": "integer"},
    }, "additionalProperties": false});
    assert_eq!(validate(&schema, &json!({"name": "a", "n": null})), Ok(()));
    let error = |value: Value| validate(&schema, &value).unwrap_err().message;
    assert_eq!(error(json!({"name": 5})), "5 is not of type 'string'");
    assert_eq!(error(json!({"name": "a", "n": "x"})), "'x' is not of type 'integer', 'null'");
    assert_eq!(error(json!({"name": vec![0; 5_000]})), "a list of length 5000 is not of type 'string'");
    assert_eq!(error(json!(null)), "None is not of type 'object'");
    assert_eq!(error(json!({"bogus": 1})), "Additional properties are not allowed ('bogus' was unexpected)");
    assert_eq!(validate(&json!({}), &json!([1])), Ok(()));
}

#[test]
fn patterns_are_pythons() {
    let schema = json!({"type": "object", "properties": {"host": {"type": "string", "pattern": "^(?!-)[a-z-]+$"}}});
    assert_eq!(validate(&schema, &json!({"host": "a-b"})), Ok(()));
    assert!(validate(&schema, &json!({"host": "-a"})).is_err());
    let secret = json!({"patternProperties": {"^(?!public_)": {"secret": true}, "(": {"secret": true}}});
    assert_eq!(mask(&secret, &json!({"key": "a"})), json!({"key": MASK}));
    let hidden = json!({"patternProperties": {"(": {"secret": true}}});
    assert_eq!(mask(&hidden, &json!({"key": "a"})), json!({"key": MASK}), "nobody knows what it would match");
}

#[test]
fn optional_choices_may_be_null() {
    for choice in [json!({"enum": ["low", "high"]}), json!({"type": "string", "enum": ["low", "high"]})] {
        let schema = json!({"type": "object", "properties": {"severity": choice}});
        assert_eq!(validate(&schema, &json!({"severity": null})), Ok(()), "{schema}");
        assert!(validate(&schema, &json!({"severity": "none"})).is_err(), "{schema}");
    }
}

#[test]
fn defaults_are_filled_in_at_any_depth() {
    let port = json!({"type": "object", "properties": {"port": {"type": "integer", "default": "eighty"}}});
    let schema = json!({"type": "object", "properties": {"hosts": {"type": "array", "items": port}}});
    assert_eq!(validate(&schema, &json!({"hosts": [{"port": 80}]})), Ok(()));
    assert!(validate(&schema, &json!({"hosts": [{}]})).is_err(), "the default isn't a number");
}

#[test]
fn a_list_of_required_names_says_nothing() {
    let schema = json!({"type": "object", "required": ["a"], "properties": {"a": {"type": "string"}}});
    assert_eq!(validate(&schema, &json!({})), Ok(()));
}

#[test]
fn definitions() {
    let check = |schemas: Value| check_parameter_schemas(&object(schemas)).map_err(|error| error.message);
    assert_eq!(check(json!({"a": {"type": "string", "position": 1, "secret": true}, "b": {"position": 2}})), Ok(()));
    assert_eq!(check(json!({"a": {}, "b": null})), Ok(()));
    assert_eq!(
        check(json!({"x": {"type": "object", "properties": {"y": {"type": ["string", "null"], "required": true}}}})),
        Ok(())
    );
    for (schemas, error) in [
        (json!({"x": {"type": "nonsense"}}), "'nonsense' is not valid under any of the given schemas"),
        (json!({"x": {"type": ["string", "null"]}}), "['string', 'null'] is not valid under any of the given schemas"),
        (json!({"x": {"typ": "string"}}), "Additional properties are not allowed ('typ' was unexpected)"),
        (json!({"x": {"required": "yes"}}), "'yes' is not of type 'boolean'"),
        (json!({"x": {"position": -1}}), "-1 is less than the minimum of 0"),
        (json!({"x": "string"}), "'string' is not of type 'object'"),
        (json!({"a b": {}}), "'a b' does not match any of the regexes: '^\\\\w+$'"),
        (
            json!({"a": {"position": 0}, "b": {"position": 0}}),
            "Parameters b and a have same position 0. Position values have to be unique.",
        ),
        (
            json!({"a": {"position": 0}, "b": {"position": 2}}),
            "Positions supplied [0, 2] for parameters are not contiguous.",
        ),
    ] {
        assert_eq!(check(schemas), Err(error.to_owned()));
    }
}

#[test]
fn overrides() {
    let runner = object(json!({
        "cmd": {"type": "string"}, "dir": {"immutable": true, "default": "/"}, "timeout": {"type": "integer", "default": 60},
    }));
    let check =
        |action: Value| check_overrides("golden.m5", &runner, &object(action), true).map_err(|error| error.message);
    assert_eq!(check(json!({"timeout": {"default": 5, "immutable": true, "type": "integer"}, "x": {}})), Ok(()));
    for (action, error) in [
        (
            json!({"cmd": {"type": "integer"}}),
            "The attribute \"type\" for the runner parameter \"cmd\" in action \"golden.m5\" cannot be overridden.",
        ),
        (json!({"dir": {"immutable": false}}), "Param dir is declared immutable in runner. Cannot override in action."),
        (json!({"cmd": {"immutable": true}}), "Immutable param cmd requires a default value."),
    ] {
        assert_eq!(check(action), Err(error.to_owned()));
    }
    let merged = effective_parameters(&runner, &object(json!({"timeout": {"default": 5}, "x": {"type": "string"}})));
    assert_eq!(merged["timeout"], json!({"type": "integer", "default": 5}));
    assert_eq!(merged["x"], json!({"type": "string"}));
}

#[test]
fn errors_name_the_field() {
    let error = |schemas: Value| check_parameter_schemas(&object(schemas)).unwrap_err().to_string();
    assert_eq!(error(json!({"cmd": {"position": "0"}})), "'0' is not of type 'integer' (field \"cmd.position\")");
    assert_eq!(
        error(json!({"cmd": {"type": "text"}})),
        "'text' is not valid under any of the given schemas (field \"cmd.type\": 'text' is not one of ['array', \
         'boolean', 'file', 'integer', 'null', 'number', 'object', 'string'])"
    );
    assert_eq!(
        error(json!({"cmd": "string"})),
        "'string' is not of type 'object' (field \"cmd\": write cmd: {type: string})"
    );
    let whole_schema = error(json!({"type": "object", "properties": {"cmd": {"type": "string"}}}));
    assert!(whole_schema.contains("list each name directly, without \"type\" and \"properties\""), "{whole_schema}");
    let schema = json!({"type": "object", "properties": {
        "tags": {"type": "array", "items": {"type": "object", "properties": {"name": {"type": "string"}}}},
        "either": {"anyOf": [{"type": "array", "items": {"type": "integer"}}]},
        "needed": {"type": "object", "properties": {"x": {"required": true}}},
    }});
    for (value, expected) in [
        (json!({"tags": [{"name": "a"}, {"name": 5}]}), "5 is not of type 'string', 'null' (field \"tags.1.name\")"),
        (json!({"either": [1, "x"]}), "'x' is not of type 'integer' (field \"either.1\")"),
        (json!({"needed": {}}), "'x' is a required property (field \"needed\")"),
        (json!([]), "[] is not of type 'object'"),
    ] {
        assert_eq!(validate(&schema, &value).unwrap_err().to_string(), expected);
    }
}

#[test]
fn schema_that_multiplies_its_work_is_cut_off() {
    let twice = json!({"allOf": [{"$ref": "#"}, {"$ref": "#"}]});
    let error = first_error(&twice, &json!(1)).unwrap();
    assert_eq!(error.message, "the value and its schema exceed the limit on the work of one validation");
}

#[test]
fn long_lists_are_checked_for_duplicates() {
    let schema = json!({"uniqueItems": true});
    assert_eq!(first_error(&schema, &(0..200_000).collect()), None);
    assert_eq!(first_error(&schema, &json!([1, true, "1", null, [], {}, [1, 2], [2, 1]])), None);
    for twins in [json!([1, 1.0]), json!([0, -0.0]), json!([{"a": [1], "b": 2}, {"b": 2, "a": [1.0]}])] {
        let kind = first_error(&schema, &twins).map(|error| error.kind);
        assert_eq!(kind, Some(ViolationKind::Constraint("has non-unique elements".into())), "{twins}");
    }
}

#[test]
fn choices_count_towards_the_limit_on_work() {
    let schema = json!({"items": {"enum": Vec::from_iter(0..20_000)}});
    assert_eq!(first_error(&schema, &json!(vec![0; 1_000])), None);
    assert!(first_error(&schema, &json!(vec![0; 20_000])).unwrap().message.contains("exceed the limit"));
}

#[test]
fn smallest_integer_is_a_multiple_of_minus_one() {
    assert_eq!(first_error(&json!({"multipleOf": -1}), &json!(i64::MIN)), None);
}
