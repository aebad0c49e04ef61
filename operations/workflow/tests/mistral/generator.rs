//! Random Mistral workflows.

use model::Object;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

const TASKS: [&str; 7] = ["first", "my-task", "my_task", "retry", "check", "a-b-c", "last"];
/// Variables for numbers. Only the first two have a value from the start.
const NUMBERS: [&str; 4] = ["a", "b", "c", "d"];

/// Expressions in which `X` and `Y` stand for variables with numbers.
const NUMBER_FORMS: [&str; 14] = [
    "<% $.X %>",
    "<% $.X + 1 %>",
    "<% $.X * 2 - $.Y %>",
    "<% $['X'] %>",
    "<% $.get(X, 7) %>",
    "<% $.list.where($ > 1).len() + $.X %>",
    "<% $.list.aggregate($1 + $2, $.X) %>",
    "<% let(v => $.X) -> $v + $.Y %>",
    "{{ _.X }}",
    "{{ _.X + _.Y }}",
    "{{ _['X'] - 1 }}",
    "{{ _.get('X', 7) }}",
    "{{ _.X | default(7) }}",
    "{{ _.list | length + _.X }}",
];
const OTHER_FORMS: [&str; 11] = [
    "<% $.X %> and <% $.Y %>",
    "<% $.map %>",
    "<% any($.list, $ > 2) %>",
    "<% '$.X' + str($.Y) %>",
    "<% to_complex($.list) %>",
    "<% st2kv('system.a.b') %>",
    "{{ '_.X' ~ _.Y }}",
    "{% if _.X > 1 %}{{ _.Y }}{% else %}none{% endif %}",
    "{% for _ in _.list %}x{% endfor %}",
    "{%- set v = _.X +\n 1 -%}{% if v %}{{ v }}{% endif %}",
    "{{ _.map }}",
];
/// Forms that Orquesta has no equivalent for.
const RARE_FORMS: [&str; 5] =
    ["<% $ %>", "{{ _ }}", "<% $.keys().len() %>", "<% task(first).state %>", "<% global(a) %>"];
const KEY_FORMS: [&str; 4] = [
    "{{ st2kv.system.slack.channel }}",
    "to {{ st2kv.user['a-b'].c }}",
    "{{ st2kv.system.absent }}",
    "{{ st2kv.system.a.b | upper }}",
];
/// Conditions with their opposites.
const CONDITIONS: [[&str; 2]; 6] = [
    ["<% $.X < 2 %>", "<% $.X >= 2 %>"],
    ["{{ _.X == 1 }}", "{{ _.X == 2 }}"],
    ["<% $.X %>", "<% not $.X %>"],
    ["{{ _['X'] > _.Y }}", "{{ _['X'] <= _.Y }}"],
    ["<% $.map.len() = 1 %>", "<% $.map.len() != 1 %>"],
    ["<% $.get(X, 0) > 1 or $.Y = 1 %>", "<% $.Y != 1 %>"],
];
const LISTS: [&str; 7] = [
    "i in <% $.list %>",
    "i in {{ _.list }}",
    "i in <% $.map.keys() %>",
    "i in {{ _.list | select('odd') }}",
    "i in <% $.list.where($ > 9) %>",
    r#"i in [[1, 2], {"k": "v"}, null]"#,
    "b in [5, 6]",
];

/// Returns the file with the workflow `acme.flow` that a seed stands for. The workflow ends, but may not pass inspection.
pub fn generate(seed: u64) -> Value {
    let mut random = StdRng::seed_from_u64(seed);
    let names = &TASKS[..random.random_range(1..=TASKS.len())];
    let is_parallel = random.random_bool(0.4);
    let mut generator = Generator { random, names, is_parallel };
    let mut tasks: Object = (0..names.len()).map(|at| (names[at].to_owned(), generator.task(at))).collect();
    generator.connect(&mut tasks);
    let mut output = generator.assignments(names.len(), None);
    output.insert("all".to_owned(), json!("<% [$.a, $.b, $.get(c), $.get(d), $.map] %>"));
    let mut vars = json!({"b": "<% $.a + 1 %>", "map": {"k": 0}, "round": 0});
    if generator.chance(0.2) {
        vars = json!({"a": 3, "b": "<% $.a %>", "map": {}, "round": 0});
    }
    let workflow = json!({"input": [{"a": 1}, {"list": [1, 2, 3]}], "vars": vars, "output": output, "tasks": tasks});
    json!({"version": "2.0", "acme.flow": workflow})
}

struct Generator {
    random: StdRng,
    names: &'static [&'static str],
    is_parallel: bool,
}

