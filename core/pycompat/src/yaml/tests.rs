use proptest::prelude::*;
use serde_json::json;

use super::*;

#[test]
fn plain_scalars_as_pyyaml_reads_them() {
    for (text, expected) in [
        ("yes", json!(true)),
        ("on", json!(true)),
        ("Off", json!(false)),
        ("y", json!("y")),
        ("0777", json!(511)),
        ("1_000", json!(1000)),
        ("0o17", json!("0o17")),
        ("0x1F", json!(31)),
        ("0b101", json!(5)),
        ("12:30:45", json!(45045)),
        ("1:30.5", json!(90.5)),
        ("2001-12-14", json!("2001-12-14")),
        ("2001-12-14 21:59:43.10 -05:00", json!("2001-12-14T21:59:43.100000-05:00")),
        ("2001-12-14 23:59:60", json!("2001-12-14 23:59:60")),
        ("1e3", json!("1e3")),
        ("1.0e+3", json!(1000.0)),
        ("1.5", json!(1.5)),
        ("-7", json!(-7)),
        ("~", json!(null)),
        ("NULL", json!(null)),
        ("'yes'", json!("yes")),
        ("\"a\\n\"", json!("a\n")),
        ("!!str 12", json!("12")),
        ("!!int \"3 \"", json!(3)),
        ("!!float ' 1.5'", json!(1.5)),
        ("1.2.3", json!("1.2.3")),
        ("-", json!([null])),
        ("", json!(null)),
        ("08", json!("08")),
    ] {
        assert_eq!(load(text), Ok(expected), "{text:?}");
    }
}

#[test]
fn mappings_merges_and_aliases() {
    let text = "base: &b {x: 1, y: 2}\nother:\n  <<: *b\n  y: 3\nlist: [*b, a]\n1: one\ntrue: t\nd: 1\nd: 2\n";
    let expected = json!({
        "base": {"x": 1, "y": 2}, "other": {"x": 1, "y": 3}, "list": [{"x": 1, "y": 2}, "a"],
        "1": "one", "true": "t", "d": 2,
    });
    assert_eq!(load(text), Ok(expected));
}

#[test]
fn errors_name_the_place() {
    let error = load("name: bad\n  runner_type: [\n").unwrap_err();
    assert!(error.line >= 2, "{error}");
    assert!(load("a: !python/object:os.system x").unwrap_err().message.contains("constructor"));
    assert!(load("--- a\n--- b\n").is_err());
}

#[test]
fn errors_of_missing_quotes_say_what_needs_them() {
    for value in
        ["{{ trigger.x }}", "{{ x }} and {{ y }}", "{{ x | join(', ') }}", "{% if x %}a{% endif %}", "[{{ x }}, b]"]
    {
        let error = load(&format!("a:\n  message: {value}\n")).unwrap_err().to_string();
        assert!(error.starts_with("line 2, ") && error.contains("starts with {{ or {% must be in quotes"), "{error}");
    }
    let error = load("cmd: echo hello: world\n").unwrap_err().to_string();
    assert!(error.ends_with("not allowed in this context (a value that contains \": \" must be in quotes)"), "{error}");
    for text in ["a: b\n c: d\n", "a: @b\n", "a: \"{{ x }}\" y\n"] {
        let error = load(text).unwrap_err().to_string();
        assert!(!error.contains("must be in quotes"), "{error}");
    }
}

#[test]
fn bombs_are_refused() {
    let mut text = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
    for level in 1..9 {
        let items = vec![format!("*a{}", level - 1); 10].join(", ");
        text.push_str(&format!("a{level}: &a{level} [{items}]\n"));
    }
    assert!(load(&text).unwrap_err().message.contains("limits.work_memory"));
    assert_eq!(load(&"[".repeat(1000)).unwrap_err().message, "nested deeper than 100 levels");
}

/// Values are dropped and written recursively, so aliases must not exceed the nesting limit either: the stack may be
/// small.
#[test]
fn aliases_do_not_nest_past_the_bound() {
    let mut text = String::from("- &a0 [x]\n");
    for level in 1..150 {
        text.push_str(&format!("- &a{level} {}*a{}{}\n", "[".repeat(90), level - 1, "]".repeat(90)));
    }
    assert!(load(&text).unwrap_err().message.contains("nested deeper"));
}

