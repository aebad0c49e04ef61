//! The wording of a message about the hosts or other items of a failed run.

use api::executions::{CellState, DigestItem, ItemDigest, ItemGroup, RowState};

/// Returns the paragraphs about a failed run, which say nothing twice.
pub(super) fn with_run_cause(cause: &str, digest: &ItemDigest) -> Vec<String> {
    let causes = unlisted_causes(cause, digest);
    let lists = paragraphs(&causes.join("\n"), digest);
    [causes, lists].concat()
}

/// Returns the run's cause and its notes about cleanups, without those that the lists of several items have anyway.
fn unlisted_causes(cause: &str, digest: &ItemDigest) -> Vec<String> {
    if digest.total < 2 {
        return vec![cause.to_owned()];
    }
    let mut main = cause;
    let mut unlisted = Vec::new();
    for section in ["finally", "on_failure"] {
        let Some((before, note)) = main.rsplit_once(&format!(" ({section}: ")) else { continue };
        let Some(note) = note.strip_suffix(')').filter(|note| !note.contains(") (")) else { continue };
        main = before;
        unlisted.extend((!is_listed(note, digest)).then(|| format!("Also failed in {section}: {note}")));
    }
    unlisted.extend((!is_listed(main, digest)).then(|| main.to_owned()));
    unlisted.reverse();
    unlisted
}

/// A run's cause may be cut short, begin with its hosts, and end with the number of other failed ones.
fn is_listed(cause: &str, digest: &ItemDigest) -> bool {
    let cause = cause.rsplit_once(" (").filter(|(_, end)| end.ends_with(" failed too)")).map_or(cause, |(own, _)| own);
    digest.groups.iter().flat_map(|group| &group.items).any(|item| {
        let named = cause.strip_prefix(item.name.as_str()).and_then(|rest| rest.split_once(": "));
        let named = named.filter(|(others, _)| others.is_empty() || others.starts_with(" and "));
        let own = named.map_or(cause, |(_, own)| own);
        let rollback_cause = item.rollback_cause.as_ref().filter(|_| !item.is_unreached);
        item.cause.iter().chain(rollback_cause).any(|listed| listed.starts_with(own))
    })
}

/// Returns the paragraphs that follow the run's cause. The counts come first, because chats cut long texts.
pub(super) fn paragraphs(cause: &str, digest: &ItemDigest) -> Vec<String> {
    let mut paragraphs = Vec::from_iter(digest.tally());
    let steps = digest.failed_steps.iter().filter(|step| !cause.contains(&step.cause));
    paragraphs.extend(steps.map(|step| format!("Step {}: {}", step.step, step.cause)));
    let is_in_cause = |item: &DigestItem| {
        let has_same_cause = item.cause.as_ref().is_some_and(|own| cause.contains(own));
        digest.total == 1 && !digest.has_rollback && cause.contains(&item.name) && has_same_cause
    };
    let groups = digest.groups.iter().filter(|group| !group.items.iter().any(is_in_cause));
    paragraphs.extend(groups.map(|group| list(digest, group)));
    paragraphs.extend(digest.omissions.iter().cloned());
    paragraphs
}

fn list(digest: &ItemDigest, group: &ItemGroup) -> String {
    let heading = format!("{} ({})", heading(digest, group.state), group.count);
    let unlisted = group.count.saturating_sub(group.items.len() as u64);
    let more = (unlisted > 0).then(|| format!("and {unlisted} more"));
    if group.items.is_empty() {
        heading
    } else if group.state.needs_explanation() {
        let lines = group.items.iter().map(|item| line(item, digest.has_rollback));
        format!("{heading}:\n{}", Vec::from_iter(lines.chain(more)).join("\n"))
    } else {
        let name = |item: &DigestItem| match &item.cause {
            Some(cause) => format!("{} ({cause})", item.name),
            None => item.name.clone(),
        };
        let alike = group.items.chunk_by(|one, next| one.rollback_steps == next.rollback_steps).map(|items| {
            let names = Vec::from_iter(items.iter().map(name)).join(", ");
            match &items[0].rollback_steps[..] {
                [] => names,
                steps => format!("{names} [by {}]", steps.join(", ")),
            }
        });
        format!("{heading}: {}", Vec::from_iter(alike.chain(more)).join(", "))
    }
}

