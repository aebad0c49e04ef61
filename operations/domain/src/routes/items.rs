//! The wording of a message about the hosts or other items of a failed run.

use api::executions::{CellState, DigestItem, ItemDigest, ItemGroup, RowState};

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
        let names = group.items.iter().map(|item| match &item.cause {
            Some(cause) => format!("{} ({cause})", item.name),
            None => item.name.clone(),
        });
        format!("{heading}: {}", Vec::from_iter(names.chain(more)).join(", "))
    }
}

fn heading(digest: &ItemDigest, state: RowState) -> String {
    match state {
        RowState::Failed => return format!("Failed {}", digest.noun()),
        RowState::Unknown => "State unknown",
        RowState::Running => "Still running",
        RowState::Waiting => "Still waiting",
        RowState::Incomplete => "Stopped before completing all steps",
        RowState::RolledBack => "Had no failure, but were rolled back because the run failed",
        RowState::Succeeded if digest.has_rollback => "Completed all steps, and were not rolled back",
        RowState::Succeeded => "Completed all steps",
        RowState::Skipped => "Skipped",
        RowState::NotStarted => "Not started, and so untouched",
    }
    .to_owned()
}

/// Returns a line such as `web2: Exit code 1 [at step check; rolled back]`.
fn line(item: &DigestItem, has_rollback: bool) -> String {
    let rollback = match item.rollback {
        None | Some(CellState::NotStarted | CellState::Skipped) => has_rollback.then_some("no rollback ran for it"),
        Some(CellState::Succeeded) => Some("rolled back"),
        Some(CellState::Failed) => Some("rollback failed"),
        Some(CellState::Unknown) => Some("outcome of the rollback unknown"),
        Some(CellState::Running | CellState::Waiting) => Some("rollback not finished"),
    };
    let rollback = rollback.map(|rollback| with_cause(rollback, item.rollback_cause.as_deref()));
    let notes = Vec::from_iter(item.step.iter().map(|step| format!("at step {step}")).chain(rollback));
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

    fn text(cause: &str, columns: &Value, rows: &[Value], counts: &Value) -> String {
        let table = json!({
            "columns": columns, "rows": rows, "total": rows.len(), "counts": counts, "has_only_hosts": true,
            "reruns": [], "omissions": [],
        });
        let table: ExecutionTable = serde_json::from_value(table).unwrap();
        paragraphs(cause, &ItemDigest::new(&table)).join("\n\n")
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
    fn single_host_is_listed_only_if_that_adds_to_the_cause() {
        let run = json!({"path": "run", "name": "run", "counts": {}});
        let counts = json!({"failed": 1});
        assert_eq!(text("db: full", &json!([run]), &[failed("db")], &counts), "");
        assert_eq!(text("full", &json!([run]), &[failed("db")], &counts), "Failed hosts (1):\ndb: full");
        let columns = json!([run, {"path": "undo", "name": "undo", "cleanup": "on_failure", "counts": {}}]);
        assert!(
            text("db: full", &columns, &[failed("db")], &counts).ends_with("[at step run; no rollback ran for it]")
        );
        let mut row = failed("db");
        row["rollback"] = "failed".into();
        row["cells"] = json!([{"state": "failed", "cause": "full"}, {"state": "failed", "cause": "no backup"}]);
        assert!(text("db: full", &columns, &[row], &counts).ends_with("[at step run; rollback failed: no backup]"));
    }
}