/// An anchor around the whole document would store a copy of all of it.
#[test]
fn nested_anchors_do_not_multiply_the_text() {
    let open: String = (0..90).map(|level| format!("&a{level} [")).collect();
    let text = format!("{open}{}{}", "x, ".repeat(20_000), "]".repeat(90));
    assert!(load(&text).unwrap_err().message.contains("limits.work_memory"));
}

#[test]
fn dumps_as_pyyaml() {
    for (value, text) in [
        (json!({"a": 1, "b": [1, {"c": null, "d": []}], "e": {}}), "a: 1\nb:\n- 1\n- c: null\n  d: []\ne: {}\n"),
        (json!({"s": "yes", "t": "a: b", "u": "", "v": "it's"}), "s: 'yes'\nt: 'a: b'\nu: ''\nv: it's\n"),
        (json!({"m": "a\nb\n"}), "m: 'a\n\n  b\n\n  '\n"),
        (json!({"u": "é"}), "u: \"\\xE9\"\n"),
        (json!({"f": 1.0, "g": 1e20, "h": 0.5}), "f: 1.0\ng: 1.0e+20\nh: 0.5\n"),
        (json!([[1, 2], {"x": {"y": 1}}]), "- - 1\n  - 2\n- x:\n    y: 1\n"),
        (json!("x"), "x\n...\n"),
        (json!([]), "[]\n"),
        (json!({"d": "2001-12-14", "n": "12", "o": "on"}), "d: '2001-12-14'\nn: '12'\no: 'on'\n"),
    ] {
        assert_eq!(dump(&value), text);
    }
}

#[test]
fn texts_are_quoted_where_they_would_read_as_something_else() {
    let style = Style { width: usize::MAX, ..Style::default() };
    for (text, expected) in [
        ("plain", "a: plain\n"),
        ("yes", "a: 'yes'\n"),
        ("1", "a: '1'\n"),
        ("1_000", "a: '1_000'\n"),
        ("12:30:45", "a: '12:30:45'\n"),
        ("0o7", "a: 0o7\n"),
        ("1.5", "a: '1.5'\n"),
        ("1e5", "a: 1e5\n"),
        ("2026-01-01", "a: '2026-01-01'\n"),
        ("a: b", "a: 'a: b'\n"),
        ("- x", "a: '- x'\n"),
        ("-x", "a: -x\n"),
        ("it's", "a: it's\n"),
        ("tab\there", "a: \"tab\\there\"\n"),
        ("x \ny", "a: \"x \\ny\"\n"),
        ("a\n  b\nc", "a: \"a\\n  b\\nc\"\n"),
        ("", "a: ''\n"),
    ] {
        assert_eq!(style.write(&json!({ "a": text })), expected, "{text:?}");
    }
}

fn any_json() -> impl Strategy<Value = Value> {
    let text = prop_oneof!["[ -~]{0,12}", "[a-z \n'\":#-]{0,150}", "\\PC{0,8}", any::<String>()];
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        (-1e6..1e6f64).prop_map(Value::from),
        text.clone().prop_map(Value::from),
    ];
    leaf.prop_recursive(4, 32, 5, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..5).prop_map(Value::from),
            prop::collection::vec((text.clone(), inner), 0..5)
                .prop_map(|entries| Value::Object(entries.into_iter().collect())),
        ]
    })
}

proptest! {
    #[test]
    fn yaml_dump_and_load_round_trip(value in any_json()) {
        let text = dump(&value);
        prop_assert_eq!(load(&text), Ok(value), "{}", text);
    }

    #[test]
    fn any_text_is_a_value_or_an_error(text in "\\PC{0,60}|[-:\\[\\]{}&*!|>'\"%@# \na-c0-9.]{0,60}") {
        let _ = load(&text);
    }
}

#[test]
fn quoted_scalars_may_stand_to_the_left() {
    let text = "a:\n  - b: '{{\n        x |\n  it''s }}'\n  - c: \"d\\\n e\\\"\n f\"\n";
    assert_eq!(load(text), Ok(json!({"a": [{"b": "{{ x | it's }}"}, {"c": "de\" f"}]})));
}

