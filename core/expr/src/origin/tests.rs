use model::origin::{Chooser, Form, Marks, Signs, WorkflowMarks};
use model::{Json, OwnedPrincipal};
use serde_json::{Value, json};

use super::{Syntax, outline, trace_rendered};
use crate::workflow::{CurrentTask, Scope, Tasks, UntrustedData, evaluate_traced};
use crate::{Context, EmptyKeySource};

/// The variables, of which a caller has chosen `x` and `xs`.
fn variables() -> Value {
    json!({"x": "A;b", "xs": ["a|", "b"], "own": "ls -l", "table": {"A;b": "-v"}, "again": "<% ctx(x) %>!"})
}

fn chosen() -> Marks {
    Marks::whole(Chooser::Restricted(OwnedPrincipal::parse("ana")), Form::Set)
}

/// Shows a text with `«»` around the caller's own text, and `‹›` around what is computed from it.
fn shown(value: &Value, marks: &Marks) -> String {
    let mut text = value.as_str().unwrap().to_owned();
    let mut spans = marks.spans(&text);
    spans.sort_by_key(|span| span.range.start);
    spans.dedup_by_key(|span| span.range.clone());
    for span in spans.iter().rev() {
        let (open, close) = if span.form == Form::Passed { ('«', '»') } else { ('‹', '›') };
        text.insert(span.range.end, close);
        text.insert(span.range.start, open);
    }
    text
}

fn render(template: &Value) -> (Value, Marks) {
    let vars = variables();
    let context = Context { vars: vars.as_object().unwrap(), keys: &EmptyKeySource };
    let rendered = match template.as_str() {
        Some(text) => crate::render_text(text, &context).map(Value::from),
        None => crate::render_nested(template, &context),
    };
    let rendered = rendered.unwrap_or_else(|error| panic!("{template}: {error}"));
    let marks_of =
        |name: Option<&str>| if matches!(name, None | Some("x" | "xs")) { chosen() } else { Marks::default() };
    let marks = trace_rendered(template, &rendered, &context, &marks_of);
    (rendered, marks)
}

#[test]
fn jinja_reports_the_ranges_that_a_caller_has_chosen() {
    for (template, expected) in [
        ("echo {{ x | lower }} | {{ own }}", "echo «a;b» | ls -l"),
        ("{{ 'echo ' ~ x | shell_quote ~ ' | wc' }}", "echo «'A;b'» | wc"),
        ("{{ 'a %s | b %s' % (x, own) }}", "a «A;b» | b ls -l"),
        ("{{ 'a {0} {{}} {n}'.format(x, n=own) }}", "a «A;b» {} ls -l"),
        ("{{ xs | join(' && ') }}", "«a|» && «b»"),
        ("{{ ' '.join([own, x]) }}", "ls -l «A;b»"),
        ("{{ 'a X | b' | replace('X', x) }}", "a «A;b» | b"),
        ("{{ (' a | ' ~ x ~ ' ') | trim }}", "a | «A;b»"),
        ("{% for a in x.split(';') %}p {{ a }}{{ ';' if not loop.last }}{% endfor %}", "p ‹A›;p ‹b›"),
        ("{% set c = own ~ x %}\n  {% if x %}{{ c }}{% endif %}\n", "ls -l«A;b»"),
        ("{{ ([own] + xs)[0] }} {{ ([own] + xs)[-1] }}", "ls -l «b»"),
        ("{{ {'a': own, 'b': x}.a }}", "ls -l"),
        ("{{ dict({'a': own}, b=x).a }} {{ dict({'a': own}, a=x).a }}", "ls -l «A;b»"),
        ("{{ '-f' if x else x }} {{ table[x] }} {{ table.get(x, x) }}", "-f -v -v"),
        ("{{ table.get('other', x) }} {{ missing | default(x) }}", "«A;b» «A;b»"),
        ("{% macro m(a) %}<{{ a }}>{% endmacro %}{{ m(x) }}{{ m(a=own) }}", "<«A;b»><ls -l>"),
        ("{% macro m(a) %}<{{ a }}>{% endmacro %}{{ m(x) | lower }}", "‹<a;b>›"),
        ("{% set c %}a -e {{ x }}{% endset %}{% with d = c %}{{ d }} | b{% endwith %}", "a -e «A;b» | b"),
        ("{{ ['-n', x] | map('shell_quote') | join(' ') }}", "-n ‹'A;b'›"),
        ("{% set l = [] %}{% if l.append(x) %}{% endif %}a {{ l[0] }}", "‹a A;b›"),
        ("{% set n = namespace() %}{% set n.a = x %}a {{ n.a }}", "‹a A;b›"),
        ("{% filter upper %}a {{ x }}{% endfilter %}", "‹A A;B›"),
    ] {
        let (value, marks) = render(&template.into());
        assert_eq!(shown(&value, &marks), expected, "{template}");
    }
}

