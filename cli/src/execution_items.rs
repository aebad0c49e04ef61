//! Reads an execution's table of items by steps, and decides who gets to see it.

use std::io::IsTerminal as _;

use api::executions::{ExecutionTable, GetExecutionTable, RowState, TableQuery};
use api_client::IntoRequest;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::runner::{Capabilities, Place};
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Error, Result, if_found};
use crate::output::{Format, execution, items, value};
use crate::terminal::{print_line, print_warning};

/// Number of rows that are shown without `--all-items`.
const BRIEF_ROWS: u8 = 30;
/// Number of rows up to which a table also lists its untouched items.
const SMALL_TABLE_ROWS: u64 = 10;
const PAGE_ROWS: i64 = 1_000;

/// Returns the table that follows an execution with several items, with a blank line before it. Returns `None` for output that
/// a program may expect in StackStorm's layout, and from a node that has no tables.
pub async fn brief(context: &Context, document: &Value) -> Option<String> {
    let has_own_layout = ["attr", "detail", "raw"].iter().any(|option| context.matches.has(option));
    let is_for_people = context.style.format == Format::Human && (is_terminal() || is_steps(document));
    if has_own_layout || !is_for_people || !may_have_items(document) {
        return None;
    }
    let id = value::text(document, "id");
    let mut table = match page(context, id, 0, i64::from(BRIEF_ROWS) + 1).await {
        Ok(table) => table.filter(|table| table.total > 1)?,
        // A user may run an action without being permitted to view its executions.
        Err(Error::Http { status: 403, .. }) => return None,
        Err(error) => {
            warn_of_missing_table(&error);
            return None;
        }
    };
    shorten(&mut table);
    let text = format!("\n{}", items::format(&table, &context.style));
    Some(match table.total.saturating_sub(table.rows.len() as u64) {
        0 => text,
        count => format!("{text}\n\nTo see {count} more: st2 execution get {id} --all-items"),
    })
}

pub fn warn_of_missing_table(error: &Error) {
    print_warning(&format!("The table of items can't be read: {}", error.fault()));
}

/// Leaves out the untouched rows and those beyond the limit, unless the table is small. A single one is kept, since its line is
/// no longer than the hint.
fn shorten(table: &mut ExecutionTable) {
    let touched = table.rows.iter().take_while(|row| row.state != RowState::NotStarted);
    let shown = touched.count().min(usize::from(BRIEF_ROWS));
    if table.total > SMALL_TABLE_ROWS.max(shown as u64 + 1) {
        table.rows.truncate(shown);
    }
}

/// Returns `true` if the table takes the place of the list of tasks, which has a line for each step of each item.
pub fn replaces_tasks(context: &Context, document: &Value) -> bool {
    is_terminal() && is_steps(document) && !context.matches.has("show-tasks") && !context.matches.has("depth")
}

/// Prints the table with all its rows.
pub async fn show_all(context: &Context, id: &str) -> Result<()> {
    let too_old = || Error::failed("--all-items needs a node of release 0.6.0 or later.");
    let mut table = page(context, id, 0, PAGE_ROWS).await?.ok_or_else(too_old)?;
    for offset in (1..).map(|number| number * PAGE_ROWS).take_while(|offset| offset.unsigned_abs() < table.total) {
        table.rows.extend(page(context, id, offset, PAGE_ROWS).await?.ok_or_else(too_old)?.rows);
    }
    print_line(&context.style.format.data(&json!(table)).unwrap_or_else(|| {
        match items::format(&table, &context.style) {
            text if text.is_empty() => format!("Execution {id} has no hosts or other items."),
            text => text.trim_start().to_owned(),
        }
    }));
    Ok(())
}

async fn page(context: &Context, id: &str, offset: i64, limit: i64) -> Result<Option<ExecutionTable>> {
    let query = TableQuery { limit: Some(limit), offset: Some(offset), ..TableQuery::default() };
    if_found(context.client.call(GetExecutionTable { id: id.to_owned() }.query(&query)).await)
}

pub fn is_terminal() -> bool {
    std::io::stdout().is_terminal()
}

fn may_have_items(document: &Value) -> bool {
    execution::is_workflow(document)
        || Capabilities::of_runner(value::text(document, "action.runner_type")).place == Place::Ssh
        || value::text(document, "action.ref") == PLAYBOOK_ACTION
}

/// Only a file of steps is both the metadata and the entry point of its action.
fn is_steps(document: &Value) -> bool {
    let file = value::text(document, "action.metadata_file").strip_prefix("actions/");
    execution::is_workflow(document) && file == Some(value::text(document, "action.entry_point"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_table_is_whole_and_a_single_row_is_never_left_out() {
        let shown = |failed: usize, untouched: usize| {
            let row = |state: &str| json!({"name": "a", "is_host": true, "state": state, "cells": []});
            let rows = [vec![row("failed"); failed], vec![row("not_started"); untouched]].concat();
            let rows = serde_json::from_value(json!(rows)).unwrap();
            let mut table = ExecutionTable { rows, total: (failed + untouched) as u64, ..ExecutionTable::default() };
            shorten(&mut table);
            table.rows.len()
        };
        assert_eq!([shown(0, 3), shown(1, 9), shown(1, 10)], [3, 10, 1]);
        assert_eq!([shown(17, 1), shown(17, 2), shown(31, 0), shown(31, 1), shown(32, 0)], [18, 17, 31, 30, 30]);
    }
}
