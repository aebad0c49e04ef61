//! The templates of steps: what they refuse to order, what `default` covers, and what is known before they run.

use std::rc::Rc;

use expr::EmptyKeySource;
use expr::workflow::steps::{Mistake, Type, review};
use expr::workflow::{Dialect, Scope, Tasks, evaluate};
use model::{Json, Object};
use serde_json::{Value, json};

/// A run with its parameters and steps.
#[derive(Debug)]
struct Run(Dialect);

impl Tasks for Run {
    fn dialect(&self) -> Dialect {
        self.0
    }

    fn variable(&self, name: &str) -> Option<Json> {
        let parameters = json!({"tag": null, "other": null, "count": 5, "empty": "", "which": "build", "item": null});
        parameters.get(name).map(Json::from)
    }

    fn steps(&self, _: Option<&[String]>) -> Json {
        let used = json!({"status": "succeeded", "stdout": "5", "return_code": 0, "files": {"a": "file"}});
        Json::from(json!({
            "used": used,
            "build": {"status": "skipped"},
            "later": {"status": "not_started"},
            "call": {"status": "succeeded", "result": {"id": null}},
            "each": {"status": "failed", "results": [used, {"status": "not_started"}]},
        }))
    }

    fn status(&self, _: &str, _: u32) -> Option<String> {
        None
    }

    fn record(&self, _: &str, _: u32) -> Option<Json> {
        None
    }
}

/// A text without a tag is the inside of one.
fn template(text: &str) -> String {
    if text.contains("{{") || text.contains("{%") { text.to_owned() } else { format!("{{{{ {text} }}}}") }
}

fn outcome_in(dialect: Dialect, text: &str) -> Result<Value, String> {
    let scope = Scope { ctx: &Object::new(), task: None, item: None, tasks: &Run(dialect), keys: &EmptyKeySource };
    evaluate(&template(text).into(), &scope).map_err(|error| error.to_string())
}

