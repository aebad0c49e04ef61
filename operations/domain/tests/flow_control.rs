//! The decider of flow control on random events, and the validation of its settings.

use std::collections::HashSet;

use domain::rules::flow_control::decider::{Decider, Decision, Outcome, next_deadline};
use domain::rules::flow_control::settings::parse;
use expr::criteria::{Effect, Selection};
use model::rule::key::{EventRef, KeyState};
use model::{FlowControl, Id, Timestamp};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

const SECOND: i64 = 1_000_000;

/// A key that is checked only at the deadlines that the decider names.
struct Key {
    flow: FlowControl,
    state: KeyState,
    now: i64,
    decisions: Vec<(i64, Decision)>,
}

fn at(second: i64) -> Timestamp {
    Timestamp::from_micros(second * SECOND)
}

impl Key {
    fn new(flow: &Value) -> Self {
        Self {
            flow: parse(flow.as_object().unwrap()).unwrap(),
            state: KeyState::default(),
            now: 0,
            decisions: Vec::new(),
        }
    }

    fn step(&mut self, event: Option<(EventRef, &Selection)>) {
        let (rule, state) = (Id::of_content(b"rule"), &mut self.state);
        let decisions =
            Decider { rule, flow: &self.flow, key: "k", state, brake: None, now: at(self.now) }.decide(event);
        assert!(
            event.is_none_or(|(event, _)| decisions.iter().any(|one| one.event == event)),
            "no decision about the event"
        );
        self.decisions.extend(decisions.into_iter().map(|decision| (self.now, decision)));
        assert_eq!(serde_json::from_value::<KeyState>(json!(self.state)).unwrap(), self.state);
    }

    fn wait_until(&mut self, second: i64) {
        while let Some(due) = next_deadline(&self.flow, &self.state, at(self.now)).filter(|due| *due <= at(second)) {
            self.now = due.as_micros() / SECOND;
            self.step(None);
        }
        self.now = second;
    }

    fn send(&mut self, occurred: i64, cancels: bool) -> EventRef {
        let instance = Id::of_content(&self.decisions.len().to_be_bytes());
        let event = EventRef { occurred_at: at(occurred), instance, item: None };
        let effect = if cancels { Effect::Cancels } else { Effect::Fires };
        self.step(Some((event, &Selection { key: "k".to_owned(), effect })));
        event
    }

    fn starts(&self) -> impl Iterator<Item = (i64, EventRef)> {
        self.decisions
            .iter()
            .filter(|(_, one)| matches!(one.outcome, Outcome::Start(_)))
            .map(|(time, one)| (*time, one.event))
    }
}

fn throttles() -> [Value; 4] {
    [
        json!({"once_within": "10s"}),
        json!({"once_after": "10s", "max_wait": "25s"}),
        json!({"threshold": 3, "within": "10s"}),
        json!({"missing_for": "10s"}),
    ]
}

/// Returns the times at which each of [`throttles`] has to fire.
fn expected(times: &[i64]) -> [Vec<i64>; 4] {
    let [mut within, mut after, mut threshold, mut missing]: [Vec<i64>; 4] = Default::default();
    let (mut first, mut unused) = (None, 0);
    for (index, &time) in times.iter().enumerate() {
        let next = times.get(index + 1).copied().unwrap_or(i64::MAX);
        if within.last().is_none_or(|last| time >= last + 10) {
            within.push(time);
        }
        let end = (time + 10).min(*first.get_or_insert(time) + 25);
        if end <= next {
            after.push(end);
            first = None;
        }
        if index >= unused + 2 && time - times[index - 2] < 10 {
            threshold.push(time);
            unused = index + 1;
        }
        missing.extend(Some(time + 10).filter(|end| *end <= next));
    }
    [within, after, threshold, missing]
}

#[test]
fn throttles_fire_at_the_documented_times_and_leave_no_state() {
    for seed in 0..100 {
        let (mut random, mut time) = (StdRng::seed_from_u64(seed), 0);
        let times = [(); 40].map(|()| {
            time += random.random_range(0..13);
            time
        });
        for (throttle, expected) in throttles().into_iter().zip(expected(&times)) {
            let mut key = Key::new(&json!({ "throttle": throttle }));
            for time in times {
                key.wait_until(time);
                key.send(time, false);
            }
            key.wait_until(10_000);
            assert_eq!(key.starts().map(|(time, _)| time).collect::<Vec<_>>(), expected, "seed {seed}, {throttle}");
            assert_eq!(key.state, KeyState::default());
        }
    }
}