fn heading(digest: &ItemDigest, state: RowState) -> String {
    match state {
        RowState::Failed => return format!("Failed {}", digest.noun()),
        RowState::Unknown => "State unknown",
        RowState::Running => "Still running",
        RowState::Waiting => "Still waiting",
        RowState::Incomplete => "Stopped before completing all steps",
        RowState::RolledBack => "Had no failure, but were rolled back",
        RowState::Succeeded if digest.has_rollback => "Completed all steps, and were not rolled back",
        RowState::Succeeded => "Completed all steps",
        RowState::Skipped => "Skipped",
        RowState::NotStarted => "Not started, and so untouched",
    }
    .to_owned()
}

/// Returns a line such as `web2: Exit code 1 [at step check; rolled back by restore]`.
fn line(item: &DigestItem, has_rollback: bool) -> String {
    let rolled_back = format!("rolled back by {}", item.rollback_steps.join(", "));
    let cleanup = item.failed_cleanup.as_ref().filter(|_| !item.is_unreached);
    let cleanup = cleanup.map(|step| format!("cleanup step {step} failed"));
    let rollback = match item.rollback {
        _ if item.is_unreached => has_rollback.then_some("never reached, and so unchanged"),
        Some(CellState::Unknown) if cleanup.is_some() && item.rollback_cause.is_none() => None,
        None | Some(CellState::NotStarted | CellState::Skipped) => has_rollback.then_some("no rollback ran for it"),
        Some(CellState::Succeeded) => Some(rolled_back.as_str()),
        Some(CellState::Failed) => Some("rollback failed"),
        Some(CellState::Unknown) => Some("outcome of the rollback unknown"),
        Some(CellState::Running | CellState::Waiting) => Some("rollback not finished"),
    };
    let rollback_cause = item.rollback_cause.as_deref().filter(|_| !item.is_unreached);
    let rollback = rollback.map(|rollback| with_cause(rollback, rollback_cause));
    let notes = Vec::from_iter(item.step.iter().map(|step| format!("at step {step}")).chain(rollback).chain(cleanup));
    let line = with_cause(&item.name, item.cause.as_deref());
    if notes.is_empty() { line } else { format!("{line} [{}]", notes.join("; ")) }
}

fn with_cause(subject: &str, cause: Option<&str>) -> String {
    cause.map_or_else(|| subject.to_owned(), |cause| format!("{subject}: {cause}"))
}

#[cfg(test)]
mod tests {
    use api::executions::ExecutionTable;
    use serde_json::{Value, json};

    use super::*;

    fn digest(columns: &Value, rows: &[Value], counts: &Value) -> ItemDigest {
        let table = json!({
            "columns": columns, "rows": rows, "total": rows.len(), "counts": counts, "has_only_hosts": true,
            "reruns": [], "omissions": [],
        });
        ItemDigest::new(&serde_json::from_value::<ExecutionTable>(table).unwrap())
    }

    fn text(cause: &str, columns: &Value, rows: &[Value], counts: &Value) -> String {
        paragraphs(cause, &digest(columns, rows, counts)).join("\n\n")
    }

    fn failed(name: &str) -> Value {
        json!({"name": name, "is_host": true, "state": "failed", "step": "run", "cause": "full", "cells": []})
    }

