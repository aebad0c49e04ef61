//! Large data that stays text behaves like parsed data, and costs only what is read of it.

use budget::Budget;
use budget::json::ParseError;
use expr::EmptyKeySource;
use expr::criteria::{CompiledCriteria, MatchInput};
use expr::workflow::{CurrentTask, EvalError, Scope, TaskInput, Tasks, UntrustedData, evaluate_input};
use model::resource::json::InputLimits;
use model::resource::to_object;
use model::{Json, JsonMap, Timestamp};
use serde_json::{Value, json};

fn inventory() -> Value {
    let host = |n: usize| json!({"id": n, "name": format!("host-{n}"), "tags": ["é", "b"], "site": {"rack": n % 7}});
    let by_name: Value = (0..300).map(|n| (format!("h{n}"), host(n))).collect();
    json!({
        "hosts": Value::from_iter((0..1_500).map(host)), "by_name": by_name, "none": null, "log": "x".repeat(5_000),
        "yaql": "<% 6 * 7 %>", "jinja": "{{ 6 * 7 }}",
    })
}

fn read(text: &str) -> Result<Json, ParseError> {
    Json::from_input(text.as_bytes(), InputLimits::of_event(64))
}

/// Returns the inventory parsed, and unparsed.
fn both_forms() -> [Json; 2] {
    let unparsed = read(&inventory().to_string()).unwrap();
    assert!(unparsed.is_large());
    [inventory().into(), unparsed]
}

#[derive(Debug)]
struct Workflow(Json, UntrustedData);

impl Tasks for Workflow {
    fn status(&self, _: &str, _: u32) -> Option<String> {
        None
    }

    fn record(&self, _: &str, _: u32) -> Option<Json> {
        Some(JsonMap::from([("result".to_owned(), self.0.clone())]).into())
    }

    fn untrusted(&self) -> Option<&UntrustedData> {
        Some(&self.1)
    }
}

/// Evaluates a parameter. The data is the result, the variable `d`, and the untrusted variable `event`.
fn evaluate(parameter: impl Into<Value>, data: &Json) -> Result<TaskInput, EvalError> {
    let ctx = JsonMap::from(["d", "event"].map(|name| (name.to_owned(), data.clone())));
    let tasks = Workflow(data.clone(), UntrustedData { variables: ["event".to_owned()].into(), ..Default::default() });
    let task = Some(CurrentTask { id: "t", route: 0, result: Some(data) });
    let scope = Scope { ctx: &ctx, task, item: None, tasks: &tasks, keys: &EmptyKeySource };
    evaluate_input(&Value::from_iter([("p", parameter)]), &scope, None)
}

#[test]
fn text_is_stored_like_its_value() {
    let value = inventory();
    let pretty = serde_json::to_string_pretty(&value).unwrap();
    let stored: Json = serde_json::from_str(&value.to_string()).unwrap();
    for json in [read(&pretty.replace('é', r"\u00e9")).unwrap(), stored, Json::from(&value).packed(0)] {
        assert!(json == value && json.to_text() == format!("{value}") && json.to_pretty_text() == pretty);
        assert!(json.footprint() < 2 * json.to_text().len());
        assert!(json.is_deeper(3) && !json.is_deeper(4));
    }
}

