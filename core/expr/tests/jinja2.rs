//! Compares rendered templates with the results of Python's Jinja2 3.1 (sandboxed, strict, with StackStorm's options).
//! The templates were written for this test.

use expr::workflow::{NoTasks, Scope, evaluate, evaluate_list};
use expr::{Context, DecryptError, EmptyKeySource, KeyLookup, KeyRequest, KeySource, RenderError, render_text};
use serde_json::{Value, json};

const CASES: &str = include_str!("../testdata/jinja2.json");

/// Templates whose results differ on purpose, and why.
const DIFFERENT: &[(&str, &str)] = &[
    ("{{ s.encode is defined }}", "methods are no attributes"),
    ("{{ d | attr('b') }}", "the error doesn't say what is undefined"),
    ("{{ none.foo }}", "the owner's type isn't known for a literal"),
    ("{{ n < s }}", "values of different types have an order"),
    ("{{ [].append }}", "methods are no attributes"),
    ("{{ d.items }}", "methods are no attributes"),
];

#[test]
fn templates_render_as_in_python() {
    let data: Value = serde_json::from_str(CASES).unwrap();
    let vars = data["context"].as_object().unwrap();
    let cases = data["cases"].as_array().unwrap();
    assert!(cases.len() > 250);
    let mut wrong = Vec::new();
    for case in cases {
        let template = case["template"].as_str().unwrap();
        // `break` is an extension that StackStorm doesn't have; a filter's or test's name is looked up only when used.
        let extra = template.contains("{% break %}") || template.contains("nosuch");
        if extra || DIFFERENT.iter().any(|(known, _)| *known == template) {
            continue;
        }
        let rendered = render_text(template, &Context { vars, keys: &EmptyKeySource });
        let fits = match &rendered {
            Ok(text) => Some(text.as_str()) == case["text"].as_str(),
            Err(RenderError::Syntax(_)) => case.get("syntax").is_some(),
            Err(_) => case.get("error").is_some(),
        };
        // Texts of errors are compared where they name what is undefined.
        let same_error = match (&rendered, case["error"].as_str()) {
            (Err(error), Some(text)) if text.contains("undefined") || text.contains("has no") => {
                error.to_string() == text
            }
            _ => true,
        };
        if !fits || !same_error {
            wrong.push(format!("{template}\n   ours: {rendered:?}\n   jinja2: {case}"));
        }
    }
    assert!(wrong.is_empty(), "{} differ:\n{}", wrong.len(), wrong.join("\n"));
}

/// Datastore that contains `system.a` only.
#[derive(Debug)]
struct OneKey;

impl KeySource for OneKey {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        match request.name.as_str() {
            "a" => KeyLookup::Value { value: "A".to_owned(), secret: false },
            _ => KeyLookup::Absent,
        }
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

#[test]
fn parts_of_lists_are_lists_for_with_items() {
    let ctx = json!({"l": [1, 2, 3], "d": {"a": 1}});
    let ctx = ctx.as_object().unwrap();
    let scope = Scope { ctx, task: None, item: None, tasks: &NoTasks, keys: &OneKey };
    assert_eq!(evaluate_list(&json!("{{ ctx('l')[1:] }}"), &scope).unwrap().unwrap().value, [2, 3]);
    assert_eq!(evaluate_list(&json!("{{ ctx().d.items() }}"), &scope), Ok(None));
}

/// Datastore whose keys `k0`, `k1` … each contain the name of the next one. Others are never fetched.
#[derive(Debug)]
struct Chain;

impl KeySource for Chain {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        match request.name.strip_prefix('k').and_then(|number| number.parse::<u32>().ok()) {
            Some(number) => KeyLookup::Value { value: format!("k{}", number + 1), secret: false },
            None => KeyLookup::Unknown,
        }
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

#[test]
fn look_ups_in_workflows_never_see_a_wrong_value() {
    let ctx = json!({"k1": [1, 2]});
    let scope = Scope { ctx: ctx.as_object().unwrap(), task: None, item: None, tasks: &NoTasks, keys: &Chain };
    let follow = |steps: usize| {
        format!(
            "{{% set ns = namespace(key='k0') %}}{{% for _ in range({steps}) %}}{{% set ns.key = st2kv(ns.key) %}}\
             {{% endfor %}}{{{{ ns.key }}}}"
        )
    };
    for (template, expected) in [
        ("{{ ctx(st2kv('k0'))[1] }}".to_owned(), json!(2)),
        ("{{ 10 // (st2kv('k0') | length) }}".to_owned(), json!(5)),
        ("{{ st2kv('k0' if st2kv('k5') else 'missing') }}".to_owned(), json!("k1")),
        ("{% if st2kv('k0') == 'k1' %}yes{% else %}{{ st2kv('missing') }}{% endif %}".to_owned(), json!("yes")),
        ("{{ st2kv(st2kv(st2kv('k0'))) ~ task_status('a') }}".to_owned(), json!("k3null")),
        (follow(200), json!("k200")),
    ] {
        assert_eq!(evaluate(&json!(template), &scope), Ok(expected), "{template}");
    }
    let error = evaluate(&json!(follow(201)), &scope).unwrap_err().to_string();
    assert!(error.contains("LimitExceededError"), "{error}");
}

/// Calls the functions of workflows with arguments as in Python.
#[test]
fn functions_take_arguments_as_in_python() {
    let data: Value = serde_json::from_str(CASES).unwrap();
    let ctx = data["context"].as_object().unwrap();
    let scope = Scope { ctx, task: None, item: None, tasks: &NoTasks, keys: &OneKey };
    let cases = data["functions"].as_array().unwrap();
    assert!(cases.len() > 100);
    let mut wrong = Vec::new();
    for case in cases {
        let ours = evaluate(&case["template"], &scope);
        if ours.as_ref().ok() != case.get("text") {
            wrong.push(format!("{}\n   ours: {ours:?}\n   jinja2: {case}", case["template"]));
        }
    }
    assert!(wrong.is_empty(), "{} differ:\n{}", wrong.len(), wrong.join("\n"));
    let yaql = evaluate(&json!("<% to_json_string(dict(b => 1, a => 2), sortKeys => true) %>"), &scope);
    assert_eq!(yaql, Ok(json!("{\"a\": 2,\"b\": 1}")));
}