#[test]
fn reordered_events_never_overlap_repeat_or_outlive_a_cancellation() {
    let mut starts = 0;
    for seed in 0..300 {
        let mut random = StdRng::seed_from_u64(seed as u64);
        let mode = ["skip", "queue", "replace"][seed % 3];
        let cancel_when = json!({"trigger.ok": {"type": "eq", "pattern": true}});
        let mut key = Key::new(
            &json!({"throttle": throttles().get(seed % 5), "while_running": mode, "cancel_when": cancel_when}),
        );
        let mut canceled_by = None;
        for _ in 0..60 {
            key.wait_until(key.now + random.random_range(0..12));
            key.state.active.retain(|_| random.random_bool(0.6));
            let cancels = random.random_bool(0.15);
            let event = key.send(key.now - random.random_range(0..15), cancels);
            canceled_by = canceled_by.max(cancels.then_some(event));
            assert!(key.state.active.len() <= 1, "seed {seed}");
            assert!(key.state.active.iter().all(|one| one.is_canceled || Some(one.event) > canceled_by), "seed {seed}");
        }
        let events: HashSet<Id> = key.starts().map(|(_, event)| event.instance).collect();
        assert_eq!(events.len(), key.starts().count(), "seed {seed}");
        starts += events.len();
    }
    assert!(starts > 1000, "{starts}");
}

#[test]
fn mistakes_in_settings_are_named() {
    for (settings, text) in [
        (json!({"throttle": {"once_within": 15}}), "expected a duration with a unit"),
        (json!({"throttle": {"once_within": "15 months"}}), "is not a duration"),
        (json!({"throttle": {"once_within": "0s"}}), "from 1ms to 90d"),
        (json!({"throttle": {"once_in": "1m"}}), "unknown field `once_in`"),
        (json!({"throttle": {"threshold": 5}}), "threshold with within"),
        (json!({"throttle": {"once_after": "5m", "max_wait": "1m"}}), "max_wait"),
        (json!({"max_rate": "100/m"}), "executions and within"),
        (json!({"throttle": {"threshold": "5", "within": "1m"}}), "threshold: expected a whole number from 0"),
        (json!({"while_running": false}), "unknown value `false`, expected one of `run`, `skip`"),
        (json!({"cancel_when": []}), "expected a mapping, not a list"),
        (json!({"while_running": "drop"}), "`skip`"),
        (json!({"for_each": "{{ trigger.alerts }}"}), "for_each: write the path"),
        (json!({"key": "item.host"}), "key: write a template"),
        (json!({"key": "{{ item.host | }}"}), "Invalid key"),
        (json!({"cancel_when": {}}), "at least one criterion"),
        (json!({"cancel_when": {"item.ok": {"type": "eq", "pattern": 1}}}), "with for_each"),
    ] {
        let error = parse(settings.as_object().unwrap()).unwrap_err().to_string();
        assert!(error.contains(text), "{settings}: {error}");
    }
}

#[test]
fn durations_are_read_in_any_form_and_stored_with_one_unit() {
    let stored = |text: &str| {
        let flow = parse(json!({"throttle": {"once_within": text}}).as_object().unwrap()).ok()?;
        Some(json!(flow)["throttle"]["once_within"].take())
    };
    for (texts, expected) in [
        ("1h30m|1h30m0s|1.5h|30m1h|1 hour 30 Minutes|PT1H30M|pt1.5h", "90m"),
        ("15 min| 15m |15\u{a0}min|PT15M|900s|.25h", "15m"),
        ("P1DT12H|1.5d", "36h"),
        ("2w|P2W", "14d"),
        ("1.1s", "1100ms"),
        ("0.1ms", "1ms"),
    ] {
        texts.split('|').for_each(|text| assert_eq!(stored(text), Some(json!(expected)), "{text}"));
    }
    for text in "|900|1h30|-5m|1,5h|1 000s|1..5h|1M|P1M|P1Y|P|PT|P1DT|PT1D|1e3s|h|99999999999999999999d".split('|') {
        assert_eq!(stored(text), None, "{text}");
    }
}