    #[test]
    fn lists_are_bounded_and_counts_are_not() {
        let columns = json!([{"path": "run", "name": "run", "counts": {}}]);
        let mut rows = Vec::from_iter((1..=32).map(|number| failed(&format!("db{number}"))));
        rows.extend(
            (1..=60).map(|at| json!({"name": format!("w{at}"), "is_host": true, "state": "succeeded", "cells": []})),
        );
        let text = text("full", &columns, &rows, &json!({"failed": 32, "succeeded": 60, "not_started": 2000}));
        assert!(text.starts_with(
            "Of 2092 hosts: 32 failed, 60 succeeded, 2000 not started.\n\nFailed hosts (32):\ndb1: full\n"
        ));
        assert!(text.contains("\ndb20: full\nand 12 more\n\nCompleted all steps (60): w1, w2, "), "{text}");
        assert!(text.ends_with(", w50, and 10 more\n\nNot started, and so untouched (2000)"), "{text}");
    }

    #[test]
    fn cause_loses_only_the_parts_that_the_lists_have() {
        let digest = digest(&json!([]), &[failed("a"), failed("b")], &json!({"failed": 2}));
        for listed in ["a: full (on_failure: a: full)", "a and 1 more: full", "b: fu (another host failed too)"] {
            assert!(unlisted_causes(listed, &digest).is_empty(), "{listed}");
        }
        assert_eq!(unlisted_causes("ab: full (on_failure: full)", &digest), ["ab: full"]);
        assert_eq!(
            unlisted_causes("a: full (on_failure: no backup) (finally: a: down)", &digest),
            ["Also failed in on_failure: no backup", "Also failed in finally: a: down"]
        );
    }

    #[test]
    fn rolled_back_hosts_have_the_steps_that_ran_for_them() {
        let column = |name: &str| json!({"path": name, "name": name, "is_rollback": true, "counts": {"succeeded": 1}});
        let row = |name: &str, drain: &str| {
            let cells = json!([{"state": drain}, {"state": "succeeded"}]);
            json!({"name": name, "is_host": true, "state": "rolled_back", "rollback": "succeeded", "cells": cells})
        };
        let rows = [row("a", "succeeded"), row("b", "succeeded"), row("c", "skipped")];
        let text = text("", &json!([column("drain"), column("restore")]), &rows, &json!({"rolled_back": 3}));
        assert!(
            text.contains("3 rolled back. The rollback ran these steps of on_failure: drain, restore.\n"),
            "{text}"
        );
        assert!(text.ends_with("(3): a, b [by drain, restore], c [by restore]"), "{text}");
    }

    #[test]
    fn host_whose_cleanup_failed_is_listed_with_that_step() {
        let note = json!({"path": "note", "name": "note", "is_rollback": true, "counts": {"succeeded": 1}});
        let columns = json!([{"path": "run", "name": "run", "counts": {}}, note]);
        let mut row = failed("db");
        row["rollback"] = "unknown".into();
        row["failed_cleanup"] = "enable".into();
        let text = text("", &columns, &[row], &json!({"failed": 1}));
        assert_eq!(text, "Failed hosts (1):\ndb: full [at step run; cleanup step enable failed]");
    }

    #[test]
    fn single_host_is_listed_only_if_that_adds_to_the_cause() {
        let run = json!({"path": "run", "name": "run", "counts": {}});
        let counts = json!({"failed": 1});
        assert_eq!(text("db: full", &json!([run]), &[failed("db")], &counts), "");
        assert_eq!(text("full", &json!([run]), &[failed("db")], &counts), "Failed hosts (1):\ndb: full");
        let columns = json!([run, {"path": "undo", "name": "undo", "is_rollback": true, "counts": {}}]);
        assert!(
            text("db: full", &columns, &[failed("db")], &counts).ends_with("[at step run; no rollback ran for it]")
        );
        let mut row = failed("db");
        row["rollback"] = "failed".into();
        row["cells"] = json!([{"state": "failed", "cause": "full"}, {"state": "failed", "cause": "no backup"}]);
        assert!(text("db: full", &columns, &[row], &counts).ends_with("[at step run; rollback failed: no backup]"));
    }
}