#[test]
fn computed_text_has_only_the_callers_signs() {
    let (_, marks) = render(&"{{ (own ~ ' | ' ~ x) | regex_replace('l', 'm') }}".into());
    assert_eq!(Vec::from_iter(marks.choosers().map(|(_, form)| form)), [Form::Computed(Signs::of_text(";"))]);
    let (_, marks) = render(&"{{ x | replace('A', '-') }}".into());
    assert_eq!(Vec::from_iter(marks.choosers().map(|(_, form)| form)), [Form::Computed(Signs::of_text(";-"))]);
}

#[test]
fn members_have_their_own_marks() {
    let (value, marks) = render(&json!({"a": "{{ own }}", "b": ["b {{ x }}"]}));
    assert!(marks.member("a").is_empty() && !marks.covers_key("b"));
    assert_eq!(shown(&value["b"][0], &marks.member("b").member("0")), "b «A;b»");
    let (_, marks) = render(&json!(["{% set a = x %}", "{{ a }}"]));
    assert!(!marks.member("1").is_empty());
}

#[derive(Debug)]
struct Workflow(UntrustedData);

impl Tasks for Workflow {
    fn untrusted(&self) -> Option<&UntrustedData> {
        Some(&self.0)
    }

    fn status(&self, _: &str, _: u32) -> Option<String> {
        None
    }

    fn record(&self, _: &str, _: u32) -> Option<Json> {
        Some(json!({"result": {"response": "r;", "route": "own"}}).into())
    }
}

#[test]
fn workflows_report_the_ranges_that_a_caller_has_chosen() {
    let mut marks = WorkflowMarks::default();
    marks.assign("x", Some("A;b"), chosen());
    marks.assign("xs", None, chosen());
    marks.assign("own", Some("an earlier value"), chosen());
    marks.add_result("ask", chosen().under("response"));
    let tasks = Workflow(UntrustedData { marks, ..UntrustedData::default() });
    let ctx = variables();
    let task = Some(CurrentTask { id: "ask", route: 0, result: None });
    let scope = Scope { ctx: ctx.as_object().unwrap(), task, item: None, tasks: &tasks, keys: &EmptyKeySource };
    for (text, expected) in [
        ("echo <% ctx(x).toLower() %> | <% ctx().own %>", "echo «a;b» | ls -l"),
        ("echo ${#a} {{ ctx('x') }}\n", "echo ${#a} «A;b»\n"),
        ("<% 'echo ' + shell_quote(ctx(x)) + ' | wc' %>", "echo «'A;b'» | wc"),
        ("<% concat(ctx(own), ' ', ctx('' + 'x')) %>", "ls -l «A;b»"),
        ("<% zip(['h', 'i'], ctx(xs))[0].join(' ') %>", "h «a|»"),
        (
            "<% ['h'].select({h => $, r => ctx(x)}).h.join('') %> <% ['h'].select({r => ctx(x)}).r.join('') %>",
            "h ‹A;b›",
        ),
        ("<% {h => 'h'}.set(c, 'a ' + ctx(x)).h %> <% {h => 'h'}.set(c, 'a ' + ctx(x)).c %>", "h a «A;b»"),
        (
            "<% {h => 'h', r => 'r'}.mergeWith({r => ctx(x)}).h %> <% {r => 'r'}.mergeWith({r => ctx(x)}).r %>",
            "h «A;b»",
        ),
        ("<% ctx(xs).select($ + 'c').join(' && ') %>", "‹a|c› && ‹bc›"),
        ("<% [{k => ctx(x), v => '-v'}].where($.k = ctx(x)).k.join('') %>", "«A;b»"),
        ("<% [{k => 'A;b', v => '-v'}].where($.k = ctx(x)).v.join('') %>", "-v"),
        ("<% switch(ctx(x) = 'A;b' => '-f', true => ctx(x)) %> <% ctx(table).get(ctx(x)) %>", "-f -v"),
        ("<% let(a => ctx(x)) -> 'b ' + $a %>", "‹b A;b›"),
        ("<% task(ask).result.route %> <% task().result.response %> <% task(other).result.response %>", "own «r;» r;"),
        ("a <% ctx(again) %>", "‹a A;b!›"),
    ] {
        let traced = evaluate_traced(&text.into(), &scope).unwrap_or_else(|error| panic!("{text}: {error}"));
        assert_eq!(shown(&traced.value.into_value(), &traced.origin.marks), expected, "{text}");
    }
}

#[test]
fn outline_has_the_tags_with_the_data_that_they_insert() {
    let text = "{% for h in a.hosts %}ping '{{ h }}'{% endfor %} {{ b | int }} {{ c | shell_quote if d }}";
    let outline = outline(text, Syntax::Jinja);
    assert_eq!(outline.text, "ping 'x' x x");
    let tags = outline.insertions.iter().map(|insertion| {
        let names = Vec::from_iter(insertion.reads.iter().map(|read| read.name.as_str()));
        (insertion.tag.as_str(), names.concat(), insertion.is_quoted)
    });
    let expected = [("{{ h }}", "a", false), ("{{ b | int }}", "", false), ("{{ c | shell_quote if d }}", "c", true)];
    assert!(tags.eq(expected.map(|(tag, names, is_quoted)| (tag, names.to_owned(), is_quoted))), "{outline:?}");
}
