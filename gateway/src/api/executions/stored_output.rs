//! Pages of stored output: of one execution, or of it and of all executions below it, merged by time.

use std::collections::{HashMap, HashSet};
use std::fmt;

use api::executions::OutputQuery;
use domain::Services;
use model::{Execution, Id, Key, OutputChunk, OutputType, Resource};
use store::{Condition, Order, Query, StoreError, StoreExt};

/// Maximum number of executions whose output is merged; of more, the latest ones on each level are.
const MAX_EXECUTIONS: usize = 10_000;
/// Maximum number of chunks in a page.
const MAX_CHUNKS: usize = 2000;
/// Size of a page in bytes from which it takes no more chunks.
pub const MAX_PAGE_BYTES: usize = 4 * 1024 * 1024;
/// Number of chunks that are read first. Most pages need no more, and a chunk may have 32 KiB.
const FIRST_CHUNKS: usize = 8;
const MAX_PART_CHUNKS: usize = 64;

/// Border between two pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cursor {
    /// Place of the last chunk that was read.
    pub at: i64,
    /// Number of chunks at this place that were read.
    pub skip: u64,
}

impl Cursor {
    pub fn parse(text: &str) -> Option<Self> {
        let (at, skip) = text.split_once('.')?;
        Some(Self { at: at.parse().ok()?, skip: skip.parse().ok()? })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.at, self.skip)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    Backward,
    Forward,
}

/// Chunks that follow each other, oldest first.
#[derive(Debug)]
pub struct OutputPage {
    pub chunks: Vec<OutputChunk>,
    /// Where reading goes on in the same direction; `None` if nothing is left.
    pub next: Option<Cursor>,
}

/// Executions whose output is read together.
#[derive(Debug)]
pub struct StoredOutput {
    pub root: Id,
    /// The executions below the root belong to it.
    pub below: bool,
    executions: HashSet<Id>,
    /// Set if executions below the root are left out.
    is_partial: bool,
    output_type: Option<String>,
    /// Chunks are in the order of time, otherwise in that of their numbers.
    pub by_time: bool,
}

impl StoredOutput {
    /// Selects the output of an execution, and with `below` that of all executions below it.
    pub async fn select(services: &Services, root: Id, query: &OutputQuery) -> Result<Self, StoreError> {
        let (below, output_type) = (query.below, query.output_type.clone().filter(|kind| kind != "all"));
        let mut output =
            Self { root, below, executions: HashSet::new(), is_partial: false, output_type, by_time: below };
        output.find_executions(services).await?;
        Ok(output)
    }

    /// Finds the executions that belong together by now.
    pub async fn find_executions(&mut self, services: &Services) -> Result<(), StoreError> {
        self.executions = HashSet::from([self.root]);
        let mut parents = if self.below { vec![Key::from(self.root)] } else { Vec::new() };
        self.is_partial = false;
        while !parents.is_empty() && !self.is_partial {
            let room = MAX_EXECUTIONS - self.executions.len();
            let find = Query::filter(Condition::In("parent", parents))
                .order(Order::Desc("start_timestamp"))
                .limit(room as u64 + 1);
            let mut children = services.store.ids(Execution::COLLECTION, &find).await?;
            self.is_partial = children.len() > room;
            children.truncate(room);
            parents = children.iter().copied().map(Key::from).collect();
            self.executions.extend(children);
        }
        Ok(())
    }

    /// Returns a line that says so if the output is partial. As a part of the output, it reaches every kind of reader.
    pub fn notice(&self) -> Option<OutputChunk> {
        self.is_partial.then(|| OutputChunk {
            id: Id::derive("partial-output", self.root.time(), &[&self.root.to_string()]),
            execution_id: self.root,
            action_ref: String::new(),
            runner_ref: String::new(),
            timestamp: self.root.time(),
            output_type: OutputType::Stderr,
            data: format!(
                "[this log is incomplete: it covers at most {MAX_EXECUTIONS} executions. The log of each task is complete]\n"
            ),
            seq: 0,
            lines_before: None,
        })
    }

    pub fn contains(&self, chunk: &OutputChunk) -> bool {
        self.executions.contains(&chunk.execution_id)
            && self.output_type.as_deref().is_none_or(|kind| kind == chunk.output_type.as_str())
    }

