//! The index of rules agrees with the evaluation of each rule.

use expr::FetchedKeys;
use expr::criteria::{CompiledCriteria, MatchInput, RuleIndex, Selector};
use model::{FlowControl, Object, Timestamp};
use rand::prelude::*;
use serde_json::{Value, json};

type Rule = (CompiledCriteria, Selector);

fn now() -> Timestamp {
    Timestamp::parse_lenient("2026-11-23T00:53:00Z").unwrap()
}

fn index_of(rules: &[Rule]) -> RuleIndex {
    RuleIndex::new(rules.iter().map(|(criteria, selector)| (criteria, selector)))
}

fn value(random: &mut StdRng) -> Value {
    let values = json!(["x", "x", "y", "X", "x\n", "1", 1, 1.0, true, null, ["x"], "{{ trigger.a }}", "{{ absent }}"]);
    values.as_array().unwrap().choose(random).unwrap().clone()
}

fn criteria(random: &mut StdRng) -> Object {
    let keys = ["trigger.a", "trigger.a#2", "trigger.list[0].a", "item.a", "item.b", "item.absent", "trigger.["];
    let operators = ["eq", "eq", "eq", "equals", "EQ", "neq", "exists", "ieq", "regex", "lt", "unknown"];
    let mut criteria = Object::new();
    for _ in 0..random.random_range(0..4) {
        let criterion = json!({"type": operators.choose(random), "pattern": value(random)});
        criteria.insert((*keys.choose(random).unwrap()).to_owned(), criterion);
    }
    criteria
}

fn rule(random: &mut StdRng) -> Rule {
    let lists = [None, Some("trigger.list"), Some("trigger.list"), Some("trigger.a"), Some("trigger.absent")];
    let for_each = lists.choose(random).unwrap().map(str::to_owned);
    let cancel_when = random.random_bool(0.3).then(|| criteria(random));
    let flow = FlowControl { for_each, cancel_when, ..FlowControl::default() };
    (CompiledCriteria::from_stored(&criteria(random)), Selector::new(&flow))
}

#[test]
fn only_rules_without_a_match_or_an_error_are_left_out() {
    let (random, keys) = (&mut StdRng::seed_from_u64(1), FetchedKeys::default());
    let rules = Vec::from_iter((0..400).map(|_| rule(random)));
    let (index, mut excluded) = (index_of(&rules), 0);
    for round in 0..40 {
        let list = Vec::from_iter((0..round % 4).map(|_| json!({"a": value(random), "b": value(random)})));
        let payload = if round == 0 { json!({}) } else { json!({"a": value(random), "list": list}) };
        let input = MatchInput::new(&payload, &keys, now());
        let event = index.look_up(&input);
        for (position, rule @ (criteria, selector)) in rules.iter().enumerate() {
            let concerns = !selector.select("rule", criteria, &input).is_empty();
            assert!(!(concerns && event.excludes(position)), "{payload}: {rule:?}");
            assert_eq!(event.may_concern(position, criteria, selector), concerns, "{payload}: {rule:?}");
            excluded += usize::from(event.excludes(position));
        }
    }
    assert!(excluded > 500, "{excluded}");
}

#[test]
fn one_of_a_thousand_rules_is_left_to_evaluate() {
    let equals = |key: &str, text: &str| (key.to_owned(), json!({"type": "equals", "pattern": text}));
    let flow = FlowControl {
        for_each: Some("trigger.alerts".to_owned()),
        cancel_when: Some(Object::from_iter([equals("item.status", "resolved")])),
        ..FlowControl::default()
    };
    let rules = Vec::from_iter((0..1000).map(|nth| {
        let criteria = Object::from_iter([equals("item.status", "firing"), equals("item.name", &format!("a{nth}"))]);
        (CompiledCriteria::from_stored(&criteria), Selector::new(&flow))
    }));
    let (index, keys) = (index_of(&rules), FetchedKeys::default());
    // The elements of the larger event aren't shared.
    for bytes in [0, 2 << 20] {
        let payload = json!({"alerts": [{"text": "x".repeat(bytes)}, {"status": "firing", "name": "a7"}]});
        let input = MatchInput::new(&payload, &keys, now());
        let event = index.look_up(&input);
        assert_eq!(Vec::from_iter((0..rules.len()).filter(|rule| !event.excludes(*rule))), [7]);
        assert!(event.may_concern(7, &rules[7].0, &rules[7].1));
    }
}
