//! The checker of flow control accepts correct histories, and rejects each kind of wrong decision.

use jepsen::checker::Record;
use jepsen::checker::storms::{Alert, Control, Firing, StormsRecord, THRESHOLD};
use jepsen::history::{Operation, Outcome};
use jepsen::ledger::Entry;
use model::Status;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

const DECIDED_ONCE: &str = "decisions-are-made-once";

fn request(call: Alert, outcome: Outcome<u16>) -> Operation<Alert, u16> {
    Operation { client: 0, call, started: 1, ended: 2, outcome }
}

/// Adds an execution that runs after all others.
fn fire(record: &mut StormsRecord, control: Control, alerts: &[Alert]) {
    let (id, at) = (record.firings.len().to_string(), record.entries.len() as i64);
    let entry = |event: &str, at| Entry { event: event.to_owned(), subject: id.clone(), at };
    record.entries.extend([entry("start", at), entry("end", at + 2)]);
    record.firings.push(Firing { control, key: alerts[0].key, alerts: alerts.to_vec(), id, status: Status::Succeeded });
}

/// Returns a correct history of two keys, whose alerts are decided in a random order and in groups of a random size.
fn correct_history(seed: u64) -> StormsRecord {
    let (mut rng, mut record) = (StdRng::seed_from_u64(seed), StormsRecord::default());
    for key in 0..2 {
        let mut alerts: Vec<Alert> = (0..rng.random_range(2..8)).map(|number| Alert { key, number }).collect();
        record.sent.extend(alerts.iter().map(|alert| request(*alert, Outcome::Ok(202))));
        record.stored.extend(&alerts);
        alerts.shuffle(&mut rng);
        for control in Control::ALL {
            let size = match control {
                Control::OnceWithin => alerts.len(),
                Control::Threshold => THRESHOLD,
                Control::Queue => 1,
                Control::OnceAfter | Control::MissingFor | Control::Skip | Control::Replace => rng.random_range(1..5),
            };
            for group in alerts.chunks(size) {
                match control {
                    Control::OnceWithin | Control::Skip | Control::Replace => {
                        fire(&mut record, control, &group[..1]);
                        record.suppressed.extend(group[1..].iter().map(|alert| (control, *alert)));
                    }
                    Control::MissingFor => fire(&mut record, control, &group[group.len() - 1..]),
                    Control::Threshold if group.len() < THRESHOLD => {}
                    _ => fire(&mut record, control, group),
                }
            }
        }
    }
    record
}

/// Asserts that a change makes every correct history violate exactly these guarantees.
#[track_caller]
fn assert_violates(expected: &[&str], change: impl Fn(&mut StormsRecord)) {
    for seed in 0..50 {
        let mut record = correct_history(seed);
        change(&mut record);
        let found = Record::Storms(record).check();
        let guarantees: Vec<&str> = found.iter().map(|violation| violation.guarantee.as_str()).collect();
        assert_eq!(guarantees, expected, "seed {seed}: {found:#?}");
    }
}

fn first(record: &StormsRecord, control: Control) -> usize {
    record.firings.iter().position(|firing| firing.control == control).unwrap()
}

#[test]
fn correct_histories_are_accepted_unless_empty() {
    assert_violates(&[], |_| {});
    assert_violates(&["workloads-have-results"], |record| *record = StormsRecord::default());
}

#[test]
fn only_accepted_alerts_must_be_stored() {
    let (absent, unknown) = (Alert { key: 0, number: 99 }, || Outcome::Unknown("503".to_owned()));
    assert_violates(&[], |record| record.sent[0].outcome = unknown());
    assert_violates(&[], |record| record.sent.push(request(absent, unknown())));
    assert_violates(&["events-run-once"], |record| record.sent.push(request(absent, Outcome::Ok(202))));
    assert_violates(&["events-run-once"], |record| record.stored.push(record.stored[0]));
}

#[test]
fn repeated_firing_is_rejected() {
    for control in Control::ALL {
        assert_violates(&[DECIDED_ONCE], |record| {
            let alerts = record.firings[first(record, control)].alerts.clone();
            fire(record, control, &alerts);
        });
    }
}

#[test]
fn lost_firing_is_rejected() {
    for control in Control::ALL {
        assert_violates(&[DECIDED_ONCE], |record| {
            if control == Control::MissingFor {
                record.firings.retain(|firing| (firing.control, firing.key) != (control, 0));
            } else {
                record.firings.remove(first(record, control));
            }
        });
    }
}

#[test]
fn alert_of_another_key_is_rejected() {
    for control in Control::ALL {
        assert_violates(&[DECIDED_ONCE], |record| {
            let index = first(record, control);
            record.firings[index].alerts[0].key = 1;
        });
    }
}

#[test]
fn lost_repeated_or_ignored_suppression_is_rejected() {
    assert_violates(&[DECIDED_ONCE], |record| record.suppressed.push(record.suppressed[0]));
    assert_violates(&[DECIDED_ONCE], |record| record.suppressed = record.suppressed.split_off(1));
    assert_violates(&[DECIDED_ONCE], |record| {
        let (control, alert) = record.suppressed.remove(0);
        fire(record, control, &[alert]);
    });
}

#[test]
fn firing_below_the_threshold_is_rejected() {
    assert_violates(&[DECIDED_ONCE], |record| {
        let index = first(record, Control::Threshold);
        record.firings[index].alerts.pop();
    });
}

#[test]
fn replacing_the_last_execution_is_rejected() {
    assert_violates(&[DECIDED_ONCE; 2], |record| {
        for firing in record.firings.iter_mut().filter(|firing| firing.control == Control::Replace) {
            firing.status = Status::Canceled;
        }
    });
}

#[test]
fn overlap_is_rejected_unless_the_execution_was_abandoned() {
    let overlap = |record: &mut StormsRecord, status| {
        let index = first(record, Control::Queue);
        record.firings[index].status = status;
        record.entries[2 * index + 1].at += 1;
    };
    assert_violates(&["keys-run-one-at-a-time"], |record| overlap(record, Status::Succeeded));
    assert_violates(&[], |record| overlap(record, Status::Abandoned));
}

#[test]
fn open_execution_is_rejected() {
    assert_violates(&["executions-complete"], |record| record.firings[0].status = Status::Delayed);
}
