//! Output of running actions.

use model::{Execution, Id, OutputChunk, OutputType};
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};

use crate::executions::record::update::publish_output;
use crate::{Result, Services};

/// Number of chunks that [`output_from`] reads at once.
const PAGE_SIZE: u64 = 64;

/// Place from which the output of an attempt goes on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutputPosition {
    /// Sequence number of the next chunk.
    pub seq: u64,
    /// Number of line ends so far, in all streams together.
    pub lines: u64,
}

/// Stores chunks of an attempt's output in order, then publishes them. `position` moves behind them, even if they can't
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
    let stored = number(services, execution, position, chunks);
    store_output(services, &stored).await?;
    Ok(stored)
}

/// Stores chunks that [`number`] has placed, then publishes them.
pub async fn store_output(services: &Services, chunks: &[OutputChunk]) -> Result<()> {
    let mut batch = Batch::new();
    for chunk in chunks {
        batch.insert_or_ignore(chunk);
    }
    services.store.commit(batch).await?;
    publish_output(services, chunks);
    Ok(())
}

/// Like [`append_output`], but stores nothing and returns `false` if the log already extends beyond `position`.
/// `position` advances only if the chunks are stored.
pub async fn append_output_at_end(
    services: &Services,
    execution: &Execution,
    position: &mut OutputPosition,
    chunks: Vec<(OutputType, String)>,
) -> Result<bool> {
    if chunks.is_empty() {
        return Ok(true);
    }
    let mut end = *position;
    let stored = number(services, execution, &mut end, chunks);
    let mut batch = Batch::new();
    for chunk in &stored {
        batch.insert(chunk);
    }
    match services.store.commit(batch).await {
        Err(StoreError::Duplicate { .. }) => return Ok(false),
        committed => committed?,
    };
    *position = end;
    publish_output(services, &stored);
    Ok(true)
}

/// Returns the next few stored chunks, and advances `position` past them.
pub async fn output_from(
    services: &Services,
    execution: Id,
    position: &mut OutputPosition,
) -> Result<Vec<OutputChunk>> {
    let from = Condition::Ge("seq", i64::try_from(position.seq).unwrap_or(i64::MAX).into());
    let query = Query::eq("execution_id", execution).and(from).order(Order::Asc("seq")).limit(PAGE_SIZE);
    let found = services.store.find_all::<OutputChunk>(&query).await?;
    let chunks = Vec::from_iter(found.into_iter().map(|chunk| chunk.doc));
    for chunk in &chunks {
        *position = OutputPosition { seq: chunk.seq + 1, lines: position.lines + line_ends(&chunk.data) };
    }
    Ok(chunks)
}

fn line_ends(text: &str) -> u64 {
    text.matches('\n').count() as u64
}

/// Numbers the chunks, starting at `position`, and advances `position` past them.
pub fn number(
    services: &Services,
    execution: &Execution,
    position: &mut OutputPosition,
    chunks: Vec<(OutputType, String)>,
) -> Vec<OutputChunk> {
    let now = services.now();
    let (execution_id, attempt) = (execution.id.to_string(), execution.attempt.to_string());
    let chunk = |(output_type, data): (OutputType, String)| {
        let OutputPosition { seq, lines } = *position;
        *position = OutputPosition { seq: seq + 1, lines: lines + line_ends(&data) };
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
    chunks.into_iter().map(chunk).collect()
}
