//! Shrinks a scenario by removing parts of its JSON form, so that new steps and fields need no code here.

use serde::Deserialize;
use serde_json::{Value, json};

use super::Scenario;

/// Returns a scenario that still `fails`, and from which no single part can be removed.
pub fn shrink(mut smallest: Scenario, mut fails: impl FnMut(&Scenario) -> bool) -> Scenario {
    loop {
        let before = smallest.clone();
        prune(json!(before), |value| {
            let Ok(candidate) = Scenario::deserialize(value) else { return false };
            let is_kept = candidate == smallest || (candidate.is_valid() && fails(&candidate));
            if is_kept {
                smallest = candidate;
            }
            is_kept
        });
        if smallest == before {
            return smallest;
        }
    }
}

/// Removes each member and element without which the value is still acceptable, the outer and later ones first.
pub fn prune(mut value: Value, mut is_acceptable: impl FnMut(&Value) -> bool) -> Value {
    let mut pointers = std::collections::VecDeque::from([String::new()]);
    while let Some(pointer) = pointers.pop_front() {
        for (index, key) in keys(&value, &pointer).iter().enumerate().rev() {
            let mut candidate = value.clone();
            match candidate.pointer_mut(&pointer) {
                Some(Value::Array(elements)) => drop(elements.remove(index)),
                Some(Value::Object(members)) => drop(members.shift_remove(key)),
                _ => continue,
            }
            if is_acceptable(&candidate) {
                value = candidate;
            }
        }
        pointers.extend(keys(&value, &pointer).iter().rev().map(|key| format!("{pointer}/{}", key.replace('/', "~1"))));
    }
    value
}

fn keys(value: &Value, pointer: &str) -> Vec<String> {
    match value.pointer(pointer) {
        Some(Value::Array(elements)) => (0..elements.len()).map(|index| index.to_string()).collect(),
        Some(Value::Object(members)) => members.keys().cloned().collect(),
        _ => Vec::new(),
    }
}

#[test]
fn only_the_cause_remains() {
    use super::Step;
    let mut scenario = super::generate(1);
    scenario.steps.insert(3, Step::Restart);
    let shrunk = shrink(scenario, |candidate| candidate.steps.contains(&Step::Restart));
    assert_eq!(shrunk, Scenario { steps: vec![Step::Restart], ..Scenario::default() });
}
