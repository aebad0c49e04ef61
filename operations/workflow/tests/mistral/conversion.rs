//! Translations of single workflows and expressions.

use proptest::prelude::*;
use serde_json::{Value, json};
use workflow::mistral::{Conversion, convert, inspect};

use super::runs::{run_mistral, run_orquesta};

/// Translates a workflow that is given without the lines around it. Returns the Mistral file too.
fn translate(workflow: &str) -> (Value, Conversion) {
    let document = json!({"version": "2.0", "acme.flow": pycompat::yaml::load(workflow).unwrap()});
    assert_eq!(inspect(&document), [], "{workflow}");
    let conversion = convert(&document).remove(0);
    (document, conversion)
}

/// Translates a text as the parameter of the task `t`, whose items are `i`.
fn translate_parameter(text: &str) -> (String, Vec<String>) {
    let task = json!({"with-items": "i in [1]", "action": "acme.run", "input": {"p": text}});
    let tasks = json!({"other-one": {"action": "acme.run", "on-success": "t"}, "t": task});
    let workflow = json!({"input": ["a", "b"], "output": {"done": true}, "tasks": tasks});
    let Conversion { definition, notes, .. } = convert(&json!({"version": "2.0", "acme.flow": workflow})).remove(0);
    let translated = definition["tasks"]["t"]["input"]["p"].as_str().unwrap().to_owned();
    (translated, notes.into_iter().map(|(_, note)| note).collect())
}

#[test]
fn expressions_are_translated_without_notes() {
    for (mistral, orquesta) in [
        ("<% $.a + len($.b) %> and <% $1['a'] %>", "<% ctx().a + len(ctx().b) %> and <% ctx()['a'] %>"),
        ("<% $.a.where($.up = true).select($.name) %>", "<% ctx().a.where($.up = true).select($.name) %>"),
        ("<% any($.a, $ > 1) %>", "<% any(ctx().a, $ > 1) %>"),
        ("<% $.a.aggregate($1 + $2, $.b) %>", "<% ctx().a.aggregate($1 + $2, ctx().b) %>"),
        (r"<% $.get(a) + 'it\'s $.b' %>", r"<% ctx().get(a) + 'it\'s $.b' %>"),
        ("<% task('other-one').result.v %>", "<% task('other_one').result.v %>"),
        ("<% to_complex($.a) %>", "<% to_json_string(ctx().a) %>"),
        ("{{ _.a.b }}-{{ my_.c }}-{{ '_.a' }}", "{{ ctx().a.b }}-{{ my_.c }}-{{ '_.a' }}"),
        ("{{ _['a'] ~ _.get('b', 1) }}", "{{ ctx()['a'] ~ ctx().get('b', 1) }}"),
        ("{% for _ in _.a %}{{ 1 +\n _.b }}{% endfor %}", "{% for _ in ctx().a %}{{ 1 +\n ctx().b }}{% endfor %}"),
        ("{{ st2kv.system.slack.channel }}", "{{ st2kv('system.slack.channel', default='') }}"),
        ("{{ st2kv.system['a-b'].c }}", "{{ st2kv('system.a-b.c', default='') }}"),
        ("{{ st2kv.user.x.y | decrypt_kv }}", "{{ st2kv('user.x.y', decrypt=true) }}"),
        ("<% $.i %>", "<% item() %>"),
        ("{{ _['i'].x }}", "{{ item().x }}"),
        ("costs $5", "costs $5"),
    ] {
        assert_eq!(translate_parameter(mistral), (orquesta.to_owned(), Vec::new()));
    }
}

