//! The checker of restores accepts what the manual announces, and finds each kind of violation.

use jepsen::checker::restores::{Backup, Decision, Executions, Listed, Observation, RestoreRecord, check};
use jepsen::ledger::Entry;
use model::{Id, Status};

const RESTORED: i64 = 100;

fn id(name: &str) -> String {
    Id::of_content(name.as_bytes()).to_string()
}

/// Adds or replaces an execution. One that is named `WORKFLOW/TASK` is a command.
fn put(executions: &mut Executions, name: &str, status: Status, started: i64) {
    let parent = name.split_once('/').map(|(workflow, _)| id(workflow));
    let is_command = parent.is_some();
    let listed = Listed { status, parent, name: name.to_owned(), is_command, has_rule: false, started: Some(started) };
    executions.insert(id(name), listed);
}

fn entry(name: &str) -> Entry {
    Entry { event: "start".to_owned(), subject: format!("web1/{}", id(name)), at: 0 }
}

/// At the time of the backup, `done` has succeeded, `resumed` and `forced` run a task, and `waiting` is between two tasks.
fn correct() -> RestoreRecord {
    let mut before = Executions::new();
    for name in ["done", "done/deploy"] {
        put(&mut before, name, Status::Succeeded, 1);
    }
    for name in ["resumed", "resumed/deploy", "forced", "forced/deploy", "waiting"] {
        put(&mut before, name, Status::Running, 1);
    }
    let mut replaced = before.clone();
    replaced.values_mut().for_each(|execution| execution.status = Status::Succeeded);
    for name in ["waiting/deploy", "later"] {
        put(&mut replaced, name, Status::Succeeded, 2);
    }
    let mut undecided = Observation { executions: before.clone(), entries: vec![entry("waiting/deploy")] };
    for name in ["resumed", "forced"] {
        put(&mut undecided.executions, name, Status::Paused, 1);
        put(&mut undecided.executions, &format!("{name}/deploy"), Status::Abandoned, 1);
    }
    put(&mut undecided.executions, "waiting", Status::Succeeded, 1);
    put(&mut undecided.executions, "waiting/deploy", Status::Succeeded, RESTORED);
    let mut decided = undecided.clone();
    put(&mut decided.executions, "resumed", Status::Failed, RESTORED);
    put(&mut decided.executions, "resumed/undo", Status::Succeeded, RESTORED);
    put(&mut decided.executions, "forced", Status::Canceled, 1);
    decided.entries.push(entry("resumed/undo"));
    let paused = [(id("resumed"), Decision::Resume), (id("forced"), Decision::ForceCancel)].into();
    let backup = Backup { after: before.keys().cloned().collect(), before };
    RestoreRecord { backup, replaced, restored: RESTORED, paused, undecided, decided }
}

fn violated(change: impl FnOnce(&mut RestoreRecord)) -> Vec<String> {
    let mut record = correct();
    change(&mut record);
    check(&record).into_iter().map(|violation| violation.guarantee).collect()
}

#[test]
fn waiting_work_runs_again_and_a_resumed_workflow_cleans_up() {
    assert!(violated(|_| ()).is_empty());
}

#[test]
fn executions_are_those_of_the_backup() {
    let expected = ["restores-return-to-the-backup"];
    assert_eq!(violated(|record| drop(record.undecided.executions.remove(&id("done")))), expected);
    assert_eq!(violated(|record| put(&mut record.undecided.executions, "done", Status::Failed, 1)), expected);
    assert_eq!(violated(|record| put(&mut record.undecided.executions, "later", Status::Succeeded, 2)), expected);
}

#[test]
fn interrupted_workflows_wait_for_a_decision() {
    let expected = ["restores-hold-workflows"];
    let undo = |executions: &mut Executions| put(executions, "forced/undo", Status::Succeeded, RESTORED);
    assert_eq!(violated(|record| record.undecided.entries.push(entry("resumed"))), expected);
    assert_eq!(violated(|record| undo(&mut record.decided.executions)), expected);
    assert_eq!(violated(|record| record.paused.clear()), expected);
    assert_eq!(violated(|record| undo(&mut record.undecided.executions)), [expected[0], "restores-roll-nothing-back"]);
}

#[test]
fn nothing_is_repeated_or_rolled_back() {
    let expected = ["restores-repeat-nothing"];
    assert_eq!(violated(|record| record.decided.entries.push(entry("resumed/deploy"))), expected);
    assert_eq!(
        violated(|record| put(&mut record.decided.executions, "done/deploy", Status::Failed, RESTORED)),
        expected
    );
    assert_eq!(
        violated(|record| put(&mut record.undecided.executions, "waiting/undo", Status::Succeeded, RESTORED)),
        ["restores-roll-nothing-back"]
    );
}

#[test]
fn decided_workflows_complete() {
    assert_eq!(
        violated(|record| put(&mut record.decided.executions, "forced", Status::Paused, 1)),
        ["executions-complete"]
    );
}
