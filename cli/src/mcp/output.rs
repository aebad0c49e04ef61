//! The tool that reads output from its end, in pieces that fit into an answer.

use std::fmt;

use api::executions::{GetExecutionOutputLines, OutputChunk, OutputLinesQuery};
use api_client::IntoRequest;
use model::Id;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{MAX_TEXT_BYTES, Session, ToolCall};
use crate::error::{Error, Result};

/// Number of lines from which a page of output takes no more chunks.
const PAGE_LINES: i64 = 200;

/// Reads the end of an execution's output. In a workflow, each line begins with its step and host, as in
/// `check: [web1] ok`. Each call returns at most 16 kB.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadOutput {
    id: Id,
    /// Only lines that contain this text.
    contains: Option<String>,
    /// The value of earlier from the previous call, to read what precedes its output.
    earlier: Option<String>,
}

impl ToolCall for ReadOutput {
    const NAME: &str = "read_output";

    async fn answer(self, session: &Session<'_>) -> Result<Value> {
        let cursor = self.earlier.as_deref().map_or(Some(Cursor::default()), Cursor::parse);
        let Cursor { page, mark } =
            cursor.ok_or_else(|| Error::failed("earlier must be the value from a previous call."))?;
        let mut query =
            OutputLinesQuery { limit: Some(PAGE_LINES), before: page, q: self.contains, ..OutputLinesQuery::default() };
        query.output.below = true;
        loop {
            let lines = session.client.call(GetExecutionOutputLines { id: self.id.to_string() }.query(&query)).await?;
            let text = PageText::join(self.id, &lines.chunks, query.q.is_some());
            let Some(end) = mark.map_or(Some(text.text.len()), |mark| text.offset_of(mark)) else {
                // Newer output has pushed the mark to an earlier page.
                let gone = || Error::failed("That output is no longer stored. Call read_output without earlier.");
                query.before = Some(lines.before.ok_or_else(gone)?);
                continue;
            };
            let start = text.piece_start(end, MAX_TEXT_BYTES);
            let earlier = match start {
                0 => lines.before.map(|page| Cursor { page: Some(page), mark: None }),
                _ => Some(Cursor { page: query.before, mark: text.mark_at(start) }),
            };
            return Ok(json!({"output": &text.text[start..end], "earlier": earlier.map(|cursor| cursor.to_string())}));
        }
    }
}

/// Where the next piece ends.
#[derive(Default)]
struct Cursor {
    /// The API's cursor; `None` for the latest page, which changes while an execution runs.
    page: Option<String>,
    /// `None` for the end of the page.
    mark: Option<Mark>,
}

/// A place in the output that doesn't depend on where pages begin and end.
#[derive(Clone, Copy)]
struct Mark {
    chunk: Id,
    bytes_before_end: usize,
}

impl Cursor {
    fn parse(text: &str) -> Option<Self> {
        let (mark, page) = text.split_once(':')?;
        let mark = match mark.split_once('-') {
            Some((chunk, bytes)) => Some(Mark { chunk: chunk.parse().ok()?, bytes_before_end: bytes.parse().ok()? }),
            None if mark.is_empty() => None,
            None => return None,
        };
        Some(Self { page: Some(page.to_owned()).filter(|page| !page.is_empty()), mark })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Mark { chunk, bytes_before_end }) = self.mark {
            write!(f, "{chunk}-{bytes_before_end}")?;
        }
        write!(f, ":{}", self.page.as_deref().unwrap_or_default())
    }
}

struct PageText {
    text: String,
    /// The offset at which each chunk ends. The matches of a search have the id of the chunk that contains them.
    ends: Vec<(Id, usize)>,
}

impl PageText {
    /// No line is continued by another task or stream, or by the next match of a search. The lines of executions below `root`
    /// get a label.
    fn join(root: Id, chunks: &[OutputChunk], are_matches: bool) -> Self {
        let (mut text, mut ends, mut last_source) = (String::new(), Vec::new(), None);
        for chunk in chunks {
            let source = Some((chunk.execution, chunk.output_type));
            if source != last_source && !text.is_empty() && !text.ends_with('\n') {
                text.push('\n');
            }
            let label = if chunk.execution == root { String::new() } else { label(chunk) };
            for line in chunk.data.split_inclusive('\n') {
                if text.is_empty() || text.ends_with('\n') {
                    text.push_str(&label);
                }
                text.push_str(line);
            }
            if are_matches {
                text.push('\n');
            }
            ends.push((chunk.id, text.len()));
            last_source = source;
        }
        Self { text, ends }
    }

