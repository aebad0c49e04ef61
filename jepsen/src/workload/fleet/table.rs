//! Reads what Squall says about a completed rollout: its table, and the execution and log of each script.

use std::collections::BTreeMap;

use anyhow::Result;
use api::executions::{ExecutionTable, TableCell};
use e2e::Api;

use crate::checker::fleet::{Cell, Output, Row, ScriptExecution, Step};

pub async fn read(api: &Api, rollout: &str) -> Result<BTreeMap<String, Row>> {
    let table: ExecutionTable = serde_json::from_value(api.get(&format!("/v1/executions/{rollout}/table")).await?)?;
    let mut rows = BTreeMap::new();
    for row in table.rows {
        let mut cells = BTreeMap::new();
        for (column, cell) in table.columns.iter().zip(row.cells) {
            if let Some((step, cell)) = Step::ALL.into_iter().find(|step| step.name() == column.name).zip(cell) {
                cells.insert(step, read_cell(api, &row.name, cell).await?);
            }
        }
        rows.insert(row.name, Row { state: row.state, cells });
    }
    Ok(rows)
}

async fn read_cell(api: &Api, host: &str, cell: TableCell) -> Result<Cell> {
    let execution = match cell.execution {
        Some(id) => Some(read_execution(api, host, id.to_string()).await?),
        None => None,
    };
    Ok(Cell { state: cell.state, cause: cell.cause, execution })
}

async fn read_execution(api: &Api, host: &str, id: String) -> Result<ScriptExecution> {
    let execution = api.get(&format!("/v1/executions/{id}")).await?;
    let of_result = |stream: &str| execution["result"][host][stream].as_str().unwrap_or_default().to_owned();
    let result = Output { stdout: of_result("stdout"), stderr: of_result("stderr") };
    let log = Output {
        stdout: api.text(&format!("/v1/executions/{id}/output?output_type=stdout")).await?,
        stderr: api.text(&format!("/v1/executions/{id}/output?output_type=stderr")).await?,
    };
    Ok(ScriptExecution { id, status: execution["status"].as_str().unwrap_or_default().to_owned(), result, log })
}