impl Generator {
    fn chance(&mut self, probability: f64) -> bool {
        self.random.random_bool(probability)
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.random).unwrap()
    }

    /// Puts variables into forms, mostly those that have a value.
    fn fill<const N: usize>(&mut self, forms: [&str; N]) -> [Value; N] {
        let count = if self.chance(0.1) { NUMBERS.len() } else { 2 };
        let (x, y) = (self.pick(&NUMBERS[..count]), self.pick(&NUMBERS[..count]));
        forms.map(|form| form.replace('X', x).replace('Y', y).into())
    }

    fn form(&mut self, forms: &[&str]) -> Value {
        let form = self.pick(forms);
        let [value] = self.fill([form]);
        value
    }

    /// Returns a number, which may be the result of one of the first `before` tasks, or the task's `own` one.
    fn number(&mut self, before: usize, own: Option<&str>) -> Value {
        match (self.random.random_range(0..12), own) {
            (0, _) if before > 0 => format!("<% task('{}').result.n %>", self.pick(&self.names[..before])).into(),
            (1, Some(_)) => json!("<% task().result.n %>"),
            (2 | 3, Some(own)) => format!("{{{{ task('{own}').result.n }}}}").into(),
            (4, _) => self.random.random_range(0..4).into(),
            _ => self.form(&NUMBER_FORMS),
        }
    }

    fn assignments(&mut self, before: usize, own: Option<&str>) -> Object {
        let mut names = NUMBERS;
        names.shuffle(&mut self.random);
        let count = self.random.random_range(1..=if self.is_parallel { 1 } else { 3 });
        let mut values: Object =
            names[..count].iter().map(|name| ((*name).to_owned(), self.number(before, own))).collect();
        if own.is_some() && self.chance(0.15) {
            values.insert("map".to_owned(), json!("<% task().result.map %>"));
        }
        if self.chance(0.02) {
            values.insert("rare".to_owned(), self.form(&RARE_FORMS));
        }
        values
    }

    fn task(&mut self, at: usize) -> Value {
        let mut task = json!({});
        let mut own = None;
        if self.chance(0.9) {
            task["action"] = format!("acme.run{at}").into();
            task["input"] = json!({"n": self.number(at, None), "text": self.form(&OTHER_FORMS)});
            if self.chance(0.15) {
                task["input"]["key"] = self.form(&KEY_FORMS);
            }
            if self.chance(0.15) {
                let list = self.pick(&LISTS);
                task["with-items"] = list.into();
                task["input"]["item"] = self.pick(&["<% $.I %>", "{{ _.I }}"]).replace('I', &list[..1]).into();
                task["concurrency"] = self.random.random_range(0..3).into();
            } else {
                own = Some(self.names[at]);
            }
        }
        if self.chance(0.12) {
            task["retry"] = json!({"count": 2, "delay": self.random.random_range(0..2)});
            for key in ["break-on", "continue-on"] {
                if own.is_some() && self.chance(0.4) {
                    task["retry"][key] =
                        self.pick(&["<% task().result.n > 1 %>", "<% task().result.n = $.a %>"]).into();
                }
            }
        }
        if self.chance(0.05) {
            task["wait-before"] = 1.into();
        }
        if self.chance(0.03) {
            task["keep-result"] = false.into();
        }
        for (key, probability) in [("publish", 0.5), ("publish-on-error", 0.15)] {
            if self.chance(probability) {
                task[key] = self.assignments(at, own).into();
            }
        }
        task
    }

    /// Adds transitions that lead to each task from earlier ones, then commands, joins and a loop.
    fn connect(&mut self, tasks: &mut Object) {
        let names = self.names;
        let mut add = |source: &str, clause: &str, target: Value| {
            let targets = tasks[source].as_object_mut().unwrap().entry(clause).or_insert_with(|| json!([]));
            targets.as_array_mut().unwrap().push(target);
        };
        let mut joins = Vec::new();
        for (at, name) in names.iter().copied().enumerate().skip(1) {
            let clause = self.pick(&["on-success", "on-success", "on-success", "on-complete"]);
            let source = if self.is_parallel { self.pick(&names[..at]) } else { names[at - 1] };
            let forms = self.pick(&CONDITIONS);
            let [condition, opposite] = self.fill(forms);
            if self.is_parallel && self.chance(0.15) {
                continue;
            } else if self.chance(0.3) {
                add(source, clause, json!({name: condition}));
                if let Some(other) = names[at + 1..].choose(&mut self.random) {
                    add(source, clause, json!({*other: opposite}));
                }
            } else {
                add(source, clause, json!(name));
            }
            if self.chance(0.3) {
                let clause = if self.is_parallel && self.chance(0.7) { "on-success" } else { "on-error" };
                add(self.pick(&names[..at]), clause, json!(name));
                if self.is_parallel && self.chance(0.7) {
                    joins.push(name);
                }
            }
        }
        for name in names {
            if self.chance(0.2) {
                let (clause, command) = self.pick(&[
                    ("on-error", "noop"),
                    ("on-error", "noop"),
                    ("on-error", "fail"),
                    ("on-success", "fail"),
                    ("on-complete", "noop"),
                    ("on-complete", "fail"),
                ]);
                let forms = self.pick(&CONDITIONS);
                let [condition, _] = self.fill(forms);
                add(name, clause, if self.chance(0.5) { json!({command: condition}) } else { json!(command) });
            }
        }
        if names.len() > 1 && self.chance(0.2) {
            let (last, target) = (names[names.len() - 1], self.pick(&names[1..]));
            add(last, "on-success", json!({target: "<% $.round < 3 %>"}));
            tasks[last]["publish"]["round"] = "<% $.round + 1 %>".into();
            // A join doesn't repeat, and other branches would multiply in the loop.
            joins.clear();
        }
        for name in joins {
            tasks[name]["join"] = self.pick(&["all", "all", "all", "all", "one"]).into();
        }
    }
}
