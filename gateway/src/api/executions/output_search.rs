//! Search in stored output, from its end backward.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use domain::Services;
use model::{Id, OutputChunk, OutputType};
use store::StoreError;

use super::stored_output::{Cursor, Direction, MAX_PAGE_BYTES, OutputPage, StoredOutput};

const READ_LINES: usize = 5000;
/// Time after which a response has what was found so far.
const MAX_TIME: Duration = Duration::from_secs(1);
/// Longer lines are searched in parts.
const MAX_LINE_BYTES: usize = 64 * 1024;

/// Returns lines that contain the text in any case, each as a chunk of its own: at least `limit`, if there are as many
/// and they fit on a page.
pub async fn search(
    services: &Services,
    output: &StoredOutput,
    text: &str,
    before: Option<Cursor>,
    limit: usize,
) -> Result<OutputPage, StoreError> {
    let begun = Instant::now();
    let mut search = Search { wanted: text.to_lowercase(), ..Search::default() };
    let mut next = before;
    loop {
        let page = output.read(services, Direction::Backward, next, READ_LINES).await?;
        for chunk in page.chunks.iter().rev() {
            search.add(chunk);
        }
        next = page.next;
        let bytes: usize = search.found.iter().map(|line| line.data.len()).sum();
        if next.is_none() || bytes >= MAX_PAGE_BYTES || search.found.len() >= limit || begun.elapsed() > MAX_TIME {
            break;
        }
    }
    let mut chunks = search.finish();
    chunks.sort_by_key(|chunk| (output.place(chunk), chunk.lines_before));
    Ok(OutputPage { chunks, next })
}

#[derive(Debug, Default)]
struct Search {
    /// In lower case.
    wanted: String,
    found: Vec<OutputChunk>,
    /// The line with which the last searched chunk of each source begins: an earlier chunk may have its start.
    open: HashMap<(Id, OutputType), OutputChunk>,
}

impl Search {
    /// Searches a chunk. Chunks come in reverse order.
    fn add(&mut self, chunk: &OutputChunk) {
        let source = (chunk.execution_id, chunk.output_type);
        let line_ends = chunk.data.matches('\n').count();
        for (from_end, text) in chunk.data.rsplit('\n').enumerate() {
            let index = line_ends - from_end;
            let later = if from_end == 0 { self.open.remove(&source) } else { None };
            let line = match later {
                Some(mut line) if line.data.len() + text.len() <= MAX_LINE_BYTES => {
                    line.data.insert_str(0, text);
                    line
                }
                later => {
                    let ended = later.filter(|line| self.fits(&line.data));
                    self.found.extend(ended);
                    if index > 0 && !self.fits(text) {
                        continue;
                    }
                    part(chunk, index, text)
                }
            };
            if index == 0 {
                self.open.insert(source, line);
            } else if self.fits(&line.data) {
                self.found.push(line);
            }
        }
    }

    fn fits(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.wanted)
    }

    fn finish(mut self) -> Vec<OutputChunk> {
        let open = std::mem::take(&mut self.open);
        let fitting: Vec<OutputChunk> = open.into_values().filter(|line| self.fits(&line.data)).collect();
        self.found.extend(fitting);
        self.found
    }
}

/// Returns one line of a chunk.
fn part(chunk: &OutputChunk, index: usize, text: &str) -> OutputChunk {
    OutputChunk {
        id: chunk.id,
        execution_id: chunk.execution_id,
        action_ref: chunk.action_ref.clone(),
        runner_ref: chunk.runner_ref.clone(),
        timestamp: chunk.timestamp,
        output_type: chunk.output_type,
        data: text.to_owned(),
        seq: chunk.seq,
        lines_before: chunk.lines_before.map(|lines| lines + index as u64),
    }
}

#[cfg(test)]
mod tests {
    use model::Timestamp;

    use super::*;

    fn chunk(seq: u64, lines_before: u64, data: &str) -> OutputChunk {
        let id = Id::of_content(&seq.to_le_bytes());
        OutputChunk {
            id,
            execution_id: Id::of_content(b"execution"),
            action_ref: "core.local".to_owned(),
            runner_ref: "local-shell-cmd".to_owned(),
            timestamp: Timestamp::from_micros(0),
            output_type: OutputType::Stdout,
            data: data.to_owned(),
            seq,
            lines_before: Some(lines_before),
        }
    }

    #[test]
    fn lines_across_chunks_are_found_once() {
        let mut search = Search { wanted: "error".to_owned(), ..Search::default() };
        for chunk in [chunk(2, 1, "or 2\nfine\nerror 4"), chunk(1, 1, "ERR"), chunk(0, 0, "an error\nan ")] {
            search.add(&chunk);
        }
        let found = search.finish();
        let mut lines: Vec<(Option<u64>, &str)> =
            found.iter().map(|line| (line.lines_before, line.data.as_str())).collect();
        lines.sort_unstable();
        assert_eq!(lines, [(Some(0), "an error"), (Some(1), "an ERRor 2"), (Some(3), "error 4")]);
    }
}
