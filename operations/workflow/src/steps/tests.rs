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
        ("{name: b, run: x, parallel: true}", r#""for_each" and "batch""#),
        ("{name: b, run: x, sleep: 3}", "core.wait"),
        ("{name: b, run: x, until: ready}", "retry: {count"),
        ("{name: b, run: x, retry: {count: 3, until: ready}}", "until it succeeds"),
        ("{name: b, run: x, on_failure: []}", "Put this step into a nested list"),
        ("{name: b, steps: [{name: c, run: x, finally: [{name: d, run: x}]}]}", "Move it out of this step"),
        ("{name: b, steps: [{name: c, run: x}], always: []}", r#"Write "finally" beside "steps""#),
        ("{name: b, steps: [{name: c, run: x}], finally: []}", "must be a list of steps"),
        ("{name: b, steps: [{name: c, run: x}], finally: [{name: c, run: x}]}", "also named"),
        ("{name: b, steps: [{name: c, run: x}], finally: [{name: d, steps: [{name: e, run: x}]}]}", "one level"),
        (
            "{name: b, steps: [{name: c, run: x}], finally: [{name: d, run: x, if: '{{ item }}'}]}",
            r#"needs "for_each""#,
        ),
        (
            "{name: b, steps: [{name: c, run: x, if: '{{ outcome() }}'}], finally: [{name: d, run: x}]}",
            "only in on_failure",
        ),
        (
            "{name: b, steps: [{name: c, run: x, if: '{{ steps.d.status }}'}], finally: [{name: d, run: x}]}",
            "is nested",
        ),
        ("{name: b, run: x, on: web1}", r#""on". Did you mean "host"?"#),
        ("{name: b, run: x, if: '${{ hosts }}'}", "not ${{ name }}"),
        ("{name: b, run: x, env: {A: '${{ secrets.A }}'}}", "not ${{ name }}"),
        ("{name: b, run: x, host: 'a,b'}", "must be one host"),
        ("{name: b, run: x, host: }", "must be one host"),
        ("{name: first, run: x}", "also named"),
        ("{name: b c, run: x}", "needs a name"),
        ("{name: b, run: x, action: core.noop}", "exactly one of"),
        ("{name: b, run: true}", "must be a script"),
        ("{name: b, approve: {title: x}, allow_failure: true}", "can't have"),
        ("{name: b, run: x, if: hosts}", "one expression"),
        ("{name: b, run: x, if: '{{ 1 }} == {{ 2 }}'}", "one expression"),
        ("{name: b, action: core.noop, secret: true}", "can't have"),
        ("{name: b, run: x, secret: '{{ hosts }}'}", "true or false"),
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
fn triggers_are_referred_to_rules() {
    let found = faults_in("name: a\non: push\nschedule: daily\nsteps: [{name: a, run: x}]");
    assert!(found.starts_with(r#"a.yaml:2: Unknown field "on". A rule starts"#), "{found}");
    assert!(found.contains("a.yaml:3: ") && found.ends_with("core.st2.CronTimer."), "{found}");
}

#[test]
fn faults_are_limited_in_number_and_length() {
    let each = |line: fn(usize) -> String| (0..500).map(line).collect::<String>();
    for text in [
        format!("steps: [{{name: a, run: x}}]\n{}", each(|n| format!("key{n}: 1\n"))),
        format!("steps: [{{name: a, run: x}}]\noutput:\n{}", each(|n| format!("  a{n}: '{{{{ b{n} }}}}'\n"))),
    ] {
        let found = faults_in(&text);
        assert!(found.lines().count() == 101 && found.contains("Only the first 100 mistakes"), "{found}");
    }
    let name = "n".repeat(50_000);
    for step in
        [format!("{{name: b, run: x, ? {name} : 1}}"), format!("{{name: b, run: x, env: {{A: '{{{{ {name} }}}}'}}}}")]
    {
        let found = faults(&step);
        assert!(found.len() < 600 && found.contains("n…n"), "{found}");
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

#[test]
fn schema_rules_out_the_keys_that_the_parser_refuses_for_a_kind() {
    let schema = pycompat::yaml::load(SCHEMA).unwrap();
    let dependencies = &schema["step"]["dependencies"];
    let kinds = [("run", "x"), ("action", "core.noop"), ("approve", "{}"), ("steps", "[{name: c, run: x}]")];
    let others =
        syntax::step_keys().into_iter().filter(|key| *key != "name" && kinds.iter().all(|(kind, _)| kind != key));
    for key in others {
        for (kind, body) in kinds {
            let lacks_another = dependencies[key].as_array().is_some_and(|needed| needed.iter().any(|it| it != kind));
            let is_ruled_out = lacks_another || dependencies[kind]["properties"][key] == false;
            let found = faults(&format!("{{name: b, {kind}: {body}, {key}: null}}"));
            let is_refused =
                ["can't have", "needs \"for_each\"", "belongs beside"].iter().any(|text| found.contains(text));
            assert_eq!(is_ruled_out, is_refused, "{key} beside {kind}: {found}");
        }
    }
}
