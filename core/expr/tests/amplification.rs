//! No filter, test, method, function or operator turns a small expression into much memory. Each gets values that are
//! small in memory and huge once they are expanded, in each position.

#![allow(unsafe_code, reason = "an allocator measures the memory")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::collections::BTreeSet;

use budget::{Budget, Limits};
use expr::EmptyKeySource;
use expr::workflow::{NoTasks, Scope, evaluate};
use model::Object;
use serde_json::{Value, json};

const WORK_MEMORY: usize = 16 << 20;
/// Covers the budget, MiniJinja's fuel and the growth of buffers. Every value below expands to far more.
const MAX_PEAK_BYTES: isize = 128 << 20;

thread_local! {
    static ALLOCATED: Cell<isize> = const { Cell::new(0) };
    static PEAK: Cell<isize> = const { Cell::new(0) };
}

struct Counting;

fn count(change: isize) {
    ALLOCATED.set(ALLOCATED.get() + change);
    PEAK.set(PEAK.get().max(ALLOCATED.get()));
}

// SAFETY: every call is passed on to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(size as isize - layout.size() as isize);
        unsafe { System.realloc(pointer, layout, size) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn run(value: &Value) -> Result<Value, String> {
    Limits { work_memory: WORK_MEMORY, ..Limits::DEFAULT }.install();
    let ctx = Object::from_iter([("rows".to_owned(), json!(vec![json!({"a": "x".repeat(100)}); 1_000]))]);
    let scope = Scope { ctx: &ctx, task: None, item: None, tasks: &NoTasks, keys: &EmptyKeySource };
    Budget::within(|| evaluate(value, &scope)).map_err(|error| error.message)
}

/// Fails with all the expressions that take too much memory.
fn assert_bounded(expressions: impl IntoIterator<Item = String>) {
    let (mut excessive, mut count) = (Vec::new(), 0);
    for expression in expressions {
        let before = ALLOCATED.get();
        PEAK.set(before);
        drop(run(&expression.as_str().into()));
        let peak = PEAK.get() - before;
        if peak > MAX_PEAK_BYTES {
            excessive.push(format!("{} MiB: {expression}", peak >> 20));
        }
        count += 1;
    }
    assert!(count > 0);
    assert!(excessive.is_empty(), "{}", excessive.join("\n"));
}

/// Replaces `F` by each name in each form.
fn combinations(forms: &[&str], names: &str) -> Vec<String> {
    names.split_whitespace().flat_map(|name| forms.iter().map(move |form| form.replace('F', name))).collect()
}

/// `WIDE` has one long text many times. `TEXT` has many words and lines, so that their product with a text is large.
fn jinja(expression: String) -> String {
    let expression = expression.replace("WIDE", "(['x' * 1000000] * 400)").replace("TEXT", r"('x \n' * 12000)");
    format!("{{{{ {expression} }}}}")
}

const FILTERS: &str = "abs attr basename batch capitalize center count default dictsort dirname host_name escape filesizeformat \
    first float forceescape format from_json_string from_yaml_string groupby indent int items join json json_escape \
    jsonpath_query last length list lower map max min pprint random regex_match regex_replace regex_search \
    regex_substring reject rejectattr replace reverse round safe select selectattr shell_quote shell_words slice sort \
    string striptags sum title to_human_time_from_seconds to_json_string to_yaml_string tojson trim truncate unique upper \
    urlencode urlize use_none version_bump_major version_compare version_match wordcount wordwrap xmlattr zip";

#[test]
fn jinja_filters_are_bounded() {
    let forms = [
        "WIDE|F",
        "{'a': WIDE}|F",
        "[1, 2]|F(WIDE)",
        "'a'|F('a', WIDE)",
        "TEXT|F(TEXT)",
        "TEXT|F(1, TEXT)",
        "TEXT|F('', TEXT)",
        "'a'|F(500000000)",
    ];
    assert_bounded(combinations(&forms, FILTERS).into_iter().map(jinja));
}

#[test]
fn jinja_methods_are_bounded() {
    let methods = "center count endswith expandtabs find format join ljust lstrip partition replace rsplit split \
        splitlines startswith strip zfill index append extend insert remove get pop setdefault update";
    let forms = [
        "'{}'.F(WIDE)",
        "'a'.F([WIDE])",
        "TEXT.F(TEXT)",
        "TEXT.F('', TEXT)",
        "'a'.F(500000000)",
        "[1].F(WIDE)",
        "{'a': 1}.F(WIDE)",
    ];
    assert_bounded(combinations(&forms, methods).into_iter().map(jinja));
}

#[test]
fn jinja_operators_and_functions_are_bounded() {
    let operators = combinations(&["WIDE F 'a'", "'%s' F WIDE", "WIDE F WIDE"], "~ + - * / % ** in == <");
    let functions = combinations(
        &["F(WIDE)", "F(1, WIDE)"],
        "ctx cycler dict item joiner lipsum namespace range st2kv task task_status zip",
    );
    let others = [
        "WIDE",
        "WIDE not in 'a'",
        "WIDE is in 'a'",
        "{'a': 1}[WIDE]",
        "namespace(a=WIDE)",
        "namespace(a=WIDE) ~ ''",
        "namespace(a=WIDE)|string",
        "'%d' % WIDE",
        "('%(a)s' * 400) % {'a': 'x' * 1000000}",
        "('{0}' * 400).format('x' * 1000000)",
        "('{a}' * 400).format(a='x' * 1000000)",
        "'%500000000d' % 1",
        "'%.500000000f' % 1",
        "(['x' * 1000000] * 400)|map('upper')|list|length",
        "([[1] * 400] * 400)|map('join', 'x' * 10000)|list|length",
        "(',' * 16000000).split(',')|length",
        "('\\n' * 16000000).splitlines()|length",
        "('x' * 16000000)|list|length",
        "('x ' * 8000000)|wordwrap(1)|length",
        "('\\n' * 16000000)|indent(0)|length",
        "zip('x' * 8000000, 'x' * 8000000)|length",
        "('[' ~ '{\"a\":0},' * 1000000 ~ '0]')|from_json_string|length",
        "('[' ~ '{a: 0},' * 1000000 ~ '0]')|from_yaml_string|length",
        "('a: &a ' ~ 'x' * 900000 ~ '\\nb: [' ~ '*a,' * 20000 ~ ']')|from_yaml_string|length",
        "range(10000)|list|to_json_string(separators=['x' * 100000, ':'])|length",
        "ctx().rows|jsonpath_query('[*].`parent`')|length",
        "('x' * 1000000)|regex_replace('(.+)', '\\\\1' * 400)|length",
        "('x' * 30000)|regex_substring('(?=(.*))')",
    ];
    assert_bounded(operators.into_iter().chain(functions).chain(others.map(str::to_owned)).map(jinja));
}

#[test]
fn yaql_functions_are_bounded() {
    let declared = include_str!("../testdata/yaql/signatures.txt").lines().filter_map(|line| line.split(' ').nth(1));
    let own = ["json", "zip", "st2kv", "task", "ctx", "item", "to_json_string", "to_yaml_string", "jsonpath_query"];
    let names: Vec<&str> = declared.chain(own).collect::<BTreeSet<_>>().into_iter().collect();
    let forms =
        ["F(MANY)", "MANY.F()", "MANY.F($)", "TEXT.F(TEXT)", "TEXT.F('', TEXT)", "[1].F(500000000)", "F(1, 500000000)"];
    let others = [
        "MANY",
        "regex('(?=(.*))').split('x' * 30000).len()",
        "regex('(.+)').replace('x' * 1000000, '\\\\1' * 400).len()",
    ];
    let yaql = |expression: String| {
        let expression = expression.replace("MANY", "([[dict(a => 1)] * 600] * 600)").replace("TEXT", "('x ' * 15000)");
        format!("<% {expression} %>")
    };
    assert_bounded(combinations(&forms, &names.join(" ")).into_iter().chain(others.map(str::to_owned)).map(yaql));
}

#[test]
fn results_of_several_expressions_add_up() {
    for expression in ["{{ 'x' * 1000000 }}", "<% 'x' * 1000000 %>", "{{ ctx().rows }}", "<% ctx().rows %>"] {
        assert!(run(&json!(vec![expression; 4])).is_ok(), "{expression}");
        let message = run(&json!(vec![expression; 400])).unwrap_err();
        assert!(message.contains("16 MiB of memory (limits.work_memory)"), "{expression}: {message}");
    }
}

#[test]
fn memory_that_an_expression_has_freed_is_refunded() {
    for expression in ["{{ ctx().rows|to_json_string|length }}", "<% to_json_string(ctx().rows).len() %>"] {
        assert_eq!(run(&json!(vec![expression; 50])), Ok(json!(vec![110_001; 50])), "{expression}");
    }
}

/// Each of these would visit 2^60 values in one step of the engine.
#[test]
fn comparisons_of_shared_values_end() {
    let doubled = |name: &str| {
        format!("{{% set {name} = 'x' * 1000 %}}") + &format!("{{% set {name} = ({name}, {name}) %}}").repeat(60)
    };
    let operators = combinations(&["a F b", "[a] + [] F [b] + []"], "== != < <= > >=");
    let tests = combinations(&["a is F(b)", "[a]|select('F', b)|list"], "eq ne lt le gt ge");
    let methods = combinations(&["[a].F(b)"], "count index");
    let others = [
        "a in [b]",
        "a not in [b]",
        "a is in([b])",
        "[a] + [] in {1: 1, 2: 2}",
        "{a: 1}",
        "{1: 1, 2: 2}[a]",
        "{1: 1, 2: 2}[a or 1]",
        "{1: 1, 2: 2}.get(a)",
        "dict([(a, 1)])",
        "[a, b]|sort",
    ];
    let expressions = operators.into_iter().chain(tests).chain(methods).chain(others.map(str::to_owned));
    let in_loop = "{% for x in [a, b] %}{{ loop.changed(x) }}{% endfor %}".to_owned();
    for text in expressions.map(|expression| format!("{{% set c = {expression} %}}")).chain([in_loop]) {
        let message = run(&format!("{}{}{text}", doubled("a"), doubled("b")).into()).unwrap_err();
        assert!(message.contains("16 MiB"), "{text}: {message}");
    }
}

#[test]
fn sizes_that_the_engine_rejects_name_their_limit() {
    for (expression, limit) in [("range(10**9)", "100000 items"), ("[1] * 10**9", "more than")] {
        let message = run(&jinja(expression.to_owned()).into()).unwrap_err();
        assert!(message.contains(limit), "{message}");
    }
}

/// Each of these took minutes in one step.
#[test]
fn work_on_two_long_operands_ends() {
    for expression in
        ["{{ ('x' * 400000).strip('y' * 400000 ~ 'x') }}", "<% ('x' * 400000).trim('y' * 400000 + 'x') %>"]
    {
        assert_eq!(run(&expression.into()), Ok(json!("")), "{expression}");
    }
    assert_eq!(run(&"{{ [[1], [2, 3]]|sum(start=[])|list }}".into()), Ok(json!([1, 2, 3])));
    let message = run(&"{{ ([[1] * 10] * 50000)|sum(start=[])|length }}".into()).unwrap_err();
    assert!(message.contains("copies more than 2 GiB"), "{message}");
}
