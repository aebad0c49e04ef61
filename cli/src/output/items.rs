//! An execution's table of items by steps, for people.

use api::executions::{CellState, ExecutionTable, ItemDigest, TableCell, TableColumn, TableRow};
use pycompat::textwrap::wrap;

use super::table::screen_width;
use super::{Style, control};

const GAP: &str = "  ";
const INDENT: &str = "    ";
/// Causes are wrapped to no fewer columns, however narrow the terminal is.
const MIN_TEXT_COLUMNS: usize = 20;

/// Formats the counts and the table's rows, each with its causes below it.
pub fn format(table: &ExecutionTable, style: &Style) -> String {
    let digest = ItemDigest::new(table);
    let mut lines = Vec::from_iter(digest.tally().iter().flat_map(|tally| wrapped(tally, "", style)));
    for step in &digest.failed_steps {
        lines.extend(wrapped(&format!("Step {} failed: {}", step.step, step.cause), "", style));
    }
    if !table.rows.is_empty() {
        let by_step = aligned(&step_grid(table, style));
        let fits = by_step.iter().all(|line| screen_width(line) <= style.columns);
        let mut grid = if fits { by_step } else { aligned(&narrow_grid(table, style)) }.into_iter();
        lines.push(String::new());
        lines.extend(grid.next());
        for (row, line) in table.rows.iter().zip(grid) {
            lines.push(line);
            lines.extend(causes(table, row).iter().flat_map(|cause| wrapped(cause, INDENT, style)));
        }
    }
    let rerun = table
        .reruns
        .last()
        .map(|rerun| format!("The table doesn't include the re-run {} ({}).", rerun.id, rerun.status));
    lines.extend(table.omissions.iter().chain(&rerun).flat_map(|note| wrapped(note, "", style)));
    lines.join("\n")
}

/// Has a column for each step that runs for the rows.
fn step_grid(table: &ExecutionTable, style: &Style) -> Vec<Vec<String>> {
    // With one step, the state says it all.
    let is_shown = |column: &TableColumn| column.once.is_none() && table.columns.len() > 1;
    let heading = |column: &TableColumn| {
        let is_unique = table.columns.iter().filter(|other| other.name == column.name).count() == 1;
        match &column.cleanup_step {
            _ if !is_unique => one_line(&column.path),
            Some(step) => one_line(&format!("{step}.{}", column.name)),
            None => one_line(&column.name),
        }
    };
    let line = |row: &TableRow| {
        let cells = table.columns.iter().zip(&row.cells).filter(|(column, _)| is_shown(column));
        start(row, style).into_iter().chain(cells.map(|(_, cell)| mark(cell.as_ref()).to_owned())).collect()
    };
    let steps = table.columns.iter().filter(|column| is_shown(column)).map(heading);
    std::iter::once(headings(table).into_iter().chain(steps).collect()).chain(table.rows.iter().map(line)).collect()
}

/// Has only the step that explains each row's state.
fn narrow_grid(table: &ExecutionTable, style: &Style) -> Vec<Vec<String>> {
    let line = |row: &TableRow| {
        start(row, style).into_iter().chain([one_line(row.step.as_deref().unwrap_or_default())]).collect()
    };
    let headings = headings(table).into_iter().chain(["step".to_owned()]).collect();
    std::iter::once(headings).chain(table.rows.iter().map(line)).collect()
}

fn headings(table: &ExecutionTable) -> [String; 2] {
    [if table.has_only_hosts { "host" } else { "item" }, "state"].map(str::to_owned)
}

fn start(row: &TableRow, style: &Style) -> [String; 2] {
    let state = style.status(row.state.label());
    [one_line(&row.name), row.remark().map_or_else(|| state.clone(), |remark| format!("{state}, {remark}"))]
}

const fn mark(cell: Option<&TableCell>) -> &'static str {
    let Some(cell) = cell else { return "" };
    match cell.state {
        CellState::Failed if cell.is_allowed => "allowed",
        CellState::Failed => "FAILED",
        CellState::Succeeded => "ok",
        CellState::NotStarted => "-",
        other => other.label(),
    }
}

/// Returns the causes of a row's cells, each after its step.
fn causes(table: &ExecutionTable, row: &TableRow) -> Vec<String> {
    let cells = table.columns.iter().zip(&row.cells);
    let failed =
        Vec::from_iter(cells.filter_map(|(column, cell)| Some((&column.path, cell.as_ref()?.cause.as_ref()?))));
    let own = row.cause.clone().filter(|own| failed.iter().all(|(_, cause)| *cause != own));
    let with_step = |(step, cause): &(&String, &String)| {
        if table.columns.len() > 1 { format!("{step}: {cause}") } else { (*cause).clone() }
    };
    own.into_iter().chain(failed.iter().map(with_step)).collect()
}

