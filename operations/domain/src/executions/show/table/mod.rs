//! The table of an execution: the state of each host or other item, step by step.
//!
//! `facts` reads the executions and the outlines of their workflows. The rest is a pure function of these: `grid` puts the
//! executions into cells, and `verdict` gives each row its state.

mod columns;
mod facts;
mod grid;
mod host;
mod items;
mod reruns;
mod rows;
#[cfg(test)]
mod tests;
mod verdict;
mod work;

use std::collections::BTreeMap;

use api::executions::{CellState, ExecutionTable, TableColumn, TableQuery};
use model::Execution;

use self::facts::Facts;
pub(crate) use self::facts::WorkCache;
use self::grid::{Grid, MAX_CELLS};
use self::verdict::Judge;
use crate::{DomainError, Result, Services};

const DEFAULT_ROWS: usize = 100;
const MAX_ROWS: usize = 1_000;

/// The rights of the user for whom a table is read. The execution itself and its tasks are always shown.
pub struct Reader<'a> {
    /// Decides about the executions that it continues, and about its re-runs.
    pub can_view: &'a (dyn Fn(&Execution) -> bool + Sync),
    /// Set if the user may see the members of groups that the run hasn't selected yet.
    pub can_view_hosts: bool,
}

/// Returns the table for the messages about an execution. Secrets are masked.
pub async fn read(services: &Services, execution: &Execution, query: &TableQuery) -> Result<ExecutionTable> {
    read_for(services, execution, query, &Reader { can_view: &|_| true, can_view_hosts: false }).await
}

/// Like [`read`], for a user who may view the execution.
pub async fn read_for(
    services: &Services,
    execution: &Execution,
    query: &TableQuery,
    reader: &Reader<'_>,
) -> Result<ExecutionTable> {
    let page = Page::new(query)?;
    let facts = Box::pin(Facts::read(services, execution, reader)).await?;
    let table = budget::uninterruptible(|| compute(&facts, &page));
    Ok(ExecutionTable {
        rerun_of: Box::pin(reruns::original(services, execution, reader)).await?,
        reruns: Box::pin(reruns::later(services, execution, reader)).await?,
        ..table
    })
}

/// A valid query.
struct Page<'a> {
    query: &'a TableQuery,
    offset: usize,
    limit: usize,
}

impl<'a> Page<'a> {
    fn new(query: &'a TableQuery) -> Result<Self> {
        let number = |name: &str, given: Option<i64>, default: usize, most: usize| {
            let number = given.map_or(Some(default), |given| usize::try_from(given).ok());
            let error = || DomainError::Invalid(format!("\"{name}\" must be a number from 0 to {most}."));
            number.filter(|number| *number <= most).ok_or_else(error)
        };
        let offset = number("offset", query.offset, 0, MAX_CELLS)?;
        Ok(Self { query, offset, limit: number("limit", query.limit, DEFAULT_ROWS, MAX_ROWS)? })
    }
}

fn compute(facts: &Facts, page: &Page<'_>) -> ExecutionTable {
    let mut table =
        ExecutionTable { omissions: facts.omissions.iter().cloned().collect(), ..ExecutionTable::default() };
    let grid = Grid::new(facts);
    if grid.is_too_large() {
        table.omissions.push(format!("The table is left out, because it has more than {MAX_CELLS} cells."));
        return table;
    }
    let judge = Judge::new(&grid);
    let rows = &grid.rows.all;
    table.has_only_hosts = !rows.is_empty() && rows.iter().all(|row| row.is_host);
    table.columns = judge.shown_columns().map(|column| show_column(&grid, column)).collect();
    let text = page.query.q.as_deref().unwrap_or_default().to_lowercase();
    let mut selected = Vec::new();
    for id in 0..rows.len() {
        let row = judge.row(id);
        *table.counts.entry(row.state).or_default() += 1;
        table.failures.add(&row);
        for (column, cell) in table.columns.iter_mut().zip(&row.cells) {
            if let Some(cell) = cell {
                *column.counts.entry(cell.state).or_default() += 1;
            }
        }
        if page.query.state.is_none_or(|state| state == row.state) && row.name.to_lowercase().contains(&text) {
            selected.push((row.state, id));
        }
    }
    selected.sort_unstable();
    table.total = selected.len() as u64;
    table.rows = selected.into_iter().skip(page.offset).take(page.limit).map(|(_, id)| judge.row(id)).collect();
    table
}

fn show_column(grid: &Grid<'_>, id: columns::ColumnId) -> TableColumn {
    let column = &grid.columns[id];
    // A step whose rows aren't known yet has a cell in each row instead.
    let is_for_rows = column.fallback.is_some() && !grid.rows.all.is_empty();
    let once = grid.marks.get(&(id, None)).filter(|mark| !is_for_rows || mark.cell.state == CellState::Failed);
    let cleanup_step = grid.columns.cleanup_step(id).filter(|step| *step != id);
    TableColumn {
        path: column.path.clone(),
        name: column.name.clone(),
        group: column.parent.map(|parent| grid.columns[parent].path.clone()),
        cleanup: column.cleanup,
        cleanup_step: cleanup_step.map(|step| grid.columns[step].name.clone()),
        is_rollback: column.can_undo(),
        once: once.map(|mark| mark.cell.clone()),
        counts: BTreeMap::new(),
    }
}