fn assert_results(cases: &[(&str, Value)]) {
    let found = cases.iter().map(|(text, expected)| (text, outcome_in(Dialect::Steps, text), expected));
    let wrong = Vec::from_iter(found.filter(|(_, found, expected)| found.as_ref() != Ok(*expected)));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

fn assert_errors(texts: &[&str], part: &str) {
    let found = texts.iter().map(|text| (text, outcome_in(Dialect::Steps, text)));
    // The message begins with the template.
    let has_part = |error: &String| error.rsplit_once("\": ").is_some_and(|(_, reason)| reason.contains(part));
    let wrong = Vec::from_iter(found.filter(|(_, found)| !found.as_ref().is_err_and(has_part)));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn only_a_number_is_ordered_against_a_number() {
    let in_any_workflow = [
        "'5' > 90",
        "90<='5'",
        "none < 3",
        "1 < 2 < '3'",
        "1 == 1 >= '0'",
        "not '5' < 1.5",
        "'5' is gt(90)",
        "'5' is lessthan 90",
        "['5'] | select('>', 90) | list",
        "[{'a': none}] | rejectattr('a', 'le', 90) | list",
        "[1, '2'] | sort",
        "[1, 2, none] | min",
        "[{'a': {'b': 1} }, {}, {'a': {'b': '2'} }] | max(attribute='a.b')",
        "[{'a': 1, 'b': 1}, {'a': 1, 'b': '2'}] | sort(attribute='a, b')",
        "{'a': 1, 'b': '2'} | dictsort(by='value')",
        "'1.10'.split('.') > [1, 9]",
        "{% for n in ['5'] if n > 90 %}{% endfor %}",
        "{% macro m(n) %}{% if n > 90 %}{% endif %}{% endmacro %}{{ m('5') }}",
    ];
    assert_errors(&in_any_workflow, "| int");
    assert_errors(&["steps.used.stdout > 90", "tag < 3", "full: {{ count > steps.used.stdout | trim }}"], "| int");
    assert_errors(&["steps.each.results > 3"], "| length");
    assert_errors(&["steps.build.return_code > 0"], "no attribute 'return_code'");
    for text in in_any_workflow {
        assert!(outcome_in(Dialect::Orquesta, text).is_ok(), "{text}");
    }
}

#[test]
fn other_comparisons_keep_their_results() {
    assert_results(&[
        ("steps.used.stdout | int > 90", json!(false)),
        ("1 < count <= 5.0", json!(true)),
        ("9 < count < 'never evaluated'.missing.member", json!(false)),
        ("(1 < 2) > (count < -1)", json!(true)),
        ("'a' < ('b' if count > 1 else 0)", json!(true)),
        ("'10' < '9' and tag < 'a'", json!(true)),
        ("steps.used.stdout == 5 or tag == 0", json!(false)),
        ("tag is not none and tag > 3", json!(false)),
        ("[1, 'a'] < [2, 0]", json!(true)),
        ("[2, true, 1.5] | sort", json!([true, 1.5, 2])),
        ("steps.each.results | max(attribute='return_code') | length", json!(4)),
        ("{% set l = [1, 2] %}{{ 0 < l.pop() < 3 }} {{ l }} a > b", json!("True [1] a > b")),
        (&["count > 1"; 140].join(" and "), json!(true)),
    ]);
}

#[test]
fn default_covers_whatever_is_read_from_a_step_that_did_not_run() {
    let operands = [
        "steps.build.stdout",
        "steps.build.files['ui.gz']",
        "steps['later']['result'].body.ids[0]",
        "steps[which].files.a",
        "steps.build.files.get('a')",
        "steps.build.results[0].stdout",
        "steps.build.stdout[:7]",
        "steps.build.stdout.split(',')",
        "steps.build.stdout | trim | int",
        "(steps.build.stdout | from_json_string).id",
        "from_json_string(steps.build.stdout).id",
        "('v' ~ steps.used.stdout ~ steps.build.stdout)",
        "(steps.build.succeeded + steps.build.failed)",
        "steps.build.results | map(attribute='stdout') | list",
        "steps.each.results[-1].files.a",
        "steps.build.files.a | default(steps.later.files.a)",
    ];
    for operand in operands {
        assert_results(&[
            (&format!("{operand} | default('x')"), json!("x")),
            (&format!("<{{{{{operand}|d(default_value='x')|upper}}}}>"), json!("<X>")),
            (&format!("{operand} is defined"), json!(false)),
            (&format!("1 if {operand} is not defined else 2"), json!(1)),
        ]);
    }
    assert_results(&[
        ("steps.used.files.a | default(steps.build.files.a)", json!("file")),
        ("steps.used.stdout | int | default(0) > 4", json!(true)),
        ("steps.build.stdout | default('7') | int | default(0)", json!(7)),
        ("steps.build.status | upper | default('x')", json!("SKIPPED")),
        ("[steps.build.stdout, steps.used.stdout] | select('defined') | list | default([])", json!(["5"])),
        ("{% for one in steps.each.results %}{{ one.files.a | default('-') }}{% endfor %}", json!("file-")),
    ]);
    assert_errors(&["steps.build.files.a", "a{{ steps.build.stdout | default(steps.later.files.a) }}"], "didn't run");
    // A misspelled member of a step that has run is still an error.
    assert_errors(&["steps.call.result.bdy.id | default('')"], "bdy");
}

#[test]
fn default_covers_a_parameter_without_a_value() {
    assert_results(&[
        ("tag | default('latest')", json!("latest")),
        ("app:{{ tag | default('latest') }}", json!("app:latest")),
        ("tag | default([])", json!([])),
        ("tag | upper | default('x')", json!("x")),
        ("tag.a.b | default(1)", json!(1)),
        ("tag | default(other) | default('x')", json!("x")),
        ("tag | default(3) > 2", json!(true)),
        ("{% set tag = tag | d('x') %}{{ tag }}", json!("x")),
        ("tag | default(other)", json!(null)),
        ("count | default(1)", json!(5)),
        ("empty | default('x')", json!("")),
        ("(tag or 'a') | default('x')", json!("a")),
        ("tag is defined and tag is none", json!(true)),
        ("app:{{ tag }}", json!("app:None")),
        // A null in data is a value.
        ("steps.call.result.id | default('x')", json!(null)),
        ("item | default('x')", json!(null)),
        ("{% for one in [none] %}{{ one | default('x') }}{% endfor %}", json!("None")),
    ]);
}

fn variable(name: &str) -> Type {
    let script = || Type::record([("stdout", Type::Text), ("return_code", Type::Number)]);
    match name {
        "steps" => Type::record([("used", script()), ("each", Type::record([("results", Type::list(script()))]))]),
        "tag" => Type::Optional(Rc::new(Type::Text)),
        "keep" => Type::Optional(Rc::new(Type::Number)),
        "hosts" => Type::list(Type::Text),
        "force" => Type::Boolean,
        _ => Type::Unknown,
    }
}

#[test]
fn mistakes_are_found_from_the_types() {
    let cases: [(Option<Mistake>, &[&str]); 9] = [
        (
            Some(Mistake::OrdersText),
            &[
                "steps.used.stdout > 90",
                "1 < 2 <= steps['used'].stdout | trim",
                "steps.used.stdout | default(0) is ge(hosts | length)",
                "steps.used.stdout.split()[0] > -1",
                "steps.each.results | selectattr('stdout', '>', 90) | list",
                "steps.each.results | map(attribute='stdout') | max > 90",
                "hosts | reject('lt', 1)",
                "{% for one in steps.each.results if one.stdout > 1 %}{% endfor %}",
            ],
        ),
        (Some(Mistake::OrdersCollection), &["hosts > 3"]),
        (Some(Mistake::OrdersUnset), &["keep > 0", "force and 0 < keep"]),
        (Some(Mistake::OrdersDigits), &["steps.used.stdout > '90'"]),
        (
            Some(Mistake::NeverEqual),
            &["steps.used.stdout == 0", "steps.used.return_code != '0'", "tag == true", "tag not in [1, 2]"],
        ),
        (Some(Mistake::PrintsUnset), &["app:{{ tag }}", "'app:' ~ tag", "tag | upper", "{{ tag | d('a') }}{{ tag }}"]),
        (Some(Mistake::PrintsBoolean), &["--force={{ force }}"]),
        (Some(Mistake::AlwaysDefined), &["tag is defined", "{% if tag is not defined %}{% endif %}"]),
        (
            None,
            &[
                "tag",
                "{{ tag }}\n",
                "force",
                "steps.used.stdout | int > 90",
                "steps.used.stdout | from_json_string > 90",
                "steps.each.results | map(attribute='stdout') | map('int') | max > 90",
                "unknown > 90 and unknown == 'a'",
                "keep and keep > 0",
                "keep | default(0) > 0",
                "keep | default('') == ''",
                "'a' in tag",
                "tag is defined and tag",
                "a{{ tag or '' }}{{ tag | upper | default('') }}{{ ':' ~ tag if tag else '' }}{{ force | lower }}",
                "{% if tag %}:{{ tag }}{% endif %}",
                "{% set tag = tag | int %}{{ tag > 1 }}",
                "{{ tag >",
            ],
        ),
    ];
    for (expected, texts) in cases {
        for text in texts {
            let remarks = review(&template(text), &variable).remarks;
            let found = Vec::from_iter(remarks.iter().map(|remark| remark.mistake));
            assert_eq!(found, Vec::from_iter(expected), "{text}");
        }
    }
}
