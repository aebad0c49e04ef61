use std::collections::HashMap;
use std::time::Instant;

use model::Scope;
use serde_json::json;

use super::engine::BASE;
use super::limits::{DEADLINE, begin_rendering};
use super::*;
use crate::keys::{DecryptError, EmptyKeySource, FetchedKeys, KeyLookup, KeyRequest};

#[derive(Debug, Default)]
struct Table(HashMap<String, String>);

impl KeySource for Table {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        match self.0.get(&format!("{}.{}", request.scope.as_str(), request.name)) {
            Some(value) => KeyLookup::Value { value: value.clone(), secret: false },
            None => KeyLookup::Absent,
        }
    }

    fn decrypt(&self, ciphertext: &str) -> Result<String, DecryptError> {
        ciphertext
            .strip_prefix("enc:")
            .map(str::to_owned)
            .ok_or_else(|| DecryptError::InvalidCiphertext { reason: "bad HMAC".to_owned() })
    }
}

fn table(pairs: &[(&str, &str)]) -> Table {
    Table(pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect())
}

fn text(template: &str, vars: Value, keys: &dyn KeySource) -> Result<String, RenderError> {
    render_text(template, &Context { vars: vars.as_object().unwrap(), keys })
}

#[test]
fn plain_text_is_left_alone() {
    assert_eq!(text("no } template { at all %}", json!({}), &EmptyKeySource).unwrap(), "no } template { at all %}");
}

#[test]
fn adjacent_strings_are_one() {
    for (template, expected) in [
        ("{{ 'a' \"b'\" 'c' | upper }}", "AB'C"),
        ("{{ '%s' '-' % 1 }}", "1-"),
        ("{{ '%s' % 'a' 'b' }}", "ab"),
        ("{{ 'b' in 'a' 'b' }}", "True"),
    ] {
        assert_eq!(text(template, json!({}), &EmptyKeySource).unwrap(), expected, "{template}");
    }
}

#[test]
fn undefined_in_the_words_of_jinja() {
    let vars = json!({"d": {"a": {"b": 1}}, "l": [1], "s": "x", "n": null});
    for (template, message) in [
        ("{{ nope }}", "'nope' is undefined"),
        ("{{ nope.x }}", "'nope' is undefined"),
        ("{{ d.nope }}", "'dict object' has no attribute 'nope'"),
        ("{{ d.a.nope }}", "'dict object' has no attribute 'nope'"),
        ("{{ d['nope'] }}", "'dict object' has no attribute 'nope'"),
        ("{{ d.nope.x }}", "'dict object' has no attribute 'nope'"),
        ("{{ l[3] }}", "list object has no element 3"),
        ("{{ s.nope }}", "'str object' has no attribute 'nope'"),
        ("{{ n.nope }}", "'None' has no attribute 'nope'"),
        ("{{ d.a.b.c }}", "'int object' has no attribute 'c'"),
        ("{% if nope %}x{% endif %}", "'nope' is undefined"),
        ("{% for x in nope %}x{% endfor %}", "'nope' is undefined"),
        ("{{ nope | upper }}", "'nope' is undefined"),
        ("{{ s | nofilter }}", "No filter named 'nofilter'."),
    ] {
        assert_eq!(
            text(template, vars.clone(), &EmptyKeySource),
            Err(RenderError::Template(message.into())),
            "{template}"
        );
    }
    assert_eq!(text("{{ nope | default('d') }}", vars.clone(), &EmptyKeySource).unwrap(), "d");
    // An explicit `none` is a valid default.
    for (template, expected) in [
        ("{{ nope | default(none) is none }}", "True"),
        ("{{ nope | default(default_value=None) }}", "None"),
        ("{{ '' | default(none, true) }}", "None"),
        ("{{ nope | default }}", ""),
    ] {
        assert_eq!(text(template, vars.clone(), &EmptyKeySource).unwrap(), expected, "{template}");
    }
    assert_eq!(text("{{ nope is defined }}", vars, &EmptyKeySource).unwrap(), "False");
    assert!(matches!(text("{{ unbalanced", json!({}), &EmptyKeySource), Err(RenderError::Syntax(_))));
}

