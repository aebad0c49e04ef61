//! Dry runs say what the rules engine then does.

use std::sync::Arc;

use crate::common::{Bench, Role};
use api::rules::TrialResult;
use domain::rules::trials::{Trial, TriedRule, try_rules};
use model::schema::MASK;
use model::{Execution, Id, Invocation, KeyValue, Object, Rule, RuleEnforcement, Scope};
use rand::prelude::*;
use rand::rngs::StdRng;
use scheduler::{RulesSettings, run_rules_engine};
use serde_json::{Value, json};
use store::StoreExt;
use test_support::quick_or_full;

const RULES_PER_TRIGGER: usize = 20;
const EVENTS_PER_TRIGGER: usize = 20;

const OPERATORS: &str = "matchwildcard matchregex regex iregex eq equals neq nequals ieq iequals contains icontains \
    ncontains incontains startswith istartswith endswith iendswith lt lessthan gt greaterthan td_lt timediff_lt td_gt \
    timediff_gt exists nexists inside in ninside nin search";

const FIELDS: [&str; 8] = [
    "trigger.number",
    "trigger.text",
    "trigger.list",
    "trigger.object.key",
    "trigger.object",
    "trigger.time",
    "trigger.missing",
    "trigger.list[0]",
];

struct Random(StdRng);

impl Random {
    fn one_of<T: Clone>(&mut self, values: &[T]) -> T {
        values.choose(&mut self.0).unwrap().clone()
    }

    fn value(&mut self) -> Value {
        let simple = [
            json!(0),
            json!(3),
            json!(2.5),
            json!(true),
            json!(null),
            json!("web"),
            json!("Web1"),
            json!("w*"),
            json!("^w(eb)?"),
            json!("("),
            json!(""),
            json!("2001-01-01T00:00:00Z"),
            json!(["web", 3]),
            json!([]),
            json!({"key": "web"}),
        ];
        self.one_of(&simple)
    }

    fn pattern(&mut self) -> Value {
        let templates = [
            "{{ trigger.text }}",
            "{{ trigger.number }}",
            "{{ st2kv.system.wanted }}",
            "{{ nobody.knows }}",
            "{{ trigger.list }}",
        ];
        if self.0.random_ratio(1, 4) { self.one_of(&templates).into() } else { self.value() }
    }

    fn criterion(&mut self) -> Value {
        let operators: Vec<&str> = OPERATORS.split_whitespace().collect();
        match self.one_of(&operators) {
            "search" => {
                let field = self.one_of(&["item", "item.key", "item.missing"]);
                let inner =
                    json!({"type": self.one_of(&["eq", "exists", "contains", "gt"]), "pattern": self.pattern()});
                let condition = self.one_of(&["all", "any", "all2any", "any2any", "none"]);
                json!({"type": "search", "condition": condition, "pattern": {field: inner}})
            }
            operator => json!({"type": operator, "pattern": self.pattern()}),
        }
    }

    fn criteria(&mut self) -> Value {
        let count = self.0.random_range(0..3);
        let criteria = (0..count).map(|_| (self.one_of(&FIELDS).to_owned(), self.criterion()));
        Value::Object(criteria.collect())
    }

    fn action(&mut self) -> (&'static str, Value) {
        let parameters = [
            json!({"name": "fixed"}),
            json!({"name": "{{ trigger.text }}", "count": "{{ trigger.number }}"}),
            json!({"name": "{{ trigger.missing.deeper }}"}),
            json!({"name": "{{ st2kv.system.wanted }}", "password": "{{ trigger.text }}"}),
            json!({}),
        ];
        match self.0.random_range(0..10) {
            0 => ("p.nowhere", json!({})),
            1..5 => ("p.noop", json!({})),
            _ => ("p.greet", self.one_of(&parameters)),
        }
    }

    fn payload(&mut self) -> Value {
        let mut payload = Object::new();
        for name in ["number", "text", "list", "object", "time"] {
            if self.0.random_ratio(4, 5) {
                payload.insert(name.to_owned(), self.value());
            }
        }
        Value::Object(payload)
    }
}

