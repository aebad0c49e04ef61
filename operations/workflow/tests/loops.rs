//! Loops of steps that read an earlier loop: their values, the origins of these, and their cost.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

use budget::Budget;
use expr::EmptyKeySource;
use expr::workflow::UntrustedData;
use model::origin::{Chooser, Form, Marks};
use model::resource::to_object;
use model::{Id, Object, OwnedPrincipal, Timestamp};
use serde_json::{Value, json};
use workflow::orquesta::{ActionRequest, Conductor, Document, Env, Identity, Program, Status, TaskEvent};
use workflow::source::Source;
use workflow::steps::StepAction;

thread_local!(static ALLOCATED: Cell<usize> = const { Cell::new(0) });

/// Counts the bytes that each thread requests.
struct Counting;

// SAFETY: Each call goes to the system's allocator unchanged.
#[expect(unsafe_code, reason = "an allocator")]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.set(ALLOCATED.get() + layout.size());
        // SAFETY: The caller keeps the same contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: The caller keeps the same contract.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const ENV: Env<'static> = Env { keys: &EmptyKeySource, now: Timestamp::from_micros(0) };

/// A workflow whose scripts print their variable `V`, and whose nested lists run at once.
struct Run {
    conductor: Conductor,
    /// The requests of the scripts named `read`, and of the nested lists.
    reads: Vec<ActionRequest>,
    lists: Vec<ActionRequest>,
    /// Cleared to leave the nested lists out.
    runs_lists: bool,
}

fn document(steps: &[Value]) -> Document {
    let text = json!({"name": "a", "parameters": {"list": {"type": "array"}}, "steps": steps}).to_string();
    let Source::Steps(file) = Source::load(&text, None).unwrap() else { panic!("{text}") };
    file.valid_steps("a.yaml", &text).unwrap().translate(&text)
}

impl Run {
    fn new(document: &Document, inputs: &Object, untrusted: UntrustedData) -> Self {
        let identity = Identity { id: Id::from_bytes([1; 12]), created: ENV.now };
        let program = Program::from_document(document);
        let mut conductor = Conductor::create(program, identity, Object::new(), inputs, untrusted, ENV);
        conductor.request_status(Status::Running).unwrap();
        Self { conductor, reads: Vec::new(), lists: Vec::new(), runs_lists: true }
    }

    /// Ana has chosen the list if `is_chosen` is set.
    fn of_list(document: &Document, list: &Value, is_chosen: bool) -> Self {
        let mut untrusted = UntrustedData::default();
        if is_chosen {
            let ana = Chooser::Restricted(OwnedPrincipal::User("ana".to_owned()));
            untrusted.marks.assign("list", None, Marks::whole(ana, Form::Set));
        }
        Self::new(document, &to_object(&json!({"list": list})), untrusted)
    }

    fn complete(mut self) -> Self {
        while let Some(request) = Budget::within(|| self.conductor.next_tasks(ENV)).pop() {
            let mut ends = Vec::from_iter(request.actions.is_empty().then_some((None, json!([]))));
            ends.extend(request.actions.into_iter().map(|action| (action.item, self.act(&request.id, action))));
            for (item, _) in &ends {
                self.conductor.task_event(&request.id, 0, TaskEvent::new(*item, Status::Running, None), ENV).unwrap();
            }
            for (item, result) in ends {
                let event = TaskEvent::new(item, Status::Succeeded, Some(result.into()));
                self.conductor.task_event(&request.id, 0, event, ENV).unwrap();
            }
        }
        assert_eq!(self.conductor.status(), Status::Succeeded, "{:?}", self.conductor.state().errors);
        self
    }

    fn act(&mut self, task: &str, action: ActionRequest) -> Value {
        let input = action.input.to_value();
        let Some(StepAction::Nested { definition }) = self.conductor.step_request(task).unwrap().action else {
            self.reads.extend((task == "read").then_some(action));
            return json!({"stdout": input["env"]["V"], "return_code": 0});
        };
        if self.runs_lists {
            let mut untrusted = UntrustedData::default();
            action.origins.marks.iter().for_each(|(name, marks)| untrusted.marks.assign(name, None, marks.clone()));
            let nested = Document::from_value(serde_json::from_str(&definition).unwrap()).unwrap();
            self.reads.extend(Self::new(&nested, &to_object(&input), untrusted).complete().reads);
        }
        self.lists.push(action);
        Value::Null
    }

