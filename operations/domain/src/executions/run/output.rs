//! Output of running actions.

use std::sync::Arc;

use bus::Event;
use model::{Execution, Id, OutputChunk, OutputType};
use store::Batch;

use crate::{Result, Services};

/// Place from which the output of an attempt goes on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutputPosition {
    /// Sequence number of the next chunk.
    pub seq: u64,
    /// Number of line ends so far, in all streams together.
    pub lines: u64,
}

/// Stores chunks of an attempt's output in order, then publishes them. `position` moves behind them, also if they can't
/// be stored.
///
/// The ids are derived from execution, attempt and sequence number, so storing a chunk again changes nothing.
pub async fn append_output(
    services: &Services,
    execution: &Execution,
    position: &mut OutputPosition,
    chunks: Vec<(OutputType, String)>,
) -> Result<Vec<OutputChunk>> {
    if chunks.is_empty() || !services.settings.stream_output {
        return Ok(Vec::new());
    }
    let now = services.now();
    let (execution_id, attempt) = (execution.id.to_string(), execution.attempt.to_string());
    let chunk = |(output_type, data): (OutputType, String)| {
        let OutputPosition { seq, lines } = *position;
        *position = OutputPosition { seq: seq + 1, lines: lines + data.matches('\n').count() as u64 };
        OutputChunk {
            id: Id::derive("output", execution.start_timestamp, &[&execution_id, &attempt, &seq.to_string()]),
            execution_id: execution.id,
            action_ref: execution.action.clone(),
            runner_ref: execution.runner_type.clone(),
            timestamp: now,
            output_type,
            data,
            seq,
            lines_before: Some(lines),
        }
    };
    let stored: Vec<OutputChunk> = chunks.into_iter().map(chunk).collect();
    let mut batch = Batch::new();
    for chunk in &stored {
        batch.insert_or_ignore(chunk);
    }
    services.store.commit(batch).await?;
    for chunk in &stored {
        services.bus.publish(Arc::new(Event::Output(Arc::new(chunk.clone()))));
    }
    Ok(stored)
}