#[test]
fn expressions_without_equivalent_are_noted() {
    for (text, expected) in [
        ("<% $ %>", "the whole context"),
        ("{{ _ | tojson }}", "the whole context"),
        ("<% $.keys() %>", "the whole context"),
        ("<% $.get(i) %>", "use \"item()\""),
        ("<% $.get(parent) %>", "of its own"),
        ("<% with(1) -> $ %>", "may change what"),
        ("<% env().st2_execution_id %>", "no function \"env()\""),
        ("<% task('other-one').state %>", "\"status\""),
        ("<% task($.a).result %>", "new name"),
        ("{{ st2kv.system.a.split(',') }}", "as text"),
        ("{{ st2kv.system[name] }}", "with a function"),
        ("{% raw %}{{ _.a }}{% endraw %}", "in the result of an expression"),
    ] {
        let (_, notes) = translate_parameter(text);
        assert!(notes.iter().any(|note| note.contains(expected)), "{text}: {notes:?}");
    }
}

#[test]
fn translations_without_notes_have_the_same_output() {
    for (workflow, output) in [
        // All values of one `publish`, of `vars` and of `output` read the variables as they were before.
        (
            "{vars: {n: 1}, output: {n: 0, o: '<% [$.n, $.before] %>'},
              tasks: {t: {publish: {n: <% $.n + 1 %>, before: <% $.n %>}}}}",
            json!({"n": 0, "o": [2, 1]}),
        ),
        (
            "{output: {o: <% task('my-task').result.input.n %>}, tasks: {
              my-task: {action: acme.run n=1, on-success: my_task}, my_task: {action: acme.run n=2, on-success: retry},
              retry: {on-success: pause}, pause: {action: acme.run}}}",
            json!({"o": 1}),
        ),
        (
            "{output: {o: <% $.x %>}, tasks: {t: {publish: {x: 1}, on-success: [{u: '{{ _.x > 1 }}'}]}, u: {}}}",
            json!({"o": 1}),
        ),
        (
            "{output: {o: <% $.all %>}, tasks: {t: {with-items: 'x in [[1, 2], {\"a\": null}]', action: acme.run x=<% $.x %>,
              publish: {all: <% task(t).result.input.x %>}}}}",
            json!({"o": [[1, 2], {"a": null}]}),
        ),
    ] {
        let (document, Conversion { definition, notes, .. }) = translate(workflow);
        assert_eq!(notes, [], "{workflow}");
        let run = run_orquesta(&definition, None);
        assert_eq!(run.output, output, "{workflow}");
        assert_eq!(run, run_mistral(&document, None), "{workflow}");
    }
}

#[test]
fn variables_of_error_handlers_are_declared() {
    let (_, Conversion { definition, notes, .. }) = translate(
        "{output: {o: 1}, tasks: {
          t: {action: acme.run, publish: {x: 1}, on-success: [u], on-error: [report]},
          u: {action: acme.run, on-error: [report]},
          report: {action: acme.run message=<% str($.x) %>}}}",
    );
    assert_eq!(definition["vars"], json!([{"x": null}]));
    assert!(matches!(&notes[..], [(path, _)] if path == "vars"), "{notes:?}");
    assert_eq!(run_orquesta(&definition, None).output, json!({"o": 1}));
}

#[test]
fn conversion_keeps_meaning_or_notes_difference() {
    let text = r#"
version: '2.0'
acme.flow:
  input: [host]
  tasks:
    ping:
      action: core.local cmd="ping <% $.host %>"
      retry: {count: 2, delay: 1}
      publish: {out: <% task(ping).result.stdout %>}
      on-success: [report]
      on-error: [{report: <% $.host != 'x' %>}]
    report: {action: core.noop, timeout: 5, on-complete: [fail]}
  output: {out: <% $.out %>}
"#;
    let conversions = convert(&pycompat::yaml::load(text).unwrap());
    assert_eq!(conversions.len(), 1);
    let expected = json!({
        "version": 1.0,
        "input": ["host"],
        "output": [{"out": "<% ctx().out %>"}],
        "tasks": {
            "ping": {
                "action": "core.local",
                "input": {"cmd": "ping <% ctx().host %>"},
                "retry": {"count": 2, "delay": 1},
                "next": [
                    {"when": "<% succeeded() %>", "publish": [{"out": "<% result().stdout %>"}], "do": ["report"]},
                    {"when": "<% failed() and (ctx().host != 'x') %>", "do": ["report"]},
                ],
            },
            "report": {
                "action": "core.noop",
                "next": [{"when": "<% succeeded() %>", "do": ["fail"]}, {"when": "<% failed() %>", "do": ["fail"]}],
            },
        },
    });
    assert_eq!(conversions[0].definition, expected);
    assert!(conversions[0].notes.iter().any(|(path, _)| path == "tasks.report.timeout"), "{conversions:?}");
}