    fn values(&self) -> Value {
        self.reads.iter().map(|read| read.input.to_value()["env"]["V"].take()).collect()
    }
}

fn script(name: &str, value: &str) -> Value {
    json!({"name": name, "run": "true", "env": {"V": value}})
}

fn for_each(mut step: Value) -> Value {
    step["for_each"] = "{{ list }}".into();
    step
}

/// Returns a workflow in which a second loop evaluates a template: itself, in a nested list, and in a nested list during
/// an upgrade.
fn readers(template: &str) -> [Document; 3] {
    let earlier = [
        for_each(script("probe", "out {{ item }}")),
        json!({"name": "facts", "action": "x.y", "input": {"env": {"V": {"a": 1, "b": [2], "items": 3}}}}),
        json!({"name": "idle", "if": false, "for_each": [1], "run": "true"}),
    ];
    let with = |last: Value| document(&[&earlier[..], &[for_each(last)]].concat());
    let nested = with(json!({"name": "outer", "steps": [script("read", template)]}));
    [with(script("read", template)), nested.clone().with_sparse_lists(), nested]
}

#[test]
fn nested_steps_read_what_other_steps_read() {
    let numbers = json!([1, 0, -1]);
    let names = json!(["a", "b", "a"]);
    for (list, template, expected) in [
        (&numbers, "steps.probe.results[item].stdout", json!(["out 0", "out 1", "out -1"])),
        (&numbers, "steps.probe.results[item].item", json!([0, 1, -1])),
        (
            &numbers,
            "(steps.probe.results[item + 2] | default({'stdout': 'none'})).stdout",
            json!(["none", "out -1", "out 0"]),
        ),
        (&numbers, "steps.probe.results[item].item + steps.probe.results | length", json!([3, 4, 2])),
        (&numbers, "(steps.probe.results | default([]))[0].item + steps.probe.results[-1].item", json!([0, 0, 0])),
        (&numbers, "steps.probe.results | selectattr('item', 'eq', true) | list | length", json!([1, 1, 1])),
        (&numbers, "steps.probe.results | selectattr('item', 'ne', item) | list | length", json!([2, 2, 2])),
        (&numbers, "steps.probe.results[1:] | map(attribute='item') | sum", json!([-1, -1, -1])),
        (&numbers, "steps.probe.results[steps.facts.result.stdout.a].item", json!([0, 0, 0])),
        (&numbers, "steps.probe.results[item // 0].item if false else 7", json!([7, 7, 7])),
        (&numbers, "steps.idle.results | default([]) | length", json!([0, 0, 0])),
        (&numbers, "steps.idle.status", json!(["skipped", "skipped", "skipped"])),
        (&numbers, "steps.facts.result.stdout.items() | list | length", json!([3, 3, 3])),
        (&numbers, "steps.facts.result.stdout.get('c', steps.probe.results[0].item)", json!([1, 1, 1])),
        (&numbers, "steps['fac' ~ 'ts'].result.stdout.a", json!([1, 1, 1])),
        (&names, "steps.facts.result.stdout[item]", json!([1, [2], 1])),
        (&names, "steps.facts.result.stdout | length + steps.facts.result.stdout.a", json!([4, 4, 4])),
        (&names, "steps.probe.results[list.index(item)].stdout", json!(["out a", "out b", "out a"])),
        (&names, "steps.probe.results | selectattr('item', 'eq', item) | list | length", json!([2, 1, 2])),
        (
            &names,
            "0 }}{% for item in [1] %}{{ steps.probe.results[item].item }}{% endfor %}{{ 0",
            json!(["0b0", "0b0", "0b0"]),
        ),
    ] {
        for (place, document) in readers(&format!("{{{{ {template} }}}}")).iter().enumerate() {
            assert_eq!(Run::of_list(document, list, false).complete().values(), expected, "{template}, {place}");
        }
    }
}