#[test]
fn input_that_could_not_be_read_later_is_rejected() {
    let (valid, deep) = (inventory(), "[".repeat(64) + &"]".repeat(64));
    for member in ["1e999", r#""\ud800""#, "nope", "1]", r#"{"$serde_json::private::RawValue":"1"}"#, &deep] {
        assert!(read(&format!("[{valid},{member}]")).is_err(), "{member}");
    }
    assert!(matches!(read(&format!("[{}0]", r#"{"a":0},"#.repeat(200_000))), Err(ParseError::Limit(_))));
}

#[test]
fn expressions_have_the_same_values_and_errors() {
    let yaql = "; .none; .log; .yaql; .nope; .get(nope); .get(nope, 1); ['hosts'].len(); .keys(); .hosts; .hosts[-1]; \
        .hosts[9999]; .hosts.name; .hosts.where($.site.rack = 2); .hosts.where(false); .hosts.select($.nope); \
        .hosts.first().tags; .hosts.last(); .hosts.count(); .hosts.skip(3).take(2); .hosts.orderBy(-$.id); \
        .hosts.groupBy($.site.rack, $.id); .hosts.selectMany($.tags).toSet(); .hosts.any($.id = 5); .by_name.len(); \
        .by_name['h' + '7']; .by_name.values().id; .hosts.take(20).select(ctx(d).hosts.first().id)";
    let jinja = "; .none; .log; .jinja; .nope; .get('none', 1); .keys()|list; .hosts; .hosts[-1]; .hosts[9999]; \
        .hosts[2:4]; .hosts|length; .hosts|last; .hosts|selectattr('id', 'gt', 9)|list; .hosts|map(attribute='name')|list; \
        .hosts + [1]; .hosts.pop(); .by_name|length; .by_name is mapping; .by_name.items()|first; .by_name|string; \
        .by_name|to_json_string; .by_name|tojson; .by_name.pop('h1'); .by_name == ctx().d.by_name; .by_name|reverse|first";
    let mut texts = vec![json!(["<% ctx(d) %>", "<% ctx(event).none %>"]), json!("a <% ctx(d).by_name %>")];
    for (open, rests, close) in [("<%", yaql, "%>"), ("{{", jinja, "}}")] {
        for (root, count) in [("ctx().d", usize::MAX), ("ctx().event", 4), ("result()", 4), ("task('t').result", 4)] {
            texts.extend(rests.split("; ").take(count).map(|rest| json!(format!("{open} {root}{rest} {close}"))));
        }
    }
    let [parsed, unparsed] = both_forms();
    texts.retain(|text| evaluate(text.clone(), &parsed) != evaluate(text.clone(), &unparsed));
    assert!(texts.is_empty(), "{texts:#?}");
    let untrusted = evaluate("<% ctx(event).yaql %>", &unparsed).unwrap();
    assert!(untrusted.value == json!({"p": "<% 6 * 7 %>"}) && untrusted.origins.untrusted.contains("p"));
}

#[test]
fn only_what_an_expression_keeps_needs_memory() {
    let [_, data] = both_forms();
    let with_little_memory = |text: &str| {
        Budget::within(|| {
            budget::charge(Budget::remaining() - 2 * data.footprint()).unwrap();
            evaluate(text, &data).map(drop).map_err(|error| error.message.contains("limits.work_memory"))
        })
    };
    for text in [
        "<% result() %>",
        "<% task(t).result.hosts.len() %>",
        "<% ctx(d).hosts[5].id %>",
        "<% ctx(d).hosts.where($.id > 5) %>",
        "{{ ctx().d.hosts }}",
        "{{ result().hosts[5].id }}",
    ] {
        assert_eq!(with_little_memory(text), Ok(()), "{text}");
    }
    for text in [
        "<% ctx(d).hosts.where(true).toList().len() %>",
        "<% ctx(d).hosts.orderBy($.id).first() %>",
        "{{ ctx().d.hosts|select('mapping')|list|length }}",
        "{{ [ctx().d.hosts] * 1000 }}",
    ] {
        assert_eq!(with_little_memory(text), Err(true), "{text}");
    }
}

#[test]
fn yaql_may_take_more_steps_for_more_data() {
    let records = Value::from_iter((0..4_000).map(|id| json!({"id": id, "notes": "x".repeat(1_000)})));
    let data = read(&records.to_string()).unwrap();
    // `in` counts a step for 16 items of the list, however soon it finds one.
    let count = |source: &str, steps_each: usize| {
        let text =
            format!("<% let(all => range({}).toList()) -> {source}.where(0 in $all).count() %>", 16 * steps_each);
        evaluate(text, &data)
            .map(|input| input.value.to_value()["p"].take())
            .map_err(|error| error.message.contains(" steps"))
    };
    assert_eq!(count("range(4000)", 200), Err(true));
    assert_eq!(count("ctx(d)", 200), Ok(json!(4_000)));
    assert_eq!(count("ctx(d).orderBy($.id)", 200), Ok(json!(4_000)));
    assert_eq!(count("ctx(d)", 1_000), Err(true));
}

#[test]
fn misspelled_attribute_of_a_selection_is_named() {
    let [_, data] = both_forms();
    for filter in ["selectattr('evn')", "selectattr('evn', 'eq', 1)", "rejectattr('evn', 'in', [1])"] {
        let message = evaluate(format!("{{{{ ctx().d.hosts|{filter}|list }}}}"), &data).unwrap_err().message;
        assert!(message.contains("has no attribute 'evn'"), "{message}");
    }
    let message = evaluate("{{ ctx().d.hosts|selectattr('id', 'eq', nope)|list }}", &data).unwrap_err().message;
    assert!(!message.contains("has no attribute"), "{message}");
}

#[test]
fn criteria_find_the_same_values() {
    let payloads = both_forms();
    for (path, operator, pattern) in [
        ("trigger.hosts[3].site.rack", "equals", json!(3)),
        ("trigger.by_name.h2.name", "equals", json!("{{ trigger.hosts[2].name }}")),
        ("trigger.hosts[*].id", "equals", json!(0)),
        ("trigger.hosts.id", "nexists", json!("")),
        ("trigger.hosts", "search", json!({"item.id": {"type": "equals", "pattern": 1_499}})),
    ] {
        let criteria = to_object(&json!({path: {"type": operator, "pattern": pattern, "condition": "any"}}));
        for payload in &payloads {
            let input = MatchInput::new(payload, &EmptyKeySource, Timestamp::default());
            assert!(CompiledCriteria::from_stored(&criteria).matches(&input).unwrap().matched, "{path}");
        }
    }
}