#[test]
fn types_are_kept_on_request() {
    let vars = json!({"l": [1, {"a": null}], "n": 5, "t": "7"});
    let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
    let template =
        json!({"l": "{{ l }}", "n": ["{{n}}", "{{ n }} x", "{{ t }}"], "{{ n }}": "{{ n + 1 }}", "p": "plain"});
    let expected = json!({"l": [1, {"a": null}], "n": [5, "5 x", "7"], "{{ n }}": 6, "p": "plain"});
    assert_eq!(render(&template, &context).unwrap(), expected);
    assert_eq!(render(&json!("{{ nope }}"), &context), Err(RenderError::Template("'nope' is undefined".to_owned())));
}

#[test]
fn values_are_quoted_for_the_shell() {
    let vars = json!({"name": "it's; id", "none": null, "n": 7, "files": "*.log 'my file' $(id)", "open": "it's"});
    for (template, expected) in [
        ("echo {{ name | shell_quote }}", r#"echo 'it'"'"'s; id'"#),
        ("{{ 'plain' | shell_quote }} {{ none | shell_quote }} {{ n | shell_quote }}", "plain '' 7"),
        ("{{ [1, 'a b'] | map('shell_quote') | join(' ') }}", "1 'a b'"),
        ("rm {{ files | shell_words }}{{ none | shell_words }}", "rm *.log 'my file' '$''('id')'"),
    ] {
        assert_eq!(text(template, vars.clone(), &EmptyKeySource).as_deref(), Ok(expected), "{template}");
    }
    let error = text("{{ open | shell_words }}", vars, &EmptyKeySource).unwrap_err();
    assert_eq!(error, RenderError::Template("a quote is not closed: it's".to_owned()));
}

#[test]
fn datastore() {
    let keys = table(&[
        ("st2kv.system.foo", "bar"),
        ("st2kv.system.num", "7"),
        ("st2kv.system.a.b", "dotted"),
        ("st2kv.system.x-y", "dash"),
        ("st2kv.system.obj", "{\"k\": 1}"),
        ("st2kv.user.mine", "me"),
        ("st2kv.system.secret", "enc:plain"),
        ("st2kv.system.broken", "zzz"),
    ]);
    for (template, expected) in [
        ("{{ st2kv.system.foo }}", "bar"),
        ("pre{{ st2kv.system.foo }}post", "prebarpost"),
        ("{{ st2kv.system.num | int + 1 }}", "8"),
        ("{{ st2kv.system.a.b }}", "dotted"),
        ("{{ st2kv.system['x-y'] }}", "dash"),
        ("{{ st2kv.system['a.b'] }}", "dotted"),
        ("{{ st2kv.system[k] }}", "bar"),
        ("{{ st2kv.system.missing }}", ""),
        ("{{ st2kv.user.mine }}", "me"),
        ("{{ (st2kv.system.obj | from_json_string).k }}", "1"),
        ("{{ st2kv.system.foo | upper }}", "BAR"),
        ("{{ st2kv('system.foo') }}", "bar"),
        ("{{ st2kv('foo') }}", "bar"),
        ("{{ st2kv.system.secret | decrypt_kv }}", "plain"),
        ("{% if st2kv.system.foo == 'bar' %}yes{% endif %}", "yes"),
        ("{{ 'enc:direct' | decrypt_kv }}", "direct"),
    ] {
        assert_eq!(text(template, json!({"k": "foo"}), &keys).as_deref(), Ok(expected), "{template}");
    }
    for (template, expected) in [
        ("{{ st2kv.system.broken | decrypt_kv }}", "bad HMAC"),
        (
            "{{ st2kv.system.none | decrypt_kv }}",
            "Referenced datastore item \"st2kv.system.none\" doesn't exist or it contains an empty string",
        ),
    ] {
        let error = text(template, json!({}), &keys).unwrap_err();
        assert_eq!(error, RenderError::Template(expected.to_owned()), "{template}");
    }
}

#[test]
fn unknown_keys_are_told_together() {
    let value = KeyLookup::Value { value: "1".to_owned(), secret: false };
    let mut keys = FetchedKeys::default();
    keys.extend([(KeyRequest { scope: Scope::System, name: "a".to_owned() }, value)]);
    let rendered = text("{{ st2kv.system.a }}{{ st2kv.system.b }}{{ st2kv.user[k] }}", json!({"k": "c"}), &keys);
    assert!(rendered.is_err());
    let wanted = [
        KeyRequest { scope: Scope::System, name: "b".to_owned() },
        KeyRequest { scope: Scope::User, name: "c".to_owned() },
    ];
    assert_eq!(keys.take_missing(), wanted);
}

#[test]
fn work_and_output_are_limited() {
    for template in [
        "{% for a in range(100000) %}{% for b in range(100000) %}x{% endfor %}{% endfor %}",
        "{{ 'x' * 2000000000 }}",
        "{% set ns = namespace(x='x') %}{% for a in range(64) %}{% set ns.x = ns.x ~ ns.x %}{% endfor %}{{ ns.x }}",
        "{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}",
        "{{ '%1000000000d' % 5 }}",
        "{{ range(90000) | map('center', width=60000) | list | length }}",
    ] {
        let error = text(template, json!({}), &EmptyKeySource).unwrap_err();
        assert!(matches!(error, RenderError::Limit(_) | RenderError::Template(_)), "{template}: {error}");
    }
    let long = format!("{{{{ x }}}}{}", "x".repeat(2 << 20));
    assert!(matches!(text(&long, json!({"x": 1}), &EmptyKeySource), Err(RenderError::Limit(_))));
}

#[test]
fn names_are_found_whatever_the_text_around_them() {
    let vars = json!({"version": "1.2.3", "sha": "0123456789", "l": [1, 2, 3], "d": {"a": {"b": "x"}}, "host": "web"});
    for (template, expected) in [
        ("echo \"{{ version[:3] }}\"", "echo \"1.2\""),
        ("It's {{ sha[:7] }}", "It's 0123456"),
        ("{# isn't #}{{ sha[:2] }}", "01"),
        ("{% raw %}'{% endraw %}{{ sha[:2] }}", "'01"),
        ("{ \" } {{ l[1:] }}", "{ \" } [2, 3]"),
        ("{{ d['a'].b[host | length - 3:] }}", "x"),
        ("{% set host = host | upper %}{{ host }}", "WEB"),
        ("{% for host in [host] %}{{ host }}{% endfor %}", "web"),
        ("{% with host = host ~ '1' %}{{ host }}{% endwith %}{{ host }}", "web1web"),
        ("{% if l %}{% set host = 'db' %}{% endif %}{{ host }}", "db"),
        ("{% if not l %}{% set host = 'db' %}{% endif %}{{ host }}", "web"),
        ("{% macro m(host) %}{{ host }}{{ version }}{% endmacro %}{{ m('a') }}", "a1.2.3"),
        ("{{ '{{' ~ host ~ '}}' }}", "{{web}}"),
    ] {
        assert_eq!(text(template, vars.clone(), &EmptyKeySource).as_deref(), Ok(expected), "{template}");
    }
}

#[test]
fn names_of_the_engine_belong_to_users() {
    for name in ["debug", "now", "randrange"] {
        assert_eq!(text(&format!("{{{{ {name} }}}}"), json!({}), &EmptyKeySource), {
            Err(RenderError::Template(format!("'{name}' is undefined")))
        });
        let flag = format!("run{{% if {name} %}} --{name}{{% endif %}}");
        assert_eq!(text(&flag, json!({name: false}), &EmptyKeySource).as_deref(), Ok("run"));
    }
    for filter in ["bool", "chain", "datetimeformat", "dateformat", "lines", "pluralize", "split", "timeformat", "zip"]
    {
        let error = text(&format!("{{{{ [] | {filter} }}}}"), json!({}), &EmptyKeySource);
        assert_eq!(error, Err(RenderError::Template(format!("No filter named '{filter}'."))));
    }
    for test in ["endingwith", "int", "safe", "startingwith"] {
        let error = text(&format!("{{{{ 'a' is {test}('a') }}}}"), json!({}), &EmptyKeySource);
        assert_eq!(error, Err(RenderError::Template(format!("No test named '{test}'."))));
    }
    let globals = "{{ range(2) | list }} {{ dict(a=1) }} {{ lipsum(n=1) | length > 0 }} {{ cycler(1, 2).next() }}\
        {{ joiner()() }} {{ namespace(a=1).a }}";
    assert_eq!(text(globals, json!({}), &EmptyKeySource).as_deref(), Ok("[0, 1] {'a': 1} True 1 1"));
}

#[test]
fn dotted_keys_are_found_through_names_and_subscripts() {
    let keys = table(&[
        ("st2kv.system.c.web.port", "80"),
        ("st2kv.system.c.db.port", "5432"),
        ("st2kv.system.c", "all"),
        ("st2kv.user.c.web.port", "8080"),
    ]);
    for (template, expected) in [
        ("{{ st2kv.system.c[site].port }}", "80"),
        ("{{ st2kv.system['c'][site]['port'] }}", "80"),
        ("{% set c = st2kv.system.c %}{{ c.db.port }}{{ c }}", "5432all"),
        ("{% set s = st2kv.system %}{{ s.c.db.port }}", "5432"),
        ("{% set c = st2kv.system.c %}{% set d = c[site] %}{{ d.port }}", "80"),
        ("{% for site in ['web', 'db'] %}{{ st2kv.system.c[site].port }} {% endfor %}", "80 5432 "),
        ("{% for kv in [st2kv.system, st2kv.user] %}{{ kv.c.web.port }} {% endfor %}", "80 8080 "),
        ("{% with c = st2kv.user.c %}{{ c.web.port }}{% endwith %}", "8080"),
        ("{% macro port(c) %}{{ c.port }}{% endmacro %}{{ port(st2kv.system.c.web) }}", "80"),
        ("{{ (st2kv.system if site == 'web' else st2kv.user).c.web.port }}", "80"),
        ("{{ system.c[site].port | int + 1 }}", "81"),
        ("{{ st2kv.system.c[site].port[:1] }}", "8"),
        ("{{ st2kv.system.c.upper() }}", "ALL"),
    ] {
        assert_eq!(text(template, json!({"site": "web"}), &keys).as_deref(), Ok(expected), "{template}");
    }
}

#[test]
fn every_way_of_rendering_finds_names_in_slices() {
    let vars = json!({"trigger": {"body": {"sha": "0123456789"}}});
    let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
    let (template, expected) = ("It's {{ trigger.body.sha[:7] }}", "It's 0123456");
    // Rendering of notifications and acknowledgements, of their extra fields, and of results in chats.
    assert_eq!(render_text(template, &context).as_deref(), Ok(expected));
    assert_eq!(render(&json!({ "a": [template] }), &context), Ok(json!({ "a": [expected] })));
    assert_eq!(render_lenient(template, &context).as_deref(), Ok(expected));
    assert_eq!(render(&json!("{{ trigger.body.sha[:7] }}"), &context), Ok(json!("0123456")));
    assert_eq!(render(&json!("{{ {'a': {'b': '}}'}} }}"), &context), Ok(json!({"a": {"b": "}}"}})));
}

#[test]
fn time_of_an_earlier_rendering_does_not_count() {
    DEADLINE.set(Some(Instant::now()));
    let vars = json!({ "text": "ab".repeat(5_000) });
    let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
    assert_eq!(render_text("{{ text.replace('ab', 'c') }}", &context), Ok("c".repeat(5_000)));
}

#[test]
fn long_chains_of_keys_are_errors() {
    let names: Vec<String> = (0..=210).map(|n| format!("st2kv.system.k{n}")).collect();
    let values: Vec<String> = (1..=211).map(|n| format!("k{n}")).collect();
    let keys: Vec<(&str, &str)> = names.iter().map(String::as_str).zip(values.iter().map(String::as_str)).collect();
    let follow = |steps: usize| {
        let template = "{% set ns = namespace(key='k0') %}{% for _ in range(steps) %}\
                        {% set ns.key = st2kv.system[ns.key] %}{% endfor %}{{ ns.key }}";
        text(template, json!({ "steps": steps }), &table(&keys))
    };
    assert_eq!(follow(60).as_deref(), Ok("k60"));
    assert!(matches!(follow(201), Err(RenderError::Limit(_))));
}

#[test]
fn datastore_keys_of_a_template_are_bounded() {
    let many: String = (0..64).map(|n| format!("{{% set a = st2kv.system.k{n} %}}")).collect();
    let long: String = (0..20).map(|n| format!("{{{{ a.n{n}{} }}}}", ".b".repeat(25))).collect();
    assert!(matches!(text(&format!("{many}{long}"), json!({}), &EmptyKeySource), Err(RenderError::Limit(_))));
    let plain: String = (0..1000).map(|n| format!("{{{{ st2kv.system.a.k{n} }}}}")).collect();
    assert_eq!(text(&plain, json!({}), &EmptyKeySource).as_deref(), Ok(""));
}

#[test]
fn searches_end_with_the_time() {
    let search = || BASE.empty_state().apply_filter("regex_search", &["a".into(), "a".into()]);
    begin_rendering();
    assert!(search().is_ok());
    DEADLINE.set(Some(Instant::now()));
    assert!(search().unwrap_err().to_string().contains("takes longer than 5 s"));
}

#[test]
fn thousands_of_keys_are_asked_for_in_time() {
    let start = Instant::now();
    let keys = "{% for i in range(45000) %}{{ st2kv.system[i] }}{% endfor %}";
    let _ = text(keys, json!({}), &EmptyKeySource);
    assert!(start.elapsed().as_secs() < 20, "{:?}", start.elapsed());
}

#[test]
fn required_keys_fail_unless_the_template_gives_a_default() {
    let keys = crate::PackKeys { keys: &EmptyKeySource, are_required: true };
    for template in [
        "{{ st2kv.system.a.b | default('d') }}",
        "{{ st2kv.system.a or st2kv.user.a or 'd' }}",
        "{{ st2kv.system[n] | d('d') }}",
        "{{ st2kv('system.a') | default('d') }}",
        "{% set k = st2kv.system.a %}{{ k if k is defined else 'd' }}",
    ] {
        assert_eq!(text(template, json!({"n": "a"}), &keys).as_deref(), Ok("d"), "{template}");
        assert!(crate::template_names(template).unwrap().required_keys.is_empty(), "{template}");
    }
    for template in [
        "/data/{{ st2kv.system.a }}",
        "{{ st2kv.system.a | int }}",
        "{{ [st2kv('system.a')] | length }}",
        "{% if st2kv.system.a %}frozen{% endif %}",
        "{{ st2kv.system.b or st2kv.system.a }}",
    ] {
        let error = text(template, json!({}), &keys).unwrap_err().to_string();
        assert!(error.starts_with("The key \"a\" doesn't exist in st2kv.system."), "{template}: {error}");
        assert_eq!(Vec::from_iter(crate::template_names(template).unwrap().required_keys), ["system.a"]);
    }
}
