use super::*;
use crate::source::Source;

fn faults(steps: &str) -> String {
    let text = format!(
        "name: a\nparameters: {{hosts: {{type: array}}}}\nsteps:\n  - {{name: first, run: date}}\n  - {steps}\n"
    );
    faults_in(&text)
}

fn faults_in(text: &str) -> String {
    let Ok(Source::Steps(file)) = Source::load(text, None) else { panic!("no steps in {text}") };
    file.valid_steps("a.yaml", text).err().unwrap_or_default()
}

#[test]
fn each_mistake_is_reported_once_at_its_line() {
    for (step, expected) in [
        ("{name: b, run: x, tiemout: 1}", r#"Did you mean "timeout"?"#),
        ("{name: b, run: x, hosts: [a]}", "list them in for_each"),
        ("{name: b, run: x, host: 'a,b'}", "must be one host"),
        ("{name: b, run: x, host: }", "must be one host"),
        ("{name: first, run: x}", "also named"),
        ("{name: b c, run: x}", "needs a name"),
        ("{name: b, run: x, action: core.noop}", "exactly one of"),
        ("{name: b, run: true}", "must be a script"),
        ("{name: b, approve: {title: x}, allow_failure: true}", "can't have"),
        ("{name: b, run: x, if: hosts}", "one expression"),
        ("{name: b, run: x, if: '{{ 1 }} == {{ 2 }}'}", "one expression"),
        ("{name: b, run: x, batch: 2}", r#"needs "for_each""#),
        ("{name: b, run: x, retry: 3}", "count: 3"),
        ("{name: b, run: 'rm {{ hosts }}'}", "never a template"),
        ("{name: b, run: x, env: {A: '{{ host }}'}}", r#"Did you mean "hosts"?"#),
        ("{name: b, run: x, env: {A: '{{ hosts | jion }}'}}", "no filter"),
        ("{name: b, run: x, env: {A: '{{ item }}'}}", r#"needs "for_each""#),
        ("{name: b, run: x, for_each: [1], if: '{{ item }}'}", "filter the list"),
        ("{name: b, run: x, env: {A: '{{ steps.frist.stdout }}'}}", r#"Did you mean "first"?"#),
        ("{name: b, run: x, env: {A: '{{ steps.first.output }}'}}", "It has status, stdout"),
        ("{name: b, run: x, env: {A: '{{ steps.b.stdout }}'}}", "hasn't run"),
        ("{name: b, run: x, env: {A: '{{ outcome() }}'}}", "only in on_failure"),
        ("{name: b, run: x, env: {A: '{{ st2kv.system.a }}'}}", "st2kv('system.a')"),
        ("{name: b, run: x, env: {A: '{{ hosts'}}", "is invalid"),
        ("{name: b, steps: [{name: c, steps: [{name: d, run: x}]}]}", "one level"),
    ] {
        let found = faults(step);
        assert!(
            found.starts_with("a.yaml:5: ") && found.contains(expected) && found.lines().count() == 1,
            "{step}: {found}"
        );
    }
}

#[test]
fn other_braces_and_local_names_are_accepted() {
    for step in [
        "{name: b, run: 'docker ps --format {{.Names}}; echo ${#x} <% a %>'}",
        "{name: b, run: x, env: {A: '{% for one in hosts %}{{ one }}{{ loop.index }}{% endfor %}', B: '${#x}'}}",
        "{name: b, for_each: '{{ range(3) }}', steps: [{name: c, run: x, if: '{{ item > steps.first.return_code }}'}]}",
    ] {
        assert_eq!(faults(step), "");
    }
}

#[test]
fn schema_has_the_keys_of_the_parser() {
    let schema = pycompat::yaml::load(SCHEMA).unwrap();
    let keys = |schema: &Value| Vec::from_iter(schema["properties"].as_object().unwrap().keys().cloned());
    assert_eq!(keys(&schema), FIELDS);
    assert_eq!(keys(&schema["step"]), syntax::step_keys());
}