    /// Adds an execution if it is below these and belongs to them.
    pub fn add_child(&mut self, execution: &Execution) {
        if self.below && execution.parent.is_some_and(|parent| self.executions.contains(&parent)) {
            self.executions.insert(execution.id);
        }
    }

    /// Returns the chunk's place in the order of this output. Several chunks may have the same place.
    pub fn place(&self, chunk: &OutputChunk) -> i64 {
        if self.by_time { chunk.timestamp.as_micros() } else { i64::try_from(chunk.seq).unwrap_or(i64::MAX) }
    }

    /// Reads chunks until they have `lines` lines, or are large. Without a cursor, reading starts with the latest chunks
    /// if it goes backward, otherwise with the first ones.
    pub async fn read(
        &self,
        services: &Services,
        direction: Direction,
        from: Option<Cursor>,
        lines: usize,
    ) -> Result<OutputPage, StoreError> {
        // Only ids are sorted: all chunks together may take hundreds of megabytes.
        let ids = services.store.ids(OutputChunk::COLLECTION, &self.query(direction, from)).await?;
        let mut chunks: Vec<OutputChunk> = Vec::new();
        let (mut rest, mut found_lines, mut bytes, mut part) = (&ids[..], 0, 0, FIRST_CHUNKS);
        while !rest.is_empty() && found_lines < lines && bytes < MAX_PAGE_BYTES {
            let (wanted, others) = rest.split_at(part.min(rest.len()));
            let find = Query::filter(Condition::IdIn(wanted.to_vec()));
            let found = services.store.find_all::<OutputChunk>(&find).await?;
            let mut found: HashMap<Id, OutputChunk> = found.into_iter().map(|chunk| (chunk.id, chunk.doc)).collect();
            for chunk in wanted.iter().filter_map(|id| found.remove(id)) {
                found_lines += chunk.data.matches('\n').count();
                bytes += chunk.data.len();
                chunks.push(chunk);
            }
            (rest, part) = (others, MAX_PART_CHUNKS.min(2 * part));
        }
        let has_more = !rest.is_empty() || ids.len() == MAX_CHUNKS;
        let next = if has_more { self.border(&chunks, from) } else { None };
        if direction == Direction::Backward {
            chunks.reverse();
        }
        Ok(OutputPage { chunks, next })
    }

    fn query(&self, direction: Direction, from: Option<Cursor>) -> Query {
        let executions = self.executions.iter().copied().map(Key::from).collect();
        let fields: &[&'static str] = if self.by_time { &["timestamp", "seq"] } else { &["seq"] };
        let mut query = Query::filter(Condition::In("execution_id", executions)).limit(MAX_CHUNKS as u64);
        for &field in fields {
            query = query.order(match direction {
                Direction::Backward => Order::Desc(field),
                Direction::Forward => Order::Asc(field),
            });
        }
        if let Some(kind) = &self.output_type {
            query = query.and(Condition::Eq("output_type", kind.as_str().into()));
        }
        if let Some(Cursor { at, skip }) = from {
            let at = Key::Int(at);
            query = query.offset(skip).and(match direction {
                Direction::Backward => Condition::Le(fields[0], at),
                Direction::Forward => Condition::Ge(fields[0], at),
            });
        }
        query
    }

    /// Returns the border behind these chunks, which are in the order of reading.
    fn border(&self, chunks: &[OutputChunk], from: Option<Cursor>) -> Option<Cursor> {
        let at = self.place(chunks.last()?);
        let on_page = chunks.iter().rev().take_while(|chunk| self.place(chunk) == at).count() as u64;
        let skipped = from.filter(|from| from.at == at).map_or(0, |from| from.skip);
        Some(Cursor { at, skip: on_page.saturating_add(skipped) })
    }

    /// Returns the border from which newer chunks than those of a page are read; `from` if the page is empty.
    pub fn end(&self, page: &OutputPage, from: Option<Cursor>) -> Option<Cursor> {
        self.border(&page.chunks, from).or(from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursor_text_is_read_back() {
        let cursor = Cursor { at: 1_700_000_000_000_000, skip: 3 };
        assert_eq!(Cursor::parse(&cursor.to_string()), Some(cursor));
        for text in ["", "5", "a.1", "1.-1", "1.2.3"] {
            assert_eq!(Cursor::parse(text), None, "{text}");
        }
    }
}