fn aligned(grid: &[Vec<String>]) -> Vec<String> {
    let count = grid.first().map_or(0, Vec::len);
    let width = |at: usize| grid.iter().filter_map(|cells| cells.get(at)).map(|cell| screen_width(cell)).max();
    let widths = Vec::from_iter((0..count).filter_map(width));
    let line = |cells: &Vec<String>| {
        let padded =
            cells.iter().zip(&widths).map(|(cell, width)| cell.clone() + &" ".repeat(width - screen_width(cell)));
        Vec::from_iter(padded).join(GAP).trim_end().to_owned()
    };
    grid.iter().map(line).collect()
}

fn wrapped(text: &str, indent: &str, style: &Style) -> Vec<String> {
    let width = style.columns.saturating_sub(indent.len()).max(MIN_TEXT_COLUMNS);
    wrap(&one_line(text), width).into_iter().map(|line| format!("{indent}{line}")).collect()
}

fn one_line(text: &str) -> String {
    control::escape_directions(&control::escape(text)).replace(['\n', '\t'], " ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::output::{Format, Zone};

    fn printed(columns: usize) -> String {
        let table = json!({
            "columns": [
                {"path": "ask", "name": "ask", "counts": {}, "once": {"state": "succeeded"}},
                {"path": "patch.install", "name": "install", "counts": {}},
                {"path": "patch.wait_until_healthy", "name": "wait_until_healthy", "counts": {}},
                {"path": "undo", "name": "undo", "cleanup": "on_failure", "is_rollback": true, "counts": {"succeeded": 1}},
            ],
            "rows": [
                {"name": "web2", "is_host": true, "state": "failed", "step": "patch.install", "rollback": "succeeded",
                 "cause": "No space left on device\u{1b}[2J, although it has been cleaned",
                 "cells": [null, {"state": "failed", "cause": "No space left on device\u{1b}[2J, although it has been cleaned"},
                           {"state": "not_started"}, {"state": "succeeded"}]},
                {"name": "web1", "is_host": true, "state": "succeeded",
                 "cells": [null, {"state": "succeeded"}, {"state": "succeeded"}, null]},
            ],
            "total": 2, "counts": {"failed": 1, "succeeded": 1}, "has_only_hosts": true, "reruns": [], "omissions": [],
            "failures": {"rolled_back": 1, "rollback_failed": 0, "unreached": 0},
        });
        let style = Style { format: Format::Human, colour: false, unicode: false, zone: Zone::UTC, columns };
        format(&serde_json::from_value(table).unwrap(), &style)
    }

    #[test]
    fn each_step_has_a_column_and_causes_are_whole() {
        let expected = r"Of 2 hosts: 1 failed (of these, 1 rolled back), 1 succeeded.
The rollback ran these steps of on_failure: undo.

host  state                install  wait_until_healthy  undo
web2  failed, rolled back  FAILED   -                   ok
    patch.install: No space left on device\x1b[2J, although
    it has been cleaned
web1  succeeded            ok       ok";
        assert_eq!(printed(60), expected);
    }

    #[test]
    fn failed_cleanup_is_shown_with_the_step_of_the_file() {
        let table = json!({
            "columns": [
                {"path": "patch.undo", "name": "undo", "cleanup": "on_failure", "is_rollback": true, "counts": {}},
                {"path": "patch.enable.set", "name": "set", "cleanup": "finally", "cleanup_step": "enable", "counts": {}},
            ],
            "rows": [{"name": "web1", "is_host": true, "state": "failed", "rollback": "unknown", "failed_cleanup": "enable",
                      "cells": [{"state": "succeeded"}, {"state": "failed"}]}],
            "total": 1, "counts": {"failed": 1}, "has_only_hosts": true, "reruns": [], "omissions": [],
        });
        let style = Style { format: Format::Human, colour: false, unicode: false, zone: Zone::UTC, columns: 80 };
        let expected = "
host  state                   undo  enable.set
web1  failed, cleanup failed  ok    FAILED";
        assert_eq!(format(&serde_json::from_value(table).unwrap(), &style), expected);
    }

    #[test]
    fn steps_that_do_not_fit_give_way_to_the_deciding_one() {
        let text = printed(45);
        assert!(text.contains("\nhost  state                step\nweb2  failed, rolled back  patch.install\n"));
        assert!(text.lines().all(|line| line.len() <= 45), "{text}");
    }
}
