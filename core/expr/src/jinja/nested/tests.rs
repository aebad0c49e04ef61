use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::render_nested;
use crate::params::render_live;
use crate::{Context, EmptyKeySource, render_text};

fn context(vars: &Value) -> Context<'_> {
    Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource }
}

/// Renders a parameter of the type `object`.
fn parameter(template: &Value, vars: &Value) -> Value {
    let [action, runner, given] = [json!({"p": {"type": "object"}}), json!({}), json!({"p": template})]
        .map(|value| value.as_object().unwrap().clone());
    let live = render_live([&action, &runner], &given, false, &context(vars));
    live.unwrap_or_else(|error| panic!("{template} with {vars}: {error}"))["p"].clone()
}

fn awkward_text() -> impl Strategy<Value = String> {
    const PIECES: &[&str] = &[
        "\"",
        "'",
        "\\",
        "\n",
        "\t",
        "\0",
        "n",
        "u0022",
        "é",
        "\u{e000},\u{e000}",
        "😀",
        "{{ 1 }}",
        "\", \"B\": \"",
        "', 'B': '",
        "}",
        " ",
    ];
    prop::collection::vec(prop::sample::select(PIECES), 0..6).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::with_cases(100) })]

    #[test]
    fn inserted_text_arrives_unchanged(x in awkward_text()) {
        let vars = json!({"x": x});
        for (template, expected) in [
            ("{{ x }}", "X"),
            ("{{x}}", "X"),
            ("\"{{x}}", "\"X"),
            ("a\\{{ x }}\"{{ x | safe }}", "a\\X\"X"),
            ("{{ x | json_escape }}", "X"),
            ("{{ x | json_escape ~ x }}", "XX"),
            ("{{ (x | tojson)[1:-1] }}", "X"),
            ("{% set y = x | json_escape %}{{ y }}{{ x }}", "XX"),
            ("{% set y %}{{ x }}{% endset %}{{ y }}", "X"),
            ("{% macro m(a) %}<{{ a }}>{% endmacro %}{{ m(x) }}", "<X>"),
            ("{% macro m() %}{{ caller() }}{% endmacro %}{% call m() %}{{ x }}{% endcall %}", "X"),
            ("{% filter string %}{{ x }}{% endfilter %}", "X"),
            ("{% filter json_escape %}{{ x }}{% endfilter %}", "X"),
            ("{% autoescape false %}{{ x }}{% endautoescape %}", "X"),
            (r"{{ [x, x] | join('\n') }}", "X\nX"),
            (r#"{{ '"' ~ x ~ '"' }}"#, "\"X\""),
            (r#"{{ x | replace('"', '\"') }}"#, "X"),
            (r"{{ x if true else '\n' }}", "X"),
        ] {
            let (template, expected) = (json!({"A": [template]}), json!({"A": [expected.replace('X', &x)]}));
            prop_assert_eq!(&parameter(&template, &vars), &expected, "{}", template);
            prop_assert_eq!(render_nested(&template, &context(&vars)), Ok(expected), "{}", template);
        }
        for template in [
            json!({"{{ x }}": [r#"{{ [x, x] | join('", "') }}"#]}),
json!({"{{ x }}": [r#"{{ [x, x] | join('", "') | string }}"#]}),
json!({"{{ x }}": [r#"{% set s = '","' %}{% set s = [x, x] | join(s) %}{{ s }}"#]}),
json!({"{{ x }}": ["{{ ([x, x] | tojson)[2:-2] }}"]}),
            json!(r#"{"{{ x }}": ["{{ x | json_escape }}", {{ x | to_json_string }}]}"#),
            json!(r#"{'{{ x }}': ['{{ [x, x] | join("', '") }}']}"#),
            json!(r#"{ {% if x %}"{% else %}"{% endif %}{{ x }}": ["{{ x }}", "{{ x }}"]}"#),
        ] {
            prop_assert_eq!(parameter(&template, &vars), json!({&x: [x, x]}), "{}", template);
        }
    }

    #[test]
    fn no_filter_lets_data_leave_its_string(x in awkward_text()) {
        for expression in [
            "[x, ', ', ': ', x] | json_escape", "(x | json_escape)[:3]", "x | json_escape | reverse", "x | to_json_string",
            "([x, x] | tojson)[1:-1]", r#"x | replace('n', '"')"#, r#"x | default('", "')"#, r"x ~ '\'", "[x]",
        ] {
            let rendered = parameter(&json!([format!("{{{{ {expression} }}}}"), "{{ x }}"]), &json!({"x": x}));
            prop_assert_eq!(&rendered, &json!([rendered[0].as_str(), x]), "{}", expression);
        }
    }
}

#[test]
fn templates_for_stackstorm_keep_their_values() {
    let vars = json!({"l": ["a", "b"], "csv": "a,b", "q": "a \"é\"\nb", "n": 5, "z": null});
    for template in [
        json!([r#"{{ l | join('", "') }}"#]),
        json!([r#"{{ '","'.join(l) }}"#]),
        json!([r#"{{ csv.split(',') | join('","') | upper }}"#]),
        json!([r#"{{ csv | regex_replace(', *', '", "') }}"#]),
        json!([r#"{{ (csv ~ ';c') | replace(',', '","') | replace(';', '","') }}"#]),
        json!([r#"{{ csv | replace(',', '", "') | replace(' ', '') | trim }}"#]),
        json!([r#"{{ [{'k': 1}, {'k': 2}] | join('","', attribute='k') }}"#]),
        json!([r#"{% set sep = '","' %}{{ l | join(sep) }}"#]),
        json!([r#"{{ z or '%s","%s' % (n, n) }}"#]),
        json!([r#"{{ l | join('","') | json_escape }}"#, r#"{{ l | join('","') | length }}"#]),
        json!({"k": r#"{{ csv | replace(',', '","x":"') | upper }}"#}),
        json!([r#"{{ csv | replace(',', '", "') }}"#]),
        json!([r#"{{ [q, q] | map('json_escape') | join('", "') }}"#]),
        json!([{"name": r#"{{ l | join('"}, {"name": "') }}"#}]),
        json!([r#"{% for a in l %}{{ a }}{{ '", "' if not loop.last }}{% endfor %}"#]),
        json!(["{% for a in l %}{{ a }}", "{% endfor %}end"]),
        json!({"a": "1{% if n > 9 %}", "b": "2{% endif %}"}),
        json!([r" {{- csv + '\t' + csv -}} ", r"{{ '%s\n' % n }}", r"{{ n ~ '\n' ~ z ~ true }}"]),
        json!(["{{ q | json_escape | trim }}", "{{ z | json_escape }}", "{{ l | to_json_string | json_escape }}"]),
        json!(["{{ q | replace('\n', '\\n') | replace('\"', '\\\"') }}"]),
        json!(["{% set a %}\"{{ n }}\"\n{% endset %}{{ a }}", "{% raw %}{{ \"a\" }}{% endraw %}"]),
        json!(["{{ l }}", "{{ z }}", "{{ n if z }}", "{# no #}"]),
        json!("[{{ n }}, {{ l }}, '{{ csv }}'{{ ', 1' if z }}]"),
        json!(r#"[{% for a in l %}"{{ a }}"{{ ',' if not loop.last }}{% endfor %}]"#),
    ] {
        let source = template.as_str().map_or_else(|| pycompat::json::dumps(&template), str::to_owned);
        let unescaped = pycompat::literal::parse_any(&render_text(&source, &context(&vars)).unwrap()).unwrap();
        assert_eq!(parameter(&template, &vars), unescaped, "{template}");
    }
}

#[test]
fn separators_between_quotes_of_the_text_are_text() {
    let vars = json!({"l": ["a", "b"], "d": {"a": "b"}});
    for template in [
        r#"Hosts "{{ l | join('", "') | truncate(80) }}" failed: 2"#,
        r#"Hosts "{{ l | join('", "') }}" failed: 2"#,
        r#"Hosts "{{ (l | join('", "'))[:3] }} "b" failed: 2"#,
        r#"Hosts "{% for a in l %}{{ a }}{{ '", "' if not loop.last }}{% endfor %}" failed: 2"#,
        r#"Hosts "{{ d | items | map('join', '": "') | join('", "') | replace(':', ',') }}" failed: 2"#,
        r#"{% set s = l | join('", "') | trim %}Hosts "{{ s }}" failed: 2"#,
        r#"{% set s %}"{{ l | join('", "') }}"{% endset %}Hosts {{ s }} failed: 2"#,
        r#"{% filter trim %}Hosts "{{ l | join('", "') }}" failed: 2{% endfilter %}"#,
        r#"{{ 'Hosts "' ~ l | join('", "') ~ '" failed: 2' }}"#,
        r#"{{ ('Hosts "' ~ l | join('", "') ~ '" failed: 2') | truncate(80) }}"#,
        r#"{{ 'Hosts "%s" failed: 2' % (l | join('", "')) }}"#,
        r#"{{ 'Hosts "{}" failed: 2'.format('", "'.join(l)) }}"#,
    ] {
        let text = r#"Hosts "a", "b" failed: 2"#;
        assert_eq!(parameter(&json!([template]), &vars), json!([text]), "{template}");
        assert_eq!(parameter(&json!({"k": template}), &vars), json!({"k": text}), "{template}");
    }
    for (template, expected) in [
        (json!([r#"5" {{ l | join('", "') | trim }}"#, r#"""#]), json!([r#"5" a"#, "b", r#"""#])),
        (json!([r#""x" {{ l | join('", "') | trim }} "y""#]), json!([r#""x" a"#, r#"b "y""#])),
        (json!([r#""{{ l[0] }}""#, r#"{{ l | join('", "') | trim }}"#]), json!([r#""a""#, "a", "b"])),
    ] {
        assert_eq!(parameter(&template, &vars), expected, "{template}");
    }
}

#[test]
fn separators_that_cannot_be_followed_are_errors() {
    let vars = json!({"l": ["a", "b"]});
    for template in [r#"{% set y %}{{ l | join('","') }}{% endset %}{{ y }}"#, r#"{{ (l | join('","'))[:3] }}"#] {
        let error = render_nested(&json!([template]), &context(&vars)).unwrap_err().to_string();
        assert!(error.contains("Make the whole value one expression"), "{template}: {error}");
    }
    assert_eq!(parameter(&json!({"k": r#"{{ l | join('","') | upper }}"#}), &vars), json!({"k": "A\",\"B"}));
}

#[test]
fn undefined_values_are_errors() {
    for template in ["{{ o.a }}", r"{{ o.a | join('\n') }}", "{% set y %}{{ o.a }}{% endset %}"] {
        let error = render_nested(&json!([template]), &context(&json!({"o": {}}))).unwrap_err();
        assert_eq!(error.to_string(), "'dict object' has no attribute 'a'", "{template}");
    }
}
