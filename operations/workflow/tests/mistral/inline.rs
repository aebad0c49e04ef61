//! Warnings about inline parameters that Mistral's syntax drops.

use serde_json::{Value, json};
use workflow::mistral::{Workbook, convert, inline_warnings, inspect};

fn document(task: Value) -> Value {
    json!({"version": "2.0", "acme.flow": {"output": {"done": true}, "tasks": {"t": task}}})
}

fn warnings(document: &Value) -> Vec<String> {
    let warnings = inline_warnings(document).into_iter();
    warnings.map(|warning| format!("{}: {}", warning.spec_path.unwrap(), warning.message)).collect()
}

#[test]
fn unquoted_parameter_is_dropped_with_a_warning_and_a_note() {
    let document = document(json!({"action": r#"core.local cmd="ls" cwd=/tmp"#}));
    let message = r#"The inline parameter "cwd" is ignored: put its value in quotes."#;
    assert_eq!(Workbook::read(&document).workflows["acme.flow"].tasks["t"].input, json!({"cmd": "ls"}));
    assert_eq!(inspect(&document), []);
    assert_eq!(warnings(&document), [format!("acme.flow.tasks.t.action: {message}")]);
    assert_eq!(convert(&document)[0].notes, [("tasks.t.action".to_owned(), message.to_owned())]);
}

#[test]
fn misread_parameters_are_found_wherever_they_can_be_written() {
    for (task, expected) in [
        (json!({"action": "a.b cwd=/tmp?x= n=1"}), r#"action: The inline parameter "cwd" is"#),
        (json!({"action": "a.b host=10.0.0.1"}), r#"action: The end of the inline parameter "host" is"#),
        (json!({"action": "a.b n=1", "input": {"m": 2}}), "action: The inline parameters are ignored"),
        (json!({"workflow": "other n=1,who=me"}), r#"workflow: The inline parameter "who" is"#),
        (json!({"retry": "count=3 delay=1 break-on=never"}), r#"retry: The inline parameter "break-on" is"#),
        (json!({"on-error": ["fail msg=full"]}), r#"on-error: The inline parameter "msg" is"#),
        (json!({"on-error": [{"fail(msg=full)": "<% $.a=b %>"}]}), r#"on-error: The inline parameter "msg" is"#),
    ] {
        let found = warnings(&document(task));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].starts_with(&format!("acme.flow.tasks.t.{expected}")), "{found:?}");
    }
    let workbook = json!({"workflows": {}, "actions": {"list": {"base": "core.local cmd='ls' cwd=/tmp"}}});
    let expected = r#"actions.list.base: The inline parameter "cwd" is ignored: put its value in quotes."#;
    assert_eq!(warnings(&workbook), [expected]);
}

#[test]
fn well_formed_parameters_cause_no_warning() {
    for task in [
        json!({"action": r#"a.b cmd="X=y ls", n=-1; f=0.5 on=true none=null list=["a=b"]"#}),
        json!({"action": "a.b x=<% $.a=b %> y={{ f(c=d) }}\n"}),
        json!({"action": "<% switch($.a=b => 'a.b') %> n=1"}),
        json!({"retry": "count=3 delay=1 break-on=<% $.done %>", "on-error": "fail(msg='a=b')"}),
    ] {
        assert_eq!(warnings(&document(task)), [""; 0]);
    }
}