    /// Returns the start of the longest piece that ends at `end`. Only a line that doesn't fit is parted from its label.
    fn piece_start(&self, end: usize, max_bytes: usize) -> usize {
        let start = self.text.ceil_char_boundary(end.saturating_sub(max_bytes));
        if start == 0 || self.text[..start].ends_with('\n') {
            return start;
        }
        self.text[start..end].find('\n').map(|at| start + at + 1).filter(|next| *next < end).unwrap_or(start)
    }

    fn mark_at(&self, offset: usize) -> Option<Mark> {
        let &(chunk, _) = self.ends.iter().find(|(_, end)| *end >= offset)?;
        Some(Mark { chunk, bytes_before_end: self.end_of(chunk)? - offset })
    }

    /// Returns `None` if the mark is on another page.
    fn offset_of(&self, mark: Mark) -> Option<usize> {
        Some(self.text.floor_char_boundary(self.end_of(mark.chunk)?.saturating_sub(mark.bytes_before_end)))
    }

    fn end_of(&self, chunk: Id) -> Option<usize> {
        self.ends.iter().rfind(|(id, _)| *id == chunk).map(|(_, end)| *end)
    }
}

/// Writes the host in the way in which a command on several hosts does.
fn label(chunk: &OutputChunk) -> String {
    let task = chunk.task.iter().map(|task| format!("{task}: "));
    task.chain(chunk.host.iter().map(|host| format!("[{host}] "))).collect()
}

#[cfg(test)]
mod tests {
    use model::OutputType::{Stderr, Stdout};
    use model::{OutputType, Timestamp};

    use super::*;

    const ROOT: Id = Id::from_bytes([1; 12]);

    fn chunk(task: &str, output_type: OutputType, data: &str) -> OutputChunk {
        OutputChunk {
            id: Id::of_content(data.as_bytes()),
            execution: Id::of_content(task.as_bytes()),
            task: None,
            host: None,
            timestamp: Timestamp::from_micros(0),
            output_type,
            line: None,
            data: data.to_owned(),
        }
    }

    fn chunks() -> [OutputChunk; 5] {
        [
            chunk("count", Stdout, "4"),
            chunk("count", Stdout, "2"),
            chunk("copy", Stdout, "7 files\n8"),
            chunk("copy", Stderr, "failed\n"),
            chunk("clean", Stdout, "done"),
        ]
    }

    #[test]
    fn line_without_an_end_is_continued_only_by_its_own_stream() {
        assert_eq!(PageText::join(ROOT, &chunks(), false).text, "42\n7 files\n8\nfailed\ndone");
        assert_eq!(PageText::join(ROOT, &chunks()[..2], true).text, "4\n2\n");
    }

    #[test]
    fn lines_of_tasks_name_their_step_and_host() {
        let on = |host: &str, data: &str| OutputChunk {
            task: Some("check".to_owned()),
            host: Some(host.to_owned()),
            ..chunk(host, Stdout, data)
        };
        let chunks = [on("web1", "up\no"), on("web1", "k\n"), on("web2", "down\n")];
        let page = PageText::join(ROOT, &chunks, false);
        assert_eq!(page.text, "check: [web1] up\ncheck: [web1] ok\ncheck: [web2] down\n");
        assert_eq!(&page.text[page.piece_start(page.text.len(), 30)..], "check: [web2] down\n");
        assert_eq!(&page.text[page.piece_start(page.text.len(), 3)..], "wn\n");
        assert_eq!(PageText::join(chunks[2].execution, &chunks[2..], false).text, "down\n");
    }

    #[test]
    fn mark_keeps_its_place_when_the_page_moves() {
        let chunks = chunks();
        let mark = PageText::join(ROOT, &chunks[..3], false).mark_at("42\n7 f".len()).unwrap();
        let mark = Cursor::parse(&Cursor { page: None, mark: Some(mark) }.to_string()).unwrap().mark.unwrap();
        assert_eq!(PageText::join(ROOT, &chunks[2..], false).offset_of(mark), Some("7 f".len()));
        assert_eq!(PageText::join(ROOT, &chunks[3..], false).offset_of(mark), None);
    }
}
