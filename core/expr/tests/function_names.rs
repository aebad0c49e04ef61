//! The functions that Squall adds to workflows leave their names to the variables of templates.

use expr::EmptyKeySource;
use expr::workflow::{NoTasks, Scope, evaluate};
use serde_json::{Value, json};

fn render(text: &str) -> Result<Value, String> {
    let ctx = model::Object::new();
    let scope = Scope { ctx: &ctx, task: None, item: None, tasks: &NoTasks, keys: &EmptyKeySource };
    evaluate(&json!(text), &scope).map_err(|error| error.message)
}

#[test]
fn added_function_is_undefined_unless_it_is_called() {
    for name in ["outcome", "config", "callback_url"] {
        for text in [
            "{% if false %}{% set NAME = 'bad' %}{% endif %}{{ NAME | default('ok') }}",
            "{% if true %}{% set NAME = 'ok' %}{% endif %}{{ NAME }}",
            "{{ 'NAME()' if NAME is defined else 'ok' }}",
            "{% macro show(value) %}{{ value }}{% endmacro %}{{ show(NAME | default('ok')) }}",
        ] {
            assert_eq!(render(&text.replace("NAME", name)), Ok(json!("ok")), "{name}: {text}");
        }
    }
    for text in ["{{ outcome () }}", "{% set read = outcome %}{{ read() }}"] {
        let error = render(text).unwrap_err();
        assert!(error.contains("has a value only while"), "{error}");
    }
}
