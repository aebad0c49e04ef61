use serde_json::{Value, json};

use super::*;
use crate::OwnedPrincipal;

fn ana(form: Form) -> Marks {
    Marks::whole(Chooser::Restricted(OwnedPrincipal::parse("ana")), form)
}

#[test]
fn schema_permits_only_what_it_spells_out() {
    let [listed, permitted, checked] = [Marks::default(), ana(Form::Permitted(Signs::default())), ana(Form::Set)];
    let with = |signs| ana(Form::Permitted(Signs::of_text(signs)));
    for (schema, value, expected) in [
        (json!({"enum": ["-f"]}), json!("-f"), &listed),
        (json!({}), json!(true), &listed),
        (json!({}), json!(7), &permitted),
        (json!({"pattern": "^--[a-z]+$"}), json!("--force"), &permitted),
        (json!({"pattern": "^--[a-z-]+$"}), json!("--dry-run"), &permitted),
        (json!({"pattern": r"\w+; \w+\.txt"}), json!("a; b.txt"), &permitted),
        (json!({"pattern": "^[a-z-]+$"}), json!("my-app"), &permitted),
        (json!({"pattern": "^[a-z-]+$"}), json!("--version"), &with("-")),
        (json!({"pattern": "^[a-z./]+$"}), json!("../key"), &with("./")),
        (json!({"pattern": r"^[\w .;]+$"}), json!("a; id"), &checked),
        (json!({"pattern": r"^(\w|\s)+$"}), json!("a\nid"), &checked),
        (json!({"pattern": r"^[\x20-\x7e]+$"}), json!("$(id)"), &checked),
        (json!({"items": {"pattern": "^-[a-z]$"}}), json!(["-f", "-v"]), &permitted),
        (json!({"pattern": "^[a-z]+"}), json!("a;id"), &checked),
        (json!({"pattern": "^[a-z]+$"}), json!("a\n"), &checked),
        (json!({"pattern": "^/.*$"}), json!("/tmp;id"), &checked),
        (json!({"pattern": r"^\S+$"}), json!("a;id"), &checked),
        (json!({"pattern": "^[^ ]+$"}), json!("a;id"), &checked),
        (json!({}), json!({"ansible_port": 22}), &checked),
        (json!({"items": {"choices": ["a"]}}), json!(["a;id"]), &checked),
    ] {
        assert_eq!(&ana(Form::Set).permitted(&schema, &value), expected, "{value} in {schema}");
    }
}

#[test]
fn schema_permits_each_property_by_itself() {
    let schema = json!({"properties": {"mode": {"enum": ["-f"]}, "note": {"type": "string"}}});
    let marks = ana(Form::Set).permitted(&schema, &json!({"mode": "-f", "note": "a", "other": true}));
    assert_eq!(marks.member("mode"), Marks::default());
    assert_eq!(marks.member("note"), ana(Form::Set));
    assert!(marks.covers_key("other") && !marks.covers_key("note"));
}

#[test]
fn mark_that_does_not_fit_covers_the_whole_value() {
    let mut command = Composition::default();
    command.push_text("echo ", &Marks::default());
    command.push(&"a;".into(), &ana(Form::Passed));
    let marks = command.into_marks("echo a;").unwrap();
    let spans = |text| Vec::from_iter(marks.spans(text).into_iter().map(|span| (span.range, span.form)));
    assert_eq!(spans("echo a;"), [(5..7, Form::Passed)]);
    assert_eq!(spans("a; echo a;"), [(0..10, Form::Computed(Signs::ALL))]);
    assert_eq!(marks.computed(Some(&Value::from("echo a;"))), ana(Form::Computed(Signs::of_text(";"))));
}

#[test]
fn variable_keeps_the_marks_of_each_of_its_values() {
    let mut marks = WorkflowMarks::default();
    marks.assign("x", Some("given"), ana(Form::Passed));
    assert_eq!(marks.variable("x", Some("given")), ana(Form::Passed));
    assert_eq!(marks.variable("x", Some("the author's")), Marks::default());
    for number in 0..100 {
        marks.assign("x", Some(&number.to_string()), ana(Form::Passed));
    }
    assert_eq!(marks.variable("x", Some("given")), ana(Form::Passed));
    assert!(json!(marks).to_string().len() < 2_000);
}
