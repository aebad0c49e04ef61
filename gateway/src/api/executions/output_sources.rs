//! The task and host behind each chunk of output.
//!
//! They are read from the chunk's execution, once for each page or stream. Output of every release therefore has them, and a
//! host whose name turns out to be secret disappears from it.

use std::collections::{HashMap, HashSet};

use domain::Services;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::{Execution, Id, OutputChunk};
use store::{Condition, Query, StoreError};

use super::row;
use crate::http::pages::summaries;

#[derive(Debug, Default)]
struct Source {
    task: Option<String>,
    host: Option<String>,
}

impl Source {
    fn new(execution: &Execution) -> Self {
        // A playbook learns of its hosts while it runs, and names them on its lines.
        let hosts = execution.hosts.as_ref().filter(|_| execution.action != PLAYBOOK_ACTION);
        let host = hosts.filter(|hosts| hosts.names().len() == 1).and_then(|hosts| hosts.names().first());
        Self { task: row::task(execution).and_then(|task| task.name), host: host.cloned() }
    }
}

/// The sources of output, by execution.
#[derive(Debug, Default)]
pub struct OutputSources(HashMap<Id, Source>);

impl OutputSources {
    /// Reads those of these chunks that aren't known yet.
    pub async fn load(&mut self, services: &Services, chunks: &[OutputChunk]) -> Result<(), StoreError> {
        let ids: HashSet<Id> = chunks.iter().map(|chunk| chunk.execution_id).collect();
        let unknown: Vec<Id> = ids.into_iter().filter(|id| !self.0.contains_key(id)).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        let find = Query::filter(Condition::IdIn(unknown.clone()));
        let source = |execution: Execution| Some((execution.id, Source::new(&execution)));
        let sources = summaries(services, find, source).await?;
        // The output of a deleted execution has no task or host.
        self.0.extend(unknown.into_iter().map(|id| (id, Source::default())));
        self.0.extend(sources);
        Ok(())
    }

    pub fn task(&self, execution: Id) -> Option<&str> {
        self.0.get(&execution)?.task.as_deref()
    }

    /// Returns a chunk as pages and the stream show it.
    pub fn show(&self, chunk: OutputChunk) -> api::executions::OutputChunk {
        api::executions::OutputChunk {
            id: chunk.id,
            execution: chunk.execution_id,
            task: self.task(chunk.execution_id).map(str::to_owned),
            host: self.0.get(&chunk.execution_id).and_then(|source| source.host.clone()),
            timestamp: chunk.timestamp,
            output_type: chunk.output_type,
            line: chunk.lines_before.map(|lines| lines.saturating_add(1)),
            data: chunk.data,
        }
    }
}