#[test]
fn nested_loop_has_its_own_item_except_in_its_controls() {
    let mut read = script("read", "{{ steps.probe.results[item].stdout }}");
    read["for_each"] = "{{ [1 - steps.probe.results[item].item] }}".into();
    let steps = [for_each(script("probe", "out {{ item }}")), for_each(json!({"name": "outer", "steps": [read]}))];
    let run = Run::of_list(&document(&steps).with_sparse_lists(), &json!([0, 1]), false).complete();
    assert_eq!(run.values(), json!(["out 1", "out 0"]));
}

#[test]
fn each_kind_of_step_has_its_items_in_its_results() {
    let list = json!(["a", {"b": [1]}, null]);
    for kind in [json!({"run": "true"}), json!({"action": "x.y"}), json!({"steps": [script("inner", "")]})] {
        let mut first = for_each(kind);
        first["name"] = "first".into();
        let read = script("read", "{{ steps.first.results | map(attribute='item') | list }}");
        assert_eq!(Run::of_list(&document(&[first, read]), &list, false).complete().values(), json!([list]));
    }
}

#[test]
fn item_of_a_result_is_the_value_of_whoever_chose_it() {
    for (template, is_chosen) in [
        ("{{ steps.probe.results[item].item }}", true),
        ("{{ steps.probe.results[-1] }}", true),
        ("{{ steps.probe.results | to_json_string }}", true),
        ("{{ (steps.probe.results | selectattr('item', 'eq', item) | first).item }}", true),
        ("{{ steps.probe.results | map(attribute='item') | join }}", true),
        ("{% for one in steps.probe.results %}{{ one.item }}{% endfor %}", true),
        ("{{ steps.probe }}", true),
        ("{{ steps.probe.results[item].status }}", false),
        ("{{ steps.probe.results | map(attribute='status') | join }}", false),
        ("{% for one in steps.probe.results %}{{ one.status }}{% endfor %}", false),
    ] {
        for (place, document) in readers(template).iter().enumerate() {
            let reads = Run::of_list(document, &json!([0, 1]), true).complete().reads;
            let marked = Vec::from_iter(reads.iter().map(|read| read.origins.marks.contains_key("env")));
            assert_eq!(marked, [is_chosen; 2], "{template}, {place}");
        }
    }
}

/// Returns the bytes that an item allocates, and those of the last nested list's input.
fn cost(document: &Document, items: usize, is_chosen: bool) -> (usize, usize) {
    let run = Run { runs_lists: false, ..Run::of_list(document, &(0..items).collect(), is_chosen) };
    let before = ALLOCATED.get();
    let run = run.complete();
    let input = run.lists.last().map_or(0, |list| list.input.to_value().to_string().len());
    ((ALLOCATED.get() - before) / items, input)
}

#[test]
fn cost_of_an_item_does_not_grow_with_an_earlier_loop() {
    for (template, places, is_chosen) in [
        ("{{ steps.probe.status }}", 0..3, false),
        ("{{ steps.probe.results[item].stdout }}", 0..2, false),
        ("{{ steps.probe.results[item].item }}", 0..2, true),
        ("{{ steps.probe.results | selectattr('item', 'eq', item) | first }}", 1..3, false),
    ] {
        for document in &readers(template)[places] {
            // This compiles the templates.
            cost(document, 1, is_chosen);
            let (few_allocated, few_passed) = cost(document, 130, is_chosen);
            let (allocated, passed) = cost(document, 390, is_chosen);
            assert!(allocated * 10 <= few_allocated * 11, "{template}: {few_allocated} and {allocated} bytes");
            assert_eq!(passed, few_passed, "{template}");
        }
    }
}

#[test]
fn items_that_wait_for_their_batch_hold_no_earlier_results() {
    let [_, nested, _] = readers("{{ steps.probe.results | map(attribute='stdout') | join }}");
    let mut run = Run::of_list(&nested, &(0..300).collect(), false);
    run.runs_lists = false;
    let mut budget = Budget::default();
    let kept = budget.enter(|| {
        let before = Budget::remaining();
        assert_eq!(run.complete().lists.len(), 300);
        before - Budget::remaining()
    });
    assert!(kept < 300 * 4_096, "{kept} bytes");
}