/// Returns a trigger's rules, as they were stored.
async fn add_rules(bench: &Bench, random: &mut Random, trigger: &str) -> Vec<Arc<Rule>> {
    let mut rules = Vec::new();
    for number in 0..RULES_PER_TRIGGER {
        let (action, parameters) = random.action();
        let name = format!("{}_{number}", trigger.replace('.', "_"));
        let mut input = Bench::rule(&name, trigger, random.criteria(), action, parameters);
        // The API refuses a pattern of null.
        input.rule.criteria.retain(|_, criterion| !criterion["pattern"].is_null());
        if random.0.random_ratio(1, 10) {
            input.rule.rule_type =
                Invocation { reference: "backstop".to_owned(), parameters: Object::new(), pool: None };
        }
        rules.push(Arc::new(bench.add_rule(input).await));
    }
    rules
}

/// Returns what the engine did with a rule, in the words of dry runs. `None` if it did nothing.
fn seen(records: &[RuleEnforcement], rule: &Rule) -> Option<TrialResult> {
    let mut records = records.iter().filter(|record| record.rule.id == rule.id).peekable();
    records.peek()?;
    Some(if records.any(|record| record.execution_id.is_some()) { TrialResult::Fires } else { TrialResult::Fails })
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_runs_agree_with_the_engine() {
    let seed = test_support::seed();
    let mut random = Random(StdRng::seed_from_u64(seed));
    let bench = Bench::new().await;
    let pair = KeyValue {
        id: Id::fresh(bench.services.now()),
        uid: KeyValue::uid_of(Scope::System, "wanted"),
        name: "wanted".to_owned(),
        description: None,
        value: "web".to_owned(),
        secret: false,
        scope: Scope::System,
        expire_timestamp: None,
    };
    bench.services.store.insert(&pair).await.unwrap();
    let role = Role::start(|cancel| run_rules_engine(bench.services.clone(), RulesSettings::default(), cancel));
    let mut results = [0; 4];
    for trigger in 0..50 {
        // A quick run ends early, once it has seen every result.
        if trigger >= quick_or_full(8, 50) && !results.contains(&0) {
            break;
        }
        let trigger = format!("t.random{trigger}");
        bench.add_type(&trigger, json!({})).await;
        let rules = add_rules(&bench, &mut random, &trigger).await;
        let tried: Vec<TriedRule> = rules.iter().cloned().map(TriedRule::new).collect();
        let mut instances = Vec::new();
        for _ in 0..EVENTS_PER_TRIGGER {
            instances.push(bench.event_of(&trigger, random.payload()).await);
        }
        for instance in instances {
            let trials = try_rules(&bench.services, &tried, &instance).await.unwrap();
            bench.processed(instance.id).await;
            let records = bench.records_of(instance.id).await;
            let executions = bench.executions_of(instance.id).await;
            for (rule, trial) in rules.iter().zip(&trials) {
                let case = || format!("seed {seed}: {rule:?}\n{:?}\n{trial:?}\n{records:?}", instance.payload);
                results[trial.result as usize] += 1;
                let expected = match trial.result {
                    TrialResult::Refuses | TrialResult::Yields => None,
                    result => Some(result),
                };
                assert_eq!(seen(&records, rule), expected, "{}", case());
                let is_explained = trial.criteria.iter().any(|criterion| !criterion.matched);
                assert!(trial.result != TrialResult::Refuses || is_explained, "{}", case());
                let execution =
                    executions.iter().find(|execution| execution.context.to_object()["rule"]["id"] == json!(rule.id));
                if let (Some(execution), TrialResult::Fires) = (execution, trial.result) {
                    assert!(has_parameters(trial, execution), "{}\n{:?}", case(), execution.parameters);
                }
            }
        }
    }
    println!("fires, fails, refuses, yields: {results:?}");
    assert!(results.iter().all(|count| *count > 0), "{results:?}");
    role.stop().await;
}

/// Returns `true` if the dry run has shown the parameters that the execution got.
fn has_parameters(trial: &Trial, execution: &Execution) -> bool {
    let shown = serde_json::json!(trial.parameters);
    let is_shown = |(name, value): (&String, &Value)| {
        if name == "password" { shown[name] == MASK } else { shown[name] == *value }
    };
    execution.parameters.object().iter().all(is_shown)
}