#[test]
fn flow_collections_to_the_left_of_their_parent_are_read() {
    for (text, expected) in [
        ("a:\n  b: {\n    \"x\": [1]\n}\nc: 2\n", json!({"a": {"b": {"x": [1]}}, "c": 2})),
        ("a:\n  - {\n  \"x\": \"]\"\n}\n  - 2\n", json!({"a": [{"x": "]"}, 2]})),
        (
            "a:\n  b:\n    [ # it's ]\n{ x: 'it''s }',\n y: b c\nd, z: \"\\\"}\n e\" },\n1\n]\n",
            json!({"a": {"b": [
                {"x": "it's }", "y": "b c d", "z": "\"} e"}, 1
            ]}}),
        ),
        (&format!("a:\n{0}b: {{\n\"ü\": 1\n}}\n", " ".repeat(200)), json!({"a": {"b": {"ü": 1}}})),
    ] {
        assert_eq!(load(text), Ok(expected), "{text}");
    }
    assert!(load("a:\n  b: {\n\"x\": 1\nc: 2\n").is_err());
}

#[test]
fn comments_need_no_space_before_them() {
    for (text, expected) in [
        ("a: [1, 2]# c", json!({"a": [1, 2]})),
        ("a: [# é ]\n  1,#\n  2]", json!({"a": [1, 2]})),
        ("a: {# c\n  b: \"x\"# d\n}#", json!({"a": {"b": "x"}})),
        ("a: x# no comment", json!({"a": "x# no comment"})),
    ] {
        assert_eq!(load(text), Ok(expected), "{text}");
    }
}

#[test]
fn block_scalars_end_as_their_text_ends() {
    for (text, expected) in [
        ("|\n  secret", "secret"),
        ("|\n  secret\n", "secret\n"),
        ("|\n  secret\n  ", "secret\n"),
        ("|\n  secret\n ", "secret\n"),
        ("|\r\n  a\r\n  b", "a\nb"),
        ("|+\n  a\n\n", "a\n\n"),
        ("|-\n  a\n", "a"),
        (">\n  a\n  b", "a b"),
        ("|\n  a\n# comment", "a\n"),
        ("&a |\n a", "a"),
    ] {
        assert_eq!(load(&format!("pw: {text}")), Ok(json!({"pw": expected})), "{text:?}");
    }
    assert_eq!(load("  a: |+\n\n  b: 1"), Ok(json!({"a": "\n", "b": 1})));
}

/// Versions of the parser differ in these. PyYAML rejects the last three.
#[test]
fn texts_that_released_versions_have_read_keep_their_values() {
    for (text, expected) in [
        ("k: |\n  x\n  ", json!("x\n")),
        ("k: |+1\n  ", json!(" ")),
        ("k: [>=1, |]\n", json!([">=1", "|"])),
        ("k: |\n  echo \u{1b}[0m\n", json!("echo \u{1b}[0m\n")),
        ("k: 1 # \u{9f}\n", json!(1)),
    ] {
        assert_eq!(load(text), Ok(json!({"k": expected})), "{text:?}");
    }
}

#[test]
fn later_merge_keys_win_and_earlier_mappings_of_a_list() {
    let base = "a: &a {x: 1, z: 0}\nb: &b {x: 2, y: 1}\nc:\n";
    for (merges, expected) in
        [("  <<: *a\n  <<: *b\n", r#"{"x":2,"z":0,"y":1}"#), ("  <<: [*a, *b]\n  z: 5\n", r#"{"x":1,"y":1,"z":5}"#)]
    {
        assert_eq!(load(&format!("{base}{merges}")).unwrap()["c"].to_string(), expected);
    }
}

#[test]
fn duplicate_keys_are_named_with_their_place() {
    let text = "a: 1\nb:\n  c: 1\n  c: 2\na: 3\n";
    assert_eq!(load_rejecting_duplicates(text).unwrap_err().to_string(), "line 4, column 3: found duplicate key \"c\"");
    let (value, duplicate) = load_with_duplicate(text).unwrap();
    assert_eq!((value, duplicate.is_some()), (json!({"a": 3, "b": {"c": 2}}), true));
    assert_eq!(load_rejecting_duplicates("- {a: 1}\n- {a: 1}\n"), Ok(json!([{"a": 1}, {"a": 1}])));
}

#[test]
fn unicode_is_kept_where_it_is_wanted() {
    assert_eq!(super::dump_unicode(&json!(["é", "ß: ü", "a\u{7}é😀"])), "- é\n- 'ß: ü'\n- \"a\\aé\\U0001F600\"\n");
    assert_eq!(super::dump(&json!(["é"])), "- \"\\xE9\"\n");
}
