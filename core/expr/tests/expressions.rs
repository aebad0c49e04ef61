//! Recorded expressions, arbitrary texts, and bounds.

use expr::workflow::{EvalError, NoTasks, Scope, evaluate, validate, variables};
use expr::{EmptyKeySource, workflow};
use proptest::prelude::*;
use serde_json::{Map, Value, json};

/// Number of recorded results that differ on purpose; `docs/reference/expressions.md` says why.
const DIFFERENT: usize = 6;

#[test]
fn recorded_expressions_give_what_the_reference_gives() {
    let Some(shared) = reference::folder() else { return };
    let (passed, failures) = test_support::expressions::run(&shared.join("data/orquesta/expressions"));
    assert!(passed > 0, "the recordings have no expressions");
    assert!(failures.len() <= DIFFERENT, "{passed} passed, these failed:\n{}", failures.join("\n"));
}

fn run(text: &str, ctx: &Value) -> Result<Value, EvalError> {
    let ctx = ctx.as_object().cloned().unwrap_or_else(Map::new);
    let scope = Scope { ctx: &ctx, task: None, item: None, tasks: &NoTasks, keys: &EmptyKeySource };
    evaluate(&json!(text), &scope)
}

#[test]
fn workflows_quote_values_for_the_shell() {
    for expression in ["<% shell_quote(ctx(x)) %>", "{{ shell_quote(ctx('x')) }}", "{{ ctx('x') | shell_quote }}"] {
        let line = run(&format!("echo {expression}"), &json!({"x": "a; id"}));
        assert_eq!(line.expect("it is an expression"), json!("echo 'a; id'"), "{expression}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_an_answer_or_an_error(text in ".{0,60}") {
        for wrapped in [text.clone(), format!("<% {text} %>"), format!("{{{{ {text} }}}}")] {
            let _ = run(&wrapped, &json!({"a": 1}));
            let _ = validate(&json!(wrapped));
            let _ = variables(&json!(wrapped));
            let _ = workflow::is_expression(&wrapped);
        }
    }

    #[test]
    fn any_row_of_tokens_is_an_answer_or_an_error(
        words in prop::collection::vec(prop::sample::select(vec![
            "1", "2.5", "'x'", "a", "$", "$x", "(", ")", "[", "]", "{", "}", ",", "=>", "->", ".", "?.", "+", "-",
            "*", "/", "mod", "not", "and", "or", "in", "=", "<", "=~", "ctx(l)", "len(", ".select(", ".where(",
            "range(5)", "let(", "switch(", "null", "true", ".orderBy(", "dict(", ".repeat(", "regex(",
        ]), 0..16)
    ) {
        let _ = run(&format!("<% {} %>", words.join(" ")), &json!({"l": [3, 1, {"a": null}]}));
    }
}

/// Checks that an evaluation fails in time and with a short message, on a thread with the stack size of the runtime's
/// threads.
fn bounded(text: &str) {
    let text = text.to_owned();
    let started = std::time::Instant::now();
    let thread = std::thread::Builder::new().stack_size(2 << 20);
    let result = thread.spawn(move || run(&text, &json!({}))).map(std::thread::JoinHandle::join);
    assert!(matches!(&result, Ok(Ok(Err(EvalError { message, .. }))) if message.len() < 200_000), "{result:?}");
    assert!(started.elapsed() < std::time::Duration::from_secs(30));
}

#[test]
fn results_that_hold_expressions_are_bounded() {
    let text = "<% ctx(x) %> <% str(ctx(x)) %> <% ctx(x) + '' %>";
    assert!(matches!(run(text, &json!({ "x": text })), Err(EvalError { .. })));
    let text = "{{ ctx('x') }} {{ ctx().x }}";
    assert!(matches!(run(text, &json!({ "x": text })), Err(EvalError { .. })));
}

#[test]
fn bare_words_of_a_switch_are_true() {
    let text = "<% switch($.n > 1 => many, $.n = 1 => one, default => none) %>".replace("$.n", "ctx(n)");
    for (n, expected) in [(2, "many"), (1, "one"), (0, "none")] {
        assert_eq!(run(&text, &json!({ "n": n })).unwrap(), json!(expected));
    }
}

#[test]
fn collections_are_computed_as_far_as_they_are_used() {
    for (text, expected) in [
        ("[1, 0].select(1 / $).first()", json!(1)),
        ("sequence(5).where($ mod 7 = 0).take(3)", json!([7, 14, 21])),
        ("[1, 0].any(1 / $ = 1)", json!(true)),
        ("let(ctx(l).select($ + 1)) -> [$.len(), $.sum(), $.first()]", json!([2, 5, 2])),
        ("[2, 1].orderBy($).thenByDescending(1 / 0)", json!([1, 2])),
    ] {
        assert_eq!(run(&format!("<% {text} %>"), &json!({"l": [1, 2]})).unwrap(), expected, "{text}");
    }
}

#[test]
fn items_pay_once_for_all_iterators_that_they_pass() {
    let text = "<% range(110000).select($ + 1).skip(1).take(200000).len() %>";
    assert_eq!(run(text, &json!({})), Ok(json!(109_999)));
}

#[test]
fn lists_that_leave_an_expression_are_no_keys() {
    for text in ["{[1] => 2}", "{[1].select($) => 2}", "set([1])", "[[1]].toSet()", "{a => 1}.items()"] {
        let error = run(&format!("<% {text} %>"), &json!({})).unwrap_err().to_string();
        assert!(error.contains("unhashable type: 'list"), "{text}: {error}");
    }
}

#[test]
fn functions_and_methods_are_apart() {
    for text in ["'a'.str()", "toUpper('a')", "[1].coalesce()", "select([1], $)", "'a'.escapeRegex()", "1.hex()"] {
        let error = run(&format!("<% {text} %>"), &json!({})).unwrap_err().to_string();
        assert!(error.contains("RegisteredException"), "{error}");
    }
    assert_eq!(run("<% [enumerate([a]), [a].enumerate(1)] %>", &json!({})).unwrap(), json!([[[0, "a"]], [[1, "a"]]]));
}

#[test]
fn first_variable_has_an_empty_name_too() {
    assert_eq!(run("<% [1, 2].unpack('', '$a') -> [$, $1, $a] %>", &json!({})), Ok(json!([1, 1, 2])));
}

#[test]
fn numbers_without_a_result_are_errors() {
    for text in ["pow(-1, 0.5)", "[].enumerate(start => ctx(nothing))"] {
        let error = run(&format!("<% {text} %>"), &json!({"nothing": null})).unwrap_err().to_string();
        assert!(error.contains("TypeError"), "{text}: {error}");
    }
    assert_eq!(run("<% pow(-1, 3.0) %>", &json!({})), Ok(json!(-1.0)));
}

#[test]
fn powers_have_a_modulus_as_in_python() {
    let powers = "<% [pow(3, 5, 7), pow(3, 5, -7), pow(-2, 3, 5), pow(2, -1, 7)] %>";
    assert_eq!(run(powers, &json!({})), Ok(json!([5, -2, 2, 4])));
    assert_eq!(run("<% pow(7, 90, 100000000000000000000) %>", &json!({})), Ok(json!(14566372120240027249_u64)));
    assert!(run("<% pow(2, -1, 4) %>", &json!({})).unwrap_err().to_string().contains("ValueError"));
}

#[test]
fn evaluation_is_bounded() {
    bounded("<% def(f, f($)) -> f(1) %>");
    bounded("<% range(1000000000) %>");
    bounded("<% range(100000).select(range(100000)).flatten() %>");
    bounded("<% sequence().select($ * 2) %>");
    bounded("<% sequence().toList().len() %>");
    bounded("<% generate(0, true, $ + 1) %>");
    bounded("<% range(1000).aggregate($1.select($), [1]) %>");
    bounded("<% range(1000).aggregate(let(x => $1) -> [1].select($x), 1) %>");
    bounded("<% range(1000).aggregate(let($1), 1) %>");
    bounded("<% let(a => range(100000)) -> $a.where($ in $a.select(0)) %>");
    bounded("<% 'x' * 1000000000000 %>");
    bounded("<% range(30).aggregate($1 + $1, 'xxxxxxxx') + 1 %>");
    bounded("<% range(100000).aggregate([$1]) %>");
    bounded("<% pow(10, 1000) %>");
    for copy in ["$a.toUpper()", "$a.trim()", "$a.replace(regex(y), z)"] {
        bounded(&format!("<% let(a => 'x' * 1000000) -> range(100).select({copy}.len()).sum() %>"));
    }
    bounded(&format!("<% {}1{} %>", "(".repeat(10_000), ")".repeat(10_000)));
    bounded(&format!("<% {}1 %>", "-".repeat(10_000)));
    bounded(&format!("<% 1{} %>", " + 1".repeat(10_000)));
    bounded(&format!("<% a{} %>", ".b".repeat(10_000)));
}