#[test]
fn conversion_follows_data_and_requirements() {
    let text = r#"
version: '2.0'
name: acme.flow
workflows:
  find:
    input: [address]
    tasks:
      look: {action: acme.look, publish: {found: <% task(look).result.result %>}, on-success: [{each: <% $.found %>}]}
      each: {with-items: 'item in {{ _.found }}', action: acme.mac, input: {macs: "<% [$.item.get('mac', null)] %>"}}
    output: {macs: <% task(each).result %>}
  deploy:
    type: reverse
    tasks:
      server: {action: acme.run, requires: [network]}
      network: {action: acme.run}
    output: {done: true}
"#;
    let conversions = convert(&pycompat::yaml::load(text).unwrap());
    let [deploy, find] = conversions.as_slice() else { panic!("{conversions:?}") };
    let paths =
        |conversion: &Conversion| -> Vec<String> { conversion.notes.iter().map(|(path, _)| path.clone()).collect() };
    let next = json!([{"when": "<% succeeded() %>", "do": ["server"]}]);
    assert_eq!(deploy.definition["tasks"]["network"]["next"], next);
    assert_eq!(deploy.definition["tasks"]["server"]["join"], "all");
    assert_eq!(paths(deploy)[0], "type");

    let tasks = &find.definition["tasks"];
    assert_eq!(tasks["look"]["next"][0]["when"], "<% succeeded() and (result().result) %>");
    assert_eq!(tasks["each"]["with"]["items"], "{{ ctx().found }}");
    assert_eq!(tasks["each"]["input"]["macs"], "<% [item().get('mac', null)] %>");
    let paths = paths(find);
    assert!(paths.contains(&"output".to_owned()), "the result of a task with items has another form: {:?}", find.notes);
    let otherwise = json!({"when": "<% succeeded() %>", "publish": [{"found": "<% result().result %>"}]});
    assert_eq!(tasks["look"]["next"][1], otherwise);
}

#[test]
fn conversion_notes_that_a_failure_stops_other_branches() {
    let run = json!({"action": "acme.run"});
    for (tasks, is_noted) in [(json!({"a": run}), false), (json!({"a": run, "b": run}), true)] {
        let document = json!({"version": "2.0", "acme.flow": {"tasks": tasks, "output": {"done": true}}});
        let conversions = convert(&document);
        let notes = &conversions[0].notes;
        assert_eq!(notes.iter().any(|(path, _)| path == "tasks"), is_noted, "{notes:?}");
    }
}

/// Parts of texts that could mislead the translation.
const PARTS: [&str; 16] =
    ["<%", "%>", "{{", "}}", "{%", "%}", "$", "$.", "_.", "x", "ä", " in ", " ", "(", "'", "task(x)."];

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn conversion_accepts_every_text(parts in prop::collection::vec(prop::sample::select(PARTS.to_vec()), 0..12)) {
        let text = parts.concat();
        let text = text.as_str();
        let task = json!({
            "with-items": [text, format!(" in {text}"), format!("x in {text}")],
            "action": format!("acme.run x={text}"),
            "input": {text: text},
            "publish": {text: text},
            "concurrency": text,
            "retry": {"count": text, "delay": 1, "break-on": text},
            "on-success": [{text: text}],
        });
        let document = json!({"version": "2.0", "acme.flow": {"vars": {text: text}, "tasks": {"a": task}}});
        prop_assert_eq!(convert(&document).len(), 1);
    }
}
