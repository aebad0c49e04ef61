//! Lists and mappings that templates modify in place: the context stays as it was, workflows can modify values too, and
//! work and memory are limited. `jinja2.rs` tests the rendered texts.
use std::time::{Duration, Instant};

use expr::workflow::{CurrentTask, EvalError, NoTasks, Scope, evaluate};
use expr::{Context, DecryptError, EmptyKeySource, KeyLookup, KeyRequest, KeySource, RenderError, render, render_text};
use serde_json::json;

/// Datastore in which the value of each key is its name.
#[derive(Debug)]
struct Names;

impl KeySource for Names {
    fn get(&self, request: &KeyRequest) -> KeyLookup {
        KeyLookup::Value { value: request.name.clone(), secret: false }
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

#[test]
fn changes_last_as_long_as_a_rendering() {
    let vars = json!({"l": [1], "d": {"a": [1]}});
    let vars = vars.as_object().unwrap();
    let context = Context { vars, keys: &Names };
    for _ in 0..2 {
        assert_eq!(render(&json!("{{ l.append(2) or l }}"), &context), Ok(json!([1, 2])));
        assert_eq!(render(&json!(["{{ d.a.extend(l) or d }}", "{{ d }}"]), &context), {
            Ok(json!([{"a": [1, 1]}, {"a": [1]}]))
        });
    }
    // Datastore keys need another pass, which starts with unmodified values.
    let text =
        "{% set k = 'x' %}{% set _ = l.append(st2kv.system[k]) %}{% set _ = l.append(st2kv.system[l[1]]) %}{{ l }}";
    assert_eq!(render_text(text, &context), Ok("[1, 'x', 'x']".to_owned()));
}

#[test]
fn method_that_is_called_later_modifies_its_value() {
    let vars = json!({"l": [1], "d": {"a": 1}});
    let context = Context { vars: vars.as_object().unwrap(), keys: &Names };
    for (text, expected) in [
        ("{% set add = l.append %}{% set _ = add(2) %}{{ l }}", "[1, 2]"),
        ("{% set take = d.pop %}{{ take('a') }} {{ d }}", "1 {}"),
    ] {
        assert_eq!(render_text(text, &context).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn workflows_change_values_too() {
    let ctx = json!({"l": [1, 2], "d": {"a": {"b": []}}, "rows": [{"k": "x", "n": 1}, {"k": "y", "n": 2}, {"k": "x", "n": 3}]});
    let result = json!({"out": ["a"]});
    let shared = model::Json::from(&result);
    let task = CurrentTask { id: "t", route: 0, result: Some(&shared) };
    let scope =
        Scope { ctx: ctx.as_object().unwrap(), task: Some(task), item: Some(&result), tasks: &NoTasks, keys: &Names };
    for (text, expected) in [
        ("{{ ctx().l.append(3) or ctx().l }}", json!([1, 2, 3])),
        ("{{ ctx('l').append(3) or ctx('l') }}", json!([1, 2, 3])),
        ("{{ ctx().d.a.b.append(1) or ctx('d') }}", json!({"a": {"b": [1]}})),
        ("{{ ctx().d.update(x=ctx().l) or ctx().d }}", json!({"a": {"b": []}, "x": [1, 2]})),
        ("{{ ctx().l.pop() }}", json!(2)),
        ("{{ ctx().l.append(3) or '' }}{{ ctx().l }}\n", json!("[1, 2, 3]\n")),
        ("{{ ctx().pop('l') }}", json!([1, 2])),
        ("{{ result().out.append('b') or result() }}", json!({"out": ["a", "b"]})),
        ("{{ item('out').append('b') or item() }}", json!({"out": ["a", "b"]})),
        ("{{ ctx().l.append(st2kv('k')) or ctx().l }}", json!([1, 2, "k"])),
        (
            "{% set g = {} %}{% for r in ctx().rows %}{% set _ = g.setdefault(r.k, []).append(r.n) %}{% endfor %}{{ g }}",
            json!("{'x': [1, 3], 'y': [2]}"),
        ),
        ("{% set r = [] %}{% for i in ctx('l') %}{{ r.append(i + 1) or '' }}{% endfor %}{{ r }}", json!("[2, 3]")),
    ] {
        assert_eq!(evaluate(&json!(text), &scope), Ok(expected), "{text}");
    }
    for (text, error) in [
        ("{{ ctx().d.pop('zz') }}", "KeyError: 'zz'"),
        ("{{ [].pop() }}", "IndexError: pop from empty list"),
        ("{{ ctx().l.append(ctx()) }}", "RecursionError: a list or mapping is nested too deeply, or in itself"),
    ] {
        let Err(EvalError { message, .. }) = evaluate(&json!(text), &scope) else { panic!("{text}") };
        assert!(message.ends_with(error), "{message}");
    }
}

/// Renders on a thread with the stack size of the runtime's threads.
fn bounded(text: &str) -> Result<String, RenderError> {
    let text = text.to_owned();
    let started = Instant::now();
    let thread = std::thread::Builder::new().stack_size(2 << 20).spawn(move || {
        let vars = json!({"l": [1, 2, 3], "d": {"a": 1}});
        let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
        render_text(&text, &context)
    });
    let rendered = thread.unwrap().join().unwrap();
    assert!(started.elapsed() < Duration::from_secs(30), "{:?}", started.elapsed());
    rendered
}

#[test]
fn nothing_holds_itself() {
    for text in [
        "{{ l.append(l) }}",
        "{{ l.extend([[l]]) }}",
        "{{ l.insert(0, (l,)) }}",
        "{{ d.update(a=d) }}",
        "{{ d.setdefault('b', {'c': d}) }}",
        "{% set a = [] %}{% set b = [a] %}{{ a.append(b) }}",
        "{% set a = [[]] %}{{ a[0].append(a) }}",
        "{% set a = [] %}{% set b = [] %}{{ a.append(b) }}{{ b.append(a) }}",
        "{% set ns = namespace(a=[]) %}{{ ns.a.append(ns) }}",
        "{% set ns = namespace() %}{% set ns.a = ns %}",
        "{% set ns = namespace() %}{% set ns.a = [ns] %}",
        "{% set ns = namespace() %}{% set n2 = namespace(a=ns) %}{% set ns.a = n2 %}",
        "{{ l.append(l.append) }}",
        "{{ l.append(l | attr('append')) }}",
        "{{ l.append(cycler(l)) }}",
        "{% for x in l %}{{ l.append(loop) }}{% endfor %}",
        "{% set ns = namespace(r=[]) %}{% for i in range(9999) %}{% set ns.r = [ns.r] %}{% endfor %}",
        "{% set ns = namespace(r=[]) %}{% for i in range(9999) %}{% set ns.r = (ns.r,) %}{% endfor %}",
        "{% set ns = namespace(r=l) %}{% for i in range(9999) %}{% set n = [] %}{% set _ = ns.r.append(n) %}{% set ns.r = n %}{% endfor %}",
    ] {
        assert!(matches!(bounded(text), Err(RenderError::Template(_))), "{text}: {:?}", bounded(text));
    }
    // A view of a mapping is a copy of it.
    assert!(bounded("{{ d.update(a=d.items()) }}{{ d.update(b=d|items) }}{{ d }}").is_ok());
    assert!(bounded(&format!("{}{{{{ a == 1 }}}}", "{%set a=[a]%}".repeat(20_000))).is_err());
    // Values within the limit don't overflow the stack, whatever is done with them.
    let deep = |name: &str| format!("{{%set {name}={}{name}{}%}}", "[".repeat(95), "]".repeat(95)).repeat(15);
    for then in ["{{ a == b }}", "{{ a < b }}", "{{ {a: b} }}", "{{ a ~ '' }}", "{{ [a, b] | unique | list | length }}"]
    {
        let _ = bounded(&format!("{{%set a=1%}}{{%set b=1%}}{}{}{then}", deep("a"), deep("b")));
    }
}

#[test]
fn work_and_memory_are_bounded() {
    for text in [
        "{% for x in l %}{% set _ = l.append(x) %}{% endfor %}",
        "{% for i in range(99999) %}{% set _ = l.extend(l) %}{% endfor %}",
        "{% for i in range(99999) %}{% set _ = l.append(l.copy()) %}{% endfor %}",
        "{% set _ = l.extend(range(50000)) %}{% for i in range(99999) %}{% set _ = l.insert(0, i) %}{% endfor %}",
        "{% set _ = l.extend(range(50000)) %}{% for i in range(99999) %}{% set _ = l.index(49999) %}{% endfor %}",
        "{% set _ = l.extend(range(50000)) %}{% for i in range(99999) %}{% set _ = l.sort() %}{% endfor %}",
        "{% set _ = l.extend(range(50000)) %}{% for i in range(99999) %}{% set a = l + [1] %}{% endfor %}",
        "{% set _ = l.extend(range(50000)) %}{% for i in range(99999) %}{% set _ = l.reverse() %}{% endfor %}",
    ] {
        assert!(matches!(bounded(text), Err(RenderError::Limit(_))), "{text}: {:?}", bounded(text));
    }
    // Lists that contain another one twice are much larger when written than in memory.
    let doubled = |start: &str, then: &str| {
        let twice = "{% for i in range(60) %}{% set ns.a = [ns.a, ns.a] %}{% set ns.b = [ns.b, ns.b] %}{% endfor %}";
        bounded(&format!("{{% set ns = namespace(a={start}, b={start}) %}}{twice}{then}"))
    };
    for then in ["{{ ns.a == ns.b }}", "{{ ns.a | to_json_string }}"] {
        assert!(doubled("[]", then).is_err(), "{then}");
    }
    assert!(doubled("(1,)", "{{ ns.a }}").is_err());
}
